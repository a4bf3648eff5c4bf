#include "client/kvctl/feed/mqtt/mqtt_loops.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/mqtt/mqtt_cluster.h"

namespace starling::cli {
namespace {

std::string publisher_records_key() { return std::string(bridge_state_prefix) + "publishers"; }

}  // namespace

// The value is "PUBLISHER MARK PREFIX". Only the prefix may have spaces.
RedisCommand publisher_record(const std::string& publisher, const BridgePlan& plan,
                              BridgeStatus& status) {
  return {"HSET", publisher_records_key(), plan.topic_prefix + "@" + plan.broker.address(),
          fmt::format("{} {} {}", publisher, cluster_mark(plan, status), plan.published_prefix)};
}

void EchoFilter::load_publishers() {
  for (const starling::RedisReply& value :
       store_.run_on_state({"HVALS", publisher_records_key()}, CommandCode::redis_read).list()) {
    const std::string record = value.text().value_or("");
    const std::size_t mark = record.find(' ') + 1;
    const std::size_t prefix = record.find(' ', mark) + 1;
    if (prefix == 0) {
      continue;
    }
    if (const std::string name = record.substr(0, mark - 1); !publishers_.contains(name)) {
      publishers_[name] = {
          record.substr(prefix),
          is_of_other_cluster(record.substr(mark, prefix - mark - 1), plan_, status_)};
    }
  }
}

void EchoFilter::remove_echoes(std::vector<InboundMessage>& messages) {
  if (std::ranges::any_of(messages, [&](const InboundMessage& message) {
        return !message.publisher.empty() && !publishers_.contains(message.publisher);
      })) {
    load_publishers();
  }
  std::erase_if(messages, [&](const InboundMessage& message) {
    const auto found = publishers_.find(message.publisher);
    const bool is_echo = found != publishers_.end() && !found->second.is_of_other_cluster &&
                         (plan_.key_prefix + message.topic).starts_with(found->second.prefix);
    if (is_echo && !std::exchange(has_warned_, true)) {
      status_.note(fmt::format(
          "messages such as that of {} are not stored, because a bridge has published them from "
          "the same keys. To keep a copy, choose another --key-prefix",
          escaped_key(message.topic)));
    }
    return is_echo;
  });
  for (const InboundMessage& message : messages) {
    warn_if_published_again(message);
  }
}

// A message does not tell where its value was first written, so a loop looks like a chain.
void EchoFilter::warn_if_published_again(const InboundMessage& message) {
  const auto publishes_key = [&](const auto& publisher) {
    return !publisher.second.is_of_other_cluster &&
           (plan_.key_prefix + message.topic).starts_with(publisher.second.prefix);
  };
  if (!has_warned_of_loop_ && !message.publisher.empty() &&
      std::ranges::any_of(publishers_, publishes_key)) {
    has_warned_of_loop_ = true;
    status_.note(fmt::format(
        "messages such as that of {} come from a bridge, and this cluster publishes their keys "
        "again. If they return to their source, they can undo later writes. Let each key travel "
        "in one direction",
        escaped_key(message.topic)));
  }
}

}  // namespace starling::cli
