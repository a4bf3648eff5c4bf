#include "server/replica/write_barrier.h"

#include <algorithm>
#include <optional>

#include "common/text/base64.h"
#include "common/text/json_writer.h"
#include "crdt/origin_stream.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

// The goal covers all writes that any connected member had at `begun_us`.
struct Barrier {
  std::uint64_t node = 0;
  std::uint64_t begun_us = 0;
  std::uint64_t goal_links = 0;  // the fingerprint of the links when the goal was set; 0: not yet
  VersionVector goal{};
};

std::string token_of(const Barrier& barrier) {
  std::string bytes;
  put_be(bytes, barrier.node);
  put_be(bytes, barrier.begun_us);
  put_be(bytes, barrier.goal_links);
  put_version_vector(bytes, barrier.goal);
  return to_base64(bytes);
}

std::optional<Barrier> barrier_of(std::string_view token) {
  const std::string bytes = from_base64(token).value_or("");
  ByteReader in(bytes);
  Barrier barrier{in.be<std::uint64_t>(), in.be<std::uint64_t>(), in.be<std::uint64_t>(),
                  read_version_vector(in)};
  return in.complete() ? std::optional(std::move(barrier)) : std::nullopt;
}

}  // namespace

std::string check_barrier(std::string_view token, std::uint64_t node, const VersionVector& applied,
                          const std::vector<const Link*>& links, Now now) {
  Barrier barrier = barrier_of(token).value_or(Barrier());
  if (barrier.node != node || barrier.begun_us > now.monotonic_us) {
    barrier = {.node = node, .begun_us = now.monotonic_us};
  }
  // A member that has connected since may bring earlier writes.
  std::uint64_t fingerprint = 1;
  for (const Link* link : links) {
    fingerprint += link->node + link->timing.opened_us;
  }
  if (barrier.goal_links != fingerprint) {
    barrier.goal_links = 0;
  }
  // The V of a member is newer than the barrier once it has echoed a later heartbeat.
  if (barrier.goal_links == 0 && std::ranges::none_of(links, [&](const Link* link) {
        return link->timing.round_trip.is_under_way(barrier.begun_us + 1);
      })) {
    barrier.goal_links = fingerprint;
    barrier.goal = applied;
    for (const Link* link : links) {
      barrier.goal.join(link->applied);
    }
  }
  const bool has_passed =
      barrier.goal_links != 0 && barrier.goal.leq(applied) &&
      std::ranges::all_of(links, [&](const Link* link) { return barrier.goal.leq(link->applied); });
  JsonWriter json;
  json.begin_object().key("token").value(token_of(barrier));
  json.key("passed").value(has_passed).end_object();
  return json.take();
}

}  // namespace starling::replica
