#include "server/resp/events/monitors.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <span>
#include <string>
#include <string_view>

#include "common/text/hex.h"
#include "server/resp/call.h"
#include "server/resp/scripting/scripts.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

void put_quoted(std::string& line, std::string_view arg) {
  line += '"';
  for (const char c : arg) {
    if (c == '"' || c == '\\') {
      line += '\\';
      line += c;
    } else if (c >= ' ' && c <= '~') {
      line += c;
    } else if (c == '\n' || c == '\r' || c == '\t') {
      line += c == '\n' ? "\\n" : c == '\r' ? "\\r" : "\\t";
    } else {
      line += "\\x";
      append_hex(line, static_cast<unsigned char>(c));
    }
  }
  line += '"';
}

}  // namespace

void Monitors::enter(Session& session) { sessions_.emplace(session.id(), &session); }

void Monitors::leave(const Session& session) { sessions_.erase(session.id()); }

std::string Monitors::line(const Call& call, std::uint64_t unix_ms, std::string_view from) {
  // Scripts have the flag in Redis because it shows them earlier, before their commands.
  if (call.info.has(flag::admin) ||
      (call.info.has(flag::skip_monitor) && !call.info.has(flag::runs_script))) {
    return {};
  }
  std::array<char, 64> time{};
  std::snprintf(time.data(), time.size(), "+%llu.%06llu [%u ",
                static_cast<unsigned long long>(unix_ms / 1000),
                static_cast<unsigned long long>(unix_ms % 1000 * 1000), unsigned{call.db});
  std::string line = time.data() + std::string(from) + "]";
  for (std::size_t i = 0; i < call.size(); ++i) {
    line += ' ';
    const std::size_t left = max_line_bytes - std::min(line.size(), max_line_bytes);
    if (left == 0) {
      line += "...";
      break;
    }
    put_quoted(line, loggable(call.info, call.args, i).substr(0, left));
  }
  return line + "\r\n";
}

void Monitors::notify(std::string_view line) {
  if (line.empty()) {
    return;
  }
  for (const auto& [id, session] : sessions_) {
    if (session->closing()) {
      continue;
    }
    unsent_bytes_ += line.size();
    if (unsent_bytes_ > max_unsent_bytes) {
      session->close();
      session->schedule_flush();
    } else {
      session->push(line);
    }
  }
}

}  // namespace starling::resp
