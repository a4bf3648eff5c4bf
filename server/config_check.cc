#include "server/config_check.h"

#include <filesystem>
#include <string_view>

#include "server/access_tools.h"
#include "server/first_users.h"
#include "server/resp/users_file.h"
#include "server/tls_files.h"
#include "wire/tls/password.h"

namespace starling {
namespace {

std::optional<std::string> problem_of_certificates(const Config& config) {
  Log log;
  Rejections rejections(log);
  const auto files = TlsFiles::open(*config.tls, config.cluster, log, rejections);
  return files ? std::nullopt : std::optional("TLS: " + files.error());
}

// The user who checks may lack the rights of the one who runs kvd, so these do not count.
std::optional<std::string> problem_of_directory(const std::filesystem::path& data) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const fs::path whole = fs::absolute(data, ignored).lexically_normal();
  const fs::path parent = (whole.has_filename() ? whole : whole.parent_path()).parent_path();
  if (fs::exists(whole, ignored) && !fs::is_directory(whole, ignored)) {
    return "--data: " + data.string() + " is no directory";
  }
  if (fs::status(parent / "", ignored).type() == fs::file_type::not_found) {
    return "--data: " + data.string() + " cannot be created: there is no directory " +
           parent.string();
  }
  return std::nullopt;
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
  return users ? std::nullopt : std::optional("--acl-file: " + path + ": " + users.error());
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
      return password.error();
    }
  }
  return config.acl_file.empty() ? std::nullopt : problem_of_users(config.acl_file);
}

}  // namespace starling
