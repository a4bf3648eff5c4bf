#include "server/http/page_server.h"

#include <charconv>
#include <utility>

#include "common/text/glob.h"
#include "common/text/json_writer.h"
#include "common/text/utf8.h"
#include "server/http/web_files.h"

namespace starling::http {
namespace {

constexpr std::size_t max_queries = 16;  // to the core at a time
constexpr std::chrono::seconds core_timeout{35};
constexpr std::uint8_t last_database = 254;

// An argument of the URL; 0 if it is missing, and nullopt if it is no such number.
template <typename Number>
std::optional<Number> number_argument(const Request& request, const char* name) {
  const std::string text = request.argument(name);
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_good = error == std::errc() && end == text.data() + text.size();
  return text.empty() || is_good ? std::optional(number) : std::nullopt;
}

// Empty if the arguments of a page with data are valid.
std::string argument_problem(const Request& request) {
  if (const auto db = number_argument<std::uint8_t>(request, "db"); !db || *db > last_database) {
    return "db is a number from 0 to 254";
  }
  if (!number_argument<std::uint64_t>(request, "cursor")) {
    return "cursor is the number that the previous answer had";
  }
  if (request.argument("match").size() > max_pattern_bytes) {
    return "match has at most " + std::to_string(max_pattern_bytes) + " bytes";
  }
  return {};
}

Page user_page(const PageUser& user) {
  JsonWriter json;
  json.begin_object();
  json.key("name").value(is_utf8(user.name) ? user.name : "?");
  json.key("status").value(user.status);
  json.key("conflicts").value(user.conflicts);
  json.key("why").value(user.why);
  json.key("keys").value(user.keys);
  json.key("slowlog").value(user.slow_log);
  json.end_object();
  return {.content_type = "application/json", .body = json.take() + "\n"};
}

Page page_of(const CoreAnswer* answer) {
  if (answer == nullptr) {
    return {.status = MHD_HTTP_SERVICE_UNAVAILABLE,
            .body = "the node is starting or busy with such queries: try again\n"};
  }
  if (!*answer) {
    const auto& [text, is_forbidden] = answer->error();
    return {.status = is_forbidden ? unsigned{MHD_HTTP_FORBIDDEN} : MHD_HTTP_SERVICE_UNAVAILABLE,
            .body = text + "\n"};
  }
  return {.content_type = "application/json", .body = **answer + "\n"};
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
  // The page loads nothing from elsewhere, and no other page may frame it.
  if (request.path == "/") {
    MHD_add_response_header(response, "Content-Security-Policy",
                            "default-src 'none'; connect-src 'self'; img-src data:; "
                            "script-src 'self'; style-src 'self'; "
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
  const Route* const route = find_route(request.path);
  if (route != nullptr && route->query &&
      request.may_be_cross_site()) {  // before a login is checked
    parts_.rejections.note(Port::http, Rejection::login, remote_of(request.connection),
                           "a request from another web page");
    return send_page(request, {.status = MHD_HTTP_FORBIDDEN,
                               .body = "a browser gets this only through the web page of this "
                                       "node; use that page, or curl\n"});
  }
  const std::optional<PageUser> user =
      route == nullptr || route->permission == nullptr
          ? PageUser()
          : access_.user_for(request.connection, remote_of(request.connection) + ":0",
                             route->permission);
  if (!user) {
    return MHD_YES;
  }
  if (auto refused = refusal(request, route, *user)) {
    return send_page(request, std::move(*refused));
  }
  if (!route->query) {
    return send_page(request, page(request, *user));
  }
  const CoreAnswer* const answer = queries_.find(request.connection);
  if (answer == nullptr && ask_core(request, *route->query, *user)) {
    return MHD_YES;
  }
  return send_page(request, page_of(answer));
}

std::optional<Page> PageServer::refusal(const Request& request, const Route* route,
                                        const PageUser& user) {
  const auto refuse = [&](Rejection reason, std::string_view detail, Page page) {
    parts_.rejections.note(Port::http, reason, remote_of(request.connection), detail);
    return page;
  };
  if (request.has_ambiguous_length()) {
    return refuse(
        Rejection::bad_request, "more than one length",
        {.status = MHD_HTTP_BAD_REQUEST, .body = "the length of this request is ambiguous\n"});
  }
  if (route == nullptr) {
    return refuse(
        Rejection::unknown_path, {},
        {.status = MHD_HTTP_NOT_FOUND, .body = "try / /livez /readyz /health /metrics\n"});
  }
  if (!request.is_get_or_head()) {
    return refuse(Rejection::bad_method, {},
                  {.status = MHD_HTTP_METHOD_NOT_ALLOWED, .body = "only GET and HEAD\n"});
  }
  if (route->permission == nullptr) {
    return std::nullopt;
  }
  if (!is_certified(request.connection, parts_.tls)) {
    return refuse(
        Rejection::tls, "the other end has shown no valid certificate",
        {.status = MHD_HTTP_FORBIDDEN,
         .body = "this page needs the certificate of a client; /livez and /readyz do not\n"});
  }
  if (!(user.*route->permission)) {
    return refuse(Rejection::login, "no user with permission for this page",
                  {.status = MHD_HTTP_UNAUTHORIZED,
                   .body = "this page needs " + std::string(route->needs) +
                           " (HTTP Basic); /livez and /readyz do not\n"});
  }
  if (!route->query) {
    return std::nullopt;
  }
  if (const std::string problem = argument_problem(request); !problem.empty()) {
    return refuse(Rejection::bad_request, problem,
                  {.status = MHD_HTTP_BAD_REQUEST, .body = problem + "\n"});
  }
  if (!user.has_password && request.may_come_from_elsewhere()) {
    return refuse(Rejection::login, "data is asked for under a name, without a login",
                  {.status = MHD_HTTP_FORBIDDEN,
                   .body = "this page reads data: use the IP address of the node instead of its "
                           "name, or log in with a password\n"});
  }
  return std::nullopt;
}

bool PageServer::ask_core(const Request& request, AdminQuery::Kind kind, const PageUser& user) {
  const AskCore ask = [&] {
    const std::lock_guard lock(mutex_);
    return core_;
  }();
  if (!ask || queries_.suspended() >= max_queries) {
    return false;
  }
  AdminQuery query{.kind = kind,
                   .user = user.name,
                   .db = number_argument<std::uint8_t>(request, "db").value_or(0),
                   .key = request.argument("key"),
                   .pattern = request.argument("match"),
                   .cursor = number_argument<std::uint64_t>(request, "cursor").value_or(0)};
  parts_.deadlines.set(request.connection, core_timeout);
  ask(std::move(query), queries_.suspend(request.connection));
  return true;
}

Page PageServer::page(const Request& request, const PageUser& user) {
  const std::string_view path = request.path;
  if (const WebFile* file = find_web_file(path)) {
    return {.content_type = file->content_type, .body = std::string(file->text)};
  }
  if (path == "/user") {
    return user_page(user);
  }
  if (path == "/history") {
    return history(parts_.board.get());
  }
  if (path == "/faults") {
    return faults(parts_.board.get());
  }
  if (path == "/livez") {
    return livez(parts_.board.get());
  }
  if (path == "/readyz") {
    const bool may_see_status =
        access_.anonymous().status && is_certified(request.connection, parts_.tls);
    const Detail detail = may_see_status ? Detail::full : Detail::brief;
    if (request.argument("for") == "strong") {
      return readyz_for_strong(parts_.board.get(), detail);
    }
    return request.argument("for") == "reads" ? readyz_for_reads(parts_.board.get(), detail)
                                              : readyz(parts_.board.get(), detail);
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
