#include "client/kvctl/backup/record_loader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/document_parts.h"
#include "client/kvctl/base/terminal.h"
#include "crdt/internal_db.h"
#include "wire/restore.h"

namespace starling::backup {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t requests_under_way = 16;
constexpr std::size_t request_records = 500;
constexpr std::size_t request_bytes = 256u << 10;

Options retrying_options(const cli::Session& session) {
  Options options = session.client_options();
  options.retry_for = 60s;
  options.home_patience = 60s;
  options.deadline += 60s;
  options.connect_timeout = 2s;
  options.retry_elsewhere = true;  // restoring twice changes nothing
  options.queue_bytes = std::size_t{1} << 30;
  return options;
}

// About the bytes that the record takes in an entry of the log. Each op there repeats the key.
std::size_t entry_bytes(const ObjectRecord& record, std::string_view encoded) {
  if (record.kind == RecordKind::json) {
    return json::entry_bytes_of_document(record.items.front(), record.key.size());
  }
  const std::size_t group =
      record.kind == RecordKind::stream_group ? record.items.front().size() : 0;
  return encoded.size() +
         (record.key.size() + group) * std::max<std::size_t>(1, record.items.size()) + 32;
}

// True if the node would take the other keys.
bool is_about_record(const Error& error) {
  return error.code == ErrorCode::too_large || error.code == ErrorCode::bad_request;
}

wire::RecordComparison comparison_in(const Value& answer) {
  if (const auto* bytes = std::get_if<std::string>(&answer)) {
    return wire::RecordComparison::decode(*bytes).value_or(wire::RecordComparison());
  }
  const auto* result = std::get_if<std::int64_t>(&answer);
  return {.result = result == nullptr ? 0 : *result};
}

}  // namespace

std::expected<cli::Shards, cli::Failure> RecordLoader::find_shards(cli::Session& session) {
  RecordLoader loader(session, {});
  const auto answer = loader.node_.ask({{.code = CommandCode::shard_routes}});
  auto shards = answer || !loader.node_.is_unanswered(answer.error())
                    ? cli::all_shards(session, loader.client_)
                    : std::unexpected(answer.error());
  if (!shards) {
    return std::unexpected(
        failure_of(shards.error(), "restore", session, loader.node_.is_greeted()));
  }
  return std::move(*shards);
}

RecordLoader::RecordLoader(cli::Session& session, OnKey on_key)
    : session_(session),
      on_key_(std::move(on_key)),
      client_(retrying_options(session)),
      node_(session, client_, "restore",
            session.globals().nodes.size() > 1
                ? "up to a minute for it, and then continues at another node of -n"
                : "up to a minute for it") {}

bool RecordLoader::add(const ObjectRecord& record, std::string_view bytes, std::int64_t flags,
                       bool replaces) {
  if (record.kind == RecordKind::json && add_in_parts(record, flags, replaces)) {
    return !failure_;
  }
  const ObjectKey key{record.db, record.key};
  const bool is_first = std::exchange(last_added_, key) != key;
  if (is_first && replaces) {
    request_.commands.push_back(
        {.code = CommandCode::del, .db = record.db, .key = std::string(record.key)});
  }
  request_.commands.push_back({.code = CommandCode::restore,
                               .db = record.db,
                               .key = std::string(record.key),
                               .args = {std::string(bytes)},
                               .number = flags});
  request_.parts.push_back({record.db, std::string(record.key), record.kind, is_first,
                            (flags & wire::restore_dry_run) == 0, replaces,
                            request_.commands.size() - 1});
  request_.bytes += entry_bytes(record, bytes);
  if (request_.commands.size() >= request_records || request_.bytes >= request_bytes) {
    send();
  }
  return !failure_;
}

// The first part stands for the document in a comparison and in the outcome. It also tells whether
// the others are wanted, as after an interrupted restore.
bool RecordLoader::add_in_parts(const ObjectRecord& record, std::int64_t flags, bool replaces) {
  const auto parts = json::split_document(record.items.front(), record.key.size());
  if (parts.empty() || finish()) {
    return !parts.empty();
  }
  const bool writes = (flags & wire::restore_dry_run) == 0;
  const Part whole{record.db, std::string(record.key), record.kind, true, writes, replaces};
  const auto ask = [&](const json::Part& part, std::int64_t part_flags, bool deletes = false) {
    std::vector<Command> commands(deletes ? 1 : 0, {CommandCode::del, whole.db, whole.key});
    commands.push_back(cli::part_command(whole.db, whole.key, part, part_flags, record.expires_ms));
    auto reply = node_.ask(std::move(commands));
    return reply ? Result<Value>(std::move(reply->values.back())) : std::unexpected(reply.error());
  };
  auto answer = ask(parts.front(), flags, replaces);
  if (!answer && answer.error().code == ErrorCode::bad_request) {
    return false;  // the node is older than 0.4.0
  }
  Value outcome = answer.value_or(Value());
  const bool continues = writes && comparison_in(outcome).result > 0;
  bool is_whole = true;
  for (std::size_t i = 1; continues && answer && is_whole && i < parts.size(); ++i) {
    answer = ask(parts[i], 0);
    const std::int64_t result = comparison_in(answer.value_or(Value())).result;
    is_whole = result > 0;
    outcome = result == wire::restore_expired ? Value(result) : std::move(outcome);
  }
  if (continues && answer && std::holds_alternative<std::string>(outcome)) {
    answer =
        ask(parts.front(), flags | wire::restore_dry_run);  // of a document that was unfinished
    wire::RecordComparison now = comparison_in(answer.value_or(Value()));
    now.result = 1;
    outcome = now.encode();
  }
  if (!answer) {
    refuse(whole, answer.error());
    return true;
  }
  count(whole, outcome);
  outcome_->is_cut_short = !is_whole;
  return true;
}

// If the node is busy, the client sends a request again later, perhaps after a newer one. So two
// requests with the same key are never under way together.
void RecordLoader::send() {
  if (request_.commands.empty()) {
    return;
  }
  Request request = std::exchange(request_, {});
  const auto is_same_key = [&] {
    const Part& last = under_way_.back().request.parts.back();
    return last.db == request.parts.front().db && last.key == request.parts.front().key;
  };
  const std::size_t max = !under_way_.empty() && is_same_key() ? 0 : requests_under_way - 1;
  while (!failure_ && under_way_.size() > max) {
    settle();
  }
  if (failure_) {
    return;
  }
  auto reply = node_.start(request.commands);
  under_way_.push_back({std::move(request), std::move(reply)});
}

void RecordLoader::settle() {
  UnderWay oldest = std::move(under_way_.front());
  under_way_.pop_front();
  const auto reply = node_.await(oldest.reply);
  const std::vector<Part>& parts = oldest.request.parts;
  if (!reply) {
    is_about_record(reply.error()) ? send_apart(oldest.request)
                                   : fail(parts.front(), parts.back(), reply.error());
    return;
  }
  for (const Part& part : parts) {
    if (part.command < reply->values.size()) {
      count(part, reply->values[part.command]);
    }
  }
}

void RecordLoader::send_apart(const Request& request) {
  auto begin = request.commands.begin();
  for (auto part = request.parts.begin(); part != request.parts.end() && !failure_; ++part) {
    const auto end = request.commands.begin() + static_cast<std::ptrdiff_t>(part->command) + 1;
    const auto reply = node_.ask(std::vector<Command>(std::exchange(begin, end), end));
    reply ? count(*part, reply->values.back()) : refuse(*part, reply.error());
  }
}

void RecordLoader::refuse(const Part& part, const Error& error) {
  if (!is_about_record(error) || is_internal(part.db, part.key)) {
    fail(part, part, error);
    return;
  }
  count(part, std::int64_t{0});
  outcome_->refusal = error.message;
}

void RecordLoader::fail(const Part& first, const Part& last, const Error& error) {
  if (failure_) {
    return;
  }
  failure_ = failure_of(error, "restore", session_, node_.is_greeted());
  if (error.code != ErrorCode::unsupported) {
    failure_->what =
        fmt::format("restore: in the batch of keys from \"{}\" to \"{}\": {}",
                    cli::escaped_key(first.key), cli::escaped_key(last.key), error.message);
    failure_->advice += failure_->advice.empty() ? "" : "; ";
    failure_->advice += "run the same command again: it resumes where it stopped";
  }
}

void RecordLoader::count(const Part& part, const Value& answer) {
  const wire::RecordComparison found = comparison_in(answer);
  if (part.is_first || !outcome_) {
    end_key();
    outcome_ = {.db = part.db,
                .key = part.key,
                .is_replaced = part.replaces,
                .is_compared = std::holds_alternative<std::string>(answer),
                .has_expired = true,
                .has_other_ttl = found.has_other_ttl,
                .is_document = part.kind == RecordKind::json,
                .added = found.size};
  }
  KeyOutcome& key = *outcome_;
  if (found.result > 0) {
    key.is_written = true;
    key.restored += part.kind == RecordKind::stream_state  ? 0
                    : part.kind == RecordKind::mv_register ? 1
                                                           : found.result;
  } else {
    key.missing += found.missing;
  }
  key.changed += found.changed;
  key.added = std::max<std::int64_t>(0, key.added - found.equal - found.changed);
  key.has_expired &= found.result == wire::restore_expired;
  key.has_other_type |= found.result == wire::restore_other_type;
  key.is_cut_short |=
      found.result == wire::restore_cut_short ||
      (part.writes && part.kind == RecordKind::list && found.result == 0 && key.is_written);
}

void RecordLoader::end_key() {
  if (outcome_ && !failure_ && !is_internal(outcome_->db, outcome_->key)) {
    on_key_(*outcome_);
  }
  outcome_.reset();
}

std::optional<cli::Failure> RecordLoader::finish() {
  send();
  while (!under_way_.empty()) {
    settle();
  }
  end_key();
  last_added_.reset();
  return failure_;
}

}  // namespace starling::backup
