#include <utility>

#include "wire/capnp_message.h"
#include "wire/peer.capnp.h"
#include "wire/plain_text.h"

namespace starling::wire {
namespace {

static_assert(static_cast<int>(schema::MemberState::LEFT) == static_cast<int>(MemberState::left));
static_assert(static_cast<int>(schema::Goodbye::Reason::ENDED) ==
              static_cast<int>(Goodbye::Reason::ended));

// ---------------------------------------------------------------- writing

void put(schema::Origin::Builder out, const Origin& origin) {
  out.setNode(origin.node);
  out.setEpoch(origin.epoch);
  out.setNonce(origin.nonce);
}

std::size_t words_of_members(const std::vector<Member>& members) {
  std::size_t words = 1;
  for (const Member& m : members) {
    words += capnp::sizeInWords<schema::Member>() + words_of(m.name) + words_of(m.peer_address) +
             words_of(m.client_address);
  }
  return words;
}

void put(capnp::List<schema::Member>::Builder out, const std::vector<Member>& members) {
  for (kj::uint i = 0; i < out.size(); ++i) {
    const Member& member = members[i];
    auto to = out[i];
    to.setNode(member.node);
    to.setName(as_text(member.name));
    to.setPeerAddress(as_text(member.peer_address));
    to.setClientAddress(as_text(member.client_address));
    to.setState(static_cast<schema::MemberState>(member.state));
    to.setRevision(member.revision);
  }
}

void put_flat(auto out, const Origin& origin) {
  out.setNode(origin.node);
  out.setEpoch(origin.epoch);
  out.setNonce(origin.nonce);
}

// For a Hello or a Heartbeat. An empty list stays null.
void put_clocks(auto out, const auto& message) {
  if (!message.clocks.empty()) {
    auto list = out.initClocks(list_size(message.clocks.size()));
    for (kj::uint i = 0; i < list.size(); ++i) {
      put_flat(list[i], message.clocks[i].process);
      list[i].setClockMs(message.clocks[i].clock_ms);
    }
  }
  if (!message.slow_clocks.empty()) {
    auto list = out.initSlowClocks(list_size(message.slow_clocks.size()));
    for (kj::uint i = 0; i < list.size(); ++i) {
      put_flat(list[i], message.slow_clocks[i].process);
      list[i].setBehindMs(message.slow_clocks[i].behind_ms);
    }
  }
}

std::size_t words_of_clocks(const auto& message) {
  return 2 + message.clocks.size() * capnp::sizeInWords<schema::ProcessClock>() +
         message.slow_clocks.size() * capnp::sizeInWords<schema::SlowClock>();
}

void put(capnp::List<schema::StreamHash>::Builder out, const std::vector<StreamHash>& hashes) {
  for (kj::uint i = 0; i < out.size(); ++i) {
    const StreamHash& hash = hashes[i];
    auto to = out[i];
    put_flat(to, hash.origin);
    to.setN(hash.n);
    to.setHash(hash.hash);
  }
}

void put_predecessors(auto out, const std::vector<std::uint64_t>& nodes) {
  if (!nodes.empty()) {
    out.setPredecessors(kj::arrayPtr(nodes.data(), nodes.size()));
  }
}

void put_shard(auto out, const ShardTag& tag) {
  if (tag != ShardTag()) {
    auto to = out.initShard();
    to.setId(tag.id);
    to.setHalf(tag.half);
    to.setEpoch(tag.epoch);
    to.setIsNew(tag.is_new);
  }
}

ShardTag shard_of(schema::ShardTag::Reader in) {
  return {in.getId(), in.getHalf(), in.getEpoch(), in.getIsNew()};
}

// An unknown number must not upgrade a directory.
KeyRows key_rows_of(std::uint8_t number) {
  return number <= std::to_underlying(KeyRows::required) ? KeyRows{number} : KeyRows::off;
}

void put(schema::Hello::Builder out, const Hello& hello) {
  out.setProtocol(hello.protocol);
  out.setFeatureLevel(hello.feature_level);
  out.setKeyRows(std::to_underlying(hello.key_rows));
  out.setLacksRaft(hello.lacks_raft);
  put_shard(out, hello.shard);
  out.setCluster(as_text(hello.cluster));
  out.setNode(hello.node);
  out.setName(as_text(hello.name));
  put(out.initOrigin(), hello.origin);
  if (hello.previous) {
    put(out.initPrevious(), *hello.previous);
  }
  put_vector(hello.applied, [&](auto bytes) { out.setApplied(bytes); });
  put(out.initHashes(list_size(std::min(hello.hashes.size(), max_stream_hashes))), hello.hashes);
  put_vector(hello.durable, [&](auto bytes) { out.setDurable(bytes); });
  put_vector(hello.floor, [&](auto bytes) { out.setFloor(bytes); });
  put_vector(hello.stable, [&](auto bytes) { out.setStable(bytes); });
  put(out.initMembers(list_size(hello.members.size())), hello.members);
  out.setClockMs(hello.clock_ms);
  out.setReady(hello.ready);
  out.setDeadlineClockMs(hello.deadline_clock_ms);
  put_clocks(out, hello);
  if (!hello.resp_address.empty()) {
    out.setRespAddress(as_text(hello.resp_address));
  }
  put_predecessors(out, hello.predecessors);
  if (!hello.zone.empty()) {
    out.setZone(as_text(hello.zone));
  }
  out.setWantsZstd(hello.wants_zstd);
}

// The bytes of put_run before the entries.
std::string run_header(const Run& run) {
  std::string out;
  put_run(out, {run.origin, run.first, run.last, run.hash_before, run.deps_before, {}});
  out.pop_back();  // removes the length 0 of the empty entries
  put_varint(out, run.entries.size());
  return out;
}

std::string bytes_of(const std::vector<std::uint16_t>& numbers) {
  std::string bytes;
  for (const std::uint16_t number : numbers) {
    put_be(bytes, number);
  }
  return bytes;
}

std::string bytes_of(const std::vector<Interest::Listeners>& listeners) {
  std::string bytes;
  for (const Interest::Listeners& one : listeners) {
    put_be(bytes, one.channel);
    put_be(bytes, one.count);
  }
  return bytes;
}

// Has one overload for each message. Each returns the frame.
struct PeerEncoder {
  using Root = schema::PeerMessage;

  std::string operator()(const Hello& hello) const {
    const std::size_t words =
        capnp::sizeInWords<schema::Hello>() + capnp::sizeInWords<schema::ShardTag>() +
        2 * capnp::sizeInWords<schema::Origin>() + words_of(hello.cluster) + words_of(hello.name) +
        words_of(hello.resp_address) + words_of(hello.zone) + words_of(hello.applied) +
        words_of(hello.durable) + words_of(hello.floor) + words_of(hello.stable) +
        words_of_members(hello.members) + words_of_clocks(hello) + hello.predecessors.size() + 1 +
        hello.hashes.size() * capnp::sizeInWords<schema::StreamHash>();
    return build_frame<Root>(words, [&](auto root) { put(root.initHello(), hello); });
  }

  // Copies the entries only once, from the run to the frame.
  std::string operator()(const Push& push) const {
    const std::string header = run_header(push.run);
    const std::string_view entries = push.run.entries;
    const std::size_t size = header.size() + entries.size();
    return build_frame<Root>(size / 8 + 1, [&](auto root) {
      auto out = root.initPush();
      auto run = out.initRun(list_size(size));
      std::memcpy(run.begin(), header.data(), header.size());
      std::memcpy(run.begin() + header.size(), entries.data(), entries.size());
      out.setAnswersPull(push.answers_pull);
      out.setAckMayWait(push.ack_may_wait);
      out.setHasFormat2(push.has_format_2);
    });
  }

  std::string operator()(const Pull& pull) const {
    const std::size_t words =
        capnp::sizeInWords<schema::Pull>() + capnp::sizeInWords<schema::Origin>();
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initPull();
      put(out.initOrigin(), pull.origin);
      out.setAfter(pull.after);
      out.setUpto(pull.upto);
    });
  }

  std::string operator()(const PullNack& nack) const {
    const std::size_t words =
        capnp::sizeInWords<schema::PullNack>() + capnp::sizeInWords<schema::Origin>();
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initPullNack();
      put(out.initOrigin(), nack.origin);
      out.setFloor(nack.floor);
    });
  }

  std::string operator()(const Ack& ack) const {
    const std::size_t words =
        capnp::sizeInWords<schema::Ack>() + words_of(ack.applied) + words_of(ack.durable);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initAck();
      put_vector(ack.applied, [&](auto bytes) { out.setApplied(bytes); });
      put_vector(ack.durable, [&](auto bytes) { out.setDurable(bytes); });
      out.setReceivedBytes(ack.received_bytes);
      out.setCreditBytes(ack.credit_bytes);
      out.setMessageBytes(ack.message_bytes);
    });
  }

  std::string operator()(const Heartbeat& beat) const {
    const std::size_t words =
        capnp::sizeInWords<schema::Heartbeat>() + capnp::sizeInWords<schema::ShardTag>() +
        words_of(beat.applied) + words_of(beat.durable) + words_of(beat.stable) +
        words_of_clocks(beat) + beat.linked.size() + capnp::sizeInWords<schema::Resources>();
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initHeartbeat();
      put_vector(beat.applied, [&](auto bytes) { out.setApplied(bytes); });
      put_vector(beat.durable, [&](auto bytes) { out.setDurable(bytes); });
      out.setHlc(beat.hlc);
      put_shard(out, beat.shard);
      out.setKeyRows(std::to_underlying(beat.key_rows));
      out.setClockMs(beat.clock_ms);
      put_vector(beat.stable, [&](auto bytes) { out.setStable(bytes); });
      out.setOpsPerSecond(beat.ops_per_second);
      out.setMembersHash(beat.members_hash);
      out.setReady(beat.ready);
      out.setDeadlineClockMs(beat.deadline_clock_ms);
      out.setSentUs(beat.echo.sent_us);
      out.setHeardUs(beat.echo.heard_us);
      out.setHeldUs(beat.echo.held_us);
      out.setOpenWriteUs(beat.open_write_us);
      if (beat.standing) {
        out.setFitness(std::to_underlying(beat.standing->fitness));
        out.setMaster(beat.standing->master);
        out.setHasSentinelClients(beat.standing->has_sentinel_clients);
      }
      if (beat.resources) {
        auto resources = out.initResources();
        resources.setCpuPermille(beat.resources->cpu_permille);
        resources.setResidentBytes(beat.resources->resident_bytes);
        resources.setDiskFreeBytes(beat.resources->disk_free_bytes);
        resources.setDiskTotalBytes(beat.resources->disk_total_bytes);
      }
      put_clocks(out, beat);
      if (!beat.linked.empty()) {
        out.setLinked(kj::arrayPtr(beat.linked.data(), beat.linked.size()));
      }
    });
  }

  std::string operator()(const MemberFacts& facts) const {
    const std::size_t words = capnp::sizeInWords<schema::MemberFacts>() +
                              words_of_members(facts.members) + facts.predecessors.size();
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initMemberFacts();
      put(out.initMembers(list_size(facts.members.size())), facts.members);
      put_predecessors(out, facts.predecessors);
    });
  }

  std::string operator()(const DigestRequest& request) const {
    return build_frame<Root>(capnp::sizeInWords<schema::DigestRequest>(), [&](auto root) {
      auto out = root.initDigestRequest();
      out.setId(request.id);
      out.setWaitMs(request.wait_ms);
    });
  }

  std::string operator()(const DigestReply& reply) const {
    const std::size_t words = capnp::sizeInWords<schema::DigestReply>() + words_of(reply.applied);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initDigestReply();
      out.setId(reply.id);
      put_vector(reply.applied, [&](auto bytes) { out.setApplied(bytes); });
      out.setDigestHigh(reply.digest.high);
      out.setDigestLow(reply.digest.low);
      out.setCells(reply.cells);
    });
  }

  std::string operator()(const StatePull& pull) const {
    const std::size_t words =
        capnp::sizeInWords<schema::StatePull>() + words_of(pull.after) + words_of(pull.only);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initStatePull();
      out.setCut(pull.cut);
      out.setAfter(as_data(pull.after));
      out.setSymbols(pull.symbols);
      out.setSalt(pull.salt);
      out.setOnly(as_data(pull.only));
      out.setAcceptsFiles(pull.accepts_files);
    });
  }

  std::string operator()(const StateRows& slice) const {
    const std::size_t words = capnp::sizeInWords<schema::StateRows>() + words_of(slice.after) +
                              words_of(slice.about) + words_of(slice.symbols) +
                              words_of(slice.rows) + words_of(slice.ends);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initStateRows();
      out.setCut(slice.cut);
      out.setAfter(as_data(slice.after));
      out.setAbout(as_data(slice.about));
      out.setSymbols(as_data(slice.symbols));
      out.setRows(as_data(slice.rows));
      out.setComplete(slice.complete);
      out.setEnds(as_data(slice.ends));
      out.setSalt(slice.salt);
      out.setHasFormat2(slice.has_format_2);
      out.setHasFiles(slice.has_files);
    });
  }

  std::string operator()(const Interest& interest) const {
    const std::string more = bytes_of(interest.more);
    const std::string less = bytes_of(interest.less);
    const std::string listeners = bytes_of(interest.listeners);
    const std::size_t words = capnp::sizeInWords<schema::Interest>() + words_of(more) +
                              words_of(less) + words_of(listeners);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initInterest();
      out.setMore(as_data(more));
      out.setLess(as_data(less));
      out.setEverything(interest.everything);
      if (!listeners.empty()) {
        out.setListeners(as_data(listeners));
      }
    });
  }

  std::string operator()(const Messages& messages) const {
    std::size_t words = capnp::sizeInWords<schema::Messages>() + 1;
    for (const Message& one : messages.messages) {
      words += capnp::sizeInWords<schema::Message>() + words_of(one.channel) + words_of(one.text);
    }
    return build_frame<Root>(words, [&](auto root) {
      auto to = root.initMessages();
      to.setFirst(messages.first);
      auto out = to.initMessages(list_size(messages.messages.size()));
      for (kj::uint i = 0; i < out.size(); ++i) {
        out[i].setChannel(as_data(messages.messages[i].channel));
        out[i].setText(as_data(messages.messages[i].text));
        out[i].setToShard(messages.messages[i].to_shard);
      }
    });
  }

  std::string operator()(const Closed& closed) const {
    const std::size_t words = capnp::sizeInWords<schema::Closed>() + 1 +
                              closed.ends.size() * capnp::sizeInWords<schema::StreamHash>();
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initClosed();
      out.setNode(closed.node);
      out.setEpoch(closed.epoch);
      put(out.initEnds(list_size(std::min(closed.ends.size(), max_stream_hashes))), closed.ends);
      out.setDurable(closed.durable);
      out.setPromised(closed.promised);
      out.setAsks(closed.asks);
    });
  }

  std::string operator()(const Strong& strong) const {
    return build_frame<Root>(words_of(strong.bytes),
                             [&](auto root) { root.setStrong(as_data(strong.bytes)); });
  }

  std::string operator()(const Guest& guest) const {
    return build_frame<Root>(words_of(guest.bytes), [&](auto root) {
      root.setGuest(as_data(guest.bytes));
      root.setGuestFitness(guest.fitness ? std::to_underlying(*guest.fitness) : 0);
    });
  }

  std::string operator()(const Usage& usage) const {
    const std::size_t words = capnp::sizeInWords<schema::Usage>() + words_of(usage.uses);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initUsage();
      out.setMaxBytes(usage.bound.max_bytes);
      out.setPolicy(usage.bound.policy);
      out.setSinceMs(usage.bound.since_ms);
      out.setUses(as_data(usage.uses));
      out.setReceivedBytes(usage.received_bytes);
    });
  }

  std::string operator()(const Compressed&) const {
    return build_frame<Root>(0, [](auto root) { root.setCompressed(); });
  }

  std::string operator()(const Goodbye& goodbye) const {
    const std::string detail = make_plain_text(goodbye.detail, max_sentence_size);
    const std::size_t words = capnp::sizeInWords<schema::Goodbye>() + words_of(detail);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initGoodbye();
      out.setReason(static_cast<schema::Goodbye::Reason>(goodbye.reason));
      out.setDetail(as_text(detail));
    });
  }
};

// ---------------------------------------------------------------- reading

Origin read(schema::Origin::Reader in) { return {in.getNode(), in.getEpoch(), in.getNonce()}; }

// Has one overload for each message. Errors are collected in the checker.
class PeerDecoder {
 public:
  explicit PeerDecoder(Checker& checker) : checker_(checker) {}

  PeerMessage operator()(schema::PeerMessage::Reader in) {
    switch (in.which()) {
      case schema::PeerMessage::HELLO:
        return hello(in.getHello());
      case schema::PeerMessage::PUSH:
        return push(in.getPush());
      case schema::PeerMessage::PULL:
        return pull(in.getPull());
      case schema::PeerMessage::PULL_NACK:
        return pull_nack(in.getPullNack());
      case schema::PeerMessage::ACK:
        return ack(in.getAck());
      case schema::PeerMessage::HEARTBEAT:
        return heartbeat(in.getHeartbeat());
      case schema::PeerMessage::MEMBER_FACTS:
        return MemberFacts{members(in.getMemberFacts().getMembers()),
                           nodes(in.getMemberFacts().getPredecessors())};
      case schema::PeerMessage::DIGEST_REQUEST:
        return DigestRequest{in.getDigestRequest().getId(), in.getDigestRequest().getWaitMs()};
      case schema::PeerMessage::DIGEST_REPLY:
        return digest_reply(in.getDigestReply());
      case schema::PeerMessage::GOODBYE:
        return goodbye(in.getGoodbye());
      case schema::PeerMessage::STATE_PULL:
        return state_pull(in.getStatePull());
      case schema::PeerMessage::STATE_ROWS:
        return state_rows(in.getStateRows());
      case schema::PeerMessage::INTEREST:
        return interest(in.getInterest());
      case schema::PeerMessage::MESSAGES:
        return messages(in.getMessages());
      case schema::PeerMessage::CLOSED:
        return closed(in.getClosed());
      case schema::PeerMessage::STRONG:
        return Strong{checker_.bytes(in.getStrong())};
      case schema::PeerMessage::GUEST:
        return Guest{checker_.bytes(in.getGuest()), fitness_of(in.getGuestFitness())};
      case schema::PeerMessage::USAGE:
        return usage(in.getUsage());
      case schema::PeerMessage::COMPRESSED:
        return Compressed{};
    }
    checker_.fail(CodecError::unknown_message);
    return {};
  }

 private:
  std::vector<Member> members(capnp::List<schema::Member>::Reader list) {
    const kj::uint size = checker_.count(list.size(), max_members);
    std::vector<Member> out(size);
    for (kj::uint i = 0; i < size; ++i) {
      const auto in = list[i];
      Member& member = out[i];
      member.node = in.getNode();
      member.name = checker_.text(in.getName(), max_name_size);
      member.peer_address = checker_.text(in.getPeerAddress(), max_address_size);
      member.client_address = checker_.text(in.getClientAddress(), max_address_size);
      if (in.getState() > schema::MemberState::LEFT) {
        checker_.fail(CodecError::bad_value);
      }
      member.state = static_cast<MemberState>(in.getState());
      member.revision = in.getRevision();
    }
    return out;
  }

  std::vector<std::uint64_t> nodes(capnp::List<std::uint64_t>::Reader list) {
    std::vector<std::uint64_t> out(checker_.count(list.size(), max_members));
    for (kj::uint i = 0; i < out.size(); ++i) {
      out[i] = list[i];
    }
    return out;
  }

  std::vector<StreamHash> hashes(capnp::List<schema::StreamHash>::Reader list) {
    const kj::uint size = checker_.count(list.size(), max_stream_hashes);
    std::vector<StreamHash> out(size);
    for (kj::uint i = 0; i < size; ++i) {
      const auto in = list[i];
      out[i] = {{in.getNode(), in.getEpoch(), in.getNonce()}, in.getN(), in.getHash()};
    }
    return out;
  }

  // For a Hello or a Heartbeat.
  void read_clocks(auto in, auto& out) {
    const auto clocks = in.getClocks();
    out.clocks.resize(checker_.count(clocks.size(), max_process_clocks));
    for (kj::uint i = 0; i < out.clocks.size(); ++i) {
      const auto one = clocks[i];
      out.clocks[i] = {{one.getNode(), one.getEpoch(), one.getNonce()}, one.getClockMs()};
    }
    const auto slow = in.getSlowClocks();
    out.slow_clocks.resize(checker_.count(slow.size(), max_process_clocks));
    for (kj::uint i = 0; i < out.slow_clocks.size(); ++i) {
      const auto one = slow[i];
      out.slow_clocks[i] = {{one.getNode(), one.getEpoch(), one.getNonce()}, one.getBehindMs()};
    }
  }

  Hello hello(schema::Hello::Reader in) {
    Hello out;
    out.protocol = in.getProtocol();
    out.feature_level = in.getFeatureLevel();
    out.key_rows = key_rows_of(in.getKeyRows());
    out.shard = shard_of(in.getShard());
    out.lacks_raft = in.getLacksRaft();
    out.cluster = checker_.text(in.getCluster(), max_name_size);
    out.node = in.getNode();
    out.name = checker_.text(in.getName(), max_name_size);
    out.origin = read(in.getOrigin());
    if (in.hasPrevious()) {
      out.previous = read(in.getPrevious());
    }
    out.applied = checker_.vector(in.getApplied());
    out.hashes = hashes(in.getHashes());
    out.durable = checker_.vector(in.getDurable());
    out.floor = checker_.vector(in.getFloor());
    out.stable = checker_.vector(in.getStable());
    out.members = members(in.getMembers());
    out.clock_ms = in.getClockMs();
    out.ready = in.getReady();
    out.deadline_clock_ms = in.getDeadlineClockMs();
    read_clocks(in, out);
    out.resp_address = checker_.text(in.getRespAddress(), max_address_size);
    out.zone = checker_.text(in.getZone(), max_name_size);
    out.wants_zstd = in.getWantsZstd();
    out.predecessors = nodes(in.getPredecessors());
    return out;
  }

  Push push(schema::PeerMessage::Push::Reader in) {
    const capnp::Data::Reader bytes = in.getRun();
    ByteReader reader({reinterpret_cast<const char*>(bytes.begin()), bytes.size()});
    Push out{read_run(reader), in.getAnswersPull(), in.getAckMayWait(), in.getHasFormat2()};
    if (!reader.complete()) {
      checker_.fail(CodecError::bad_bytes);
    }
    return out;
  }

  Pull pull(schema::Pull::Reader in) { return {read(in.getOrigin()), in.getAfter(), in.getUpto()}; }

  PullNack pull_nack(schema::PullNack::Reader in) { return {read(in.getOrigin()), in.getFloor()}; }

  Ack ack(schema::Ack::Reader in) {
    return {checker_.vector(in.getApplied()), checker_.vector(in.getDurable()),
            in.getReceivedBytes(), in.getCreditBytes(), in.getMessageBytes()};
  }

  // A number of a later version counts as the worst.
  static std::optional<Fitness> fitness_of(std::uint8_t number) {
    return number == 0 ? std::nullopt
                       : std::optional(std::min(Fitness{number}, Fitness::not_serving));
  }

  Heartbeat heartbeat(schema::Heartbeat::Reader in) {
    Heartbeat out;
    out.applied = checker_.vector(in.getApplied());
    out.durable = checker_.vector(in.getDurable());
    out.hlc = in.getHlc();
    out.clock_ms = in.getClockMs();
    out.key_rows = key_rows_of(in.getKeyRows());
    out.stable = checker_.vector(in.getStable());
    out.shard = shard_of(in.getShard());
    out.ops_per_second = in.getOpsPerSecond();
    out.members_hash = in.getMembersHash();
    out.ready = in.getReady();
    out.deadline_clock_ms = in.getDeadlineClockMs();
    read_clocks(in, out);
    out.echo = {in.getSentUs(), in.getHeardUs(), in.getHeldUs()};
    out.linked = nodes(in.getLinked());
    out.open_write_us = in.getOpenWriteUs();
    if (const auto fitness = fitness_of(in.getFitness())) {
      out.standing = {*fitness, in.getMaster(), in.getHasSentinelClients()};
    }
    if (in.hasResources()) {
      const auto resources = in.getResources();
      out.resources = {resources.getCpuPermille(), resources.getResidentBytes(),
                       resources.getDiskFreeBytes(), resources.getDiskTotalBytes()};
    }
    return out;
  }

  Usage usage(schema::Usage::Reader in) {
    return {{in.getMaxBytes(), in.getPolicy(), in.getSinceMs()},
            checker_.bytes(in.getUses()),
            in.getReceivedBytes()};
  }

  DigestReply digest_reply(schema::DigestReply::Reader in) {
    return {in.getId(),
            checker_.vector(in.getApplied()),
            {in.getDigestHigh(), in.getDigestLow()},
            in.getCells()};
  }

  StatePull state_pull(schema::StatePull::Reader in) {
    return {in.getCut(),  checker_.bytes(in.getAfter()), in.getSymbols(),
            in.getSalt(), checker_.bytes(in.getOnly()),  in.getAcceptsFiles()};
  }
  StateRows state_rows(schema::StateRows::Reader in) {
    return {in.getCut(),
            checker_.bytes(in.getAfter()),
            checker_.bytes(in.getAbout()),
            checker_.bytes(in.getSymbols()),
            checker_.bytes(in.getRows()),
            in.getComplete(),
            checker_.bytes(in.getEnds()),
            in.getSalt(),
            in.getHasFormat2(),
            in.getHasFiles()};
  }

  std::vector<std::uint16_t> numbers(capnp::Data::Reader data) {
    if (data.size() % 2 != 0 || data.size() / 2 > channel_numbers) {
      checker_.fail(CodecError::bad_value);
      return {};
    }
    std::vector<std::uint16_t> out(data.size() / 2);
    for (std::size_t i = 0; i < out.size(); ++i) {
      out[i] = static_cast<std::uint16_t>(data[2 * i] << 8 | data[2 * i + 1]);
    }
    return out;
  }

  std::vector<Interest::Listeners> listeners(capnp::Data::Reader data) {
    constexpr std::size_t each = 12;
    if (data.size() % each != 0 || data.size() / each > Interest::max_listeners) {
      checker_.fail(CodecError::bad_value);
      return {};
    }
    std::vector<Interest::Listeners> out(data.size() / each);
    ByteReader in({reinterpret_cast<const char*>(data.begin()), data.size()});
    for (Interest::Listeners& one : out) {
      one.channel = in.be<std::uint64_t>();
      one.count = in.be<std::uint32_t>();
    }
    return out;
  }

  Interest interest(schema::Interest::Reader in) {
    return {numbers(in.getMore()), numbers(in.getLess()), in.getEverything(),
            listeners(in.getListeners())};
  }

  Messages messages(schema::Messages::Reader in) {
    const auto list = in.getMessages();
    Messages out;
    out.first = in.getFirst();
    out.messages.resize(checker_.count(list.size(), SIZE_MAX));
    for (kj::uint i = 0; i < out.messages.size(); ++i) {
      out.messages[i] = {checker_.bytes(list[i].getChannel()), checker_.bytes(list[i].getText()),
                         list[i].getToShard()};
    }
    return out;
  }

  Closed closed(schema::Closed::Reader in) {
    return {in.getNode(),    in.getEpoch(),    hashes(in.getEnds()),
            in.getDurable(), in.getPromised(), in.getAsks()};
  }

  Goodbye goodbye(schema::Goodbye::Reader in) {
    if (in.getReason() > schema::Goodbye::Reason::ENDED) {
      checker_.fail(CodecError::bad_value);
    }
    return {static_cast<Goodbye::Reason>(in.getReason()),
            checker_.text(in.getDetail(), max_sentence_size)};
  }

  Checker& checker_;
};

}  // namespace

std::string encode(const Push& push) { return PeerEncoder{}(push); }

std::string encode(const PeerMessage& message) { return std::visit(PeerEncoder{}, message); }

std::expected<PeerMessage, CodecError> decode_peer(std::string_view body) {
  return read_body<schema::PeerMessage, PeerMessage>(
      body, [](auto root, Checker& checker) { return PeerDecoder(checker)(root); });
}

}  // namespace starling::wire
