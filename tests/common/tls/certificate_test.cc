#include "common/tls/certificate.h"

#include "tests/common/tls/tls_pair.h"

namespace starling::tls {
namespace {

TEST_CASE("a certificate reads as it was asked for") {
  const Issued authority = test::authority("the authority");
  const auto made =
      issue(authority,
            {.name = "a", .names = {"a.c1", "10.0.0.1", "fe80::1"}, .life = std::chrono::days(30)});
  REQUIRE_MESSAGE(made, made.error().message);
  const auto read = read_certificates(made->certificate);
  REQUIRE_MESSAGE(read, read.error().message);
  REQUIRE(read->size() == 1);
  const Certificate& one = read->front();
  CHECK(one.subject == "a");
  CHECK(one.issuer == "the authority");
  CHECK(one.names == std::vector<std::string>{"a.c1", "10.0.0.1", "fe80::1"});
  CHECK_FALSE(one.is_authority);
  const auto left = one.ends - std::chrono::system_clock::now();
  CHECK(left > std::chrono::hours(24 * 30 - 1));
  CHECK(left <= std::chrono::hours(24 * 30));
  CHECK(read_certificates(authority.certificate)->front().is_authority);
}

TEST_CASE("names that are no names, and files that do not belong together, are refused") {
  const Issued authority = test::authority();
  for (const std::string name : {"a b", "a,IP:1.2.3.4", "", "a\nb", "@section"}) {
    CAPTURE(name);
    CHECK_FALSE(issue(authority, {.name = "a", .names = {name}, .life = std::chrono::days(1)}));
  }
  const Issued other = test::authority();
  CHECK_FALSE(
      issue({authority.certificate, other.key}, {.name = "a", .life = std::chrono::days(1)}));
  CHECK_FALSE(read_certificates("no certificate"));
  Pems mixed = test::pems_of(authority, {"a"});
  mixed.key = test::pems_of(authority, {"b"}).key;
  const auto context = Context::make(mixed, {});
  REQUIRE_FALSE(context);
  CHECK(context.error().message == "the key does not belong to the certificate");
}

TEST_CASE("a certificate that is cut off is damage, and one in a comment is none") {
  const std::string whole = test::authority().certificate;
  CHECK_FALSE(read_certificates(whole + whole.substr(0, 200)));
  CHECK(read_certificates("# -----BEGIN CERTIFICATE-----\n" + whole));
}

}  // namespace
}  // namespace starling::tls
