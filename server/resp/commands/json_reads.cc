// The commands that read JSON documents.
#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "server/resp/commands/families.h"
#include "server/resp/values/json_arguments.h"

namespace starling::resp {
namespace {

// Runs `answer` with the matches of the path. Nothing else has been answered then.
using AnswerMatches =
    std::function<void(JsonDocument&, const json::Path&, std::vector<json::Node>&)>;
void with_matches(Call& call, std::size_t key, const std::function<void(const json::Path&)>& no_key,
                  const AnswerMatches& answer) {
  const auto path = path_argument(call, key + 1);
  const auto object = path ? json_object(call, key) : std::nullopt;
  if (!object) {
    return;
  }
  if (!object->exists()) {
    no_key(*path);
    return;
  }
  JsonDocument document(call, *object);
  std::vector<json::Node> matches = document.select(*path);
  matches.resize(path->is_legacy ? std::min<std::size_t>(matches.size(), 1) : matches.size());
  const std::size_t before = call.reply.size();
  if (document.is_complete()) {
    answer(document, *path, matches);
    if (document.reader().is_exhausted()) {
      call.reply.cut(before);
      (void)document.is_complete();
    }
  }
}

// ---------------------------------------------------------------- GET, MGET

// A legacy path gives its first match, which must exist. Others give an array of all.
void write_matches(json::Reader& reader, const std::vector<json::Node>& matches, bool is_legacy,
                   json::TextWriter& out) {
  if (is_legacy) {
    reader.write(matches.front(), out);
    return;
  }
  out.open(json::Kind::array);
  for (const json::Node& match : matches) {
    if (!out.is_full()) {
      out.element();
      reader.write(match, out);
    }
  }
  out.close(json::Kind::array);
}

// FORMAT of JSON.GET: the levels of a value that become types of RESP3.
enum class Expansion : std::uint8_t { none, scalars, all };

struct GetRequest {
  json::Format format;
  Expansion expansion = Expansion::none;
  std::vector<std::pair<std::string_view, json::Path>> paths;
};

bool read_expansion(const Call& call, std::string_view word, GetRequest& request) {
  if (is_word(word, "STRING")) {
    return true;
  }
  if (!is_word(word, "EXPAND") && !is_word(word, "EXPAND1")) {
    call.reply.error("ERR wrong reply format");
    return false;
  }
  if (call.reply.protocol() == Protocol::resp2) {
    call.reply.error("ERR FORMAT argument is not supported on RESP2");
    return false;
  }
  request.expansion = is_word(word, "EXPAND") ? Expansion::all : Expansion::scalars;
  return true;
}

std::optional<GetRequest> read_get_request(const Call& call) {
  GetRequest request;
  for (std::size_t i = 2; i < call.size(); ++i) {
    std::string_view* const space = is_word(call[i], "INDENT")    ? &request.format.indent
                                    : is_word(call[i], "NEWLINE") ? &request.format.newline
                                    : is_word(call[i], "SPACE")   ? &request.format.space
                                                                  : nullptr;
    const bool is_format = is_word(call[i], "FORMAT");
    if ((space != nullptr || is_format) && i + 1 == call.size()) {
      call.wrong_arity();
      return std::nullopt;
    }
    if (space != nullptr) {
      *space = call[++i];
    } else if (is_format) {
      if (!read_expansion(call, call[++i], request)) {
        return std::nullopt;
      }
    } else if (!is_word(call[i], "NOESCAPE")) {
      constexpr std::size_t bytes_per_character = 64;  // of a parsed path, at most
      auto path =
          call.tx->charge(std::min(call[i].size(), json::max_path_bytes) * bytes_per_character)
              ? path_argument(call, i)
              : std::nullopt;
      if (!path) {
        return std::nullopt;
      }
      request.paths.emplace_back(call[i], std::move(*path));
    }
  }
  if (request.paths.empty()) {
    request.paths.emplace_back(".", json::Path{.is_legacy = true});
  }
  return request;
}

void reply_expanded(const Call& call, JsonDocument& document, const GetRequest& request,
                    const json::Node& node, bool is_match) {
  if (json::is_number(node.kind)) {
    reply_number(call.reply, node.text);
  } else if (node.kind == json::Kind::null) {
    call.reply.nil();
  } else if (node.kind == json::Kind::boolean) {
    call.reply.boolean(node.text.view() == "true");
  } else if (request.expansion == Expansion::scalars && !is_match) {
    json::TextWriter out = document.writer(request.format);
    document.reader().write(node, out);
    document.reply_text(out);
  } else if (node.kind == json::Kind::string) {
    call.reply.bulk(json::unquote(node.text));
  } else {
    const std::vector<json::Node> children = document.reader().children(node);
    node.kind == json::Kind::object ? call.reply.map(children.size())
                                    : call.reply.array(children.size());
    for (const json::Node& child : children) {
      if (node.kind == json::Kind::object) {
        call.reply.bulk(json::unescape(child.step()));
      }
      reply_expanded(call, document, request, child, false);
    }
  }
}

void get_expanded(const Call& call, JsonDocument& document, const GetRequest& request) {
  const std::size_t before = call.reply.size();
  call.reply.array(request.paths.size());
  for (const auto& [text, path] : request.paths) {
    const std::vector<json::Node> matches = document.select(path);
    call.reply.array(matches.size());
    for (const json::Node& match : matches) {
      reply_expanded(call, document, request, match, true);
    }
  }
  if (document.reader().is_exhausted()) {
    call.reply.cut(before);
    (void)document.is_complete();
  }
}

// Several paths give an object with a member for each.
void get_text(const Call& call, JsonDocument& document, const GetRequest& request) {
  const bool is_legacy =
      std::ranges::all_of(request.paths, [](const auto& path) { return path.second.is_legacy; });
  const bool has_several = request.paths.size() > 1;
  json::TextWriter out = document.writer(request.format);
  if (has_several) {
    out.open(json::Kind::object);
  }
  std::set<std::string_view> written;
  for (const auto& [text, path] : request.paths) {
    if (has_several && !written.insert(text).second) {
      continue;
    }
    const std::vector<json::Node> matches = document.select(path);
    if (is_legacy && matches.empty()) {
      if (document.is_complete()) {
        call.reply.error(no_json_path);
      }
      return;
    }
    if (has_several) {
      out.member(json::escape(text));
    }
    write_matches(document.reader(), matches, is_legacy, out);
  }
  if (has_several) {
    out.close(json::Kind::object);
  }
  if (document.is_complete()) {
    document.reply_text(out);
  }
}

void json_get(Call& call) {
  const auto request = read_get_request(call);
  const auto object = request ? json_object(call, 1) : std::nullopt;
  if (!object) {
    return;
  }
  JsonDocument document(call, *object);
  if (!object->exists()) {
    call.reply.nil();
  } else if (request->expansion == Expansion::none) {
    get_text(call, document, *request);
  } else {
    get_expanded(call, document, *request);
  }
}

void json_mget(Call& call) {
  const auto path = path_argument(call, call.size() - 1);
  if (!path) {
    return;
  }
  const std::size_t before = call.reply.size();
  call.reply.array(call.size() - 2);
  for (std::size_t i = 1; i + 1 < call.size() && call.tx->step(); ++i) {
    const replica::Object object = call.object(call[i]);
    JsonDocument document(call, object);
    const bool is_document = object.type() == ObjectType::json;
    const std::vector<json::Node> matches =
        is_document ? document.select(*path) : std::vector<json::Node>();
    if (!is_document || (path->is_legacy && matches.empty())) {
      call.reply.nil();
    } else {
      json::TextWriter out = document.writer();
      write_matches(document.reader(), matches, path->is_legacy, out);
      document.reply_text(out);
    }
    if (document.reader().is_exhausted()) {
      call.reply.cut(before);
      (void)document.is_complete();
      return;
    }
  }
}

// ---------------------------------------------------------------- one fact about each match

// A command for values of one kind. Redis's commands differ in their errors; empty stands for nil.
struct Inspection {
  json::Kind kind;
  std::string_view no_key;
  std::string_view legacy_no_key{};
  std::string_view legacy_no_match{};
  std::string_view legacy_other_kind{};  // empty: WRONGTYPE
};

void inspect(Call& call, const Inspection& how,
             const std::function<MatchReply(json::Reader&, const json::Node&)>& fact_of) {
  const auto refuse = [&](std::string_view error) {
    error.empty() ? call.reply.nil() : call.reply.error(error);
  };
  with_matches(
      call, 1,
      [&](const json::Path& path) { refuse(path.is_legacy ? how.legacy_no_key : how.no_key); },
      [&](JsonDocument& document, const json::Path& path, const std::vector<json::Node>& matches) {
        if (!path.is_legacy) {
          call.reply.array(matches.size());
        } else if (matches.empty()) {
          refuse(how.legacy_no_match);
        } else if (matches[0].kind != how.kind) {
          refuse(how.legacy_other_kind.empty() ? wrong_json_kind(how.kind, matches[0].kind)
                                               : how.legacy_other_kind);
          return;
        }
        for (const json::Node& match : matches) {
          reply_match(call.reply,
                      match.kind == how.kind ? fact_of(document.reader(), match) : MatchReply());
        }
      });
}

MatchReply count_of_children(json::Reader& reader, const json::Node& node) {
  return static_cast<std::int64_t>(reader.count_children(node));
}

constexpr std::string_view no_json_object = "ERR Path does not exist or not an object";

void json_strlen(Call& call) {
  inspect(
      call, {.kind = json::Kind::string, .no_key = no_json_key, .legacy_no_match = no_json_path},
      [](json::Reader&, const json::Node& node) { return std::ssize(json::unquote(node.text)); });
}

void json_arrlen(Call& call) {
  inspect(call,
          {.kind = json::Kind::array,
           .no_key = no_json_key,
           .legacy_no_match = no_json_path,
           .legacy_other_kind = "ERR Path does not exist or not an array"},
          count_of_children);
}

void json_objlen(Call& call) {
  inspect(call, {.kind = json::Kind::object, .no_key = no_json_object}, count_of_children);
}

void json_objkeys(Call& call) {
  inspect(call,
          {.kind = json::Kind::object, .no_key = no_json_key, .legacy_other_kind = no_json_object},
          [](json::Reader& reader, const json::Node& object) {
            std::vector<std::string> names;
            for (const json::Node& member : reader.children(object)) {
              names.push_back(json::unescape(member.step()));
            }
            return names;
          });
}

// The range excludes `stop`, and a `stop` of 0 is the end.
void json_arrindex(Call& call) {
  if (call.size() > 6) {
    call.wrong_arity();
    return;
  }
  const auto wanted = json_argument(call, 3);
  const auto start = !wanted ? std::nullopt : call.size() > 4 ? call.integer(4) : 0;
  const auto stop = !start ? std::nullopt : call.size() > 5 ? call.integer(5) : 0;
  if (!stop) {
    return;
  }
  const auto index_in = [&](json::Reader& reader, const json::Node& array) -> std::int64_t {
    const std::vector<json::Node> elements = reader.children(array);
    const std::int64_t size = std::ssize(elements);
    const std::int64_t end = *stop <= 0 ? size + *stop : std::min(*stop, size);
    const std::int64_t begin = *start < 0 ? size + *start : std::min(*start, size - 1);
    for (std::int64_t i = std::max<std::int64_t>(begin, 0); i < end; ++i) {
      const json::Node& element = elements[static_cast<std::size_t>(i)];
      if (element.text.view() == wanted->text && are_equal(reader.value_of(element), *wanted)) {
        return i;
      }
    }
    return -1;
  };
  inspect(call, {json::Kind::array, no_json_path, no_json_path, no_json_path}, index_in);
}

// RESP3 has one more array around the reply.
void json_type(Call& call) {
  const auto begin = [&] {
    if (call.reply.protocol() == Protocol::resp3) {
      call.reply.array(1);
    }
  };
  with_matches(
      call, 1,
      [&](const json::Path&) {
        begin();
        call.reply.nil();
      },
      [&](JsonDocument&, const json::Path& path, const std::vector<json::Node>& matches) {
        begin();
        if (!path.is_legacy) {
          call.reply.array(matches.size());
        } else if (matches.empty()) {
          call.reply.nil();
        }
        for (const json::Node& match : matches) {
          call.reply.bulk(name_of(match.kind));
        }
      });
}

AnswerMatches for_each_match(const Call& call,
                             void (*answer)(ReplyWriter&, json::Reader&, const json::Node&)) {
  return [&call, answer](JsonDocument& document, const json::Path& path,
                         const std::vector<json::Node>& matches) {
    if (!path.is_legacy) {
      call.reply.array(matches.size());
    } else if (matches.empty()) {
      call.reply.error(no_json_path);
    }
    for (const json::Node& match : matches) {
      answer(call.reply, document.reader(), match);
    }
  };
}

void reply_as_resp(ReplyWriter& reply, json::Reader& reader, const json::Node& node) {
  if (json::is_number(node.kind)) {
    reply_number(reply, node.text);
  } else if (node.kind == json::Kind::null) {
    reply.nil();
  } else if (node.kind == json::Kind::boolean) {
    reply.simple(node.text.view() == "true" ? "true" : "false");
  } else if (node.kind == json::Kind::string) {
    reply.bulk(json::unquote(node.text));
  } else {
    const std::vector<json::Node> children = reader.children(node);
    reply.array(1 + children.size() * (node.kind == json::Kind::object ? 2 : 1));
    reply.simple(node.text);
    for (const json::Node& child : children) {
      if (node.kind == json::Kind::object) {
        reply.bulk(json::unescape(child.step()));
      }
      reply_as_resp(reply, reader, child);
    }
  }
}

void json_resp(Call& call) {
  with_matches(
      call, 1, [&](const json::Path&) { call.reply.nil(); }, for_each_match(call, reply_as_resp));
}

void json_debug_memory(Call& call) {
  const auto reply_size = [](ReplyWriter& reply, json::Reader& reader, const json::Node& node) {
    reply.integer(json::size_of(reader, node));
  };
  with_matches(
      call, 2,
      [&](const json::Path& path) { path.is_legacy ? call.reply.integer(0) : call.reply.array(0); },
      for_each_match(call, reply_size));
}

}  // namespace

CommandRows json_read_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"json.get", json_get, -2, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed,
     "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]",
     "The values at these paths as JSON text",
     "O(N) for the values that the path passes and the returned ones"},
    {"json.mget", json_mget, -3, readonly | on_data, key_range(1, -2, 1, "RO access"),
     Group::json, "8.0.0", ReplyShape::array, "key [key ...] path",
     "The values at one path in several documents",
     "O(N) for the values that the path passes and the returned ones"},
    {"json.type", json_type, -2, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path]",
     "The types of the values at a path", "O(N) for the values that the path passes"},
    {"json.strlen", json_strlen, -2, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path]",
     "The lengths of the strings at a path, in bytes",
     "O(N) for the values that the path passes and the length of the string"},
    {"json.objkeys", json_objkeys, -2, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path]",
     "The member names of the objects at a path",
     "O(N) for the values that the path passes and the members"},
    {"json.objlen", json_objlen, -2, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path]",
     "The numbers of members of the objects at a path",
     "O(N) for the values that the path passes and the members"},
    {"json.arrindex", json_arrindex, -4, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value [start [stop]]",
     "The first index of a value in the arrays at a path",
     "O(N) for the values that the path passes and the elements"},
    {"json.arrlen", json_arrlen, -2, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path]",
     "The lengths of the arrays at a path",
     "O(N) for the values that the path passes and the elements"},
    {"json.resp", json_resp, -2, readonly | on_data, one_key("RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path]",
     "The values at a path as nested arrays of the protocol",
     "O(N) for the values that the path passes and the returned ones"},
    {"json.debug", nullptr, -2, no_flags, no_keys,
     Group::json, "8.0.0", ReplyShape::mixed, "subcommand [argument ...]",
     "Looks at how a document is stored", "that of the subcommand"},
    {"json.debug|help", container_help, 2, loading | stale | on_data, no_keys,
     Group::json, "8.0.0", ReplyShape::array, "",
     "Help on JSON.DEBUG", "O(1)"},
    {"json.debug|memory", json_debug_memory, -3, readonly | on_data,
     key_range(2, 2, 1, "RO access"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path]",
     "The stored sizes of the values at a path, in bytes",
     "O(N) for the values that the path passes and the measured ones"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
