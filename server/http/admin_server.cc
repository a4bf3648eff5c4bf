#include "server/http/admin_server.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <poll.h>
#include <sys/eventfd.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include <netdb.h>

#include "common/try.h"
#include "server/http/daemons.h"
#include "server/http/deadlines.h"
#include "server/http/page_server.h"
#include "server/http/tls_detector.h"
#include "server/runtime/worker.h"

namespace starling::http {
namespace {

constexpr std::string_view needs_https =
    "HTTP/1.1 400 Bad Request\r\n"
    "Content-Type: text/plain\r\n"
    "Connection: close\r\n\r\n"
    "this port requires TLS: write https:// instead of http://\n";

std::string address_text(const TlsDetector::Arrival& arrival) {
  std::array<char, NI_MAXHOST> host{};
  return getnameinfo(reinterpret_cast<const sockaddr*>(&arrival.address), arrival.address_size,
                     host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) == 0
             ? host.data()
             : "unknown";
}

}  // namespace

// The HTTP thread and its loop.
struct AdminServer::Impl {
  Impl(Options given, StatusBoard& board, Rejections& the_rejections)
      : options(std::move(given)),
        rejections(the_rejections),
        deadlines(options.request_timeout, rejections),
        pages({.board = board,
               .rejections = rejections,
               .deadlines = deadlines,
               .tls = options.tls,
               .data = options.data,
               .memory_limit_bytes = options.memory_limit_bytes,
               .wake = [this] { wake(); }}),
        daemons({.request_timeout = options.request_timeout,
                 .connections = options.connections,
                 .context = this,
                 .on_request = &on_request,
                 .on_completed = &on_completed,
                 .on_connection = &on_connection}) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl();

  [[nodiscard]] Expected<void> start(net::ListenSocket socket);
  void run();
  void wake() const;
  void renew_certificates();
  void let_in();

  static MHD_Result on_request(void* self, MHD_Connection* connection, const char* url,
                               const char* method, const char* version, const char* upload,
                               std::size_t* upload_size, void** request);
  static void on_completed(void* self, MHD_Connection* connection, void** request,
                           MHD_RequestTerminationCode code);
  static void on_connection(void* self, MHD_Connection* connection, void** socket,
                            MHD_ConnectionNotificationCode code);

  Options options;
  Rejections& rejections;
  Deadlines deadlines;
  PageServer pages;
  Daemons daemons;
  std::optional<TlsDetector> detector;
  int wake_event = -1;  // ends the wait of the HTTP thread
  std::mutex mutex;     // guards the next member
  std::optional<HttpTls> new_tls;
  std::atomic<bool> stopping = false;
  std::thread thread;
};

AdminServer::Impl::~Impl() {
  if (thread.joinable()) {
    stopping = true;
    wake();
    thread.join();
  }
  pages.resume_all();
  daemons.stop();
  if (wake_event >= 0) {
    ::close(wake_event);
  }
}

void AdminServer::Impl::wake() const {
  const std::uint64_t one = 1;
  (void)!::write(wake_event, &one, sizeof one);
}

Expected<void> AdminServer::Impl::start(net::ListenSocket socket) {
  wake_event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (wake_event < 0) {
    return errors::system(std::string("cannot make an eventfd: ") + std::strerror(errno));
  }
  const bool plain = !options.tls || options.tls->allow_plain;
  if ((plain && !daemons.start({})) || (options.tls && !daemons.start(options.tls))) {
    return errors::system("the HTTP library could not be started");
  }
  detector.emplace(std::move(socket), options.request_timeout);
  thread = start_thread("http", [this] { run(); });
  return {};
}

// The loop of the library could not close a slow client (`Deadlines`).
void AdminServer::Impl::run() {
  std::vector<pollfd> events;
  while (!stopping) {
    events.assign(1, {wake_event, POLLIN, 0});
    daemons.add_events(events);
    detector->add_events(events, deadlines.size() + detector->size() < options.connections);
    const bool is_empty = deadlines.size() + detector->size() == 0;
    (void)::poll(events.data(), events.size(), daemons.wait_ms(is_empty ? -1 : 500));
    if (events.front().revents != 0) {
      std::uint64_t ignored = 0;
      (void)!::read(wake_event, &ignored, sizeof ignored);
      renew_certificates();
      pages.resume();
    }
    let_in();
    daemons.run();
    deadlines.close_slow();
  }
}

void AdminServer::Impl::renew_certificates() {
  std::optional<HttpTls> renewed = [&] {
    const std::lock_guard lock(mutex);
    return std::exchange(new_tls, std::nullopt);
  }();
  if (renewed) {
    options.tls = renewed;
    daemons.renew_certificates(std::move(*renewed));
  }
}

void AdminServer::Impl::let_in() {
  const std::size_t open = deadlines.size() + detector->size();
  for (const TlsDetector::Arrival& arrival :
       detector->look(options.connections - std::min<std::size_t>(open, options.connections))) {
    if (daemons.add(arrival)) {
      continue;
    }
    rejections.note(Port::http, Rejection::tls, address_text(arrival),
                    arrival.speaks_tls
                        ? "TLS handshake on a plaintext port"
                        : "the other end connects without TLS, and this port requires it");
    detector->turn_away(arrival.socket, arrival.speaks_tls ? "" : needs_https);
  }
}

void AdminServer::Impl::on_connection(void* self, MHD_Connection* connection, void**,
                                      MHD_ConnectionNotificationCode code) {
  auto& impl = *static_cast<Impl*>(self);
  if (code == MHD_CONNECTION_NOTIFY_STARTED) {
    impl.deadlines.add(connection);
  } else {
    impl.deadlines.remove(connection);
    impl.pages.forget(connection);
  }
}

void AdminServer::Impl::on_completed(void* self, MHD_Connection* connection, void**,
                                     MHD_RequestTerminationCode) {
  auto& impl = *static_cast<Impl*>(self);
  impl.pages.forget(connection);
  impl.deadlines.renew(connection);
}

// The library calls this at the end of the headers, and again for each part of the body. GET and
// HEAD are answered after the whole body was skipped, so that the connection can be reused. Other
// methods are answered at once, and the library then closes the connection.
MHD_Result AdminServer::Impl::on_request(void* self, MHD_Connection* connection, const char* url,
                                         const char* method, const char*, const char*,
                                         std::size_t* upload_size, void** request) {
  const Request asked{.connection = connection, .path = url, .method = method};
  if (asked.is_get_or_head()) {
    if (*request == nullptr) {
      *request = connection;
      return MHD_YES;
    }
    if (*upload_size > 0) {
      *upload_size = 0;  // skip this part of the body; the deadline bounds the total
      return MHD_YES;
    }
  }
  return static_cast<Impl*>(self)->pages.answer(asked);
}

AdminServer::AdminServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
AdminServer::~AdminServer() = default;

PageAccess& AdminServer::access() { return impl_->pages.access(); }

void AdminServer::serve(AskCore ask) { impl_->pages.serve(std::move(ask)); }

void AdminServer::set_tls(HttpTls tls) {
  {
    const std::lock_guard lock(impl_->mutex);
    impl_->new_tls = std::move(tls);
  }
  impl_->wake();
}

Expected<std::unique_ptr<AdminServer>> AdminServer::open(net::ListenSocket socket, Options options,
                                                         StatusBoard& board,
                                                         Rejections& rejections) {
  auto impl = std::make_unique<Impl>(std::move(options), board, rejections);
  TRY(impl->start(std::move(socket)));
  return std::unique_ptr<AdminServer>(new AdminServer(std::move(impl)));
}

}  // namespace starling::http
