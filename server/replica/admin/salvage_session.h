// Salvage (R8.2): `kvctl salvage` reads entries that only a refused node has from that node, and
// gives them to a member.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/readiness.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/salvage.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// Runs on the refused node. Reads its log and writes the entries that a member lacks under new
// origins. There is one session at a time; a new one ends the previous one.
// Runs on: main thread.
class SalvageSession {
 public:
  SalvageSession(std::uint64_t node, const Store& store, const Group& group,
                 const SealedOrigins& ends)
      : node_(node), store_(store), group_(group), ends_(ends) {}

  // Returns the next runs, encoded, or none at the end. `args` has the encoded MemberCoverage of
  // the member to begin a session, and is empty to continue it.
  [[nodiscard]] std::expected<std::vector<std::string>, wire::Error> read(
      const std::vector<std::string>& args);

  // See Salvage::skipped.
  [[nodiscard]] std::vector<std::string> skipped() const;

 private:
  // Fails with the reason if some entries cannot be salvaged.
  [[nodiscard]] std::expected<void, wire::Error> begin(MemberCoverage there);

  std::uint64_t node_;
  const Store& store_;
  const Group& group_;
  const SealedOrigins& ends_;
  std::optional<Salvage> salvage_;
  std::uint64_t next_ = 0;  // position in the log
};

// Runs on a member: applies salvaged entries as if a peer had sent them. The caller must sync the
// log before it answers, because the client may then delete the only other copy.
[[nodiscard]] std::optional<wire::Error> adopt_salvaged(const std::vector<std::string>& runs,
                                                        Group& group, const Replicator& replicator,
                                                        const Readiness& readiness, Now now);

}  // namespace starling::replica
