#include "client/kvctl/os/child_process.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

namespace starling {
namespace {

// Runs between fork and exec, so it makes only async-signal-safe calls.
void tie_to_parent(pid_t parent) {
  ::setpgid(0, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) {
    ::_exit(1);
  }
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

}  // namespace

std::expected<pid_t, int> spawn_process(std::vector<std::string> args, std::array<int, 3> streams,
                                        ChildLifetime lifetime) {
  std::vector<char*> argv(args.size() + 1);
  std::ranges::transform(args, argv.begin(), [](std::string& arg) { return arg.data(); });
  std::array report{-1, -1};  // carries the errno of exec, which closes it if it succeeds
  if (::pipe2(report.data(), O_CLOEXEC) != 0) {
    return std::unexpected(errno);
  }
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  int error = child < 0 ? errno : 0;
  if (child == 0) {
    if (lifetime == ChildLifetime::tied_to_parent) {
      tie_to_parent(parent);
    }
    for (int number = STDIN_FILENO; const int stream : streams) {
      ::dup2(stream, number);
      ::fcntl(number++, F_SETFD, 0);  // dup2 keeps O_CLOEXEC if both numbers are equal
    }
    ::execv(argv[0], argv.data());
    error = errno;
    (void)!::write(report[1], &error, sizeof error);
    ::_exit(127);
  }
  ::close(report[1]);
  if (TEMP_FAILURE_RETRY(::read(report[0], &error, sizeof error)) > 0) {
    ::waitpid(child, nullptr, 0);
  }
  ::close(report[0]);
  return error == 0 ? std::expected<pid_t, int>(child) : std::unexpected(error);
}

std::expected<std::unique_ptr<ChildProcess>, int> ChildProcess::start(std::string program,
                                                                      std::string flag) {
  std::unique_ptr<ChildProcess> child(new ChildProcess);
  std::array data{-1, -1};
  std::array errors{-1, -1};
  const bool is_open = ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, data.data()) == 0 &&
                       ::pipe2(errors.data(), O_CLOEXEC) == 0;
  int error = is_open ? 0 : errno;
  if (is_open) {
    const auto process = spawn_process({program, std::move(flag)}, {data[1], data[1], errors[1]},
                                       ChildLifetime::independent);
    child->process_ = process.value_or(0);
    error = process ? 0 : process.error();
  }
  ::close(data[1]);
  ::close(errors[1]);
  child->program_ = std::move(program);
  child->socket_ = data[0];
  child->errors_ = errors[0];
  if (error != 0) {
    return std::unexpected(error);
  }
  return child;
}

bool ChildProcess::send(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t part = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (part < 0 && errno != EINTR) {
      return false;
    }
    bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(part, 0)));
  }
  return true;
}

std::optional<std::string> ChildProcess::receive(std::size_t size) const {
  std::string bytes(size, '\0');
  for (std::size_t done = 0; done < size;) {
    const ssize_t part = ::recv(socket_, &bytes[done], size - done, 0);
    if (part == 0 || (part < 0 && errno != EINTR)) {
      return std::nullopt;
    }
    done += static_cast<std::size_t>(std::max<ssize_t>(part, 0));
  }
  return bytes;
}

std::string ChildProcess::exit_message() {
  ::close(std::exchange(socket_, -1));
  std::array<char, 4096> text{};
  const ssize_t size = ::read(errors_, text.data(), text.size());
  ::close(std::exchange(errors_, -1));
  int status = 0;
  if (process_ != 0) {
    while (::waitpid(process_, &status, 0) < 0 && errno == EINTR) {
    }
    process_ = 0;
    exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  }
  if (size > 0) {
    const std::string_view said(text.data(), static_cast<std::size_t>(size));
    return std::string(said.substr(0, said.find('\n')));
  }
  return WIFSIGNALED(status)
             ? fmt::format("{} was killed by a signal ({})", program_,
                           ::strsignal(WTERMSIG(status)))
             : fmt::format("{} exited early with code {}", program_, WEXITSTATUS(status));
}

}  // namespace starling
