// Copies the function libraries of a Redis into a node.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/redis_connection.h"
#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/words.h"

namespace starling::cli {

// "#!lua name=carts …" gives "carts".
[[nodiscard]] std::string name_of_library(const std::string& code);

// A library replaces the node's library of the same name. Libraries reach the node through its port
// for Redis clients. A library that does not arrive is named in `left_out`.
class FunctionLibraries {
 public:
  // An import of chosen keys (--keys) leaves the libraries out.
  FunctionLibraries(Session& session, const Selection& selection, bool is_dry)
      : session_(session), is_wanted_(selection.pattern().empty()), is_dry_(is_dry) {}

  void load(const std::vector<std::string>& libraries);  // the code of each
  // Repeats a FUNCTION LOAD, DELETE, FLUSH or RESTORE. Repeating it twice does no harm.
  void apply(const migration::Args& words);

  [[nodiscard]] const migration::LeftOut& left_out() const { return left_out_; }

 private:
  void send(const std::vector<std::string_view>& words, const std::string& library);

  Session& session_;
  bool is_wanted_;
  bool is_dry_;
  std::optional<migration::RedisConnection> node_redis_;
  migration::LeftOut left_out_;
};

// Loads the libraries into every shard.
[[nodiscard]] migration::LeftOut load_libraries(const ImportOptions& options,
                                                const std::vector<std::string>& libraries);

// The code of each library of a server; none if the server is older than Redis 7.
[[nodiscard]] migration::RedisResult<std::vector<std::string>> ask_libraries(
    migration::RedisConnection& redis);

}  // namespace starling::cli
