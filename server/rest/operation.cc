#include "server/rest/operation.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "common/text/hex.h"
#include "common/text/percent.h"
#include "common/try.h"
#include "server/resp/protocol/request_parser.h"
#include "server/resp/table/command_table.h"

namespace starling::rest {
namespace {

using Kind = Operation::Kind;

std::unexpected<Refusal> bad_request(std::string message) {
  return std::unexpected(Refusal{400, "ERR " + std::move(message)});
}

void append_resp_length(std::string& out, char type, std::size_t length) {
  out.append(1, type).append(std::to_string(length)).append("\r\n");
}

void append_resp_word(std::string& out, std::string_view word) {
  append_resp_length(out, '$', word.size());
  out.append(word).append("\r\n");
}

// ---------------------------------------------------------------- the URL

// Removes the text up to the next separator, and that separator.
std::string_view take_part(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

struct Url {
  explicit Url(std::string_view target) : path(take_part(target, '?')), query(target) {}

  [[nodiscard]] bool is(std::string_view route) const {
    return path.starts_with(route) && (path == route || path.substr(route.size()) == "/");
  }

  std::string_view path;
  std::string_view query;
};

struct Parameter {
  std::string name;
  std::optional<std::string> value;  // none without a '='
};

std::vector<Parameter> parameters_of(std::string_view query) {
  const auto decode = [](std::string_view text) {
    std::string spaced(text);
    std::ranges::replace(spaced, '+', ' ');
    return percent_decode(spaced).bytes;
  };
  std::vector<Parameter> parameters;
  while (!query.empty()) {
    if (std::string_view pair = take_part(query, '&'); !pair.empty()) {
      const bool has_value = pair.contains('=');
      std::string name = decode(take_part(pair, '='));
      parameters.push_back(
          {std::move(name), has_value ? std::optional(decode(pair)) : std::nullopt});
    }
  }
  return parameters;
}

// ---------------------------------------------------------------- commands

// Collects the commands of an operation word by word.
class CommandWriter {
 public:
  explicit CommandWriter(Operation& operation) : operation_(operation) {}

  [[nodiscard]] std::expected<void, Refusal> add(std::string_view word) {
    constexpr std::size_t max_words = resp::RequestParser::Limits{}.arguments;
    if (++all_words_ > max_words) {
      return std::unexpected(Refusal{413, "ERR the request has more than " +
                                              std::to_string(max_words) +
                                              " arguments; send less at a time"});
    }
    if (count_++ == 0 && operation_.kind != Kind::subscription) {
      command_ = resp::find_command(word);
      TRY(check_name(command_, word));
    }
    append_resp_word(words_, word);
    return {};
  }

  [[nodiscard]] std::expected<void, Refusal> end_command() {
    if (count_ == 0) {
      return bad_request("a command is empty");
    }
    append_resp_length(operation_.commands, '*', std::exchange(count_, 0));
    operation_.commands.append(words_);
    words_.clear();
    ++operation_.count;
    return {};
  }

  // True if the current command has fewer words than its arity requires.
  [[nodiscard]] bool lacks_arguments() const {
    return command_ != nullptr && std::cmp_less(count_, std::abs(command_->arity));
  }

 private:
  // A refusal fails the whole request: the commands behind a SELECT or MULTI rely on it.
  static std::expected<void, Refusal> check_name(const resp::CommandInfo* command,
                                                 std::string_view name) {
    if (command != nullptr && command->has(resp::flag::per_connection)) {
      return bad_request("'" + std::string(command->name) +
                         "' needs a Redis connection; over HTTP, use /multi-exec for a "
                         "transaction and /subscribe/CHANNEL for a subscription");
    }
    // A session would take these for HTTP at the wrong port, and close.
    if (command == nullptr && (resp::is_word(name, "POST") || resp::is_word(name, "HOST:"))) {
      return bad_request("unknown command '" + std::string(name) + "'");
    }
    return {};
  }

  Operation& operation_;
  std::string words_;      // of the current command
  std::size_t count_ = 0;  // of these words
  std::size_t all_words_ = 0;
  const resp::CommandInfo* command_ = nullptr;  // the current one; null if it is unknown
};

// Reads ["SET","k",1], or an array of such commands, without building a tree. Numbers keep their
// digits.
class JsonCommands final : public nlohmann::json_sax<nlohmann::json> {
 public:
  explicit JsonCommands(Operation& operation)
      : writer_(operation), word_depth_(operation.kind == Kind::command ? 1 : 2) {}

  [[nodiscard]] std::expected<void, Refusal> read(std::string_view body) {
    (void)nlohmann::json::sax_parse(body, this);
    return std::move(outcome_);
  }

  bool null() override { return add("null"); }
  bool boolean(bool value) override { return add(value ? "true" : "false"); }
  bool number_integer(number_integer_t value) override { return add(std::to_string(value)); }
  bool number_unsigned(number_unsigned_t value) override { return add(std::to_string(value)); }
  bool number_float(number_float_t /*value*/, const string_t& text) override { return add(text); }
  bool string(string_t& text) override { return add(text); }
  bool start_array(std::size_t /*size*/) override { return ++depth_ <= word_depth_ || refuse(); }
  bool end_array() override { return depth_-- < word_depth_ || note(writer_.end_command()); }
  bool binary(binary_t& /*bytes*/) override { return refuse(); }
  bool start_object(std::size_t /*size*/) override { return refuse(); }
  bool key(string_t& /*name*/) override { return refuse(); }
  bool end_object() override { return refuse(); }
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    return note(bad_request("the body is no valid JSON at byte " + std::to_string(position) +
                            "; expected " + example()));
  }

 private:
  bool add(std::string_view word) {
    return depth_ == word_depth_ ? note(writer_.add(word)) : refuse();
  }
  bool refuse() {
    return note(bad_request("the body must be like " + example() +
                            ", with strings and numbers as arguments"));
  }
  bool note(std::expected<void, Refusal> outcome) {
    outcome_ = std::move(outcome);
    return outcome_.has_value();
  }
  [[nodiscard]] std::string example() const {
    return word_depth_ == 1 ? R"(["SET","k",1])" : R"([["SET","k",1],["GET","k"]])";
  }

  CommandWriter writer_;
  const int word_depth_;  // the number of arrays around an argument
  int depth_ = 0;
  std::expected<void, Refusal> outcome_;
};

// A JavaScript string that was cut within an emoji has half of a surrogate pair, which the parser
// would refuse. It becomes U+FFFD, as with the Redis clients of Node.
std::string replace_lone_surrogates(std::string_view json) {
  constexpr unsigned high = 0xD800;
  constexpr unsigned low = 0xDC00;
  const auto half_at = [&](std::size_t at) {
    const bool is_escape = json.substr(at).starts_with("\\u");
    return is_escape ? read_hex<std::uint16_t>(json.substr(at + 2)).value_or(0) & 0xFC00U : 0U;
  };
  std::string repaired(json);
  for (std::size_t at = json.find('\\'); at < json.size(); at = json.find('\\', at + 2)) {
    if (half_at(at) == high && half_at(at + 6) == low) {
      at += 6;
    } else if (half_at(at) == high || half_at(at) == low) {
      repaired.replace(at + 2, 4, "fffd");
    }
  }
  return repaired;
}

// ---------------------------------------------------------------- routes

std::expected<Operation, Refusal> from_json(Kind kind, std::string_view body) {
  Operation operation;
  operation.kind = kind;
  const std::string repaired = body.contains("\\u") ? replace_lone_surrogates(body) : "";
  TRY(JsonCommands(operation).read(repaired.empty() ? body : repaired));
  if (operation.count == 0) {
    return bad_request("the request has no commands");
  }
  return operation;
}

// POST /set/k?EX=9 with the body "v" is SET k v EX 9.
std::expected<Operation, Refusal> from_url(const Url& url, const HttpRequest& request) {
  Operation operation;
  CommandWriter writer(operation);
  for (std::string_view rest = url.path; !rest.empty();) {
    rest.remove_prefix(1);
    const PercentDecoded word = percent_decode(rest.substr(0, rest.find('/')));
    if (!word.is_valid) {
      return bad_request("a '%' in the path lacks its two hex digits; write %25 for a '%'");
    }
    if (rest.size() + 1 == url.path.size() &&
        (resp::is_word(word.bytes, "SUBSCRIBE") || resp::is_word(word.bytes, "PSUBSCRIBE"))) {
      operation.kind = Kind::subscription;
    }
    TRY(writer.add(word.bytes));
    rest.remove_prefix(std::min(rest.size(), rest.find('/')));
  }
  if (operation.kind == Kind::command) {
    if (!request.body.empty()) {
      TRY(writer.add(request.body));
    }
    for (const Parameter& parameter : parameters_of(url.query)) {
      if (parameter.name == "_token") {
        return bad_request("only /changes takes _token; send the header Authorization");
      }
      if (writer.lacks_arguments()) {
        return bad_request(
            "the command lacks an argument, and the parameters of a URL are only options; for an "
            "empty value, end the path with a '/'");
      }
      TRY(writer.add(parameter.name));
      if (parameter.value) {
        TRY(writer.add(*parameter.value));
      }
    }
  }
  TRY(writer.end_command());
  return operation;
}

// EventSource repeats its first URL when it reconnects, so Last-Event-ID wins over the cursor
// there.
std::expected<Operation, Refusal> from_changes_url(const Url& url, const HttpRequest& request) {
  Operation operation;
  operation.kind = Kind::changes;
  for (const auto& [name, value] : parameters_of(url.query)) {
    if (name == "prefix" || name == "cursor") {
      (name == "prefix" ? operation.prefix : operation.cursor) = value.value_or("");
    } else if (name != "_token") {
      return bad_request("/changes takes only the parameters prefix, cursor and _token");
    }
  }
  if (!request.last_event_id.empty()) {
    operation.cursor = request.last_event_id;
  }
  return operation;
}

}  // namespace

std::expected<Operation, Refusal> translate(const HttpRequest& request) {
  const Url url(request.target);
  if (!url.path.starts_with('/')) {
    return bad_request("the path must begin with a '/'");
  }
  return url.path == "/"         ? from_json(Kind::command, request.body)
         : url.is("/pipeline")   ? from_json(Kind::pipeline, request.body)
         : url.is("/multi-exec") ? from_json(Kind::transaction, request.body)
         : url.is("/changes")    ? from_changes_url(url, request)
                                 : from_url(url, request);
}

bool asks_for_changes(const HttpRequest& request) { return Url(request.target).is("/changes"); }

std::string token_of(const HttpRequest& request) {
  std::string_view header = request.authorization;
  if (resp::is_word(take_part(header, ' '), "BEARER")) {
    return std::string(header);
  }
  if (asks_for_changes(request)) {
    for (const auto& [name, value] : parameters_of(Url(request.target).query)) {
      if (name == "_token") {
        return value.value_or("");
      }
    }
  }
  return {};
}

std::string encode_command(std::initializer_list<std::string_view> words) {
  std::string command;
  append_resp_length(command, '*', words.size());
  for (const std::string_view word : words) {
    append_resp_word(command, word);
  }
  return command;
}

}  // namespace starling::rest
