#include "client/kvctl/base/self_check.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "client/kvctl/base/output.h"
#include "wire/self_check.h"

namespace starling::cli {
namespace {

Command self_check_command(bool repeats) {
  return {.code = CommandCode::verify,
          .args = {std::string(wire::self_check_argument)},
          .number = repeats ? 1 : 0};
}

}  // namespace

Result<void> await_self_check(Client& node, SelfCheckOptions options) {
  using namespace std::chrono_literals;
  using Clock = std::chrono::steady_clock;
  Command check = self_check_command(options.repeats);
  const auto late = Clock::now() + 4s;
  for (auto pause = 1ms;; pause = std::min(2 * pause, 200ms)) {
    const auto has_passed = node.call<std::int64_t>(check, options.call);
    if (!has_passed) {
      // Any other lasting refusal also stops the copy itself.
      const Error& error = has_passed.error();
      const bool is_old_node = error.code == ErrorCode::bad_request || !may_pass(error);
      return is_old_node ? Result<void>() : std::unexpected(error);
    }
    if (*has_passed == 1) {
      return {};
    }
    if (options.on_late && Clock::now() > late) {
      std::exchange(options.on_late, nullptr)();
    }
    check.number = 0;
    std::this_thread::sleep_for(pause);
  }
}

void begin_first_check(Client& node) { (void)node.call<std::int64_t>(self_check_command(false)); }

Result<void> await_first_check(Session& session, std::string_view command,
                               const CallOptions& call) {
  const auto explain = [&] {
    print_note(session.globals(), command,
               "waiting for the node to check its data; it does that once after each start");
  };
  return await_self_check(session.client(), {.call = call, .on_late = explain});
}

}  // namespace starling::cli
