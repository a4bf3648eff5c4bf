#include "client/kvctl/redis/replication/key_holders.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

namespace starling::migration {
namespace {

std::vector<KeyName> keys_of(const std::vector<std::string>& words,
                             const std::vector<KeyUse>& uses) {
  std::vector<KeyName> keys;
  for (const KeyUse& use : uses) {
    if (!use.is_pattern) {
      keys.push_back({use.db, words[use.word]});
    }
  }
  return keys;
}

}  // namespace

void KeyHolders::begin(const ClusterMap& now, bool is_resumed) {
  map_ = now;
  first_ = now.owners;
  is_resumed_ = is_resumed;
  half_read_.reset();
  for (const auto& [slot, target] : now.moves) {
    half_read_[slot] = is_resumed;
  }
}

std::map<std::string, std::vector<KeyName>> KeyHolders::settle(const ClusterMap& now) {
  std::map<std::string, std::vector<KeyName>> doubtful;
  for (const auto& [key, holder] : std::exchange(moved_, {})) {
    const std::string& owner = now.owners[resp::key_slot(key.key)];
    if (holder.is_doubtful || !holder.has_arrived || holder.master != owner) {
      doubtful[owner].push_back(key);
    }
  }
  importers_.clear();
  begin(now);
  return doubtful;
}

bool KeyHolders::has_doubts() const {
  return std::ranges::any_of(moved_, [](const auto& key) { return key.second.is_doubtful; });
}

KeyHolders::Holder& KeyHolders::note(const KeyName& key) {
  return moved_.try_emplace(key, Holder{first_[resp::key_slot(key.key)]}).first->second;
}

const KeyHolders::Holder* KeyHolders::arrival_of(const KeyName& key) const {
  const auto found = moved_.find(key);
  return found != moved_.end() && found->second.has_arrived ? &found->second : nullptr;
}

void KeyHolders::hand_over(const std::string& master, const KeyName& key) {
  Holder& holder = note(key);
  holder.is_doubtful = holder.is_doubtful || (holder.has_arrived && holder.master != master);
  holder.master = master;
  holder.has_arrived = true;
}

bool KeyHolders::holds(const std::string& master, const KeyName& key) const {
  const std::uint16_t slot = resp::key_slot(key.key);
  const Holder* const arrival = arrival_of(key);
  return arrival != nullptr ? arrival->master == master
                            : first_[slot] == master || map_.owners[slot] == master;
}

bool KeyHolders::has_slots(const std::string& master) const {
  return std::ranges::find(map_.owners, master) != map_.owners.end();
}

bool KeyHolders::has_slot(const std::string& master, std::uint16_t slot) const {
  const auto move = map_.moves.find(slot);
  return map_.owners[slot] == master || (move != map_.moves.end() && move->second == master);
}

// A key may be in two copies if it moved between them. The new master has the newer value.
bool KeyHolders::accepts_copy(const std::string& master, const KeyName& key, bool is_late) {
  const std::uint16_t slot = resp::key_slot(key.key);
  if (map_.owners[slot] == master && !is_late) {
    const Holder* const arrival = arrival_of(key);
    if (arrival == nullptr && is_resumed_) {  // the stream of its old master may still name it
      hand_over(master, key);
    }
    return arrival == nullptr || arrival->master == master;
  }
  if (!has_slot(master, slot)) {
    (void)note(key);
    return false;
  }
  hand_over(master, key);
  return true;
}

bool KeyHolders::accepts(const std::string& master, const KeyName& key, bool arrives,
                         std::uint64_t reads, Takeover& takeover) {
  const std::uint16_t slot = resp::key_slot(key.key);
  if (half_read_[slot]) {
    doubt(key);
  }
  const Holder* const arrival = arrival_of(key);
  if ((arrival == nullptr ? first_[slot] : arrival->master) == master) {
    if (arrives) {
      hand_over(master, key);
    }
    return true;
  }
  if (!arrives && fetched_at_ < reads) {  // the slot may have moved just now
    map_ = fetch_();
    fetched_at_ = reads;
  }
  // Without a RESTORE the key is new in a slot that moves or has moved to this master. Otherwise it
  // is an old change of a key that is elsewhere now.
  const bool is_new = arrival == nullptr
                          ? has_slot(master, slot)
                          : map_.owners[slot] == master && !map_.moves.contains(slot);
  if (!arrives && !is_new) {
    (void)note(key);
    return false;
  }
  if (!arrives) {
    if (moved_.contains(key)) {  // an earlier change of this master may not have counted
      doubt(key);
    }
    takeover.new_keys.push_back(key);
  }
  hand_over(master, key);
  takeover.happened = true;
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

bool KeyHolders::give_up_if_gone(const KeyName& key) {
  const std::uint16_t slot = resp::key_slot(key.key);
  Holder& holder = note(key);
  const auto importer = importers_.find(slot);
  if (importer == importers_.end() || importer->second != map_.owners[slot] ||
      holder.master.empty() || holder.master == importer->second) {
    return false;
  }
  hand_over("", key);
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
    hand_over("", key);
    takeover.new_keys.push_back(std::move(key));
  }
}

void KeyHolders::spread_doubt(const std::vector<KeyName>& keys, bool all_count) {
  const auto is_doubtful = [&](const KeyName& key) {
    const auto found = moved_.find(key);
    return found != moved_.end() && found->second.is_doubtful;
  };
  if (!all_count || std::ranges::any_of(keys, is_doubtful)) {
    for (const KeyName& key : keys) {
      doubt(key);
    }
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
    const std::uint16_t slot = resp::key_slot(words[uses.front().word]);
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
    if (uses.size() > 1) {
      spread_doubt(keys_of(words, uses), all_count);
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
