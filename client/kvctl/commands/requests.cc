#include "client/kvctl/commands/requests.h"

#include <charconv>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>

namespace starling::cli {
namespace {

Commands one(CommandCode code, std::uint8_t db, std::string key, Args args = {},
             std::int64_t number = 0) {
  return std::vector<Command>{{code, db, std::move(key), std::move(args), number}};
}

Args rest(const Args& args, std::size_t from) {
  return {args.begin() + static_cast<std::ptrdiff_t>(from), args.end()};
}

std::optional<std::int64_t> integer(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional(number)
                                                                  : std::nullopt;
}

Commands not_an_integer(const std::string& text) {
  return errors::invalid("'" + text + "' is not a 64-bit integer");
}

Commands increment(const Args& args, std::uint8_t db, bool negative) {
  const auto by = args.size() > 1 ? integer(args[1]) : std::optional<std::int64_t>(1);
  if (!by || (negative && *by == std::numeric_limits<std::int64_t>::min())) {
    return not_an_integer(args[1]);
  }
  return one(CommandCode::incr, db, args[0], {}, negative ? -*by : *by);
}

Commands flag_command(const Args& a, std::uint8_t db, CommandCode read, CommandCode on,
                      CommandCode off) {
  if (a.size() < 2) {
    return one(read, db, a[0]);
  }
  if (a[1] != "on" && a[1] != "off") {
    return errors::invalid("a flag is 'on' or 'off', not '" + a[1] + "'");
  }
  return one(a[1] == "on" ? on : off, db, a[0]);
}

}  // namespace

Commands build_get(const Args& a, std::uint8_t db) { return one(CommandCode::get, db, a[0]); }
Commands build_set(const Args& a, std::uint8_t db) {
  return one(CommandCode::set, db, a[0], {a[1]});
}
Commands build_del(const Args& a, std::uint8_t db) {
  std::vector<Command> commands;
  for (const std::string& key : a) {
    commands.push_back({.code = CommandCode::del, .db = db, .key = key});
  }
  return commands;
}
Commands build_incr(const Args& a, std::uint8_t db) { return increment(a, db, false); }
Commands build_decr(const Args& a, std::uint8_t db) { return increment(a, db, true); }
Commands build_type(const Args& a, std::uint8_t db) { return one(CommandCode::type, db, a[0]); }
Commands build_set_add(const Args& a, std::uint8_t db) {
  return one(CommandCode::set_add, db, a[0], rest(a, 1));
}
Commands build_set_rem(const Args& a, std::uint8_t db) {
  return one(CommandCode::set_remove, db, a[0], rest(a, 1));
}
Commands build_set_has(const Args& a, std::uint8_t db) {
  return one(CommandCode::set_has, db, a[0], {a[1]});
}
Commands build_set_members(const Args& a, std::uint8_t db) {
  return one(CommandCode::set_members, db, a[0]);
}
Commands build_set_size(const Args& a, std::uint8_t db) {
  return one(CommandCode::set_size, db, a[0]);
}
Commands build_rwset_add(const Args& a, std::uint8_t db) {
  return one(CommandCode::rw_set_add, db, a[0], rest(a, 1));
}
Commands build_rwset_rem(const Args& a, std::uint8_t db) {
  return one(CommandCode::rw_set_remove, db, a[0], rest(a, 1));
}
Commands build_rwset_has(const Args& a, std::uint8_t db) {
  return one(CommandCode::rw_set_has, db, a[0], {a[1]});
}
Commands build_rwset_members(const Args& a, std::uint8_t db) {
  return one(CommandCode::rw_set_members, db, a[0]);
}
Commands build_rwset_size(const Args& a, std::uint8_t db) {
  return one(CommandCode::rw_set_size, db, a[0]);
}
Commands build_hset(const Args& a, std::uint8_t db) {
  if (a.size() % 2 == 0) {
    return errors::invalid("field '" + a.back() + "' has no value");
  }
  return one(CommandCode::hash_set, db, a[0], rest(a, 1));
}
Commands build_hget(const Args& a, std::uint8_t db) {
  return one(CommandCode::hash_get, db, a[0], {a[1]});
}
Commands build_hdel(const Args& a, std::uint8_t db) {
  return one(CommandCode::hash_del, db, a[0], rest(a, 1));
}
Commands build_hgetall(const Args& a, std::uint8_t db) {
  return one(CommandCode::hash_get_all, db, a[0]);
}
Commands build_hincr(const Args& a, std::uint8_t db) {
  const auto by = a.size() > 2 ? integer(a[2]) : std::optional<std::int64_t>(1);
  if (!by) {
    return not_an_integer(a[2]);
  }
  return one(CommandCode::hash_incr, db, a[0], {a[1]}, *by);
}
Commands build_hash_size(const Args& a, std::uint8_t db) {
  return one(CommandCode::hash_size, db, a[0]);
}
Commands build_flag(const Args& a, std::uint8_t db) {
  using enum CommandCode;
  return flag_command(a, db, flag_get, flag_enable, flag_disable);
}
Commands build_dwflag(const Args& a, std::uint8_t db) {
  using enum CommandCode;
  return flag_command(a, db, dw_flag_get, dw_flag_enable, dw_flag_disable);
}
Commands build_json_get(const Args& a, std::uint8_t db) {
  return one(CommandCode::json_get, db, a[0]);
}
Commands build_json_set(const Args& a, std::uint8_t db) {
  return one(CommandCode::json_set, db, a[0], {a[1]});
}
Commands build_mv(const Args& a, std::uint8_t db) {
  return a.size() < 2 ? one(CommandCode::mv_get, db, a[0])
                      : one(CommandCode::mv_set, db, a[0], {a[1]});
}

}  // namespace starling::cli
