#include "server/http/request.h"

#include <arpa/inet.h>
#include <array>

#include <strings.h>

#include "server/http/admin_query.h"

namespace starling::http {
namespace {

struct LengthHeaders {
  unsigned content_length = 0;
  unsigned transfer_encoding = 0;
};

MHD_Result count_length(void* lengths, MHD_ValueKind, const char* name, const char*) {
  auto& found = *static_cast<LengthHeaders*>(lengths);
  if (strcasecmp(name, MHD_HTTP_HEADER_CONTENT_LENGTH) == 0) {
    ++found.content_length;
  } else if (strcasecmp(name, MHD_HTTP_HEADER_TRANSFER_ENCODING) == 0) {
    ++found.transfer_encoding;
  }
  return MHD_YES;
}

std::string_view header(MHD_Connection* connection, const char* name) {
  const char* text = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
  return text == nullptr ? std::string_view() : text;
}

}  // namespace

std::string remote_of(MHD_Connection* connection) {
  const auto* info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
  if (info == nullptr || info->client_addr == nullptr) {
    return "unknown";
  }
  std::array<char, INET6_ADDRSTRLEN> text{};
  const sockaddr* address = info->client_addr;
  const void* bytes =
      address->sa_family == AF_INET6
          ? static_cast<const void*>(&reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr)
          : static_cast<const void*>(&reinterpret_cast<const sockaddr_in*>(address)->sin_addr);
  const char* printed = inet_ntop(address->sa_family, bytes, text.data(), text.size());
  return printed == nullptr ? "unknown" : printed;
}

bool Request::is_get_or_head() const {
  return method == MHD_HTTP_METHOD_GET || method == MHD_HTTP_METHOD_HEAD;
}

std::string Request::argument(const char* name) const {
  const char* text = MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, name);
  return text == nullptr ? std::string() : unescape(text);
}

bool Request::has_ambiguous_length() const {
  LengthHeaders found;
  MHD_get_connection_values(connection, MHD_HEADER_KIND, &count_length, &found);
  return found.content_length + found.transfer_encoding > 1;
}

bool Request::may_come_from_elsewhere() const {
  const std::string_view host = header(connection, MHD_HTTP_HEADER_HOST);
  const std::string_view name = host.substr(0, host.rfind(':'));
  const bool is_address =
      host.starts_with('[') || name.find_first_not_of("0123456789.") == std::string_view::npos;
  const auto* tls = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
  return !is_address && name != "localhost" && (tls == nullptr || tls->tls_session == nullptr);
}

// Browsers send Sec-Fetch-Site only with TLS and to the loopback. Elsewhere our page proves its
// origin by a header that other origins cannot add without a CORS preflight, which is refused.
bool Request::may_be_cross_site() const {
  if (const std::string_view site = header(connection, "Sec-Fetch-Site"); !site.empty()) {
    const bool is_prefetch =
        !header(connection, "Sec-Purpose").empty();  // any page may ask for one
    return site != "same-origin" && (site != "none" || is_prefetch);
  }
  const std::string_view agent = header(connection, MHD_HTTP_HEADER_USER_AGENT);
  const bool is_browser = !header(connection, "Origin").empty() ||
                          (agent.starts_with("Mozilla/") && !agent.contains("PowerShell/"));
  return is_browser && header(connection, "X-Requested-With").empty();
}

}  // namespace starling::http
