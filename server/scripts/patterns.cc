// A modified C++ port of the pattern matching in src/lstrlib.c of Lua 5.1.5.
// Copyright (C) 1994-2012 Lua.org, PUC-Rio. NOTICE has its MIT licence.
//
// Lua's own functions may backtrack almost for ever, and Lua calls no hook while they run. These
// check the time limit of the script and bound their recursion. Results and errors are the same.
#include "server/scripts/patterns.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <cstring>
#include <string_view>

#include <lua.hpp>

#include "server/scripts/lua/hooks.h"
#include "server/scripts/running.h"

namespace starling::scripts {
namespace {

constexpr std::ptrdiff_t unfinished = -1;
constexpr std::ptrdiff_t position = -2;
constexpr char escape = '%';

unsigned char byte(char c) { return static_cast<unsigned char>(c); }

bool is_in_class(unsigned char c, unsigned char name) {
  bool found = false;
  switch (std::tolower(name)) {
    case 'a':
      found = std::isalpha(c) != 0;
      break;
    case 'c':
      found = std::iscntrl(c) != 0;
      break;
    case 'd':
      found = std::isdigit(c) != 0;
      break;
    case 'l':
      found = std::islower(c) != 0;
      break;
    case 'p':
      found = std::ispunct(c) != 0;
      break;
    case 's':
      found = std::isspace(c) != 0;
      break;
    case 'u':
      found = std::isupper(c) != 0;
      break;
    case 'w':
      found = std::isalnum(c) != 0;
      break;
    case 'x':
      found = std::isxdigit(c) != 0;
      break;
    case 'z':
      found = c == 0;
      break;
    default:
      return name == c;
  }
  return std::islower(name) != 0 ? found : !found;
}

// `set` points to the '[' of a set such as [a-z%d], and `end` to its ']'.
bool is_in_set(unsigned char c, const char* set, const char* end) {
  bool found = true;
  if (set[1] == '^') {
    found = false;
    ++set;
  }
  while (++set < end) {
    if (*set == escape) {
      ++set;
      if (is_in_class(c, byte(*set))) {
        return found;
      }
    } else if (set[1] == '-' && set + 2 < end) {
      set += 2;
      if (byte(set[-2]) <= c && c <= byte(*set)) {
        return found;
      }
    } else if (byte(*set) == c) {
      return found;
    }
  }
  return !found;
}

// A pattern ends at its first NUL, as in Lua 5.1.
class Matcher {
 public:
  Matcher(lua_State* lua, std::string_view text)
      : lua_(lua), begin_(text.data()), end_(text.data() + text.size()) {}

  [[nodiscard]] const char* begin() const { return begin_; }
  [[nodiscard]] const char* end() const { return end_; }

  // Returns the end of the match that begins at `at`, or null if there is none.
  const char* match_at(const char* at, const char* pattern) {
    captures_ = 0;
    return match(at, pattern);
  }

  // Pushes all captures. If the pattern has none, pushes the whole match, unless `from` is null.
  int push_captures(const char* from, const char* to) {
    const int count = captures_ == 0 && from != nullptr ? 1 : captures_;
    luaL_checkstack(lua_, count, "too many captures");
    for (int i = 0; i < count; ++i) {
      push_capture(i, from, to);
    }
    return count;
  }

  void push_capture(int number, const char* from, const char* to) {
    if (number >= captures_) {
      if (number != 0) {
        luaL_error(lua_, "invalid capture index");
      }
      lua_pushlstring(lua_, from, static_cast<std::size_t>(to - from));
      return;
    }
    const Capture& capture = capture_[static_cast<std::size_t>(number)];
    if (capture.size == unfinished) {
      luaL_error(lua_, "unfinished capture");
    }
    if (capture.size == position) {
      lua_pushinteger(lua_, capture.begin - begin_ + 1);
    } else {
      lua_pushlstring(lua_, capture.begin, static_cast<std::size_t>(capture.size));
    }
  }

 private:
  struct Capture {
    const char* begin = nullptr;
    std::ptrdiff_t size = 0;
  };

  void spend(std::ptrdiff_t steps) {
    constexpr std::ptrdiff_t steps_per_check = 10'000;
    steps_ += steps;
    if (steps_ >= steps_per_check) {
      steps_ = 0;
      check_time(lua_);
    }
  }

  const char* end_of_item(const char* pattern) {
    const char first = *pattern++;
    if (first == escape) {
      if (*pattern == '\0') {
        luaL_error(lua_, "malformed pattern (ends with '%%')");
      }
      return pattern + 1;
    }
    if (first != '[') {
      return pattern;
    }
    if (*pattern == '^') {
      ++pattern;
    }
    do {
      if (*pattern == '\0') {
        luaL_error(lua_, "malformed pattern (missing ']')");
      }
      const bool is_escape = *pattern == escape;
      ++pattern;
      if (is_escape && *pattern != '\0') {
        ++pattern;
      }
    } while (*pattern != ']');
    return pattern + 1;
  }

  static bool matches_one(unsigned char c, const char* pattern, const char* item_end) {
    switch (*pattern) {
      case '.':
        return true;
      case escape:
        return is_in_class(c, byte(pattern[1]));
      case '[':
        return is_in_set(c, pattern, item_end - 1);
      default:
        return byte(*pattern) == c;
    }
  }

  const char* match(const char* at, const char* pattern) {
    constexpr int deepest = 5000;
    if (++depth_ > deepest) {
      luaL_error(lua_, "pattern too complex");
    }
    const char* const found = match_items(at, pattern);
    --depth_;
    return found;
  }

  const char* match_items(const char* at, const char* pattern) {
    for (;;) {
      spend(1);
      switch (*pattern) {
        case '\0':
          return at;
        case '(':
          return pattern[1] == ')' ? begin_capture(at, pattern + 2, position)
                                   : begin_capture(at, pattern + 1, unfinished);
        case ')':
          return end_capture(at, pattern + 1);
        case '$':
          if (pattern[1] == '\0') {
            return at == end_ ? at : nullptr;
          }
          break;
        case escape:
          if (pattern[1] == 'b') {
            at = match_balanced(at, pattern + 2);
            if (at == nullptr) {
              return nullptr;
            }
            pattern += 4;
            continue;
          }
          if (pattern[1] == 'f') {
            pattern += 2;
            if (*pattern != '[') {
              luaL_error(lua_, "missing '[' after '%%f' in pattern");
            }
            const char* const item_end = end_of_item(pattern);
            const char before = at == begin_ ? '\0' : at[-1];
            if (is_in_set(byte(before), pattern, item_end - 1) ||
                !is_in_set(byte(*at), pattern, item_end - 1)) {
              return nullptr;
            }
            pattern = item_end;
            continue;
          }
          if (std::isdigit(byte(pattern[1])) != 0) {
            at = match_capture(at, pattern[1]);
            if (at == nullptr) {
              return nullptr;
            }
            pattern += 2;
            continue;
          }
          break;
        default:
          break;
      }
      const char* const item_end = end_of_item(pattern);
      const bool one = at < end_ && matches_one(byte(*at), pattern, item_end);
      switch (*item_end) {
        case '?':
          if (one) {
            if (const char* const found = match(at + 1, item_end + 1)) {
              return found;
            }
          }
          pattern = item_end + 1;
          continue;
        case '*':
          return match_most(at, pattern, item_end);
        case '+':
          return one ? match_most(at + 1, pattern, item_end) : nullptr;
        case '-':
          return match_least(at, pattern, item_end);
        default:
          if (!one) {
            return nullptr;
          }
          ++at;
          pattern = item_end;
      }
    }
  }

  const char* match_most(const char* at, const char* pattern, const char* item_end) {
    const char* last = at;
    while (last < end_ && matches_one(byte(*last), pattern, item_end)) {
      ++last;
    }
    spend(last - at);
    for (; last >= at; --last) {
      if (const char* const found = match(last, item_end + 1)) {
        return found;
      }
    }
    return nullptr;
  }

  const char* match_least(const char* at, const char* pattern, const char* item_end) {
    for (;; ++at) {
      if (const char* const found = match(at, item_end + 1)) {
        return found;
      }
      if (at >= end_ || !matches_one(byte(*at), pattern, item_end)) {
        return nullptr;
      }
    }
  }

  const char* match_balanced(const char* at, const char* pair) {
    if (pair[0] == '\0' || pair[1] == '\0') {
      luaL_error(lua_, "unbalanced pattern");
    }
    if (*at != pair[0]) {
      return nullptr;
    }
    const char* const first = at;
    for (int open = 1; ++at < end_;) {
      if (*at == pair[1]) {
        if (--open == 0) {
          spend(at - first);
          return at + 1;
        }
      } else if (*at == pair[0]) {
        ++open;
      }
    }
    spend(at - first);
    return nullptr;
  }

  const char* begin_capture(const char* at, const char* pattern, std::ptrdiff_t size) {
    if (captures_ >= LUA_MAXCAPTURES) {
      luaL_error(lua_, "too many captures");
    }
    capture_[static_cast<std::size_t>(captures_++)] = {at, size};
    const char* const found = match(at, pattern);
    if (found == nullptr) {
      --captures_;
    }
    return found;
  }

  const char* end_capture(const char* at, const char* pattern) {
    int open = captures_ - 1;
    while (open >= 0 && capture_[static_cast<std::size_t>(open)].size != unfinished) {
      --open;
    }
    if (open < 0) {
      luaL_error(lua_, "invalid pattern capture");
    }
    Capture& capture = capture_[static_cast<std::size_t>(open)];
    capture.size = at - capture.begin;
    const char* const found = match(at, pattern);
    if (found == nullptr) {
      capture.size = unfinished;
    }
    return found;
  }

  const char* match_capture(const char* at, char digit) {
    const int number = digit - '1';
    if (number < 0 || number >= captures_ ||
        capture_[static_cast<std::size_t>(number)].size == unfinished) {
      luaL_error(lua_, "invalid capture index");
    }
    const Capture& capture = capture_[static_cast<std::size_t>(number)];
    const auto size = static_cast<std::size_t>(capture.size);  // of a position: too large to match
    return static_cast<std::size_t>(end_ - at) >= size && std::memcmp(capture.begin, at, size) == 0
               ? at + size
               : nullptr;
  }

  lua_State* lua_;
  const char* begin_;
  const char* end_;
  std::array<Capture, LUA_MAXCAPTURES> capture_{};
  int captures_ = 0;
  int depth_ = 0;
  std::ptrdiff_t steps_ = 0;
};

std::string_view string_argument(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* const bytes = luaL_checklstring(lua, index, &size);
  return {bytes, size};
}

int find_or_match(lua_State* lua, bool finds) {
  const std::string_view text = string_argument(lua, 1);
  const std::string_view pattern = string_argument(lua, 2);
  std::ptrdiff_t from = luaL_optinteger(lua, 3, 1);
  const auto size = static_cast<std::ptrdiff_t>(text.size());
  from = (from < 0 ? std::max(from + size + 1, std::ptrdiff_t{0}) : from) - 1;
  from = std::clamp(from, std::ptrdiff_t{0}, size);
  const char* item = pattern.data();
  if (finds && (lua_toboolean(lua, 4) != 0 || std::strpbrk(item, "^$*+?.([%-") == nullptr)) {
    // memmem takes linear time.
    const void* const found = ::memmem(text.data() + from, static_cast<std::size_t>(size - from),
                                       pattern.data(), pattern.size());
    if (found != nullptr) {
      const std::ptrdiff_t at = static_cast<const char*>(found) - text.data();
      lua_pushinteger(lua, at + 1);
      lua_pushinteger(lua, at + static_cast<std::ptrdiff_t>(pattern.size()));
      return 2;
    }
    lua_pushnil(lua);
    return 1;
  }
  Matcher matcher(lua, text);
  const bool anchored = *item == '^';
  item += anchored ? 1 : 0;
  const char* at = matcher.begin() + from;
  do {
    if (const char* const end = matcher.match_at(at, item)) {
      if (!finds) {
        return matcher.push_captures(at, end);
      }
      lua_pushinteger(lua, at - matcher.begin() + 1);
      lua_pushinteger(lua, end - matcher.begin());
      return matcher.push_captures(nullptr, nullptr) + 2;
    }
  } while (at++ < matcher.end() && !anchored);
  lua_pushnil(lua);
  return 1;
}

int string_find(lua_State* lua) { return find_or_match(lua, true); }
int string_match(lua_State* lua) { return find_or_match(lua, false); }

int next_match(lua_State* lua) {
  std::size_t size = 0;
  const char* const bytes = lua_tolstring(lua, lua_upvalueindex(1), &size);
  const char* const pattern = lua_tostring(lua, lua_upvalueindex(2));
  Matcher matcher(lua, {bytes, size});
  lua_rawgeti(lua, lua_upvalueindex(3), 1);
  const lua_Integer position = lua_tointeger(lua, -1);
  lua_pop(lua, 1);
  for (const char* at = bytes + position; at <= matcher.end(); ++at) {
    if (const char* const end = matcher.match_at(at, pattern)) {
      lua_pushinteger(lua, end - bytes + (end == at ? 1 : 0));
      lua_rawseti(lua, lua_upvalueindex(3), 1);
      return matcher.push_captures(at, end);
    }
  }
  return 0;
}

int string_gmatch(lua_State* lua) {
  luaL_checkstring(lua, 1);
  luaL_checkstring(lua, 2);
  lua_settop(lua, 2);
  lua_createtable(lua, 1, 0);  // holds the position: the undo log saves no upvalue of a C function
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

void add_template(Matcher& matcher, lua_State* lua, luaL_Buffer* out, const char* from,
                  const char* to) {
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, 3, &size);
  for (std::size_t i = 0; i < size; ++i) {
    const bool is_escape = text[i] == escape;
    i += is_escape ? 1 : 0;
    if (!is_escape || std::isdigit(byte(text[i])) == 0) {
      luaL_addchar(out, text[i]);
    } else if (text[i] == '0') {
      luaL_addlstring(out, from, static_cast<std::size_t>(to - from));
    } else {
      matcher.push_capture(text[i] - '1', from, to);
      luaL_addvalue(out);
    }
  }
}

void add_replacement(Matcher& matcher, lua_State* lua, luaL_Buffer* out, const char* from,
                     const char* to) {
  const int type = lua_type(lua, 3);
  if (type == LUA_TNUMBER || type == LUA_TSTRING) {
    add_template(matcher, lua, out, from, to);
    return;
  }
  if (type == LUA_TFUNCTION) {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(from, to), 1);
  } else {
    matcher.push_capture(0, from, to);
    lua_gettable(lua, 3);
  }
  if (lua_toboolean(lua, -1) == 0) {
    lua_pop(lua, 1);
    lua_pushlstring(lua, from, static_cast<std::size_t>(to - from));
  } else if (lua_isstring(lua, -1) == 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  luaL_addvalue(out);
}

int string_gsub(lua_State* lua) {
  const std::string_view text = string_argument(lua, 1);
  const char* pattern = luaL_checkstring(lua, 2);
  const int type = lua_type(lua, 3);
  const int max = luaL_optint(lua, 4, static_cast<int>(text.size()) + 1);
  luaL_argcheck(
      lua,
      type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION || type == LUA_TTABLE, 3,
      "string/function/table expected");
  const bool anchored = *pattern == '^';
  pattern += anchored ? 1 : 0;
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  Matcher matcher(lua, text);
  const char* at = matcher.begin();
  int count = 0;
  while (count < max) {
    const char* const end = matcher.match_at(at, pattern);
    if (end != nullptr) {
      ++count;
      add_replacement(matcher, lua, &out, at, end);
    }
    if (end != nullptr && end > at) {
      at = end;
    } else if (at < matcher.end()) {
      luaL_addchar(&out, *at++);
    } else {
      break;
    }
    if (anchored) {
      break;
    }
  }
  luaL_addlstring(&out, at, static_cast<std::size_t>(matcher.end() - at));
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

// Lua's own string.rep loops up to 2^31 times over an empty string, and never looks at the time.
int string_rep(lua_State* lua) {
  const std::string_view text = string_argument(lua, 1);
  const int times = luaL_checkint(lua, 2);
  if (text.empty() || times <= 0) {
    lua_pushliteral(lua, "");
    return 1;
  }
  const std::size_t size = text.size() * static_cast<std::size_t>(times);
  hooks::make_room(lua, size);
  if (!running(lua).heap.has_room(size)) {
    hooks::raise_memory_error(lua);
  }
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  constexpr int times_per_check = 10'000;
  for (int i = 0; i < times; ++i) {
    if (i % times_per_check == 0) {
      check_time(lua);
    }
    luaL_addlstring(&out, text.data(), text.size());
  }
  luaL_pushresult(&out);
  return 1;
}

}  // namespace

void open_patterns(lua_State* lua) {
  constexpr std::array functions{
      luaL_Reg{"find", string_find},     luaL_Reg{"match", string_match},
      luaL_Reg{"gmatch", string_gmatch}, luaL_Reg{"gsub", string_gsub},
      luaL_Reg{"rep", string_rep},
  };
  for (const auto& [name, function] : functions) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, -2, name);
  }
  lua_getfield(lua, -1, "gmatch");
  lua_setfield(lua, -2, "gfind");  // its name in Lua 5.0
}

}  // namespace starling::scripts
