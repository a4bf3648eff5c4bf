#include "client/kvctl/migrate/import/text/line_import.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <deque>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <random>
#include <system_error>
#include <unordered_map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/document_parts.h"
#include "client/kvctl/base/input.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/load/import_messages.h"
#include "common/try.h"

namespace starling::cli {
namespace {

constexpr std::size_t batches_in_flight = 16;
constexpr std::uint64_t batches_per_session = 500;  // a node remembers 1,000 op ids of a session

struct CloseJournal {
  void operator()(std::FILE* file) const { (void)std::fclose(file); }
};
using JournalFile = std::unique_ptr<std::FILE, CloseJournal>;

std::uint64_t mix(std::uint64_t x) {  // the finalizer of SplitMix64
  x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9u;
  x = (x ^ (x >> 27)) * 0x94D049BB133111EBu;
  return x ^ (x >> 31);
}

// The FNV-1a hash. It names batches across machines and versions, so it must never change.
std::uint64_t hash(std::string_view text, std::uint64_t before = 0xCBF29CE484222325u) {
  for (const char byte : text) {
    before = (before ^ static_cast<unsigned char>(byte)) * 0x100000001B3u;
  }
  return before;
}

std::uint64_t hash(const std::vector<Command>& commands, std::uint64_t before) {
  for (const Command& command : commands) {
    before = hash(fmt::format("{} {} {}", command.db, command.key, fmt::join(command.args, " ")),
                  before);
  }
  return before;
}

// Reads lines and sends them in batches, several at a time. The journal records the acknowledged
// batches. The file and the options alone decide how lines form batches, so a second run forms the
// same ones. The operation id of a batch comes from its first line number and a hash of its lines,
// or of their commands, too, where options shape these. So a node never takes a changed file, or
// another file under the same --session, for a batch that it has applied.
class Import {
 public:
  Import(Session& session, LineImportOptions options, const NextRecord& next,
         const ByteSource& source, JournalFile journal)
      : session_(session),
        options_(std::move(options)),
        next_(next),
        source_(source),
        journal_(std::move(journal)),
        progress_(source.size()),
        pace_(options_.common.loader.keys_a_second) {
    for (const Shard& shard : shards()) {
      clients_.emplace_back(client_options(shard.session));
    }
  }

  int run() {
    Record record;
    while (!failure_ && next_(record)) {
      take(record);
    }
    if (!source_.error().empty()) {
      stop(import_failure(
          fmt::format("import: cannot read {}: {}", options_.path, source_.error())));
    }
    send();
    while (!in_flight_.empty()) {
      settle();
    }
    progress_.clear();
    if (siblings_ > 0) {
      fmt::print(stderr,
                 "kvctl: import: {} multi-value registers had several values; the last one "
                 "was kept, because a member is older than 0.4.0\n",
                 siblings_);
    }
    if (failure_ && !session_.globals().json) {
      print_left_out(left_out_);
    }
    return failure_ ? fail(session_.globals(), *failure_) : report();
  }

 private:
  // The lines of a batch that go to one shard, in one atomic request.
  struct Part {
    std::vector<Command> commands;
    // The number of each line, and the number of commands up to its end.
    std::vector<std::pair<std::uint64_t, std::size_t>> ends;
    std::future<Result<Reply>> reply;
    std::vector<std::size_t> registers;  // the commands that give one several values
  };
  struct Batch {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::uint64_t lines = 0;
    std::uint64_t bytes = 0;
    std::uint64_t hash = 0;  // hash of the lines
    OperationId operation{};
    std::map<std::size_t, Part> parts;                         // by the index of the shard
    std::vector<std::pair<std::string, CommandCode>> touches;  // the keys that it changes
  };

  [[nodiscard]] const Shards& shards() const { return *options_.common.shards; }

  [[nodiscard]] Options client_options(const Session& session) const {
    Options options = retrying_client(session, options_.common.loader.retry_for);
    options.queue_bytes = (batches_in_flight + 2) * (options_.batch_bytes + longest_line);
    return options;
  }

  // Puts the record into its database. False if the import does not want the key.
  bool select(ImportLine& line) const {
    const Selection& selection = options_.common.selection;
    for (Command& command : line.commands) {
      const std::string& key =
          command.code == CommandCode::redis ? line.commands.front().key : command.key;
      if (!selection.wants(command.db, key)) {
        return false;
      }
      command.db = selection.target(command.db).value_or(command.db);
    }
    return true;
  }

  void take(Record& record) {
    auto& parsed = record.content;
    const std::string& line = record.text;
    if (const auto loss = parsed ? parsed->loss : std::nullopt;
        loss && options_.common.selection.wants(loss->db, loss->key)) {
      left_out_.note(loss->what, example(record.line, loss->key));
    }
    if (parsed && !select(*parsed)) {
      return;
    }
    if (parsed && parsed->ttl_ms && !parsed->commands.empty() &&
        !options_.common.loader.ignore_ttl) {
      const Command& filled = parsed->commands.front();
      parsed->commands.push_back({.code = CommandCode::expire,
                                  .db = filled.db,
                                  .key = filled.key,
                                  .args = {},
                                  .number = *parsed->ttl_ms});
    }
    if (parsed && options_.common.loader.ignore_ttl) {  // those of hash fields
      std::erase_if(parsed->commands, [](const Command& one) {
        return one.code == CommandCode::redis && one.args.front() == "HPEXPIRE";
      });
    }
    if (!parsed) {
      std::string before = "lines before it are loaded";
      if (options_.may_run_again && batch_.lines > 0) {
        // Do not send this batch. With the corrected line it will be another batch to the node,
        // which would then apply its lines twice.
        before = fmt::format("lines {} to {} share its atomic batch and are not loaded",
                             batch_.first, batch_.last);
        batch_ = {};
      }
      send();
      stop({.exit = exit_failed,
            .code = "bad_line",
            .what = fmt::format("import: line {}: {}", record.line, parsed.error().message),
            .where = fmt::format("{}:{}", options_.path, record.line),
            .cause = options_.likely,
            .advice = fmt::format("fix the line; {}", before)});
      return;
    }
    if (batch_.lines > 0 && batch_.bytes + line.size() > options_.batch_bytes) {
      send();
    }
    if (batch_.lines == 0) {
      batch_.first = record.line;
      batch_.hash = hash(std::to_string(record.line));
    }
    batch_.hash = hash(line, batch_.hash);
    if (options_.may_run_again && options_.options_shape_keys) {
      batch_.hash = hash(parsed->commands, batch_.hash);
    }
    batch_.last = record.line;
    ++batch_.lines;
    batch_.bytes += line.size();
    Part& part =
        batch_
            .parts[parsed->commands.empty() ? 0
                                            : owner_index(shards(), parsed->commands.front().key)];
    for (Command& command : parsed->commands) {
      batch_.touches.emplace_back(name_of(command), command.code);
      part.commands.push_back(std::move(command));
    }
    part.ends.emplace_back(record.line, part.commands.size());
    if (batch_.lines >= options_.batch_lines) {
      send();
    }
  }

  void send() {
    if (batch_.lines == 0) {
      return;
    }
    Batch batch = std::exchange(batch_, {});
    while (!in_flight_.empty() &&
           (in_flight_.size() >= batches_in_flight || !commutes_with_all(batch))) {
      settle();
    }
    batch.operation = {.session = mix(options_.session + batches_sent_++ / batches_per_session),
                       .sequence = mix(batch.hash)};
    if (failure_) {
      return;
    }
    lines_sent_ += batch.lines;
    if (options_.common.loader.is_dry) {
      lines_ += batch.lines;
      for (const Command& command : batch.parts[0].commands) {
        note_usual_limits(command.key, command, left_out_);
      }
      return;
    }
    pace_.wait(lines_sent_);
    for (const auto& [name, code] : batch.touches) {
      ++touched_[name][code];
    }
    for (auto& [shard, part] : batch.parts) {
      part.registers = registers_with_siblings(part.commands);
      part.reply = start_in_parts(
          clients_[shard],
          options_.common.loader.is_strict ? std::move(part.commands) : part.commands,
          {.operation = batch.operation});
    }
    in_flight_.push_back(std::move(batch));
  }

  static std::vector<std::size_t> registers_with_siblings(const std::vector<Command>& commands) {
    std::vector<std::size_t> found;
    for (std::size_t i = 0; i < commands.size(); ++i) {
      if (commands[i].code == CommandCode::mv_set && commands[i].args.size() > 1) {
        found.push_back(i);
      }
    }
    return found;
  }

  // A node that has taken all values answers with their number.
  void count_dropped_siblings(const std::vector<std::size_t>& registers, const Reply& reply) {
    for (const std::size_t i : registers) {
      siblings_ += std::holds_alternative<std::int64_t>(reply.values.at(i)) ? 0 : 1;
    }
  }

  static std::string example(std::uint64_t line, const std::string& key) {
    return fmt::format("line {}: {}", line, key.substr(0, 200));
  }

  static std::string name_of(const Command& command) {
    return static_cast<char>(command.db) + command.key;
  }

  // If a node is busy, the client sends a batch again later, behind newer ones. So a batch is sent
  // while others are unanswered only if their order does not matter: additions commute, and all
  // other commands are assumed not to.
  [[nodiscard]] bool commutes_with_all(const Batch& batch) const {
    return std::ranges::none_of(batch.touches, [this](const auto& touch) {
      const auto& [name, code] = touch;
      const auto found = touched_.find(name);
      const bool adds = code == CommandCode::incr || code == CommandCode::set_add;
      return found != touched_.end() &&
             !(adds && found->second.size() == 1 && found->second.contains(code));
    });
  }

  // Waits for the answers to the oldest batch.
  void settle() {
    Batch batch = std::move(in_flight_.front());
    in_flight_.pop_front();
    bool is_loaded = true;
    for (auto& [shard, part] : batch.parts) {
      is_loaded = settle_part(batch, shard, part) && is_loaded;
    }
    for (const auto& [name, code] : batch.touches) {
      const auto found = touched_.find(name);
      if (--found->second[code] == 0) {
        found->second.erase(code);
      }
      if (found->second.empty()) {
        touched_.erase(found);
      }
    }
    if (is_loaded) {
      note_loaded(batch);
    }
  }

  // False after a failure.
  bool settle_part(const Batch& batch, std::size_t shard, Part& part) {
    const auto reply = part.reply.get();
    if (reply) {
      count_dropped_siblings(part.registers, *reply);
      lines_ += part.ends.size();
      ++batches_;
      repeated_ += reply->repeated ? part.ends.size() : 0;
      return true;
    }
    // The halves of a shard remember its op ids, but each now gets only some of the lines.
    const bool is_reused = reply.error().reason == ErrorReason::op_id_reused;
    const bool may_be_split = is_reused && shards()[shard].route.claim.epoch() > 1;
    if (is_about_data(reply.error()) && !options_.common.loader.is_strict && !may_be_split) {
      return load_apart(batch, shard, part);
    }
    const std::string where = shards()[shard].session.where();
    Failure failure = describe(reply.error(), "import", where);
    failure.what =
        fmt::format("import: lines {} to {}: {}", batch.first, batch.last, reply.error().message);
    failure.where = fmt::format("{}, {}:{}", where, options_.path, batch.first);
    const bool has_begun = options_.may_run_again || lines_ > 0;
    if (reply.error().maybe_applied ||
        (has_begun && !is_about_data(reply.error()) && reply.error().code != ErrorCode::refused)) {
      failure.advice = resume_advice(batch);
    } else if (may_be_split) {
      failure.advice =
          "an earlier run has loaded these lines, perhaps before a split; import only the lines "
          "that its --journal lacks, with another --session";
    } else if (is_reused) {  // by `use_up_id`
      failure.advice = "an earlier run has loaded these lines one by one; run without --strict";
    }
    stop(std::move(failure));
    return false;
  }

  // The node refuses a line of the batch because of its data, and so the whole batch. Sends each
  // line alone, and leaves out those that are refused.
  bool load_apart(const Batch& batch, std::size_t shard, const Part& part) {
    if (options_.may_run_again && part.ends.size() > 1) {
      use_up_id(batch, shard);
    }
    const std::string where = shards()[shard].session.where();
    const std::uint64_t session = mix(options_.session ^ mix(batch.hash));
    std::size_t begin = 0;
    std::uint64_t sent = 0;
    for (const auto& [line, end] : part.ends) {
      const std::vector<Command> commands(
          part.commands.begin() + static_cast<std::ptrdiff_t>(begin),
          part.commands.begin() + static_cast<std::ptrdiff_t>(end));
      begin = end;
      const OperationId operation{.session = session + sent / batches_per_session,
                                  .sequence = mix(line)};
      ++sent;
      const auto reply = start_in_parts(clients_[shard], commands, {.operation = operation}).get();
      if (reply) {
        count_dropped_siblings(registers_with_siblings(commands), *reply);
        ++lines_;
        ++batches_;
        repeated_ += reply->repeated ? 1 : 0;
      } else if (is_about_data(reply.error())) {
        ++refused_;
        left_out_.note_unwritten("refused by the node: " + reply.error().message,
                                 example(line, commands.front().key));
      } else {
        Failure failure = describe(reply.error(), "import", where);
        failure.what = fmt::format("import: line {}: {}", line, reply.error().message);
        failure.where = fmt::format("{}, {}:{}", where, options_.path, line);
        stop(std::move(failure));
        return false;
      }
    }
    return true;
  }

  // A later run must not apply the batch as a whole, even if the node would take it then. So its id
  // goes to a smaller request. The node then refuses the batch, and that run sends single lines,
  // too.
  void use_up_id(const Batch& batch, std::size_t shard) {
    const std::string key = "import split a batch" + hash_tag_of(shards()[shard].session);
    const auto reply = clients_[shard].execute({{.code = CommandCode::redis,
                                                 .db = follow_notes_db,
                                                 .key = {},
                                                 .args = {"SET", key, "", "PX", "1"}}},
                                               {.operation = batch.operation});
    if (!reply && !std::exchange(has_warned_, true)) {
      print_import_note(fmt::format(
          "warning: a second run with this --session may count the lines beside a refused one "
          "twice, because the node has not taken the note about them: {}",
          reply.error().message));
    }
  }

  void note_loaded(const Batch& batch) {
    if (journal_) {
      const std::string entry = fmt::format("{} {}\n", batch.first, batch.last);
      if (std::fwrite(entry.data(), 1, entry.size(), journal_.get()) != entry.size() ||
          std::fflush(journal_.get()) != 0) {
        stop({.exit = exit_failed,
              .code = "file",
              .what = fmt::format("import: cannot append to {}: {}", options_.journal,
                                  std::strerror(errno)),
              .where = options_.journal,
              .cause = "the disk is full, or the file is not a regular one",
              .advice = fmt::format("lines {} to {} are loaded and not in the journal; {}",
                                    batch.first, batch.last, resume_advice(batch))});
      }
    }
    progress_.show(source_.position(), lines_);
  }

  // For a run that ends while the batch may be loaded or not.
  [[nodiscard]] std::string resume_advice(const Batch& batch) const {
    return options_.may_run_again
               ? "run again with the same --session at the same node, and no line counts twice; "
                 "another node may not know yet which lines have counted"
               : fmt::format(
                     "lines before {} are loaded, and later ones may be; only an import "
                     "with --session ID can run again without counting lines twice",
                     batch.first);
  }

  void stop(Failure failure) {
    if (!failure_) {
      failure_ = std::move(failure);
    }
  }

  int report() const {
    if (const auto failure = strict_failure(options_.common, left_out_)) {
      return fail(session_.globals(), *failure);
    }
    if (session_.globals().json) {
      print_line(fmt::format(
          R"({{"lines":{},"batches":{},"repeated_lines":{},"refused_lines":{}{}}})", lines_,
          batches_, repeated_, refused_, left_out_.count() == 0 ? "" : "," + json_of(left_out_)));
      return exit_after(session_.globals(), left_out_);
    }
    if (options_.common.loader.is_dry) {
      fmt::print(stderr, "would import {} lines\n", lines_);
    } else {
      fmt::print(stderr, "imported {} lines in {} atomic batches{}\n", lines_, batches_,
                 repeated_ > 0 ? fmt::format("; {} lines had counted before", repeated_) : "");
    }
    print_left_out(left_out_);
    return exit_after(session_.globals(), left_out_);
  }

  Session& session_;
  LineImportOptions options_;
  const NextRecord& next_;
  const ByteSource& source_;
  JournalFile journal_;
  Progress progress_;
  std::deque<Client> clients_;  // of the shards
  std::uint64_t batches_sent_ = 0;
  std::uint64_t lines_ = 0;
  std::uint64_t lines_sent_ = 0;
  Pace pace_;
  std::uint64_t batches_ = 0;
  std::uint64_t repeated_ = 0;
  std::uint64_t siblings_ = 0;
  std::uint64_t refused_ = 0;  // lines
  bool has_warned_ = false;    // by `use_up_id`
  migration::LeftOut left_out_;
  Batch batch_;
  std::deque<Batch> in_flight_;
  // For each key, the commands in unanswered batches and their number.
  std::unordered_map<std::string, std::map<CommandCode, std::uint64_t>> touched_;
  std::optional<Failure> failure_;
};

}  // namespace

std::expected<LineImportOptions, Failure> line_import_options(Session& session,
                                                              const Invocation& call) {
  LineImportOptions options{.path = call.args.front()};
  auto common = TRY(import_options(session, call));
  options.common = std::move(common);
  if (call.has("--session")) {
    options.session = hash(call.option("--session"));
    options.may_run_again = true;
  } else {
    std::random_device device;
    options.session = (std::uint64_t{device()} << 32) | device();
  }
  const auto count = [&](const char* name, std::uint64_t& to) {
    if (!call.has(name)) {
      return true;
    }
    const auto number = parse_count(call.option(name));
    to = static_cast<std::uint64_t>(number.value_or(0));
    return to > 0;
  };
  if (!count("--batch-lines", options.batch_lines) ||
      !count("--batch-bytes", options.batch_bytes)) {
    return std::unexpected(
        import_usage("import: --batch-lines and --batch-bytes require a number above 0"));
  }
  options.options_shape_keys = call.option("--db", "0") != "0";
  options.journal = call.option("--journal");
  std::error_code ignored;
  const bool resumes = !options.journal.empty() &&
                       std::filesystem::is_regular_file(options.journal, ignored) &&
                       std::filesystem::file_size(options.journal, ignored) > 0;
  if (resumes && !options.may_run_again) {
    return std::unexpected(import_failure(
        fmt::format("import: {} has lines of an earlier import, which would be loaded again",
                    options.journal),
        "repeat the --session of that import, and no line counts twice; for a new import name a "
        "new file"));
  }
  return options;
}

int import_records(Session& session, LineImportOptions options, const NextRecord& next,
                   const ByteSource& source) {
  JournalFile journal(options.journal.empty() ? nullptr
                                              : std::fopen(options.journal.c_str(), "ab"));
  if (!options.journal.empty() && !journal) {
    return fail(session.globals(), {.exit = exit_failed,
                                    .code = "file",
                                    .what = fmt::format("import: cannot append to {}: {}",
                                                        options.journal, std::strerror(errno)),
                                    .where = {},
                                    .cause = {},
                                    .advice = {}});
  }
  return Import(session, std::move(options), next, source, std::move(journal)).run();
}

}  // namespace starling::cli
