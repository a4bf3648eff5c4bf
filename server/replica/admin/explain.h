// Explains why a key has its visible value: the dots, their writers, the context of each write, and
// the nodes that have it.
#pragma once

#include <string>
#include <vector>

#include "common/text/json_writer.h"
#include "crdt/cell_key.h"
#include "crdt/json/reader.h"
#include "server/replica/conflicts/conflict_report.h"
#include "server/replica/objects/object.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Reads one key and changes nothing.
// Runs on: main thread.
class Explainer {
 public:
  Explainer(Group& group, const Replicator& replicator, std::string own_name)
      : group_(group), replicator_(replicator), own_name_(std::move(own_name)) {}

  // JSON: {"key","type","sentences":[…]}. With a path it explains these values of a document, and
  // the type is "none" if there are none.
  [[nodiscard]] StoreResult<std::string> why(const ObjectKey& key,
                                             std::optional<std::string_view> json_path = {});
  // JSON: {"key","type","metadata_bytes","cells":[…]}.
  [[nodiscard]] StoreResult<std::string> explain(const ObjectKey& key);
  // The names of the nodes, for people. Valid while this object lives.
  [[nodiscard]] NodeName names() const {
    return [this](std::uint64_t node) { return node_name(node); };
  }

 private:
  struct Cell {
    CellName name;
    CellValue value;
  };
  struct Found {
    std::vector<Creation> types;  // the visible one first
    std::vector<Cell> cells;
    bool truncated = false;  // the key has more cells

    [[nodiscard]] ObjectType visible_type() const {
      return types.empty() ? ObjectType::none : types.front().type;
    }
  };
  [[nodiscard]] StoreResult<Found> find(const ObjectKey& key);
  [[nodiscard]] std::string node_name(std::uint64_t node) const;
  [[nodiscard]] std::vector<std::string> seen_by(const Dot& dot) const;
  [[nodiscard]] std::string seen_phrase(const Dot& dot) const;
  [[nodiscard]] std::string operation_phrase(const Dot& dot) const;
  // For remove-wins sets and disable-wins flags.
  void removal_sentences(const Cell& cell, std::vector<std::string>& out) const;
  void add_sentences(const std::string& hidden, const std::vector<Cell>& cells, const Cell& cell,
                     std::vector<std::string>& out) const;
  void sentences_of(const ObjectKey& key, const std::vector<Cell>& cells, ObjectType visible,
                    std::vector<std::string>& out) const;
  void journal_sentences(const ObjectKey& key, const Found& found,
                         std::vector<std::string>& out) const;
  void register_sentences(const std::string& what, const DottedCell& cell, bool all_shown,
                          std::vector<std::string>& out) const;
  void totals_sentences(const std::string& what, const OriginTotals& totals,
                        std::vector<std::string>& out) const;
  static void hiding_sentence(const std::vector<Cell>& cells, const Cell& totals, CellKind base,
                              std::vector<std::string>& out);
  void entry_sentences(const std::string& hidden, const Cell& cell,
                       std::vector<std::string>& out) const;
  void score_sentences(const std::string& what, const DottedCell& cell,
                       std::vector<std::string>& out) const;
  void deadline_sentences(const std::string& what, const DottedCell& cell,
                          std::vector<std::string>& out) const;
  // -- JSON documents (explain_json.cc) --
  // Returns false if the path has no match.
  [[nodiscard]] StoreResult<bool> json_sentences(const ObjectKey& key, std::string_view path_text,
                                                 std::vector<std::string>& out) const;
  void json_value_sentences(json::Reader& reader, const json::Node& node,
                            std::vector<std::string>& out) const;
  // -- parts of `explain` (explain_cells.cc) --
  void write_cell(JsonWriter& json, const Cell& cell) const;
  void write_parts(JsonWriter& json, const OriginTotals& totals) const;
  void write_siblings(JsonWriter& json, CellKind kind, const DottedCell& dotted) const;
  void write_dot(JsonWriter& json, const Dot& dot) const;
  void write_seen_by(JsonWriter& json, const Dot& dot) const;

  Group& group_;
  const Replicator& replicator_;
  std::string own_name_;
};

}  // namespace starling::replica
