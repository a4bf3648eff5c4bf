#include "client/kvctl/migrate/follow/change_effects.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/replication/stream_trim.h"
#include "client/kvctl/redis/stream_ids.h"

namespace starling::cli {
namespace {

using migration::Args;
using migration::id_order;
using migration::integer_in;
using migration::is_word;
using migration::References;
using Effects = std::vector<Args>;

// After the first error every read gives nil.
class NodeValues {
 public:
  explicit NodeValues(const ReadValue& read) : read_(read) {}

  starling::RedisReply read(Args args) {
    auto reply =
        error_ ? Result<starling::RedisReply>(starling::RedisReply{}) : read_(std::move(args));
    if (!reply) {
      error_ = std::move(reply.error());
      return {};
    }
    return std::move(*reply);
  }
  void refuse() { error_ = Error{ErrorCode::bad_request, "its arguments are not valid"}; }
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }

 private:
  const ReadValue& read_;
  std::optional<Error> error_;
};

// ---------------------------------------------------------------- streams

// The consumer groups of a stream, as the node has them.
class StreamGroups {
 public:
  StreamGroups(NodeValues& node, std::string key) : node_(node), key_(std::move(key)) {
    if (node_.read({"EXISTS", key_}).number() != 1) {
      return;
    }
    for (const starling::RedisReply& group : node_.read({"XINFO", "GROUPS", key_}).list()) {
      const auto facts = group.list();
      std::map<std::string, std::string> texts;
      for (std::size_t i = 0; i + 1 < facts.size(); i += 2) {
        texts[facts[i].text().value_or("")] = facts[i + 1].text().value_or("");
      }
      delivered_[texts["name"]] = texts["last-delivered-id"];
    }
  }

  [[nodiscard]] bool empty() const { return delivered_.empty(); }
  // nullopt: the entry is not pending in the group.
  std::optional<std::int64_t> deliveries(const std::string& group, const std::string& id) {
    const auto found = node_.read({"XPENDING", key_, group, id, id, "1"}).list();
    const auto facts = found.empty() ? found : found.front().list();
    return facts.size() == 4 ? facts[3].number() : std::nullopt;
  }
  // True if every group has read past the entry.
  [[nodiscard]] bool is_delivered(const std::string& id) const {
    return std::ranges::all_of(
        delivered_, [&](const auto& group) { return id_order(id) <= id_order(group.second); });
  }
  // True if every group has read the entry, and none but `except` has it pending.
  bool is_acknowledged(const std::string& id, const std::string* except = nullptr) {
    return is_delivered(id) && std::ranges::none_of(delivered_, [&](const auto& group) {
             return (except == nullptr || group.first != *except) && deliveries(group.first, id);
           });
  }
  void acknowledge_in_all(const Args& ids, Effects& effects) const {
    for (const auto& [group, last] : delivered_) {
      add({"XACK", key_, group}, ids, effects);
    }
  }
  // Adds the command with the IDs, if there are any.
  static void add(Args command, const Args& ids, Effects& effects) {
    if (!ids.empty()) {
      command.insert(command.end(), ids.begin(), ids.end());
      effects.push_back(std::move(command));
    }
  }

 private:
  NodeValues& node_;
  std::string key_;
  std::map<std::string, std::string> delivered_;  // the last ID of each group
};

// The arguments of XDELEX, XACKDEL and XNACK behind the key and the group.
struct EntryOptions {
  Args ids;
  References references = References::keep;
  std::string mode;  // SILENT, FAIL or FATAL
  std::optional<std::int64_t> deliveries;
  bool is_forced = false;
};

EntryOptions entry_options(const Args& args, std::size_t first, NodeValues& node) {
  EntryOptions options;
  for (std::size_t i = first; i < args.size(); ++i) {
    const std::size_t left = args.size() - i - 1;
    const std::int64_t number = left > 0 ? integer_in(args[i + 1]) : 0;
    if (const auto references = migration::references_named(args[i])) {
      options.references = *references;
    } else if (is_word(args[i], "IDS") && number > 0 && std::cmp_less(number, left)) {
      const auto ids = std::span(args).subspan(i + 2, static_cast<std::size_t>(number));
      options.ids.assign(ids.begin(), ids.end());
      i += 1 + ids.size();
    } else if (is_word(args[i], "RETRYCOUNT") && left > 0) {
      options.deliveries = number;
      ++i;
    } else if (is_word(args[i], "FORCE")) {
      options.is_forced = true;
    } else if (is_word(args[i], "SILENT", "FAIL", "FATAL")) {
      options.mode = migration::upper_case(args[i]);
    } else {
      node.refuse();
    }
  }
  return options;
}

// XDELEX key [references] IDS count id …, and XACKDEL with a group behind the key. XACKDEL touches
// only entries that are pending in its group.
Effects delete_entries(const Args& args, NodeValues& node) {
  const std::string* const group = args.front() == "XACKDEL" ? &args[2] : nullptr;
  EntryOptions options = entry_options(args, group == nullptr ? 2 : 3, node);
  StreamGroups groups(node, args[1]);
  Effects effects;
  if (group != nullptr) {
    std::erase_if(options.ids,
                  [&](const std::string& id) { return !groups.deliveries(*group, id); });
    StreamGroups::add({"XACK", args[1], *group}, options.ids, effects);
  }
  if (options.references == References::remove) {
    groups.acknowledge_in_all(options.ids, effects);
  } else if (options.references == References::respect) {
    std::erase_if(options.ids,
                  [&](const std::string& id) { return !groups.is_acknowledged(id, group); });
  }
  StreamGroups::add({"XDEL", args[1]}, options.ids, effects);
  return effects;
}

// XNACK key group mode IDS count id …: the entries are idle since ever, so any consumer may claim
// them. An entry that was deleted keeps its consumer, because XCLAIM would acknowledge it.
Effects release_entries(const Args& args, NodeValues& node) {
  const EntryOptions options = entry_options(args, 3, node);
  StreamGroups groups(node, args[1]);
  std::map<std::string, std::optional<std::int64_t>> counts;  // an ID may come twice
  Effects effects;
  for (const std::string& id : options.ids) {
    auto& count = counts.try_emplace(id, groups.deliveries(args[2], id)).first->second;
    if ((!count && !options.is_forced) || node.read({"XRANGE", args[1], id, id}).list().empty()) {
      continue;
    }
    const std::int64_t kept =
        std::max<std::int64_t>(count.value_or(0) - (options.mode == "SILENT" ? 1 : 0), 0);
    count = options.deliveries.value_or(
        options.mode == "FATAL" ? std::numeric_limits<std::int64_t>::max() : kept);
    effects.push_back({"XCLAIM", args[1], args[2], std::string(rdb::no_consumer), "0", id, "TIME",
                       "0", "RETRYCOUNT", std::to_string(*count), "FORCE", "JUSTID"});
  }
  return effects;
}

// The entries that a trim removes, before and behind the first one that it has to spare.
struct TrimmedEntries {
  Args oldest;
  Args later;
};

TrimmedEntries trimmed_entries(const Args& args, const migration::StreamTrim& trim,
                               StreamGroups& groups, NodeValues& node) {
  const bool by_length = trim.rule.front() == "MAXLEN";
  const bool spares = trim.references == References::respect;
  const std::int64_t length =
      node.read({"XLEN", args[1]}).number().value_or(0) + (args.front() == "XADD" ? 1 : 0);
  std::int64_t left =
      by_length ? length - std::max<std::int64_t>(integer_in(trim.rule[2]), 0) : length;
  TrimmedEntries trimmed;
  Args* found = &trimmed.oldest;
  for (std::string from = "-"; left > 0;) {
    const std::string count = std::to_string(std::clamp<std::int64_t>(left, 4, 100));
    const auto page = node.read({"XRANGE", args[1], from, "+", "COUNT", count}).list();
    if (page.empty()) {
      break;
    }
    for (const starling::RedisReply& entry : page) {
      const auto parts = entry.list();
      const std::string id = parts.empty() ? "" : parts.front().text().value_or("");
      if (left == 0 || (!by_length && id_order(id) >= id_order(trim.rule[2])) ||
          (spares && !groups.is_delivered(id))) {
        return trimmed;
      }
      if (spares && !groups.is_acknowledged(id)) {
        found = &trimmed.later;
      } else {
        found->push_back(id);
        --left;
      }
      from = migration::id_after(id);
    }
  }
  return trimmed;
}

Effects trim_entries(const Args& args, migration::StreamTrim trim, NodeValues& node) {
  StreamGroups groups(node, args[1]);
  const TrimmedEntries trimmed =
      groups.empty() ? TrimmedEntries() : trimmed_entries(args, trim, groups, node);
  const bool spares =
      std::exchange(trim.references, References::keep) == References::respect && !groups.empty();
  Effects effects;
  if (spares) {
    trim.rule = {"MINID", "=",
                 trimmed.oldest.empty() ? "0" : migration::id_after(trimmed.oldest.back())};
  } else {
    groups.acknowledge_in_all(trimmed.oldest, effects);
  }
  effects.push_back(migration::with_options(args, trim));
  StreamGroups::add({"XDEL", args[1]}, trimmed.later, effects);
  return effects;
}

// ---------------------------------------------------------------- bitmaps and sorted sets

// BITOP operation destination first other …
Effects combine_bits(const Args& args, NodeValues& node) {
  std::string first = node.read({"GET", args[3]}).text().value_or("");
  std::string others;   // the bits that any other key has
  std::string several;  // the bits that more than one other key has
  for (const std::string& key : std::span(args).subspan(4)) {
    const std::string bits = node.read({"GET", key}).text().value_or("");
    others.resize(std::max(others.size(), bits.size()));
    several.resize(others.size());
    for (std::size_t i = 0; i < bits.size(); ++i) {
      several[i] = static_cast<char>(several[i] | (others[i] & bits[i]));
      others[i] = static_cast<char>(others[i] | bits[i]);
    }
  }
  for (std::string* bits : {&first, &others, &several}) {
    bits->resize(std::max(first.size(), others.size()));
  }
  const std::string operation = migration::upper_case(args[1]);
  for (std::size_t i = 0; i < first.size(); ++i) {
    first[i] = static_cast<char>(operation == "DIFF"    ? first[i] & ~others[i]
                                 : operation == "DIFF1" ? ~first[i] & others[i]
                                 : operation == "ANDOR" ? first[i] & others[i]
                                                        : (first[i] ^ others[i]) & ~several[i]);
  }
  return {first.empty() ? Args{"DEL", args[2]} : Args{"SET", args[2], std::move(first)}};
}

// The place of the first option of ZUNIONSTORE destination count key …
std::size_t behind_sources(const Args& args) {
  const auto count = static_cast<std::size_t>(std::max<std::int64_t>(integer_in(args[2]), 0));
  return 3 + std::min(count, args.size() - 3);
}

// AGGREGATE COUNT: the score of a member is the sum of the weights of the keys that have it.
Effects count_members(const Args& args, NodeValues& node) {
  const std::size_t options = behind_sources(args);
  const std::size_t sources = options - 3;
  std::size_t weights = options;
  while (weights < args.size() && !is_word(args[weights], "WEIGHTS")) {
    ++weights;
  }
  std::map<std::string, std::pair<std::size_t, double>> members;  // keys and score of each
  for (std::size_t i = 0; i < sources; ++i) {
    const double weight =
        weights + sources < args.size() ? std::strtod(args[weights + 1 + i].c_str(), nullptr) : 1;
    for (const starling::RedisReply& member : node.read({"ZUNION", "1", args[3 + i]}).list()) {
      auto& [keys, score] = members[member.text().value_or("")];
      ++keys;
      score = std::isnan(score + weight) ? 0 : score + weight;
    }
  }
  Effects effects{{"DEL", args[1]}};
  for (const auto& [member, counted] : members) {
    if (args.front() == "ZINTERSTORE" && counted.first < sources) {
      continue;
    }
    if (effects.size() == 1 || effects.back().size() >= rdb::part_items) {
      effects.push_back({"ZADD", args[1]});
    }
    effects.back().insert(effects.back().end(), {score_text(counted.second), member});
  }
  return effects;
}

}  // namespace

bool needs_values(const Args& args) {
  const std::string_view command = args.front();
  if (args.size() < 4) {
    return false;
  }
  if (command == "XADD" || command == "XTRIM") {
    return args[2] == "DELREF" || args[2] == "ACKED" ||
           (args[2] == "NOMKSTREAM" && (args[3] == "DELREF" || args[3] == "ACKED"));
  }
  if (command == "BITOP") {
    return is_word(args[1], "DIFF", "DIFF1", "ANDOR", "ONE");
  }
  if (command == "ZUNIONSTORE" || command == "ZINTERSTORE") {
    return std::ranges::any_of(std::span(args).subspan(behind_sources(args)),
                               [](const std::string& word) { return is_word(word, "COUNT"); });
  }
  return command == "XDELEX" || command == "XACKDEL" || command == "XNACK";
}

Result<std::vector<Args>> effects_of_change(const Args& args, const ReadValue& read) {
  NodeValues node(read);
  const std::string_view command = args.front();
  Effects effects;
  if (command == "BITOP") {
    effects = combine_bits(args, node);
  } else if (command.starts_with('Z')) {
    effects = count_members(args, node);
  } else if (command == "XNACK") {
    effects = release_entries(args, node);
  } else if (command == "XDELEX" || command == "XACKDEL") {
    effects = delete_entries(args, node);
  } else if (auto trim = migration::parse_stream_trim(args); trim && !trim->rule.empty()) {
    effects = trim_entries(args, std::move(*trim), node);
  } else {
    node.refuse();
  }
  if (node.error()) {
    return std::unexpected(*node.error());
  }
  return effects;
}

}  // namespace starling::cli
