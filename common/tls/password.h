// The cryptography of passwords.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/error.h"

namespace starling::tls {

// Fails if the configuration of OpenSSL disables an algorithm of passwords or scripts. The
// functions below require them.
[[nodiscard]] Expected<void> check_algorithms();

// Salts and keys are texts of lower-case hexadecimal digits.

[[nodiscard]] std::string sha256_digits(std::string_view text);
// Uses OpenSSL's secure random generator.
[[nodiscard]] std::string random_digits(std::size_t count);
// scrypt (RFC 7914) with N = 2^14, r = 8, p = 1: 16 MiB and tens of milliseconds. 64 digits.
[[nodiscard]] std::string derive_key(std::string_view text, std::string_view salt);

}  // namespace starling::tls
