#include "server/resp/values/internal_texts.h"

#include <algorithm>
#include <array>

#include "server/replica/objects/flush.h"
#include "server/replica/objects/keyspace.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/state_machine/observers/watched_keys.h"
#include "server/resp/values/elements.h"

namespace starling::resp {

using replica::CountedRegister;

namespace {

void erase_keys_beside_texts(replica::Transaction& transaction) {
  constexpr std::size_t keys_per_page = 1000;
  std::uint64_t cursor = 0;
  do {
    const auto page = replica::scan(transaction, internal_db, cursor, keys_per_page);
    for (const replica::ListedKey& listed : page.keys) {
      if (!is_internal(internal_db, listed.key)) {
        replica::Object(transaction, ObjectKey{internal_db, listed.key}).erase();
      }
    }
    cursor = page.next;
  } while (cursor != 0 && !transaction.error() && !transaction.must_retry());
}

}  // namespace

InternalTexts::InternalTexts(replica::Transaction& transaction, std::string_view key)
    : object_(transaction, ObjectKey{internal_db, key}) {}

std::size_t InternalTexts::count() const {
  return static_cast<std::size_t>(object_.size(ObjectType::hash));
}

std::optional<std::string> InternalTexts::get(std::string_view name) const {
  return CountedRegister::field(object_, name).text();
}

bool InternalTexts::contains(std::string_view name) const {
  return CountedRegister::field(object_, name).exists();
}

void InternalTexts::set(std::string_view name, std::string_view text) {
  object_.create(ObjectType::hash);
  CountedRegister::assign_field(object_, name, text);
}

bool InternalTexts::remove(std::string_view name) {
  if (!contains(name)) {
    return false;
  }
  remove_elements(object_, ObjectType::hash, {std::string(name)});
  return true;
}

void InternalTexts::clear() { object_.erase(); }

std::vector<std::pair<std::string, std::string>> InternalTexts::all() const {
  std::vector<std::pair<std::string, std::string>> texts;
  for_each_element(object_, ObjectType::hash,
                   [&](const Element& field) { texts.emplace_back(field.name, field.text()); });
  std::ranges::sort(texts);
  return texts;
}

void flush_users_keys(replica::Transaction& transaction) {
  transaction.touch_database(std::nullopt);
  const std::int64_t texts =
      std::ranges::count_if(std::array{scripts_key, functions_key, users_key, strong_settings_key,
                                       strong_mark_key, shard_key},
                            [&](std::string_view key) {
                              return replica::Object(transaction, {internal_db, key}).exists();
                            });
  // Scripts and users may be stored between the turns of a long command.
  if (texts == 0 && !transaction.is_long()) {
    replica::kill_group(transaction);
    return;
  }
  if (replica::key_count(transaction, internal_db) > texts) {
    erase_keys_beside_texts(transaction);
  }
  replica::kill_all_databases_but(transaction, internal_db);
}

}  // namespace starling::resp
