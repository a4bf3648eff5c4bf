#include "bench/kvbench/application_workloads.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "bench/kvbench/resp.h"

namespace starling::bench {
namespace {

// A round is one or more commands, with ";" between them. A word may end with one of these:
//   %k  the key of the round, one of --keys
//   %g  that key modulo 1,000
//   %n  the number of the round
//   %o  the number of the round 30,000 rounds earlier
//   %r  a random number below --keys
//   %v  a value
struct Recipe {
  std::string_view name;
  std::string_view round;
  std::string_view preload{};  // runs once for each key; empty: the workload needs no data
};

constexpr std::string_view profile = "HSET user:%k name %v visits %g city Lisbon";
constexpr std::string_view player = "ZADD board %r player:%k";
constexpr std::array recipes{
    Recipe{"SET-EX", "SET page:%k %v EX 3600"},
    Recipe{"SET-GET", "SET page:%k %v EX 3600;GET page:%r;GET page:%r;GET page:%r;GET page:%r",
           "SET page:%k %v EX 3600"},
    Recipe{"INCR-EXPIRE", "INCR limit:%k;EXPIRE limit:%k 3600"},
    Recipe{"HSET-EXPIRE", "HSET session:%k cart %v;EXPIRE session:%k 3600"},
    Recipe{"HSET-small", profile},
    Recipe{"HINCRBY-small", "HINCRBY page:%k views 1;HINCRBY page:%k bytes %g"},
    Recipe{"HGET-small", "HGET user:%k name", profile},
    Recipe{"HGETALL-small", "HGETALL user:%k", profile},
    Recipe{"LPUSH-small", "LPUSH feed:%k post:%n;LTRIM feed:%k 0 9"},
    Recipe{"LPUSH-full", "LPUSH timeline:%k post:%n;LTRIM timeline:%k 0 9",
           "LPUSH timeline:%k post:%r post:%r post:%r post:%r post:%r post:%r post:%r post:%r "
           "post:%r post:%r"},
    Recipe{"LPUSH-RPOP", "LPUSH jobs %v;RPOP jobs"},
    Recipe{"ZADD-window", "ZADD window:%g %n %n;ZREMRANGEBYSCORE window:%g 0 %o;ZCARD window:%g"},
    Recipe{"ZRANGE-small", "ZREVRANGE board:%g 0 9",
           "ZADD board:%g %k player:%k;ZREMRANGEBYRANK board:%g 0 -51"},
    Recipe{"ZADD-ZRANK", "ZADD board %r player:%k;ZREVRANK board player:%k", player},
    Recipe{"ZRANGE-page", "ZRANGEBYSCORE board %r +inf LIMIT 0 20", player},
    Recipe{"ZPOPMIN", "ZADD board %n job:%n;ZPOPMIN board", player},
    Recipe{"SRANDMEMBER", "SRANDMEMBER pool", "SADD pool element:%k"},
    Recipe{"PFADD", "PFADD visitors user:%n"},
    Recipe{"PFCOUNT", "PFCOUNT visitors", "PFADD visitors user:%k"},
    Recipe{"XADD-capped", "XADD events MAXLEN ~ 100000 * text %v"},
    Recipe{"XRANGE", "XRANGE events 1-%k + COUNT 10", "XADD events 1-* text %v"},
    Recipe{"XREVRANGE", "XREVRANGE events + - COUNT 10", "XADD events * text %v"},
    Recipe{"RANDOMKEY", "RANDOMKEY", "SET page:%k %v"},
    Recipe{"SETBIT", "SETBIT online %k 1"},
};

// Appends the commands of one round after the other, one for each call.
class Rounds {
 public:
  // With the seed 0 the keys come in order. Rounds of a greater seed have greater numbers.
  Rounds(std::string_view round, std::uint64_t keys, std::shared_ptr<const Values> values,
         std::uint64_t seed)
      : keys_(keys),
        values_(std::move(values)),
        random_(seed),
        is_in_order_(seed == 0),
        number_(seed << 32) {
    for (const auto command : std::views::split(round, ';')) {
      auto& words = commands_.emplace_back();
      for (const auto word : std::views::split(command, ' ')) {
        words.emplace_back(word.begin(), word.end());
      }
    }
  }

  [[nodiscard]] std::size_t commands() const { return commands_.size(); }

  void operator()(std::string& out) {
    if (next_ == 0) {
      key_ = is_in_order_ ? number_ % keys_ : random_.below(keys_);
      ++number_;
    }
    append_head(out, commands_[next_].size());
    for (const std::string_view word : commands_[next_]) {
      append_word(out, expand(word));
    }
    next_ = (next_ + 1) % commands_.size();
  }

 private:
  std::string_view expand(std::string_view word) {
    const std::size_t mark = word.find('%');
    if (mark == std::string_view::npos) {
      return word;
    }
    if (word.back() == 'v') {
      return values_->any(random_);
    }
    word_.clear();
    append_numbered(word_, word.substr(0, mark), number_for(word.back()), 1);
    return word_;
  }
  [[nodiscard]] std::uint64_t number_for(char letter) {
    switch (letter) {
      case 'k':
        return key_;
      case 'r':
        return random_.below(keys_);
      case 'g':
        return key_ % 1000;
      case 'o':
        return number_ - std::min<std::uint64_t>(number_, 30'000);
      default:
        return number_;
    }
  }

  std::vector<std::vector<std::string_view>> commands_;
  std::uint64_t keys_;
  std::shared_ptr<const Values> values_;
  Random random_;
  bool is_in_order_;
  std::uint64_t number_;
  std::uint64_t key_ = 0;
  std::size_t next_ = 0;
  std::string word_;
};

}  // namespace

std::vector<Workload> application_workloads(const WorkloadSizes& sizes,
                                            const std::shared_ptr<const Values>& values) {
  const std::uint64_t keys = sizes.keys;
  std::vector<Workload> list;
  for (const Recipe& recipe : recipes) {
    const Rounds preload(recipe.preload.empty() ? recipe.round : recipe.preload, keys, values, 0);
    list.push_back(
        {.name = std::string(recipe.name),
         .command = std::string(recipe.round.substr(0, recipe.round.find(' '))),
         .has_value = recipe.round.contains("%v") || recipe.preload.contains("%v"),
         .commands = [=](std::uint64_t seed) { return Rounds(recipe.round, keys, values, seed); },
         .preload = [=] { return Rounds(preload); },
         .preload_count = keys * preload.commands(),
         .needs_preload = !recipe.preload.empty()});
  }
  return list;
}

std::vector<std::string> pattern_names() {
  return {"SET-EX",  "INCR-EXPIRE", "HSET-EXPIRE", "HSET-small", "LPUSH-small", "LPUSH-full",
          "ZPOPMIN", "XRANGE",      "PFADD",       "SETBIT",     "RANDOMKEY"};
}

Workload pattern_named(std::string_view name, std::uint64_t keys) {
  return workload_named(name, {.keys = name == "SETBIT" ? 1'000'000 : keys});
}

}  // namespace starling::bench
