#include "server/access_tools.h"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

#include "server/text_file.h"
#include "wire/tls/password.h"

namespace starling {
namespace {

std::unexpected<std::string> failed_system_call(const std::string& doing) {
  return std::unexpected(doing + ": " + std::strerror(errno));
}

}  // namespace

std::expected<std::string, std::string> read_users_file(const std::string& path) {
  constexpr std::size_t most_mib = 256;
  auto text = read_text_file(path, most_mib);
  if (!text) {
    return std::unexpected("the file " + text.error());
  }
  return text;
}

std::string AccessTools::digest(std::string_view text) { return tls::sha256_digits(text); }
std::string AccessTools::random_digits(std::size_t count) { return tls::random_digits(count); }

void AccessTools::derive(std::string digest, std::string salt,
                         std::function<void(std::string key)> done) {
  if (!worker_) {
    worker_.emplace("passwords");  // logins of a busy machine must not wait for long
  }
  worker_->run(
      [this, digest = std::move(digest), salt = std::move(salt), done = std::move(done)]() mutable {
        loop_.post([done = std::move(done), key = tls::derive_key(digest, salt)]() mutable {
          done(std::move(key));
        });
      });
}

void AccessTools::refused_login(std::string_view remote) {
  rejections_.note(Door::resp, Rejection::login, remote, "wrong user or password");
}

std::expected<std::string, std::string> AccessTools::read_users() {
  return read_users_file(users_file_);
}

// Writes another file first, so that a full disk leaves the old one as it is.
std::expected<void, std::string> AccessTools::write_users(std::string_view text) {
  const std::string fresh = users_file_ + ".new";
  const int file = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (file < 0) {
    return failed_system_call("cannot create " + fresh);
  }
  bool written = true;
  while (written && !text.empty()) {
    const ssize_t size = ::write(file, text.data(), text.size());
    written = size > 0;
    text.remove_prefix(written ? static_cast<std::size_t>(size) : 0);
  }
  written = written && ::fsync(file) == 0;
  const int error = errno;
  ::close(file);
  if (!written || ::rename(fresh.c_str(), users_file_.c_str()) != 0) {
    errno = written ? errno : error;
    auto failure = failed_system_call("cannot write " + users_file_);
    ::unlink(fresh.c_str());
    return failure;
  }
  return {};
}

}  // namespace starling
