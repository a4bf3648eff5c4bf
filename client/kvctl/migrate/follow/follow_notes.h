// Notes on the node about servers that imports follow. They are in a database that Redis clients do
// not see:
//
//   follow 127.0.0.1:6379 user:*         -> 8371b4fb1155b71f… 4711 0   where the next run begins
//   follow now 8371b4fb1155b71f… user:*  -> host pid:[4026531836] 1234   an import follows now
//
// run_fence.h has a third kind. Each shard has its own notes, with a hash tag behind the address or
// the id.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <expected>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/migrate/load/selection.h"

namespace starling::cli {

inline constexpr std::uint8_t follow_notes_db = 254;
// Resume points and fences vanish by themselves when they are too old to be of use.
inline constexpr std::chrono::days follow_notes_time{7};

// True for the notes, which belong to this cluster alone. An export to a Redis leaves them out.
[[nodiscard]] inline bool is_follow_note(std::uint8_t db, std::string_view key) {
  return db == follow_notes_db && key.starts_with("follow ");
}

// Keeps all other imports away from the streams of changes that this one follows: each increment
// would count twice. A thread renews the notes, so those of a killed import vanish by themselves.
class FollowLease {
 public:
  // `choice`: the name of the selection. Imports of other keys may follow the same server.
  FollowLease(const Session& session, std::string choice);
  ~FollowLease();  // gives all streams back
  FollowLease(const FollowLease&) = delete;
  FollowLease& operator=(const FollowLease&) = delete;

  // `stream`: the replication id. Does nothing if this import has the stream already. The error
  // names the import that has it.
  std::expected<void, Failure> take(const std::string& stream);
  // Another import has taken a stream, since the node could not be reached for a while: stop.
  [[nodiscard]] std::optional<Failure> lost();

 private:
  [[nodiscard]] std::string key_of(const std::string& stream) const;
  void renew();
  void renew(const std::string& stream);

  const Session& session_;
  std::string choice_;
  Client client_;
  std::mutex mutex_;  // of what follows
  std::condition_variable ended_;
  bool ends_ = false;
  std::set<std::string> streams_;
  std::optional<Failure> lost_;
  std::thread thread_;
};

// The streams of changes from which the data of an import comes.
struct Streams {
  std::vector<std::string> ids{};
  // An append-only file names no stream, and a server may have got new ids since a dump or a copy.
  bool may_be_any = false;
};

struct OtherRuns {
  std::size_t places = 0;       // that were forgotten
  bool is_one_running = false;  // it follows such keys of another stream
  bool are_hidden = false;      // the user may not read all notes
};
// Call it before an import replaces keys that came from these streams: the next import that follows
// some of these keys begins with a full copy. It would otherwise repeat changes that the new values
// contain already. The error names another import that follows such keys of a stream right now.
[[nodiscard]] std::expected<OtherRuns, Failure> erase_resume_points(Session& session,
                                                                    const Streams& streams,
                                                                    const Selection& selection);

// A copy replaces only the values that its node has seen. So this warns of members that are
// unreachable.
void warn_of_absent_members(Session& session);

// Calls both functions above for an import without --follow, unless it is a dry run.
[[nodiscard]] std::optional<Failure> prepare_to_replace(const ImportOptions& options,
                                                        const std::vector<std::string>& streams);

}  // namespace starling::cli
