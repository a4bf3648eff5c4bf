#include "server/rest/results.h"

#include "common/free_buffer.h"
#include "wire/resp/reply_token.h"

namespace starling::rest {

Results::Results(const Operation& operation, Encoding encoding, std::size_t max_bytes)
    : kind_(operation.kind),
      count_(operation.count),
      missing_(count_ + (kind_ == Operation::Kind::transaction ? 1 : 0)),
      encoding_(encoding),
      max_bytes_(max_bytes),
      refused_(operation.refused) {}

bool Results::add(std::string_view replies) {
  if (count_ == 0) {
    finish();
  }
  while (!replies.empty()) {
    if (missing_ == 0) {
      return false;
    }
    if (kind_ == Operation::Kind::command && replies.starts_with('-')) {
      status_ = 400;
    }
    add_refused(count_ - missing_);
    const bool is_valid = kind_ != Operation::Kind::transaction ? add_result(replies)
                          : missing_ > 1                        ? add_queued(replies)
                                                                : add_exec(replies);
    if (!is_valid) {
      return false;
    }
    if (--missing_ == 0) {
      finish();
    }
  }
  return true;
}

void Results::fail_all(std::string_view error) {
  for (std::size_t i = 0; i < count_; ++i) {
    add_refused(i);
    add_error(error);
  }
  add_refused(count_);
  if (body_.size() > max_bytes_) {
    body_.clear();
    discarded_ = error;
    status_ = 400;
  }
  missing_ = 0;
  finish();
}

void Results::add_error(std::string_view error) {
  const std::string reply = "-" + std::string(error) + "\r\n";
  std::string_view rest = reply;
  (void)add_result(rest);
}

// Adds the errors of the refused commands that come after `position` replies.
void Results::add_refused(std::size_t position) {
  while (next_refused_ < refused_.size() && refused_[next_refused_].position == position) {
    add_error(refused_[next_refused_++].error());
  }
}

// Clients decode every string from base64, except for an OK that is the whole result.
bool Results::add_result(std::string_view& replies) {
  if (body_.size() > max_bytes_) {
    return append_reply(body_, replies, encoding_, max_bytes_);  // only skips it
  }
  if (kind_ != Operation::Kind::command) {
    body_ += body_.empty() ? '[' : ',';
  }
  const bool is_error = replies.starts_with('-');
  const Encoding encoding = replies.starts_with("+OK\r\n") ? Encoding::text : encoding_;
  body_ += is_error ? "" : R"({"result":)";
  const bool is_valid = append_reply(body_, replies, encoding, max_bytes_);
  body_ += is_error ? "" : "}";
  return is_valid;
}

bool Results::add_queued(std::string_view& replies) {
  if (const std::string_view error = error_in(replies); !error.empty() && discarded_.empty()) {
    discarded_ = "EXECABORT Transaction discarded because of command " +
                 std::to_string(count_ + 2 - missing_) + ": " + std::string(error);
  }
  return resp::take_token(replies).has_value();
}

bool Results::add_exec(std::string_view& replies) {
  const auto head = resp::take_token(replies);
  if (head && head->type == resp::ReplyToken::Type::error) {
    if (discarded_.empty()) {
      discarded_ = head->text;
    }
    status_ = 400;
    return true;
  }
  bool is_valid = head && head->type == resp::ReplyToken::Type::array &&
                  static_cast<std::size_t>(head->number) == count_;
  for (std::size_t i = 0; is_valid && i < count_; ++i) {
    is_valid = add_result(replies);
  }
  return is_valid;
}

void Results::finish() {
  add_refused(count_);
  if (body_.size() > max_bytes_) {
    status_ = 400;
    free_buffer(body_);
    body_ = error_json("ERR the commands have run, but their results have more than " +
                       std::to_string(max_bytes_) + " bytes; ask for less at a time");
  } else if (body_.empty()) {
    body_ = error_json(discarded_);
  } else if (kind_ != Operation::Kind::command) {
    body_ += ']';
  }
}

}  // namespace starling::rest
