// A request as libmicrohttpd has read it.
#pragma once

#include <string>
#include <string_view>

#include <microhttpd.h>

namespace starling::http {

// The IP address of the other end.
[[nodiscard]] std::string remote_of(MHD_Connection* connection);

// Valid during the call of the library that brought it.
struct Request {
  MHD_Connection* connection = nullptr;
  std::string_view path;
  std::string_view method;

  [[nodiscard]] bool is_get_or_head() const;
  // The decoded argument of the URL; empty if there is none.
  [[nodiscard]] std::string argument(const char* name) const;
  // True if a proxy may see another end of the request than we do (request smuggling).
  [[nodiscard]] bool has_ambiguous_length() const;
  // A web page from elsewhere can let its own name point to this machine, and its scripts could
  // then read the answer in the browser of somebody who may use this listener. Such a request names
  // that host, and has no TLS, because the browser would refuse our certificate for it.
  [[nodiscard]] bool may_come_from_elsewhere() const;
  // True if a browser may have sent it for a page of another origin, as for an <img> there. Such a
  // page cannot read the answer, but the browser adds its stored login and certificate.
  [[nodiscard]] bool may_be_cross_site() const;
};

}  // namespace starling::http
