#include "client/kvctl/backup/cluster_data.h"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "client/kvctl/backup/reading.h"
#include "client/kvctl/base/node_redis.h"
#include "common/try.h"
#include "wire/rdb/payload.h"
#include "wire/restore.h"

namespace starling::backup {
namespace {

constexpr std::size_t items_per_field = 3;  // name, text, deadline

// Rules as the node stores them: "on nopass ~* &* +@all".
bool lets_everybody_in(std::string_view rules) {
  return rules.starts_with("on ") && rules.contains(" nopass ");
}

// A user whom nodes have changed while they were apart has several texts under one name.
std::vector<std::string_view> texts_of_field(const ObjectRecord& record, std::string_view name) {
  std::vector<std::string_view> texts;
  for (std::size_t i = 0; i < record.items.size(); i += items_per_field) {
    if (record.items[i] == name) {
      texts.push_back(record.items[i + 1]);
    }
  }
  return texts;
}

ObjectRecord without_fields(const ObjectRecord& record, const std::set<std::string_view>& names) {
  ObjectRecord rest = record;
  rest.items.clear();
  for (std::size_t i = 0; i < record.items.size(); ++i) {
    if (!names.contains(record.items[i - i % items_per_field])) {
      rest.items.push_back(record.items[i]);
    }
  }
  return rest;
}

Command dry_run_of(const ObjectRecord& record, std::int64_t flags) {
  return {.code = CommandCode::restore,
          .db = record.db,
          .key = std::string(record.key),
          .args = {bytes_of_record(record)},
          .number = wire::restore_dry_run | flags};
}

// `at` is the index of the field's name in the items.
ObjectRecord single_field(const ObjectRecord& record, std::size_t at) {
  return {.kind = record.kind,
          .db = record.db,
          .key = record.key,
          .items = {record.items[at], record.items[at + 1], record.items[at + 2]}};
}

// Only Lua knows the functions of a library, so the node has to compile it. FUNCTION RESTORE
// compiles all libraries before it keeps one, and the second one here is none. Returns the error of
// the first one, or nothing.
std::string try_library(cli::Session& session, std::optional<migration::RedisConnection>& redis,
                        std::string_view code) {
  if (!redis) {
    auto opened = cli::open_node_redis(session);
    if (!opened) {
      return opened.error().what;
    }
    redis.emplace(std::move(*opened));
  }
  const auto reply = redis->call({"FUNCTION", "RESTORE", rdb::write_libraries({code, "none"})});
  return reply || reply.error().message.contains("Missing library metadata")
             ? ""
             : reply.error().message;
}

bool is_function_clash(std::string_view error) {
  return error.contains("Function ") && error.ends_with(" already exists");
}

}  // namespace

Result<ClusterChanges> ClusterData::compare(const std::vector<std::string>& records) {
  for (const std::string& bytes : records) {
    const ObjectRecord record = *decode_record(bytes);
    if (record.kind != RecordKind::hash) {  // of a later version
      changes_.records.push_back(bytes);
    } else if (const auto compared = compare_record(record); !compared) {
      return std::unexpected(compared.error());
    }
  }
  return std::move(changes_);
}

Result<void> ClusterData::compare_record(const ObjectRecord& record) {
  const auto missing = TRY(missing_fields(record));
  if (wants_default_user_ && record.key == users_key && !missing.contains("default") &&
      !texts_of_field(record, "default").empty()) {
    changes_.warnings.emplace_back(
        "--default-user changes nothing: the default user has been set or restored in this "
        "cluster");
  }
  std::set<std::string_view> harmful;
  for (const std::string_view name : missing) {
    const auto admitted = TRY(admit(record, std::string(name)));
    if (!admitted) {
      harmful.insert(name);
    }
  }
  if (const ObjectRecord rest = without_fields(record, harmful); !rest.items.empty()) {
    changes_.records.push_back(bytes_of_record(rest));
  }
  return {};
}

// A dry run of each field alone.
Result<std::set<std::string_view>> ClusterData::missing_fields(const ObjectRecord& record) {
  std::vector<Command> commands;
  for (std::size_t i = 0; i < record.items.size(); i += items_per_field) {
    commands.push_back(dry_run_of(single_field(record, i), 0));
  }
  const auto reply = TRY(node_.ask(std::move(commands)));
  std::set<std::string_view> names;
  for (std::size_t i = 0; i < reply.values.size(); ++i) {
    if (reply.values[i] == Value(std::int64_t{1})) {
      names.insert(record.items.at(i * items_per_field));
    }
  }
  return names;
}

Result<bool> ClusterData::admit(const ObjectRecord& record, const std::string& name) {
  if (record.key == functions_key || record.key == users_key) {
    if (const auto admitted = admit_beside_shards(record, name); admitted != true) {
      return admitted;
    }
  }
  if (record.key == functions_key) {
    return admit_library(name, texts_of_field(record, name).front());
  }
  if (record.key == users_key) {
    return admit_user(name, texts_of_field(record, name));
  }
  if (record.key == scripts_key) {
    changes_.scripts.insert(name);
  }
  return true;
}

// Compares each value of the field with the other shards, up to the first that has changed.
Result<ShardDifference> ClusterData::difference_to_shards(const ObjectRecord& record,
                                                          const std::string& name) {
  ShardDifference found;
  for (std::size_t i = 0; i < record.items.size() && found.state != FieldState::changed;
       i += items_per_field) {
    if (record.items[i] == name && record.items[i + 1] != "removed") {
      found = TRY(find_change_(single_field(record, i)));
    }
  }
  return found;
}

// Only the other shards know what has changed since the backup of a lost shard. Each shard salts
// passwords differently, so a user with a password counts as changed. The user `default` comes back
// anyway, because it would otherwise have no password at all.
Result<bool> ClusterData::admit_beside_shards(const ObjectRecord& record, const std::string& name) {
  const bool is_user = record.key == users_key;
  const ShardDifference found = TRY(difference_to_shards(record, name));
  const std::string& shard = found.shard;
  // A deleted library leaves no marker, so that shard may also never have had it.
  if (found.state == FieldState::missing && !is_user) {
    changes_.warnings.push_back(
        fmt::format("shard {} lacks the library {}. If it was deleted on purpose, run `kvctl "
                    "--all-shards redis FUNCTION DELETE` after the restore",
                    shard, name));
  }
  if (found.state != FieldState::changed) {
    return true;
  }
  if (is_user && name == "default") {
    changes_.warnings.push_back(
        fmt::format("the default user of the backup may be older than that of shard {}; set it "
                    "again with `kvctl --all-shards redis ACL SETUSER`",
                    shard));
    return true;
  }
  changes_.warnings.push_back(
      fmt::format("the {} {} was not restored, because shard {} {}. Run `kvctl --all-shards redis "
                  "{}` if it is needed; --force restores it as the backup has it",
                  is_user ? "user" : "library", name, shard,
                  is_user ? "has removed it or may have changed it" : "has other code",
                  is_user ? "ACL SETUSER" : "FUNCTION LOAD REPLACE"));
  return false;
}

bool ClusterData::admit_library(const std::string& name, std::string_view code) {
  const std::string error = try_library(session_, node_redis_, code);
  if (is_function_clash(error)) {
    changes_.warnings.push_back(
        fmt::format("the library {} was not restored: {} in another library. Remove that one with "
                    "FUNCTION DELETE, and restore again",
                    name, error.substr(error.find("Function "))));
    return false;
  }
  if (!error.empty()) {
    changes_.warnings.push_back(fmt::format(
        "kvctl could not check whether another library has a function of the library {}: {}", name,
        error));
  }
  changes_.libraries.insert(name);
  return true;
}

Result<bool> ClusterData::admit_user(const std::string& name,
                                     const std::vector<std::string_view>& texts) {
  if (name == "default") {
    const auto is_in_use = TRY(wants_default_user_ ? Result<bool>(false) : has_keys_());
    if (is_in_use) {
      changes_.warnings.emplace_back(
          "the default user stays open to clients without a password, because the cluster has "
          "keys or this user lacks +scan; --default-user restores the one in the backup");
      return false;
    }
    changes_.needs_login = !std::ranges::all_of(texts, lets_everybody_in);
  }
  if (std::ranges::count(texts, std::string_view("removed")) ==
      0) {  // else only the mark of the removal comes back
    changes_.users.insert(name);
  }
  return true;
}

Result<FieldState> field_state(cli::Session& session, NodeQueries& node,
                               const ObjectRecord& field) {
  const auto reply = TRY(node.ask({dry_run_of(field, wire::restore_compares)}));
  // A shard without any user or library answers with a number.
  const auto* const bytes = std::get_if<std::string>(&reply.values.front());
  const auto comparison = bytes != nullptr ? wire::RecordComparison::decode(*bytes) : std::nullopt;
  if (comparison && comparison->changed > 0) {
    return FieldState::changed;
  }
  if (comparison && comparison->missing == 0) {
    return FieldState::same;
  }
  std::optional<migration::RedisConnection> redis;
  return field.key == functions_key &&
                 is_function_clash(try_library(session, redis, field.items[1]))
             ? FieldState::changed
             : FieldState::missing;
}

Result<bool> has_keys(NodeQueries& node) {
  std::string cursor;
  for (unsigned db = 0; db <= internal_db;) {
    const auto page = node.ask_for<Page>({.code = CommandCode::scan,
                                          .db = static_cast<std::uint8_t>(db),
                                          .args = {cursor},
                                          .number = 100});
    if (!page && page.error().code != ErrorCode::refused) {
      return std::unexpected(page.error());
    }
    if (!page || !page->items.empty()) {
      return true;
    }
    cursor = page->cursor;
    if (cursor.empty()) {
      ++db;
    }
  }
  return false;
}

}  // namespace starling::backup
