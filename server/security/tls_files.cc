#include "server/security/tls_files.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "common/try.h"
#include "server/rest/reply_json.h"
#include "server/rest/response.h"
#include "server/runtime/host.h"
#include "wire/codec.h"

namespace starling {
namespace {

constexpr std::string_view needs_tls =
    "this node takes only connections with TLS; the client needs the certificate of the CA (kvctl "
    "--tls-ca)";

std::string refusal_of_clients() {
  wire::Response response;
  response.results.emplace_back(wire::Error{wire::ErrorCode::refused, std::string(needs_tls),
                                            wire::ErrorReason::tls_required});
  return wire::encode(wire::ClientMessage(std::move(response)));
}

std::string refusal_of_redis_clients() {
  return "-ERR this node takes only connections with TLS; redis-cli needs --tls and --cacert\r\n";
}

std::string refusal_of_rest_clients() {
  const std::string body =
      rest::error_json("ERR this node takes only connections with TLS; use https://");
  return rest::to_text({.status = 400, .length = body.size()}) + body;
}

std::string refusal_of_peers() {
  return wire::encode(wire::PeerMessage(wire::Goodbye{
      wire::Goodbye::Reason::wrong_protocol,
      "it takes only connections with TLS; start this node with --tls-cert, --tls-key and "
      "--tls-ca"}));
}

std::chrono::sys_seconds renewal_time(const tls::Certificate& certificate) {
  return certificate.ends - (certificate.ends - certificate.begins) / 10;
}

std::string expiry_text(std::chrono::seconds left) {
  using namespace std::chrono_literals;
  if (left <= 0s) {
    return "has expired";
  }
  return "expires in " + (left >= 48h ? std::to_string(left / 24h) + " days"
                                      : "under " + std::to_string(left / 1h + 1) + " h");
}

}  // namespace

TlsFiles::TlsFiles(TlsConfig config, std::string cluster, bool joins, Log& log,
                   Rejections& rejections)
    : config_(std::move(config)),
      cluster_(std::move(cluster)),
      log_(log),
      rejections_(rejections),
      must_suit_members_(joins) {}

Expected<TlsFiles> TlsFiles::open(const TlsConfig& config, const std::string& cluster, bool joins,
                                  Log& log, Rejections& rejections) {
  TlsFiles files(config, cluster, joins, log, rejections);
  TRY(files.load());
  if (!files.member_problem_.empty() || !files.is_signed_) {
    log.warning("other nodes may refuse the certificate of this node",
                {{"reason", files.member_problem_.empty() ? "no CA in --tls-ca has signed it"
                                                          : files.member_problem_}});
  }
  if (is_open_to_others(config.key)) {
    log.warning(
        "every user of this machine can read the key of this node: restrict it (chmod 0600)",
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

// Open links would stay, so a wrong certificate would show only at the next connection.
Expected<void> TlsFiles::admit(const tls::Pems& pems, const tls::Context& peers) {
  const auto clients = tls::Context::make({.authority = pems.authority}, {});
  if (!clients) {
    return errors::prefixed(config_.authority + ": ", clients.error());
  }
  const auto sentence = [&](const std::string& problem) {
    return problem.empty() ? problem
                           : "the certificate in " + config_.certificate + " " + problem +
                                 "; `kvctl cert sign --cluster " + cluster_ + "` makes a valid one";
  };
  const auto [is_signed, problem] = clients->verify(pems.certificate, tls::Role::server);
  if (!problem.empty()) {
    return errors::invalid(sentence(problem));
  }
  std::string member_problem = sentence(peers.verify(pems.certificate, tls::Role::client).problem);
  if (must_suit_members_ && !member_problem.empty()) {
    return errors::invalid(member_problem);
  }
  if (is_signed_ && !is_signed) {
    return errors::invalid(
        "no CA in " + config_.authority + " has signed " + config_.certificate +
        "; add the new CA to that file first, or the intermediate one to the certificate");
  }
  is_signed_ = is_signed;
  must_suit_members_ = member_problem.empty();
  member_problem_ = std::move(member_problem);
  return {};
}

Expected<void> TlsFiles::load() {
  loaded_ = seen_ = stamps();
  auto pems = TRY(tls::read_pems(config_.certificate, config_.key, config_.authority));
  const std::string files = config_.certificate + ", " + config_.key + ", " + config_.authority;
  const auto own = tls::read_certificates(pems.certificate);
  pems.certificate = tls::complete_chain(pems.certificate, pems.authority);
  const auto clients =
      tls::Context::make(pems, {.certificate = config_.clients, .resumption = true});
  const auto peers = tls::Context::make(pems, {.cluster = cluster_});
  const auto authority = tls::read_certificates(pems.authority);
  if (!clients || !peers) {
    return errors::prefixed(files + ": ", !clients ? clients.error() : peers.error());
  }
  if (!own || !authority) {
    return errors::invalid(!own ? config_.certificate + ": " + own.error().message
                                : config_.authority + ": " + authority.error().message);
  }
  TRY(admit(pems, *peers));
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  watched_.clear();
  for (const auto& [path, certificates] :
       {std::pair{config_.certificate, *own}, std::pair{config_.authority, *authority}}) {
    for (const tls::Certificate& certificate : certificates) {
      if (watched_.empty() || certificate.ends > now) {  // no connection uses an expired CA
        watched_.push_back({path, certificate});
      }
    }
  }
  const auto rules = [&](const tls::Context& context, Port port, std::string refusal) {
    return std::make_shared<const net::TlsRules>(context, port, config_.allow_plain,
                                                 std::move(refusal), rejections_);
  };
  rules_ = {.client = rules(*clients, Port::client, refusal_of_clients()),
            .resp = rules(*clients, Port::resp, refusal_of_redis_clients()),
            .rest = rules(*clients, Port::rest, refusal_of_rest_clients()),
            .peer = rules(*peers, Port::peer, refusal_of_peers()),
            .pems = std::move(pems)};
  return {};
}

// Loads the files once they have not changed for a second, because they are replaced one by one.
bool TlsFiles::poll() {
  const Stamps now = stamps();
  const bool still = std::exchange(seen_, now) == now;
  constexpr unsigned looks_per_retry = 5;
  const bool retries = !refusal_.empty() && ++polls_ % looks_per_retry == 0;
  return still && (now != loaded_ || retries) && reload();
}

bool TlsFiles::reload() {
  if (auto loaded = load(); !loaded) {
    if (std::exchange(refusal_, loaded.error().message) != loaded.error().message) {
      log_.warning("the new certificates are not used, the old ones stay: fix the files",
                   {{"error", refusal_}});
    }
    return false;
  }
  refusal_.clear();
  log_.info("certificates loaded", {{"certificate", config_.certificate}});
  return true;
}

std::vector<NodeStatus::CertificateFile> TlsFiles::expiries() const {
  std::vector<NodeStatus::CertificateFile> files;
  for (const auto& [path, certificate] : watched_) {
    if (files.empty() || files.back().path != path) {
      files.push_back({path, certificate.ends, certificate.ends});
    }
    files.back().renewal = std::min(files.back().renewal, renewal_time(certificate));
    files.back().expiry = std::min(files.back().expiry, certificate.ends);
  }
  return files;
}

std::vector<std::string> TlsFiles::warnings(std::chrono::sys_seconds now, bool has_members) const {
  std::vector<std::string> texts;
  for (const auto& [path, certificate] : watched_) {
    if (now >= renewal_time(certificate)) {
      texts.push_back("the certificate in " + path + " " + expiry_text(certificate.ends - now) +
                      " (" + certificate.subject + "): replace the file, which needs no restart");
    }
  }
  if (has_members && !member_problem_.empty()) {
    texts.push_back(member_problem_);
  }
  if (!refusal_.empty()) {
    texts.push_back("a security file is not in force: " + refusal_);
  }
  return texts;
}

}  // namespace starling
