#include "server/raft/codec.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "wire/fields.h"

namespace starling::strong {
namespace {

using wire::Is;

struct StrongFields {
  static auto of(Is<Origin> auto& x) { return std::tie(x.node, x.epoch, x.nonce); }
  static auto of(Is<Dot> auto& x) { return std::tie(x.origin, x.n); }
  static auto of(Is<OpId> auto& x) { return std::tie(x.session, x.sequence); }

  static auto of(Is<Batch> auto& x) { return std::tie(x.base, x.last, x.dependencies, x.entry); }
  static auto of(Is<RaftEntry> auto& x) { return std::tie(x.term, x.batch); }
  static auto of(Is<LogPoint> auto& x) { return std::tie(x.index, x.term); }
  static auto of(Is<RaftSnapshot> auto& x) { return std::tie(x.end, x.last_dot); }
  static auto of(Is<VoteRequest> auto& x) { return std::tie(x.last, x.is_pre_vote, x.is_handover); }
  static auto of(Is<VoteReply> auto& x) { return std::tie(x.granted, x.is_pre_vote); }
  static auto of(Is<Append> auto& x) { return std::tie(x.previous, x.commit_index, x.entry); }
  static auto of(Is<AppendReply> auto& x) { return std::tie(x.rejected, x.last_index); }
  static auto of(Is<Handover> auto& x) { return std::tie(x.last); }
  static auto of(Is<RaftMessage> auto& x) { return std::tie(x.instance, x.term, x.body); }
  static auto of(Is<RaftWrite> auto& x) {
    return std::tie(x.term, x.voted_for, x.snapshot, x.first_index, x.entries);
  }
  static auto of(Is<RaftRecord> auto& x) { return std::tie(x.instance, x.is_whole, x.write); }

  static auto of(Is<wire::Command> auto& x) {
    return std::tie(x.code, x.db, x.key, x.args, x.number);
  }
  static auto of(Is<wire::Request> auto& x) { return std::tie(x.op_id, x.commands); }
  static auto of(Is<wire::Error> auto& x) { return std::tie(x.code, x.message, x.reason); }
  static auto of(Is<wire::Nil> auto&) { return std::tie(); }
  static auto of(Is<wire::Ok> auto&) { return std::tie(); }

  static auto of(Is<Leadership> auto& x) { return std::tie(x.instance, x.term); }
  static auto of(Is<Announcement> auto& x) {
    return std::tie(x.leadership, x.commit_us, x.is_stalled);
  }
  static auto of(Is<Confirmation> auto& x) {
    return std::tie(x.settings, x.applied, x.members_hash, x.abstains);
  }
  static auto of(Is<Ineligible> auto&) { return std::tie(); }
  static auto of(Is<VoterPosition> auto& x) { return std::tie(x.term, x.last_index); }
  static auto of(Is<VoterHistory> auto& x) { return std::tie(x.position, x.durable); }
  static auto of(Is<RoundTrips::To> auto& x) { return std::tie(x.node, x.us); }
  static auto of(Is<RoundTrips> auto& x) { return std::tie(x.members); }
  static auto of(Is<CallOptions> auto& x) { return std::tie(x.is_try, x.tracks_reads, x.remote); }
  static auto of(Is<RedisRequest> auto& x) {
    return std::tie(x.user, x.db, x.speaks_resp3, x.is_watching, x.is_transaction, x.commands);
  }
  static auto of(Is<Call> auto& x) {
    return std::tuple_cat(std::tie(x.number, x.leadership, x.seen, x.client, x.may_write, x.body),
                          std::tuple(wire::Trailing{x.options}));
  }
  static auto of(Is<RedisReply> auto& x) { return std::tie(x.bytes, x.took_us); }
  static auto of(Is<Answer> auto& x) {
    return std::tie(x.outcome, x.replies, x.results, x.repeated);
  }
  static auto of(Is<CallAnswer> auto& x) { return std::tie(x.number, x.after, x.answer); }
  static auto of(Is<Receipt> auto& x) { return std::tie(x.process, x.number, x.answer); }
  static auto of(Is<RetryAnswer> auto& x) { return std::tie(x.id, x.outcome); }
  static auto of(Is<Mark> auto& x) {
    return std::tie(x.leadership, x.time_ms, x.receipts, x.retry_answers);
  }
  static auto of(Is<Rule> auto& x) { return std::tie(x.db, x.prefix, x.is_pending); }
  static auto of(Is<Settings> auto& x) { return std::tie(x.instance, x.voters, x.rules); }
};

// libraft asserts that the voters are distinct and not 0.
bool is_usable(const Settings& settings) {
  const auto& voters = settings.voters;
  return is_strong(settings.instance.origin) && !voters.empty() && voters.front() != 0 &&
         std::ranges::adjacent_find(voters, std::greater_equal()) == voters.end();
}
bool is_usable(const auto&) { return true; }

}  // namespace

template <typename Value>
std::string encode(const Value& value) {
  return wire::encode_fields<StrongFields>(value);
}

template <typename Value>
std::optional<Value> decode(std::string_view bytes) {
  auto value = wire::decode_fields<StrongFields, Value>(bytes);
  return value && is_usable(*value) ? std::move(value) : std::nullopt;
}

template std::string encode(const Message&);
template std::string encode(const Settings&);
template std::string encode(const Mark&);
template std::string encode(const RaftRecord&);
template std::optional<Message> decode(std::string_view);
template std::optional<Settings> decode(std::string_view);
template std::optional<Mark> decode(std::string_view);
template std::optional<RaftRecord> decode(std::string_view);

}  // namespace starling::strong
