// The conflict journal as JSON and as sentences, for clients.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/replica/conflicts/conflict_journal.h"

namespace starling::replica {

struct ConflictQuery {
  std::optional<ObjectKey> key;  // nullopt: all keys
  std::size_t limit = 100;
};

using NodeName = std::function<std::string(std::uint64_t node)>;

// The journal as JSON, newest conflict first. Example:
//   {"conflicts":[{"key":"name","db":0,"type":"string","kind":"overwritten",
//                  "lost":{"value":"Ann","bytes":3,"node":"a","epoch":59000000,"n":7,
//                          "time":"2026-11-24T12:30:00.123Z"},
//                  "won":{…},"sentence":"In …"}],
//    "kept":1,"dropped":0,"dropped_up_to":null}
// A conflict in a hash also has "field", one in a sorted set "member". "value" has the first bytes
// of a value and "bytes" its full size. "node", "epoch", "n" and "time" are left out if unknown.
[[nodiscard]] std::string journal_json(const ConflictJournal& journal, const ConflictQuery& query,
                                       const NodeName& name_of);

// One conflict as a sentence.
[[nodiscard]] std::string conflict_sentence(const Conflict& conflict, const NodeName& name_of);

}  // namespace starling::replica
