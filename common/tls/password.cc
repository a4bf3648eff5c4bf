#include "common/tls/password.h"

#include <array>
#include <cstdint>
#include <cstdlib>
#include <span>
#include <vector>

#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include "common/check.h"
#include "common/text/hex.h"

namespace starling::tls {
namespace {

constexpr std::size_t hash_bytes = 32;

std::string digits_of(std::span<const unsigned char> bytes) {
  return bytes_to_hex({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

// Without random numbers or hashes no password is safe. Both fail only if OpenSSL is broken.
void must_succeed(bool done) { STARLING_CHECK(done); }

}  // namespace

Expected<void> check_algorithms() {
  const auto has_digest = [](const char* name) {
    EVP_MD* const digest = EVP_MD_fetch(nullptr, name, nullptr);
    EVP_MD_free(digest);
    return digest != nullptr;
  };
  EVP_KDF* const scrypt = EVP_KDF_fetch(nullptr, "SCRYPT", nullptr);
  EVP_KDF_free(scrypt);
  const char* const missing = !has_digest("SHA1")     ? "SHA-1"
                              : !has_digest("SHA256") ? "SHA-256"
                              : scrypt == nullptr     ? "scrypt"
                              : RAND_status() != 1    ? "random numbers"
                                                      : nullptr;
  if (missing != nullptr) {
    return errors::unavailable(std::string("OpenSSL offers no ") + missing +
                               ", which scripts and passwords need; set OPENSSL_CONF to a file "
                               "that allows the default provider, such as /dev/null");
  }
  return {};
}

std::string sha256_digits(std::string_view text) {
  std::array<unsigned char, hash_bytes> hash{};
  must_succeed(EVP_Digest(text.data(), text.size(), hash.data(), nullptr, EVP_sha256(), nullptr) ==
               1);
  return digits_of(hash);
}

std::string random_digits(std::size_t count) {
  std::vector<unsigned char> bytes((count + 1) / 2);
  must_succeed(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
  return digits_of(bytes).substr(0, count);
}

std::string derive_key(std::string_view text, std::string_view salt) {
  constexpr std::uint64_t cost = 1U << 14U;
  constexpr std::uint64_t block = 8;
  constexpr std::uint64_t max_memory = 64U << 20U;
  std::array<unsigned char, hash_bytes> key{};
  must_succeed(EVP_PBE_scrypt(text.data(), text.size(),
                              reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
                              cost, block, 1, max_memory, key.data(), key.size()) == 1);
  return digits_of(key);
}

}  // namespace starling::tls
