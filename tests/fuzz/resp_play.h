// Sends hostile input to RESP sessions, and checks properties that must always hold.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "tests/fuzz/resp_commands.h"
#include "tests/fuzz/resp_value.h"
#include "tests/server/resp/memory_node.h"

namespace starling::fuzz {

// Several clients of a node in memory. These rules hold for any input:
// - all output is valid RESP, in the version that the client has chosen;
// - every request gets its reply, and no client gets another reply;
// - the memory of connections and of the memtable stays within its limits;
// - at the end all commands that read a key agree, also after a restart.
// A violation ends the process.
class RespPlay {
 public:
  RespPlay();

  // Sends a stream in pieces of this size.
  void raw(std::string_view stream, std::size_t piece);
  // Sends commands of the table, with pauses and changes of client. The input chooses them.
  void drawn(std::string_view input);
  // Reads all data in every way, and again after a restart.
  void audit();

 private:
  using Words = std::vector<std::string>;
  // The state of a connection before a request. It decides which replies are right.
  struct Before {
    resp::ReplyMode replies;
    resp::Protocol protocol;
    std::size_t subscriptions;
    bool in_multi;
    bool multi_subscribes;  // true if a queued command has several replies
  };
  // The number of replies; nullopt: at least one.
  using Expected = std::optional<std::size_t>;

  void connect(std::size_t client);
  [[nodiscard]] bool is_over(std::size_t client) const;
  [[nodiscard]] static Before before(const resp::Session& session);
  [[nodiscard]] static Expected replies_to(const Words& words, const Before& before);
  void ask(std::size_t client, const Words& words, std::size_t piece);
  void ask_at_once(std::size_t client, const std::vector<Words>& requests);
  void send(std::size_t client, std::string_view bytes, std::size_t piece);
  void settle(std::size_t client);
  void check(std::size_t client, const Words& words, const Before& before, Expected expected);
  void check_others(std::size_t client, const Words& words);
  void check_bounds(const Words& words);
  [[nodiscard]] std::string picture();

  static constexpr std::size_t clients = 3;
  test::MemoryNode node_;
  std::unique_ptr<resp::Server> server_;
  std::array<std::unique_ptr<resp::Session>, clients> sessions_;
  bool stuck_ = false;  // the last request waits for something that will never happen
};

}  // namespace starling::fuzz
