#include "storage/disk/facts.h"

#include <utility>

#include <xxhash.h>

#include "common/try.h"
#include "crdt/varint.h"
#include "storage/disk/errors.h"
#include "storage/disk/small_file.h"

namespace starling {
namespace {

constexpr std::uint8_t facts_version = 1;

}  // namespace

std::string encode_facts(const FactMap& facts) {
  std::string bytes;
  put_u8(bytes, facts_version);
  for (const auto& [name, value] : facts) {
    put_bytes(bytes, name);
    put_bytes(bytes, value);
  }
  put_be(bytes, std::uint64_t{XXH3_64bits(bytes.data(), bytes.size())});
  return bytes;
}

std::optional<FactMap> decode_facts(std::string_view bytes) {
  if (bytes.size() <= sizeof(std::uint64_t)) {
    return std::nullopt;
  }
  const std::string_view covered = bytes.substr(0, bytes.size() - sizeof(std::uint64_t));
  ByteReader checksum(bytes.substr(covered.size()));
  ByteReader in(covered);
  if (checksum.be<std::uint64_t>() != XXH3_64bits(covered.data(), covered.size()) ||
      in.u8() != facts_version) {
    return std::nullopt;
  }
  FactMap facts;
  while (in.ok() && !in.at_end()) {
    std::string name(in.bytes());
    facts.insert_or_assign(std::move(name), std::string(in.bytes()));
  }
  return in.ok() ? std::optional(std::move(facts)) : std::nullopt;
}

StoreResult<Facts> Facts::open(const std::filesystem::path& path) {
  std::error_code missing;
  const auto size = std::filesystem::file_size(path, missing);
  const auto bytes = TRY(missing ? StoreResult<std::string>() : read_small_file(path, size));
  auto facts = decode_facts(bytes);
  if (!facts) {
    return std::unexpected(
        corrupted("the metadata of the node, in " + path.string() + ", does not decode"));
  }
  return Facts(path, std::move(*facts));
}

StoreResult<void> Facts::put(std::string_view name, std::string_view value) {
  FactMap next = facts_;
  next.insert_or_assign(std::string(name), std::string(value));
  TRY(write_small_file(path_, encode_facts(next)));
  facts_ = std::move(next);
  return {};
}

std::optional<std::string> Facts::get(std::string_view name) const {
  const auto found = facts_.find(name);
  return found == facts_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace starling
