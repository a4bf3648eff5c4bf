// EVAL and SCRIPT: compiles and runs the scripts of this node's clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/resp/scripting/script_host.h"
#include "server/scripts/interpreter.h"
#include "server/scripts/shebang.h"

namespace starling::resp {

// True unless the flags of the command rule out writes and messages.
[[nodiscard]] inline bool may_write(const CommandInfo& info) {
  return writes_or_publishes(info) || (info.has(flag::runs_script) && !info.has(flag::readonly));
}

// A script runs on the main thread like any command, and its writes become one entry. After 5 ms it
// is stopped, and its writes are discarded. Then it runs again cooperatively: until it ends, other
// clients may read, but no client and no entry of a peer may write (decision 0045).
// Runs on: main thread.
class Scripts {
 public:
  explicit Scripts(Server& server);
  ~Scripts();
  Scripts(const Scripts&) = delete;
  Scripts& operator=(const Scripts&) = delete;

  // -- commands --
  void eval(Call& call);
  void eval_sha(Call& call);
  void load(Call& call);
  void exists(Call& call);
  void flush(Call& call);
  void kill(Call& call, bool kills_function);

  // True if the script that EVAL or EVALSHA names has the flag no-writes. Compiles nothing, so a
  // cooperative script may be running.
  [[nodiscard]] static bool declares_no_writes(const Call& call);

  // Keeps or takes back the changes that the scripts of a transaction have made inside Lua.
  void end_transaction(bool kept);

  // Bytes that Lua uses for scripts on this node.
  [[nodiscard]] std::size_t memory() const { return interpreter_ ? interpreter_->memory() : 0; }

  // -- a cooperative script --
  // Runs `work` as the cooperative script. Requires that there is none.
  template <typename Work>
  auto run_cooperatively(replica::Yielder& turns, const Call& call, std::uint64_t now_us,
                         const Work& work) {
    cooperative_.emplace(turns, call, now_us);
    auto result = work();
    cooperative_.reset();
    return result;
  }
  [[nodiscard]] std::optional<CooperativeScript>& cooperative() { return cooperative_; }
  // True if a script has run for so long that other clients get an error instead of waiting.
  [[nodiscard]] bool is_busy(std::uint64_t now_us) const {
    return cooperative_ && busy_after_ms > 0 &&
           (now_us - cooperative_->since_us) / 1000 >= busy_after_ms;
  }
  [[nodiscard]] std::string_view busy() const;  // the error; requires a cooperative script
  std::uint64_t busy_after_ms = 5000;           // busy-reply-threshold

 private:
  struct Script {
    std::string text;
    scripts::ScriptHead head;
    scripts::Interpreter::Function function = 0;
    // WatchedKeys::internal_writes() when the script was last found in InternalTexts.
    std::optional<std::uint64_t> known_at = {};
  };
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const {
      return std::hash<std::string_view>{}(text);
    }
  };
  using BySha = std::unordered_map<std::string, Script, Hash, std::equal_to<>>;

  // Answers an error and returns null if the text does not compile.
  BySha::value_type* compile(Call& call, std::string_view text);
  // Returns null if the script is unknown or the transaction has failed.
  BySha::value_type* find(Call& call, std::string_view sha);
  [[nodiscard]] bool is_known(Call& call, BySha::value_type& script);
  void run(Call& call, BySha::value_type& script);
  [[nodiscard]] bool holds_much_memory() const;
  void forget_all();
  void free_interpreter(replica::Transaction& transaction);
  [[nodiscard]] bool runs_function() const;

  Server& server_;
  std::unique_ptr<scripts::Interpreter> interpreter_;
  BySha scripts_;               // the compiled ones; InternalTexts has all
  std::size_t text_bytes_ = 0;  // of `scripts_`
  std::unordered_map<std::string_view, BySha::value_type*> by_text_;  // in `scripts_`
  std::string reply_;  // to the latest command of a script
  std::optional<CooperativeScript> cooperative_;
};

}  // namespace starling::resp
