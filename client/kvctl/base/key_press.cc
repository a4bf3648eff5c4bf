#include "client/kvctl/base/key_press.h"

#include <algorithm>
#include <poll.h>
#include <thread>
#include <unistd.h>

namespace starling::cli {

KeyPresses::KeyPresses(bool is_wanted) {
  termios modes{};
  if (is_wanted && ::tcgetpgrp(STDIN_FILENO) == ::getpgrp() &&
      ::tcgetattr(STDIN_FILENO, &modes) == 0) {
    usual_ = modes;
    modes.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
    modes.c_cc[VINTR] = _POSIX_VDISABLE;
    modes.c_cc[VMIN] = 1;
    (void)::tcsetattr(STDIN_FILENO, TCSANOW, &modes);
  }
}

KeyPresses::~KeyPresses() {
  if (usual_) {
    (void)::tcsetattr(STDIN_FILENO, TCSANOW, &*usual_);
  }
}

std::optional<char> KeyPresses::next(std::chrono::steady_clock::time_point deadline) const {
  using namespace std::chrono;
  const auto left =
      std::clamp<milliseconds>(ceil<milliseconds>(deadline - steady_clock::now()), 0ms, 24h);
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  if (char key = 0; usual_ && ::poll(&input, 1, static_cast<int>(left.count())) == 1 &&
                    ::read(STDIN_FILENO, &key, 1) == 1) {
    return key;
  }
  std::this_thread::sleep_until(deadline);
  return std::nullopt;
}

}  // namespace starling::cli
