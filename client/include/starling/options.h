// How a client connects, waits and retries.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include <starling/command.h>

namespace starling {

// Connections with TLS. The files are in PEM form and are read again for each connection, so
// renewed certificates need no restart.
struct Tls {
  std::string authority{};    // the file ca.crt; empty: the CAs that the system trusts
  std::string certificate{};  // the files tls.crt and tls.key of this client, if nodes want them
  std::string key{};          // both or none
  std::string server_name{};  // in the certificate of a node; empty: the host of the endpoint
};

// The trace to which calls belong, as `traceparent` and `baggage` of W3C. The SDK of OpenTelemetry
// writes both texts ("inject"). Nodes with --traces record sampled calls, and the way of their
// writes.
struct Trace {
  std::string traceparent{};
  std::string baggage{};
  // Nobody records the span that `traceparent` names: that of the call is the first of the trace.
  bool begins = false;
};

inline std::vector<std::string> default_endpoints() { return {"127.0.0.1:7001"}; }

struct Options {
  // The "host:port" addresses of nodes, for their native clients. The client tries them in this
  // order and uses one connection at a time.
  std::vector<std::string> endpoints = default_endpoints();
  // Also fail over to other members of the cluster. Each node sends their addresses when the client
  // connects.
  bool learn_endpoints = true;

  std::chrono::milliseconds deadline{5'000};         // a longer call fails with ErrorCode::timeout
  std::chrono::milliseconds connect_timeout{2'000};  // for each endpoint, handshake included
  // How long a call is retried while no endpoint serves it. The deadline ends the call anyway.
  // With 0 the client tries each endpoint once.
  std::chrono::milliseconds retry_for{std::chrono::hours(24)};

  // How long a write that was sent but not answered waits for the same node after the connection
  // breaks. The node recognises the write by its OperationId, even after a crash and restart, and
  // does not apply it twice.
  std::chrono::milliseconds home_patience{1'000};
  // After home_patience, such a write fails with Error::maybe_applied, or goes to another node if
  // this is true. The other node may not know the OperationId yet, so an increment may count twice.
  // Set this for writes that are harmless to repeat, such as those of strings, sets and flags.
  bool retry_elsewhere = false;

  std::string name = "starling-client";  // appears in the node's log
  // The Client::token() of a session to continue. With corrupt bytes all calls fail.
  std::string token{};

  // The client sends up to `window` requests (at least one) before it waits for answers. Further
  // requests queue in the client. When the queue exceeds queue_bytes, new calls fail at once with
  // ErrorCode::busy.
  std::size_t window = 512;
  std::size_t queue_bytes = 64u << 20;

  std::optional<Tls> tls{};  // empty: without TLS

  // A user of the cluster (ACL SETUSER of a Redis client). Empty: the user `default`, if it needs
  // no password. A refused login fails all calls at once.
  std::string user{};
  std::string password{};

  std::optional<Trace> trace{};  // of all calls

  // In a cluster with shards, a call goes to the owner of its keys, also without learn_endpoints.
  // With false all calls go to `endpoints`: a batch may have any keys of their shard, a scan covers
  // only that shard, and other keys fail with ErrorReason::moved.
  bool route_to_shards = true;

  // With false, calls carry no session token. Any node serves them, also across a partition, but
  // after a failover a call may miss earlier writes and reads of this client.
  bool session = true;

  // A call that waits, such as Watch::next or a pop with a timeout, returns at most this long after
  // its timeout. The node's last reply needs that time, so keep it above a few round trips.
  std::chrono::milliseconds reply_margin{500};

  // For slow links: a call outlasts its deadline while replies keep arriving, and fails after a
  // silence as long as `deadline`. A large request still needs a deadline that covers its transfer.
  bool deadline_limits_silence = false;
};

// Options of a single call. An empty field takes its value from Options.
struct CallOptions {
  std::optional<std::chrono::milliseconds> deadline{};
  std::optional<OperationId> operation{};  // scripts, functions and calls that wait refuse it
  std::optional<bool> retry_elsewhere{};
  std::optional<Trace> trace{};
  std::optional<bool> session{};
  // A stop request ends the call with ErrorReason::cancelled; see Error::maybe_applied. A pop or a
  // stream read with a timeout first lets the node end its wait, for up to
  // Options::reply_margin.
  std::stop_token stop{};
};

}  // namespace starling
