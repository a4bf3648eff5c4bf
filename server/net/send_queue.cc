#include "server/net/send_queue.h"

#include <utility>

namespace starling::net {
namespace {

constexpr std::size_t smallest_block = 4 << 10;  // fewer bytes are cheaper to copy
constexpr std::size_t idle_output = 64 << 10;    // a larger buffer is freed once it is empty

}  // namespace

void SendQueue::take(std::string bytes) {
  if (tail_.empty()) {
    tail_.swap(bytes);
  } else {
    append(bytes);
  }
}

void SendQueue::share(std::shared_ptr<const std::string> block) {
  if (block->size() < smallest_block) {
    append(*block);
    return;
  }
  block_bytes_ += tail_.size() + block->size();
  if (!tail_.empty()) {
    blocks_.push_back(std::make_shared<const std::string>(std::exchange(tail_, {})));
  }
  blocks_.push_back(std::move(block));
}

std::span<iovec> SendQueue::front(std::span<iovec> pieces) const {
  std::size_t used = 0;
  const auto add = [&](std::string_view bytes) {
    bytes.remove_prefix(used == 0 ? sent_ : 0);
    pieces[used++] = {const_cast<char*>(bytes.data()), bytes.size()};  // a send only reads them
  };
  for (auto block = blocks_.begin(); block != blocks_.end() && used < pieces.size(); ++block) {
    add(**block);
  }
  if (!tail_.empty() && used < pieces.size()) {
    add(tail_);
  }
  return pieces.first(used);
}

void SendQueue::drop_front(std::size_t bytes) {
  for (sent_ += bytes; !blocks_.empty(); blocks_.pop_front()) {
    const std::size_t size = blocks_.front()->size();
    if (sent_ < size) {
      return;
    }
    sent_ -= size;
    block_bytes_ -= size;
  }
  if (sent_ == tail_.size() || (sent_ > idle_output && sent_ > tail_.size() / 2)) {
    tail_.erase(0, std::exchange(sent_, 0));
  }
  if (tail_.empty() && tail_.capacity() > idle_output) {
    tail_.shrink_to_fit();
  }
}

}  // namespace starling::net
