// Requests of backup and restore that may take long, and the state of the node that they talk to.
#pragma once

#include <future>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/base/command.h"

namespace starling::backup {

// Waits for the answers of a client, and tells the user when one is late. Stores views.
class NodeQueries {
 public:
  // `timeout` ends the sentence "no answer from the node a yet; kvctl waits …".
  NodeQueries(const cli::Session& session, Client& client, std::string_view command,
              std::string_view timeout, CallOptions options = {})
      : session_(session),
        client_(client),
        command_(command),
        timeout_(timeout),
        options_(std::move(options)) {}

  [[nodiscard]] std::future<Result<Reply>> start(std::vector<Command> commands) {
    return client_.start(std::move(commands), options_);
  }
  [[nodiscard]] Result<Reply> await(std::future<Result<Reply>>& answer) const;
  [[nodiscard]] Result<Reply> ask(std::vector<Command> commands);

  // True if a node has let the client in.
  [[nodiscard]] bool is_greeted() const { return !client_.connected_to().empty(); }
  // True for an error of the connection or the login, as opposed to a refusal of one request.
  [[nodiscard]] bool is_unanswered(const Error& error) const;

  template <typename T>
  [[nodiscard]] Result<T> ask_for(Command command) {
    auto reply = ask({std::move(command)});
    return reply ? decode<T>(std::move(reply->values.front()))
                 : std::unexpected(std::move(reply.error()));
  }

 private:
  const cli::Session& session_;
  Client& client_;
  std::string_view command_;
  std::string_view timeout_;
  CallOptions options_;
};

struct NodeMember {
  std::string name;
  std::string node;      // its id
  std::string address;   // for clients
  bool is_peer = false;  // another member, connected to the node
};
// A direct session with the login and the shard of `globals`.
[[nodiscard]] cli::Session session_at(const NodeMember& member, cli::Globals globals);

// All is empty if a node before 0.4.0 refuses the user its status.
struct NodeFacts {
  std::string cluster;
  std::string name;
  std::string unreachable_members;  // "b, c": the node cannot reach these
  // The least number of operations that the node lacks while it takes no writes; else 0.
  std::int64_t stuck_ops = 0;
  bool is_corrupt = false;         // the node has found corrupt data, or awaits a repair
  std::int64_t corrupt_at_ms = 0;  // when it last found corruption, even if it is repaired
  std::string predecessors{};      // as in Index
  std::string slots{};             // likewise
  std::string shard{};             // its name
  std::vector<NodeMember> members{};
};
// Fails only if no node answers.
[[nodiscard]] Result<NodeFacts> ask_facts(NodeQueries& node);
// The value for Index::ends. Empty for a node before 0.4.0.
[[nodiscard]] Result<std::string> ask_sealed_ends(NodeQueries& node);

}  // namespace starling::backup
