#include "server/tls_files.h"

#include <system_error>
#include <utility>

#include "server/host.h"
#include "wire/codec.h"
#include "wire/tls/certificate.h"

namespace starling {
namespace {

constexpr std::string_view needs_tls =
    "this node takes only connections with TLS; the client needs the certificate of the authority "
    "(kvctl --tls-ca)";

std::string refusal_of_clients() {
  wire::Response response;
  response.results.emplace_back(wire::Error{wire::ErrorCode::refused, std::string(needs_tls)});
  return wire::encode(wire::ClientMessage(std::move(response)));
}

std::string refusal_of_redis_clients() {
  return "-ERR this node takes only connections with TLS; redis-cli needs --tls and --cacert\r\n";
}

std::string refusal_of_peers() {
  return wire::encode(wire::PeerMessage(wire::Goodbye{
      wire::Goodbye::Reason::wrong_protocol,
      "it takes only connections with TLS; start this node with --tls-cert, --tls-key and "
      "--tls-ca"}));
}

}  // namespace

TlsFiles::TlsFiles(TlsConfig config, std::string cluster, Log& log, Rejections& rejections)
    : config_(std::move(config)),
      cluster_(std::move(cluster)),
      log_(log),
      rejections_(rejections) {}

std::expected<TlsFiles, std::string> TlsFiles::open(const TlsConfig& config,
                                                    const std::string& cluster, Log& log,
                                                    Rejections& rejections) {
  TlsFiles files(config, cluster, log, rejections);
  if (auto loaded = files.load(); !loaded) {
    return std::unexpected(loaded.error());
  }
  if (is_open_to_others(config.key)) {
    log.warning("every user of this machine can read the key of this node: close it (chmod 0600)",
                {{"file", config.key}});
  }
  return files;
}

TlsFiles::Stamps TlsFiles::stamps() const {
  Stamps stamps;
  std::size_t at = 0;
  for (const std::string* path : {&config_.certificate, &config_.key, &config_.authority}) {
    std::error_code error;
    stamps[at].time = std::filesystem::last_write_time(*path, error);
    stamps[at].size = std::filesystem::file_size(*path, error);
    ++at;
  }
  return stamps;
}

std::expected<void, std::string> TlsFiles::load() {
  loaded_ = seen_ = stamps();
  auto pems = tls::read_pems(config_.certificate, config_.key, config_.authority);
  if (!pems) {
    return std::unexpected(pems.error());
  }
  const std::string files = config_.certificate + ", " + config_.key + ", " + config_.authority;
  const auto clients =
      tls::Context::make(*pems, {.certificate = config_.clients, .resumption = true});
  const auto peers = tls::Context::make(*pems, {.cluster = cluster_});
  const auto own = tls::read_certificates(pems->certificate);
  const auto authority = tls::read_certificates(pems->authority);
  if (!clients || !peers) {
    return std::unexpected(files + ": " + (!clients ? clients.error() : peers.error()));
  }
  if (!own || !authority) {
    return std::unexpected(!own ? config_.certificate + ": " + own.error()
                                : config_.authority + ": " + authority.error());
  }
  // Open links would go on, and the members would refuse this node at its next connection.
  const bool names_cluster = tls::names_cluster(own->front().names, cluster_);
  if (names_cluster_ && !names_cluster) {
    return std::unexpected(config_.certificate + " does not name the cluster \"" + cluster_ +
                           "\"; sign it with --cluster " + cluster_);
  }
  const bool is_signed = tls::is_signed_by(pems->certificate, pems->authority);
  if (is_signed_ && !is_signed) {
    return std::unexpected(
        "no authority in " + config_.authority + " has signed " + config_.certificate +
        "; add the new authority to that file first, or the intermediate one to the certificate");
  }
  names_cluster_ = names_cluster;
  is_signed_ = is_signed;
  const auto rules = [&](const tls::Context& context, Door door, std::string refusal) {
    return std::make_shared<const net::TlsRules>(context, door, config_.allow_plain,
                                                 std::move(refusal), rejections_);
  };
  doors_ = {.client = rules(*clients, Door::client, refusal_of_clients()),
            .resp = rules(*clients, Door::resp, refusal_of_redis_clients()),
            .peer = rules(*peers, Door::peer, refusal_of_peers()),
            .pems = std::move(*pems),
            .certificate_ends = own->front().ends,
            .authority_ends = authority->front().ends};
  return {};
}

// Loads the files once they have not changed for a second, because they are replaced one by one.
bool TlsFiles::look() {
  const Stamps now = stamps();
  const bool still = std::exchange(seen_, now) == now;
  return still && now != loaded_ && reload();
}

bool TlsFiles::reload() {
  if (auto loaded = load(); !loaded) {
    log_.warning("the new certificates are not used, the old ones stay: mend the files",
                 {{"error", loaded.error()}});
    problem_ = loaded.error();
    return false;
  }
  problem_.clear();
  log_.info("certificates loaded", {{"certificate", config_.certificate}});
  return true;
}

}  // namespace starling
