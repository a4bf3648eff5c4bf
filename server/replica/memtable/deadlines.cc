#include "server/replica/memtable/deadlines.h"

#include <algorithm>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "storage/store.h"

namespace starling::replica {
namespace {

constexpr std::size_t children = 4;  // of an entry in the heap

}  // namespace

void Deadlines::put(std::size_t place, const Entry& entry) {
  heap_[place] = entry;
  entry.note->second.place = place;
}

void Deadlines::rise(std::size_t place) {
  const Entry entry = heap_[place];
  while (place > 0) {
    const std::size_t parent = (place - 1) / children;
    if (heap_[parent].unix_ms <= entry.unix_ms) {
      break;
    }
    put(place, heap_[parent]);
    place = parent;
  }
  put(place, entry);
}

void Deadlines::sink(std::size_t place) {
  const Entry entry = heap_[place];
  for (;;) {
    const std::size_t begin = place * children + 1;
    const std::size_t end = std::min(begin + children, heap_.size());
    std::size_t next = place;
    std::int64_t earliest = entry.unix_ms;
    for (std::size_t child = begin; child < end; ++child) {
      if (heap_[child].unix_ms < earliest) {
        earliest = heap_[child].unix_ms;
        next = child;
      }
    }
    if (next == place) {
      break;
    }
    put(place, heap_[next]);
    place = next;
  }
  put(place, entry);
}

void Deadlines::remove(Notes::iterator note) {
  const std::size_t place = note->second.place;
  const Entry last = heap_.back();
  heap_.pop_back();
  notes_.erase(note);
  if (place < heap_.size()) {
    put(place, last);
    sink(place);
    rise(last.note->second.place);
  }
}

void Deadlines::set(const ObjectKey& object, std::optional<std::int64_t> unix_ms) {
  if (!unix_ms) {
    if (const auto known = heap_.empty() ? notes_.end() : notes_.find(object);
        known != notes_.end()) {
      remove(known);
    }
    return;
  }
  const auto [at, is_new] = notes_.try_emplace(object, Note{*unix_ms, heap_.size()});
  Note& note = at->second;
  if (is_new) {
    heap_.push_back({*unix_ms, &*at});
  } else {
    const bool is_later = std::exchange(note.unix_ms, *unix_ms) <= *unix_ms;
    if (is_later || heap_[note.place].unix_ms <= *unix_ms) {
      return;
    }
    heap_[note.place].unix_ms = *unix_ms;
  }
  rise(note.place);
}

void Deadlines::set_earlier(const ObjectKey& object, std::int64_t unix_ms) {
  if (const auto known = notes_.find(object);
      known == notes_.end() || unix_ms < known->second.unix_ms) {
    set(object, unix_ms);
  }
}

void Deadlines::add_older(const Deadlines& older) {
  for (const auto& [object, note] : older.notes_) {
    set_earlier(object, note.unix_ms);
  }
}

void Deadlines::drop_after(std::int64_t unix_ms, LazyFree& garbage) {
  Deadlines all = std::exchange(*this, {});
  std::vector<std::size_t> places{0};
  while (!places.empty()) {
    const std::size_t place = places.back();
    places.pop_back();
    if (place >= all.heap_.size() || all.heap_[place].unix_ms > unix_ms) {
      continue;  // so are all below it
    }
    if (const auto& [object, note] = *all.heap_[place].note; note.unix_ms <= unix_ms) {
      set(object, note.unix_ms);
    }
    for (std::size_t child = 1; child <= children; ++child) {
      places.push_back(place * children + child);
    }
  }
  const std::size_t nodes = all.size();
  garbage.add(std::move(all), nodes);
}

std::optional<std::int64_t> Deadlines::first() const {
  return heap_.empty() ? std::nullopt : std::optional(heap_.front().unix_ms);
}

void Deadlines::take_due(std::int64_t now_ms, std::size_t count, std::vector<ObjectKey>& due) {
  std::size_t looks = 1000;
  for (; due.size() < count && looks > 0 && !heap_.empty(); --looks) {
    Entry& first = heap_.front();
    const auto& [object, note] = *first.note;
    if (first.unix_ms > now_ms) {
      break;
    }
    if (note.unix_ms > first.unix_ms) {
      first.unix_ms = note.unix_ms;
      sink(0);
    } else {
      due.push_back(object);
      remove(notes_.find(object));
    }
  }
}

void Deadlines::list(std::uint8_t db, std::size_t count, std::vector<ObjectKey>& keys) const {
  constexpr std::size_t looks = 1000;
  for (std::size_t i = 0; i < std::min(looks, heap_.size()) && count > 0; ++i) {
    if (const ObjectKey& object = heap_[i].note->first; object.db == db) {
      keys.push_back(object);
      --count;
    }
  }
}

std::string deadline_rows_from(std::int64_t unix_ms) {
  std::string key = meta_key('x');
  put_be(key, static_cast<std::uint64_t>(std::max<std::int64_t>(unix_ms, 0)));
  return key;
}

std::string deadline_row(std::int64_t unix_ms, const ObjectKey& object, std::string_view field) {
  return (deadline_rows_from(unix_ms) + encode_object_prefix(0, object)).append(field);
}

std::string deadline_rows_end() { return meta_key('x' + 1); }

std::int64_t index_time(const CellValue& deadline) {
  return starling::deadline_of(std::get<DottedCell>(deadline)).value_or(never_expires);
}

std::optional<std::int64_t> plain_index_time(std::string_view stored) {
  if (stored.empty()) {
    return never_expires;
  }
  const auto payload = only_payload(stored);
  return payload ? std::optional(decode_deadline(*payload)) : std::nullopt;
}

std::optional<DeadlineRow> decode_deadline_row(std::string_view row) {
  ByteReader in(row.substr(std::min(row.size(), meta_prefix.size() + 1)));
  DeadlineRow decoded;
  decoded.unix_ms = static_cast<std::int64_t>(in.be<std::uint64_t>());
  in.be<std::uint16_t>();  // group
  in.be<std::uint16_t>();  // key hash, 48 bits
  in.be<std::uint32_t>();
  decoded.object.db = in.u8();
  decoded.object.key = in.bytes();
  return in.ok() ? std::optional(std::move(decoded)) : std::nullopt;  // a field may follow
}

}  // namespace starling::replica
