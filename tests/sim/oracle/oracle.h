// The oracle: a specification of all types, as a function of the ops that a replica has seen. It
// only uses commands and their causal order. It shares no joins, kill contexts or totals with the
// code under test.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/types/hyperloglog.h"
#include "crdt/types/stream.h"
#include "server/replica/base/deadline_clocks.h"
#include "tests/sim/oracle/document.h"
#include "wire/messages.h"

namespace starling::sim {

using EntryId = std::uint32_t;
inline constexpr EntryId no_entry = UINT32_MAX;

// The time by which a node takes keys as expired: its own clock, and the differences of other
// clocks.
struct ExpiryTime {
  std::int64_t ms = std::numeric_limits<std::int64_t>::min();  // the earliest possible time
  replica::SharedOffsets clocks{};

  friend bool operator==(const ExpiryTime&, const ExpiryTime&) = default;
  // Converts a deadline of `process` to the clock of the node.
  [[nodiscard]] std::int64_t local(const Origin& process, std::int64_t deadline_ms) const {
    return clocks == nullptr ? deadline_ms : clocks->local(process, deadline_ms);
  }
};

// An entry that a node has committed, and its request.
struct OracleEntry {
  Origin origin;
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  VersionVector deps;
  Hlc hlc = 0;
  std::optional<OpId> op_id;
  std::vector<wire::Result> results;  // of the request, as first answered
  // Positions of the list elements, and subkeys of the stream entries, that it added, in its order.
  std::vector<std::string> positions{};
  bool makes_bitmap = false;            // never before disk format 4
  std::vector<Placement> placements{};  // of the JSON values that it wrote, in its order
  bool is_temporary = false;            // stands in for a request that wrote no entry
};

// The specification. Each command adds *atoms*, for example "this value was set", and removes
// earlier atoms that its node had seen. A replica shows an atom if it has seen the atom and no
// removal of it.
class Oracle {
 public:
  struct View {
    const VersionVector* seen = nullptr;
    ExpiryTime time{};           // keys with an earlier deadline are hidden
    EntryId pending = no_entry;  // the running entry, whose atoms are visible, too
  };
  struct Answer {
    std::vector<wire::Result> results;  // or one Error
    bool wrote = false;
    std::multiset<ObjectKey> kills;               // of everything under a key
    std::map<ObjectKey, std::int64_t> deadlines;  // the last that the commands gave each key
    bool known = true;            // false: the specification does not know one of the commands
    std::string leaves;           // `shown` of the key after a command that was only tried
    bool leaves_the_same = true;  // true if the effect is the same as that of the compared entry
    std::vector<std::string> branches;  // branches of the specification, for coverage
    std::size_t placed = 0;             // number of list elements that were added so far
    std::size_t placed_values = 0;      // the same for JSON values
    bool in_place = true;               // false: an element is not between its neighbours
    bool made_id = false;               // it has an ID that only the real entry tells
    bool chose_form = false;            // only the real entry tells whether SETBIT made a bitmap
    bool needs_timestamp = false;       // the visible type of a key depends on that of the entry
  };
  struct Deadline {
    std::int64_t unix_ms = 0;
    bool of_a_key = false;  // false: left over from a key that was deleted
  };

  EntryId add_entry(OracleEntry entry);
  [[nodiscard]] const OracleEntry& entry(EntryId id) const { return entries_[id]; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

  // The answer to these commands of a node that has seen exactly `seen`. With `as`, their effects
  // are recorded as that entry.
  Answer execute(const std::vector<wire::Command>& commands, const VersionVector& seen,
                 const ExpiryTime& time, EntryId as);
  [[nodiscard]] Answer read(const std::vector<wire::Command>& commands, const VersionVector& seen,
                            const ExpiryTime& time) {
    return execute(commands, seen, time, no_entry);
  }
  // Removes the effects of the last execution. `keep` makes them final.
  void undo();
  void keep();
  // Records that entry `as` deletes these expired keys, and these deadlines without a key, at a
  // node that has seen `seen`.
  void expire(const std::vector<ObjectKey>& keys, const std::vector<ObjectKey>& left_over,
              const VersionVector& seen, EntryId as);
  // Records the effects of an entry from its ops alone, without the command.
  void apply(const Entry& entry, EntryId as);

  // Everything visible under a key as text. Equal texts mean equal results for every read.
  [[nodiscard]] std::string shown(const ObjectKey& key, const VersionVector& seen) const {
    return shown(key, View{&seen});
  }
  // The elements of a remove-wins set or a disable-wins flag, even if the key has expired.
  [[nodiscard]] std::vector<std::string> unmasked(const ObjectKey& key, ObjectType type,
                                                  const VersionVector& seen) const;
  // The visible keys of this database, those included that have expired.
  [[nodiscard]] std::vector<std::string> keys(std::uint8_t db, const VersionVector& seen) const;
  // All deadlines that are in the future, or have passed without a deletion.
  [[nodiscard]] std::map<ObjectKey, Deadline> deadlines(const VersionVector& seen,
                                                        const ExpiryTime& time) const;
  [[nodiscard]] std::optional<Deadline> deadline(const ObjectKey& key, const VersionVector& seen,
                                                 const ExpiryTime& time) const;
  // True if the key was created after its deadline.
  [[nodiscard]] bool outlived(const ObjectKey& key, const VersionVector& seen,
                              const ExpiryTime& time) const;
  // The entries that set a deadline of the key which is still in force.
  [[nodiscard]] std::vector<EntryId> deadline_entries(const ObjectKey& key,
                                                      const VersionVector& seen) const;
  // True if `bytes` are in this key only because a removed value came back (I2).
  [[nodiscard]] bool risen(const ObjectKey& key, const std::string& bytes,
                           const VersionVector& seen) const;

 private:
  friend class Act;

  enum class Part : std::uint8_t {
    string_value,
    string_increment,
    element,
    field_value,
    field_increment,
    flag,
    add,  // of a remove-wins set or a disable-wins flag
    remove,
    mv_value,
    score,
    score_increment,
    list_element,
    stream_entry,
    stream_state,
    registers,
    bitmap_size,
    bit_flips,
    json_value,
    json_increment,
    deadline,
    field_deadline,
    header
  };
  enum class Rule : std::uint8_t { plain, greatest, smallest };
  using Added = std::pair<EntryId, std::string>;  // a stream entry: who added it, and its subkey
  using Flips = std::map<std::uint64_t, std::uint64_t>;  // how often each bit has flipped
  struct Atom {
    EntryId entry = 0;
    Part part = Part::flag;
    ObjectType type = ObjectType::none;  // of its object
    std::string sub{};                   // element, field or member; in a list the position
    std::string bytes{};
    std::int64_t delta = 0;  // or a deadline, or the size of a bitmap
    double real = 0;  // a score or its increment; a multiple of 1/4, so that the order of additions
                      // makes no difference
    Rule rule = Rule::plain;
    std::vector<EntryId> taken_by{};
    // Of a consumer group: the stream entries that it has delivered.
    std::set<Added> delivered{};
    Flips flips{};
    Document::Value value{};  // of a JSON increment: the number
  };
  using Rank = std::tuple<Hlc, Origin, std::uint64_t>;
  struct Number {  // a string or a hash field
    std::optional<std::string> winner;
    Rank rank;  // of the winner
    Hlc oldest = 0;
    bool incremented = false;
    Int128 sum = 0;
    [[nodiscard]] bool exists() const { return winner || incremented; }
    [[nodiscard]] std::optional<std::string> text() const;
    [[nodiscard]] std::optional<std::int64_t> integer() const;           // for INCR
    [[nodiscard]] std::int64_t integer_after(std::int64_t delta) const;  // the answer of INCR
  };
  struct Member {  // of a sorted set
    struct Base {
      Rank rank;
      double score = 0;
      Rule rule = Rule::plain;
    };
    std::vector<Base> bases;
    Hlc oldest = 0;  // of the bases
    double sum = 0;  // of the increments
    [[nodiscard]] double score() const;
    [[nodiscard]] bool disputed()
        const;  // true if several raises, or several lowerings, are concurrent
  };
  struct ListElement {
    std::string value;
    Rank rank;
    Hlc oldest = 0;
  };
  struct Stream {
    struct Entry {
      std::string fields;  // encoded
      std::uint64_t number = 0;
      EntryId by = 0;
    };
    std::map<StreamId, std::map<Origin, Entry>> entries;  // by the process that added them
    StreamState state;
    std::map<std::string, std::set<Added>> groups;                // what each has delivered
    std::map<std::string, std::pair<Rank, std::string>> pending;  // the latest consumer, by subkey
    std::map<std::string, Hlc>
        cells;       // the oldest sibling of the state and of each cell of a group
    Hlc oldest = 0;  // of the first entry
    [[nodiscard]] bool is_new(const std::string& group, const StreamId& id) const;
    // The last ID, and the numbers that belong to it.
    [[nodiscard]] StreamState now() const;
  };
  // The registers of a HyperLogLog: those in its root, and those in chunks if there are any.
  struct Registers {
    HyperLogLog root;
    HyperLogLog chunks;
    bool spread = false;
    Hlc oldest = 0;  // of the roots
    [[nodiscard]] HyperLogLog all() const;
  };
  struct Bitmap {
    std::size_t size = 0;  // 0: there is none
    Flips flips;
    void add(const Atom& atom);
    [[nodiscard]] std::string text() const;
  };
  struct Object {  // everything visible under a key
    Number string;
    std::map<std::string, Number> fields;
    std::map<std::string, bool> elements;
    bool flag = false;
    std::set<std::pair<ObjectType, std::string>> adds;
    std::set<std::pair<ObjectType, std::string>> removes;
    std::map<std::string, Hlc> mv;
    std::map<std::string, Member> members;
    std::map<std::string, ListElement> list;  // by position
    Stream stream;
    std::optional<Registers> registers;
    Bitmap bitmap;
    Document document;
    std::map<ObjectType, Hlc> headers;
    std::map<ObjectType, Rank> creations;  // the latest header of each type
    std::set<std::uint64_t> deadline_nodes;
    std::optional<std::int64_t> deadline;  // the greatest number means PERSIST
    std::size_t deadlines = 0;             // number of concurrent deadlines
    Hlc deadline_set = 0;                  // the latest timestamp of them
    std::map<std::string, std::int64_t> field_deadlines;
    bool outlived = false;  // it was created after its deadline, which counts as PERSIST
    bool expired = false;   // the key has expired, but has data
    [[nodiscard]] bool has(ObjectType type) const;
    [[nodiscard]] std::vector<std::string> unmasked(ObjectType type) const;
    [[nodiscard]] bool has_any() const;
    [[nodiscard]] std::ptrdiff_t type_count() const;
    [[nodiscard]] ObjectType visible() const;
    [[nodiscard]] Hlc created(ObjectType type) const;
    [[nodiscard]] bool is_newer_than_deadline(const ExpiryTime& time) const;
  };
  using Atoms = std::vector<Atom>;

  [[nodiscard]] std::string shown(const ObjectKey& key, const View& view) const;
  void apply(const Op& op, const View& view);
  void apply_to_document(const Op& op, const View& view);
  [[nodiscard]] std::set<Added> delivered(const ObjectKey& key, const std::string& payload,
                                          const View& view) const;
  [[nodiscard]] static std::optional<Part> part_of(CellKind kind);
  [[nodiscard]] static bool is_increment(Part part);
  [[nodiscard]] bool sees(const View& view, EntryId id) const;
  [[nodiscard]] bool shows(const View& view, const Atom& atom) const;
  [[nodiscard]] Object look(const Atoms& atoms, const View& view) const;
  void show(Object& object, const Atom& atom, const ExpiryTime& time) const;
  template <typename Which>
  void take(const ObjectKey& key, const View& view, const Which& which);
  void leave(const ObjectKey& key, const View& view, Atom atom);

  std::deque<OracleEntry> entries_;  // a deque, so that references to entries stay valid
  std::map<ObjectKey, Atoms> by_key_;
  // Effects of the running execution, so that `undo` can remove them.
  std::vector<ObjectKey> left_;
  struct Taken {
    ObjectKey key;
    std::size_t atom = 0;
  };
  std::vector<Taken> taken_;
};

template <typename Which>
void Oracle::take(const ObjectKey& key, const View& view, const Which& which) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end() || view.pending == no_entry) {
    return;
  }
  for (std::size_t i = 0; i < found->second.size(); ++i) {
    Atom& atom = found->second[i];
    if (which(atom) && shows(view, atom)) {
      atom.taken_by.push_back(view.pending);
      taken_.push_back({key, i});
    }
  }
}

// The value that an op writes; nullopt for other ops.
[[nodiscard]] std::optional<Document::Value> json_value_of(const Op& op);

// Two errors are the same if they have the same meaning.
[[nodiscard]] bool same(const wire::Result& got, const wire::Result& wanted);
[[nodiscard]] bool same(const std::vector<wire::Result>& got,
                        const std::vector<wire::Result>& wanted);

}  // namespace starling::sim
