#include <random>

#include <doctest/doctest.h>

#include "common/text/hex.h"
#include "server/net/client_listener.h"
#include "server/net/link_compression.h"
#include "server/net/peer_listener.h"
#include "tests/server/support/fakes.h"

namespace starling::net {
namespace {

using test::client_messages;
using test::FakeConnection;
using test::Remote;

struct ClientBench {
  explicit ClientBench(ClientListener::Limits limits = {})
      : listener(core, limits, counters, rejections) {}

  std::shared_ptr<Remote> connects() {
    auto remote = std::make_shared<Remote>();
    listener.accept(std::make_unique<FakeConnection>(remote));
    return remote;
  }
  std::shared_ptr<Remote> connects_and_greets() {
    auto remote = connects();
    remote->sends(wire::ClientMessage(wire::ClientHello{}));
    return remote;
  }
  // Answers all requests that the core has got.
  void answer_all() {
    for (const auto* request : core.of<replica::ClientRequest>()) {
      wire::Response response;
      response.id = request->request.id;
      response.results.emplace_back(wire::Ok{});
      listener.reply({request->id, std::move(response)});
    }
    core.inputs.clear();
    listener.flush();
  }
  [[nodiscard]] std::uint64_t rejected(Rejection reason) const {
    return rejections.count(Port::client, reason);
  }

  test::NotingCore core;
  test::ReadableLog log;
  ShellCounters counters;
  Rejections rejections{log.log};
  ClientListener listener;
};

wire::ClientMessage request(std::uint64_t id, std::size_t value_size = 0) {
  wire::Request request;
  request.id = id;
  wire::Command command;
  command.key = "k";
  command.args.emplace_back(value_size, 'x');
  request.commands.push_back(std::move(command));
  return wire::ClientMessage(std::move(request));
}

std::string error_of(const Remote& remote) {
  const auto messages = client_messages(remote.sent);
  if (messages.empty()) {
    return "nothing";
  }
  const auto* response = std::get_if<wire::Response>(&messages.back());
  if (response == nullptr || response->id != 0 || response->results.size() != 1) {
    return "no refusal";
  }
  const auto* error = std::get_if<wire::Error>(&response->results[0]);
  return error == nullptr ? "no error" : error->message;
}

TEST_CASE("a client greets, asks and is answered in one write per tick") {
  ClientBench bench;
  const auto remote = bench.connects_and_greets();
  REQUIRE(client_messages(remote->sent).size() == 1);
  CHECK(std::get<wire::ServerHello>(client_messages(remote->sent)[0]).name == "n1");
  remote->sent.clear();
  remote->sends(request(11));
  remote->sends(request(12));
  CHECK(bench.counters.requests_in_flight == 2);
  bench.answer_all();
  const auto messages = client_messages(remote->sent);
  REQUIRE(messages.size() == 2);
  CHECK(std::get<wire::Response>(messages[0]).id == 11);
  CHECK(std::get<wire::Response>(messages[1]).id == 12);
  CHECK(bench.counters.requests_in_flight == 0);
}

TEST_CASE("requests cut at every byte are the same requests") {
  ClientBench bench;
  const auto remote = bench.connects();
  const std::string bytes = wire::encode(wire::ClientMessage(wire::ClientHello{})) +
                            wire::encode(request(1)) + wire::encode(request(2));
  for (const char byte : bytes) {
    remote->sends(std::string_view(&byte, 1));
  }
  CHECK(bench.core.of<replica::ClientRequest>().size() == 2);
}

TEST_CASE("garbage is answered with a sentence, counted, and the connection ends") {
  struct Row {
    std::string bytes;
    Rejection reason;
    std::string sentence;
  };
  wire::ClientHello old;
  old.protocol = wire::protocol_version + 1;
  std::string damaged = wire::encode(wire::ClientMessage(wire::ClientHello{}));
  damaged.back() = static_cast<char>(damaged.back() ^ 1);
  const std::vector<Row> table{
      {"GET / HTTP/1.1\r\nHost: x\r\n\r\n", Rejection::bad_frame, ""},
      {"*1\r\n$4\r\nPING\r\n", Rejection::bad_frame, ""},
      {std::string(8, '\0'), Rejection::bad_frame, ""},
      {std::string(8, '\xff'), Rejection::bad_frame, ""},
      {damaged, Rejection::bad_frame, ""},
      {wire::encode_frame(std::string(16, '\xff')), Rejection::bad_message, ""},
      {wire::encode(request(1)), Rejection::bad_message, "the first message must be a ClientHello"},
      {wire::encode(wire::ClientMessage(old)), Rejection::wrong_protocol,
       "use programs of the same"},
  };
  for (const Row& row : table) {
    ClientBench bench;
    const auto remote = bench.connects();
    remote->sends(row.bytes);
    CAPTURE(row.bytes);
    CHECK(bench.rejected(row.reason) == 1);
    CHECK(remote->finished);
    const std::string error = error_of(*remote);
    CHECK_MESSAGE(error.contains(row.sentence), error);
    CHECK(error.size() > 10);
    CHECK(bench.core.of<replica::ClientRequest>().empty());
    bench.core.clock_us += 3'000'000;
    bench.listener.sweep();
    CHECK(remote->closed);
    CHECK(bench.listener.empty());
  }
}

TEST_CASE("after the hello anything but a request ends the connection") {
  ClientBench bench;
  const auto remote = bench.connects_and_greets();
  remote->sends(wire::ClientMessage(wire::ClientHello{}));
  CHECK(error_of(*remote) == "after the hello only requests are expected");
  CHECK(bench.rejected(Rejection::bad_message) == 1);
}

TEST_CASE("a command of a later version is refused by itself, and the connection goes on") {
  ClientBench bench;
  const auto remote = bench.connects_and_greets();
  wire::Request later;
  later.commands.resize(2);
  later.commands.back().code = static_cast<wire::CommandCode>(9999);
  remote->sends(wire::ClientMessage(later));
  CHECK(error_of(*remote) == "this node does not know a command of the request");
  CHECK(bench.core.of<replica::ClientRequest>().empty());
  CHECK_FALSE(remote->finished);
  remote->sends(request(42));
  CHECK(bench.core.of<replica::ClientRequest>().size() == 1);
}

TEST_CASE("a client that sends no ClientHello within the timeout is disconnected") {
  ClientBench bench;
  const auto silent = bench.connects();
  const auto polite = bench.connects_and_greets();
  bench.core.clock_us += 9'000'000;
  bench.listener.sweep();
  CHECK_FALSE(silent->finished);
  bench.core.clock_us += 2'000'000;
  bench.listener.sweep();
  CHECK(silent->finished);
  CHECK(error_of(*silent) == "no ClientHello came in time");
  CHECK_FALSE(polite->finished);
}

TEST_CASE("one client too many is told so; room that is made is used") {
  ClientListener::Limits limits;
  limits.clients = 2;
  ClientBench bench(limits);
  const auto first = bench.connects_and_greets();
  const auto second = bench.connects_and_greets();
  const auto third = bench.connects();
  CHECK(third->finished);
  CHECK(error_of(*third).contains("has 2 clients already"));
  CHECK(bench.rejected(Rejection::too_many) == 1);
  first->handler->ended();
  const auto fourth = bench.connects_and_greets();
  CHECK_FALSE(fourth->finished);
  CHECK(client_messages(fourth->sent).size() == 1);
}

TEST_CASE("of those sent away only a few linger") {
  ClientListener::Limits limits;
  limits.clients = 1;
  limits.lingering = 3;
  ClientBench bench(limits);
  const auto first = bench.connects_and_greets();
  std::vector<std::shared_ptr<Remote>> others;
  others.reserve(100);
  for (int i = 0; i < 100; ++i) {
    others.push_back(bench.connects());
  }
  CHECK(std::ranges::count_if(others, [](const auto& r) { return !r->closed; }) == 3);
  CHECK(bench.rejected(Rejection::too_many) == 100);
}

TEST_CASE("beyond the cap on requests in flight the socket is not read until half are answered") {
  ClientListener::Limits limits;
  limits.in_flight = 4;
  ClientBench bench(limits);
  const auto remote = bench.connects_and_greets();
  std::string bytes;
  for (std::uint64_t id = 1; id <= 10; ++id) {
    bytes += wire::encode(request(id));
  }
  remote->sends(bytes);
  CHECK(bench.core.of<replica::ClientRequest>().size() == 4);
  CHECK(remote->paused);
  bench.answer_all();
  CHECK(bench.core.of<replica::ClientRequest>().size() == 4);
  CHECK(remote->paused);
  bench.answer_all();
  CHECK(bench.core.of<replica::ClientRequest>().size() == 2);
  CHECK_FALSE(remote->paused);
  bench.answer_all();
  CHECK(client_messages(remote->sent).size() == 11);
}

TEST_CASE("the requests of a client wait until it has read its replies") {
  ClientListener::Limits limits;
  limits.unsent = 1000;
  ClientBench bench(limits);
  const auto slow = bench.connects_and_greets();
  slow->stuck = true;
  for (std::uint64_t id = 0; id < 40; ++id) {
    slow->sends(request(id));
  }
  bench.answer_all();
  slow->sends(request(40));
  bench.answer_all();
  CHECK(slow->paused);
  CHECK(bench.counters.client_requests == 40);
  slow->stuck = false;
  slow->takes();
  bench.answer_all();
  CHECK_FALSE(slow->paused);
  CHECK(client_messages(slow->sent).size() == 42);
}

TEST_CASE("a client that reads nothing for a minute is cut off alone") {
  ClientListener::Limits limits;
  limits.unsent = 1000;
  ClientBench bench(limits);
  const auto slow = bench.connects_and_greets();
  const auto other = bench.connects_and_greets();
  slow->stuck = true;
  for (std::uint64_t id = 0; id < 40; ++id) {
    slow->sends(request(id));
  }
  other->sends(request(1));
  bench.answer_all();
  for (int second = 0; second <= 60; ++second) {
    CHECK_FALSE(slow->closed);
    bench.listener.sweep();
    bench.core.clock_us += 1'000'000;
  }
  CHECK(slow->closed);
  CHECK_FALSE(other->closed);
  CHECK(bench.rejected(Rejection::slow_reader) == 1);
  CHECK(client_messages(other->sent).size() == 2);
  CHECK(bench.counters.client_buffered_bytes == 0);
}

TEST_CASE("when all together hold too much, the largest is cut off") {
  ClientListener::Limits limits;
  limits.held = 100'000;
  ClientBench bench(limits);
  const auto large = bench.connects_and_greets();
  const auto small = bench.connects_and_greets();
  const std::string big = wire::encode(request(1, 200'000));
  large->sends(std::string_view(big).substr(0, 70'000));
  small->sends(std::string_view(big).substr(0, 20'000));
  CHECK_FALSE(large->closed);
  small->sends(std::string_view(big).substr(20'000, 20'000));
  CHECK(large->closed);
  CHECK_FALSE(small->closed);
  CHECK(bench.rejected(Rejection::memory) == 1);
  CHECK(bench.counters.client_buffered_bytes == 40'000);
}

TEST_CASE("a client that goes takes back what it waits for") {
  ClientBench bench;
  const auto remote = bench.connects_and_greets();
  remote->sends(request(1));
  remote->sends(request(2));
  remote->handler->broken();
  const auto disconnects = bench.core.of<replica::ClientGone>();
  REQUIRE(disconnects.size() == 1);
  CHECK(disconnects[0]->ids.size() == 2);
  CHECK(bench.counters.requests_in_flight == 0);
  bench.answer_all();  // the answers come too late, and do no harm
  CHECK(bench.listener.empty());
}

TEST_CASE("a client that stops writing still gets its answers") {
  ClientBench bench;
  const auto remote = bench.connects_and_greets();
  remote->sends(request(1));
  remote->handler->ended();
  CHECK_FALSE(remote->closed);
  bench.answer_all();
  CHECK(client_messages(remote->sent).size() == 2);
  CHECK(remote->finished);
}

TEST_CASE("answers may come in any order") {
  ClientBench bench;
  const auto remote = bench.connects_and_greets();
  for (std::uint64_t id = 0; id < 5; ++id) {
    remote->sends(request(id));
  }
  std::ranges::reverse(bench.core.inputs);
  bench.answer_all();
  CHECK(client_messages(remote->sent).size() == 6);
  CHECK(bench.counters.requests_in_flight == 0);
}

TEST_CASE("draining answers what is in flight, then closes") {
  ClientBench bench;
  const auto idle = bench.connects_and_greets();
  const auto busy = bench.connects_and_greets();
  busy->sends(request(1));
  bench.listener.drain();
  CHECK(idle->finished);
  CHECK_FALSE(busy->finished);
  bench.answer_all();
  CHECK(busy->finished);
  CHECK(client_messages(busy->sent).size() == 2);
}

TEST_CASE("requests that arrive during a full tick wait in order for the next tick") {
  ClientBench bench;
  const auto first = bench.connects_and_greets();
  const auto second = bench.connects_and_greets();
  bench.core.full = true;
  second->sends(request(2));
  first->sends(request(1));
  CHECK(bench.core.inputs.empty());
  CHECK(first->paused);
  bench.core.full = false;
  bench.listener.flush();
  const auto requests = bench.core.of<replica::ClientRequest>();
  REQUIRE(requests.size() == 2);
  CHECK(requests.front()->request.id == 2);
  CHECK_FALSE(first->paused);
  bench.answer_all();
  CHECK(client_messages(first->sent).size() == 2);
}

struct PeerBench {
  explicit PeerBench(PeerListener::Limits limits = {})
      : listener(core, limits, counters, rejections) {}

  std::shared_ptr<Remote> connects(std::optional<replica::DialId> dial = std::nullopt) {
    auto remote = std::make_shared<Remote>();
    auto connection = std::make_unique<FakeConnection>(remote);
    dial ? listener.dialed(*dial, std::move(connection)) : listener.accept(std::move(connection));
    return remote;
  }

  test::NotingCore core;
  test::ReadableLog log;
  ShellCounters counters;
  Rejections rejections{log.log};
  PeerListener listener;
};

wire::PeerMessage hello() {
  wire::Hello hello;
  hello.cluster = "c";
  hello.name = "n2";
  return wire::PeerMessage(std::move(hello));
}

TEST_CASE("the core hears of a connection, then of its messages, then of its end") {
  PeerBench bench;
  const auto remote = bench.connects(7);
  remote->sends(hello());
  remote->sends(wire::PeerMessage(wire::Heartbeat{}));
  remote->handler->ended();
  REQUIRE(bench.core.inputs.size() == 4);
  CHECK(std::get<replica::PeerConnected>(bench.core.inputs[0]).dial == 7);
  const auto& first = std::get<replica::PeerReceived>(bench.core.inputs[1]);
  CHECK(std::holds_alternative<wire::Hello>(first.message));
  CHECK(first.bytes == wire::encode(hello()).size());
  CHECK(std::get<replica::PeerClosed>(bench.core.inputs[3]).connection == first.connection);
  CHECK(bench.listener.empty());
}

TEST_CASE("a peer that talks nonsense is closed and counted") {
  PeerBench bench;
  const auto bad_frame = bench.connects();
  bad_frame->sends(std::string(8, '\xff'));
  CHECK(bad_frame->closed);
  CHECK(bench.rejections.count(Port::peer, Rejection::bad_frame) == 1);
  const auto bad_message = bench.connects();
  bad_message->sends(wire::encode_frame(std::string(16, '\xff')));
  CHECK(bad_message->closed);
  CHECK(bench.rejections.count(Port::peer, Rejection::bad_message) == 1);
  CHECK(bench.core.of<replica::PeerClosed>().size() == 2);
}

TEST_CASE("a peer is heard also while clients fill every tick") {
  PeerBench bench;
  const auto remote = bench.connects();
  bench.core.full = true;
  remote->sends(hello());
  CHECK_FALSE(remote->paused);
  CHECK(bench.core.of<replica::PeerReceived>().size() == 1);
}

TEST_CASE("of a message that is long in coming the core hears each second that it comes") {
  PeerBench bench;
  const auto remote = bench.connects();
  remote->sends(hello());
  const std::string frame = wire::encode(wire::PeerMessage(wire::Heartbeat{}));
  const auto heard_events = [&] { return bench.core.of<replica::PeerHeard>().size(); };
  for (std::size_t at = 0; at + 1 < frame.size(); ++at) {
    remote->sends(frame.substr(at, 1));
    bench.core.clock_us += 500'000;
  }
  CHECK(heard_events() == (frame.size() - 2) / 2);
  CHECK(bench.core.of<replica::PeerReceived>().size() == 1);
  remote->sends(frame.substr(frame.size() - 1));
  CHECK(bench.core.of<replica::PeerReceived>().size() == 2);
}

TEST_CASE("before its hello a peer may not send much") {
  PeerBench bench;
  const auto remote = bench.connects();
  std::string header(8, '\0');
  header[2] = 0x20;  // 2 MiB
  remote->sends(header);
  CHECK(remote->closed);
}

TEST_CASE("a silent stranger at the peer listener is closed") {
  PeerBench bench;
  const auto silent = bench.connects();
  const auto member = bench.connects();
  member->sends(hello());
  bench.core.clock_us += 11'000'000;
  bench.listener.sweep();
  CHECK(silent->closed);
  CHECK_FALSE(member->closed);
}

TEST_CASE("peers share a frame only if their pushes are the same") {
  std::vector<wire::Push> pushes(8);
  for (wire::Push& push : pushes) {
    push.run.first = 1;
    push.run.last = 2;
  }
  pushes[2].run.origin.nonce = 1;
  pushes[3].run.first = 2;
  pushes[4].run.last = 3;
  pushes[5].answers_pull = true;
  pushes[6].ack_may_wait = true;
  pushes[7].has_format_2 = true;
  PeerBench bench;
  std::vector<std::shared_ptr<Remote>> remotes;
  for (const wire::Push& push : pushes) {
    remotes.push_back(bench.connects());
    bench.listener.send({bench.core.of<replica::PeerConnected>().back()->connection, push});
  }
  bench.listener.flush();
  for (std::size_t i = 0; i < pushes.size(); ++i) {
    CAPTURE(i);
    CHECK(remotes[i]->sent == wire::encode(pushes[i]));
  }
}

TEST_CASE("last words leave before the core's close does") {
  PeerBench bench;
  const auto remote = bench.connects();
  remote->sends(hello());
  const auto id = bench.core.of<replica::PeerConnected>()[0]->connection;
  bench.listener.send({id, wire::PeerMessage(wire::Goodbye{})});
  bench.listener.close({id});
  bench.listener.flush();
  CHECK(remote->finished);
  CHECK(remote->sent == wire::encode(wire::PeerMessage(wire::Goodbye{})));
  remote->handler->ended();
  CHECK(bench.core.of<replica::PeerClosed>().empty());  // the core has closed the connection itself
  CHECK(bench.listener.empty());
}

// The plain frames of a peer that compresses.
std::string hello_and_switch() {
  wire::Hello hello;
  hello.wants_zstd = true;
  return wire::encode(wire::PeerMessage(hello)) +
         wire::encode(wire::PeerMessage(wire::Compressed{}));
}

std::string compressed(std::string_view plain) {
  std::string out;
  REQUIRE(LinkCompressor().compress(plain, true, out));
  return out;
}

std::string noise(std::size_t size) {
  std::mt19937 random(1);
  std::string bytes(size, '\0');
  std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
  return bytes;
}

// A connection on which the core can begin to compress.
struct CompressionBench : PeerBench {
  void accept_hello() {
    listener.send({1, wire::Compressed{}});
    listener.flush();
  }
  [[nodiscard]] std::size_t messages() const { return core.of<replica::PeerReceived>().size(); }
  // The bytes behind our Compressed.
  [[nodiscard]] std::string plain_output() const {
    LinkDecompressor decompressor;
    decompressor.feed(
        remote->sent.substr(wire::encode(wire::PeerMessage(wire::Compressed{})).size()));
    std::string plain;
    for (auto part = decompressor.next(); !part.value().empty(); part = decompressor.next()) {
      plain += *part;
    }
    return plain;
  }

  std::shared_ptr<Remote> remote = connects();
};

TEST_CASE("the switch to compression may fall anywhere within the bytes of a read") {
  const wire::PeerMessage last = wire::Strong{"behind the switch"};
  const std::string stream = hello_and_switch() + compressed(wire::encode(last));
  for (std::size_t cut = 1; cut < stream.size(); ++cut) {
    for (const bool is_accepted_first : {false, true}) {
      CAPTURE(cut);
      CompressionBench bench;
      bench.remote->sends(stream.substr(0, cut));
      if (is_accepted_first) {
        bench.accept_hello();
      }
      bench.remote->sends(stream.substr(cut));
      if (!is_accepted_first) {
        bench.accept_hello();
      }
      REQUIRE(bench.messages() == 3);
      CHECK(bench.core.of<replica::PeerReceived>().back()->message == last);
      CHECK_FALSE(bench.remote->paused);
    }
  }
}

TEST_CASE("nothing is decompressed before the core has accepted a Hello") {
  CompressionBench bench;
  bench.remote->sends(hello_and_switch() + "no zstd");
  bench.listener.flush();
  CHECK(bench.remote->paused);
  CHECK_FALSE(bench.remote->closed);
  bench.accept_hello();
  CHECK(bench.remote->closed);
  CHECK(bench.rejections.count(Port::peer, Rejection::bad_frame) == 1);
}

TEST_CASE("a peer may switch to compression only once, and only after it has offered that") {
  const std::string again = wire::encode(wire::PeerMessage(wire::Compressed{}));
  for (const std::string& stream : {again, wire::encode(hello()) + again,
                                    wire::encode(wire::PeerMessage(wire::Guest{})) + again,
                                    hello_and_switch() + compressed(again)}) {
    CompressionBench bench;
    bench.accept_hello();
    bench.remote->sends(stream);
    CHECK(bench.rejections.count(Port::peer, Rejection::bad_message) == 1);
  }
}

TEST_CASE("endless zeros, a larger window, an older format and an end of the stream are refused") {
  using namespace std::string_literals;
  for (const std::string& stream :
       {compressed(std::string(8u << 20, '\0')), "\x28\xB5\x2F\xFD\x00\x40\x00\x00\x00"s,
        "\x27\xB5\x2F\xFD\x00\x38\x00\x00\x00"s, "\x28\xB5\x2F\xFD\x00\x38\x01\x00\x00"s}) {
    CompressionBench bench;
    bench.accept_hello();
    bench.remote->sends(hello_and_switch() + stream);
    CHECK(bench.rejections.count(Port::peer, Rejection::bad_frame) == 1);
  }
}

TEST_CASE("a tick decompresses one MiB of a link, and the socket waits meanwhile") {
  CompressionBench bench;
  bench.accept_hello();
  const wire::PeerMessage large = wire::Strong{std::string(8u << 20, '\0')};
  bench.remote->sends(hello_and_switch() + compressed(wire::encode(large)));
  std::size_t ticks = 0;
  for (; bench.messages() < 3 && ticks < 100; ++ticks) {
    CHECK(bench.remote->paused);
    CHECK(bench.core.of<replica::TickRequested>().size() > ticks);
    bench.listener.flush();
  }
  CHECK(ticks == 9);
  CHECK_FALSE(bench.remote->paused);
}

TEST_CASE("a peer is heard while a compressed block arrives slowly") {
  CompressionBench bench;
  bench.accept_hello();
  bench.remote->sends(hello_and_switch());
  const std::string letters = bytes_to_hex(noise(50'000));
  const std::string block = compressed(wire::encode(wire::PeerMessage(wire::Strong{letters})));
  constexpr std::size_t bytes_per_second = 8000;
  for (std::size_t second = 0; second < 6; ++second) {
    bench.core.clock_us += 1'000'000;
    bench.remote->sends(block.substr(second * bytes_per_second, bytes_per_second));
  }
  CHECK(bench.messages() == 2);
  CHECK(bench.core.of<replica::PeerHeard>().size() == 6);
}

TEST_CASE("a tick compresses 256 KiB of a link, and a link that closes sends the rest first") {
  CompressionBench bench;
  bench.accept_hello();
  const wire::PeerMessage large = wire::Strong{std::string(1u << 20, 'x')};
  bench.listener.send({1, large});
  bench.listener.flush();
  CHECK(bench.plain_output().size() == 256u << 10);
  bench.listener.sweep();
  CHECK(bench.counters.peer_buffered_bytes == wire::encode(large).size() - (256u << 10));
  const auto reports = bench.core.of<replica::PeerCompressed>();
  REQUIRE(reports.size() == 1);
  CHECK(reports.front()->plain_bytes == 256u << 10);
  CHECK(reports.front()->compressed_bytes < 1000);
  bench.listener.close({1});
  for (int tick = 0; tick < 4; ++tick) {
    CHECK_FALSE(bench.remote->finished);
    bench.listener.flush();
  }
  CHECK(bench.remote->finished);
  CHECK((bench.plain_output() == wire::encode(large)));
}

TEST_CASE("a peer that never reads is closed before it costs much") {
  PeerListener::Limits limits;
  limits.unsent = 10'000;
  PeerBench bench(limits);
  const auto remote = bench.connects();
  remote->sends(hello());
  remote->stuck = true;
  const auto id = bench.core.of<replica::PeerConnected>()[0]->connection;
  for (int i = 0; i < 1000 && !remote->closed; ++i) {
    bench.listener.send({id, wire::PeerMessage(wire::Heartbeat{})});
    bench.listener.flush();
  }
  CHECK(remote->closed);
  CHECK(bench.rejections.count(Port::peer, Rejection::slow_reader) == 1);
  CHECK(bench.core.of<replica::PeerClosed>().size() == 1);
}

}  // namespace
}  // namespace starling::net
