#include "client/kvctl/redis/replication/early_expiries.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "client/kvctl/redis/replication/ttl_arguments.h"

namespace starling::migration {
namespace {

std::uint64_t hash_of_name(const std::string& key) { return std::hash<std::string>()(key); }

// The places of the fields whose old value or deadline a change needs.
std::vector<std::size_t> fields_in_use(const Args& words) {
  if (words.front() == "HINCRBY" && words.size() > 2) {
    return {2};
  }
  DeadlineWords found = deadline_words(words);
  return words.front() == "HSETEX" && !found.keeps_deadline ? std::vector<std::size_t>()
                                                            : std::move(found.fields);
}

// True if the change takes a deadline away, or sets one that has not come.
bool extends_life(const Args& words, std::int64_t now_ms) {
  const auto deadline = deadline_words(words).deadline;
  return words.front() == "PERSIST" || words.front() == "HPERSIST" ||
         (deadline && !is_due(integer_in(words[*deadline]), now_ms));
}

}  // namespace

bool is_due(std::int64_t deadline, std::int64_t now_ms) {
  constexpr std::int64_t delay_ms = 250;
  return deadline > 0 && deadline <= now_ms + delay_ms;
}

const EarlyExpiries::Deadlines* EarlyExpiries::find(std::uint32_t db,
                                                    const std::string& key) const {
  const auto keys = deadlines_.find(db);
  if (keys == deadlines_.end()) {
    return nullptr;
  }
  const auto found = keys->second.find(hash_of_name(key));
  return found == keys->second.end() ? nullptr : &found->second;
}

void EarlyExpiries::note(const RedisPart& part) {
  if (part.first) {
    forget({part.db, part.key});
  }
  if (!part.expires_at_ms && part.field_deadlines.empty()) {
    return;
  }
  Deadlines& deadlines = deadlines_[part.db][hash_of_name(part.key)];
  deadlines.of_key = part.expires_at_ms.value_or(0);
  note_first(deadlines.of_key);
  for (std::size_t i = 0; i < part.field_deadlines.size(); ++i) {
    if (part.field_deadlines[i] > 0) {
      deadlines.of_fields[part.items[2 * i]] = part.field_deadlines[i];
      note_first(part.field_deadlines[i]);
    }
  }
}

std::int64_t EarlyExpiries::needed_deadline(const Args& words, const KeyUse& use) const {
  const Deadlines* const deadlines = find(use.db, words[use.word]);
  if (deadlines == nullptr) {
    return INT64_MAX;
  }
  std::int64_t earliest = deadlines->of_key > 0 ? deadlines->of_key : INT64_MAX;
  for (const std::size_t i : fields_in_use(words)) {
    const auto field = deadlines->of_fields.find(words[i]);
    if (field != deadlines->of_fields.end() && field->second > 0) {
      earliest = std::min(earliest, field->second);
    }
  }
  return earliest;
}

bool EarlyExpiries::is_doubtful(const Args& words, const KeyUse& use, std::int64_t now_ms) const {
  if (!use.needs_value()) {
    return false;
  }
  const std::string& key = words[use.word];
  if (const auto keys = doubtful_.find(use.db);
      keys != doubtful_.end() && keys->second.contains(hash_of_name(key))) {
    return true;
  }
  const Deadlines* const deadlines = find(use.db, key);
  if (deadlines == nullptr) {
    return false;
  }
  // A hash that has lost its last field has lost its own deadline, too.
  const bool may_be_empty =
      !deadlines->of_fields.empty() && (deadlines->of_key > 0 || words.front() == "PEXPIREAT") &&
      std::ranges::all_of(deadlines->of_fields,
                          [&](const auto& field) { return is_due(field.second, now_ms); });
  return may_be_empty || is_due(needed_deadline(words, use), now_ms);
}

bool EarlyExpiries::revives(const Args& words, const std::vector<KeyUse>& uses,
                            std::int64_t now_ms) const {
  return std::ranges::any_of(uses,
                             [&](const KeyUse& use) { return is_doubtful(words, use, now_ms); }) &&
         (uses.size() > 1 || extends_life(words, now_ms));
}

void EarlyExpiries::note_sent(const Args& words, const std::vector<KeyUse>& uses,
                              std::uint64_t offset, std::int64_t now_ms) {
  if (uses.size() < 2 && !extends_life(words, now_ms)) {
    return;  // the key expires at the source, too, or a later change revives it
  }
  SentChange sent{.offset = offset};
  for (const KeyUse& use : uses) {
    if (use.needs_value()) {
      sent.deadline = std::min(sent.deadline, needed_deadline(words, use));
      sent.needed.push_back({use.db, words[use.word]});
    }
  }
  const bool may_depend = uses.size() > 1 && !sent.needed.empty() && !unconfirmed_.empty();
  if (sent.deadline == INT64_MAX && !may_depend) {
    return;
  }
  for (const KeyUse& use : uses) {
    if (use.kind != KeyUse::Kind::reads) {
      sent.written.push_back({use.db, words[use.word]});
    }
  }
  unconfirmed_.push_back(std::move(sent));
}

std::set<KeyName> EarlyExpiries::take_overdue(std::uint64_t applied, std::int64_t now_ms) {
  std::set<KeyName> overdue;
  const auto is_overdue = [&](const KeyName& key) { return overdue.contains(key); };
  for (const SentChange& sent : unconfirmed_) {
    if (sent.offset > applied && overdue.empty()) {
      break;
    }
    if (sent.deadline <= now_ms || std::ranges::any_of(sent.needed, is_overdue)) {
      overdue.insert(sent.written.begin(), sent.written.end());
    }
  }
  while (!unconfirmed_.empty() && unconfirmed_.front().offset <= applied) {
    unconfirmed_.pop_front();
  }
  return overdue;
}

void EarlyExpiries::inherit(const KeyName& key, std::int64_t pexpiretime) {
  Deadlines& deadlines = deadlines_[key.db][hash_of_name(key.key)];
  deadlines.of_key = std::max<std::int64_t>(pexpiretime, 0);
  deadlines.past = pexpiretime == no_such_key ? Past::key_is_missing : Past::fields_are_unknown;
}

// A missing key that is only the destination of a command, as of LMOVE, has nothing to pass on.
bool EarlyExpiries::may_revive_inherited(const Args& words, const std::vector<KeyUse>& uses,
                                         std::int64_t now_ms) const {
  return std::ranges::any_of(uses, [&](const KeyUse& use) {
    const Deadlines* const deadlines = use.needs_value() ? find(use.db, words[use.word]) : nullptr;
    if (deadlines == nullptr || deadlines->past == Past::known) {
      return false;
    }
    if (deadlines->past == Past::fields_are_unknown) {
      return !fields_in_use(words).empty() && extends_life(words, now_ms);
    }
    const bool is_source = use.kind != KeyUse::Kind::changes || &use == &uses.front();
    return uses.size() > 1 ? is_source : extends_life(words, now_ms);
  });
}

void EarlyExpiries::note(const Args& words, const std::vector<KeyUse>& uses, std::int64_t now_ms) {
  if (uses.empty()) {
    return;
  }
  const bool copies = uses.front().kind == KeyUse::Kind::moves || words.front() == "COPY";
  const Deadlines* const source = copies ? find(uses.front().db, words[1]) : nullptr;
  auto copied = source == nullptr ? std::nullopt : std::optional(*source);
  for (const KeyUse& use : uses) {
    const std::string& key = words[use.word];
    if (use.kind == KeyUse::Kind::changes && is_doubtful(words, use, now_ms)) {
      doubtful_[use.db][hash_of_name(key)] = key;
    } else if (use.kind != KeyUse::Kind::changes && use.kind != KeyUse::Kind::reads) {
      forget({use.db, key});
    }
  }
  if (copied) {
    deadlines_[uses.back().db][hash_of_name(words[uses.back().word])] = std::move(*copied);
  }
  note_deadlines(words, uses.front().db);
}

void EarlyExpiries::note_deadlines(const Args& words, std::uint32_t db) {
  const DeadlineWords found = deadline_words(words);
  if (found.keeps_deadline || (!found.deadline && find(db, words[1]) == nullptr)) {
    return;
  }
  Deadlines& deadlines = deadlines_[db][hash_of_name(words[1])];
  const std::int64_t at = found.deadline ? integer_in(words[*found.deadline]) : 0;
  note_first(at);
  const std::string_view command = words.front();
  if (command == "PERSIST" || (found.deadline && found.fields.empty())) {
    deadlines.of_key = at;
  }
  for (const std::size_t i : found.fields) {
    std::int64_t& field = deadlines.of_fields[words[i]];
    field = found.is_conditional && field > 0 ? std::min(field, at) : at;
  }
  if (command == "HDEL" || command == "HSET" || command == "HMSET") {
    for (std::size_t i = 2; i < words.size(); i += command == "HDEL" ? 1 : 2) {
      deadlines.of_fields.erase(words[i]);
    }
  }
}

void EarlyExpiries::note_first(std::int64_t deadline) {
  if (deadline > 0) {
    first_deadline_ = std::min(first_deadline_, deadline);
  }
}

void EarlyExpiries::forget(const KeyName& key) {
  const std::uint64_t name = hash_of_name(key.key);
  if (const auto keys = deadlines_.find(key.db); keys != deadlines_.end()) {
    keys->second.erase(name);
  }
  if (const auto keys = doubtful_.find(key.db); keys != doubtful_.end()) {
    keys->second.erase(name);
  }
}

void EarlyExpiries::forget_database(std::uint32_t db) {
  deadlines_.erase(db);
  doubtful_.erase(db);
}

bool EarlyExpiries::has_doubtful() const {
  return std::ranges::any_of(doubtful_, [](const auto& of_db) { return !of_db.second.empty(); });
}

std::vector<KeyName> EarlyExpiries::take_doubtful() {
  std::vector<KeyName> names;
  for (auto& [db, keys] : std::exchange(doubtful_, {})) {
    for (auto& [hash, key] : keys) {
      names.push_back({db, std::move(key)});
    }
  }
  return names;
}

}  // namespace starling::migration
