#include "server/http/routes.h"

#include <algorithm>
#include <array>

#include "server/http/web_files.h"

namespace starling::http {

const Route* find_route(std::string_view path) {
  using Query = AdminQuery::Kind;
  static constexpr std::string_view status = "a user with the permission +crdt.status";
  static constexpr Route file{};
  static constexpr std::array<Route, 13> routes{{
      {"/livez"},
      {"/readyz"},
      {"/user", &PageUser::is_admitted, "a login"},
      {"/health", &PageUser::status, status},
      {"/metrics", &PageUser::status, status},
      {"/faults", &PageUser::status, status},
      {"/history", &PageUser::status, status},
      {"/digests", &PageUser::status, status, Query::digests},
      {"/conflicts", &PageUser::conflicts,
       "a user with the permissions +crdt.status, +crdt.conflicts and allkeys", Query::conflicts},
      {"/why", &PageUser::why, "a user with the permission +crdt.why", Query::why},
      {"/value", &PageUser::is_admitted, "a login", Query::value},
      {"/keys", &PageUser::keys, "a user with the permission +scan", Query::keys},
      {"/slowlog", &PageUser::slow_log, "a user with the permission +slowlog|get", Query::slow_log},
  }};
  const auto* const found = std::ranges::find(routes, path, &Route::path);
  return found != routes.end() ? found : find_web_file(path) != nullptr ? &file : nullptr;
}

}  // namespace starling::http
