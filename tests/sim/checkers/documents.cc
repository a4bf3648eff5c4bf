// Checks the cells of JSON documents (decision 0071).
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "crdt/json/cells.h"
#include "tests/sim/checkers/checkers.h"

namespace starling::sim {
namespace {

// Marks from the root, and so does not rely on the heads as the nodes do.
class NoOrphans final : public Checker {
 public:
  NoOrphans() : Checker("0071", "finally a path leads to every cell of a document") {}

  void logged(NodeHistory& node, const Written& written) override {
    if (written.entry.origin != node.self) {
      return;
    }
    for (const Op& op : written.entry.ops) {
      if (const auto* kill = std::get_if<Kill>(&op.change)) {
        if (kill->level != ScopeLevel::key) {
          has_flushed_.insert(node.name);
        }
      } else if (op.key.cell.kind() == CellKind::json_node &&
                 std::holds_alternative<Remove>(op.change)) {
        last_removal_us_[node.name][op.key.object] = written.born_us;
      }
    }
  }

  // The node that has deleted a value may be the only one to find its orphans. It forgets them with
  // its disk, or if it crashes between a state transfer and the next checkpoint. It does not look
  // for those of its flush in a state that has the flush already.
  void restored(NodeHistory&) override { may_be_forgotten_ = true; }
  void installed(NodeHistory& node, const FaultyStore&) override {
    unsaved_.insert(node.name);
    may_be_forgotten_ = may_be_forgotten_ || has_flushed_.contains(node.name);
  }
  void ingested(NodeHistory& node, std::uint64_t, const FaultyStore&) override {
    unsaved_.erase(node.name);
  }
  void crashed(NodeHistory& node, const Crash& crash) override {
    constexpr std::uint64_t max_pause_us = 3'000'000;  // between two entries of a long command
    may_be_forgotten_ = may_be_forgotten_ || unsaved_.contains(node.name);
    for (const auto& [key, removed_us] : last_removal_us_[node.name]) {
      if (removed_us + max_pause_us >= crash.now_us) {
        half_removed_.insert(key);
      }
    }
  }

  void finally(NodeHistory& node, const replica::View&) override {
    if (may_be_forgotten_) {
      return;
    }
    checked();
    const ReferenceState::Cells& cells = node.state.cells();
    std::set<CellKey> reached;
    for (const auto& [key, cell] : cells) {
      if (key.cell.kind() == CellKind::json_root) {
        mark(cells, key, reached);
      }
    }
    for (const auto& [key, cell] : cells) {
      if (key.cell.kind() == CellKind::json_node && !reached.contains(key) &&
          !half_removed_.contains(key.object)) {
        complain(node.name + " keeps an orphan of \"" + std::string(key.object.key) + "\" from " +
                 history().shown(std::get<DottedCell>(cell.value).winner()->dot));
        return;
      }
    }
  }

 private:
  static void mark(const ReferenceState::Cells& cells, const CellKey& key,
                   std::set<CellKey>& reached) {
    const std::string_view name = key.cell.subkey();
    if (!reached.insert(key).second || json::section_of(name) != json::Section::child) {
      return;
    }
    for (const Sibling& sibling : std::get<DottedCell>(cells.at(key).value).siblings()) {
      const json::Stored value = json::decode_stored(sibling.bytes);
      const std::string prefix =
          json::is_container(json::kind_of(value.text))
              ? json::name_in(value.id, json::Section::head).substr(0, json::id_bytes)
              : json::sums_of(name, value.id);
      for (auto below = cells.lower_bound({key.object, {CellKind::json_node, prefix}});
           below != cells.end() && below->first.object == key.object &&
           below->first.cell.subkey().starts_with(prefix);
           ++below) {
        mark(cells, below->first, reached);
      }
    }
  }

  std::set<std::string> unsaved_;  // the nodes without a checkpoint since a state transfer
  std::set<std::string> has_flushed_;
  std::map<std::string, std::map<ObjectKey, std::uint64_t>> last_removal_us_;  // by node and key
  std::set<ObjectKey> half_removed_;  // a crash may have interrupted the removal of an old value
  bool may_be_forgotten_ = false;
};

}  // namespace

Checkers checkers_of_documents() {
  Checkers all;
  all.push_back(std::make_unique<NoOrphans>());
  return all;
}

}  // namespace starling::sim
