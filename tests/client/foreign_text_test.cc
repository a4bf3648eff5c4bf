// Tables and JSON as people have them, read through ByteSource.
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <unistd.h>
#include <vector>

#include <doctest/doctest.h>

#include "client/kvctl/migrate/import/text/json_records.h"
#include "client/kvctl/migrate/import/text/table_records.h"

namespace starling::cli {
namespace {

using Words = std::vector<std::string>;
struct Loaded {
  std::vector<std::pair<std::string, Words>> keys;  // key and arguments
  std::string error;                                // "line: problem"
  friend bool operator==(const Loaded&, const Loaded&) = default;
};

class TextFile {
 public:
  explicit TextFile(std::string_view text)
      : path_(std::filesystem::temp_directory_path() /
              ("starling-text-" + std::to_string(::getpid()))) {
    std::ofstream(path_, std::ios::binary) << text;
  }
  ~TextFile() { std::filesystem::remove(path_); }
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;
  [[nodiscard]] ByteSource open(const std::string& encoding) const {
    auto source = ByteSource::open(path_);
    REQUIRE(source);
    REQUIRE(source->decode(encoding));
    return std::move(*source);
  }

 private:
  std::filesystem::path path_;
};

Loaded gathered(const NextRecord& next) {
  Loaded loaded;
  for (Record record; next(record);) {
    if (!record.content) {
      loaded.error = std::to_string(record.line) + ": " + record.content.error().message;
      break;
    }
    for (const Command& command : record.content->commands) {
      if (command.code != CommandCode::del) {
        loaded.keys.emplace_back(command.key, command.args);
      }
    }
  }
  return loaded;
}

Loaded table(std::string_view text, const std::string& key = "id", const std::string& value = "",
             const std::string& encoding = "") {
  const TextFile file(text);
  auto source = file.open(encoding);
  TableRecords records(source);
  RecordShape shape(key, value, 0);
  const auto header = records.header(&shape);
  if (!header) {
    return {{}, header.error().message};
  }
  if (const std::string problem = shape.problem_with(*header); !problem.empty()) {
    return {{}, problem};
  }
  Loaded loaded = gathered([&](Record& record) { return records.next(record, shape); });
  CHECK((loaded.error.empty() || !loaded.error.starts_with("0")));
  return loaded;
}

Loaded json(std::string_view text, const std::string& key = "id") {
  const TextFile file(text);
  auto source = file.open("");
  JsonRecords records(source);
  RecordShape shape(key, "", 0);
  return gathered(
      [&](Record& record) { return records.next(record, key.empty() ? nullptr : &shape, 0); });
}

std::string utf16(std::string_view ascii, bool big) {
  std::string out = big ? "\xFE\xFF" : "\xFF\xFE";
  for (const char letter : ascii) {
    out += big ? std::string{'\0', letter} : std::string{letter, '\0'};
  }
  return out;
}

TEST_CASE("a table gives the same keys in every spelling of spreadsheets") {
  const Loaded clean{{{"1", {"name", "Ada", "city", "Oslo"}}, {"2", {"name", "Bo"}}}, ""};
  const std::string plain = "id,name,city\n1,Ada,Oslo\n2,Bo,\n";
  CHECK(table(plain) == clean);
  CHECK(table("\xEF\xBB\xBFid;name;city\r\n1;Ada;Oslo\r\n2;Bo;\r\n;;\r\n\x1A") == clean);
  CHECK(table("sep=|\r\nid|name|city\r\n1|Ada|Oslo\r\n2|Bo\r\n") == clean);
  CHECK(table("\"id\"\t\" name \"\tcity\xC2\xA0\n\"1\"\t\"Ada\"\tOslo\n\n2\tBo\t") == clean);
  CHECK(table("\r\n\nid;name;city\r\n1;Ada;Oslo\r\n2;Bo\r\n") == clean);
  CHECK(table("#TYPE System.Object\r\n" + plain) == clean);
  CHECK(table("name, id, city\nAda, 1, Oslo\nBo, 2, \n") == clean);
  CHECK(table(utf16(plain, false)) == clean);
  CHECK(table(utf16(plain, true)) == clean);
  CHECK(table(utf16(plain, false).substr(2)) == clean);
}

TEST_CASE("cells may hold separators, line ends, quotes and leading zeros") {
  const Loaded found =
      table("id,note\n1,\"a,b\nc \"\"d\"\"\"\n2,\"\"\n3,\"=\"\"007\"\"\"\n4,M\xFCller\n", "id", "",
            "windows-1252");
  CHECK(found == Loaded{{{"1", {"note", "a,b\nc \"d\""}},
                         {"2", {"note", ""}},
                         {"3", {"note", "007"}},
                         {"4", {"note", "M\xC3\xBCller"}}},
                        ""});
}

TEST_CASE("a quote within a cell is a letter, and a row without values writes nothing") {
  CHECK(table("id,name,note\n1,12\" pizza\n2,14\" pizza\n3,\n4, \"a\nb\"\n") ==
        Loaded{
            {{"1", {"name", "12\" pizza"}}, {"2", {"name", "14\" pizza"}}, {"4", {"name", "a\nb"}}},
            ""});
  CHECK(table("id,a\n1,\n2,x\n", "id", "a") == Loaded{{{"2", {"x"}}}, ""});
}

TEST_CASE(
    "a name may have a comma beside semicolons, and blanks count unless the header has them") {
  CHECK(table("id;name, first\n1;Ada, L\n") == Loaded{{{"1", {"name, first", "Ada, L"}}}, ""});
  CHECK(table(" \nid;a, b, c\n1;x\n") == Loaded{{{"1", {"a, b, c", "x"}}}, ""});
  CHECK(table("id, tags;list\n1, a;b\n") == Loaded{{{"1", {"tags;list", "a;b"}}}, ""});
  CHECK(table("id, \"a,b\"\n1, x\n") == Loaded{{{"1", {"a,b", "x"}}}, ""});
  CHECK(table("id,a;b\n1,x\n") == Loaded{{{"1", {"a;b", "x"}}}, ""});
  CHECK(table("id,a\n1, x\n") == Loaded{{{"1", {"a", " x"}}}, ""});
}

TEST_CASE("a byte order mark overrides the encoding, and a wrong byte is named with its line") {
  CHECK(table("\xEF\xBB\xBFid,a\n1,\xC3\xA9\n", "id", "", "windows-1252") ==
        Loaded{{{"1", {"a", "\xC3\xA9"}}}, ""});
  CHECK(TextFile("id,a\n1,x\n2,\x81\n").open("windows-1252").error().ends_with("in line 3"));
}

TEST_CASE("a tab between names is the separator, whatever else they have") {
  CHECK(table("id\tname, first\n1\tAda\n") == Loaded{{{"1", {"name, first", "Ada"}}}, ""});
  CHECK(table("id\ta,b,c\n1\tx,y\n") == Loaded{{{"1", {"a,b,c", "x,y"}}}, ""});
  CHECK(table("id,\tname\n1,Ada\n") == Loaded{{{"1", {"name", "Ada"}}}, ""});
}

TEST_CASE("the first record of a key replaces it, and later ones add to it") {
  using enum CommandCode;
  const auto codes = [](const ImportLine& line) {
    std::vector<CommandCode> found;
    for (const Command& command : line.commands) {
      CHECK(command.key == "1");
      found.push_back(command.code);
    }
    return found;
  };
  RecordShape hashes("id", "", 0);
  CHECK(codes(*hashes.line({{"id", "1"}, {"a", "x"}})) == std::vector{del, hash_set});
  CHECK(codes(*hashes.line({{"id", "1"}, {"b", "y"}})) == std::vector{hash_set});
  CHECK(hashes.repeated() == 1);
  RecordShape strings("id", "a", 0);
  CHECK(codes(*strings.line({{"id", "1"}, {"a", "x"}})) == std::vector{set});
}

TEST_CASE("keys have a form, and values may be strings") {
  CHECK(table("id,name\n7,Ada\n", "user:{id}") ==
        Loaded{{{"user:7", {"id", "7", "name", "Ada"}}}, ""});
  CHECK(table("id,name\n7,Ada\n", "user:{id}", "name") == Loaded{{{"user:7", {"Ada"}}}, ""});
}

TEST_CASE("a wrong table is named with its cause and its line") {
  const auto error = [](std::string_view text, const std::string& encoding = "") {
    return table(text, "id", "", encoding).error;
  };
  CHECK(error("id,a\n1,x\n2,y,z\n").starts_with("3: cell 3 has no name"));
  CHECK(error("id,a\n1,\"x\n2,y\n") == "2: a quote is opened and never closed");
  CHECK(error("id,a\n1,\"x\"y\n").starts_with("2: text follows a closing quote"));
  CHECK(error("id,a\n1,x\n,y\n").starts_with("3: \"id\", which names the key, is missing"));
  CHECK(error("id,a\n1,M\xFCller\n").contains("2: this is not UTF-8"));
  CHECK(error("id,a,a\n1,x,y\n") == "line 1: two columns have the name \"a\"");
  CHECK(error("nr,a\n1,x\n") == "there is no \"id\"; there are: nr, a");
  CHECK(error("id,a\r1,x\r2,y\r").contains("CR alone"));
  CHECK(error("id,a\r1,\"x, y\"\r2,y\r").contains("CR alone"));
  CHECK(table("id,a\n1,x\n", "u:{id").error.contains("never closed in --key 'u:{id'"));
  CHECK(error("") == "the file is empty");
}

TEST_CASE("JSON records may be an array, or objects in any layout") {
  const Loaded clean{{{"1", {"a", "x"}}, {"2", {"n", "1.10", "deep", R"({"b":[1,"c"]})"}}}, ""};
  CHECK(json(R"([{"id":1,"a":"x"},{"id":2,"n":1.10,"deep":{"b":[1,"c"]}}])") == clean);
  CHECK(json("{\"id\":1,\"a\":\"x\"}\n{\"id\":2,\"n\":1.10,\"deep\":{\"b\":[1,\"c\"]}}\n") ==
        clean);
  CHECK(json("[\r\n  {\r\n \"id\": \"1\", \"a\": \"x\", \"none\": null\r\n  },\r\n  {\"id\": 2, "
             "\"n\": 1.10,\r\n\"deep\": {\"b\": [1, \"c\"]}}\r\n]\r\n") == clean);
  CHECK(json(R"({"id":12345678901234567890123,"a":"}"})") ==
        Loaded{{{"12345678901234567890123", {"a", "}"}}}, ""});
}

TEST_CASE("an object without a shape gives a key for each member") {
  CHECK(json(R"({"n":5, "h":{"f":"x"}, "l":["a",2], "t":"text"})", "") ==
        Loaded{{{"n", {"5"}}, {"h", {"f", "x"}}, {"l", {"a", "2"}}, {"t", {"text"}}}, ""});
  CHECK(json("{\"a\":1}\n{\"a\":2}\n", "").error.starts_with("2: another value follows"));
}

TEST_CASE("the first record tells its names, and whether they are all") {
  const FirstRecord whole = first_record(R"([{"id":1,"v":null},{"x)");
  CHECK((whole.is_whole && whole.names == Words{"id"} && whole.nulls == Words{"v"}));
  CHECK_FALSE(first_record(R"([{"body":"long)").is_whole);
  CHECK_FALSE(first_record("[]").is_whole);
}

TEST_CASE("several values are told from one") {
  CHECK(has_several_values("{\"a\":\"}\"}\n{\"a\":2}"));
  CHECK_FALSE(has_several_values("{\"a\":{\"b\":1}}\n "));
  CHECK_FALSE(has_several_values("{\"a\":[1,2"));
}

TEST_CASE("wrong JSON is named with its cause and its line") {
  CHECK(json("[{\"id\":1,\"a\":1},\n{\"id\":2,\"a\":1,\"a\":2}]").error ==
        "2: the field \"a\" occurs twice in an object");
  CHECK(json("[{\"id\":1,\"a\":1},\n{\"id\":2,}]").error.starts_with("2: parse error"));
  CHECK(json("[{\"id\":1,\"a\":1}\n").error == "1: the file ends within the array");
  CHECK(json("[{\"id\":1,\"a\":1},\n]").error == "2: nothing follows the last comma");
  CHECK(json("[{\"id\":1,\"a\":1}\n{\"id\":2}]").error ==
        "2: a comma is missing before this value");
  CHECK(json("{\"a\":1,}", "").error == "1: nothing follows the last comma");
  CHECK(json("{\"a\":1,\n\"\\u0061\":2}", "").error ==
        "2: the field \"a\" occurs twice in an object");
  CHECK(json("[7]").error.starts_with("1: a record must be an object"));
  CHECK(json(R"({"a":1})").error.starts_with("1: \"id\", which names the key, is missing"));
}

}  // namespace
}  // namespace starling::cli
