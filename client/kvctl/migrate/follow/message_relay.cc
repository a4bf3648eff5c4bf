#include "client/kvctl/migrate/follow/message_relay.h"

#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/migrate/load/import_options.h"

namespace starling::cli {

bool is_application_message(const migration::Args& args) {
  return args.size() == 3 && migration::is_word(args[0], "PUBLISH", "SPUBLISH") &&
         args[1] != "__sentinel__:hello";
}

void MessageRelay::publish() {
  const std::vector<migration::Args> messages = std::exchange(messages_, {});
  if (!node_ || !node_->stream({})) {  // the node may have restarted
    auto opened = open_node_redis(session_, redis_timeout);
    if (!opened) {
      for (const migration::Args& message : messages) {
        leave_out(message, opened.error().what);
      }
      return;
    }
    node_.emplace(std::move(*opened));
  }
  for (const migration::Args& message : messages) {
    node_->ask({message[0], message[1], message[2]});
  }
  for (const migration::Args& message : messages) {
    if (const auto reply = node_->read(); !reply || reply->is_error()) {
      leave_out(message, reply ? reply->text : reply.error().message);
    }
  }
}

void MessageRelay::leave_out(const migration::Args& message, const std::string& cause) {
  left_out_.note(migration::upper_case(message[0]) + ", refused by the node: " + cause, message[1]);
}

}  // namespace starling::cli
