#include "client/kvctl/backup/node_log.h"

#include <charconv>
#include <chrono>
#include <ctime>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "common/try.h"

namespace starling::backup {
namespace {

Command log_query(std::vector<std::string> args) {
  return {.code = CommandCode::backup, .key = "log", .args = std::move(args)};
}

std::unexpected<Error> malformed_log() {
  return std::unexpected(Error{ErrorCode::protocol, "the answer about the log is malformed"});
}

}  // namespace

Result<LogExtent> ask_log(NodeQueries& node, const VersionVector& known) {
  std::string argument;
  put_version_vector(argument, known);
  auto bytes = node.ask_for<std::string>(log_query({argument}));
  if (!bytes) {
    if (bytes.error().code == ErrorCode::bad_request) {  // a node before 0.4.0 sees a bad cursor
      bytes.error().code = ErrorCode::unsupported;
    }
    return std::unexpected(std::move(bytes.error()));
  }
  ByteReader in(*bytes);
  LogExtent log{.oldest = in.varint(),
                .first = in.varint(),
                .last = in.varint(),
                .reaches = in.u8() != 0,
                .applied = read_version_vector(in),
                .context = std::string(in.bytes())};
  return in.ok() ? Result<LogExtent>(std::move(log)) : malformed_log();
}

Result<bool> read_log(NodeQueries& node, std::uint64_t first, std::uint64_t last,
                      const std::function<bool(const Run&)>& use) {
  cli::Progress progress(0);
  for (std::uint64_t at = first, bytes = 0; at <= last;) {
    std::vector<std::string> range(2);
    put_varint(range[0], at);
    put_varint(range[1], last);
    const auto page = TRY(node.ask_for<Page>(log_query(std::move(range))));
    if (page.cursor.empty()) {
      return false;
    }
    const std::uint64_t next = ByteReader(page.cursor).varint();
    if (page.items.size() != 1 || next <= at) {
      return malformed_log();
    }
    for (ByteReader in(page.items.front()); !in.at_end();) {
      const Run run = read_run(in);
      if (!in.ok()) {
        return malformed_log();
      }
      if (!use(run)) {
        return false;
      }
    }
    at = next;
    bytes += page.items.front().size();
    progress.show(bytes, 0,
                  fmt::format("reads the log, {} %", (at - first) * 100 / (last - first + 1)));
  }
  return true;
}

bool for_each_entry(const Run& run, const std::function<bool(const Entry&)>& use) {
  std::uint64_t last = 0;
  for (RunReader entries(run); !entries.done(); last = entries.last()) {
    auto entry = entries.next() ? decode_without_stream(entries.bytes())
                                : std::unexpected(EntryError::damaged);
    if (!entry) {
      return false;
    }
    entry->origin = run.origin;
    entry->first = entries.first();
    if (!use(*entry)) {
      return false;
    }
  }
  return last == run.last;
}

Dot command_of(const Entry& entry) {
  const bool is_part = entry.part_start > 0 && entry.part_start <= entry.first;
  return {entry.origin, is_part ? entry.first - (entry.part_start - 1) : entry.first};
}

std::string id_text(const Dot& dot) {
  return fmt::format("{:x}-{:x}-{:x}-{:x}", dot.origin.node, dot.origin.epoch, dot.origin.nonce,
                     dot.n);
}

std::optional<Dot> parse_id(std::string_view text) {
  Dot dot;
  std::string_view rest = text;
  const auto read = [&rest](auto& number) {
    (void)std::from_chars(rest.data(), rest.data() + rest.size(), number, 16);
    const std::size_t dash = rest.find('-');
    rest = dash == rest.npos ? "" : rest.substr(dash + 1);
  };
  read(dot.origin.node);
  read(dot.origin.epoch);
  read(dot.origin.nonce);
  read(dot.n);
  return dot.n > 0 && id_text(dot) == text ? std::optional(dot) : std::nullopt;
}

std::string time_text(std::int64_t unix_ms) {
  return fmt::format("{:%FT%T}.{:03}Z", fmt::gmtime(std::time_t{unix_ms / 1000}), unix_ms % 1000);
}

std::optional<std::int64_t> parse_time(std::string_view text) {
  const std::string whole(text);
  std::tm time{};
  const char* rest = ::strptime(whole.c_str(), "%Y-%m-%dT%H:%M:%S", &time);
  std::int64_t ms = 0;
  if (rest != nullptr && *rest == '.') {
    for (std::int64_t unit = 100; *++rest >= '0' && *rest <= '9'; unit /= 10) {
      ms += (*rest - '0') * unit;
    }
  }
  std::tm zone{};
  rest = rest == nullptr ? nullptr : ::strptime(rest, "%z", &zone);
  const int day = time.tm_mday;
  const std::int64_t seconds = ::timegm(&time) - zone.tm_gmtoff;  // moves February 30 into March
  const bool is_valid = rest != nullptr && *rest == '\0' && time.tm_mday == day && seconds > 0;
  return is_valid ? std::optional(seconds * 1000 + ms) : std::nullopt;
}

}  // namespace starling::backup
