#include "client/kvctl/follow/change_applier.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/redis/replication/plain_changes.h"
#include "client/kvctl/follow/change_effects.h"
#include "client/kvctl/follow/redis_batches.h"

namespace starling::cli {
namespace {

using migration::ChangeKind;
using migration::hash_of;
using migration::KeyUse;

constexpr std::size_t most_changes = 2000;  // of a batch
constexpr std::uint32_t databases_of_redis = 16;
// Turns the name of a key into one that no key has, and for which the user most likely has rights.
// Example: `DEL a mine` becomes `DEL a "mine\x01(absent at the source)"`.
constexpr std::string_view end_of_absent_key = "\x01(absent at the source)";

std::size_t size_of(const std::vector<std::string>& words) {
  std::size_t size = 0;
  for (const std::string& word : words) {
    size += word.size() + 16;
  }
  return size;
}

// The name of a change whose result only the source can tell. Empty for other changes.
std::string name_if_opaque(const std::vector<std::string>& words) {
  if (migration::is_word(words.front(), "LMOVEM", "KEYDB.HRENAME", "KEYDB.MVCCRESTORE")) {
    return words.front();
  }
  const bool has_polygon = words.front() == "GEOSEARCHSTORE" && words.size() > 3 &&
                           std::any_of(words.begin() + 3, words.end(), [](const std::string& word) {
                             return migration::is_word(word, "BYPOLYGON");
                           });
  return has_polygon ? "GEOSEARCHSTORE BYPOLYGON" : "";
}

}  // namespace

ChangeApplier::ChangeApplier(Session& session, const Selection& selection, Options options)
    : session_(session),
      selection_(selection),
      options_(std::move(options)),
      client_(patient_client(session, options_.retry_for)),
      libraries_(session, selection, options_.is_dry) {}

void ChangeApplier::know(migration::RedisPart& part) {
  const auto db = selection_.wants(part.db) ? selection_.target(part.db) : std::nullopt;
  if (db && part.first) {
    known_.insert(hash_of(*db, part.key));
    filled_.insert(*db);
  }
  if (!db || !selection_.wants(part.db, part.key)) {
    return;
  }
  options_.replaces ? postponed_.postpone(*db, part) : expiries_.note(part);
}

bool ChangeApplier::take(std::vector<std::string> words, std::uint64_t end) {
  change_offset_ = std::exchange(at_.offset, end + 1);
  switch (migration::kind_of_change(words)) {
    case ChangeKind::select:
      at_.db = static_cast<std::uint32_t>(std::strtoul(words.back().c_str(), nullptr, 10));
      break;
    case ChangeKind::begin:
      is_in_multi_ = true;
      break;
    case ChangeKind::end:
      is_in_multi_ = false;
      break;
    case ChangeKind::flush:
      return apply_flush([&] { return flush_databases(at_.db); });
    case ChangeKind::flush_all:
      return apply_flush([&] { return flush_databases(std::nullopt); });
    case ChangeKind::flush_slots:
      return apply_flush([&] { return empty_slots(words, false); });
    case ChangeKind::trim_slots:
      return apply_flush([&] { return empty_slots(words, true); });
    case ChangeKind::swap:
      failure_ = import_failure(
          "import: the source has swapped two databases (SWAPDB)",
          options_.replaces
              ? "import a dump, or the file after a BGREWRITEAOF at the source"
              : "empty both databases here, and run the same command again with --fresh");
      return false;
    case ChangeKind::envelope:
      failure_ = import_failure("import: a change of KeyDB (RREPLAY) has an unknown format",
                                "stop the writers, and import a dump or without --follow");
      return false;
    case ChangeKind::script:
      left_out_.note("script, which a server before Redis 5 passes on instead of its effects", "");
      break;
    case ChangeKind::definition:
      libraries_.apply(words);
      break;
    case ChangeKind::nothing:
      break;
    case ChangeKind::data:
      add(std::move(words), true);
      break;
  }
  return end_change();
}

bool ChangeApplier::replay(std::uint32_t db, std::vector<std::string> words) {
  change_offset_ = at_.offset;
  const std::uint32_t selected = std::exchange(at_.db, db);
  add(std::move(words), false);
  at_.db = selected;
  return end_change();
}

bool ChangeApplier::end_change() {
  if (!is_in_multi_) {
    end_unit();
  }
  return !failure_ && (units_.size() < most_changes && bytes_ < most_bytes ? true : flush(false));
}

void ChangeApplier::add(std::vector<std::string> words, bool is_filtered) {
  words.front() = migration::upper_case(words.front());
  if (words.size() == 1) {  // such as a FLUSHALL that the source has renamed
    left_out_.note("command without a key that Starling does not know", words.front());
    return;
  }
  const std::string key = words[1];
  auto plain = migration::plain_changes(std::move(words));
  if (!plain.left_out.empty() && target_of({.db = at_.db}, key)) {
    left_out_.note(std::string(plain.left_out), key);
  }
  bool counts = false;
  for (std::vector<std::string>& change : plain.changes) {
    counts = add_plain(std::move(change), is_filtered) || counts;
  }
  changes_ += counts ? 1 : 0;
}

// Returns false if the change concerns no key that the import takes.
bool ChangeApplier::add_plain(std::vector<std::string> words, bool is_filtered) {
  const auto new_keys = is_filtered && options_.filter ? options_.filter(at_.db, words)
                                                       : std::vector<migration::KeyName>();
  for (const auto& [db, key] : new_keys) {
    if (const auto target = target_of({.db = db}, key)) {
      send_delete(*target, key);
    }
  }
  if (words.empty()) {
    return false;
  }
  auto uses = migration::uses_of_change(words, at_.db);
  if (std::ranges::none_of(uses, [&](const KeyUse& use) {
        return use.kind != KeyUse::Kind::reads && target_of(use, words[use.word]);
      })) {
    note_unreachable(words, uses);
    return false;
  }
  const std::string opaque = name_if_opaque(words);
  if (const auto kind = migration::foreign_kind_of_change(words.front());
      !kind.empty() && opaque.empty()) {
    left_out_.note(std::string(kind), words[uses.front().word]);
    return true;
  }
  if (!opaque.empty() && !options_.read) {
    left_out_.note(opaque + ", whose result only a running source can tell", words[1]);
  }
  if (!opaque.empty() || !std::ranges::all_of(uses, [&](const KeyUse& use) {
        return is_ready(use, words[use.word]);
      })) {
    if (!keep_ready_keys(words, uses)) {
      for (const KeyUse& use : uses) {
        read_anew(use, words[use.word]);
      }
      return true;
    }
    uses = migration::uses_of_change(words, at_.db);
  }
  if (!uses.empty() && !read_revived_keys(words, uses)) {
    send(std::move(words), uses);
  }
  return true;
}

// A file has all changes from the beginning. So the source lacked a key that the file has not
// written yet. A key of that name is the node's own, and only a pattern of SORT may read it.
bool ChangeApplier::is_own_key(const KeyUse& use, const std::string& key) const {
  return options_.replaces && !use.is_pattern &&
         !known_.contains(hash_of(*target_of(use, key), key));
}

// Names a skipped change if its keys are unknown, or in a database that Redis clients lack here.
void ChangeApplier::note_unreachable(const std::vector<std::string>& words,
                                     const std::vector<KeyUse>& uses) {
  const std::string& command = words.front();
  if (!migration::has_known_keys(command) && migration::foreign_kind_of_change(command).empty()) {
    left_out_.note(command + ", an unknown command that may change selected keys", "");
    return;
  }
  for (const KeyUse& use : uses) {
    if (use.kind != KeyUse::Kind::reads && selection_.wants(use.db, words[use.word])) {
      left_out_.note(
          fmt::format("change in database {0}, which is not there; --db {0}:0 brings it to "
                      "database 0",
                      use.db),
          words[use.word]);
      return;
    }
  }
}

std::optional<std::uint8_t> ChangeApplier::target_of(const KeyUse& use,
                                                     const std::string& key) const {
  return selection_.wants(use.db, key) ? selection_.target(use.db) : std::nullopt;
}

bool ChangeApplier::is_ahead(std::uint8_t db, const std::string& key) const {
  if (ahead_.empty()) {
    return false;
  }
  const auto found = ahead_.find(hash_of(db, key));
  return found != ahead_.end() && found->second.until >= at_.offset - 1;
}

bool ChangeApplier::is_ready(const KeyUse& use, const std::string& key) const {
  const auto target = target_of(use, key);
  if (!target || (use.db != at_.db &&
                  (*target >= databases_of_redis || target == selection_.target(at_.db)))) {
    return false;  // MOVE and COPY cannot reach the key here
  }
  if (!is_ahead(*target, key)) {
    return true;
  }
  const bool is_unknown = ahead_.at(hash_of(*target, key)).until == unknown_value;
  return is_unknown && (use.kind == KeyUse::Kind::replaces || use.kind == KeyUse::Kind::removes);
}

// Reduces a command whose keys do not depend on each other. False for all other commands.
bool ChangeApplier::keep_ready_keys(std::vector<std::string>& words,
                                    const std::vector<KeyUse>& uses) const {
  const bool has_values = words.front() == "MSET";
  if (!has_values && words.front() != "DEL" && words.front() != "UNLINK" &&
      words.front() != "PFCOUNT") {
    return false;
  }
  std::vector<std::string> kept{words.front()};
  for (const KeyUse& use : uses) {
    if (is_ready(use, words[use.word])) {
      kept.push_back(std::move(words[use.word]));
      if (has_values && use.word + 1 < words.size()) {
        kept.push_back(std::move(words[use.word + 1]));
      }
    }
  }
  words = std::move(kept);
  return true;  // perhaps without a key
}

void ChangeApplier::send(std::vector<std::string> words, const std::vector<KeyUse>& uses) {
  for (const KeyUse& use : uses) {
    std::string& key = words[use.word];
    if ((use.kind == KeyUse::Kind::reads || use.kind == KeyUse::Kind::removes) &&
        is_own_key(use, key)) {
      key.append(end_of_absent_key);
    } else if (!use.is_pattern) {
      const std::uint8_t target = *target_of(use, key);
      know_key(target, key);
      if (!ahead_.empty()) {
        ahead_.erase(hash_of(target, key));
      }
    }
  }
  if (uses.size() == 2 && (uses.front().kind == KeyUse::Kind::moves || words.front() == "COPY")) {
    const std::string& last_key = words[uses.back().word];
    const std::uint8_t last_target = *target_of(uses.back(), last_key);
    const std::uint8_t first_target = *selection_.target(at_.db);
    if (first_target != last_target || words[1] != last_key) {
      send_delete(last_target, last_key);  // also if the source of the value was left out
    }
    postponed_.copy(first_target, words[1], last_target, last_key);
  }
  if (words.front().starts_with("RESTORE")) {  // or RESTORE-ASKING, when a slot moves
    send_restore(at_.db, std::move(words));
  } else if (needs_values(words)) {
    send_effects(words);
  } else {
    queue(at_.db, std::move(words));
  }
}

// `db` and the words have the databases of the source.
void ChangeApplier::queue(std::uint32_t db, std::vector<std::string> words) {
  const std::uint8_t target = *selection_.target(db);
  const auto uses = migration::uses_of_change(words, db);
  options_.replaces ? postponed_.postpone(target, words) : expiries_.note(words, uses, unix_ms());
  if (uses.size() == 2 && (words.front() == "MOVE" || words.front() == "COPY")) {
    const std::string destination = std::to_string(*selection_.target(uses.back().db));
    words.resize(3);
    if (words.front() == "MOVE") {
      words[2] = destination;
    } else {
      words.insert(words.end(), {"DB", destination, "REPLACE"});
    }
  }
  bytes_ += size_of(words);
  unit_.commands.push_back(redis_words(CommandCode::redis, target, std::move(words)));
}

// The payload may be larger than a node takes, and may hold data that has to be named.
void ChangeApplier::send_restore(std::uint32_t db, std::vector<std::string> words) {
  if (auto commands = migration::commands_of_restore(words, unix_ms(), left_out_)) {
    for (std::vector<std::string>& command : *commands) {
      queue(db, std::move(command));
    }
    return;
  }
  send_delete(*selection_.target(db), words[1]);  // the old master may delete the key only later
  words.front() = "RESTORE";
  queue(db, std::move(words));
}

bool ChangeApplier::flush_earlier_changes() {
  const std::uint64_t behind = std::exchange(at_.offset, change_offset_);
  end_unit();
  const bool is_flushed = flush(true);
  at_.offset = behind;
  return is_flushed;
}

bool ChangeApplier::apply_flush(const std::function<bool()>& delete_keys) {
  return flush_earlier_changes() && delete_keys() && (options_.mark_key.empty() || save_mark());
}

void ChangeApplier::send_effects(const std::vector<std::string>& words) {
  if (!flush_earlier_changes() || options_.is_dry) {
    return;
  }
  auto effects = effects_of_change(words, [this](std::vector<std::string> question) {
    return client_.call<FromRedis<starling::RedisReply>>({.code = CommandCode::redis_read,
                                                          .db = *selection_.target(at_.db),
                                                          .key = {},
                                                          .args = std::move(question)});
  });
  if (effects) {
    for (std::vector<std::string>& effect : *effects) {
      queue(at_.db, std::move(effect));
    }
  } else if (is_about_data(effects.error()) && !options_.is_strict) {
    left_out_.note(
        fmt::format("{}, refused by the node: {}", words.front(), effects.error().message),
        words[migration::keys_of_change(words).front()]);
  } else {
    (void)fail(effects.error(),
               {{.commands = {{.code = CommandCode::redis, .args = words}}, .after = at_}});
  }
}

void ChangeApplier::send_delete(std::uint8_t db, const std::string& key) {
  unit_.commands.push_back({.code = CommandCode::del, .db = db, .key = key});
}

// The new value of the key depends on keys that are left out, or that have newer values here.
void ChangeApplier::read_anew(const KeyUse& use, const std::string& key) {
  const auto target = target_of(use, key);
  if (!target || use.kind == KeyUse::Kind::reads || failure_) {
    return;
  }
  const std::uint64_t name = hash_of(*target, key);
  const bool is_gone = use.kind == KeyUse::Kind::removes || use.kind == KeyUse::Kind::moves;
  if (is_ahead(*target, key)) {
    if (is_gone && ahead_.at(name).until == unknown_value) {
      ahead_.erase(name);
    }
    return;
  }
  know_key(*target, key);
  expiries_.forget({use.db, key});
  Ahead ahead{.db = *target, .since = at_.offset - 1, .until = unknown_value};
  if (is_gone) {
    send_delete(*target, key);
    return;
  }
  if (!options_.read) {
    send_delete(*target, key);
    ahead.key = key;
    ahead_[name] = std::move(ahead);
    return;
  }
  auto value = options_.read(use.db, key);
  if (!value) {
    failure_ = std::move(value.error());
    return;
  }
  if (!*value) {
    return;
  }
  ahead.until = (*value)->offset;
  ahead_[name] = ahead;
  if ((*value)->restore.empty()) {
    send_delete(*target, key);
    return;
  }
  std::vector<std::string> words{"RESTORE", key};
  std::ranges::move((*value)->restore, std::back_inserter(words));
  send_restore(use.db, std::move(words));
}

std::expected<std::uint64_t, Failure> ChangeApplier::restore_deadlines() {
  const auto expired = options_.is_dry ? Result<std::uint64_t>(0) : postponed_.restore(client_);
  if (expired) {
    return *expired;
  }
  Failure failure = describe(expired.error(), "import", session_.where());
  add_advice(failure, expired.error(),
             "run the same command again: until then some keys have a deadline that is too late");
  return std::unexpected(std::move(failure));
}

void ChangeApplier::know_key(std::uint8_t db, const std::string& key) {
  filled_.insert(db);
  if (known_.insert(hash_of(db, key)).second && options_.replaces) {
    send_delete(db, key);
    ++new_keys_;
  }
}

void ChangeApplier::end_unit() {
  unit_.after = at_;
  if (!unit_.commands.empty()) {
    units_.push_back(std::exchange(unit_, {}));
  } else if (!units_.empty()) {
    units_.back().after = at_;
  } else if (under_way_.empty()) {
    applied_ = at_.offset - 1;
  }
}

migration::LeftOut ChangeApplier::left_out() const {
  std::set<std::string> unknown;
  for (const auto& [name, ahead] : ahead_) {
    if (ahead.until == unknown_value) {
      unknown.insert(ahead.key);
    }
  }
  migration::LeftOut all = left_out_;
  all.add(libraries_.left_out());
  for (const std::string& key : unknown) {
    all.note("key whose value depends on keys that are left out", key);
  }
  return all;
}

}  // namespace starling::cli
