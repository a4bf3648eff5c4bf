#include "server/replica/memtable/cells/page.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <span>

#include <boost/smart_ptr/intrusive_ref_counter.hpp>

#include "crdt/allocated.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::size_t longest_inside = 512;

char* write_view(char* to, std::string_view bytes) { return to + bytes.copy(to, bytes.size()); }

// The length of the common prefix. Positions are too short for a call of memcmp.
[[gnu::always_inline]] inline std::size_t common_bytes(std::string_view a, std::string_view b) {
  constexpr std::size_t word = sizeof(std::uint64_t);
  const std::size_t size = std::min(a.size(), b.size());
  std::size_t i = 0;
  while (i + word <= size && std::memcmp(a.data() + i, b.data() + i, word) == 0) {
    i += word;
  }
  while (i < size && a[i] == b[i]) {
    ++i;
  }
  return i;
}

// As `compare`, for texts that differ first at byte `common`, or end there.
int order_at(std::size_t common, std::string_view a, std::string_view b) {
  const auto byte = [common](std::string_view text) {
    return common < text.size() ? int{static_cast<std::uint8_t>(text[common])} : -1;
  };
  return byte(a) - byte(b);
}

// A cell as a page with this base stores it. Pages with different bases may share a long record, so
// that has its whole subkey.
class PageRecord {
 public:
  PageRecord(CellKind kind, std::string_view subkey, std::size_t cell_bytes, std::string_view base)
      : has_position_(has_position(kind)), rest_(subkey), cell_bytes_(cell_bytes) {
    is_outside_ = bytes() > longest_inside;
    if (has_position_ && !is_outside_) {
      shared_ = common_bytes(subkey, base);
      rest_.remove_prefix(shared_);
    }
  }

  [[nodiscard]] bool is_outside() const { return is_outside_; }
  [[nodiscard]] std::size_t bytes() const {
    return (has_position_ ? 1 : 0) + varint_size(rest_.size()) + rest_.size() +
           varint_size(cell_bytes_) + cell_bytes_;
  }
  [[nodiscard]] std::size_t inside_bytes() const { return is_outside_ ? sizeof(void*) : bytes(); }
  // Returns the place for the bytes of the cell.
  [[nodiscard]] char* write_head(char* to) const {
    if (has_position_) {
      *to++ = static_cast<char>(shared_);
    }
    return write_varint(write_view(write_varint(to, rest_.size()), rest_), cell_bytes_);
  }

 private:
  bool has_position_;
  bool is_outside_ = false;
  std::size_t shared_ = 0;
  std::string_view rest_;
  std::size_t cell_bytes_;
};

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

Page::Ptr Page::make(std::size_t room, std::string_view base) {
  const std::size_t bytes = allocated(head_bytes + room);
  Ptr made(::new (::operator new(bytes)) Page(bytes));
  made->record_bytes_ = made->base_bytes_ = static_cast<std::uint8_t>(base.size());
  write_view(made->end() - base.size(), base);
  return made;
}

Page::Ptr Page::copy(std::size_t room) const {
  Ptr made = make(room);
  made->record_bytes_ = record_bytes_;
  made->base_bytes_ = base_bytes_;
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
  const bool is_position = has_position(static_cast<CellKind>(key >> 32));
  const std::size_t in_base = is_position ? common_bytes(base(), subkey) : 0;
  const auto compare = [&](const SubkeyView& stored) {
    if (!is_position) {
      return stored.rest.compare(subkey);
    }
    if (stored.shared.size() > in_base) {
      return order_at(in_base, base(), subkey);
    }
    const std::string_view rest = subkey.substr(stored.shared.size());
    return order_at(common_bytes(stored.rest, rest), stored.rest, rest);
  };
  std::size_t first = lower_bound(key);
  std::size_t end = size();
  for (int probes = 0; first < end; ++probes) {
    const std::size_t i = probes == 0 ? first : probes == 1 ? end - 1 : (first + end) / 2;
    const int order = this->key(i) != key ? 1 : compare(this->subkey(i));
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

bool Page::prefers_base(std::string_view position) const {
  constexpr std::size_t min_gain = 4;
  if (base_bytes_ == 0 || common_bytes(base(), position) >= position.size() / 4) {
    return base_bytes_ == 0;
  }
  const std::size_t middle = size() / 2;
  if (size() == 0 || !has_position(kind(middle))) {
    return true;
  }
  const SubkeyView other = subkey(middle);
  return !state(middle).is_outside &&
         common_bytes(other.text(), position) >= other.shared.size() + min_gain;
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
  const PageRecord record(cell.name.kind(), cell.name.subkey(), cell.size(), base());
  Slot slot{static_cast<std::uint32_t>(sort_key(cell.name)), cell.name.kind(), cell.state, 0};
  slot.state.is_outside = record.is_outside();
  char* to = add_slot(i, slot, record.inside_bytes());
  if (record.is_outside()) {
    LongRecord* const outside = LongRecord::make(record.bytes());
    std::memcpy(to, static_cast<const void*>(&outside), sizeof(void*));
    to = outside->data();
  }
  write_view(write_view(record.write_head(to), cell.head), cell.payload);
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
  const bool has_same_base = base() == from.base();
  for (std::size_t i = first; i < end; ++i) {
    if (!has_same_base && has_position(from.kind(i)) && !from.state(i).is_outside) {
      const CellView cell = from.cell(i);
      insert(size(), {cell.name(), cell.state, cell.bytes});
      continue;
    }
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

std::size_t Page::used_by(std::size_t first, std::size_t end, std::string_view base) const {
  const bool has_same_base = base == this->base();
  std::size_t bytes = 0;
  for (std::size_t i = first; i < end; ++i) {
    if (has_same_base || !has_position(kind(i))) {
      bytes += sizeof(Slot) + inside_bytes(i);
    } else {
      const CellView view = cell(i);
      bytes += room_for({view.name(), view.state, view.bytes}, base);
    }
  }
  return bytes;
}

std::size_t Page::room_for(const NewCell& cell, std::string_view base) {
  return sizeof(Slot) +
         PageRecord(cell.name.kind(), cell.name.subkey(), cell.size(), base).inside_bytes();
}

std::size_t Page::outside_bytes(std::size_t i) const {
  if (!state(i).is_outside) {
    return 0;
  }
  const std::string_view bytes = cell(i).bytes;
  return allocated(sizeof(LongRecord) + static_cast<std::size_t>(bytes.data() - record(i)) +
                   bytes.size());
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
