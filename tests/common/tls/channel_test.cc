#include "common/tls/channel.h"

#include <utility>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "tests/common/tls/tls_pair.h"

namespace starling::tls {
namespace {

using test::authority;
using test::context;
using test::End;
using test::pems_of;
using test::talk;
using State = Channel::State;

struct Pair {
  explicit Pair(const Context& server_context, const Context& client_context,
                const std::string& host = "")
      : server{Channel::accept(server_context), {}},
        client{Channel::connect(client_context, host), {}} {}
  End server;
  End client;
};

TEST_CASE("two ends greet and talk, whether bytes arrive one by one or at once") {
  const Context both = context(pems_of(authority(), {"a.c1"}), {.cluster = "c1"});
  for (const std::size_t step : {std::size_t{1}, std::size_t{7}, std::string_view::npos}) {
    CAPTURE(step);
    Pair pair(both, both);
    talk(pair.client, pair.server, step);
    REQUIRE(pair.server.channel.state() == State::open);
    REQUIRE(pair.client.channel.state() == State::open);
    const std::string question(50'000, 'q');  // several records
    const std::string answer = "an answer";
    pair.client.channel.write(question);
    pair.server.channel.write(answer);
    talk(pair.client, pair.server, step);
    CHECK(pair.server.received == question);
    CHECK(pair.client.received == answer);
  }
}

TEST_CASE("a large input needs no more room than promised") {
  const Context both = context(pems_of(authority(), {"a.c1"}), {.cluster = "c1"});
  for (const std::size_t step : {16'000u, 16'500u, 65'536u}) {  // around the size of a record
    CAPTURE(step);
    Pair pair(both, both);
    talk(pair.client, pair.server);
    pair.client.channel.write(std::string(300'000, 't'));
    pair.server.hear(std::exchange(pair.client.channel.output(), {}), step);
    CHECK(pair.server.received.size() == 300'000);
    CHECK(pair.server.channel.state() == State::open);
  }
}

TEST_CASE("nothing is delivered from a record that is cut or changed") {
  const Context both = context(pems_of(authority(), {"a.c1"}), {.cluster = "c1"});
  Pair cut(both, both);
  talk(cut.client, cut.server);
  cut.client.channel.write("secret");
  std::string bytes = std::exchange(cut.client.channel.output(), {});
  cut.server.hear(std::string_view(bytes).substr(0, bytes.size() - 1));
  CHECK(cut.server.received.empty());
  CHECK(cut.server.channel.state() == State::open);
  bytes.back() = static_cast<char>(bytes.back() ^ 1);
  cut.server.hear(std::string_view(bytes).substr(bytes.size() - 1));
  CHECK(cut.server.received.empty());
  CHECK(cut.server.channel.state() == State::failed);
  CHECK(cut.server.channel.error().starts_with("broke the TLS protocol"));
  CHECK_FALSE(cut.server.channel.output().empty());  // an alert
}

TEST_CASE("after close_notify the other end may still send") {
  const Context both = context(pems_of(authority(), {"a.c1"}), {.cluster = "c1"});
  Pair pair(both, both);
  talk(pair.client, pair.server);
  pair.client.channel.write("last words");
  pair.client.channel.finish();
  talk(pair.client, pair.server);
  CHECK(pair.server.received == "last words");
  CHECK(pair.server.channel.state() == State::ended);
  pair.server.channel.write("reply");
  talk(pair.client, pair.server);
  CHECK(pair.client.received == "reply");
}

TEST_CASE("bytes that are no TLS are named") {
  const Context both = context(pems_of(authority(), {"a.c1"}), {.cluster = "c1"});
  Pair pair(both, both);
  pair.client.hear("-ERR this is Redis\r\n");
  CHECK(pair.client.channel.state() == State::failed);
  CHECK(pair.client.channel.error() == "does not speak TLS");
  CHECK_FALSE(pair.client.channel.heard_tls());
}

// Both sentences of a handshake that must fail.
std::pair<std::string, std::string> quarrel(const Context& server, const Context& client,
                                            const std::string& host = "") {
  Pair pair(server, client, host);
  talk(pair.client, pair.server);
  CHECK((pair.server.channel.state() == State::failed ||
         pair.client.channel.state() == State::failed));
  return {pair.server.channel.error(), pair.client.channel.error()};
}

TEST_CASE("each refusal of a certificate is a sentence at both ends") {
  const Issued ours = authority();
  const Issued theirs = authority("another authority");
  const Context good = context(pems_of(ours, {"a.c1", "10.0.0.1"}), {.cluster = "c1"});
  {
    const auto [server, client] = quarrel(good, context(pems_of(ours, {"a.c2"}), {}));
    CHECK(server == "has a certificate that does not name \"c1\"");
    CHECK(client.contains("does not have the name of the cluster"));
  }
  {
    const auto issued = issue(ours, {.name = "c1", .life = test::days(1)});
    REQUIRE(issued);
    const Context named = context({issued->certificate, issued->key, ours.certificate});
    CHECK(quarrel(good, named).first == "has a certificate that does not name \"c1\"");
  }
  {
    Pems stranger = pems_of(theirs, {"a.c1"});
    stranger.authority = ours.certificate;
    const auto [server, client] = quarrel(good, context(stranger));
    CHECK(server == "has a certificate from an unknown CA");
    CHECK(client.contains("does not trust the CA"));
  }
  {
    const auto [server, client] =
        quarrel(good, context(pems_of(ours, {"a.c1"}, test::days(-1)), {}));
    CHECK(server == "has a certificate that has expired");
    CHECK(client == "refuses our certificate: it has expired");
  }
  {
    const auto [server, client] = quarrel(good, context({.authority = ours.certificate}));
    CHECK(server == "has shown no certificate, which this end requires");
    CHECK(client.contains("requires a client certificate"));
  }
  {
    const auto [server, client] = quarrel(good, context(pems_of(theirs, {"a.c1"})));
    CHECK(client == "has a certificate from an unknown CA");
    CHECK(server.contains("does not trust the CA"));
  }
  {
    const auto [server, client] = quarrel(good, context(pems_of(ours, {"a.c1"})), "db.example");
    CHECK(client == "has a certificate that does not name \"db.example\"");
    CHECK(server.contains("cluster or host"));
  }
}

TEST_CASE("a client that names the host or its address is content") {
  const Issued ours = authority();
  const Context server =
      context(pems_of(ours, {"db.example", "10.0.0.1", "::1"}), {.certificate = Ask::optional});
  for (const std::string host : {"db.example", "10.0.0.1", "::1"}) {
    CAPTURE(host);
    Pair pair(server, context({.authority = ours.certificate}), host);
    talk(pair.client, pair.server);
    CHECK(pair.client.channel.state() == State::open);
    CHECK(pair.server.channel.state() == State::open);
  }
}

TEST_CASE("TLS 1.1 and weak ciphers are refused") {
  const Issued ours = authority();
  const Context server = context(pems_of(ours, {"a"}), {.certificate = Ask::never});
  {
    const Context old = context({.authority = ours.certificate});
    SSL_CTX_set_min_proto_version(old.get(), 0);
    SSL_CTX_set_max_proto_version(old.get(), TLS1_1_VERSION);
    SSL_CTX_set_cipher_list(old.get(), "ALL:@SECLEVEL=0");
    const auto [told, heard] = quarrel(server, old);
    CHECK(told == "speaks neither TLS 1.2 nor 1.3");
    CHECK(heard == "refuses TLS 1.2 and 1.3");
  }
  {
    const Context weak = context({.authority = ours.certificate});
    SSL_CTX_set_max_proto_version(weak.get(), TLS1_2_VERSION);
    SSL_CTX_set_cipher_list(weak.get(), "AES128-SHA:AES256-SHA:ECDHE-ECDSA-AES128-SHA");
    CHECK(quarrel(server, weak).first == "knows none of the ciphers that are allowed here");
  }
}

TEST_CASE("a client cannot begin a second handshake") {
  const Issued ours = authority();
  Channel server = Channel::accept(context(pems_of(ours, {"a"}), {.certificate = Ask::never}));
  const Context rules = context({.authority = ours.certificate});
  SSL_CTX_set_max_proto_version(rules.get(), TLS1_2_VERSION);
  SSL_CTX_clear_options(rules.get(), SSL_OP_NO_RENEGOTIATION);
  const std::unique_ptr<SSL, decltype(&SSL_free)> client(SSL_new(rules.get()), &SSL_free);
  BIO* in = BIO_new(BIO_s_mem());
  BIO* out = BIO_new(BIO_s_mem());
  SSL_set_bio(client.get(), in, out);
  SSL_set_connect_state(client.get());
  std::string received;
  const auto exchange = [&] {
    std::vector<char> bytes(100'000);
    int size = 0;
    while ((size = BIO_read(out, bytes.data(), 10'000)) > 0) {
      std::vector<char> plain(100'000);
      received.append(plain.data(),
                      server.read({bytes.data(), static_cast<std::size_t>(size)}, plain));
    }
    const std::string answer = std::exchange(server.output(), {});
    BIO_write(in, answer.data(), static_cast<int>(answer.size()));
  };
  for (int i = 0; i < 5; ++i) {
    SSL_do_handshake(client.get());
    exchange();
  }
  REQUIRE(server.state() == State::open);
  REQUIRE(SSL_renegotiate(client.get()) == 1);
  SSL_do_handshake(client.get());
  exchange();
  CHECK(SSL_do_handshake(client.get()) != 1);  // it got a refusal instead of a ServerHello
  CHECK(SSL_get_error(client.get(), -1) == SSL_ERROR_SSL);
  CHECK(received.empty());
  ERR_clear_error();
}

}  // namespace
}  // namespace starling::tls
