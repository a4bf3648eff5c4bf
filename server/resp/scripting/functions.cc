#include "server/resp/scripting/functions.h"

#include <algorithm>
#include <utility>

#include "common/text/glob.h"
#include "common/try.h"
#include "crdt/types/string.h"
#include "server/resp/session/session.h"
#include "server/resp/values/internal_texts.h"
#include "wire/rdb/payload.h"

namespace starling::resp {
namespace {

// While a library is loaded: it only registers functions.
class LoadingHost final : public scripts::Host {
 public:
  explicit LoadingHost(const Backend& backend)
      : backend_(backend), begun_us_(backend.now().monotonic_us) {}

  const std::string* call(scripts::Words) override { return nullptr; }
  [[nodiscard]] int protocol() const override { return 2; }
  void set_protocol(int) override {}
  [[nodiscard]] bool has_command(scripts::Words) const override { return false; }
  void log(int, std::string_view) override {}  // each node would do it, at each start
  [[nodiscard]] Next look() override {
    constexpr std::uint64_t longest_us = 500'000;
    return backend_.now().monotonic_us - begun_us_ > longest_us ? Next::kill : Next::go_on;
  }
  [[nodiscard]] std::string why_killed() const override { return "FUNCTION LOAD timeout"; }

 private:
  const Backend& backend_;
  std::uint64_t begun_us_;
};

std::string_view refusal_of_libraries(rdb::LibraryError error) {
  switch (error) {
    case rdb::LibraryError::other_type:
      return "ERR given type is not a function";
    case rdb::LibraryError::too_large:
      return "ERR the dump holds more than 64 MiB of code; restore fewer libraries";
    case rdb::LibraryError::damaged:
      break;
  }
  return "ERR failed loading the given functions payload";
}

}  // namespace

Functions::Functions(Server& server) : server_(server) {}
Functions::~Functions() = default;

// ---------------------------------------------------------------- libraries

Expected<std::vector<scripts::RegisteredFunction>> Functions::run_code(std::string_view code) {
  if (!interpreter_) {
    interpreter_ = std::make_unique<scripts::Interpreter>(
        scripts::Sandbox::functions, server_.options().lua, server_.backend().random());
  }
  LoadingHost host(server_.backend());
  // The first line is left empty, so that errors name the right one.
  return interpreter_->load_library(code.substr(std::min(code.find('\n'), code.size())), host);
}

void Functions::forget(const Library& library) {
  for (const auto& function : library.functions) {
    interpreter_->forget(function.function);
  }
}

void Functions::retire(Call& call, Named library) {
  if (call.tx->empty() || retired_.contains(library.name)) {
    forget(library.library);
  } else {
    retired_.emplace(std::move(library.name), std::move(library.library));
    call.session.effects().script_output().note_lua_changes();
  }
}

void Functions::end_transaction(bool kept) {
  if (interpreter_) {
    interpreter_->end_transaction(kept);
  }
  if (retired_.empty()) {
    return;
  }
  for (auto& [name, library] : std::exchange(retired_, {})) {
    if (!kept) {
      std::swap(library, libraries_[name]);
    }
    forget(library);
  }
  name_functions();
  fresh_at_.reset();
}

void Functions::name_functions() {
  by_name_.clear();
  for (const auto& [name, library] : libraries_) {
    for (const auto& function : library.functions) {
      by_name_.emplace(lower(function.name), &function);
    }
  }
}

bool Functions::refresh(Call& call) {
  const std::uint64_t writes = server_.backend().replica().watched_keys().internal_writes();
  const auto& cooperative = server_.scripts().cooperative();
  if (fresh_at_ == writes || (cooperative && &cooperative->call.session != &call.session)) {
    return true;
  }
  const auto texts = InternalTexts(*call.tx, InternalTexts::functions).all();
  if (call.tx->error()) {
    return false;
  }
  Libraries before = std::exchange(libraries_, {});
  for (const auto& [name, code] : texts) {
    const auto known = before.find(name);
    if (known != before.end() && known->second.code == code) {
      libraries_.insert(before.extract(known));
    } else if (auto functions = run_code(code)) {
      libraries_.emplace(name, Library{code, std::move(*functions)});
    }
  }
  for (auto& [name, library] : before) {
    retire(call, {name, std::move(library)});
  }
  name_functions();
  // The writes of this transaction may be discarded.
  fresh_at_ =
      call.tx->has_changed({internal_db, functions_key}) ? std::nullopt : std::optional(writes);
  return true;
}

Expected<Functions::Named> Functions::compile(std::string_view code, const Libraries& others,
                                              bool replaces) {
  auto name = TRY(scripts::library_name(code));
  if (!replaces && others.contains(name)) {
    return errors::conflict("Library '" + name + "' already exists");
  }
  if (code.size() > max_element_bytes) {
    return errors::invalid("the library has " + std::to_string(code.size()) +
                           " bytes; the limit is " + std::to_string(max_element_bytes));
  }
  auto functions = TRY(run_code(code));
  Named library{std::move(name), {std::string(code), std::move(functions)}};
  if (library.library.functions.empty()) {
    return errors::invalid("No functions registered");
  }
  for (const auto& [other, theirs] : others) {
    for (const auto& function : theirs.functions) {
      const auto same = std::ranges::find_if(library.library.functions, [&](const auto& mine) {
        return lower(mine.name) == lower(function.name);
      });
      if (other != library.name && same != library.library.functions.end()) {
        std::string error = "Function " + same->name + " already exists";
        forget(library.library);
        return errors::conflict(std::move(error));
      }
    }
  }
  return library;
}

void Functions::keep(Call& call, InternalTexts& texts, Named library) {
  texts.set(library.name, library.library.code);
  if (const auto before = libraries_.find(library.name); before != libraries_.end()) {
    retire(call, {before->first, std::move(before->second)});
    libraries_.erase(before);
  }
  libraries_.emplace(std::move(library.name), std::move(library.library));
  name_functions();
  fresh_at_.reset();
}

// ---------------------------------------------------------------- FCALL

void Functions::call(Call& call) {
  if (!refresh(call)) {
    return;
  }
  const auto found = by_name_.find(lower(call[1]));
  if (found == by_name_.end()) {
    call.reply.error("ERR Function not found");
    return;
  }
  const auto keys = parse_integer(call[2]);
  if (!keys) {
    call.reply.error("ERR Bad number of keys provided");
    return;
  }
  if (*keys > static_cast<std::int64_t>(call.size()) - 3) {
    call.reply.error("ERR Number of keys can't be greater than number of args");
    return;
  }
  if (*keys < 0) {
    call.reply.error("ERR Number of keys can't be negative");
    return;
  }
  const scripts::RegisteredFunction& function = *found->second;
  const bool reads_only = (function.flags & scripts::script_flag::no_writes) != 0;
  if (!reads_only && call.info.has(flag::readonly)) {
    call.reply.error("ERR Can not execute a script with write flag using *_ro command.");
    return;
  }
  const auto rest = call.args.subspan(3);
  const auto count = static_cast<std::size_t>(*keys);
  ScriptHost host(call, server_.scripts().cooperative(), reply_, function.flags);
  (void)interpreter_->run(
      {function.function, function.name, rest.first(count), rest.subspan(count)}, host, call.reply);
  constexpr std::size_t much = 64U << 20U;
  if (interpreter_->memory() <= much || call.tx->error() || call.tx->must_retry()) {
    return;
  }
  interpreter_->collect_garbage();
  if (interpreter_->memory() > much) {  // the variables of libraries leave too little for a run
    constexpr std::size_t blocks = 1U << 20U;
    call.tx->discard(std::shared_ptr(std::move(interpreter_)), blocks);
    by_name_.clear();
    libraries_.clear();
    retired_.clear();
    fresh_at_.reset();
  }
}

bool Functions::declares_no_writes(Call& call) {
  const auto found = refresh(call) ? by_name_.find(lower(call[1])) : by_name_.end();
  return found != by_name_.end() && (found->second->flags & scripts::script_flag::no_writes) != 0;
}

// ---------------------------------------------------------------- FUNCTION

void Functions::load(Call& call) {
  bool replaces = false;
  for (const std::string_view option : call.args.subspan(2, call.size() - 3)) {
    if (!is_word(option, "REPLACE")) {
      call.reply.error("ERR Unknown option given: " + std::string(option.substr(0, 4096)));
      return;
    }
    replaces = true;
  }
  if (!call.tx->may_write_format_2() || !refresh(call)) {  // FLUSHALL of an older member deletes it
    return;
  }
  auto library = compile(call.args.back(), libraries_, replaces);
  if (!library) {
    call.reply.error("ERR " + library.error().message);
    return;
  }
  call.reply.bulk(library->name);
  InternalTexts texts(*call.tx, InternalTexts::functions);
  keep(call, texts, std::move(*library));
}

void Functions::remove(Call& call) {
  InternalTexts texts(*call.tx, InternalTexts::functions);
  if (!texts.remove(call[2])) {
    call.reply.error("ERR Library not found");
    return;
  }
  fresh_at_.reset();
  call.reply.ok();
}

void Functions::flush(Call& call) {
  const auto how = call.args.subspan(2);
  if (how.size() > 1) {
    call.wrong_subcommand();
  } else if (how.size() == 1 && !is_word(how[0], "SYNC") && !is_word(how[0], "ASYNC")) {
    call.reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  } else {
    InternalTexts(*call.tx, InternalTexts::functions).clear();
    fresh_at_.reset();
    call.reply.ok();
  }
}

void Functions::list(Call& call) {
  bool with_code = false;
  std::optional<Glob> wanted;
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (!with_code && is_word(call[i], "WITHCODE")) {
      with_code = true;
    } else if (!wanted && is_word(call[i], "LIBRARYNAME")) {
      if (++i == call.size()) {
        call.reply.error("ERR library name argument was not given");
        return;
      }
      if (!call.pattern_fits(call[i])) {
        return;
      }
      wanted.emplace(lower(call[i]));
    } else {
      call.reply.error("ERR Unknown argument " + std::string(call[i].substr(0, 128)));
      return;
    }
  }
  if (!refresh(call)) {
    return;
  }
  const auto is_wanted = [&](const auto& library) {
    return !wanted || wanted->matches(lower(library.first));
  };
  call.reply.array(static_cast<std::size_t>(std::ranges::count_if(libraries_, is_wanted)));
  for (const auto& library : libraries_) {
    if (!is_wanted(library)) {
      continue;
    }
    call.reply.map(with_code ? 4 : 3);
    call.reply.bulk("library_name");
    call.reply.bulk(library.first);
    call.reply.bulk("engine");
    call.reply.bulk("LUA");
    call.reply.bulk("functions");
    call.reply.array(library.second.functions.size());
    for (const auto& function : library.second.functions) {
      call.reply.map(3);
      call.reply.bulk("name");
      call.reply.bulk(function.name);
      call.reply.bulk("description");
      function.description ? call.reply.bulk(*function.description) : call.reply.nil();
      call.reply.bulk("flags");
      const auto has = [&](const auto& flag) { return (function.flags & flag.flag) != 0; };
      call.reply.set(
          static_cast<std::size_t>(std::ranges::count_if(scripts::script_flag_names, has)));
      for (const auto& flag : scripts::script_flag_names) {
        if (has(flag)) {
          call.reply.simple(flag.name);
        }
      }
    }
    if (with_code) {
      call.reply.bulk("library_code");
      call.reply.bulk(library.second.code);
    }
  }
}

std::size_t Functions::count(Call& call) {
  (void)refresh(call);
  std::size_t functions = 0;
  for (const auto& [name, library] : libraries_) {
    functions += library.functions.size();
  }
  return functions;
}

void Functions::stats(Call& call) {
  if (!refresh(call)) {
    return;
  }
  const auto& running = server_.scripts().cooperative();
  if (running && !running->call.info.has(flag::by_function)) {
    call.reply.error(server_.scripts().busy());
    return;
  }
  call.reply.map(2);
  call.reply.bulk("running_script");
  if (running) {
    call.reply.map(3);
    call.reply.bulk("name");
    call.reply.bulk(running->call[1]);
    call.reply.bulk("command");
    call.reply.array(running->call.size());
    for (const std::string_view word : running->call.args) {
      call.reply.bulk(word);
    }
    call.reply.bulk("duration_ms");
    const std::uint64_t ran_us = server_.backend().now().monotonic_us - running->since_us;
    call.reply.integer(static_cast<std::int64_t>(ran_us / 1000));
  } else {
    call.reply.nil();
  }
  std::size_t functions = 0;
  for (const auto& [name, library] : libraries_) {
    functions += library.functions.size();
  }
  call.reply.bulk("engines");
  call.reply.map(1);
  call.reply.bulk("LUA");
  call.reply.map(2);
  call.reply.bulk("libraries_count");
  call.reply.integer(static_cast<std::int64_t>(libraries_.size()));
  call.reply.bulk("functions_count");
  call.reply.integer(static_cast<std::int64_t>(functions));
}

void Functions::dump(Call& call) {
  if (!refresh(call)) {
    return;
  }
  std::vector<std::string_view> codes;
  for (const auto& [name, library] : libraries_) {
    codes.push_back(library.code);
  }
  call.reply.bulk(rdb::write_libraries(codes));
}

void Functions::restore(Call& call) {
  if (call.size() > 4) {
    call.wrong_subcommand();
    return;
  }
  const bool flushes = call.size() == 4 && is_word(call[3], "FLUSH");
  const bool replaces = call.size() == 4 && is_word(call[3], "REPLACE");
  if (call.size() == 4 && !flushes && !replaces && !is_word(call[3], "APPEND")) {
    call.reply.error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    return;
  }
  if (!rdb::has_valid_checksum(call[2])) {
    call.reply.error("ERR DUMP payload version or checksum are wrong");
    return;
  }
  const auto codes = rdb::read_libraries(call[2]);
  if (!codes) {
    call.reply.error(refusal_of_libraries(codes.error()));
    return;
  }
  if (!call.tx->may_write_format_2() || !refresh(call)) {
    return;
  }
  // First all are compiled, because an error must leave everything as it is.
  std::vector<Named> libraries;
  const Libraries none;
  for (const std::string& code : *codes) {
    const auto name = scripts::library_name(code);
    auto library = name && !flushes && !replaces && libraries_.contains(*name)
                       ? errors::conflict("Library " + *name + " already exists")
                       : compile(code, flushes ? none : libraries_, true);
    if (!library) {
      for (const Named& compiled : libraries) {
        forget(compiled.library);
      }
      call.reply.error("ERR " + library.error().message);
      return;
    }
    libraries.push_back(std::move(*library));
  }
  InternalTexts texts(*call.tx, InternalTexts::functions);
  if (flushes) {
    texts.clear();
  }
  for (Named& library : libraries) {
    keep(call, texts, std::move(library));
  }
  fresh_at_.reset();
  call.reply.ok();
}

}  // namespace starling::resp
