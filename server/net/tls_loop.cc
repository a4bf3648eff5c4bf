#include "server/net/tls_loop.h"

#include <utility>

#include <asio/post.hpp>

namespace starling::net {

TlsLoop::TlsLoop(asio::io_context& context, Limits limits)
    : context_(context), limits_(limits), timer_(context) {}

TlsLoop::~TlsLoop() {
  while (!pending_.empty()) {
    PendingConnection& pending = *pending_.front();
    forget(pending);
    pending.loop_ends();
  }
}

void TlsLoop::watch(PendingConnection& pending) {
  forget(pending);
  if (pending_.size() >= limits_.handshakes) {
    PendingConnection& oldest = *pending_.front();
    forget(oldest);
    oldest.too_late();
  }
  pending.deadline_ = std::chrono::steady_clock::now() + limits_.timeout;
  pending.place_ = pending_.insert(pending_.end(), &pending);
  pending.watched_ = true;
  if (pending_.size() == 1) {
    arm();
  }
}

void TlsLoop::forget(PendingConnection& pending) {
  if (std::exchange(pending.watched_, false)) {
    pending_.erase(pending.place_);
  }
}

// The timer fires at the deadline of the connection that was first when it was armed, or later.
void TlsLoop::arm() {
  timer_.expires_at(pending_.front()->deadline_);
  timer_.async_wait([this](std::error_code error) {
    if (error) {
      return;  // armed again
    }
    while (!pending_.empty() && pending_.front()->deadline_ <= std::chrono::steady_clock::now()) {
      PendingConnection& late = *pending_.front();
      forget(late);
      late.too_late();
    }
    if (!pending_.empty()) {
      arm();
    }
  });
}

TlsLoop::Plain& TlsLoop::buffer() {
  if (!buffer_) {
    buffer_ = std::make_unique_for_overwrite<Plain>();
  }
  return *buffer_;
}

void TlsLoop::post(std::move_only_function<void()> task) {
  asio::post(context_, [task = std::move(task)]() mutable { task(); });
}

}  // namespace starling::net
