#include "client/backup/record_loader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "client/backup/snapshot_copy.h"
#include "client/cli/terminal.h"
#include "crdt/internal_db.h"
#include "wire/messages.h"

namespace starling::backup {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t requests_under_way = 16;
constexpr std::size_t request_records = 500;
constexpr std::size_t request_bytes = 256u << 10;

Options patient_options(const cli::Session& session) {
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

}  // namespace

RecordLoader::RecordLoader(cli::Session& session, bool only_counts, OnRestored on_restored)
    : session_(session),
      only_counts_(only_counts),
      on_restored_(std::move(on_restored)),
      client_(patient_options(session)),
      node_(session, client_, "restore",
            session.globals().nodes.size() > 1
                ? "up to a minute for it, and then goes on at another node of -n"
                : "up to a minute for it") {}

bool RecordLoader::add(const ObjectRecord& record, std::string_view bytes) {
  request_.commands.push_back({.code = CommandCode::restore,
                               .db = record.db,
                               .key = std::string(record.key),
                               .args = {std::string(bytes)},
                               .number = only_counts_ ? 1 : 0});
  request_.parts.push_back({record.db, std::string(record.key), record.kind, record.before});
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
        failure_->what = fmt::format("restore: among the keys from \"{}\" to \"{}\": {}",
                                     cli::escaped_key(parts.front().key),
                                     cli::escaped_key(parts.back().key), reply.error().message);
        failure_->advice += failure_->advice.empty() ? "" : "; ";
        failure_->advice += "run the same command again: it goes on where it stood";
      }
    }
    return;
  }
  for (std::size_t i = 0; i < std::min(parts.size(), reply->values.size()); ++i) {
    const auto* answer = std::get_if<std::int64_t>(&reply->values[i]);
    count(parts[i], answer == nullptr ? 0 : *answer);
  }
}

void RecordLoader::count(const Part& part, std::int64_t answer) {
  if (!has_key_ || key_.db != part.db || key_.key != part.key) {
    end_key();
    has_key_ = true;
    key_ = part;
    key_answer_ = answer;
  } else if (answer > 0) {
    key_answer_ = std::max<std::int64_t>(key_answer_, 0) + answer;
  } else if (answer == wire::restore_cut_short ||
             (!only_counts_ && part.kind == RecordKind::list && answer == 0 && key_answer_ > 0)) {
    is_cut_short_ = true;
  }
  if (part.kind != RecordKind::stream_state && !is_internal(part.db, part.key)) {
    counts_.elements += static_cast<std::uint64_t>(std::max<std::int64_t>(answer, 0));
  }
}

// Scripts, functions and users are no keys.
void RecordLoader::end_key() {
  if (!std::exchange(has_key_, false) || is_internal(key_.db, key_.key)) {
    return;
  }
  if (std::exchange(is_cut_short_, false)) {
    ++counts_.cut_short;
    cli::print_note(
        session_.globals(), "restore",
        fmt::format(
            "the list \"{}\" of database {} has only a first part of the saved one: a client "
            "has trimmed it, or changed it during a restore. To return to the saved "
            "list, delete it and restore again",
            cli::escaped_key(key_.key), key_.db));
    if (key_answer_ <= 0) {
      return;
    }
  }
  if (key_answer_ > 0) {
    ++counts_.restored;
    on_restored_(key_.db, key_.key);
  } else {
    ++(key_answer_ == wire::restore_expired      ? counts_.expired
       : key_answer_ == wire::restore_other_type ? counts_.other_type
                                                 : counts_.unchanged);
  }
}

std::optional<cli::Failure> RecordLoader::finish() {
  send();
  while (!under_way_.empty()) {
    settle();
  }
  end_key();
  return failure_;
}

}  // namespace starling::backup
