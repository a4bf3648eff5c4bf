#include "server/replica/admin/explain.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/deadline.h"
#include "crdt/types/sorted_set.h"
#include "crdt/types/stream.h"
#include "crdt/types/stream_group.h"
#include "crdt/types/string.h"
#include "server/replica/base/bytes_json.h"
#include "server/replica/base/text_format.h"
#include "server/replica/objects/object.h"

namespace starling::replica {
namespace {

constexpr std::size_t max_cells_shown = 1000;
constexpr std::size_t max_bytes_read = 8u << 20;
constexpr std::size_t max_losers_shown = 10;

std::string number(const Total& total) {
  const std::int64_t units = saturate(total.units);
  return total.has_real() ? format_real(DoubleDouble{static_cast<double>(units), 0} + total.real)
                          : std::to_string(units);
}

// True if the write with this dot is still in the cell. A part of a counter is named by the dot of
// its first increment, as in the conflict journal.
bool is_live(const CellValue& value, const Dot& dot) {
  if (const auto* totals = std::get_if<OriginTotals>(&value)) {
    const TotalPart* part = totals->find(dot.origin);
    return part != nullptr && part->live() && part->life == dot.n;
  }
  return std::ranges::any_of(std::get<DottedCell>(value).siblings(),
                             [&](const Sibling& sibling) { return sibling.dot == dot; });
}

}  // namespace

std::string Explainer::node_name(std::uint64_t node) const {
  const wire::Member* member = replicator_.members().find(node);
  return member != nullptr     ? member->name
         : node == strong_node ? "the leader of strong keys"
                               : "node " + std::to_string(node);
}

std::vector<std::string> Explainer::seen_by(const Dot& dot) const {
  std::vector<std::string> names{own_name_};
  for (const Link* link : replicator_.links()) {
    if (link->applied.covers(dot)) {
      names.push_back(link->name);
    }
  }
  return names;
}

std::string Explainer::seen_phrase(const Dot& dot) const {
  return "seen by " + joined(seen_by(dot));
}

StoreResult<Explainer::Found> Explainer::find(const ObjectKey& key) {
  Found found;
  {
    Transaction reading(group_.memtable(), group_.self(), 1, 0);
    const Object object(reading, key);
    if (reading.error()) {
      return std::unexpected(*reading.error());
    }
    found.types = object.types();
  }
  std::size_t bytes = 0;
  TRY(group_.memtable().for_each(key, CellName::first_at(CellKind{0}), CellKind{0xFF},
                                 [&](const CellName& name, const CellValue& value) {
                                   if (found.cells.size() == max_cells_shown ||
                                       (bytes > max_bytes_read && is_element(name.kind()))) {
                                     found.truncated = true;
                                     return MemTable::Walk::stop;
                                   }
                                   found.cells.push_back({name, value});
                                   bytes += name.subkey().size() + heap_size(value);
                                   return MemTable::Walk::on;
                                 }));
  return found;
}

StoreResult<std::string> Explainer::why(const ObjectKey& key,
                                        std::optional<std::string_view> json_path) {
  const auto found = TRY(find(key));
  std::vector<std::string> sentences;
  ObjectType visible = found.visible_type();
  if (json_path && visible != ObjectType::json && visible != ObjectType::none) {
    return std::unexpected(
        StoreError{StoreError::Code::refused,
                   shown_name(key.key) + " is no JSON document; leave out the path"});
  }
  if (visible == ObjectType::none) {
    sentences.push_back(shown_name(key.key) +
                        " does not exist here: no write that this node has seen "
                        "is left standing.");
  }
  if (found.types.size() > 1) {
    std::string others;
    for (std::size_t i = 1; i < found.types.size(); ++i) {
      others += (i > 1 ? ", " : "") + std::string(type_name(found.types[i].type));
    }
    sentences.push_back("The key was created under several types at the same time; the " +
                        std::string(type_name(visible)) +
                        " was created last and is what reads show; hidden: " + others + ".");
  }
  if (!json_path) {
    sentences_of(key, found.cells, visible, sentences);
  }
  if (visible == ObjectType::json) {
    const auto has_match = TRY(json_sentences(key, json_path.value_or("$"), sentences));
    visible = has_match ? visible : ObjectType::none;
  } else if (found.truncated) {
    sentences.push_back("Only the first " + std::to_string(found.cells.size()) +
                        " parts are shown.");
  }
  if (!json_path) {
    journal_sentences(key, found, sentences);
  }
  JsonWriter json;
  json.begin_object();
  json.key("key");
  write_bytes(json, key.key);
  json.key("type").value(type_name(client_type(visible)));
  json.key("sentences").begin_array();
  for (const std::string& sentence : sentences) {
    json.value(sentence);
  }
  json.end_array().end_object();
  return json.take();
}

// Adds conflicts from the journal whose losing write was replaced since, so that the cells no
// longer show it. Cells that were not read are skipped, since it is unknown whether the write is
// still there.
void Explainer::journal_sentences(const ObjectKey& key, const Found& found,
                                  std::vector<std::string>& out) const {
  std::size_t left = max_losers_shown;
  group_.conflicts().journal().for_each([&](const Conflict& conflict) {
    if (conflict.cell.object != key) {
      return true;
    }
    const auto stands = [&](const Cell& cell) { return is_live(cell.value, conflict.lost.dot); };
    const bool looked_at = !found.truncated || std::ranges::find(found.cells, conflict.cell.cell,
                                                                 &Cell::name) != found.cells.end();
    if (conflict.cell.cell.kind() == CellKind::json_root && conflict.cell.cell.subkey() != "$") {
      out.push_back(conflict_sentence(conflict, names()));  // no other sentence is about this path
      --left;
    } else if (looked_at && std::ranges::none_of(found.cells, stands)) {
      out.push_back("Earlier: " + conflict_sentence(conflict, names()));
      --left;
    }
    return left > 0;
  });
}

void Explainer::register_sentences(const std::string& what, const DottedCell& cell, bool all_shown,
                                   std::vector<std::string>& out) const {
  const Sibling* winner = cell.winner();
  if (winner == nullptr) {
    return;
  }
  const auto written = [&](const Sibling& s) {
    return "written by " + node_name(s.dot.origin.node) + " at " + utc(hlc_unix_ms(s.hlc)) +
           " (its operation " + std::to_string(s.dot.n) + "), " + seen_phrase(s.dot);
  };
  if (all_shown) {
    for (const Sibling& sibling : cell.siblings()) {
      out.push_back(what + " holds " + shown(sibling.bytes) + ", " + written(sibling) + ".");
    }
    if (cell.siblings().size() > 1) {
      out.push_back("None of these writes had seen another, so all of them are shown.");
    }
    return;
  }
  out.push_back(what + " is " + shown(winner->bytes) + ", " + written(*winner) + ".");
  for (const Sibling& sibling : cell.siblings()) {
    if (&sibling != winner) {
      out.push_back("At the same time, " + shown(sibling.bytes) + " was " + written(sibling) +
                    "; neither had seen the other, and the write with the later timestamp wins.");
    }
  }
}

void Explainer::totals_sentences(const std::string& what, const OriginTotals& totals,
                                 std::vector<std::string>& out) const {
  for (const TotalPart& part : totals.parts()) {
    if (!part.live()) {
      continue;
    }
    std::string sentence =
        node_name(part.origin.node) + " added " + number(part.total - part.base) + " to " + what;
    if (part.base_n > 0) {
      sentence += " after a write or delete by " + node_name(part.reset_by.origin.node) +
                  " took away the " + number(part.base) + " it had seen";
    }
    out.push_back(sentence + " (up to its operation " + std::to_string(part.n) + "), " +
                  seen_phrase({part.origin, part.n}) + ".");
  }
}

// Adds a sentence if the value is text that hides concurrent increments. Example: one node writes
// "abc" and another adds 5. Reads show "abc", and the next write resets the 5.
void Explainer::hiding_sentence(const std::vector<Cell>& cells, const Cell& totals, CellKind base,
                                std::vector<std::string>& out) {
  const auto found = std::ranges::find_if(cells, [&](const Cell& cell) {
    return cell.name.kind() == base && cell.name.subkey() == totals.name.subkey();
  });
  if (found != cells.end() &&
      StringView(std::get<DottedCell>(found->value), std::get<OriginTotals>(totals.value))
          .hides_increments()) {
    out.emplace_back("The value is text, which hides what was added; the next write resets that.");
  }
}

void Explainer::entry_sentences(const std::string& hidden, const Cell& cell,
                                std::vector<std::string>& out) const {
  const auto& dotted = std::get<DottedCell>(cell.value);
  const bool is_entry = cell.name.kind() == CellKind::stream_entry;
  const std::string what =
      is_entry ? "Entry " + stream_id_text(stream_id(cell.name.subkey())) + " was added by "
      : cell.name.subkey().empty()
          ? "The last ID " + stream_id_text(stream_state(dotted).last) + " was noted by "
          : describe_group_cell(cell.name.subkey()) + " by ";
  for (const Sibling& sibling : dotted.siblings()) {
    out.push_back(hidden + what + node_name(sibling.dot.origin.node) + " at " +
                  utc(hlc_unix_ms(sibling.hlc)) + " (its operation " +
                  std::to_string(sibling.dot.n) + "), " + seen_phrase(sibling.dot) + ".");
  }
  if (is_entry && dotted.siblings().size() > 1) {
    out.emplace_back("None of these writes had seen another, so all of them are kept.");
  }
}

void Explainer::score_sentences(const std::string& what, const DottedCell& cell,
                                std::vector<std::string>& out) const {
  const std::optional<double> read = ScoreView(cell, OriginTotals()).score();
  const auto is_read = [&](const Sibling& s) { return decode_score(s.bytes).value == read; };
  const Sibling* won = cell.winner();
  if (won == nullptr) {
    return;
  }
  if (!is_read(*won)) {  // ZADD GT: the greatest score is read; LT: the smallest
    won = &*std::ranges::find_if(cell.siblings(), is_read);
  }
  const auto set = [&](const Sibling& sibling) {
    const Score score = decode_score(sibling.bytes);
    return node_name(sibling.dot.origin.node) + " set score " + format_score(score.value) +
           (score.rule == ScoreRule::raised    ? " as a greater one (GT)"
            : score.rule == ScoreRule::lowered ? " as a smaller one (LT)"
                                               : "") +
           " (its operation " + std::to_string(sibling.dot.n) + "), " + seen_phrase(sibling.dot);
  };
  out.push_back(what + ": " + set(*won) + ".");
  for (const Sibling& sibling : cell.siblings()) {
    if (sibling.dot != won->dot) {
      const ScoreRule rule = decode_score(won->bytes).rule;
      const bool alike = rule != ScoreRule::plain && decode_score(sibling.bytes).rule == rule;
      out.push_back("At the same time, " + set(sibling) + "; neither had seen the other, and the " +
                    (!alike                      ? "write with the later timestamp"
                     : rule == ScoreRule::raised ? "greater score"
                                                 : "smaller score") +
                    " wins.");
    }
  }
}

void Explainer::deadline_sentences(const std::string& what, const DottedCell& cell,
                                   std::vector<std::string>& out) const {
  // A deadline is a time on the clock of its writer, which may be wrong.
  const DeadlineOffsets* const clocks = group_.deadline_clocks().offsets();
  const auto at = [clocks](const Sibling& sibling) {
    const std::int64_t deadline_ms = decode_deadline(sibling.bytes);
    return clocks == nullptr ? deadline_ms
                             : to_wall(clocks->local(sibling.dot.origin, deadline_ms), clocks);
  };
  const auto latest = std::ranges::max_element(cell.siblings(), {}, at);
  const auto by = [&](const Sibling& sibling) {
    return node_name(sibling.dot.origin.node) + " (its operation " + std::to_string(sibling.dot.n) +
           "), " + seen_phrase(sibling.dot);
  };
  const auto time = [&](const Sibling& sibling) {
    return utc(static_cast<std::uint64_t>(at(sibling)));
  };
  const bool persistent = at(*latest) == never_expires;
  out.push_back(persistent
                    ? what + " was made persistent by " + by(*latest) + "."
                    : what + " expires at " + time(*latest) + ", set by " + by(*latest) + ".");
  for (const Sibling& sibling : cell.siblings()) {
    if (sibling.dot != latest->dot) {
      out.push_back("At the same time, " +
                    (at(sibling) == never_expires ? "it was made persistent by "
                                                  : time(sibling) + " was set by ") +
                    by(sibling) + "; neither had seen the other, and " +
                    (persistent ? "what was made persistent stays so." : "the later one holds."));
    }
  }
}

std::string Explainer::operation_phrase(const Dot& dot) const {
  return node_name(dot.origin.node) + " (its operation " + std::to_string(dot.n) + "), " +
         seen_phrase(dot);
}

void Explainer::removal_sentences(const Cell& cell, std::vector<std::string>& out) const {
  const bool is_flag = cell.name.kind() == CellKind::dw_disable;
  for (const Sibling& sibling : std::get<DottedCell>(cell.value).siblings()) {
    out.push_back((is_flag ? "The flag is off: disabled"
                           : shown_name(cell.name.subkey()) + " is out: removed") +
                  " by " + operation_phrase(sibling.dot) + "; that wins over every " +
                  (is_flag ? "enable" : "add") + " that has not seen it.");
  }
}

void Explainer::add_sentences(const std::string& hidden, const std::vector<Cell>& cells,
                              const Cell& cell, std::vector<std::string>& out) const {
  const bool is_flag = cell.name.kind() == CellKind::dw_flag;
  const bool is_masked = std::ranges::any_of(cells, [&](const Cell& other) {
    return is_removal(other.name.kind()) && masked_kind(other.name.kind()) == cell.name.kind() &&
           other.name.subkey() == cell.name.subkey() && is_present(other.value);
  });
  const std::string subject = hidden + (is_flag ? "The flag" : shown_name(cell.name.subkey()));
  for (const Sibling& sibling : std::get<DottedCell>(cell.value).siblings()) {
    const std::string write =
        (is_flag ? "enabled by " : "added by ") + operation_phrase(sibling.dot);
    out.push_back(is_masked ? subject + " was " + write + "; that was concurrent, and has lost."
                            : subject + (is_flag ? " is on: " : " is in: ") + write + ".");
  }
}

void Explainer::sentences_of(const ObjectKey& key, const std::vector<Cell>& cells,
                             ObjectType visible, std::vector<std::string>& out) const {
  std::size_t number = 0;  // index of the next list element
  for (const Cell& cell : cells) {
    if (cell.name.kind() == CellKind::header || !is_present(cell.value)) {
      continue;
    }
    const ObjectType type = object_type(cell.name.kind());
    const std::string hidden = type == visible ? "" : "Hidden: ";
    const std::string subkey = shown_name(cell.name.subkey());
    switch (cell.name.kind()) {
      case CellKind::string_register:
        register_sentences(hidden + shown_name(key.key), std::get<DottedCell>(cell.value), false,
                           out);
        break;
      case CellKind::hash_field:
        register_sentences(hidden + "Field " + subkey, std::get<DottedCell>(cell.value), false,
                           out);
        break;
      case CellKind::list_element:
        register_sentences(hidden + "Element " + std::to_string(number++),
                           std::get<DottedCell>(cell.value), false, out);
        break;
      case CellKind::stream_state:
      case CellKind::stream_entry:
        entry_sentences(hidden, cell, out);
        break;
      case CellKind::hyperloglog_root:
        for (const Sibling& sibling : std::get<DottedCell>(cell.value).siblings()) {
          out.push_back(hidden + shown_name(key.key) + " was last counted into by " +
                        node_name(sibling.dot.origin.node) + " (its operation " +
                        std::to_string(sibling.dot.n) + "), " + seen_phrase(sibling.dot) +
                        "; what several nodes counted is merged.");
        }
        break;
      case CellKind::bitmap_root:
        for (const Sibling& sibling : std::get<DottedCell>(cell.value).siblings()) {
          out.push_back(hidden + "A bit of " + shown_name(key.key) + " was last written by " +
                        node_name(sibling.dot.origin.node) + " (its operation " +
                        std::to_string(sibling.dot.n) + "), " + seen_phrase(sibling.dot) +
                        "; the bits of several nodes are merged.");
        }
        break;
      case CellKind::json_root:  // `json_sentences` reads them
      case CellKind::json_node:
      case CellKind::bitmap_chunk:
      case CellKind::hyperloglog_chunk:  // written together with the root
        break;
      case CellKind::mv_register:
        register_sentences(hidden + shown_name(key.key), std::get<DottedCell>(cell.value), true,
                           out);
        break;
      case CellKind::string_totals:
        totals_sentences(hidden.empty() ? "it" : "the hidden string",
                         std::get<OriginTotals>(cell.value), out);
        hiding_sentence(cells, cell, CellKind::string_register, out);
        break;
      case CellKind::hash_totals:
        totals_sentences("field " + subkey, std::get<OriginTotals>(cell.value), out);
        hiding_sentence(cells, cell, CellKind::hash_field, out);
        break;
      case CellKind::scored_member:
        score_sentences(hidden + "Member " + subkey, std::get<DottedCell>(cell.value), out);
        break;
      case CellKind::scored_totals:
        totals_sentences("member " + subkey, std::get<OriginTotals>(cell.value), out);
        break;
      case CellKind::deadline:
        deadline_sentences("The key", std::get<DottedCell>(cell.value), out);
        break;
      case CellKind::field_deadline:
        deadline_sentences("Field " + subkey, std::get<DottedCell>(cell.value), out);
        break;
      case CellKind::rw_removal:
      case CellKind::dw_disable:
        removal_sentences(cell, out);
        break;
      case CellKind::rw_element:
      case CellKind::dw_flag:
        add_sentences(hidden, cells, cell, out);
        break;
      case CellKind::flag:
      case CellKind::set_element:
        for (const Sibling& sibling : std::get<DottedCell>(cell.value).siblings()) {
          const std::string subject = cell.name.kind() == CellKind::flag ? "The flag is on: enabled"
                                                                         : subkey + " is in: added";
          out.push_back(hidden + subject + " by " + operation_phrase(sibling.dot) +
                        "; no remove has seen that.");
        }
        break;
      case CellKind::header:
        break;
    }
  }
}

}  // namespace starling::replica
