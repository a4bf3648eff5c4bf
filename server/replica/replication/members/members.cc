#include "server/replica/replication/members/members.h"

#include <algorithm>
#include <set>

#include "crdt/varint.h"
#include "server/replica/base/splitmix.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t members_version = 0;

bool supersedes(const wire::Member& one, const wire::Member& other) {
  return one.state == other.state ? one.revision > other.revision
                                  : one.state == wire::MemberState::left;
}

}  // namespace

bool Members::merge(const wire::Member& member) {
  if (!has_room_for(member.node)) {
    return false;
  }
  const auto at = std::ranges::lower_bound(members_, member.node, {}, &wire::Member::node);
  if (at == members_.end() || at->node != member.node) {
    members_.insert(at, member);
  } else if (supersedes(member, *at)) {
    *at = member;
  } else {
    return false;
  }
  hash_ = roll_hash(0, encode());
  return true;
}

void Members::erase(std::uint64_t node) {
  std::erase_if(members_, [&](const wire::Member& member) { return member.node == node; });
  hash_ = roll_hash(0, encode());
}

const wire::Member* Members::find(std::uint64_t node) const {
  const auto at = std::ranges::lower_bound(members_, node, {}, &wire::Member::node);
  return at == members_.end() || at->node != node ? nullptr : &*at;
}

StreamTag Members::stream_tag(std::uint64_t node) const {
  std::set<StreamTag> taken{0};  // 0 is for a node without other members
  for (const wire::Member& member : members_) {
    std::uint64_t hash = splitmix64(member.node);
    while (!taken.insert(static_cast<StreamTag>(hash)).second) {
      hash = splitmix64(hash);
    }
    if (member.node == node) {
      return static_cast<StreamTag>(hash);
    }
  }
  return static_cast<StreamTag>(splitmix64(node)) | 1;  // the list has no room for this node
}

std::string Members::encode() const {
  std::string out;
  put_u8(out, members_version);
  put_varint(out, members_.size());
  for (const wire::Member& member : members_) {
    put_be(out, member.node);
    put_bytes(out, member.name);
    put_bytes(out, member.peer_address);
    put_bytes(out, member.client_address);
    put_u8(out, static_cast<std::uint8_t>(member.state));
    put_be(out, member.revision);
  }
  return out;
}

std::optional<Members> Members::decode(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.u8() != members_version) {
    return std::nullopt;
  }
  Members members;
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    wire::Member member;
    member.node = in.be<std::uint64_t>();
    member.name = in.bytes();
    member.peer_address = in.bytes();
    member.client_address = in.bytes();
    member.state = static_cast<wire::MemberState>(in.u8());
    member.revision = in.be<std::uint64_t>();
    members.merge(member);
  }
  return in.complete() ? std::optional(std::move(members)) : std::nullopt;
}

std::string encode_node_ids(const NodeIds& nodes) {
  std::string out;
  for (const std::uint64_t node : nodes) {
    put_be(out, node);
  }
  return out;
}

NodeIds decode_node_ids(std::string_view bytes) {
  ByteReader in(bytes);
  NodeIds nodes(bytes.size() / sizeof(std::uint64_t));
  std::ranges::generate(nodes, [&] { return in.be<std::uint64_t>(); });
  return nodes;
}

std::string encode_features(const FeatureLevels& levels) {
  std::string out;
  for (const auto& [node, level] : levels) {
    put_be(out, node);
    put_varint(out, level);
  }
  return out;
}

FeatureLevels decode_features(std::string_view bytes) {
  ByteReader in(bytes);
  FeatureLevels levels;
  while (in.ok() && !in.at_end()) {
    const auto node = in.be<std::uint64_t>();
    levels[node] = static_cast<std::uint32_t>(in.varint());
  }
  return in.ok() ? levels : FeatureLevels{};
}

}  // namespace starling::replica
