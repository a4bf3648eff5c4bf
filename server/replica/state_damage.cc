#include "server/replica/state_damage.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/varint.h"
#include "server/replica/base/facts.h"

namespace starling::replica {
namespace {

// Returns the quoted key of a corrupt row. `row` may also be the common prefix of an object's rows.
std::string damaged_object(std::string_view row) {
  const auto object = decode_object_prefix(row);
  return object ? "\"" + std::string(object->key) + "\"" : std::string();
}

std::uint64_t stored_time(const Store& store) {
  const std::string bytes = store.get_fact(fact_damage_time).value_or(std::nullopt).value_or("");
  return ByteReader(bytes).be<std::uint64_t>();
}

}  // namespace

StateDamage::StateDamage(const Store& store, PendingEffects& pending, bool noted)
    : store_(store), pending_(pending), noted_(noted), found_ms_(stored_time(store)) {
  if (noted_) {
    pending_.report(Severity::error, text_with_keys() + "; an earlier start has found this");
  }
}

std::string StateDamage::text() const {
  return "stored data is corrupt: " + store_.known_damage().all().message;
}

std::string StateDamage::text_with_keys() const {
  const Damage damage = store_.known_damage().all();
  std::vector<std::string> keys;
  for (const std::string& row : damage.rows) {
    if (std::string key = damaged_object(row);
        !key.empty() && std::ranges::find(keys, key) == keys.end()) {
      keys.push_back(std::move(key));
    }
  }
  std::string text = "stored data is corrupt";
  for (std::size_t i = 0; i < keys.size(); ++i) {
    text += (i == 0 ? ", first seen at " : ", ") + keys[i];
  }
  return text + ": " + damage.message;
}

void StateDamage::update(Effects& effects, Now now) {
  if (noted_ == store_.known_damage().any()) {
    if (noted_ && !has_logged_keys_ && !store_.known_damage().all().rows.empty()) {
      has_logged_keys_ = true;  // the first read that failed was not that of a key
      pending_.report(Severity::error, text_with_keys());
    }
    return;
  }
  noted_ = !noted_;
  has_logged_keys_ = !store_.known_damage().all().rows.empty();
  effects.facts.push_back(
      {std::string(fact_damage), noted_ ? store_.known_damage().all().message : ""});
  if (noted_) {
    found_ms_ = std::max(now.unix_ms, found_ms_ + 1);  // the clock may have gone back
    effects.facts.push_back({std::string(fact_damage_time), {}});
    put_be(effects.facts.back().value, found_ms_);
    pending_.report(Severity::error, text_with_keys());
  }
}

}  // namespace starling::replica
