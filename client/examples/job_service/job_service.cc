// A job service that survives the failure of nodes and of its own instances. Start several:
//
//   kvctl strong add --prefix '{jobs}:'
//   job_service NAME HOST:PORT...
//
// The instance with the lock is the scheduler: it queues a numbered job every 100 ms. All instances
// are workers: they add the square of the number to the hash {jobs}:results. Each job counts once.
#include <chrono>
#include <csignal>
#include <iostream>
#include <stop_token>
#include <string>
#include <syncstream>
#include <thread>
#include <vector>

#include <starling/client.h>

namespace {

using namespace std::chrono_literals;

constexpr auto queue_key = "{jobs}:queue";
constexpr auto group = "workers";

// Refuses a scheduler that has paused and has a successor.
constexpr auto schedule_script = R"(
  if tonumber(ARGV[1]) < tonumber(redis.call('HGET', KEYS[1], 'token') or 0) then return false end
  redis.call('HSET', KEYS[1], 'token', ARGV[1])
  return redis.call('XADD', KEYS[2], '*', 'number', redis.call('HINCRBY', KEYS[1], 'jobs', 1)))";

// Two workers may have the same job. Only the first one stores its result.
constexpr auto finish_script = R"(
  if redis.call('XACK', KEYS[1], ARGV[1], ARGV[2]) == 0 then return false end
  redis.call('XDEL', KEYS[1], ARGV[2])
  return redis.call('HINCRBY', KEYS[2], ARGV[3], ARGV[4]))";

void print(const std::string& line) { std::osyncstream(std::cout) << line << '\n' << std::flush; }

// Reports an error, and pauses before the caller retries.
template <typename T>
bool has_failed(const starling::Result<T>& result) {
  if (!result && result.error().reason != starling::ErrorReason::cancelled) {
    std::osyncstream(std::cerr) << result.error().message << '\n';
    std::this_thread::sleep_for(200ms);
  }
  return !result;
}

void schedule(const std::stop_token& stop, starling::Client* client) {
  while (!stop.stop_requested()) {
    const auto lock = client->lock("{jobs}:lock", {.ttl = 5s, .timeout = 24h, .stop = stop});
    if (has_failed(lock)) {
      continue;
    }
    const std::string token = std::to_string(lock->fencing_token());
    print("scheduler with token " + token);
    const auto script = client->script(schedule_script).with({.stop = lock->stop_token()});
    while (lock->is_held() && !stop.stop_requested()) {
      if (!has_failed(script.run({"{jobs}:schedule", queue_key}, {token}))) {
        std::this_thread::sleep_for(100ms);
      }
    }
    print(lock->is_held() ? "releasing the lock" : "lost the lock");
  }
}

// Prefers the jobs of workers that have died, and those whose delivery was lost.
starling::Result<std::vector<starling::StreamRecord>> next_jobs(starling::Client& client,
                                                                const std::string& name,
                                                                const std::stop_token& stop) {
  const auto queue = client.stream(queue_key).with({.stop = stop});
  const auto claimed = queue.claim(group, name, 3s, 10);
  if (claimed && !claimed->records.empty()) {
    return claimed->records;
  }
  return queue.read_group(group, name, 10, 2s);
}

void work(const std::stop_token& stop, starling::Client* client, const std::string& name) {
  while (!stop.stop_requested()) {
    const auto created = client->stream(queue_key).with({.stop = stop}).create_group(group);
    if (created || created.error().reason == starling::ErrorReason::group_exists ||
        !has_failed(created)) {
      break;
    }
  }
  while (!stop.stop_requested()) {
    const auto jobs = next_jobs(*client, name, stop);
    if (has_failed(jobs)) {
      continue;
    }
    for (const starling::StreamRecord& job : *jobs) {
      const std::string& number = job.fields.at("number");
      const std::string square = std::to_string(std::stoll(number) * std::stoll(number));
      // After a failure the job stays pending, and a worker claims it.
      has_failed(client->script(finish_script)
                     .run({queue_key, "{jobs}:results"}, {group, job.id.text(), number, square}));
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::cerr << "usage: job_service NAME HOST:PORT...\n";
    return 2;
  }
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  // A write of a strong key counts once, at whichever node the client retries it.
  starling::Client client({.endpoints = {argv + 2, argv + argc}, .retry_elsewhere = true});
  const std::jthread scheduler(schedule, &client);
  const std::jthread worker(work, &client, argv[1]);
  int signal = 0;
  sigwait(&signals, &signal);
  return 0;  // the destructors of the threads request their stop
}
