#include "server/replica/checkpoint/transfer/state_comparison.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/error.h"
#include "common/try.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "crdt/state_join.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/transfer/peer_rows.h"
#include "server/replica/checkpoint/transfer/transfer_indexer.h"
#include "server/replica/conflicts/conflict_finder.h"

namespace starling::replica {
namespace {

std::optional<CellKind> kind_of(std::string_view key) {
  const bool ours = ByteReader(key).be<std::uint16_t>() == only_group;
  const auto decoded = ours ? decode_cell_key(key) : std::nullopt;
  return decoded ? std::optional(decoded->cell.kind()) : std::nullopt;
}

Expected<CellValue> cell_of(CellKind kind, std::string_view stored, const OriginTable& origins) {
  return stored.empty() ? Expected<CellValue>(empty_cell(kind))
                        : decode_stored(kind, stored, origins);
}

// The hash that stands for a row. It covers the names of dots and resets, and no values: a dot
// always has the same payload, and a reset always takes away the same sums.
std::uint64_t number_of(std::uint64_t salt, std::string_view key, std::string_view stored,
                        const OriginTable& origins, std::string& scratch) {
  scratch = key;
  const auto kind = key < meta_prefix ? kind_of(key) : std::nullopt;
  if (const auto value =
          kind ? cell_of(*kind, stored, origins) : Expected<CellValue>(errors::invalid(""))) {
    if (const auto* totals = std::get_if<OriginTotals>(&*value)) {
      for (const TotalPart& part : totals->parts()) {
        put_origin(scratch, part.origin);
        for (const std::uint64_t n : {part.life, part.n, part.base_n, part.reset_by.n}) {
          put_be(scratch, n);
        }
        put_origin(scratch, part.reset_by.origin);
      }
    } else {
      for (const Sibling& sibling : std::get<DottedCell>(*value).siblings()) {
        put_origin(scratch, sibling.dot.origin);
        put_be(scratch, sibling.dot.n);
      }
    }
  }
  return roll_hash(salt, scratch);
}

// Visits the rows behind the key `after` that a state transfer sends: first the cells, then the
// answers for retries. Ends when `visit` returns false.
template <typename Visit>
StoreResult<void> for_each_row(const Snapshot& snapshot, const std::string& after,
                               const Visit& visit) {
  const std::string from = after.empty() ? after : after + '\0';
  const std::pair<std::string, std::string> ranges[] = {{"", std::string(meta_prefix)},
                                                        {outcomes_begin(), outcomes_end()}};
  for (const auto& [begin, end] : ranges) {
    if (from >= end) {
      continue;
    }
    const auto found = snapshot.scan(std::max(from, begin), end);
    for (; found->valid(); found->next()) {
      if (!visit(found->key(), found->value())) {
        return {};
      }
    }
    TRY(found->status());
  }
  return {};
}

// True if the cell has a dot that `seen` lacks, and that is not of a batch.
bool has_new_ordinary_dot(const CellValue& cell, const VersionVector& seen) {
  const auto is_new = [&](const Dot& dot) {
    return dot.n > 0 && !is_strong(dot.origin) && !seen.covers(dot);
  };
  if (const auto* totals = std::get_if<OriginTotals>(&cell)) {
    return std::ranges::any_of(totals->parts(), [&](const TotalPart& part) {
      return is_new({part.origin, part.n}) || is_new(part.reset_by);
    });
  }
  return std::ranges::any_of(std::get<DottedCell>(cell).siblings(), is_new, &Sibling::dot);
}

bool has_all_batches(const VersionVector& ours, const VersionVector& theirs) {
  return ours.sealed_epoch(strong_node) >= theirs.sealed_epoch(strong_node) &&
         std::ranges::all_of(theirs.components(), [&](const auto& one) {
           return !is_strong(one.origin) || ours.covers({one.origin, one.n});
         });
}

// The checkpoint row of the joined state. `ours` has numbers for the origins of both states.
CheckpointRow join_rows(const StateMeaning& ours, const StateMeaning& theirs) {
  CheckpointRow joined = ours.row;
  for (const auto& [origin, stream] : theirs.row.streams) {
    OriginStream& own = joined.streams[origin];
    if (stream.n > own.n) {
      own = stream;
    }
  }
  std::ranges::copy(theirs.row.orphans, std::back_inserter(joined.orphans));
  VersionVector seen = ours.seen;
  seen.join(theirs.seen);
  joined.seals.assign(seen.seals().begin(), seen.seals().end());
  std::erase_if(joined.streams, [&](const auto& of) { return seen.sealed(of.first); });
  joined.origins = ours.origins.origins();
  joined.stable.join(theirs.row.stable);
  return joined;
}

}  // namespace

std::optional<StateMeaning> StateMeaning::decode(std::string_view bytes) {
  auto row = CheckpointRow::decode(bytes);
  if (!row) {
    return std::nullopt;
  }
  StateMeaning meaning;
  for (const Origin& origin : row->origins) {
    meaning.origins.intern(origin);
  }
  meaning.seen = row->applied();
  meaning.row = std::move(*row);
  return meaning;
}

StateComparison::StateComparison(std::unique_ptr<Snapshot> own, std::unique_ptr<SideFile> kept,
                                 StateMeaning ours, StateMeaning theirs)
    : own_(std::move(own)),
      own_rows_(own_->scan({}, meta_prefix)),
      kept_(std::move(kept)),
      ours_(std::move(ours)),
      theirs_(std::move(theirs)) {}

StoreResult<std::unique_ptr<StateComparison>> StateComparison::begin(Store& store,
                                                                     std::string_view about) {
  auto theirs = StateMeaning::decode(about);
  if (!theirs) {
    return undecodable_peer_row();
  }
  auto own = store.snapshot();
  const auto row = TRY(own->get(checkpoint_key()));
  auto ours = row ? StateMeaning::decode(*row) : std::optional(StateMeaning{});
  if (!ours) {
    return std::unexpected(undecodable_row("this node"));
  }
  auto kept = TRY(store.begin_side_file());
  return std::unique_ptr<StateComparison>(
      new StateComparison(std::move(own), std::move(kept), std::move(*ours), std::move(*theirs)));
}

// ---------------------------------------------------------------- comparing

StoreResult<std::optional<std::vector<std::uint64_t>>> StateComparison::reconcile(
    std::uint64_t salt, const CodedSymbols& theirs) {
  const auto own = TRY(code_rows(*own_, ours_.origins, salt, theirs.size()));
  auto difference = own.against(theirs);
  if (!difference) {
    estimate_ = own.estimate_difference(theirs);
    return std::nullopt;
  }
  different_own_ = RowNumbers{salt, {difference->here.begin(), difference->here.end()}};
  return std::move(difference->there);
}

// Both nodes read their whole states for each request, so the second one should be the last.
std::uint32_t more_symbols(std::size_t asked, double differences, std::uint64_t rows) {
  constexpr double for_each_difference = 1.7;  // 1.4, and a margin for the error of the estimate
  constexpr std::uint64_t max_symbols = 1u << 21;  // they travel in one frame
  const double symbols = for_each_difference * std::max(differences, static_cast<double>(asked));
  return symbols < static_cast<double>(std::min(rows / 2, max_symbols))
             ? static_cast<std::uint32_t>(symbols) + 1
             : 0;
}

StoreResult<void> StateComparison::take(std::string_view rows, bool last) {
  const auto take_one = std::bind_front(&StateComparison::take_row, this);
  if (auto taken = take_peer_rows(rows, last_key_, take_one); !taken || !last) {
    return taken;
  }
  TRY(pass_own(meta_prefix));
  own_rows_.reset();
  return kept_->finish();
}

StoreResult<void> StateComparison::take_row(std::string_view key, std::string_view value) {
  TRY(pass_own(key));
  if (key >= meta_prefix) {
    if (key < outcomes_begin() || key >= outcomes_end()) {
      return undecodable_peer_row();
    }
    const auto own = TRY(own_->get(key));
    return own ? StoreResult<void>() : keep(key, value);  // the answer that is already here stays
  }
  if (!own_rows_->valid() || own_rows_->key() != key) {
    return compare(key, {}, value);
  }
  auto compared = compare(key, own_rows_->value(), value);
  own_rows_->next();
  return compared;
}

StoreResult<void> StateComparison::pass_own(std::string_view key) {
  std::string scratch;
  for (; own_rows_->valid() && own_rows_->key() < key; own_rows_->next()) {
    if (different_own_ &&
        !different_own_->numbers.contains(number_of(different_own_->salt, own_rows_->key(),
                                                    own_rows_->value(), ours_.origins, scratch))) {
      continue;  // the peer has the same row
    }
    TRY(compare(own_rows_->key(), own_rows_->value(), {}));
  }
  return own_rows_->status();
}

StoreResult<void> StateComparison::compare(std::string_view key, std::string_view own,
                                           std::string_view other) {
  const auto kind = kind_of(key);
  const auto theirs =
      kind ? cell_of(*kind, other, theirs_.origins) : Expected<CellValue>(errors::invalid("key"));
  if (!theirs && !other.empty()) {
    return undecodable_peer_row();
  }
  const auto ours = kind ? cell_of(*kind, own, ours_.origins) : theirs;
  if (!ours || !theirs) {
    return {};  // our row is corrupt: it stays, and reads report it (R3.8)
  }
  if (mutant("sync_live_only") && !is_present(*ours) && !is_present(*theirs)) {
    return {};
  }
  const bool news = join_states({*ours, ours_.seen}, {*theirs, theirs_.seen}) != *ours;
  return news ? keep(key, other) : StoreResult<void>();
}

StoreResult<void> StateComparison::keep(std::string_view key, std::string_view other) {
  ++different_;
  return kept_->put(key, other);
}

// ---------------------------------------------------------------- the file

StoreResult<std::unique_ptr<CheckpointWriter>> StateComparison::resolve(Store& store,
                                                                        std::size_t sort_bytes) {
  const auto snapshot = store.snapshot();
  const auto row = snapshot->get(checkpoint_key());
  if (!row) {
    return std::unexpected(row.error());
  }
  auto now = *row ? StateMeaning::decode(**row) : std::optional(StateMeaning{});
  if (!now) {
    return std::unexpected(undecodable_row("this node"));
  }
  for (const Origin& origin : theirs_.row.origins) {
    now->origins.intern(origin);
  }
  auto writer = store.begin_checkpoint(snapshot->position());
  if (!writer) {
    return writer;
  }
  TransferIndexer indexer(store, **writer, sort_bytes, snapshot.get(), now->origins);
  auto written = write_joins(indexer, *now);
  if (written) {
    CheckpointRow row = join_rows(*now, theirs_);
    std::ranges::copy_if(met_, std::back_inserter(row.orphans),
                         [](const CellKey& key) { return is_json(key.cell.kind()); });
    indexer.rows().put(checkpoint_key(), row.encode());
    written = indexer.finish();
  }
  if (!written) {
    return std::unexpected(written.error());
  }
  return writer;
}

StoreResult<void> StateComparison::write_joins(TransferIndexer& indexer, const StateMeaning& now) {
  constexpr std::size_t max_conflict_cells = 1000;
  met_.clear();
  std::size_t registers = 0;
  // A new orphan takes a write of each side. Our write is not among the kept rows, but theirs is.
  const bool both_wrote = !now.seen.leq(theirs_.seen);
  // A delete leaves no dot. It was an ordinary one if the peer has no batch that we lack.
  const bool deletes_are_ordinary = has_all_batches(now.seen, theirs_.seen);
  bool has_later_rules = false;
  std::optional<ObjectKey> broken;
  const auto kept = kept_->rows();
  for (std::uint64_t i = 0; kept->valid() && kept->key() < meta_prefix; kept->next(), ++i) {
    if (mutant("partial_install") && i % 3 == 2) {
      continue;
    }
    const std::string_view row = kept->key();
    const CellKey key = *decode_cell_key(row);  // `compare` has checked it
    const CellKind kind = key.cell.kind();
    const auto ours = cell_of(kind, indexer.read(row, key), now.origins);
    const auto theirs = cell_of(kind, kept->value(), theirs_.origins);
    if (!ours || !theirs) {
      return std::unexpected(undecodable_row("this node"));
    }
    const CellValue joined = join_states({*ours, now.seen}, {*theirs, theirs_.seen});
    has_later_rules = has_later_rules || key.object == ObjectKey{internal_db, strong_settings_key};
    if (!broken && is_strong_ && is_strong_(key.object) &&
        (has_new_ordinary_dot(*theirs, now.seen) ||
         (deletes_are_ordinary && is_present(*ours) && !is_present(joined)))) {
      broken = key.object;
    }
    if (registers < max_conflict_cells && joined != *ours && joined != *theirs &&
        register_of(key.cell)) {
      met_.push_back(key);
      ++registers;
    }
    if (is_json(kind) && both_wrote &&
        (met_.empty() || met_.back().object != key.object || !is_json(met_.back().cell.kind()))) {
      met_.push_back({key.object, {CellKind::json_node, {}}});
    }
    const std::string stored = is_empty(joined) ? "" : encode_stored(kind, joined, now.origins);
    TRY(indexer.write(row, key, *ours, joined, stored));
  }
  if (broken && !has_later_rules) {  // these may have made the key an ordinary one
    broken_key_ = std::move(broken);
    return std::unexpected(
        StoreError{StoreError::Code::refused, "it has an ordinary write of a strong key"});
  }
  for (; kept->valid(); kept->next()) {
    indexer.rows().put(kept->key(), kept->value());  // answers for retries
  }
  return kept->status();
}

// ---------------------------------------------------------------- rows for a peer

StoreResult<bool> read_state_rows(const Snapshot& snapshot, const OriginTable& origins,
                                  const std::string& after, const RowNumbers* only,
                                  std::size_t bytes, std::string& rows) {
  const bool choose = only != nullptr && !only->numbers.empty();
  bool all = true;
  std::string scratch;
  TRY(for_each_row(snapshot, after, [&](std::string_view key, std::string_view value) {
    if (choose && !only->numbers.contains(number_of(only->salt, key, value, origins, scratch))) {
      return true;
    }
    all = rows.size() < bytes;
    if (all) {
      put_bytes(rows, key);
      put_bytes(rows, value);
    }
    return all;
  }));
  return StoreResult<bool>(all);
}

std::string_view last_key_of(std::string_view rows) {
  std::string_view key;
  for (ByteReader in(rows); in.ok() && !in.at_end(); (void)in.bytes()) {
    key = in.bytes();
  }
  return key;
}

StoreResult<CodedSymbols> code_rows(const Snapshot& snapshot, const OriginTable& origins,
                                    std::uint64_t salt, std::size_t symbols) {
  CodedSymbols coded(symbols);
  std::string scratch;
  TRY(for_each_row(snapshot, {}, [&](std::string_view key, std::string_view value) {
    coded.add(number_of(salt, key, value, origins, scratch));
    return true;
  }));
  return StoreResult<CodedSymbols>(std::move(coded));
}

std::optional<RowNumbers> RowNumbers::decode(std::uint64_t salt, std::string_view bytes) {
  RowNumbers rows;
  rows.salt = salt;
  rows.numbers.reserve(bytes.size() / 8);
  ByteReader in(bytes);
  while (in.ok() && !in.at_end()) {
    rows.numbers.insert(in.be<std::uint64_t>());
  }
  return in.complete() ? std::optional(std::move(rows)) : std::nullopt;
}

std::string RowNumbers::encode(const std::vector<std::uint64_t>& numbers) {
  std::string bytes;
  bytes.reserve(numbers.size() * 8);
  for (const std::uint64_t number : numbers) {
    put_be(bytes, number);
  }
  return bytes;
}

}  // namespace starling::replica
