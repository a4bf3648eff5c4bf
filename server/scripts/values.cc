#include "server/scripts/values.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <string>

#include <lua.hpp>

#include "server/scripts/running.h"
#include "wire/resp/reply_token.h"

namespace starling::scripts {
namespace {

void set_field(lua_State* lua, const char* name, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
  lua_setfield(lua, -2, name);
}

class ReplyToLua {
 public:
  ReplyToLua(lua_State* lua, std::string_view reply) : lua_(lua), rest_(reply) {}

  void push() {
    constexpr std::size_t bytes_per_check = 64U << 10U;
    if (rest_at_check_ - rest_.size() >= bytes_per_check) {
      rest_at_check_ = rest_.size();
      check_time(lua_);
    }
    luaL_checkstack(lua_, 6, "a reply is nested too deeply");
    using Type = resp::ReplyToken::Type;
    const auto [type, text, number] = resp::take_token(rest_).value_or(resp::ReplyToken{});
    switch (type) {
      case Type::nil:
        lua_pushboolean(lua_, 0);
        return;
      case Type::integer:
        lua_pushnumber(lua_, static_cast<lua_Number>(number));
        return;
      case Type::bulk:
        lua_pushlstring(lua_, text.data(), text.size());
        return;
      case Type::array:
        push_array(number);
        return;
      case Type::status:
        lua_createtable(lua_, 0, 1);
        set_field(lua_, "ok", text);
        return;
      case Type::error:
        push_error(lua_, text);
        lua_pushboolean(lua_, 1);
        lua_setfield(lua_, -2, "ignore_error_stats_update");
        return;
      case Type::map:
        push_map(number);
        return;
      case Type::set:
        push_set(number);
        return;
      case Type::real:
        lua_createtable(lua_, 0, 1);
        lua_pushnumber(lua_, std::strtod(std::string(text).c_str(), nullptr));
        lua_setfield(lua_, -2, "double");
        return;
      case Type::boolean:
        lua_pushboolean(lua_, text == "t" ? 1 : 0);
        return;
      case Type::verbatim:
        push_verbatim(text);
        return;
      case Type::big_number:
        lua_createtable(lua_, 0, 1);
        set_field(lua_, "big_number", text);
        return;
      default:
        lua_pushnil(lua_);
        return;
    }
  }

 private:
  void push_array(std::int64_t count) {
    lua_createtable(lua_, static_cast<int>(count), 0);
    for (int i = 1; i <= count; ++i) {
      push();
      lua_rawseti(lua_, -2, i);
    }
  }
  void push_map(std::int64_t pairs) {
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, static_cast<int>(pairs));
    for (std::int64_t i = 0; i < pairs; ++i) {
      push();
      push();
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "map");
  }
  void push_set(std::int64_t count) {
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, static_cast<int>(count));
    for (std::int64_t i = 0; i < count; ++i) {
      push();
      lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "set");
  }
  void push_verbatim(std::string_view bytes) {
    constexpr std::size_t format = 3;  // "txt:"
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, 2);
    set_field(lua_, "string", bytes.substr(format + 1));
    set_field(lua_, "format", bytes.substr(0, format));
    lua_setfield(lua_, -2, "verbatim_string");
  }

  lua_State* lua_;
  std::string_view rest_;
  std::size_t rest_at_check_ = rest_.size();
};

// Replaces line ends by spaces, because they would split a reply.
std::string one_line(std::string line) {
  std::ranges::replace_if(line, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return line;
}

std::int64_t whole(lua_Number value) {
  constexpr lua_Number bound = 9223372036854775808.0;
  return value >= -bound && value < bound ? static_cast<std::int64_t>(value)
                                          : std::numeric_limits<std::int64_t>::min();
}

class LuaToReply {
 public:
  LuaToReply(lua_State* lua, resp::ReplyWriter& reply, int protocol)
      : lua_(lua), reply_(reply), protocol_(protocol) {}

  // Writes the value on top of the stack, and pops it.
  void answer() {
    if (lua_checkstack(lua_, 6) == 0) {
      reply_.error("ERR reached lua stack limit");
    } else {
      answer_top();
    }
    lua_pop(lua_, 1);
  }

 private:
  void answer_top() {
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING: {
        std::size_t size = 0;
        const char* const bytes = lua_tolstring(lua_, -1, &size);
        reply_.bulk({bytes, size});
        return;
      }
      case LUA_TBOOLEAN:
        if (protocol_ == 3) {
          reply_.boolean(lua_toboolean(lua_, -1) != 0);
        } else if (lua_toboolean(lua_, -1) != 0) {
          reply_.integer(1);
        } else {
          reply_.nil();
        }
        return;
      case LUA_TNUMBER:
        reply_.integer(whole(lua_tonumber(lua_, -1)));
        return;
      case LUA_TTABLE:
        if (!answer_named()) {
          answer_array();
        }
        return;
      default:
        reply_.nil();
    }
  }

  // Pushes a field of the table on top of the stack. Returns false and pushes nothing if the field
  // has another type.
  bool has(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) {
      return true;
    }
    lua_pop(lua_, 1);
    return false;
  }

  // Counts the parts of an aggregate before it is written. A table that contains itself twice would
  // make a reply without end, so a reply with more than four million parts is too large.
  bool has_room(std::size_t parts) {
    constexpr std::size_t max_parts = 1U << 22U;
    parts_ += parts;
    if (parts_ > max_parts && !reply_.overflowed()) {
      reply_.limit(0);
      reply_.bulk("x");  // is left out, and marks the reply as too large
    }
    return !reply_.overflowed();
  }

  bool answer_named() {
    if (has("err", LUA_TSTRING)) {
      reply_.error(one_line(lua_tostring(lua_, -1)));
    } else if (has("ok", LUA_TSTRING)) {
      reply_.simple(one_line(lua_tostring(lua_, -1)));
    } else if (has("double", LUA_TNUMBER)) {
      reply_.number(lua_tonumber(lua_, -1));
    } else if (has("big_number", LUA_TSTRING)) {
      std::size_t size = 0;
      const char* const digits = lua_tolstring(lua_, -1, &size);
      reply_.big_number(one_line({digits, size}));
    } else if (has("verbatim_string", LUA_TTABLE)) {
      const bool is_whole = answer_verbatim();
      lua_pop(lua_, 1);
      return is_whole;
    } else if (has("map", LUA_TTABLE)) {
      const std::size_t pairs = count_pairs();
      if (has_room(pairs * 2)) {
        reply_.map(pairs);
        answer_pairs(true);
      }
    } else if (has("set", LUA_TTABLE)) {
      const std::size_t members = count_pairs();
      if (has_room(members)) {
        reply_.set(members);
        answer_pairs(false);
      }
    } else {
      return false;
    }
    lua_pop(lua_, 1);
    return true;
  }

  bool answer_verbatim() {
    if (!has("format", LUA_TSTRING)) {
      return false;
    }
    const std::string format = lua_tostring(lua_, -1);
    lua_pop(lua_, 1);
    if (!has("string", LUA_TSTRING)) {
      return false;
    }
    std::size_t size = 0;
    const char* const bytes = lua_tolstring(lua_, -1, &size);
    reply_.verbatim({bytes, size}, format);
    lua_pop(lua_, 1);
    return true;
  }

  std::size_t count_pairs() {
    std::size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      ++count;
    }
    return count;
  }
  void answer_pairs(bool values) {
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      if (reply_.overflowed()) {
        lua_pop(lua_, 2);
        return;
      }
      lua_pushvalue(lua_, -2);
      answer();
      if (values) {
        answer();
      } else {
        lua_pop(lua_, 1);
      }
    }
  }

  // An array ends before its first nil.
  void answer_array() {
    int count = 0;
    for (bool more = true; more; lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, -1, count + 1);
      more = !lua_isnil(lua_, -1);
      count += more ? 1 : 0;
    }
    if (!has_room(static_cast<std::size_t>(count))) {
      return;
    }
    reply_.array(static_cast<std::size_t>(count));
    for (int i = 1; i <= count && !reply_.overflowed(); ++i) {
      lua_rawgeti(lua_, -1, i);
      answer();
    }
  }

  lua_State* lua_;
  resp::ReplyWriter& reply_;
  int protocol_;
  std::size_t parts_ = 0;
};

}  // namespace

void push_error(lua_State* lua, std::string_view text) {
  lua_createtable(lua, 0, 4);
  set_field(lua, "err", text);
}

void push_reply(lua_State* lua, std::string_view reply) { ReplyToLua(lua, reply).push(); }

void answer_value(lua_State* lua, resp::ReplyWriter& reply, int protocol) {
  LuaToReply(lua, reply, protocol).answer();
}

}  // namespace starling::scripts
