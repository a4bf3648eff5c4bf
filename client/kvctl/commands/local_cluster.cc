#include "client/kvctl/commands/local_cluster.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/certificate_files.h"
#include "client/kvctl/os/child_process.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

// "127.0.0.1:7001" for the name "client" in "ready … client=127.0.0.1:7001 …".
std::string field_of_ready_line(std::string_view line, std::string_view name) {
  const std::string mark = fmt::format(" {}=", name);
  const auto at = line.find(mark);
  if (at == std::string_view::npos) {
    return {};
  }
  const std::string_view value = line.substr(at + mark.size());
  return std::string(value.substr(0, value.find(' ')));
}

}  // namespace

std::string LocalNode::commands(std::string_view redis_cli) const {
  const bool has_redis = !resp.empty() && resp != "off";
  return fmt::format(
      "kvctl -n {}{}", client,
      has_redis ? fmt::format("   {} -p {}", redis_cli, resp.substr(resp.rfind(':') + 1)) : "");
}

// The thread keeps the lock until the program ends, even if the destructor runs at the same time.
LocalCluster::LocalCluster(std::string kvd) : kvd_(std::move(kvd)) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    sigaddset(&signals, signal);
  }
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::thread([signals, this] {
    constexpr std::string_view message = "\nkvctl: stopped; nodes and data are removed\n";
    int signal = 0;
    sigwait(&signals, &signal);
    const std::lock_guard lock(mutex_);
    clear_locked();
    (void)!write(STDERR_FILENO, message.data(), message.size());
    _exit(128 + signal);
  }).detach();
}

LocalCluster::Done LocalCluster::open() {
  const std::lock_guard lock(mutex_);
  std::string path = (std::filesystem::temp_directory_path() / "kvctl-demo-XXXXXX").string();
  if (mkdtemp(path.data()) == nullptr) {
    return errors::system("cannot make a directory like " + path);
  }
  directory_ = path;
  return {};
}

LocalCluster::Done LocalCluster::make_certificates() {
  const std::filesystem::path certificates = directory_ / "certs";
  TRY(write_ca(certificates, "demo", std::chrono::days(1)));
  TRY(write_certificate(certificates, {.name = "node",
                                       .names = names_of_node(certificates, "node", "demo", {}),
                                       .life = std::chrono::days(1)}));
  const std::filesystem::path own = certificates / "node";
  tls_ = Tls{.authority = own / "ca.crt", .certificate = own / "tls.crt", .key = own / "tls.key"};
  return {};
}

void LocalCluster::print_tls_advice() const {
  if (tls_) {
    print_line(
        fmt::format("   In another shell, kvctl needs KVCTL_TLS_CA={}\n"
                    "   KVCTL_TLS_CERT={} KVCTL_TLS_KEY={},\n"
                    "   and redis-cli --tls --cacert --cert --key with these files.",
                    tls_->authority, tls_->certificate, tls_->key));
  }
}

LocalCluster::Done LocalCluster::start(std::span<LocalNode> nodes,
                                       const std::vector<std::string>& flags) {
  Done done = spawn(nodes.front(), flags);
  done = done ? await(nodes.front()) : done;
  for (LocalNode& node : nodes.subspan(1)) {
    done = done ? spawn(node, {"--join", nodes.front().peer}) : done;
  }
  for (LocalNode& node : nodes.subspan(1)) {
    done = done ? await(node) : done;
  }
  return done;
}

LocalCluster::Done LocalCluster::spawn(LocalNode& node, const std::vector<std::string>& flags) {
  const std::lock_guard lock(mutex_);
  const auto data = directory_ / node.name;
  std::filesystem::create_directory(data);
  std::vector<std::string> args{kvd_,          "--data", data.string(),   "--name",      node.name,
                                "--cluster",   "demo",   "--client",      "127.0.0.1:0", "--peer",
                                "127.0.0.1:0", "--resp", "127.0.0.1:0",   "--http",      "off",
                                "--sync",      "os",     "--allow-faults"};
  args.insert(args.end(), flags.begin(), flags.end());
  if (tls_) {
    args.insert(args.end(), {"--tls-ca", tls_->authority, "--tls-cert", tls_->certificate,
                             "--tls-key", tls_->key});
  }
  constexpr int writing = O_WRONLY | O_CREAT | O_CLOEXEC;
  const std::array streams{::open("/dev/null", O_RDONLY | O_CLOEXEC),
                           ::open(output_file(node).c_str(), writing, 0600),
                           ::open(log_file(node).c_str(), writing, 0600)};
  const auto process = spawn_process(std::move(args), streams, ChildLifetime::tied_to_parent);
  std::ranges::for_each(streams, ::close);
  if (!process) {
    return errors::system(fmt::format("cannot start {}: {}", kvd_, std::strerror(process.error())));
  }
  node.process = processes_.emplace_back(*process);
  return {};
}

LocalCluster::Done LocalCluster::await(LocalNode& node) const {
  const auto end = Clock::now() + 30s;
  while (Clock::now() < end) {
    std::ifstream in(output_file(node));
    std::string line;
    while (std::getline(in, line)) {
      if (line.starts_with("ready ") && !in.eof()) {
        node.client = field_of_ready_line(line, "client");
        node.peer = field_of_ready_line(line, "peer");
        node.resp = field_of_ready_line(line, "resp");
        return {};
      }
    }
    if (waitpid(node.process, nullptr, WNOHANG) == node.process) {
      return errors::unavailable(
          fmt::format("node {} exited at startup: {}", node.name, exit_message(node)));
    }
    std::this_thread::sleep_for(2ms);
  }
  return errors::unavailable(
      fmt::format("node {} did not become ready: {}", node.name, exit_message(node)));
}

std::string LocalCluster::exit_message(const LocalNode& node) const {
  std::ifstream in(log_file(node));
  std::string line;
  std::string last = "its log is empty";
  while (std::getline(in, line)) {
    last = line.empty() ? last : line;
  }
  return last;
}

void LocalCluster::clear() {
  const std::lock_guard lock(mutex_);
  clear_locked();
}

void LocalCluster::clear_locked() {
  for (const pid_t process : processes_) {
    kill(process, SIGTERM);
  }
  const auto end = Clock::now() + 2s;
  for (const pid_t process : std::exchange(processes_, {})) {
    while (waitpid(process, nullptr, WNOHANG) == 0) {
      if (Clock::now() > end) {
        kill(process, SIGKILL);
        waitpid(process, nullptr, 0);
        break;
      }
      std::this_thread::sleep_for(2ms);
    }
  }
  if (std::error_code ignored; !directory_.empty()) {
    std::filesystem::remove_all(std::exchange(directory_, {}), ignored);
  }
}

}  // namespace starling::cli
