// Finds the keys that expire at the node before a later deadline arrives from the source.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/replication/change.h"
#include "client/kvctl/redis/words.h"

namespace starling::migration {

// True if the deadline may have come when the node applies a change that the import reads now.
[[nodiscard]] bool is_due(std::int64_t deadline, std::int64_t now_ms);

// A node expires keys and fields by its own clock, while an import may be minutes behind the
// source. A change that meets an expired key makes the key doubtful. The source then either deletes
// the key, which ends the doubt, or lets it live, and the import has to read its value anew.
// Databases have the numbers of the source.
class EarlyExpiries {
 public:
  void note(const RedisPart& part);
  // Call it for each command that the node gets.
  void note(const Args& words, const std::vector<KeyUse>& uses, std::int64_t now_ms);
  // True if the change lets a value live on that may be gone at the node.
  [[nodiscard]] bool revives(const Args& words, const std::vector<KeyUse>& uses,
                             std::int64_t now_ms) const;
  // The earliest deadline that the node has got, in Unix ms.
  [[nodiscard]] std::int64_t first_deadline() const { return first_deadline_; }

  // -- changes that were read in time, and that the node applies late --
  // Call it before `note`. `offset`: of the last byte of the change.
  void note_sent(const Args& words, const std::vector<KeyUse>& uses, std::uint64_t offset,
                 std::int64_t now_ms);
  // The node has confirmed the changes up to `applied`. Returns the keys that they were to keep
  // alive, and whose deadline has come meanwhile, with the keys that are computed from these.
  [[nodiscard]] std::set<KeyName> take_overdue(std::uint64_t applied, std::int64_t now_ms);

  // -- a resumed run, which has not seen the deadlines of earlier runs --
  static constexpr std::int64_t no_such_key = -2;  // as PEXPIRETIME says it
  // Notes the answer of the node to PEXPIRETIME for a key that an earlier run may have written.
  void inherit(const KeyName& key, std::int64_t pexpiretime);
  // True if the change lets an inherited value live on that may have expired: a key that the node
  // lacks, or any field of a hash. Such a key or field may also be new.
  [[nodiscard]] bool may_revive_inherited(const Args& words, const std::vector<KeyUse>& uses,
                                          std::int64_t now_ms) const;

  void forget(const KeyName& key);
  void forget_database(std::uint32_t db);
  [[nodiscard]] bool has_doubtful() const;
  // Returns the doubtful keys, and ends the doubt.
  [[nodiscard]] std::vector<KeyName> take_doubtful();

 private:
  // How much this run knows about the key before its first change.
  enum class Past : std::uint8_t { known, fields_are_unknown, key_is_missing };
  struct Deadlines {
    std::int64_t of_key = 0;  // Unix ms; 0: none
    std::map<std::string, std::int64_t> of_fields{};
    Past past = Past::known;
  };
  struct SentChange {
    std::uint64_t offset = 0;
    std::int64_t deadline = INT64_MAX;  // the earliest one of the values that it needs
    std::vector<KeyName> needed{};
    std::vector<KeyName> written{};
  };
  [[nodiscard]] const Deadlines* find(std::uint32_t db, const std::string& key) const;
  // The earliest deadline of the key and of the fields that the change needs; INT64_MAX: none.
  [[nodiscard]] std::int64_t needed_deadline(const Args& words, const KeyUse& use) const;
  [[nodiscard]] bool is_doubtful(const Args& words, const KeyUse& use, std::int64_t now_ms) const;
  void note_deadlines(const Args& words, std::uint32_t db);
  void note_first(std::int64_t deadline);

  // By database and the hash of the key. Only keys that have deadlines, or are inherited, are here.
  std::map<std::uint32_t, std::unordered_map<std::uint64_t, Deadlines>> deadlines_;
  std::map<std::uint32_t, std::unordered_map<std::uint64_t, std::string>> doubtful_;
  std::deque<SentChange> unconfirmed_;
  std::int64_t first_deadline_ = INT64_MAX;
};

}  // namespace starling::migration
