#include "bench/kvbench/servers.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <exception>
#include <fcntl.h>
#include <fstream>
#include <netinet/in.h>
#include <poll.h>
#include <sstream>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sched.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/processes.h"
#include "bench/kvbench/resp.h"

namespace starling::bench {
namespace {

using namespace std::chrono_literals;
using SteadyClock = std::chrono::steady_clock;

constexpr auto start_timeout = 120s;  // a million keys may have to be read on a busy machine
constexpr auto stop_timeout = 60s;

// Runs in the child after fork, so it makes only async-signal-safe calls.
[[noreturn]] void become_server(pid_t parent, int output, int log, std::optional<int> core,
                                char* const* argv) {
  setpgid(0, 0);  // Ctrl-C must reach only the parent
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) {
    _exit(1);
  }
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  if (core) {
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(static_cast<std::size_t>(*core), &set);
    sched_setaffinity(0, sizeof set, &set);
  }
  dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  dup2(output, STDOUT_FILENO);
  dup2(log, STDERR_FILENO);
  execv(argv[0], argv);
  constexpr std::string_view sorry = "this program cannot be run\n";
  (void)!write(STDERR_FILENO, sorry.data(), sorry.size());
  _exit(127);
}

std::string text_of_file(const std::filesystem::path& path) {
  const std::ifstream in(path);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

// Returns a field of a `ready` line: "127.0.0.1:7001" for the name "client" in
// "... client=127.0.0.1:7001 ...".
std::string ready_field(std::string_view line, std::string_view name) {
  const std::string mark = fmt::format(" {}=", name);
  const auto at = line.find(mark);
  if (at == std::string_view::npos) {
    return {};
  }
  const std::string_view value = line.substr(at + mark.size());
  return std::string(value.substr(0, value.find_first_of(" \n")));
}

std::uint16_t port_of(std::string_view address) {
  const std::string_view digits = address.substr(address.rfind(':') + 1);
  std::uint16_t port = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), port);
  return port;
}

// The number behind a name such as "Rss:", in kB.
std::uint64_t kilobytes_after(std::string_view text, std::string_view name) {
  const auto at = text.find(name);
  if (at == std::string_view::npos) {
    return 0;
  }
  return std::strtoull(text.data() + at + name.size(), nullptr, 10) * 1024;
}

// The bytes of a file that were written. kvd reserves space for its log and for a full disk, which
// file systems report as a hole.
std::uint64_t written_bytes(const std::filesystem::path& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  std::uint64_t bytes = 0;
  for (off_t begin = 0, end = 0; (begin = ::lseek(file, end, SEEK_DATA)) >= 0;) {
    end = ::lseek(file, begin, SEEK_HOLE);
    if (end <= begin) {
      break;  // the file has become shorter
    }
    bytes += static_cast<std::uint64_t>(end - begin);
  }
  if (file >= 0) {
    ::close(file);
  }
  return bytes;
}

bool wait_for_end(pid_t process, SteadyClock::duration timeout, int* status = nullptr) {
  const auto end = SteadyClock::now() + timeout;
  while (waitpid(process, status, WNOHANG) == 0) {
    if (SteadyClock::now() > end) {
      return false;
    }
    std::this_thread::sleep_for(1ms);
  }
  return true;
}

// The last lines of a log. The very last one may only be advice.
std::string last_lines_of(const std::filesystem::path& log) {
  constexpr std::size_t max = 3;
  std::ifstream in(log);
  std::deque<std::string> last;
  for (std::string line; std::getline(in, line);) {
    if (!line.empty()) {
      last.push_back(line);
    }
    if (last.size() > max) {
      last.pop_front();
    }
  }
  return last.empty() ? "it said nothing" : fmt::format("{}", fmt::join(last, "; "));
}

}  // namespace

void allow_connections(unsigned connections) {
  const rlim_t wanted = rlim_t{connections} + 1024;  // a server has files, too
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::max(limit.rlim_cur, wanted);
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
    throw Failure(fmt::format("{} connections need {} open files, and the limit is {}", connections,
                              wanted, limit.rlim_max),
                  "raise it with `ulimit -Hn` as root, or take fewer connections");
  }
}

std::uint16_t free_port() {
  const int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const plain = reinterpret_cast<sockaddr*>(&address);
  const bool bound = ::bind(probe, plain, size) == 0 && ::getsockname(probe, plain, &size) == 0;
  ::close(probe);
  if (!bound) {
    throw Failure("no free port on the loopback");
  }
  return ntohs(address.sin_port);
}

std::string program_in_path(std::string_view name, std::string_view package) {
  const char* const path = std::getenv("PATH");
  std::istringstream folders(path == nullptr ? "/usr/bin" : path);
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::string program = fmt::format("{}/{}", folder, name);
    if (access(program.c_str(), X_OK) == 0) {
      return program;
    }
  }
  throw Failure(fmt::format("there is no {} in $PATH, and this benchmark compares with it", name),
                fmt::format("apt-get install {}", package));
}

Nursery::Nursery(Places places) : places_(std::move(places)) {
  std::string path = (std::filesystem::path(places_.directory) / "kvbench-XXXXXX").string();
  if (mkdtemp(path.data()) == nullptr) {
    throw Failure(fmt::format("cannot make a directory like {}: {}", path, std::strerror(errno)),
                  "name another with --dir");
  }
  directory_ = path;
}

std::string Nursery::kvd() const {
  const std::filesystem::path path =
      places_.kvd.empty() ? std::filesystem::read_symlink("/proc/self/exe").parent_path() / "kvd"
                          : std::filesystem::path(places_.kvd);
  if (access(path.c_str(), X_OK) != 0) {
    throw Failure("there is no kvd at " + path.string(),
                  "`./dev build kvd` makes it, or name one with --kvd");
  }
  return path.string();
}

std::string Nursery::redis() const {
  if (!places_.redis.empty()) {
    if (access(places_.redis.c_str(), X_OK) != 0) {
      throw Failure("there is no redis-server at " + places_.redis, "name one with --redis");
    }
    return places_.redis;
  }
  return program_in_path("redis-server", "redis-server, or name one with --redis");
}

std::filesystem::path Nursery::new_directory(std::string_view name) {
  const std::lock_guard lock(mutex_);
  const auto path = directory_ / fmt::format("{}-{}", name, ++directories_);
  std::filesystem::create_directory(path);
  return path;
}

pid_t Nursery::spawn(const std::vector<std::string>& command, int output, const std::string& log,
                     std::optional<int> core) {
  std::vector<std::string> words = command;
  std::vector<char*> argv;
  argv.reserve(words.size() + 1);
  for (std::string& word : words) {
    argv.push_back(word.data());
  }
  argv.push_back(nullptr);
  const int log_file = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  const std::lock_guard lock(mutex_);
  const pid_t parent = getpid();
  const pid_t process = cleared_ ? -1 : fork();
  if (process == 0) {
    become_server(parent, output, log_file, core, argv.data());
  }
  ::close(log_file);
  if (process < 0) {
    throw Failure("cannot start " + command.front());
  }
  processes_.push_back(process);
  return process;
}

void Nursery::run(const std::vector<std::string>& command) {
  const std::filesystem::path log = new_directory("program") / "log";
  const int nowhere = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
  const pid_t process = spawn(command, nowhere, log, std::nullopt);
  ::close(nowhere);
  int status = 0;
  waitpid(process, &status, 0);
  forget(process);
  if (status != 0) {
    throw Failure(fmt::format("{} failed: {}", command.front(), last_lines_of(log)));
  }
}

void Nursery::forget(pid_t process) {
  const std::lock_guard lock(mutex_);
  std::erase(processes_, process);
}

void Nursery::server_failed(const std::string& name, int status) {
  failed_servers_ += (failed_servers_.empty() ? "" : ", ") + name +
                     (WIFSIGNALED(status) ? fmt::format(" ended by signal {}", WTERMSIG(status))
                                          : fmt::format(" ended with {}", WEXITSTATUS(status)));
}

void Nursery::clear() {
  const std::lock_guard lock(mutex_);
  clear_locked();
}

void Nursery::clear_and_exit(std::string_view last_words, int code) {
  const std::lock_guard lock(mutex_);
  clear_locked();
  (void)!write(STDERR_FILENO, last_words.data(), last_words.size());
  _exit(code);
}

void Nursery::clear_locked() {
  if (std::exchange(cleared_, true)) {
    return;
  }
  // SIGKILL is enough, because the data is deleted anyway.
  for (const pid_t process : processes_) {
    ::kill(process, SIGKILL);
    waitpid(process, nullptr, 0);
  }
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

Server::Server(Nursery& nursery, ServerOptions options)
    : nursery_(nursery),
      options_(std::move(options)),
      directory_(nursery.new_directory(options_.name)) {}

Server::~Server() {
  if (process_ > 0) {
    // After a failure, look whether this server was its cause.
    const auto timeout = std::uncaught_exceptions() > 0 ? 100ms : 0ms;
    int status = 0;
    if (wait_for_end(process_, timeout, &status)) {
      nursery_.server_failed(options_.name, status);
    } else {
      ::kill(process_, SIGKILL);
      waitpid(process_, nullptr, 0);
    }
    ended();
  }
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

std::chrono::duration<double> Server::start() {
  const std::string data = data_directory();
  std::filesystem::create_directory(data);
  std::vector<std::string> command = program();
  const auto begin = SteadyClock::now();
  if (options_.kind == ServerKind::redis) {
    port_ = free_port();
    command.insert(command.end(), {"--port", std::to_string(port_)});
    for (const auto& [name, value] : std::initializer_list<std::pair<const char*, std::string>>{
             {"--bind", "127.0.0.1"},
             {"--dir", data},
             {"--logfile", directory_ / "log"},
             {"--appendonly", "yes"},
             {"--appendfsync", "everysec"},
             {"--save", ""}}) {
      command.insert(command.end(), {name, value});
    }
    command.insert(command.end(), options_.flags.begin(), options_.flags.end());
    launch_without_output(command);
  } else if (options_.kind == ServerKind::kvrocks) {
    port_ = free_port();
    command.insert(command.end(), {"--port", std::to_string(port_), "--bind", "127.0.0.1", "--dir",
                                   data, "--log-dir", "stderr"});
    command.insert(command.end(), options_.flags.begin(), options_.flags.end());
    launch_without_output(command);
  } else {
    command.insert(command.end(), {"--data", data, "--name", options_.name});
    for (const char* flag : {"--client", "--peer", "--resp", "--http"}) {
      command.insert(command.end(), {flag, "127.0.0.1:0"});
    }
    if (!options_.join.empty()) {
      command.insert(command.end(), {"--join", options_.join});
    }
    command.insert(command.end(), options_.flags.begin(), options_.flags.end());
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) {
      throw Failure("cannot make a pipe");
    }
    launch(command, ends[1]);
    ::close(ends[1]);
    try {
      await_ready_line(ends[0]);
    } catch (...) {
      ::close(ends[0]);
      throw;
    }
    ::close(ends[0]);  // kvd prints nothing after the ready line
  }
  await_pong();
  return SteadyClock::now() - begin;
}

std::vector<std::string> Server::program() const {
  if (!options_.command.empty()) {
    return options_.command;
  }
  return {options_.kind == ServerKind::redis ? nursery_.redis() : nursery_.kvd()};
}

void Server::launch_on(std::uint16_t port, const std::vector<std::string>& command) {
  port_ = http_ = port;
  launch_without_output(command);
}

void Server::launch_without_output(const std::vector<std::string>& command) {
  const int nowhere = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
  launch(command, nowhere);
  ::close(nowhere);
}

void Server::await_log_line(std::string_view part) {
  const auto end = SteadyClock::now() + start_timeout;
  while (!text_of_file(directory_ / "log").contains(part)) {
    check_alive("starting");
    if (SteadyClock::now() > end) {
      throw Failure(options_.name + " did not become ready: " + last_words());
    }
    std::this_thread::sleep_for(10ms);
  }
}

void Server::launch(const std::vector<std::string>& command, int output) {
  process_ = nursery_.spawn(command, output, directory_ / "log", options_.core);
}

void Server::await_ready_line(int input) {
  std::string line;
  const auto end = SteadyClock::now() + start_timeout;
  while (!line.ends_with('\n')) {
    pollfd waiting{.fd = input, .events = POLLIN, .revents = 0};
    if (::poll(&waiting, 1, 100) <= 0) {
      check_alive("starting");
      if (SteadyClock::now() > end) {
        throw Failure(options_.name + " did not become ready: " + last_words());
      }
      continue;
    }
    std::array<char, 512> part{};
    const ssize_t got = ::read(input, part.data(), part.size());
    if (got <= 0) {
      if (wait_for_end(process_, 1s)) {
        ended();
      }
      throw Failure(options_.name + " ended while starting: " + last_words());
    }
    line.append(part.data(), static_cast<std::size_t>(got));
  }
  client_ = ready_field(line, "client");
  peer_ = ready_field(line, "peer");
  port_ = port_of(ready_field(line, "resp"));
  http_ = port_of(ready_field(line, "http"));
}

void Server::await_pong() {
  const auto end = SteadyClock::now() + start_timeout;
  for (;;) {
    if (auto connection = RespConnection::try_open(port_)) {
      if (!connection->ask({"PING"}).is_error()) {  // Redis says -LOADING until it serves
        return;
      }
    }
    check_alive("starting");
    if (SteadyClock::now() > end) {
      throw Failure(options_.name + " does not answer: " + last_words());
    }
    std::this_thread::sleep_for(1ms);
  }
}

void Server::check_alive(std::string_view doing) {
  if (waitpid(process_, nullptr, WNOHANG) == process_) {
    ended();
    throw Failure(fmt::format("{} ended while {}: {}", options_.name, doing, last_words()));
  }
}

void Server::ended() {
  nursery_.forget(process_);
  process_ = -1;
}

void Server::stop() {
  ::kill(process_, SIGTERM);
  if (!wait_for_end(process_, stop_timeout)) {
    throw Failure(options_.name + " does not stop");
  }
  ended();
}

void Server::kill() {
  ::kill(process_, SIGKILL);
  waitpid(process_, nullptr, 0);
  ended();
}

void Server::suspend() const { ::kill(process_, SIGSTOP); }

void Server::go_on() const { ::kill(process_, SIGCONT); }

// Reads the CPU clock of the process, because /proc/PID/stat counts in hundredths of a second. That
// is too coarse for a run of one second.
double Server::cpu_us() const {
  clockid_t clock{};
  timespec time{};
  if (clock_getcpuclockid(process_, &clock) != 0 || clock_gettime(clock, &time) != 0) {
    throw Failure(options_.name + " is gone: " + last_words());
  }
  const double own =
      static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) / 1e3;
  return own + cpu_us_of_children(process_);
}

std::uint64_t Server::resident_bytes() const {
  return kilobytes_after(text_of_file(fmt::format("/proc/{}/smaps_rollup", process_)), "Rss:");
}

std::uint64_t Server::private_bytes() const {
  return kilobytes_after(text_of_file(fmt::format("/proc/{}/smaps_rollup", process_)),
                         "Private_Dirty:");
}

// Files may vanish during the scan.
std::uint64_t Server::disk_bytes(std::string_view directory) const {
  std::uint64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(data_directory() / directory, error), end;
       !error && at != end; at.increment(error)) {
    std::error_code gone;
    bytes += at->is_regular_file(gone) ? written_bytes(at->path()) : 0;
  }
  return bytes;
}

std::string Server::metrics() const {
  constexpr auto longest_age = 250ms;  // of the numbers of a page (StatusBoard::fresh)
  std::this_thread::sleep_until(page_read_at_ + longest_age);
  std::string page = http_body(http_, "/metrics");
  page_read_at_ = SteadyClock::now();  // the node may have taken its numbers just now
  return page;
}

double metric_in(const std::string& page, std::string_view name) {
  std::istringstream lines(page);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(name) && line.size() > name.size() && line[name.size()] == ' ') {
      return std::strtod(line.c_str() + name.size(), nullptr);
    }
  }
  return 0;
}

void Server::settle(std::chrono::milliseconds timeout, std::size_t peers) const {
  constexpr auto look = 100ms;
  const double quiet = 0.03 + 0.003 * static_cast<double>(peers);
  const auto end = SteadyClock::now() + timeout;
  double before = cpu_us();
  while (SteadyClock::now() < end) {
    std::this_thread::sleep_for(look);
    const double after = cpu_us();
    const bool rewrites = options_.kind == ServerKind::redis && has_children(process_);
    if (after - before < quiet * static_cast<double>(std::chrono::microseconds(look).count()) &&
        !rewrites && !waits_for_disk(process_)) {
      return;
    }
    before = after;
  }
}

void Server::checkpoint(std::chrono::milliseconds timeout) const {
  if (options_.kind == ServerKind::kvd) {
    RespConnection connection = RespConnection::open(port_);
    connection.must({"BGSAVE"});
    const auto end = SteadyClock::now() + timeout;
    const auto has_ended = [&] {
      const std::string info = connection.must({"INFO", "persistence"}).text;
      return info.contains("changes_since_last_save:0\r") && info.contains("bgsave_in_progress:0");
    };
    while (!has_ended()) {
      if (SteadyClock::now() > end) {
        throw Failure(options_.name + " has not finished its checkpoint: " + last_words(),
                      "name a faster disk with --dir");
      }
      std::this_thread::sleep_for(50ms);
    }
  }
}

std::string Server::last_words() const { return last_lines_of(directory_ / "log"); }

void clear_on_signals(Nursery& nursery) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGQUIT, SIGTERM, SIGHUP}) {
    sigaddset(&signals, signal);
  }
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::thread([signals, &nursery] {
    int signal = 0;
    sigwait(&signals, &signal);
    nursery.clear_and_exit("\nkvbench: stopped; servers and data are removed\n", 128 + signal);
  }).detach();
}

}  // namespace starling::bench
