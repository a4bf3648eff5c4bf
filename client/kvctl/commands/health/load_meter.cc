#include "client/kvctl/commands/health/load_meter.h"

#include <charconv>
#include <ranges>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/terminal.h"

namespace starling::cli {
namespace {

// Adds up the numbers behind `name` in the lines that begin with `prefix`, except that of INFO.
double sum_in_info(std::string_view info, std::string_view prefix, std::string_view name = ":") {
  double sum = 0;
  for (const auto range : std::views::split(info, '\n')) {
    const std::string_view line(range.begin(), range.end());
    if (line.starts_with(prefix) && line.contains(name) && !line.starts_with("cmdstat_info:")) {
      double number = 0;
      std::from_chars(line.data() + line.find(name) + name.size(), line.data() + line.size(),
                      number);
      sum += number;
    }
  }
  return sum;
}

}  // namespace

std::string LoadMeter::line() {
  if (!is_denied_ && (!redis_ || redis_->is_broken())) {
    redis_.reset();
    if (auto opened = open_node_redis(session_, std::chrono::seconds(1))) {
      redis_.emplace(std::move(*opened));
    }
  }
  if (is_denied_ || !redis_) {
    return {};
  }
  const auto reply = redis_->call({"INFO", "memory", "stats", "commandstats", "keyspace"});
  if (!reply) {
    is_denied_ = reply.error().is_denied();
    return {};
  }
  const std::string& info = reply->text;
  const Totals now{std::chrono::steady_clock::now(),
                   sum_in_info(info, "keyspace_hits:") + sum_in_info(info, "keyspace_misses:"),
                   sum_in_info(info, "cmdstat_", ":calls="),
                   sum_in_info(info, "cmdstat_", ",usec=")};
  std::string text =
      fmt::format("{:.0f} keys, {} resident", sum_in_info(info, "db", ":keys="),
                  human_bytes(static_cast<std::uint64_t>(sum_in_info(info, "used_memory_rss:"))));
  if (const auto before = std::exchange(last_, now); before && now.calls > before->calls) {
    const std::chrono::duration<double> time = now.at - before->at;
    text += fmt::format("; {:.0f} reads/s, {:.0f} µs a command",
                        (now.reads - before->reads) / time.count(),
                        (now.busy_us - before->busy_us) / (now.calls - before->calls));
  }
  return text;
}

}  // namespace starling::cli
