// Sends the changes to the node in batches, each with the mark that says where they end.
#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/redis/replication/plain_changes.h"
#include "client/kvctl/follow/change_applier.h"
#include "client/kvctl/follow/follow_notes.h"
#include "client/kvctl/follow/redis_batches.h"
#include "client/kvctl/follow/run_fence.h"

namespace starling::cli {
namespace {

// Halves a lone command, so that a value that is too large costs no other one. The keys of MSET may
// also be refused for other reasons.
void halve_command(std::vector<Command>& commands, const Error& refusal) {
  if (commands.size() != 1 || commands.front().code != CommandCode::redis ||
      (refusal.code != ErrorCode::too_large && commands.front().args.front() != "MSET")) {
    return;
  }
  if (auto halves = migration::halves_of_change(commands.front().args)) {
    commands.front().args = std::move(halves->first);
    commands.push_back(
        redis_words(CommandCode::redis, commands.front().db, std::move(halves->second)));
  }
}

Result<std::optional<StoredMark>> read_mark(Client& client, const std::string& key) {
  const auto text = client.call<std::optional<std::string>>(
      {.code = CommandCode::get, .db = follow_notes_db, .key = key});
  if (!text) {
    return std::unexpected(text.error());
  }
  return StoredMark::parse(text->value_or(""));
}

const std::string& first_key_of(const Command& command) {
  const auto keys = command.code == CommandCode::redis ? migration::keys_of_change(command.args)
                                                       : std::vector<std::size_t>();
  return keys.empty() ? command.key : command.args[keys.front()];
}

}  // namespace

// ---------------------------------------------------------------- the mark

std::expected<std::optional<StoredMark>, Error> ChangeApplier::mark() {
  auto found = read_mark(client_, options_.mark_key);
  // The last run may move the mark until it has its fence.
  for (std::string fenced;
       found && *found && (*found)->is_of_other_run(id_of_this_run()) && (*found)->run != fenced;
       found = read_mark(client_, options_.mark_key)) {
    fenced = (*found)->run;
    if (const auto set = client_.execute({set_fence(fenced)}); !set) {
      return std::unexpected(set.error());
    }
  }
  if (!found || !*found) {
    return found;
  }
  const std::optional<StoredMark>& stored = *found;
  filled_.insert(stored->filled.begin(), stored->filled.end());
  first_old_deadline_ = stored->first_deadline;
  has_old_doubts_ = stored->has_doubts;
  for (const auto& [key, until] : stored->ahead) {
    ahead_[key] = {.until = until};
  }
  return stored;
}

void ChangeApplier::begin(ChangeMark at) {
  applied_ = at.offset - 1;
  at_ = std::move(at);
}

bool ChangeApplier::forget_mark() {
  const auto reply =
      execute_fenced({{.code = CommandCode::del, .db = follow_notes_db, .key = options_.mark_key}});
  if (!reply) {
    return fail(reply.error(), {{}});
  }
  return true;
}

std::expected<bool, Error> ChangeApplier::is_emptied() {
  for (const std::uint8_t db : filled_) {
    std::string cursor;
    do {
      auto page = client_.call<Page>(
          {.code = CommandCode::scan, .db = db, .key = {}, .args = {cursor}, .number = 1});
      if (!page) {
        return std::unexpected(page.error());
      }
      if (!page->items.empty()) {
        return false;
      }
      cursor = std::move(page->cursor);
    } while (!cursor.empty());
  }
  return !filled_.empty();
}

std::string ChangeApplier::mark_text(const ChangeMark& at, MarkSize size) const {
  StoredMark mark{
      .at = at,
      .filled = filled_,
      .first_deadline = std::min(first_old_deadline_, expiries_.first_deadline()),
      .has_doubts =
          expiries_.has_doubtful() || (at.offset <= backlog_end_ && may_old_keys_have_expired()),
      .node = client_.connected_to(),
      .has_unnamed_losses = !is_last_mark_ && (has_unnamed_losses_ || !left_out_.empty()),
      .run = is_last_mark_ ? "" : id_of_this_run()};
  for (const auto& [key, ahead] : ahead_) {
    if (ahead.since < at.offset && ahead.until >= at.offset) {
      mark.ahead[key] = ahead.until;
    }
  }
  if (!is_resumable_ || (size == MarkSize::short_ && !mark.ahead.empty())) {
    mark.at.stream = ChangeMark::no_stream;
    mark.ahead.clear();
  }
  return mark.text();
}

// The changes, and then the mark.
std::vector<Command> ChangeApplier::request(const Units& units, MarkSize size) const {
  std::vector<Command> commands;
  for (const Unit& unit : units) {
    commands.insert(commands.end(), unit.commands.begin(), unit.commands.end());
  }
  if (!options_.mark_key.empty()) {
    commands.push_back(check_own_fence());
    commands.push_back({.code = CommandCode::set,
                        .db = follow_notes_db,
                        .key = options_.mark_key,
                        .args = {mark_text(units.back().after, size)}});
    commands.push_back({.code = CommandCode::expire,
                        .db = follow_notes_db,
                        .key = options_.mark_key,
                        .args = {},
                        .number = std::chrono::milliseconds(follow_notes_time).count()});
  }
  return commands;
}

// The value that was too large for the node may have been the mark.
Result<Reply> ChangeApplier::retry_with_short_mark(Result<Reply> reply, const Units& units) {
  const bool may_be_mark = !reply && reply.error().code == ErrorCode::too_large &&
                           !options_.mark_key.empty() && !ahead_.empty();
  return blame_fence(may_be_mark ? client_.execute(request(units, MarkSize::short_))
                                 : std::move(reply));
}

Result<Reply> ChangeApplier::execute_fenced(std::vector<Command> commands) {
  if (!options_.mark_key.empty()) {
    commands.push_back(check_own_fence());
  }
  return blame_fence(client_.execute(std::move(commands)));
}

// A change may have the same error as the check of the fence, so this asks the fence alone.
Result<Reply> ChangeApplier::blame_fence(Result<Reply> reply) {
  if (reply || reply.error().code != ErrorCode::wrong_type || options_.mark_key.empty()) {
    return reply;
  }
  auto checked = client_.execute({check_own_fence()});
  if (checked) {
    return reply;
  }
  if (checked.error().code == ErrorCode::wrong_type) {
    is_fenced_ = true;
    checked.error().code = ErrorCode::refused;  // not because of its data
  }
  return checked;
}

bool ChangeApplier::save_last_mark() {
  is_last_mark_ = true;
  return save_mark();
}

bool ChangeApplier::save_mark() {
  const Units units{{.commands = {}, .after = at_}};
  const auto reply = execute(units);
  return reply ? true : fail(reply.error(), units);
}

// ---------------------------------------------------------------- batches

bool ChangeApplier::flush(bool waits) {
  const bool can_wait_for_more = !waits && bytes_ < 4 * most_bytes;
  if (reply_.valid() && can_wait_for_more &&
      reply_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    return true;
  }
  if (!settle()) {
    return false;
  }
  if (options_.is_dry) {
    for (const Unit& unit : std::exchange(units_, {})) {
      for (const Command& command : unit.commands) {
        note_usual_limits(first_key_of(command), command, left_out_);
      }
    }
    bytes_ = 0;
  }
  if (!units_.empty()) {
    under_way_ = std::exchange(units_, {});
    bytes_ = 0;
    reply_ = client_.start(request(under_way_));
  }
  return waits ? settle() : true;
}

Result<Reply> ChangeApplier::execute(const Units& units) {
  auto reply = retry_with_short_mark(client_.execute(request(units)), units);
  if (reply) {
    note_replies(units, *reply);
  }
  return reply;
}

// Names the changes that took effect at the source, and found no key here.
void ChangeApplier::note_replies(const Units& units, const Reply& reply) {
  auto value = reply.values.begin();
  for (const Unit& unit : units) {
    for (auto command = unit.commands.begin();
         command != unit.commands.end() && value != reply.values.end(); ++command, ++value) {
      const std::vector<std::string>& words = command->args;
      if (has_answer(*command, *value, "COPY", ":0\r\n")) {
        left_out_.note("copy of a key that is not here", words[2]);
      } else if (has_answer(*command, *value, "PEXPIREAT", ":0\r\n") && words.size() == 3 &&
                 !migration::is_due(std::max<std::int64_t>(migration::integer_in(words[2]), 1),
                                    unix_ms())) {
        left_out_.note("deadline of a key that is not here: it was left out, or expired here first",
                       words[1]);
      } else if (has_answer(*command, *value, "XCLAIM", "*0\r\n") &&
                 words[words.size() - 2] !=
                     "LASTID") {  // with it the source has dropped the entry, too
        left_out_.note(migration::pending_without_entry, words[1]);
      }
    }
  }
}

// Waits for the batch under way.
bool ChangeApplier::settle() {
  if (!reply_.valid()) {
    return !failure_;
  }
  Units units = std::exchange(under_way_, {});
  const auto reply =
      retry_with_short_mark(await_reply(std::move(reply_), options_.is_stopped), units);
  const std::uint64_t end = units.back().after.offset - 1;
  if (!reply && (options_.is_strict || !is_about_data(reply.error()))) {
    return fail(reply.error(), units);
  }
  if (reply) {
    note_replies(units, *reply);
  } else if (!apply_apart(std::move(units), reply.error())) {
    return false;
  }
  applied_ = units_.empty() && unit_.commands.empty() ? std::max(end, at_.offset - 1) : end;
  if (!options_.mark_key.empty()) {  // each mark looks at all of them
    std::erase_if(ahead_, [&](const auto& key) { return key.second.until < applied_; });
  }
  return true;
}

bool ChangeApplier::fail(const Error& error, const Units& units) {
  if (is_fenced_) {
    failure_ = import_failure(
        "import: another run has imported from this server meanwhile, and changes would count "
        "twice",
        "run the same command again: it goes on where that run stood");
    return false;
  }
  failure_ = describe(error, "import", session_.where());
  if (const auto& commands = units.front().commands; !commands.empty()) {
    failure_->what = fmt::format("import: among the changes from that of \"{}\" on: {}",
                                 escaped_key(first_key_of(commands.front())), error.message);
  }
  add_advice(*failure_, error,
             options_.is_strict && is_about_data(error)
                 ? "without --strict such a change is left out, and its key is named"
             : options_.replaces
                 ? "run the same command again: it replaces the keys that it has loaded"
                 : "run the same command again: it goes on where it stood");
  return false;
}

// The node has refused a change because of its data. Halves the changes until it is found.
bool ChangeApplier::apply_apart(Units units, const Error& refusal) {
  if (units.size() == 1) {
    return apply_alone(std::move(units.front()), refusal);
  }
  const auto middle = units.begin() + static_cast<std::ptrdiff_t>(units.size() / 2);
  const Units halves[] = {Units(std::move_iterator(units.begin()), std::move_iterator(middle)),
                          Units(std::move_iterator(middle), std::move_iterator(units.end()))};
  for (const Units& half : halves) {
    const auto reply = execute(half);
    if (!reply && !is_about_data(reply.error())) {
      return fail(reply.error(), half);
    }
    if (!reply && !apply_apart(half, reply.error())) {
      return false;
    }
  }
  return true;
}

// Redis applies the rest of a MULTI, too, if one of its commands fails. A MULTI may also have more
// commands than the node takes at once.
bool ChangeApplier::apply_alone(Unit unit, const Error& refusal) {
  halve_command(unit.commands, refusal);
  if (unit.commands.size() == 1) {
    return leave_out(unit, refusal);
  }
  const auto middle = unit.commands.begin() + static_cast<std::ptrdiff_t>(unit.commands.size() / 2);
  Unit second{.commands = {std::move_iterator(middle), std::move_iterator(unit.commands.end())},
              .after = unit.after};
  unit.commands.erase(middle, unit.commands.end());
  unit.after.stream = ChangeMark::no_stream;  // no run can go on between the halves
  for (Unit* const half : {&unit, &second}) {
    const auto reply = execute({*half});
    if (!reply && !is_about_data(reply.error())) {
      return fail(reply.error(), {*half});
    }
    if (!reply && !apply_alone(std::move(*half), reply.error())) {
      return false;
    }
  }
  return true;
}

// Names the only command of the unit. The old value of a string goes, because the source has
// replaced it.
bool ChangeApplier::leave_out(const Unit& unit, const Error& refusal) {
  const Command& command = unit.commands.front();
  const std::string name = command.code == CommandCode::redis ? command.args.front() : "DEL";
  const std::string& key = first_key_of(command);
  left_out_.note(fmt::format("{}, refused by the node: {}", name, refusal.message),
                 key.substr(0, 200));
  if (name != "SET" && name != "MSET") {
    return true;
  }
  const auto reply =
      execute({{.commands = {{.code = CommandCode::del, .db = command.db, .key = key}},
                .after = unit.after}});
  return reply || is_about_data(reply.error()) || fail(reply.error(), {unit});
}

}  // namespace starling::cli
