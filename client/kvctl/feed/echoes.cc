#include "client/kvctl/feed/echoes.h"

#include <cstdlib>

#include "crdt/mutants.h"

namespace starling::cli {

bool is_same_expiry(std::optional<std::int64_t> one, std::optional<std::int64_t> other) {
  constexpr std::int64_t tolerance_ms = 100;
  return one && other ? std::abs(*one - *other) <= tolerance_ms : one == other;
}

void Echoes::expect(std::span<const KeyChange> written) {
  constexpr std::size_t most_keys = 100'000;
  if (written_.size() > most_keys) {
    clear();
  }
  for (const KeyChange& change : written) {
    auto& elements = written_[change.key];
    const bool is_element =
        change.kind == KeyChange::Kind::put || change.kind == KeyChange::Kind::remove;
    if (!is_element || (!elements.empty() && elements.begin()->second.type != change.type)) {
      elements.clear();
    }
    elements.insert_or_assign(change.element, change);
  }
}

std::set<std::string> Echoes::other_keys(std::span<const KeyChange> of_copy) const {
  std::set<std::string> keys;
  for (const KeyChange& change : of_copy) {
    if (!is_echo(change) && !mutant("mirror_follows_owner_only")) {
      keys.insert(change.key);
    }
  }
  return keys;
}

bool Echoes::is_echo(const KeyChange& change) const {
  const auto key = written_.find(change.key);
  if (key == written_.end() || change.kind == KeyChange::Kind::read) {
    return false;
  }
  const auto found = key->second.find(change.element);
  if (found == key->second.end()) {
    return false;
  }
  const KeyChange& written = found->second;
  return written.kind == change.kind && written.type == change.type &&
         written.value == change.value && written.fields == change.fields &&
         is_same_expiry(written.expires_at_ms, change.expires_at_ms);
}

}  // namespace starling::cli
