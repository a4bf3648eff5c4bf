#include "server/replica/objects/transaction.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "crdt/types/sorted_set.h"

namespace starling::replica {
namespace {

// The most bytes that an op takes in its entry. Origins do not count, because a stream names each
// of them once, and `max_entry_payload` leaves room for that.
std::size_t weight(const CellKey& key, const Change& change) {
  constexpr std::size_t varint = 10;
  const auto weight_of = [](const Total& total) -> std::size_t {
    return total.has_real() ? 36 : 20;  // a varint of 128 bits, and two doubles
  };
  std::size_t bytes = key.object.key.size() + key.cell.subkey().size() + 16;
  if (const auto* assign = std::get_if<Assign>(&change)) {
    bytes += assign->bytes.size();
  } else if (const auto* remove = std::get_if<Remove>(&change); remove && remove->context) {
    bytes += 2 * varint * remove->context->components().size() +
             2 * varint * remove->context->seals().size();
  } else if (const auto* increment = std::get_if<Increment>(&change)) {
    bytes += varint + weight_of(increment->total) + weight_of(increment->delta);
  } else if (const auto* reset = std::get_if<Reset>(&change)) {
    for (const ObservedTotal& seen : reset->observed) {
      bytes += 3 * varint + weight_of(seen.total);
    }
  }
  return bytes;
}

}  // namespace

MemTable::Visit collect_counters(std::vector<CellName>& names) {
  return [&names](const CellName& name, const CellValue& value) {
    if (!is_totals(name.kind())) {
      return MemTable::Walk::next_kind;
    }
    if (is_present(value)) {
      names.push_back(name);
    }
    return MemTable::Walk::on;
  };
}

// The cell if this entry has changed it, or has failed. Otherwise null.
const CellValue* Transaction::changed_cell(const ObjectKey& object, const CellName& name) {
  if (pending_.have(ops_, object, name)) {
    settle();
  }
  if (const Overlay::Object* const changed = overlay_.find(object)) {
    if (const auto cell = changed->cells.find(name); cell != changed->cells.end()) {
      return &cell->second;
    }
  }
  return error_ || (!is_totals(name.kind()) && killed(object)) ? &empty_cell(name.kind()) : nullptr;
}

const CellValue& Transaction::read(const ObjectKey& object, const CellName& name) {
  if (const CellValue* const changed = changed_cell(object, name)) {
    return *changed;
  }
  prepare_read(object);
  const auto value = memtable_.read(object, name);
  if (!value) {
    error_ = value.error();
    return empty_cell(name.kind());
  }
  return **value;
}

std::optional<std::string_view> Transaction::stored(const ObjectKey& object, const CellName& name) {
  if (changed_cell(object, name) != nullptr) {
    return std::nullopt;
  }
  prepare_read(object);
  const auto cell = memtable_.cell(object, name);
  if (!cell) {
    error_ = cell.error();
    return std::nullopt;
  }
  return cell->bytes;
}

bool Transaction::has(const ObjectKey& object, const CellName& name) {
  const auto bytes = stored(object, name);
  return bytes ? !bytes->empty() : !dotted(object, name).empty();
}

std::optional<std::string_view> Transaction::payload(const ObjectKey& object,
                                                     const CellName& name) {
  if (const auto bytes = stored(object, name)) {
    if (const auto only = only_payload(*bytes); only || bytes->empty()) {
      return only;
    }
  }
  const Sibling* const winner = dotted(object, name).winner();
  return winner == nullptr ? std::nullopt : std::optional(winner->bytes.view());
}

// Usually this entry has not changed the object, and the memtable has the answer.
MemTable::Look Transaction::look(const ObjectKey& object) {
  if (error_) {
    return {};
  }
  if (has_changed(object)) {
    return look_at_changed(object);
  }
  prepare_read(object);
  const auto seen = memtable_.look(object);
  if (!seen) {
    error_ = seen.error();
    return {};
  }
  return *seen;
}

MemTable::Look Transaction::look_at_changed(const ObjectKey& object) {
  MemTable::Look look;
  for (const CellKind kind :
       {CellKind::string_register, CellKind::string_totals, CellKind::hyperloglog_root,
        CellKind::bitmap_root, CellKind::json_root, CellKind::mv_register, CellKind::flag,
        CellKind::dw_flag}) {
    if (is_present(read({object, {kind, {}}}))) {
      look.types |= MemTable::bit_of(object_type(kind));
    }
  }
  look.has_increments = !is_empty(read({object, {CellKind::string_totals, {}}}));
  const Counts counted = counts(object);
  look.types |= MemTable::types_with_items(counted);
  look.list_elements = counted.list_elements;
  const DottedCell& deadline = dotted({object, {CellKind::deadline, {}}});
  look.has_deadline_cell = !deadline.empty();
  look.deadline = deadline_of(deadline, memtable_.offsets());
  if (look.types == 0 || counted.fields > 0) {
    for_each(object, CellName::first_at(CellKind::field_deadline), CellKind::field_deadline,
             [&](const CellName&, const CellValue&) {
               look.first_field_ends = never_expires;
               return MemTable::Walk::stop;
             });
    if (const auto first = look.first_field_ends
                               ? memtable_.indexes().field_deadlines.first_end(object)
                               : StoreResult<std::optional<std::int64_t>>();
        !first) {
      fail(first.error());
    } else if (*first) {
      look.first_field_ends = *first;
    }
  }
  return look;
}

std::optional<std::int64_t> Transaction::next_deadline(const ObjectKey& object) {
  const MemTable::Look seen = look(object);
  std::int64_t next = seen.deadline > now_ms_ ? *seen.deadline : never_expires;
  if (seen.first_field_ends) {
    const auto field = memtable_.indexes().field_deadlines.first_end(object, now_ms_ + 1);
    if (!field) {
      fail(field.error());
    } else if (*field > now_ms_) {
      next = std::min(next, **field);
    }
  }
  return next == never_expires ? std::nullopt : std::optional(next);
}

const DottedCell& Transaction::dotted(const ObjectKey& object, const CellName& name) {
  return std::get<DottedCell>(read(object, name));
}

const OriginTotals& Transaction::totals(const ObjectKey& object, const CellName& name) {
  return std::get<OriginTotals>(read(object, name));
}

VersionVector Transaction::causal_context() const {
  VersionVector context = context_.applied == nullptr ? VersionVector() : *context_.applied;
  if (const std::uint64_t last = first_ + ops_.size() - 1; last > 0) {
    context.advance({origin_, last});
  }
  return context;
}

const FeatureRules TransactionContext::no_feature_rules{};

bool Transaction::may_write_format_2() {
  if (!context_.feature_rules->problem.empty()) {
    fail({StoreError::Code::refused, context_.feature_rules->problem});
  }
  return context_.feature_rules->problem.empty();
}

bool Transaction::may_write_level_6() {
  if (!context_.feature_rules->level_6_problem.empty()) {
    fail({StoreError::Code::refused, context_.feature_rules->level_6_problem});
  }
  return context_.feature_rules->level_6_problem.empty();
}

// ---------------------------------------------------------------- long commands

bool Transaction::spend(std::size_t steps) {
  if (!request_.steps_left) {
    return true;
  }
  if (*request_.steps_left < steps) {
    request_.too_long = true;
    error_ = stopped();
    return false;
  }
  *request_.steps_left -= steps;
  return true;
}

void Transaction::stop_too_large() {
  if (!error_ && spend(SIZE_MAX)) {
    fail(too_large());
  }
}

bool Transaction::step(std::size_t steps) {
  if (error_ || !spend(steps)) {
    return false;
  }
  if (Yielder* turns = this->turns();
      turns != nullptr && turns->should_yield() && !turns->yield()) {
    error_ = stopped();
  }
  return !error_;
}

bool Transaction::end_part() {
  if (writes_parts() && walks_ == 0 && !ops_.empty()) {
    write_part();
  }
  return step();
}

void Transaction::run_off_thread(const std::function<void()>& work) {
  if (error_) {
    return;
  }
  if (Yielder* turns = this->turns(); turns == nullptr) {
    work();
  } else if (!turns->run_off_thread(work)) {
    error_ = stopped();
  }
}

bool Transaction::await_checkpoint() {
  return !error_ && spend(SIZE_MAX) && turns() != nullptr && request_.long_run->await_checkpoint();
}

void Transaction::together(const std::function<void()>& write) {
  part();
  ++walks_;  // the command may not pause within `write`
  write();
  --walks_;
}

void Transaction::keep_in_one_entry(const std::function<void()>& write) {
  const bool had_parts = std::exchange(request_.has_parts, false);
  write();
  if (!fits_entry()) {
    stop_too_large();
  }
  request_.has_parts = had_parts;
}

void Transaction::part(const CellKey* next) {
  constexpr std::size_t max_bytes = 256u << 10;
  const auto continues_item = [&] {
    return next != nullptr && !ops_.empty() && ops_.back().key.object == next->object &&
           ops_.back().key.cell.subkey() == next->cell.subkey() &&
           ops_.back().key.cell.kind() != next->cell.kind();
  };
  if (spend(1) && writes_parts() && walks_ == 0 &&
      (ops_.size() >= request_.long_run->ops_per_part() || bytes_ >= max_bytes) &&
      !continues_item()) {
    if (mutant("part_drops_op")) {
      ops_.pop_back();
    }
    write_part();
  }
}

// The overlay ends with its part, and the command must not see the hidden fields again.
void Transaction::write_part() {
  write_all_hidden(std::nullopt, false);
  request_.long_run->write_part(*this);
}

void Transaction::note_written() {
  for (const Op& op : ops_) {
    if (request_.long_run->written.empty() || request_.long_run->written.back() != op.key.object) {
      request_.long_run->written.push_back(op.key.object);
    }
  }
}

void Transaction::start_anew(std::uint64_t first, Hlc hlc, std::int64_t now_ms) {
  first_ = first;
  hlc_ = hlc;
  now_ms_ = now_ms;
  bytes_ = 0;
  pending_.clear();
  overlay_.clear();
}

// ---------------------------------------------------------------- writing

// The change is not a `Change` yet, because each move of a variant costs a dispatch.
template <typename What>
void Transaction::emit(CellKey&& key, What&& change) {
  const Op& op = ops_.emplace_back(std::move(key), std::forward<What>(change));
  bytes_ += weight(op.key, op.change);
}

template <typename What>
void Transaction::emit_later_put(CellKey&& key, What&& change, Seen seen) {
  constexpr std::size_t max_pending = 1024;
  if (error_ || !fits_entry()) [[unlikely]] {  // further ops would only take memory
    stop_too_large();
    return;
  }
  if (pending_.size() == max_pending) {
    settle();
  }
  emit(std::move(key), std::forward<What>(change));
  pending_.add_last(ops_, seen);
}

void Transaction::emit_change(CellKey&& key, Change&& change) {
  emit(std::move(key), std::move(change));
}

void Transaction::settle() {
  const auto pending = std::exchange(pending_, {});
  for (const auto& [i, seen] : pending) {
    put_change(ops_[i].key, ops_[i].change, {origin_, first_ + i}, seen);
  }
}

void Transaction::put_change(const CellKey& key, const Change& change, const Dot& dot, Seen seen) {
  if (const auto* assign = std::get_if<Assign>(&change)) {
    DottedCell value;
    value.assign({dot, has_payload(key.cell.kind()) ? hlc_ : 0, assign->bytes});
    put(key, std::move(value), seen);
  } else if (std::holds_alternative<Remove>(change)) {
    put(key, empty_cell(key.cell.kind()), seen);
  } else if (const auto* increment = std::get_if<Increment>(&change)) {
    OriginTotals sum = totals(key);
    sum.join(part_of(*increment, dot));
    put(key, std::move(sum), seen);
  } else if (const auto* reset = std::get_if<Reset>(&change)) {
    OriginTotals left = totals(key);
    for (const ObservedTotal& total : reset->observed) {
      left.reset(total, dot);
    }
    put(key, std::move(left), seen);
  }
}

std::vector<ObjectKey> Transaction::touched(std::uint8_t db) {
  settle();
  return overlay_.keys(db);
}

bool Transaction::count(const PendingOps::Pending& pending, Counts& sum) const {
  const auto& [key, change] = ops_[pending.op];
  const CellKind kind = key.cell.kind();
  const Presence twin = has_twin(kind) ? pending.seen.totals : Presence::absent;
  sum.add(kind, change_of(pending.seen.base, presence(std::holds_alternative<Assign>(change))),
          twin == Presence::present);
  return !is_element(kind) ||
         (!is_totals(kind) && pending.seen.base != Presence::unknown && twin != Presence::unknown);
}

// The change of the counts by the pending ops. The overlay takes them over if they are many, or do
// not tell enough.
Counts Transaction::count_pending(const ObjectKey& object) {
  constexpr std::size_t max_counted = 32;
  Counts sum;
  const auto around = pending_.around(ops_, object);
  bool known = around.size() <= max_counted;
  for (auto one = around.begin(); known && one != around.end(); ++one) {
    known = ops_[one->op].key.object != object || count(*one, sum);
  }
  if (known) {
    return sum;
  }
  settle();
  return {};
}

Counts Transaction::counts(const ObjectKey& object) {
  Counts counts = pending_.have(ops_, object) ? count_pending(object) : Counts{};
  if (!error_ && !killed(object)) {
    prepare_read(object);
    if (const auto known = memtable_.counts(object)) {
      counts += *known;
    } else {
      error_ = known.error();
    }
  }
  if (Overlay::Object* const overlay = overlay_.find(object); overlay != nullptr) {
    counts += overlay->change;
  }
  return counts;
}

// Only an increment adds totals. So HSET need not count its earlier fields for each new one.
bool Transaction::has_totals_beside(const ObjectKey& object, CellKind kind) {
  if (!has_increments_ && !error_ && !killed(object)) {
    if (const Cells cells = memtable_.in_memory(object);
        cells.page_count() == 1 && cells.is_complete() && cells.last_kind() <= kind) {
      return false;
    }
    if (const auto below = memtable_.counts(object); below && below->totals_beside(kind) == 0) {
      return false;
    }
  }
  return counts(object).totals_beside(kind) > 0;
}

void Transaction::put(const CellKey& key, CellValue value, Seen seen) {
  Counts change;
  if (is_element(key.cell.kind())) {
    const auto look = [&](Presence& half, CellKind kind) {
      if (half == Presence::unknown) {
        half = presence_of(read({key.object, {kind, key.cell.subkey()}}));
      }
    };
    const CellKind kind = key.cell.kind();
    look(seen.base, item_kind(kind));
    if (has_twin(kind)) {
      look(seen.totals, twin_of(item_kind(kind)));
    }
    change.add(kind, change_of(is_totals(kind) ? seen.totals : seen.base, presence_of(value)),
               (is_totals(kind) ? seen.base : seen.totals) == Presence::present);
  }
  Overlay::Object& object = overlay_[key.object];
  object.change += change;
  if (key.cell.kind() == CellKind::list_element) {
    if (!object.list) {
      object.list = std::make_unique<ListChanges>();
    }
    object.list->note(key.cell.subkey(), seen.base == Presence::present, is_present(value));
  } else if (object.scores && object_type(key.cell.kind()) == ObjectType::sorted_set) {
    object.scores->note(key.cell.subkey());
  }
  if (!is_empty(value)) {
    object.empty_ranges.fill(key.cell);
  }
  object.cells.insert_or_assign(key.cell, std::move(value));
}

void Transaction::assign(CellKey key, Payload bytes, Seen seen) {
  prepare_write(key);
  if (!overlay_.empty()) {
    drop_overwritten_value(key);
  }
  emit_later_put(std::move(key), Assign{std::move(bytes)}, seen);
}

void Transaction::remove(CellKey key, Seen seen) {
  prepare_write(key);
  if (is_hiding_) {
    put_hidden(key, Remove{}, seen);
  } else {
    emit_later_put(std::move(key), Remove{}, seen);
  }
}

void Transaction::increment(CellKey key, const Total& delta) {
  prepare_write(key);
  const TotalPart* const own = totals(key).find(origin_);
  emit_increment(std::move(key), delta, own);
}

void Transaction::increment(CellKey key, const Total& delta, const TotalPart* own) {
  prepare_write(key);
  emit_increment(std::move(key), delta, own);
}

void Transaction::emit_increment(CellKey&& key, const Total& delta, const TotalPart* own) {
  has_increments_ = true;
  const TotalPart part = next_part(own, next_dot(), delta);
  emit_later_put(std::move(key), Increment{part.life, part.total, delta}, {});
}

void Transaction::reset(CellKey key) {
  prepare_write(key);
  Reset seen{totals(key).observed()};
  if (seen.observed.empty()) {
    return;
  }
  if (is_hiding_) {
    put_hidden(key, std::move(seen), {});
  } else {
    emit_later_put(std::move(key), std::move(seen), {});
  }
}

// Removes each field or member in one part with its increments, and takes it out of `totals`.
void Transaction::remove_counted_items(const ObjectKey& object, std::vector<CellName>& totals) {
  std::erase_if(totals, [&](const CellName& name) {
    if (!has_twin(name.kind())) {
      return false;
    }
    together([&] {
      if (CellKey base{object, twin_of(name)}; !dotted(base).empty()) {
        remove(std::move(base), {.base = Presence::present});
      }
      reset({object, name});
    });
    return true;
  });
  settle();
}

void Transaction::kill(const ObjectKey& object, bool expired, const CellName& from) {
  part();
  settle(object);
  // A kill does not remove counters, so each one is reset by name (R3.6).
  std::vector<CellName> totals;
  const MemTable::Visit collect = collect_counters(totals);
  std::optional<CellName> next = std::max(from, CellName::first_at(CellKind::string_totals));
  const auto collect_batch = [&](const CellName& name, const CellValue& value) {
    constexpr std::size_t max_batch = 4096;
    if (writes_parts() && totals.size() > std::max(max_batch, request_.long_run->ops_per_part())) {
      next = name;
      return MemTable::Walk::stop;
    }
    const bool stays_in_memory = !writes_parts() && is_totals(name.kind()) && is_present(value);
    return stays_in_memory && !charge(name.subkey().size()) ? MemTable::Walk::stop
                                                            : collect(name, value);
  };
  do {
    for_each(object, *std::exchange(next, std::nullopt), CellKind{0xFF}, std::cref(collect_batch));
    if (writes_parts() && totals.size() > request_.long_run->ops_per_part()) {
      remove_counted_items(object, totals);
    }
  } while (next && end_part());
  ++walks_;  // no part may end here: a counter would show its increments without its base
  write_hidden(object, true);
  emit({object, {}}, Kill{ScopeLevel::key, expired});
  overlay_.kill(object);
  for (const CellName& name : totals) {
    reset({object, name});
  }
  --walks_;
  settle(object);
  overlay_[object].change = {};  // the object has no items any more
}

// The deadline has also passed on the clocks that count as equal to this one.
void Transaction::expire_now(const ObjectKey& object) {
  assign({object, {CellKind::deadline, {}}},
         encode_deadline(stored_deadline(now_ms_ - DeadlineClocks::agree_ms)));
}

void Transaction::kill_all(ScopeLevel level, std::uint8_t db) {
  settle();
  write_all_hidden(level == ScopeLevel::group ? std::nullopt : std::optional(db), true);
  emit({{db, {}}, {}}, Kill{level});
  overlay_.kill_all(level, db);
}

}  // namespace starling::replica
