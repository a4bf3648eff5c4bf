#include "server/strong/codec.h"

#include <algorithm>
#include <concepts>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>

#include "crdt/varint.h"

namespace starling::strong {
namespace {

constexpr std::uint8_t codec_version = 1;

template <typename T, typename Wanted>
concept Is = std::same_as<std::remove_const_t<T>, Wanted>;

// ---------------------------------------------------------------- the fields, in their order

auto fields(Is<Origin> auto& x) { return std::tie(x.node, x.epoch, x.nonce); }
auto fields(Is<Dot> auto& x) { return std::tie(x.origin, x.n); }
auto fields(Is<OpId> auto& x) { return std::tie(x.session, x.sequence); }

auto fields(Is<Batch> auto& x) { return std::tie(x.base, x.last, x.dependencies, x.entry); }
auto fields(Is<RaftEntry> auto& x) { return std::tie(x.term, x.batch); }
auto fields(Is<LogPoint> auto& x) { return std::tie(x.index, x.term); }
auto fields(Is<RaftSnapshot> auto& x) { return std::tie(x.end, x.last_dot); }
auto fields(Is<VoteRequest> auto& x) { return std::tie(x.last, x.is_pre_vote, x.is_handover); }
auto fields(Is<VoteReply> auto& x) { return std::tie(x.granted, x.is_pre_vote); }
auto fields(Is<Append> auto& x) { return std::tie(x.previous, x.commit_index, x.entry); }
auto fields(Is<AppendReply> auto& x) { return std::tie(x.rejected, x.last_index); }
auto fields(Is<Handover> auto& x) { return std::tie(x.last); }
auto fields(Is<RaftMessage> auto& x) { return std::tie(x.instance, x.term, x.body); }
auto fields(Is<RaftWrite> auto& x) {
  return std::tie(x.term, x.voted_for, x.snapshot, x.first_index, x.entries);
}
auto fields(Is<RaftRecord> auto& x) { return std::tie(x.instance, x.is_whole, x.write); }

auto fields(Is<wire::Command> auto& x) { return std::tie(x.code, x.db, x.key, x.args, x.number); }
auto fields(Is<wire::Request> auto& x) { return std::tie(x.op_id, x.commands); }
auto fields(Is<wire::Error> auto& x) { return std::tie(x.code, x.message, x.reason); }
auto fields(Is<wire::Nil> auto&) { return std::tie(); }
auto fields(Is<wire::Ok> auto&) { return std::tie(); }

auto fields(Is<Leadership> auto& x) { return std::tie(x.instance, x.term); }
auto fields(Is<Announcement> auto& x) { return std::tie(x.leadership, x.commit_us, x.is_stalled); }
auto fields(Is<Confirmation> auto& x) {
  return std::tie(x.settings, x.applied, x.members_hash, x.abstains);
}
auto fields(Is<RedisRequest> auto& x) {
  return std::tie(x.user, x.db, x.speaks_resp3, x.is_watching, x.is_transaction, x.commands);
}
auto fields(Is<Call> auto& x) {
  return std::tie(x.number, x.leadership, x.seen, x.client, x.may_write, x.body);
}
auto fields(Is<RedisReply> auto& x) { return std::tie(x.bytes, x.took_us); }
auto fields(Is<Answer> auto& x) { return std::tie(x.outcome, x.replies, x.results, x.repeated); }
auto fields(Is<CallAnswer> auto& x) { return std::tie(x.number, x.after, x.answer); }
auto fields(Is<Receipt> auto& x) { return std::tie(x.process, x.number, x.answer); }
auto fields(Is<RetryAnswer> auto& x) { return std::tie(x.id, x.outcome); }
auto fields(Is<Mark> auto& x) {
  return std::tie(x.leadership, x.time_ms, x.receipts, x.retry_answers);
}
auto fields(Is<Rule> auto& x) { return std::tie(x.db, x.prefix, x.is_pending); }
auto fields(Is<Settings> auto& x) { return std::tie(x.instance, x.voters, x.rules); }

// ---------------------------------------------------------------- values

template <typename T>
concept Number = std::integral<T> || std::is_enum_v<T>;

struct FieldWriter {
  template <typename T>
  void put(const T& value) {
    if constexpr (Number<T>) {
      put_varint(out, static_cast<std::uint64_t>(value));
    } else {
      std::apply([this](const auto&... field) { (this->put(field), ...); }, fields(value));
    }
  }
  void put(const std::string& bytes) { put_bytes(out, bytes); }
  void put(const VersionVector& vector) { put_version_vector(out, vector); }
  void put(const std::shared_ptr<const Batch>& batch) { put_if_any(batch); }
  template <typename T>
  void put(const std::optional<T>& value) {
    put_if_any(value);
  }
  template <typename T>
  void put(const std::vector<T>& values) {
    put(values.size());
    for (const T& value : values) {
      put(value);
    }
  }
  template <typename... Ts>
  void put(const std::variant<Ts...>& value) {
    put(value.index());
    std::visit([this](const auto& one) { this->put(one); }, value);
  }
  void put_if_any(const auto& value) {
    put(static_cast<bool>(value));
    if (value) {
      put(*value);
    }
  }

  std::string out;
};

struct FieldReader {
  template <typename T>
  void get(T& value) {
    if constexpr (Number<T>) {
      const std::uint64_t number = in.varint();
      value = static_cast<T>(number);
      if (static_cast<std::uint64_t>(value) != number) {
        in.fail();
      }
    } else {
      std::apply([this](auto&... field) { (this->get(field), ...); }, fields(value));
    }
  }
  void get(std::string& bytes) { bytes = in.bytes(); }
  void get(VersionVector& vector) { vector = read_version_vector(in); }
  void get(std::shared_ptr<const Batch>& batch) {
    std::optional<Batch> value;
    get(value);
    batch = value ? std::make_shared<const Batch>(std::move(*value)) : nullptr;
  }
  template <typename T>
  void get(std::optional<T>& value) {
    bool is_there = false;
    get(is_there);
    if (is_there) {
      get(value.emplace());
    }
  }
  template <typename T>
  void get(std::vector<T>& values) {
    for (std::uint64_t left = in.count(); left > 0 && in.ok(); --left) {
      get(values.emplace_back());
    }
  }
  template <typename... Ts>
  void get(std::variant<Ts...>& value) {
    const std::uint64_t index = in.varint();
    std::uint64_t place = 0;
    if (!((place++ == index && (get(value.template emplace<Ts>()), true)) || ...)) {
      in.fail();
    }
  }

  ByteReader in;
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
  FieldWriter writer;
  writer.put(codec_version);
  writer.put(value);
  return std::move(writer.out);
}

template <typename Value>
std::optional<Value> decode(std::string_view bytes) {
  FieldReader reader{ByteReader(bytes)};
  Value value;
  if (reader.in.u8() != codec_version) {
    return std::nullopt;
  }
  reader.get(value);
  return reader.in.complete() && is_usable(value) ? std::optional(std::move(value)) : std::nullopt;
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
