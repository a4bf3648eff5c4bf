// The interface through which a running script uses the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace starling::scripts {

using Words = std::span<const std::string_view>;

// Exists for one run of a script. Lua calls its functions during that run.
class Host {
 public:
  Host() = default;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  virtual ~Host() = default;

  // Runs a command and returns its reply in Redis's protocol, for example ":1\r\n". The reply is
  // valid until the next call. Returns null if the script must end without an answer.
  [[nodiscard]] virtual const std::string* call(Words words) = 0;
  // The version of that protocol, 2 or 3.
  [[nodiscard]] virtual int protocol() const = 0;
  virtual void set_protocol(int version) = 0;
  [[nodiscard]] virtual bool has_command(Words words) const = 0;
  // redis.acl_check_cmd: true if the user may run this command.
  [[nodiscard]] virtual bool may_call(Words) const { return true; }

  static constexpr std::size_t longest_log_line = 1024;
  // redis.log: a line for the log of the node. `level` is one of redis.LOG_DEBUG (0) to
  // redis.LOG_WARNING (3).
  virtual void log(int level, std::string_view text) = 0;

  enum class Next : std::uint8_t {
    go_on,
    stop,  // end the script without an answer
    kill,  // end it with the error `why_killed`, which it cannot catch
  };
  // Decides whether the script may continue. Called after about every 1,000 steps of Lua.
  [[nodiscard]] virtual Next look() = 0;
  // Called before a step that cannot be rolled back. Returns false to stop the script, if it might
  // have to run again after that step.
  [[nodiscard]] virtual bool allow_irreversible_step() { return true; }
  [[nodiscard]] virtual std::string why_killed() const = 0;
};

}  // namespace starling::scripts
