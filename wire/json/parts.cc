#include "wire/json/parts.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "crdt/entry.h"
#include "crdt/json/value.h"
#include "crdt/varint.h"

namespace starling::json {
namespace {

constexpr std::size_t max_whole_bytes = 1u << 20;  // as `entry_bytes_of_document` counts
constexpr std::size_t bytes_per_part = 256u << 10;
constexpr std::size_t bytes_per_cell = 96;  // besides its key, its name and its text

// Calls `visit` with the offset of each bracket and comma outside of strings.
template <typename Visit>
void for_each_delimiter(std::string_view text, const Visit& visit) {
  bool is_quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char letter = text[i];
    if (is_quoted) {
      i += letter == '\\' ? 1 : 0;
      is_quoted = letter != '"';
    } else if (letter == '"') {
      is_quoted = true;
    } else if (letter == ',' || letter == '{' || letter == '}' || letter == '[' || letter == ']') {
      visit(i);
    }
  }
}

// Cuts at commas. Each comma stands for the cell of a value, and the brackets of a container for
// its head and its first child.
class DocumentSplitter {
 public:
  DocumentSplitter(std::string_view text, std::size_t key_bytes)
      : text_(text), cell_bytes_(key_bytes + bytes_per_cell) {}

  std::vector<Part> run() {
    for_each_delimiter(text_, [this](std::size_t at) { take(at); });
    if (is_too_deep_) {
      return {};
    }
    part_.text += text_.substr(begin_);
    parts_.push_back(std::move(part_));
    const std::uint64_t hash = hash_of_document(text_);
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      parts_[i].place.document_hash = hash;
      parts_[i].place.count = parts_.size();
      parts_[i].place.number = i;
    }
    return std::move(parts_);
  }

 private:
  struct OpenContainer {
    std::string_view head;  // its member name, if it has one, and its bracket
    std::uint64_t child_index = 0;
  };

  void take(std::size_t at) {
    const char letter = text_[at];
    ++cells_;
    if (letter == '{' || letter == '[') {
      is_too_deep_ = is_too_deep_ || open_.size() == max_depth;
      if (!is_too_deep_) {
        open_.push_back({text_.substr(value_begin_, at + 1 - value_begin_)});
      }
    } else if (!open_.empty() && letter != ',') {
      open_.pop_back();
    } else if (!open_.empty()) {
      ++open_.back().child_index;
      // The next part repeats the names of the open containers, which may be long.
      if (at - begin_ + cells_ * cell_bytes_ >= std::max(bytes_per_part, part_.text.size()) &&
          is_between_values(at)) {
        cut(at);
      }
    }
    value_begin_ = at + 1;
  }

  // A cut at any other comma would make the parts of an invalid text valid.
  [[nodiscard]] bool is_between_values(std::size_t comma) const {
    constexpr std::string_view space = " \t\r\n";
    const char before = text_[text_.find_last_not_of(space, comma - 1)];
    const std::size_t after = text_.find_first_not_of(space, comma + 1);
    return before != '{' && before != '[' && after != std::string_view::npos &&
           text_[after] != '}' && text_[after] != ']';
  }

  void cut(std::size_t comma) {
    part_.text += text_.substr(begin_, comma - begin_);
    for (const OpenContainer& container : open_ | std::views::reverse) {
      part_.text += container.head.ends_with('{') ? '}' : ']';
    }
    parts_.push_back(std::exchange(part_, {}));
    for (const OpenContainer& container : open_) {
      part_.text += container.head;
      part_.place.first_indexes.push_back(container.child_index);
    }
    begin_ = comma + 1;
    cells_ = 0;
  }

  std::string_view text_;
  std::size_t cell_bytes_;
  std::vector<OpenContainer> open_;
  std::size_t value_begin_ = 0;  // behind the last delimiter
  bool is_too_deep_ = false;
  std::vector<Part> parts_;
  Part part_;              // so far only the heads of the containers that it continues
  std::size_t begin_ = 0;  // of its own text
  std::size_t cells_ = 0;  // in that text
};

}  // namespace

std::string PartPlace::encode() const {
  std::string bytes;
  put_be(bytes, document_hash);
  put_varint(bytes, count);
  put_varint(bytes, number);
  for (const std::uint64_t index : first_indexes) {
    put_varint(bytes, index);
  }
  return bytes;
}

std::optional<PartPlace> PartPlace::decode(std::string_view bytes) {
  ByteReader in(bytes);
  PartPlace place{in.be<std::uint64_t>(), in.varint(), in.varint()};
  while (in.ok() && !in.at_end() && place.first_indexes.size() < max_depth) {
    place.first_indexes.push_back(in.varint());
  }
  const bool is_valid = in.complete() && place.number < place.count &&
                        place.first_indexes.empty() == (place.number == 0);
  return is_valid ? std::optional(std::move(place)) : std::nullopt;
}

std::uint64_t hash_of_document(std::string_view text) { return roll_hash(0, text); }

std::size_t entry_bytes_of_document(std::string_view text, std::size_t key_bytes) {
  std::size_t cells = 2;  // the root and the size
  for_each_delimiter(text, [&](std::size_t) { ++cells; });
  return text.size() + cells * (key_bytes + bytes_per_cell);
}

std::vector<Part> split_document(std::string_view text, std::size_t key_bytes) {
  return entry_bytes_of_document(text, key_bytes) <= max_whole_bytes
             ? std::vector<Part>()
             : DocumentSplitter(text, key_bytes).run();
}

}  // namespace starling::json
