// Translates an HTTP request into Redis commands (docs/guide/http.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "server/rest/http_parser.h"

namespace starling::rest {

// A command that must not reach the session.
struct RefusedCommand {
  std::size_t position = 0;  // the number of commands before it that do reach the session
  std::string_view name;     // has static storage

  [[nodiscard]] std::string error() const;
};

struct Operation {
  enum class Kind : std::uint8_t { command, pipeline, transaction, subscription, changes };

  Kind kind = Kind::command;
  std::string commands;                 // in RESP; those of a transaction without MULTI and EXEC
  std::size_t count = 0;                // of the commands
  std::string prefix;                   // of `changes`
  std::string cursor;                   // of `changes`
  std::vector<RefusedCommand> refused;  // of a pipeline; not in `commands` or `count`
};

// A command that would change the state of the connection is refused: in a pipeline alone, and
// otherwise with its whole request.
[[nodiscard]] std::expected<Operation, Refusal> translate(const HttpRequest& request);

[[nodiscard]] bool asks_for_changes(const HttpRequest& request);
// "USER:PASSWORD", or empty. Only /changes may have it in the URL, since EventSource sends no
// headers.
[[nodiscard]] std::string token_of(const HttpRequest& request);

// One command in RESP.
[[nodiscard]] std::string encode_command(std::initializer_list<std::string_view> words);

}  // namespace starling::rest
