#include "client/kvctl/os/child_process.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>
#include <spawn.h>

namespace starling::backup {

std::expected<std::unique_ptr<ChildProcess>, int> ChildProcess::start(std::string program,
                                                                      std::string flag) {
  std::unique_ptr<ChildProcess> child(new ChildProcess);
  std::array data{-1, -1};
  std::array errors{-1, -1};
  const bool is_open = ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, data.data()) == 0 &&
                       ::pipe2(errors.data(), O_CLOEXEC) == 0;
  int error = is_open ? 0 : errno;
  if (is_open) {
    posix_spawn_file_actions_t streams;
    ::posix_spawn_file_actions_init(&streams);
    ::posix_spawn_file_actions_adddup2(&streams, data[1], STDIN_FILENO);
    ::posix_spawn_file_actions_adddup2(&streams, data[1], STDOUT_FILENO);
    ::posix_spawn_file_actions_adddup2(&streams, errors[1], STDERR_FILENO);
    std::array<char*, 3> args{program.data(), flag.data(), nullptr};
    pid_t process = 0;
    error = ::posix_spawn(&process, program.c_str(), &streams, nullptr, args.data(), environ);
    child->process_ = error == 0 ? process : 0;
    ::posix_spawn_file_actions_destroy(&streams);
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

std::string ChildProcess::last_words() {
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
             ? fmt::format("{} was ended by a signal ({})", program_, ::strsignal(WTERMSIG(status)))
             : fmt::format("{} has ended too early, with code {}", program_, WEXITSTATUS(status));
}

}  // namespace starling::backup
