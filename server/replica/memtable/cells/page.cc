#include "server/replica/memtable/cells/page.h"

#include <cstring>
#include <new>
#include <span>

#include <boost/smart_ptr/intrusive_ref_counter.hpp>

#include "crdt/allocated.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::size_t longest_inside = 512;

std::size_t record_size(std::size_t subkey, std::size_t cell) {
  return varint_size(subkey) + subkey + varint_size(cell) + cell;
}

char* write_view(char* to, std::string_view bytes) { return to + bytes.copy(to, bytes.size()); }

}  // namespace

// The record follows in the same allocation. Any thread may free a page (LazyFree).
class Page::LongRecord : public boost::intrusive_ref_counter<LongRecord> {
 public:
  static LongRecord* make(std::size_t bytes) {
    auto* const made = ::new (::operator new(sizeof(LongRecord) + bytes)) LongRecord;
    intrusive_ptr_add_ref(made);
    return made;
  }
  static void operator delete(void* memory) { ::operator delete(memory); }

  char* data() { return reinterpret_cast<char*>(this + 1); }
};

template <typename Visit>
void Page::for_each_outside(const Visit& visit) const {
  for (std::size_t i = 0; outside_cells_ > 0 && i < size(); ++i) {
    if (state(i).is_outside) {
      visit(i);
    }
  }
}

Page::Ptr Page::make(std::size_t room) {
  const std::size_t bytes = allocated(head_bytes + room);
  return Ptr(::new (::operator new(bytes)) Page(bytes));
}

Page::Ptr Page::copy(std::size_t room) const {
  Ptr made = make(room);
  made->record_bytes_ = record_bytes_;
  made->tally_ = tally_;
  made->outside_cells_ = outside_cells_;
  std::memcpy(made->slots(), slots(), size() * sizeof(Slot));
  std::memcpy(made->end() - record_bytes_, end() - record_bytes_, record_bytes_);
  for_each_outside([&](std::size_t i) { intrusive_ptr_add_ref(long_record(i)); });
  return made;
}

Page::~Page() {
  for_each_outside([&](std::size_t i) { intrusive_ptr_release(long_record(i)); });
}

void Page::Delete::operator()(Page* page) const {
  page->~Page();
  ::operator delete(page);
}

// ---------------------------------------------------------------- reading

// The cells of a list or a stream have equal sort keys, and most searches are for one of its ends.
std::pair<std::size_t, bool> Page::seek(std::uint64_t key, std::string_view subkey) const {
  std::size_t first = lower_bound(key);
  std::size_t end = size();
  for (int probes = 0; first < end; ++probes) {
    const std::size_t i = probes == 0 ? first : probes == 1 ? end - 1 : (first + end) / 2;
    const int order = this->key(i) != key ? 1 : this->subkey(i).compare(subkey);
    if (order == 0) {
      return {i, true};
    }
    if (order < 0) {
      first = i + 1;
    } else {
      end = i;
    }
  }
  return {first, false};
}

Page::LongRecord* Page::long_record(std::size_t i) const {
  LongRecord* record = nullptr;
  std::memcpy(static_cast<void*>(&record), address(i), sizeof(void*));
  return record;
}

const char* Page::outside_record(std::size_t i) const { return long_record(i)->data(); }

// ---------------------------------------------------------------- changing

// Returns the place for the record.
char* Page::add_slot(std::size_t i, Slot slot, std::size_t record_bytes) {
  slot.offset = record_bytes_ = static_cast<std::uint16_t>(record_bytes_ + record_bytes);
  if (i < size()) {
    std::memmove(slots() + i + 1, slots() + i, (size() - i) * sizeof(Slot));
  }
  slots()[i] = slot;
  tally_.add(slot.state, 1);
  if (slot.state.is_outside) {
    ++outside_cells_;
  }
  return end() - slot.offset;
}

void Page::insert(std::size_t i, const NewCell& cell) {
  const std::string_view subkey = cell.name.subkey();
  const std::size_t bytes = record_size(subkey.size(), cell.size());
  Slot slot{static_cast<std::uint32_t>(sort_key(cell.name)), cell.name.kind(), cell.state, 0};
  slot.state.is_outside = bytes > longest_inside;
  char* to = add_slot(i, slot, slot.state.is_outside ? sizeof(void*) : bytes);
  if (slot.state.is_outside) {
    LongRecord* const record = LongRecord::make(bytes);
    std::memcpy(to, static_cast<const void*>(&record), sizeof(void*));
    to = record->data();
  }
  to = write_view(write_varint(to, subkey.size()), subkey);
  write_view(write_view(write_varint(to, cell.size()), cell.head), cell.payload);
}

// A checkpoint may read a long record through another page, so it never changes.
bool Page::overwrite(std::size_t i, const NewCell& cell) {
  if (state(i).is_outside) {
    return false;
  }
  const std::string_view old = this->cell(i).bytes;
  if (old.size() != cell.size()) {
    return false;
  }
  write_view(write_view(end() - (end() - old.data()), cell.head), cell.payload);
  return true;
}

void Page::set_state(std::size_t i, CellState state) {
  state.is_outside = slots()[i].state.is_outside;
  tally_.add(slots()[i].state, -1);
  tally_.add(state, 1);
  slots()[i].state = state;
}

void Page::erase(std::size_t i) {
  const Slot gone = slots()[i];
  const std::size_t bytes = inside_bytes(i);
  if (gone.state.is_outside) {
    intrusive_ptr_release(long_record(i));
    --outside_cells_;
  }
  tally_.add(gone.state, -1);
  std::memmove(slots() + i, slots() + i + 1, (size() - i) * sizeof(Slot));
  if (gone.offset < record_bytes_) {
    char* const records = end() - record_bytes_;
    std::memmove(records + bytes, records, record_bytes_ - gone.offset);
    for (Slot& slot : std::span(slots(), size())) {
      slot.offset = static_cast<std::uint16_t>(slot.offset - (slot.offset > gone.offset) * bytes);
    }
  }
  record_bytes_ = static_cast<std::uint16_t>(record_bytes_ - bytes);
}

void Page::append(const Page& from, std::size_t first, std::size_t end) {
  for (std::size_t i = first; i < end; ++i) {
    const std::size_t bytes = from.inside_bytes(i);
    std::memcpy(add_slot(size(), from.slots()[i], bytes), from.address(i), bytes);
    if (from.state(i).is_outside) {
      intrusive_ptr_add_ref(from.long_record(i));
    }
  }
}

// ---------------------------------------------------------------- memory

std::size_t Page::inside_bytes(std::size_t i) const {
  if (state(i).is_outside) {
    return sizeof(void*);
  }
  const std::string_view bytes = cell(i).bytes;
  return static_cast<std::size_t>(bytes.data() - address(i)) + bytes.size();
}

std::size_t Page::used_by(std::size_t first, std::size_t end) const {
  std::size_t bytes = 0;
  for (std::size_t i = first; i < end; ++i) {
    bytes += sizeof(Slot) + inside_bytes(i);
  }
  return bytes;
}

std::size_t Page::room_for(const NewCell& cell) {
  const std::size_t bytes = record_size(cell.name.subkey().size(), cell.size());
  return sizeof(Slot) + (bytes > longest_inside ? sizeof(void*) : bytes);
}

std::size_t Page::outside_bytes(std::size_t i) const {
  if (!state(i).is_outside) {
    return 0;
  }
  const CellView view = cell(i);
  return allocated(sizeof(LongRecord) + record_size(view.subkey.size(), view.bytes.size()));
}

std::size_t Page::outside_bytes() const {
  std::size_t bytes = 0;
  for_each_outside([&](std::size_t i) { bytes += outside_bytes(i); });
  return bytes;
}

bool Page::shares_record(std::size_t i) const {
  return state(i).is_outside && long_record(i)->use_count() > 1;
}

}  // namespace starling::replica
