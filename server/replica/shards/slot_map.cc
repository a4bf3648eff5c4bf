#include "server/replica/shards/slot_map.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <ranges>
#include <utility>

#include "server/replica/base/splitmix.h"

namespace starling::replica {

void SlotMap::update(shard::Route route) {
  const auto known = entries_.find(route.claim.id);
  if (known == entries_.end()) {
    learn({std::move(route)});
    return;
  }
  shard::Route& stored = known->second.route;
  for (shard::Member& member : route.members) {  // only a node that runs tells its RESP address
    const auto before = std::ranges::find(stored.members, member.node, &shard::Member::node);
    if (member.resp_address.empty() && before != stored.members.end()) {
      member.resp_address = before->resp_address;
    }
  }
  if (stored != route) {
    stored = std::move(route);
    ++revision_;
  }
}

void SlotMap::learn(Entry entry) {
  const shard::ShardId id = entry.route.claim.id;
  if (const auto known = entries_.find(id); known != entries_.end()) {
    revision_ += entry.is_forgotten && !std::exchange(known->second.is_forgotten, true) ? 1 : 0;
    return;
  }
  if (is_superseded(entry.route.claim) || entries_.size() > shard::last_slot ||
      entry.route.claim.descends_from(id)) {
    return;
  }
  entry.learned = ++revision_;
  const Entry& added = entries_[id] = std::move(entry);
  for (const shard::ShardId ancestor : added.route.claim.ancestors) {
    if (const Entry* old = find(ancestor); old != nullptr && is_superseded(old->route.claim)) {
      entries_.erase(ancestor);
    }
  }
}

bool SlotMap::is_superseded(const shard::Claim& claim) const {
  shard::Slots left = claim.slots;
  for (const auto& [id, entry] : entries_) {
    if (entry.route.claim.descends_from(claim.id)) {
      left = left - entry.route.claim.slots;
    }
  }
  return left.empty();
}

const SlotMap::Entry* SlotMap::find(shard::ShardId id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

const shard::Claim* SlotMap::descendant_of(shard::ShardId id) const {
  const auto found = std::ranges::find_if(
      entries_, [&](const auto& one) { return one.second.route.claim.descends_from(id); });
  return found == entries_.end() ? nullptr : &found->second.route.claim;
}

std::string SlotMap::clash_of(const shard::Claim& claim) const {
  for (const auto& [id, entry] : entries_) {
    const shard::Claim& other = entry.route.claim;
    if (entry.is_forgotten || claim.is_or_descends_from(id) || other.descends_from(claim.id)) {
      continue;
    }
    if (const shard::Slots both = claim.slots & other.slots; !both.empty()) {
      return "the slots " + both.text() + " of shard " + claim.name + " overlap with shard " +
             other.name +
             (entry.route.members.empty() ? "" : " of " + entry.route.members.front().name);
    }
    if (claim.name == other.name) {
      return "another shard, with the slots " + other.slots.text() + ", is called " + claim.name;
    }
  }
  return {};
}

std::vector<SlotMap::Entry> SlotMap::oldest_first() const {
  const auto entries = std::views::values(entries_);
  std::vector<Entry> sorted(entries.begin(), entries.end());
  std::ranges::sort(sorted, {}, &Entry::learned);
  return sorted;
}

shard::Routes SlotMap::routes(shard::Routes own, shard::Routes planned) const {
  shard::Routes others;
  for (Entry& entry : oldest_first()) {
    if (!entry.is_forgotten) {
      others.push_back(std::move(entry.route));
    }
  }
  std::ranges::move(planned, std::back_inserter(others));
  std::ranges::stable_sort(others, std::greater(),
                           [](const shard::Route& route) { return route.claim.epoch(); });
  shard::Routes routes = std::move(own);
  shard::Slots left = shard::unowned_slots(routes);
  for (shard::Route& route : others) {
    route.claim.slots = route.claim.slots & left;
    left = left - route.claim.slots;
    routes.push_back(std::move(route));
  }
  std::erase_if(routes, [](const shard::Route& route) { return route.claim.slots.empty(); });
  std::ranges::sort(routes, {}, [](const shard::Route& route) {
    return route.claim.slots.ranges().front().first;
  });
  return routes;
}

std::uint64_t SlotMap::hash() const {
  std::uint64_t hash = 0;
  for (const auto& [id, entry] : entries_) {
    hash = splitmix64(hash ^ (entry.is_forgotten ? ~id : id));
  }
  return hash;
}

}  // namespace starling::replica
