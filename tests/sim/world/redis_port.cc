#include "tests/sim/world/redis_port.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>

#include "common/error.h"
#include "server/replica/state_machine/strong_state.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"
#include "server/scripts/sha1.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/base/timeline.h"
#include "tests/sim/world/fiber_command.h"

namespace starling::sim {
namespace {

using wire::ErrorCode;
using wire::Result;

void put_request(std::string& out, const Words& words) {
  out += "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
}

Words as_script(const std::vector<wire::Command>& commands) {
  Words keys;
  Words words{std::to_string(commands.size())};
  for (const wire::Command& command : commands) {
    for (std::size_t key = keys_of_words(command.args); key > 0; --key) {
      keys.push_back(command.args[place_of_key(command.args) + key - 1]);
    }
    words.push_back(std::to_string(command.args.size()));
    words.insert(words.end(), command.args.begin(), command.args.end());
  }
  const auto sha = scripts::sha1_hex(script_of_commands);
  Words request{"EVALSHA", std::string(scripts::view(sha)), std::to_string(keys.size())};
  request.insert(request.end(), keys.begin(), keys.end());
  request.insert(request.end(), words.begin(), words.end());
  return request;
}

// Redis errors differ by text, but the checkers compare their meaning.
wire::Error error_of(std::string_view reply) {
  // A refused EXEC has the meaning of its cause.
  constexpr std::string_view refused_exec = "EXECABORT Transaction discarded because of: ";
  const std::string_view text =
      reply.substr(reply.starts_with(refused_exec) ? refused_exec.size() : 0);
  const auto has = [&](std::string_view part) { return text.find(part) != std::string_view::npos; };
  // BUSY: a script has taken turns for five seconds.
  const bool is_later = text.starts_with("NOSCRIPT") || text.starts_with("BUSY ");
  const ErrorCode code = text.starts_with("WRONGTYPE")                  ? ErrorCode::wrong_type
                         : text.starts_with("LOADING")                  ? ErrorCode::not_ready
                         : is_later                                     ? ErrorCode::busy
                         : has("disk is nearly full")                   ? ErrorCode::no_space
                         : has("work once every member knows")          ? ErrorCode::refused
                         : has("would overflow")                        ? ErrorCode::overflow
                         : has("not an integer") || has("not a number") ? ErrorCode::not_a_number
                                                                        : ErrorCode::bad_request;
  return {code, std::string(reply)};
}

// Parses RESP2 replies. Every list becomes a list of strings.
class Replies {
 public:
  explicit Replies(std::string_view bytes) : rest_(bytes) {}

  // nullopt if the reply is not complete yet.
  std::optional<Result> next() {
    const auto head = line();
    if (!head) {
      return std::nullopt;
    }
    const std::string_view text = head->substr(1);
    switch (head->front()) {
      case '+':
        return text == "OK" ? Result(wire::Ok{}) : Result(std::string(text));
      case '-':
        return error_of(text);
      case ':':
        return number(text);
      case '$':
        return number(text) < 0 ? std::optional<Result>(wire::Nil{})
                                : as_result(bytes(static_cast<std::size_t>(number(text))));
      default:
        return number(text) < 0 ? std::optional<Result>(wire::Nil{})
                                : list(static_cast<std::size_t>(number(text)));
    }
  }
  std::optional<std::vector<Result>> one() {
    auto one = next();
    return one ? std::optional(std::vector<Result>{std::move(*one)}) : std::nullopt;
  }
  // The same for the reply to EXEC: returns the replies in it.
  std::optional<std::vector<Result>> many() {
    if (!rest_.starts_with('*') || rest_.starts_with("*-1")) {
      return one();
    }
    const auto head = line();
    std::vector<Result> results;
    for (std::int64_t left = head ? number(head->substr(1)) : 0; left > 0; --left) {
      auto one = next();
      if (!one) {
        return std::nullopt;
      }
      results.push_back(std::move(*one));
    }
    return head ? std::optional(std::move(results)) : std::nullopt;
  }

 private:
  static std::int64_t number(std::string_view digits) {
    std::int64_t value = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return value;
  }
  static std::optional<Result> as_result(std::optional<std::string> text) {
    return text ? std::optional<Result>(std::move(*text)) : std::nullopt;
  }
  std::optional<std::string_view> line() {
    const std::size_t end = rest_.find("\r\n");
    if (end == std::string_view::npos) {
      return std::nullopt;
    }
    const std::string_view line = rest_.substr(0, end);
    rest_.remove_prefix(end + 2);
    return line;
  }
  std::optional<std::string> bytes(std::size_t count) {
    if (rest_.size() < count + 2) {
      return std::nullopt;
    }
    std::string bytes(rest_.substr(0, count));
    rest_.remove_prefix(count + 2);
    return bytes;
  }
  std::optional<Result> list(std::size_t count) {
    std::vector<std::string> texts;
    for (; count > 0; --count) {
      auto one = next();
      if (!one) {
        return std::nullopt;
      }
      if (auto* text = std::get_if<std::string>(&*one)) {
        texts.push_back(std::move(*text));
      } else if (const auto* integer = std::get_if<std::int64_t>(&*one)) {
        texts.push_back(std::to_string(*integer));
      } else if (auto* inner = std::get_if<std::vector<std::string>>(&*one)) {
        std::ranges::move(*inner, std::back_inserter(texts));
      } else {
        texts.emplace_back(std::holds_alternative<wire::Ok>(*one) ? "OK" : "nil");
      }
    }
    return texts;
  }

  std::string_view rest_;
};

// Sorts replies that have no defined order.
void sort_reply(const Words& words, Result& result) {
  auto* list = std::get_if<std::vector<std::string>>(&result);
  if (list == nullptr) {
    return;
  }
  const std::string name = resp::upper_case(words.front());
  if (name == "SMEMBERS" || name == "KEYS" || name == "HKEYS" || name == "SUNION") {
    std::ranges::sort(*list);
  } else if (name == "HGETALL") {
    std::vector<std::pair<std::string, std::string>> fields;
    for (std::size_t i = 0; i + 1 < list->size(); i += 2) {
      fields.emplace_back(std::move((*list)[i]), std::move((*list)[i + 1]));
    }
    std::ranges::sort(fields);
    list->clear();
    for (auto& [field, value] : fields) {
      list->push_back(std::move(field));
      list->push_back(std::move(value));
    }
  }
}

}  // namespace

// A long command that takes its turns after random pauses. Most pauses are short; some are so long
// that other clients do much in between.
class RedisPort::LongCommand final : public FiberCommand {
 public:
  LongCommand(RedisPort& port, CommandFn work, Clock clock, const Pace& pace)
      : FiberCommand(std::move(work), std::move(clock), pace,
                     [&port, max = port.in_turns_->is_steady ? 4 : port.random_.between(2, 40)] {
                       return static_cast<std::size_t>(port.random_.between(1, max));
                     }),
        port_(port),
        run_(port.begin_long()),
        pause_us_(longest_pause_us(port.random_)) {
    wait();
  }

  bool take_turn() override {
    const replica::Now now = port_.shell_.now();
    if (now.monotonic_us < due_us_) {
      return false;
    }
    run_->before = port_.own();
    run_->times.push_back({port_.replica_.expiry_ms(now), port_.replica_.deadline_offsets()});
    const bool ended = FiberCommand::take_turn();
    run_->ended = ended;
    const bool is_its_answers = ended && run_->parts == 0 && !run_->abandoned;
    if (port_.own() > run_->before && !is_its_answers) {
      port_.wrote_part(run_);
    }
    if (!ended) {
      wait();
    }
    return ended;
  }

 private:
  static std::uint64_t longest_pause_us(Random& random) {
    return random.chance(0.5) ? 4 * ms : random.chance(0.5) ? 150 * ms : 1'500 * ms;
  }
  void wait() {
    const std::uint64_t max_us = std::min(pause_us_, port_.in_turns_->longest_pause_us);
    const std::uint64_t delay_us = port_.in_turns_->is_steady ? port_.in_turns_->longest_pause_us
                                                              : port_.random_.between(200, max_us);
    due_us_ = port_.shell_.now().monotonic_us + delay_us;
    port_.shell_.wake(delay_us);
  }

  RedisPort& port_;
  std::shared_ptr<LongRun> run_;
  std::uint64_t pause_us_;
  std::uint64_t due_us_ = 0;
};

class RedisPort::Node final : public resp::Backend {
 public:
  explicit Node(RedisPort& port) : port_(port), server_(*this, options(port)) {}

  [[nodiscard]] resp::Server& server() { return server_; }

  [[nodiscard]] replica::Replica& replica() override { return port_.replica_; }
  [[nodiscard]] replica::Now now() const override { return port_.shell_.now(); }
  // `bytes` is 0 if a session has written output outside of a command.
  void want_tick(std::size_t bytes) override {
    if (bytes == 0) {
      (void)server_
          .take_sessions_to_flush();  // otherwise the server would not report its next output
      port_.look();
    }
  }
  void fetch(std::vector<std::string>, std::function<void()> done) override {
    const std::uint64_t delay_us = port_.random_.between(50, 20 * ms);
    fetches_.emplace(port_.shell_.now().monotonic_us + delay_us, std::move(done));
    port_.shell_.wake(delay_us);
  }
  void end_fetches() {
    while (!fetches_.empty() && fetches_.begin()->first <= port_.shell_.now().monotonic_us) {
      const auto done = fetches_.extract(fetches_.begin());
      done.mapped()();
    }
  }
  void wake_by(std::uint64_t monotonic_us) override {
    const std::uint64_t now_us = port_.shell_.now().monotonic_us;
    if (wake_us_ <= now_us || monotonic_us < wake_us_) {
      wake_us_ = std::max(monotonic_us, now_us + 1);
      port_.shell_.wake(wake_us_ - now_us);
    }
  }
  [[nodiscard]] bool tick_is_full() const override { return port_.replica_.tick_full(); }
  [[nodiscard]] std::uint64_t random() override { return port_.random_.next(); }
  [[nodiscard]] resp::NodeFacts facts() const override { return {}; }
  void log_line(bool, std::string_view) override {}
  Expected<void> change(const NewOptions&) override { return {}; }
  void shut_down() override {}

 private:
  static resp::Options options(RedisPort& port) {
    resp::Options options;
    if (port.in_turns_) {
      options.long_cells = port.in_turns_->long_cells;
      options.pace.ops_per_part = port.in_turns_->ops_per_part;
      options.start_long = [&port](resp::LongCommand::CommandFn work,
                                   resp::LongCommand::Clock clock, resp::LongCommand::Pace pace) {
        return std::make_unique<LongCommand>(port, std::move(work), std::move(clock), pace);
      };
    }
    return options;
  }

  RedisPort& port_;
  resp::Server server_;
  std::multimap<std::uint64_t, std::function<void()>> fetches_;  // by the time when they end
  std::uint64_t wake_us_ = 0;                                    // the earliest requested time
};

struct RedisPort::Connection {
  explicit Connection(resp::Server& server) : session(server, "client", "node") {}
  resp::Session session;
  std::uint8_t db = 0;
};

RedisPort::RedisPort(replica::Replica& replica, Shell shell, const std::optional<InTurns>& in_turns,
                     std::uint64_t seed)
    : replica_(replica),
      self_(replica.view(shell.now()).origin),
      shell_(std::move(shell)),
      in_turns_(in_turns),
      random_(seed),
      node_(std::make_unique<Node>(*this)) {}

// A session that ends may ask for a tick, and `look` must then find no half-destroyed request.
RedisPort::~RedisPort() {
  const auto pending = std::exchange(pending_, {});
  graveyard_.clear();
  kept_.clear();
}

std::vector<resp::Reply> RedisPort::ask_at_once(const std::vector<Words>& reads) {
  resp::Session session(node_->server(), "reader", "node");
  std::string requests;
  for (const Words& words : reads) {
    put_request(requests, words);
  }
  session.received(requests);
  while (session.blocked().reason() == resp::BlockReason::disk_read) {
    session.resume();  // the simulated cache does not depend on the fetch
  }
  std::vector<resp::Reply> replies;
  resp::ReplyParser parser;
  for (std::string_view output = session.output(); auto reply = parser.parse(output);) {
    replies.push_back(std::move(*reply));
  }
  return replies;
}

void RedisPort::ask(replica::RequestId id, const wire::Request& request) {
  bury();
  auto connection = request.id == 0 ? nullptr : kept_[request.id];
  if (connection == nullptr) {
    connection = std::make_shared<Connection>(node_->server());
    if (request.id != 0) {
      kept_[request.id] = connection;
    }
  }
  PendingRequest pending{connection, request.commands, 1, own(), nullptr, false};
  std::string bytes;
  const std::uint8_t db = request.commands.front().db;
  if (connection->db != db) {
    connection->db = db;
    put_request(bytes, {"SELECT", std::to_string(db)});
    ++pending.replies;
  }
  const bool several = request.commands.size() > 1;
  // A connection that stays open may have said WATCH, which counts for EXEC.
  const bool is_steady = in_turns_ && in_turns_->is_steady;
  if (several && request.id == 0 && (is_steady || random_.chance(0.5)) && fits_a_script(request)) {
    put_request(bytes, as_script(request.commands));
    pending.by_script = true;
  } else if (several) {
    put_request(bytes, {"MULTI"});
    for (const wire::Command& command : request.commands) {
      put_request(bytes, command.args);
    }
    put_request(bytes, {"EXEC"});
    pending.replies += request.commands.size() + 1;
  } else {
    put_request(bytes, request.commands.front().args);
  }
  pending_.emplace(id, std::move(pending));
  connection->session.received(bytes);
}

// The comparison of nodes at the end of a seed only reads, and must not need the script.
bool RedisPort::fits_a_script(const wire::Request& request) const {
  bool writes = false;
  for (const wire::Command& command : request.commands) {
    const resp::CommandInfo* known = resp::find_command(command.args.front());
    writes = writes || (known != nullptr && known->has(resp::flag::write));
    if (command.args.front() == "SCRIPT") {
      return false;
    }
  }
  return writes;
}

// A read ends with its client. A write goes on.
void RedisPort::give_up(replica::RequestId id) {
  if (const auto pending = pending_.find(id); pending != pending_.end()) {
    if (pending->second.run != nullptr) {
      pending->second.run->abandoned = true;
    }
    pending->second.connection->session.client_gone();
    graveyard_.push_back(pending->second.connection);
    pending_.erase(pending);
  }
}

void RedisPort::bury() {
  std::erase_if(graveyard_, [](const auto& one) { return !one->session.runs_long_command(); });
}

void RedisPort::resume() {
  bury();
  for (auto& [id, pending] : pending_) {
    pending.before = own();
  }
  node_->end_fetches();
  node_->server().resume();
}

// ---------------------------------------------------------------- long commands

// Registers the one session that has begun a long command since the last call. A script may begin
// again.
std::shared_ptr<LongRun> RedisPort::begin_long() {
  auto run = std::make_shared<LongRun>();
  run->begun_at = replica_.applied();
  run->times.push_back({replica_.expiry_ms(shell_.now()), replica_.deadline_offsets()});
  const auto pending = std::ranges::find_if(pending_, [](const auto& one) {
    return (one.second.run == nullptr || one.second.run->ended) &&
           one.second.connection->session.runs_long_command();
  });
  if (pending != pending_.end()) {
    run->id = pending->first;
    pending->second.run = run;
  }
  return run;
}

void RedisPort::wrote_part(const std::shared_ptr<LongRun>& run) {
  ++run->parts;
  RedisAnswer part;
  part.id = run->id;
  part.response.token = replica_.applied();
  part.before = run->before;
  part.run = run;
  part.is_part = true;
  answers_.push_back(std::move(part));
}

bool RedisPort::works() const {
  return std::ranges::any_of(
             pending_,
             [](const auto& one) { return one.second.connection->session.runs_long_command(); }) ||
         std::ranges::any_of(graveyard_,
                             [](const auto& one) { return one->session.runs_long_command(); });
}

bool RedisPort::works_for(replica::RequestId id) const {
  const auto pending = pending_.find(id);
  return pending != pending_.end() && pending->second.connection->session.runs_long_command();
}

bool RedisPort::writes_locked_key(const wire::Request& request) const {
  const replica::KeyLocks& locks = replica_.locks();
  return locks.any() && std::ranges::any_of(request.commands, [&](const wire::Command& command) {
           const std::vector<std::string_view> words(command.args.begin(), command.args.end());
           const resp::CommandInfo* known = resp::find_command(words.front());
           return known != nullptr && known->has(resp::flag::write) &&
                  std::ranges::any_of(resp::key_positions(*known, words), [&](std::size_t place) {
                    return !locks.allows(command.db, words[place], replica::KeyLocks::Use::write);
                  });
         });
}

void RedisPort::look() {
  for (auto it = pending_.begin(); it != pending_.end();) {
    PendingRequest& pending = it->second;
    Replies replies(pending.connection->session.output());
    // An open reply is taken back if its request has met a strong key.
    bool complete = replica_.strong_state().rules() == nullptr ||
                    !pending.connection->session.replies().is_open();
    for (std::size_t i = 1; i < pending.replies && complete; ++i) {
      complete = replies.next().has_value();
    }
    auto results = !complete                     ? std::nullopt
                   : pending.commands.size() > 1 ? replies.many()
                                                 : replies.one();
    if (!results) {
      ++it;
      continue;
    }
    for (std::size_t i = 0; i < std::min(results->size(), pending.commands.size()); ++i) {
      sort_reply(pending.commands[i].args, (*results)[i]);
    }
    RedisAnswer answer;
    answer.id = it->first;
    answer.response.token = replica_.applied();
    answer.response.results = std::move(*results);
    answer.before = pending.run != nullptr ? pending.run->before : pending.before;
    answer.expiry = {replica_.expiry_ms(shell_.now()), replica_.deadline_offsets()};
    answer.run = pending.run;
    answer.by_script = pending.by_script;
    answers_.push_back(std::move(answer));
    pending.connection->session.output().clear();
    graveyard_.push_back(pending.connection);
    it = pending_.erase(it);
  }
  for (auto& [id, pending] : pending_) {
    pending.before = own();
  }
}

std::vector<RedisAnswer> RedisPort::take_answers() { return std::exchange(answers_, {}); }

}  // namespace starling::sim
