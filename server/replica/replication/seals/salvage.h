// Salvage: rewrites the entries that only a refused node has, so that members accept them (R8.2,
// decision 0027).
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/run.h"
#include "server/raft/settings.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/state_machine/record.h"

namespace starling::replica {

// The V of a member and the last ops of sealed origins. Together they tell which entries of another
// node the member will never accept.
struct MemberCoverage {
  VersionVector applied;
  SealedOrigins ends;
  std::optional<strong::Settings> strong = {};

  // True if the origin is sealed: all members have agreed on its last op.
  [[nodiscard]] bool sealed(const Origin& origin) const { return applied.sealed(origin); }
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<MemberCoverage> decode(std::string_view bytes);
};

// The epoch of the new names that salvage makes. Running processes have later epochs.
inline constexpr std::uint32_t salvaged_epoch = 1;
[[nodiscard]] inline bool is_salvaged_name(const Origin& origin) {
  return origin.epoch == salvaged_epoch;
}

// Rewrites the entries behind the sealed end of an origin as entries of a new origin. The
// operations and their dependencies stay the same; only the names change.
// The new name follows from the old name and its sealed end, and the new entries follow from the
// old entries alone. So a second salvage, or a salvage from another node with the same entries,
// gives the same result. Entries that were salvaged before keep their name, since members may have
// them. Writes of strong keys are left out: they would change values that the leader has decided.
// Requires that runs come in the order of a log that has them, and that the member knows the end of
// each ended origin.
class Salvage {
 public:
  explicit Salvage(MemberCoverage there) : there_(std::move(there)) {}

  // True if the member lacks entries of this run and will never accept them under their old name.
  [[nodiscard]] bool wants(const Run& run) const;
  // Rewrites the wanted entries of a run. `dictionary` is the current dictionary of its origin.
  [[nodiscard]] std::expected<void, EntryError> take(const Run& run,
                                                     const std::vector<Origin>& dictionary);
  // The rewritten runs since the last call.
  [[nodiscard]] std::vector<Run> take_runs() { return std::exchange(record_, {}).take_runs(); }
  [[nodiscard]] std::size_t bytes() const { return record_.bytes(); }
  // The first strong keys whose writes were left out, for people.
  [[nodiscard]] const std::set<std::string>& skipped() const { return skipped_; }

 private:
  void take(const Entry& entry);
  [[nodiscard]] bool skips(const Op& op);
  struct Place {  // of an entry
    std::uint64_t first = 0;
    std::size_t ops = 0;
  };
  struct Life {  // a life of a counter total behind the end of its origin
    std::uint64_t name = 0;
    Total before;  // the total at that end
  };
  struct Renamed {
    Origin name;
    std::uint64_t end = 0;  // of the old origin
    OriginStream stream;
    std::map<std::uint64_t, Place> places;                    // by the old first dot
    std::map<std::pair<CellKey, std::uint64_t>, Life> lives;  // by cell and old life

    [[nodiscard]] std::uint64_t n(std::uint64_t old) const;
  };

  [[nodiscard]] VersionVector renamed(const VersionVector& seen) const;
  [[nodiscard]] static Increment renamed(Renamed& by, const CellKey& key,
                                         const Increment& increment, std::uint64_t n);
  [[nodiscard]] Reset renamed(const CellKey& key, const Reset& reset) const;

  MemberCoverage there_;
  std::map<Origin, Renamed> by_old_;
  std::set<std::string> skipped_;
  Record record_;
};

}  // namespace starling::replica
