#include "server/node/resources.h"

#include "common/try.h"
#include "server/security/first_users.h"

namespace starling {

// The ports come before the data, so that HTTP answers "starting" while the log is replayed.
Expected<void> NodeResources::open() {
  for (const auto step : {&NodeResources::check_file_limit, &NodeResources::read_secrets,
                          &NodeResources::open_ports, &NodeResources::open_data}) {
    TRY((this->*step)());
  }
  return {};
}

Expected<void> NodeResources::check_file_limit() {
  if (open_files_limit < fewest_open_files) {
    return errors::conflict("the limit of open files is " + std::to_string(open_files_limit) +
                            ", and a node needs at least " + std::to_string(fewest_open_files) +
                            "; raise it with `ulimit -n`, or LimitNOFILE of systemd");
  }
  const FileBudget files = file_budget();
  if (files.clients < config.max_clients) {
    log.warning("fewer clients than --max-clients: the limit of open files is low",
                {{"clients", std::to_string(files.clients)}});
  }
  return {};
}

Expected<void> NodeResources::read_secrets() {
  if (config.tls) {
    auto files = TlsFiles::open(*config.tls, config.cluster, !config.join.empty(), log, rejections);
    if (!files) {
      return errors::prefixed("TLS: ", files.error());
    }
    tls.emplace(std::move(*files));
  }
  if (!config.default_password_file.empty()) {
    auto password = TRY(read_password_file(config.default_password_file));
    default_password = std::move(password);
  }
  for (const std::string& file : {config.default_password_file, config.acl_file}) {
    if (!file.empty() && is_open_to_others(file)) {
      log.warning(
          "every user of this machine can read the passwords: restrict the file (chmod 0600)",
          {{"file", file}});
    }
  }
  return {};
}

Expected<void> NodeResources::open_ports() {
  auto bound = TRY(open_sockets(config));
  sockets = std::move(bound);
  ready_line = "ready name=" + config.name + " client=" + address_of(sockets.client) +
               " peer=" + address_of(sockets.peer) + " resp=" + address_of(sockets.resp) +
               " http=" + address_of(sockets.http) +
               (sockets.rest ? " rest=" + address_of(sockets.rest) : "");
  if (sockets.http) {
    auto opened = http::AdminServer::open(std::move(*sockets.http),
                                          {.data = config.data,
                                           .memory_limit_bytes = config.memory_bytes,
                                           .connections = file_budget().http,
                                           .tls = http_tls()},
                                          status_board, rejections);
    if (!opened) {
      return errors::prefixed("--http: ", opened.error());
    }
    http = std::move(*opened);
  }
  return {};
}

Expected<void> NodeResources::open_data() {
  RocksDbOptions options = RocksDbOptions::for_memory(config.memory_bytes);
  options.accept_loss = config.accept_loss;
  options.state_file_bytes = config.state_file_bytes;
  auto opened = RocksDbStore::open(config.data, options);
  if (!opened) {
    return errors::system(opened.error().message);
  }
  store = std::move(*opened);
  if (const std::error_code error = close_to_others(config.data)) {
    log.warning(
        "other users of this machine may read the data: restrict the directory (chmod 0700)",
        {{"directory", config.data.string()}, {"error", error.message()}});
  }
  if (const auto& damage = store->accepted_damage()) {
    log.warning("opened with loss, as --accept-loss allows", {{"damage", *damage}});
  }
  auto recovered = replica::Replica::open(
      *store, replica_config(config, sockets, options.block_cache_bytes), events.loop.now());
  if (!recovered) {
    return errors::system(recovered.error().message);
  }
  core = std::move(*recovered);
  return {};
}

std::optional<http::HttpTls> NodeResources::http_tls() const {
  if (!tls) {
    return std::nullopt;
  }
  return http::HttpTls{.pems = tls->rules().pems,
                       .verifier = tls->rules().client->context,
                       .clients = config.tls->clients,
                       .allow_plain = config.tls->allow_plain};
}

}  // namespace starling
