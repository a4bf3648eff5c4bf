#include "client/kvctl/migrate/follow/change_applier.h"

#include <cstddef>
#include <cstdlib>
#include <set>

namespace starling::cli {

ChangeApplier::ChangeApplier(Session& session, const Selection& selection,
                             const ApplyOptions& options)
    : context_{session, selection, options, Client(retrying_client(session, options.retry_for))} {}

Applied ChangeApplier::latch(Applied result) {
  if (status_) {
    status_ = std::move(result);
  }
  return status_;
}

Applied ChangeApplier::full_copy(const std::string& stream, const KeySweeper::Load& load) {
  // No change of the old stream may follow the copy, and no run may resume from half a copy.
  return drain() && latch(resume_.erase()) ? sweeper_.replace_imported(stream, load) : status_;
}

Applied ChangeApplier::start(const Start& from) {
  if (from.has_losses) {
    resume_.note_unreported_losses();
  }
  ttls_.set_backlog_end(from.backlog_end);
  sender_.seek(from.at);
  return commit();
}

Applied ChangeApplier::apply(migration::WholeTransactions& changes, const Intercept& intercept) {
  auto [commands, ends] = changes.take();
  if (const auto fetched = ttls_.prefetch(commands, sender_.position()); !fetched) {
    return latch(resume_.failure(fetched.error()));
  }
  for (std::size_t i = 0; i < commands.size() && status_; ++i) {
    if (intercept && !latch(intercept(commands[i], ends[i]))) {
      break;
    }
    sender_.begin_change(ends[i]);
    if (!latch(dispatch(std::move(commands[i]))) || !latch(sender_.end_change())) {
      break;
    }
  }
  return status_;
}

Applied ChangeApplier::dispatch(migration::Args args) {
  using migration::ChangeKind;
  switch (const ChangeKind kind = migration::kind_of_change(args)) {
    case ChangeKind::data:
      return translator_.translate(db(), std::move(args), ChangeTranslator::Filter::on);
    case ChangeKind::select:
      sender_.select(static_cast<std::uint32_t>(std::strtoul(args.back().c_str(), nullptr, 10)));
      break;
    case ChangeKind::begin:
    case ChangeKind::end:
      sender_.set_in_multi(kind == ChangeKind::begin);
      break;
    case ChangeKind::flush:
    case ChangeKind::flush_all:
    case ChangeKind::flush_slots:
    case ChangeKind::trim_slots:
      return sweeper_.flush(kind, args);
    case ChangeKind::swap:
      return std::unexpected(import_failure(
          "import: the source has swapped two databases (SWAPDB)",
          context_.options.replaces
              ? "import a dump, or the file after a BGREWRITEAOF at the source"
              : "empty both databases here, and run the same command again with --fresh"));
    case ChangeKind::envelope:
      return std::unexpected(
          import_failure("import: a change of KeyDB (RREPLAY) has an unknown format",
                         "stop the writers, and import a dump or without --follow"));
    case ChangeKind::script:
      context_.left_out.note_unwritten(
          "script, which a server before Redis 5 passes on instead of its effects", "");
      break;
    case ChangeKind::definition:
      libraries_.apply(args);
      break;
    case ChangeKind::nothing:
      break;
  }
  return {};
}

Applied ChangeApplier::replay(std::uint32_t db, migration::Args args) {
  sender_.begin_change(sender_.change_end());  // it has no bytes in the stream
  return status_ && latch(translator_.translate(db, std::move(args), ChangeTranslator::Filter::off))
             ? latch(sender_.end_change())
             : status_;
}

Applied ChangeApplier::refetch_overdue() {
  return status_ ? latch(refetcher_.refetch_overdue()) : status_;
}

Applied ChangeApplier::refetch_expired() {
  return drain() && refetch_overdue() ? latch(refetcher_.refetch_expired()) : status_;
}

Applied ChangeApplier::refetch_moved(std::vector<migration::KeyName>& keys) {
  return status_ ? latch(refetcher_.refetch_moved(keys)) : status_;
}

Applied ChangeApplier::finish() {
  if (drain()) {
    resume_.end_run();
  }
  return commit();
}

Applied ChangeApplier::retire() {
  return status_ && latch(sweeper_.delete_imported(std::nullopt)) ? resume_.erase() : status_;
}

std::expected<std::uint64_t, Failure> ChangeApplier::restore_ttls() {
  const auto expired = context_.options.is_dry ? Result<std::uint64_t>(0)
                                               : writer_.postponed().restore(context_.client);
  if (expired) {
    return *expired;
  }
  Failure failure = describe(expired.error(), "import", context_.session.where());
  add_advice(failure, expired.error(),
             "run the same command again: until then some keys have a TTL that is too long");
  return std::unexpected(std::move(failure));
}

migration::LeftOut ChangeApplier::left_out() const {
  std::set<std::string> unknown;
  for (const auto& [hash, ahead] : keys_.ahead.by_hash) {
    if (ahead.is_unknown()) {
      unknown.insert(ahead.key);
    }
  }
  migration::LeftOut all = context_.left_out;
  all.add(libraries_.left_out());
  for (const std::string& key : unknown) {
    all.note_unwritten("key whose value depends on keys that are left out", key);
  }
  return all;
}

}  // namespace starling::cli
