#include "client/kvctl/feed/mirror/echoes.h"

#include <cstdlib>
#include <functional>

#include "crdt/mutants.h"

namespace starling::cli {
namespace {

constexpr std::hash<std::string> hash_text;

bool names_element(const KeyChange& change) {
  return change.kind == KeyChange::Kind::put || change.kind == KeyChange::Kind::remove;
}

std::pair<std::size_t, std::size_t> place_of(const KeyChange& change) {
  return {hash_text(change.key),
          names_element(change) ? hash_text(change.element) : std::size_t{change.is_ttl()}};
}

std::size_t content_hash(const KeyChange& change) {
  constexpr std::size_t prime = 0x100000001b3;
  std::size_t hash = hash_text(names_element(change) ? change.type : "");
  hash = hash * prime + std::to_underlying(change.kind);
  hash = hash * prime + hash_text(change.value);
  for (const std::string& field : change.fields) {
    hash = hash * prime + hash_text(field);
  }
  return hash;
}

}  // namespace

bool is_same_expiry(std::optional<std::int64_t> one, std::optional<std::int64_t> other) {
  constexpr std::int64_t tolerance_ms = 100;
  return one && other ? std::abs(*one - *other) <= tolerance_ms : one == other;
}

void Echoes::expect(const KeyChange& written) {
  constexpr std::size_t max_writes = 200'000;
  if (written_.size() > max_writes) {
    clear();
  }
  if (!names_element(written) && !written.is_ttl()) {
    forget(written.key);
  } else {
    written_.erase({hash_text(written.key), 0});  // the key is no longer absent, or a string
  }
  written_[place_of(written)] = {content_hash(written), written.expires_at_ms};
}

void Echoes::forget(const std::string& key) {
  const std::size_t hash = hash_text(key);
  written_.erase(written_.lower_bound({hash, 0}), written_.upper_bound({hash, SIZE_MAX}));
}

void Echoes::remove_from(std::vector<KeyChange>& of_copy) const {
  std::erase_if(of_copy, [&](const KeyChange& change) {
    const auto found = written_.find(place_of(change));
    return mutant("mirror_follows_owner_only") ||
           (found != written_.end() && found->second.content_hash == content_hash(change) &&
            is_same_expiry(found->second.expires_at_ms, change.expires_at_ms));
  });
}

}  // namespace starling::cli
