// Remove-wins sets and disable-wins flags, which Redis does not have (merge-rules.md).
#include "server/replica/objects/remove_wins.h"

#include <array>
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
    call.reply.ok();
  }
}

void dwdisable(Call& call) {
  if (auto object = call.object(call[1], ObjectType::dw_flag)) {
    RemoveWins flag(*object, ObjectType::dw_flag);
    flag.remove();
    flag.settle();
    call.reply.ok();
  }
}

void dwget(Call& call) {
  if (auto object = call.object(call[1], ObjectType::dw_flag)) {
    call.reply.integer(RemoveWins(*object, ObjectType::dw_flag).contains() ? 1 : 0);
  }
}

}  // namespace

std::span<const Binding> remove_wins_commands() {
  static constexpr std::array bindings{
      Binding{"crdt.dwdisable", dwdisable}, Binding{"crdt.dwenable", dwenable},
      Binding{"crdt.dwget", dwget},         Binding{"crdt.rwadd", rwadd},
      Binding{"crdt.rwcard", rwcard},       Binding{"crdt.rwismember", rwismember},
      Binding{"crdt.rwmembers", rwmembers}, Binding{"crdt.rwrem", rwrem},
  };
  return bindings;
}

}  // namespace starling::resp
