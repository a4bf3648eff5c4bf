#include "client/kvctl/migrate/follow/change_translator.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/migrate/follow/change_effects.h"
#include "client/kvctl/migrate/follow/redis_batches.h"
#include "client/kvctl/redis/replication/plain_changes.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using migration::KeyUse;

constexpr std::uint32_t databases_of_redis = 16;
// Makes a name that no key has, and that the user's key permissions most likely cover.
// Example: `DEL a mine` becomes `DEL a "mine\x01(absent at the source)"`.
constexpr std::string_view absent_key_suffix = "\x01(absent at the source)";

// A number behind the suffix keeps the key in its shard.
std::string absent_key(const std::string& key, const Selection& selection) {
  std::string name = fmt::format("{}{}", key, absent_key_suffix);
  for (unsigned number = 0; !selection.has_slot_of(name); ++number) {
    name = fmt::format("{}{}{}", key, absent_key_suffix, number);
  }
  return name;
}

// The name of a change whose result only the source can tell. Empty for other changes.
std::string name_if_opaque(const std::vector<std::string>& args) {
  if (migration::is_word(args.front(), "LMOVEM", "JSON.NUMPOWBY", "KEYDB.HRENAME",
                         "KEYDB.MVCCRESTORE")) {
    return args.front();
  }
  const bool has_polygon = args.front() == "GEOSEARCHSTORE" && args.size() > 3 &&
                           std::any_of(args.begin() + 3, args.end(), [](const std::string& word) {
                             return migration::is_word(word, "BYPOLYGON");
                           });
  return has_polygon ? "GEOSEARCHSTORE BYPOLYGON" : "";
}

}  // namespace

Applied ChangeTranslator::translate(std::uint32_t db, migration::Args args, Filter filter) {
  args.front() = migration::upper_case(args.front());
  if (args.size() == 1) {  // such as a FLUSHALL that the source has renamed
    context_.left_out.note("command without a key that Starling does not know", args.front());
    return {};
  }
  const std::string key = args[1];
  auto plain = migration::plain_changes(std::move(args));
  if (!plain.left_out.empty() && context_.target_of(db, key)) {
    context_.left_out.note(std::string(plain.left_out), key);
  }
  bool counts = false;
  for (migration::Args& change : plain.changes) {
    if (Uses uses = select(db, change, filter); !uses.empty()) {
      counts = true;
      TRY(translate_plain(db, std::move(change), std::move(uses)));
    }
  }
  changes_ += counts ? 1 : 0;
  return {};
}

// Returns the keys of the change, or none if it writes no key that is imported.
ChangeTranslator::Uses ChangeTranslator::select(std::uint32_t db, migration::Args& args,
                                                Filter filter) {
  if (filter == Filter::on && context_.options.filter) {
    for (const migration::KeyName& stale : context_.options.filter(db, args)) {
      if (const auto target = context_.target_of(stale.db, stale.key)) {
        writer_.erase(*target, stale.key);
      }
    }
  }
  if (args.empty()) {
    return {};
  }
  Uses uses = migration::uses_of_change(args, db);
  if (std::ranges::none_of(uses, [&](const KeyUse& use) {
        return use.kind != KeyUse::Kind::reads && context_.target_of(use.db, args[use.word]);
      })) {
    report_unreachable(args, uses);
    return {};
  }
  return uses;
}

// Reports a skipped change if its keys are unknown, or in a database that Redis clients lack here.
void ChangeTranslator::report_unreachable(const migration::Args& args, const Uses& uses) {
  const std::string& command = args.front();
  if (!migration::has_known_keys(command) && migration::foreign_kind_of_change(command).empty()) {
    context_.left_out.note(command + ", an unknown command that may change selected keys", "");
    return;
  }
  for (const KeyUse& use : uses) {
    if (use.kind != KeyUse::Kind::reads && context_.selection.wants(use.db, args[use.word])) {
      context_.left_out.note_unwritten(
          fmt::format("change in database {0}, which is not there; --db {0}:0 brings it to "
                      "database 0",
                      use.db),
          args[use.word]);
      return;
    }
  }
}

Applied ChangeTranslator::translate_plain(std::uint32_t db, migration::Args args, Uses uses) {
  if (const std::string opaque = name_if_opaque(args); !opaque.empty()) {
    if (!context_.options.read) {
      context_.left_out.note_unwritten(opaque + ", whose result only a running source can tell",
                                       args[1]);
    }
    return refetcher_.replace(args, uses);
  }
  if (const auto kind = migration::foreign_kind_of_change(args.front()); !kind.empty()) {
    context_.left_out.note_unwritten(std::string(kind), args[uses.front().word]);
    return {};
  }
  if (!std::ranges::all_of(
          uses, [&](const KeyUse& use) { return is_in_sync(db, use, args[use.word]); })) {
    if (!keep_keys_in_sync(db, args, uses)) {
      return refetcher_.replace(args, uses);
    }
    uses = migration::uses_of_change(args, db);
  }
  if (uses.empty()) {
    return {};
  }
  const auto is_replaced = TRY(refetcher_.replace_if_reviving(args, uses));
  return is_replaced ? Applied() : write(db, std::move(args), uses);
}

// True if the key has the value here that the source had before the change.
bool ChangeTranslator::is_in_sync(std::uint32_t db, const KeyUse& use,
                                  const std::string& key) const {
  const auto target = context_.target_of(use.db, key);
  if (!target || (use.db != db &&
                  (*target >= databases_of_redis || target == context_.selection.target(db)))) {
    return false;  // MOVE and COPY cannot reach the key here
  }
  if (use.is_pattern && !context_.selection.has_all_slots()) {
    return false;  // its keys may be in any shard
  }
  const auto* ahead = keys_.ahead.find(*target, key, sender_.change_end());
  return ahead == nullptr || (ahead->is_unknown() && !use.needs_value());
}

// Reduces a command whose keys do not depend on each other. False for all other commands.
bool ChangeTranslator::keep_keys_in_sync(std::uint32_t db, migration::Args& args,
                                         const Uses& uses) const {
  if (!migration::is_word(args.front(), "MSET", "DEL", "UNLINK", "PFCOUNT")) {
    return false;
  }
  migration::Args kept{args.front()};
  for (const KeyUse& use : uses) {
    if (is_in_sync(db, use, args[use.word])) {
      kept.push_back(std::move(args[use.word]));
      if (args.front() == "MSET" && use.word + 1 < args.size()) {
        kept.push_back(std::move(args[use.word + 1]));
      }
    }
  }
  args = std::move(kept);
  return true;  // perhaps without a key
}

// A file has all changes from the beginning. So the source lacked a key that the file has not
// written yet. A key of that name is the node's own, and only a pattern of SORT may read it.
void ChangeTranslator::claim_keys(migration::Args& args, const Uses& uses) {
  for (const KeyUse& use : uses) {
    if (use.is_pattern) {
      continue;
    }
    std::string& key = args[use.word];
    const std::uint8_t target = *context_.target_of(use.db, key);
    if ((use.kind == KeyUse::Kind::reads || use.kind == KeyUse::Kind::removes) &&
        context_.options.replaces && !keys_.imported.contains(target, key)) {
      key = absent_key(key, context_.selection);
    } else {
      writer_.claim(target, key);
      keys_.ahead.erase(target, key);
    }
  }
}

Applied ChangeTranslator::write(std::uint32_t db, migration::Args args, const Uses& uses) {
  claim_keys(args, uses);
  if (uses.size() == 2 && (uses.front().kind == KeyUse::Kind::moves || args.front() == "COPY")) {
    const std::string& last_key = args[uses.back().word];
    const std::uint8_t last_target = *context_.target_of(uses.back().db, last_key);
    const std::uint8_t first_target = *context_.selection.target(db);
    if (first_target != last_target || args[1] != last_key) {
      writer_.erase(last_target, last_key);  // also if the source of the value was skipped
    }
    writer_.postponed().copy(first_target, args[1], last_target, last_key);
  }
  if (args.front().starts_with("RESTORE")) {  // or RESTORE-ASKING, when a slot moves
    writer_.restore(db, std::move(args));
  } else if (needs_values(args)) {
    return write_effects(db, args);
  } else {
    writer_.write(db, std::move(args));
  }
  return {};
}

Applied ChangeTranslator::write_effects(std::uint32_t db, const migration::Args& args) {
  if (auto done = sender_.drain_earlier_changes(); !done || context_.options.is_dry) {
    return done;
  }
  const std::uint8_t target = *context_.selection.target(db);
  auto effects = effects_of_change(args, [&](migration::Args query) {
    return context_.client.call<FromRedis<starling::RedisReply>>(
        redis_args(CommandCode::redis_read, target, std::move(query)));
  });
  if (effects) {
    for (migration::Args& effect : *effects) {
      writer_.write(db, std::move(effect));
    }
    return {};
  }
  const Command command = redis_args(CommandCode::redis, target, args);
  if (context_.options.is_strict || !is_about_data(effects.error())) {
    return resume_.failure(effects.error(), &command);
  }
  context_.left_out.note_unwritten(
      fmt::format("{}, refused by the node: {}", args.front(), effects.error().message),
      first_key_of(command));
  return {};
}

}  // namespace starling::cli
