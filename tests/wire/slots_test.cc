#include "wire/shard/slots.h"

#include <bitset>
#include <random>

#include <doctest/doctest.h>

#include "wire/shard/routes.h"

namespace starling::shard {
namespace {

TEST_CASE("ranges of slots are sorted and joined") {
  CHECK(Slots::parse("200, 0-99,100 - 101,50")->text() == "0-101,200");
  CHECK(Slots::parse("0-16383") == Slots::all());
  CHECK(Slots::parse("")->empty());
}

TEST_CASE("a text that is no list of slots is refused") {
  for (const char* text : {"16384", "5-4", "-1", "1-", "1,", ",", " ", "a", "1-2-3", "65536"}) {
    CAPTURE(text);
    CHECK_FALSE(Slots::parse(text));
  }
}

TEST_CASE("sets of slots behave like sets of bits") {
  using Bits = std::bitset<last_slot + 1>;
  const auto bits_of = [](const Slots& slots) {
    Bits bits;
    for (Slot slot = 0; slot <= last_slot; ++slot) {
      bits[slot] = slots.contains(slot);
    }
    return bits;
  };
  std::mt19937 random(1);
  const auto near_an_end = [&] { return static_cast<Slot>((random() % 12 - 6) & last_slot); };
  const auto some_slots = [&] {
    const auto [first, last] = std::minmax({near_an_end(), near_an_end()});
    return *Slots::parse(Slots(first, last).text() + "," + std::to_string(near_an_end()));
  };
  for (int round = 0; round < 50; ++round) {
    const Slots one = some_slots();
    const Slots other = some_slots();
    INFO(one.text(), " and ", other.text());
    CHECK((bits_of(one & other) == (bits_of(one) & bits_of(other))));
    CHECK((bits_of(one - other) == (bits_of(one) & ~bits_of(other))));
    CHECK((one | other) == Slots::parse(one.text() + "," + other.text()));
    CHECK(one.size() == bits_of(one).count());
  }
}

TEST_CASE("routes keep their bytes, and a part of them is refused") {
  const Routes routes{{{7, "s", Slots(0, 9), {5}}, {{3, "a", "p", "c", "r", true}}}};
  const std::string bytes = encode_routes(routes);
  CHECK(bytes == "\1\1\7\1s\0030-9\1\5\1\3\1a\1p\1c\1r\1");
  CHECK(decode_routes(bytes) == routes);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(decode_routes(bytes.substr(0, size)));
  }
}

}  // namespace
}  // namespace starling::shard
