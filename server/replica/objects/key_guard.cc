#include "server/replica/objects/key_guard.h"

#include <string>
#include <utility>

#include "common/text/hex.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"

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

wire::Error splitting_error(std::string_view change) {
  return {wire::ErrorCode::busy,
          std::string(change) +
              " is refused until the halves of this shard have parted; see `kvctl shard status`",
          wire::ErrorReason::splitting};
}

wire::Error ServedSlots::refusal(const ObjectKey& key) const {
  if (slots.empty()) {
    return {wire::ErrorCode::not_ready, "this node serves no slots yet; see `kvctl status`",
            wire::ErrorReason::no_slots};
  }
  const std::uint16_t slot = resp::key_slot(key.key.view());
  return {wire::ErrorCode::refused,
          "slot " + std::to_string(slot) + " of the key " + key_for_people(key) +
              " belongs to another shard; nothing was written",
          wire::ErrorReason::moved, slot};
}

bool KeyGuard::serves(const ObjectKey& key) const {
  return rules_.served == nullptr || rules_.served->has(key) || mutant("foreign_rows_visible");
}

bool KeyGuard::object(std::optional<wire::Error> error) {
  has_objected_ = true;
  error_ = std::move(error);
  return false;
}

bool KeyGuard::allows(const ObjectKey& key) {
  if (!serves(key)) {
    return object(rules_.served->refusal(key));
  }
  return rules_.strong == nullptr || key.db == internal_db ||
         allows(key, rules_.strong->rule_of(key));
}

bool KeyGuard::allows_flush(std::optional<std::uint8_t> db) {
  if (const ServedSlots* served = rules_.served; served != nullptr &&
                                                 (served->has_plan || served->slots.empty()) &&
                                                 !mutant("flush_in_split")) {
    return object(served->has_plan ? splitting_error("a flush") : served->refusal({}));
  }
  if (rules_.strong == nullptr) {
    return true;
  }
  const strong::Rule* const rule = rules_.strong->rule_within(db);
  const std::string prefix = rule != nullptr ? rule->prefix : "";
  return allows({db.value_or(rule != nullptr ? rule->db.value_or(0) : 0), prefix + "*"}, rule);
}

bool KeyGuard::allows(const ObjectKey& key, const strong::Rule* rule) {
  const bool is_strong_key = rule != nullptr;
  if (auto& first = is_strong_key ? first_strong_ : first_ordinary_; !first) {
    first = key;
  }
  if (first_strong_ && first_ordinary_ && !allows_both_) {
    return object(
        wire::Error{wire::ErrorCode::bad_request,
                    "this request uses the strong key " + key_for_people(*first_strong_) +
                        " and the ordinary key " + key_for_people(*first_ordinary_) +
                        "; nothing was written. Use separate requests, or add a rule for both",
                    wire::ErrorReason::mixed_keys});
  }
  if (rules_.is_in_batch && is_strong_key && rule->is_pending && !mutant("pending_rule_serves")) {
    return object(wire::Error{
        wire::ErrorCode::busy,
        "the key " + key_for_people(key) +
            " becomes strong as soon as every member has confirmed its rule; retry, or see "
            "`kvctl strong status`",
        wire::ErrorReason::rule_pending});
  }
  if (is_strong_key && rules_.has_lost_voters) {
    return object(wire::Error{wire::ErrorCode::busy,
                              "the strong key " + key_for_people(key) +
                                  " pauses until its new shard has voters; retry, or see `kvctl "
                                  "shard status`",
                              wire::ErrorReason::rule_pending});
  }
  return is_strong_key == rules_.is_in_batch || (allows_both_ && !is_strong_key) ||
         object(std::nullopt);
}

}  // namespace starling::replica
