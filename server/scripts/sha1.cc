#include "server/scripts/sha1.h"

#include <cstdlib>

#include <openssl/evp.h>

#include "common/text/hex.h"

namespace starling::scripts {

Sha1 sha1_hex(std::string_view text) {
  // Fetched once, because the lookup takes longer than the hash of a short script.
  static const EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  std::array<char, 20> hash{};
  if (EVP_Digest(text.data(), text.size(), reinterpret_cast<unsigned char*>(hash.data()), nullptr,
                 algorithm, nullptr) != 1) {
    std::abort();  // OpenSSL is broken
  }
  Sha1 hex{};
  bytes_to_hex({hash.data(), hash.size()}).copy(hex.data(), hex.size());
  return hex;
}

}  // namespace starling::scripts
