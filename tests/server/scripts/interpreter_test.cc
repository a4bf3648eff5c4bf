// Lua at its memory limit, and the rollback of its state.
#include "server/scripts/interpreter.h"

#include <algorithm>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

namespace starling::test {
namespace {

using scripts::Interpreter;
using scripts::Sandbox;

struct NoHost final : scripts::Host {
  const std::string* call(scripts::Words) override { return nullptr; }
  [[nodiscard]] int protocol() const override { return 2; }
  void set_protocol(int) override {}
  [[nodiscard]] bool has_command(scripts::Words) const override { return false; }
  void log(int, std::string_view) override {}
  [[nodiscard]] Next look() override { return Next::go_on; }
  [[nodiscard]] std::string why_killed() const override { return {}; }
};

std::string reply_of(Interpreter& lua, Interpreter::Function function) {
  std::string out;
  resp::ReplyWriter reply(out);
  NoHost host;
  REQUIRE(lua.run({function, "name", {}, {}}, host, reply));
  return out;
}

std::string reply_with(std::size_t memory, std::string_view script) {
  Interpreter lua(Sandbox::scripts, {.memory = memory}, 1);
  return reply_of(lua, lua.compile(script, "@user_script").value());
}

// The answer needs memory when little is left, at another place with each limit.
TEST_CASE("an answer is whole, or an error takes its place") {
  int failed = 0;
  int answered = 0;
  for (std::size_t memory = 50'000; memory < 300'000; memory += 1'001) {
    scripts::Interpreter interpreter(scripts::Sandbox::scripts, {.memory = memory}, 1);
    const auto function = interpreter.compile(
        "local t = {'end'} for i = 1, 500 do t = {1, t, 2} end return t", "@user_script");
    if (!function) {
      continue;
    }
    std::string out = "+earlier\r\n";
    resp::ReplyWriter reply(out);
    NoHost host;
    REQUIRE(interpreter.run({*function, "name", {}, {}}, host, reply));
    const std::string_view answer = std::string_view(out).substr(10);
    const bool is_error = answer.starts_with("-ERR ");
    ++(is_error ? failed : answered);
    CAPTURE(answer.substr(0, 100));
    REQUIRE(std::ranges::count(answer, '\n') == (is_error ? 1 : 3 * 500 + 3));
  }
  CHECK(failed > 0);
  CHECK(answered > 0);
}

TEST_CASE("garbage does not count against the memory limit") {
  const std::string keep_most =
      "local kept = {} for i = 1, 100 do kept[i] = ('x'):rep(65000 + i) end ";
  for (const char* const garbage :
       {"for i = 1, 500 do local s = kept[1] .. i end", "for i = 1, 1e5 do local t = {i, {}} end",
        "for i = 1, 50 do local s = kept[1]:rep(4) .. i end",
        "for i = 1, 200 do cjson.encode({kept[1], i}) end",
        "pcall(function() local t = {} for i = 1, 1e9 do t = {t} end end) kept[1]:rep(4)"}) {
    CAPTURE(std::string_view(garbage));
    CHECK(reply_with(8U << 20U, keep_most + garbage + " return #kept") == ":100\r\n");
  }
  CHECK(reply_with(4U << 20U, keep_most).contains("not enough memory: the limit of Lua is 4 MiB"));
}

TEST_CASE("a coroutine whose stack cannot grow causes an error, not the end of the process") {
  CHECK(reply_with(1U << 20U, R"(
      local values, routines = {}, {}
      for i = 1, 7000 do values[i] = i end
      for i = 1, 50 do routines[i] = coroutine.create(function() coroutine.yield() end) end
      for i = 1, 50 do coroutine.resume(routines[i], unpack(values)) end)")
            .contains("not enough memory"));
}

TEST_CASE("the memory error of a wrapped coroutine names the limit") {
  CHECK(reply_with(1U << 20U, "coroutine.wrap(function() return ('x'):rep(1e9) end)()")
            .contains("the limit of Lua is 1 MiB"));
}

// Lua's own matcher obeys no time limit.
TEST_CASE("gfind is our gmatch") {
  CHECK(reply_with(1U << 20U, "return string.gfind == string.gmatch") == ":1\r\n");
}

TEST_CASE("pcall needs an argument") {
  CHECK(reply_with(1U << 20U, "pcall()").contains("bad argument #1 to 'pcall' (value expected)"));
}

// Keys with one hash form one chain, so their order in a table would not depend on their bytes.
TEST_CASE("every byte of a string counts for its hash") {
  CHECK(reply_with(8U << 20U, R"(
      local function order(size, place, first)
        local keys, values = {}, {}
        for i = 1, 20 do
          keys[('x'):rep(place - 1) .. string.char(first + i) .. ('x'):rep(size - place)] = i
        end
        for _, i in pairs(keys) do values[#values + 1] = i end
        return table.concat(values, ' ')
      end
      for _, size in ipairs{40, 256, 257} do
        for place = 1, size do
          if order(size, place, 0) == order(size, place, 101) then return size .. ':' .. place end
        end
      end
      return 1)") == ":1\r\n");
}

TEST_CASE("a library whose runs are often discarded behaves like one that had only the others") {
  constexpr std::string_view library = R"(
      local calls, list, nested, text = 0, {}, {{}}, ''
      local function count() calls = calls + 1 end
      local changes = {
        count,
        function(n) calls, text = calls + n, ('t'):rep(n) .. calls end,
        function(n) table.insert(list, 1, n) end,
        function() table.remove(list) end,
        function() table.sort(list) end,
        function(n) nested[1]['k' .. n] = {calls} end,
        function(n) nested[1]['k' .. n] = nil end,
        function(n) rawset(nested[1], 'k' .. n, false) end,
        function(n) nested[1] = n > 1 and nested[1] or {} end,
        function(n) setmetatable(nested, n > 3 and {__index = {x = n}} or nil) end,
        function(n) local own = n nested.next = function() own = own + 1 return own end end,
        function(n) cjson.encode_number_precision(n + 5) end,
        function(n) collectgarbage('step', n) end,
      }
      redis.register_function('f', function()
        for i = 1, 5 do changes[math.random(#changes)](math.random(9)) end
        local state = {calls, list, text, nested.x or 0, nested.next and nested.next() or 0, 1 / 3}
        for n = 1, 9 do state[#state + 1] = {nested[1]['k' .. n]} end
        return cjson.encode(state)
      end))";
  NoHost host;
  Interpreter model(Sandbox::functions, {}, 1);
  Interpreter lua(Sandbox::functions, {}, 1);
  const auto of_model = model.load_library(library, host).value().front().function;
  const auto function = lua.load_library(library, host).value().front().function;
  for (int round = 0; round < 2000; ++round) {
    for (int run = 0; run < round % 4; ++run) {
      reply_of(lua, function);
    }
    lua.end_transaction(false);
    const std::string expected = reply_of(model, of_model);
    REQUIRE(expected.starts_with('$'));
    REQUIRE(reply_of(lua, function) == expected);
    model.end_transaction(true);
    lua.end_transaction(true);
  }
}

}  // namespace
}  // namespace starling::test
