#include "server/node/node.h"

#include <chrono>
#include <unistd.h>
#include <utility>
#include <vector>

#include <asio/steady_timer.hpp>

#include "common/tls/password.h"
#include "common/try.h"
#include "server/node/admin_client.h"
#include "server/node/config_reloader.h"
#include "server/node/disk_workers.h"
#include "server/node/idle_cleanup.h"
#include "server/node/listeners.h"
#include "server/node/load_sampler.h"
#include "server/node/meters.h"
#include "server/node/redis_backend.h"
#include "server/node/resources.h"
#include "server/node/service_file.h"
#include "server/node/shutdown.h"
#include "server/node/startup.h"
#include "server/replica/shards/shards.h"
#include "server/runtime/freed_memory.h"
#include "server/runtime/service_manager.h"
#include "server/security/access_tools.h"
#include "server/security/user_files.h"
#include "server/telemetry/fault_log.h"
#include "server/traces/node_traces.h"

namespace starling {

// Owns the parts, and passes them the effects of each tick and the end of each second.
class Node::Impl final : public Outputs {
 public:
  explicit Impl(NodeResources& node) : node_(node) {}
  ~Impl() override { stop_threads(); }

  void run(const Startup::Ready& ready);
  void stop(const char* why) { shutdown_.request(why); }

 private:
  void finish_reads() override { listeners_.redis().run_batch(); }
  void reply(replica::Reply reply) override {
    if (!admin_.take(reply)) {
      listeners_.native().reply(std::move(reply));
    }
  }
  void send(replica::Send send) override { listeners_.peers().send(send); }
  void dial(replica::Dial dial) override { listeners_.dial(dial); }
  void close(replica::Close close) override { listeners_.peers().close(close); }
  void fetch(replica::RowFetch fetch) override {
    backend_.fetch(std::move(fetch.rows), [this, id = fetch.id, writes = fetch.writes] {
      const bool is_paused =
          listeners_.redis().server().pause().holds(writes, loop_.now().monotonic_us);
      driver_.step(
          replica::RowsFetched{id, is_paused ? std::optional(net::pause_error()) : std::nullopt});
    });
  }
  void trace(std::vector<replica::TracedStep> steps) override {
    if (traces_) {
      traces_->tracer().add(std::move(steps));
    }
  }
  void flush() override;

  void after_second();
  void note_faults(const replica::View& view);
  void publish_status();
  void stop_threads();
  [[noreturn]] void fatal(std::string_view doing, const StoreError& error);

  // Each part may use those above it.
  NodeResources& node_;
  const Config& config_ = node_.config;
  net::AsioLoop& loop_ = node_.events.loop;
  DiskWorkers workers_{*node_.store, loop_};
  AccessTools access_tools_{loop_, node_.log, node_.rejections, config_.acl_file};
  std::unique_ptr<traces::NodeTraces> traces_ =
      config_.traces ? std::make_unique<traces::NodeTraces>(config_, random_number(), node_.log)
                     : nullptr;
  Driver driver_{Driver::Parts{.store = *node_.store,
                               .replica = *node_.core,
                               .loop = loop_,
                               .outputs = *this,
                               .background = workers_.executors(),
                               .log = node_.log,
                               .counters = node_.counters,
                               .fatal = std::bind_front(&Impl::fatal, this),
                               .sync = config_.sync}};
  LoadSampler load_;
  UserFiles user_files_{node_.log, config_.acl_file, config_.default_password_file};
  RedisBackend backend_{node_,
                        {driver_, workers_.fetcher, load_, user_files_,
                         std::bind_front(&Impl::stop, this, "SHUTDOWN")}};
  Listeners listeners_{node_, driver_, backend_, access_tools_,
                       traces_ ? &traces_->tracer() : nullptr};
  ConfigReloader reloader_{node_, driver_, listeners_};
  Startup startup_{node_, listeners_};
  Shutdown shutdown_{node_.events.context, listeners_, node_.log};
  AdminClient admin_{node_.http.get(), loop_, listeners_, listeners_.redis().server()};
  Meters meters_{node_, listeners_.redis().server()};
  ServiceFile service_file_{config_.data / "services", listeners_.redis().server(),
                            workers_.checkpoints, node_.log};
  FaultLog faults_;
  FreedMemory freed_memory_{loop_, workers_.of_state()};
  IdleCleanup idle_cleanup_{*node_.store, workers_.checkpoints, node_.log};
  asio::steady_timer second_timer_{node_.events.context};
};

void Node::Impl::run(const Startup::Ready& ready) {
  loop_.on_wake([this] { driver_.wake(); });
  shutdown_.watch_signals();
  reloader_.watch_signal();
  after_second();
  node_.status_board.serve([this] { loop_.post([this] { publish_status(); }); });
  ask_for_short_slices();  // not earlier, or the background threads would inherit them
  startup_.begin(ready);
  node_.events.context.run();
  node_.status_board.serve({});
  stop_threads();
  node_.log.info("stopped");
}

void Node::Impl::flush() {
  if (traces_) {  // first: clients that are resumed below belong to the next tick
    traces_->end_tick(loop_.now().monotonic_us);
  }
  backend_.end_tick();
  listeners_.flush();
  admin_.end_tick();
  startup_.resume();
}

void Node::Impl::after_second() {
  tell_service_manager("WATCHDOG=1");
  listeners_.after_second();
  reloader_.after_second();
  if (startup_.has_stored_users()) {
    user_files_.check(listeners_.redis().server().users());
  }
  load_.sample(node_.counters);
  const std::uint64_t resident_bytes = process_usage().resident_bytes;
  const DiskUsage disk = disk_usage(config_.data / "LOCK");  // none in an emptied directory
  node_.core->set_resources(
      {.cpu_permille = static_cast<std::uint64_t>(load_.rates().cpu_cores * 1000),
       .resident_bytes = resident_bytes,
       .disk_free_bytes = disk.free_bytes,
       .disk_total_bytes = disk.total_bytes});
  const replica::View view = node_.view();
  note_faults(view);
  meters_.after_second(view, load_.rates());
  const double headroom =
      static_cast<double>(config_.memory_bound()) - static_cast<double>(resident_bytes);
  freed_memory_.after_second(load_.rates().cpu_cores, load_.rates().traffic_bytes, headroom);
  idle_cleanup_.after_second();
  service_file_.after_second();
  second_timer_.expires_after(std::chrono::seconds(1));
  second_timer_.async_wait([this](std::error_code error) {
    if (!error) {
      after_second();
    }
  });
}

// Logs the faults that only the view shows. The parts that find the others log them themselves.
void Node::Impl::note_faults(const replica::View& view) {
  const auto changes =
      faults_.note(view.problems(), static_cast<std::int64_t>(loop_.now().unix_ms));
  for (const replica::Problem& problem : changes.begun) {
    using enum replica::Problem::Code;
    if (problem.code == clock_skew || problem.code == removal_due ||
        problem.code == directory_missing) {
      node_.log.warning(problem.text);
    }
  }
  for (const replica::Problem& problem : changes.ended) {
    if (problem.code == replica::Problem::Code::clock_skew) {
      node_.log.info("a wrong clock was corrected, or its member has left",
                     {{"fault", problem.text}});
    }
  }
}

void Node::Impl::publish_status() {
  auto status = std::make_shared<NodeStatus>();
  status->name = config_.name;
  status->cluster = config_.cluster;
  status->stopping = shutdown_.has_begun();
  status->view = node_.view();
  status->routes = node_.core->shards().routes();
  status->reports = node_.core->shards().guests().reports();
  status->measured = meters_.read(status->view);
  status->counters = node_.counters;
  status->counters.state_searches = node_.store->searches();
  status->counters.resp_clients_waiting = listeners_.redis().waiting();
  if (traces_) {
    status->counters.trace_spans_sent = traces_->exporter().sent();
    status->counters.trace_spans_dropped = traces_->exporter().dropped();
  }
  status->requests_per_second = load_.rates().requests;
  status->cpu_cores = load_.rates().cpu_cores;
  status->faults = faults_.faults();
  if (node_.tls) {
    status->certificates = node_.tls->expiries();
  }
  node_.status_board.publish(std::move(status));
}

// Syncs the log before it stops the other threads: a running checkpoint may take long, and the
// process may be killed meanwhile.
void Node::Impl::stop_threads() {
  node_.http.reset();
  workers_.log_sync.stop();
  driver_.final_sync();
  access_tools_.stop();
  for (Worker* worker : workers_.of_state()) {
    worker->stop();
  }
  service_file_.store_now();
  if (traces_) {
    traces_->stop();
  }
  Shutdown::finish();
}

void Node::Impl::fatal(std::string_view doing, const StoreError& error) {
  node_.log.error(
      "the process ends at once: nothing unacknowledged was served; after the cause is gone, "
      "start it again",
      {{"doing", std::string(doing)}, {"error", error.message}});
  ::_exit(exit_storage);
}

Node::Node(std::unique_ptr<NodeResources> resources)
    : resources_(std::move(resources)), impl_(std::make_unique<Impl>(*resources_)) {}
Node::~Node() = default;

Expected<std::unique_ptr<Node>> Node::open(Config config, Log& log) {
  TRY(tls::check_algorithms());
  auto resources = std::make_unique<NodeResources>(std::move(config), log);
  TRY(resources->open());
  return std::unique_ptr<Node>(new Node(std::move(resources)));
}

void Node::run(const std::function<void(const std::string&)>& ready) { impl_->run(ready); }

void Node::stop() { impl_->stop("asked"); }

}  // namespace starling
