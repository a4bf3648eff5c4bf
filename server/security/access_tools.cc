#include "server/security/access_tools.h"

#include <sys/stat.h>
#include <utility>

#include "common/tls/password.h"
#include "server/config/text_file.h"

namespace starling {

Expected<std::string> read_users_file(const std::string& path) {
  constexpr std::size_t max_mib = 256;
  auto text = read_text_file(path, max_mib);
  if (!text) {
    return errors::prefixed("the file ", text.error());
  }
  return text;
}

std::string AccessTools::digest(std::string_view text) { return tls::sha256_digits(text); }
std::string AccessTools::random_digits(std::size_t count) { return tls::random_digits(count); }

void AccessTools::derive(std::string digest, std::string salt,
                         std::function<void(std::string key)> done) {
  worker_.run(
      [this, digest = std::move(digest), salt = std::move(salt), done = std::move(done)]() mutable {
        loop_.post([done = std::move(done), key = tls::derive_key(digest, salt)]() mutable {
          done(std::move(key));
        });
      });
}

void AccessTools::refused_login(std::string_view remote) {
  rejections_.note(Port::resp, Rejection::login, remote, "wrong user or password");
}

void AccessTools::audit(std::string_view action, std::string_view user, std::string_view remote) {
  log_.info("audit", {{"action", std::string(action)},
                      {"user", std::string(user)},
                      {"remote", std::string(remote)}});
}

Expected<std::string> AccessTools::read_users() { return read_users_file(users_file_); }

Expected<void> AccessTools::write_users(std::string_view text) {
  if (const auto replaced = replace_text_file(users_file_, text, S_IRUSR | S_IWUSR); !replaced) {
    return errors::prefixed("the file " + users_file_ + " ", replaced.error());
  }
  return {};
}

}  // namespace starling
