#include "server/node/listeners.h"

#include <algorithm>
#include <memory>
#include <unistd.h>

#include "server/runtime/command_thread.h"

namespace starling {
namespace {

net::ClientListener::Limits native_limits(const NodeResources& node) {
  const Config& config = node.config;
  const FileBudget files = node.file_budget();
  net::ClientListener::Limits clients;
  clients.clients = files.clients;
  clients.lingering = files.lingering;
  clients.unsent = config.output_limit_bytes;
  // The largest request must fit, or its sender would be disconnected without an error. The buffer
  // doubles as it grows, so it may take twice the size of the request.
  constexpr std::uint64_t min_held = 160u << 20;
  static_assert(2 * resp::RequestParser::Limits{}.request < min_held);
  clients.held = std::clamp<std::uint64_t>(config.memory_bytes / 4, min_held, 1u << 30);
  clients.hello_us = static_cast<std::uint64_t>(config.hello_timeout.count()) * 1000;
  return clients;
}

net::RespListener::Limits redis_limits(const net::ClientListener::Limits& native) {
  return {.clients = native.clients,
          .unsent = native.unsent,
          .held = native.held,
          .login_us = native.hello_us,
          .lingering = native.lingering};
}

net::PeerListener::Limits peer_limits(const NodeResources& node) {
  // The output of a peer must have room for the credit in use, the run of one tick with the largest
  // entry, an answer to a pull, and the largest published message.
  static_assert(replica::Config::largest_window + max_entry_size + (2u << 20) +
                    replica::Config::largest_pull_answer + largest_max_value_bytes + (2u << 20) <
                net::PeerListener::Limits{}.unsent);
  return {.connections = node.file_budget().peers, .hello_us = native_limits(node).hello_us};
}

resp::Options redis_options(const NodeResources& node, resp::AccessTools& access_tools,
                            resp::RequestTraces* traces) {
  const Config& config = node.config;
  const net::ClientListener::Limits clients = native_limits(node);
  resp::Options options;
  options.max_value_bytes = config.max_value_bytes;
  options.lua.memory = std::min(options.lua.memory, config.command_memory_bytes);
  options.max_clients = clients.clients;
  options.long_cells = config.long_cells;
  options.allow_debug = config.allow_faults;
  options.as_cluster = config.redis_cluster;
  options.cluster_name = config.cluster;
  options.zone = config.zone;
  if (node.sockets.resp) {
    options.member_address = advertised_address(config, *node.sockets.resp, config.advertise_resp);
  }
  if (config.advertise_resp) {
    options.advertised_address = net::to_string(*config.advertise_resp);
  }
  options.pace.turn_us = config.turn_us;
  options.start_long = CommandThread::start;
  options.access_tools = &access_tools;
  options.max_reply_bytes = resp::Options::max_reply_of(clients.unsent);
  options.max_push_bytes = clients.held;
  options.traces = traces;
  return options;
}

}  // namespace

Listeners::Listeners(NodeResources& node, Driver& driver, resp::Backend& backend,
                     resp::AccessTools& access_tools, resp::RequestTraces* traces)
    : node_(node),
      driver_(driver),
      node_id_(node.view().node),
      native_(*this, native_limits(node), node.counters, node.rejections),
      peers_(*this, peer_limits(node), node.counters, node.rejections),
      rest_(redis_, node.config, node.rejections),
      redis_(backend, redis_options(node, access_tools, traces), redis_limits(native_limits(node)),
             node.counters, node.rejections) {
  native_.use_users(redis_.server());
  native_.tunnel_to(redis_);
  if (traces != nullptr) {
    native_.record_in(*traces);
  }
  node.core->serve_redis(native_commands_);
  const auto attach = [&](auto& listener, auto& acceptor, auto& socket,
                          const net::IoThreads& threads) {
    if (socket) {
      acceptor.emplace(node.events.context, std::move(*socket), node.events.sockets, threads,
                       [&listener](std::unique_ptr<net::Connection> connection) {
                         listener.accept(std::move(connection));
                       });
    }
  };
  attach(native_, native_acceptor_, node.sockets.client, node.events.io_threads);
  attach(redis_, redis_acceptor_, node.sockets.resp, node.events.io_threads);
  attach(redis_, unix_acceptor_, node.sockets.unix_socket, node.events.io_threads);
  attach(rest_, rest_acceptor_, node.sockets.rest, node.events.io_threads);
  attach(peers_, peer_acceptor_, node.sockets.peer, no_threads_);
  apply_config();
  apply_certificates();
}

void Listeners::accept_peers() {
  if (peer_acceptor_) {
    peer_acceptor_->start();
  }
}

void Listeners::accept_clients() {
  for (auto* acceptor : {&native_acceptor_, &redis_acceptor_, &unix_acceptor_, &rest_acceptor_}) {
    if (*acceptor) {
      (*acceptor)->start();
    }
  }
}

void Listeners::dial(const replica::Dial& dial) {
  net::DialTls tls{&node_.events.tls, node_.tls ? node_.tls->rules().peer : nullptr};
  node_.events.dialer.dial(
      dial.address, std::move(tls), [this, id = dial.dial](net::Dialed dialed) {
        if (dialed && !is_draining_) {
          peers_.dialed(id, std::move(*dialed));
        } else {
          ++node_.counters.peer_dials_failed;
          driver_.step(replica::DialFailed{id, dialed ? "" : dialed.error().message});
        }
      });
}

void Listeners::flush() {
  redis_.server().users().refresh();  // for both protocols
  // The clients that resume first may fill the next tick, so the protocols alternate.
  if (std::exchange(redis_goes_first_, !redis_goes_first_)) {
    redis_.flush();
    native_.flush();
  } else {
    native_.flush();
    redis_.flush();
  }
  peers_.flush();
  rest_.resume();
}

void Listeners::after_second() {
  native_.sweep();
  redis_.sweep();
  rest_.sweep();
  peers_.sweep();
}

void Listeners::apply_config() {
  const Config& config = node_.config;
  const std::size_t clients = node_.file_budget().clients;
  native_.change_limits(clients, config.output_limit_bytes);
  redis_.change_limits(clients, config.output_limit_bytes);
  resp::use_settings(redis_.server(), config.redis);
  native_.load_shedder().allow(config.refuse_overload);
  redis_.server().load_shedder().allow(config.refuse_overload);
}

void Listeners::apply_certificates() {
  if (!node_.tls) {
    return;
  }
  const auto apply = [&](std::optional<net::Acceptor>& acceptor, const auto& rules) {
    if (acceptor) {
      acceptor->set_tls(node_.events.tls, rules);
    }
  };
  apply(native_acceptor_, node_.tls->rules().client);
  apply(redis_acceptor_, node_.tls->rules().resp);
  apply(rest_acceptor_, node_.tls->rules().rest);
  apply(peer_acceptor_, node_.tls->rules().peer);
}

void Listeners::drain() {
  is_draining_ = true;
  native_acceptor_.reset();
  peer_acceptor_.reset();
  redis_acceptor_.reset();
  rest_acceptor_.reset();
  if (unix_acceptor_) {
    (void)::unlink(node_.config.unix_socket.c_str());
    unix_acceptor_.reset();
  }
  driver_.step(replica::StopRequested{});
  native_.drain();
  redis_.drain();
}

wire::ServerHello Listeners::server_hello() const {
  wire::ServerHello hello;
  hello.cluster = node_.config.cluster;
  hello.name = node_.config.name;
  hello.node = node_id_;
  hello.client_addresses = node_.core->client_addresses();
  return hello;
}

}  // namespace starling
