// The pages that show data to a user, within the permissions of its ACL rules
// (docs/reference/security.md).
#pragma once

#include <string>
#include <string_view>

#include "server/http/admin_query.h"
#include "server/http/page_access.h"
#include "server/resp/server.h"

namespace starling {

[[nodiscard]] http::PageUser page_user(const resp::User& user);
[[nodiscard]] bool may_read_key(const resp::User& user, std::string_view key);
[[nodiscard]] bool may_explain(const resp::User& user, std::string_view key);

// Runs on: main thread. Continues a scan for a few milliseconds, and leaves out the keys that the
// user may not read.
[[nodiscard]] http::CoreAnswer find_keys(resp::Backend& backend, const resp::User& user,
                                         const http::AdminQuery& query);
[[nodiscard]] std::string slow_log_json(const resp::SlowLog& log);

}  // namespace starling
