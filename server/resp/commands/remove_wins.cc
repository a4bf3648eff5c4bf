// Remove-wins sets and disable-wins flags, which Redis does not have (merge-rules.md).
#include "server/replica/objects/types/remove_wins.h"

#include <string>
#include <vector>

#include "server/resp/commands/families.h"

namespace starling::resp {
namespace {

using replica::RemoveWins;

void rwadd(Call& call) {
  auto object = call.object(call[1], ObjectType::rw_set);
  if (!object || !call.elements_fit(2)) {
    return;
  }
  RemoveWins set(*object, ObjectType::rw_set);
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    added += set.add(call[i]) ? 1 : 0;
  }
  call.notify(*object, EventClass::set, "rwadd");
  call.reply.integer(added);
}

void rwrem(Call& call) {
  auto object = call.object(call[1], ObjectType::rw_set);
  if (!object || !call.elements_fit(2)) {
    return;
  }
  RemoveWins set(*object, ObjectType::rw_set);
  std::int64_t removed = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    removed += set.remove(call[i]) ? 1 : 0;
  }
  set.settle();
  call.notify(*object, EventClass::set, "rwrem");
  call.reply.integer(removed);
}

void rwismember(Call& call) {
  if (auto object = call.object(call[1], ObjectType::rw_set)) {
    call.reply.integer(RemoveWins(*object, ObjectType::rw_set).contains(call[2]) ? 1 : 0);
  }
}

void rwmembers(Call& call) {
  if (auto object = call.object(call[1], ObjectType::rw_set)) {
    const std::vector<std::string> members = RemoveWins(*object, ObjectType::rw_set).members();
    call.reply.set(members.size());
    for (std::size_t i = 0; i < members.size() && call.tx->step(); ++i) {
      call.reply.bulk(members[i]);
    }
  }
}

void rwcard(Call& call) {
  if (auto object = call.object(call[1], ObjectType::rw_set)) {
    call.reply.integer(RemoveWins(*object, ObjectType::rw_set).size());
  }
}

void dwenable(Call& call) {
  if (auto object = call.object(call[1], ObjectType::dw_flag)) {
    RemoveWins(*object, ObjectType::dw_flag).add();
    call.notify(*object, EventClass::string, "dwenable");
    call.reply.ok();
  }
}

void dwdisable(Call& call) {
  if (auto object = call.object(call[1], ObjectType::dw_flag)) {
    RemoveWins flag(*object, ObjectType::dw_flag);
    flag.remove();
    flag.settle();
    call.notify(*object, EventClass::string, "dwdisable");
    call.reply.ok();
  }
}

void dwget(Call& call) {
  if (auto object = call.object(call[1], ObjectType::dw_flag)) {
    call.reply.integer(RemoveWins(*object, ObjectType::dw_flag).contains() ? 1 : 0);
  }
}

}  // namespace

CommandRows remove_wins_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"crdt.rwadd", rwadd, -3, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::starling, "0.3.0", ReplyShape::integer, "key member [member ...]",
     "Adds members to a remove-wins set and returns the number of new ones",
     "O(N) for the given elements", "A concurrent remove wins."},
    {"crdt.rwrem", rwrem, -3, write | fast | on_data, one_key("RW delete"),
     Group::starling, "0.3.0", ReplyShape::integer, "key member [member ...]",
     "Removes members of a remove-wins set and returns the number that existed",
     "O(N) for the given elements", "Wins over every concurrent add."},
    {"crdt.rwismember", rwismember, 3, readonly | fast | on_data, one_key("RO"),
     Group::starling, "0.3.0", ReplyShape::integer, "key member",
     "Tests whether a remove-wins set has a member", "O(1)"},
    {"crdt.rwmembers", rwmembers, 2, readonly | on_data, one_key("RO access"),
     Group::starling, "0.3.0", ReplyShape::set, "key",
     "The members of a remove-wins set, sorted", "O(N log N) for the elements"},
    {"crdt.rwcard", rwcard, 2, readonly | on_data, one_key("RO"),
     Group::starling, "0.3.0", ReplyShape::integer, "key",
     "The number of members of a remove-wins set", "O(N) for the tombstones"},
    {"crdt.dwenable", dwenable, 2, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::starling, "0.3.0", ReplyShape::ok, "key",
     "Switches a disable-wins flag on", "O(1)", "A concurrent disable wins."},
    {"crdt.dwdisable", dwdisable, 2, write | fast | on_data, one_key("RW delete"),
     Group::starling, "0.3.0", ReplyShape::ok, "key",
     "Switches a disable-wins flag off", "O(1)", "Wins over every concurrent enable."},
    {"crdt.dwget", dwget, 2, readonly | fast | on_data, one_key("RO access"),
     Group::starling, "0.3.0", ReplyShape::integer, "key",
     "Tests whether a disable-wins flag is on", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
