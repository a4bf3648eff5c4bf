#include "tests/sim/world/strong_clients.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "tests/sim/base/describe.h"
#include "tests/sim/checkers/final_checks.h"

namespace starling::sim {
namespace {

constexpr std::uint64_t lease_ms = 700;
constexpr std::uint64_t strong_client_timeout_us = 7 * second;
constexpr const char* compare_script =
    "if (redis.call('GET', ARGV[1]) or 'nil') ~= ARGV[2] then return 0 end "
    "redis.call('SET', ARGV[1], ARGV[3]) return 1";

std::string history_text(const wire::Result& result) {
  const auto* list = std::get_if<std::vector<std::string>>(&result);  // of BLPOP
  const auto* text = list != nullptr ? &list->back() : std::get_if<std::string>(&result);
  return text != nullptr ? *text : describe(result);
}

wire::Request redis_request(std::uint64_t connection, const std::vector<Words>& commands) {
  wire::Request request;
  request.id = connection;
  for (const Words& words : commands) {
    request.commands.push_back(redis_command(words));
  }
  return request;
}

}  // namespace

void StrongClients::begin(std::size_t clients) {
  for (running_ = 0; running_ < clients; ++running_) {
    next({running_ % cluster_.size(), ++last_number_});
  }
}

void StrongClients::next(Client client) {
  cluster_.after(random_.below(random_.chance(0.5) ? 2 * ms : 120 * ms), [this, client]() mutable {
    if (is_over_) {
      --running_;
    } else if (!cluster_.up(client.node) || random_.chance(0.02)) {
      next({random_.below(cluster_.size()), ++last_number_});
    } else {
      act(client);
    }
  });
}

// A paused node gets the request when it continues.
void StrongClients::send(Client client, wire::Request request, Then then) {
  struct Attempt {
    Then then;
    replica::RequestId id = 0;
  };
  const auto attempt = std::make_shared<Attempt>(std::move(then));
  const auto finish = [attempt](const std::vector<wire::Result>& results) {
    if (attempt->then) {
      std::exchange(attempt->then, nullptr)(results);
    }
  };
  cluster_.after(cluster_.pause_left_us(client.node), [=, this] {
    if (cluster_.up(client.node) && attempt->then) {
      attempt->id =
          cluster_.request(client.node, request,
                           [finish](const wire::Response& response) { finish(response.results); });
    }
  });
  // Most clients notice at once that their node has died.
  const auto look = [=, this, until_us = cluster_.now_us() + strong_client_timeout_us](
                        const auto& again) -> void {
    if (!attempt->then) {
      return;
    }
    if (cluster_.now_us() < until_us &&
        (attempt->id == 0 ? cluster_.up(client.node) : cluster_.is_unanswered(attempt->id))) {
      cluster_.after(200 * ms, [again] { again(again); });
      return;
    }
    cluster_.give_up(client.node, attempt->id);
    finish({});
  };
  cluster_.after(200 * ms, [look] { look(look); });
}

void StrongClients::send(Client client, const std::vector<Words>& commands, Then then) {
  send(client, redis_request(client.connection, commands), std::move(then));
}

void StrongClients::operate(Client client, KeyOperation operation, wire::Request request,
                            ResultOf result_of) {
  operation.begin_us = cluster_.now_us();
  send(client, std::move(request), [=, this](const std::vector<wire::Result>& results) mutable {
    const auto* error = results.empty() ? nullptr : std::get_if<wire::Error>(&results.back());
    if (results.empty() ||
        (error != nullptr && error->reason == wire::ErrorReason::outcome_unknown)) {
      cluster_.coverage().hit("strong outcome unknown");
      history_.push_back(operation);
      client.connection = ++last_number_;
    } else if (error != nullptr) {
      cluster_.coverage().hit("strong request refused");
      if (error->code == wire::ErrorCode::bad_request &&
          !error->message.starts_with("CLUSTERDOWN")) {
        cluster_.judge().complain("R10.3", "a valid request is answered " + error->message);
      }
    } else if (std::string result = result_of(results.back()); !result.empty()) {
      ++answers_;
      operation.end_us = cluster_.now_us();
      operation.result = std::move(result);
      history_.push_back(operation);
    }
    next(client);
  });
}

// Keys change, so that none has many operations without a result.
std::string StrongClients::key_of(const char* kind) {
  return std::string("s:") + kind + std::to_string(history_.size() / 200);
}

void StrongClients::act(Client client) {
  const std::string value = std::to_string(++last_number_);
  const std::string text = key_of("text");
  const std::string number = key_of("number");
  const std::string queue = key_of("queue");
  const auto run = [&](const std::string& key, Words operation, const std::vector<Words>& commands,
                       const ResultOf& result_of = history_text) {
    operate(client, {.key = key, .words = std::move(operation)},
            redis_request(client.connection, commands), result_of);
  };
  wire::Request native;
  switch (random_.below(17)) {
    case 0:
      return run(text, {"GET"}, {{"GET", text}});
    case 1:
      return run(text, {"SET", value}, {{"SET", text, value}});
    case 2:
      return run(text, {"SETNX", value}, {{"SETNX", text, value}});
    case 3:
      return run(text, {"DEL"}, {{"DEL", text}});
    case 4:
    case 5:
      return compare_and_set(client, text, value);
    case 6:
      return run(number, {"INCR"}, {{"INCR", number}});
    case 7:
      return run(number, {"INCR"}, {{"HINCRBY", number + "h", "f", "1"}, {"INCR", number}});
    case 8:
      native.op_id = OpId{1, last_number_};
      native.commands = {{wire::CommandCode::incr, 0, number, {}, 1}};
      return operate(client, {.key = number, .words = {"INCR"}}, native, history_text);
    case 9:
      native.commands = {{wire::CommandCode::get, 0, number, {}, 0}};
      return operate(client, {.key = number, .words = {"GET"}}, native, history_text);
    case 10:
    case 11:
      return run(queue, {"RPUSH", value}, {{"RPUSH", queue, value}});
    case 12:
      return run(queue, {"LPOP"}, {{"LPOP", queue}});
    case 13:
      return run(queue, {"LPOP"}, {{"BLPOP", queue, "0.3"}});
    case 14:
      return take_lease(client);
    case 15:
      return leave_queue(client, "s:queue-left" + value);
    default:
      return write_ordinary(client);
  }
}

// By a script that declares no key, or by WATCH.
void StrongClients::compare_and_set(Client client, const std::string& key,
                                    const std::string& value) {
  const auto failed = [](const std::vector<wire::Result>& results) {
    return results.empty() || std::holds_alternative<wire::Error>(results.back());
  };
  const bool watches = random_.chance(0.5);
  const std::uint64_t lifetime = cluster_.lifetime(client.node);
  const auto give_up = [this, client] { next({client.node, ++last_number_}); };
  const auto swap = [=, this](const std::vector<wire::Result>& read) {
    if (failed(read) || cluster_.lifetime(client.node) != lifetime) {
      return give_up();
    }
    const std::string old = history_text(read.back());
    const std::vector<Words> commands =
        watches ? std::vector<Words>{{"PING"}, {"SET", key, value}}
                : std::vector<Words>{{"EVAL", compare_script, "0", key, old, value}};
    operate(client, {.key = key, .words = {"CAS", old, value}},
            redis_request(client.connection, commands), [watches](const wire::Result& result) {
              return !watches ? history_text(result) : history_text(result) == "ok" ? "1" : "";
            });
  };
  send(client, {watches ? Words{"WATCH", key} : Words{"PING"}},
       [=, this](const std::vector<wire::Result>& watched) {
         failed(watched) ? give_up() : send(client, {{"GET", key}}, swap);
       });
}

void StrongClients::take_lease(Client client) {
  const std::uint64_t begin_us = cluster_.now_us();
  send(client, {{"SET", "s:lease", "x", "NX", "PX", std::to_string(lease_ms)}},
       [=, this](const std::vector<wire::Result>& results) {
         if (!results.empty() && std::holds_alternative<wire::Ok>(results.back())) {
           leases_.push_back({begin_us, cluster_.now_us()});
         }
         next({client.node, results.empty() ? ++last_number_ : client.connection});
       });
}

// A worker waits and closes its connection. The history leaves it out, so it must not take the job
// that its node pushes afterwards (I15).
void StrongClients::leave_queue(Client client, const std::string& queue) {
  if (cluster_.pause_left_us(client.node) > 0) {
    return next(client);
  }
  const std::uint64_t lifetime = cluster_.lifetime(client.node);
  const auto worker = cluster_.request(client.node, redis_request(0, {{"BLPOP", queue, "0"}}), {});
  cluster_.after(random_.below(random_.chance(0.5) ? 10 * ms : 300 * ms), [=, this] {
    if (!cluster_.up(client.node) || cluster_.lifetime(client.node) != lifetime) {
      return next(client);
    }
    cluster_.give_up(client.node, worker);
    cluster_.coverage().hit("strong worker leaves");
    operate(client, {.key = queue, .words = {"RPUSH", "job"}},
            redis_request(client.connection, {{"RPUSH", queue, "job"}}), history_text);
  });
}

// Batches depend on these writes.
void StrongClients::write_ordinary(Client client) {
  send(client, {{"INCR", "ordinary" + std::to_string(random_.below(8))}},
       [=, this](const std::vector<wire::Result>& results) {
         next({client.node, results.empty() ? ++last_number_ : client.connection});
       });
}

bool StrongClients::read_all(std::size_t node) {
  std::set<std::string> keys;
  for (const KeyOperation& operation : history_) {
    keys.insert(operation.key);
  }
  for (const std::string& key : keys) {
    const std::string name = key.starts_with("s:queue") ? "LPOP" : "GET";
    for (bool goes_on = true; goes_on;) {
      const std::uint64_t begin_us = cluster_.now_us();
      const auto answer = ask(cluster_, node, redis_command(Words{name, key}));
      if (!answer || std::holds_alternative<wire::Error>(answer->results.front())) {
        return false;
      }
      history_.push_back(
          {key, begin_us, cluster_.now_us(), history_text(answer->results.front()), {name}});
      goes_on = name == "LPOP" && history_.back().result != "nil";
      cluster_.run_for(1);
    }
  }
  return true;
}

void StrongClients::check() {
  if (std::string problem = find_nonlinearizable(history_); !problem.empty()) {
    cluster_.judge().complain("I9", std::move(problem));
  }
  // Whichever of two leases came first, the other began only after it had run out. A deadline has
  // whole milliseconds.
  const auto may_precede = [](const Lease& first, const Lease& second) {
    return first.begin_us + (lease_ms - 1) * ms <= second.end_us;
  };
  for (std::size_t i = 0; i < leases_.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (!may_precede(leases_[i], leases_[j]) && !may_precede(leases_[j], leases_[i])) {
        cluster_.judge().complain(
            "R10.5", "a lock had two holders at " + std::to_string(leases_[i].end_us) + " us");
      }
    }
  }
  cluster_.coverage().hit("strong lease", leases_.size());
}

}  // namespace starling::sim
