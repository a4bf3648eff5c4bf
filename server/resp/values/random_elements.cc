#include "server/resp/values/random_elements.h"

#include <algorithm>
#include <limits>
#include <unordered_set>
#include <utility>

#include "server/resp/server.h"
#include "server/resp/values/elements.h"

namespace starling::resp {
namespace {

using replica::MemTable;
using replica::Object;

// A collection of up to this size is read as a whole, which costs as much as a few windows.
constexpr std::int64_t few = 64;
// A window is a range of hashes with 4 to 8 elements on average, and a choice can reach its first
// `window_bound` elements. The rest would never be chosen, but less than one window in 10^10 has
// more.
constexpr std::uint64_t window_bound = 32;
// A choice takes about eight tries. Names that were chosen to have the same hash could make it fail
// for long. After this many tries the choice takes any element.
constexpr int max_tries = 1000;

// Limits for one reply.
constexpr std::int64_t max_choices = 1 << 20;
constexpr std::size_t max_chosen_bytes = 256u << 20;

}  // namespace

std::uint64_t Chooser::below(std::uint64_t bound) {
  return call_.server.backend().random() % bound;
}

// Draws among the cells in memory, if each element is exactly one of them. Returns nullopt
// otherwise, and if most of the cells are removed ones.
std::optional<std::string> Chooser::pick_in_memory() {
  constexpr int max_draws = 64;
  replica::Transaction& tx = object_.transaction();
  const CellKind kind = register_kind(type_);
  if (tx.has_changed(object_.key()) || !tx.step() ||
      (totals_kind(type_) && tx.has_totals_beside(object_.key(), kind))) {
    return std::nullopt;
  }
  const replica::Cells cells = tx.memtable().in_memory(object_.key());
  for (int draws = 0; cells.is_complete() && draws < max_draws; ++draws) {
    const auto cell = cells.draw(call_.server.backend().random());
    if (cell && cell->kind() == kind && cell->state.is_visible) {
      return std::string(cell->subkey);
    }
  }
  return std::nullopt;
}

// Divides the hashes into equal windows. Chooses a window and a number below `window_bound`, and
// takes the element with that number in the window. If the window has fewer elements, chooses
// again. So every element has the same probability.
std::string Chooser::pick() {
  if (auto name = pick_in_memory()) {
    return std::move(*name);
  }
  unsigned bits = 0;  // there are 1 << bits windows
  while ((size_ >> bits) >= 8) {
    ++bits;
  }
  const auto seat = [&](Places window, std::uint64_t number) {
    std::optional<std::string> found;
    // Elements with a register come first, then elements that were only incremented. Any order
    // would do.
    for_each_cell(object_, register_kind(type_), window,
                  [&](const CellName& name, const CellValue&) {
                    if (number-- == 0) {
                      found = name.subkey();
                      return MemTable::Walk::stop;
                    }
                    return MemTable::Walk::on;
                  });
    const auto totals = found ? std::nullopt : totals_kind(type_);
    std::vector<std::string> names;
    if (totals) {
      for_each_cell(object_, *totals, window, [&](const CellName& name, const CellValue&) {
        names.emplace_back(name.subkey());
        return MemTable::Walk::on;
      });
    }
    for (const std::string& name : names) {
      if (!found &&
          is_present(object_.transaction().read(object_.cell(register_kind(type_), name)))) {
        continue;  // it was counted with the registers
      }
      if (!found && number-- == 0) {
        found = name;
      }
    }
    return found;
  };
  for (int tries = 0; tries < max_tries && !object_.transaction().error(); ++tries) {
    const auto window = static_cast<std::uint32_t>(below(std::uint64_t{1} << bits));
    const unsigned width = 32 - bits;
    const auto first = static_cast<std::uint32_t>(std::uint64_t{window} << width);
    const auto last = static_cast<std::uint32_t>(first + ((std::uint64_t{1} << width) - 1));
    if (auto found = seat({first, last}, below(window_bound))) {
      return std::move(*found);
    }
  }
  const auto from = static_cast<std::uint32_t>(below(std::uint64_t{1} << 32U));
  for (const Places places : {Places{.first = from}, Places{.last = from}}) {
    if (auto found = seat(places, 0)) {
      return std::move(*found);
    }
  }
  return {};  // the store has failed
}

std::optional<std::string> Chooser::one() {
  if (size_ <= 0) {
    return std::nullopt;
  }
  if (size_ > few) {
    return pick();
  }
  std::optional<std::string> chosen;
  std::uint64_t before = below(static_cast<std::uint64_t>(size_));
  for_each_element(object_, type_, [&](const Element& element) {
    if (before-- == 0) {
      chosen = element.name;
    }
  });
  return chosen;
}

std::vector<std::string> Chooser::different(std::uint64_t count) {
  const auto size = static_cast<std::uint64_t>(std::max<std::int64_t>(size_, 0));
  std::vector<std::string> chosen;
  if (count == 0) {
    return chosen;
  }
  // If most elements are wanted, random tries would find the same ones again and again.
  if (size_ <= few || count >= size / 3) {
    chosen = element_names(object_, type_);
    for (std::size_t i = 0; i < count && i + 1 < chosen.size(); ++i) {
      std::swap(chosen[i], chosen[i + below(chosen.size() - i)]);
    }
    chosen.resize(std::min<std::uint64_t>(count, chosen.size()));
    return chosen;
  }
  std::unordered_set<std::string> known;
  while (chosen.size() < count && !object_.transaction().error()) {
    std::string name = pick();
    if (known.insert(name).second && call_.tx->charge(2 * name.size())) {
      chosen.push_back(std::move(name));
    }
  }
  return chosen;
}

std::optional<std::vector<std::string>> Chooser::any(std::uint64_t count) {
  std::vector<std::string> chosen;
  if (size_ <= 0) {
    return chosen;
  }
  const bool one_by_one = size_ > few && count * 16 < static_cast<std::uint64_t>(size_);
  const auto all = one_by_one ? std::vector<std::string>{} : element_names(object_, type_);
  std::size_t bytes = 0;
  while (chosen.size() < count && (one_by_one || !all.empty()) && !object_.transaction().error()) {
    chosen.push_back(one_by_one ? pick() : all[below(all.size())]);
    bytes += chosen.back().size();
    call_.tx->charge(chosen.back().size());
    if (bytes > max_chosen_bytes) {
      return std::nullopt;
    }
  }
  return chosen;
}

std::optional<std::int64_t> random_count(const Call& call, std::size_t argument) {
  const auto count = call.integer(argument);
  if (count == std::numeric_limits<std::int64_t>::min()) {
    call.reply.error(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
    return std::nullopt;
  }
  return count;
}

std::optional<std::vector<std::string>> choose(Call& call, const Object& object, ObjectType type,
                                               std::int64_t count) {
  Chooser chooser(call, object, type);
  if (count >= 0) {
    return chooser.different(static_cast<std::uint64_t>(count));
  }
  auto chosen = count < -max_choices && object.exists()
                    ? std::nullopt
                    : chooser.any(static_cast<std::uint64_t>(-count));
  if (!chosen) {
    call.reply.error("ERR value is out of range");
  }
  return chosen;
}

void random_pairs(Call& call, ObjectType type, std::string_view with,
                  const std::function<void(const Object&, std::string_view)>& reply) {
  if (call.size() == 2) {
    if (const auto object = call.object(call[1], type)) {
      const auto chosen = Chooser(call, *object, type).one();
      chosen ? call.reply.bulk(*chosen) : call.reply.nil();
    }
    return;
  }
  const auto count = random_count(call, 2);
  if (!count) {
    return;
  }
  if (call.size() > 4 || (call.size() == 4 && !is_word(call[3], with))) {
    call.syntax_error();
    return;
  }
  const bool pairs = call.size() == 4;
  constexpr std::int64_t max_pairs = std::numeric_limits<std::int64_t>::max() / 2;
  if (pairs && (*count > max_pairs || *count < -max_pairs)) {
    call.reply.error("ERR value is out of range");
    return;
  }
  const auto object = call.object(call[1], type);
  if (!object) {
    return;
  }
  const auto chosen = choose(call, *object, type, *count);
  if (!chosen) {
    return;
  }
  const bool nested = pairs && call.reply.protocol() == Protocol::resp3;
  call.reply.array(chosen->size() * (pairs && !nested ? 2 : 1));
  for (const std::string& name : *chosen) {
    if (nested) {
      call.reply.array(2);
    }
    call.reply.bulk(name);
    if (pairs) {
      reply(*object, name);
    }
  }
}

}  // namespace starling::resp
