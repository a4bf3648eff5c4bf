// The paths of the HTTP listener, and the permission that each of them needs.
#pragma once

#include <optional>
#include <string_view>

#include "server/http/admin_query.h"
#include "server/http/page_access.h"

namespace starling::http {

struct Route {
  std::string_view path;
  PagePermission permission = nullptr;      // null: everybody may read it, without a certificate
  std::string_view needs{};                 // that permission, for people
  std::optional<AdminQuery::Kind> query{};  // empty: the core has no part in it
};

// Null if there is no such path.
[[nodiscard]] const Route* find_route(std::string_view path);

}  // namespace starling::http
