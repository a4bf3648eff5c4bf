// Sends records of a backup to a node, which writes what it lacks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <starling/client.h>

#include "client/backup/node_questions.h"
#include "client/cli/command_table.h"
#include "client/cli/output.h"
#include "crdt/object_record.h"

namespace starling::backup {

// Each key counts once, but a list may be both restored and cut short.
struct RestoreCounts {
  std::uint64_t restored = 0;    // keys of which something came back
  std::uint64_t unchanged = 0;   // all of it is there
  std::uint64_t expired = 0;     // the deadline has passed
  std::uint64_t other_type = 0;  // the key holds another type now
  std::uint64_t elements = 0;    // that came back: values, elements, fields, members, entries
  std::uint64_t cut_short = 0;   // lists that somebody changed between two of their parts
};

// Sends several atomic requests at a time. The parts of one key follow each other.
class RecordLoader {
 public:
  using OnRestored = std::function<void(std::uint8_t db, const std::string& key)>;

  // `only_counts`: the node writes nothing. `on_restored` hears of each key that comes back.
  RecordLoader(cli::Session& session, bool only_counts, OnRestored on_restored);

  // False if the loader has failed. All later calls fail, too.
  bool add(const ObjectRecord& record, std::string_view bytes);
  [[nodiscard]] std::optional<cli::Failure> finish();

  [[nodiscard]] const RestoreCounts& counts() const { return counts_; }
  // For other questions to the node that gets the records.
  [[nodiscard]] NodeQuestions& node() { return node_; }

 private:
  struct Part {
    std::uint8_t db = 0;
    std::string key;
    RecordKind kind = RecordKind::string;
    std::uint64_t before = 0;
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
  void send();
  void settle();
  void count(const Part& part, std::int64_t answer);
  void end_key();

  cli::Session& session_;
  bool only_counts_;
  OnRestored on_restored_;
  Client client_;
  NodeQuestions node_;
  Request request_;
  std::deque<UnderWay> under_way_;
  std::optional<cli::Failure> failure_;
  // The key whose answers are being counted.
  Part key_;
  std::int64_t key_answer_ = 0;  // elements that came back, or the last answer below 0
  bool has_key_ = false;
  bool is_cut_short_ = false;
  RestoreCounts counts_;
};

}  // namespace starling::backup
