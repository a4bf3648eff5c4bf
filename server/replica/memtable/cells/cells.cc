#include "server/replica/memtable/cells/cells.h"

#include "server/replica/base/binary_search.h"

namespace starling::replica {

Directory::~Directory() {
  if (owns_pages) {
    for (const Leaf& leaf : leaves) {
      Page::Delete()(leaf.page.get());
    }
  }
}

void Cells::destroy() const {
  if (has_directory()) {
    std::default_delete<Directory>()(&directory());
  } else if (address() != nullptr) {
    Page::Delete()(page_pointer(0));
  }
}

std::size_t Cells::bytes() const {
  if (has_directory()) {
    return directory().bytes;
  }
  return address() == nullptr ? 0 : page(0).bytes() + page(0).outside_bytes();
}

std::size_t Cells::page_of(std::uint64_t key) const {
  const Directory::Leaf* const leaves = directory().leaves.data();
  if (page_count() == 0 || leaves[0].last_key >= key) {
    return 0;  // as for each header and deadline
  }
  if (page_count() > 1 && leaves[1].last_key >= key) {
    return 1;  // the first page of a list or stream may have only those
  }
  return first_not(1, page_count(), [&](std::size_t i) { return leaves[i].last_key < key; });
}

// A comparison of subkeys reads a page. Lists and streams are used at their ends, so these come
// first. A queue is used next to its removed elements, where the last search has ended.
// The result may be the last page although the name lies behind it.
std::size_t Cells::page_of(std::uint64_t key, std::string_view subkey) const {
  const auto& leaves = directory().leaves;
  const auto lies_before = [&](std::size_t i) {
    const Directory::Leaf& leaf = leaves[i];
    return leaf.last_key != key ? leaf.last_key < key
                                : leaf.page->subkey(leaf.page->size() - 1).compare(subkey) < 0;
  };
  const std::size_t end = leaves.size();
  const bool is_position = has_position(static_cast<CellKind>(key >> 32));
  if (is_position && end > 1 && lies_before(end - 2)) {
    return end - 1;
  }
  const std::size_t first = page_of(key);
  if (first == end || !lies_before(first)) {
    return first;
  }
  if (first + 2 >= end || (!is_position && lies_before(end - 2))) {
    return end - 1;
  }
  std::uint32_t& inner = directory().notes.inner_page;
  if (inner <= first || inner >= end || !lies_before(inner - 1) || lies_before(inner)) {
    inner = static_cast<std::uint32_t>(first_not(first + 1, end, lies_before));
  }
  return inner;
}

Cells::Found Cells::seek(const CellName& name) const {
  const std::uint64_t key = sort_key(name);
  const std::size_t i = has_directory() ? page_of(key, name.subkey()) : 0;
  if (i == page_count()) {
    return {{i, 0}, false};
  }
  const Page& found = page(i);
  const auto [slot, is_here] = found.seek(key, name.subkey());
  return {slot < found.size() ? Position{i, slot} : Position{i + 1, 0}, is_here};
}

Cells::Position Cells::next_marked(Position at, Marks marks) const {
  for (; !is_end(at); at = {at.page + 1, 0}) {
    if (has_directory() && (directory().leaves[at.page].marks & marks) == 0) {
      continue;
    }
    for (const Page& one = page(at.page); at.slot < one.size(); ++at.slot) {
      if ((one.state(at.slot).marks & marks) != 0) {
        return at;
      }
    }
  }
  return end();
}

CellView Cells::find(const CellName& name) const {
  const auto [at, is_here] = seek(name);
  note_use(at);
  return is_here ? cell(at) : CellView{name.order(), {}, {}, {.is_partial = has_gap_before(at)}};
}

std::optional<CellView> Cells::draw(std::uint64_t random) const {
  if (page_count() == 0) {
    return std::nullopt;
  }
  const std::size_t slots = has_directory() ? directory().max_in_page : size();
  const Position at{random / slots % page_count(), random % slots};
  return at.slot < page(at.page).size() ? std::optional(cell(at)) : std::nullopt;
}

}  // namespace starling::replica
