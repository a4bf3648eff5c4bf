#include "server/security/tls_files.h"

#include <fstream>
#include <thread>

#include <doctest/doctest.h>

#include "tests/common/tls/tls_pair.h"
#include "tests/server/support/fakes.h"
#include "tests/support/temp_dir.h"

namespace starling {
namespace {

struct CertificateBench {
  CertificateBench() { write(test::pems_of(authority, {"a.c1"})); }

  void write(const tls::Pems& pems) const {
    std::ofstream(directory / "tls.crt") << pems.certificate;
    std::ofstream(directory / "tls.key") << pems.key;
    std::ofstream(directory / "ca.crt") << pems.authority;
  }
  [[nodiscard]] TlsConfig config() const {
    return {.certificate = directory / "tls.crt",
            .key = directory / "tls.key",
            .authority = directory / "ca.crt"};
  }
  [[nodiscard]] auto open() { return TlsFiles::open(config(), "c1", false, log.log, rejections); }

  test::TempDir directory;
  tls::Issued authority = test::authority();
  test::ReadableLog log;
  Rejections rejections{log.log};
};

TEST_CASE("changed certificates are loaded once they fit together and lie still") {
  CertificateBench bench;
  auto files = bench.open();
  REQUIRE_MESSAGE(files, files.error().message);
  const auto before = files->rules().client;
  CHECK_FALSE(files->poll());

  tls::Pems renewed = test::pems_of(bench.authority, {"a.c1"}, std::chrono::days(5));
  renewed.certificate += "\n";  // another size, because the clock of files is coarse
  std::ofstream(bench.directory / "tls.crt") << renewed.certificate;
  CHECK_FALSE(files->poll());  // has just changed
  CHECK_FALSE(files->poll());  // does not fit the key
  CHECK(bench.log.text().contains("the key does not belong to the certificate"));
  CHECK(files->rules().client == before);

  bench.write(renewed);
  std::filesystem::last_write_time(bench.directory / "tls.key",
                                   std::filesystem::file_time_type::clock::now());
  CHECK_FALSE(files->poll());
  CHECK(files->poll());
  CHECK(files->rules().client != before);
  CHECK(files->expiries().front().expiry < files->expiries().back().expiry);
  CHECK_FALSE(files->poll());
}

TEST_CASE("a new certificate that the members would refuse is not used") {
  CertificateBench bench;
  auto files = bench.open();
  REQUIRE(files);
  bench.write(test::pems_of(bench.authority, {"a.starling", "ac1"}));
  CHECK_FALSE(files->reload());
  CHECK(bench.log.text().contains("does not name"));
  bench.write(test::pems_of(bench.authority, {"A.C1"}));
  CHECK(files->reload());
}

TEST_CASE("a certificate is reported in the last tenth of its lifetime") {
  using namespace std::chrono_literals;
  CertificateBench bench;
  bench.write(test::pems_of(bench.authority, {"a.c1"}, std::chrono::days(4)));  // since yesterday
  const auto files = bench.open();
  const auto expiry = files.value().expiries().front().expiry;
  CHECK(files->warnings(expiry - 13h, true).empty());
  CHECK(files->warnings(expiry - 11h, true).at(0).contains("tls.crt expires in under 12 h"));
  CHECK(files->warnings(expiry, true).at(0).contains("tls.crt has expired"));
}

TEST_CASE("a wrong file is named at the start, and an open key is warned of") {
  CertificateBench bench;
  std::filesystem::permissions(bench.directory / "tls.key",
                               static_cast<std::filesystem::perms>(0644));
  REQUIRE(bench.open());
  CHECK(bench.log.text().contains("every user of this machine can read the key"));
  std::ofstream(bench.directory / "ca.crt") << "nothing";
  const auto broken = bench.open();
  REQUIRE_FALSE(broken);
  CHECK_MESSAGE(broken.error().message.contains("ca.crt: is not a PEM file"),
                broken.error().message);
  std::filesystem::remove(bench.directory / "tls.key");
  CHECK(bench.open().error().message.contains("tls.key: No such file"));
}

}  // namespace
}  // namespace starling
