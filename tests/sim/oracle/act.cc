#include "tests/sim/oracle/act.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "crdt/internal_db.h"
#include "crdt/types/bitmap.h"
#include "server/scripts/sha1.h"
#include "tests/sim/base/redis_command.h"

namespace starling::sim {

using wire::Error;
using wire::ErrorCode;
using wire::Result;

void Act::look() {
  const auto found = oracle_.by_key_.find(key_);
  object_ = found == oracle_.by_key_.end() ? Object{} : oracle_.look(found->second, view_);
  if (object_.expired) {
    Object hidden;
    hidden.deadline = object_.deadline;
    hidden.expired = true;
    object_ = std::move(hidden);
  }
}

void Act::note() {
  const auto hit = [&](bool happens, const char* branch) {
    if (happens) {
      answer_.branches.emplace_back(branch);
    }
  };
  hit(object_.expired, "branch expired key hidden");
  hit(std::ranges::any_of(object_.adds,
                          [&](const auto& add) { return object_.removes.contains(add); }),
      "branch add masked by a concurrent remove");
  hit(object_.deadlines > 1, "branch later of concurrent deadlines");
  hit(!exists() && !object_.expired && object_.deadline.has_value(), "branch deadline of no key");
  hit(std::ranges::any_of(object_.members, [](const auto& one) { return one.second.disputed(); }),
      "branch concurrent raises or lowerings");
}

std::optional<std::int64_t> Act::deadline() const {
  constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();
  return exists() && object_.deadline != never ? object_.deadline : std::nullopt;
}

// ---------------------------------------------------------------- coming and going

void Act::make_way() {
  if (object_.expired) {
    erase();
    answer_.branches.emplace_back("branch write takes the expired key away first");
  } else if ((!exists() || object_.outlived) && object_.deadline) {
    take_deadline();
  }
}

void Act::create(ObjectType type) {
  make_way();
  // An object without a header is as old as its values. So a write with a clock that is behind may
  // make another type under the key the visible one (R4.5; seed 20261229102513).
  if (object_.has(type) && !object_.headers.contains(type) && object_.type_count() > 1) {
    answer_.needs_timestamp = true;
  }
  if (!object_.has(type) && type != ObjectType::string) {
    oracle_.take(key_, view_, [&](const Oracle::Atom& atom) {
      return atom.part == Part::header && atom.type == type;
    });
    leave({.part = Part::header, .type = type});
  }
  answer_.wrote = true;
}

void Act::clear_for(ObjectType type, bool keep_deadline) {
  make_way();
  bool others = false;
  for (const ObjectType other :
       {ObjectType::rw_set, ObjectType::dw_flag, ObjectType::string, ObjectType::hash,
        ObjectType::set, ObjectType::flag, ObjectType::mv_register, ObjectType::sorted_set,
        ObjectType::list, ObjectType::hyperloglog, ObjectType::stream, ObjectType::bitmap,
        ObjectType::json}) {
    const bool collection = other == ObjectType::rw_set || other == ObjectType::hash ||
                            other == ObjectType::set || other == ObjectType::sorted_set ||
                            other == ObjectType::list || other == ObjectType::hyperloglog ||
                            other == ObjectType::stream || other == ObjectType::bitmap ||
                            other == ObjectType::json;
    others = others || (object_.has(other) && (other != type || collection));
  }
  if (others && keep_deadline && object_.deadline) {
    oracle_.take(key_, view_, [](const Oracle::Atom& atom) {
      return atom.part != Part::deadline && atom.part != Part::remove;
    });
    look();
    if (type != ObjectType::string) {
      leave({.part = Part::header, .type = type});
    }
    answer_.wrote = true;
    return;
  }
  if (others) {
    erase();
  } else if (!keep_deadline && object_.deadline) {
    take_deadline();
  }
  create(type);
}

void Act::erase() {
  if (!object_.adds.empty() && object_.type_count() == 1) {
    std::vector<std::string> elements;
    for (const auto& add : object_.adds) {
      elements.push_back(add.second);
    }
    remove_and_win(type(), elements);
    return;
  }
  oracle_.take(key_, view_, [](const Oracle::Atom&) { return true; });
  object_ = {};
  answer_.kills.insert(key_);
  answer_.wrote = true;
}

void Act::settle(ObjectType type) {
  look();
  if (object_.has(type)) {
    return;
  }
  oracle_.take(key_, view_, [&](const Oracle::Atom& atom) {
    return atom.part == Part::header && atom.type == type;
  });
  if (!object_.has_any() && object_.deadline) {
    take_deadline();
  }
}

void Act::take_part(Part part, const std::string& sub) {
  oracle_.take(key_, view_,
               [&](const Oracle::Atom& atom) { return atom.part == part && atom.sub == sub; });
}

void Act::take_deadline() {
  take_part(Part::deadline);
  object_.deadline.reset();
  answer_.wrote = true;
}

void Act::set_deadline(std::int64_t unix_ms) {
  take_part(Part::deadline);
  leave({.part = Part::deadline, .delta = unix_ms});
  answer_.deadlines[key_] = unix_ms;
  object_.deadline = unix_ms;
  object_.outlived = false;
}

void Act::leave(Oracle::Atom atom) {
  oracle_.leave(key_, view_, std::move(atom));
  answer_.wrote = true;
}

void Act::leave_value(Part part, ObjectType type, const std::string& sub, std::string bytes) {
  take_part(part, sub);
  leave({.part = part, .type = type, .sub = sub, .bytes = std::move(bytes)});
}

// ---------------------------------------------------------------- strings and numbers

Result Act::add(const Number& number, Part part, const std::string& sub, std::int64_t delta) {
  const auto before = number.integer();
  if (!before) {
    return Error{ErrorCode::not_a_number, {}};
  }
  const Int128 sum = static_cast<Int128>(*before) + delta;
  if (sum != clamped(sum)) {
    return Error{ErrorCode::overflow, {}};
  }
  const std::int64_t after = number.integer_after(delta);
  const ObjectType type = part == Part::string_increment ? ObjectType::string : ObjectType::hash;
  is_bitmap() ? set_string(object_.bitmap.text(), true) : create(type);
  leave({.part = part, .type = type, .sub = sub, .delta = delta});
  return after;
}

void Act::set_string(const std::string& text, bool keep_deadline) {
  clear_for(ObjectType::string, keep_deadline);
  take_part(Part::string_increment);
  leave_value(Part::string_value, ObjectType::string, {}, text);
}

Act::Number Act::string() const {
  if (!is_bitmap()) {
    return object_.string;
  }
  Number of_bitmap;
  of_bitmap.winner = object_.bitmap.text();
  return of_bitmap;
}

// ---------------------------------------------------------------- bitmaps

namespace {

std::string with_bit(std::string text, std::uint64_t offset, bool value) {
  text.resize(std::max<std::size_t>(text.size(), offset / 8 + 1), '\0');
  const int mask = 0x80 >> (offset % 8);
  char& byte = text[offset / 8];
  byte = static_cast<char>(value ? byte | mask : byte & ~mask);
  return text;
}

}  // namespace

// A write repeats the counts of all bits in its chunk that have the written value.
void Act::leave_flips(const Oracle::Flips& flips, std::uint64_t chunk, bool value) {
  Oracle::Atom atom{.part = Part::bit_flips,
                    .type = ObjectType::bitmap,
                    .sub = std::string(BitmapChunk::cell(chunk, value).subkey())};
  std::copy_if(flips.lower_bound(chunk * BitmapChunk::bit_count),
               flips.lower_bound((chunk + 1) * BitmapChunk::bit_count),
               std::inserter(atom.flips, atom.flips.end()),
               [&](const auto& one) { return (one.second % 2 == 1) == value; });
  take_part(atom.part, atom.sub);
  leave(std::move(atom));
}

bool Act::set_bit(std::uint64_t offset, bool value) {
  const std::string text = string().text().value_or("");
  const auto is_set = [&](std::uint64_t bit) {
    return bit / 8 < text.size() && (text[bit / 8] & (0x80 >> (bit % 8))) != 0;
  };
  const bool before = is_set(offset);
  if (before == value && offset / 8 < text.size()) {
    return before;
  }
  if (!is_bitmap() && !(has_entry() && oracle_.entry(view_.pending).makes_bitmap)) {
    answer_.chose_form = true;
    create(ObjectType::string);
    take_part(Part::string_increment);
    leave_value(Part::string_value, ObjectType::string, {}, with_bit(text, offset, value));
    return before;
  }
  Oracle::Flips flips;
  if (is_bitmap()) {
    flips = object_.bitmap.flips;
    create(ObjectType::bitmap);
  } else {
    clear_for(ObjectType::bitmap, true);
    answer_.branches.emplace_back("branch SETBIT makes a bitmap");
    for (std::uint64_t bit = 0; bit < text.size() * 8; ++bit) {
      if (is_set(bit)) {
        flips[bit] = 1;
      }
    }
    for (std::uint64_t chunk = 0; chunk * BitmapChunk::byte_count < text.size(); ++chunk) {
      leave_flips(flips, chunk, true);
    }
  }
  if (before != value) {
    ++flips[offset];
    leave_flips(flips, offset / BitmapChunk::bit_count, value);
  }
  take_part(Part::bitmap_size);
  leave({.part = Part::bitmap_size,
         .type = ObjectType::bitmap,
         .delta = static_cast<std::int64_t>(std::max<std::uint64_t>(text.size(), offset / 8 + 1))});
  return before;
}

// ---------------------------------------------------------------- HyperLogLogs

bool Act::count_in(const HyperLogLog& more) {
  const Oracle::Registers seen = object_.registers.value_or(Oracle::Registers{});
  if (object_.registers && seen.all().covers(more)) {
    return false;
  }
  create(ObjectType::hyperloglog);
  HyperLogLog root = seen.root;
  root.join(more);
  if (!seen.spread && root.used() <= HyperLogLog::max_in_root) {
    leave_value(Part::registers, ObjectType::hyperloglog, {}, root.root());
    return true;
  }
  HyperLogLog chunks = seen.chunks;
  chunks.join(root);
  for (std::size_t i = 0; i < HyperLogLog::chunk_count; ++i) {
    if (!seen.chunks.covers(root, i)) {
      leave_value(Part::registers, ObjectType::hyperloglog, std::string(1, static_cast<char>(i)),
                  chunks.chunk(i));
    }
  }
  leave_value(Part::registers, ObjectType::hyperloglog, {}, std::string(HyperLogLog::spread));
  answer_.branches.emplace_back("branch HyperLogLog in chunks");
  return true;
}

// ---------------------------------------------------------------- sets and hashes

std::int64_t Act::add_elements(std::span<const std::string> elements) {
  const std::map<std::string, bool> before = object_.elements;
  create(ObjectType::set);
  std::set<std::string> added;
  for (const std::string& element : elements) {
    if (!before.contains(element)) {
      added.insert(element);
    }
    leave_value(Part::element, ObjectType::set, element, {});
  }
  return static_cast<std::int64_t>(added.size());
}

std::int64_t Act::remove_elements(std::span<const std::string> elements) {
  std::set<std::string> removed;
  for (const std::string& element : elements) {
    if (object_.elements.contains(element)) {
      removed.insert(element);
      take_part(Part::element, element);
    }
  }
  if (!removed.empty()) {
    answer_.wrote = true;
    settle(ObjectType::set);
  }
  return static_cast<std::int64_t>(removed.size());
}

std::int64_t Act::set_fields(std::span<const std::string> pairs) {
  const auto before = object_.fields;
  create(ObjectType::hash);
  std::set<std::string> fresh;
  for (std::size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const std::string& field = pairs[i];
    if (!before.contains(field)) {
      fresh.insert(field);
    }
    take_part(Part::field_increment, field);
    take_part(Part::field_deadline, field);
    leave_value(Part::field_value, ObjectType::hash, field, pairs[i + 1]);
  }
  return static_cast<std::int64_t>(fresh.size());
}

std::int64_t Act::remove_fields(std::span<const std::string> fields) {
  std::set<std::string> removed;
  for (const std::string& field : fields) {
    if (object_.fields.contains(field)) {
      removed.insert(field);
      take_part(Part::field_value, field);
      take_part(Part::field_increment, field);
      take_part(Part::field_deadline, field);
    }
  }
  if (!removed.empty()) {
    answer_.wrote = true;
    settle(ObjectType::hash);
  }
  return static_cast<std::int64_t>(removed.size());
}

Result Act::add_to_field(const std::string& field, std::int64_t delta) {
  const auto number = object_.fields.find(field);
  return add(number == object_.fields.end() ? Number{} : number->second, Part::field_increment,
             field, delta);
}

std::vector<std::string> Act::elements() const {
  std::vector<std::string> elements;
  for (const auto& [element, in] : object_.elements) {
    elements.push_back(element);
  }
  return elements;
}

std::vector<std::string> Act::fields() const {
  std::vector<std::string> flat;
  for (const auto& [field, number] : object_.fields) {
    flat.push_back(field);
    flat.push_back(*number.text());
  }
  return flat;
}

// ---------------------------------------------------------------- lists

std::vector<std::string> Act::positions() const {
  std::vector<std::string> positions;
  for (const auto& [position, element] : object_.list) {
    positions.push_back(position);
  }
  return positions;
}

// The position that the entry gave to this element. It must lie between the neighbours. Without an
// entry any position between them does.
std::string Act::placed_between(const std::string& before, const std::string& after) {
  const auto& positions = oracle_.entries_[view_.pending].positions;
  const std::size_t i = answer_.placed++;
  if (i < positions.size()) {
    answer_.in_place = answer_.in_place && (before.empty() || before < positions[i]) &&
                       (after.empty() || positions[i] < after);
    return positions[i];
  }
  if (before.empty()) {
    return after.size() == 1 ? std::string(1, static_cast<char>(after[0] - 1))
                             : std::string(1, '\x3F');  // real positions begin with greater bytes
  }
  return before + (after.starts_with(before) ? '\x10' : '\x80');
}

// Null for a command that is only tried.
const Placement* Act::next_placement() {
  const auto& placements = oracle_.entries_[view_.pending].placements;
  const std::size_t i = answer_.placed_values++;
  return i < placements.size() ? &placements[i] : nullptr;
}

Placement Act::place_value(std::string step, std::pair<Hlc, std::uint64_t> rank) {
  const Placement* const real = next_placement();
  return {real != nullptr ? real->id : answer_.placed_values, std::move(step), rank};
}

Placement Act::place_new_member(std::string name) {
  const Placement* const real = next_placement();
  answer_.made_id = true;  // the rank depends on the timestamp
  return {real != nullptr ? real->id : answer_.placed_values,
          std::move(name),
          {oracle_.entry(view_.pending).hlc,
           real != nullptr ? real->rank.second : answer_.placed_values}};
}

Placement Act::place_element(const std::string& before, const std::string& after) {
  if (const Placement* const real = next_placement()) {
    answer_.in_place =
        answer_.in_place && before < real->step && (after.empty() || real->step < after);
    return {real->id, real->step};
  }
  // Just behind `before`, and before the elements that were put there earlier.
  constexpr std::size_t longer_than_positions = 4096;
  std::string step = before;
  step.resize(std::max(before.size(), after.starts_with(before) ? after.size() : 0) +
              longer_than_positions);
  return {answer_.placed_values, step + '\1'};
}

void Act::add_to_list(std::size_t place, const std::string& value) {
  const auto positions = this->positions();
  const std::string position = placed_between(place == 0 ? "" : positions[place - 1],
                                              place == positions.size() ? "" : positions[place]);
  leave({.part = Part::list_element, .type = ObjectType::list, .sub = position, .bytes = value});
  object_.list[position] = {value, {}, 0};
}

StreamId Act::new_entry_id(const StreamId& last) {
  const auto& subkeys = oracle_.entries_[view_.pending].positions;
  const std::size_t i = answer_.placed++;
  answer_.made_id = answer_.made_id || i >= subkeys.size();
  const StreamId id =
      i < subkeys.size() ? stream_id(subkeys[i]) : next_stream_id(last).value_or(last_stream_id);
  answer_.in_place = answer_.in_place && last < id;
  return id;
}

void Act::replace_in_list(std::size_t place, const std::string& value) {
  ++answer_.placed;
  leave_value(Part::list_element, ObjectType::list, positions()[place], value);
}

// ---------------------------------------------------------------- databases

// FLUSHALL needs no entry if there is nothing to remove.
void Act::flush(std::optional<std::uint8_t> db) {
  answer_.wrote = answer_.wrote || db.has_value() || !oracle_.entry(view_.pending).is_temporary;
  for (const auto& [key, atoms] : oracle_.by_key_) {
    if (db ? key.db == *db : key.db != internal_db) {
      answer_.wrote = answer_.wrote || oracle_.look(atoms, view_).has_any();
      oracle_.take(key, view_, [](const Oracle::Atom&) { return true; });
    }
  }
}

// Expired keys count until a node has deleted them.
std::int64_t Act::count_keys() const {
  return std::ranges::count_if(oracle_.by_key_, [&](const auto& one) {
    return one.first.db == key_.db && oracle_.look(one.second, view_).has_any();
  });
}

wire::Result act(Oracle& oracle, const wire::Command& command, const Oracle::View& view,
                 Oracle::Answer& answer) {
  if (is_redis(command) && command.args.front() == "SCRIPT") {  // SCRIPT LOAD text
    const auto sha = scripts::sha1_hex(command.args.back());
    Act texts(oracle, {internal_db, "scripts"}, view, answer);
    std::string name(scripts::view(sha));
    if (!texts.object().fields.contains(name)) {
      (void)texts.set_fields(std::vector{name, command.args.back()});
    }
    return name;
  }
  Act act(oracle, {command.db, command.key}, view, answer);
  if (command.code == wire::CommandCode::restore) {  // the specification has no records of backups
    answer.known = false;
    return wire::Nil{};
  }
  if (!is_redis(command)) {
    return act_natively(act, command);
  }
  auto result = act_as_redis(act, command);
  answer.known = answer.known && result.has_value();
  return result.value_or(wire::Nil{});
}

}  // namespace starling::sim
