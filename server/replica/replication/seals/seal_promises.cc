#include "server/replica/replication/seals/seal_promises.h"

#include <algorithm>
#include <utility>

#include "crdt/entry.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t promises_version = 0;

}  // namespace

const SealPromises::SealPromise* SealPromises::find(std::uint64_t node) const {
  const auto found = by_node_.find(node);
  return found == by_node_.end() ? nullptr : &found->second;
}

bool SealPromises::closed(const Origin& origin) const {
  const SealPromise* promise = find(origin.node);
  return promise != nullptr && origin.epoch <= promise->epoch;
}

bool SealPromises::allows(const Dot& dot) const {
  return !closed(dot.origin) || dot.n <= find(dot.origin.node)->upto.at(dot.origin);
}

bool SealPromises::close(std::uint64_t node, std::uint32_t epoch, const VersionVector& upto) {
  SealPromise& promise = by_node_[node];
  bool news = epoch > promise.epoch;
  promise.epoch = std::max(promise.epoch, epoch);
  for (const auto& c : upto.components()) {
    if (closed(c.origin) && c.origin.node == node && c.n > promise.upto.at(c.origin)) {
      promise.upto.advance({c.origin, c.n});
      news = true;
    }
  }
  return news;
}

void SealPromises::drop_sealed(std::uint64_t node, const VersionVector& durable) {
  const auto promise = by_node_.find(node);
  if (promise == by_node_.end()) {
    return;
  }
  VersionVector left;
  for (const auto& c : promise->second.upto.components()) {
    if (!durable.sealed(c.origin)) {
      left.advance({c.origin, c.n});
    }
  }
  promise->second.upto = std::move(left);
}

std::string SealPromises::encode() const {
  std::string out;
  put_u8(out, promises_version);
  put_varint(out, by_node_.size());
  for (const auto& [node, promise] : by_node_) {
    put_be(out, node);
    put_be(out, promise.epoch);
    put_version_vector(out, promise.upto);
  }
  return out;
}

std::optional<SealPromises> SealPromises::decode(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.u8() != promises_version) {
    return std::nullopt;
  }
  SealPromises promises;
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    const auto node = in.be<std::uint64_t>();
    SealPromise& promise = promises.by_node_[node];
    promise.epoch = in.be<std::uint32_t>();
    promise.upto = read_version_vector(in);
  }
  return in.complete() ? std::optional(std::move(promises)) : std::nullopt;
}

}  // namespace starling::replica
