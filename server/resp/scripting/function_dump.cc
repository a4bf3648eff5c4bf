// Each library is an RDB opcode and a string. The version of the format (two bytes) and a CRC-64
// follow, both with the lowest byte first. Example, for the code "abc":
//   f5  03 61 62 63  0a 00  and 8 bytes of CRC
#include "server/resp/scripting/function_dump.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "wire/rdb/crc64.h"

namespace starling::resp {
namespace {

constexpr char library_opcode = '\xf5';
constexpr std::uint8_t format_version = 10;  // of Redis 7.0
constexpr std::size_t footer_bytes = 10;
// Compressed code can be a hundred times as long as the dump. An entry would not hold more.
constexpr std::size_t most_code_bytes = 64U << 20U;

std::uint64_t dump_checksum(std::string_view bytes) {
  rdb::Crc64 crc;
  crc.add(bytes);
  return crc.value();
}

void put_string(std::string& out, std::string_view text) {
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

class DumpReader {
 public:
  explicit DumpReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool done() const { return rest_.empty(); }
  // True if the texts would have more bytes than the limit. The last text was not read then.
  [[nodiscard]] bool too_large() const { return text_bytes_ > most_code_bytes; }
  std::optional<std::uint8_t> byte() {
    if (rest_.empty()) {
      return std::nullopt;
    }
    const auto value = static_cast<std::uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return value;
  }
  std::optional<std::string> text() {
    const auto first = byte();
    constexpr std::uint8_t packed = 0xc3;
    if (first == packed) {
      const auto from = size(byte());
      const auto to = size(byte());
      const auto bytes = from ? take(*from) : std::nullopt;
      return bytes && to && fits(*to) ? unpack(*bytes, *to) : std::nullopt;
    }
    const auto count = size(first);
    const auto bytes = count ? take(*count) : std::nullopt;
    return bytes && fits(bytes->size()) ? std::optional(std::string(*bytes)) : std::nullopt;
  }

 private:
  [[nodiscard]] bool fits(std::size_t bytes) {
    text_bytes_ += bytes;
    return !too_large();
  }
  std::optional<std::size_t> size(std::optional<std::uint8_t> first) {
    if (!first) {
      return std::nullopt;
    }
    if (*first < 0x40) {
      return *first;
    }
    const bool is_short = *first < 0x80;
    if (!is_short && *first != 0x80) {
      return std::nullopt;
    }
    std::size_t value = is_short ? *first & 0x3fU : 0;
    for (int i = is_short ? 1 : 4; i > 0; --i) {
      const auto next = byte();
      if (!next) {
        return std::nullopt;
      }
      value = value << 8U | *next;
    }
    return value;
  }
  std::optional<std::string_view> take(std::size_t count) {
    if (count > rest_.size()) {
      return std::nullopt;
    }
    const std::string_view bytes = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return bytes;
  }

  // Decompresses LZF. After a control byte below 32 come literal bytes. Any other control byte
  // begins a reference to earlier output, which is repeated.
  static std::optional<std::string> unpack(std::string_view in, std::size_t size) {
    std::string out;
    DumpReader reader(in);
    while (const auto control = reader.byte()) {
      if (*control < 32) {
        const auto bytes = reader.take(std::size_t{*control} + 1);
        if (!bytes || out.size() + bytes->size() > size) {
          return std::nullopt;
        }
        out.append(*bytes);
        continue;
      }
      std::size_t count = *control >> 5U;
      if (count == 7) {
        const auto more = reader.byte();
        if (!more) {
          return std::nullopt;
        }
        count += *more;
      }
      count += 2;
      const auto low = reader.byte();
      if (!low) {
        return std::nullopt;
      }
      const std::size_t back = ((*control & 31U) << 8U | *low) + 1U;
      if (back > out.size() || out.size() + count > size) {
        return std::nullopt;
      }
      for (std::size_t from = out.size() - back; count > 0; --count, ++from) {
        out.push_back(out[from]);
      }
    }
    return out.size() == size ? std::optional(std::move(out)) : std::nullopt;
  }

  std::string_view rest_;
  std::size_t text_bytes_ = 0;
};

}  // namespace

std::string dump_functions(const std::vector<std::string_view>& codes) {
  std::string out;
  for (const std::string_view code : codes) {
    out.push_back(library_opcode);
    put_string(out, code);
  }
  out.push_back(static_cast<char>(format_version));
  out.push_back('\0');
  const std::uint64_t crc = dump_checksum(out);
  for (unsigned shift = 0; shift < 64; shift += 8) {
    out.push_back(static_cast<char>(crc >> shift & 0xffU));
  }
  return out;
}

std::expected<std::vector<std::string>, std::string> read_function_dump(std::string_view dump) {
  const auto wrong = std::unexpected("DUMP payload version or checksum are wrong");
  if (dump.size() < footer_bytes) {
    return wrong;
  }
  const std::string_view footer = dump.substr(dump.size() - footer_bytes);
  std::uint64_t crc = 0;
  for (std::size_t i = 0; i < 8; ++i) {
    crc |= std::uint64_t{static_cast<unsigned char>(footer[2 + i])} << (8 * i);
  }
  // Later versions of Redis and Valkey write libraries in the same way. A new form would have a new
  // opcode.
  if (crc != dump_checksum(dump.substr(0, dump.size() - 8))) {
    return wrong;
  }
  std::vector<std::string> codes;
  DumpReader reader(dump.substr(0, dump.size() - footer_bytes));
  while (!reader.done()) {
    if (reader.byte() != static_cast<std::uint8_t>(library_opcode)) {
      return std::unexpected("given type is not a function");
    }
    auto code = reader.text();
    if (reader.too_large()) {
      return std::unexpected("the dump holds more than 64 MiB of code; restore fewer libraries");
    }
    if (!code) {
      return std::unexpected("failed loading the given functions payload");
    }
    codes.push_back(std::move(*code));
  }
  return codes;
}

}  // namespace starling::resp
