#include "server/node/meters.h"

#include <cmath>
#include <numeric>
#include <string>
#include <utility>

#include "server/replica/shards/shards.h"
#include "server/runtime/host.h"

namespace starling {
namespace {

double in_seconds(std::uint64_t us) { return static_cast<double>(us) / 1e6; }

// Each bucket of each command is a time series of Prometheus, so the bounds grow by a factor of
// four: from 4 us to 4 s.
Durations durations_of(const resp::CommandCounts& counts) {
  Durations durations{
      .buckets = {}, .count = counts.latency.total(), .sum_seconds = in_seconds(counts.us)};
  for (unsigned power = 2; power <= 22; power += 2) {
    durations.buckets.push_back(
        {in_seconds(std::uint64_t{1} << power), counts.latency.within(power)});
  }
  return durations;
}

double hit_rate_between(resp::KeyspaceLookups before, resp::KeyspaceLookups now) {
  if (now.hits < before.hits || now.misses < before.misses) {
    before = {};  // CONFIG RESETSTAT
  }
  const auto hits = static_cast<double>(now.hits - before.hits);
  const auto misses = static_cast<double>(now.misses - before.misses);
  return hits + misses > 0 ? hits / (hits + misses) : History::unknown;
}

}  // namespace

void Meters::after_second(const replica::View& view, const LoadSampler::Rates& rates) {
  const Measurements lags = measure_lag(view);
  step_.lag_seconds = std::fmax(step_.lag_seconds, lags.lag_seconds.value_or(History::unknown));
  for (const auto& [node, seconds] : lags.peer_lag_seconds) {
    step_.lag_seconds = std::fmax(step_.lag_seconds, seconds);
  }
  step_.requests += rates.requests;
  step_.cpu_seconds += rates.cpu_cores;
  if (++step_.seconds == History::step_seconds) {
    end_step(view);
  }
  if (view.shard) {
    report_to_shards(view, lags);
  }
}

Measurements Meters::read(const replica::View& view) {
  Measurements measured = measure_lag(view);
  measured.keys = count_keys(view);
  const resp::Statistics& statistics = redis_.statistics();
  measured.hits = statistics.looks.hits;
  measured.misses = statistics.looks.misses;
  for (const auto& [command, counts] : statistics.commands) {
    if (counts.calls > 0) {
      measured.command_durations.emplace(command->name, durations_of(counts));
    }
  }
  for (const auto& [name, report] : redis_.services().all()) {
    measured.services.push_back(
        {.service = name.service,
         .direction = name.direction,
         .db = name.db,
         .subject = name.subject,
         .up = report.is_up(measured.monotonic_us) ? 1U : 0U,
         .lag_seconds = static_cast<double>(report.lag_ms(measured.monotonic_us)) / 1000,
         .backlog = report.backlog,
         .sent_bytes = report.sent_bytes,
         .received_bytes = report.received_bytes,
         .failing_keys = report.failing_keys,
         .dropped = report.dropped});
  }
  measured.history = history_;
  return measured;
}

Measurements Meters::measure_lag(const replica::View& view) {
  Measurements measured;
  measured.monotonic_us = now_us();
  VersionVector known = view.applied;
  for (const replica::PeerView& peer : view.peers) {
    known.join(peer.applied);
  }
  lag_.note(known, measured.monotonic_us);
  for (const replica::PeerView& peer : view.peers) {
    if (peer.connected) {
      measured.peer_lag_seconds[peer.node] = lag_.lag_seconds(peer.applied, measured.monotonic_us);
    }
  }
  if (view.peers.empty() || !measured.peer_lag_seconds.empty()) {
    measured.lag_seconds = lag_.lag_seconds(view.applied, measured.monotonic_us);
  }
  return measured;
}

// An idle node does not read its disk for this.
const std::vector<std::uint64_t>& Meters::count_keys(const replica::View& view) {
  std::vector<std::uint64_t> at{view.log_position, view.state_position, view.state_syncs};
  if (!keys_.empty() && at == counted_at_) {
    return keys_;
  }
  counted_at_ = std::move(at);
  keys_.clear();
  for (std::size_t db = 0; db < redis_.options().databases; ++db) {
    const auto keys = node_.core->key_estimate(static_cast<std::uint8_t>(db));
    if (!keys) {
      keys_.clear();
      break;
    }
    keys_.push_back(*keys);
  }
  return keys_;
}

void Meters::report_to_shards(const replica::View& view, const Measurements& lags) {
  replica::MemberReport report{.leads = view.strong && view.strong->leads};
  for (const replica::PeerView& peer : view.peers) {
    if (peer.connected) {
      report.linked.push_back(peer.node);
    }
  }
  if (lags.lag_seconds) {
    report.lag_ms = static_cast<std::uint64_t>(*lags.lag_seconds * 1000);
  }
  if (!keys_.empty()) {
    report.keys = std::reduce(keys_.begin(), keys_.end());
  }
  node_.core->shards().guests().set_report(std::move(report));
}

void Meters::end_step(const replica::View& view) {
  const Step step = std::exchange(step_, {});
  const resp::Statistics& statistics = redis_.statistics();
  resp::LatencyHistogram all;
  for (const auto& [command, counts] : statistics.commands) {
    all.add(counts.latency);
  }
  const resp::LatencyHistogram latency = all.since(std::exchange(latency_before_, all));
  const auto percentile = [&](double percent) {
    return latency.total() > 0 ? in_seconds(latency.percentile(percent)) : History::unknown;
  };
  const std::vector<std::uint64_t>& keys = count_keys(view);
  history_.add(
      {.monotonic_us = now_us(),
       .requests_per_second = step.requests / step.seconds,
       .p50_seconds = percentile(50),
       .p99_seconds = percentile(99),
       .hit_rate =
           hit_rate_between(std::exchange(lookups_before_, statistics.looks), statistics.looks),
       .keys = keys.empty() ? History::unknown
                            : static_cast<double>(std::reduce(keys.begin(), keys.end())),
       .lag_seconds = step.lag_seconds,
       .clients = static_cast<double>(node_.counters.clients + node_.counters.resp_clients),
       .cpu_cores = step.cpu_seconds / step.seconds,
       .resident_bytes = static_cast<double>(process_usage().resident_bytes)});
}

}  // namespace starling
