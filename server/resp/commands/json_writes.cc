// The commands that change JSON documents.
#include <algorithm>
#include <cmath>
#include <expected>
#include <functional>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/error.h"
#include "common/try.h"
#include "server/resp/commands/families.h"
#include "server/resp/server.h"
#include "server/resp/values/json_arguments.h"
#include "wire/json/select.h"

namespace starling::resp {
namespace {

// An error is a message without its code.
template <typename T>
using Edited = Expected<T>;

Edited<bool> written(const std::expected<void, json::EditError>& result, bool has_matches = true) {
  return result ? Edited<bool>(has_matches) : errors::invalid(json::message(result.error()));
}

// The indexes of the matches in the order that the editor asks for.
std::vector<std::size_t> outer_first(const std::vector<json::Node>& matches) {
  std::vector<std::size_t> order(matches.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [&](std::size_t i) { return matches[i].depth; });
  return order;
}

// ---------------------------------------------------------------- SET, MSET, MERGE

enum class JsonSetMode : std::uint8_t { always, if_missing, if_present, merge };
constexpr std::string_view not_at_root = "new objects must be created at the root";

// Only the last name of a path may be new. Returns false if the object for it does not exist.
Edited<bool> add_missing(JsonDocument& document, json::Editor& editor, const json::Path& path,
                         const json::Value& value) {
  if (document.reader().is_exhausted() || path.is_root()) {
    return false;  // `write_edits` or the transaction has the error
  }
  if (!path.is_static()) {
    return errors::invalid("wrong static path");
  }
  const auto* const name = std::get_if<std::string>(&path.segments.back().selectors.front());
  if (name == nullptr) {
    return errors::invalid("array index out of range");
  }
  const auto parents =
      json::select(document.reader(), std::span(path.segments).first(path.segments.size() - 1));
  if (parents.empty() || parents[0].kind != json::Kind::object) {
    return false;
  }
  editor.add_member(parents[0], *name, value);
  return true;
}

// Returns false if nothing was set.
Edited<bool> set_json(const Call& call, replica::Object& object, const json::Path& path,
                      const json::Value& value, JsonSetMode mode) {
  using enum JsonSetMode;
  call.notify(object, EventClass::module, call.info.name);
  if (!object.exists() && mode == if_present) {
    return false;
  }
  if (!object.exists() && !path.is_root()) {
    return errors::invalid(std::string(not_at_root));
  }
  if (!object.exists() || (path.is_root() && mode != merge && mode != if_missing)) {
    return written(set_document(object, value));
  }
  JsonDocument document(call, object);
  const std::vector<json::Node> matches = document.select(path);
  if (mode == if_missing && !matches.empty()) {
    return false;
  }
  json::Editor editor = document.editor();
  for (const std::size_t i : outer_first(matches)) {
    mode == merge ? editor.merge(matches[i], value) : editor.replace(matches[i], value);
  }
  auto is_set =
      TRY(matches.empty() && mode != if_present ? add_missing(document, editor, path, value)
                                                : Edited<bool>(!matches.empty()));
  return written(write_edits(object, editor), is_set);
}

void set_json_and_reply(Call& call, JsonSetMode mode) {
  auto object = json_object(call, 1);
  const auto path = object ? path_argument(call, 2) : std::nullopt;
  const auto value = path ? json_argument(call, 3) : std::nullopt;
  if (!value) {
    return;
  }
  if (const auto is_set = set_json(call, *object, *path, *value, mode); !is_set) {
    call.reply.error("ERR " + is_set.error().message);
  } else {
    *is_set ? call.reply.ok() : call.reply.nil();
  }
}

void json_set(Call& call) {
  JsonSetMode mode = JsonSetMode::always;
  for (std::size_t i = 4; i < call.size(); ++i) {
    if (mode == JsonSetMode::always && (is_word(call[i], "NX") || is_word(call[i], "XX"))) {
      mode = is_word(call[i], "NX") ? JsonSetMode::if_missing : JsonSetMode::if_present;
    } else if (is_word(call[i], "FORMAT") && i + 1 < call.size() &&
               (is_word(call[i + 1], "JSON") || is_word(call[i + 1], "STRING"))) {
      ++i;
    } else {
      call.syntax_error();
      return;
    }
  }
  set_json_and_reply(call, mode);
}

void json_merge(Call& call) {
  call.size() > 4 ? call.syntax_error() : set_json_and_reply(call, JsonSetMode::merge);
}

// A later triple may build on an earlier one, so some errors show only after the first write. They
// fail the transaction.
void json_mset(Call& call) {
  if (call.size() % 3 != 1) {
    call.wrong_arity();
    return;
  }
  std::vector<json::Value> values;
  std::set<std::string_view> created;
  for (std::size_t i = 1; i < call.size(); i += 3) {
    const auto object = json_object(call, i);
    const auto path = object ? path_argument(call, i + 1) : std::nullopt;
    auto value = path ? json_argument(call, i + 2) : std::nullopt;
    if (!value) {
      return;
    }
    if (!object->exists() && created.insert(call[i]).second && !path->is_root()) {
      call.reply.error("ERR " + std::string(not_at_root));
      return;
    }
    values.push_back(std::move(*value));
  }
  call.tx->keep_in_one_entry();
  bool are_all_set = true;
  for (std::size_t i = 1; i < call.size() && !call.tx->error(); i += 3) {
    replica::Object object = call.object(call[i]);
    const auto is_set =
        set_json(call, object, *json::parse_path(call[i + 1]), values[i / 3], JsonSetMode::always);
    if (!is_set) {
      call.tx->fail({StoreError::Code::refused, is_set.error().message});
    }
    are_all_set = are_all_set && is_set.value_or(false);
  }
  are_all_set ? call.reply.ok() : call.reply.nil();
}

// ---------------------------------------------------------------- an edit of each match

struct MatchEdit {
  json::Reader& reader;
  json::Editor& editor;
  const json::Node& node;
};
// nullopt: the command is not for this kind of value.
using EditMatch = std::function<Edited<std::optional<MatchReply>>(MatchEdit)>;
using MatchReplies = std::vector<std::optional<MatchReply>>;

// Answers the error and returns nullopt if nothing could be written.
std::optional<MatchReplies> edit_matches(const Call& call, const json::Path& path,
                                         const EditMatch& edit) {
  auto object = json_object(call, 1);
  if (object && !object->exists()) {
    call.reply.error(no_json_key);
  }
  if (!object || !object->exists()) {
    return std::nullopt;
  }
  call.notify(*object, EventClass::module, call.info.name);
  JsonDocument document(call, *object);
  const std::vector<json::Node> matches = document.select(path);
  json::Editor editor = document.editor();
  MatchReplies replies(matches.size());
  std::map<std::string_view, std::size_t> first_matches;  // a path may name a value twice
  for (const std::size_t i : outer_first(matches)) {
    if (const auto [first, is_new] = first_matches.emplace(matches[i].cell.view(), i); !is_new) {
      replies[i] = replies[first->second];
      const auto* const text = replies[i] ? std::get_if<std::string>(&*replies[i]) : nullptr;
      if (text != nullptr && !call.tx->charge(text->size())) {
        return std::nullopt;
      }
      continue;
    }
    auto reply = edit({document.reader(), editor, matches[i]});
    if (!reply) {
      if (document.is_complete()) {
        call.reply.error("ERR " + reply.error().message);
      }
      return std::nullopt;
    }
    replies[i] = std::move(*reply);
  }
  call.tx->keep_in_one_entry();  // the reply may still be refused
  if (const auto done = written(write_edits(*object, editor)); !done) {
    call.reply.error("ERR " + done.error().message);
    return std::nullopt;
  }
  return replies;
}

// A legacy path edits all matches, and answers for the last one. `otherwise` ends its error.
void reply_edits(const Call& call, const json::Path& path, const MatchReplies& replies,
                 std::string_view otherwise) {
  if (!path.is_legacy) {
    call.reply.array(replies.size());
    for (const auto& reply : replies) {
      reply_match(call.reply, reply.value_or(MatchReply()));
    }
    return;
  }
  const auto last = std::find_if(replies.rbegin(), replies.rend(),
                                 [](const auto& reply) { return reply.has_value(); });
  if (last == replies.rend()) {
    call.reply.error(std::string(no_json_path) + " or " + std::string(otherwise));
  } else {
    reply_match(call.reply, **last);
  }
}

void edit_kind(const Call& call, const std::optional<json::Path>& path, json::Kind kind,
               const std::function<Edited<MatchReply>(MatchEdit)>& edit) {
  const auto edit_if_fit = [&](MatchEdit match) -> Edited<std::optional<MatchReply>> {
    if (match.node.kind != kind) {
      return std::nullopt;
    }
    auto reply = TRY(edit(match));
    return std::optional(std::move(reply));
  };
  if (const auto replies = path ? edit_matches(call, *path, edit_if_fit) : std::nullopt) {
    reply_edits(call, *path, *replies,
                kind == json::Kind::array    ? "not an array"
                : kind == json::Kind::string ? "not a string"
                                             : "not a bool");
  }
}

// The number of members or elements of the root if the matches include them all; otherwise 0.
std::size_t count_if_whole_root(json::Reader& reader, const std::vector<json::Node>& matches) {
  std::set<std::string_view> children;
  for (const json::Node& match : matches) {
    if (match.depth == 1) {
      children.insert(match.step());
    }
  }
  const auto root = children.empty() ? std::nullopt : reader.root();
  const bool is_whole = root && reader.step_at(*root, children.size()).empty();
  return is_whole && !reader.is_exhausted() ? children.size() : 0;
}

// As in Redis, a delete that empties the root deletes the key, unless that would also delete the
// members that another node is adding.
void json_del(Call& call) {
  const auto path = path_argument(call, 2);
  auto object = path ? json_object(call, 1) : std::nullopt;
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.integer(0);
    return;
  }
  call.notify(*object, EventClass::module, "json.del");
  JsonDocument document(call, *object);
  const auto matches = path->is_root() ? std::vector<json::Node>() : document.select(*path);
  const std::size_t all = call.tx->alone() ? count_if_whole_root(document.reader(), matches) : 0;
  if (path->is_root() || all > 0) {
    object->erase();
    call.reply.integer(path->is_root() ? 1 : static_cast<std::int64_t>(all));
    return;
  }
  json::Editor editor = document.editor();
  std::int64_t count = 0;
  for (const std::size_t i : outer_first(matches)) {
    count += editor.remove(matches[i]) ? 1 : 0;
  }
  const auto done = written(write_edits(*object, editor));
  done ? call.reply.integer(count) : call.reply.error("ERR " + done.error().message);
}

// A container stays the same one, so concurrent inserts are kept.
bool clear_json(MatchEdit match) {
  const auto& [reader, editor, node] = match;
  if (editor.is_gone(node)) {
    return false;
  }
  if (json::is_number(node.kind) && json::as_double(json::number_of(node.text)) != 0) {
    editor.replace(node, {"0"});
    return true;
  }
  bool had_children = false;
  for (const json::Node& child : reader.children(node)) {
    had_children = editor.remove(child) || had_children;
  }
  return had_children;
}

void json_clear(Call& call) {
  std::int64_t count = 0;
  const auto clear_and_count = [&](MatchEdit match) {
    count += clear_json(match) ? 1 : 0;
    return std::nullopt;
  };
  if (const auto path = path_argument(call, 2);
      path && edit_matches(call, *path, clear_and_count)) {
    call.reply.integer(count);
  }
}

void json_toggle(Call& call) {
  const auto path = path_argument(call, 2);
  edit_kind(call, path, json::Kind::boolean, [&](MatchEdit match) {
    const bool is_on = match.node.text.view() != "true";
    const std::string text = is_on ? "true" : "false";
    match.editor.replace(match.node, {text});
    return path->is_legacy ? MatchReply(text) : MatchReply(std::int64_t{is_on ? 1 : 0});
  });
}

void json_strappend(Call& call) {
  if (call.size() > 4) {
    call.wrong_arity();
    return;
  }
  const auto tail = json_argument(call, call.size() - 1);
  if (tail && tail->kind() != json::Kind::string) {
    call.reply.error(wrong_json_kind(json::Kind::string, tail->kind()));
  }
  if (!tail || tail->kind() != json::Kind::string) {
    return;
  }
  const std::uint64_t limit = call.server.options().max_value_bytes;
  const auto append = [&](MatchEdit match) -> Edited<MatchReply> {
    const std::string_view head = match.node.text;
    const json::Value both{std::string(head.substr(0, head.size() - 1)).append(tail->text, 1)};
    if (both.text.size() > limit) {
      return errors::invalid("the value would have " + std::to_string(both.text.size()) +
                             " bytes; the limit is " + std::to_string(limit) + " (--max-value)");
    }
    if (!match.reader.spend(both.text.size() / 256)) {
      return errors::invalid(json::message(json::EditError::too_much_work));
    }
    match.editor.replace(match.node, both);
    return std::ssize(json::unquote(both.text));
  };
  edit_kind(call, path_argument(call, call.size() == 4 ? 2 : call.size()), json::Kind::string,
            append);
}

// ---------------------------------------------------------------- numbers

enum class Arithmetic : std::uint8_t { add, multiply, power };

// nullopt if the result does not fit into 128 bits, or is no integer.
std::optional<Int128> calculate_integers(Arithmetic op, Int128 a, Int128 b) {
  Int128 result = 1;
  if (op != Arithmetic::power) {
    const bool overflows = op == Arithmetic::add ? __builtin_add_overflow(a, b, &result)
                                                 : __builtin_mul_overflow(a, b, &result);
    return overflows ? std::nullopt : std::optional(result);
  }
  // Beyond 64 only the parity of the exponent matters: all bases but 0, 1 and -1 exceed 64 bits.
  for (Int128 i = std::min<Int128>(b, 64 + b % 2); i > 0; --i) {
    if (__builtin_mul_overflow(result, a, &result)) {
      return std::nullopt;
    }
  }
  return b < 0 ? std::nullopt : std::optional(result);
}

// As in Redis, an overflow of two signed integers is an error, and other overflows give a float.
Edited<json::Number> calculate(Arithmetic op, json::Number a, json::Number b) {
  if (const auto i = json::integer_of(a), j = json::integer_of(b); i && j) {
    const bool are_signed = *i <= INT64_MAX && *j <= INT64_MAX;
    const Int128 max = are_signed ? Int128{INT64_MAX} : Int128{UINT64_MAX};
    if (const auto result = calculate_integers(op, *i, *j);
        result && *result >= INT64_MIN && *result <= max) {
      return json::saturated_number(*result);
    }
    if (are_signed) {
      return errors::invalid("numeric overflow");
    }
  }
  const double x = json::as_double(a);
  const double y = json::as_double(b);
  const double result = op == Arithmetic::add        ? x + y
                        : op == Arithmetic::multiply ? x * y
                                                     : std::pow(x, y);
  return std::isfinite(result) ? Edited<json::Number>(result)
                               : errors::invalid("result is not a number");
}

// RESP2 has the results as JSON text, RESP3 as an array of numbers.
void reply_numbers(const Call& call, const json::Path& path, const MatchReplies& replies) {
  if (call.reply.protocol() == Protocol::resp3) {
    call.reply.array(replies.size());
    for (const auto& reply : replies) {
      reply ? reply_number(call.reply, std::get<std::string>(*reply)) : call.reply.nil();
    }
  } else if (path.is_legacy) {
    reply_edits(call, path, replies, "does not contains a number");  // as Redis spells it
  } else {
    json::TextWriter out;
    out.open(json::Kind::array);
    for (const auto& reply : replies) {
      out.element();
      out.scalar(reply ? std::get<std::string>(*reply) : "null");
    }
    out.close(json::Kind::array);
    call.reply.bulk(out.take());
  }
}

template <Arithmetic op>
void json_arithmetic(Call& call) {
  const auto path = path_argument(call, 2);
  const auto operand = path ? json_argument(call, 3) : std::nullopt;
  const auto edit = [&](MatchEdit match) -> Edited<std::optional<MatchReply>> {
    if (!json::is_number(match.node.kind)) {
      return std::nullopt;
    }
    if (!json::is_number(operand->kind())) {
      return errors::invalid("bad input number");
    }
    const auto result =
        TRY(calculate(op, json::number_of(match.node.text), json::number_of(operand->text)));
    const std::string text = json::text_of(result);
    op == Arithmetic::add ? match.editor.add_up_to(match.node, result)
                          : match.editor.replace(match.node, {text});
    return std::optional<MatchReply>(text);
  };
  if (const auto replies = operand ? edit_matches(call, *path, edit) : std::nullopt) {
    reply_numbers(call, *path, *replies);
  }
}

// ---------------------------------------------------------------- arrays

// Without an index the values are appended.
void insert_json(Call& call, std::optional<std::int64_t> index, std::size_t first_value) {
  std::vector<json::Value> values;
  for (std::size_t i = first_value; i < call.size(); ++i) {
    auto value = json_argument(call, i);
    if (!value) {
      return;
    }
    values.push_back(std::move(*value));
  }
  edit_kind(
      call, path_argument(call, 2), json::Kind::array, [&](MatchEdit match) -> Edited<MatchReply> {
        const auto length = static_cast<std::int64_t>(match.reader.count_children(match.node));
        const std::int64_t at = index.value_or(length) + (index.value_or(0) < 0 ? length : 0);
        if (at < 0 || at > length) {
          return errors::invalid("index out of bounds");
        }
        match.editor.insert(match.node, static_cast<std::size_t>(at),
                            static_cast<std::size_t>(length), values);
        return length + std::ssize(values);
      });
}

void json_arrappend(Call& call) { insert_json(call, std::nullopt, 3); }

void json_arrinsert(Call& call) {
  if (const auto index = call.integer(3)) {
    insert_json(call, index, 4);
  }
}

// An index beyond an end names the element at that end. Requires elements.
std::int64_t nearest_index(std::int64_t index, std::int64_t length) {
  return std::clamp<std::int64_t>(index < 0 ? index + length : index, 0, length - 1);
}

void json_arrpop(Call& call) {
  const auto index = call.size() > 3 ? call.integer(3) : -1;
  const auto pop = [&](MatchEdit match) {
    const auto& [reader, editor, array] = match;
    const auto length = static_cast<std::int64_t>(reader.count_children(array));
    const auto element =
        length > 0 ? reader.element(array, nearest_index(*index, length)) : std::nullopt;
    if (!element) {
      return MatchReply();
    }
    std::string text = reader.text_of(*element);
    editor.remove(*element);
    return call.tx->charge(text.size()) ? MatchReply(std::move(text)) : MatchReply();
  };
  if (index) {
    edit_kind(call, path_argument(call, 2), json::Kind::array, pop);
  }
}

void json_arrtrim(Call& call) {
  const auto start = call.integer(3);
  const auto stop = start ? call.integer(4) : std::nullopt;
  const auto trim = [&](MatchEdit match) {
    const std::vector<json::Node> elements = match.reader.children(match.node);
    const std::int64_t length = std::ssize(elements);
    std::int64_t kept = 0;
    for (std::int64_t i = 0; i < length; ++i) {
      if (*start < length && i >= nearest_index(*start, length) &&
          i <= nearest_index(*stop, length)) {
        ++kept;
      } else {
        match.editor.remove(elements[static_cast<std::size_t>(i)]);
      }
    }
    return MatchReply(kept);
  };
  if (stop) {
    edit_kind(call, path_argument(call, 2), json::Kind::array, trim);
  }
}

}  // namespace

CommandRows json_write_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"json.set", json_set, -4, write | denyoom | on_data, one_key("RW update"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value [NX | XX]",
     "Sets the values at a path, or adds a member",
     "O(N) for the values that the path passes and the old and the new value",
     "The later value of a path is read whole. An edit inside a value that the other side "
     "deleted or replaced is gone."},
    {"json.mset", json_mset, -4, write | denyoom | on_data, key_range(1, -1, 3, "RW update"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value [key path value ...]",
     "Sets values in several documents at once",
     "O(N) for the values that the path passes and the old and the new ones",
     "Each value merges as that of JSON.SET."},
    {"json.merge", json_merge, -4, write | denyoom | on_data, one_key("RW update"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value",
     "Applies a JSON merge patch (RFC 7396) at a path",
     "O(N) for the values that the path passes and the patch",
     "Each member of the patch merges as by JSON.SET or JSON.DEL."},
    {"json.del", json_del, -2, write | on_data, one_key("RW delete"),
     Group::json, "8.0.0", ReplyShape::integer, "key [path]",
     "Deletes the values at a path and returns their number",
     "O(N) for the values that the path passes and the deleted ones",
     "Wins over edits inside the value. A value that the other side set at the same path stays."},
    {"json.forget", json_del, -2, write | on_data, one_key("RW delete"),
     Group::json, "8.0.0", ReplyShape::integer, "key [path]",
     "Another name of JSON.DEL", "O(N) for the values that the path passes and the deleted ones",
     "Wins over edits inside the value. A value that the other side set at the same path stays."},
    {"json.clear", json_clear, -2, write | on_data, one_key("RW delete"),
     Group::json, "8.0.0", ReplyShape::integer, "key [path]",
     "Empties objects and arrays, and sets numbers to 0",
     "O(N) for the values that the path passes and the deleted ones",
     "Removes only the members and elements that this node has seen."},
    {"json.toggle", json_toggle, 3, write | denyoom | on_data, one_key("RW access update"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path",
     "Negates the booleans at a path", "O(N) for the values that the path passes",
     "The later value is read."},
    {"json.numincrby", json_arithmetic<Arithmetic::add>, 4, write | denyoom | on_data,
     one_key("RW access update"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value",
     "Adds to the numbers at a path", "O(N) for the values that the path passes",
     "The increments of both sides add up, unless one side sets or deletes the number."},
    {"json.nummultby", json_arithmetic<Arithmetic::multiply>, 4, write | denyoom | on_data,
     one_key("RW access update"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value",
     "Multiplies the numbers at a path", "O(N) for the values that the path passes",
     "The later product is read."},
    {"json.numpowby", json_arithmetic<Arithmetic::power>, 4, write | denyoom | on_data,
     one_key("RW access update"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value",
     "Raises the numbers at a path to a power", "O(N) for the values that the path passes",
     "The later power is read."},
    {"json.strappend", json_strappend, -3, write | denyoom | on_data, one_key("RW insert"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path] value",
     "Appends to the strings at a path",
     "O(N) for the values that the path passes and the length of the string",
     "Writes the whole string, and the later one is read."},
    {"json.arrappend", json_arrappend, -4, write | denyoom | on_data, one_key("RW insert"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path value [value ...]",
     "Appends to the arrays at a path", "O(N) for the values that the path passes and the elements",
     "The elements of both sides are kept, in one order."},
    {"json.arrinsert", json_arrinsert, -5, write | denyoom | on_data, one_key("RW insert"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path index value [value ...]",
     "Inserts before an index of the arrays at a path",
     "O(N) for the values that the path passes and the elements",
     "The elements of both sides are kept, in one order."},
    {"json.arrpop", json_arrpop, -2, write | on_data, one_key("RW access delete"),
     Group::json, "8.0.0", ReplyShape::mixed, "key [path [index]]",
     "Removes and returns an element of the arrays at a path",
     "O(N) for the values that the path passes and the elements",
     "Both sides may return the same element."},
    {"json.arrtrim", json_arrtrim, 5, write | on_data, one_key("RW delete"),
     Group::json, "8.0.0", ReplyShape::mixed, "key path start stop",
     "Keeps a range of the arrays at a path",
     "O(N) for the values that the path passes and the elements",
     "Removes only the elements that this node has seen."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
