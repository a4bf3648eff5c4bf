// The specification of an entry by its ops, for entries without a complete command. Each op names
// the cell that it writes or removes, and atoms have the names of cells.
#include <cstdio>

#include "crdt/deadline.h"
#include "crdt/json/cells.h"
#include "crdt/types/bitmap.h"
#include "crdt/types/sorted_set.h"
#include "crdt/types/stream_group.h"
#include "crdt/varint.h"
#include "tests/sim/oracle/act.h"
#include "tests/sim/oracle/oracle.h"

namespace starling::sim {
namespace {

std::string score_as_text(double score) {
  std::string text(40, '\0');
  text.resize(static_cast<std::size_t>(std::snprintf(text.data(), text.size(), "%.17g", score)));
  return text;
}

std::map<std::uint64_t, std::uint64_t> flips_in(const CellName& name, std::string_view payload) {
  BitmapChunk chunk;
  chunk.join(payload);
  const std::uint64_t first = BitmapChunk::number_of(name).value_or(0) * BitmapChunk::bit_count;
  std::map<std::uint64_t, std::uint64_t> flips;
  for (std::size_t bit = 0; bit < BitmapChunk::bit_count; ++bit) {
    if (chunk.flips(bit) > 0) {
      flips[first + bit] = chunk.flips(bit);
    }
  }
  return flips;
}

}  // namespace

std::optional<Oracle::Part> Oracle::part_of(CellKind kind) {
  switch (kind) {
    case CellKind::header:
      return Part::header;
    case CellKind::deadline:
      return Part::deadline;
    case CellKind::field_deadline:
      return Part::field_deadline;
    case CellKind::string_register:
      return Part::string_value;
    case CellKind::string_totals:
      return Part::string_increment;
    case CellKind::hyperloglog_root:
    case CellKind::hyperloglog_chunk:
      return Part::registers;
    case CellKind::bitmap_root:
      return Part::bitmap_size;
    case CellKind::bitmap_chunk:
      return Part::bit_flips;
    case CellKind::json_root:
    case CellKind::json_node:
      return Part::json_value;
    case CellKind::mv_register:
      return Part::mv_value;
    case CellKind::flag:
      return Part::flag;
    case CellKind::set_element:
      return Part::element;
    case CellKind::rw_element:
    case CellKind::dw_flag:
      return Part::add;
    case CellKind::rw_removal:
    case CellKind::dw_disable:
      return Part::remove;
    case CellKind::hash_field:
      return Part::field_value;
    case CellKind::hash_totals:
      return Part::field_increment;
    case CellKind::scored_member:
      return Part::score;
    case CellKind::scored_totals:
      return Part::score_increment;
    case CellKind::list_element:
      return Part::list_element;
    case CellKind::stream_state:
      return Part::stream_state;
    case CellKind::stream_entry:
      return Part::stream_entry;
  }
  return std::nullopt;
}

bool Oracle::is_increment(Part part) {
  return part == Part::string_increment || part == Part::field_increment ||
         part == Part::score_increment;
}

// The entries that this payload of a consumer group counts as delivered.
std::set<Oracle::Added> Oracle::delivered(const ObjectKey& key, const std::string& payload,
                                          const View& view) const {
  std::set<Added> all;
  DottedCell cell;
  cell.assign({{}, 0, payload});
  const StreamGroup group(cell);
  for (const Atom& atom : by_key_.at(key)) {
    if (atom.part == Part::stream_entry && sees(view, atom.entry)) {
      DottedCell entry;
      entry.assign({{entries_[atom.entry].origin, entries_[atom.entry].last}, 0, {}});
      if (group.has_delivered(stream_id(atom.sub), entry)) {
        all.emplace(atom.entry, atom.sub);
      }
    }
  }
  return all;
}

void Oracle::apply(const Entry& entry, EntryId as) {
  const View view{&entry.deps, {}, as};
  for (const Op& op : entry.ops) {
    apply(op, view);
  }
  keep();
}

void Oracle::apply(const Op& op, const View& view) {
  const ObjectKey& key = op.key.object;
  if (const auto* kill = std::get_if<Kill>(&op.change)) {
    for (const auto& [other, atoms] : by_key_) {
      if (other == key || kill->level == ScopeLevel::group ||
          (kill->level == ScopeLevel::database && other.db == key.db)) {
        take(other, view, [](const Atom& atom) { return !is_increment(atom.part); });
      }
    }
    return;
  }
  if (is_json(op.key.cell.kind())) {
    apply_to_document(op, view);
    return;
  }
  Atom atom;
  atom.part = part_of(op.key.cell.kind()).value_or(Part::flag);
  atom.type = object_type(op.key.cell.kind());
  if (atom.part == Part::header) {
    atom.type = static_cast<ObjectType>(op.key.cell.subkey().at(0));
  } else {
    atom.sub = op.key.cell.subkey();
  }
  const bool is_shared =  // by several types
      atom.part == Part::header || atom.part == Part::add || atom.part == Part::remove;
  const auto same_cell = [&](const Atom& other) {
    return other.part == atom.part && other.sub == atom.sub &&
           (!is_shared || other.type == atom.type);
  };
  if (const auto* increment = std::get_if<Increment>(&op.change)) {
    atom.delta = static_cast<std::int64_t>(increment->delta.units);
    atom.real = static_cast<double>(increment->delta.units) + increment->delta.real.hi;
    leave(key, view, std::move(atom));
    return;
  }
  take(key, view, same_cell);
  if (const auto* assign = std::get_if<Assign>(&op.change)) {
    if (atom.part == Part::score) {
      const starling::Score score = decode_score(assign->bytes);
      atom.real = score.value;
      atom.rule = score.rule == ScoreRule::raised    ? Rule::greatest
                  : score.rule == ScoreRule::lowered ? Rule::smallest
                                                     : Rule::plain;
    } else if (atom.part == Part::deadline || atom.part == Part::field_deadline) {
      atom.delta = decode_deadline(assign->bytes);
    } else if (atom.part == Part::bitmap_size) {
      atom.delta = static_cast<std::int64_t>(ByteReader(assign->bytes).varint());
    } else if (atom.part == Part::bit_flips) {
      atom.flips = flips_in(op.key.cell, assign->bytes);
    } else if (atom.part == Part::stream_entry) {
      const StreamEntry entry = decode_stream_entry(assign->bytes);
      atom.delta = static_cast<std::int64_t>(entry.number);
      atom.bytes = entry.fields;
    } else if (atom.part == Part::stream_state && atom.sub.starts_with(group_prefix)) {
      atom.delivered = delivered(key, std::string(assign->bytes), view);
    } else if (atom.part == Part::stream_state && atom.sub.starts_with('p')) {
      DottedCell cell;
      cell.assign({{}, 0, assign->bytes});
      atom.bytes = pending_entry(cell).consumer;
    } else if (atom.part != Part::element && atom.part != Part::header) {
      atom.bytes = assign->bytes;
    }
    leave(key, view, std::move(atom));
  }
}

std::optional<Document::Value> json_value_of(const Op& op) {
  const std::string_view name = op.key.cell.subkey();
  const auto* const assign = std::get_if<Assign>(&op.change);
  if (assign == nullptr || !is_json(op.key.cell.kind()) ||
      json::section_of(name) != json::Section::child) {
    return std::nullopt;
  }
  const json::Stored stored = json::decode_stored(assign->bytes);
  return Document::Value{
      json::container_of(name),
      {stored.id, std::string(json::step_of(name)), {stored.rank.time, stored.rank.number}},
      std::string(stored.text)};
}

// Heads and sizes show nothing.
void Oracle::apply_to_document(const Op& op, const View& view) {
  const std::string_view name = op.key.cell.subkey();
  Atom atom{.part = Part::json_value,
            .type = ObjectType::json,
            .sub = Act::json_location(json::container_of(name), std::string(json::step_of(name)))};
  if (json::section_of(name) == json::Section::sum) {
    atom.part = Part::json_increment;
    atom.sub = name;
  } else if (json::section_of(name) != json::Section::child) {
    return;
  }
  take(op.key.object, view,
       [&](const Atom& other) { return other.part == atom.part && other.sub == atom.sub; });
  if (const auto value = json_value_of(op)) {
    atom.value = *value;
    leave(op.key.object, view, std::move(atom));
  } else if (const auto* const assign = std::get_if<Assign>(&op.change)) {
    atom.value.place.id = json::owner_of_sum(name).tag;
    atom.delta = saturate(json::Sum::decode(assign->bytes).total.units);
    leave(op.key.object, view, std::move(atom));
  }
}

std::string Oracle::shown(const ObjectKey& key, const View& view) const {
  const auto found = by_key_.find(key);
  const Object object = found == by_key_.end() ? Object{} : look(found->second, view);
  std::string text(type_name(object.visible()));
  if (const auto value = object.string.text()) {
    text += " string " + *value;
  }
  for (const auto& [field, number] : object.fields) {
    text += " field " + field + "=" + number.text().value_or("");
  }
  for (const auto& [element, in] : object.elements) {
    text += " element " + element;
  }
  for (const auto& [type, element] : object.adds) {
    text += " add " + element;
  }
  for (const auto& [type, element] : object.removes) {
    text += " tombstone " + element;
  }
  for (const auto& [bytes, hlc] : object.mv) {
    text += " sibling " + bytes;
  }
  for (const auto& [name, member] : object.members) {
    text += " member " + name + "=" + score_as_text(member.score());
  }
  for (const auto& [position, element] : object.list) {
    text += " next " + element.value;
  }
  for (const auto& [id, entries] : object.stream.entries) {
    for (const auto& [origin, entry] : entries) {
      text += " entry " + stream_id_text(id) + " " + entry.fields;
    }
  }
  if (object.has(ObjectType::stream)) {
    const StreamState state = object.stream.now();
    text += " last " + stream_id_text(state.last) + " " + std::to_string(state.added) +
            " deleted " + stream_id_text(state.deleted);
  }
  for (const auto& [group, delivered] : object.stream.groups) {
    text += " group " + group + " will deliver";
    for (const auto& [id, entries] : object.stream.entries) {
      text += object.stream.is_new(group, id) ? " " + stream_id_text(id) : "";
    }
  }
  for (const auto& [subkey, latest] : object.stream.pending) {
    text += " pending " + describe_group_cell(subkey) + " to " + latest.second;
  }
  if (object.registers) {
    text += " registers " + object.registers->all().redis_string();
  }
  if (object.has(ObjectType::bitmap)) {
    text += " bits " + object.bitmap.text();
  }
  if (const Document::Value* const root = object.document.root()) {
    text += " document " + object.document.text_of(*root, /*by_name=*/true);
  }
  if (object.flag) {
    text += " flag";
  }
  if (object.deadline && object.has_any()) {
    text += " until " + std::to_string(*object.deadline);
  }
  return text;
}

}  // namespace starling::sim
