#include "server/resp/commands/change_list.h"

#include "crdt/mutants.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/stream.h"
#include "server/resp/protocol/text.h"
#include "server/resp/values/redis_type.h"

namespace starling::resp {
namespace {

// The collection of which the op changes a single element, its header or its state; none for all
// other ops.
ObjectType collection_of(const Op& op) {
  const CellName& cell = op.key.cell;
  const ObjectType type = std::holds_alternative<Kill>(op.change)   ? ObjectType::none
                          : cell.kind() == CellKind::field_deadline ? ObjectType::hash
                          : cell.kind() == CellKind::header && cell.subkey().size() == 1
                              ? static_cast<ObjectType>(cell.subkey().front())
                              : object_type(cell.kind());
  const bool has_elements = type == ObjectType::hash || type == ObjectType::set ||
                            type == ObjectType::sorted_set || type == ObjectType::stream;
  return has_elements ? type : ObjectType::none;
}

bool changes_ttl(const Op& op) {
  return !std::holds_alternative<Kill>(op.change) && op.key.cell.kind() == CellKind::deadline;
}

bool is_text(const replica::Object& object) {
  return object.type() == ObjectType::string || object.type() == ObjectType::hyperloglog;
}

}  // namespace

ChangeList::ChangeList(replica::Transaction& transaction, Protocol protocol, Contents earlier)
    : tx_(transaction), contents_(std::move(earlier)) {
  writer_.set_protocol(protocol);
}

void ChangeList::write(ReplyWriter& reply) const {
  reply.array(contents_.size);
  reply.parts(writer_);
}

void ChangeList::add(const Op& op, bool names_ttl) {
  const ObjectKey& key = op.key.object;
  const CellName& cell = op.key.cell;
  if (const auto* kill = std::get_if<Kill>(&op.change);
      kill != nullptr && kill->level != ScopeLevel::key) {
    ++contents_.size;
    writer_.array(6);
    writer_.bulk("flush");
    for (int part = 1; part < 6; ++part) {
      writer_.nil();
    }
    return;
  }
  if (contents_.whole_keys.contains(key)) {
    return;
  }
  replica::Object object(tx_, key);
  const ObjectType type = collection_of(op);
  if (const auto* assign = std::get_if<Assign>(&op.change);
      mutant("feed_delivers_ops") && assign != nullptr && is_text(object)) {
    begin("set", object);
    writer_.bulk(assign->bytes);
    end(std::nullopt);
  } else if (names_ttl && changes_ttl(op) && object.exists() && !is_text(object)) {
    add_ttl(object);
  } else if (type == ObjectType::none || !object.holds_only(type)) {
    add_whole(object);  // beside another type, any op may change which one is visible (R4.5)
  } else if (cell.kind() == CellKind::header || cell.kind() == CellKind::stream_state) {
    // Only a stream exists without elements. A group that survives its delete brings it back.
    if (type == ObjectType::stream && object.size(type) == 0) {
      add_whole(object);
    }
  } else if (contents_.elements.emplace(key, cell.subkey()).second) {
    type == ObjectType::stream ? add_entries(object, stream_id(cell.subkey()))
                               : add_element(object, cell.subkey());
  }
}

void ChangeList::add_key(const ObjectKey& key) {
  if (!contents_.whole_keys.contains(key)) {
    add_whole(replica::Object(tx_, key));
  }
}

void ChangeList::forget_names() {
  contents_.whole_keys.clear();
  contents_.ttls.clear();
  contents_.elements.clear();
}

void ChangeList::add_ttl(const replica::Object& object) {
  if (contents_.ttls.insert(object.key()).second) {
    begin("read", object);
    writer_.bulk("ttl");
    end(object.deadline());
  }
}

void ChangeList::add_whole(const replica::Object& object) {
  contents_.whole_keys.insert(object.key());
  begin(is_text(object) ? "set" : object.exists() ? "read" : "del", object);
  is_text(object) ? writer_.bulk(text_of(object)) : writer_.nil();
  end(object.deadline());
}

void ChangeList::add_element(replica::Object& object, std::string_view name) {
  std::optional<std::string> value;
  if (object.type() == ObjectType::hash) {
    value = replica::CountedRegister::field(object, name).text();
  } else if (object.type() == ObjectType::set) {
    value = tx_.has(object.key(), {CellKind::set_element, name}) ? std::optional<std::string>("")
                                                                 : std::nullopt;
  } else if (const auto score = replica::CountedRegister::member(object, name).score()) {
    value = number_text(*score);
  }
  begin(value ? "put" : "remove", object, name);
  value ? writer_.bulk(*value) : writer_.nil();
  end(value && object.type() == ObjectType::hash ? object.field_deadline(name) : std::nullopt);
}

void ChangeList::add_entries(replica::Object& object, const StreamId& id) {
  const std::string name = stream_id_text(id);
  const auto cell = replica::Stream(object).entry(id);
  if (!cell) {
    begin("remove", object, name);
    writer_.nil();
    end(std::nullopt);
    return;
  }
  for (const StreamEntry& entry : stream_entries(*cell)) {
    begin("put", object, name);
    const std::vector<std::string_view> fields = stream_fields(entry.fields);
    writer_.array(fields.size());
    for (const std::string_view field : fields) {
      writer_.bulk(field);
    }
    end(std::nullopt);
  }
}

void ChangeList::begin(std::string_view kind, const replica::Object& object,
                       std::optional<std::string_view> element) {
  ++contents_.size;
  writer_.array(6);
  writer_.bulk(kind);
  writer_.bulk(object.key().key.view());
  writer_.bulk(redis_type(object.type()));
  element ? writer_.bulk(*element) : writer_.nil();
}

void ChangeList::end(std::optional<std::int64_t> deadline) {
  deadline ? writer_.integer(replica::to_wall(*deadline, tx_.memtable().offsets())) : writer_.nil();
}

}  // namespace starling::resp
