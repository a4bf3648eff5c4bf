// Writes replies in Redis's protocol, RESP2 or RESP3. It knows no commands.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace starling::resp {

enum class Protocol : std::uint8_t { resp2 = 2, resp3 = 3 };

// Appends replies to a buffer. Each call uses the protocol that is set at that moment, so replies
// before a HELLO in the middle of a pipeline stay as they are. Types that RESP2 lacks are written
// like Redis does it: a map or a set as an array, a double or a big number as a bulk string, a
// boolean as 0 or 1.
// The header of an aggregate gives the number of its parts. The caller then writes the parts.
class ReplyWriter {
 public:
  explicit ReplyWriter(std::string& out) : out_(out) {}

  void set_protocol(Protocol protocol) { protocol_ = protocol; }
  [[nodiscard]] Protocol protocol() const { return protocol_; }

  void simple(std::string_view text);  // +text; the text has no line end
  void ok() { simple("OK"); }
  // Limits the size of the next reply. Parts beyond the limit are left out.
  void limit(std::size_t bytes) {
    end_ = out_.size() + bytes;
    overflowed_ = false;
  }
  [[nodiscard]] bool overflowed() const { return overflowed_; }
  // Called for parts whose size depends on data. If they do not fit, the reply has overflowed.
  bool fits(std::size_t bytes) {
    if (bytes > end_ - std::min(end_, out_.size())) [[unlikely]] {
      overflow();
    }
    return !overflowed_;
  }
  void overflow();
  // Sets a function that is called when a reply overflows, so that its command can stop.
  void on_overflow(std::function<void()> stop) { on_overflow_ = std::move(stop); }
  // The bytes in the buffer, and a way back to an earlier number of them: takes back an unfinished
  // reply.
  [[nodiscard]] std::size_t size() const { return out_.size(); }
  void cut(std::size_t size) {
    out_.resize(size);
    announced_ = 0;
  }

  // The text of the reply that begins at this offset, if it is an error; otherwise empty.
  [[nodiscard]] std::string_view error_at(std::size_t offset) const {
    const std::string_view rest = std::string_view(out_).substr(std::min(offset, out_.size()));
    return rest.starts_with('-') ? rest.substr(1, rest.find('\r') - 1) : std::string_view();
  }

  // Sorts parts of the reply that have been written already, one after the other. The last one ends
  // the buffer.
  struct Part {  // without initial values, so that an array of them costs nothing
    std::uint64_t order;
    std::uint64_t second_order;  // of parts with the same `order`
    std::size_t begin;
    std::size_t end;  // set by sort_parts
  };
  void sort_parts(std::span<Part> parts);

  // Sets a function that is called with each error. It may be empty.
  void report_errors_to(std::function<void(std::string_view text)> hear) {
    on_error_ = std::move(hear);
  }
  // Writes -text. The caller includes the code, such as "ERR". Line ends become spaces, so that no
  // input can split a reply.
  void error(std::string_view text);
  void integer(std::int64_t value);
  void bulk(std::string_view bytes);
  // An integer as a bulk string. It is always short, so the limit is not checked.
  void bulk_integer(std::int64_t value);
  void nil();        // instead of a single value
  void nil_array();  // instead of an aggregate; the same as nil() in RESP3
  void number(double value);
  void decimal(std::string_view digits);  // a number as text
  void boolean(bool value);
  void big_number(std::string_view digits);
  void verbatim(std::string_view text, std::string_view format = "txt");  // of three letters
  void array(std::size_t parts);
  void map(std::size_t pairs);
  void set(std::size_t parts);
  void push(std::size_t parts);  // an array in RESP2
  // Adds everything that another writer has written with the same protocol.
  void parts(const ReplyWriter& other);
  void raw(std::string_view parts);

 private:
  void header(char type, std::size_t count);
  void aggregate(char type, std::size_t count, std::size_t parts);
  void make_room(std::size_t part_bytes);

  std::string& out_;
  std::size_t end_ = std::numeric_limits<std::size_t>::max();
  bool overflowed_ = false;
  std::size_t announced_ = 0;  // parts of a large aggregate, before the first of them is written
  std::function<void(std::string_view)> on_error_;
  std::function<void()> on_overflow_;
  Protocol protocol_ = Protocol::resp2;
  std::string unsorted_;  // parts while they are sorted; keeps its memory while it is small
};

// Prints a score or a float like Redis: the shortest text that parses back to the same number, or
// "inf", "-inf".
[[nodiscard]] std::string number_text(double value);

}  // namespace starling::resp
