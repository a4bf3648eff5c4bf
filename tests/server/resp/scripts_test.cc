// Lua scripts: replies, errors, one entry, limits. Every text is that of Redis 7.0.15.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/resp/values/internal_texts.h"
#include "tests/server/resp/guest.h"
#include "wire/rdb/crc64.h"
#include "wire/rdb/payload.h"

namespace starling::test {
namespace {

std::string eval(TestServer& redis, std::string_view script, const Words& more = {"0"}) {
  Words command{"EVAL", std::string(script)};
  command.insert(command.end(), more.begin(), more.end());
  return redis.ask(command);
}

TEST_CASE("a script answers what it returns") {
  TestServer redis;
  const std::pair<std::string_view, std::string_view> answers[] = {
      {"return 3.99", "3"},
      {"return 'text'", "'text'"},
      {"return {1, 'two', {3}, nil, 5}", "[1, 'two', [3]]"},
      {"return true", "1"},
      {"return false", "nil"},
      {"return {ok = 'fine'}", "fine"},
      {"return redis.error_reply('MY fault')", "-MY fault"},
      {"return redis.sha1hex('hello')", "'aaf4c61ddcc5e8a2dabede0f3b482cd9aea9434d'"},
      {"redis.setresp(3) return true", "1"},
  };
  for (const auto& [script, answer] : answers) {
    CAPTURE(script);
    CHECK(eval(redis, script) == answer);
  }
  CHECK(eval(redis, "return {KEYS[1], ARGV[1], #KEYS, #ARGV}", {"1", "k", "a", "b"}) ==
        "['k', 'a', 1, 2]");
}

TEST_CASE("commands in a script answer Lua values, and write") {
  TestServer redis;
  CHECK(eval(redis,
             "return {redis.call('SET', KEYS[1], 5), redis.call('INCR', KEYS[1]), "
             "redis.call('GET', KEYS[1]), redis.call('GET', 'none') == false}",
             {"1", "k"}) == "[OK, 6, '6', 1]");
  CHECK(redis.ask("GET k") == "'6'");
  CHECK(eval(redis,
             "redis.call('HSET', 'h', 'f', 'v') redis.setresp(3) "
             "return redis.call('HGETALL', 'h').map.f") == "'v'");
  CHECK(eval(redis, "redis.call('SELECT', 3) redis.call('SET', 'there', 1)") == "nil");
  CHECK(redis.ask("EXISTS there") == "0");
}

TEST_CASE("an error names the script and its line") {
  TestServer redis;
  const std::pair<std::string_view, std::string_view> errors[] = {
      {"\nerror('boom')", "-ERR user_script:2: boom script: 0f9f2b6e, on @user_script:2."},
      {"redis.call('NOSUCH')", "-ERR Unknown Redis command called from script script: "},
      {"redis.call('GET')", "-ERR Wrong number of args calling Redis command from script script: "},
      {"redis.call('MULTI')", "-ERR This Redis command is not allowed from script script: "},
      {"a = 1", "-ERR user_script:1: Attempt to modify a readonly table script: "},
      {"redis.call = 1", "-ERR user_script:1: Attempt to modify a readonly table script: "},
      {"return nothing",
       "-ERR user_script:1: Script attempted to access nonexistent global variable 'nothing' "},
      {"error({})", "-ERR unknown error script: "},
      {"if x",
       "-ERR Error compiling script (new function): user_script:1: 'then' expected near "
       "'<eof>'"},
      {"#!lua flags=odd\n", "-ERR Unexpected flag in script shebang: odd"},
  };
  for (const auto& [script, error] : errors) {
    CAPTURE(script);
    const std::string answer = eval(redis, script);
    CHECK(answer.starts_with(error.substr(0, error.find("0f9f2b6e"))));
  }
  CHECK(eval(redis, "return 1", {"2", "k"}) ==
        "-ERR Number of keys can't be greater than number of args");
  CHECK(eval(redis, "return 1", {"-1"}) == "-ERR Number of keys can't be negative");
}

TEST_CASE("a script that only reads may not write") {
  TestServer redis;
  const std::string_view refused = "-ERR Write commands are not allowed from read-only scripts.";
  CHECK(redis.ask({"EVAL_RO", "return redis.call('SET', 'k', 1)", "0"}).starts_with(refused));
  CHECK(
      eval(redis, "#!lua flags=no-writes\nreturn redis.call('SET', 'k', 1)").starts_with(refused));
  CHECK(redis.ask({"EVAL_RO", "#!lua\nreturn 1", "0"}) ==
        "-ERR Can not execute a script with write flag using *_ro command.");
  CHECK(eval(redis, "#!lua flags=\nreturn redis.call('SET', 'k', 1)") == "OK");
}

TEST_CASE("scripts are known by their SHA-1 until they are flushed, also after a restart") {
  TestServer redis;
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";  // of "return 1"
  CHECK(redis.ask("EVALSHA " + sha + " 0") == "-NOSCRIPT No matching script. Please use EVAL.");
  CHECK(redis.ask({"SCRIPT", "LOAD", "return 1"}) == "'" + sha + "'");
  CHECK(redis.ask("EVALSHA " + sha + " 0") == "1");
  CHECK(redis.ask("EVALSHA E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 0") == "1");
  CHECK(redis.ask("SCRIPT EXISTS " + sha + " E0E1F9FABFC9D4800C877A703B823AC0578FF8DB nosuch") ==
        "[1, 1, 0]");
  CHECK(redis.ask("DBSIZE") == "0");
  CHECK(redis.ask("FLUSHALL") == "OK");
  CHECK(redis.ask("EVALSHA " + sha + " 0") == "1");
  redis.backend.restart();
  resp::Server after(redis.backend, usual_options());
  resp::Session client(after, "client", "server");
  client.received(request(words("EVALSHA " + sha + " 0")));
  CHECK(client.output() == ":1\r\n");
  CHECK(redis.ask("SCRIPT FLUSH") == "OK");
  CHECK(redis.ask("EVALSHA " + sha + " 0") == "-NOSCRIPT No matching script. Please use EVAL.");
  CHECK(eval(redis, "return 1") == "1");
  CHECK(redis.ask("EVALSHA " + sha + " 0") == "1");
}

TEST_CASE("a library registers functions, which run by their names") {
  TestServer redis;
  const std::string library =
      "#!lua name=mylib\n"
      "redis.register_function('set', function(keys, args) "
      "return redis.call('SET', keys[1], args[1]) end)\n"
      "redis.register_function{function_name = 'get', flags = {'no-writes'}, "
      "callback = function(keys) return redis.call('GET', keys[1]) end}";
  CHECK(redis.ask({"FUNCTION", "LOAD", library}) == "'mylib'");
  CHECK(redis.ask({"FUNCTION", "LOAD", library}) == "-ERR Library 'mylib' already exists");
  CHECK(redis.ask({"FUNCTION", "LOAD",
                   "#!lua name=other\nredis.register_function('GET', function() end)"}) ==
        "-ERR Function GET already exists");
  CHECK(redis.ask({"FUNCTION", "LOAD",
                   "#!lua name=other\nredis.register_function{'x', callback = function() end}"}) ==
        "-ERR Error registering functions: ERR unknown argument given to redis.register_function");
  CHECK(redis.ask("FCALL set 1 k 5") == "OK");
  CHECK(redis.ask("FCALL_RO GET 1 k") == "'5'");
  CHECK(redis.ask("FCALL_RO set 1 k 5") ==
        "-ERR Can not execute a script with write flag using *_ro command.");
  CHECK(redis.ask("FCALL nosuch 0") == "-ERR Function not found");
  CHECK(redis.ask("FUNCTION LIST") ==
        "[['library_name', 'mylib', 'engine', 'LUA', 'functions', [['name', 'set', 'description', "
        "nil, 'flags', []], ['name', 'get', 'description', nil, 'flags', [no-writes]]]]]");
  CHECK(redis.ask("FUNCTION STATS") ==
        "['running_script', nil, 'engines', ['LUA', ['libraries_count', 1, 'functions_count', "
        "2]]]");
  const std::string dump = redis.ask("FUNCTION DUMP");
  const std::string bytes = dump.substr(1, dump.size() - 2);
  CHECK(redis.ask("FUNCTION DELETE mylib") == "OK");
  CHECK(redis.ask("FCALL get 1 k") == "-ERR Function not found");
  CHECK(redis.ask({"FUNCTION", "RESTORE", bytes}) == "OK");
  CHECK(redis.ask({"FUNCTION", "RESTORE", bytes}) == "-ERR Library mylib already exists");
  CHECK(redis.ask("FLUSHALL") == "OK");
  CHECK(redis.ask("FCALL set 1 k 6") == "OK");
  CHECK(redis.ask("FUNCTION FLUSH") == "OK");
  CHECK(redis.ask("FUNCTION LIST") == "[]");
  CHECK(redis.ask({"FUNCTION", "RESTORE", "x"}) ==
        "-ERR DUMP payload version or checksum are wrong");
}

TEST_CASE("FUNCTION RESTORE takes the dump of a later Redis or Valkey") {
  const std::string code = "#!lua name=l\nredis.register_function('f', function() return 7 end)";
  for (const char version : {'\x0c', '\x0e', '\x50'}) {
    std::string dump =
        std::string("\xf5\x40") + static_cast<char>(code.size()) + code + version + '\0';
    rdb::Crc64 crc;
    crc.add(dump);
    for (unsigned shift = 0; shift < 64; shift += 8) {
      dump.push_back(static_cast<char>(crc.value() >> shift));
    }
    TestServer redis;
    CHECK(redis.ask({"FUNCTION", "RESTORE", dump}) == "OK");
    CHECK(redis.ask("FCALL f 0") == "7");
    dump.back() ^= 1;
    CHECK(redis.ask({"FUNCTION", "RESTORE", dump}) ==
          "-ERR DUMP payload version or checksum are wrong");
  }
}

TEST_CASE("scripts and functions that were written for Valkey find `redis` as `server`") {
  TestServer redis;
  CHECK(eval(redis, "return server.call('INCR', 'n')") == "1");
  CHECK(eval(redis, "server.call = nil").starts_with("-ERR"));
  CHECK(redis.ask(
            {"FUNCTION", "LOAD",
             "#!lua name=l\n"
             "server.register_function('f', function() return server.call('INCR', 'n') end)"}) ==
        "'l'");
  CHECK(redis.ask("FCALL f 0") == "2");
}

TEST_CASE("INFO counts scripts and libraries") {
  TestServer redis;
  CHECK(redis.ask("INFO memory")
            .contains(
                "number_of_cached_scripts:0\r\nnumber_of_functions:0\r\nnumber_of_libraries:0"));
  eval(redis, "return 1");
  eval(redis, "return 2");
  redis.ask({"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)"});
  const std::string memory = redis.ask("INFO memory");
  CHECK(memory.contains(
      "number_of_cached_scripts:2\r\nnumber_of_functions:1\r\nnumber_of_libraries:1"));
  CHECK_FALSE(memory.contains("used_memory_lua:0\r\n"));
  CHECK_FALSE(memory.contains("used_memory_vm_functions:0\r\n"));
}

TEST_CASE("a script within MULTI is a part of it, and WATCH sees what scripts write") {
  TestServer redis;
  Guest other(redis);
  CHECK(redis.ask("WATCH k") == "OK");
  CHECK(other.sends("EVALSHA x 0").hears().starts_with("-NOSCRIPT"));
  eval(redis, "redis.call('SET', 'k', 1)");
  redis.ask("MULTI");
  redis.ask("SET k 2");
  CHECK(redis.ask("EXEC") == "nil");
  redis.ask("MULTI");
  redis.ask("INCR k");
  CHECK(eval(redis, "return redis.call('INCRBY', 'k', 10)") == "QUEUED");
  CHECK(redis.ask("EXEC") == "[2, 12]");
}

TEST_CASE("a script cannot write more in one value than a client can") {
  resp::Options options = usual_options();
  options.max_value_bytes = 1000;
  TestServer redis({}, options);
  const std::string_view refusal = "-ERR an argument of 1001 bytes is over the limit of 1000";
  CHECK(eval(redis, "redis.call('SET', 'k', ('x'):rep(1001))").starts_with(refusal));
  CHECK(eval(redis, "return redis.call('HSET', 'k', 'f', ('x'):rep(1001))").starts_with(refusal));
  CHECK(eval(redis, "return redis.call('SET', 'k', ('x'):rep(1000))") == "OK");
}

// The script ends with this error, has written nothing, and the node lives on.
void check_end(std::string_view script, std::string_view error, std::uint64_t us_per_look = 1000) {
  TestServer redis({}, resp::Options{});
  redis.backend.us_per_look = us_per_look;
  CAPTURE(script);
  const std::string answer = eval(redis, script);
  CAPTURE(answer);
  CHECK(answer.find(error) != std::string::npos);
  CHECK(redis.ask("GET k") == "nil");
}

TEST_CASE("no script takes the node with it") {
  check_end("redis.call('SET', 'k', 1) while true do end", "the script ran for 60 seconds");
  check_end("while true do pcall(function() while true do end end) end", "60 seconds");
  check_end("local t = {} for i = 1, 1e9 do t[i] = {} end", "not enough memory", 100);
  check_end("return string.rep('x', 1e9)", "not enough memory");
  check_end("local s = 'x' while true do s = s .. s end", "not enough memory");
  check_end("local function f() return 1 + f() end return f()", "stack overflow");
  check_end("local t = {} t[1] = t return t", "reached lua stack limit");
  check_end("return loadstring(string.dump(function() end))()", "attempt to call a nil value");
  check_end("local t = {} for i = 1, 2000 do t[i] = t end return t", "the reply would have more");
  check_end("error(setmetatable({}, {__index = function() while true do end end}))",
            "on @user_script:1.");
  check_end(
      "local piece = string.rep(string.rep(' ', 1000), 1e4) "
      "local depth = 0 local function nest() depth = depth + 1 local given = false "
      "load(function() if given then nest() end given = true "
      "return piece .. depth end) end nest()",
      "not enough memory");
}

TEST_CASE("a script looks at the time before each call that may take long") {
  // Each look takes ten seconds here, and no script makes the 1,000 steps after which Lua looks.
  for (const std::string_view call :
       {"coroutine.create(nothing)", "coroutine.wrap(nothing)", "coroutine.resume(routine)",
        "redis.call('PING')", "collectgarbage()", "string.rep('x', 2)", "('x'):upper()",
        "table.concat({})", "table.sort({})", "loadstring('')", "cjson.encode({})",
        "cmsgpack.pack(1)"}) {
    check_end(
        "local function nothing() end local routine = coroutine.create(nothing) "
        "for i = 1, 7 do " +
            std::string(call) + " end return 'has ended'",
        "60 seconds", 10'000'000);
  }
  // Few steps, but each of them copies, cuts or compares five million bytes.
  for (const std::string_view step :
       {"local t = s .. i", "local t = s:sub(2)", "local t = s < r"}) {
    check_end("local s = string.rep('x', 5e6) local r = s .. 'y' for i = 1, 900 do " +
                  std::string(step) + " end return 'has ended'",
              "60 seconds", 10'000'000);
  }
  check_end(
      "coroutine.wrap(function() local s = string.rep('x', 5e6) "
      "for i = 1, 100 do local t = s .. i end end)() return 'has ended'",
      "60 seconds", 10'000'000);
  check_end("local t = {} for i = 1, 3000 do t[i] = -i end table.sort(t) return 'has ended'",
            "60 seconds", 2'000'000);
  check_end("table.insert({}, -2147483647, 1)", "60 seconds", 10'000'000);
  // To Lua, the length of this table is more than 300 million.
  check_end("local t = {1, 1, 1, 1} for i = 26, 0, -1 do t[5 * 2 ^ i] = 1 end table.remove(t, 1)",
            "60 seconds", 10'000'000);
}

TEST_CASE("table.insert and table.remove move elements as Lua's own do") {
  TestServer redis;
  CHECK(
      eval(redis,
           "local t = {1, 2} table.insert(t, 3) table.insert(t, 1, 0) table.insert(t, 5, 4) "
           "table.insert(t, 7, 6) t[6] = 5 "
           "return {table.remove(t, 2), table.remove(t), table.remove(t, 9) == nil, unpack(t)}") ==
      "[1, 6, 1, 0, 2, 3, 4, 5]");
  CHECK(eval(redis, "local t = {} table.insert(t, 0, 7) return t[0]") == "7");
}

TEST_CASE("coroutine.wrap and table.sort do what Lua's own do") {
  TestServer redis;
  CHECK(eval(redis,
             "local next = coroutine.wrap(function(a) local b = coroutine.yield(a + 1, 'more') "
             "return b * 2 end) local x, y = next(1) return {x, y, next(21)}") ==
        "[2, 'more', 42]");
  CHECK(eval(redis,
             "local f = coroutine.wrap(function() end) f() "
             "return {pcall(f)}") == "[nil, 'cannot resume dead coroutine']");
  CHECK(eval(redis, "return {pcall(coroutine.wrap(function() error({err = 'MY fault'}) end))}") ==
        "[nil, 'MY fault']");
  CHECK(eval(redis,
             "local t = {} for i = 1, 3000 do t[i] = i * 7 % 3001 end table.sort(t) "
             "for i = 1, 3000 do if t[i] ~= i then return i end end return 'sorted'") ==
        "'sorted'");
  CHECK(eval(redis, "local t = {} for i = 1, 3000 do t[i] = i end t[5] = 'x' table.sort(t)")
            .contains("attempt to compare"));
}

TEST_CASE("the scripts of one transaction share the limit of time") {
  TestServer redis({}, {});
  redis.backend.us_per_look = 5'000'000;
  const std::string_view busy = "for i = 1, 6 do redis.call('PING') end return 'has ended'";
  CHECK(eval(redis, busy) == "'has ended'");
  redis.ask("MULTI");
  eval(redis, busy);
  eval(redis, busy);
  eval(redis, busy);
  CHECK(redis.ask("EXEC").contains("60 seconds"));
}

TEST_CASE("redis.log writes to the log of the node, at a bounded rate") {
  TestServer redis;
  CHECK(eval(redis,
             "redis.log(redis.LOG_WARNING, 'careful', 7) redis.log(redis.LOG_NOTICE, 'fine') "
             "redis.log(redis.LOG_VERBOSE, 'chatter')") == "nil");
  CHECK(redis.backend.logged == std::vector<std::string>{"warning careful 7", "fine"});
  eval(redis, "for i = 1, 1000 do redis.log(redis.LOG_NOTICE, string.rep('x', 5000)) end");
  REQUIRE(redis.backend.logged.size() == 10);
  CHECK(redis.backend.logged.back() == std::string(1024, 'x'));
  redis.backend.idle_ms(1000);
  eval(redis, "redis.log(redis.LOG_NOTICE, 'later')");
  REQUIRE(redis.backend.logged.size() == 12);
  CHECK(redis.backend.logged[10].starts_with("warning 992 lines of scripts were left out"));
  CHECK(redis.backend.logged[11] == "later");
}

TEST_CASE("MONITOR shows a script, and then its commands") {
  TestServer redis;
  Guest other(redis);
  CHECK(redis.ask("MONITOR") == "OK");
  other.session().received(request({"EVAL", "redis.call('SET', 'k', 1)", "0"}));
  (void)other.hears();
  std::string lines = std::exchange(redis.session.output(), {});
  lines.erase(0, lines.find('['));
  CHECK(lines.starts_with("[0 guest] \"EVAL\" \"redis.call('SET', 'k', 1)\" \"0\"\r\n+"));
  CHECK(lines.ends_with(" [0 lua] \"SET\" \"k\" \"1\"\r\n"));
}

TEST_CASE("CLIENT PAUSE WRITE holds up only the scripts and functions that may write") {
  TestServer redis;
  const std::string reads = "#!lua flags=no-writes\nreturn 1";
  const std::string writes = "#!lua\nreturn 1";
  const auto sha = [&](const std::string& text) {
    return redis.ask({"SCRIPT", "LOAD", text}).substr(1, 40);
  };
  redis.ask({"FUNCTION", "LOAD",
             "#!lua name=l\nlocal function one() return 1 end redis.register_function('w', one) "
             "redis.register_function{function_name='r', callback=one, flags={'no-writes'}}"});
  redis.ask("CLIENT PAUSE 1000 WRITE");
  const std::pair<Words, std::string_view> replies[] = {
      {{"EVAL", reads, "0"}, "1"},         {{"EVAL", writes, "0"}, ""},
      {{"EVALSHA", sha(reads), "0"}, "1"}, {{"EVALSHA", sha(writes), "0"}, ""},
      {{"FCALL", "r", "0"}, "1"},          {{"FCALL", "w", "0"}, ""},
      {{"EVAL_RO", "return 1", "0"}, "1"}, {{"EVAL", "return 1", "0"}, ""},
  };
  for (const auto& row : replies) {
    CAPTURE(row.first[0] + " " + row.first[1]);
    Guest other(redis);
    other.session().received(request(row.first));
    CHECK(other.has_heard() == row.second);
  }
}

TEST_CASE("unpack refuses a range whose size overflows") {
  TestServer redis;
  for (const char* const range : {"-2, 2^31 - 1", "0, 2^31 - 1", "-2^31, -1", "1, 8001"}) {
    CHECK(eval(redis, std::string("return unpack({1}, ") + range + ")")
              .contains("too many results to unpack"));
  }
  CHECK(eval(redis, "return select('#', unpack({}, 2^31 - 3, 2^31 - 1))") == "3");
  CHECK(eval(redis, "return {unpack({1, 2, 3}, 2)}") == "[2, 3]");
  CHECK(eval(redis, "return select('#', unpack({1, 2, 3}, 3, 2))") == "0");
}

TEST_CASE("a script that throws a read-only table leaves nothing in it") {
  TestServer redis;
  CHECK(eval(redis, "error(_G)").starts_with("-ERR unknown error"));
  CHECK(eval(redis, "return err").contains("nonexistent global variable 'err'"));
}

TEST_CASE("SCRIPT FLUSH frees the memory of Lua") {
  TestServer redis;
  eval(redis, "return #string.rep('x', 1000000)");
  CHECK(redis.server.scripts().memory() > 0);
  CHECK(redis.ask("SCRIPT FLUSH") == "OK");
  CHECK(redis.server.scripts().memory() == 0);
  CHECK(eval(redis, "return 1") == "1");
}

TEST_CASE("the first line of a script or a library may have quotes") {
  TestServer redis;
  const std::string rest = "\nredis.register_function('f', function() return 7 end)";
  CHECK(redis.ask({"FUNCTION", "LOAD", "#!lua name=\"l" + rest}) ==
        "-ERR Invalid library metadata");
  CHECK(redis.ask({"FUNCTION", "LOAD", "#!lua name=\"l\"" + rest}) == "'l'");
  CHECK(eval(redis, "#!lua flags='no-writes'\nreturn redis.call('SET', 'k', 1)")
            .starts_with("-ERR Write commands are not allowed"));
  CHECK(eval(redis, "#!lua flags='no-writes\nreturn 1") == "-ERR Invalid engine in script shebang");
}

TEST_CASE("a script gets a set in the order of its texts from SORT BY nosort") {
  TestServer redis;
  redis.ask("SADD s e d c b a aa");
  CHECK(eval(redis, "return redis.call('SORT', 's', 'BY', 'nosort')") ==
        "['a', 'aa', 'b', 'c', 'd', 'e']");
}

TEST_CASE("INFO counts each error once, for the command in a script or transaction that had it") {
  TestServer redis;
  redis.ask("SET k text");
  const auto counts = [&](const std::string& command) {
    const std::string all = redis.ask("INFO commandstats");
    const std::size_t begin = all.find(",rejected_calls", all.find("cmdstat_" + command + ":"));
    return all.substr(begin, all.find('\r', begin) - begin);
  };
  eval(redis, "redis.pcall('INCR', 'k') redis.pcall('INCR') redis.pcall('NOSUCH')");
  CHECK(counts("incr") == ",rejected_calls=1,failed_calls=1");
  CHECK(counts("eval") == ",rejected_calls=0,failed_calls=0");
  eval(redis, "redis.call('LPOP', 'k')");
  CHECK(counts("lpop") == ",rejected_calls=0,failed_calls=1");
  CHECK(counts("eval") == ",rejected_calls=0,failed_calls=1");
  for (const char* const line : {"MULTI", "LPOP k", "EXEC"}) {
    redis.ask(line);
  }
  CHECK(counts("lpop") == ",rejected_calls=0,failed_calls=2");
  CHECK(counts("exec") == ",rejected_calls=0,failed_calls=0");
  CHECK(redis.ask("INFO errorstats") ==
        "'# Errorstats\r\nerrorstat_ERR:count=3\r\nerrorstat_WRONGTYPE:count=2\r\n'");
}

TEST_CASE("INFO counts the commands of a script once, although the script begins again") {
  TestServer redis({}, in_small_turns());
  redis.backend.us_per_look = 1000;
  CHECK(eval(redis, "redis.call('INCR', 'n') for i = 1, 20000 do end return 1") == "1");
  CHECK(redis.ask("INFO commandstats").contains("cmdstat_incr:calls=1,"));
}

TEST_CASE("FLUSHALL leaves scripts and functions, however large they are") {
  TestServer redis;
  const std::string text = "return 'kept' --" + std::string(900'000, 'x');
  const std::string sha = redis.ask({"SCRIPT", "LOAD", text});
  redis.ask("SET k 1");
  redis.ask("SELECT 3");
  redis.ask("INCR k");
  redis.ask("MULTI");
  redis.ask("FLUSHALL");
  redis.ask("DBSIZE");
  CHECK(redis.ask("EXEC") == "[OK, 0]");
  CHECK(redis.ask("DBSIZE") == "0");
  redis.ask("SELECT 0");
  CHECK(redis.ask("DBSIZE") == "0");
  CHECK(redis.ask({"EVALSHA", sha.substr(1, 40), "0"}) == "'kept'");
  redis.ask("SET k 1");
  (void)redis.backend.replica().run(
      [](replica::Transaction& transaction) {
        resp::flush_users_keys(transaction);
        CHECK(transaction.op_count() <= 2);  // a kill for each database that had keys
        CHECK(transaction.bytes() < 100);
      },
      {.writes = true}, redis.backend.now());
  CHECK(redis.ask("EXISTS k") == "0");
}

TEST_CASE("a library and a dump of libraries have limits") {
  TestServer redis;
  CHECK(redis
            .ask({"FUNCTION", "LOAD",
                  "#!lua name=many\nfor i = 1, 1001 do redis.register_function('f' .. i, "
                  "function() end) end"})
            .contains("more than 1000 functions"));
  const std::string code(1U << 20U, 'x');
  const std::vector<std::string_view> codes(65, code);
  CHECK(rdb::read_libraries(rdb::write_libraries(codes)) ==
        std::unexpected(rdb::LibraryError::too_large));
  CHECK(redis.ask({"FUNCTION", "RESTORE", rdb::write_libraries({})}) == "OK");
}

TEST_CASE("a library that fails to load leaves no garbage behind") {
  TestServer redis;
  redis.ask({"FUNCTION", "LOAD",
             "#!lua name=good\nredis.register_function('f', function() "
             "return #string.rep('x', 2.5e7) end)"});
  for (int i = 0; i < 3; ++i) {
    CHECK(
        redis
            .ask({"FUNCTION", "LOAD", "#!lua name=bad\nlocal t = string.rep('x', 3e7) error('no')"})
            .contains("no"));
    CHECK(redis.ask("FCALL f 0") == "25000000");
  }
}

TEST_CASE("the name and the description of a function have a limit") {
  TestServer redis;
  const auto load = [&](std::size_t name, std::size_t description) {
    return redis.ask({"FUNCTION", "LOAD",
                      "#!lua name=lib\nredis.register_function{function_name = '" +
                          std::string(name, 'f') + "', description = '" +
                          std::string(description, 'd') + "', callback = function() end}"});
  };
  CHECK(load(257, 0).contains("a function name is longer than 256 bytes"));
  CHECK(load(1, 4097).contains("a function description is longer than 4096 bytes"));
  CHECK(load(256, 4096) == "'lib'");
}

}  // namespace
}  // namespace starling::test
