// Sends records of a backup to a node, which writes what it lacks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/backup/node_queries.h"
#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "crdt/object_record.h"

namespace starling::backup {

// The outcome of all records of a key. Numbers are elements, as in wire::RecordComparison.
struct KeyOutcome {
  std::uint8_t db = 0;
  std::string key;
  bool is_replaced = false;
  bool is_compared = false;  // the key existed with this type, and the node can compare
  bool has_expired = false;
  bool is_written = false;
  std::int64_t restored = 0;
  std::string refusal{};  // why the node has not taken the key, or a part of it

  // The differences from the backup that are left.
  bool has_other_type = false;
  bool has_other_ttl = false;
  bool is_cut_short = false;  // a list or document that somebody changed between two parts
  bool is_document = false;
  std::int64_t missing = 0;
  std::int64_t changed = 0;
  std::int64_t added = 0;

  [[nodiscard]] bool differs() const {
    return !has_expired && (has_other_type || has_other_ttl || is_cut_short || missing > 0 ||
                            changed > 0 || added > 0);
  }
};

// Sends several atomic requests at a time. The parts of one key follow each other. If the node
// refuses a request because of its data, the loader sends its records one by one.
class RecordLoader {
 public:
  using OnKey = std::function<void(const KeyOutcome&)>;

  // Waits for a node as long as a loader does.
  [[nodiscard]] static std::expected<cli::Shards, cli::Failure> find_shards(cli::Session& session);

  // `on_key` does not hear of scripts, functions and users.
  RecordLoader(cli::Session& session, OnKey on_key);

  // `flags`: see wire/restore.h. `replaces`: deletes the key in the request of its first record.
  // False if the loader has failed. All later calls fail, too.
  bool add(const ObjectRecord& record, std::string_view bytes, std::int64_t flags,
           bool replaces = false);
  [[nodiscard]] std::optional<cli::Failure> finish();

  // For other queries to the node that gets the records.
  [[nodiscard]] NodeQueries& node() { return node_; }

 private:
  struct Part {
    std::uint8_t db = 0;
    std::string key;
    RecordKind kind = RecordKind::string;
    bool is_first = false;  // of its key
    bool writes = false;
    bool replaces = false;
    std::size_t command = 0;  // its index in the request
  };
  struct Request {
    std::vector<Command> commands;
    std::vector<Part> parts;
    std::size_t bytes = 0;
  };
  struct UnderWay {
    Request request;
    std::future<Result<Reply>> reply;
  };
  // False if the document has to be sent whole.
  bool add_in_parts(const ObjectRecord& record, std::int64_t flags, bool replaces);
  void send();
  void settle();
  void send_apart(const Request& request);
  void refuse(const Part& part, const Error& error);
  void fail(const Part& first, const Part& last, const Error& error);
  void count(const Part& part, const Value& answer);
  void end_key();

  cli::Session& session_;
  OnKey on_key_;
  Client client_;
  NodeQueries node_;
  Request request_;
  std::deque<UnderWay> under_way_;
  std::optional<cli::Failure> failure_;
  std::optional<ObjectKey> last_added_;
  std::optional<KeyOutcome> outcome_;  // of the key whose answers are being counted
};

}  // namespace starling::backup
