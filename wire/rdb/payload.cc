#include "wire/rdb/payload.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "wire/rdb/crc64.h"
#include "wire/rdb/input.h"

namespace starling::rdb {
namespace {

constexpr std::size_t crc_bytes = 8;
constexpr std::size_t footer_bytes = 2 + crc_bytes;
constexpr std::uint8_t library_opcode = 245;

std::uint64_t footer_number(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = bytes.size(); i > 0; --i) {
    value = value << 8 | static_cast<std::uint8_t>(bytes[i - 1]);
  }
  return value;
}

void put_rdb_string(std::string& out, std::string_view text) {
  const std::size_t size = text.size();
  if (size < 1U << 6U) {
    out.push_back(static_cast<char>(size));
  } else if (size < 1U << 14U) {
    out.push_back(static_cast<char>(0x40U | (size >> 8U)));
    out.push_back(static_cast<char>(size & 0xffU));
  } else {
    out.push_back('\x80');
    for (int shift = 24; shift >= 0; shift -= 8) {
      out.push_back(static_cast<char>(size >> static_cast<unsigned>(shift) & 0xffU));
    }
  }
  out.append(text);
}

ReadBytes reader_of(std::string_view bytes) {
  return [bytes](char* to, std::size_t size) mutable {
    const std::size_t got = bytes.copy(to, size);
    bytes.remove_prefix(got);
    return got;
  };
}

}  // namespace

bool has_valid_checksum(std::string_view payload) {
  if (payload.size() < footer_bytes) {
    return false;
  }
  Crc64 crc;
  crc.add(payload.substr(0, payload.size() - crc_bytes));
  return footer_number(payload.substr(payload.size() - crc_bytes)) == crc.value();
}

// KeyDB writes a field of metadata behind the value, which is not read.
bool read_payload(std::string_view payload, const Part& head, const TakePart& take,
                  const ValueReader::LeaveOut& leave_out) {
  if (payload.size() <= footer_bytes) {
    return false;
  }
  const std::size_t size = payload.size() - footer_bytes;
  const ReadBytes read = reader_of(payload.substr(0, size));
  Input in(read);
  ValueReader reader(in, footer_number(payload.substr(size, 2)), 0, take, leave_out);
  const std::uint8_t type = in.byte();
  (void)reader.read(type, head, true);
  return in.good();
}

std::expected<std::vector<std::string>, LibraryError> read_libraries(std::string_view payload) {
  if (payload.size() < footer_bytes) {
    return std::unexpected(LibraryError::damaged);
  }
  const ReadBytes read = reader_of(payload.substr(0, payload.size() - footer_bytes));
  Input in(read);
  std::vector<std::string> libraries;
  std::size_t room = max_library_bytes;
  while (in.good() && !in.at_end()) {
    if (in.byte() != library_opcode) {
      return std::unexpected(LibraryError::other_type);
    }
    libraries.push_back(in.string(room));
    room -= std::min(room, libraries.back().size());
  }
  if (!in.good()) {
    return std::unexpected(in.too_long() ? LibraryError::too_large : LibraryError::damaged);
  }
  return libraries;
}

std::string write_libraries(const std::vector<std::string_view>& codes) {
  std::string out;
  for (const std::string_view code : codes) {
    out.push_back(static_cast<char>(library_opcode));
    put_rdb_string(out, code);
  }
  constexpr char version = 10;
  out += {version, '\0'};
  Crc64 crc;
  crc.add(out);
  for (std::size_t i = 0; i < crc_bytes; ++i) {
    out.push_back(static_cast<char>(crc.value() >> (8 * i) & 0xffU));
  }
  return out;
}

}  // namespace starling::rdb
