// The bounds on the data, and the reports on used keys (R12.3).
#include <utility>

#include "server/replica/replication/replicator.h"

namespace starling::replica {
namespace {

// Reports share the connection with entries and must not delay them. A peer with so many bytes in
// flight misses the next reports.
constexpr std::uint64_t usage_window = 512u << 10;

}  // namespace

void Replicator::share_usage(const wire::Usage::Bound& own, const std::string& uses) {
  for (auto& [connection, link] : links_) {
    if (!link.greeted || link.feature_level < wire::usage_feature) {
      continue;
    }
    Link::UseBytes& bytes = link.use_bytes;
    const bool gets_uses =
        !uses.empty() && link.bound.max_bytes > 0 && bytes.sent < bytes.acknowledged + usage_window;
    if (gets_uses || link.told_bound != own || bytes.received > bytes.told + usage_window / 4) {
      link.told_bound = own;
      bytes.sent += gets_uses ? uses.size() : 0;
      bytes.told = bytes.received;
      say(connection, wire::Usage{own, gets_uses ? uses : "", bytes.received});
    }
  }
}

void Replicator::on(Link& link, const wire::Usage& message) {
  KeyUses& uses = group_.key_uses();
  if (std::exchange(link.bound, message.bound) != message.bound) {
    uses.begin_epoch();  // the peer has missed the reports so far
  }
  if (uses.is_on()) {
    uses.merge(message.uses);
  }
  link.use_bytes.received += message.uses.size();
  link.use_bytes.acknowledged = std::max(link.use_bytes.acknowledged, message.received_bytes);
  has_heard_bound_ = true;
  wants_tick_ = true;
}

}  // namespace starling::replica
