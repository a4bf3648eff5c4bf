#include "server/scripts/libraries/libraries.h"

#include <cstdlib>
#include <memory>
#include <random>
#include <string>
#include <string_view>

#include <doctest/doctest.h>
#include <lua.hpp>

namespace starling::scripts {
namespace {

// An expression, and how `show_results` writes what Redis 7.0.15 gives for it.
struct Example {
  const char* script;
  const char* expected;
};

constexpr Example struct_examples[] = {
    {R"(struct.pack('bBhHlL', -1, 255, -2, 65535, -3, 3))",
     R"('\255\255\254\255\255\255\253\255\255\255\255\255\255\255\003\000\000\000\000\000\000\000')"},
    {R"(struct.pack('>I2<I2 i', 258, 258, -2))", R"('\001\002\002\001\254\255\255\255')"},
    {R"(struct.pack('i3>i3', -2, -2))", R"('\254\255\255\255\255\254')"},
    {R"(struct.pack('>i9', -1))", R"('\000\255\255\255\255\255\255\255\255')"},
    {R"(struct.pack('fd>f', 1.5, 0.1, 1.5))",
     R"('\000\000\192?\154\153\153\153\153\153\185??\192\000\000')"},
    {R"(struct.pack('sc0c2cx', 'ab', 'cd', 'efg', 'h'))", R"('ab\000cdefh\000')"},
    {R"(struct.pack('!bi', 1, 2))", R"('\001\000\000\000\002\000\000\000')"},
    {R"(struct.pack('!4bd', 1, 2))", R"('\001\000\000\000\000\000\000\000\000\000\000@')"},
    {R"(struct.pack('!bi3', 1, 2))", R"('\001\000\000\002\000\000')"},
    {R"(struct.pack('L', 2^63), struct.pack('L', 1e300), struct.pack('L', -1e300), struct.pack('L', 0/0))",
     R"('\000\000\000\000\000\000\000\128' '\000\000\000\000\000\000\000\000' '\000\000\000\000\000\000\000\128' '\000\000\000\000\000\000\000\128')"},
    {R"(struct.unpack('bBhHi3>I2', '\255\255\254\255\255\255\254\255\255\1\2'))",
     R"(-1 255 -2 65535 -2 258 12)"},
    {R"(struct.unpack('fd', struct.pack('fd', 1.5, 0.1)))", R"(1.5 0.10000000000000001 13)"},
    {R"(struct.unpack('Bc0s', '\2abcd\0e'))", R"('ab' 'cd' 7)"},
    {R"(struct.unpack('!bi', '\1\0\0\0\2\0\0\0'))", R"(1 2 9)"},
    {R"(struct.unpack('b', 'abc', 3))", R"(99 4)"},
    {R"(struct.unpack('i9', '\128\0\0\0\0\0\0\0\1'))", R"(-128 10)"},
    {R"(struct.unpack('', 'abc', 7))", R"(7)"},
    {R"(struct.size('bhilfdc3'), struct.size('!bhilfdc3'), struct.size('!2bd'))", R"(30 35 10)"},
};

constexpr Example struct_errors[] = {
    {R"(struct.pack())", R"(error: bad argument #1 to 'pack' (string expected, got no value))"},
    {R"(struct.pack('i'))", R"(error: bad argument #2 to 'pack' (number expected, got nil))"},
    {R"(struct.pack('i', 'x'))",
     R"(error: bad argument #2 to 'pack' (number expected, got string))"},
    {R"(struct.pack('c4', 'abc'))", R"(error: bad argument #3 to 'pack' (string too short))"},
    {R"(struct.pack('q', 1))", R"(error: bad argument #1 to 'pack' (invalid format option 'q'))"},
    {R"(struct.pack('i33', 1))", R"(error: integral size 33 is larger than limit of 32)"},
    {R"(struct.pack('i2147483648', 1))", R"(error: integral size overflow)"},
    {R"(struct.pack('!3i', 1))", R"(error: alignment 3 is not a power of 2)"},
    {R"(struct.unpack('i', 'abc'))",
     R"(error: bad argument #2 to 'unpack' (data string too short))"},
    {R"(struct.unpack('i', 'abcd', 0))",
     R"(error: bad argument #3 to 'unpack' (offset must be 1 or greater))"},
    {R"(struct.unpack('i', 'abcd', 2^53))",
     R"(error: bad argument #2 to 'unpack' (data string too short))"},
    {R"(struct.unpack('<', 'abcd', -1))",
     R"(error: bad argument #2 to 'unpack' (data string too short))"},
    {R"(struct.unpack('s', 'abcd'))", R"(error: unfinished string in data)"},
    {R"(struct.unpack('c0', 'abcd'))", R"(error: format 'c0' needs a previous size)"},
    {R"(struct.unpack('bc0', '\255abcd'))",
     R"(error: bad argument #2 to 'unpack' (data string too short))"},
    {R"(struct.size('s'))", R"(error: bad argument #1 to 'size' (option 's' has no fixed size))"},
    {R"(struct.size('c0'))", R"(error: bad argument #1 to 'size' (option 'c0' has no fixed size))"},
    {R"(select('#', struct.unpack(string.rep('b', 8000), string.rep('a', 8000))))",
     R"(error: stack overflow (too many results))"},
};

constexpr Example cmsgpack_examples[] = {
    {R"(cmsgpack.pack(0, 127, 128, 255, 256, 65535, 65536, 4294967295, 4294967296))",
     R"('\000\127\204\128\204\255\205\001\000\205\255\255\206\000\001\000\000\206\255\255\255\255\207\000\000\000\001\000\000\000\000')"},
    {R"(cmsgpack.pack(-1, -32, -33, -128, -129, -32768, -32769, -2147483648, -2147483649))",
     R"('\255\224\208\223\208\128\209\255\127\209\128\000\210\255\255\127\255\210\128\000\000\000\211\255\255\255\255\127\255\255\255')"},
    {R"(cmsgpack.pack(0.5, 0.1, 2^63, -2^63, 1/0, -0.0))",
     R"('\202?\000\000\000\203?\185\153\153\153\153\153\154\202_\000\000\000\211\128\000\000\000\000\000\000\000\202\127\128\000\000\000')"},
    {R"(cmsgpack.pack(nil, true, false, cjson.null, pcall))", R"('\192\195\194\192\192')"},
    {R"(cmsgpack.pack('', 'abc', string.rep('a', 31)))",
     R"('\160\163abc\191aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa')"},
    {R"(cmsgpack.pack(string.rep('a', 32)):sub(1, 3), cmsgpack.pack(string.rep('a', 256)):sub(1, 4), cmsgpack.pack(string.rep('a', 65536)):sub(1, 6))",
     R"('\217 a' '\218\001\000a' '\219\000\001\000\000a')"},
    {R"(cmsgpack.pack({}, {1, 2, 3}, {1, nil, 3}, {a = 1}, {[1.5] = 1}, {[0] = 1}, {['1'] = 1}))",
     R"('\144\147\001\002\003\130\001\001\003\003\129\161a\001\129\202?\192\000\000\001\129\000\001\129\1611\001')"},
    {R"(cmsgpack.pack({1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16}))",
     R"('\220\000\016\001\002\003\004\005\006\007\008\009\010\011\012\013\014\015\016')"},
    {R"((function() local t = 1 for i = 1, 20 do t = {t} end return cmsgpack.pack(t) end)())",
     R"('\145\145\145\145\145\145\145\145\145\145\145\145\145\145\145\145\192')"},
    {R"(cmsgpack.unpack('\147\1\192\3\129\161a\195\203\63\240\0\0\0\0\0\0'))",
     R"({1=1 3=3} {'a'=true} 1)"},
    {R"(cmsgpack.unpack('\204\255\205\255\255\206\255\255\255\255\208\255\209\255\254\210\255\255\255\253'))",
     R"(255 65535 4294967295 -1 -2 -3)"},
    {R"(cmsgpack.unpack('\207\255\255\255\255\255\255\255\255'))", R"(-1)"},
    {R"(cmsgpack.unpack(''))", R"()"},
    {R"(cmsgpack.unpack_one('\1\2\3'), cmsgpack.unpack_one('\1\2\3', 2))", R"(1 -1 3)"},
    {R"(cmsgpack.unpack_limit('\1\2\3', 2))", R"(2 1 2)"},
    {R"(cmsgpack.unpack_limit('\1\2\3', 2, 1))", R"(-1 2 3)"},
    {R"(cmsgpack.unpack_limit('\1\2\3', 0))", R"(1 2 3)"},
    {R"(cmsgpack._NAME, cmsgpack._VERSION, cmsgpack._COPYRIGHT, cmsgpack._DESCRIPTION)",
     R"('cmsgpack' 'lua-cmsgpack 0.4.0' 'Copyright (C) 2012, Salvatore Sanfilippo' 'MessagePack C implementation for Lua')"},
};

constexpr Example cmsgpack_errors[] = {
    {R"(cmsgpack.pack())", R"(error: bad argument #0 to 'pack' (MessagePack pack needs input.))"},
    {R"(cmsgpack.pack(unpack({}, 1, 4001)))",
     R"(error: bad argument #0 to 'pack' (Too many arguments for MessagePack pack.))"},
    {R"(cmsgpack.unpack())",
     R"(error: bad argument #1 to 'unpack' (string expected, got no value))"},
    {R"(cmsgpack.unpack('\147\1'))", R"(error: Missing bytes in input.)"},
    {R"(cmsgpack.unpack('\193'))", R"(error: Bad data format in input.)"},
    {R"(cmsgpack.unpack('\196\1a'))", R"(error: Bad data format in input.)"},
    {R"(cmsgpack.unpack('\221\255\255\255\255'))", R"(error: Missing bytes in input.)"},
    {R"(cmsgpack.unpack('\219\255\255\255\255'))", R"(error: Missing bytes in input.)"},
    {R"(cmsgpack.unpack('\129\192\1'))", R"(error: table index is nil)"},
    {R"(cmsgpack.unpack(string.rep('\145', 4001)))",
     R"(error: stack overflow (in function mp_decode_to_lua_array))"},
    {R"(cmsgpack.unpack(string.rep('\1', 8001)))",
     R"(error: stack overflow (too many return values at once; use unpack_one or unpack_limit instead.))"},
    {R"(cmsgpack.unpack_one('\1', 2))", R"(error: Start offset 2 greater than input length 1.)"},
    {R"(cmsgpack.unpack_one('\1', -1))",
     R"(error: Invalid request to unpack with offset of -1 and limit of 1.)"},
    {R"(cmsgpack.unpack_limit('\1'))",
     R"(error: bad argument #2 to 'unpack_limit' (number expected, got no value))"},
};

constexpr Example cjson_examples[] = {
    {R"(cjson.encode({1, 'a', true, cjson.null, {x = 0.1}}))", R"('[1,"a",true,null,{"x":0.1}]')"},
    {R"(cjson.encode('"/\\\b\t\n\f\r\0\31\127\195\169'))",
     R"('"\"\/\\\b\t\n\f\r\u0000\u001f\u007f\195\169"')"},
    {R"(cjson.encode({1/3, 1e15, 1e300, -0.0, 2^53, 1e-7}))",
     R"('[0.33333333333333,1e+15,1e+300,-0,9.007199254741e+15,1e-07]')"},
    {R"(cjson.encode({}), cjson.encode({{}}), cjson.encode(nil))", R"('{}' '[{}]' 'null')"},
    {R"(cjson.encode({1, nil, 3}), cjson.encode({[1.5] = 1}), cjson.encode({['1'] = 1}))",
     R"('[1,null,3]' '{"1.5":1}' '{"1":1}')"},
    {R"(cjson.decode('[1, -2.5e3, "a", true, false, null, {"a": {}}]'))",
     R"({1=1 2=-2500 3='a' 4=true 5=false 6=null 7={'a'={}}})"},
    {R"(cjson.decode('"\\u0041\\u00e9\\ud83d\\ude00\\u0000\\/\\n"'))",
     R"('A\195\169\240\159\152\128\000/\010')"},
    {R"(cjson.decode('[0x10, 010, inf, +1]'))", R"({1=16 2=10 3=inf 4=1})"},
    {R"(cjson.decode('{"a": 1, "a": 2}'))", R"({'a'=2})"},
    {R"(cjson.decode(12))", R"(12)"},
    {R"((function() local c = cjson.new() c.encode_number_precision(3) return c.encode(1/3), cjson.encode(1/3) end)())",
     R"('0.333' '0.33333333333333')"},
    {R"((function() local c = cjson.new() c.encode_sparse_array(true) return c.encode({[100] = 1}) end)())",
     R"('{"100":1}')"},
    {R"((function() local c = cjson.new() c.encode_sparse_array(false, 0) return c.encode({[12] = 1}) end)())",
     R"('[null,null,null,null,null,null,null,null,null,null,null,1]')"},
    {R"((function() local c = cjson.new() c.encode_invalid_numbers('null') return c.encode({1/0}), c.encode_invalid_numbers() end)())",
     R"('[null]' 'null')"},
    {R"((function() local c = cjson.new() c.encode_invalid_numbers(true) return c.encode({1/0, -1/0, 0/0}) end)())",
     R"('[inf,-inf,nan]')"},
    {R"(cjson.encode_sparse_array())", R"(false 2 10)"},
    {R"(cjson.encode_max_depth(), cjson.decode_max_depth(), cjson.encode_number_precision())",
     R"(1000 1000 14)"},
    {R"(cjson.encode_keep_buffer(), cjson.encode_invalid_numbers(), cjson.decode_invalid_numbers())",
     R"(true false true)"},
    {R"(cjson._NAME, cjson._VERSION, cjson.null)", R"('cjson' '2.1.0' null)"},
};

constexpr Example cjson_errors[] = {
    {R"(cjson.encode())", R"(error: bad argument #1 to 'encode' (expected 1 argument))"},
    {R"(cjson.encode(pcall))", R"(error: Cannot serialise function: type not supported)"},
    {R"(cjson.encode(0/0))", R"(error: Cannot serialise number: must not be NaN or Inf)"},
    {R"(cjson.encode({[true] = 1}))",
     R"(error: Cannot serialise boolean: table key must be a number or string)"},
    {R"(cjson.encode({[12] = 1}))", R"(error: Cannot serialise table: excessively sparse array)"},
    {R"((function() local t = {} t.a = t t.b = t return cjson.encode(t) end)())",
     R"(error: Cannot serialise, excessive nesting (1001))"},
    {R"(cjson.decode())", R"(error: bad argument #1 to 'decode' (expected 1 argument))"},
    {R"(cjson.decode(''))", R"(error: Expected value but found T_END at character 1)"},
    {R"(cjson.decode('[1'))",
     R"(error: Expected comma or array end but found T_END at character 3)"},
    {R"(cjson.decode('[1 2]'))",
     R"(error: Expected comma or array end but found T_NUMBER at character 4)"},
    {R"(cjson.decode('[1,]'))", R"(error: Expected value but found T_ARR_END at character 4)"},
    {R"(cjson.decode('{1: 2}'))",
     R"(error: Expected object key string but found T_NUMBER at character 2)"},
    {R"(cjson.decode('{"a" 1}'))", R"(error: Expected colon but found T_NUMBER at character 6)"},
    {R"(cjson.decode('{"a": 1]'))",
     R"(error: Expected comma or object end but found T_ARR_END at character 8)"},
    {R"(cjson.decode('1 2'))", R"(error: Expected the end but found T_NUMBER at character 3)"},
    {R"(cjson.decode('[nul]'))", R"(error: Expected value but found invalid token at character 2)"},
    {R"(cjson.decode('"a'))",
     R"(error: Expected value but found unexpected end of string at character 3)"},
    {R"(cjson.decode('["\\x"]'))",
     R"(error: Expected value but found invalid escape code at character 3)"},
    {R"(cjson.decode('"a\\ud800"'))",
     R"(error: Expected value but found invalid unicode escape code at character 3)"},
    {R"(cjson.decode('-'))", R"(error: Expected value but found invalid number at character 1)"},
    {R"(cjson.decode('1\0'))", R"(error: JSON parser does not support UTF-16 or UTF-32)"},
    {R"(cjson.decode(string.rep('[', 1001)))",
     R"(error: Found too many nested data structures (1001) at character 1001)"},
    {R"((function() local c = cjson.new() c.decode_invalid_numbers(false) return c.decode('0x10') end)())",
     R"(error: Expected value but found invalid number at character 1)"},
    {R"(cjson.encode_max_depth(0))",
     R"(error: bad argument #1 to 'encode_max_depth' (expected integer between 1 and 2147483647))"},
    {R"(cjson.encode_max_depth(1, 2))",
     R"(error: bad argument #2 to 'encode_max_depth' (found too many arguments))"},
    {R"(cjson.encode_number_precision(15))",
     R"(error: bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14))"},
    {R"(cjson.encode_keep_buffer('x'))",
     R"(error: bad argument #1 to 'encode_keep_buffer' (invalid option 'x'))"},
};

constexpr Example bit_examples[] = {
    {R"(bit.tobit(0xffffffff), bit.tobit(2^40 + 5), bit.bnot(0), bit.bswap(1))",
     R"(-1 5 -1 16777216)"},
    {R"(bit.band(7, 12), bit.bor(1, 2, 4), bit.bxor(7, 1))", R"(4 7 6)"},
    {R"(bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-16, 2), bit.rol(0x12345678, 12), bit.ror(0x12345678, 12))",
     R"(-2147483648 15 -4 1164411171 1736516421)"},
    {R"(bit.tohex(255), bit.tohex(255, 4), bit.tohex(255, -4), bit.tohex(255, -2^31), bit.tohex(255, 2^31))",
     R"('000000ff' '00ff' '00FF' '000000FF' '000000FF')"},
    {R"(bit.tobit('x'))", R"(error: bad argument #1 to 'tobit' (number expected, got string))"},
    {R"(bit.band())", R"(error: bad argument #1 to 'band' (number expected, got no value))"},
};

// Writes the results of pcall(), or its error without the position.
constexpr const char* show_results = R"lua(
local function text(value)
  if type(value) == 'string' then
    return "'" .. value:gsub('[^ -~]', function(c) return ('\\%03d'):format(c:byte()) end) .. "'"
  elseif type(value) == 'number' then
    return ('%.17g'):format(value)
  elseif type(value) == 'table' then
    local pairs_of_table = {}
    for k, v in pairs(value) do table.insert(pairs_of_table, text(k) .. '=' .. text(v)) end
    table.sort(pairs_of_table)
    return '{' .. table.concat(pairs_of_table, ' ') .. '}'
  end
  return type(value) == 'userdata' and 'null' or tostring(value)
end
local function show(ok, ...)
  if not ok then return 'error: ' .. (...):gsub('^user_script:%d+: ', '') end
  local texts = {}
  for i = 1, select('#', ...) do texts[i] = text((select(i, ...))) end
  return table.concat(texts, ' ')
end
)lua";

// Memory that refuses the allocation `refused`, counted from 0.
struct Memory {
  std::size_t used = 0;
  int allocations = 0;
  int refused = -1;

  static void* allocate(void* memory, void* block, std::size_t old_size, std::size_t new_size) {
    auto& self = *static_cast<Memory*>(memory);
    if (new_size > old_size && self.allocations++ == self.refused) {
      return nullptr;
    }
    self.used += new_size - old_size;
    if (new_size == 0) {
      std::free(block);
      return nullptr;
    }
    return std::realloc(block, new_size);
  }
};

class Script {
 public:
  explicit Script(Memory& memory) : lua_(lua_newstate(Memory::allocate, &memory), lua_close) {
    luaL_openlibs(lua_.get());
    open("cjson", open_cjson);
    open("cmsgpack", open_cmsgpack);
    open("struct", open_struct);
    open("bit", open_bit);
  }

  void set(const char* name, std::string_view value) {
    lua_pushlstring(lua_.get(), value.data(), value.size());
    lua_setglobal(lua_.get(), name);
  }

  // The string that the script returns, or its error.
  std::string run(const std::string& code) {
    if (luaL_loadbuffer(lua_.get(), code.data(), code.size(), "@user_script") == 0) {
      (void)lua_pcall(lua_.get(), 0, 1, 0);
    }
    std::size_t size = 0;
    const char* result = lua_tolstring(lua_.get(), -1, &size);
    std::string copy = result == nullptr ? "no string" : std::string(result, size);
    lua_settop(lua_.get(), 0);
    return copy;
  }

  std::string show(const std::string& expression) {
    return run(show_results + ("return show(pcall(function() return " + expression + " end))"));
  }

 private:
  void open(const char* name, lua_CFunction function) {
    lua_pushcfunction(lua_.get(), function);
    lua_call(lua_.get(), 0, 1);
    lua_setglobal(lua_.get(), name);
  }

  std::unique_ptr<lua_State, decltype(&lua_close)> lua_;
};

template <std::size_t size>
void check_all(const Example (&examples)[size]) {
  Memory memory;
  Script script(memory);
  for (const Example& example : examples) {
    INFO(example.script);
    CHECK(script.show(example.script) == example.expected);
  }
}

}  // namespace

TEST_CASE("struct packs numbers and strings as C structs") { check_all(struct_examples); }

TEST_CASE("struct names what is wrong") { check_all(struct_errors); }

TEST_CASE("cmsgpack packs each value in its shortest form, and unpacks it") {
  check_all(cmsgpack_examples);
}

TEST_CASE("cmsgpack names what is wrong") { check_all(cmsgpack_errors); }

TEST_CASE("cjson writes and reads JSON") { check_all(cjson_examples); }

TEST_CASE("cjson names what is wrong") { check_all(cjson_errors); }

TEST_CASE("bit works on 32 bits") { check_all(bit_examples); }

TEST_CASE("a result that would be larger than 64 MB is refused") {
  constexpr const char* table =
      "(function() local s, t = ('a'):rep(2^20), {} for i = 1, 64 do t[i] = s end return t end)()";
  Memory memory;
  Script script(memory);
  CHECK(script.show("cjson.encode(" + std::string(table) + ")") ==
        "error: result is larger than 64 MB");
  CHECK(script.show("cmsgpack.pack(" + std::string(table) + ")") ==
        "error: result is larger than 64 MB");
}

TEST_CASE("the deepest nesting that a script can ask for is an error") {
  Memory memory;
  Script script(memory);
  (void)script.show("cjson.encode_max_depth(2^31 - 1), cjson.decode_max_depth(2^31 - 1)");
  CHECK(script.show("cjson.encode((function() local t = {} t[1] = t return t end)())") ==
        "error: Cannot serialise, excessive nesting (7998)");
  CHECK(script.show("cjson.decode(('['):rep(1e6))") ==
        "error: Found too many nested data structures (7998) at character 7998");
  CHECK(script.show("cjson.decode(('{\"a\":'):rep(1e6))") ==
        "error: Found too many nested data structures (3999) at character 19991");
}

TEST_CASE("a library that gets no memory raises an error and leaks nothing") {
  constexpr const char* use_all = R"lua(
    local value = {1, 'a\n', {b = 0.5}, ('c'):rep(2000)}
    local json, packed = cjson.encode(value), cmsgpack.pack(value)
    local bytes = struct.pack('>Bc0s', 200, ('d'):rep(200), ('e'):rep(2000))
    return cjson.encode({cjson.decode(json), {cmsgpack.unpack(packed)}, {struct.unpack('>Bc0s', bytes)}})
  )lua";
  int refused = 0;
  for (bool done = false; !done; ++refused) {
    Memory memory;
    {
      Script script(memory);
      memory.allocations = 0;
      memory.refused = refused;
      const std::string result = script.run(use_all);
      done = memory.allocations <= refused;
      CHECK((done ? result.starts_with("[[1,") : result == "not enough memory"));
    }
    CHECK(memory.used == 0);
  }
  CHECK(refused > 50);
}

TEST_CASE("random bytes and formats give values or errors") {
  constexpr std::string_view json = "{}[],:\"\"\\u00d8dc019.-+eEinftruelsa \n";
  constexpr std::string_view messages =
      "\x80\x81\x90\x92\xa1\xc0\xc3\xca\xcb\xcc\xcf\xd3\xd9\xdb\xdc\xdd\xde\xdf\x01\xff";
  constexpr std::string_view formats = "bBhHlLTfdxcsiI<>! 0123456789";
  const auto seed = std::random_device{}();
  INFO("seed ", seed);
  std::mt19937 random(seed);
  const auto pick = [&](std::string_view from) {
    std::string bytes(random() % 30, ' ');
    for (char& byte : bytes) {
      byte = from[random() % from.size()];
    }
    return bytes;
  };
  Memory memory;
  Script script(memory);
  for (int i = 0; i < 20000; ++i) {
    script.set("json", pick(json));
    script.set("message", pick(messages));
    script.set("format", pick(formats));
    const std::string result = script.run(R"lua(
      pcall(cjson.decode, json)
      pcall(cmsgpack.unpack, message)
      pcall(struct.unpack, format, message .. json)
      pcall(struct.pack, format, 1, -1, json, 1e300, message, 0/0, json)
      return 'lives'
    )lua");
    REQUIRE(result == "lives");
  }
}

}  // namespace starling::scripts
