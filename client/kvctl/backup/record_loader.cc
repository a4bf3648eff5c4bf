#include "client/kvctl/backup/record_loader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/backup/snapshot_copy.h"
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
  const std::size_t group =
      record.kind == RecordKind::stream_group ? record.items.front().size() : 0;
  return encoded.size() +
         (record.key.size() + group) * std::max<std::size_t>(1, record.items.size()) + 32;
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
  const std::size_t most = !under_way_.empty() && is_same_key() ? 0 : requests_under_way - 1;
  while (!failure_ && under_way_.size() > most) {
    settle();
  }
  if (failure_) {
    return;
  }
  auto reply = node_.start(std::exchange(request.commands, {}));
  under_way_.push_back({std::move(request), std::move(reply)});
}

void RecordLoader::settle() {
  UnderWay oldest = std::move(under_way_.front());
  under_way_.pop_front();
  const auto reply = node_.await(oldest.reply);
  const std::vector<Part>& parts = oldest.request.parts;
  if (!reply) {
    if (!failure_) {
      failure_ = failure_of(reply.error(), "restore", session_, node_.is_greeted());
      if (reply.error().code != ErrorCode::unsupported) {
        failure_->what = fmt::format("restore: in the batch of keys from \"{}\" to \"{}\": {}",
                                     cli::escaped_key(parts.front().key),
                                     cli::escaped_key(parts.back().key), reply.error().message);
        failure_->advice += failure_->advice.empty() ? "" : "; ";
        failure_->advice += "run the same command again: it resumes where it stopped";
      }
    }
    return;
  }
  for (const Part& part : parts) {
    if (part.command < reply->values.size()) {
      count(part, reply->values[part.command]);
    }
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
                .added = found.size};
  }
  KeyOutcome& key = *outcome_;
  if (found.result > 0) {
    key.is_written = true;
    key.restored += part.kind == RecordKind::stream_state ? 0 : found.result;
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
