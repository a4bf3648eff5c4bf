// The connection of a client: parses its requests, runs them, and keeps the client's settings.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/state_machine/watched_keys.h"
#include "server/resp/access/user.h"
#include "server/resp/call.h"
#include "server/resp/events/client_tracking.h"
#include "server/resp/protocol/reply_writer.h"
#include "server/resp/protocol/request_parser.h"
#include "server/resp/request_traces.h"
#include "server/resp/scripting/script_output.h"
#include "server/resp/server.h"
#include "server/resp/table/registry.h"
#include "server/resp/values/stream_reader.h"

namespace starling::resp {

// Does no I/O: the listener passes in the bytes that it has read, and sends `output` after the
// record of its tick was committed (R2.2). Requests run in the order of their arrival. A request
// that must wait delays only those behind it. Runs on: main thread.
class Session {
 public:
  Session(Server& server, std::string remote, std::string local);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // The reason why the current command has no answer yet.
  enum class Awaits : std::uint8_t {
    nothing,
    node,     // a pause, a full memory or a full queue to a peer; it runs again in later ticks
    pause,    // a write in a pause; it runs again in later ticks, unless its client has gone
    keys,     // one of its keys has a backfill; it runs again in later ticks
    lock,     // it waits for long commands (KeyLocks); it runs again in later ticks
    others,   // it waits for other nodes, perhaps for ever; it runs again in later ticks
    turn,     // it has done a part of its search; it goes on in the next tick
    token,    // SESSION waits for writes of other nodes; it runs again in later ticks
    sync,     // it waits until the disk has the log; it runs again in later ticks
    element,  // it waits for an element, perhaps for ever; it runs again when Waiters offers one
    rows,     // it waits for the disk; it runs again when the rows are in the cache
  };

  [[nodiscard]] static bool is_open_ended(Awaits awaits) {
    return awaits == Awaits::element || awaits == Awaits::others || awaits == Awaits::sync ||
           awaits == Awaits::pause;
  }

  // -- called by the listener --
  // `ready_since_us`: the bytes have waited since then at the longest (monotonic; 0: unknown).
  void received(std::string_view bytes, std::uint64_t ready_since_us = 0) {
    add_input(bytes);
    serve_input(ready_since_us);
  }
  // The same in two steps.
  void add_input(std::string_view bytes) { in_.append(bytes); }
  void serve_input(std::uint64_t ready_since_us);
  // The input, unless `serve_input` would leave it or continue a request in it.
  [[nodiscard]] std::string_view new_requests() const {
    return !waits_ && parser_.at_boundary() ? in_ : std::string_view();
  }
  // Runs the waiting command again, and those behind it.
  void resume();
  [[nodiscard]] LoadShedder::Client& load() { return load_; }
  [[nodiscard]] std::string& output() { return out_; }
  void flushed() { flush_pending_ = false; }  // the listener takes the output
  // True if there will be no more output: close the connection after the last byte.
  [[nodiscard]] bool closing() const { return closing_; }
  [[nodiscard]] bool waits() const { return waits_; }
  // True if the command waits for an element, for other nodes, or as a write in a pause.
  [[nodiscard]] bool may_wait_for_ever() const { return waits_ && is_open_ended(awaits_); }
  // True if the command has waited for 0.1 s for other nodes, a sync or the end of a pause. It then
  // runs again less often. Waits for locks and memory do not count: newer commands would overtake
  // them again and again.
  [[nodiscard]] bool is_long_blocked() const;
  // The client has closed its sending side, and may be gone. Its requests are still answered, but
  // none of them waits for an event that may never happen. True if a command waits for one now; the
  // session then ends.
  [[nodiscard]] bool hang_up();
  // The client has closed both directions. Its remaining requests run, except for plain reads.
  void lose_replies() { replies_are_lost_ = true; }
  // Delays further commands, because the client has too many unread replies.
  void hold_back(bool held);
  [[nodiscard]] bool is_held_back() const { return held_back_; }
  // True while a long command runs. If the session is destroyed now, only a part of its writes
  // remains.
  [[nodiscard]] bool works() const { return long_ != nullptr; }
  [[nodiscard]] bool writes() const;  // true if that long command writes
  // The client has disconnected: a long command that only reads ends.
  void client_gone();
  // The reason for closing if the bytes were not meant for this listener.
  enum class Offence : std::uint8_t { none, not_the_protocol, http, tls };
  [[nodiscard]] Offence offence() const { return offence_; }
  // The memory of its buffers, in bytes.
  [[nodiscard]] std::size_t held() const;
  // Frees the room that earlier large requests and replies have left in the buffers.
  void trim_buffers();
  [[nodiscard]] std::size_t input_bytes() const { return in_.size(); }
  [[nodiscard]] std::size_t input_room() const { return in_.capacity() - in_.size(); }
  [[nodiscard]] std::size_t output_bytes() const { return out_.size(); }
  [[nodiscard]] std::size_t unsent_bytes() const { return out_.size() + pushed_.size(); }
  [[nodiscard]] std::size_t output_room() const { return out_.capacity(); }

  // -- called by commands --
  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] const std::string& remote() const { return remote_; }
  [[nodiscard]] const std::string& local() const { return local_; }
  [[nodiscard]] ReplyWriter& reply() { return reply_; }
  [[nodiscard]] Protocol protocol() const { return reply_.protocol(); }
  void close();
  // Tells the listener that there is output outside of a command, such as a message to a
  // subscriber.
  void schedule_flush();
  // Adds output behind the reply of the running command, even if that has no reply.
  void push(std::string_view bytes);
  // Runs the current command again later. The requests behind it wait, too.
  void ask_again(Awaits awaits) { awaits_ = awaits; }
  // CLIENT UNBLOCK: ends a wait for other nodes when the command runs again. False if there is no
  // such wait.
  bool interrupt(Waiters::End how);
  [[nodiscard]] std::optional<Waiters::End> interruption() const { return interruption_; }
  // -- the user --
  // `default` before a login.
  [[nodiscard]] const std::shared_ptr<const User>& user() const { return user_; }
  [[nodiscard]] bool needs_login() const;
  void log_in(std::shared_ptr<const User> user);
  void users_changed();  // called by Users
  void trust();          // a session of the node itself: it has all permissions for ever
  // The check of a password that AUTH or HELLO waits for.
  struct Login {
    bool begins = false;  // the command is running
    std::optional<Logins::Result> result;
  };
  std::optional<Login> login;
  // The error for a script of this user that calls the command; empty if it may.
  [[nodiscard]] std::string_view script_denial(const CommandInfo& info,
                                               std::span<const std::string_view> args);
  void note_denial(std::string_view reason, std::string_view context, std::string_view object,
                   std::string_view user);

  // -- called by Waiters, for the command that waits for an element --
  // Runs the waiting command. `element` means that it found nothing to take.
  [[nodiscard]] Awaits take_offered();
  void end_wait(Waiters::End how);
  // The time when the running command arrived (monotonic).
  [[nodiscard]] std::uint64_t asked_since_us() const { return asked_since_us_; }
  [[nodiscard]] std::uint64_t now_us() const { return now_.monotonic_us; }  // of its latest start
  // Adds a keyspace event of the running command. It is published only if the writes are kept.
  void queue_event(KeyEvent event) { events_.push_back(std::move(event)); }
  // Notes an action for the log of the node, with the present user. It is logged when the request
  // is answered, unless its writes are discarded.
  void audit(std::string action);
  void discard_audit() { audited_.clear(); }
  // Runs a command for `script`. Returns false if the script must stop.
  [[nodiscard]] bool run_in_script(const Call& script, const Command& command,
                                   std::span<const std::string_view> args, ReplyWriter& reply);
  [[nodiscard]] bool runs_script() const { return runs_script_; }
  // True if PUBLISH must wait for the end of the request, because its run may be discarded.
  [[nodiscard]] bool holds_messages() const {
    return runs_script_ || exec_.holds_messages || exec_.is_dry_run;
  }
  [[nodiscard]] bool is_dry_run() const { return exec_.is_dry_run; }
  // True if a script that takes long may be stopped and run again cooperatively.
  [[nodiscard]] bool may_take_turns() const { return may_take_turns_; }
  // The time when the running command or EXEC began to work on data (monotonic).
  [[nodiscard]] std::uint64_t data_since_us() const { return data_since_us_; }
  [[nodiscard]] ScriptOutput& script_output() { return script_output_; }
  void reset();  // RESET: the state of a new connection

  std::uint8_t db = 0;
  std::string name;
  std::string library;  // CLIENT SETINFO
  std::string library_version;
  std::string_view last_command;     // its name in the command table
  std::uint64_t since_us = 0;        // monotonic
  std::uint64_t last_active_us = 0;  // of the last request
  bool no_evict = false;
  bool monitors = false;         // set by Monitors
  bool awaits_shutdown = false;  // it has sent SHUTDOWN
  // After READONLY: Server::member_changes() when the client learned the nodes of the cluster.
  std::optional<std::uint64_t> knows_members;
  enum class Replies : std::uint8_t { on, off, skip_next, skip } replies = Replies::on;
  // Subscribed names. While there are any, RESP2 allows only a few other commands.
  using Names = std::set<std::string, std::less<>>;
  Names channels;
  Names patterns;
  Names shards;
  [[nodiscard]] Names& names(Space space) { return space == Space::shard ? shards : channels; }
  // The number in replies to SUBSCRIBE and PSUBSCRIBE.
  [[nodiscard]] std::size_t subscriptions() const { return channels.size() + patterns.size(); }
  [[nodiscard]] bool listens() const { return subscriptions() + shards.size() > 0; }
  std::unique_ptr<Tracking> tracking;  // CLIENT TRACKING; null: off. Set by ClientTracking
  std::size_t subscribed_bytes = 0;    // memory of the subscriptions, updated by PubSub
  // CLIENT TRACEPARENT: the context of the next command or transaction; null: none.
  std::unique_ptr<wire::TraceContext> trace_context;

  // -- MULTI, WATCH --
  struct Queued {
    const Command* command;
    std::vector<std::string> args;
  };
  struct Multi {
    std::vector<Queued> commands;
    std::size_t bytes = 0;
    bool aborted = false;  // a queued command was invalid, so EXEC runs nothing
  };
  std::optional<Multi> multi;
  struct Watched {
    ObjectKey key;
    replica::WatchedKeys::Stamp stamp;
    bool existed = false;
  };
  std::vector<Watched> watched;
  void unwatch();
  StreamReaders stream_readers;            // of XREAD
  std::optional<VersionVector> waits_for;  // WAIT: V that other nodes must have applied
  // Runs commands within one transaction and answers each. If the core refuses all of them, writes
  // a single error. False if the request must run again.
  [[nodiscard]] bool run_on_data(std::span<const Queued> commands);

 private:
  using Args = std::span<const std::string_view>;

  void serve();
  void drop_input(std::size_t bytes);  // from the front
  void request(Args args);
  // Runs the requests behind the command that Waiters has answered, in the next tick.
  void go_on_later();
  // Prefetches the keys of the next requests. Returns the number of these requests.
  [[nodiscard]] std::size_t prefetch(std::string_view bytes);
  void answered(std::size_t offset);
  // -- overload (session_overload.cc) --
  // Answers the error if the node is overloaded, and the command has waited for too long. Also
  // true for a read whose reply nobody would get.
  [[nodiscard]] bool is_too_late(const Command& command);
  // -- traces (session_traces.cc) --
  void begin_trace(const Command& command);
  void end_trace();
  // True after CLIENT REPLY OFF, and for the request after CLIENT REPLY SKIP.
  [[nodiscard]] bool drops_replies() const {
    return replies == Replies::off || replies == Replies::skip;
  }
  void execute(Args args);
  // Answers the error if the user may not run the command, or has to log in first.
  [[nodiscard]] bool is_forbidden(const Command& command, Args args);
  // The same for a command of EXEC, whose user may have lost permissions since it was queued.
  [[nodiscard]] bool has_become_forbidden(const CommandInfo& info, Args args, ReplyWriter& reply);
  void log_out();  // a new connection
  void take_rights();
  const Command* resolve(Args args);
  [[nodiscard]] bool tells_members(Args args);
  [[nodiscard]] bool waits_for_pause(const Command& command, Args args);
  [[nodiscard]] bool counts_as_write(const Command& command, Args args);
  // True if the script or function that this command runs has the flag no-writes.
  [[nodiscard]] bool declares_no_writes(const CommandInfo& info, Args args);
  void queue(const Command& command, Args args);
  void run(const Command& command, Args args);
  [[nodiscard]] static replica::Replica::ExecOptions demand_of(const Command& command, Args args);
  void run_on_data(const Command& command, Args args);
  void run_within(replica::Transaction& transaction, Call& call, Handler handler);
  void took(const replica::Replica::Outcome& outcome, const replica::Replica::ExecOptions& demand,
            std::size_t offset);
  // False if a long command has locked a key of this command, or if it must wait for another
  // script.
  [[nodiscard]] bool may_touch_keys(const CommandInfo& info, Args args) const;
  // True if the request has to wait for a lock or a backfill first; it then runs again later.
  [[nodiscard]] bool waits_for_keys(const CommandInfo& info, Args args);
  void wait_for_lock();
  // `queued`: the commands of EXEC.
  void start_long(const Command& command, Args args, std::span<const Queued> queued = {});
  void run_queued(replica::Transaction& transaction, std::span<const Queued> commands,
                  ReplyWriter& reply);
  // Commands such as CONFIG SET cannot be taken back. So an EXEC with one first tries its other
  // commands, and discards their effects. Returns the outcome if that run has failed.
  [[nodiscard]] std::optional<replica::Replica::Outcome> dry_run(
      std::span<const Queued> commands, const replica::Replica::ExecOptions& demand,
      replica::Now now);
  void run_script_in_turns(Call& call, replica::Yielder& turns);
  bool take_turn();
  [[nodiscard]] bool awaits_backfill() const {
    return !backfills_.backfills.empty() &&
           server_.backend().replica().backfills().hold_up(backfills_);
  }
  void fetch(std::string row, const CommandInfo& info, Args args);
  void refuse(const wire::Error& error);
  [[nodiscard]] std::string too_much() const;
  void refuse_large_reply();
  void hear_errors_of(ReplyWriter& reply);
  void tell_monitors(const Call& call);
  void run_and_count(Call& call, Handler handler);
  void tell_events(bool kept);
  void error(std::string_view text);
  void refuse(const CommandInfo& info, const std::string& why);
  void end(Offence offence);

  Server& server_;
  LoadShedder::Client load_{server_.load_shedder()};
  bool has_all_rights_ = false;  // no command needs a check
  bool logged_in_ = false;
  bool is_provisional_ = false;  // see Users::is_provisional
  bool is_trusted_ = false;
  std::shared_ptr<const User> user_;
  std::uint64_t id_;
  std::string remote_;
  std::string local_;
  RequestParser parser_;
  std::string in_;
  std::uint64_t ready_since_us_ = 0;
  std::string out_;
  ReplyWriter reply_;
  bool flush_pending_ = false;
  bool closing_ = false;
  Offence offence_ = Offence::none;
  bool waits_ = false;
  Awaits awaits_ = Awaits::nothing;
  std::optional<Waiters::End> interruption_;
  bool hung_up_ = false;  // the client has closed its sending side
  bool held_back_ = false;
  bool runs_when_read_ = false;     // requests wait until hold_back(false)
  unsigned fetches_ = 0;            // how often this request has waited for the disk
  bool takes_long_ = false;         // this request must run as a long command
  bool has_told_monitors_ = false;  // of this request, which waits for an element
  bool replies_are_lost_ = false;
  bool runs_script_ = false;
  bool may_take_turns_ = false;
  struct Exec {  // the state of an EXEC over all of its runs
    bool holds_messages = false;
    bool is_dry_run = false;
    std::optional<std::uint8_t> first_db;
    std::size_t counted = 0;  // so many commands are in the statistics, and monitors have them
    bool is_repeat = false;   // the running command is one of these
  };
  Exec exec_;
  replica::BackfillWaits backfills_;  // of this request
  std::size_t fetched_until_ = 0;     // rows of requests before this place in `in_` were read ahead
  std::string_view behind_;           // input behind the current request
  bool running_ = false;
  replica::Transaction* transaction_ = nullptr;  // of the current command
  std::uint64_t errors_ = 0;                     // number of error replies
  std::unique_ptr<TracedRequest> traced_;        // the current request, if it is recorded
  std::uint64_t errors_before_trace_ = 0;
  std::string pushed_;                   // push messages, sent behind the current reply
  std::vector<std::string> unanswered_;  // a request that must run again
  std::uint64_t asked_since_us_ = 0;
  std::uint64_t data_since_us_ = 0;
  std::vector<KeyEvent> events_;  // of the running command, until its writes are kept
  struct Audited {
    std::string action;
    std::string user;
  };
  std::vector<Audited> audited_;  // of the running request
  ScriptOutput script_output_;
  replica::Now now_;  // end of the previous request, or arrival of the input
  replica::LockWait lock_wait_;
  struct Long;
  std::unique_ptr<Long> long_;  // the long command, if one runs
};

}  // namespace starling::resp
