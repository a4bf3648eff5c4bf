// From the broker to the node: the subscriptions of the bridge, and its check for dropped messages
// (docs/internals/decisions/0080-mqtt-sessions.md).
#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <unordered_set>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/mqtt/mqtt_bridge.h"
#include "client/kvctl/feed/mqtt/mqtt_loops.h"
#include "client/kvctl/feed/mqtt/mqtt_session.h"
#include "common/try.h"
#include "crdt/origin_stream.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

// Mosquitto retains its version. A subscription to it makes a probe: a message that passes the
// queue of the session, and has the next packet ID. The subscription stays, and so brings a message
// that is not retained at each start of the broker.
constexpr const char* probe_topic = "$SYS/broker/version";
constexpr const char* dropped_count_topic = "$SYS/broker/publish/messages/dropped";
constexpr std::uint32_t system_subscription = 2;
constexpr auto probe_interval = 2s;

constexpr std::size_t max_batch_messages = 500;
constexpr std::size_t max_batch_bytes = 1U << 20U;
// Mosquitto's queue of 1,000 messages begins behind the unacknowledged ones.
constexpr std::uint16_t mosquitto_receive_max = 20'000;
// Mosquitto also skips packets while 1,000 others wait for the socket, and sends them at the next
// connection. So a gap after this many messages needs a new connection to be certain. It then comes
// within the first batch, which is smaller.
constexpr std::size_t messages_before_uncertain_gap = 600;

// An even number for each filter. The next odd one marks the replays of its retained messages.
std::uint32_t subscription_of(const std::string& filter) {
  return static_cast<std::uint32_t>(2 + roll_hash(0, filter) % 100'000'000) * 2;
}

bool has_filter(const std::vector<std::string>& filters, const std::string& filter) {
  return std::ranges::find(filters, filter) != filters.end();
}

bool any_filter_matches(const std::vector<std::string>& filters, const std::string& topic) {
  return std::ranges::any_of(filters, [&](auto& each) { return topic_matches(each, topic); });
}

class MessageSubscriber {
 public:
  MessageSubscriber(const Globals& globals, const BridgePlan& plan)
      : plan_(plan), status_(globals, plan) {}

  [[noreturn]] void run() {
    status_.begin_report("in", record_.client_id);
    add_planned_filters();
    if (record_.checks_former) {
      empty_former_session();
    }
    for (;;) {
      const BrokerResult state = follow_session();
      if (!state) {
        continues_steps_ = has_preview_ = false;
        status_.broker_failed(state.error());
      }
    }
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Answer = Broker::Answer;
  using Retained = Broker::Retained;

  // The state of one connection.
  struct Progress {
    std::uint16_t packet_id = 0;     // the latest one
    std::size_t since_probe = 0;     // messages
    std::uint64_t missing = 0;       // packet IDs that are not reported yet
    bool has_uncertain_gap = false;  // the messages of the batch come again
    bool needs_reconnect = false;
    bool has_foreign_topic = false;
    bool awaits_end_of_replays = false;  // since one with QoS 0
    Clock::time_point next_probe{};
    // Of the latest message, unless it was a second copy.
    std::uint64_t digest = 0;
    std::uint32_t subscription = 0;
    std::uint64_t answer_count = 0;
  };
  // See preview_queue.
  struct Preview {
    bool has_messages = false;
    bool needs_wait = false;
  };

  // ---------------------------------------------------------------- the session

  // The record names a filter before the broker has it, and until the broker no longer has it.
  void add_planned_filters() {
    for (const std::string& filter : plan_.filters.all()) {
      std::erase(record_.filters.keys, filter);
      std::erase(record_.filters.streams, filter);
      (has_filter(plan_.filters.keys, filter) ? record_.filters.keys : record_.filters.streams)
          .push_back(filter);
    }
    former_filters_ = record_.filters;
    save_session(record_, store_);
  }

  [[nodiscard]] BrokerResult connect(std::string_view client_id) {
    progress_ = {};
    broker_.emplace([this](const Broker::Received& message) { take(message); });
    Broker::Session session{.client_id = std::string(client_id) + "-in", .is_persistent = true};
    session.receive_max = record_.is_mosquitto ? mosquitto_receive_max : session.receive_max;
    return broker_->connect(plan_.broker, session);
  }

  // Returns without an error if it needs a new connection.
  [[nodiscard]] BrokerResult follow_session() {
    TRY(connect(record_.client_id));
    status_.connected();
    const bool has_session = broker_->greeting().has_session;
    if (!has_session && record_.exists) {
      status_.dropped(1,
                      "the broker has lost the session of the bridge, and any messages since the "
                      "last connection. For Mosquitto, set persistence true");
      record_.is_mosquitto = has_asked_version_ = false;
      note_possible_rollback();  // its last save may be older than the session
    }
    if (!has_session) {
      acknowledged_id_ = 0;
      record_.flagged_filters = plan_.filters.keys;
    }
    if (!has_session && !record_.exists) {
      store_.mark_digests_complete(record_.client_id);
    }
    record_.exists = true;
    save_session(record_, store_);
    if (!std::exchange(has_preview_, false) && has_session && !former_filters_.keys.empty()) {
      has_preview_ = TRY(preview_queue());
      if (has_preview_) {
        broker_->close();
        return {};
      }
    }
    if (!std::exchange(continues_steps_, true) || !has_session) {
      plan_steps();
    }
    while (!progress_.needs_reconnect) {
      TRY(round());
    }
    return {};
  }

  // Mosquitto sends a queued message without its expiry interval in the last second of that. So the
  // queue is first read without acknowledgements, to note the messages that expire. One that lacks
  // the interval both now and a second later has none. False if the queue is empty.
  [[nodiscard]] std::expected<bool, BrokerError> preview_queue() {
    expiring_messages_.clear();
    preview_ = Preview{};
    std::expected<bool, BrokerError> has_bytes = true;
    for (const auto end = Clock::now() + 1100ms;
         has_bytes && (*has_bytes || preview_->needs_wait) && Clock::now() < end;) {
      has_bytes = broker_->receive(100ms);
    }
    const bool has_messages = preview_->has_messages;
    preview_.reset();
    TRY(has_bytes);
    return has_messages;
  }

  void note_previewed(const Broker::Received& message) {
    preview_->has_messages = true;
    if (message.expiry.seconds != 0) {
      expiring_messages_.insert(roll_hash(message.packet_id, message.topic));
    } else if (any_filter_matches(former_filters_.keys, message.topic)) {
      preview_->needs_wait = true;
    }
  }

  // The queue comes before any answer, except that to the connection.
  [[nodiscard]] MessageExpiry expiry_of(const Broker::Received& message) const {
    const bool is_in_last_second =
        message.expiry.seconds == 0 && broker_->answer_count() == 1 &&
        expiring_messages_.contains(roll_hash(message.packet_id, message.topic));
    return is_in_last_second ? MessageExpiry{.seconds = 1} : message.expiry;
  }

  // Each step runs when the broker has answered the one before, and no message is waiting.
  void plan_steps() {
    store_.expect_replays(record_.client_id);
    steps_.clear();
    if (record_.is_mosquitto) {
      steps_.emplace_back([this] { probe(Answer::ignored); });
    } else if (!std::exchange(has_asked_version_, true)) {
      steps_.emplace_back([this] { probe(Answer::optional); });
      steps_.emplace_back([this] { adapt_to_broker(); });
    }
    steps_.emplace_back([this] { subscribe_without_replays(); });
    for (const std::string& filter : plan_.filters.keys) {
      if (!has_filter(record_.flagged_filters, filter) && !is_shared_filter(filter) &&
          fetches_retained() && broker_->greeting().can_share) {
        plan_renewal(filter);
      }
      steps_.emplace_back([this, filter] { subscribe_with_replay(filter); });
      steps_.emplace_back([this] { check_end_of_replays(); });
    }
    steps_.emplace_back([this] {
      store_.replays_requested();
      for (const std::string& filter : record_.filters.all()) {
        if (!has_filter(plan_.filters.all(), filter)) {
          broker_->unsubscribe(filter);
        }
      }
    });
    steps_.emplace_back([this] {
      record_.filters = plan_.filters;
      record_.flagged_filters =
          fetches_retained() ? plan_.filters.keys : std::vector<std::string>();
      store_.mark_digests_complete(record_.client_id);
      save_session(record_, store_);
      status_.note(fmt::format("subscribed as {}-in", record_.client_id));
    });
  }

  // Mosquitto keeps the options of a subscription until it is removed. A shared one covers the
  // moment without it.
  void plan_renewal(const std::string& filter) {
    steps_.emplace_back([this, filter] {
      Broker::Subscription cover = live_subscription(
          fmt::format("$share/{}/{}", subscription_of(record_.client_id), filter));
      cover.answer = Answer::optional;
      record_.filters.keys.push_back(cover.filter);
      save_session(record_, store_);
      broker_->subscribe(cover);
      broker_->unsubscribe(filter);
    });
  }

  [[nodiscard]] bool fetches_retained() const {
    return store_.has_state() && broker_->greeting().can_identify;
  }

  [[nodiscard]] Broker::Subscription live_subscription(const std::string& filter) const {
    return {.filter = filter,
            .identifier = subscription_of(filter),
            .keeps_retain_flag = fetches_retained() && !has_filter(plan_.filters.streams, filter)};
  }

  // These come first, because replays may take long.
  void subscribe_without_replays() {
    for (const std::string& filter : plan_.filters.all()) {
      if (is_shared_filter(filter) || has_filter(plan_.filters.streams, filter)) {
        broker_->subscribe(live_subscription(filter));
      }
    }
    if (record_.is_mosquitto && !has_filter(plan_.filters.all(), dropped_count_topic)) {
      broker_->subscribe({.filter = dropped_count_topic,
                          .qos = 0,
                          .identifier = system_subscription,
                          .answer = Answer::optional});
    }
  }

  // MQTT sends no retained messages for a shared subscription.
  void subscribe_with_replay(const std::string& filter) {
    if (is_shared_filter(filter)) {
      return;
    }
    Broker::Subscription live = live_subscription(filter);
    Broker::Subscription replay = live;
    replay.retained = fetches_retained() ? Retained::always : Retained::if_new;
    ++replay.identifier;
    replay.end_topic = marks_end_of_replays() ? probe_topic : "";
    broker_->subscribe(replay);
    // The answer to this one follows the replays.
    broker_->subscribe(live);
  }

  [[nodiscard]] bool marks_end_of_replays() const {
    return record_.is_mosquitto && fetches_retained() &&
           !any_filter_matches(plan_.filters.keys, probe_topic);
  }

  // Replays with QoS 0 have no packet IDs, so only a missing end shows their loss.
  void check_end_of_replays() {
    if (std::exchange(progress_.awaits_end_of_replays, false) && marks_end_of_replays()) {
      status_.dropped(1,
                      "the broker has dropped an unknown number of retained messages with QoS 0. "
                      "Raise max_queued_messages above their number, and restart the bridge");
    }
  }

  void probe(Answer answer) {
    progress_.next_probe = Clock::now() + probe_interval;
    broker_->subscribe({.filter = probe_topic,
                        .retained = Retained::always,
                        .identifier = system_subscription,
                        .answer = answer});
    if (is_in_former_session_) {
      broker_->unsubscribe(probe_topic, answer);
    } else if (answer != Answer::ignored) {
      broker_->request_barrier();
    }
  }

  void adapt_to_broker() {
    progress_.needs_reconnect = record_.is_mosquitto;  // for mosquitto_receive_max
    if (!record_.is_mosquitto) {
      status_.note(fmt::format(
          "the bridge cannot tell if this broker drops messages. For Mosquitto, let it read {}",
          probe_topic));
    }
  }

  // ---------------------------------------------------------------- the session of 0.3.0

  void empty_former_session() {
    is_in_former_session_ = true;
    bool is_emptied = true;
    for (int attempts = 0; attempts < 3;) {
      const BrokerResult state = connect(former_default_client_id);
      if (!state && !state.error().is_refusal) {
        status_.broker_failed(state.error());
        continue;
      }
      if (state && !broker_->greeting().has_session) {  // remove the one that has just begun
        std::ignore =
            Broker({}).connect(plan_.broker, {std::string(former_default_client_id) + "-in"});
      }
      if (!state || !broker_->greeting().has_session) {
        break;
      }
      // A bridge of 0.3.0 that still runs takes its session back after half a second.
      const bool is_in_use = broker_->is_closed_within(1500ms);
      is_emptied = !is_in_use && take_former_messages();
      if (is_emptied || is_in_use || progress_.has_foreign_topic) {
        break;
      }
      ++attempts;
    }
    if (!is_emptied) {
      status_.note(fmt::format(
          "the session of the client ID {0}, the default of 0.3.0, is in use or has messages of "
          "other topics. If no bridge uses it any more, store its messages with --client-id {0}",
          former_default_client_id));
    }
    is_in_former_session_ = record_.checks_former = false;
    save_session(record_, store_);
  }

  // The session itself stays, because it may have the subscriptions of another bridge.
  [[nodiscard]] bool take_former_messages() {
    bool has_successor = false;
    store_.expect_replays(record_.client_id);
    steps_ = {[this] { probe(Answer::optional); },
              [&] {
                has_successor = begin_own_session().has_value();
                for (const std::string& filter : plan_.filters.all()) {
                  has_successor ? broker_->unsubscribe(filter) : void();
                }
              },
              [] {}};
    BrokerResult state;
    for (auto quiet_since = Clock::now(); state && !progress_.needs_reconnect &&
                                          (!steps_.empty() || Clock::now() - quiet_since < 1s);) {
      const std::uint64_t before = stored_messages_;
      state = round();
      quiet_since = stored_messages_ == before && steps_.empty() ? quiet_since : Clock::now();
    }
    steps_.clear();
    return state && has_successor && !progress_.needs_reconnect;
  }

  // Acknowledges nothing, so the messages wait for `follow_session`.
  [[nodiscard]] BrokerResult begin_own_session() {
    Broker own([](const Broker::Received&) {});
    BrokerResult state = own.connect(plan_.broker, {record_.client_id + "-in", true});
    for (const std::string& filter : plan_.filters.all()) {
      state ? own.subscribe(live_subscription(filter)) : void();
    }
    state = state ? own.send() : state;
    while (state && own.awaits_answer()) {
      const auto received = own.receive(1s);
      state = received ? state : std::unexpected(received.error());
    }
    if (state) {
      record_.exists = true;
      record_.flagged_filters = plan_.filters.keys;
      save_session(record_, store_);
    }
    return state;
  }

  // ---------------------------------------------------------------- messages

  // Reads a batch, stores it, and only then acknowledges it.
  [[nodiscard]] BrokerResult round() {
    const bool has_step = !steps_.empty() && !broker_->awaits_answer();
    auto has_bytes = broker_->receive(has_step ? 0ms : 500ms);
    for (std::size_t packets = 1; has_bytes.value_or(false) && packets < max_batch_messages &&
                                  batch_bytes_ < max_batch_bytes && !progress_.needs_reconnect;
         ++packets) {
      has_bytes = broker_->receive(0ms);
    }
    const auto read_at = Clock::now();
    store_batch();
    status_.note_traffic(*broker_);
    if (progress_.has_uncertain_gap) {
      check_end_of_replays();
    }
    TRY(has_bytes);
    if (!progress_.needs_reconnect && !*has_bytes) {
      if (steps_.empty()) {
        status_.report().note_caught_up(read_at);
      }
      if (!steps_.empty() && !broker_->awaits_answer()) {
        const auto step = std::move(steps_.front());
        steps_.pop_front();
        step();
      } else if (record_.is_mosquitto && read_at >= progress_.next_probe) {
        probe(Answer::ignored);
      }
    }
    const bool is_stored = !progress_.has_uncertain_gap && !progress_.has_foreign_topic;
    BrokerResult state = is_stored ? broker_->send() : BrokerResult();
    if (is_stored && progress_.packet_id != 0 && !is_in_former_session_) {
      acknowledged_id_ = progress_.packet_id;
    }
    if (progress_.needs_reconnect) {
      broker_->close();
    }
    return state;
  }

  void store_batch() {
    std::vector<InboundMessage> messages;
    for (auto& [message, comes_again] : std::exchange(batch_, {})) {
      if (!comes_again || (!progress_.has_uncertain_gap && !progress_.has_foreign_topic)) {
        messages.push_back(std::move(message));
      }
    }
    batch_bytes_ = 0;
    stored_messages_ += messages.size();
    status_.report().set_backlog(messages.size());
    echoes_.remove_echoes(messages);
    store_.store(std::move(messages));
    status_.report().set_backlog(0);
    if (record_.is_mosquitto && progress_.missing > 0 && !progress_.has_uncertain_gap) {
      const std::uint64_t count = std::exchange(progress_.missing, 0);
      status_.dropped(count, fmt::format("the broker has dropped messages for the bridge: {}. Its "
                                         "queue was full (raise max_queued_messages), or they "
                                         "expired or exceeded 32 MiB",
                                         count));
    }
  }

  void take(const Broker::Received& message) {
    if (preview_ && message.packet_id != 0) {
      note_previewed(message);
    }
    if (preview_ && (message.packet_id != 0 || batch_bytes_ >= max_batch_bytes)) {
      return;
    }
    check_packet_id(message.packet_id);
    if (progress_.has_uncertain_gap) {
      return;
    }
    const bool is_second = is_second_copy(message);
    const bool ends_replays =
        message.topic == probe_topic && message.subscription % 2 == 1 && marks_end_of_replays();
    progress_.awaits_end_of_replays &= !ends_replays;
    if (message.subscription == system_subscription || ends_replays ||
        (message.topic == probe_topic && !broker_->greeting().can_identify)) {
      take_system_message(message);
    } else if (!is_second) {
      add_to_batch(message);
    }
  }

  // Mosquitto numbers the messages of a session from 1 to 65,535, also those that it drops.
  void check_packet_id(std::uint16_t id) {
    constexpr int id_count = 65'535;
    if (id == 0) {
      return;
    }
    const bool is_first = progress_.packet_id == 0;
    const int previous = is_first ? acknowledged_id_ : progress_.packet_id;
    int gap = previous == 0 ? 0 : (id - previous - 1 + id_count) % id_count;
    if (is_first && gap >= id_count - mosquitto_receive_max) {
      gap = 0;  // acknowledgements were lost, and their messages come again
    }
    progress_.packet_id = id;
    progress_.missing += static_cast<std::uint64_t>(gap);
    if (++progress_.since_probe > messages_before_uncertain_gap && gap > 0 &&
        record_.is_mosquitto) {
      progress_.has_uncertain_gap = progress_.needs_reconnect = true;
    }
  }

  // While an old and a new filter overlap, the broker sends a message once for each, in a row. An
  // answer in between means that the subscriptions have changed.
  [[nodiscard]] bool is_second_copy(const Broker::Received& message) {
    const std::uint64_t digest = roll_hash(roll_hash(0, message.topic), message.payload);
    const bool is_second = digest == progress_.digest &&
                           message.subscription / 2 != progress_.subscription / 2 &&
                           broker_->answer_count() == progress_.answer_count;
    progress_.digest = is_second ? 0 : digest;
    progress_.subscription = message.subscription;
    progress_.answer_count = broker_->answer_count();
    return is_second;
  }

  void take_system_message(const Broker::Received& message) {
    if (message.topic == probe_topic) {
      progress_.since_probe = 0;
      record_.is_mosquitto = message.payload.starts_with("mosquitto");
      if (!message.is_retained) {
        note_possible_rollback();
      }
      if (!message.is_retained && std::ranges::any_of(plan_.filters.all(), is_shared_filter)) {
        status_.dropped(
            1,
            "the broker has restarted. Mosquitto 2.0 then forgets shared subscriptions, "
            "so their messages are lost until a member of the group connects. A filter "
            "without $share has no such gap");
      }
    } else if (message.payload != "0" && Clock::now() >= next_count_warning_) {
      next_count_warning_ = Clock::now() + 10min;
      status_.note(fmt::format(
          "the broker is dropping messages, {} since its start. They may be those of other "
          "clients, or have QoS 0. Raise max_queued_messages",
          escaped_key(message.payload)));
    }
  }

  // A broker that crashes returns to its last save, with the retained messages of that time.
  void note_possible_rollback() {
    store_.mark_broker_rollback(record_.client_id);
    status_.note(
        "the broker has restarted, perhaps after a crash. Messages since its last save may then be "
        "lost, and older ones may come again. So the retained messages of this connection only add "
        "keys. For Mosquitto, set a short autosave_interval");
  }

  void add_to_batch(const Broker::Received& message) {
    const std::string& topic = message.topic;
    if ((!plan_.topic_prefix.empty() && topic.starts_with(plan_.topic_prefix)) ||
        (plan_.key_prefix + topic).starts_with(bridge_state_prefix)) {
      return;
    }
    // A message that was queued for a removed filter is stored as that filter asked.
    const bool is_planned = any_filter_matches(plan_.filters.keys, topic) ||
                            any_filter_matches(plan_.filters.streams, topic);
    const TopicFilters& filters = is_planned ? plan_.filters : former_filters_;
    const bool is_for_stream = any_filter_matches(filters.streams, topic);
    const bool is_replay =
        message.is_retained && (message.subscription == 0 || message.subscription % 2 == 1);
    if (!is_planned && !is_for_stream && !any_filter_matches(filters.keys, topic)) {
      reject_foreign(topic);
    } else if (!is_for_stream || !is_replay) {
      progress_.awaits_end_of_replays |= is_replay && message.packet_id == 0;
      batch_bytes_ += topic.size() + message.payload.size();
      batch_.emplace_back(
          InboundMessage{topic, std::string(message.payload), is_for_stream, message.is_retained,
                         is_replay, expiry_of(message), message.publisher},
          message.packet_id != 0);
    }
  }

  void reject_foreign(const std::string& topic) {
    if (is_in_former_session_) {
      progress_.has_foreign_topic = progress_.needs_reconnect = true;
      return;
    }
    status_.report().add_dropped(1);
    if (Clock::now() >= next_foreign_warning_) {
      next_foreign_warning_ = Clock::now() + 1min;
      status_.note(fmt::format(
          "a message of {} is dropped: no filter matches it. Another bridge has the same "
          "--client-id, or the session has an unknown subscription. To remove that, run the "
          "bridge once with its filter",
          escaped_key(topic)));
    }
  }

  const BridgePlan& plan_;
  BridgeStatus status_;
  MessageStore store_{plan_, status_};
  SessionRecord record_ = claim_session(plan_, store_, status_);
  EchoFilter echoes_{plan_, store_, status_};
  TopicFilters former_filters_;
  std::optional<Broker> broker_;
  Progress progress_;
  std::uint16_t acknowledged_id_ = 0;  // the latest one of the session; 0: unknown
  std::deque<std::function<void()>> steps_;
  bool continues_steps_ = false;    // at the next connection
  bool has_asked_version_ = false;  // some brokers close the connection for that
  bool is_in_former_session_ = false;
  std::optional<Preview> preview_;                       // while it runs
  bool has_preview_ = false;                             // for the next connection
  std::unordered_set<std::uint64_t> expiring_messages_;  // hashes of packet ID and topic
  std::vector<std::pair<InboundMessage, bool>> batch_;   // true: it awaits an acknowledgement
  std::size_t batch_bytes_ = 0;
  std::uint64_t stored_messages_ = 0;
  Clock::time_point next_count_warning_;
  Clock::time_point next_foreign_warning_;
};

}  // namespace

void store_messages(const Globals& globals, const BridgePlan& plan) {
  MessageSubscriber(globals, plan).run();
}

}  // namespace starling::cli
