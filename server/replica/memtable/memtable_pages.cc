// Chooses the large objects whose pages are packed, and packs them in steps (decision 0046).
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// New cells pay for the packing: a read or an overwrite unpacks a page, but never causes it to be
// packed again. The next writes to a set or a hash would soon unpack all pages, so these wait for a
// pause. Lists and streams are written at their ends.
void MemTable::plan_packing(ObjectEntry& entry) {
  constexpr std::size_t most_planned = 1U << 16U;
  const Cells& cells = entry.cells;
  if (cells.unpacked_size() <= limits_.plain_cells() || 2 * entry.added < cells.unpacked_size() ||
      (entry.has_changes() && !is_sequence(cells.back().first.kind())) ||
      to_pack_.size() >= most_planned) {
    return;
  }
  // The allocator can return the memory of the cells only when their neighbours have gone, too.
  // Until then both forms take room.
  if (bytes() + entry.bytes / cells.size() * cells.unpacked_size() <= limits_.memory_bytes) {
    const ObjectChanges* const live = live_.object(&entry);
    entry.added = live != nullptr ? live->cells.size() : 0;  // their pages stay unpacked
    to_pack_.push_back({entry.key});
  }
}

void MemTable::pack_pages(std::size_t cells) {
  for (std::size_t done = 0; done < cells && !to_pack_.empty(); ++done) {
    auto& [object, page] = to_pack_.front();
    ObjectEntry* const entry = this->entry(object);
    if (entry != nullptr && page < entry->cells.page_count()) {
      done += entry->cells.pack_page(page++, origins_, freezing());
    } else {
      to_pack_.pop_front();
    }
  }
}

}  // namespace starling::replica
