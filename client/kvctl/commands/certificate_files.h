// The files of `kvctl cert`, named and laid out as cert-manager and step-ca do it.
#pragma once

#include <chrono>
#include <filesystem>
#include <string>
#include <vector>

#include "common/error.h"
#include "common/tls/certificate.h"

namespace starling::cli {

// DIRECTORY/ca.crt and DIRECTORY/ca.key. Fails if there is a CA already.
[[nodiscard]] Expected<void> write_ca(const std::filesystem::path& directory,
                                      const std::string& cluster, std::chrono::days life);

// DIRECTORY/NAME/tls.crt, tls.key and ca.crt, signed by the CA in DIRECTORY. Replaces older
// ones.
[[nodiscard]] Expected<void> write_certificate(const std::filesystem::path& directory,
                                               const tls::Request& request);

// DIRECTORY/browser.p12 with tls.crt and tls.key, encrypted with DIRECTORY/browser.password.
[[nodiscard]] Expected<void> write_browser_file(const std::filesystem::path& directory);

// A random password in the first line of the file, unless the file is there already.
[[nodiscard]] Expected<void> write_password(const std::filesystem::path& file);

// The cluster for which the authority in the directory was made; "starling" if it does not say.
[[nodiscard]] std::string cluster_of_ca(const std::filesystem::path& directory);

// The names for the certificate of a node: the cluster, this machine and the given hosts. Without
// hosts, those of its present certificate stay.
[[nodiscard]] std::vector<std::string> names_of_node(const std::filesystem::path& directory,
                                                     const std::string& name,
                                                     const std::string& cluster,
                                                     const std::vector<std::string>& hosts);
// True if DIRECTORY/NAME has the certificate of a node.
[[nodiscard]] bool has_node(const std::filesystem::path& directory, const std::string& name);

}  // namespace starling::cli
