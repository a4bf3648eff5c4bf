#include "tests/sim/world/feed_reader.h"

#include <algorithm>

namespace starling::sim {
namespace {

// Of a string, or of the fields of an entry.
std::string feed_text(const resp::Reply& value) {
  std::string text = value.text;
  for (const resp::Reply& part : value.parts) {
    text += part.text + " ";
  }
  return text;
}

Words read_command(const std::string& type, const std::string& key) {
  return type == "hash"     ? Words{"HGETALL", key}
         : type == "set"    ? Words{"SMEMBERS", key}
         : type == "zset"   ? Words{"ZSCAN", key, "0", "COUNT", "100000"}  // needs no index
         : type == "stream" ? Words{"XRANGE", key, "-", "+"}
                            : Words{"DUMP", key};
}

}  // namespace

void FeedReader::reset() {
  ++resets_;
  cluster_.coverage().hit("feed reset");
  cursor_ = "ALL";
  keys_.clear();
  unread_.clear();
}

std::vector<resp::Reply> FeedReader::poll(std::size_t node, std::size_t count) {
  is_at_end_ = false;
  const auto replies =
      cluster_.ask_at_once(node, {{"CRDT.CHANGES", cursor_, "COUNT", std::to_string(count)}});
  last_error_ = replies.empty() ? "no answer" : replies.front().text;
  if (replies.empty() || replies.front().is_error()) {
    if (last_error_.starts_with("EXPIRED") || last_error_.starts_with("FOREIGN")) {
      reset();
    }
    return {};
  }
  const std::vector<resp::Reply>& page = replies.front().parts;
  cursor_ = page[0].text;
  for (const resp::Reply& change : page[1].parts) {
    if (change.parts[0].text == "flush") {
      reset();
      return {};
    }
    apply(change);
  }
  std::erase_if(unread_, [&](const std::string& key) { return read_again(node, key, keys_[key]); });
  is_at_end_ = page[2].text == "end" && unread_.empty();
  return page[1].parts;
}

void FeedReader::apply(const resp::Reply& change) {
  const std::string& kind = change.parts[0].text;
  const std::string& key = change.parts[1].text;
  const std::string& element = change.parts[3].text;
  const bool expires = change.parts[5].kind == resp::Reply::Kind::integer;
  Copy& copy = keys_[key];
  if (kind == "put" || kind == "remove") {
    copy.type = change.parts[2].text;
    copy.elements.erase(element);
    copy.expiring.erase(element);
  } else {
    copy = {change.parts[2].text, {}, {}, expires};
    unread_.erase(key);
  }
  if (kind == "put" || kind == "set") {
    copy.elements[element] = feed_text(change.parts[4]);
  }
  if (kind == "put" && expires) {
    copy.expiring.insert(element);
  } else if (kind == "read") {
    unread_.insert(key);
  } else if (kind == "del") {
    keys_.erase(key);
  }
}

// The cursor covers the read, as in Watch::run of the library.
bool FeedReader::read_again(std::size_t node, const std::string& key, Copy& copy) {
  const Words renew{"CRDT.CHANGES", cursor_, "COUNT", "0"};
  // Within MULTI a read is never a long command.
  const auto replies =
      cluster_.ask_at_once(node, {renew, {"MULTI"}, read_command(copy.type, key), {"EXEC"}});
  if (replies.size() != 4 || replies[0].is_error() || replies[3].is_error()) {
    last_error_ =
        copy.type + " " + key + ": " + (replies.size() == 4 ? replies[3].text : "no answer");
    return false;
  }
  cursor_ = replies[0].parts[0].text;
  const resp::Reply& value = replies[3].parts.front();
  const std::vector<resp::Reply>& parts =
      copy.type == "zset" && !value.is_error() ? value.parts[1].parts : value.parts;
  const bool has_pairs = copy.type == "hash" || copy.type == "zset";
  copy.elements.clear();
  for (std::size_t i = 0; i < parts.size(); i += has_pairs ? 2 : 1) {
    const bool is_entry = !parts[i].parts.empty();
    copy.elements[is_entry ? parts[i].parts[0].text : parts[i].text] =
        is_entry    ? feed_text(parts[i].parts[1])
        : has_pairs ? parts[i + 1].text
                    : "";
  }
  if (value.kind == resp::Reply::Kind::text) {
    copy.elements[{}] = value.text;
  }
  return true;
}

void FeedReader::roam(std::uint64_t seed, std::uint64_t until_us) {
  Random random(seed);
  (void)poll(random.below(cluster_.size()), random.chance(0.5) ? 1000 : random.between(1, 4));
  if (cluster_.now_us() < until_us) {
    const std::uint64_t pause_us = random.below(random.chance(0.02) ? 20 * second : 300 * ms);
    cluster_.after(pause_us, [this, next = random.next(), until_us] { roam(next, until_us); });
  }
}

bool FeedReader::catch_up(std::size_t node) {
  constexpr int max_pages = 1000;
  for (int page = 0; page < max_pages && (page == 0 || !is_at_end_); ++page) {
    cluster_.run_for(page == 0 ? 0 : ms);
    (void)poll(node);
  }
  return is_at_end_;
}

// Data with a TTL may be hidden already, and its delete may still be to come.
void FeedReader::check_copy(std::size_t node) {
  FeedReader fresh(cluster_);
  if (!catch_up(node) || !fresh.catch_up(node)) {
    cluster_.judge().complain("I12", "a reader does not reach the end of the feed at " +
                                         cluster_.name(node) + ": " + last_error_ +
                                         fresh.last_error_);
    return;
  }
  std::map<std::string, Copy> all = keys_;
  all.insert(fresh.keys_.begin(), fresh.keys_.end());
  for (const auto& [key, any] : all) {
    Copy& ours = keys_[key];
    const Copy& theirs = fresh.keys_[key];
    std::erase_if(ours.elements, [&](const auto& element) {
      return ours.expiring.contains(element.first) && !theirs.elements.contains(element.first);
    });
    const bool has_ended = theirs.type.empty() && (ours.expires || ours.elements.empty());
    if (!has_ended && (ours.type != theirs.type || ours.elements != theirs.elements)) {
      cluster_.judge().complain("I12", "a reader of the feed has missed a change of " + key +
                                           ": its " + ours.type + " differs from the " +
                                           theirs.type + " at " + cluster_.name(node));
    }
  }
}

}  // namespace starling::sim
