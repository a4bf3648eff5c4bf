// LATENCY: how long commands took. /metrics has the times of ticks, syncs and checkpoints.
#include <string>
#include <vector>

#include "server/resp/commands/families.h"
#include "server/resp/server.h"

namespace starling::resp {
namespace {

// ---------------------------------------------------------------- delays

void write_sample(ReplyWriter& reply, const LatencyMonitor::Sample& sample) {
  reply.integer(static_cast<std::int64_t>(sample.unix_s));
  reply.integer(static_cast<std::int64_t>(sample.ms));
}

void latency_latest(Call& call) {
  const auto& events = call.server.latency_monitor().events();
  call.reply.array(events.size());
  for (const auto& [name, event] : events) {
    call.reply.array(4);
    call.reply.bulk(name);
    write_sample(call.reply, event.samples.back());
    call.reply.integer(static_cast<std::int64_t>(event.longest_ms));
  }
}

void latency_history(Call& call) {
  const auto& events = call.server.latency_monitor().events();
  const auto found = events.find(call[2]);
  if (found == events.end()) {
    call.reply.array(0);
    return;
  }
  call.reply.array(found->second.samples.size());
  for (const LatencyMonitor::Sample& sample : found->second.samples) {
    call.reply.array(2);
    write_sample(call.reply, sample);
  }
}

void latency_reset(Call& call) {
  LatencyMonitor& monitor = call.server.latency_monitor();
  std::size_t count = call.size() == 2 ? monitor.reset_all() : 0;
  for (const std::string_view event : call.args.subspan(2)) {
    count += monitor.reset(event);
  }
  call.reply.integer(static_cast<std::int64_t>(count));
}

void latency_doctor(Call& call) {
  const LatencyMonitor& monitor = call.server.latency_monitor();
  std::string report;
  if (monitor.threshold_ms == 0) {
    report = "The monitor is off. CONFIG SET latency-monitor-threshold 100 turns it on.\n";
  } else if (monitor.events().empty()) {
    report = "No command has taken " + std::to_string(monitor.threshold_ms) + " ms or more.\n";
  }
  for (const auto& [name, event] : monitor.events()) {
    report += std::string(name) + ": seconds with a delay " + std::to_string(event.samples.size()) +
              ", latest delay " + std::to_string(event.samples.back().ms) + " ms, longest " +
              std::to_string(event.longest_ms) + " ms.\n";
  }
  call.reply.verbatim(report +
                      "SLOWLOG names the slow commands. /metrics has the times of ticks, log "
                      "syncs and checkpoints.\n");
}

// ---------------------------------------------------------------- histograms

// The limits of Redis's buckets in microseconds: 1, 2, 4, 8, 16, 33, 66, 132 …
constexpr std::int64_t bucket_limit(unsigned power) {
  return ((std::int64_t{1032} << power) - 1) / 1000;
}

struct Row {
  const CommandInfo* info;
  const LatencyHistogram* latency;
};

void write_row(Call& call, const Row& row) {
  struct Bucket {
    std::int64_t limit_us;
    std::int64_t calls;  // that took at most as long
  };
  std::vector<Bucket> buckets;
  const auto total = static_cast<std::int64_t>(row.latency->total());
  for (unsigned power = 0; power < LatencyHistogram::powers; ++power) {
    const auto calls = static_cast<std::int64_t>(row.latency->within(power));
    if (calls > (buckets.empty() ? 0 : buckets.back().calls)) {
      buckets.push_back({bucket_limit(power), calls});
    }
  }
  call.reply.bulk(row.info->name);
  call.reply.map(2);
  call.reply.bulk("calls");
  call.reply.integer(total);
  call.reply.bulk("histogram_usec");
  call.reply.map(buckets.size());
  for (const Bucket& bucket : buckets) {
    call.reply.integer(bucket.limit_us);
    call.reply.integer(bucket.calls);
  }
}

void latency_histogram(Call& call) {
  std::vector<Row> rows;
  const auto add = [&](const auto& is_wanted) {
    for (const auto& [info, counts] : call.server.statistics().commands) {
      if (counts.latency.total() > 0 && is_wanted(info->name)) {
        rows.push_back({info, &counts.latency});
      }
    }
  };
  if (call.size() == 2) {
    add([](std::string_view) { return true; });
  }
  for (const std::string_view word : call.args.subspan(2)) {
    const std::string name = lower(word);
    const std::string subcommands = name + "|";
    add([&](std::string_view one) { return one == name || one.starts_with(subcommands); });
  }
  call.reply.map(rows.size());
  for (const Row& row : rows) {
    write_row(call, row);
  }
}

}  // namespace

CommandRows latency_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"latency", nullptr, -2, no_flags, no_keys,
     Group::server, "2.8.13", ReplyShape::mixed, "subcommand ...",
     "Recorded delays", "that of the subcommand"},
    {"latency|doctor", latency_doctor, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "2.8.13", ReplyShape::text, "",
     "A report on delays", "O(1)"},
    {"latency|help", container_help, 2, loading | stale, no_keys,
     Group::server, "2.8.13", ReplyShape::array, "",
     "Help on LATENCY", "O(1)"},
    {"latency|histogram", latency_histogram, -2, admin | noscript | loading | stale, no_keys,
     Group::server, "7.0.0", ReplyShape::map, "[command [command ...]]",
     "How long the calls of each command took", "O(N) for the commands that were called"},
    {"latency|history", latency_history, 3, admin | noscript | loading | stale, no_keys,
     Group::server, "2.8.13", ReplyShape::array, "event",
     "The times and durations of an event", "O(1)"},
    {"latency|latest", latency_latest, 2, admin | noscript | loading | stale, no_keys,
     Group::server, "2.8.13", ReplyShape::array, "",
     "The latest delay of each event", "O(1)"},
    {"latency|reset", latency_reset, -2, admin | noscript | loading | stale, no_keys,
     Group::server, "2.8.13", ReplyShape::integer, "[event [event ...]]",
     "Deletes the stored events", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
