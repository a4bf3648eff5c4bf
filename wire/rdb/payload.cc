#include "wire/rdb/payload.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include "wire/rdb/crc64.h"
#include "wire/rdb/input.h"

namespace starling::rdb {
namespace {

constexpr std::size_t crc_bytes = 8;
constexpr std::size_t footer_bytes = 2 + crc_bytes;

std::uint64_t footer_number(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = bytes.size(); i > 0; --i) {
    value = value << 8 | static_cast<std::uint8_t>(bytes[i - 1]);
  }
  return value;
}

ReadBytes reader_of(std::string_view bytes) {
  return [bytes](char* to, std::size_t size) mutable {
    const std::size_t got = bytes.copy(to, size);
    bytes.remove_prefix(got);
    return got;
  };
}

}  // namespace

bool has_right_checksum(std::string_view payload) {
  if (payload.size() <= footer_bytes) {
    return false;
  }
  Crc64 crc;
  crc.add(payload.substr(0, payload.size() - crc_bytes));
  return footer_number(payload.substr(payload.size() - crc_bytes)) == crc.value();
}

// KeyDB writes a field of metadata behind the value, which is not read.
bool read_payload(std::string_view payload, Part head, const TakePart& take,
                  const ValueReader::LeaveOut& leave_out) {
  if (payload.size() <= footer_bytes) {
    return false;
  }
  const std::size_t size = payload.size() - footer_bytes;
  const ReadBytes read = reader_of(payload.substr(0, size));
  Input in(read);
  ValueReader reader(in, origin_of(footer_number(payload.substr(size, 2))), 0, take, leave_out);
  const std::uint8_t type = in.byte();
  (void)reader.read(type, std::move(head), true);
  return in.good();
}

std::optional<std::vector<std::string>> read_libraries(std::string_view payload) {
  if (payload.size() < footer_bytes) {
    return std::nullopt;
  }
  const ReadBytes read = reader_of(payload.substr(0, payload.size() - footer_bytes));
  Input in(read);
  std::vector<std::string> libraries;
  while (in.good() && !in.at_end()) {
    constexpr std::uint8_t library_opcode = 245;
    if (in.byte() != library_opcode) {
      return std::nullopt;
    }
    libraries.push_back(in.string());
  }
  return in.good() ? std::optional(std::move(libraries)) : std::nullopt;
}

}  // namespace starling::rdb
