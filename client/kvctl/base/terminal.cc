#include "client/kvctl/base/terminal.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <fmt/format.h>

#include "common/text/utf8.h"

namespace starling::cli {
namespace {

bool colours() {
  static const bool on = [] {
    const char* no_color = std::getenv("NO_COLOR");
    const char* term = std::getenv("TERM");
    return stdout_is_terminal() && (no_color == nullptr || *no_color == '\0') &&
           (term == nullptr || std::string_view(term) != "dumb");
  }();
  return on;
}

std::string_view code(Style style) {
  switch (style) {
    case Style::bold:
      return "1";
    case Style::dim:
      return "2";
    case Style::good:
      return "32";
    case Style::bad:
      return "31";
    case Style::warn:
      return "33";
    case Style::accent:
      return "36";
  }
  return "0";
}

// The length of the beginning of `line` that fits. A colour takes no room. A character of three or
// four bytes may be a wide one, so it counts as two columns.
std::size_t fitting_bytes(std::string_view line, std::size_t columns) {
  std::size_t at = 0;
  for (std::size_t used = 0; at < line.size();) {
    if (line[at] == '\033') {
      at = std::min(line.find('m', at), line.size() - 1) + 1;
      continue;
    }
    const std::size_t size = std::max<std::size_t>(first_utf8_character(line.substr(at)).size, 1);
    used += size > 2 ? 2 : 1;
    if (used > columns) {
      break;
    }
    at += size;
  }
  return at;
}

// Leaves errno alone, because it may tell why standard output has failed.
ssize_t write_or_drop(void*, const char* bytes, std::size_t size) {
  const int before = errno;
  for (std::string_view rest(bytes, size); !rest.empty();) {
    const ssize_t part = ::write(STDERR_FILENO, rest.data(), rest.size());
    if (part > 0) {
      rest.remove_prefix(static_cast<std::size_t>(part));
    } else if (part == 0 || errno != EINTR) {
      break;
    }
  }
  errno = before;
  return static_cast<ssize_t>(size);
}

}  // namespace

void guard_standard_streams() {
  for (const int number : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(number, F_GETFD) < 0) {
      // Takes the lowest free number. In the wrong direction, so that its use still fails.
      (void)::open("/dev/null", number == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    }
  }
  // fmt::print throws if a write fails.
  cookie_io_functions_t functions{};
  functions.write = write_or_drop;
  if (std::FILE* const stream = ::fopencookie(nullptr, "w", functions)) {
    (void)std::setvbuf(stream, nullptr, _IONBF, 0);
    stderr = stream;
  }
}

bool stdout_is_terminal() {
  static const bool terminal = isatty(STDOUT_FILENO) == 1;
  return terminal;
}

bool stderr_is_terminal() {
  static const bool terminal = isatty(STDERR_FILENO) == 1;
  return terminal;
}

std::optional<ScreenSize> screen_size() {
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || size.ws_row == 0) {
    return std::nullopt;
  }
  return ScreenSize{.columns = size.ws_col, .rows = size.ws_row};
}

std::vector<std::string> screen_rows(std::string_view line, std::size_t columns) {
  constexpr std::size_t indent = 2;
  columns = std::max(columns, 2 * indent);
  std::vector<std::string> rows;
  while (!line.empty()) {
    const std::size_t margin = rows.empty() ? 0 : indent;
    std::size_t end = fitting_bytes(line, columns - margin);
    if (const auto space = line.rfind(' ', end);
        end < line.size() && space != std::string_view::npos && space > 0) {
      end = space;
    }
    rows.push_back(std::string(margin, ' ').append(line.substr(0, end)));
    line.remove_prefix(std::min(line.find_first_not_of(' ', end), line.size()));
  }
  return rows.empty() ? std::vector<std::string>(1) : rows;
}

std::string styled(Style style, std::string_view text) {
  return colours() ? fmt::format("\033[{}m{}\033[0m", code(style), text) : std::string(text);
}

bool print(std::string_view text) {
  return std::fwrite(text.data(), 1, text.size(), stdout) == text.size();
}

bool print_line(std::string_view text) { return print(text) && print("\n"); }

bool flush_output() { return std::fflush(stdout) == 0 && std::ferror(stdout) == 0; }

std::string escaped(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const std::size_t size = first_utf8_character(bytes).size;
    const auto byte = static_cast<unsigned char>(bytes[0]);
    // C1 controls are two bytes long in UTF-8.
    const bool control = byte < 0x20 || byte == 0x7F ||
                         (size == 2 && byte == 0xC2 && static_cast<unsigned char>(bytes[1]) < 0xA0);
    if (size > 0 && !control) {
      text += bytes.substr(0, size);
      bytes.remove_prefix(size);
      continue;
    }
    if (byte == '\n') {
      text += "\\n";
    } else if (byte == '\t') {
      text += "\\t";
    } else if (byte == '\r') {
      text += "\\r";
    } else {
      text += fmt::format("\\x{:02x}", byte);
    }
    bytes.remove_prefix(1);
  }
  return text;
}

std::string escaped_key(std::string_view key) {
  constexpr std::size_t max_shown = 200;
  return escaped(key.substr(0, max_shown)) + (key.size() > max_shown ? "…" : "");
}

std::string human_bytes(std::uint64_t bytes) {
  if (bytes < 1'000) {
    return fmt::format("{} B", bytes);
  }
  auto size = static_cast<double>(bytes);
  for (const std::string_view unit : {"kB", "MB", "GB", "TB"}) {
    size /= 1'000;
    if (size < 1'000) {
      return fmt::format("{:.1f} {}", size, unit);
    }
  }
  return fmt::format("{:.1f} PB", size / 1'000);
}

void Progress::show(std::uint64_t done, std::uint64_t lines, std::string_view note) {
  const auto now = Clock::now();
  if (!stderr_is_terminal() || now - shown_ < std::chrono::milliseconds(100)) {
    return;
  }
  shown_ = now;
  visible_ = true;
  const double seconds = std::max(0.001, std::chrono::duration<double>(now - begin_).count());
  const auto rate = static_cast<std::uint64_t>(static_cast<double>(lines) / seconds);
  std::string bar;
  if (total_ > 0) {
    constexpr std::size_t width = 24;
    const double part = std::min(1.0, static_cast<double>(done) / static_cast<double>(total_));
    const auto full = static_cast<std::size_t>(part * width);
    const double left = part > 0 ? seconds * (1 - part) / part : 0;
    bar = fmt::format("[{:=<{}}{:<{}}] {:3.0f} %  {:.0f} s left  ", "", full, "", width - full,
                      part * 100, left);
  }
  std::string text = bar;
  text += unit_ == Unit::keys ? fmt::format("{} keys  {}/s  {}", done, rate, note)
          : lines == 0
              ? fmt::format("{}  {}", human_bytes(done), note)
              : fmt::format("{}  {} lines  {}/s  {}", human_bytes(done), lines, rate, note);
  winsize size{};
  if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1) {
    text.resize(std::min<std::size_t>(text.size(), size.ws_col - 1u));
  }
  fmt::print(stderr, "\r{}\033[K", text);
  std::fflush(stderr);
}

void Progress::clear() {
  if (visible_) {
    fmt::print(stderr, "\r\033[K");
    std::fflush(stderr);
    visible_ = false;
  }
}

}  // namespace starling::cli
