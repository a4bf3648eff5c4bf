#include "server/replica/objects/key_guard.h"

#include <string>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "wire/text/hex.h"

namespace starling::replica {

std::string key_for_people(const ObjectKey& key) {
  constexpr std::size_t max_shown = 128;
  std::string text = "'";
  for (const char& byte : key.key.view().substr(0, max_shown)) {
    text += byte >= ' ' && byte <= '~' ? std::string(1, byte) : "\\x" + bytes_to_hex({&byte, 1});
  }
  return text + (key.key.size() > max_shown ? "...'" : "'") + " of database " +
         std::to_string(key.db);
}

bool KeyGuard::allows(const ObjectKey& key) {
  return key.db == internal_db || allows(key, settings_.rule_of(key));
}

bool KeyGuard::allows_flush(std::optional<std::uint8_t> db) {
  const strong::Rule* const rule = settings_.rule_within(db);
  const std::string prefix = rule != nullptr ? rule->prefix : "";
  return allows({db.value_or(rule != nullptr ? rule->db.value_or(0) : 0), prefix + "*"}, rule);
}

bool KeyGuard::allows(const ObjectKey& key, const strong::Rule* rule) {
  const bool is_strong_key = rule != nullptr;
  if (auto& first = is_strong_key ? first_strong_ : first_ordinary_; !first) {
    first = key;
  }
  if (first_strong_ && first_ordinary_ && !allows_both_) {
    error_ = {wire::ErrorCode::bad_request,
              "this request uses the strong key " + key_for_people(*first_strong_) +
                  " and the ordinary key " + key_for_people(*first_ordinary_) +
                  "; nothing was written. Use separate requests, or add a rule for both",
              wire::ErrorReason::mixed_keys};
  } else if (is_in_batch_ && is_strong_key && rule->is_pending && !mutant("pending_rule_serves")) {
    error_ = {wire::ErrorCode::busy,
              "the key " + key_for_people(key) +
                  " becomes strong as soon as every member has confirmed its rule; retry, or see "
                  "`kvctl strong status`",
              wire::ErrorReason::rule_pending};
  } else if (is_strong_key == is_in_batch_ || (allows_both_ && !is_strong_key)) {
    return true;
  }
  has_objected_ = true;
  return false;
}

}  // namespace starling::replica
