// Batch: several commands in one atomic request.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include <starling/handles.h>

namespace starling {

// The index of one command's result in the BatchReply.
template <typename T>
struct Slot {
  std::size_t index = 0;
};

// A list of commands. The node that accepts the batch applies it atomically and in isolation. The
// other nodes show all its writes at once. If the node refuses one command, none has an effect.
//
//   starling::Batch batch;
//   batch.string("greeting").set("hello");
//   const auto visits = batch.counter("visits").add(1);
//   const auto reply = client.run(batch);             // Result<BatchReply>
//   if (reply) { use(reply->get(visits)); }           // Result<std::int64_t>
class Batch : public Verbs<Batch> {
 public:
  template <typename T>
  Slot<T> call(Command command, const CallOptions& /*options*/ = {}) {
    commands_.push_back(std::move(command));
    return {commands_.size() - 1};
  }
  [[nodiscard]] bool empty() const { return commands_.empty(); }
  [[nodiscard]] std::size_t size() const { return commands_.size(); }
  [[nodiscard]] const std::vector<Command>& commands() const { return commands_; }

 private:
  std::vector<Command> commands_;
};

class BatchReply {
 public:
  BatchReply() = default;
  explicit BatchReply(Reply reply) : reply_(std::move(reply)) {}
  template <typename T>
  [[nodiscard]] Result<Answer<T>> get(Slot<T> slot) const {
    if (slot.index >= reply_.values.size()) {
      return std::unexpected(Error{ErrorCode::bad_request, "this slot belongs to another batch"});
    }
    return Decoder<T>::decode_value(reply_.values[slot.index]);
  }
  // True if the node had already applied this OperationId, and so did not apply the batch again.
  [[nodiscard]] bool repeated() const { return reply_.repeated; }
  [[nodiscard]] const std::vector<Value>& values() const { return reply_.values; }

 private:
  Reply reply_;
};

}  // namespace starling
