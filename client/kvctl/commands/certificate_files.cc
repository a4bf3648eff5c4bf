#include "client/kvctl/commands/certificate_files.h"

#include <algorithm>
#include <string_view>

#include "client/kvctl/base/input.h"
#include "common/file/atomic_file.h"
#include "common/tls/password.h"
#include "common/try.h"

namespace starling::cli {
namespace {

namespace fs = std::filesystem;

const std::string ca_suffix = " authority";  // its subject is "shop authority"

// An empty one if the file is missing or corrupt.
tls::Certificate certificate_in(const fs::path& file) {
  const auto found = tls::read_certificates(read_whole(file).value_or(""));
  return found ? found->front() : tls::Certificate();
}

// Replaces the file in one step, so that a running kvd never reads half of it.
Expected<void> replace_file(const fs::path& path, std::string_view text, mode_t mode) {
  if (const auto written = write_file_atomically(path, text, mode); !written) {
    return errors::system("cannot write " + path.string() + ": " + written.error().message());
  }
  return {};
}

Expected<void> make_directory(const fs::path& path) {
  std::error_code error;
  fs::create_directories(path, error);
  if (error) {
    return errors::system("cannot make the directory " + path.string() + ": " + error.message());
  }
  return {};
}

}  // namespace

Expected<void> write_ca(const fs::path& directory, const std::string& cluster,
                        std::chrono::days life) {
  if (fs::exists(directory / "ca.key") || fs::exists(directory / "ca.crt")) {
    return errors::system(directory.string() +
                          " already has a CA; a new one would invalidate its certificates");
  }
  const auto authority = TRY(tls::make_authority(cluster + ca_suffix, life));
  TRY(make_directory(directory));
  TRY(replace_file(directory / "ca.key", authority.key, 0600));
  return replace_file(directory / "ca.crt", authority.certificate, 0644);
}

Expected<void> write_certificate(const fs::path& directory, const tls::Request& request) {
  const auto certificate = read_whole(directory / "ca.crt");
  const auto key = read_whole(directory / "ca.key");
  if (!certificate || !key) {
    return errors::system((!certificate ? certificate.error().message : key.error().message) +
                          "; `kvctl cert new` makes the CA");
  }
  const auto issued = TRY(tls::issue({*certificate, *key}, request));
  const fs::path own = directory / request.name;
  TRY(make_directory(own));
  TRY(replace_file(own / "ca.crt", *certificate, 0644));
  TRY(replace_file(own / "tls.key", issued.key, 0600));
  return replace_file(own / "tls.crt", issued.certificate, 0644);
}

Expected<void> write_browser_file(const fs::path& directory) {
  TRY(write_password(directory / "browser.password"));
  const auto certificate = read_whole(directory / "tls.crt");
  const auto key = read_whole(directory / "tls.key");
  const auto password = read_whole(directory / "browser.password");
  for (const auto* file : {&certificate, &key, &password}) {
    if (!*file) {
      return std::unexpected(file->error());
    }
  }
  const auto bundle = TRY(tls::to_pkcs12({*certificate, *key}, directory.filename(),
                                         password->substr(0, password->find('\n'))));
  return replace_file(directory / "browser.p12", bundle, 0600);
}

Expected<void> write_password(const fs::path& file) {
  constexpr std::size_t digits = 32;
  if (fs::exists(file)) {
    return {};
  }
  return replace_file(file, tls::random_digits(digits) + "\n", 0600);
}

std::string cluster_of_ca(const fs::path& directory) {
  const std::string subject = certificate_in(directory / "ca.crt").subject;
  const std::string cluster = subject.substr(0, subject.find(' '));
  return subject == cluster + ca_suffix ? cluster : "starling";
}

bool has_node(const fs::path& directory, const std::string& name) {
  const auto names = certificate_in(directory / name / "tls.crt").names;
  return names.size() > 1 && names[0].starts_with(name + ".") && names[1] == name;
}

std::vector<std::string> names_of_node(const fs::path& directory, const std::string& name,
                                       const std::string& cluster,
                                       const std::vector<std::string>& hosts) {
  std::vector<std::string> names{name + "." + cluster, name, "localhost", "127.0.0.1", "::1"};
  std::vector<std::string> others = hosts;
  if (hosts.empty() && has_node(directory, name)) {
    others = certificate_in(directory / name / "tls.crt").names;
    others.erase(others.begin());  // the cluster, which may be another one now
  }
  for (const std::string& host : others) {
    if (std::ranges::find(names, host) == names.end()) {
      names.push_back(host);
    }
  }
  return names;
}

}  // namespace starling::cli
