#include "server/replica/objects/commands.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <span>

#include "crdt/deadline.h"
#include "crdt/types/ew_flag.h"
#include "crdt/types/mv_register.h"
#include "crdt/types/sorted_set.h"
#include "server/replica/objects/object.h"
#include "server/replica/objects/restore.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/counter.h"
#include "server/replica/objects/types/json.h"
#include "server/replica/objects/types/list.h"
#include "server/replica/objects/types/mv_register.h"
#include "server/replica/objects/types/remove_wins.h"
#include "server/replica/objects/types/set_elements.h"
#include "server/replica/objects/types/stream.h"
#include "wire/json/parse.h"

namespace starling::replica {
namespace {

using wire::Command;
using wire::CommandCode;
using wire::Error;
using wire::ErrorCode;
using wire::Nil;
using wire::Ok;
using wire::Result;

// Parses a decimal number, with or without exponent, or infinity. Printed scores are read back to
// the last bit.
std::optional<double> parse_score(std::string_view text) {
  double score = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), score);
  const bool good = error == std::errc() && end == text.data() + text.size() && !std::isnan(score);
  return good ? std::optional(score + 0.0) : std::nullopt;  // turns -0 into 0
}

Error bad_request(std::string text) { return {ErrorCode::bad_request, std::move(text)}; }

Object::Fields fields_of(CommandCode code) {
  switch (code) {
    case CommandCode::hash_get:
      return Object::Fields::named_reads;
    case CommandCode::hash_set:
    case CommandCode::hash_del:
    case CommandCode::hash_incr:
    case CommandCode::exists:
    case CommandCode::type:
    case CommandCode::del:
    case CommandCode::expire:
      return Object::Fields::named;
    default:
      return Object::Fields::all;
  }
}

// For writes of clients, never for entries of peers.
std::optional<Error> check_limits(const Command& command, const CommandLimits& limits) {
  if (command.key.size() > max_key_size) {
    return Error{ErrorCode::too_large, "the key has " + std::to_string(command.key.size()) +
                                           " bytes; the limit is " + std::to_string(max_key_size)};
  }
  if (command.code == CommandCode::json_set) {
    return std::nullopt;  // documents have their own limit, and an export may exceed --max-value
  }
  const bool values = command.code == CommandCode::set || command.code == CommandCode::mv_set ||
                      command.code == CommandCode::list_push ||
                      command.code == CommandCode::stream_put ||
                      command.code == CommandCode::redis || command.code == CommandCode::redis_read;
  for (std::size_t i = 0; i < command.args.size(); ++i) {
    const bool is_value = values || (command.code == CommandCode::hash_set && i % 2 == 1);
    const std::uint64_t limit = is_value ? limits.max_value_bytes : limits.max_subkey_bytes;
    if (command.args[i].size() > limit) {
      return is_value ? value_too_large(command.args[i].size(), limits)
                      : Error{ErrorCode::too_large,
                              "a field or element has " + std::to_string(command.args[i].size()) +
                                  " bytes; the limit is " + std::to_string(limit)};
    }
  }
  return std::nullopt;
}

// Runs one command on its key.
class Execution {
 public:
  Execution(Transaction& transaction, const Command& command, const CommandLimits& limits)
      : tx_(transaction),
        command_(command),
        limits_(limits),
        object_(command.code == CommandCode::set && !command.args.empty()
                    ? Object(transaction, {command.db, command.key},
                             Object::NewText{command.args[0].size()})
                    : Object(transaction, {command.db, command.key}, fields_of(command.code))) {}

  Result run() {
    const auto unfit = check(wire::native_command(command_.code));
    Result result = unfit ? Result(*unfit) : dispatch();
    if (const auto& error = tx_.error()) {
      return client_error(*error);
    }
    return result;
  }

 private:
  Result dispatch() {
    switch (command_.code) {
      case CommandCode::get:
        return get();
      case CommandCode::set:
        return set();
      case CommandCode::incr:
        return incr();
      case CommandCode::del:
        return del();
      case CommandCode::exists:
        return exists();
      case CommandCode::type:
        return type();
      case CommandCode::set_add:
        return set_add();
      case CommandCode::set_remove:
        return set_remove();
      case CommandCode::set_has:
        return set_has();
      case CommandCode::set_members:
        return set_members();
      case CommandCode::set_size:
        return object_.size(ObjectType::set);
      case CommandCode::rw_set_add:
        return rw_set_add();
      case CommandCode::rw_set_remove:
        return rw_set_remove();
      case CommandCode::rw_set_has:
        return std::int64_t{rw_set().contains(command_.args[0]) ? 1 : 0};
      case CommandCode::rw_set_members:
        return rw_set().members();
      case CommandCode::rw_set_size:
        return rw_set().size();
      case CommandCode::hash_set:
        return hash_set();
      case CommandCode::hash_get:
        return hash_get();
      case CommandCode::hash_del:
        return hash_del();
      case CommandCode::hash_get_all:
        return hash_get_all();
      case CommandCode::hash_incr:
        return hash_incr();
      case CommandCode::hash_size:
        return object_.size(ObjectType::hash);
      case CommandCode::flag_enable:
        return flag_enable();
      case CommandCode::flag_disable:
        return flag_disable();
      case CommandCode::flag_get:
        return flag_get();
      case CommandCode::dw_flag_enable:
        dw_flag().add();
        return Ok{};
      case CommandCode::dw_flag_disable:
        return dw_flag_disable();
      case CommandCode::dw_flag_get:
        return std::int64_t{dw_flag().contains() ? 1 : 0};
      case CommandCode::mv_set:
        return mv_set();
      case CommandCode::mv_get:
        return mv_get();
      case CommandCode::json_set:
        return json_set();
      case CommandCode::json_get:
        return object_.exists() ? Result(document_text(object_)) : Result(Nil{});
      case CommandCode::expire:
        return expire();
      case CommandCode::restore:
        return restore_record(object_, command_, limits_);
      case CommandCode::zset_add:
        return zset_add();
      case CommandCode::list_push:
        return list_push();
      case CommandCode::stream_put:
        return stream_put();
      default:
        return bad_request("this command does not run on a key");
    }
  }

  std::optional<Error> check(const wire::NativeCommand& needs) const {
    if (command_.args.size() < needs.min_args ||
        (needs.has(wire::NativeCommand::pairs) && command_.args.size() % 2 != 0)) {
      return bad_request("wrong number of arguments");
    }
    if (needs.type != ObjectType::none && !object_.is(needs.type)) {
      return Error{ErrorCode::wrong_type, "the key holds a " +
                                              std::string(type_name(object_.type())) + ", not a " +
                                              std::string(type_name(needs.type))};
    }
    return std::nullopt;
  }

  // Increments a Counter or a CountedRegister.
  Result add(auto value, std::string_view what) {
    const auto before = value.integer();
    if (!before) {
      return Error{ErrorCode::not_a_number,
                   std::string(what) + " is not an integer or out of range"};
    }
    const Int128 sum = static_cast<Int128>(*before) + command_.number;
    if (sum != saturate(sum)) {
      return Error{ErrorCode::overflow, "increment or decrement would overflow"};
    }
    value.add(Total::of(command_.number));
    return value.integer_after(command_.number);
  }

  static Result text_of(const CountedRegister& value) {
    auto text = value.text();
    return text ? Result(std::move(*text)) : Result(Nil{});
  }

  // -- commands --

  Result get() {
    if (const auto text = CountedRegister::plain_text(object_)) {
      return std::string(*text);
    }
    return text_of(CountedRegister::string(object_));
  }

  Result set() {
    object_.clear_for(ObjectType::string);  // SET replaces objects of all types
    CountedRegister::assign_string(object_, command_.args[0]);
    return Ok{};
  }

  Result incr() {
    Counter counter(object_);
    object_.create(ObjectType::string);
    return add(std::move(counter), "value");
  }

  Result del() {
    const bool existed = object_.exists();
    object_.erase();
    return std::int64_t{existed ? 1 : 0};
  }

  Result exists() { return std::int64_t{object_.exists() ? 1 : 0}; }

  Result type() { return std::string(type_name(object_.type())); }

  Result set_add() {
    object_.create(ObjectType::set);
    std::int64_t added = 0;
    for (const std::string& element : command_.args) {
      added += replica::add(object_, element) ? 1 : 0;
    }
    return added;
  }

  Result set_remove() {
    std::int64_t removed = 0;
    for (const std::string& element : command_.args) {
      removed += replica::remove(object_, element) ? 1 : 0;
    }
    if (removed > 0) {
      object_.settle(ObjectType::set);
    }
    return removed;
  }

  Result set_has() { return std::int64_t{contains(object_, command_.args[0]) ? 1 : 0}; }

  Result set_members() {
    std::vector<std::string> members;
    if (object_.exists()) {
      tx_.for_each(object_.key(), CellName::first_at(CellKind::set_element), CellKind::set_element,
                   [&](const CellName& name, const CellValue&) {
                     members.emplace_back(name.subkey());
                     return tx_.charge(name.subkey().size()) ? MemTable::Walk::on
                                                             : MemTable::Walk::stop;
                   });
    }
    std::ranges::sort(members);
    return members;
  }

  RemoveWins rw_set() { return {object_, ObjectType::rw_set}; }

  Result rw_set_add() {
    RemoveWins set = rw_set();
    std::int64_t added = 0;
    for (const std::string& element : command_.args) {
      added += set.add(element) ? 1 : 0;
    }
    return added;
  }

  Result rw_set_remove() {
    RemoveWins set = rw_set();
    std::int64_t removed = 0;
    for (const std::string& element : command_.args) {
      removed += set.remove(element) ? 1 : 0;
    }
    set.settle();
    return removed;
  }

  Result hash_set() {
    object_.create(ObjectType::hash);
    std::int64_t added = 0;
    for (std::size_t i = 0; i < command_.args.size(); i += 2) {
      added +=
          CountedRegister::assign_field(object_, command_.args[i], command_.args[i + 1]) ? 0 : 1;
    }
    return added;
  }

  Result hash_get() { return text_of(CountedRegister::field(object_, command_.args[0])); }

  Result hash_del() {
    std::int64_t removed = 0;
    for (const std::string& name : command_.args) {
      removed += object_.erase_field(name) ? 1 : 0;
    }
    object_.settle_fields();
    return removed;
  }

  Result hash_get_all() {
    std::vector<std::string> names;
    if (object_.exists()) {
      tx_.for_each(object_.key(), CellName::first_at(CellKind::hash_field), CellKind::hash_totals,
                   [&](const CellName& name, const CellValue& value) {
                     if (is_present(value)) {
                       names.emplace_back(name.subkey());
                     }
                     return tx_.charge(name.subkey().size()) ? MemTable::Walk::on
                                                             : MemTable::Walk::stop;
                   });
    }
    std::ranges::sort(names);
    const auto repeated = std::ranges::unique(names);  // fields with a register and a counter cell
    names.erase(repeated.begin(), repeated.end());
    std::vector<std::string> flat;
    for (std::string& name : names) {
      if (auto text = CountedRegister::field(object_, name).text();
          text && tx_.charge(text->size())) {
        flat.push_back(std::move(name));
        flat.push_back(std::move(*text));
      }
    }
    return flat;
  }

  Result hash_incr() {
    object_.create(ObjectType::hash);
    return add(CountedRegister::field(object_, command_.args[0]), "hash value");
  }

  Result flag_enable() {
    object_.create(ObjectType::flag);
    tx_.assign(object_.cell(CellKind::flag), {});
    return Ok{};
  }

  Result flag_disable() {
    if (object_.exists()) {
      tx_.remove(object_.cell(CellKind::flag));
      object_.settle(ObjectType::flag);
    }
    return Ok{};
  }

  Result flag_get() {
    return std::int64_t{
        object_.exists() && flag_is_on(tx_.dotted(object_.cell(CellKind::flag))) ? 1 : 0};
  }

  RemoveWins dw_flag() { return {object_, ObjectType::dw_flag}; }

  Result dw_flag_disable() {
    RemoveWins flag = dw_flag();
    flag.remove();
    flag.settle();
    return Ok{};
  }

  // An older node takes only the first of several values, and so does this one beside such a node.
  Result mv_set() {
    std::vector<std::string_view> values(command_.args.begin(), command_.args.end());
    if (!may_assign_register(object_, values)) {
      values.resize(1);
    }
    assign_register(object_, values);
    return values.size() == 1 ? Result(Ok{}) : Result(std::int64_t{std::ssize(values)});
  }

  Result mv_get() {
    return object_.exists() ? mv_values(tx_.dotted(object_.cell(CellKind::mv_register)))
                            : std::vector<std::string>();
  }

  Result json_set() {
    const auto value =
        json::parse(command_.args[0], [&](std::size_t bytes) { return tx_.charge(bytes); });
    if (!value) {
      return bad_request("the document is not valid: " + value.error().message);
    }
    const auto set = set_document(object_, *value);
    return set ? Result(Ok{}) : Error{ErrorCode::too_large, json::message(set.error())};
  }

  Result expire() {
    if (command_.number <= 0 || command_.number >= never_expires - tx_.now_ms()) {
      return bad_request("a key expires after a number of milliseconds above 0");
    }
    if (!object_.exists()) {
      return std::int64_t{0};
    }
    object_.expire_at(tx_.now_ms() + command_.number);
    return std::int64_t{1};
  }

  Result zset_add() {
    std::vector<double> scores;
    for (std::size_t i = 1; i < command_.args.size(); i += 2) {
      const auto score = parse_score(command_.args[i]);
      if (!score) {
        return Error{ErrorCode::not_a_number, "a score is a number or inf"};
      }
      scores.push_back(*score);
    }
    object_.create(ObjectType::sorted_set);
    std::int64_t added = 0;
    for (std::size_t i = 0; i < scores.size(); ++i) {
      CountedRegister member = CountedRegister::member(object_, command_.args[2 * i]);
      added += member.exists() ? 0 : 1;
      member.assign(encode_score({.value = scores[i]}));
    }
    return added;
  }

  Result list_push() {
    const std::vector<std::string_view> values(command_.args.begin(), command_.args.end());
    List(object_).push(ListEnd::right, values);
    return object_.size(ObjectType::list);
  }

  Result stream_put() {
    const auto id = parse_stream_id(command_.args.front());
    if (!id || *id == StreamId{} || command_.args.size() % 2 == 0) {
      return bad_request("an entry needs an ID such as 5-1, then pairs of field and value");
    }
    const std::vector<std::string_view> fields(command_.args.begin() + 1, command_.args.end());
    Stream stream(object_);
    const std::string entry = encode_stream_entry(stream.state().added + 1, fields);
    if (const std::size_t bytes = stream_value_bytes(entry); bytes > limits_.max_value_bytes) {
      return value_too_large(bytes, limits_);
    }
    stream.put(*id, decode_stream_entry(entry));
    return Ok{};
  }

  Transaction& tx_;
  const Command& command_;
  CommandLimits limits_;
  Object object_;
};

}  // namespace

Error value_too_large(std::size_t bytes, const CommandLimits& limits) {
  return {ErrorCode::too_large, "a value has " + std::to_string(bytes) + " bytes; the limit is " +
                                    std::to_string(limits.max_value_bytes) + " (--max-value)"};
}

Error client_error(const StoreError& error) {
  switch (error.code) {
    case StoreError::Code::refused:
      return {ErrorCode::refused, error.message};
    case StoreError::Code::too_large:
      return {ErrorCode::too_large, error.message};
    case StoreError::Code::busy:
      return {ErrorCode::busy, error.message, wire::ErrorReason::deleting};
    default:
      return {ErrorCode::storage, error.message};
  }
}

Result run_command(Transaction& transaction, const wire::Command& command,
                   const CommandLimits& limits) {
  if (auto error =
          command.code == CommandCode::restore ? std::nullopt : check_limits(command, limits)) {
    return *error;
  }
  if (command.code != CommandCode::redis && command.code != CommandCode::redis_read) {
    return Execution(transaction, command, limits).run();
  }
  return limits.redis == nullptr
             ? Error{ErrorCode::unsupported, "this node does not serve Redis commands"}
             : limits.redis->run(transaction, command);
}

std::size_t result_bytes(const wire::Result& result) {
  std::size_t bytes = sizeof(wire::Result);
  if (const auto* text = std::get_if<std::string>(&result)) {
    bytes += text->size();
  } else if (const auto* list = std::get_if<std::vector<std::string>>(&result)) {
    for (const std::string& item : *list) {
      bytes += sizeof(std::string) + item.size();
    }
  }
  return bytes;
}

}  // namespace starling::replica
