#include "server/scripts/sha1.h"

#include <openssl/evp.h>

#include "common/check.h"
#include "common/text/hex.h"

namespace starling::scripts {

Sha1 sha1_hex(std::string_view text) {
  // Fetched once, because the lookup takes longer than the hash of a short script.
  static const EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  std::array<char, 20> hash{};
  auto* const bytes = reinterpret_cast<unsigned char*>(hash.data());
  const bool is_hashed =
      EVP_Digest(text.data(), text.size(), bytes, nullptr, algorithm, nullptr) == 1;
  STARLING_CHECK(is_hashed);  // see tls::check_algorithms
  Sha1 hex{};
  bytes_to_hex({hash.data(), hash.size()}).copy(hex.data(), hex.size());
  return hex;
}

}  // namespace starling::scripts
