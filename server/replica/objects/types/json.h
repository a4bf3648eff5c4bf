// The JSON document under a key, for the commands of all listeners (decision 0071).
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/json/editor.h"
#include "crdt/json/reader.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// The cells of a document as a transaction sees them. Keeps references to its arguments.
// Runs on: main thread, within one step.
class JsonCells final : public json::Cells {
 public:
  JsonCells(Transaction& transaction, const ObjectKey& key) : tx_(transaction), key_(key) {}
  explicit JsonCells(const Object& object) : JsonCells(object.transaction(), object.key()) {}

  [[nodiscard]] const DottedCell& read(std::string_view name) override {
    tx_.step();
    return tx_.dotted(key_, json::cell_name(name));
  }
  void walk(std::string_view prefix, const Visit& visit) override;
  bool charge(std::size_t bytes) override { return tx_.charge(bytes); }
  bool step(std::size_t steps) override { return tx_.step(steps); }

  // An editor whose changes `write` takes.
  [[nodiscard]] json::Editor editor(json::Reader& reader);
  void write(const std::vector<json::Change>& changes);
  void empty(std::span<const json::Id> containers);

 private:
  Transaction& tx_;
  const ObjectKey& key_;
};

// Writes the edits of an existing document in one entry, so no node sees half an edit. A long
// command removes the cells of large deleted values afterwards. After an error nothing is written.
[[nodiscard]] std::expected<void, json::EditError> write_edits(Object& object,
                                                               json::Editor& editor);

// Replaces everything under the key by a document, and keeps its TTL. After an error nothing is
// written.
[[nodiscard]] std::expected<void, json::EditError> set_document(Object& object,
                                                                const json::Value& value);
// The compact text of the document; empty if the key has none.
[[nodiscard]] std::string document_text(const Object& object);

}  // namespace starling::replica
