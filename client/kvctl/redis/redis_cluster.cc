#include "client/kvctl/redis/redis_cluster.h"

#include <algorithm>
#include <charconv>
#include <deque>
#include <utility>

#include "client/kvctl/redis/stream_ids.h"
#include "common/try.h"

namespace starling::migration {
namespace {

std::string_view next_word(std::string_view& text) {
  const std::size_t end = std::min(text.find(' '), text.size());
  const std::string_view word = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return word;
}

std::optional<std::uint16_t> slot_number(std::string_view text) {
  std::uint16_t slot = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), slot);
  return error == std::errc{} && end == text.data() + text.size() && slot < cluster_slots
             ? std::optional(slot)
             : std::nullopt;
}

// A line of CLUSTER NODES:
// 07c3… 10.0.0.1:6379@16379,name myself,master - 0 1426238317239 4 connected 0-5460 [93->-292f…]
struct NodeLine {
  std::string id;
  std::string address;
  std::string_view flags;
  std::string_view epoch;
  std::string_view slots;

  [[nodiscard]] bool has(std::string_view flag) const { return flags.contains(flag); }
};

NodeLine node_line(std::string_view line, std::string_view asked) {
  NodeLine node;
  node.id = next_word(line);
  const std::string_view address = next_word(line);
  node.address = address.substr(0, address.find('@'));
  node.flags = next_word(line);
  for (int unused = 3; unused > 0; --unused) {  // its master, and when they last spoke
    (void)next_word(line);
  }
  node.epoch = next_word(line);
  (void)next_word(line);  // the state of the link
  node.slots = line;
  if (node.address.starts_with(':')) {  // a node that does not know its own address yet
    node.address = asked;
  }
  return node;
}

std::vector<NodeLine> node_lines(std::string_view text, std::string_view asked) {
  std::vector<NodeLine> nodes;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.ends_with('\r')) {
      line.remove_suffix(1);
    }
    if (!line.empty()) {
      nodes.push_back(node_line(line, asked));
    }
  }
  return nodes;
}

// "0-5460", "77" or, for an open slot, "[77->-ID]" at its old node and "[77-<-ID]" at the new one.
void read_slots(const NodeLine& node, const std::map<std::string, std::string>& addresses,
                ClusterMap& map) {
  std::string_view words = node.slots;
  while (!words.empty()) {
    const std::string_view word = next_word(words);
    if (word.starts_with('[')) {
      const std::size_t arrow = word.find('-');
      const auto slot = slot_number(word.substr(1, arrow - 1));
      const std::string other(word.substr(std::min(arrow + 3, word.size())));
      const auto found = addresses.find(other.substr(0, other.find(']')));
      if (slot && found != addresses.end()) {
        map.moves[*slot] = word.substr(arrow).starts_with("->-") ? found->second : node.address;
      }
      continue;
    }
    const std::size_t dash = word.find('-');
    const auto first = slot_number(word.substr(0, dash));
    const auto last = dash == std::string_view::npos ? first : slot_number(word.substr(dash + 1));
    for (std::size_t slot = first.value_or(1); first && last && slot <= *last; ++slot) {
      map.owners[slot] = node.address;
    }
  }
}

// Nodes disagree for a moment when a slot has moved. The word of a master on its own slots is the
// newest one; of two other claims that with the greater epoch is newer.
void read_claims(std::vector<NodeLine> claims, const std::map<std::string, std::string>& addresses,
                 ClusterMap& map) {
  std::ranges::sort(claims, {}, [](const NodeLine& line) {
    return std::pair(line.has("myself"), leading_number(line.epoch));
  });
  for (const NodeLine& line : claims) {
    if (line.has("master")) {
      read_slots(line, addresses, map);
    }
  }
}

}  // namespace

void add_slots(SlotSet& slots, std::uint64_t first, std::uint64_t last) {
  for (std::uint64_t slot = first; slot <= last && slot < cluster_slots; ++slot) {
    slots.set(slot);
  }
}

std::vector<std::string> ClusterMap::masters() const {
  std::vector<std::string> found;
  for (const std::string& owner : owners) {
    if (!owner.empty() && (found.empty() || found.back() != owner)) {
      found.push_back(owner);
    }
  }
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  return found;
}

void ClusterMap::rename(const std::map<std::string, std::string>& names) {
  const auto rename = [&](std::string& address) {
    if (const auto found = names.find(address); found != names.end()) {
      address = found->second;
    }
  };
  std::ranges::for_each(owners, rename);
  for (auto& [slot, target] : moves) {
    rename(target);
  }
}

std::vector<std::uint16_t> ClusterMap::moved_since(const ClusterMap& before) const {
  std::vector<std::uint16_t> moved;
  for (std::size_t i = 0; i < cluster_slots; ++i) {
    const auto slot = static_cast<std::uint16_t>(i);
    const auto target = [slot](const ClusterMap& map) {
      const auto found = map.moves.find(slot);
      return found == map.moves.end() ? std::string() : found->second;
    };
    if (owners[i] != before.owners[i] || target(*this) != target(before)) {
      moved.push_back(slot);
    }
  }
  return moved;
}

RedisResult<std::optional<RedisCluster>> RedisCluster::find(RedisConnection& redis,
                                                            const RedisServer& server,
                                                            std::chrono::milliseconds timeout) {
  redis.ask({"CLUSTER", "INFO"});
  const auto reply = TRY(redis.read());
  if (reply.is_error()) {
    // That is the answer of a server without a cluster, but also if the user may not ask. Then a
    // single master would pass for all of them.
    redis.ask({"INFO", "cluster"});
    const auto info = redis.read();
    return info && info->text.contains("cluster_enabled:1")
               ? RedisResult<std::optional<RedisCluster>>(
                     std::unexpect,
                     "it belongs to a cluster, and the user needs the permission +cluster to find "
                     "the other masters (" +
                         reply.text + ")")
               : std::nullopt;
  }
  if (!reply.text.contains("cluster_state:")) {
    return std::nullopt;
  }
  redis.ask({"CLUSTER", "NODES"});
  const auto nodes = TRY(redis.read());
  if (nodes.is_error()) {
    return std::unexpected("it belongs to a cluster, but CLUSTER NODES fails: " + nodes.text);
  }
  const auto lines = node_lines(nodes.text, server.url.address());
  const bool has_slots =
      std::ranges::any_of(lines, [](const NodeLine& node) { return !node.slots.empty(); });
  return has_slots ? std::optional(RedisCluster(server, timeout)) : std::nullopt;
}

RedisServer RedisCluster::server_at(const std::string& address) const {
  RedisServer server = server_;
  const std::size_t colon = address.rfind(':');
  server.url.host = address.substr(0, colon);
  server.url.port = address.substr(colon + 1);
  return server;
}

RedisResult<RedisConnection*> RedisCluster::node(const std::string& address) {
  auto found = nodes_.find(address);
  if (found != nodes_.end() && found->second.is_broken()) {
    nodes_.erase(found);
    found = nodes_.end();
  }
  if (found == nodes_.end()) {
    auto opened = RedisConnection::open(server_at(address), timeout_);
    if (!opened) {
      return std::unexpected(opened.error().after(address + ": "));
    }
    found = nodes_.emplace(address, std::move(*opened)).first;
  }
  return &found->second;
}

RedisResult<ClusterMap> RedisCluster::map() {
  RedisError problem;
  for (const std::string& first : std::vector(known_)) {
    const auto redis = node(first);
    const auto reply = redis ? (*redis)->call({"CLUSTER", "NODES"})
                             : RedisResult<RedisReply>(std::unexpect, redis.error());
    if (!reply) {
      problem = reply.error();
      continue;
    }
    ClusterMap map;
    std::map<std::string, std::string> addresses;
    std::vector<std::string> masters;
    std::vector<std::string> epochs;
    const auto lines = node_lines(reply->text, first);
    for (const NodeLine& line : lines) {
      addresses[line.id] = line.address;
    }
    for (const NodeLine& line : lines) {
      if (line.has("master") && !line.slots.empty()) {
        masters.push_back(line.address);
        epochs.push_back(line.id + " " + line.address + " " + std::string(line.epoch) + ";");
      }
    }
    std::ranges::sort(epochs);  // each node has its own order
    for (const std::string& epoch : epochs) {
      map.fingerprint += epoch;
    }
    std::vector<NodeLine> claims = lines;
    std::deque<std::string> views;  // the claims point into them
    for (const std::string& master : masters) {
      if (master == first) {
        continue;
      }
      const auto other = node(master);
      const auto view = TRY(other ? (*other)->call({"CLUSTER", "NODES"})
                                  : RedisResult<RedisReply>(std::unexpect, other.error()));
      for (const NodeLine& line : node_lines(views.emplace_back(view.text), master)) {
        addresses.try_emplace(line.id, line.address);
        const auto known = std::ranges::find(claims, line.id, &NodeLine::id);
        if (line.has("myself") || known == claims.end() || known->slots != line.slots) {
          claims.push_back(line);
        }
      }
    }
    read_claims(std::move(claims), addresses, map);
    known_ = masters;
    if (std::ranges::find(known_, server_.url.address()) == known_.end()) {
      known_.push_back(server_.url.address());
    }
    return map;
  }
  return std::unexpected(problem);
}

std::optional<Redirect> redirect_of(const RedisReply& reply, std::string_view from) {
  const bool asks = reply.is_error("ASK ");
  if (!asks && !reply.is_error("MOVED ")) {
    return std::nullopt;
  }
  std::string_view words = reply.text;
  (void)next_word(words);
  const auto slot = slot_number(next_word(words));
  std::string address(next_word(words));
  if (!slot || address.rfind(':') == std::string::npos) {
    return std::nullopt;
  }
  if (address.starts_with(':')) {
    address = std::string(from.substr(0, from.rfind(':'))) + address;
  }
  return Redirect{*slot, std::move(address), asks};
}

}  // namespace starling::migration
