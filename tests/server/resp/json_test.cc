#include <array>
#include <string>
#include <utility>

#include "crdt/json/value.h"
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

std::string nested_arrays(std::size_t depth) {
  return std::string(depth, '[') + std::string(depth, ']');
}

TEST_CASE("a document keeps the order of its members, its integers and its strings") {
  TestServer redis;
  const std::string text =
      R"({"z":9223372036854775807,"a":-9223372036854775808,"u":18446744073709551615,"":[],)"
      R"("s":"é\"\\\n\u0001","f":[5.0,0.1,1e16,1.5e-7,-0.0,1.6350000000001313e308],"n":null})";
  CHECK(redis.ask({"JSON.SET", "d", "$", text}) == "OK");
  CHECK(redis.ask("JSON.GET d") == "'" + text + "'");
  CHECK(redis.ask("JSON.STRLEN d .s") == "6");
}

TEST_CASE("members stay in place when they are replaced, and new ones follow") {
  TestServer redis;
  redis.ask(R"(JSON.SET d $ {"b":1,"a":"\u00e9\/","b":1E2})");
  CHECK(redis.ask("JSON.GET d") == R"('{"b":100.0,"a":"é/"}')");
  redis.ask("JSON.MSET d $.y 3 d $.x 4 d $.b true");
  CHECK(redis.ask("JSON.OBJKEYS d") == "['b', 'a', 'y', 'x']");
}

TEST_CASE("paths select as in Redis") {
  TestServer redis;
  redis.ask({"JSON.SET", "d", "$",
             R"({"a":[0,1,2,3],"o":{"a":"x","b c":1,"it's":2},"limit":2,"items":[)"
             R"({"n":"Ann","p":1.5,"on":true},{"n":"bob","p":3,"t":[1]},{"n":"Al","p":2}]})"});
  for (const auto& [path, wanted] : std::initializer_list<std::pair<std::string, std::string>>{
           {"$.a[-1]", "[3]"},
           {"$.a[9]", "[]"},
           {"$.a[1:3]", "[1,2]"},
           {"$.a[::2]", "[0,2]"},
           {"$.a[-2:]", "[2,3]"},
           {"$.a[3, 0,0]", "[3,0,0]"},
           {"$.a[99999999999999999999]", "[]"},
           {"$..a", R"([[0,1,2,3],"x"])"},
           {"$.o.*", R"(["x",1,2])"},
           {R"($.o["b c",'it\'s'])", "[1,2]"},
           {"$.['o'].a", R"(["x"])"},
           {"$..[?(@.p < 2 || @.p >= 3)].n", R"(["Ann","bob"])"},
           {"$.items[?@.p==$.limit].n", R"(["Al"])"},
           {"$.items[?(@.p==2.0)].n", R"(["Al"])"},
           {"$.items[?(@.t)].n", R"(["bob"])"},
           {"$.items[?(!@.t && (@.on==true))].n", R"(["Ann"])"},
           {"$.items[?(@.on!=true)].n", R"(["bob","Al"])"},
           {R"($.items[?(@.n =~ "(?i)^[ab]\w\w$")].n)", R"(["Ann","bob"])"},
           {"$.items[?(@.n > 'B')].n", R"(["bob"])"},
           {"$.a[?(@>1)]", "[2,3]"},
           {"o.a", R"("x")"},
           {".a[1]", "1"},
           {R"(["o"]["b c"])", "1"},
           {"..n", R"("Ann")"}}) {
    CAPTURE(path);
    CHECK(redis.ask({"JSON.GET", "d", path}) == "'" + wanted + "'");
  }
  CHECK(redis.ask("JSON.GET d .none") == "-ERR Path does not exist");
  CHECK(redis.ask("JSON.GET d .limit o.a") == R"('{".limit":2,"o.a":"x"}')");
  CHECK(redis.ask("JSON.GET d .limit $.none") == R"('{".limit":[2],"$.none":[]}')");
  CHECK(redis.ask("JSON.GET d INDENT > NEWLINE | SPACE _ $.items[1]") ==
        R"('[|>{|>>"n":_"bob",|>>"p":_3,|>>"t":_[|>>>1|>>]|>}|]')");
}

TEST_CASE("a comparison holds if it holds for any match, and != if == does not") {
  TestServer redis;
  redis.ask(R"(JSON.SET d $ [{"id":1,"t":["keep","old"]},{"id":2,"t":["keep"]},{"id":3,"t":[]}])");
  CHECK(redis.ask(R"(JSON.GET d $[?(@.t[*]=="keep")].id)") == "'[1,2]'");
  CHECK(redis.ask(R"(JSON.GET d $[?(@.t[*]!="keep")].id)") == "'[3]'");
  CHECK(redis.ask(R"(JSON.GET d $[?(@.t[*]=~"^o")].id)") == "'[1]'");
  CHECK(redis.ask("JSON.GET d $[?(@.id>$[*].id)].id") == "'[2,3]'");
}

TEST_CASE("regular expressions match characters") {
  TestServer redis;
  redis.ask(R"(JSON.SET d $ ["Zoë","Émile","北京","мир"])");
  CHECK(redis.ask(R"(JSON.GET d $[?(@=~"[а-я]")])") == R"('["мир"]')");
  CHECK(redis.ask(R"(JSON.GET d $[?(@=~"^Zo.$")])") == R"('["Zoë"]')");
  CHECK(redis.ask(R"(JSON.GET d $[?(@=~"(?i)^é")])") == R"('["Émile"]')");
  CHECK(redis.ask(R"(JSON.GET d $[?(@=~"^\w{2}$")])") == R"('["北京"]')");
}

TEST_CASE("a search for a word in a long text is within the work limit") {
  TestServer redis;
  redis.ask({"JSON.SET", "d", "$", "[\"" + std::string(100'000, 'd') + "\"]"});
  CHECK(redis.ask(R"(JSON.GET d $[?(@=~".*word.*")])") == "'[]'");
  CHECK(redis.ask(R"(JSON.GET d $[?(@=~"d{50000}[xy]")])").contains("work limit"));
}

TEST_CASE("unsigned integers of 64 bits compare and add exactly") {
  TestServer redis;
  redis.ask("JSON.SET d $ [12345678901234567890,12345678901234567891,1]");
  CHECK(redis.ask("JSON.DEL d $[?(@==12345678901234567890)]") == "1");
  CHECK(redis.ask("JSON.NUMINCRBY d [0] 1") == "'12345678901234567892'");
  CHECK(redis.ask("JSON.NUMINCRBY d [1] 9223372036854775808") == "'9223372036854775809'");
  CHECK(redis.ask("JSON.GET d") == "'[12345678901234567892,9223372036854775809]'");
  CHECK(redis.ask("JSON.NUMINCRBY d [0] -9000000000000000000") == "'3345678901234567892'");
  CHECK(redis.ask("JSON.NUMMULTBY d [1] 2") == "'1.8446744073709552e19'");
  redis.ask("JSON.NUMINCRBY d [0] 0.5");
  CHECK(redis.ask("JSON.GET d") == "'[3.3456789012345677e18,1.8446744073709552e19]'");
}

TEST_CASE("at a single node, a delete that empties the root deletes the key") {
  TestServer redis;
  redis.ask(R"(JSON.SET d $ {"":1,"a":{"b":1},"c":2})");
  CHECK(redis.ask("JSON.DEL d $.a.b") == "1");
  CHECK(redis.ask("JSON.DEL d $['a','a','c']") == "2");
  CHECK(redis.ask("JSON.GET d") == R"('{"":1}')");
  CHECK(redis.ask("JSON.DEL d $..*") == "1");
  CHECK(redis.ask("JSON.SET d $ [[1],2] NX") == "OK");
  CHECK(redis.ask("JSON.DEL d $..*") == "2");
  CHECK(redis.ask("JSON.SET d $ [1] NX") == "OK");
  CHECK(redis.ask("JSON.CLEAR d") == "1");
  CHECK(redis.ask("JSON.DEL d $[*]") == "0");
  CHECK(redis.ask("JSON.GET d") == "'[]'");
}

TEST_CASE("a value that a path names twice is edited once") {
  TestServer redis;
  redis.ask("JSON.SET d $ [[],1]");
  CHECK(redis.ask("JSON.ARRAPPEND d $[0,0] 7") == "[1, 1]");
  CHECK(redis.ask("JSON.NUMINCRBY d $[1,1] 1") == "'[2,2]'");
  CHECK(redis.ask("JSON.GET d") == "'[[7],2]'");
}

TEST_CASE("invalid JSON and invalid paths are refused with their position") {
  TestServer redis;
  for (const auto& [text, error] : std::initializer_list<std::pair<std::string, std::string>>{
           {"{\"a\":\n x}", "expected value at line 2 column 2"},
           {"[1,2", "EOF while parsing a value at line 1 column 4"},
           {"{a:1}", "key must be a string at line 1 column 2"},
           {"1 2", "trailing characters at line 1 column 3"},
           {"1e999", "number out of range at line 1 column 5"},
           {"\"\xff\"", "invalid UTF-8 in a string at line 1 column 2"},
           {std::string("1\0x", 3), "zero byte at line 1 column 2"}}) {
    CHECK(redis.ask({"JSON.SET", "d", "$", text}) == "-ERR " + error);
  }
  CHECK(redis.ask("JSON.GET d $.a[x]") ==
        "-ERR JSON path error at position 5: unexpected character");
  CHECK(redis.ask("JSON.GET d $.a[?(@.b>") ==
        "-ERR JSON path error at position 11: the path ends too early");
  CHECK(redis.ask(R"-(JSON.DEL d $[?(!(@=~"("))])-") ==
        "-ERR JSON path error at position 13: invalid regular expression");
  CHECK(redis.ask("JSON.GET d $[?(@=~'" + std::string(2049, 'a') + "')]")
            .ends_with("regular expressions exceed 2048 bytes"));
  CHECK(redis.ask("EXISTS d") == "0");
}

TEST_CASE("JSON.SET adds only the last member of a path") {
  TestServer redis;
  CHECK(redis.ask("JSON.SET d $.a 1") == "-ERR new objects must be created at the root");
  CHECK(redis.ask("JSON.SET d $ {} XX") == "nil");
  CHECK(redis.ask(R"(JSON.SET d $ {"l":[]} NX)") == "OK");
  CHECK(redis.ask("JSON.SET d $ 1 NX") == "nil");
  CHECK(redis.ask("JSON.SET d $.a 1 XX") == "nil");
  CHECK(redis.ask("JSON.SET d $.a.b 1") == "nil");
  CHECK(redis.ask("JSON.SET d $.l[0] 1") == "-ERR array index out of range");
  CHECK(redis.ask("JSON.SET d $..x 1") == "-ERR wrong static path");
  CHECK(redis.ask("JSON.SET d $.a 1 NX XX") == "-ERR syntax error");
  CHECK(redis.ask("JSON.MSET d $.a 1 d $.l[0] 1") == "-ERR array index out of range");
  CHECK(redis.ask("JSON.GET d") == R"('{"l":[]}')");
  redis.ask("SET s x");
  CHECK(redis.ask("JSON.SET s $ 1").starts_with("-WRONGTYPE"));
  CHECK(redis.ask("JSON.MGET d s none .l") == "['[]', nil, nil]");
  CHECK(redis.ask("GET d") == wrong_type);
}

TEST_CASE("an edit of matches that contain each other leaves no cell behind") {
  for (const auto& [edit, reply, left] : std::initializer_list<std::array<std::string, 3>>{
           {"JSON.DEL d $..a", "1", R"({"b":[1]})"},
           {"JSON.SET d $..a 0", "OK", R"({"a":0,"b":[1]})"},
           {"JSON.CLEAR d $..*", "2", R"({"a":{},"b":[]})"},
           {R"(JSON.MERGE d $..a {"a":null})", "OK", R"({"a":{},"b":[1]})"},
           {"JSON.ARRPOP d $..*", "[nil, '1', nil, '[2]', '2', nil, nil]",
            R"({"a":{"a":{"a":[]}},"b":[]})"}}) {
    TestServer redis;
    CAPTURE(edit);
    redis.ask(R"(JSON.SET d $ {"a":{"a":{"a":[[2]]}},"b":[1]})");
    CHECK(redis.ask(edit) == reply);
    CHECK(redis.ask("JSON.GET d") == "'" + left + "'");
    redis.ask({"JSON.SET", "e", "$", left});
    const auto cells = [&](const std::string& key) {
      const std::string told = redis.ask("CRDT.EXPLAIN " + key);
      int count = 0;
      for (auto at = told.find("JSON node"); at != std::string::npos;
           at = told.find("JSON node", at + 1)) {
        ++count;
      }
      return count;
    };
    CHECK(cells("d") == cells("e"));
  }
}

TEST_CASE("increments give the results of plain arithmetic") {
  TestServer redis;
  redis.ask(R"(JSON.SET d $ {"i":9007199254740993,"f":1.0,"big":1e308,"s":"x"})");
  CHECK(redis.ask("JSON.NUMINCRBY d .i 2") == "'9007199254740995'");
  CHECK(redis.ask("JSON.NUMINCRBY d .i 9223372036854775807") == "-ERR numeric overflow");
  redis.ask("JSON.NUMINCRBY d .f 0.1");
  CHECK(redis.ask("JSON.NUMINCRBY d .f 0.1") == "'1.2000000000000002'");
  CHECK(redis.ask("JSON.NUMINCRBY d $.* 1e308") == "-ERR result is not a number");
  for (const char* step : {"-1e308", "1e100", "-1e100", "0.5"}) {
    redis.ask(std::string("JSON.NUMINCRBY d .big ") + step);
  }
  CHECK(redis.ask("JSON.GET d") ==
        R"('{"i":9007199254740995,"f":1.2000000000000002,"big":0.5,"s":"x"}')");
  CHECK(redis.ask("JSON.NUMMULTBY d $['big','s'] 4") == "'[2.0,null]'");
  CHECK(redis.ask("JSON.NUMPOWBY d .big 3") == "'8.0'");
  CHECK(redis.ask("JSON.NUMINCRBY d .big true") == "-ERR bad input number");
  CHECK(redis.ask("JSON.NUMINCRBY d .s 1").contains("a number"));
}

TEST_CASE("the commands on arrays") {
  TestServer redis;
  redis.ask(R"(JSON.SET d $ {"a":[1,2],"s":"x"})");
  CHECK(redis.ask("JSON.ARRAPPEND d $.* 3 [4]") == "[4, nil]");
  CHECK(redis.ask("JSON.ARRINSERT d .a 1 1.0 {}") == "6");
  CHECK(redis.ask("JSON.ARRINSERT d .a -6 0") == "7");
  CHECK(redis.ask("JSON.ARRINSERT d .a 8 0") == "-ERR index out of bounds");
  CHECK(redis.ask("JSON.GET d .a") == "'[0,1,1.0,{},2,3,[4]]'");
  CHECK(redis.ask("JSON.ARRINDEX d .a 1.0") == "2");
  CHECK(redis.ask("JSON.ARRINDEX d $.* [4]") == "[6, nil]");
  CHECK(redis.ask("JSON.ARRINDEX d .a [4] 0 -1") == "-1");
  CHECK(redis.ask("JSON.ARRPOP d .a 99") == "'[4]'");
  CHECK(redis.ask("JSON.ARRTRIM d .a 1 -2") == "4");
  CHECK(redis.ask("JSON.RESP d") == "[{, 'a', [[, 1, '1', [{], 2], 's', 'x']");
  CHECK(redis.ask("JSON.ARRTRIM d .a 9 9") == "0");
  CHECK(redis.ask("JSON.ARRPOP d .a") == "nil");
  CHECK(redis.ask("JSON.ARRLEN d .s") == "-ERR Path does not exist or not an array");
  CHECK(redis.ask("JSON.ARRLEN none .a") == "nil");
  CHECK(redis.ask("JSON.ARRLEN none $.a").contains("key that doesn't exist"));
}

TEST_CASE("RESP3 has numbers, and one more array around types") {
  TestServer redis;
  redis.speak_resp3();
  redis.ask(R"(JSON.SET d $ {"i":1,"f":1.5,"o":{"b":true}})");
  CHECK(redis.ask("JSON.NUMINCRBY d $.* 1") == "[2, ,2.5, nil]");
  CHECK(redis.ask("JSON.NUMINCRBY d .i 1") == "[3]");
  CHECK(redis.ask("JSON.TYPE d $.*") == "[['integer', 'number', 'object']]");
  CHECK(redis.ask("JSON.TYPE none") == "[nil]");
  CHECK(redis.ask("JSON.GET d $.o") == R"('[{"b":true}]')");
  CHECK(redis.raw(words("JSON.GET d FORMAT EXPAND $.o")) == "*1\r\n*1\r\n%1\r\n$1\r\nb\r\n#t\r\n");
}

TEST_CASE("a write beyond a limit is refused, and writes nothing") {
  TestServer redis;
  CHECK(redis.ask({"JSON.SET", "d", "$", nested_arrays(129)}).contains("depth of 128"));
  CHECK(redis.ask({"JSON.SET", "d", "$", nested_arrays(1'000'000)}).contains("depth of 128"));
  CHECK(redis.ask({"JSON.SET", "d", "$", nested_arrays(128)}) == "OK");
  CHECK(redis.ask("JSON.ARRAPPEND d $..* []").contains("depth of 128"));
  CHECK(redis.ask("JSON.DEL d $..[?(@..[?(@..[?(@..[?(@..x)])])])]").contains("work limit"));
  CHECK(redis.ask("JSON.GET d $[?" + std::string(5000, '(')).contains("depth limit of 32"));
  CHECK(redis.ask("JSON.GET d") == "'" + nested_arrays(128) + "'");

  redis.ask({"JSON.SET", "s", "$", "[\"" + std::string(5000, 'a') + "\"]"});
  CHECK(redis.ask(R"(JSON.GET s $[?(@=~"(a*)*\1[bc]")])").contains("work limit"));
}

TEST_CASE("edits cannot grow a document beyond its size limit") {
  TestServer redis;
  const std::string value = '"' + std::string(7u << 20, 'x') + '"';
  redis.ask("JSON.SET d $ []");
  for (int i = 1; i <= 4; ++i) {
    CHECK(redis.ask({"JSON.ARRAPPEND", "d", ".", value}) == std::to_string(i));
  }
  CHECK(redis.ask({"JSON.ARRAPPEND", "d", ".", value}).contains("size limit of 32 MiB"));
  CHECK(redis.ask("JSON.DEL d $[0]") == "1");
  CHECK(redis.ask({"JSON.ARRAPPEND", "d", ".", value}) == "4");
  CHECK(redis.ask({"JSON.STRAPPEND", "d", "[0]", value}).contains("--max-value"));
}

TEST_CASE("the text of a document stops growing when its memory is refused") {
  std::size_t charged = 0;
  json::TextWriter out({}, SIZE_MAX,
                       [&](std::size_t bytes) { return (charged += bytes) <= (1u << 20); });
  out.open(json::Kind::array);
  for (int i = 0; i < 1'000'000 && !out.is_full(); ++i) {
    out.element();
    out.scalar("1234567");
  }
  CHECK(out.is_full());
  CHECK(out.take().size() < 1'200'000);
}

TEST_CASE("a document is a key like others") {
  TestServer redis;
  redis.ask(R"(JSON.SET d $ {"n":1})");
  redis.ask("EXPIRE d 100");
  redis.ask(R"(JSON.SET d $ {"z":[1],"n":1})");
  redis.ask("JSON.NUMINCRBY d .n 1");
  CHECK(redis.ask("TYPE d") == "ReJSON-RL");
  CHECK(redis.ask("SCAN 0 TYPE rejson-rl") == "['0', ['d']]");
  CHECK(redis.ask("COPY d copy") == "1");
  CHECK(redis.ask("RENAME copy moved") == "OK");
  const std::string dump = redis.ask("DUMP d");
  CHECK(redis.ask({"RESTORE", "restored", "100000", dump.substr(1, dump.size() - 2)}) == "OK");
  for (const std::string key : {"d", "moved", "restored"}) {
    CHECK(redis.ask("JSON.GET " + key) == R"('{"z":[1],"n":2}')");
    CHECK(redis.ask("TTL " + key) == "100");
  }
  redis.backend.pass_ms(101'000);
  CHECK(redis.ask("JSON.SET d $.n 1") == "-ERR new objects must be created at the root");
  CHECK(redis.ask("JSON.SET d $ {}") == "OK");
  CHECK(redis.ask("JSON.GET d") == "'{}'");
  CHECK(redis.ask("TTL d") == "-1");
}

}  // namespace
}  // namespace starling::test
