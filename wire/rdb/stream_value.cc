// The part of ValueReader that reads streams.
#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "wire/rdb/packed_values.h"
#include "wire/rdb/value.h"
#include "wire/rdb/value_types.h"

namespace starling::rdb {
namespace {

std::string id_text(std::string_view raw) {
  std::array<std::uint64_t, 2> parts{};
  for (std::size_t i = 0; i < 16 && i < raw.size(); ++i) {
    parts[i / 8] = parts[i / 8] << 8 | static_cast<std::uint8_t>(raw[i]);
  }
  return std::to_string(parts[0]) + "-" + std::to_string(parts[1]);
}

}  // namespace

std::string ValueReader::stream_id() {
  const std::uint64_t ms = in_.length();
  return std::to_string(ms) + "-" + std::to_string(in_.length());
}

void ValueReader::stream(std::uint8_t type) {
  begin(Type::stream);
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    const std::string first_id = in_.string();
    auto entries = read_stream_node(first_id, in_.string());
    if (!entries) {
      in_.fail("a packed value is corrupt (of the key \"" + part_.key + "\")");
      return;
    }
    pass_on_if_large();
    std::ranges::for_each(*entries, [&](std::string& item) { add(std::move(item)); });
  }
  pass_on();
  const std::uint64_t entries = in_.length();
  const std::string last_id = stream_id();
  std::vector<std::string> state{"XSETID", part_.key, last_id};
  if (type != stream_1) {
    (void)stream_id();  // the first one
    const std::string deleted = stream_id();
    const std::string added = std::to_string(in_.length());
    state.insert(state.end(), {"ENTRIESADDED", added, "MAXDELETEDID", deleted});
  }
  if (entries == 0) {  // this creates a stream that is empty
    part_.commands.push_back(
        {"XADD", part_.key, "MAXLEN", "0", last_id == "0-0" ? "0-1" : last_id, "none", "none"});
  }
  part_.commands.push_back(std::move(state));
  groups(type);
  pass_on();
  if (type >= stream_4) {
    producers();
  }
}

void ValueReader::groups(std::uint8_t type) {
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    group(type);
  }
}

// The entries that a group has delivered stand there with time and count, and again, by their IDs
// alone, under the consumer that has them. Entries that XNACK has released follow the consumers.
void ValueReader::group(std::uint8_t type) {
  const std::string name = in_.string();
  const std::string last_id = stream_id();
  std::vector<std::string> create{"XGROUP", "CREATE", part_.key, name, last_id, "MKSTREAM"};
  if (type != stream_1) {
    const auto read = static_cast<std::int64_t>(in_.length());  // -1: not known
    create.insert(create.end(), {"ENTRIESREAD", std::to_string(std::max<std::int64_t>(read, -1))});
  }
  part_.commands.push_back(std::move(create));
  struct Delivery {
    std::uint64_t at_ms = 0;
    std::uint64_t count = 0;
  };
  std::map<std::string, Delivery> deliveries;
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    const std::string id = in_.bytes(16);
    const std::uint64_t at_ms = in_.little<8>();
    deliveries[id] = {at_ms, in_.length()};
  }
  const auto claim = [&](const std::string& consumer) {
    for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
      const std::string id = in_.bytes(16);
      const Delivery& delivery = deliveries[id];
      part_.commands.push_back({"XCLAIM", part_.key, name, consumer, "0", id_text(id), "TIME",
                                std::to_string(delivery.at_ms), "RETRYCOUNT",
                                std::to_string(delivery.count), "FORCE", "JUSTID"});
      pass_on_if_large();
    }
  };
  for (std::uint64_t consumers = in_.length(); consumers > 0 && good(); --consumers) {
    const std::string consumer = in_.string();
    (void)in_.bytes(type >= stream_3 ? 16 : 8);  // when it was last here
    part_.commands.push_back({"XGROUP", "CREATECONSUMER", part_.key, name, consumer});
    claim(consumer);
  }
  if (type == stream_5) {
    claim(std::string(no_consumer));
  }
}

// Since Redis 8.6 a stream remembers the messages of each producer, to take none of them twice.
void ValueReader::producers() {
  (void)in_.length();
  (void)in_.length();
  const std::uint64_t producers = in_.length();
  if (producers > 0 && wanted_) {
    leave_out_(std::string(memory_of_producers), part_.key);
  }
  for (std::uint64_t i = 0; i < producers && good(); ++i) {
    (void)in_.string();
    for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
      (void)in_.string();
      (void)stream_id();
    }
  }
  (void)in_.length();
  (void)in_.length();
}

}  // namespace starling::rdb
