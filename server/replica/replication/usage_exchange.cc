#include "server/replica/replication/usage_exchange.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace starling::replica {
namespace {

// Reports share the connection with entries and must not delay them. A peer with so many bytes in
// flight misses the next reports.
constexpr std::uint64_t usage_window = 512u << 10;

}  // namespace

UsageExchange::UsageExchange(Group& group, LinkTable& links, PeerOutbox& outbox)
    : group_(group), links_(links), outbox_(outbox) {}

void UsageExchange::share(const wire::Usage::Bound& own, const std::string& uses) {
  for (auto& [connection, link] : links_) {
    if (!link.greeted || link.features.level < wire::usage_feature) {
      continue;
    }
    Link::Usage& bytes = link.usage;
    const bool gets_uses = !uses.empty() && link.usage.bound.max_bytes > 0 &&
                           bytes.sent < bytes.acknowledged + usage_window;
    if (gets_uses || link.announced.bound != own ||
        bytes.received > bytes.confirmed + usage_window / 4) {
      link.announced.bound = own;
      bytes.sent += gets_uses ? uses.size() : 0;
      bytes.confirmed = bytes.received;
      outbox_.send(connection, wire::Usage{own, gets_uses ? uses : "", bytes.received});
    }
  }
}

void UsageExchange::on_usage(Link& link, const wire::Usage& message) {
  KeyUses& uses = group_.evictions().key_uses();
  if (std::exchange(link.usage.bound, message.bound) != message.bound) {
    uses.begin_epoch();  // the peer has missed the reports so far
  }
  if (uses.is_on()) {
    uses.merge(message.uses);
  }
  link.usage.received += message.uses.size();
  link.usage.acknowledged = std::max(link.usage.acknowledged, message.received_bytes);
  has_heard_bound_ = true;
  outbox_.want_tick();
}

}  // namespace starling::replica
