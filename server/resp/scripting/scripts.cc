#include "server/resp/scripting/scripts.h"

#include <utility>

#include "crdt/types/string.h"
#include "server/resp/session/session.h"
#include "server/resp/values/internal_texts.h"
#include "server/scripts/sha1.h"

namespace starling::resp {
namespace {

constexpr std::size_t max_compiled = 4096;
constexpr std::size_t max_compiled_text_bytes = 8U << 20U;

constexpr std::string_view no_script = "NOSCRIPT No matching script. Please use EVAL.";

// How many of the arguments are keys; nullopt, and the error is answered, if that cannot be.
std::optional<std::size_t> count_of_keys(const Call& call) {
  const auto keys = parse_integer(call[2]);
  if (!keys) {
    call.not_an_integer();
  } else if (*keys > static_cast<std::int64_t>(call.size()) - 3) {
    call.reply.error("ERR Number of keys can't be greater than number of args");
  } else if (*keys < 0) {
    call.reply.error("ERR Number of keys can't be negative");
  } else {
    return static_cast<std::size_t>(*keys);
  }
  return std::nullopt;
}

}  // namespace

// ---------------------------------------------------------------- the scripts that are known

Scripts::Scripts(Server& server) : server_(server) {}
Scripts::~Scripts() = default;

// Lua then begins anew.
bool Scripts::holds_much_memory() const { return memory() > server_.options().lua.memory / 4; }

void Scripts::forget_all() {
  by_text_.clear();
  scripts_.clear();
  text_bytes_ = 0;
  interpreter_.reset();
}

// Another thread frees the memory of Lua, which may be a million blocks.
void Scripts::free_interpreter(replica::Transaction& transaction) {
  constexpr std::size_t blocks = 1U << 20U;
  transaction.discard(std::shared_ptr(std::move(interpreter_)), blocks);
  forget_all();
}

Scripts::BySha::value_type* Scripts::compile(Call& call, std::string_view text) {
  if (const auto found = by_text_.find(text); found != by_text_.end()) {
    return found->second;
  }
  auto head = scripts::script_head(text);
  if (!head) {
    call.reply.error("ERR " + head.error().message);
    return nullptr;
  }
  if (scripts_.size() >= max_compiled || holds_much_memory() ||
      text_bytes_ + text.size() > max_compiled_text_bytes) {
    forget_all();
  }
  if (!interpreter_) {
    interpreter_ = std::make_unique<scripts::Interpreter>(
        scripts::Sandbox::scripts, server_.options().lua, server_.backend().random());
  }
  const auto function = interpreter_->compile(text.substr(head->size), "@user_script");
  if (!function) {
    call.reply.error("ERR Error compiling script (new function): " + function.error().message);
    return nullptr;
  }
  const auto sha = scripts::sha1_hex(text);
  const auto added =
      scripts_.emplace(scripts::view(sha), Script{std::string(text), *head, *function});
  text_bytes_ += text.size();
  by_text_.emplace(added.first->second.text, &*added.first);
  return &*added.first;
}

bool Scripts::is_known(Call& call, BySha::value_type& script) {
  const std::uint64_t writes = server_.backend().replica().watched_keys().internal_writes();
  if (script.second.known_at == writes) {
    return true;
  }
  const InternalTexts texts(*call.tx, InternalTexts::scripts);
  if (!texts.contains(script.first)) {
    return false;
  }
  // Otherwise it may be this transaction that adds the text, and it may fail.
  if (!call.tx->has_changed({internal_db, scripts_key})) {
    script.second.known_at = writes;
  }
  return true;
}

Scripts::BySha::value_type* Scripts::find(Call& call, std::string_view sha) {
  if (const auto found = scripts_.find(sha); found != scripts_.end()) {
    return is_known(call, *found) ? &*found : nullptr;
  }
  const auto text = InternalTexts(*call.tx, InternalTexts::scripts).get(sha);
  return text ? compile(call, *text) : nullptr;
}

void Scripts::run(Call& call, BySha::value_type& script) {
  const scripts::ScriptHead& head = script.second.head;
  const bool declares_reads = (head.flags & scripts::script_flag::no_writes) != 0;
  if (head.declares && !declares_reads && call.info.has(flag::readonly)) {
    call.reply.error("ERR Can not execute a script with write flag using *_ro command.");
    return;
  }
  const auto rest = call.args.subspan(3);
  const std::size_t count = count_of_keys(call).value_or(0);
  ScriptHost host(call, cooperative_, reply_, head.flags);
  (void)interpreter_->run(
      {script.second.function, script.first, rest.first(count), rest.subspan(count)}, host,
      call.reply);
  if (holds_much_memory()) {
    free_interpreter(*call.tx);
  }
}

void Scripts::end_transaction(bool kept) {
  if (interpreter_) {
    interpreter_->end_transaction(kept);
  }
}

// ---------------------------------------------------------------- commands

void Scripts::eval(Call& call) {
  if (!count_of_keys(call)) {
    return;
  }
  auto* const script = compile(call, call[1]);
  if (script == nullptr) {
    return;
  }
  if (!is_known(call, *script) && !call.tx->error() && call[1].size() <= max_element_bytes) {
    InternalTexts(*call.tx, InternalTexts::scripts).set(script->first, call[1]);
  }
  run(call, *script);
}

void Scripts::eval_sha(Call& call) {
  constexpr std::size_t digits = 40;
  if (call[1].size() == digits && !count_of_keys(call)) {
    return;
  }
  auto* script = call[1].size() == digits ? find(call, call[1]) : nullptr;
  if (script == nullptr && call[1].size() == digits) {
    script = find(call, lower(call[1]));
  }
  if (script == nullptr) {
    call.reply.error(no_script);
    return;
  }
  run(call, *script);
}

bool Scripts::declares_no_writes(const Call& call) {
  const auto text = call.info.has(flag::by_digest)
                        ? InternalTexts(*call.tx, InternalTexts::scripts).get(lower(call[1]))
                        : std::optional<std::string>(call[1]);
  const auto head = scripts::script_head(text.value_or(""));
  return head && (head->flags & scripts::script_flag::no_writes) != 0;
}

void Scripts::load(Call& call) {
  if (!call.elements_fit(2)) {
    return;
  }
  if (auto* const script = compile(call, call[2])) {
    if (!is_known(call, *script)) {
      InternalTexts(*call.tx, InternalTexts::scripts).set(script->first, call[2]);
    }
    call.reply.bulk(script->first);
  }
}

void Scripts::exists(Call& call) {
  const InternalTexts texts(*call.tx, InternalTexts::scripts);
  call.reply.array(call.size() - 2);
  for (const std::string_view sha : call.args.subspan(2)) {
    call.reply.integer(texts.contains(lower(sha)) ? 1 : 0);
  }
}

void Scripts::flush(Call& call) {
  const auto how = call.args.subspan(2);
  if (how.size() > 1 ||
      (how.size() == 1 && !is_word(how[0], "SYNC") && !is_word(how[0], "ASYNC"))) {
    call.reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    return;
  }
  InternalTexts(*call.tx, InternalTexts::scripts).clear();
  free_interpreter(*call.tx);
  call.reply.ok();
}

void Scripts::kill(Call& call, bool kills_function) {
  if (!cooperative_) {
    call.reply.error("NOTBUSY No scripts in execution right now.");
  } else if (cooperative_->wrote) {
    call.reply.error(
        "UNKILLABLE Sorry the script already executed write commands against the dataset. You can "
        "either wait the script termination or kill the server in a hard way using the SHUTDOWN "
        "NOSAVE command.");
  } else if (kills_function != runs_function()) {
    call.reply.error(busy());
  } else {
    cooperative_->killed = true;
    call.reply.ok();
  }
}

bool Scripts::runs_function() const { return cooperative_->call.info.has(flag::by_function); }

std::string_view Scripts::busy() const {
  return runs_function()
             ? "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN "
               "NOSAVE."
             : "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN "
               "NOSAVE.";
}

}  // namespace starling::resp
