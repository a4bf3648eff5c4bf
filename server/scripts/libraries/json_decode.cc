#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include <lua.hpp>
#include <strings.h>

#include "common/text/hex.h"
#include "server/scripts/libraries/json.h"
#include "server/scripts/libraries/output.h"

namespace starling::scripts {
namespace {

enum class TokenType : std::uint8_t {
  object_begin,
  object_end,
  array_begin,
  array_end,
  string,
  number,
  boolean,
  null,
  colon,
  comma,
  end,
  error,
};

// As error messages name them.
constexpr const char* token_names[] = {
    "T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_STRING", "T_NUMBER",
    "T_BOOLEAN",   "T_NULL",    "T_COLON",     "T_COMMA",   "T_END",
};

struct Token {
  TokenType type = TokenType::end;
  std::size_t offset = 0;  // of its first byte, or of the byte that is wrong
  double number = 0;
  bool boolean = false;
  std::string_view string = {};  // valid until the next token
  const char* error = nullptr;
};

// The text ends with a zero byte, as all strings of Lua do. A zero byte before it ends the JSON
// too.
class Lexer {
 public:
  Lexer(lua_State* lua, const char* text, bool invalid_numbers)
      : text_(text), next_(text), invalid_numbers_(invalid_numbers), buffer_(lua) {}

  Token next() {
    while (*next_ == ' ' || *next_ == '\t' || *next_ == '\n' || *next_ == '\r') {
      ++next_;
    }
    switch (*next_) {
      case '{':
        return symbol(TokenType::object_begin);
      case '}':
        return symbol(TokenType::object_end);
      case '[':
        return symbol(TokenType::array_begin);
      case ']':
        return symbol(TokenType::array_end);
      case ':':
        return symbol(TokenType::colon);
      case ',':
        return symbol(TokenType::comma);
      case '\0':
        return {.type = TokenType::end, .offset = offset()};
      case '"':
        return string();
      case 't':
        return word("true", {.type = TokenType::boolean, .boolean = true});
      case 'f':
        return word("false", {.type = TokenType::boolean});
      default:
        return std::strncmp(next_, "null", 4) == 0 ? word("null", {.type = TokenType::null})
                                                   : number();
    }
  }

 private:
  std::size_t offset() const { return static_cast<std::size_t>(next_ - text_); }

  Token error(const char* reason) const {
    return {.type = TokenType::error, .offset = offset(), .error = reason};
  }

  Token symbol(TokenType type) {
    const Token token{.type = type, .offset = offset()};
    ++next_;
    return token;
  }

  Token word(std::string_view word, Token token) {
    if (std::strncmp(next_, word.data(), word.size()) != 0) {
      return error("invalid token");
    }
    token.offset = offset();
    next_ += word.size();
    return token;
  }

  static bool starts_with(const char* text, std::string_view small_letters) {
    return ::strncasecmp(text, small_letters.data(), small_letters.size()) == 0;
  }

  // strtod() reads more than JSON allows: 0x10, 010, -inf and -nan.
  static bool is_strict(const char* digits) {
    if (*digits == '0') {
      return digits[1] != 'x' && digits[1] != 'X' && !(digits[1] >= '0' && digits[1] <= '9');
    }
    return !starts_with(digits, "inf") && !starts_with(digits, "nan");
  }

  Token number() {
    const char* const digits = *next_ == '-' ? next_ + 1 : next_;
    const bool is_number = digits != next_ || (*digits >= '0' && *digits <= '9') ||
                           (invalid_numbers_ && (*digits == '+' || starts_with(digits, "inf") ||
                                                 starts_with(digits, "nan")));
    if (!is_number) {
      return error("invalid token");
    }
    char* end = nullptr;
    const double value = std::strtod(next_, &end);
    if (end == next_ || (!invalid_numbers_ && !is_strict(digits))) {
      return error("invalid number");
    }
    const Token token{.type = TokenType::number, .offset = offset(), .number = value};
    next_ = end;
    return token;
  }

  Token string() {
    const std::size_t begin = offset();
    ++next_;
    const std::size_t plain = std::strcspn(next_, "\"\\");
    std::string_view text(next_, plain);
    next_ += plain;
    if (*next_ == '\\') {
      buffer_.clear();
      buffer_.add(text.data(), text.size());
      while (*next_ == '\\') {
        if (const char* reason = unescape()) {
          return error(reason);
        }
        const std::size_t more = std::strcspn(next_, "\"\\");
        buffer_.add(next_, more);
        next_ += more;
      }
      text = buffer_.text();
    }
    if (*next_ == '\0') {
      return error("unexpected end of string");
    }
    ++next_;
    return {.type = TokenType::string, .offset = begin, .string = text};
  }

  // Returns the error, if there is one, and stays at the backslash then.
  const char* unescape() {
    constexpr std::string_view letters = "\"/\\btnfr";
    constexpr std::string_view bytes = "\"/\\\b\t\n\f\r";
    const char letter = next_[1];
    if (letter == 'u') {
      return unescape_unicode() ? nullptr : "invalid unicode escape code";
    }
    const std::size_t known = letters.find(letter);
    if (letter == '\0' || known == std::string_view::npos) {
      return "invalid escape code";
    }
    buffer_.add(bytes[known]);
    next_ += 2;
    return nullptr;
  }

  // The number of \uXXXX, or -1.
  static int unicode_escape(const char* text) {
    if (text[0] != '\\' || text[1] != 'u') {
      return -1;
    }
    const auto code = read_hex<std::uint16_t>({text + 2, ::strnlen(text + 2, 4)});
    return code ? *code : -1;
  }

  bool unescape_unicode() {
    int code = unicode_escape(next_);
    if (code < 0) {
      return false;
    }
    next_ += 6;
    if (code >= 0xd800 && code <= 0xdfff) {  // half of a surrogate pair
      const int low = unicode_escape(next_);
      if (code >= 0xdc00 || low < 0xdc00 || low > 0xdfff) {
        next_ -= 6;
        return false;
      }
      next_ += 6;
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
    }
    add_utf8(code);
    return true;
  }

  void add_utf8(int code) {
    if (code < 0x80) {
      return buffer_.add(static_cast<char>(code));
    }
    if (code < 0x800) {
      buffer_.add(static_cast<char>(0xc0 | code >> 6));
    } else {
      if (code < 0x10000) {
        buffer_.add(static_cast<char>(0xe0 | code >> 12));
      } else {
        buffer_.add(static_cast<char>(0xf0 | code >> 18));
        buffer_.add(static_cast<char>(0x80 | (code >> 12 & 0x3f)));
      }
      buffer_.add(static_cast<char>(0x80 | (code >> 6 & 0x3f)));
    }
    buffer_.add(static_cast<char>(0x80 | (code & 0x3f)));
  }

  const char* text_;
  const char* next_;
  bool invalid_numbers_;
  Output buffer_;  // the string without its escapes
};

class Decoder {
 public:
  Decoder(lua_State* lua, const char* text, const JsonSettings& settings)
      : lua_(lua),
        lexer_(lua, text, settings.decode_invalid_numbers != 0),
        max_depth_(settings.decode_max_depth) {}

  void push_document() {
    advance();
    push_value(0);
    advance();
    expect(TokenType::end, "the end");
  }

 private:
  void advance() { token_ = lexer_.next(); }

  void refuse(const char* expected) {
    const bool error = token_.type == TokenType::error;
    luaL_error(lua_, "Expected %s but found %s at character %d", expected,
               error ? token_.error : token_names[static_cast<int>(token_.type)],
               static_cast<int>(token_.offset + 1));
  }

  void expect(TokenType type, const char* expected) {
    if (token_.type != type) {
      refuse(expected);
    }
  }

  // The value that begins with the current token. `depth` counts the tables around it.
  void push_value(int depth) {
    switch (token_.type) {
      case TokenType::string:
        return lua_pushlstring(lua_, token_.string.data(), token_.string.size());
      case TokenType::number:
        return lua_pushnumber(lua_, token_.number);
      case TokenType::boolean:
        return lua_pushboolean(lua_, token_.boolean);
      case TokenType::null:
        return lua_pushlightuserdata(lua_, nullptr);
      case TokenType::object_begin:
        return push_object(depth + 1);
      case TokenType::array_begin:
        return push_array(depth + 1);
      default:
        refuse("value");
    }
  }

  void begin_table(int depth, int slots) {
    if (depth > max_depth_ || lua_checkstack(lua_, slots) == 0) {
      luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth,
                 static_cast<int>(token_.offset + 1));
    }
    lua_newtable(lua_);
    advance();
  }

  void push_object(int depth) {
    begin_table(depth, 3);
    if (token_.type == TokenType::object_end) {
      return;
    }
    for (;; advance()) {
      expect(TokenType::string, "object key string");
      lua_pushlstring(lua_, token_.string.data(), token_.string.size());
      advance();
      expect(TokenType::colon, "colon");
      advance();
      push_value(depth);
      lua_rawset(lua_, -3);
      advance();
      if (token_.type == TokenType::object_end) {
        return;
      }
      expect(TokenType::comma, "comma or object end");
    }
  }

  void push_array(int depth) {
    begin_table(depth, 2);
    if (token_.type == TokenType::array_end) {
      return;
    }
    for (int i = 1;; ++i, advance()) {
      push_value(depth);
      lua_rawseti(lua_, -2, i);
      advance();
      if (token_.type == TokenType::array_end) {
        return;
      }
      expect(TokenType::comma, "comma or array end");
    }
  }

  lua_State* lua_;
  Lexer lexer_;
  Token token_;
  int max_depth_;
};

}  // namespace

int decode_json(lua_State* lua, const JsonSettings& settings) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  std::size_t size = 0;
  const char* text = luaL_checklstring(lua, 1, &size);
  if (size >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  Decoder(lua, text, settings).push_document();
  return 1;
}

}  // namespace starling::scripts
