#include "server/resp/key_sampler.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/objects/keyspace.h"
#include "server/replica/objects/object.h"

namespace starling::resp {

// A scan returns keys in the order of their hashes, so any page is a random sample. The pages grow
// from a few keys on, because looking at a key reads its value, and large values may have to come
// from disk.
KeySampler::Sample KeySampler::sample_keys(replica::Transaction& transaction, std::uint8_t db,
                                           const IsLate& is_late) {
  constexpr int max_pages = 12;  // some pages only have keys of other databases
  Sample sample;
  std::uint64_t cursor = 0;
  std::int64_t looks = 4;
  for (int pages = 0; pages < max_pages && sample.keys < max_keys; ++pages, looks *= 2) {
    const auto count = static_cast<std::size_t>(std::min(looks, max_keys - sample.keys));
    const auto page = replica::scan(transaction, db, cursor, count);
    for (const replica::ListedKey& key : page.keys) {
      ++sample.keys;
      if (key.deadline) {
        ++sample.expiring;
        sample.ttl_ms += static_cast<double>(*key.deadline - transaction.now_ms());
      }
    }
    cursor = page.next;
    if (cursor == 0 || is_late()) {
      break;
    }
  }
  sample.has_all_keys = cursor == 0;
  return sample;
}

// Finds some keys that have a deadline, even if they are too few for a sample of all keys.
KeySampler::Sample KeySampler::sample_deadlines(replica::Transaction& transaction, std::uint8_t db,
                                                const IsLate& is_late) {
  const auto keys = transaction.memtable()
                        .expiry_queue()
                        .sample(db, *transaction.memtable().loader().rows())
                        .value_or(std::vector<ObjectKey>());
  Sample sample;
  for (const ObjectKey& key : std::set(keys.begin(), keys.end())) {
    const replica::Object object(transaction, key, replica::Object::Fields::named);
    if (const auto deadline = object.deadline()) {
      ++sample.expiring;
      sample.ttl_ms += static_cast<double>(*deadline - transaction.now_ms());
    }
    if (sample.expiring > 0 && is_late()) {
      break;
    }
  }
  return sample;
}

KeyFigures KeySampler::figures(replica::Transaction& transaction, std::uint8_t db,
                               std::uint64_t now_us, const IsLate& is_late) {
  const std::int64_t keys = replica::rough_key_count(transaction, db);
  Sample& latest = latest_[db];
  if (keys == 0) {
    latest = {};
  } else if (keys <= max_keys || now_us >= latest.serves_until_us) {
    latest = sample_keys(transaction, db, is_late);
    const bool may_serve = keys > max_keys && !latest.has_all_keys && !transaction.error();
    latest.serves_until_us = may_serve ? now_us + replica::second_us : 0;
  }
  const bool misses_deadlines = keys > 0 && latest.expiring == 0 && !latest.has_all_keys;
  const Sample sample = misses_deadlines ? sample_deadlines(transaction, db, is_late) : latest;
  if (sample.expiring == 0) {
    return {.keys = keys};
  }
  return {.keys = keys,
          .expires = misses_deadlines || sample.has_all_keys ? sample.expiring
                                                             : sample.expiring * keys / sample.keys,
          .average_ttl_ms =
              static_cast<std::int64_t>(sample.ttl_ms / static_cast<double>(sample.expiring))};
}

}  // namespace starling::resp
