// Settings, marks and Raft's records lie on disks, and messages go to nodes of other versions.
#include "server/raft/codec.h"

#include <memory>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "common/text/hex.h"

namespace starling::strong {
namespace {

const Dot golden_instance{{strong_node, 7}, 300};
const Leadership golden_leadership{golden_instance, 5};

VersionVector golden_vector() {
  VersionVector vector;
  vector.advance({{0xA1, 2}, 9});
  return vector;
}

RaftEntry golden_entry() {
  return {4, std::make_shared<const Batch>(Batch{300, 302, golden_vector(), "ops"})};
}

Answer golden_answer() {
  return {.replies = {{":1\r\n", 12}}, .results = {std::int64_t{-1}}, .repeated = true};
}

template <typename Value>
void check_golden(const Value& value, std::string_view expected) {
  const std::string bytes = encode(value);
  CHECK(bytes_to_hex(bytes) == std::string(expected));
  const auto read = decode<Value>(bytes);
  REQUIRE(read);
  CHECK(encode(*read) == bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(decode<Value>(bytes.substr(0, size)));
  }
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    std::string corrupt = bytes;
    corrupt[at] = '\xFF';
    const auto other = decode<Value>(corrupt);
    CHECK((!other || decode<Value>(encode(*other))));
  }
}

TEST_CASE("the stored values of strong keys keep their bytes") {
  check_golden(Settings{golden_instance, {1, 2, 300}, {{3, "", false}, {{}, "bull:", true}}},
               "0180809cf2f4c994aa530700ac02030102ac020201030000000562756c6c3a01");
  check_golden(Mark{golden_leadership,
                    1'700'000'000'000,
                    {{8, 9, golden_answer()}, {8, 10, {}}},
                    {{{10, 11}, "outcome"}}},
               "0180809cf2f4c994aa530700ac020580d095ffbc31020809010001043a310d0a0c0102ffffffffff"
               "ffffffff0101080a00010a0b076f7574636f6d65");
  check_golden(
      RaftRecord{golden_instance, true, {4, 2, {{6, 3}, 300}, 7, {{4, nullptr}, golden_entry()}}},
      "0180809cf2f4c994aa530700ac020104020603ac02070204000401ac02ae02000100000000000000"
      "a1000000020000000009036f7073");
}

TEST_CASE("the messages of Raft keep their bytes") {
  const auto raft = [](const auto& body) { return Message(RaftMessage{golden_instance, 4, body}); };
  check_golden(raft(VoteRequest{{6, 3}, true, false}),
               "010080809cf2f4c994aa530700ac02040006030100");
  check_golden(raft(VoteReply{false, true}), "010080809cf2f4c994aa530700ac0204010001");
  check_golden(raft(Append{{6, 3}, 5, golden_entry()}),
               "010080809cf2f4c994aa530700ac020402060305010401ac02ae02000100000000000000a1000000"
               "020000000009036f7073");
  check_golden(raft(AppendReply{6, 2}), "010080809cf2f4c994aa530700ac0204030602");
  check_golden(raft(RaftSnapshot{{6, 3}, 300}), "010080809cf2f4c994aa530700ac0204040603ac02");
  check_golden(raft(Handover{{6, 3}}), "010080809cf2f4c994aa530700ac0204050603");
}

TEST_CASE("calls and their answers keep their bytes") {
  const auto call = [](const auto& body) {
    return Message(Call{9, golden_leadership, golden_vector(), 17, true, body});
  };
  wire::Request native;
  native.commands = {{wire::CommandCode::incr, 1, "id", {}, 2}};
  check_golden(call(RedisRequest{"app", 1, true, false, true, {{"GET", "k"}}}),
               "01030980809cf2f4c994aa530700ac0205000100000000000000a100000002000000000911010003"
               "61707001010001010203474554016b");
  check_golden(call(native),
               "01030980809cf2f4c994aa530700ac0205000100000000000000a100000002000000000911010100"
               "0103010269640002");
  check_golden(call(Interrupt::timeout),
               "01030980809cf2f4c994aa530700ac0205000100000000000000a100000002000000000911010201");
  check_golden(Message(CallAnswer{9, golden_instance, golden_answer()}),
               "01040980809cf2f4c994aa530700ac020001043a310d0a0c0102ffffffffffffffffff0101");
  check_golden(Message(Announcement{golden_leadership, 1500, true}),
               "010180809cf2f4c994aa530700ac0205dc0b01");
  check_golden(Message(Confirmation{golden_instance, golden_vector(), 77, true}),
               "010280809cf2f4c994aa530700ac02000100000000000000a10000000200000000094d01");
}

TEST_CASE("the messages about voters keep their bytes") {
  check_golden(Message(Ineligible{}), "0105");
  check_golden(Message(RoundTrips{{{3, 300}, {4, 5}}}), "01070203ac020405");
  check_golden(Message(VoterHistory{{golden_leadership, 6}, golden_vector()}),
               "010680809cf2f4c994aa530700ac020506000100000000000000a1000000020000000009");
}

TEST_CASE("the options of a call follow the bytes that version 0.3.0 knows") {
  Call call{9, golden_leadership, golden_vector(), 17, true, RedisRequest{}};
  const std::string plain = encode(Message(call));
  call.options.is_try = true;
  const std::string bytes = encode(Message(call));
  CHECK(bytes_to_hex(bytes) == bytes_to_hex(plain) + "010000");
  CHECK(std::get<Call>(decode<Message>(bytes).value()).options == call.options);
  CHECK(std::get<Call>(decode<Message>(plain).value()).options == CallOptions{});
  CHECK_FALSE(decode<Message>(bytes.substr(0, bytes.size() - 1)));
}

TEST_CASE("a published message is a receipt for process 0") {
  const wire::Message message{"ch", "hi", true};
  check_golden(Mark{golden_leadership, 1, {as_receipt(message)}},
               "0180809cf2f4c994aa530700ac0205010100010100020263680002686900000000");
  CHECK(message_in(as_receipt(message)) == message);
  CHECK_FALSE(message_in(Receipt{8, 9, golden_answer()}));
}

}  // namespace
}  // namespace starling::strong
