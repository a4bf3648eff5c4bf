#include "server/replica/replication/seals/sealed_origins.h"

#include <utility>

#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t ends_version = 0;

}  // namespace

void SealedOrigins::note(const Seal& seal, std::uint32_t before) {
  auto& [upto, ends] = by_node_[seal.node];
  if (seal.epoch <= upto) {
    return;  // the seal is replayed
  }
  if (before > upto) {
    ends.seal(seal.node, before);
  }
  upto = seal.epoch;
  for (const End& end : seal.ends) {
    ends.advance({end.origin, end.n});
  }
  forget_oldest(seal.node, ends);
}

bool SealedOrigins::join(const SealedOrigins& other) {
  bool news = false;
  for (const auto& [node, theirs] : other.by_node_) {
    OfNode& ours = by_node_[node];
    if (theirs.upto <= ours.upto) {
      continue;
    }
    news = true;
    if (theirs.ends.sealed_epoch(node) > ours.upto) {
      ours = theirs;  // the ends between the two are unknown
      continue;
    }
    for (const auto& c : theirs.ends.components()) {
      ours.ends.advance({c.origin, c.n});
    }
    ours.upto = theirs.upto;
    forget_oldest(node, ours.ends);
  }
  return news;
}

void SealedOrigins::forget_oldest(std::uint64_t node, VersionVector& ends) {
  if (const std::size_t size = ends.components().size(); size > kept) {
    ends.seal(node, ends.components()[size - kept - 1].origin.epoch);
  }
}

std::optional<std::uint64_t> SealedOrigins::of(const Origin& origin) const {
  const auto known = by_node_.find(origin.node);
  return known == by_node_.end() || origin.epoch > known->second.upto ||
                 known->second.ends.sealed(origin)
             ? std::nullopt
             : std::optional(known->second.ends.at(origin));
}

VersionVector SealedOrigins::all() const {
  VersionVector all;
  for (const auto& [node, known] : by_node_) {
    for (const auto& c : known.ends.components()) {
      all.advance({c.origin, c.n});
    }
  }
  return all;
}

VersionVector SealedOrigins::upper_bound(const VersionVector& applied) const {
  VersionVector bound;
  for (const auto& [node, epoch] : applied.seals()) {
    if (const auto known = by_node_.find(node);
        known != by_node_.end() && known->second.upto >= epoch) {
      bound.join(known->second.ends);
    } else {
      bound.seal(node, epoch);
    }
  }
  return bound;
}

std::string SealedOrigins::encode() const {
  std::string out;
  put_u8(out, ends_version);
  put_varint(out, by_node_.size());
  for (const auto& [node, known] : by_node_) {
    put_be(out, node);
    put_be(out, known.upto);
    put_version_vector(out, known.ends);
  }
  return out;
}

std::optional<SealedOrigins> SealedOrigins::decode(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.u8() != ends_version) {
    return std::nullopt;
  }
  SealedOrigins ends;
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    const auto node = in.be<std::uint64_t>();
    OfNode& known = ends.by_node_[node];
    known.upto = in.be<std::uint32_t>();
    known.ends = read_version_vector(in);
  }
  return in.complete() ? std::optional(std::move(ends)) : std::nullopt;
}

}  // namespace starling::replica
