// The node as Redis commands see it.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/steady_timer.hpp>

#include "common/error.h"
#include "server/node/eviction_periods.h"
#include "server/node/load_sampler.h"
#include "server/node/resources.h"
#include "server/node/state_rewrite.h"
#include "server/resp/backend.h"
#include "server/runtime/driver.h"
#include "server/runtime/fetcher.h"
#include "server/security/user_files.h"

namespace starling {

// Runs on: main thread.
class RedisBackend final : public resp::Backend {
 public:
  struct Parts {
    Driver& driver;
    Fetcher& fetcher;
    const LoadSampler& load;
    const UserFiles& user_files;
    std::function<void()> shut_down;
  };
  RedisBackend(NodeResources& node, Parts parts);

  // Continues a BGREWRITEAOF, and notes a bound from the flags or a reload.
  void end_tick();

  replica::Replica& replica() override { return *node_.core; }
  replica::Now now() const override { return node_.events.loop.now(); }
  void fetch(std::vector<std::string> rows, std::function<void()> done) override {
    ++node_.counters.disk_fetches;
    parts_.fetcher.fetch(std::move(rows), std::move(done));
  }
  void want_tick(std::size_t bytes) override { parts_.driver.touch(bytes); }
  bool tick_is_full() const override { return parts_.driver.tick_is_full(); }
  void wake_by(std::uint64_t monotonic_us) override;
  std::uint64_t random() override { return random_(); }
  resp::NodeFacts facts() const override;
  void log_line(bool warns, std::string_view line) override {
    node_.log.write(warns ? Log::Level::warning : Log::Level::info, "a script says",
                    {{"text", std::string(line)}});
  }
  Expected<void> change(const NewOptions& options) override {
    auto changed = node_.live_config.set(options);
    eviction_periods_.follow(node_.config.data_bound);
    return changed;
  }
  Expected<void> rewrite_config() override {
    return node_.config.file.empty() ? Backend::rewrite_config() : node_.live_config.save();
  }
  bool rewrite_state() override { return state_rewrite_.request(); }
  void shut_down() override { parts_.shut_down(); }

 private:
  static constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

  void describe_process(resp::NodeFacts& facts) const;
  void describe_traffic(resp::NodeFacts& facts) const;

  NodeResources& node_;
  Parts parts_;
  const std::uint16_t port_;
  StateRewrite state_rewrite_;
  EvictionPeriods eviction_periods_{node_.config.data / "evictions", node_.log};
  std::mt19937_64 random_{random_number()};
  asio::steady_timer timer_{node_.events.context};
  std::uint64_t wake_us_ = never;                // when the timer fires
  mutable std::uint64_t memory_peak_bytes_ = 0;  // as INFO has shown it last
};

}  // namespace starling
