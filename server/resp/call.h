// One call of a command: its arguments, its reply, and the transaction in which it runs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/replica/objects/object.h"
#include "server/resp/protocol/arguments.h"
#include "server/resp/protocol/reply_writer.h"
#include "server/resp/table/command_table.h"

namespace starling::resp {

class CommandEvents;
class Server;
class Session;

// The class of a keyspace event, with its letter in notify-keyspace-events.
enum class EventClass : char {
  generic = 'g',
  string = '$',
  list = 'l',
  set = 's',
  hash = 'h',
  sorted_set = 'z',
  stream = 't',
  module = 'd',  // JSON
  expired = 'x',
  evicted = 'e',
  key_miss = 'm',
  new_key = 'n',
};

// The argument of every command function. A command on data reads and writes through `tx`. It
// checks all its arguments before its first write: inside MULTI the commands after an error still
// count, and so would the writes of the failed one. A command need not check for errors of the
// store. The transaction remembers such an error, and the dispatcher answers it instead of the
// command's reply.
// Runs on: main thread.
struct Call {
  Server& server;
  Session& session;
  const CommandInfo& info;
  std::span<const std::string_view> args;  // the command's name first; its arity was checked
  ReplyWriter& reply;
  // Always set for commands on data, else null.
  replica::Transaction* tx = nullptr;
  std::uint8_t db = 0;
  CommandEvents* events = nullptr;  // null if no keyspace events of a write are wanted
  bool may_wait = false;            // BLPOP may wait for an element, but not within MULTI
  bool reads_copy = false;          // it waits for strong keys, and may only read them (Waiters)
  bool counts_wait = false;         // set by a command whose wait is a part of its duration

  [[nodiscard]] std::size_t size() const { return args.size(); }
  [[nodiscard]] std::string_view operator[](std::size_t i) const { return args[i]; }
  // The name as in error texts: "set", "client|list".
  [[nodiscard]] std::string name() const { return std::string(info.name); }

  using Fields = replica::Object::Fields;
  [[nodiscard]] replica::Object object(std::string_view key, Fields fields = Fields::all) const;
  // The object for a command that works on one type. If the key holds another type, answers the
  // error and returns nullopt.
  [[nodiscard]] std::optional<replica::Object> object(std::string_view key, ObjectType wanted,
                                                      Fields fields = Fields::all);
  // For a command that reads and writes fields of a hash only by their names.
  [[nodiscard]] std::optional<replica::Object> named_fields(std::string_view key) {
    return object(key, ObjectType::hash,
                  info.has(flag::write) ? Fields::named : Fields::named_reads);
  }

  // Emits a keyspace event. It is dropped unless the command writes to the key, before or after
  // this call. `name` must be static text.
  void notify(const replica::Object& object, EventClass kind, std::string_view name) const {
    if (events != nullptr) [[unlikely]] {
      add_event(object, kind, name);
    }
  }
  // For a key that a writing command reads. Read-only commands emit `keymiss` through `object`.
  void notify_if_missing(const replica::Object& object) const {
    if (!object.exists()) {
      notify(object, EventClass::key_miss, "keymiss");
    }
  }
  // Deletes the key and emits `del`.
  void erase(replica::Object& object) const {
    object.erase();
    notify(object, EventClass::generic, "del");
  }

  // Errors in Redis's own words.
  void wrong_type() const {
    reply.error("WRONGTYPE Operation against a key holding the wrong kind of value");
  }
  void syntax_error() const;  // or the refusal of an option that later servers have
  // Answers such a refusal, if it applies to this argument.
  [[nodiscard]] bool refuses_option(std::size_t i) const;
  void not_an_integer() const { reply.error("ERR value is not an integer or out of range"); }
  void not_a_float() const { reply.error("ERR value is not a valid float"); }
  void wrong_arity() const;
  void wrong_subcommand() const;  // unknown, or with a wrong number of arguments
  void invalid_expire() const;

  // Reads an integer argument. If it is none, answers the error and returns nullopt.
  [[nodiscard]] std::optional<std::int64_t> integer(std::size_t i) const;

  // False if a value, an element or a pattern is longer than this node allows. The error, which
  // names the limit, is answered then, and the command must not write anything.
  [[nodiscard]] bool value_fits(std::size_t bytes) const;
  [[nodiscard]] bool element_fits(std::string_view element) const;
  [[nodiscard]] bool elements_fit(std::size_t first, std::size_t step = 1) const;
  [[nodiscard]] bool pattern_fits(std::string_view pattern) const;

 private:
  void add_event(const replica::Object& object, EventClass kind, std::string_view name) const;
};

[[nodiscard]] std::string upper_case(std::string_view text);
[[nodiscard]] std::string lower(std::string_view text);  // of ASCII

// Parses a score like Redis: decimal, hexadecimal, exponents, "inf"; no NaN, no spaces.
[[nodiscard]] std::optional<double> parse_score(std::string_view text);

}  // namespace starling::resp
