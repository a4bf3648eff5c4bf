// Inputs and effects of connections to other nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "wire/messages.h"

namespace starling::replica {

using ConnectionId = std::uint64_t;  // of a peer connection, given by the shell, never reused
using DialId = std::uint64_t;        // of an attempt to connect, given by the core

struct PeerConnected {
  ConnectionId connection = 0;
  std::optional<DialId> dial;  // empty: the peer called us
};
struct DialFailed {
  DialId dial = 0;
  std::string why = {};  // for people
};
struct PeerClosed {
  ConnectionId connection = 0;
  std::string why = {};  // if this side has closed it
};
struct PeerReceived {
  ConnectionId connection = 0;
  wire::PeerMessage message;
  std::size_t bytes = 0;  // size of its frame
};
struct PeerHeard {  // a part of a large message has arrived
  ConnectionId connection = 0;
};
// The bytes that a connection has compressed since its last report.
struct PeerCompressed {
  ConnectionId connection = 0;
  std::uint64_t plain_bytes = 0;
  std::uint64_t compressed_bytes = 0;
};

struct Send {
  ConnectionId connection = 0;
  wire::PeerMessage message;
};
struct Dial {
  DialId dial = 0;
  std::string address;
};
struct Close {
  ConnectionId connection = 0;
};
enum class Severity : std::uint8_t { info, warning, error };
struct Event {  // one line for the operator
  Severity severity = Severity::info;
  std::string text;
};

struct PeerEffects {
  std::vector<Event> events;
  std::vector<Send> sends;
  std::vector<Dial> dials;
  std::vector<Close> closes;
};

}  // namespace starling::replica
