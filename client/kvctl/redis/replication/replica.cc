#include "client/kvctl/redis/replication/replica.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/kvctl/redis/stream_ids.h"
#include "common/try.h"

namespace starling::migration {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds poll_interval = 100ms;  // at the flag that ends the thread
constexpr std::chrono::milliseconds attempt_timeout = 2s;   // of one attempt to connect again

// The value of a fact in the reply to INFO, and all that follows it.
std::optional<std::string_view> fact_in(std::string_view info, std::string_view name) {
  const std::size_t found = info.find(name);
  return found == std::string_view::npos ? std::nullopt
                                         : std::optional(info.substr(found + name.size()));
}

// Empty if the server has no such id.
std::string id_in(std::string_view info, std::string_view name) {
  const std::string_view id = fact_in(info, name).value_or("");
  return std::string(id.substr(0, id.find('\r')));
}

RedisResult<StreamPosition> head_in(std::string_view info) {
  const auto offset = fact_in(info, "\nmaster_repl_offset:");
  if (!offset) {
    return std::unexpected(RedisError("it cannot be followed: INFO has no master_repl_offset",
                                      RedisError::Reason::no_replication));
  }
  return StreamPosition{id_in(info, "\nmaster_replid:"), leading_number(*offset)};
}

std::string refusal(const std::string& reply) {
  return "it refuses replication (" + reply +
         "); the user needs the permissions +psync and +replconf. A managed service that blocks "
         "them can be copied without --follow";
}

std::string_view word(std::string_view text, std::size_t index) {
  for (; index > 0; --index) {
    text.remove_prefix(std::min(text.find(' '), text.size() - 1) + 1);
  }
  return text.substr(0, text.find(' '));
}

}  // namespace

RedisResult<std::unique_ptr<Replica>> Replica::start(RedisServer server, const StreamPosition& from,
                                                     Options options) {
  std::unique_ptr<Replica> replica(new Replica(std::move(server), options));
  auto answer = TRY(replica->greet(from, options.timeout));
  replica->has_copy_ = answer.sends_copy;
  replica->begin_ = answer.begin;
  replica->stream_ = answer.begin.stream;
  replica->received_ = answer.begin.offset - 1;
  replica->applied_ = answer.begin.offset - 1;
  replica->thread_ = std::thread([self = replica.get()] { self->run(); });
  return replica;
}

Replica::~Replica() {
  stop_ = true;
  if (thread_.joinable()) {
    thread_.join();
  }
}

void Replica::move_to(RedisServer server) {
  const std::lock_guard lock(mutex_);
  server_ = std::move(server);
}

RedisServer Replica::server() {
  const std::lock_guard lock(mutex_);
  return server_;
}

std::string Replica::stream() {
  const std::lock_guard lock(mutex_);
  return stream_;
}

void Replica::notify(std::string news) {
  const std::lock_guard lock(mutex_);
  news_.push_back(std::move(news));
}

std::vector<std::string> Replica::take_news() {
  const std::lock_guard lock(mutex_);
  return std::exchange(news_, {});
}

RedisError Replica::error() {
  const std::lock_guard lock(mutex_);
  return error_;
}

void Replica::set_error(RedisError error) {
  const std::lock_guard lock(mutex_);
  error_ = std::move(error);
}

// A master sends PING every ten seconds, and empty lines while it prepares a copy.
RedisResult<void> Replica::receive() {
  auto bytes = TRY(redis_->stream(poll_interval));
  if (!bytes.empty()) {
    heard_ = Clock::now();
    bytes_ += bytes;
  } else if (Clock::now() - heard_ > options_.timeout) {
    return std::unexpected(redis_->time_out());
  }
  return {};
}

RedisResult<void> Replica::fetch() {
  TRY(receive());
  // The server begins its stream at the first acknowledgement after it has noticed the end of the
  // copy.
  const bool waits_for_stream = has_copy_ && received_ + 1 == begin_.offset;
  if (Clock::now() - acknowledged_ > (waits_for_stream ? poll_interval : 1s)) {
    acknowledge();
  }
  return {};
}

// The next line without its end. Empty lines keep the connection alive while the server works.
RedisResult<std::string> Replica::line() {
  heard_ = Clock::now();
  while (!stop_) {
    bytes_.erase(0, std::min(bytes_.find_first_not_of("\r\n"), bytes_.size()));
    if (const std::size_t end = bytes_.find("\r\n"); end != std::string::npos) {
      std::string line = bytes_.substr(0, end);
      bytes_.erase(0, end + 2);
      return line;
    }
    TRY(receive());
  }
  return std::unexpected("stopped");
}

RedisResult<Replica::Answer> Replica::greet(const StreamPosition& from,
                                            std::chrono::milliseconds timeout) {
  auto redis = TRY(RedisConnection::open(server(), timeout));
  redis_.emplace(std::move(redis));
  bytes_.clear();
  redis_->ask({"REPLCONF", "capa", "eof", "capa", "psync2"});
  if (const auto known = redis_->read(); !known) {
    return std::unexpected(known.error());
  } else if (known->is_error("NOPERM") || known->is_error("ERR unknown")) {
    return std::unexpected(refusal(known->text));
  }
  // Valkey writes the dump in a form that this version of it can read. Without one it ends the copy
  // at a hash whose fields expire. Redis does not know the option, which does no harm.
  redis_->ask({"REPLCONF", "version", "9.0.0"});
  TRY(redis_->read());
  const bool resumes = !from.stream.empty();
  redis_->ask({"PSYNC", resumes ? from.stream : "?", resumes ? std::to_string(from.offset) : "-1"});
  const auto answer = TRY(line());
  if (answer.starts_with("+FULLRESYNC ")) {
    return Answer{true, {std::string(word(answer, 1)), leading_number(word(answer, 2)) + 1}};
  }
  if (answer.starts_with("+CONTINUE")) {  // with a new id if the server was promoted
    return Answer{false,
                  {answer.contains(' ') ? std::string(word(answer, 1)) : from.stream, from.offset}};
  }
  return std::unexpected(answer.starts_with("-NOPERM")
                             ? refusal(answer.substr(1))
                             : "it refuses replication: " + answer.substr(1));
}

// FAILOVER promotes the first replica whose offset equals that of the master. An offset within a
// command never does. WAIT still works, because it appends a command to the stream.
void Replica::acknowledge() {
  const std::uint64_t applied = applied_;
  const std::uint64_t within_command = applied == 0 ? 1 : applied - 1;
  redis_->ask({"REPLCONF", "ACK", std::to_string(is_shutting_down_ ? applied : within_command)});
  acknowledged_ = Clock::now();
}

// Runs on the thread.
void Replica::run() {
  RedisResult<void> result;
  if (has_copy_) {
    result = receive_copy();
    has_lost_copy_ = !result && redis_->is_broken();
    if (!result) {
      set_error(result.error());
    }
    copy_.finish();
  }
  while (result && !stop_) {
    result = receive_changes();
    if (!result && !stop_ && redis_->is_broken()) {
      is_connected_ = false;
      result = connect_again(result.error());
      is_connected_ = result.has_value();
    }
  }
  is_connected_ = false;
  if (!result) {
    set_error(result.error());
  }
  changes_.finish();
}

// "$1234" and that many bytes, or "$EOF:" and 40 characters that stand again behind the last byte.
RedisResult<void> Replica::receive_copy() {
  const auto head = TRY(line());
  if (!head.starts_with('$')) {
    return std::unexpected("it sends no dump: " + head.substr(0, 200));
  }
  constexpr std::string_view marked = "$EOF:";
  const bool has_mark = head.starts_with(marked);
  const std::string mark = has_mark ? head.substr(marked.size()) : "";
  std::uint64_t left = has_mark ? 0 : leading_number(std::string_view(head).substr(1));
  bool ended = !has_mark && left == 0;
  while (!ended && !stop_) {
    std::size_t size = 0;
    if (has_mark) {
      // Changes may follow the mark at once: an acknowledgement during the copy can start them.
      const std::size_t at = bytes_.find(mark);
      ended = at != std::string::npos;
      size = ended ? at : bytes_.size() - std::min(mark.size(), bytes_.size());
    } else {
      size = std::min<std::uint64_t>(left, bytes_.size());
      left -= size;
      ended = left == 0;
    }
    if (!copy_.append(std::string_view(bytes_).substr(0, size))) {
      return std::unexpected(copy_.error());
    }
    bytes_.erase(0, size);
    if (!ended) {
      if (auto fetched = fetch(); !fetched) {
        return std::unexpected(
            fetched.error().after("the connection was lost during the full copy: "));
      }
    }
  }
  bytes_.erase(0, has_mark ? mark.size() : 0);
  acknowledge();
  return {};
}

RedisResult<void> Replica::receive_changes() {
  while (!stop_) {
    if (!bytes_.empty()) {
      if (!changes_.append(bytes_)) {
        return std::unexpected(changes_.error());
      }
      received_ += bytes_.size();
      bytes_.clear();
    }
    TRY(fetch());
  }
  return {};
}

RedisResult<void> Replica::connect_again(const RedisError& problem) {
  const auto end = Clock::now() + options_.retry_for;
  RedisError reason = problem;
  std::set<std::string> reasons{reason.message};
  set_error(reason);
  notify("the connection to " + server().url.address() + " was lost (" + problem.message +
         "); trying again");
  while (!stop_ && Clock::now() < end) {
    const StreamPosition from{stream(), received_ + 1};
    const auto greeted = greet(from, std::min(attempt_timeout, options_.timeout));
    if (greeted && !greeted->sends_copy) {
      notify("connected again; nothing is missing");
      const std::lock_guard lock(mutex_);
      stream_ = greeted->begin.stream;
      return {};
    }
    if (greeted) {  // its backlog is too short for the time that we were away
      redis_.reset();
      needs_copy_ = true;
      return std::unexpected(reason);
    }
    if (stop_) {
      break;
    }
    reason = greeted.error();
    set_error(reason);
    if (reasons.insert(reason.message).second) {
      notify("still no connection to " + server().url.address() + ": " + reason.message);
    }
    std::this_thread::sleep_for(poll_interval);
  }
  return std::unexpected(reason);
}

// In one transaction, so that the offset belongs to the value.
RedisResult<std::optional<DumpedValue>> ask_value(RedisConnection& redis, std::uint32_t db,
                                                  const std::string& key) {
  const std::string number = std::to_string(db);
  const std::vector<std::vector<std::string_view>> commands{{"SELECT", number},      {"MULTI"},
                                                            {"DUMP", key},           {"PTTL", key},
                                                            {"INFO", "replication"}, {"EXEC"}};
  for (const auto& words : commands) {
    redis.ask(words);
  }
  RedisReply last;
  std::string problem;
  bool has_moved = false;
  for (const auto& words : commands) {
    auto reply = TRY(redis.read());
    if (reply.is_error() && problem.empty()) {
      problem = std::string(words.front()) + ": " + reply.text;
      has_moved = reply.is_error("MOVED") || reply.is_error("ASK");
    }
    last = std::move(reply);
  }
  if (has_moved) {
    return std::nullopt;
  }
  if (!problem.empty() || last.parts.size() != 3) {
    return std::unexpected(problem.empty() ? "EXEC: it has not run the commands" : problem);
  }
  for (const RedisReply& part : last.parts) {
    if (part.is_error()) {
      return std::unexpected(part.text);
    }
  }
  const auto head = TRY(head_in(last.parts[2].text));
  RedisReply& dump = last.parts[0];
  return DumpedValue{.offset = head.offset,
                     .dump = dump.kind == RedisReply::Kind::text
                                 ? std::optional(std::move(dump.text))
                                 : std::nullopt,
                     .left_ms = last.parts[1].integer};
}

RedisResult<StreamPosition> ask_head(RedisConnection& redis) {
  const auto info = TRY(redis.call({"INFO", "replication"}));
  return head_in(info.text);
}

RedisResult<std::vector<std::string>> ask_streams(RedisConnection& redis) {
  const auto info = TRY(redis.call({"INFO", "replication"}));
  return std::vector{id_in(info.text, "\nmaster_replid:"), id_in(info.text, "\nmaster_replid2:")};
}

void note_lost_master(RedisConnection& redis, LeftOut& left_out) {
  const auto info = redis.call({"INFO", "replication"});
  if (info && info->text.contains("_link_status:down")) {  // KeyDB numbers its masters
    left_out.note(
        "writes that the source has missed: it is a replica, and its link to its master is down. "
        "Import from the master",
        "");
  }
}

}  // namespace starling::migration
