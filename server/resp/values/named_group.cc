#include "server/resp/values/named_group.h"

#include <algorithm>

namespace starling::resp {

std::uint64_t now_ms(const Call& call) { return hlc_unix_ms(call.tx->hlc()); }

std::string in_quotes(std::string_view name) { return "'" + std::string(name) + "'"; }

void no_such_group(const Call& call, std::string_view key, std::string_view group,
                   std::string_view where) {
  call.reply.error("NOGROUP No such key " + in_quotes(key) + " or consumer group " +
                   in_quotes(group) + std::string(where));
}

bool NamedGroup::is_there(const Call& call) const {
  if (!object.is(ObjectType::stream)) {
    call.wrong_type();
    return false;
  }
  if (!group.exists()) {
    no_such_group(call, call[1], call[2]);
    return false;
  }
  return true;
}

void notify_if_new_consumer(const Call& call, const replica::Object& stream,
                            const replica::ConsumerGroup& group, std::string_view consumer) {
  if (call.events != nullptr && !group.has_consumer(consumer)) {
    call.notify(stream, EventClass::stream, "xgroup-createconsumer");
  }
}

std::int64_t idle_ms(std::uint64_t now, std::uint64_t since) {
  return static_cast<std::int64_t>(now - std::min(now, since));
}

}  // namespace starling::resp
