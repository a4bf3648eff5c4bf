// The specification of remove-wins sets and disable-wins flags: an element is in if it has an add
// that no remove has seen, and every remove of it has been seen by a later write of it.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/oracle/act.h"

namespace starling::sim {

std::vector<std::string> Oracle::Object::unmasked(ObjectType type) const {
  std::vector<std::string> members;
  for (const auto& add : adds) {
    if (add.first == type && !removes.contains(add)) {
      members.push_back(add.second);
    }
  }
  return members;
}

std::vector<std::string> Oracle::unmasked(const ObjectKey& key, ObjectType type,
                                          const VersionVector& seen) const {
  return look(by_key_.at(key), {&seen}).unmasked(type);
}

void Act::take_writes(ObjectType type, const std::string& element) {
  oracle_.take(key_, view_, [&](const Oracle::Atom& atom) {
    return (atom.part == Part::add || atom.part == Part::remove) && atom.type == type &&
           atom.sub == element;
  });
}

std::int64_t Act::add_unless_removed(ObjectType type, std::span<const std::string> elements) {
  const auto before = std::ssize(object_.unmasked(type));
  create(type);
  for (const std::string& element : elements) {
    take_writes(type, element);
    leave({.part = Part::add, .type = type, .sub = element});
  }
  look();
  return std::ssize(object_.unmasked(type)) - before;
}

std::int64_t Act::remove_and_win(ObjectType type, std::span<const std::string> elements) {
  if (object_.expired) {
    erase();
  }
  const auto before = std::ssize(object_.unmasked(type));
  const bool had_adds = object_.has(type);
  for (const std::string& element : elements) {
    take_writes(type, element);
    leave({.part = Part::remove, .type = type, .sub = element});
  }
  if (had_adds) {
    settle(type);
  }
  look();
  return before - std::ssize(object_.unmasked(type));
}

std::optional<wire::Result> act_on_remove_wins(Act& act, wire::CommandCode code,
                                               std::span<const std::string> args) {
  using enum wire::CommandCode;
  const bool is_flag = code >= dw_flag_enable && code <= dw_flag_get;
  if (!is_flag && (code < rw_set_add || code > rw_set_size)) {
    return std::nullopt;
  }
  const ObjectType wanted = is_flag ? ObjectType::dw_flag : ObjectType::rw_set;
  if (act.wrong(wanted)) {
    return wire::Error{wire::ErrorCode::wrong_type, {}};
  }
  const std::vector<std::string> nameless(1);
  std::vector<std::string> members = act.object().unmasked(wanted);
  switch (code) {
    case rw_set_add:
      return act.add_unless_removed(wanted, args);
    case rw_set_remove:
      return act.remove_and_win(wanted, args);
    case rw_set_has:
      return std::int64_t{std::ranges::count(members, args.front())};
    case rw_set_members:
      return members;
    case dw_flag_enable:
      act.add_unless_removed(wanted, nameless);
      return wire::Ok{};
    case dw_flag_disable:
      act.remove_and_win(wanted, nameless);
      return wire::Ok{};
    default:
      return std::int64_t{std::ssize(members)};
  }
}

std::optional<wire::Result> act_on_remove_wins(Act& act, std::span<const std::string> words) {
  using enum wire::CommandCode;
  static const std::map<std::string, wire::CommandCode> codes = {
      {"CRDT.RWADD", rw_set_add},          {"CRDT.RWREM", rw_set_remove},
      {"CRDT.RWISMEMBER", rw_set_has},     {"CRDT.RWMEMBERS", rw_set_members},
      {"CRDT.RWCARD", rw_set_size},        {"CRDT.DWENABLE", dw_flag_enable},
      {"CRDT.DWDISABLE", dw_flag_disable}, {"CRDT.DWGET", dw_flag_get}};
  const auto found = codes.find(words.front());
  return found == codes.end() ? std::nullopt
                              : act_on_remove_wins(act, found->second, words.subspan(2));
}

}  // namespace starling::sim
