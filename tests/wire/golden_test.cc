// The formats of version 1 are final. All later versions must read these bytes in the same way
// (docs/internals/peer-protocol.md, "Versions").
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "wire/codec.h"

namespace starling::wire {
namespace {

// The name and the frame of each message.
constexpr std::pair<std::string_view, std::string_view> golden[] = {
#include "tests/wire/golden/protocol_1.inc"
};

const Origin a{0xA1, 16'000, 7};
const Origin b{0xB2, 16'001, 8};

VersionVector seen() {
  VersionVector out;
  out.seal(0xA1, 15'999);
  out.advance({a, 300});
  out.advance({b, 2});
  return out;
}

std::vector<std::pair<std::string, PeerMessage>> peer_messages() {
  const Member member{.node = 0xB2,
                      .name = "two",
                      .peer_address = "10.0.0.2:7000",
                      .client_address = "10.0.0.2:7001",
                      .state = MemberState::left,
                      .revision = 77};
  const StreamHash end{.origin = a, .n = 300, .hash = 0x1234'5678'9ABC'DEF0};
  const Run run{.origin = a,
                .first = 299,
                .last = 300,
                .hash_before = 5,
                .deps_before = seen(),
                .entries = "\3abc"};
  return {
      {"hello", Hello{.feature_level = 1,
                      .cluster = "birds",
                      .node = 0xA1,
                      .name = "one",
                      .origin = a,
                      .previous = Origin{0xA1, 15'999, 3},
                      .applied = seen(),
                      .hashes = {end},
                      .durable = seen(),
                      .floor = seen(),
                      .stable = seen(),
                      .members = {member},
                      .clock_ms = 1'790'000'000'000,
                      .ready = true,
                      .deadline_clock_ms = 1'790'000'000'001,
                      .clocks = {{b, 1'790'000'060'000}},
                      .resp_address = "10.0.0.1:6380",
                      .predecessors = {0xC3}}},
      {"push", Push{.run = run, .answers_pull = true}},
      {"pull", Pull{.origin = b, .after = 2, .upto = 9}},
      {"pull_nack", PullNack{.origin = b, .floor = 5}},
      {"ack", Ack{.applied = seen(),
                  .durable = seen(),
                  .received_bytes = 1000,
                  .credit_bytes = 2000,
                  .message_bytes = 3000}},
      {"heartbeat", Heartbeat{.applied = seen(),
                              .durable = seen(),
                              .hlc = 99,
                              .clock_ms = 1'790'000'000'000,
                              .stable = seen(),
                              .ops_per_second = 12,
                              .members_hash = 13,
                              .ready = true,
                              .deadline_clock_ms = 1'790'000'000'001,
                              .clocks = {{b, 1'790'000'060'000}},
                              .echo = {.sent_us = 21, .heard_us = 22, .held_us = 23},
                              .linked = {24, 25},
                              .open_write_us = 26}},
      {"member_facts", MemberFacts{.members = {member}, .predecessors = {0xC3}}},
      {"digest_request", DigestRequest{.id = 4, .wait_ms = 2500}},
      {"digest_reply",
       DigestReply{.id = 4, .applied = seen(), .digest = {.high = 1, .low = 2}, .cells = 3}},
      {"goodbye", Goodbye{.reason = Goodbye::Reason::fork, .detail = "two histories"}},
      {"state_pull",
       StatePull{.cut = 3, .after = "key", .symbols = 256, .salt = 9, .only = "01234567"}},
      {"state_rows", StateRows{.cut = 3,
                               .after = "key",
                               .about = "about",
                               .symbols = "symbols",
                               .rows = "rows",
                               .complete = true,
                               .ends = "ends",
                               .salt = 9}},
      {"interest",
       Interest{
           .more = {1, 0xFFFF}, .less = {2}, .everything = true, .listeners = {{0x0102030405, 6}}}},
      {"messages",
       Messages{.messages = {{.channel = "news", .text = "hello", .to_shard = true}}, .first = 8}},
      {"closed", Closed{.node = 0xA1,
                        .epoch = 15'999,
                        .ends = {end},
                        .durable = true,
                        .promised = true,
                        .asks = true}},
      {"strong", Strong{"bytes of strong::Message"}},
      {"guest", Guest{"bytes of a GuestMessage"}},
      {"usage", Usage{.bound = {.max_bytes = 1 << 20, .policy = 1, .since_ms = 1'790'000'000'000},
                      .uses = "one use.",
                      .received_bytes = 16}},
      {"compressed", Compressed{}},
  };
}

std::vector<std::pair<std::string, ClientMessage>> client_messages() {
  const Command command{
      .code = CommandCode::hash_set, .db = 3, .key = "k", .args = {"f", "v"}, .number = -5};
  return {
      {"client_hello", ClientHello{.client = "a program", .user = "app", .password = "secret"}},
      {"server_hello", ServerHello{.cluster = "birds",
                                   .name = "one",
                                   .node = 0xA1,
                                   .client_addresses = {"10.0.0.1:7001", "10.0.0.2:7001"}}},
      {"request",
       Request{
           .id = 6,
           .deadline_ms = 250,
           .token = seen(),
           .op_id = OpId{.session = 10, .sequence = 11},
           .commands = {command},
           .trace = Trace{.traceparent = "00-01-02-01", .baggage = "user=ada", .begins = true}}},
      {"response",
       Response{.id = 6,
                .token = seen(),
                .repeated = true,
                .results = {Nil{}, Ok{}, std::int64_t{-1}, std::string("bytes"),
                            std::vector<std::string>{"x", "y"},
                            Error{.code = ErrorCode::wrong_type, .message = "another type"}}}},
  };
}

std::string hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  for (const char byte : bytes) {
    out += digits[static_cast<unsigned char>(byte) >> 4];
    out += digits[static_cast<unsigned char>(byte) & 15];
  }
  return out;
}

std::string unhex(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i + 1 < text.size(); i += 2) {
    out += static_cast<char>(std::stoi(std::string(text.substr(i, 2)), nullptr, 16));
  }
  return out;
}

std::expected<PeerMessage, CodecError> decode(const PeerMessage&, const std::string& body) {
  return decode_peer(body);
}
std::expected<ClientMessage, CodecError> decode(const ClientMessage&, const std::string& body) {
  return decode_client(body);
}

std::string_view kept_as(std::string_view name) {
  const auto* line =
      std::ranges::find(golden, name, &std::pair<std::string_view, std::string_view>::first);
  REQUIRE(line != std::end(golden));
  return line->second;
}

template <typename Messages>
void check(const Messages& messages) {
  for (const auto& [name, message] : messages) {
    CAPTURE(name);
    const std::string written = hex(encode(message));
    if (std::getenv("STARLING_PRINT_GOLDEN") != nullptr) {
      (void)std::printf("{\"%s\",\n \"%s\"},\n", name.c_str(), written.c_str());
      continue;
    }
    const std::string_view frame = kept_as(name);
    const auto read = decode(message, unhex(frame).substr(frame_header_size));
    REQUIRE(read);
    CHECK(*read == message);
    CHECK(written == frame);
  }
}

// A message that was sent once must be readable for ever. STARLING_PRINT_GOLDEN=1 prints the lines
// for new messages, and for messages with a new field. In the second case the old line stays, too.
TEST_CASE("messages of version 1 are read and written as ever") {
  constexpr std::size_t others = 44;  // lines of the next tests
  CHECK(std::size(golden) ==
        std::variant_size_v<PeerMessage> + std::variant_size_v<ClientMessage> + others);
  check(peer_messages());
  check(client_messages());
}

TEST_CASE("the flags for files and late acknowledgements keep their bits") {
  StatePull pull;
  pull.accepts_files = true;
  StateRows rows;
  rows.has_files = true;
  Push push;
  push.run.first = push.run.last = 1;
  push.ack_may_wait = true;
  check(std::vector<std::pair<std::string, PeerMessage>>{{"state_pull of files", pull},
                                                         {"state_rows of files", rows},
                                                         {"push whose ack may wait", push}});
}

TEST_CASE("the reason of an error keeps its position") {
  auto response = std::get<Response>(client_messages().back().second);
  std::get<Error>(response.results.back()).reason = ErrorReason::op_id_reused;
  check(std::vector<std::pair<std::string, ClientMessage>>{{"response with a reason", response}});
}

TEST_CASE("the fields of shards keep their positions, and earlier messages have none") {
  const ShardTag tag{.id = 0x51, .half = 0x52, .epoch = 3, .is_new = true};
  Hello hello;
  Heartbeat heartbeat;
  hello.shard = heartbeat.shard = tag;
  check(std::vector<std::pair<std::string, PeerMessage>>{{"hello of a shard", hello},
                                                         {"heartbeat of a shard", heartbeat}});
  Request request;
  Response response;
  request.shard = response.shard = tag.id;
  check(std::vector<std::pair<std::string, ClientMessage>>{{"request to a shard", request},
                                                           {"response of a shard", response}});
  const auto check_earlier = [](const auto& messages, const std::string& name) {
    const auto& message =
        std::ranges::find(messages, name, [](const auto& one) { return one.first; })->second;
    CHECK(decode(message, unhex(kept_as(name + ", before shards")).substr(frame_header_size)) ==
          message);
  };
  check_earlier(peer_messages(), "hello");
  check_earlier(peer_messages(), "heartbeat");
  check_earlier(client_messages(), "request");
  check_earlier(client_messages(), "response");
}

TEST_CASE("the fields of fitness keep their positions, and messages of 0.3.0 have none") {
  Heartbeat heartbeat;
  heartbeat.standing = {.fitness = Fitness::behind, .master = 0x61, .has_sentinel_clients = true};
  check(std::vector<std::pair<std::string, PeerMessage>>{
      {"heartbeat with fitness", heartbeat},
      {"guest with fitness", Guest{"bytes", Fitness::cannot_store}}});
  for (const std::string name : {"heartbeat", "heartbeat of a shard"}) {
    const auto earlier =
        decode_peer(unhex(kept_as(name + ", before fitness")).substr(frame_header_size));
    REQUIRE(earlier);
    CHECK_FALSE(std::get<Heartbeat>(*earlier).standing);
    CHECK(hex(encode(*earlier)) == kept_as(name));
  }
}

TEST_CASE("the resources keep their positions, and earlier heartbeats have none") {
  Heartbeat heartbeat;
  heartbeat.resources = {
      .cpu_permille = 1, .resident_bytes = 2, .disk_free_bytes = 3, .disk_total_bytes = 4};
  check(std::vector<std::pair<std::string, PeerMessage>>{{"heartbeat with resources", heartbeat}});
  for (const std::string name : {"heartbeat", "heartbeat of a shard", "heartbeat with fitness"}) {
    const auto earlier =
        decode_peer(unhex(kept_as(name + ", before resources")).substr(frame_header_size));
    REQUIRE(earlier);
    CHECK_FALSE(std::get<Heartbeat>(*earlier).resources);
    CHECK(hex(encode(*earlier)) == kept_as(name));
  }
}

TEST_CASE("the zone keeps its position, and a Hello of 0.3.0 has none") {
  Hello hello;
  hello.zone = "eu";
  hello.wants_zstd = true;
  check(std::vector<std::pair<std::string, PeerMessage>>{{"hello with a zone", hello}});
  for (const std::string name : {"hello", "hello of a shard"}) {
    const auto earlier =
        decode_peer(unhex(kept_as(name + ", before zones")).substr(frame_header_size));
    REQUIRE(earlier);
    CHECK(hex(encode(*earlier)) == kept_as(name));
  }
}

TEST_CASE("the slow clocks keep their positions, and earlier messages have none") {
  Hello hello;
  Heartbeat heartbeat;
  hello.slow_clocks = heartbeat.slow_clocks = {{b, 60'000}};
  check(std::vector<std::pair<std::string, PeerMessage>>{
      {"hello with slow clocks", hello}, {"heartbeat with slow clocks", heartbeat}});
  for (const std::string name :
       {"hello", "hello of a shard", "hello with a zone", "heartbeat", "heartbeat of a shard",
        "heartbeat with fitness", "heartbeat with resources"}) {
    const auto earlier =
        decode_peer(unhex(kept_as(name + ", before slow clocks")).substr(frame_header_size));
    REQUIRE(earlier);
    CHECK(hex(encode(*earlier)) == kept_as(name));
  }
}

TEST_CASE("a message from before it got a field is read without it") {
  const auto read = decode_peer(
      unhex(kept_as("state_rows, before it had ends and salt")).substr(frame_header_size));
  REQUIRE(read);
  CHECK(std::get<StateRows>(*read) == StateRows{.cut = 3,
                                                .after = "key",
                                                .about = "about",
                                                .symbols = "symbols",
                                                .rows = "rows",
                                                .complete = true,
                                                .ends = {},
                                                .salt = 0});
  const auto interest = decode_peer(
      unhex(kept_as("interest, before it counted subscribers")).substr(frame_header_size));
  REQUIRE(interest);
  CHECK(std::get<Interest>(*interest) ==
        Interest{.more = {1, 0xFFFF}, .less = {2}, .everything = true, .listeners = {}});
  const auto hello =
      decode_peer(unhex(kept_as("hello, before it had clocks")).substr(frame_header_size));
  REQUIRE(hello);
  CHECK(std::get<Hello>(*hello).clock_ms == 1'790'000'000'000);
  CHECK(std::get<Hello>(*hello).deadline_clock_ms == 0);
  const auto without_resp =
      decode_peer(unhex(kept_as("hello, before it had a RESP address")).substr(frame_header_size));
  REQUIRE(without_resp);
  CHECK(std::get<Hello>(*without_resp).clocks.size() == 1);
  CHECK(std::get<Hello>(*without_resp).resp_address.empty());
  const auto of_0_2 =
      decode_peer(unhex(kept_as("hello, before it had predecessors")).substr(frame_header_size));
  REQUIRE(of_0_2);
  CHECK(std::get<Hello>(*of_0_2).predecessors.empty());
  const auto facts = decode_peer(
      unhex(kept_as("member_facts, before it had predecessors")).substr(frame_header_size));
  REQUIRE(facts);
  CHECK(std::get<MemberFacts>(*facts).members.size() == 1);
  CHECK(std::get<MemberFacts>(*facts).predecessors.empty());
  const auto heartbeat =
      decode_peer(unhex(kept_as("heartbeat, before it had clocks")).substr(frame_header_size));
  REQUIRE(heartbeat);
  CHECK(std::get<Heartbeat>(*heartbeat).ready);
  CHECK(std::get<Heartbeat>(*heartbeat).clocks.empty());
  const auto without_echo =
      decode_peer(unhex(kept_as("heartbeat, before it had an echo")).substr(frame_header_size));
  REQUIRE(without_echo);
  CHECK(std::get<Heartbeat>(*without_echo).clocks.size() == 1);
  CHECK(std::get<Heartbeat>(*without_echo).echo == Echo{});
  const auto without_links =
      decode_peer(unhex(kept_as("heartbeat, before it had links")).substr(frame_header_size));
  REQUIRE(without_links);
  CHECK(std::get<Heartbeat>(*without_links).linked.empty());
  const auto greeting =
      decode_client(unhex(kept_as("client_hello, before it had a user")).substr(frame_header_size));
  REQUIRE(greeting);
  CHECK(std::get<ClientHello>(*greeting) ==
        ClientHello{.client = "a program", .user = {}, .password = {}});
  const auto request =
      decode_client(unhex(kept_as("request, before it had a trace")).substr(frame_header_size));
  REQUIRE(request);
  CHECK(std::get<Request>(*request).op_id == OpId{.session = 10, .sequence = 11});
  CHECK_FALSE(std::get<Request>(*request).trace);
  const auto question =
      decode_peer(unhex(kept_as("digest_request, before it had a time")).substr(frame_header_size));
  REQUIRE(question);
  CHECK(std::get<DigestRequest>(*question) == DigestRequest{.id = 4, .wait_ms = 0});
}

}  // namespace
}  // namespace starling::wire
