// Reads the stored data of members, for `kvctl verify`. docs/internals/client-protocol.md has the
// lines that a node sends.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"

namespace starling::cli {

class MemberCheck;

struct CheckError {
  const MemberCheck* member = nullptr;
  Error error;
};

// The answers of one member. One thread at a time may use it.
class MemberCheck {
 public:
  MemberCheck(std::string name, Globals globals, std::int64_t mib_per_second)
      : name_(std::move(name)),
        session_(std::make_unique<Session>(std::move(globals))),
        bytes_per_second_(mib_per_second << 20) {}

  // Reads all rows of one snapshot, and fills `buckets`, `cells` and `problems`. `count` gets the
  // number of cells of each page.
  [[nodiscard]] Result<void> read_all(const std::function<void(std::uint64_t)>& count);
  // Sorted lines for the keys of a bucket, such as {"db":0,"key":"k","hash":7,"digest":"9f…"}. With
  // `hashes`, only for these keys. All calls until `release_snapshot` share a snapshot, because
  // each new one costs the node a checkpoint.
  [[nodiscard]] Result<std::vector<std::string>> keys_in(unsigned bucket,
                                                         const std::set<std::uint64_t>& hashes);
  [[nodiscard]] Result<void> take_snapshot();
  void release_snapshot() { cursor_.clear(); }
  // Waits until this member has the writes that `source` has now. Returns false if that takes more
  // than a few seconds.
  [[nodiscard]] std::expected<bool, CheckError> catches_up_with(const MemberCheck& source) const;
  // Fails if the last answer to `client` came from another node, as behind a load balancer.
  [[nodiscard]] Result<void> check_answerer(const Client& client) const;

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] Session& session() const { return *session_; }
  [[nodiscard]] std::uint64_t mib_per_second() const {
    return static_cast<std::uint64_t>(bytes_per_second_) >> 20U;
  }
  // The digests of the buckets that are not empty.
  [[nodiscard]] const std::map<unsigned, std::string>& buckets() const { return buckets_; }
  [[nodiscard]] std::uint64_t cells() const { return cells_; }
  [[nodiscard]] const std::vector<nlohmann::ordered_json>& problems() const { return problems_; }

 private:
  [[nodiscard]] Result<Page> read_page(std::vector<std::string> args, std::int64_t bytes);

  std::string name_;
  std::unique_ptr<Session> session_;
  std::int64_t bytes_per_second_;
  std::map<unsigned, std::string> buckets_;
  std::uint64_t cells_ = 0;
  std::vector<nlohmann::ordered_json> problems_;
  std::string cursor_;  // names the snapshot of `keys_in`; empty: there is none
  // The rate allows one bucket in this time, and the next one at that moment.
  std::chrono::steady_clock::duration bucket_time_{};
  std::chrono::steady_clock::time_point next_bucket_;
};

inline constexpr std::int64_t usual_verify_rate = 64;  // MiB per second
[[nodiscard]] std::expected<StatusView, Failure> status_for_verify(Session& session);
// One for each connected member. The addressed node comes first.
[[nodiscard]] std::vector<MemberCheck> checks_of(Session& session, const StatusView& view,
                                                 std::int64_t rate);
// Calls `read_all` of all members at the same time, and shows the progress.
[[nodiscard]] std::expected<void, CheckError> read_members(std::vector<MemberCheck>& members);

}  // namespace starling::cli
