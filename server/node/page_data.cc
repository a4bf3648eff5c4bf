#include "server/node/page_data.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "common/text/glob.h"
#include "common/text/json_writer.h"
#include "server/replica/base/bytes_json.h"
#include "server/replica/objects/keyspace.h"
#include "server/resp/access/native_permissions.h"

namespace starling {
namespace {

using TwoWords = std::array<std::string_view, 2>;

resp::Denial denial_of(const resp::User& user, TwoWords words) {
  return user.check(*resp::command_of(words), words).denial;
}

std::string keys_json(const replica::KeyPage& page, std::int64_t now_ms) {
  JsonWriter json;
  json.begin_object();
  json.key("cursor").value(std::to_string(page.next));  // JavaScript would round the number
  json.key("keys").begin_array();
  for (const replica::ListedKey& key : page.keys) {
    json.begin_object();
    replica::write_bytes(json.key("key"), key.key);
    json.key("type").value(type_name(key.type));
    json.key("ttl_ms");
    key.deadline ? json.value(*key.deadline - now_ms) : json.null();
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return json.take();
}

}  // namespace

http::PageUser page_user(const resp::User& user) {
  const bool sees_data = resp::may_see_data(user);
  return {.name = user.name,
          .has_password = !user.needs_no_password,
          .is_admitted = true,
          .status = resp::may_see_status(user),
          .conflicts = sees_data,
          .why = sees_data || denial_of(user, {"crdt.why", ""}) != resp::Denial::command,
          .keys = denial_of(user, {"scan", "0"}) == resp::Denial::none,
          .slow_log = denial_of(user, {"slowlog", "get"}) == resp::Denial::none};
}

bool may_read_key(const resp::User& user, std::string_view key) {
  return std::ranges::any_of(user.selectors, [&](const resp::Selector& selector) {
    return selector.allows_key(key, {.reads = true});
  });
}

bool may_explain(const resp::User& user, std::string_view key) {
  return resp::may_see_data(user) || denial_of(user, {"crdt.why", key}) == resp::Denial::none;
}

http::CoreAnswer find_keys(resp::Backend& backend, const resp::User& user,
                           const http::AdminQuery& query) {
  constexpr std::size_t enough_keys = 100;
  constexpr std::uint64_t time_slice_us = 2000;  // all clients wait meanwhile
  const Glob pattern(query.pattern.empty() ? "*" : query.pattern);
  const replica::Now now = backend.now();
  replica::KeyPage found;
  const auto search = [&](replica::Transaction& transaction) {
    found = {.keys = {}, .next = query.cursor};
    do {
      replica::KeyPage page = replica::scan(transaction, query.db, found.next, enough_keys);
      std::erase_if(page.keys, [&](const replica::ListedKey& key) {
        return !pattern.matches(key.key) || !may_read_key(user, key.key);
      });
      std::ranges::move(page.keys, std::back_inserter(found.keys));
      found.next = page.next;
    } while (found.next != 0 && found.keys.size() < enough_keys &&
             backend.now().monotonic_us < now.monotonic_us + time_slice_us);
  };
  const auto outcome = backend.replica().run(search, {}, now);
  backend.want_tick(0);
  if (outcome.ran != replica::Replica::ExecStatus::done) {
    return std::unexpected(http::CoreRefusal{outcome.refusal ? outcome.refusal->message
                                                             : "the node is busy: try again"});
  }
  return keys_json(found, backend.replica().expiry_ms(now));
}

std::string slow_log_json(const resp::SlowLog& log) {
  constexpr std::size_t max_entries = 128;
  JsonWriter json;
  json.begin_object();
  json.key("threshold_us").value(log.threshold_us);
  json.key("entries").begin_array();
  for (std::size_t i = 0; i < std::min(log.entries().size(), max_entries); ++i) {
    const resp::SlowLog::Entry& entry = log.entries()[i];
    json.begin_object();
    json.key("id").value(entry.id);
    json.key("unix_s").value(entry.unix_s);
    json.key("duration_us").value(entry.us);
    json.key("command").begin_array();
    for (const std::string& word : entry.args) {
      replica::write_bytes(json, word);
    }
    json.end_array();
    json.key("client").value(entry.client);
    replica::write_bytes(json.key("client_name"), entry.client_name);
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return json.take();
}

}  // namespace starling
