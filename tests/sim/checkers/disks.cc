// Checks that data on disks is right, and that promised data survives.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "crdt/deadline.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/deadlines.h"
#include "server/replica/memtable/stored/stored_object.h"
#include "server/replica/state_machine/record.h"
#include "storage/key_row.h"
#include "tests/sim/checkers/checkers.h"

namespace starling::sim {
namespace {

// Removes counter tombstones, which a node may have dropped or not (R9). If one is dropped too
// early, later values are wrong, and other checkers notice it.
CellValue without_tombstones(const CellValue& value) {
  const auto* totals = std::get_if<OriginTotals>(&value);
  if (totals == nullptr) {
    return value;
  }
  OriginTotals live;
  for (const TotalPart& part : totals->parts()) {
    if (part.live()) {
      live.join(part);
    }
  }
  return live;
}

bool same_but_for_tombstones(const CellValue& a, const CellValue& b) {
  return a == b || without_tombstones(a) == without_tombstones(b);
}

class StateIsLogPrefix final : public Checker {
 public:
  StateIsLogPrefix()
      : Checker("I3", "the state on disk is the one that its prefix of the log gives") {}

  void ingested(NodeHistory& node, std::uint64_t, const FaultyStore& store) override {
    checked();
    compare(node, *store.snapshot());
  }
  void installed(NodeHistory& node, const FaultyStore& store) override {
    checked();
    compare(node, *store.snapshot());
  }
  void started(NodeHistory& node, const replica::View&, const FaultyStore& store) override {
    if (node.ingested > 0) {
      checked();
      compare(node, *store.snapshot());
    }
  }

 private:
  static std::string named(const CellKey& key) {
    return ": key \"" + std::string(key.object.key) + "\", kind " +
           std::to_string(static_cast<int>(key.cell.kind())) + " \"" +
           std::string(key.cell.subkey()) + "\"";
  }
  // The state of a node as of the last check, so that only changed rows are decoded again.
  struct State {
    OriginTable origins;
    struct Row {
      std::string bytes;
      CellKey key;
      CellValue value;
    };
    std::map<std::string, Row, std::less<>> rows;
  };

  // False if a row does not decode, or if an object has both a key row and cell rows.
  static bool read(const Snapshot& snapshot, const std::vector<Origin>& origins, State& state) {
    const std::vector<Origin>& before = state.origins.origins();
    if (std::ranges::mismatch(before, origins).in1 != before.end()) {
      state = {};  // the same bytes now have another meaning
    }
    for (std::size_t i = state.origins.origins().size(); i < origins.size(); ++i) {
      state.origins.intern(origins[i]);
    }
    auto known = state.rows.begin();
    std::string folded;  // the prefix of the last key row
    for (const auto rows = snapshot.scan({}, meta_prefix); rows->valid(); rows->next(), ++known) {
      if (!rows->key_row().empty()) {
        folded = *object_prefix_of(rows->key());
      } else if (object_prefix_of(rows->key()) == folded) {
        return false;
      }
      while (known != state.rows.end() && known->first < rows->key()) {
        known = state.rows.erase(known);
      }
      if (known == state.rows.end() || known->first != rows->key()) {
        const auto key = decode_cell_key(rows->key());
        if (!key || encode_cell_key(replica::only_group, *key) != rows->key()) {
          return false;
        }
        known = state.rows.emplace_hint(known, rows->key(), State::Row{{}, *key, {}});
      } else if (known->second.bytes == rows->value()) {
        continue;
      }
      State::Row& row = known->second;
      auto value = decode_stored(row.key.cell.kind(), rows->value(), state.origins);
      if (!value) {
        return false;
      }
      row.bytes = rows->value();
      row.value = std::move(*value);
    }
    state.rows.erase(known, state.rows.end());
    return true;
  }

  void compare(NodeHistory& node, const Snapshot& snapshot) {
    const std::string state = "the state on the disk of " + node.name;
    const auto bytes = snapshot.get(replica::checkpoint_key());
    const auto row = bytes && *bytes ? replica::CheckpointRow::decode(**bytes) : std::nullopt;
    if (!row) {
      complain(state + " has no checkpoint row");
      return;
    }
    if (history().full(row->applied()) != node.applied_at[node.ingested]) {
      complain(state + " names another V than its log up to W gives");
      return;
    }
    State& found = states_[node.name];
    if (!read(snapshot, row->origins, found)) {
      complain(state + " holds a cell that does not decode, or a key in two forms");
      return;
    }
    const ReferenceState::Cells& wanted = node.ingested_state.cells();
    std::size_t present = 0;
    auto reference = wanted.begin();
    for (const auto& [name, cell] : found.rows) {
      if (!is_present(cell.value)) {
        continue;
      }
      // The cells of an object have the same order in both states.
      if (reference == wanted.end() || reference->first != cell.key) {
        reference = wanted.find(cell.key);
      }
      if (reference == wanted.end() ||
          !same_but_for_tombstones(reference->second.value, cell.value)) {
        complain(state + " holds " +
                 (reference == wanted.end() ? "a cell that should be gone"
                                            : "another cell than its log gives") +
                 named(cell.key));
        return;
      }
      ++present;
      ++reference;
    }
    for (const auto& [key, cell] : wanted) {
      present -= is_present(cell.value) ? 1 : 0;
    }
    if (present != 0) {
      complain(state + " lacks a cell that its log up to W gives" + named(lacking(found, wanted)));
    }
  }
  static CellKey lacking(const State& state, const ReferenceState::Cells& wanted) {
    std::set<CellKey> found;
    for (const auto& [name, row] : state.rows) {
      if (is_present(row.value)) {
        found.insert(row.key);
      }
    }
    const auto cell = std::ranges::find_if(wanted, [&](const auto& one) {
      return is_present(one.second.value) && !found.contains(one.first);
    });
    return cell->first;
  }

  std::map<std::string, State> states_;  // by the name of the node
};

// Counts all keys and elements in the simplest way.
class Recount final : public Checker {
 public:
  Recount() : Checker("R4.1", "stored counts and deadlines are those that the stored cells give") {}

  void ingested(NodeHistory& node, std::uint64_t, const FaultyStore& store) override {
    installed(node, store);
  }
  void installed(NodeHistory& node, const FaultyStore& store) override {
    const auto snapshot = store.snapshot();
    const auto version = snapshot->get(replica::derived_version_key());
    if (!version || *version != std::string(replica::derived_version)) {
      complain("the state on the disk of " + node.name + " has no derived rows");
      return;
    }
    checked();
    const Derived wanted(node.ingested_state);
    const std::string state = "the state on the disk of " + node.name;
    std::size_t rows = 0;
    for (const auto& [object, counts] : wanted.items) {
      const auto stored =
          replica::stored_counts(*snapshot, encode_object_prefix(0, object)).value_or(std::nullopt);
      if (stored.value_or(replica::Counts{}) != counts) {
        complain(state + " counts other items under \"" + std::string(object.key) +
                 "\" than there are");
        return;
      }
      rows += counts.zero() || index_in_key_row(*snapshot, object) ? 0 : 1;
    }
    const std::string first = replica::counts_key({});
    for (const auto found = snapshot->scan(first, replica::counts_end()); found->valid();
         found->next()) {
      --rows;
    }
    if (rows != 0) {
      complain(state + " counts items of objects that have none");
      return;
    }
    for (unsigned db = 0; db < 2; ++db) {
      const auto number = static_cast<std::uint8_t>(db);
      const auto row = snapshot->get(replica::key_count_key(number));
      const std::int64_t stored = row ? replica::decode_key_count(*row) : 0;
      if (const std::int64_t keys = wanted.keys(number); stored != keys) {
        complain(state + " counts " + std::to_string(stored) + " keys in database " +
                 std::to_string(db) + " that has " + std::to_string(keys));
        return;
      }
    }
    std::set<std::string> deadline_rows;
    for (const auto& [of, at] : wanted.deadlines) {
      const std::int64_t noted =
          of.second.empty() ? index_in_key_row(*snapshot, of.first).value_or(at) : at;
      deadline_rows.insert(replica::deadline_row(std::min(at, noted), of.first, of.second));
    }
    const auto key_of = [](std::string_view row) {
      return std::string(replica::decode_deadline_row(row).value().object.key);
    };
    for (const auto found =
             snapshot->scan(replica::deadline_rows_from(0), replica::deadline_rows_end());
         found->valid(); found->next()) {
      if (deadline_rows.erase(std::string(found->key())) == 0) {
        complain(state + " has a row for an old deadline of \"" + key_of(found->key()) + "\"");
        return;
      }
    }
    if (!deadline_rows.empty()) {
      complain(state + " has no row for the deadline of \"" + key_of(*deadline_rows.begin()) +
               "\"");
    }
  }

 private:
  // nullopt if the object has no key row.
  static std::optional<std::int64_t> index_in_key_row(const Snapshot& snapshot,
                                                      const ObjectKey& object) {
    const auto row = snapshot.get(key_row_key(encode_object_prefix(0, object)));
    return row && *row ? std::optional(KeyRow::decode(**row).value().index_ms) : std::nullopt;
  }

  struct Derived {
    const ReferenceState::Cells& cells;
    std::map<ObjectKey, replica::Counts> items{};  // of all keys that exist
    std::map<std::pair<ObjectKey, std::string>, std::int64_t> deadlines{};  // by key and field

    explicit Derived(const ReferenceState& state) : cells(state.cells()) {
      auto object = items.end();  // cells of one object are consecutive
      for (const auto& [key, cell] : cells) {
        if (is_deadline(key.cell.kind())) {
          if (const auto at = deadline_of(std::get<DottedCell>(cell.value))) {
            deadlines.emplace(std::pair(key.object, key.cell.subkey()), *at);
          }
        } else if (key.cell.kind() != CellKind::header && key.cell.kind() != CellKind::json_node &&
                   !is_removal(key.cell.kind()) && is_present(cell.value)) {
          if (object == items.end() || object->first != key.object) {
            object = items.emplace_hint(items.end(), key.object, replica::Counts{});
          }
          count(key, object->second);
        }
      }
    }
    // A field or member may have two cells but counts once.
    [[nodiscard]] std::int64_t unless(CellKind other, const CellKey& key) const {
      const auto cell = cells.find({key.object, key.cell.as(other)});
      return cell != cells.end() && is_present(cell->second.value) ? 0 : 1;
    }
    void count(const CellKey& key, replica::Counts& object) const {
      const CellKind kind = key.cell.kind();
      if (kind == CellKind::set_element) {
        ++object.elements;
      } else if (kind == CellKind::rw_element) {
        ++object.rw_elements;
      } else if (kind == CellKind::hash_field) {
        ++object.fields;
      } else if (kind == CellKind::hash_totals) {
        ++object.field_totals;
        object.fields += unless(CellKind::hash_field, key);
      } else if (kind == CellKind::scored_member) {
        ++object.members;
      } else if (kind == CellKind::scored_totals) {
        ++object.member_totals;
        object.members += unless(CellKind::scored_member, key);
      } else if (kind == CellKind::list_element) {
        ++object.list_elements;
      } else if (kind == CellKind::stream_entry) {
        ++object.stream_entries;
      } else if (kind == CellKind::stream_state) {
        ++object.stream_states;
      }
    }
    [[nodiscard]] std::int64_t keys(std::uint8_t db) const {
      return std::ranges::count_if(items, [&](const auto& one) { return one.first.db == db; });
    }
  };
};

class VIsReproducible final : public Checker {
 public:
  VIsReproducible() : Checker("I3", "the version vector is exactly that of state and log") {}

  void looked(NodeHistory& node, const replica::View& view, const replica::Config&) override {
    checked();
    if (history().full(view.applied) != node.applied) {
      complain(node.name + " says that V is something else than its log gives");
    }
  }
  void started(NodeHistory& node, const replica::View& view, const FaultyStore&) override {
    checked();
    if (history().full(view.applied) != node.applied) {
      complain(node.name + " starts with another V than its state and log give");
    }
  }
};

class LogBeforeState final : public Checker {
 public:
  LogBeforeState()
      : Checker("R5.2", "a state reaches the disk only after the log that it comes from") {}

  void ingested(NodeHistory& node, std::uint64_t position, const FaultyStore& store) override {
    checked();
    if (position > store.synced_position()) {
      complain(node.name + " has a state on disk that is ahead of the synced end of its log");
    }
  }
};

class IndexOfOwnLog final : public Checker {
 public:
  IndexOfOwnLog()
      : Checker("R7.1", "a transferred state indexes no record beyond its log position") {}

  void installed(NodeHistory& node, const FaultyStore& store) override {
    checked();
    const auto snapshot = store.snapshot();
    for (const auto places = snapshot->scan(replica::meta_key('p'), replica::meta_key('q'));
         places->valid(); places->next()) {
      if (ByteReader(places->value()).varint() > store.state_position()) {
        complain(node.name + " has the index of the log of another node");
        return;
      }
    }
  }
};

class DurableMeansDurable final : public Checker {
 public:
  DurableMeansDurable() : Checker("I5", "entries that are called durable survive a power cut") {}

  void said(NodeHistory& node, const wire::PeerMessage& message) override {
    const VersionVector* durable = nullptr;
    if (const auto* hello = std::get_if<wire::Hello>(&message)) {
      durable = &hello->durable;
    } else if (const auto* ack = std::get_if<wire::Ack>(&message)) {
      durable = &ack->durable;
    } else if (const auto* heartbeat = std::get_if<wire::Heartbeat>(&message)) {
      durable = &heartbeat->durable;
    }
    if (durable == nullptr) {
      return;
    }
    checked();
    if (!history().is_within(*durable, node.durable())) {
      complain(node.name + " calls durable what a power cut could take from it");
    }
  }
  void looked(NodeHistory& node, const replica::View& view, const replica::Config&) override {
    if (!history().is_within(view.durable, node.durable())) {
      complain(node.name + " believes durable what a power cut could take from it");
    }
  }
};

class Floors final : public Checker {
 public:
  Floors() : Checker("I5", "a log keeps the entries that any member could still lose") {}

  void looked(NodeHistory& node, const replica::View& view, const replica::Config&) override {
    for (const replica::PeerView& peer : view.peers) {
      members_[{node.name, node.id}].insert(
          peer.node);  // it stays a member here, even if the node later says otherwise
    }
  }
  void truncating(NodeHistory& node, std::uint64_t first_kept, const replica::View& view,
                  const FaultyStore& store) override {
    looked(node, view, {});
    checked();
    if (first_kept > store.state_position() + 1) {
      complain(node.name + " drops log records above its checkpoint");
      return;
    }
    if (store.log_bytes(0) > view.log_budget_bytes) {
      hit("branch log over its budget");
      return;  // a member that lacks these entries gets the state itself (R7.4)
    }
    for (std::uint64_t at = store.bounds().first; at < first_kept; ++at) {
      const auto bytes = store.read_record(at);
      const auto record = bytes && *bytes ? replica::Record::decode(**bytes) : std::nullopt;
      for (const Run& run : record ? record->runs() : std::vector<Run>{}) {
        if (history().beyond_its_end({run.origin, run.last})) {
          continue;
        }
        for (const auto& [index, other] : history().nodes()) {
          if (members_[{node.name, node.id}].contains(other.id) &&
              !went_back_.contains(other.name) && !forgotten_.contains(other.id) &&
              !other.durable().covers({run.origin, run.last})) {
            complain(node.name + " drops " + history().shown({run.origin, run.last}) +
                     " from its log, which " + other.name + " could still lose");
            return;
          }
        }
      }
    }
  }
  // The node gets the state itself. Its peers cannot know that it has lost data from its disk.
  void restored(NodeHistory& node) override { went_back_.insert(node.name); }
  // Nor can peers know that two nodes have one identity, and that one may lack data that the other
  // has on its disk.
  void copied(NodeHistory& original, NodeHistory& copy) override {
    went_back_.insert({original.name, copy.name});
  }
  void forgotten(NodeHistory& node) override { forgotten_.insert(node.id); }

 private:
  std::set<std::string> went_back_;
  std::set<std::uint64_t> forgotten_;
  // All members that a node has ever known. Two nodes may have the same id.
  std::map<std::pair<std::string, std::uint64_t>, std::set<std::uint64_t>> members_;
};

class AcknowledgedWrites final : public Checker {
 public:
  AcknowledgedWrites()
      : Checker("I7",
                "an acknowledged write survives as its sync mode promises, and reaches all nodes") {
  }

  void replied(NodeHistory& node, const wire::Response&, const Written* entry,
               std::uint64_t now_us) override {
    auto& writes = writes_[node.name];
    if (entry != nullptr && (writes.empty() || writes.back().dot != entry->last())) {
      writes.push_back({entry->last(), now_us, node.position, false});
    }
  }
  void crashed(NodeHistory& node, const Crash& crash) override {
    std::vector<Acknowledged> remaining;
    for (Acknowledged& write : writes_[node.name]) {
      // A process that ran for so long after its answer has synced the write. A process that has
      // ended syncs nothing.
      const std::uint64_t since_us = std::max(write.at_us, node.started_us);
      write.settled = write.settled || write.position <= node.synced ||
                      (!down_.contains(node.name) && crash.sync == replica::SyncMode::everysec &&
                       since_us + crash.promise_us < crash.now_us);
      if (!crash.power || write.settled || crash.sync == replica::SyncMode::always) {
        remaining.push_back(write);
      } else {
        hit("branch write that a power cut may take");
      }
    }
    writes_[node.name] = std::move(remaining);
    down_.insert(node.name);
  }
  void started(NodeHistory& node, const replica::View& view, const FaultyStore&) override {
    down_.erase(node.name);
    check(node.name, history().full(view.applied),
          "did not survive a crash that it should survive");
  }
  // A restored backup may lose acknowledged writes. Those that have reached other nodes come back
  // from there.
  void restored(NodeHistory& node) override { writes_[node.name].clear(); }
  void finally(NodeHistory& node, const replica::View& view) override {
    for (const auto& [writer, writes] : writes_) {
      check(writer, history().full(view.applied), "never reached " + node.name);
    }
  }

 private:
  struct Acknowledged {
    Dot dot;
    std::uint64_t at_us = 0;
    std::uint64_t position = 0;
    bool settled = false;  // the write must survive any crash
  };

  void check(const std::string& writer, const VersionVector& applied, const std::string& what) {
    for (const Acknowledged& write : writes_[writer]) {
      checked();
      if (!applied.covers(write.dot)) {
        complain("a write that " + writer + " had acknowledged (" + history().shown(write.dot) +
                 ") " + what);
        return;
      }
    }
  }

  std::map<std::string, std::vector<Acknowledged>>
      writes_;  // by the name of the node that acknowledged them
  std::set<std::string> down_;
};

}  // namespace

Checkers checkers_of_disks() {
  Checkers all;
  all.push_back(std::make_unique<StateIsLogPrefix>());
  all.push_back(std::make_unique<Recount>());
  all.push_back(std::make_unique<VIsReproducible>());
  all.push_back(std::make_unique<LogBeforeState>());
  all.push_back(std::make_unique<IndexOfOwnLog>());
  all.push_back(std::make_unique<DurableMeansDurable>());
  all.push_back(std::make_unique<Floors>());
  all.push_back(std::make_unique<AcknowledgedWrites>());
  return all;
}

}  // namespace starling::sim
