#include "server/replica/state_machine/strong_state.h"

#include <variant>

#include "crdt/internal_db.h"
#include "server/raft/codec.h"
#include "server/replica/objects/key_guard.h"

namespace starling::replica {

// It does not name the key, because visitors may read it in /health.
std::string wrote_strong_key(const ObjectKey& key) {
  return "it has written a strong key of database " + std::to_string(key.db) +
         " without knowing its rule; run `kvctl forget` for that node at a member";
}

CellKey strong_settings_cell() {
  return {{internal_db, strong_settings_key}, {CellKind::string_register, {}}};
}

CellKey strong_mark_cell() {
  return {{internal_db, strong_mark_key}, {CellKind::string_register, {}}};
}

std::vector<strong::RetryAnswer> StrongState::read(MemTable& memtable, const Origin& self,
                                                   bool must_exist) {
  is_readable_ = read_settings(memtable) && (!settings_ || read_mark(memtable, self));
  if (!is_readable_) {
    note_gap();
    if (!settings_ && must_exist) {
      settings_.emplace().rules.emplace_back();
    }
  }
  return std::exchange(mark_.retry_answers, {});
}

bool StrongState::read_settings(MemTable& memtable) {
  const auto cell = memtable.read(strong_settings_cell());
  if (!cell) {
    return false;
  }
  for (const Sibling& value : std::get<DottedCell>(**cell).siblings()) {
    auto settings =
        value.dot == settings_dot_ ? std::nullopt : strong::decode<strong::Settings>(value.bytes);
    if (settings && (!settings_ || settings->instance >= settings_->instance)) {
      settings_ = std::move(settings);
      settings_dot_ = value.dot;
    }
  }
  return true;
}

bool StrongState::read_mark(MemTable& memtable, const Origin& self) {
  const auto cell = memtable.read(strong_mark_cell());
  if (!cell) {
    return false;
  }
  for (const Sibling& value : std::get<DottedCell>(**cell).siblings()) {
    if (!is_strong(value.dot.origin) || value.dot <= mark_dot_) {
      continue;
    }
    auto mark = strong::decode<strong::Mark>(value.bytes);
    if (!mark) {
      return false;
    }
    for (strong::Receipt& receipt : std::exchange(mark->receipts, {})) {
      // Messages first: during a replay `self` is empty, and may have the hash 0.
      if (auto message = strong::message_in(receipt)) {
        messages_.push_back(std::move(*message));
      } else if (receipt.process == 0 && receipt.number == strong::follows_callers_receipt) {
        mark->follows_callers = true;
      } else if (receipt.process == OriginHash()(self)) {
        receipts_.push_back(std::move(receipt));
      }
    }
    mark_ = std::move(*mark);
    mark_dot_ = value.dot;
  }
  return true;
}

}  // namespace starling::replica
