#include "server/replica/objects/types/json_copy.h"

#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "common/try.h"
#include "crdt/varint.h"
#include "server/replica/objects/types/json.h"
#include "wire/json/parse.h"

namespace starling::replica {
namespace {

// The cell that counts the parts lies among the sizes, and begins with the size 0. So older
// members need not know it (docs/internals/storage-format.md).
std::string progress_cell(json::Id root) {
  return json::name_in(root, json::Section::size, "copy");
}

std::string progress_prefix(const json::PartPlace& place) {
  std::string payload;
  put_signed(payload, 0);
  put_be(payload, place.document_hash);
  put_varint(payload, place.count);
  return payload;
}

std::optional<json::Node> root_container(JsonCells& cells) {
  auto root = json::Reader(cells).root();
  return root && json::is_container(root->kind) ? std::move(root) : std::nullopt;
}

// Valid until the next read.
const Sibling* progress_of(const Object& object) {
  JsonCells cells(object);
  const auto root = object.holds(ObjectType::json) ? root_container(cells) : std::nullopt;
  return root ? cells.read(progress_cell(root->id)).winner() : nullptr;
}

// Before part 0 the caller clears the key. The value has been parsed, so only a lack of memory can
// stop the editor, and that fails the transaction.
void write_document_part(Object& object, const json::Value& value, const json::PartPlace& place) {
  Transaction& tx = object.transaction();
  tx.together([&] {
    JsonCells cells(object);
    json::Reader reader(cells, SIZE_MAX);
    json::Editor editor(reader, tx.upcoming(), tx.hlc());
    if (place.number == 0) {
      editor.create(value, std::numeric_limits<std::int64_t>::max());
    } else if (const auto root = reader.root()) {
      editor.extend(*root, value, place.first_indexes);
    }
    if (const auto changes = editor.finish()) {
      cells.write(*changes);
    } else {
      tx.fail({StoreError::Code::too_large, json::message(changes.error())});
    }
  });
}

}  // namespace

Expected<void> restore_document(Object& object, std::string_view text) {
  Transaction& tx = object.transaction();
  std::vector<json::Part> parts;
  std::optional<BasicError> problem;
  const auto split = [&, key_bytes = object.key().key.size()] {
    parts = json::split_document(text, key_bytes);
    for (auto part = parts.begin(); part != parts.end() && !problem; ++part) {
      if (auto value = json::parse(part->text); !value) {
        problem = std::move(value.error());
      }
    }
  };
  if (constexpr std::size_t few_bytes = 64u << 10; text.size() <= few_bytes) {
    split();
  } else if (tx.step(text.size())) {
    tx.run_off_thread(split);
  }
  if (problem) {
    return std::unexpected(std::move(*problem));
  }
  if (tx.error()) {
    return {};
  }
  if (parts.empty()) {
    const auto value = TRY(json::parse(text, [&](std::size_t bytes) { return tx.charge(bytes); }));
    object.clear_for(ObjectType::json);
    write_document_part(object, value, {});
    return {};
  }
  object.clear_for(ObjectType::json);
  for (auto part = parts.begin(); part != parts.end() && !tx.error(); ++part) {
    write_document_part(object, *json::parse(part->text), part->place);
  }
  return {};
}

bool is_unfinished_copy(const Object& object) { return progress_of(object) != nullptr; }

std::uint64_t copied_parts(const Object& object, const json::PartPlace& place) {
  const Sibling* const progress = progress_of(object);
  const std::string prefix = progress_prefix(place);
  return progress != nullptr && progress->bytes.view().starts_with(prefix)
             ? ByteReader(progress->bytes.view().substr(prefix.size())).varint()
             : 0;
}

Expected<void> restore_document_part(Object& object, std::string_view text,
                                     const json::PartPlace& place) {
  const auto value = TRY(json::parse(text));
  const auto write = [&] { write_document_part(object, value, place); };
  place.number == 0 ? object.replace_keeping_ttl(ObjectType::json, write) : write();
  JsonCells cells(object);
  if (const auto root = place.count > 1 ? root_container(cells) : std::nullopt) {
    json::Change progress{progress_cell(root->id), std::nullopt};
    if (place.number + 1 < place.count) {
      put_varint(progress.payload.emplace(progress_prefix(place)), place.number + 1);
    }
    cells.write({std::move(progress)});
  }
  return {};
}

}  // namespace starling::replica
