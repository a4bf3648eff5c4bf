// Builds the JSON body that answers a command, a pipeline or a transaction.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "server/rest/operation.h"
#include "server/rest/reply_json.h"

namespace starling::rest {

// Collects the replies of a session, which may come in several ticks:
//
//   +OK            ->  {"result":"OK"}
//   :1 -ERR wrong  ->  [{"result":1},{"error":"ERR wrong"}]
class Results {
 public:
  // Expects a reply to each command, and for a transaction also that to EXEC. A body of more than
  // `max_bytes` is replaced by an error.
  Results(const Operation& operation, Encoding encoding, std::size_t max_bytes);

  // False unless `replies` are whole replies that were expected. If none is expected, call it once
  // without any.
  [[nodiscard]] bool add(std::string_view replies);
  // Gives each command this error, with the status 200.
  void fail_all(std::string_view error);

  [[nodiscard]] bool is_complete() const { return missing_ == 0; }
  [[nodiscard]] int status() const { return status_; }
  [[nodiscard]] std::string& body() { return body_; }
  [[nodiscard]] std::size_t memory_bytes() const {
    return body_.capacity() + refused_.capacity() * sizeof(RefusedCommand);
  }

 private:
  [[nodiscard]] bool add_result(std::string_view& replies);
  [[nodiscard]] bool add_queued(std::string_view& replies);
  [[nodiscard]] bool add_exec(std::string_view& replies);
  void add_error(std::string_view error);
  void add_refused(std::size_t position);
  void finish();

  Operation::Kind kind_;
  std::size_t count_;    // of the commands
  std::size_t missing_;  // replies
  Encoding encoding_;
  std::size_t max_bytes_;
  std::vector<RefusedCommand> refused_;
  std::size_t next_refused_ = 0;  // the first of them that is not in the body
  int status_ = 200;
  std::string body_;
  std::string discarded_;  // the error of a request whose commands have not run
};

}  // namespace starling::rest
