#include "client/kvctl/redis/live_source.h"

#include <algorithm>
#include <numeric>
#include <thread>
#include <vector>

#include "common/text/glob.h"
#include "common/try.h"

namespace starling::migration {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

RedisResult<std::uint64_t> count_keys(const RedisServer& server,
                                      std::optional<RedisCluster>& cluster,
                                      const std::function<bool(std::uint32_t db)>& wants_db,
                                      std::chrono::milliseconds timeout) {
  std::vector<RedisServer> servers;
  if (cluster) {
    const auto map = TRY(cluster->map());
    for (const std::string& master : map.masters()) {
      servers.push_back(cluster->server_at(master));
    }
  } else {
    servers.push_back(server);
  }
  std::uint64_t keys = 0;
  for (const RedisServer& one : servers) {
    auto redis = TRY(RedisConnection::open(one, timeout));
    const auto facts = TRY(ask_facts(redis));
    for (const auto& [db, count] : facts.dbs) {
      keys += wants_db(db) ? count : 0;
    }
  }
  return keys;
}

// Waits a little longer each time, and gives up when the timeout is over.
struct LiveSource::Pause {
  Clock::time_point end;
  std::chrono::milliseconds next = 50ms;

  explicit Pause(std::chrono::milliseconds timeout) : end(Clock::now() + timeout) {}
  [[nodiscard]] bool wait() {
    if (Clock::now() + next > end) {
      return false;
    }
    std::this_thread::sleep_for(next);
    next = std::min<std::chrono::milliseconds>(2 * next, 1s);
    return true;
  }
};

LiveSource::LiveSource(RedisServer server, std::optional<RedisCluster>& cluster, Options options)
    : server_(std::move(server)),
      cluster_(cluster),
      options_(std::move(options)),
      keys_(cluster_ ? cluster_slots : 1) {
  options_.source.key_done = [this](const std::string& key) {
    ++keys_[cluster_ ? resp::key_slot(key) : 0];
  };
}

std::uint64_t LiveSource::keys() const {
  return std::accumulate(keys_.begin(), keys_.end(), std::uint64_t{0});
}

RedisResult<void> LiveSource::read() {
  if (cluster_) {
    return read_cluster();
  }
  const Done read = read_server(server_);
  return read && !moved_.empty()
             ? std::unexpected("it redirects keys to other masters, but does not report a cluster")
             : read;
}

LiveSource::Done LiveSource::end_of(const RedisSource& source, Done result) {
  left_out_.add(source.left_out());
  moved_.insert(source.moved_slots().begin(), source.moved_slots().end());
  stopped_ = stopped_ || source.is_stopped();
  return result;
}

LiveSource::Done LiveSource::read_server(const RedisServer& server) {
  const std::string address = server.url.address();
  std::optional<ScanPosition> reached;  // of this run, over lost connections
  Pause pause(options_.retry_for);
  const Counts before = keys_;
  Counts counted = keys_;  // up to `reached`: the keys behind it are read again
  while (true) {
    auto redis = RedisConnection::open(server, options_.timeout);
    RedisError problem = redis ? "" : redis.error();
    const auto facts = redis ? ask_facts(*redis) : std::unexpected(problem);
    if (facts) {
      RedisSource::Options options = options_.source;
      options.page_done = [&](const ScanPosition& at) {
        if (at.server.empty()) {
          watch_slots();
          return;  // a restart would invalidate the cursor unnoticed
        }
        reached = at;
        counted = keys_;
        pause = Pause(options_.retry_for);
        options_.source.page_done(at);
        watch_slots();
      };
      const bool resumes = reached && reached->server == facts->run_id;
      keys_ = resumes ? counted : before;
      RedisSource source(*redis, std::move(options));
      const auto result =
          end_of(source, source.read(resumes ? *reached : options_.begin(facts->run_id)));
      if (result || stopped_ || !redis->is_broken()) {
        return result;
      }
      problem = result.error();
    } else {
      problem = facts.error();
    }
    if (cluster_ && was_replaced(address)) {
      return {};  // its slots have other owners now, and are read there
    }
    if (!pause.wait()) {
      return std::unexpected(cluster_ ? problem.after(address + ": ") : problem);
    }
    options_.notify("the connection to " + address + " was lost (" + problem.message +
                    "); trying again");
  }
}

// ---------------------------------------------------------------- a cluster

RedisResult<ClusterMap> LiveSource::map_of_cluster() {
  Pause pause(options_.retry_for);
  while (true) {
    auto map = cluster_->map();
    if (map || !pause.wait()) {
      return map;
    }
  }
}

bool LiveSource::was_replaced(const std::string& address) {
  const auto now = cluster_->map();
  if (!now) {
    return false;
  }
  note_moves(*now);
  const auto masters = now->masters();
  return !std::ranges::binary_search(masters, address);
}

void LiveSource::note_moves(const ClusterMap& now) {
  const auto moved = now.moved_since(map_);
  moved_.insert(moved.begin(), moved.end());
  for (const auto& [slot, target] : now.moves) {
    moved_.insert(slot);
  }
  map_ = now;
}

// A slot that moves away and back between two looks would go unnoticed, so look often.
void LiveSource::watch_slots() {
  if (!cluster_ || Clock::now() - looked_ < 1s) {
    return;
  }
  if (const auto now = cluster_->map()) {
    note_moves(*now);
  }
  looked_ = Clock::now();
}

LiveSource::Done LiveSource::read_cluster() {
  auto map = TRY(map_of_cluster());
  map_ = std::move(map);
  for (const auto& [slot, target] : map_.moves) {
    moved_.insert(slot);
  }
  for (const std::string& master : map_.masters()) {
    TRY(read_server(cluster_->server_at(master)));
  }
  constexpr int max_rounds = 1000;
  for (int round = 0; round < max_rounds; ++round) {
    const auto now = TRY(map_of_cluster());
    const auto moved = now.moved_since(map_);
    moved_.insert(moved.begin(), moved.end());
    map_ = now;
    if (moved_.empty()) {
      return {};
    }
    TRY(read_slots(std::exchange(moved_, {}), now));
  }
  return std::unexpected("its slots keep moving; wait until resharding has finished");
}

// Keys move only from the owner of a slot to the new one. So all of them are found if the owner is
// read first.
LiveSource::Done LiveSource::read_slots(const Slots& slots, const ClusterMap& map) {
  for (const std::uint16_t slot : slots) {
    keys_[slot] = 0;
    if (map.owners[slot].empty()) {
      continue;
    }
    auto read = read_slot(map.owners[slot], slot, false);
    const auto move = map.moves.find(slot);
    if (read && move != map.moves.end()) {
      read = read_slot(move->second, slot, true);
    }
    if (!read) {
      return read;
    }
  }
  return {};
}

// A cluster of Valkey may have several databases, and a slot has keys in each of them.
LiveSource::Done LiveSource::read_keys_of_slot(RedisConnection& redis, std::uint16_t slot,
                                               bool asks) {
  const auto facts = TRY(ask_facts(redis));
  const std::string number = std::to_string(slot);
  for (const auto& [db, keys] : facts.dbs) {
    if (!options_.source.wants_db(db)) {
      continue;
    }
    redis.ask({"SELECT", std::to_string(db)});
    auto found = redis.read();
    if (found && found->is_error() && db != 0) {  // the user of a Redis needs no +select
      return std::unexpected("SELECT: " + found->text);
    }
    found = found ? redis.call({"CLUSTER", "COUNTKEYSINSLOT", number}) : found;
    found = found ? redis.call(
                        {"CLUSTER", "GETKEYSINSLOT", number, std::to_string(found->integer + 1000)})
                  : found;
    if (!found) {
      return std::unexpected(found.error());
    }
    const Glob wanted(options_.source.pattern.empty() ? "*" : options_.source.pattern);
    std::vector<std::string> names;
    for (RedisReply& name : found->parts) {
      if (wanted.matches(name.text)) {
        names.push_back(std::move(name.text));
      }
    }
    RedisSource source(redis, options_.source);
    Done result = source.read(db, names, asks);
    left_out_.add(source.left_out());
    stopped_ = stopped_ || source.is_stopped();
    if (!source.moved_slots().empty() && !map_.moves.contains(slot)) {
      moved_.insert(slot);  // it has moved on, and may be back before the next look at the map
    }
    if (!result) {
      return result;
    }
  }
  return {};
}

LiveSource::Done LiveSource::read_slot(const std::string& address, std::uint16_t slot, bool asks) {
  Pause pause(options_.retry_for);
  while (true) {
    const auto redis = cluster_->node(address);
    RedisError problem = redis ? "" : redis.error();
    if (redis) {
      const Done result = read_keys_of_slot(**redis, slot, asks);
      if (result || stopped_ || !(*redis)->is_broken()) {
        return result;
      }
      problem = result.error();
    }
    if (was_replaced(address)) {
      moved_.insert(slot);
      return {};
    }
    if (!pause.wait()) {
      return std::unexpected(problem.after(address + ": "));
    }
  }
}

}  // namespace starling::migration
