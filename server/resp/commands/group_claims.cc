// A consumer takes over entries that another one has not acknowledged: XCLAIM, XAUTOCLAIM.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/string.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/take_or_wait.h"
#include "server/resp/values/named_group.h"
#include "server/resp/values/stream_ids.h"
#include "server/resp/values/stream_replies.h"

namespace starling::resp {
namespace {

using replica::ConsumerGroup;
using replica::Object;
using replica::Stream;

struct ClaimRule {
  std::int64_t min_idle = 0;
  std::uint64_t delivered_ms = 0;           // the new time of delivery
  std::optional<std::uint64_t> deliveries;  // nullopt: one more than before
  bool only_ids = false;                    // JUSTID, which is no delivery
};

// Gives pending entries to a consumer, and gathers them for the answer.
class Claim {
 public:
  Claim(Call& call, NamedGroup& named, ClaimRule rule)
      : consumer_(call[3]),
        group_(named.group),
        stream_(named.object),
        rule_(rule),
        now_(now_ms(call)),
        entries_(call, 0) {
    notify_if_new_consumer(call, named.object, group_, consumer_);
  }
  Claim(const Claim&) = delete;
  Claim& operator=(const Claim&) = delete;
  ~Claim() = default;

  [[nodiscard]] std::optional<DottedCell> entry(const StreamId& id) const {
    return stream_.entry(id);
  }
  // `before`: nullopt if the entry was not pending. Returns false if the entry is not idle for long
  // enough.
  bool take(const StreamId& id, const DottedCell& entry,
            const std::optional<PendingEntry>& before) {
    if (before && idle_ms(now_, before->delivered_ms) < rule_.min_idle) {
      return false;
    }
    // Redis counts one delivery for an entry that FORCE makes pending, and one for the claim.
    const std::uint64_t deliveries = (before ? before->deliveries : 1) + (rule_.only_ids ? 0 : 1);
    group_.keep(id, {consumer_, rule_.delivered_ms, rule_.deliveries.value_or(deliveries)});
    if (rule_.only_ids) {
      entries_.add_id(id);
    } else {
      (void)entries_.add(id, entry);
    }
    return true;
  }
  void finish(ReplyWriter& reply) {
    if (entries_.size() > 0) {
      group_.see_consumer(consumer_, true);
    } else {
      group_.ensure_consumer(consumer_);
    }
    entries_.write(reply);
  }

 private:
  std::string consumer_;
  ConsumerGroup& group_;
  Stream stream_;
  ClaimRule rule_;
  std::uint64_t now_;
  EntryList entries_;
};

std::optional<std::int64_t> min_idle(const Call& call) {
  const auto idle = parse_integer(call[4]);
  if (!idle) {
    call.reply.error("ERR Invalid min-idle-time argument for " + upper_case(call.name()));
    return std::nullopt;
  }
  return std::max<std::int64_t>(*idle, 0);
}

struct ClaimOptions {
  std::vector<StreamId> ids;
  std::optional<std::int64_t> delivered_ms;
  std::optional<std::int64_t> deliveries;
  StreamId last;
  bool forced = false;
  bool only_ids = false;
};

std::optional<ClaimOptions> claim_options(const Call& call, std::uint64_t now) {
  ClaimOptions options;
  std::size_t i = 5;
  for (; i < call.size(); ++i) {
    const auto id = given_stream_id(call[i]);
    if (!id) {
      break;
    }
    options.ids.push_back(*id);
  }
  for (; i < call.size(); ++i) {
    const bool has_value = i + 1 < call.size();
    const auto number = [&]() -> std::optional<std::int64_t> {
      const auto value = parse_integer(call[i + 1]);
      if (!value) {
        call.reply.error("ERR Invalid " + upper_case(call[i]) + " option argument for XCLAIM");
      }
      ++i;
      return value;
    };
    if (is_word(call[i], "FORCE")) {
      options.forced = true;
    } else if (is_word(call[i], "JUSTID")) {
      options.only_ids = true;
    } else if (has_value && (is_word(call[i], "IDLE") || is_word(call[i], "TIME"))) {
      const bool is_idle = is_word(call[i], "IDLE");
      const auto ms = number();
      if (!ms) {
        return std::nullopt;
      }
      options.delivered_ms =
          is_idle ? static_cast<std::int64_t>(now - static_cast<std::uint64_t>(*ms)) : *ms;
    } else if (has_value && is_word(call[i], "RETRYCOUNT")) {
      options.deliveries = number();
      if (!options.deliveries) {
        return std::nullopt;
      }
    } else if (has_value && is_word(call[i], "LASTID")) {
      const auto last = stream_id_at(call, ++i);
      if (!last) {
        return std::nullopt;
      }
      options.last = *last;
    } else {
      call.reply.error("ERR Unrecognized XCLAIM option " + in_quotes(call[i]));
      return std::nullopt;
    }
  }
  return options;
}

void xclaim(Call& call) {
  NamedGroup named(call);
  const auto idle =
      named.is_there(call) && call.elements_fit(3, call.size()) ? min_idle(call) : std::nullopt;
  const std::uint64_t now = now_ms(call);
  const auto options = idle ? claim_options(call, now) : std::nullopt;
  if (!options) {
    return;
  }
  ClaimRule rule{*idle, now, std::nullopt, options->only_ids};
  if (const auto ms = options->delivered_ms; ms && *ms >= 0 && std::cmp_less_equal(*ms, now)) {
    rule.delivered_ms = static_cast<std::uint64_t>(*ms);
  }
  if (options->deliveries && *options->deliveries >= 0) {
    rule.deliveries = static_cast<std::uint64_t>(*options->deliveries);
  }
  named.group.skip(options->last);
  Claim claim(call, named, rule);
  for (const StreamId& id : options->ids) {
    const auto before = named.group.pending(id);
    const auto entry = claim.entry(id);
    if (entry && (before || options->forced)) {
      (void)claim.take(id, *entry, before);
    } else if (!entry && before) {
      named.group.acknowledge(id);
    }
  }
  claim.finish(call.reply);
}

// XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]
void xautoclaim(Call& call) {
  const auto idle = min_idle(call);
  const auto first = idle ? range_begin(call, 5) : std::nullopt;
  if (!first) {
    return;
  }
  constexpr std::int64_t usual_count = 100;
  constexpr std::int64_t greatest_count = std::numeric_limits<std::int64_t>::max() / 16;
  std::int64_t count = usual_count;
  bool only_ids = false;
  for (std::size_t i = 6; i < call.size(); ++i) {
    if (is_word(call[i], "COUNT") && i + 1 < call.size()) {
      const auto given = parse_integer(call[++i]);
      if (!given || *given < 1 || *given > greatest_count) {
        call.reply.error("ERR COUNT must be > 0");
        return;
      }
      count = *given;
    } else if (is_word(call[i], "JUSTID")) {
      only_ids = true;
    } else {
      call.syntax_error();
      return;
    }
  }
  NamedGroup named(call);
  if (!named.is_there(call) || !call.elements_fit(3, call.size())) {
    return;
  }
  // As in Redis, it looks at ten times as many entries as it may return.
  constexpr std::int64_t looks_per_entry = 10;
  std::int64_t looks = count * looks_per_entry;
  std::vector<std::pair<StreamId, PendingEntry>> seen;
  StreamId next;  // 0-0: there are no more
  Claim claim(call, named, {*idle, now_ms(call), std::nullopt, only_ids});
  std::vector<StreamId> removed;
  named.group.for_each_pending(
      *first, last_stream_id, [&](const StreamId& id, const PendingEntry& pending) {
        seen.emplace_back(id, pending);
        return call.tx->charge(pending.consumer.size()) && std::cmp_less_equal(seen.size(), looks);
      });
  for (const auto& [id, pending] : seen) {
    if (count == 0 || looks == 0) {
      next = id;
      break;
    }
    --looks;
    const auto entry = claim.entry(id);
    if (!entry) {
      named.group.acknowledge(id);
      removed.push_back(id);
      --count;
    } else if (claim.take(id, *entry, pending)) {
      --count;
    }
  }
  call.reply.array(3);
  call.reply.bulk(stream_id_text(next));
  claim.finish(call.reply);
  call.reply.array(removed.size());
  for (const StreamId& id : removed) {
    call.reply.bulk(stream_id_text(id));
  }
}

}  // namespace

CommandRows group_claim_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"xautoclaim", xautoclaim, -6, write | fast | on_data | replies_late, one_key("RW delete"),
     Group::stream, "6.2.0", ReplyShape::mixed,
     "key group consumer min-idle-time start [COUNT count] [JUSTID]",
     "Gives the pending entries that are idle for long to a consumer",
     "O(C) for the entries that it scans",
     "The later claim holds; nodes that were partitioned may both give out an entry."},
    {"xclaim", xclaim, -6, write | fast | on_data | replies_late, one_key("RW update"),
     Group::stream, "5.0.0", ReplyShape::mixed,
     "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] "
     "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]",
     "Gives pending entries to a consumer", "O(log N) for each ID",
     "The later claim holds; nodes that were partitioned may both give out an entry."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
