// Starts the servers of a benchmark: kvd, Redis, Kvrocks and etcd processes on free loopback ports,
// with temporary directories.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>
#include <filesystem>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

#include "bench/kvbench/cores.h"

namespace starling::bench {

// Raises the limit of open files for this process and its servers. Throws Failure.
void allow_connections(unsigned connections);
// Returns a free port. Another process could take it before the server does.
[[nodiscard]] std::uint16_t free_port();
// Returns the path of a program. Throws a Failure that names its Debian package.
[[nodiscard]] std::string program_in_path(std::string_view name, std::string_view package);

// The paths of the server programs, and the parent of the temporary directories.
struct Places {
  std::string kvd;    // empty: the one beside kvbench
  std::string redis;  // empty: redis-server in $PATH
  std::string directory = std::filesystem::temp_directory_path();
};

// Owns all processes and files of a run. The destructor removes them, and so do SIGINT, SIGTERM and
// SIGHUP. If kvbench itself is killed, the processes die, but the files stay. Used by the main
// thread; the signal thread only calls clear_and_exit.
class Nursery {
 public:
  explicit Nursery(Places places);
  ~Nursery() { clear(); }
  Nursery(const Nursery&) = delete;
  Nursery& operator=(const Nursery&) = delete;

  [[nodiscard]] std::string kvd() const;    // throws Failure if there is none
  [[nodiscard]] std::string redis() const;  // throws Failure if there is none
  [[nodiscard]] std::filesystem::path new_directory(std::string_view name);
  // Standard output goes to `output`, a descriptor, standard error to `log`.
  pid_t spawn(const std::vector<std::string>& command, int output, const std::string& log,
              std::optional<int> core);
  // Waits for the end of the program. Throws Failure unless it succeeds.
  void run(const std::vector<std::string>& command);
  void forget(pid_t process);  // call it after waitpid
  // The servers that ended although nobody stopped them, for example "a ended by signal 9". Empty
  // if there are none.
  [[nodiscard]] const std::string& failed_servers() const { return failed_servers_; }
  void server_failed(const std::string& name, int status);  // the status of waitpid
  void clear();
  // Called by the signal thread. The program ends here even if the main thread is in the destructor
  // at the same time: the destructor waits for the lock.
  [[noreturn]] void clear_and_exit(std::string_view last_words, int code);

 private:
  void clear_locked();

  Places places_;
  std::filesystem::path directory_;
  std::string failed_servers_;  // used by the main thread only
  std::mutex mutex_;            // guards the members below
  std::vector<pid_t> processes_;
  bool cleared_ = false;
  int directories_ = 0;
};

enum class ServerKind : std::uint8_t { kvd, redis, kvrocks, etcd };

struct ServerOptions {
  ServerKind kind = ServerKind::kvd;
  std::string name = "kvd";
  std::optional<int> core;
  std::string join{};                  // the peer address of a member
  std::vector<std::string> flags{};    // in addition to the usual ones
  std::vector<std::string> command{};  // the words before the flags; empty: the usual program
};

// The value of a metric, by its name with labels. 0 if there is none.
[[nodiscard]] double metric_in(const std::string& page, std::string_view name);

// A server process. Its functions throw Failure if the server does not respond as expected.
class Server {
 public:
  // Prepares the server but does not start it.
  Server(Nursery& nursery, ServerOptions options);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Starts the server, waits until it answers a PING, and returns the time that took.
  std::chrono::duration<double> start();
  // These replace `start` for a program that serves clients and /metrics on one port.
  void launch_on(std::uint16_t port, const std::vector<std::string>& command);
  void await_log_line(std::string_view part);
  void stop();           // SIGTERM, and waits
  void kill();           // SIGKILL, and waits
  void suspend() const;  // until `go_on`
  void go_on() const;

  [[nodiscard]] std::uint16_t port() const { return port_; }  // for clients of Redis or etcd
  [[nodiscard]] const std::string& client_address() const { return client_; }
  [[nodiscard]] const std::string& peer_address() const { return peer_; }
  [[nodiscard]] std::filesystem::path data_directory() const { return directory_ / "data"; }
  [[nodiscard]] const ServerOptions& options() const { return options_; }

  // The user and system time of the process, with ended threads and ended child processes. Redis
  // rewrites its log in a child process.
  [[nodiscard]] double cpu_us() const;
  [[nodiscard]] std::uint64_t resident_bytes() const;
  [[nodiscard]] std::uint64_t private_bytes() const;
  // The size of the data directory, or of one directory in it, without preallocated space.
  [[nodiscard]] std::uint64_t disk_bytes(std::string_view directory = {}) const;
  // The page /metrics. Not for Redis. Waits if an earlier page could still be served.
  [[nodiscard]] std::string metrics() const;
  [[nodiscard]] double metric(std::string_view name) const { return metric_in(metrics(), name); }

  // Waits until the server has finished its background work, that is, uses at most 3 % of a core
  // for a tenth of a second, and 0.3 % for the heartbeats of each peer. It must not wait for the
  // disk, and Redis must have no child process. Gives up after `timeout`.
  void settle(std::chrono::milliseconds timeout = default_timeout, std::size_t peers = 0) const;
  // Makes kvd write all changes into a checkpoint, and waits for its end. By itself kvd would begin
  // it seconds later, when the measurement has ended. Does nothing for Redis.
  void checkpoint(std::chrono::milliseconds timeout = default_timeout) const;
  static constexpr std::chrono::seconds default_timeout{20};

 private:
  void launch(const std::vector<std::string>& command, int output);
  void launch_without_output(const std::vector<std::string>& command);
  [[nodiscard]] std::vector<std::string> program() const;
  void await_ready_line(int input);
  void await_pong();
  void check_alive(std::string_view doing);
  void ended();  // call it after waitpid
  [[nodiscard]] std::string last_words() const;

  Nursery& nursery_;
  ServerOptions options_;
  std::filesystem::path directory_;
  pid_t process_ = -1;
  std::uint16_t port_ = 0;
  std::uint16_t http_ = 0;
  std::string client_;
  std::string peer_;
  mutable std::chrono::steady_clock::time_point page_read_at_;
};

// After this call SIGINT, SIGTERM and SIGHUP first clear the nursery and then end the program.
void clear_on_signals(Nursery& nursery);

}  // namespace starling::bench
