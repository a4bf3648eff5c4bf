// A dotted cell (class D) or a counter cell (class L): in memory, and encoded as bytes.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "common/error.h"
#include "crdt/allocated.h"
#include "crdt/cell_key.h"
#include "crdt/dotted_cell.h"
#include "crdt/origin_totals.h"

namespace starling {

// Small local numbers for origins: a stored dot takes one byte for its origin, not sixteen. The
// numbers mean something only inside one data directory and never leave it (R1.7).
class OriginTable {
 public:
  std::uint32_t intern(const Origin& origin);
  [[nodiscard]] std::optional<std::uint32_t> find(const Origin& origin) const;
  [[nodiscard]] const Origin* origin(std::uint32_t id) const {
    return id < origins_.size() ? &origins_[id] : nullptr;
  }
  [[nodiscard]] const std::vector<Origin>& origins() const { return origins_; }

 private:
  std::vector<Origin> origins_;
  std::unordered_map<Origin, std::uint32_t, OriginHash> ids_;
};

using CellValue = std::variant<DottedCell, OriginTotals>;

// An empty cell of this kind. The reference stays valid as long as the program runs.
[[nodiscard]] const CellValue& empty_cell(CellKind kind);
// True if nothing is stored: no sibling and no part. An empty cell and an absent one mean the same
// (R3.8).
[[nodiscard]] inline bool is_empty(const CellValue& cell) {
  const auto* const dotted = std::get_if<DottedCell>(&cell);
  return dotted != nullptr ? dotted->empty() : std::get_if<OriginTotals>(&cell)->empty();
}
// True if something is visible: a live sibling or a live part. A counter tombstone alone is not.
[[nodiscard, gnu::always_inline]] inline bool is_present(const CellValue& cell) {
  const auto* const dotted = std::get_if<DottedCell>(&cell);
  return dotted != nullptr ? !dotted->empty() : std::get_if<OriginTotals>(&cell)->exists();
}
// Bytes held outside the object itself, for memory accounting.
[[nodiscard]] std::size_t heap_size(const CellValue& cell);

inline constexpr std::uint8_t cell_format_version = 0;

// Stored form: version byte, then siblings or parts with interned origins. Every origin in the cell
// must already be in the table.
[[nodiscard]] std::string encode_stored(CellKind kind, const CellValue& cell,
                                        const OriginTable& origins);
// Appends the stored form to `out`.
void append_stored(std::string& out, CellKind kind, const CellValue& cell,
                   const OriginTable& origins);
// The stored form of a cell whose only sibling is `sibling`, up to its payload.
using SiblingHead = std::array<char, 40>;
[[nodiscard]] std::string_view encode_head(SiblingHead& out, CellKind kind,
                                           const SiblingView& sibling, const OriginTable& origins);
// Bytes that do not decode are an error, never an absent cell (R3.8).
[[nodiscard]] Expected<CellValue> decode_stored(CellKind kind, std::string_view bytes,
                                                const OriginTable& origins);

// The payload of a stored register with exactly one sibling, which is the usual case. The result is
// a view into `stored`. nullopt for any other cell.
[[nodiscard]] std::optional<std::string_view> only_payload(std::string_view stored);
// The only sibling of a stored cell of any kind, with its dot. The result is checked as by
// `decode_stored`.
[[nodiscard]] std::optional<SiblingView> only_sibling(CellKind kind, std::string_view stored,
                                                      const OriginTable& origins);

// A `TotalPart` in its usual form: its sum is an integer, and no reset has taken anything away.
struct PlainPart {
  std::uint64_t life = 0;
  std::uint64_t n = 0;
  Int128 units = 0;

  [[nodiscard]] TotalPart of(const Origin& origin) const {
    return {origin, life, n, {units, {}}, 0, {}, {}};
  }
};
// A stored counter with only such parts. It is read without decoding the whole cell.
struct PlainTotals {
  Int128 sum = 0;       // the value of the counter, over all origins
  PlainPart own;        // the part of the requested origin; its n is 0 if it has none
  std::string_view at;  // the bytes of `own` in the stored cell
};
// Reads a stored counter in that form, with the part of `origin`. nullopt for any other cell.
[[nodiscard]] std::optional<PlainTotals> plain_totals(std::string_view stored, const Origin& origin,
                                                      const OriginTable& origins);
// Appends the stored cell with `part` in place of the older part of the same origin. Returns false
// and appends nothing if the cell is not in the usual form or has no older part of the same life.
// The caller then decodes and joins. Empty bytes are a cell that gets its first part.
[[nodiscard]] bool append_counted(std::string& out, std::string_view stored, const TotalPart& part,
                                  const OriginTable& origins);

// The input of the audit digest (R7.2): the live content, with full origins. It is equal on all
// replicas with the same version vector, and empty if the cell shows nothing.
[[nodiscard]] std::string canonical_live(CellKind kind, const CellValue& cell);

// A change to one cell. It can be joined without knowing the content of the cell, so local writes,
// entries of peers, replay and reads all use it (R2.3). For class D it is an operand (A assigned
// dots, K kill context) with
//   live = { o : A[o].n > K[o] },  join = (per-origin max of A, per-origin max of K).
// This join is associative, commutative and idempotent, as a product of chains under max (R3.1).
//
// A delta that was joined with the stored cell is *whole*. It drops K, because no op <= V is ever
// applied again (R3.2). A partial delta must keep K.
class CellDelta {
 public:
  explicit CellDelta(CellKind kind);
  CellDelta(const CellDelta& other);
  CellDelta& operator=(const CellDelta& other);
  CellDelta(CellDelta&&) noexcept = default;
  CellDelta& operator=(CellDelta&&) noexcept = default;
  ~CellDelta() = default;
  // A delta that holds the whole cell. It keeps no kill context, because no older op can matter
  // (R3.2).
  static CellDelta whole(CellValue value) { return CellDelta(std::move(value)); }
  // The inverse of `value` and `killed`.
  static CellDelta partial(CellValue value, const VersionVector& killed);

  [[nodiscard]] bool is_whole() const { return whole_; }
  [[nodiscard]] const CellValue& value() const { return value_; }
  [[nodiscard]] const VersionVector& killed() const;

  void assign(Sibling&& sibling, const VersionVector& context);
  void assign(const Sibling& sibling, const VersionVector& context) {
    assign(Sibling(sibling), context);
  }
  void kill(const VersionVector& context);  // no effect on counters: only `reset` takes sums away
  void add(const TotalPart& part);
  void reset(const ObservedTotal& observed, const Dot& reset_dot);

  // Joins `older` into this delta. If `older` is whole, this delta becomes whole.
  void join_onto(const CellDelta& older);

 private:
  explicit CellDelta(CellValue&& value) : value_(std::move(value)), whole_(true) {}
  void remember_killed(const VersionVector& context);

  std::unique_ptr<VersionVector> killed_;  // K of a partial class D delta; null if empty
  [[no_unique_address]] CellValue value_;  // `whole_` uses its tail padding
  bool whole_ = false;
};

}  // namespace starling
