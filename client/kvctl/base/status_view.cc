#include "client/kvctl/base/status_view.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/terminal.h"
#include "common/text/base64.h"

namespace starling::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string text(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) {
    return {};
  }
  return found->is_string() ? found->get<std::string>() : found->dump();
}

std::int64_t number(const Json& object, const char* name, std::int64_t otherwise) {
  const auto found = object.find(name);
  return found != object.end() && found->is_number() ? found->get<std::int64_t>() : otherwise;
}

bool truth(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_boolean() && found->get<bool>();
}

void add_texts(const Json& object, const char* name, std::vector<std::string>& to) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_array()) {
    return;
  }
  for (const Json& item : *found) {
    to.push_back(item.is_string() ? item.get<std::string>() : item.dump());
  }
}

// Nodes before 0.3.0 lack these fields. This is the only code that matches their status messages.
void infer_fields_of_old_node(StatusView& view) {
  for (const std::string& reason : view.reasons) {
    view.disk_full = view.disk_full || reason.starts_with("the disk is nearly full");
    if (reason.contains("refuse this node for good")) {
      view.expelled = reason;
    }
    for (MemberView& member : view.members) {
      member.may_forget =
          member.may_forget || reason.contains("`kvctl forget " + member.name + "`");
    }
  }
}

void add_membership_news(const Json& document, StatusView& view) {
  for (const Json& link : document.value("broken_links", Json::array())) {
    if (link.is_array() && link.size() == 2 && link[0].is_string() && link[1].is_string()) {
      view.broken_links.push_back(fmt::format("{} and {} are not connected to each other",
                                              link[0].get<std::string>(),
                                              link[1].get<std::string>()));
    }
  }
  for (const Json& member : document.value("removed", Json::array())) {
    view.removals.push_back(
        fmt::format("{} was removed at {}", text(member, "name"), text(member, "at")));
  }
}

StrongView parse_strong(const Json& object) {
  StrongView strong{text(object, "leader"),
                    number(object, "term", 0),
                    number(object, "commit_us", 0),
                    {},
                    {},
                    {}};
  for (const Json& voter : object.value("voters", Json::array())) {
    strong.voters.emplace_back(text(voter, "name"), truth(voter, "connected"));
  }
  for (const Json& item : object.value("rules", Json::array())) {
    StrongRule& rule = strong.rules.emplace_back();
    if (const std::int64_t db = number(item, "db", -1); db >= 0) {
      rule.db = static_cast<std::uint8_t>(db);
    }
    const auto prefix = item.find("prefix");
    rule.prefix = prefix != item.end() && prefix->is_object()
                      ? from_base64(text(*prefix, "b64")).value_or("")
                      : text(item, "prefix");
    rule.is_in_force = truth(item, "in_force");
  }
  add_texts(object, "problems", strong.problems);
  strong.follows_callers = truth(object, "follows_callers");
  return strong;
}

ShardView parse_shard(const Json& object) {
  ShardView view;
  view.id = std::strtoull(text(object, "id").c_str(), nullptr, 16);
  view.name = text(object, "name");
  view.slots = shard::Slots::parse(text(object, "slots")).value_or(shard::Slots());
  add_texts(object, "problems", view.problems);
  if (const auto split = object.find("split"); split != object.end()) {
    view.split = {text(*split, "step"), text(*split, "other"), text(*split, "waits_for"),
                  number(*split, "permille", 0)};
  }
  return view;
}

std::string quoted_for_shell(std::string_view word) {
  constexpr std::string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.:/@-";
  if (!word.empty() && word.front() != '-' && word.find_first_not_of(plain) == word.npos) {
    return std::string(word);
  }
  std::string quoted = "'";
  for (const char byte : word) {
    quoted += byte == '\'' ? std::string("'\\''") : std::string(1, byte);
  }
  return quoted + "'";
}

}  // namespace

std::string StrongRule::options() const {
  const std::string database = db ? "--db " + std::to_string(*db) : "";
  return db && prefix.empty() ? database
                              : database + (db ? " " : "") + "--prefix " + quoted_for_shell(prefix);
}

std::string SplitView::text() const {
  return fmt::format("split with {}: {}{}{}", other, step,
                     permille > 0 ? fmt::format(", {}%", permille / 10) : "",
                     waits_for.empty() ? "" : "; waiting: " + waits_for);
}

std::string ShardView::text() const {
  return fmt::format("shard {}, {}{}", name, slots.empty() ? "no slots" : "slots " + slots.text(),
                     split ? "; " + split->text() : "");
}

std::optional<std::string> StatusView::majority_digest() const {
  for (const MemberView& one : members) {
    const auto equal = std::ranges::count_if(members, [&](const MemberView& other) {
      return other.reachable() && other.version_equal && other.digest == one.digest;
    });
    if (!one.digest.empty() && 2 * equal > std::ranges::count_if(members, &MemberView::reachable)) {
      return one.digest;
    }
  }
  return std::nullopt;
}

std::string leader_line(const StrongView& strong) {
  return strong.leader.empty()
             ? styled(Style::bad, "none, so strong keys are unavailable at this node")
             : fmt::format("{}, term {}, commits take {:.1f} ms{}",
                           styled(Style::bold, escaped(strong.leader)), strong.term,
                           static_cast<double>(strong.commit_us) / 1000,
                           strong.follows_callers ? "; follows the callers" : "");
}

Expected<StatusView> parse_status(std::string_view json) {
  const Json document = Json::parse(json, nullptr, false);
  if (!document.is_object()) {
    return errors::unavailable("the node's status is not a JSON object");
  }
  StatusView view;
  view.cluster = text(document, "cluster");
  view.name = text(document, "name");
  view.node = text(document, "node");
  view.redis = text(document, "redis");
  view.ready = truth(document, "ready");
  view.ready_for_writes =
      document.contains("ready_for_writes") ? truth(document, "ready_for_writes") : view.ready;
  view.version = text(document, "version");
  view.digest = text(document, "digest");
  view.certificate_expires = text(document, "certificate_expires");
  view.disk_format = number(document, "disk_format", 0);
  view.cells = number(document, "cells", -1);
  if (const auto data = document.find("data"); data != document.end()) {
    view.evicted_keys = number(*data, "evicted_keys", -1);
  }
  add_texts(document, "reasons", view.reasons);
  add_texts(document, "predecessors", view.predecessors);
  view.stalled = text(document, "stalled");
  if (const auto strong = document.find("strong");
      strong != document.end() && strong->is_object()) {
    view.strong = parse_strong(*strong);
  }
  if (const auto shard = document.find("shard"); shard != document.end()) {
    view.shard = parse_shard(*shard);
    const StrongView strong = view.strong.value_or(StrongView());
    for (const StrongRule& rule : strong.rules) {
      view.shard->rules.insert(rule.options());
    }
  }
  bool equal = true;
  if (const auto members = document.find("members");
      members != document.end() && members->is_array()) {
    for (const Json& item : *members) {
      if (!item.is_object()) {
        continue;
      }
      MemberView member;
      member.name = text(item, "name");
      member.node = text(item, "node");
      member.client = text(item, "client");
      member.zone = text(item, "zone");
      member.is_compressed = truth(item, "compressed");
      member.bytes_before_compression = number(item, "bytes_before_compression", 0);
      member.bytes_after_compression = number(item, "bytes_after_compression", 0);
      member.state = text(item, "state");
      member.fitness = text(item, "fitness");
      // Compare node ids, not names: the list may still have a replaced node with the same name.
      member.self = truth(item, "self") || (!view.node.empty() && member.node == view.node);
      member.behind_ops = number(item, "behind_ops", 0);
      member.ahead_ops = number(item, "ahead_ops", 0);
      member.version_equal = item.contains("version_equal")
                                 ? truth(item, "version_equal")
                                 : member.behind_ops == 0 && member.ahead_ops == 0;
      if (truth(item, "version_equal")) {  // more recent than the ops counts of the last heartbeat
        member.behind_ops = 0;
        member.ahead_ops = 0;
      }
      member.last_heard_ms = number(item, "last_heard_ms", -1);
      member.digest = text(item, "digest");
      member.converged = truth(item, "converged");
      member.may_forget = truth(item, "may_forget");
      member.has_format_4 = truth(item, "has_format_4");
      member.slow = text(item, "breaker") == "open";
      if (member.reachable() && !member.self) {
        equal =
            equal && member.version_equal && !member.digest.empty() && member.digest == view.digest;
      }
      view.members.push_back(std::move(member));
    }
  }
  if (std::ranges::none_of(view.members, &MemberView::self)) {  // the list has only the peers
    MemberView self;
    self.name = view.name;
    self.node = view.node;
    self.client = text(document, "client");
    self.zone = text(document, "zone");
    self.state = "up";
    self.fitness = text(document, "fitness");
    self.self = true;
    self.version_equal = true;
    self.digest = view.digest;
    self.converged = true;
    view.members.insert(view.members.begin(), std::move(self));
  }
  view.converged = document.contains("converged") ? truth(document, "converged") : equal;
  if (document.contains("has_join")) {
    view.has_join = truth(document, "has_join");
  }
  view.disk_full = truth(document, "disk_full");
  view.disk_low = truth(document, "disk_low");
  view.is_corrupt = truth(document, "corrupt");
  view.epoch = number(document, "epoch", 0);
  view.corrupt_at_ms = number(document, "corrupt_at_ms", 0);
  view.disk_free_bytes = number(document, "disk_free_bytes", -1);
  view.disk_total_bytes = number(document, "disk_total_bytes", -1);
  add_membership_news(document, view);
  view.expelled = text(document, "expelled");
  if (!document.contains("disk_full")) {
    infer_fields_of_old_node(view);
  }
  return view;
}

}  // namespace starling::cli
