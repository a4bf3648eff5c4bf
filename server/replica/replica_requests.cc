// Passes requests of the native protocol to the parts that answer them, or lets them wait.
#include <algorithm>
#include <set>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replica_impl.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t wait_timeout_us =
    10'000'000;  // of a request that waits for memory or a key
// Beyond these limits a request reads the disk on the main thread.
constexpr unsigned max_fetches = 8;
constexpr std::size_t max_cold_request_bytes = 16u << 20;

bool may_reach_internal_key(const wire::Command& command) {
  using enum wire::CommandCode;
  if (command.code == redis || command.code == redis_read) {
    return command.db == internal_db;
  }
  return command.code == restore ? is_cluster_state(command.db, command.key)
                                 : is_internal(command.db, command.key);
}

}  // namespace

void Replica::Impl::on(ClientRequest request, Now now) {
  commands_ += request.request.commands.size();
  if (auto refusal = shards_.localize(request.request.token, request.request.shard)) {
    pending_.refuse(request, std::move(*refusal));
    return;
  }
  if (!request.request.token.leq(group_->applied()) && !mutant("token_ignored")) {
    // The session has seen entries that this node lacks. Wait for them until the client's deadline.
    if (request.request.deadline_ms == 0) {
      pending_.refuse(request, {wire::ErrorCode::behind,
                                "this node has not yet seen what this session has seen"});
    } else {
      const std::uint64_t until =
          now.monotonic_us + std::uint64_t{request.request.deadline_ms} * 1000;
      wait(std::move(request), until);
    }
    return;
  }
  serve(std::move(request), now);
}

void Replica::Impl::on(ClientGone gone, Now) {
  const std::set<RequestId> ids(gone.ids.begin(), gone.ids.end());
  digests_.forget(ids);
  waiting_.forget(ids);
  for (const RequestId id : ids) {
    take_cold_request(id);
  }
}

void Replica::Impl::on(RowsFetched fetched, Now now) {
  auto cold = take_cold_request(fetched.id);
  if (cold && fetched.refusal) {
    pending_.refuse(cold->request, std::move(*fetched.refusal));
  } else if (cold) {
    serve(std::move(cold->request), now, cold->fetches);
  }
}

std::optional<Replica::Impl::ColdRequest> Replica::Impl::take_cold_request(RequestId id) {
  auto found = cold_requests_.extract(id);
  if (!found) {
    return std::nullopt;
  }
  cold_request_bytes_ -= bytes_waiting(found.mapped().request);
  return std::move(found.mapped());
}

void Replica::Impl::serve(ClientRequest request, Now now, unsigned fetches) {
  if (request.request.commands.empty()) {
    pending_.refuse(request, {wire::ErrorCode::bad_request, "the request holds no command"});
    return;
  }
  if (std::ranges::any_of(request.request.commands, may_reach_internal_key)) {
    pending_.refuse(
        request,
        {wire::ErrorCode::bad_request,
         "the keys scripts, functions, users, starling.shard and starling.strong.* of database 255 "
         "belong to the cluster, and Redis commands cannot run there; use another database"});
    return;
  }
  const bool may_fetch = fetches < max_fetches && cold_request_bytes_ < max_cold_request_bytes;
  const ExecStatus status =
      serve_special(request, now) ? ExecStatus::done : runner_.execute(request, may_fetch, now);
  if (status == ExecStatus::would_block) {
    const RequestId id = request.id;
    cold_request_bytes_ += bytes_waiting(request);
    cold_requests_.emplace(id, ColdRequest{std::move(request), fetches + 1});
  } else if (status == ExecStatus::wait) {
    wait(std::move(request), now.monotonic_us + wait_timeout_us);
  } else if (status == ExecStatus::elsewhere) {
    const auto run_here = [this](ClientRequest again, Now then) {
      wait(std::move(again), then.monotonic_us + wait_timeout_us);
      pending_.want_tick();
    };
    strong_.forward(std::move(request), run_here, now);
  }
}

void Replica::Impl::wait(ClientRequest request, std::uint64_t until_us) {
  if (!waiting_.add(request, until_us)) {
    pending_.refuse(request, {wire::ErrorCode::busy, "too many requests are waiting; retry later"});
  }
}

// Requests that wait run again in each tick, or are refused if they have waited too long.
void Replica::Impl::retry_waiting(Now now) {
  runner_.end_stall(now);
  if (const auto until_us = waiting_.blocked_until_us(group_->applied());
      until_us > now.monotonic_us) {
    pending_.wake_at(*until_us);
    requests_wait_.leave();
    return;
  }
  bool is_blocked = false;
  for (std::size_t left = waiting_.size(); left > 0; --left) {
    WaitingRequests::Waiting waiting = waiting_.take();
    const bool seen = waiting.request.request.token.leq(group_->applied());
    if (now.monotonic_us >= waiting.until_us) {
      const wire::Error no_memory{
          wire::ErrorCode::busy,
          "memory is full of writes that are not yet on disk, a command that "
          "takes long holds the key, or a split moves it; retry later"};
      const wire::Error behind{
          wire::ErrorCode::behind,
          "this node did not catch up with what this session has seen in time"};
      pending_.refuse(waiting.request, seen ? no_memory : behind);
    } else if (seen && !group_->full() && !tick_full() && !handover_.holds_requests(now) &&
               runner_.is_unlocked(waiting.request.request)) {
      // Without a fetch, or the next waiting request of its connection would overtake it.
      serve(std::move(waiting.request), now, max_fetches);
    } else {
      if (tick_full()) {
        pending_.want_tick();  // the next tick continues
      }
      is_blocked = is_blocked || (seen && !group_->full());
      pending_.wake_at(waiting.until_us);
      wait(std::move(waiting.request), waiting.until_us);
    }
  }
  requests_wait_.set_blocked(group_->locks(), is_blocked && !mutant("native_requests_starve"));
}

}  // namespace starling::replica
