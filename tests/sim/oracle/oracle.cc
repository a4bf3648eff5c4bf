#include "tests/sim/oracle/oracle.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>

#include "crdt/types/stream_group.h"
#include "crdt/types/string.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/oracle/act.h"

namespace starling::sim {
namespace {

using wire::Command;
using wire::Result;

constexpr std::array all_types{ObjectType::rw_set,      ObjectType::dw_flag,    ObjectType::string,
                               ObjectType::hash,        ObjectType::set,        ObjectType::flag,
                               ObjectType::mv_register, ObjectType::sorted_set, ObjectType::list,
                               ObjectType::hyperloglog, ObjectType::stream,     ObjectType::bitmap,
                               ObjectType::json};
constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();

std::optional<std::int64_t> as_integer(const std::string& text) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || std::to_string(value) != text) {
    return std::nullopt;
  }
  return value;
}

}  // namespace

std::int64_t clamped(Int128 value) {
  constexpr Int128 low = std::numeric_limits<std::int64_t>::min();
  constexpr Int128 high = std::numeric_limits<std::int64_t>::max();
  return static_cast<std::int64_t>(std::clamp(value, low, high));
}

EntryId Oracle::add_entry(OracleEntry entry) {
  entries_.push_back(std::move(entry));
  return static_cast<EntryId>(entries_.size() - 1);
}

bool Oracle::sees(const View& view, EntryId id) const {
  return id == view.pending || view.seen->at(entries_[id].origin) >= entries_[id].last;
}

bool Oracle::shows(const View& view, const Atom& atom) const {
  return sees(view, atom.entry) &&
         std::ranges::none_of(atom.taken_by, [&](EntryId taker) { return sees(view, taker); });
}

// SETBIT may leave a text like "01" or ".5". INCR refuses it, but it is a float, so concurrent
// increments add to it.
std::optional<std::string> Oracle::Number::text() const {
  if (!incremented) {
    return winner;
  }
  if (const auto base = as_integer(winner.value_or("0"))) {
    return std::to_string(clamped(*base + sum));
  }
  const auto real = parse_decimal(*winner);
  const auto rounded = static_cast<double>(sum);
  const DoubleDouble exact_sum{rounded, static_cast<double>(sum - static_cast<Int128>(rounded))};
  return real ? format_real(*real + exact_sum) : *winner;
}

std::optional<std::int64_t> Oracle::Number::integer() const {
  return as_integer(text().value_or("0"));
}

std::int64_t Oracle::Number::integer_after(std::int64_t delta) const {
  const auto base = as_integer(winner.value_or("0"));
  return clamped(base ? *base + sum + delta : Int128{integer().value_or(0)} + delta);
}

bool Oracle::Object::has(ObjectType type) const {
  switch (type) {
    case ObjectType::string:
      return string.exists();
    case ObjectType::hash:
      return !fields.empty();
    case ObjectType::set:
      return !elements.empty();
    case ObjectType::flag:
      return flag;
    case ObjectType::rw_set:
    case ObjectType::dw_flag:
      return std::ranges::any_of(adds, [&](const auto& add) { return add.first == type; });
    case ObjectType::mv_register:
      return !mv.empty();
    case ObjectType::sorted_set:
      return !members.empty();
    case ObjectType::list:
      return !list.empty();
    case ObjectType::bitmap:
      return bitmap.size > 0;
    case ObjectType::json:
      return document.root() != nullptr;
    case ObjectType::hyperloglog:
      return registers.has_value();
    case ObjectType::stream:
      return !stream.cells.empty() || !stream.entries.empty();
    case ObjectType::none:
      break;
  }
  return false;
}

bool Oracle::Object::has_any() const {
  return std::ranges::any_of(all_types, [&](ObjectType type) { return has(type); });
}

std::ptrdiff_t Oracle::Object::type_count() const {
  return std::ranges::count_if(all_types, [&](ObjectType type) { return has(type); });
}

// The latest write of the string, or the latest header, lies more than two seconds after the
// deadline, and not in the future. Its node has not set the deadline.
bool Oracle::Object::is_newer_than_deadline(const ExpiryTime& time) const {
  if (!deadline || *deadline > time.ms) {
    return false;
  }
  const std::int64_t wall_ahead_ms = time.clocks == nullptr ? 0 : time.clocks->wall_ms();
  const auto is_newer = [&](const Rank& write) {
    const auto& [hlc, origin, number] = write;
    const std::int64_t at_ms = static_cast<std::int64_t>(hlc_unix_ms(hlc)) - wall_ahead_ms - 2000;
    return hlc > deadline_set && !deadline_nodes.contains(origin.node) && at_ms > *deadline &&
           at_ms <= time.ms;
  };
  return (string.winner && is_newer(string.rank)) ||
         std::ranges::any_of(
             creations, [&](const auto& one) { return has(one.first) && is_newer(one.second); });
}

// The creation time from the header. Without a header it is the time of the oldest sibling in the
// first visible cell that has one.
Hlc Oracle::Object::created(ObjectType type) const {
  if (const auto header = headers.find(type); header != headers.end()) {
    return header->second;
  }
  if (type == ObjectType::string) {
    return string.oldest;
  }
  if (type == ObjectType::hash) {
    const Number* first = nullptr;  // in the order of rows (decision 0005)
    std::uint32_t first_place = 0;
    for (const auto& [field, number] : fields) {
      if (number.winner && (first == nullptr || hash_key(field) < first_place)) {
        first = &number;
        first_place = hash_key(field);
      }
    }
    if (first != nullptr) {
      return first->oldest;
    }
  }
  if (type == ObjectType::sorted_set) {
    const Member* first = nullptr;  // in the order of rows
    std::uint32_t first_place = 0;
    for (const auto& [name, member] : members) {
      if (!member.bases.empty() && (first == nullptr || hash_key(name) < first_place)) {
        first = &member;
        first_place = hash_key(name);
      }
    }
    if (first != nullptr) {
      return first->oldest;
    }
  }
  if (type == ObjectType::list && !list.empty()) {
    return list.begin()->second.oldest;
  }
  if (type == ObjectType::hyperloglog && registers) {
    return registers->oldest;
  }
  if (type == ObjectType::json) {
    return document.oldest_root();
  }
  if (type == ObjectType::stream) {
    return stream.cells.empty() ? stream.oldest : stream.cells.begin()->second;
  }
  if (type == ObjectType::mv_register) {
    Hlc oldest = UINT64_MAX;
    for (const auto& [bytes, hlc] : mv) {
      oldest = std::min(oldest, hlc);
    }
    return oldest;
  }
  return 0;
}

ObjectType Oracle::Object::visible() const {
  std::pair<Hlc, ObjectType> best{0, ObjectType::none};
  for (const ObjectType type : all_types) {
    if (!expired && has(type)) {
      best = std::max(best, std::pair(created(type), type));
    }
  }
  return best.second;
}

void Oracle::show(Object& object, const Atom& atom, const ExpiryTime& time) const {
  const OracleEntry& entry = entries_[atom.entry];
  const Hlc hlc = entry.hlc;
  const Rank rank(hlc, entry.origin, entry.first);
  const auto value = [&](Number& number) {
    number.oldest = number.winner ? std::min(number.oldest, hlc) : hlc;
    if (!number.winner || rank > number.rank) {
      number.winner = atom.bytes;
      number.rank = rank;
    }
  };
  const auto increment = [&](Number& number) {
    number.incremented = true;
    number.sum += atom.delta;
  };
  switch (atom.part) {
    case Part::string_value:
      return value(object.string);
    case Part::string_increment:
      return increment(object.string);
    case Part::element:
      object.elements[atom.sub] = true;
      return;
    case Part::field_value:
      return value(object.fields[atom.sub]);
    case Part::field_increment:
      return increment(object.fields[atom.sub]);
    case Part::flag:
      object.flag = true;
      return;
    case Part::add:
    case Part::remove:
      (atom.part == Part::add ? object.adds : object.removes).emplace(atom.type, atom.sub);
      return;
    case Part::mv_value: {
      const auto [it, fresh] = object.mv.try_emplace(atom.bytes, hlc);
      it->second = std::min(it->second, hlc);
      return;
    }
    case Part::score: {
      Member& member = object.members[atom.sub];
      member.oldest = member.bases.empty() ? hlc : std::min(member.oldest, hlc);
      member.bases.push_back({rank, atom.real, atom.rule});
      return;
    }
    case Part::score_increment:
      object.members[atom.sub].sum += atom.real;
      return;
    case Part::list_element: {
      const auto [element, fresh] = object.list.try_emplace(atom.sub, atom.bytes, rank, hlc);
      element->second.oldest = std::min(element->second.oldest, hlc);
      if (rank > element->second.rank) {
        element->second.value = atom.bytes;
        element->second.rank = rank;
      }
      return;
    }
    case Part::stream_entry: {
      const StreamId id = stream_id(atom.sub);
      auto& entries = object.stream.entries;
      const bool is_first = entries.empty() || id <= entries.begin()->first;
      if (is_first) {
        const bool same = !entries.empty() && id == entries.begin()->first;
        object.stream.oldest = same ? std::min(object.stream.oldest, hlc) : hlc;
      }
      entries[id][entry.origin] = {atom.bytes, static_cast<std::uint64_t>(atom.delta), atom.entry};
      return;
    }
    case Part::stream_state: {
      Stream& stream = object.stream;
      Hlc& oldest = stream.cells.try_emplace(atom.sub, hlc).first->second;
      oldest = std::min(oldest, hlc);
      if (atom.sub.starts_with(group_prefix)) {
        stream.groups[atom.sub.substr(1)].insert(atom.delivered.begin(), atom.delivered.end());
        return;
      }
      if (atom.sub.starts_with('p')) {
        auto& latest = stream.pending[atom.sub];
        latest = std::max(latest, std::pair(rank, atom.bytes));
        return;
      }
      const StreamState state = decode_stream_state(atom.bytes).value_or(StreamState{});
      const bool is_later =
          std::pair(state.last, state.added) > std::pair(stream.state.last, stream.state.added);
      stream.state.added = is_later ? state.added : stream.state.added;
      stream.state.last = std::max(stream.state.last, state.last);
      stream.state.deleted = std::max(stream.state.deleted, state.deleted);
      return;
    }
    case Part::registers: {
      if (!object.registers) {
        object.registers = Registers{};
      }
      Registers& registers = *object.registers;
      if (!atom.sub.empty()) {
        registers.chunks.join_chunk(static_cast<unsigned char>(atom.sub[0]), atom.bytes);
        return;
      }
      registers.root.join_root(atom.bytes);
      registers.spread = registers.spread || atom.bytes == HyperLogLog::spread;
      registers.oldest = registers.oldest == 0 ? hlc : std::min(registers.oldest, hlc);
      return;
    }
    case Part::bitmap_size:
    case Part::bit_flips:
      return object.bitmap.add(atom);
    case Part::json_value:
      return object.document.add({atom.value.container, atom.value.place, atom.value.text, rank});
    case Part::json_increment:
      return object.document.add_increment(atom.value.place.id, atom.delta);
    case Part::deadline: {
      const std::int64_t at = time.local(entry.origin, atom.delta);
      object.deadline = std::max(object.deadline.value_or(at), at);
      ++object.deadlines;
      object.deadline_nodes.insert(entry.origin.node);
      object.deadline_set = std::max(object.deadline_set, hlc);
      return;
    }
    case Part::field_deadline: {
      const std::int64_t at = time.local(entry.origin, atom.delta);
      std::int64_t& latest = object.field_deadlines.try_emplace(atom.sub, at).first->second;
      latest = std::max(latest, at);
      return;
    }
    case Part::header: {
      Hlc& created = object.headers[atom.type];
      created = std::max(created, hlc);
      object.creations[atom.type] = std::max(object.creations[atom.type], rank);
    }
  }
}

bool Oracle::Stream::is_new(const std::string& group, const StreamId& id) const {
  return std::ranges::any_of(entries.at(id), [&](const auto& entry) {
    return !groups.at(group).contains({entry.second.by, stream_subkey(id)});
  });
}

StreamState Oracle::Stream::now() const {
  StreamState now = state;
  if (!entries.empty() && entries.rbegin()->first > state.last) {
    now.last = entries.rbegin()->first;
    now.added = 0;
    for (const auto& [origin, entry] : entries.rbegin()->second) {
      now.added = std::max(now.added, entry.number);
    }
  }
  return now;
}

void Oracle::Bitmap::add(const Atom& atom) {
  size = std::max(size, static_cast<std::size_t>(atom.delta));
  for (const auto& [bit, count] : atom.flips) {
    flips[bit] = std::max(flips[bit], count);
  }
}

std::string Oracle::Bitmap::text() const {
  std::string text(size, '\0');
  for (const auto& [bit, count] : flips) {
    text.at(bit / 8) |= static_cast<char>(count % 2 << (7 - bit % 8));
  }
  return text;
}

HyperLogLog Oracle::Registers::all() const {
  HyperLogLog all = root;
  all.join(chunks);
  return all;
}

Oracle::Object Oracle::look(const Atoms& atoms, const View& view) const {
  Object object;
  for (const Atom& atom : atoms) {
    if (shows(view, atom)) {
      show(object, atom, view.time);
    }
  }
  for (const auto& [field, at] : object.field_deadlines) {
    if (at <= view.time.ms) {
      object.fields.erase(field);
    }
  }
  object.outlived = object.is_newer_than_deadline(view.time);
  if (object.outlived) {
    object.deadline = never;
  }
  object.expired = object.deadline && *object.deadline <= view.time.ms && object.has_any();
  return object;
}

// The latest base, or the greatest of several raises, or the smallest of several lowerings.
// Concurrent increments are added to it.
double Oracle::Member::score() const {
  if (bases.empty()) {
    return sum;
  }
  const Base& winner = *std::ranges::max_element(bases, {}, &Base::rank);
  double score = winner.score;
  for (const Base& base : bases) {
    if (winner.rule == Rule::greatest && base.rule == Rule::greatest) {
      score = std::max(score, base.score);
    } else if (winner.rule == Rule::smallest && base.rule == Rule::smallest) {
      score = std::min(score, base.score);
    }
  }
  return std::isfinite(score) ? score + sum : score;
}

void Oracle::leave(const ObjectKey& key, const View& view, Atom atom) {
  if (view.pending != no_entry) {
    atom.entry = view.pending;
    by_key_[key].push_back(std::move(atom));
    left_.push_back(key);
  }
}

void Oracle::undo() {
  for (auto it = taken_.rbegin(); it != taken_.rend(); ++it) {
    by_key_[it->key][it->atom].taken_by.pop_back();
  }
  for (const ObjectKey& key : left_) {
    by_key_[key].pop_back();
  }
  keep();
}

void Oracle::keep() {
  taken_.clear();
  left_.clear();
}

Oracle::Answer Oracle::execute(const std::vector<Command>& commands, const VersionVector& seen,
                               const ExpiryTime& time, EntryId as) {
  // Without an entry, use one that exists only while the commands run.
  const bool temporary = as == no_entry;
  if (temporary) {
    OracleEntry entry;
    entry.origin.epoch = UINT32_MAX;  // no node has seen it
    entry.last = UINT64_MAX;
    entry.hlc = UINT64_MAX;
    entry.is_temporary = true;
    as = add_entry(std::move(entry));
  }
  const View view{&seen, time, as};
  keep();
  Answer answer;
  for (const Command& command : commands) {
    Result result = act(*this, command, view, answer);
    // In a MULTI, a command that fails changes nothing and the others go on. A native request fails
    // as a whole.
    if (std::holds_alternative<wire::Error>(result) && !is_redis(command)) {
      answer.results = {std::move(result)};
      answer.wrote = false;
      undo();
      break;
    }
    answer.results.push_back(std::move(result));
  }
  if (temporary) {
    if (answer.wrote && commands.size() == 1) {
      const ObjectKey key{commands.front().db, commands.front().key};
      answer.leaves = shown(key, {&seen, {}, as});
    }
    undo();
    entries_.pop_back();
  }
  return answer;
}

void Oracle::expire(const std::vector<ObjectKey>& keys, const std::vector<ObjectKey>& left_over,
                    const VersionVector& seen, EntryId as) {
  const View view{&seen, {}, as};
  for (const ObjectKey& key : keys) {
    take(key, view, [](const Atom&) { return true; });
  }
  for (const ObjectKey& key : left_over) {
    take(key, view, [](const Atom& atom) { return atom.part == Part::deadline; });
  }
  keep();
}

bool same(const Result& got, const Result& wanted) {
  const auto* error = std::get_if<wire::Error>(&wanted);
  if (error == nullptr) {
    return got == wanted;
  }
  const auto* other = std::get_if<wire::Error>(&got);
  return other != nullptr && other->code == error->code;
}

bool same(const std::vector<Result>& got, const std::vector<Result>& wanted) {
  return std::ranges::equal(got, wanted,
                            [](const Result& a, const Result& b) { return same(a, b); });
}

bool Oracle::Member::disputed() const {
  if (bases.empty()) {
    return false;
  }
  const Rule rule = std::ranges::max_element(bases, {}, &Base::rank)->rule;
  return rule != Rule::plain && std::ranges::count(bases, rule, &Base::rule) > 1;
}

std::vector<std::string> Oracle::keys(std::uint8_t db, const VersionVector& seen) const {
  std::vector<std::string> keys;
  for (const auto& [key, atoms] : by_key_) {
    if (key.db == db && look(atoms, {&seen}).has_any()) {
      keys.emplace_back(key.key);
    }
  }
  return keys;
}

std::optional<Oracle::Deadline> Oracle::deadline(const ObjectKey& key, const VersionVector& seen,
                                                 const ExpiryTime& time) const {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) {
    return std::nullopt;
  }
  const Object object = look(found->second, {&seen, time});
  return object.deadline && *object.deadline != never
             ? std::optional(Deadline{*object.deadline, object.has_any()})
             : std::nullopt;
}

std::map<ObjectKey, Oracle::Deadline> Oracle::deadlines(const VersionVector& seen,
                                                        const ExpiryTime& time) const {
  std::map<ObjectKey, Deadline> all;
  for (const auto& [key, atoms] : by_key_) {
    if (const auto found = deadline(key, seen, time)) {
      all.emplace(key, *found);
    }
  }
  return all;
}

bool Oracle::outlived(const ObjectKey& key, const VersionVector& seen,
                      const ExpiryTime& time) const {
  const auto found = by_key_.find(key);
  return found != by_key_.end() && look(found->second, {&seen, time}).outlived;
}

std::vector<EntryId> Oracle::deadline_entries(const ObjectKey& key,
                                              const VersionVector& seen) const {
  std::vector<EntryId> entries;
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    for (const Atom& atom : found->second) {
      if (atom.part == Part::deadline && shows({&seen}, atom)) {
        entries.push_back(atom.entry);
      }
    }
  }
  return entries;
}

bool Oracle::risen(const ObjectKey& key, const std::string& bytes,
                   const VersionVector& seen) const {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) {
    return false;
  }
  const View view{&seen};
  bool removed = false;
  for (const Atom& atom : found->second) {
    if ((atom.bytes == bytes || atom.sub == bytes) && sees(view, atom.entry)) {
      if (shows(view, atom)) {
        return false;
      }
      removed = true;
    }
  }
  return removed;
}

}  // namespace starling::sim
