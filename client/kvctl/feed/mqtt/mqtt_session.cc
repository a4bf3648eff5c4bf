#include "client/kvctl/feed/mqtt/mqtt_session.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <optional>
#include <set>
#include <sys/socket.h>
#include <sys/un.h>
#include <thread>
#include <tuple>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/feed/mqtt/mqtt_cluster.h"
#include "common/text/hex.h"
#include "crdt/origin_stream.h"

namespace starling::cli {
namespace {

std::string session_records_key() { return std::string(bridge_state_prefix) + "sessions"; }

// Only a hash, because systemd treats the ID of the machine as confidential.
std::string bridge_host() {
  std::array<char, 256> name{};
  ::gethostname(name.data(), name.size() - 1);
  std::string machine;
  std::ifstream("/etc/machine-id") >> machine;
  return fmt::format("{}/{}", name.data(), to_hex(roll_hash(0, machine)).substr(0, 8));
}

// Binds an abstract socket, which the kernel frees at the end of the process. A host that forbids
// such sockets locks nothing.
bool lock_session(const SessionRecord& record) {
  const std::string name =
      "starling.mqtt." + to_hex(roll_hash(0, record.broker + " " + record.client_id));
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  name.copy(&address.sun_path[1], name.size());
  const int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the interface of sockets
  if (::bind(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 ||
      errno != EADDRINUSE) {
    return true;
  }
  ::close(socket);
  return false;
}

std::optional<SessionRecord> parse_session_record(const std::string& text) {
  try {
    const auto json = nlohmann::json::parse(text);
    return SessionRecord{.broker = json.at("broker"),
                         .client_id = json.at("client_id"),
                         .is_default_id = json.at("is_default_id"),
                         .host = json.at("host"),
                         .nodes = json.at("nodes"),
                         .cluster = json.at("cluster"),
                         .key_prefix = json.at("key_prefix"),
                         .filters = {json.at("keys"), json.at("streams")},
                         .flagged_filters = json.at("flagged_filters"),
                         .exists = json.at("exists"),
                         .checks_former = json.at("checks_former"),
                         .is_mosquitto = json.at("is_mosquitto")};
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

std::vector<SessionRecord> load_session_records(const BridgePlan& plan, MessageStore& store) {
  std::vector<SessionRecord> records;
  for (const starling::RedisReply& value :
       store.run_on_state({"HVALS", session_records_key()}, CommandCode::redis_read).list()) {
    if (auto record = parse_session_record(value.text().value_or(""));
        record && record->broker == plan.broker.address()) {
      records.push_back(std::move(*record));
    }
  }
  return records;
}

std::set<std::string> filter_set(const TopicFilters& filters) {
  const std::vector<std::string> all = filters.all();
  return {all.begin(), all.end()};
}

// The sessions that a bridge without --client-id may continue, the closest first.
std::vector<SessionRecord> session_candidates(std::vector<SessionRecord> records,
                                              const SessionRecord& wanted) {
  const std::set<std::string> filters = filter_set(wanted.filters);
  const auto overlaps = [&](const std::string& old) {
    return std::ranges::any_of(filters, [&](auto& each) { return filters_overlap(each, old); });
  };
  // A container may get a new host name at each start. But the members of a group on several hosts
  // have equal filters, and each needs its own session.
  std::erase_if(records, [&](const SessionRecord& record) {
    return !record.is_default_id || record.key_prefix != wanted.key_prefix ||
           (record.host == wanted.host ? std::ranges::none_of(record.filters.all(), overlaps)
                                       : filter_set(record.filters) != filters ||
                                             std::ranges::all_of(filters, is_shared_filter));
  });
  std::ranges::sort(records, {}, [&](const SessionRecord& record) {
    return std::tuple(filter_set(record.filters) != filters, record.host != wanted.host,
                      record.client_id);
  });
  return records;
}

// Another bridge has the session that this one needs.
struct SessionInUse {
  std::string client_id;
};

std::expected<SessionRecord, SessionInUse> try_claim_session(
    const BridgePlan& plan, const std::vector<SessionRecord>& records, SessionRecord wanted) {
  const auto recorded = [&] {
    return std::ranges::find(records, wanted.client_id, &SessionRecord::client_id);
  };
  if (!wanted.is_default_id) {
    if (!lock_session(wanted)) {
      return std::unexpected(SessionInUse{wanted.client_id});
    }
    return recorded() == records.end() ? wanted : *recorded();
  }
  // A second session with the same filters would store each message twice, unless they are shared.
  const std::set<std::string> filters = filter_set(wanted.filters);
  const bool is_shared = std::ranges::all_of(filters, is_shared_filter);
  for (const SessionRecord& record : session_candidates(records, wanted)) {
    if (lock_session(record)) {
      return record;
    }
    if (!is_shared && filter_set(record.filters) == filters) {
      return std::unexpected(SessionInUse{record.client_id});
    }
  }
  for (int number = 0;; ++number) {
    wanted.client_id = derived_client_id(
        plan, fmt::format("in {} {} {}", plan.key_prefix, fmt::join(filters, ","), number));
    if (recorded() == records.end() && lock_session(wanted)) {
      return wanted;
    }
    if (recorded() == records.end() && !is_shared) {
      return std::unexpected(SessionInUse{wanted.client_id});
    }
  }
}

// A session without a bridge goes on collecting messages.
void warn_of_other_sessions(const std::vector<SessionRecord>& records, const SessionRecord& own,
                            const BridgePlan& plan, const BridgeStatus& status) {
  const std::set<std::string> filters = filter_set(plan.filters);
  const auto is_own_group = [&](const std::string& filter) {
    return is_shared_filter(filter) && filters.contains(filter);
  };
  for (const SessionRecord& other : records) {
    if (other.client_id != own.client_id &&
        (!own.exists || std::ranges::any_of(other.filters.all(), is_own_group))) {
      status.note(fmt::format(
          "the broker also keeps messages of {} for the client ID {}. If that bridge no longer "
          "runs, store them with --client-id {}",
          fmt::join(other.filters.all(), ","), other.client_id, other.client_id));
    }
  }
}

}  // namespace

// With "-out" it has the 23 bytes that every broker must accept.
std::string derived_client_id(const BridgePlan& plan, std::string_view purpose) {
  const std::string identity = fmt::format("{} {} {} {}", bridge_host(),
                                           fmt::join(plan.node.endpoints, ","), plan.db, purpose);
  return "starling-" + to_hex(roll_hash(0, identity)).substr(0, 10);
}

SessionRecord claim_session(const BridgePlan& plan, MessageStore& store, BridgeStatus& status) {
  const SessionRecord wanted{.broker = plan.broker.address(),
                             .client_id = plan.client_id,
                             .is_default_id = plan.client_id.empty(),
                             .host = bridge_host(),
                             .nodes = fmt::to_string(fmt::join(plan.node.endpoints, ",")),
                             .cluster = cluster_mark(plan, status),
                             .key_prefix = plan.key_prefix,
                             .filters = plan.filters,
                             .checks_former = plan.client_id.empty()};
  for (std::string holder;;) {
    std::vector<SessionRecord> records = load_session_records(plan, store);
    // A backup has the records of its cluster, whose bridges may still run. A cluster that was
    // restored in the place of that one continues its sessions.
    for (SessionRecord& record : records) {
      record.is_default_id =
          record.is_default_id &&
          (!wanted.is_default_id || (record.host == wanted.host && record.nodes == wanted.nodes) ||
           !is_of_other_cluster(record.cluster, plan, status));
    }
    auto claimed = try_claim_session(plan, records, wanted);
    if (claimed) {
      claimed->host = wanted.host;
      claimed->nodes = wanted.nodes;
      claimed->cluster = wanted.cluster;
      claimed->key_prefix = wanted.key_prefix;
      warn_of_other_sessions(records, *claimed, plan, status);
      return *claimed;
    }
    if (const std::string& id = claimed.error().client_id; std::exchange(holder, id) != id) {
      status.note(fmt::format(
          "another bridge on this host has the client ID {}; waiting until it ends", id));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}

void save_session(const SessionRecord& record, MessageStore& store) {
  const nlohmann::json json{{"broker", record.broker},
                            {"client_id", record.client_id},
                            {"is_default_id", record.is_default_id},
                            {"host", record.host},
                            {"nodes", record.nodes},
                            {"cluster", record.cluster},
                            {"key_prefix", record.key_prefix},
                            {"keys", record.filters.keys},
                            {"streams", record.filters.streams},
                            {"flagged_filters", record.flagged_filters},
                            {"exists", record.exists},
                            {"checks_former", record.checks_former},
                            {"is_mosquitto", record.is_mosquitto}};
  store.run_on_state(
      {"HSET", session_records_key(), record.client_id + "@" + record.broker, json_line(json)});
}

}  // namespace starling::cli
