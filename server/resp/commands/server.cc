// Commands on the node itself: time, role, WAIT, shutdown, memory.
#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <string>

#include "crdt/types/string.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

// Clients compute the argument of PEXPIREAT from it, so both are on the same clock.
void time(Call& call) {
  Backend& backend = call.server.backend();
  const std::uint64_t ms = backend.replica().cluster_time_ms(backend.now());
  call.reply.array(2);
  call.reply.bulk(std::to_string(ms / 1000));
  call.reply.bulk(std::to_string(ms % 1000 * 1000));
}

void lastsave(Call& call) {
  call.reply.integer(static_cast<std::int64_t>(call.server.backend().facts().durable_until_unix_s));
}

// Every node takes writes. But clients for Sentinel check the role of the node that they have got.
void role(Call& call) {
  Backend& backend = call.server.backend();
  const auto offset = static_cast<std::int64_t>(backend.replica().view(backend.now()).log_position);
  if (const auto master = call.server.sentinel().followed_master()) {
    call.reply.array(5);
    call.reply.bulk("slave");
    call.reply.bulk(master->host);
    call.reply.integer(master->port);
    call.reply.bulk("connected");
    call.reply.integer(offset);
    return;
  }
  call.reply.array(3);
  call.reply.bulk("master");
  call.reply.integer(offset);
  call.reply.array(0);
}

// ---------------------------------------------------------------- WAIT

// Reads a timeout and returns its end on the monotonic clock. If it is invalid, answers the error
// and returns nullopt.
std::optional<std::uint64_t> wait_until_us(const Call& call, std::size_t argument) {
  const auto timeout_ms = parse_integer(call[argument]);
  constexpr std::int64_t longest_ms = std::numeric_limits<std::int64_t>::max() / 2000;
  if (!timeout_ms || *timeout_ms > longest_ms) {
    call.reply.error("ERR timeout is not an integer or out of range");
    return std::nullopt;
  }
  if (*timeout_ms < 0) {
    call.reply.error("ERR timeout is negative");
    return std::nullopt;
  }
  return *timeout_ms == 0
             ? std::numeric_limits<std::uint64_t>::max()
             : call.session.request().arrived_us() + static_cast<std::uint64_t>(*timeout_ms) * 1000;
}

const VersionVector& awaited_version(const Call& call) {
  return call.session.blocked().awaited_version(call.server.backend().replica());
}

// True if the command goes on waiting. False after its deadline or CLIENT UNBLOCK, and within
// MULTI.
bool waits_on(const Call& call, std::uint64_t deadline_us,
              BlockReason reason = BlockReason::replication) {
  const bool within_multi = call.tx != nullptr;
  if (within_multi || call.session.blocked().interruption() ||
      call.server.backend().now().monotonic_us >= deadline_us) {
    return false;
  }
  call.server.backend().replica().hurry();
  call.server.backend().wake_by(deadline_us);
  call.session.block(reason);
  return true;
}

// WAIT: counts the peers that have applied everything that this node had applied when the command
// arrived. That includes the connection's own writes.
void wait(Call& call) {
  const auto wanted = call.integer(1);
  const auto deadline_us = wanted ? wait_until_us(call, 2) : std::nullopt;
  if (!deadline_us) {
    return;
  }
  const auto have = static_cast<std::int64_t>(
      call.server.backend().replica().members_with(awaited_version(call)));
  if (have >= *wanted || !waits_on(call, *deadline_us)) {
    call.reply.integer(have);
  }
}

// WAITAOF: whether this node has those writes on its disk, and how many peers have them on theirs.
void waitaof(Call& call) {
  const auto here = call.integer(1);
  const auto wanted = here ? call.integer(2) : std::nullopt;
  if (!wanted) {
    return;
  }
  if (*here < 0 || *here > 1 || *wanted < 0) {
    call.reply.error("ERR value is out of range, " +
                     std::string(*wanted < 0 ? "must be positive" : "must between 0 and 1"));
    return;
  }
  const auto deadline_us = wait_until_us(call, 3);
  if (!deadline_us) {
    return;
  }
  replica::Replica& replica = call.server.backend().replica();
  const bool is_first_run = !call.session.blocked().has_awaited_version();
  const VersionVector& upto = awaited_version(call);
  const std::int64_t own = replica.has_synced(upto) ? 1 : 0;
  if (is_first_run && own < *here) {
    replica.request_sync();
  }
  const auto others = static_cast<std::int64_t>(replica.members_synced(upto));
  if ((own >= *here && others >= *wanted) || !waits_on(call, *deadline_us)) {
    call.reply.array(2);
    call.reply.integer(own);
    call.reply.integer(others);
  }
}

// Answers when everything that this node had applied is on its disk.
void save(Call& call) {
  replica::Replica& replica = call.server.backend().replica();
  if (!call.session.blocked().has_awaited_version()) {
    replica.request_checkpoint();
  }
  constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();
  if (replica.has_synced(awaited_version(call)) || !waits_on(call, never, BlockReason::log_sync)) {
    call.reply.ok();
  }
}

// The log is always written. A checkpoint makes it shorter.
void bgsave(Call& call) {
  if (call.size() > 2 || (call.size() == 2 && !is_word(call[1], "SCHEDULE"))) {
    call.syntax_error();
    return;
  }
  call.server.backend().replica().request_checkpoint();
  call.reply.simple("Background saving started");
}

void bgrewriteaof(Call& call) {
  call.reply.simple(call.server.backend().rewrite_state()
                        ? "Background append only file rewriting started"
                        : "Background append only file rewriting scheduled");
}

void monitor(Call& call) {
  if (call.tx != nullptr) {
    call.reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
    return;
  }
  call.server.monitors().enter(call.session);
  call.reply.ok();
}

// ---------------------------------------------------------------- SHUTDOWN

// SAVE and NOSAVE do the same, because the log is synced in any case. NOW and FORCE have no effect,
// because SHUTDOWN never waits and cannot fail.
void shutdown(Call& call) {
  bool abort = false;
  bool save = false;
  bool nosave = false;
  for (const std::string_view word : call.args.subspan(1)) {
    if (is_word(word, "ABORT")) {
      abort = true;
    } else if (is_word(word, "SAVE")) {
      save = true;
    } else if (is_word(word, "NOSAVE")) {
      nosave = true;
    } else if (!is_word(word, "NOW") && !is_word(word, "FORCE")) {
      call.syntax_error();
      return;
    }
  }
  if ((abort && call.size() > 2) || (save && nosave)) {
    call.syntax_error();
  } else if (abort) {
    call.reply.error("ERR No shutdown in progress.");
  } else {
    call.session.client.awaits_shutdown = true;
    call.session.close();
    call.server.backend().shut_down();
  }
}

// ---------------------------------------------------------------- MEMORY

void memory_doctor(Call& call) {
  const NodeFacts facts = call.server.backend().facts();
  call.reply.verbatim("The process takes " + std::to_string(facts.memory_bytes) +
                      " bytes; the tables that hold data in memory are bound to " +
                      std::to_string(facts.memory_limit) +
                      " (--memory). What they do not hold is read from disk.\n");
}

// Figures that also exist in Redis have Redis's names.
void memory_stats(Call& call) {
  Backend& backend = call.server.backend();
  const replica::View view = backend.replica().view(backend.now());
  std::size_t clients = 0;
  for (const auto& [id, session] : call.server.sessions()) {
    clients += session->memory_bytes();
  }
  const std::array<std::pair<std::string_view, std::uint64_t>, 4> figures{{
      {"total.allocated", backend.facts().memory_bytes},
      {"clients.normal", clients},
      {"dataset.bytes", view.table_bytes},
      {"replication.backlog", view.held_bytes},
  }};
  call.reply.map(figures.size());
  for (const auto& [name, value] : figures) {
    call.reply.bulk(name);
    call.reply.integer(static_cast<std::int64_t>(value));
  }
}

// Estimates the memory of a cell: its name, its values, and the overhead of each.
std::size_t bytes_of(const CellName& name, const CellValue& value) {
  constexpr std::size_t of_cell = 64;
  constexpr std::size_t of_part = 32;
  std::size_t bytes = of_cell + name.subkey().size();
  if (const auto* totals = std::get_if<OriginTotals>(&value)) {
    return bytes + totals->parts().size() * of_part;
  }
  for (const Sibling& sibling : std::get<DottedCell>(value).siblings()) {
    bytes += of_part + sibling.bytes.size();
  }
  return bytes;
}

void memory_usage(Call& call) {
  std::int64_t samples = 5;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (!is_word(call[i], "SAMPLES") || i + 1 == call.size()) {
      call.syntax_error();
      return;
    }
    const auto count = call.integer(++i);
    if (!count) {
      return;
    }
    if (*count < 0) {
      call.syntax_error();
      return;
    }
    samples = *count == 0 ? std::numeric_limits<std::int64_t>::max() : *count;
  }
  const replica::Object object = call.object(call[2]);
  if (!object.exists()) {
    call.reply.nil();
    return;
  }
  const ObjectType type = object.type();
  // Single cells count in full. Elements are estimated from the first ones.
  std::size_t bytes = call[2].size();
  std::int64_t seen = 0;
  std::size_t bytes_of_seen = 0;
  call.tx->for_each(ObjectKey{call.db, call[2]}, CellName::first_at(CellKind::header),
                    CellKind{0xFF}, [&](const CellName& name, const CellValue& value) {
                      if (!is_element(name.kind())) {
                        bytes += bytes_of(name, value);
                        return replica::MemTable::Walk::on;
                      }
                      bytes_of_seen += bytes_of(name, value);
                      return ++seen < samples ? replica::MemTable::Walk::on
                                              : replica::MemTable::Walk::stop;
                    });
  if (seen > 0) {
    const auto all = static_cast<std::size_t>(std::max(object.size(type), seen));
    bytes += bytes_of_seen / static_cast<std::size_t>(seen) * all;
  }
  call.reply.integer(static_cast<std::int64_t>(bytes));
}

}  // namespace

CommandRows server_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"time", time, 1, loading | stale | fast | repeatable, no_keys,
     Group::server, "2.6.0", ReplyShape::array, "",
     "The time of the server", "O(1)"},
    {"lastsave", lastsave, 1, loading | stale | fast | acl_admin, no_keys,
     Group::server, "1.0.0", ReplyShape::integer, "",
     "The time up to which all data is durable", "O(1)"},
    {"save", save, 1, admin | noscript | no_async_loading | no_multi, no_keys,
     Group::server, "1.0.0", ReplyShape::ok, "",
     "Returns when everything is on disk", "O(N) for what has changed"},
    {"bgsave", bgsave, -1, admin | noscript | no_async_loading, no_keys,
     Group::server, "1.0.0", ReplyShape::status, "[SCHEDULE]",
     "Begins a checkpoint", "O(1)"},
    {"bgrewriteaof", bgrewriteaof, 1, admin | noscript | no_async_loading, no_keys,
     Group::server, "1.0.0", ReplyShape::status, "",
     "Begins to compact and compress the data on this node's disk",
     "O(1), and O(N) for all data in the background"},
    {"role", role, 1, noscript | loading | stale | fast | acl_admin, no_keys,
     Group::server, "2.8.12", ReplyShape::array, "",
     "The replication role of the server", "O(1)"},
    {"memory", nullptr, -2, no_flags, no_keys,
     Group::server, "4.0.0", ReplyShape::mixed, "subcommand ...",
     "Use of memory", "that of the subcommand"},
    {"memory|doctor", memory_doctor, 2, no_flags, no_keys,
     Group::server, "4.0.0", ReplyShape::text, "",
     "A report on memory", "O(1)"},
    {"memory|help", container_help, 2, loading | stale, no_keys,
     Group::server, "4.0.0", ReplyShape::array, "",
     "Help on MEMORY", "O(1)"},
    {"memory|stats", memory_stats, 2, no_flags, no_keys,
     Group::server, "4.0.0", ReplyShape::map, "",
     "Memory in use, by purpose", "O(N) for all connections"},
    {"memory|usage", memory_usage, -3, readonly | on_data | no_touch, key_range(2, 2, 1, "RO"),
     Group::server, "4.0.0", ReplyShape::integer_or_nil, "key [SAMPLES count]",
     "The approximate memory of a key", "O(1)"},
    {"wait", wait, 3, noscript | acl_connection, no_keys,
     Group::generic, "3.0.0", ReplyShape::integer, "numreplicas timeout",
     "Waits until peers have this connection's writes", "O(1)",
     "Counts the nodes that have applied this connection's writes; unreachable nodes are not "
     "among them."},
    {"monitor", monitor, 1, admin | noscript | loading | stale | per_connection, no_keys,
     Group::server, "1.0.0", ReplyShape::ok, "",
     "Sends every command that the server runs, until the connection ends",
     "O(1), and O(1) for every command that runs"},
    {"shutdown", shutdown, -1, admin | noscript | loading | stale | no_multi | allow_busy |
     per_connection, no_keys,
     Group::server, "1.0.0", ReplyShape::none, "[NOSAVE|SAVE] [NOW] [FORCE] [ABORT]",
     "Stops the server", "O(1)"},
    {"waitaof", waitaof, 4, noscript, no_keys,
     Group::starling, "7.2.0", ReplyShape::array, "numlocal numreplicas timeout",
     "Waits until this connection's writes are on disk, here and at peers: a command of Redis 7.2",
     "O(1)",
     "Counts the nodes that have this connection's writes on disk; unreachable nodes are not "
     "among them."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
