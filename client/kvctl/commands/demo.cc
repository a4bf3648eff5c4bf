// kvctl demo: starts three nodes on this machine, cuts the network between them, and heals it.
#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <functional>
#include <mutex>
#include <string_view>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/certificate_files.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/os/child_process.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

struct DemoNode {
  std::string name;
  pid_t process = -1;
  std::string client;
  std::string peer;
  std::string resp;
};

// Returns a field of a `ready` line: "127.0.0.1:7001" for the name "client" in
// "... client=127.0.0.1:7001 ...".
std::string field(std::string_view line, std::string_view name) {
  const std::string mark = fmt::format(" {}=", name);
  const auto at = line.find(mark);
  if (at == std::string_view::npos) {
    return {};
  }
  const std::string_view value = line.substr(at + mark.size());
  return std::string(value.substr(0, value.find(' ')));
}

// Owns the child processes and their directory. The destructor removes both, and so does a signal
// that ends the program.
class DemoCluster {
 public:
  DemoCluster() = default;
  ~DemoCluster() { clear(); }
  DemoCluster(const DemoCluster&) = delete;
  DemoCluster& operator=(const DemoCluster&) = delete;

  std::expected<void, std::string> open() {
    std::string path = (std::filesystem::temp_directory_path() / "kvctl-demo-XXXXXX").string();
    if (mkdtemp(path.data()) == nullptr) {
      return std::unexpected("cannot make a directory like " + path);
    }
    directory_ = path;
    return {};
  }

  // Nodes that are started from now on speak TLS.
  std::expected<void, std::string> make_certificates() {
    const std::filesystem::path certificates = directory_ / "certs";
    if (auto made = write_ca(certificates, "demo", std::chrono::days(1)); !made) {
      return made;
    }
    if (auto made = write_certificate(certificates,
                                      {.name = "node",
                                       .names = names_of_node(certificates, "node", "demo", {}),
                                       .life = std::chrono::days(1)});
        !made) {
      return made;
    }
    const std::filesystem::path own = certificates / "node";
    tls_ = Tls{.authority = own / "ca.crt", .certificate = own / "tls.crt", .key = own / "tls.key"};
    return {};
  }
  [[nodiscard]] const std::optional<Tls>& tls() const { return tls_; }

  // Starts a kvd process and does not wait until it is ready.
  std::expected<void, std::string> spawn(const std::string& program, DemoNode& node,
                                         const std::string& join) {
    const auto data = directory_ / node.name;
    std::filesystem::create_directory(data);
    std::vector<std::string> args{
        program,       "--data",   data.string(), "--name", node.name,     "--cluster",
        "demo",        "--client", "127.0.0.1:0", "--peer", "127.0.0.1:0", "--resp",
        "127.0.0.1:0", "--http",   "off",         "--sync", "os",          "--allow-faults"};
    if (!join.empty()) {
      args.insert(args.end(), {"--join", join});
    }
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
      return std::unexpected(
          fmt::format("cannot start {}: {}", program, std::strerror(process.error())));
    }
    node.process = *process;
    processes_[count_] = *process;
    ++count_;
    return {};
  }

  // Waits for the `ready` line of a node.
  std::expected<void, std::string> await(DemoNode& node, std::chrono::milliseconds timeout) {
    const auto end = Clock::now() + timeout;
    while (Clock::now() < end) {
      std::ifstream in(output_file(node));
      std::string line;
      while (std::getline(in, line)) {
        if (line.starts_with("ready ") && !in.eof()) {
          node.client = field(line, "client");
          node.peer = field(line, "peer");
          node.resp = field(line, "resp");
          return {};
        }
      }
      if (waitpid(node.process, nullptr, WNOHANG) == node.process) {
        return std::unexpected(
            fmt::format("node {} exited at startup: {}", node.name, exit_message(node)));
      }
      std::this_thread::sleep_for(2ms);
    }
    return std::unexpected(
        fmt::format("node {} did not become ready: {}", node.name, exit_message(node)));
  }

  void clear() {
    const std::lock_guard lock(mutex_);
    clear_locked();
  }

  // Called by the signal thread. The program ends here even if the main thread is in the destructor
  // at the same time: the destructor waits for the lock.
  [[noreturn]] void clear_and_exit(std::string_view exit_message, int code) {
    const std::lock_guard lock(mutex_);
    clear_locked();
    (void)!write(STDERR_FILENO, exit_message.data(), exit_message.size());
    _exit(code);
  }

 private:
  void clear_locked() {
    if (std::exchange(cleared_, true)) {
      return;
    }
    for (const pid_t process : running()) {
      kill(process, SIGTERM);
    }
    const auto end = Clock::now() + 2s;
    for (const pid_t process : running()) {
      while (waitpid(process, nullptr, WNOHANG) == 0) {
        if (Clock::now() > end) {
          kill(process, SIGKILL);
          waitpid(process, nullptr, 0);
          break;
        }
        std::this_thread::sleep_for(2ms);
      }
    }
    std::error_code ignored;
    if (!directory_.empty()) {
      std::filesystem::remove_all(directory_, ignored);
    }
  }

  [[nodiscard]] std::span<const pid_t> running() const {
    return {processes_.data(), count_.load()};
  }
  [[nodiscard]] std::string output_file(const DemoNode& node) const {
    return directory_ / (node.name + ".out");
  }
  [[nodiscard]] std::string log_file(const DemoNode& node) const {
    return directory_ / (node.name + ".log");
  }
  [[nodiscard]] std::string exit_message(const DemoNode& node) const {
    std::ifstream in(log_file(node));
    std::string line;
    std::string last = "its log is empty";
    while (std::getline(in, line)) {
      last = line.empty() ? last : line;
    }
    return last;
  }

  std::filesystem::path directory_;
  std::optional<Tls> tls_;
  std::array<pid_t, 8> processes_{};  // also read by the signal thread
  std::atomic<std::size_t> count_ = 0;
  std::mutex mutex_;  // guards cleared_: only one thread cleans up
  bool cleared_ = false;
};

// After this call SIGINT, SIGTERM and SIGHUP first clear the nursery and then end the program.
void clear_on_signals(DemoCluster& nursery) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    sigaddset(&signals, signal);
  }
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::thread([signals, &nursery] {
    int signal = 0;
    sigwait(&signals, &signal);
    nursery.clear_and_exit("\nkvctl: stopped; nodes and data are removed\n", 128 + signal);
  }).detach();
}

// The steps of the demo on a running cluster.
class Tour {
 public:
  Tour(std::vector<DemoNode>& nodes, bool auto_run, const std::optional<Tls>& tls)
      : nodes_(nodes), auto_(auto_run), tls_(tls) {
    for (const DemoNode& node : nodes_) {
      clients_.push_back(std::make_unique<Client>(Options{.endpoints = {node.client},
                                                          .learn_endpoints = false,
                                                          .retry_for = 0s,
                                                          .name = "kvctl demo",
                                                          .tls = tls}));
    }
  }

  // False if a step failed; `error()` describes the failure.
  bool run() {
    return connect() && replicate() && add_rule() && cut_apart() && write_on_both_sides() &&
           lock_on_both_sides() && heal() && explain();
  }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  static constexpr std::size_t north = 0;
  static constexpr std::size_t east = 1;
  static constexpr std::size_t south = 2;

  static void say(std::string_view text) { print_line(text); }
  void title(std::string_view text) {
    say(fmt::format("\n{}", styled(Style::bold, fmt::format("{}. {}", ++step_, text))));
  }
  void pause() const {
    flush_output();
    if (auto_) {
      return;
    }
    print(styled(Style::dim, "   [Enter] "));
    flush_output();
    int character = 0;
    do {
      character = std::getchar();
    } while (character != '\n' && character != EOF);
  }
  void shell(std::size_t at, std::string_view command, std::string_view answer = {}) const {
    say(fmt::format("   {} {}{}", styled(Style::dim, fmt::format("{:>5} $", nodes_[at].name)),
                    fmt::format("kvctl {}", command),
                    answer.empty() ? "" : "   " + styled(Style::accent, escaped(answer))));
  }
  bool failed(std::string_view what, std::string_view why) {
    error_ = fmt::format("{}: {}", what, why);
    return false;
  }
  template <typename T>
  bool good(std::string_view what, const Result<T>& result) {
    return result.has_value() || failed(what, result.error().message);
  }

  std::expected<StatusView, std::string> status(std::size_t at) {
    const auto answer = clients_[at]->call<std::string>({.code = CommandCode::status, .number = 1});
    return answer ? parse_status(*answer)
                  : std::expected<StatusView, std::string>(std::unexpected(answer.error().message));
  }
  // Polls the status of the node at index `at` until `done(status)` is true, for up to ten seconds.
  template <typename Done>
  bool wait_until(std::size_t at, std::string_view what, Done done) {
    const auto end = Clock::now() + 10s;
    std::string last = "no answer";
    while (Clock::now() < end) {
      const auto view = status(at);
      if (view && done(*view)) {
        return true;
      }
      last = view ? "timed out" : view.error();
      std::this_thread::sleep_for(5ms);
    }
    return failed(what, last);
  }
  static bool whole(const StatusView& view) {
    return view.members.size() >= 3 && std::ranges::all_of(view.members, &MemberView::reachable);
  }
  bool wait_converged() {
    for (std::size_t at = 0; at < nodes_.size(); ++at) {
      if (!wait_until(at, "waiting for equal replicas",
                      [](const StatusView& view) { return whole(view) && view.converged; })) {
        return false;
      }
    }
    return true;
  }

  bool connect() {
    title("Three nodes found each other");
    for (std::size_t at = 0; at < nodes_.size(); ++at) {
      if (!wait_until(at, "waiting for the nodes to connect", whole)) {
        return false;
      }
    }
    for (const DemoNode& node : nodes_) {
      const bool redis = !node.resp.empty() && node.resp != "off";
      say(fmt::format(
          "   {:>5}  kvctl -n {}{}", node.name, node.client,
          redis ? "   redis-cli -p " + node.resp.substr(node.resp.rfind(':') + 1) : ""));
    }
    if (tls_) {
      say(
          fmt::format("   In another shell, kvctl needs KVCTL_TLS_CA={}\n"
                      "   KVCTL_TLS_CERT={} KVCTL_TLS_KEY={},\n"
                      "   and redis-cli --tls --cacert --cert --key with these files.",
                      tls_->authority, tls_->certificate, tls_->key));
    }
    pause();
    return true;
  }

  bool replicate() {
    title("A write at one node can be read at all others");
    if (!good("set", clients_[north]->string("greeting").set("hello")) ||
        !good("incr", clients_[north]->counter("visits").add(10)) ||
        !good("set-add", clients_[north]->set("fruit").add({"apple", "pear"}))) {
      return false;
    }
    shell(north, "set greeting hello");
    shell(north, "incr visits 10");
    shell(north, "set-add fruit apple pear");
    // The token makes south wait until it has what north acknowledged.
    if (!good("session", clients_[south]->join_token(clients_[north]->token()))) {
      return false;
    }
    const auto begin = Clock::now();
    const auto greeting = clients_[south]->string("greeting").get();
    const auto visits = clients_[south]->counter("visits").get();
    if (!good("get", greeting) || !good("get", visits)) {
      return false;
    }
    const auto took = std::chrono::duration<double, std::milli>(Clock::now() - begin).count();
    shell(south, "get greeting", greeting->value_or("(nothing)"));
    shell(south, "get visits", std::to_string(visits->value_or(0)));
    say(fmt::format("   {:.1f} ms for both reads, made with the session of the writer", took));
    pause();
    return true;
  }

  bool add_rule() {
    title("Keys that begin with lock: become strong");
    const auto strong = [&](std::vector<std::string> args) {
      return good("strong", clients_[north]->execute(
                                {{.code = CommandCode::strong, .args = std::move(args)}}));
    };
    const auto is_in_force = [](const StatusView& view) {
      return view.strong && !view.strong->rules.empty() && view.strong->rules.front().is_in_force;
    };
    if (!strong({"voters", "north", "east", "south"}) || !strong({"add", "", "lock:"}) ||
        !wait_until(north, "waiting for the rule", is_in_force)) {
      return false;
    }
    shell(north, "strong add --prefix lock: --voters north,east,south");
    say("   A majority decides about these keys. All others remain CRDTs.");
    pause();
    return true;
  }

  bool lock_on_both_sides() {
    title("Both sides want a lock");
    const auto has_leader = [](const StatusView& view) {
      return view.strong && !view.strong->leader.empty();
    };
    const auto has_own_leader = [&](const StatusView& view) {
      return has_leader(view) && view.strong->leader != "south";
    };
    if (!wait_until(north, "waiting for an election", has_own_leader) ||
        !wait_until(south, "waiting for an election", std::not_fn(has_leader))) {
      return false;
    }
    for (const std::size_t at : {north, east, south}) {
      const std::string& name = nodes_[at].name;
      const auto answer = clients_[at]->call<std::string>(
          {.code = CommandCode::redis, .args = {"SET", "lock:report", name, "NX"}},
          {.deadline = 10s});
      const bool lacks_quorum = !answer && answer.error().reason == ErrorReason::no_quorum;
      if (!lacks_quorum && !good("set", answer)) {
        return false;
      }
      shell(at, fmt::format("redis SET lock:report {} NX", name),
            lacks_quorum               ? "CLUSTERDOWN"
            : answer->starts_with('+') ? "OK"
                                       : "(nil)");
      flush_output();
    }
    say("   The counter took the writes of both sides. The lock has one holder.");
    pause();
    return true;
  }

  bool cut_apart() {
    title("south is partitioned");
    if (!good("partition", clients_[south]->execute({{.code = CommandCode::partition}}))) {
      return false;
    }
    shell(south, "partition");
    say("   Each side continues to read and write its CRDTs.");
    pause();
    return true;
  }

  bool write_on_both_sides() {
    title("Both sides write");
    auto& up = *clients_[north];
    auto& down = *clients_[south];
    if (!good("set", up.string("greeting").set("hello from north")) ||
        !good("incr", up.counter("visits").add(3)) ||
        !good("set-rem", up.set("fruit").remove({"apple"})) ||
        !good("mv", up.mv_register("draft").set("north's version"))) {
      return false;
    }
    std::this_thread::sleep_for(5ms);  // gives the write of south the later timestamp
    if (!good("set", down.string("greeting").set("hello from south")) ||
        !good("incr", down.counter("visits").add(4)) ||
        !good("set-add", down.set("fruit").add({"apple", "fig"})) ||
        !good("mv", down.mv_register("draft").set("south's version"))) {
      return false;
    }
    shell(north, "set greeting 'hello from north'");
    shell(north, "incr visits 3");
    shell(north, "set-rem fruit apple");
    shell(north, "mv draft \"north's version\"");
    shell(south, "set greeting 'hello from south'");
    shell(south, "incr visits 4");
    shell(south, "set-add fruit apple fig");
    shell(south, "mv draft \"south's version\"");
    return show("Now they differ:", {north, south}) && (pause(), true);
  }

  bool heal() {
    title("The link heals");
    const auto begin = Clock::now();
    if (!good("heal", clients_[south]->execute({{.code = CommandCode::heal}}))) {
      return false;
    }
    shell(south, "heal");
    if (!wait_converged()) {
      return false;
    }
    shell(south, "wait converged",
          fmt::format("after {:.0f} ms",
                      std::chrono::duration<double, std::milli>(Clock::now() - begin).count()));
    if (!show("All three agree; no write that could be kept was lost:", {north, east, south})) {
      return false;
    }
    say("   10 + 3 + 4 visits. The add of apple that north had not seen won over its remove.");
    pause();
    return true;
  }

  bool explain() {
    title("Why is the greeting what it is?");
    const auto answer =
        clients_[east]->call<std::string>({.code = CommandCode::why, .key = "greeting"});
    if (!good("why", answer)) {
      return false;
    }
    shell(east, "why greeting");
    for (const std::string& sentence : json_sentences(*answer)) {
      say(fmt::format("         {}", escaped(sentence)));
    }
    const auto view = status(east);
    if (view && !view->digest.empty()) {
      say(fmt::format("   Digest of every node: {}", view->digest));
    }
    if (!auto_) {
      say("\nThe nodes run until you press Enter; try the commands above in another terminal.");
      pause();
    }
    say("");
    return true;
  }

  bool show(std::string_view headline, std::initializer_list<std::size_t> at) {
    say(fmt::format("   {}", headline));
    for (const std::size_t node : at) {
      auto& client = *clients_[node];
      const auto greeting = client.string("greeting").get();
      const auto visits = client.counter("visits").get();
      const auto fruit = client.set("fruit").members();
      const auto draft = client.mv_register("draft").values();
      if (!good("get", greeting) || !good("get", visits) || !good("set-members", fruit) ||
          !good("mv", draft)) {
        return false;
      }
      say(fmt::format("   {:>5}  greeting={}  visits={}  fruit={}  draft={}", nodes_[node].name,
                      styled(Style::accent, greeting->value_or("-")),
                      styled(Style::accent, std::to_string(visits->value_or(0))),
                      styled(Style::accent, fmt::format("{}", fmt::join(*fruit, ","))),
                      styled(Style::accent, fmt::format("{}", fmt::join(*draft, " | ")))));
    }
    return true;
  }

  std::vector<DemoNode>& nodes_;
  bool auto_;
  std::optional<Tls> tls_;
  int step_ = 0;
  std::string error_;
  std::vector<std::unique_ptr<Client>> clients_;
};

}  // namespace

int run_demo(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto sorry = [&](std::string what, std::string advice) {
    return fail(globals, {.exit = exit_failed,
                          .code = "demo",
                          .what = "demo: " + std::move(what),
                          .where = {},
                          .cause = {},
                          .advice = std::move(advice)});
  };
  const std::string kvd = find_kvd(call);
  if (access(kvd.c_str(), X_OK) != 0) {
    return sorry("there is no server program at " + kvd, "kvctl demo --kvd PATH/OF/kvd");
  }
  DemoCluster nursery;
  clear_on_signals(nursery);
  if (const auto opened = nursery.open(); !opened) {
    return sorry(opened.error(), "check that TMPDIR is writable");
  }
  if (call.has("--tls")) {
    if (const auto made = nursery.make_certificates(); !made) {
      return sorry(made.error(), "");
    }
  }
  std::vector<DemoNode> nodes(3);
  nodes[0].name = "north";
  nodes[1].name = "east";
  nodes[2].name = "south";
  for (std::size_t at = 0; at < nodes.size(); ++at) {
    auto started = nursery.spawn(kvd, nodes[at], at == 0 ? "" : nodes[0].peer);
    if (started && at == 0) {
      started = nursery.await(nodes[at], 10s);  // later nodes join through this one
    }
    if (!started) {
      return sorry(started.error(), "");
    }
  }
  for (std::size_t at = 1; at < nodes.size(); ++at) {
    if (const auto ready = nursery.await(nodes[at], 10s); !ready) {
      return sorry(ready.error(), "");
    }
  }
  const bool interactive = isatty(STDIN_FILENO) == 1 && stdout_is_terminal();
  Tour tour(nodes, call.has("--auto") || !interactive, nursery.tls());
  if (!tour.run()) {
    return sorry(tour.error(), "the nodes are removed; run it again, or report a bug");
  }
  nursery.clear();
  print_line("Nodes and data are removed. Next: `kvctl help`, or docs/guide/quickstart.md.");
  return exit_ok;
}

}  // namespace starling::cli
