#include "server/net/io_thread.h"

#include <atomic>
#include <list>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>

#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>

#include "common/free_buffer.h"
#include "server/net/tcp_connection.h"
#include "server/runtime/worker.h"

namespace starling::net {
namespace io {  // not anonymous: IoThread::Impl has a name

using asio::ip::tcp;

// Limits of the bytes that were received and that the core has not processed, for one connection
// and for all. Above a limit the thread stops reading the socket.
constexpr std::size_t max_unread = 64 << 10;
constexpr std::size_t max_unread_of_all = 32 << 20;

// A queue of messages from one thread to the other. Only a message into an empty queue wakes the
// reader, so all messages of one loop turn cost one system call.
template <typename Word>
class Mailbox {
 public:
  Mailbox(asio::io_context& reader, std::move_only_function<void()> read)
      : reader_(reader), read_(std::move(read)) {}

  void put(Word word) {
    const bool first = [&] {
      const std::lock_guard lock(mutex_);
      words_.push_back(std::move(word));
      return words_.size() == 1;
    }();
    if (first) {
      asio::post(reader_, [this] { read_(); });
    }
  }

  std::vector<Word> take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(words_, {});
  }

 private:
  asio::io_context& reader_;
  std::move_only_function<void()> read_;
  std::mutex mutex_;
  std::vector<Word> words_;
};

class NearEnd;

// The state of a connection that both threads use.
struct Shared {
  NearEnd* near = nullptr;                 // used only by the main thread; null after `close`
  std::atomic<std::size_t> unsent = 0;     // bytes given to the thread but not yet to the socket
  std::atomic<std::size_t> unread = 0;     // bytes received but not yet processed by the core
  std::atomic<std::size_t> in_socket = 0;  // unread bytes there, while `stalled`
  std::atomic<bool> is_reset = false;
  std::atomic<bool> stalled = false;  // reading is paused because `unread` is too large
  std::atomic<bool> awaited = false;  // the core wants a `sent` message when all is sent
};

// A message from the I/O thread to the core. The core sends `resumed` to itself, to process the
// messages that arrived while it had paused the connection.
struct IoEvent {
  enum class Kind : std::uint8_t { bytes, ended, hung_up, broken, abandoned, sent, resumed };
  std::shared_ptr<Shared> connection;
  Kind kind = Kind::bytes;
  std::string bytes;
  std::uint64_t ready_since_us = 0;  // of the bytes, as Connection::ready_since_us
};

// A message from the core to the I/O thread.
struct IoRequest {
  enum class Kind : std::uint8_t { start, bytes, go_on, finish, close };
  std::shared_ptr<Shared> connection;
  Kind kind = Kind::bytes;
  std::string bytes;
  std::unique_ptr<Connection> socket;  // only for `start`
};

// The part of a connection on the I/O thread. It owns the socket.
// Runs on: the I/O thread.
class FarEnd final : public ConnectionHandler {
 public:
  FarEnd(IoRequest& start, Mailbox<IoEvent>& core, std::atomic<std::size_t>& unread_of_all)
      : socket_(std::move(start.socket)),
        shared_(start.connection),
        core_(core),
        unread_of_all_(unread_of_all) {
    socket_->start(*this);
  }

  void handle(IoRequest& request) {
    const std::size_t size = request.bytes.size();
    if (request.kind == IoRequest::Kind::bytes) {
      socket_->hand_over(request.bytes);
      socket_->flush();
    } else if (request.kind == IoRequest::Kind::finish) {
      socket_->finish();
    } else if (request.kind == IoRequest::Kind::go_on) {
      shared_->stalled = false;
      socket_->resume_reading();
    }
    shared_->in_socket = shared_->stalled ? socket_->unread() : 0;
    shared_->is_reset = socket_->is_reset();
    note_unsent(size);
  }

  void received(std::string_view bytes) override {
    const std::size_t of_all = unread_of_all_ += bytes.size();
    const std::size_t unread = shared_->unread += bytes.size();
    if (unread > max_unread || of_all > max_unread_of_all) {
      shared_->stalled = true;  // set it before `put`: the core checks it when it takes the bytes
      socket_->pause_reading();
    }
    core_.put({shared_, IoEvent::Kind::bytes, std::string(bytes), socket_->ready_since_us()});
  }
  void sent_all() override { note_unsent(0); }
  [[nodiscard]] bool serves_client() const override { return true; }  // peers have no I/O threads
  void hung_up() override { core_.put({shared_, IoEvent::Kind::hung_up, {}, 0}); }
  void ended() override { core_.put({shared_, IoEvent::Kind::ended, {}, 0}); }
  void broken() override { core_.put({shared_, IoEvent::Kind::broken, {}, 0}); }
  void abandoned() override { core_.put({shared_, IoEvent::Kind::abandoned, {}, 0}); }

 private:
  // Updates `unsent` in one atomic step. With two steps the core could see 0 while bytes are
  // unsent.
  void note_unsent(std::size_t from_core) {
    const std::size_t unsent = socket_->unsent();
    shared_->unsent += unsent - std::exchange(noted_, unsent) - from_core;
    if (unsent == 0 && shared_->awaited.exchange(false)) {
      core_.put({shared_, IoEvent::Kind::sent, {}, 0});
    }
  }

  std::unique_ptr<Connection> socket_;
  std::shared_ptr<Shared> shared_;
  Mailbox<IoEvent>& core_;
  std::atomic<std::size_t>& unread_of_all_;
  std::size_t noted_ = 0;  // the unsent bytes of the socket at the last update
};

// The part of a connection on the main thread. Sessions use it as their Connection.
// Runs on: main thread.
class NearEnd final : public Connection {
 public:
  NearEnd(std::unique_ptr<Connection> socket, Mailbox<IoRequest>& thread, Mailbox<IoEvent>& core,
          std::atomic<std::size_t>& unread_of_all)
      : remote_(socket->remote()),
        local_(socket->local()),
        socket_(std::move(socket)),
        thread_(thread),
        core_(core),
        unread_of_all_(unread_of_all) {
    shared_->near = this;
  }
  ~NearEnd() override { close(); }

  void start(ConnectionHandler& handler) override {
    handler_ = &handler;
    thread_.put({shared_, IoRequest::Kind::start, {}, std::move(socket_)});
  }
  void write(std::string_view bytes) override {
    if (is_open()) {
      out_.append(bytes);
    }
  }
  void hand_over(std::string& bytes) override {
    if (is_open() && out_.empty()) {
      out_.swap(bytes);
    } else {
      write(bytes);
    }
    free_buffer(bytes);
  }
  void flush() override {
    if (!out_.empty()) {
      shared_->unsent += out_.size();
      send_request(IoRequest::Kind::bytes, std::exchange(out_, {}));
    }
  }
  [[nodiscard]] std::size_t unsent() const override { return out_.size() + shared_->unsent; }
  void call_when_sent() override { shared_->awaited = true; }
  [[nodiscard]] std::uint64_t ready_since_us() const override { return ready_since_us_; }
  [[nodiscard]] std::size_t unread() const override { return shared_->unread + shared_->in_socket; }
  [[nodiscard]] bool is_reset() const override { return shared_->is_reset; }
  void pause_reading() override { paused_ = true; }
  void resume_reading() override {
    if (std::exchange(paused_, false) && !delayed_.empty()) {
      core_.put({shared_, IoEvent::Kind::resumed, {}, 0});
    }
  }
  void finish() override {
    if (is_open()) {
      flush();
      finishing_ = true;
      send_request(IoRequest::Kind::finish);
      resume_reading();
    }
  }
  void close() override {
    if (std::exchange(shared_->near, nullptr) != nullptr) {
      free_buffer(out_);
      for (const IoEvent& event : delayed_) {
        unread_of_all_ -= event.bytes.size();
      }
      delayed_.clear();
      send_request(IoRequest::Kind::close);
    }
  }
  [[nodiscard]] const std::string& remote() const override { return remote_; }
  [[nodiscard]] const std::string& local() const override { return local_; }

  // The handler may close or even destroy this object during a call. `near` is null afterwards.
  void handle(IoEvent event) {
    if (event.kind == IoEvent::Kind::broken || event.kind == IoEvent::Kind::abandoned) {
      ConnectionHandler& handler = *handler_;
      close();
      event.kind == IoEvent::Kind::broken ? handler.broken() : handler.abandoned();
      return;
    }
    const auto shared = shared_;
    if (event.kind == IoEvent::Kind::sent) {
      handler_->sent_all();
      return;
    }
    if (event.kind == IoEvent::Kind::hung_up || (event.kind == IoEvent::Kind::ended && paused_)) {
      handler_->hung_up();
    }
    if (shared->near == nullptr) {
      return;
    }
    if (event.kind != IoEvent::Kind::resumed && event.kind != IoEvent::Kind::hung_up) {
      delayed_.push_back(std::move(event));
    }
    while (shared->near != nullptr && !paused_ && !delayed_.empty()) {
      const IoEvent next = std::move(delayed_.front());
      delayed_.pop_front();
      deliver(next);
    }
  }

 private:
  [[nodiscard]] bool is_open() const { return shared_->near != nullptr && !finishing_; }

  void send_request(IoRequest::Kind kind, std::string bytes = {}) {
    thread_.put({shared_, kind, std::move(bytes), nullptr});
  }

  void deliver(const IoEvent& event) {
    if (event.kind == IoEvent::Kind::ended) {
      handler_->ended();
      return;
    }
    unread_of_all_ -= event.bytes.size();
    const std::size_t unread = shared_->unread -= event.bytes.size();
    if (unread <= max_unread / 2 && shared_->stalled) {
      send_request(IoRequest::Kind::go_on);
    }
    if (!finishing_) {
      ready_since_us_ = event.ready_since_us;
      handler_->received(event.bytes);
    }
  }

  const std::string remote_;
  const std::string local_;
  std::unique_ptr<Connection> socket_;  // until `start`
  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  Mailbox<IoRequest>& thread_;
  Mailbox<IoEvent>& core_;
  std::atomic<std::size_t>& unread_of_all_;
  ConnectionHandler* handler_ = nullptr;
  std::string out_;
  std::list<IoEvent> delayed_;  // messages that arrived while reading was paused
  std::uint64_t ready_since_us_ = 0;
  bool paused_ = false;
  bool finishing_ = false;
};

}  // namespace io

struct IoThread::Impl {
  Impl(asio::io_context& core, std::size_t number, TlsLoop::Limits tls_limits)
      : tls(context, tls_limits),
        to_core(core, [this] { core_reads(); }),
        to_thread(context, [this] { thread_reads(); }) {
    thread = start_thread(("io-" + std::to_string(number)).c_str(), [this] { context.run(); });
  }

  void core_reads() {
    for (io::IoEvent& event : to_core.take()) {
      if (io::NearEnd* near = event.connection->near) {
        near->handle(std::move(event));
      } else {
        unread_of_all -= event.bytes.size();
      }
    }
  }

  void thread_reads() {
    for (io::IoRequest& request : to_thread.take()) {
      if (request.kind == io::IoRequest::Kind::start) {
        connections.emplace(request.connection.get(),
                            std::make_unique<io::FarEnd>(request, to_core, unread_of_all));
      } else if (request.kind == io::IoRequest::Kind::close) {
        connections.erase(request.connection.get());
      } else if (const auto found = connections.find(request.connection.get());
                 found != connections.end()) {
        found->second->handle(request);
      }
    }
  }

  asio::io_context context{1};
  asio::executor_work_guard<asio::io_context::executor_type> work{context.get_executor()};
  SocketSet sockets{context};
  TlsLoop tls;
  std::atomic<std::size_t> unread_of_all = 0;
  io::Mailbox<io::IoEvent> to_core;
  io::Mailbox<io::IoRequest> to_thread;
  std::unordered_map<io::Shared*, std::unique_ptr<io::FarEnd>> connections;  // I/O thread only
  std::thread thread;
};

IoThread::IoThread(asio::io_context& core, std::size_t number, TlsLoop::Limits tls)
    : impl_(std::make_unique<Impl>(core, number, tls)) {}

IoThread::~IoThread() {
  impl_->context.stop();
  impl_->thread.join();
}

asio::io_context& IoThread::context() { return impl_->context; }

std::unique_ptr<Connection> IoThread::adopt(asio::ip::tcp::socket socket,
                                            std::shared_ptr<const TlsRules> tls) {
  auto connection = tcp_connection(std::move(socket), impl_->sockets);
  if (tls) {
    connection = tls_accepted(std::move(connection), impl_->tls, std::move(tls));
  }
  return std::make_unique<io::NearEnd>(std::move(connection), impl_->to_thread, impl_->to_core,
                                       impl_->unread_of_all);
}

}  // namespace starling::net
