#include "client/kvctl/base/password.h"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <string_view>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>
#include <termios.h>

#include "client/kvctl/base/terminal.h"
#include "common/text/editor_text.h"

namespace starling::cli {
namespace {

// Turns off the echo of a terminal until the end of its life.
class Silence {
 public:
  explicit Silence(int terminal) : terminal_(terminal) {
    if (tcgetattr(terminal_, &before_) == 0) {
      termios silent = before_;
      silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
      changed_ = tcsetattr(terminal_, TCSAFLUSH, &silent) == 0;
    }
  }
  ~Silence() {
    if (changed_) {
      (void)tcsetattr(terminal_, TCSAFLUSH, &before_);
    }
  }
  Silence(const Silence&) = delete;
  Silence& operator=(const Silence&) = delete;

 private:
  int terminal_;
  termios before_{};
  bool changed_ = false;
};

void write_to_terminal(int terminal, std::string_view text) {
  (void)!::write(terminal, text.data(), text.size());
}

}  // namespace

Expected<std::string> read_password(const std::string& file, const std::string& user) {
  if (!file.empty()) {
    std::ifstream in(file);
    std::string line;
    if (!in || (!std::getline(in, line) && !in.eof())) {
      return errors::system("cannot read the password in " + file + ": " + std::strerror(errno));
    }
    if (is_utf16(line)) {
      return errors::invalid(fmt::format("the password in {} {}", file, utf16_problem));
    }
    warn_of_open_file(file);
    return std::string(bare_line(line));
  }
  if (const char* given = std::getenv("KVCTL_PASSWORD")) {
    return given;
  }
  if (auto typed = ask_for_password("Password of " + user + ": ")) {
    return std::move(*typed);
  }
  return errors::invalid("the user " + user +
                         " needs a password: name its file by --password-file, or set "
                         "KVCTL_PASSWORD");
}

std::optional<std::string> ask_for_password(const std::string& prompt) {
  const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC);
  if (terminal < 0) {
    return std::nullopt;
  }
  std::string line;
  {
    const Silence silence(terminal);
    write_to_terminal(terminal, prompt);
    for (char c = 0; ::read(terminal, &c, 1) == 1 && c != '\n';) {
      line += c;
    }
    write_to_terminal(terminal, "\n");
  }
  ::close(terminal);
  return line;
}

void warn_of_open_file(const std::string& file) {
  struct stat facts{};
  if (stderr_is_terminal() && ::stat(file.c_str(), &facts) == 0 && (facts.st_mode & S_IROTH) != 0) {
    fmt::print(stderr, "kvctl: every user of this machine can read {}: restrict it (chmod 0600)\n",
               escaped(file));
  }
}

}  // namespace starling::cli
