#include "server/rest/events.h"

#include <limits>
#include <utility>

#include "server/resp/protocol/arguments.h"
#include "server/rest/operation.h"
#include "server/rest/reply_json.h"
#include "wire/resp/reply_token.h"

namespace starling::rest {
namespace {

constexpr std::string_view all_keys_cursor = "ALL";

void append_on_one_line(std::string& out, std::string_view text) {
  for (const char c : text) {
    if (c == '\r' || c == '\n') {
      out += c == '\r' ? "\\r" : "\\n";
    } else {
      out += c;
    }
  }
}

}  // namespace

bool append_message_events(std::string& out, std::string_view replies) {
  while (!replies.empty()) {
    const auto head = resp::take_token(replies);
    if (!head || head->type != resp::ReplyToken::Type::array) {
      return false;
    }
    out += "data: ";
    for (std::int64_t i = 0; i < head->number; ++i) {
      const auto part = resp::take_token(replies);
      if (!part) {
        return false;
      }
      out += i == 0 ? "" : ",";
      append_on_one_line(out, part->text);
    }
    out += "\n\n";
  }
  return true;
}

std::string error_event(std::string_view message) {
  return "event: error\ndata: " + error_json(message) + "\n\n";
}

ChangeEvents::ChangeEvents(std::string prefix, std::string cursor)
    : prefix_(std::move(prefix)), cursor_(std::move(cursor)) {
  if (cursor_.empty() || resp::is_word(cursor_, all_keys_cursor)) {
    cursor_ = all_keys_cursor;
  }
}

std::string ChangeEvents::next_command() const {
  return is_synced_ ? encode_command({"CRDT.CHANGES", cursor_, "PREFIX", prefix_, "BLOCK", "15000"})
                    : encode_command({"CRDT.CHANGES", cursor_, "PREFIX", prefix_});
}

ChangeEvents::Outcome ChangeEvents::add_page(std::string& out, std::string_view reply) {
  const std::string_view error = error_in(reply);
  if (error.starts_with("EXPIRED ") || error.starts_with("FOREIGN ")) {
    *this = ChangeEvents(prefix_, {});
    return Outcome::goes_on;
  }
  if (!error.empty()) {
    return error.starts_with("NOPERM ") || error.starts_with("ERR this is no cursor")
               ? Outcome::refused
               : Outcome::unavailable;
  }
  std::string changes;
  const auto head = resp::take_token(reply);
  const auto cursor = resp::take_token(reply);
  const bool has_changes =
      append_reply(changes, reply, Encoding::lossless, std::numeric_limits<std::size_t>::max());
  const auto progress = resp::take_token(reply);
  if (!head || !cursor || !has_changes || !progress) {
    return Outcome::unavailable;
  }
  // The quotes in keys and values are escaped, so only a flush can match.
  if (changes.contains(R"(["flush",null,null,null,null,null])")) {
    *this = ChangeEvents(prefix_, {});  // concurrent writes may have survived the flush
    return Outcome::goes_on;
  }
  // With this id, a reader that loses the stream now does not resume behind its emptied copy.
  if (cursor_ == all_keys_cursor) {
    out += "id: ALL\nevent: reset\ndata: {}\n\n";
  }
  if (std::exchange(cursor_, cursor->text) != cursor->text || changes != "[]") {
    out += "id: ";
    append_on_one_line(out, cursor_);
    out.append("\ndata: ").append(changes).append("\n\n");
  }
  if (progress->text == "end" && !std::exchange(is_synced_, true)) {
    out += "event: synced\ndata: {}\n\n";
  }
  return Outcome::goes_on;
}

}  // namespace starling::rest
