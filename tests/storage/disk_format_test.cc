// Compares the bytes of each disk format with tests/golden/disk_format_N.txt. This version must
// write the same bytes, and read those of all earlier versions. After an intended change,
// `STARLING_WRITE_GOLDEN=1 ./dev test test_disk_format` writes the new ones.
#include <cstdlib>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "storage/disk/facts.h"
#include "storage/disk/log_segment.h"
#include "storage/disk/position_file.h"
#include "tests/server/replica/test_group.h"
#include "tests/server/resp/test_server.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/memory_store.h"

namespace starling::test {
namespace {

std::string hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const char byte : bytes) {
    text += digits[static_cast<std::uint8_t>(byte) >> 4];
    text += digits[static_cast<std::uint8_t>(byte) & 15];
  }
  return text.empty() ? "-" : text;
}

std::string unhex(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; text != "-" && at < text.size(); at += 2) {
    bytes += static_cast<char>(std::stoi(std::string(text.substr(at, 2)), nullptr, 16));
  }
  return bytes;
}

// Two nodes write through the native listener, partly while they are cut off from each other.
void write_apart(MemoryStore& store) {
  TestGroup a(1);
  TestGroup b(2);
  b.now_ms += 10;
  for (auto [group, value] : {std::pair{&a, "of a"}, {&b, "of b"}}) {
    group->run(set("both", value));
    group->run(hash_set("fields", {"both", value}));
  }
  a.run({command(wire::CommandCode::mv_set, "register", {"of a"}),
         command(wire::CommandCode::flag_enable, "flag"), incr("sum", 40)});
  b.run({command(wire::CommandCode::mv_set, "register", {"of b"}), incr("sum", 2)});
  a.run({set("once", "and only once")}, OpId{4711, 1});
  a.pull_from(b);
  for (std::uint64_t at = 1; at <= a.store().bounds().last; ++at) {
    must(store.append(at, *must(a.store().read_record(at))));
  }
  must(store.sync());
}

struct Format {
  std::string file;  // with the golden bytes
  std::function<void(MemoryStore&)> prepare;
  std::vector<std::string> writes;
  std::vector<std::string> writes_behind_the_checkpoint;
  std::vector<std::string> reads;
  bool has_key_rows = false;
};

const Format format_1{
    STARLING_GOLDEN "/disk_format_1.txt",
    write_apart,
    {
        "SET string value",
        "SET text 40",
        "INCRBY text 2",
        "INCRBYFLOAT float 1.25",
        "SET expires later PXAT 1900000000000",
        "HSET hash field value other 17",
        "HINCRBY hash other 3",
        "HINCRBYFLOAT hash float 0.5",
        "SADD set a b c",
        "SREM set b",
        "ZADD zset 1.5 member -3 least",
        "ZINCRBY zset 2 member",
        "RPUSH list b c d",
        "LPUSH list a",
        "LINSERT list BEFORE c between",
        "PFADD few a b c",
        "SET gone soon",
        "DEL gone",
    },
    {
        "SET string changed",
        "SADD set d",
        "RPOP list",
    },
    {
        "GET both",
        "HGETALL fields",
        "TYPE register",
        "TYPE flag",
        "GET sum",
        "GET once",
        "GET string",
        "GET text",
        "GET float",
        "GET expires",
        "PEXPIRETIME expires",
        "HGETALL hash",
        "SMEMBERS set",
        "ZRANGE zset 0 -1 WITHSCORES",
        "LRANGE list 0 -1",
        "PFCOUNT few",
        "PFCOUNT many",
        "EXISTS gone",
        "DBSIZE",
        "CRDT.CONFLICTS",
    },
};

// Format 2 adds streams.
const Format format_2{
    STARLING_GOLDEN "/disk_format_2.txt",
    {},
    {
        "XADD stream 5-1 field value other 17",
        "XADD stream 5-2 field value",
        "XADD stream 6-0 field value",
        "XDEL stream 5-2",
        "XGROUP CREATE stream group 0",
        "XREADGROUP GROUP group consumer COUNT 1 STREAMS stream >",
        "XADD empty 1-0 field value",
        "XTRIM empty MAXLEN 0",
    },
    {
        "XADD stream 7-0 field value",
        "XREADGROUP GROUP group consumer COUNT 1 STREAMS stream >",
        "XACK stream group 5-1",
    },
    {
        "XRANGE stream - +",
        "XINFO STREAM stream",
        "XINFO GROUPS stream",
        "XPENDING stream group",
        "XINFO STREAM empty",
    },
};

// Deadlines of hash fields are part of format 2, too.
const Format format_2_of_fields{
    STARLING_GOLDEN "/disk_format_2_fields.txt",
    {},
    {
        "HSET hash ends 1 stays 2 persists 3",
        "HPEXPIREAT hash 1900000000000 FIELDS 2 ends persists",
        "HPERSIST hash FIELDS 1 persists",
    },
    {
        "HSETEX hash PXAT 1900000000001 FIELDS 1 new 4",
    },
    {
        "HPEXPIRETIME hash FIELDS 5 ends stays persists new missing",
        "HMGET hash ends stays persists new",
        "HLEN hash",
        "TYPE hash",
        "CRDT.CONFLICTS",
    },
};

const Format format_4{
    STARLING_GOLDEN "/disk_format_4.txt",
    {},
    {
        "SET text words",
        "SET session x PXAT 1900000000000",
        "INCRBY counter 42",
        "HSET hash ends 1 stays 2",
        "HPEXPIREAT hash 1900000000001 FIELDS 1 ends",
        "RPUSH list a b",
        "XADD stream 1-1 field value",
        "HSET large short 1 long " + std::string(1024, 'x'),
        "PEXPIREAT large 1900000000002",
    },
    {
        "HSET hash new 3",
    },
    {
        "MGET text session counter",
        "PEXPIRETIME session",
        "HPEXPIRETIME hash FIELDS 2 ends stays",
        "HLEN hash",
        "LRANGE list 0 -1",
        "XRANGE stream - +",
        "HSTRLEN large long",
        "DBSIZE",
    },
    true,
};

// JSON documents and the remove-wins types are part of format 4, too.
const Format format_4_of_types{
    STARLING_GOLDEN "/disk_format_4_types.txt",
    {},
    {
        R"(JSON.SET small $ {"z":[1,2.5,null,true],"a":{"text":"x"},"n":9007199254740993})",
        "JSON.NUMINCRBY small $.n 2",
        "JSON.ARRINSERT small $.z 1 {}",
        "JSON.SET small $.later false",
        "JSON.DEL small $.a.text",
        R"(JSON.SET large $ {"n":1,"long":")" + std::string(1024, 'x') + R"("})",
        "CRDT.RWADD set a b c",
        "CRDT.DWENABLE on",
        "CRDT.DWENABLE off",
    },
    {
        "JSON.NUMINCRBY large $.n 0.5",
        "JSON.ARRAPPEND small $.z []",
        "CRDT.RWREM set b",
        "CRDT.DWDISABLE off",
    },
    {
        "JSON.GET small",
        "JSON.GET large $.n",
        "JSON.STRLEN large $.long",
        "CRDT.RWMEMBERS set",
        "CRDT.DWGET on",
        "CRDT.DWGET off",
    },
    true,
};

// One line for each stored item: its kind, its name and its bytes.
using Lines = std::vector<std::vector<std::string>>;

Lines written_now(const Format& format) {
  replica::Config config;
  config.conflict_lines = 1;  // one line is dropped, which writes a row, too
  config.creates_format_1 = !format.has_key_rows;
  TestServer server(config, {}, format.prepare);
  for (const std::string& line : format.writes) {
    REQUIRE_FALSE(server.ask(line).starts_with('-'));
  }
  if (format.file == format_1.file) {
    Words many{"PFADD", "many"};
    for (int i = 0; i < 3000; ++i) {
      many.push_back(std::to_string(i));
    }
    server.ask(many);
  }
  server.backend.pass_ms(61'000);  // a checkpoint is due
  REQUIRE(server.backend.store.state_position() > 0);
  for (const std::string& line : format.writes_behind_the_checkpoint) {
    REQUIRE_FALSE(server.ask(line).starts_with('-'));
  }

  const MemoryStore& store = server.backend.store;
  REQUIRE(store.bounds().last > store.state_position());
  Lines lines;
  FactMap facts;
  for (const std::string name : {"cluster", "node", "origin", "members", "joined", "closings"}) {
    if (const auto value = must(store.get_fact(name))) {
      facts[name] = *value;
    }
  }
  if (format.has_key_rows) {
    facts["format"] = must(store.get_fact("format")).value();
  }
  lines.push_back({"file", "facts", hex(encode_facts(facts))});
  lines.push_back({"file", "outside", hex(encode_position(store.bounds().last))});
  const SegmentHead head{1, 0x0123456789ABCDEF};
  lines.push_back({"segment", "head", hex(encode_segment_head(head))});
  for (std::uint64_t at = 1; at <= store.bounds().last; ++at) {
    const std::string record = *must(store.read_record(at));
    std::string bytes(stored_size(record.size()), '\0');
    encode_record_head(bytes.data(), head, at, at / 2, record);
    record.copy(bytes.data() + record_head_size, record.size());
    lines.push_back({"segment", std::to_string(at), hex(bytes)});
  }
  for (const auto rows = store.stored_rows()->scan({}, {}); rows->valid(); rows->next()) {
    lines.push_back({"row", hex(rows->key()), hex(rows->value())});
  }
  lines.push_back({"state", "position", std::to_string(store.state_position())});
  for (const std::string& read : format.reads) {
    lines.push_back({"answer", hex(read), hex(server.ask(read))});
  }
  return lines;
}

Lines read_golden(const std::string& golden_file) {
  std::ifstream in(golden_file);
  REQUIRE_MESSAGE(in, golden_file, " is missing");
  Lines lines;
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    lines.emplace_back(std::istream_iterator<std::string>(words),
                       std::istream_iterator<std::string>());
    REQUIRE(lines.back().size() == 3);
  }
  return lines;
}

void write_golden(const std::string& golden_file, const Lines& lines) {
  std::ofstream out(golden_file);
  for (const auto& line : lines) {
    out << line[0] << ' ' << line[1] << ' ' << line[2] << '\n';
  }
}

void check_written(const Format& format) {
  const Lines now = written_now(format);
  if (std::getenv("STARLING_WRITE_GOLDEN") != nullptr) {
    write_golden(format.file, now);
    MESSAGE("wrote ", format.file);
  }
  const Lines golden = read_golden(format.file);
  CHECK(now.size() == golden.size());
  for (std::size_t i = 0; i < std::min(now.size(), golden.size()); ++i) {
    CHECK(now[i] == golden[i]);
  }
}

void check_read(const Format& format) {
  const Lines golden = read_golden(format.file);
  std::string segment;
  Changes rows;
  FactMap facts;
  std::uint64_t w = 0;
  for (const auto& line : golden) {
    if (line[0] == "segment") {
      segment += unhex(line[2]);
    } else if (line[0] == "row") {
      rows[unhex(line[1])] = unhex(line[2]);
    } else if (line[0] == "state") {
      w = std::stoull(line[2]);
    } else if (line[1] == "facts") {
      const auto decoded = decode_facts(unhex(line[2]));
      REQUIRE(decoded);
      facts = *decoded;
    }
  }
  TestServer server({}, {}, [&](MemoryStore& store) {
    const auto head = decode_segment_head(segment);
    REQUIRE(head);
    std::uint64_t offset = segment_head_size;
    std::uint64_t last = 0;
    while (const auto record = next_record(segment, *head, offset, last)) {
      REQUIRE(record->position == last + 1);
      REQUIRE(record->durable == record->position / 2);
      must(store.append(record->position, record->bytes));
      last = record->position;
      offset = record->end();
    }
    REQUIRE(last > w);
    must(store.sync());
    must(store.raise_format(format.has_key_rows ? key_row_format : 1));
    checkpoint(store, w, rows);
    for (const auto& [name, value] : facts) {
      must(store.put_fact(name, value));
    }
  });
  int reads = 0;
  for (const auto& line : golden) {
    if (line[0] == "answer") {
      const std::string read = unhex(line[1]);
      CAPTURE(read);
      CHECK(server.ask(read) == unhex(line[2]));
      ++reads;
    }
  }
  CHECK(reads > 4);
}

TEST_CASE("the store writes exactly the bytes of format 1") { check_written(format_1); }

TEST_CASE("data that earlier versions wrote in format 1 is read with the same meaning") {
  check_read(format_1);
}

TEST_CASE("streams are written to a disk as the bytes of format 2") { check_written(format_2); }

TEST_CASE("TTLs of hash fields are written to a disk as the bytes of format 2") {
  check_written(format_2_of_fields);
}

TEST_CASE("data that earlier versions wrote in format 2 is read with the same meaning") {
  check_read(format_2);
  check_read(format_2_of_fields);
}

TEST_CASE("key rows are written and read as the bytes of format 4") {
  check_written(format_4);
  check_read(format_4);
}

TEST_CASE(
    "JSON documents and the remove-wins types are written and read as the bytes of format 4") {
  check_written(format_4_of_types);
  check_read(format_4_of_types);
}

}  // namespace
}  // namespace starling::test
