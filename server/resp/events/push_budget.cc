#include "server/resp/events/push_budget.h"

#include <string>

#include "server/resp/session/session.h"

namespace starling::resp {

bool PushBudget::push(Session& session, std::string_view message) {
  constexpr std::size_t few_bytes = 4096;
  if (session.closing()) {
    return false;
  }
  if (bytes_ + message.size() > max_bytes_ &&
      session.replies().unsent_bytes() + message.size() > few_bytes) {
    ++closed_;
    session.close();
    session.schedule_flush();
    return false;
  }
  bytes_ += message.size();
  session.push(message);
  return true;
}

void PushBudget::end_tick() {
  if (closed_ > 0) {
    backend_.log_line(true, std::to_string(closed_) +
                                " subscribers or tracking clients were disconnected: their "
                                "messages of one moment took more than " +
                                std::to_string(max_bytes_ >> 20) +
                                " MiB together; publish smaller messages, spread the clients over "
                                "more nodes, or raise --memory");
  }
  bytes_ = closed_ = 0;
}

}  // namespace starling::resp
