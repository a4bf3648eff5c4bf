// Repeats the changes of a Redis on a node.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <future>
#include <limits>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/redis/replication/change.h"
#include "client/kvctl/redis/replication/early_expiries.h"
#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/follow/resume_point.h"
#include "client/kvctl/follow/postponed_ttls.h"
#include "client/kvctl/load/function_libraries.h"
#include "client/kvctl/load/import_options.h"
#include "client/kvctl/load/key_loader.h"

namespace starling::cli {

// The value that the source has of a key now, which may be newer than the changes that have come.
struct ValueOfSource {
  std::uint64_t offset = 0;            // the value has the effect of all changes up to here
  std::vector<std::string> restore{};  // the words of RESTORE behind the key; empty: no such key
};

// Increments stay increments, so they add up with those of other clients. A batch of changes is one
// atomic entry, and ends within a MULTI only before a change that needs values of the node. There
// is one batch under way at a time, since the order of changes matters.
class ChangeApplier {
 public:
  struct Options {
    std::chrono::milliseconds retry_for{60'000};
    bool is_strict = false;
    bool is_dry = false;                 // send nothing
    std::function<bool()> is_stopped{};  // by a signal; may be empty
    // The key of the mark, in `follow_notes_db`. Empty: without a mark.
    std::string mark_key{};
    // Removes the words of a change, or its keys, that do not count. Returns keys to delete first.
    // May be empty.
    std::function<std::vector<migration::KeyName>(std::uint32_t db,
                                                  std::vector<std::string>& words)>
        filter{};
    // False for a key that another master has, which a flush here spares. May be empty.
    std::function<bool(const migration::KeyName& key)> holds{};
    // Of the slots that have left the server, returns those whose keys to delete. Empty: all.
    std::function<migration::SlotSet(const migration::SlotSet& slots)> trimmed_slots{};
    // Reads a key from the source, for a change whose result depends on keys that are left out.
    // nullopt: another master of the cluster has the key now. If there is no source, such a key is
    // left out, and named.
    std::function<std::expected<std::optional<ValueOfSource>, Failure>(std::uint32_t db,
                                                                       const std::string& key)>
        read{};
    // For files that hold all changes from the beginning: a key replaces what the node had before.
    bool replaces = false;
  };
  ChangeApplier(Session& session, const Selection& selection, Options options);

  // Reads the mark that an earlier run left. From now on this node refuses its changes.
  [[nodiscard]] std::expected<std::optional<StoredMark>, Error> mark();
  void begin(ChangeMark at);  // the next change is there
  // For a resumed run: the source has made the changes up to here before it began.
  void set_backlog_end(std::uint64_t offset) { backlog_end_ = offset; }
  void set_stream(std::string id) { at_.stream = std::move(id); }
  // Call it before a full copy: without its end, no later run may go on at the mark.
  bool forget_mark();
  // True if the import has written keys into databases here, and all of them are empty now.
  [[nodiscard]] std::expected<bool, Error> is_emptied();
  // The source has this part, which the node gets before the changes. With `replaces` its deadlines
  // are postponed.
  void know(migration::RedisPart& part);
  FunctionLibraries& libraries() { return libraries_; }
  // Call the first one before a new full copy, and the second one after it, to delete the keys that
  // the source had and has no more. Keys that only clients of the node have written stay.
  void forget_keys() {
    missing_.merge(known_);
    known_.clear();
    ahead_.clear();
    expiries_ = {};
    backlog_end_ = 0;
    first_old_deadline_ = INT64_MAX;
  }
  // Fails instead if the copy is of another `stream` and nearly all keys would go: the source has
  // probably restarted without its data.
  bool delete_missing_keys(const std::string& stream);
  // Deletes the keys that came from this server, as far as it still holds them.
  bool delete_own_keys(std::optional<std::uint32_t> db = std::nullopt);
  // The keys from the source that the node has now. nullopt if it does not list its keys, or has
  // many times more of its own.
  [[nodiscard]] std::optional<std::uint64_t> count_own_keys();

  // Call it before `take` of these changes. A resumed run asks the node for the deadlines of their
  // keys, if earlier runs have written any deadline.
  void ask_deadlines(std::span<const migration::Words> changes);
  // `end`: the offset behind the change. False if the applier has failed. The changes of a MULTI
  // must come without a call of `save_mark` or `begin` in between.
  bool take(std::vector<std::string> words, std::uint64_t end);
  // Takes a change that the server has sent earlier. The filter does not see it.
  bool replay(std::uint32_t db, std::vector<std::string> words);
  // False while changes wait outside of the applier. A later run then begins with a full copy.
  void set_resumable(bool is_resumable) { is_resumable_ = is_resumable; }
  // Call it behind the last change of a server: reads the keys anew that expired here too early.
  bool read_doubtful_keys();
  // Reads keys anew whose slots have moved. Call it when no other master has changes of them left.
  // Leaves those in `keys` for which the server names another master.
  bool read_moved_keys(std::vector<migration::KeyName>& keys);
  // Call it behind the last change of a file. Returns the number of keys whose time is over.
  [[nodiscard]] std::expected<std::uint64_t, Failure> restore_deadlines();
  // Sends what has come so far. Waits for the answer if `waits`.
  bool flush(bool waits);
  // Stores the mark alone. Call it after `flush(true)`.
  bool save_mark();
  // Marks tell the next run of data that was left out, until the summary is about to name it.
  void note_unnamed_losses() { has_unnamed_losses_ = true; }
  bool save_last_mark();
  [[nodiscard]] const std::optional<Failure>& failure() const { return failure_; }

  [[nodiscard]] std::uint32_t db() const { return at_.db; }         // selected at the source
  [[nodiscard]] std::uint64_t applied() const { return applied_; }  // all changes before it
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // With `replaces`: the keys that the changes have named first.
  [[nodiscard]] std::uint64_t new_keys() const { return new_keys_; }
  [[nodiscard]] migration::LeftOut left_out() const;

 private:
  struct Unit {  // a change, or all of a MULTI
    std::vector<Command> commands;
    ChangeMark after;
  };
  using Units = std::vector<Unit>;

  // A key whose value here is newer than the changes that have come, or is unknown.
  struct Ahead {
    std::uint8_t db = 0;
    std::uint64_t since = 0;  // the change because of which the source was asked
    std::uint64_t until = 0;  // the last change that the value contains
    std::string key{};        // if its value is unknown
  };

  static constexpr std::size_t most_bytes = 1u << 20;  // of a batch
  static constexpr std::uint64_t unknown_value = std::numeric_limits<std::uint64_t>::max();

  bool end_change();
  void add(std::vector<std::string> words, bool is_filtered);
  bool add_plain(std::vector<std::string> words, bool is_filtered);
  void note_unreachable(const std::vector<std::string>& words,
                        const std::vector<migration::KeyUse>& uses);
  void send_effects(const std::vector<std::string>& words);
  void send_restore(std::uint32_t db, std::vector<std::string> words);
  void queue(std::uint32_t db, std::vector<std::string> words);
  [[nodiscard]] bool is_in_backlog() const;
  [[nodiscard]] bool may_old_keys_have_expired() const;
  void inherit(const migration::KeyName& key, std::int64_t pexpiretime);
  bool read_revived_keys(const std::vector<std::string>& words,
                         const std::vector<migration::KeyUse>& uses);
  bool read_if_allowed(const migration::KeyUse& use, const std::string& key, std::string_view why);
  [[nodiscard]] bool holds(std::uint32_t db, const std::string& key) const;
  [[nodiscard]] bool is_own_key(const migration::KeyUse& use, const std::string& key) const;
  void send(std::vector<std::string> words, const std::vector<migration::KeyUse>& uses);
  void send_delete(std::uint8_t db, const std::string& key);
  // The database of the key at the node. nullopt: it is left out.
  [[nodiscard]] std::optional<std::uint8_t> target_of(const migration::KeyUse& use,
                                                      const std::string& key) const;
  // True if the key has the value here that the source had before the change.
  [[nodiscard]] bool is_ready(const migration::KeyUse& use, const std::string& key) const;
  [[nodiscard]] bool is_ahead(std::uint8_t db, const std::string& key) const;
  bool keep_ready_keys(std::vector<std::string>& words,
                       const std::vector<migration::KeyUse>& uses) const;
  void read_anew(const migration::KeyUse& use, const std::string& key);
  void know_key(std::uint8_t db, const std::string& key);
  void end_unit();
  // Waits until the node has all changes before the one that is being taken, and a mark before it.
  bool flush_earlier_changes();
  // A flush takes many entries. The mark stands before it until the last one.
  bool apply_flush(const std::function<bool()>& delete_keys);
  // For writes without a mark. Like the batches, they fail once a later run has begun.
  Result<Reply> execute_fenced(std::vector<Command> commands);
  Result<Reply> blame_fence(Result<Reply> reply);
  // A short mark lists no keys that are ahead. If there are any, no run can go on at it.
  enum class MarkSize : std::uint8_t { whole, short_ };
  [[nodiscard]] std::string mark_text(const ChangeMark& at, MarkSize size) const;
  [[nodiscard]] std::vector<Command> request(const Units& units,
                                             MarkSize size = MarkSize::whole) const;
  Result<Reply> retry_with_short_mark(Result<Reply> reply, const Units& units);
  Result<Reply> execute(const Units& units);
  void note_replies(const Units& units, const Reply& reply);
  bool settle();
  bool apply_apart(Units units, const Error& refusal);
  bool apply_alone(Unit unit, const Error& refusal);
  bool leave_out(const Unit& unit, const Error& refusal);
  // Deletes the keys of the selection for which `is_gone` is true.
  bool delete_keys(std::uint8_t db, const std::function<bool(const std::string& key)>& is_gone);
  // Asks `is_gone` about each key here that the new copy lacks, and deletes it if that says so.
  bool delete_missing_if(const std::function<bool()>& is_gone);
  // Deletes the keys of a database or of all, or only those for which `is_chosen` is true.
  using Choice = std::function<bool(std::uint8_t db, const std::string& key)>;
  bool empty(std::optional<std::uint32_t> db, const Choice& is_chosen = {});
  bool flush_databases(std::optional<std::uint32_t> db);  // nullopt: all
  bool empty_slots(const std::vector<std::string>& words, bool have_moved);
  bool fail(const Error& error, const Units& units);

  Session& session_;
  const Selection& selection_;
  Options options_;
  Client client_;
  ChangeMark at_;
  std::uint64_t change_offset_ = 0;  // of the first byte of the change that is being taken
  std::uint64_t backlog_end_ = 0;    // 0: the run began with a full copy
  std::int64_t first_old_deadline_ = INT64_MAX;  // of earlier runs, in Unix ms
  bool has_old_doubts_ = false;                  // the last run may have made expired keys anew
  bool is_fenced_ = false;
  bool has_unnamed_losses_ = false;
  bool is_last_mark_ = false;
  bool is_in_multi_ = false;
  bool is_resumable_ = true;
  FunctionLibraries libraries_;
  migration::EarlyExpiries expiries_;  // of a server
  PostponedDeadlines postponed_;       // of a file
  Unit unit_;
  Units units_;
  std::size_t bytes_ = 0;
  Units under_way_;
  std::future<Result<Reply>> reply_;
  std::unordered_set<std::uint64_t> known_;         // hashes of the keys of the source
  std::unordered_set<std::uint64_t> missing_;       // those before the full copy
  std::set<std::uint8_t> filled_;                   // the databases of these keys
  std::unordered_map<std::uint64_t, Ahead> ahead_;  // by the hash of the key
  std::uint64_t applied_ = 0;
  std::uint64_t changes_ = 0;
  std::uint64_t new_keys_ = 0;
  migration::LeftOut left_out_;
  std::optional<Failure> failure_;
};

}  // namespace starling::cli
