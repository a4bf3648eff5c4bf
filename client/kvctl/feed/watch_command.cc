// kvctl watch
#include <cerrno>
#include <chrono>
#include <climits>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/commands.h"
#include "client/kvctl/feed/read_position.h"
#include "client/kvctl/feed/service.h"
#include "common/error.h"
#include "common/file/atomic_file.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using ChangeKind = KeyChange::Kind;

bool has_key(const KeyChange& change) {
  return change.kind != ChangeKind::reset && change.kind != ChangeKind::synced;
}
bool has_element(const KeyChange& change) {
  return change.kind == ChangeKind::put || change.kind == ChangeKind::remove;
}
bool has_value(const KeyChange& change) {
  return change.kind == ChangeKind::set ||
         (change.kind == ChangeKind::put && change.type != "set" && change.type != "stream");
}

// As `kvctl batch` reads a word.
std::string change_word(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) {
    text += byte == '"' || byte == '\\' ? std::string{'\\', byte} : std::string{byte};
  }
  text = escaped(text);
  return text.empty() || text != bytes || text.find_first_of(" '#") != std::string::npos
             ? '"' + text + '"'
             : text;
}

// put cart:2 tea 1
std::string change_line(const KeyChange& change) {
  std::string line(name(change.kind));
  line += has_key(change) ? " " + change_word(change.key) : "";
  line += change.kind == ChangeKind::read ? " " + change_word(change.type) : "";
  line += has_element(change) ? " " + change_word(change.element) : "";
  line += has_value(change) ? " " + change_word(change.value) : "";
  for (const std::string& field : change.fields) {
    line += " " + change_word(field);
  }
  return change.expires_at_ms ? fmt::format("{} expires-at {}", line, *change.expires_at_ms) : line;
}

std::string change_json(const KeyChange& change) {
  std::string json = fmt::format(R"({{"change":"{}")", name(change.kind));
  if (has_key(change)) {
    json += fmt::format(R"(,"key":{},"type":{})", json_bytes(change.key), json_bytes(change.type));
  }
  json += has_element(change) ? R"(,"element":)" + json_bytes(change.element) : "";
  json += has_value(change) ? R"(,"value":)" + json_bytes(change.value) : "";
  if (!change.fields.empty()) {
    std::vector<std::string> fields;
    std::ranges::transform(change.fields, std::back_inserter(fields), json_bytes);
    json += fmt::format(R"(,"fields":[{}])", fmt::join(fields, ","));
  }
  if (change.expires_at_ms) {
    json += fmt::format(R"(,"expires_at_ms":{})", *change.expires_at_ms);
  }
  return json + "}";
}

// Returns the number of bytes. Each write to the output ends with a line and is atomic for a pipe,
// unless one line is longer. So a kill leaves no half line, which the next run would continue.
std::uint64_t print_changes(const std::vector<KeyChange>& changes, bool as_json) {
  std::uint64_t bytes = 0;
  std::uint64_t flushed = 0;
  for (const KeyChange& change : changes) {
    const std::string line = (as_json ? change_json(change) : change_line(change)) + '\n';
    if (bytes - flushed + line.size() > PIPE_BUF) {
      flush_output();  // the caller's flush reports an error
      flushed = bytes;
    }
    print(line);
    bytes += line.size();
  }
  return bytes;
}

// Stores only a cursor whose lines the reader has taken. A write syncs the disk, so a busy watch
// stores it only once a second.
class CursorFile {
 public:
  explicit CursorFile(std::string path) : path_(std::move(path)) {}

  // Empty if there is no file yet.
  [[nodiscard]] Expected<std::string> read() const {
    std::error_code unknown;
    if (path_.empty() || (!std::filesystem::exists(path_, unknown) && !unknown)) {
      return "";
    }
    const auto text = TRY(read_whole(path_));
    return text.substr(0, text.find_first_of("\r\n"));
  }

  // `cursor` is behind so many further bytes of output. The last call waits for the reader.
  [[nodiscard]] FileResult store(std::uint64_t bytes, std::string cursor, bool is_last) {
    if (path_.empty()) {
      return {};
    }
    position_.note_printed(bytes, std::move(cursor));
    do {
      taken_ = position_.take_cursor().value_or(taken_);
    } while (is_last && position_.has_unread_lines() &&
             !is_reader_gone(std::chrono::milliseconds(10)));
    const auto now = std::chrono::steady_clock::now();
    if (taken_ == stored_ || (now < next_write_ && !is_last) || is_reader_gone()) {
      return {};
    }
    stored_ = taken_;
    next_write_ = now + std::chrono::seconds(1);
    if (!sync_output()) {
      return std::unexpected(std::error_code(errno, std::generic_category()));
    }
    return write_file_atomically(path_, stored_ + "\n", 0644);
  }

 private:
  std::string path_;
  ReadPosition position_;
  std::string taken_;
  std::string stored_;
  std::chrono::steady_clock::time_point next_write_;
};

Failure cursor_failure(const Session& session, const Error& error) {
  return {
      .exit = exit_refused,
      .code = "refused",
      .what = "watch: the cursor cannot be used",
      .where = session.where(),
      .cause = error.message,
      .advice = "check --node, --prefix and --db; remove the --cursor-file to begin with all keys"};
}

// The client leaves a node that is not ready, but does not repeat the request.
auto next_from_any_node(Watch& watch, std::size_t nodes, std::chrono::milliseconds wait) {
  auto changes = watch.next(wait);
  while (!changes && changes.error().code == ErrorCode::not_ready && nodes-- > 1) {
    changes = watch.next(wait);
  }
  return changes;
}

}  // namespace

int run_watch(Session& session, const Invocation& call) {
  using namespace std::chrono_literals;
  const Globals& globals = session.globals();
  const std::string path = call.option("--cursor-file");
  CursorFile file(path);
  const auto cursor = file.read();
  if (!cursor) {
    return fail(globals, usage_failure("watch: " + cursor.error().message, "check --cursor-file"));
  }
  Options options = session.client_options();
  options.deadline_limits_silence = true;
  // A new session has no token, which a cluster that has lost its disks would never cover.
  const auto watch_from = [&](std::string place) {
    return Client(options).watch(
        {call.option("--prefix"), globals.db, std::move(place), call.has("--now")});
  };
  Watch watch = watch_from(*cursor);
  const bool is_once = call.has("--once");
  Outage outage(globals, "watch");
  for (bool has_begun = false;; has_begun = true) {
    const auto changes =
        next_from_any_node(watch, options.endpoints.size(), is_once || !has_begun ? 0s : 1s);
    if (!changes && changes.error().code == ErrorCode::bad_request &&
        (has_begun || !cursor->empty())) {
      return fail(globals, cursor_failure(session, changes.error()));
    }
    if (!changes && (is_once || (!has_begun && cursor->empty()) || !may_pass(changes.error()))) {
      return fail(globals, session, "watch", changes.error());
    }
    if (!changes) {
      outage.failed(changes.error().message);
      if (changes.error().code == ErrorCode::behind) {
        watch = watch_from(watch.cursor());
      }
      continue;
    }
    outage.ended();
    const std::uint64_t bytes = print_changes(*changes, globals.json);
    if (!flush_output()) {
      return errno == EPIPE ? exit_ok : exit_failed;
    }
    const bool is_last = is_once && watch.is_caught_up();
    if (const auto stored = file.store(bytes, watch.cursor(), is_last); !stored) {
      return fail(globals, file_failure("watch", "write", path, stored.error().message()));
    }
    if (is_last || is_reader_gone()) {
      return exit_ok;
    }
  }
}

}  // namespace starling::cli
