// Encodes the rows that a checkpoint file has besides cells (docs/internals/storage-format.md).
#include <optional>
#include <utility>

#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/checkpoint.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t checkpoint_row_version = 0;

}  // namespace

std::string checkpoint_key() { return meta_key('c'); }

std::string place_key(const Origin& origin, std::uint64_t last) {
  std::string key = meta_key('p');
  put_origin(key, origin);
  put_be(key, last);
  return key;
}

std::string places_end(const Origin& origin) {
  std::string key = meta_key('p');
  put_origin(key, origin);
  return prefix_end(std::move(key));
}

std::string outcome_key(std::uint64_t hour, const OpId& id) {
  std::string key = meta_key('r');
  put_be(key, hour);
  put_be(key, id.session);
  put_be(key, id.sequence);
  return key;
}

std::string encode_outcome(const OpOutcome& outcome) {
  std::string bytes;
  put_be(bytes, outcome.hlc);
  return bytes.append(outcome.outcome);
}

std::optional<OpOutcome> decode_outcome(std::string_view bytes) {
  ByteReader in(bytes);
  OpOutcome outcome;
  outcome.hlc = in.be<std::uint64_t>();
  outcome.outcome = in.rest();
  return in.ok() ? std::optional(std::move(outcome)) : std::nullopt;
}

VersionVector CheckpointRow::applied() const {
  VersionVector applied;
  for (const auto& seal : seals) {
    applied.seal(seal.node, seal.epoch);
  }
  for (const auto& [origin, stream] : streams) {
    applied.advance({origin, stream.n});
  }
  return applied;
}

std::string CheckpointRow::encode() const {
  std::string out;
  put_u8(out, checkpoint_row_version);
  put_varint(out, streams.size());
  for (const auto& [origin, stream] : streams) {
    put_origin(out, origin);
    put_stream(out, stream);
  }
  put_varint(out, seals.size());
  for (const auto& seal : seals) {
    put_be(out, seal.node);
    put_be(out, seal.epoch);
  }
  put_varint(out, origins.size());
  for (const Origin& origin : origins) {
    put_origin(out, origin);
  }
  put_be(out, hlc);
  put_version_vector(out, stable);
  for (const CellKey& place : orphans) {
    put_bytes(out, encode_cell_key(only_group, place));
  }
  return out;
}

std::optional<CheckpointRow> CheckpointRow::decode(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.u8() != checkpoint_row_version) {
    return std::nullopt;
  }
  CheckpointRow row;
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    const Origin origin = read_origin(in);
    row.streams[origin] = read_stream(in);
  }
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    VersionVector::Seal seal;
    seal.node = in.be<std::uint64_t>();
    seal.epoch = in.be<std::uint32_t>();
    row.seals.push_back(seal);
  }
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    row.origins.push_back(read_origin(in));
  }
  row.hlc = in.be<std::uint64_t>();
  row.stable = read_version_vector(in);
  while (!in.at_end()) {
    auto place = decode_cell_key(in.bytes());
    if (!place) {
      return std::nullopt;
    }
    row.orphans.push_back(std::move(*place));
  }
  return in.complete() ? std::optional(std::move(row)) : std::nullopt;
}

}  // namespace starling::replica
