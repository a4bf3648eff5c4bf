#include "server/replica/memtable/packer.h"

#include <algorithm>
#include <utility>

#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// The next writes to a set or a hash would soon unpack all pages, so a load waits for a pause.
// Other writes often come in bursts, and wait for a long pause. Lists and streams are written at
// their ends.
void Packer::note_checkpoint(ObjectEntry& entry) {
  const Cells& cells = entry.cells;
  if (cells.empty()) {
    return;
  }
  const bool is_load = 2 * std::size_t{entry.added} >= cells.unpacked_size();
  const bool has_ends = is_sequence(cells.back().first.kind());
  if (is_load && (!entry.has_changes() || has_ends)) {
    plan_pages(entry);
  }
  const bool waits_long = !is_load && cells.page_count() > 1 && !has_ends;
  CleanEntries::set_wait(entry,
                         waits_long ? CleanEntries::long_idle_rounds : CleanEntries::idle_rounds);
}

void Packer::set_round(std::uint64_t round) {
  const auto rounds = static_cast<std::int64_t>(round - std::exchange(round_, round));
  budget_ = std::min(budget_ + rounds * budget_per_round, most_budget);
  table_.clean_.set_round(round);
}

bool Packer::has_work() const {
  return !plans_.empty() || (budget_ > 0 && table_.clean_.has_due());
}

void Packer::run(std::size_t cells) {
  for (std::size_t done = 0; done < cells && has_work();) {
    done += plans_.empty() ? pack_next_idle() : pack_next_page();
  }
}

// The indexes of a small object take more memory than its packed cells, and are quickly built.
bool Packer::pack_whole(ObjectEntry& entry) {
  const ObjectKey object = entry.key;
  if (!table_.pack(entry)) {
    return false;
  }
  table_.scores().drop_unless_pinned(object);
  table_.positions().drop_unless_pinned(object);
  return true;
}

bool Packer::plan_pages(ObjectEntry& entry) {
  constexpr std::size_t most_plans = 1U << 16U;
  const std::size_t cells = entry.cells.unpacked_size();
  if (cells <= table_.limits_.plain_cells() || plans_.size() >= most_plans) {
    return false;
  }
  // The allocator can return the memory of the cells only when their neighbours have gone, too.
  // Until then both forms take room.
  if (table_.bytes() + entry.bytes / entry.cells.size() * cells > table_.limits_.memory_bytes) {
    return false;
  }
  const ObjectChanges* const live = table_.live_.object(&entry);  // its pages stay unpacked
  entry.added = live != nullptr ? static_cast<std::uint32_t>(live->cells.size()) : 0;
  plans_.push_back({entry.key});
  return true;
}

std::size_t Packer::pack_next_page() {
  auto& [object, page] = plans_.front();
  ObjectEntry* const entry = table_.entry(object);
  if (entry == nullptr || page >= entry->cells.page_count()) {
    plans_.pop_front();
    return 1;
  }
  return 1 + entry->cells.pack_page(page++, table_.origins_, table_.freezing());
}

// A few unpacked pages are not worth a walk over all pages.
std::size_t Packer::pack_next_idle() {
  constexpr std::size_t per_object = 4;
  constexpr std::size_t few = 32;  // one cell in so many
  ObjectEntry* const entry = table_.clean_.check_next();
  if (entry == nullptr || entry->cells.unpacked_size() * few < entry->cells.size()) {
    return per_object;
  }
  // Long values take more time, and so does an attempt that fails because of them.
  const std::size_t effort =
      std::min<std::size_t>(entry->bytes, PackedObject::most_row_bytes) / sizeof(Cells::value_type);
  const std::size_t cells = entry->cells.unpacked_size();
  if (pack_whole(*entry) || plan_pages(*entry)) {
    budget_ -= static_cast<std::int64_t>(std::max(cells, effort));
  }
  return per_object + effort;
}

}  // namespace starling::replica
