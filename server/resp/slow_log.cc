#include "server/resp/slow_log.h"

#include <utility>

namespace starling::resp {
namespace {

// The limits of Redis.
constexpr std::size_t max_args = 32;
constexpr std::size_t max_bytes = 128;

std::string shortened(std::string_view arg) {
  if (arg.size() <= max_bytes) {
    return std::string(arg);
  }
  return std::string(arg.substr(0, max_bytes)) + "... (" + std::to_string(arg.size() - max_bytes) +
         " more bytes)";
}

}  // namespace

void SlowLog::note(const CommandInfo& info, std::span<const std::string_view> args,
                   std::uint64_t took_us, std::uint64_t unix_s, const Client& client) {
  if (threshold_us < 0 || std::cmp_less(took_us, threshold_us)) {
    return;
  }
  Entry entry{
      next_id_++, unix_s, took_us, {}, std::string(client.address), std::string(client.name)};
  const bool too_many = args.size() > max_args;
  for (std::size_t i = 0; i < (too_many ? max_args - 1 : args.size()); ++i) {
    entry.args.push_back(shortened(loggable(info, args, i)));
  }
  if (too_many) {
    entry.args.push_back("... (" + std::to_string(args.size() - max_args + 1) + " more arguments)");
  }
  entries_.push_front(std::move(entry));
  set_max_size(max_size_);
}

void SlowLog::set_max_size(std::size_t max) {
  max_size_ = max;
  while (entries_.size() > max_size_) {
    entries_.pop_back();
  }
}

}  // namespace starling::resp
