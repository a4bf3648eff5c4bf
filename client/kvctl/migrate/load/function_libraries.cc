#include "client/kvctl/migrate/load/function_libraries.h"

#include <string_view>
#include <utility>

#include "client/kvctl/base/node_redis.h"
#include "wire/rdb/payload.h"

namespace starling::cli {

std::string name_of_library(const std::string& code) {
  constexpr std::string_view mark = "name=";
  const std::string line = code.substr(0, code.find('\n'));
  const std::size_t at = line.find(mark);
  const std::string rest = at == std::string::npos ? line : line.substr(at + mark.size());
  return rest.substr(0, rest.find_first_of(" \t\r"));
}

migration::RedisResult<std::vector<std::string>> ask_libraries(migration::RedisConnection& redis) {
  redis.ask({"FUNCTION", "LIST", "WITHCODE"});
  auto reply = redis.read();
  if (!reply) {
    return std::unexpected(std::move(reply.error()));
  }
  if (reply
          ->is_error()) {  // the user may lack the permission, but perhaps there is nothing to read
    const auto memory = redis.call({"INFO", "memory"});
    const bool has_count = memory && memory->text.contains("\nnumber_of_libraries:");
    const bool lacks_functions = reply->is_error("ERR unknown command") ||
                                 reply->is_error("ERR Unknown subcommand");  // Dragonfly
    if (has_count ? !memory->text.contains("\nnumber_of_libraries:0") : !lacks_functions) {
      return std::unexpected("FUNCTION LIST: " + reply->text);
    }
  }
  std::vector<std::string> libraries;
  for (migration::RedisReply& library : reply->parts) {
    for (std::size_t i = 0; i + 1 < library.parts.size(); i += 2) {
      if (library.parts[i].text == "library_code") {
        libraries.push_back(std::move(library.parts[i + 1].text));
      }
    }
  }
  return libraries;
}

void FunctionLibraries::load(const std::vector<std::string>& libraries) {
  for (const std::string& code : libraries) {
    send({"FUNCTION", "LOAD", "REPLACE", code}, name_of_library(code));
  }
}

migration::LeftOut load_libraries(const ImportOptions& options,
                                  const std::vector<std::string>& libraries) {
  migration::LeftOut left_out;
  for (Shard& shard : *options.shards) {
    FunctionLibraries of_shard(shard.session, options.selection, options.loader.is_dry);
    of_shard.load(libraries);
    if (left_out.empty()) {  // else a library would count once for each shard
      left_out = of_shard.left_out();
    }
  }
  return left_out;
}

void FunctionLibraries::apply(const migration::Args& words) {
  using migration::is_word;
  const std::string_view verb = words.size() > 1 ? std::string_view(words[1]) : "";
  const bool has_argument = words.size() > 2;
  const auto restored = has_argument && is_word(verb, "RESTORE")
                            ? rdb::read_libraries(words[2])
                            : std::unexpected(rdb::LibraryError::other_type);
  if (is_word(verb, "FLUSH") || (restored && is_word(words.back(), "FLUSH"))) {
    send({"FUNCTION", "FLUSH"}, "");
  }
  if (restored) {
    load(*restored);
  } else if (has_argument && is_word(verb, "LOAD")) {
    load({words.back()});
  } else if (has_argument && is_word(verb, "DELETE")) {
    send({"FUNCTION", "DELETE", words[2]}, words[2]);
  } else if (!is_word(verb, "FLUSH")) {
    left_out_.note("change of function libraries that cannot be read", "");
  }
}

void FunctionLibraries::send(const std::vector<std::string_view>& words,
                             const std::string& library) {
  if (!is_wanted_) {
    left_out_.note("function library, because --keys chooses only keys", library);
    return;
  }
  std::string problem;
  for (int attempts = 2; attempts > 0 && !is_dry_; --attempts) {  // the node may have restarted
    if (!node_redis_ || node_redis_->is_broken()) {
      auto opened = open_node_redis(session_, redis_timeout);
      if (!opened) {
        problem = opened.error().what;
        break;
      }
      node_redis_.emplace(std::move(*opened));
    }
    const auto reply = node_redis_->call(words);
    problem =
        reply || reply.error().message.contains("Library not found") ? "" : reply.error().message;
    if (!node_redis_->is_broken()) {
      break;
    }
  }
  if (!problem.empty()) {
    left_out_.note_unwritten("function library, refused by the node: " + problem, library);
  }
}

}  // namespace starling::cli
