#include "tests/sim/oracle/history.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "server/replica/replication/seals/salvage.h"

namespace starling::sim {

const VersionVector& NodeHistory::durable() const {
  static const VersionVector nothing;
  const auto after = applied_at.upper_bound(synced);
  return after == applied_at.begin() ? nothing : std::prev(after)->second;
}

// Applies the records since the previous checkpoint to its state. That is cheaper than a copy of
// the state for every log position that could become a checkpoint.
void NodeHistory::ingest(std::uint64_t position) {
  auto next = behind_ingested.begin();
  for (; next != behind_ingested.end() && next->position <= position; ++next) {
    ingested_state.apply(next->written->entry);
  }
  behind_ingested.erase(behind_ingested.begin(), next);
  frozen.erase(frozen.begin(), frozen.upper_bound(position));
  applied_at.erase(applied_at.begin(), applied_at.find(position));
  ingested = position;
}

Written* History::beginning_at(const Dot& first) {
  const auto stream = streams_.find(first.origin);
  if (stream == streams_.end()) {
    return nullptr;
  }
  const auto written = stream->second.find(first.n);
  return written == stream->second.end() ? nullptr : &written->second;
}

Written* History::holding(const Dot& dot) {
  const auto stream = streams_.find(dot.origin);
  if (stream == streams_.end()) {
    return nullptr;
  }
  const auto next = stream->second.upper_bound(dot.n);
  if (next == stream->second.begin()) {
    return nullptr;
  }
  Written& written = std::prev(next)->second;
  return written.last().n >= dot.n ? &written : nullptr;
}

Written* History::ending_at(const Dot& last) {
  Written* written = holding(last);
  return written != nullptr && written->last() == last ? written : nullptr;
}

Written* History::write(const Origin& origin, std::string_view bytes) {
  auto entry = decode_entry(bytes, origin, heads_[origin]);
  if (!entry) {
    return nullptr;
  }
  if (const auto* seal = std::get_if<Seal>(&entry->ops.front().change)) {
    for (const End& end : seal->ends) {
      const Ended ended{end.n, {origin, entry->first}};
      Ended& known = ends_.try_emplace(end.origin, ended).first->second;
      if (known.n < end.n) {
        known = ended;  // the earlier seal is that of a copy that ran alone (scenario lone_seal)
      }
    }
    seals_[seal->node].try_emplace(seal->epoch, Dot{origin, entry->first});
  }
  entry->deps = full(entry->deps);
  const std::uint64_t first = entry->first;
  Written& written = streams_[origin][first];
  written.entry = std::move(*entry);
  written.bytes = bytes;
  in_order_.push_back(&written);
  return &written;
}

VersionVector History::full(const VersionVector& vector) const {
  if (vector.seals().empty()) {
    return vector;
  }
  VersionVector full;
  for (const auto& c : vector.components()) {
    full.advance({c.origin, c.n});
  }
  for (const auto& [origin, end] : ends_) {
    if (vector.covers({origin, end.n})) {
      full.advance({origin, end.n});
    }
  }
  return full;
}

bool History::is_within(const VersionVector& vector, const VersionVector& there) const {
  auto known = there.components().begin();
  for (const auto& c : vector.components()) {
    while (known != there.components().end() && known->origin < c.origin) {
      ++known;
    }
    if (known == there.components().end() || known->origin != c.origin || known->n < c.n) {
      return false;
    }
  }
  return vector.seals().empty() || std::ranges::all_of(ends_, [&](const auto& end) {
           return !vector.sealed(end.first) || there.at(end.first) >= end.second.n;
         });
}

// A seal does not list an origin without any entries.
std::optional<History::Ended> History::end_of(const Origin& origin) const {
  if (const auto end = ends_.find(origin); end != ends_.end()) {
    return end->second;
  }
  const auto seals = seals_.find(origin.node);
  if (seals == seals_.end()) {
    return std::nullopt;
  }
  const auto first = seals->second.lower_bound(origin.epoch);
  return first == seals->second.end() ? std::nullopt : std::optional(Ended{0, first->second});
}

bool History::has_all(const VersionVector& applied, const VersionVector& seen) const {
  return std::ranges::all_of(seen.components(), [&](const auto& c) {
    const auto end = end_of(c.origin);
    const bool beyond = end && end->n < c.n;
    return applied.covers({c.origin, c.n}) ||
           (beyond && applied.covers(end->seal) && applied.at(c.origin) == end->n);
  });
}

bool History::beyond_its_end(const Dot& dot) const {
  const auto end = end_of(dot.origin);
  return end && dot.n > end->n;
}

ReferenceState History::state_at(const VersionVector& seen) const {
  ReferenceState state;
  for (const Written* written : in_order_) {
    if (seen.covers(written->last())) {
      state.apply(written->entry);
    }
  }
  return state;
}

void History::log(NodeHistory& node, Written& written, std::uint64_t position, bool by_its_origin) {
  written.committed = written.committed || by_its_origin;
  node.behind_ingested.push_back({position, &written});
  node.state.apply(written.entry);
  node.applied.advance(written.last());
}

// A salvaged origin keeps the nonce of the old one, and timestamps of one origin only grow.
const Written* History::original(const Written& salvaged) const {
  for (const auto& [origin, stream] : streams_) {
    if (origin.nonce == salvaged.entry.origin.nonce && origin != salvaged.entry.origin) {
      for (const auto& [first, written] : stream) {
        if (written.entry.hlc == salvaged.entry.hlc) {
          return &written;
        }
      }
    }
  }
  return nullptr;
}

bool History::is_lost(const Origin& origin, const VersionVector& applied) const {
  const auto stream = streams_.find(origin);
  return stream != streams_.end() && !stream->second.empty() && !applied.covers({origin, 1});
}

const Written* History::lacking(const VersionVector& seen, const VersionVector& there) const {
  std::set<std::pair<std::uint32_t, Hlc>> salvaged;  // identified as in `original`
  for (const auto& [origin, stream] : streams_) {
    for (const auto& [first, written] : stream) {
      if (replica::is_salvaged_name(origin) && there.covers(written.last())) {
        salvaged.emplace(origin.nonce, written.entry.hlc);
      }
    }
  }
  for (const Written* written : in_order_) {
    const Entry& entry = written->entry;
    if (seen.covers(written->last()) && !there.covers(written->last()) &&
        !std::holds_alternative<Seal>(entry.ops.front().change) &&
        !salvaged.contains({entry.origin.nonce, entry.hlc})) {
      return written;
    }
  }
  return nullptr;
}

void History::link(Written& written, const std::vector<wire::Result>& results) {
  const Entry& entry = written.entry;
  const CellName bitmap_header(CellKind::header,
                               std::string(1, static_cast<char>(ObjectType::bitmap)));
  bool makes_bitmap = false;
  std::vector<std::string> positions;
  std::vector<Placement> placements;
  for (const Op& op : entry.ops) {
    makes_bitmap = makes_bitmap || op.key.cell == bitmap_header;
    if (auto value = json_value_of(op)) {
      placements.push_back(std::move(value->place));
    }
    const CellKind kind = op.key.cell.kind();
    const bool is_placed = kind == CellKind::list_element || kind == CellKind::stream_entry;
    if (is_placed && std::holds_alternative<Assign>(op.change)) {
      positions.emplace_back(op.key.cell.subkey());
    }
  }
  written.id = oracle_.add_entry({entry.origin, entry.first, entry.last(), entry.deps, entry.hlc,
                                  entry.op_id, results, std::move(positions), makes_bitmap,
                                  std::move(placements)});
  if (entry.op_id) {
    by_op_id_[*entry.op_id].push_back(written.id);
  }
}

std::string History::shown(const Dot& dot) const {
  const auto node = std::ranges::find_if(
      nodes_, [&](const auto& one) { return one.second.id == dot.origin.node; });
  return (node == nodes_.end() ? std::to_string(dot.origin.node) : node->second.name) + "/" +
         std::to_string(dot.origin.epoch % 100'000) + ":" + std::to_string(dot.n);
}

}  // namespace starling::sim
