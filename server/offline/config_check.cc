#include "server/offline/config_check.h"

#include <filesystem>
#include <string_view>

#include "common/tls/password.h"
#include "server/resp/users_file.h"
#include "server/security/access_tools.h"
#include "server/security/first_users.h"
#include "server/security/tls_files.h"

namespace starling {
namespace {

std::optional<std::string> problem_of_certificates(const Config& config) {
  Log log;
  Rejections rejections(log);
  const auto files =
      TlsFiles::open(*config.tls, config.cluster, !config.join.empty(), log, rejections);
  return files ? std::nullopt : std::optional("TLS: " + files.error().message);
}

// The directory and its parent may be missing, because people check a file on another machine.
std::optional<std::string> problem_of_directory(const std::filesystem::path& data) {
  std::error_code ignored;
  const std::filesystem::path name = data.has_filename() ? data : data.parent_path();
  const bool exists = std::filesystem::exists(std::filesystem::symlink_status(name, ignored));
  return exists && !std::filesystem::is_directory(name, ignored)
             ? std::optional("--data: " + data.string() + " is no directory")
             : std::nullopt;
}

// Nothing is stored, so the digest of a password stands for its key, which takes long to derive.
resp::KeyOfPassword digests_as_keys(const resp::User&) {
  return [](std::string_view digest, std::string_view salt) {
    return resp::Password::Key{std::string(salt), std::string(digest)};
  };
}

std::optional<std::string> problem_of_users(const std::string& path) {
  const auto text = read_users_file(path);
  const auto users = text ? resp::parse_users_file(*text, tls::sha256_digits, digests_as_keys)
                          : std::unexpected(text.error());
  return users ? std::nullopt : std::optional("--acl-file: " + path + ": " + users.error().message);
}

}  // namespace

std::optional<std::string> problem_of_files(const Config& config) {
  if (auto problem = problem_of_directory(config.data)) {
    return problem;
  }
  if (auto problem = config.tls ? problem_of_certificates(config) : std::nullopt) {
    return problem;
  }
  if (!config.default_password_file.empty()) {
    if (const auto password = read_password_file(config.default_password_file); !password) {
      return password.error().message;
    }
  }
  return config.acl_file.empty() ? std::nullopt : problem_of_users(config.acl_file);
}

}  // namespace starling
