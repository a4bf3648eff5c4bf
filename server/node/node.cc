// A node opens its disk, its listeners and its core.
#include <algorithm>
#include <optional>
#include <unistd.h>
#include <utility>

#include "server/node/node_impl.h"
#include "server/runtime/command_thread.h"

namespace starling {

std::expected<void, std::string> Node::Impl::open() {
  open_files_limit = raise_open_files_limit();
  if (open_files_limit < fewest_open_files) {
    return std::unexpected("the limit of open files is " + std::to_string(open_files_limit) +
                           ", and a node needs at least " + std::to_string(fewest_open_files) +
                           "; raise it with `ulimit -n`, or LimitNOFILE of systemd");
  }
  const FileBudget files = share_files(open_files_limit, config.max_clients);
  if (files.clients < config.max_clients) {
    log.warning("fewer clients than --max-clients: the limit of open files is low",
                {{"clients", std::to_string(files.clients)}});
  }
  if (config.tls) {
    auto files = TlsFiles::open(*config.tls, config.cluster, !config.join.empty(), log, rejections);
    if (!files) {
      return std::unexpected("TLS: " + files.error());
    }
    tls_files.emplace(std::move(*files));
  }
  if (!config.default_password_file.empty()) {
    auto password = read_password_file(config.default_password_file);
    if (!password) {
      return std::unexpected(password.error());
    }
    default_password = std::move(*password);
  }
  for (const std::string& file : {config.default_password_file, config.acl_file}) {
    if (!file.empty() && is_open_to_others(file)) {
      log.warning("every user of this machine can read the passwords: close the file (chmod 0600)",
                  {{"file", file}});
    }
  }
  auto sockets = open_sockets(config);
  if (!sockets) {
    return std::unexpected(sockets.error());
  }
  if (sockets->resp) {
    resp_address = advertised_address(config, *sockets->resp, config.advertise_resp);
  }
  ready_line = "ready name=" + config.name + " client=" + address_of(sockets->client) +
               " peer=" + address_of(sockets->peer) + " resp=" + address_of(sockets->resp) +
               " http=" + address_of(sockets->http);
  if (sockets->http) {  // first, so that it can answer "starting" while the log is replayed
    auto opened = http::AdminServer::open(std::move(*sockets->http),
                                          {.data = config.data,
                                           .memory_limit_bytes = config.memory_bytes,
                                           .connections = files.http,
                                           .tls = http_tls()},
                                          board, rejections);
    if (!opened) {
      return std::unexpected("--http: " + opened.error());
    }
    http = std::move(*opened);
  }

  RocksDbOptions options = RocksDbOptions::for_memory(config.memory_bytes);
  options.accept_loss = config.accept_loss;
  options.state_file_bytes = config.state_file_bytes;
  auto opened = RocksDbStore::open(config.data, options);
  if (!opened) {
    return std::unexpected(opened.error().message);
  }
  store = std::move(*opened);
  if (const std::error_code error = close_to_others(config.data)) {
    log.warning("other users of this machine may read the data: close the directory (chmod 0700)",
                {{"directory", config.data.string()}, {"error", error.message()}});
  }
  fetcher.emplace([this] { return store->latest_rows(); }, loop);
  freed_memory.add(fetcher->threads());
  if (const auto& damage = store->accepted_damage()) {
    log.warning("opened with loss, as --accept-loss allows", {{"damage", *damage}});
  }
  auto recovered = replica::Replica::open(
      *store, replica_config(config, *sockets, options.block_cache_bytes), loop.now());
  if (!recovered) {
    return std::unexpected(recovered.error().message);
  }
  core = std::move(*recovered);
  node_id = core->view(loop.now()).node;
  build_doors(files);
  build_driver();
  build_acceptors(std::move(*sockets));
  use_certificates();
  return {};
}

void Node::Impl::build_doors(const FileBudget& files) {
  net::ClientListener::Limits clients;
  clients.clients = files.clients;
  clients.lingering = files.lingering;
  clients.unsent = config.output_limit_bytes;
  // The largest request must fit, or its sender would be disconnected without an error. The buffer
  // doubles as it grows, so it may take twice the size of the request.
  constexpr std::uint64_t least_held = 160u << 20;
  static_assert(2 * resp::RequestParser::Limits{}.request < least_held);
  clients.held = std::clamp<std::uint64_t>(config.memory_bytes / 4, least_held, 1u << 30);
  clients.hello_us = static_cast<std::uint64_t>(config.hello_timeout.count()) * 1000;
  client_door.emplace(*this, clients, counters, rejections);
  // The output of a peer must have room for the credit in use, the run of one tick with the largest
  // entry, an answer to a pull, and the largest published message.
  static_assert(replica::Config::largest_window + max_entry_size + (2u << 20) +
                    replica::Config::largest_pull_answer + largest_max_value_bytes + (2u << 20) <
                net::PeerListener::Limits{}.unsent);
  net::PeerListener::Limits peers;
  peers.connections = files.peers;
  peers.hello_us = clients.hello_us;
  peer_door.emplace(*this, peers, counters, rejections);
  build_resp_door(clients);
}

// Redis clients have the same limits as native ones.
void Node::Impl::build_resp_door(const net::ClientListener::Limits& clients) {
  resp::Options options;
  options.max_value_bytes = config.max_value_bytes;
  options.lua.memory = std::min(options.lua.memory, config.command_memory_bytes);
  options.max_clients = clients.clients;
  options.long_cells = config.long_cells;
  options.allow_debug = config.allow_faults;
  options.as_cluster = config.redis_cluster;
  options.member_address = resp_address;
  if (config.advertise_resp) {
    options.told_address = net::to_string(*config.advertise_resp);
  }
  options.pace.turn_us = config.turn_us;
  options.start_long = CommandThread::start;
  options.access_tools = &access_tools;
  options.max_reply_bytes = resp::Options::max_reply_of(clients.unsent);
  options.max_push_bytes = clients.held;
  if (config.traces) {
    tracing = std::make_unique<traces::NodeTraces>(config, randomness(), log);
    options.traces = &tracing->tracer();
    client_door->record_in(tracing->tracer());
  }
  net::RespListener::Limits resp_clients;
  resp_clients.clients = clients.clients;
  resp_clients.lingering = clients.lingering;
  resp_clients.unsent = clients.unsent;
  resp_clients.held = clients.held;
  resp_clients.login_us = clients.hello_us;
  resp_door.emplace(*this, options, resp_clients, counters, rejections);
  client_door->use_users(resp_door->server());
  resp::use_settings(resp_door->server(), config.redis);
  set_overload_mode();
  if (!default_password.empty() || !config.acl_file.empty()) {
    first_users.emplace(resp_door->server(), log, default_password, !config.acl_file.empty());
  }
  core->serve_redis(native_commands.emplace(resp_door->server()));
}

void Node::Impl::build_driver() {
  state_rewrite.emplace(*store, log, [this] {
    core->request_checkpoint();
    want_tick(0);
  });
  driver.emplace(Driver::Parts{
      .store = *store,
      .replica = *core,
      .loop = loop,
      .ports = *this,
      .background = {log_sync, checkpoints, urgent, readers, transfer, fetcher->threads()},
      .log = log,
      .counters = counters,
      .fatal = [this](std::string_view doing, const StoreError& error) { fatal(doing, error); },
      .sync = config.sync});
  loop.on_wake([this] { driver->wake(); });
}

void Node::Impl::build_acceptors(Sockets sockets) {
  for (std::uint64_t i = 0; i < config.io_threads; ++i) {
    io.push_back(std::make_unique<net::IoThread>(context, i, tls_limits(config)));
  }
  if (sockets.client) {
    client_acceptor.emplace(context, std::move(*sockets.client), socket_set, io,
                            [this](std::unique_ptr<net::Connection> connection) {
                              client_door->accept(std::move(connection));
                            });
  }
  if (sockets.resp) {
    resp_port = sockets.resp->address().port;
    resp_acceptor.emplace(context, std::move(*sockets.resp), socket_set, io,
                          [this](std::unique_ptr<net::Connection> connection) {
                            resp_door->accept(std::move(connection));
                          });
  }
  if (sockets.peer) {
    peer_acceptor.emplace(context, std::move(*sockets.peer), socket_set, no_io,
                          [this](std::unique_ptr<net::Connection> connection) {
                            peer_door->accept(std::move(connection));
                          });
  }
}

void Node::Impl::fatal(std::string_view doing, const StoreError& error) {
  log.error(
      "the process ends at once: nothing unacknowledged was served; after the cause is gone, "
      "start it again",
      {{"doing", std::string(doing)}, {"error", error.message}});
  ::_exit(exit_storage);
}

Node::Node(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Node::~Node() = default;

std::expected<std::unique_ptr<Node>, std::string> Node::open(Config config, Log& log) {
  auto impl = std::make_unique<Impl>(std::move(config), log);
  if (auto opened = impl->open(); !opened) {
    return std::unexpected(opened.error());
  }
  return std::unique_ptr<Node>(new Node(std::move(impl)));
}

void Node::run(const std::function<void(const std::string&)>& ready) { impl_->run(ready); }

void Node::stop() {
  asio::post(impl_->context, [impl = impl_.get()] { impl->begin_stop("asked"); });
}

}  // namespace starling
