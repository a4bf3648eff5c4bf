#include "client/migration/key_holders.h"

#include <functional>
#include <set>
#include <utility>

namespace starling::migration {
namespace {

std::uint64_t hash_of_key(const KeyName& name) {
  return std::hash<std::string>()(name.key) + name.db * 0x9E3779B97F4A7C15u;
}

}  // namespace

void KeyHolders::begin(const ClusterMap& now) {
  map_ = now;
  first_ = now.owners;
}

bool KeyHolders::has_slot(const std::string& master, std::uint16_t slot) const {
  const auto move = map_.moves.find(slot);
  return map_.owners[slot] == master || (move != map_.moves.end() && move->second == master);
}

// A key may be in two copies if it moved between them. The new master has the newer value.
bool KeyHolders::accepts_copy(const std::string& master, const KeyName& key, bool is_late) {
  const std::uint16_t slot = slot_of(key.key);
  const std::uint64_t name = hash_of_key(key);
  if (map_.owners[slot] != master || is_late) {
    if (has_slot(master, slot)) {
      moved_[name] = master;
      return true;
    }
    return false;
  }
  const auto found = moved_.find(name);
  return found == moved_.end() || found->second == master;
}

bool KeyHolders::accepts(const std::string& master, const KeyName& key, bool arrives,
                         std::uint64_t reads, Takeover& takeover) {
  const std::uint16_t slot = slot_of(key.key);
  const std::uint64_t name = hash_of_key(key);
  const auto found = moved_.find(name);
  const std::string& holder = found == moved_.end() ? first_[slot] : found->second;
  if (holder == master) {
    return true;
  }
  if (!arrives && fetched_at_ < reads) {  // the slot may have moved just now
    map_ = fetch_();
    fetched_at_ = reads;
  }
  // Without a RESTORE the key is new in a slot that moves or has moved to this master. Otherwise it
  // is an old change of a key that is elsewhere now.
  const bool is_new = found == moved_.end()
                          ? has_slot(master, slot)
                          : map_.owners[slot] == master && !map_.moves.contains(slot);
  if (!arrives && !is_new) {
    return false;
  }
  moved_[name] = master;
  takeover.happened = true;
  if (!arrives) {
    takeover.new_keys.push_back(key);
  }
  return true;
}

SlotSet KeyHolders::finish_import(const std::string& master, SlotSet slots, bool is_old) {
  refresh();
  for (std::size_t slot = 0; slot < cluster_slots; ++slot) {
    if (is_old && first_[slot] != master) {
      slots.reset(slot);
    } else if (slots[slot]) {
      std::string& importer = importers_[slot];
      slots[slot] = map_.owners[slot] == master || map_.owners[slot] != importer;
      importer = slots[slot] ? master : importer;
    }
  }
  return slots;
}

void KeyHolders::hand_over(const std::string& master, const KeyName& key) {
  moved_[hash_of_key(key)] = master;
}

bool KeyHolders::give_up_if_gone(const KeyName& key) {
  const std::uint16_t slot = slot_of(key.key);
  const auto importer = importers_.find(slot);
  if (importer == importers_.end() || importer->second != map_.owners[slot]) {
    return false;
  }
  std::string& holder = moved_.try_emplace(hash_of_key(key), first_[slot]).first->second;
  if (holder.empty() || holder == importer->second) {
    return false;
  }
  holder.clear();  // nobody holds it
  return true;
}

SlotSet KeyHolders::stale_slots(const std::string& master, SlotSet slots) {
  refresh();
  const std::set<std::string> first_masters(first_.begin(), first_.end());
  for (std::size_t slot = 0; slot < cluster_slots; ++slot) {
    if (map_.owners[slot] == master) {
      continue;
    }
    const auto importer = importers_.find(slot);
    if (first_masters.contains(map_.owners[slot]) ||
        (importer != importers_.end() && importer->second == map_.owners[slot])) {
      slots.reset(slot);
    }
  }
  return slots;
}

// An old change of a slot that has left names these keys beside one that the new master has, so it
// cannot be repeated. Each of them either comes from the new master later, or did not live to move.
void KeyHolders::give_up(std::vector<KeyName> keys, Takeover& takeover) {
  for (KeyName& key : keys) {
    moved_[hash_of_key(key)].clear();  // nobody holds it
    takeover.new_keys.push_back(std::move(key));
  }
}

KeyHolders::Takeover KeyHolders::filter(const std::string& master, std::uint32_t db,
                                        std::vector<std::string>& words, std::uint64_t reads) {
  Takeover takeover;
  const bool arrives = words.front().starts_with("RESTORE");
  const auto uses = uses_of_change(words, db);
  const auto counts = [&](const KeyUse& use) {
    return use.is_pattern || accepts(master, {use.db, words[use.word]}, arrives, reads, takeover);
  };
  const bool deletes = words.front() == "DEL" || words.front() == "UNLINK";
  if (!deletes && !uses.empty()) {  // the keys of all other commands have one slot
    const std::uint16_t slot = slot_of(words[uses.front().word]);
    const bool first_counts = counts(uses.front());
    std::vector<KeyName> own;
    bool all_count = first_counts;
    for (const KeyUse& use : uses) {
      if (!use.is_pattern && (first_counts || !has_slot(master, slot))) {
        if (counts(use)) {
          own.push_back({use.db, words[use.word]});
        } else {
          all_count = false;
        }
      }
    }
    const bool is_overtaken = !all_count && !has_slot(master, slot);
    if (is_overtaken) {
      give_up(std::move(own), takeover);
    }
    if (is_overtaken || !first_counts) {
      words.clear();
    }
  }
  if (!deletes) {
    return takeover;
  }
  std::vector<std::string> kept{words.front()};
  for (const KeyUse& use : uses) {
    if (counts(use)) {
      kept.push_back(std::move(words[use.word]));
    }
  }
  words = kept.size() > 1 ? std::move(kept) : std::vector<std::string>();
  return takeover;
}

}  // namespace starling::migration
