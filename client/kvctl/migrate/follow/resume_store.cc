#include "client/kvctl/migrate/follow/resume_store.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/follow/redis_batches.h"
#include "client/kvctl/migrate/follow/run_fence.h"
#include "common/try.h"

namespace starling::cli {

Result<std::optional<ResumeState>> ResumeStore::read() {
  const auto text = TRY(context_.client.call<std::optional<std::string>>(
      {.code = CommandCode::get, .db = follow_notes_db, .key = key()}));
  return ResumeState::parse(text.value_or(""));
}

Result<std::optional<ResumeState>> ResumeStore::load() {
  auto found = read();
  // The last run may move the resume point until it is fenced.
  for (std::string fenced;
       found && *found && (*found)->is_of_other_run(id_of_this_run()) && (*found)->run != fenced;
       found = read()) {
    fenced = (*found)->run;
    TRY(context_.client.execute({set_fence(context_.session, fenced)}));
  }
  if (found && *found) {
    const ResumeState& state = **found;
    keys_.imported.databases.insert(state.filled.begin(), state.filled.end());
    ttls_.load(state);
    for (const auto& [hash, until] : state.ahead) {
      keys_.ahead.by_hash[hash] = {.until = until};
    }
  }
  return found;
}

Applied ResumeStore::erase() {
  return write_fenced({{.code = CommandCode::del, .db = follow_notes_db, .key = key()}});
}

ResumeState ResumeStore::state_at(const ResumePoint& at, Size size) const {
  ResumeState state{
      .at = at,
      .filled = keys_.imported.databases,
      .node = context_.client.connected_to(),
      .has_unnamed_losses = !has_ended_ && (has_unreported_losses_ || !context_.left_out.empty()),
      .run = has_ended_ ? "" : id_of_this_run()};
  ttls_.save(state);
  for (const auto& [hash, ahead] : keys_.ahead.by_hash) {
    if (ahead.since < at.offset && ahead.until >= at.offset) {
      state.ahead[hash] = ahead.until;
    }
  }
  if (!is_resumable_ || (size == Size::compact && !state.ahead.empty())) {
    state.at.stream = ResumePoint::no_stream;
    state.ahead.clear();
  }
  return state;
}

void ResumeStore::append_to(std::vector<Command>& batch, const ResumePoint& at, Size size) const {
  if (!is_enabled()) {
    return;
  }
  batch.push_back(check_own_fence(context_.session));
  batch.push_back({.code = CommandCode::set,
                   .db = follow_notes_db,
                   .key = key(),
                   .args = {state_at(at, size).text()}});
  batch.push_back({.code = CommandCode::expire,
                   .db = follow_notes_db,
                   .key = key(),
                   .number = std::chrono::milliseconds(follow_notes_time).count()});
}

Applied ResumeStore::write_fenced(std::vector<Command> commands) {
  if (is_enabled()) {
    commands.push_back(check_own_fence(context_.session));
  }
  const auto reply = check_fence(context_.client.execute(std::move(commands)));
  return reply ? Applied() : failure(reply.error());
}

// A change may fail with the same code as the fence, so this checks the fence alone.
Result<Reply> ResumeStore::check_fence(Result<Reply> reply) {
  if (reply || reply.error().code != ErrorCode::wrong_type || !is_enabled()) {
    return reply;
  }
  auto checked = context_.client.execute({check_own_fence(context_.session)});
  if (checked) {
    return reply;
  }
  if (checked.error().code == ErrorCode::wrong_type) {
    is_fenced_ = true;
    checked.error().code = ErrorCode::refused;  // not because of its data
  }
  return checked;
}

std::unexpected<Failure> ResumeStore::failure(const Error& error, const Command* first) const {
  if (is_fenced_) {
    return std::unexpected(
        import_failure("import: another run has imported from this server meanwhile, and changes "
                       "would count twice",
                       "run the same command again: it resumes where that run stopped"));
  }
  if (error.reason == ErrorReason::mixed_keys) {
    return std::unexpected(
        import_failure("import: --follow cannot change strong keys: " +
                           error.message.substr(0, error.message.find(" and the ordinary key")),
                       "remove the rule with `kvctl strong remove`, run the same command again, "
                       "and add the rule when the import has ended"));
  }
  Failure described = describe(error, "import", context_.session.where());
  if (first != nullptr) {
    described.what = fmt::format("import: in the batch of changes that starts with \"{}\": {}",
                                 escaped_key(first_key_of(*first)), error.message);
  }
  add_advice(described, error,
             context_.options.is_strict && is_about_data(error)
                 ? "without --strict such a change is left out, and its key is reported"
             : context_.options.replaces
                 ? "run the same command again: it replaces the keys that it has loaded"
                 : "run the same command again: it resumes where it stopped");
  return std::unexpected(std::move(described));
}

}  // namespace starling::cli
