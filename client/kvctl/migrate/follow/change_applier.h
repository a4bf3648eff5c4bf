// Applies the changes of a Redis to a node, each exactly once.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/migrate/follow/change_translator.h"
#include "client/kvctl/migrate/follow/key_sweeper.h"
#include "client/kvctl/migrate/load/function_libraries.h"
#include "client/kvctl/redis/replication/whole_transactions.h"

namespace starling::cli {

// Increments stay increments, so they add up with those of other clients. A batch of changes is one
// atomic entry, and ends within a MULTI only before a change that needs values of the node.
// After a change has failed, every call that would write changes or the resume point returns that
// failure. So the resume point never passes a missing change.
class ChangeApplier {
 public:
  // Sees each change first, and may rewrite it. `end`: the offset of its last byte.
  using Intercept = std::function<Applied(migration::Args& args, std::uint64_t end)>;
  struct Start {
    ResumePoint at;
    std::uint64_t backlog_end = 0;  // a resumed run: the offset of the source when it began
    bool has_losses = false;        // data was skipped, and no summary has reported it yet
  };

  ChangeApplier(Session& session, const Selection& selection, const ApplyOptions& options);
  ChangeApplier(const ChangeApplier&) = delete;
  ChangeApplier& operator=(const ChangeApplier&) = delete;

  // Takes over from the last run, whose changes the node refuses from now on.
  [[nodiscard]] Result<std::optional<ResumeState>> take_over() { return resume_.load(); }
  // Erases the resume point, runs `load`, and deletes the imported keys that `load` has not
  // recorded. Fails instead if the copy is of another `stream` and nearly all keys would go: the
  // source has probably restarted without its data.
  [[nodiscard]] Applied full_copy(const std::string& stream, const KeySweeper::Load& load);
  void record(migration::RedisPart& part) { writer_.record(part); }
  [[nodiscard]] Applied start(const Start& from);

  // Applies the complete transactions, and leaves an open one in `changes`.
  [[nodiscard]] Applied apply(migration::WholeTransactions& changes,
                              const Intercept& intercept = {});
  // Applies a change that the server has sent earlier. The filter does not see it.
  [[nodiscard]] Applied replay(std::uint32_t db, migration::Args args);
  void set_stream(std::string id) { sender_.set_stream(std::move(id)); }
  // False while changes wait outside of the applier. A later run then begins with a full copy.
  void set_resumable(bool is_resumable) { resume_.set_resumable(is_resumable); }

  // See BatchSender.
  [[nodiscard]] Applied send() { return status_ ? latch(sender_.send()) : status_; }
  [[nodiscard]] Applied drain() { return status_ ? latch(sender_.drain()) : status_; }
  [[nodiscard]] Applied commit() { return status_ ? latch(sender_.commit()) : status_; }

  // Reads the keys again whose deadline has come while the change that extends it was under way.
  [[nodiscard]] Applied refetch_overdue();
  // Reads the keys again that may have expired here too early.
  [[nodiscard]] Applied refetch_expired();
  // Reads keys again whose slots have moved. Leaves those in `keys` that another master has.
  [[nodiscard]] Applied refetch_moved(std::vector<migration::KeyName>& keys);
  // Commits, and records that this run has ended and reports its losses.
  [[nodiscard]] Applied finish();
  // Deletes the keys that came from this server and that it still holds, and the resume point.
  [[nodiscard]] Applied retire();
  // Gives the keys of a file their real TTLs. Returns the number of keys that expire by that.
  [[nodiscard]] std::expected<std::uint64_t, Failure> restore_ttls();

  FunctionLibraries& libraries() { return libraries_; }
  [[nodiscard]] const KeySweeper& keys() const { return sweeper_; }
  [[nodiscard]] std::uint32_t db() const { return sender_.position().db; }  // at the source
  [[nodiscard]] std::uint64_t applied() const { return sender_.applied(); }
  [[nodiscard]] std::uint64_t changes() const { return translator_.changes() + sweeper_.flushes(); }
  // With `replaces`: the keys that the changes have named first.
  [[nodiscard]] std::uint64_t new_keys() const { return writer_.new_keys(); }
  [[nodiscard]] migration::LeftOut left_out() const;

 private:
  Applied latch(Applied result);
  Applied dispatch(migration::Args args);

  // Each part uses only those above it.
  ApplyContext context_;
  KeyLedger keys_;
  TtlTracker ttls_{context_, keys_.imported};
  ResumeStore resume_{context_, keys_, ttls_};
  BatchSender sender_{context_, resume_, keys_.ahead};
  CommandWriter writer_{context_, keys_.imported, ttls_, sender_};
  KeyRefetcher refetcher_{context_, keys_.ahead, ttls_, sender_, writer_};
  ChangeTranslator translator_{context_, keys_, resume_, sender_, writer_, refetcher_};
  KeySweeper sweeper_{context_, keys_, ttls_, resume_, sender_};
  FunctionLibraries libraries_{context_.session, context_.selection, context_.options.is_dry};
  Applied status_;  // the first failure
};

}  // namespace starling::cli
