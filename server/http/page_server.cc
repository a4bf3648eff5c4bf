#include "server/http/page_server.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "server/http/overview_page.h"

namespace starling::http {
namespace {

constexpr std::size_t max_queries = 16;  // to the core at a time
constexpr std::chrono::seconds core_timeout{35};

struct PathRule {
  std::string_view path;
  PagePermission permission;
};
constexpr std::array<PathRule, 9> paths{{
    {"/", PagePermission::none},
    {"/livez", PagePermission::none},
    {"/readyz", PagePermission::none},
    {"/health", PagePermission::status},
    {"/metrics", PagePermission::status},
    {"/faults", PagePermission::status},
    {"/digests", PagePermission::status},
    {"/conflicts", PagePermission::data},
    {"/why", PagePermission::data},
}};

bool is_known(std::string_view path) {
  return std::ranges::find(paths, path, &PathRule::path) != paths.end();
}

PagePermission right_for(std::string_view path) {
  const auto found = std::ranges::find(paths, path, &PathRule::path);
  return found == paths.end() ? PagePermission::none : found->permission;
}

MHD_Result send_page(const Request& request, Page page) {
  MHD_Response* response =
      MHD_create_response_from_buffer(page.body.size(), page.body.data(), MHD_RESPMEM_MUST_COPY);
  if (response == nullptr) {
    return MHD_NO;
  }
  MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                          std::string(page.content_type).c_str());
  MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
  MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
  if (request.path ==
      "/") {  // the page loads nothing from elsewhere, and no other page may frame it
    MHD_add_response_header(response, "Content-Security-Policy",
                            "default-src 'none'; connect-src 'self'; img-src data:; "
                            "script-src 'unsafe-inline'; style-src 'unsafe-inline'; "
                            "base-uri 'none'; form-action 'self'; frame-ancestors 'none'");
  }
  if (page.status == MHD_HTTP_METHOD_NOT_ALLOWED) {
    MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
  }
  if (page.status == MHD_HTTP_UNAUTHORIZED) {
    MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                            "Basic realm=\"starling\", charset=\"UTF-8\"");
  }
  if (page.status == MHD_HTTP_BAD_REQUEST) {
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
  }
  const MHD_Result queued = MHD_queue_response(request.connection, page.status, response);
  MHD_destroy_response(response);
  return queued;
}

}  // namespace

void PageServer::serve(AskCore ask) {
  const std::lock_guard lock(mutex_);
  core_ = std::move(ask);
}

MHD_Result PageServer::answer(const Request& request) {
  const PagePermission permission = right_for(request.path);
  const auto access =
      permission == PagePermission::none
          ? PageAccess::Answer::yes
          : access_.look(request.connection, remote_of(request.connection) + ":0", permission);
  if (access == PageAccess::Answer::later) {
    return MHD_YES;
  }
  if (auto refused = refusal(request, access == PageAccess::Answer::yes)) {
    return send_page(request, std::move(*refused));
  }
  const auto query = query_of(request.path);
  if (query && queries_.find(request.connection) == nullptr && ask_core(request, *query)) {
    return MHD_YES;
  }
  return send_page(request, page(request));
}

namespace {

constexpr std::uint8_t last_database = 254;

// The argument `db` of a query about a key; 0 if it is missing.
std::optional<std::uint8_t> database_of(const Request& request) {
  const std::string text = request.argument("db");
  std::uint8_t db = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), db);
  const bool is_good =
      error == std::errc() && end == text.data() + text.size() && db <= last_database;
  return text.empty() || is_good ? std::optional(db) : std::nullopt;
}

}  // namespace

std::optional<Page> PageServer::refusal(const Request& request, bool has_right) {
  const auto refuse = [&](Rejection reason, std::string_view detail, Page page) {
    parts_.rejections.note(Port::http, reason, remote_of(request.connection), detail);
    return page;
  };
  const PagePermission permission = right_for(request.path);
  if (request.has_ambiguous_length()) {
    return refuse(
        Rejection::bad_request, "more than one length",
        {.status = MHD_HTTP_BAD_REQUEST, .body = "the length of this request is ambiguous\n"});
  }
  if (!is_known(request.path)) {
    return refuse(
        Rejection::unknown_path, {},
        {.status = MHD_HTTP_NOT_FOUND, .body = "try / /livez /readyz /health /metrics\n"});
  }
  if (!request.is_get_or_head()) {
    return refuse(Rejection::bad_method, {},
                  {.status = MHD_HTTP_METHOD_NOT_ALLOWED, .body = "only GET and HEAD\n"});
  }
  if (permission != PagePermission::none && !is_certified(request.connection, parts_.tls)) {
    return refuse(
        Rejection::tls, "the other end has shown no valid certificate",
        {.status = MHD_HTTP_FORBIDDEN,
         .body = "this page needs the certificate of a client; /livez and /readyz do not\n"});
  }
  if (!has_right) {
    return refuse(Rejection::login, "no user with permission for this page",
                  {.status = MHD_HTTP_UNAUTHORIZED,
                   .body = permission == PagePermission::data
                               ? "this page shows data and needs a user with the permissions "
                                 "+crdt.status, +crdt.conflicts and allkeys (HTTP Basic)\n"
                               : "this page needs a user with the permission +crdt.status (HTTP "
                                 "Basic); /livez and /readyz do not\n"});
  }
  if (permission == PagePermission::data && !database_of(request)) {
    return refuse(Rejection::bad_request, "no such database",
                  {.status = MHD_HTTP_BAD_REQUEST, .body = "db is a number from 0 to 254\n"});
  }
  if (permission == PagePermission::data && request.may_come_from_elsewhere()) {
    return refuse(Rejection::login, "data is asked for under a name, without a login",
                  {.status = MHD_HTTP_FORBIDDEN,
                   .body = "this page shows data: use the IP address of the node instead of its "
                           "name, or log in\n"});
  }
  return std::nullopt;
}

bool PageServer::ask_core(const Request& request, AdminQuery::Kind kind) {
  const AskCore ask = [&] {
    const std::lock_guard lock(mutex_);
    return core_;
  }();
  if (!ask || queries_.suspended() >= max_queries) {
    return false;
  }
  AdminQuery query{
      .kind = kind, .db = database_of(request).value_or(0), .key = request.argument("key")};
  parts_.deadlines.set(request.connection, core_timeout);
  ask(std::move(query), queries_.suspend(request.connection));
  return true;
}

Page PageServer::page(const Request& request) {
  const std::string_view path = request.path;
  if (path == "/") {
    return {.content_type = "text/html; charset=utf-8", .body = overview_page};
  }
  if (query_of(path)) {
    const CoreAnswer* answer = queries_.find(request.connection);
    if (answer == nullptr) {
      return {.status = MHD_HTTP_SERVICE_UNAVAILABLE,
              .body = "the node is starting or busy with such queries: try again\n"};
    }
    return *answer ? Page{.content_type = "application/json", .body = **answer + "\n"}
                   : Page{.status = MHD_HTTP_SERVICE_UNAVAILABLE, .body = answer->error() + "\n"};
  }
  if (path == "/faults") {
    return faults(parts_.board.get());
  }
  if (path == "/livez") {
    return livez(parts_.board.get());
  }
  if (path == "/readyz") {
    return request.argument("for") == "reads" ? readyz_for_reads(parts_.board.get())
                                              : readyz(parts_.board.get());
  }
  return path == "/health" ? health(facts()) : metrics(facts(), parts_.rejections);
}

Facts PageServer::facts() const {
  const auto uptime = std::chrono::steady_clock::now() - started_;
  return {.answer = parts_.board.get(),
          .process = process_usage(),
          .files = file_usage(),
          .disk = disk_usage(parts_.data),
          .memory_limit_bytes = parts_.memory_limit_bytes,
          .uptime_seconds = std::chrono::duration<double>(uptime).count(),
          .start_unix_seconds = start_unix_seconds_};
}

void PageServer::forget(MHD_Connection* connection) {
  access_.forget(connection);
  queries_.forget(connection);
}

void PageServer::resume() {
  access_.resume();
  queries_.resume();
}

void PageServer::resume_all() {
  access_.resume_all();
  queries_.resume_all();
}

}  // namespace starling::http
