#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "common/text/base64.h"
#include "common/text/hex.h"
#include "common/text/percent.h"
#include "common/text/utf8.h"

namespace starling::test {

TEST_CASE("hex has two digits for each byte, and is read in either case") {
  CHECK(to_hex(std::uint64_t{0x0123456789ABCDEF}) == "0123456789abcdef");
  CHECK(bytes_to_hex("\x01\xFF") == "01ff");
  CHECK(hex_to_bytes("01fF") == "\x01\xFF");
  for (const std::string text : {"1", "012", "0g", "-1", "+1", " 1", "0x"}) {
    CHECK_MESSAGE(!hex_to_bytes(text), text);
  }
}

TEST_CASE("base64 follows RFC 4648, with optional padding") {
  CHECK(to_base64("f") == "Zg==");
  CHECK(to_base64("foobar") == "Zm9vYmFy");
  CHECK(from_base64("Zm8") == "fo");
  for (const std::string text : {"A", "Zh==", "Zg==Zg==", "    Zm9v", "Zm9v\n", "Zm-v"}) {
    CHECK_MESSAGE(!from_base64(text), text);
  }
}

TEST_CASE("bytes of any length survive base64") {
  for (const std::size_t size : {0U, 1U, 2U, 3U, 12'288U, 12'289U, 100'001U}) {
    std::string bytes;
    while (bytes.size() < size) {
      bytes += static_cast<char>(bytes.size() % 251);
    }
    CHECK_MESSAGE(from_base64(to_base64(bytes)) == bytes, size);
  }
}

TEST_CASE("percent-decoding keeps and reports an incomplete escape") {
  CHECK(percent_decode("a%20b+%2f").bytes == "a b+/");
  CHECK(percent_decode("%2f").is_valid);
  CHECK(percent_decode("%zz%41%4").bytes == "%zzA%4");
  CHECK_FALSE(percent_decode("%").is_valid);
}

TEST_CASE("UTF-8 has no truncated or overlong forms, surrogates, or codes above U+10FFFF") {
  CHECK(is_utf8("aµ€\xF4\x8F\xBF\xBF"));
  CHECK(utf8_length("aµ€") == 3);
  for (const char* bytes : {"\x80", "\xE2\x82", "\xC3(", "\xC0\x80", "\xE0\x9F\xBF",
                            "\xF0\x8F\xBF\xBF", "\xED\xA0\x80", "\xF4\x90\x80\x80"}) {
    CHECK_MESSAGE(!is_utf8(bytes), bytes_to_hex(bytes));
  }
}

}  // namespace starling::test
