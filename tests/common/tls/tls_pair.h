// An authority, certificates of it, and two ends that talk to each other without a socket.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "common/tls/certificate.h"
#include "common/tls/channel.h"

namespace starling::test {

using std::chrono::days;

inline tls::Issued authority(const std::string& name = "test authority") {
  auto made = tls::make_authority(name, days(10));
  REQUIRE_MESSAGE(made, made.error().message);
  return *made;
}

// The files of one end.
inline tls::Pems pems_of(const tls::Issued& authority, std::vector<std::string> names,
                         days life = days(10)) {
  auto issued = tls::issue(authority, {.name = "end", .names = std::move(names), .life = life});
  REQUIRE_MESSAGE(issued, issued.error().message);
  return {issued->certificate, issued->key, authority.certificate};
}

inline tls::Context context(const tls::Pems& pems, const tls::Rules& rules = {}) {
  auto made = tls::Context::make(pems, rules);
  REQUIRE_MESSAGE(made, made.error().message);
  return *made;
}

// One end, and the bytes that it has received.
struct End {
  tls::Channel channel;
  std::string received;

  // Gives the bytes to this end, `step` at a time.
  void hear(std::string_view bytes, std::size_t step = std::string_view::npos) {
    std::vector<char> plain(tls::Channel::room_for(bytes.size()));
    while (!bytes.empty()) {
      const std::string_view part = bytes.substr(0, step);
      bytes.remove_prefix(part.size());
      received.append(plain.data(), channel.read(part, plain));
    }
  }
};

// Carries bytes between the two until both are silent.
inline void talk(End& a, End& b, std::size_t step = std::string_view::npos) {
  while (!a.channel.output().empty() || !b.channel.output().empty()) {
    b.hear(std::exchange(a.channel.output(), {}), step);
    a.hear(std::exchange(b.channel.output(), {}), step);
  }
}

}  // namespace starling::test
