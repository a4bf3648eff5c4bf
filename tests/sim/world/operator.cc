#include "tests/sim/world/operator.h"

#include <algorithm>
#include <array>
#include <memory>
#include <ranges>
#include <utility>
#include <variant>
#include <vector>

namespace starling::sim {
namespace {

using wire::CommandCode;
using Page = std::vector<std::string>;

// One call of `kvctl salvage`. It sends one request after the other, and fails if a node does not
// answer.
class Salvage : public std::enable_shared_from_this<Salvage> {
 public:
  Salvage(Cluster& cluster, std::size_t from, std::size_t to, Salvaged done)
      : cluster_(cluster), from_(from), to_(to), done_(std::move(done)) {}

  void begin() {
    ask(to_, CommandCode::taken, {},
        [this](const wire::Result& taken) { page({std::get<std::string>(taken)}); });
  }

 private:
  static constexpr std::uint64_t patience_us = 20 * second;

  void page(Page args) {
    ask(from_, CommandCode::salvage, std::move(args), [this](const wire::Result& answer) {
      const Page& runs = std::get<Page>(answer);
      if (runs.empty()) {
        end({});
      } else {
        ask(to_, CommandCode::adopt, runs, [this](const wire::Result&) { page({}); });
      }
    });
  }

  void ask(std::size_t node, CommandCode code, Page args,
           std::function<void(const wire::Result&)> next) {
    const std::uint64_t turn = ++turn_;
    if (!cluster_.up(node)) {
      end(cluster_.name(node) + " is down");
      return;
    }
    cluster_.after(patience_us, [self = shared_from_this(), node, turn] {
      if (self->turn_ == turn) {
        self->end(self->cluster_.name(node) + " does not answer");
      }
    });
    wire::Request request;
    request.commands = {{code, 0, "", std::move(args), 0}};
    cluster_.request(
        node, std::move(request),
        [self = shared_from_this(), turn, next = std::move(next)](const wire::Response& response) {
          const wire::Result& answer = response.results.front();
          const auto* error = std::get_if<wire::Error>(&answer);
          if (self->turn_ == turn) {
            error != nullptr ? self->end(error->message) : next(answer);
          }
        });
  }

  void end(const std::string& problem) {
    ++turn_;
    std::exchange(done_, {})(problem);
  }

  Cluster& cluster_;
  std::size_t from_;
  std::size_t to_;
  Salvaged done_;
  std::uint64_t turn_ = 0;  // number of the current request; answers to earlier ones are ignored
};

bool is_refused(const Cluster& cluster, std::size_t node) {
  if (!cluster.up(node)) {
    return false;
  }
  const auto view = cluster.view(node);
  return !view.ready && view.not_ready_reasons().front().contains("kvctl salvage");
}

}  // namespace

void salvage(Cluster& cluster, std::size_t from, std::size_t to, Salvaged done) {
  std::make_shared<Salvage>(cluster, from, to, std::move(done))->begin();
}

bool forget(Cluster& cluster, std::uint64_t id) {
  bool somebody_waits = false;
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (is_refused(cluster, node)) {
      continue;  // it will never be ready; the operator replaces it next (seed 20261229102342)
    }
    if (!cluster.up(node) || !cluster.view(node).ready) {
      somebody_waits = true;  // it may still wait
    } else if (lists(cluster, node, id)) {
      somebody_waits = true;
      wire::Request request;
      request.commands = {{CommandCode::forget, 0, "", {std::to_string(id)}, 0}};
      cluster.request(node, std::move(request), {});
    }
  }
  if (somebody_waits) {
    for (const auto& [index, was] : cluster.judge().history().nodes()) {
      if (was.id == id) {
        cluster.judge().forgotten(index);
      }
    }
  }
  return somebody_waits;
}

bool lists(const Cluster& cluster, std::size_t node, std::uint64_t id) {
  return std::ranges::any_of(cluster.view(node).peers,
                             [&](const replica::PeerView& peer) { return peer.node == id; });
}

bool runs(const Cluster& cluster, std::uint64_t id) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (cluster.up(node) && cluster.view(node).node == id) {
      return true;
    }
  }
  return false;
}

// ---------------------------------------------------------------- accidents

void Operator::schedule(std::uint64_t within_us) {
  for (std::uint64_t i = random_.between(1, 3); i > 0; --i) {
    cluster_.after(random_.below(within_us), [this] { act(); });
  }
}

// A wiped disk alone may get a node refused: one that has joined through the lost member.
void Operator::begin_nothing_more() {
  over_ = true;
  if (!busy_with().empty() && !std::exchange(looks_, true)) {
    look_after_refused();
  }
}

// Works on at most two nodes at a time, so that the others continue.
void Operator::act() {
  const std::size_t node = random_.below(cluster_.size());
  if (!over_ && patients_.size() < 2 && !patients_.contains(node) && well(node) &&
      other(node) != node) {
    static constexpr std::array<void (Operator::*)(std::size_t), 3> actions = {
        &Operator::damage, &Operator::copy, &Operator::lose_patience};
    (this->*actions[random_.below(actions.size())])(node);
    if (!std::exchange(looks_, true)) {
      look_after_refused();
    }
  }
}

// A restored disk may turn a process into one that the others take for ended.
void Operator::look_after_refused() {
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    if (!patients_.contains(node) && refused(node)) {
      patients_[node] = "is refused";
      save(node, cluster_.view(node).node);
    }
  }
  soon([this] { look_after_refused(); });
}

std::string Operator::busy_with() const {
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    if (const auto patient = patients_.find(node); patient != patients_.end() || refused(node)) {
      return cluster_.name(node) + ", which " +
             (patient != patients_.end() ? patient->second : "is refused");
    }
  }
  return {};
}

void Operator::begin(std::size_t node, const char* kind, const std::string& what) {
  cluster_.coverage().hit(std::string("fault ") + kind);
  cluster_.note(cluster_.name(node) + " " + what);
  patients_[node] = what;
}

void Operator::damage(std::size_t node) {
  begin(node, "corrupt directory", "has a corrupt directory");
  const std::uint64_t id = cluster_.view(node).node;
  cluster_.kill(node);
  cluster_.disk(node).damage();
  cluster_.start(node);
  soon([this, node, id] { replace(node, id); });
}

// Another node loses its directory and starts on a copy of this one's. There must be a third node
// that both can reach, because the two do not replicate with each other.
void Operator::copy(std::size_t node) {
  const std::size_t copy = other(node);
  const auto nodes = std::views::iota(std::size_t{0}, cluster_.size());
  const auto reachable = [this](std::size_t one) { return well(one) && !patients_.contains(one); };
  if (std::ranges::count_if(nodes, reachable) < 3) {
    return;
  }
  begin(node, "copied directory", "has its directory copied");
  patients_[copy] = "runs on a copy";
  const std::uint64_t lost = cluster_.view(copy).node;
  auto directory = cluster_.disk(node).backup();
  cluster_.kill(copy);
  cluster_.restore(copy, std::move(directory));
  cluster_.judge().copied(node, copy);
  cluster_.start(copy);
  forget_everywhere(lost, [] {});
  cluster_.after(random_.between(second, 20 * second),
                 [this, node, copy] { end_copy(node, copy); });
}

// Cuts a node off, perhaps before any node has heard of its process. The operator takes it for
// dead.
void Operator::lose_patience(std::size_t node) {
  begin(node, "forgotten member", "is cut off, and will be forgotten");
  const std::uint64_t id = cluster_.view(node).node;
  if (random_.chance(0.3)) {
    cluster_.kill(node);
    cluster_.start(node);
  }
  order(node, CommandCode::partition);
  cluster_.after(random_.between(second, 15 * second), [this, node, id] {
    forget_everywhere(id, [this, node, id] {
      order(node, CommandCode::heal);
      wait_for_refusal(node, id);
    });
  });
}

// ---------------------------------------------------------------- remedies

// Waits until the forgotten node is refused. That may never happen: the node that forgot it may
// have lost its disk before it told the others, or the forgotten node has lost its own and is a new
// member.
void Operator::wait_for_refusal(std::size_t node, std::uint64_t id) {
  if (refused(node)) {
    save(node, id);
  } else if (well(node) && (!runs(cluster_, id) || (over_ && all_list(id)))) {
    end(node);
  } else {
    soon([this, node, id] { wait_for_refusal(node, id); });
  }
}

// Ends the state with two processes on copies of one directory. One of them gets an empty
// directory: the refused one, if there is one. The other restarts with a later epoch, which seals
// the origins of both.
void Operator::end_copy(std::size_t original, std::size_t copy) {
  const auto later = [&] { soon([this, original, copy] { end_copy(original, copy); }); };
  if (!cluster_.up(original) || !cluster_.up(copy)) {
    later();
    return;
  }
  if (cluster_.view(original).node != cluster_.view(copy).node) {
    for (const std::size_t node : {original, copy}) {  // one of the two was wiped meanwhile
      cluster_.kill(node);
      cluster_.start(node);
      wait_until_well(node);
    }
    return;
  }
  const std::size_t victim = refused(original)     ? original
                             : refused(copy)       ? copy
                             : random_.chance(0.5) ? original
                                                   : copy;
  const std::size_t survivor = victim == copy ? original : copy;
  if (!refused(victim) && !(well(survivor) && all_have_what(victim))) {
    later();
    return;
  }
  cluster_.kill(survivor);
  cluster_.start(survivor);
  end(survivor);
  refused(victim) ? save(victim, 0) : replace(victim, 0);
}

void Operator::save(std::size_t node, std::uint64_t id) {
  const std::size_t to = other(node);
  const auto again = [this, node, id] { soon([this, node, id] { save(node, id); }); };
  if (to == node || !cluster_.up(node)) {
    again();
    return;
  }
  sim::salvage(cluster_, node, to, [this, node, id, to, again](const std::string& problem) {
    if (problem.empty()) {
      cluster_.judge().saved(node, to);
      cluster_.coverage().hit("branch refused node salvaged");
    } else if (problem.contains("no longer holds") || ++vain_tries_[id] > max_tries) {
      cluster_.coverage().hit("branch salvage comes too late");  // `kvctl export` is left
    } else {
      again();
      return;
    }
    replace(node, id);
  });
}

void Operator::replace(std::size_t node, std::uint64_t id) {
  cluster_.kill(node);
  cluster_.wipe(node);
  cluster_.separates_empty_nodes = true;
  cluster_.start(node);
  forget_everywhere(id, [this, node] { wait_until_well(node); });
}

void Operator::wait_until_well(std::size_t node) {
  if (well(node)) {
    end(node);
  } else if (refused(node)) {
    save(node, cluster_.view(node).node);
  } else {
    soon([this, node] { wait_until_well(node); });
  }
}

// After everything has healed, a running node is not away and cannot be forgotten.
void Operator::forget_everywhere(std::uint64_t id, const std::function<void()>& then) {
  if (!(over_ && runs(cluster_, id)) && forget(cluster_, id)) {
    soon([this, id, then] { forget_everywhere(id, then); });
  } else {
    then();
  }
}

// ---------------------------------------------------------------- state of nodes

void Operator::order(std::size_t node, CommandCode code) {
  if (cluster_.up(node)) {
    wire::Request request;
    request.commands = {{code, 0, "", {}, 0}};
    cluster_.request(node, std::move(request), {});
  }
}

bool Operator::refused(std::size_t node) const { return is_refused(cluster_, node); }

bool Operator::well(std::size_t node) const {
  return cluster_.up(node) && cluster_.view(node).ready;
}

bool Operator::all_list(std::uint64_t id) const {
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    if (!well(node) || (cluster_.view(node).node != id && !lists(cluster_, node, id))) {
      return false;
    }
  }
  return true;
}

bool Operator::all_have_what(std::size_t node) const {
  if (!well(node)) {
    return false;
  }
  const VersionVector applied = cluster_.view(node).applied;
  for (std::size_t other = 0; other < cluster_.size(); ++other) {
    if (well(other) && !applied.leq(cluster_.view(other).applied)) {
      return false;
    }
  }
  return true;
}

std::size_t Operator::other(std::size_t node) {
  const std::size_t first = random_.below(cluster_.size());
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const std::size_t other = (first + i) % cluster_.size();
    if (other != node && well(other) && !patients_.contains(other)) {
      return other;
    }
  }
  return node;
}

}  // namespace starling::sim
