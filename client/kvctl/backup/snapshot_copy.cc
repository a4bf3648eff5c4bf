#include "client/kvctl/backup/snapshot_copy.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <iterator>

#include <fmt/format.h>

#include "client/kvctl/backup/new_backup.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/os/pace.h"
#include "common/try.h"
#include "crdt/varint.h"

namespace starling::backup {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t page_bytes = 256 << 10;  // of records: a large answer would delay others

// The node reads two parts of the key space at the same time, because most of the work is to read
// and compress. There are twice as many parts, so that neither thread waits for the next request.
class SnapshotCopy {
 public:
  SnapshotCopy(cli::Session& session, BackupWriter& writer, const BackupFile* earlier,
               const CopyOptions& options)
      : session_(session),
        node_(backup_queries(session)),
        writer_(writer),
        earlier_(earlier),
        options_(options),
        backup_(writer, earlier) {}

  std::expected<Index, cli::Failure> run() {
    index_.cluster = options_.node.cluster;
    index_.predecessors = options_.node.predecessors;
    index_.slots = options_.node.slots;
    index_.node = options_.node.name;
    index_.is_of_corrupt_node = options_.node.is_corrupt;
    KnownBlocks nothing(nullptr);
    Part opening{.known = std::move(nothing)};
    opening.answer = request(opening, "", 0);
    auto opened = decoded(node_.await(opening.answer));
    if (!opened || !take_about(opening, *opened)) {
      return std::unexpected(not_readable(opened));
    }
    std::vector<Part> parts;
    if (!opened->cursor.empty()) {  // else there are no keys
      for (std::uint64_t i = 0; i < part_count; ++i) {
        parts.push_back(
            {.first = i * part_places, .known = KnownBlocks(earlier_, i * part_places)});
        const std::uint64_t behind = i + 1 == part_count ? 0 : (i + 1) * part_places;
        parts.back().answer =
            request(parts.back(), opened->cursor, page_bytes, range_of(parts.back().first, behind));
      }
    }
    for (bool more = !parts.empty(); more;) {
      more = false;
      for (Part& part : parts) {
        if (part.answer.valid()) {
          if (auto failure = take_page(part)) {
            return std::unexpected(std::move(*failure));
          }
          more = more || part.answer.valid();
        }
      }
      show_progress(parts);
    }
    progress_.reset();
    return finish(parts);
  }

 private:
  static constexpr std::uint64_t places = std::uint64_t{1} << 48;  // key hashes
  static constexpr std::uint64_t part_count = 4;
  static constexpr std::uint64_t part_places = places / part_count;

  struct Part {
    std::uint64_t first = 0;  // key hash
    KnownBlocks known;
    std::future<Result<Reply>> answer{};  // invalid once all pages have come
    std::vector<IndexEntry> blocks{};
    std::uint64_t place = 0;      // of the last block
    std::uint64_t keys_seen = 0;  // by the node
  };

  static std::string range_of(std::uint64_t first, std::uint64_t behind) {
    std::string range;
    put_be(range, first);
    put_be(range, behind);
    return range;
  }

  std::future<Result<Reply>> request(const Part& part, const std::string& cursor,
                                     std::int64_t bytes, const std::string& range = {}) {
    Command command{.code = CommandCode::backup, .args = {cursor, part.known.next()}};
    command.number = bytes;
    if (!range.empty()) {
      command.args.push_back(range);
    }
    return node_.start({std::move(command)});
  }

  static Result<Page> decoded(Result<Reply> reply) {
    return reply ? decode<Page>(std::move(reply->values.front()))
                 : std::unexpected(std::move(reply.error()));
  }

  cli::Failure not_readable(const Result<Page>& page) const {
    return failure_of(page ? Error{ErrorCode::protocol, "the node's reply is not part of a backup"}
                           : page.error(),
                      "backup", session_);
  }

  // The first item of a page is about the snapshot.
  bool take_about(Part& part, const Page& page) {
    if (page.items.empty()) {
      return false;
    }
    ByteReader about(page.items.front());
    index_.time_ms = static_cast<std::int64_t>(about.be<std::uint64_t>());
    part.keys_seen += about.varint();
    const std::uint64_t stored = about.varint();
    keys_stored_ = stored == 0 ? std::nullopt : std::optional(stored - 1);
    index_.cut = about.rest();
    return about.ok();
  }

  std::optional<cli::Failure> take_page(Part& part) {
    const auto page = decoded(node_.await(part.answer));
    if (!page && has_lost_snapshot(page.error())) {
      return lost_snapshot(page.error(), session_);
    }
    if (!page || !take_about(part, *page)) {
      return not_readable(page);
    }
    std::vector<std::pair<Block, const IndexEntry*>> blocks;
    for (std::size_t i = 1; i < page->items.size(); ++i) {
      auto block = decode_block(page->items[i]);
      const IndexEntry* entry = block ? part.known.see(block->head) : nullptr;
      if (!block || (block->compressed.empty() && entry == nullptr)) {
        return not_readable(page);
      }
      blocks.emplace_back(std::move(*block), entry);
    }
    if (!page->cursor.empty()) {
      constexpr auto longest_rest = 10s;  // the node drops a snapshot that nobody reads for 30 s
      pace_.wait(bytes_ + page_bytes, longest_rest);
      part.answer = request(part, page->cursor, page_bytes);  // the node reads on meanwhile
    }
    for (std::size_t i = 0; i < blocks.size(); ++i) {
      if (auto added = add(part, blocks[i].first, page->items[i + 1], blocks[i].second); !added) {
        return failure_of(added.error(), "backup");
      }
    }
    return std::nullopt;
  }

  FileResult<void> add(Part& part, const Block& block, std::string_view bytes,
                       const IndexEntry* earlier) {
    keys_ += block.head.keys;
    bytes_ += block.head.bytes;
    part.place = block.head.place;
    const auto entry =
        TRY(earlier != nullptr ? backup_.reuse(*earlier) : backup_.store(block.head, bytes));
    part.blocks.push_back(entry);
    return {};
  }

  // Keys come in the order of their hashes, so the last ones tell which part is done.
  void show_progress(const std::vector<Part>& parts) {
    std::uint64_t done = 0;
    for (const Part& part : parts) {
      done += part.place - std::min(part.place, part.first);
    }
    if (!progress_ && done > 0) {
      const double share = static_cast<double>(done) / static_cast<double>(places);
      progress_.emplace(static_cast<std::uint64_t>(static_cast<double>(keys_) / share),
                        cli::Progress::Unit::keys);
    }
    if (progress_) {
      progress_->show(keys_, keys_, cli::human_bytes(writer_.bytes()));
    }
  }

  // A scan may end too early without an error, so the keys are compared with a count.
  std::expected<Index, cli::Failure> finish(std::vector<Part>& parts) {
    std::uint64_t seen = 0;
    for (Part& part : parts) {
      seen += part.keys_seen;
      std::ranges::move(part.blocks, std::back_inserter(index_.blocks));
    }
    if (keys_stored_ && seen != *keys_stored_) {
      return std::unexpected(
          failure_of(Error{ErrorCode::storage,
                           fmt::format("the node has read {} keys where {} were counted: its "
                                       "stored data is corrupt; make the backup at another member",
                                       seen, *keys_stored_)},
                     "backup", session_));
    }
    return finish_backup(session_, options_.node, writer_, std::move(index_));
  }

  cli::Session& session_;
  NodeQueries node_;
  BackupWriter& writer_;
  const BackupFile* earlier_;
  CopyOptions options_;
  NewBackup backup_;
  Index& index_ = backup_.index();
  std::optional<std::uint64_t> keys_stored_;
  std::uint64_t keys_ = 0;
  std::uint64_t bytes_ = 0;
  cli::Pace pace_{options_.mib_per_second << 20};
  std::optional<cli::Progress> progress_;
};

}  // namespace

// ---------------------------------------------------------------- known blocks

KnownBlocks::KnownBlocks(const BackupFile* earlier, std::uint64_t from) {
  if (earlier != nullptr) {
    blocks_ = &earlier->index().blocks;
    for (std::size_t i = 0; i < blocks_->size(); ++i) {
      by_hash_.emplace((*blocks_)[i].head.hash, i);
      next_ += (*blocks_)[i].head.place < from ? 1 : 0;
    }
  }
}

std::string KnownBlocks::next() const {
  constexpr std::size_t max = 128;  // many more than a page has
  std::string hashes;
  for (std::size_t i = next_; blocks_ != nullptr && i < std::min(next_ + max, blocks_->size());
       ++i) {
    hashes += (*blocks_)[i].head.hash;
  }
  return hashes;
}

const IndexEntry* KnownBlocks::see(const BlockHead& head) {
  if (blocks_ == nullptr) {
    return nullptr;
  }
  if (const auto found = by_hash_.find(head.hash); found != by_hash_.end()) {
    next_ = found->second + 1;
    return &(*blocks_)[found->second];
  }
  while (next_ < blocks_->size() && (*blocks_)[next_].head.place < head.place) {
    ++next_;
  }
  return nullptr;
}

// ---------------------------------------------------------------- failures

cli::Failure failure_of(const Error& error, std::string_view command, const cli::Session& session,
                        bool is_greeted) {
  cli::Failure failure =
      cli::describe(error, command, session.where(), is_greeted || session.greeted());
  if (error.code == ErrorCode::unsupported) {
    failure.what =
        fmt::format("{}: this node is of an older version, which cannot do this", command);
    failure.cause = "the cluster is being upgraded";
    failure.advice = "upgrade the node, or name one of the new version with -n ADDR";
  }
  return failure;
}

cli::Failure failure_of(const FileProblem& problem, std::string_view command) {
  return {.exit = cli::exit_failed,
          .code = "file",
          .what = fmt::format("{}: {}", command, problem.what),
          .where = problem.where,
          .cause = problem.cause,
          .advice = problem.advice};
}

// A node refuses the cursor of a snapshot that it does not have as a bad request.
bool has_lost_snapshot(const Error& error) {
  return error.code == ErrorCode::unreachable || error.code == ErrorCode::bad_request;
}

cli::Failure lost_snapshot(const Error& error, const cli::Session& session) {
  cli::Failure failure = failure_of(error, "backup", session);
  const bool is_unreachable = error.code == ErrorCode::unreachable;
  failure.what = is_unreachable
                     ? "backup: the node became unreachable during the backup: " + error.message
                     : "backup: the node no longer has the snapshot of this backup";
  failure.cause = is_unreachable ? "it has stopped, or the network has failed"
                                 : "it has restarted, or kvctl has asked for no page for 30 s";
  failure.advice = "run the backup again; earlier backups are unaffected";
  return failure;
}

CallOptions backup_call_options(const cli::Session& session) {
  return {.deadline = session.globals().timeout_or(5min)};
}

NodeQueries backup_queries(cli::Session& session) {
  return {session, session.client(), "backup", "up to 5 minutes, or as long as --timeout says",
          backup_call_options(session)};
}

std::expected<Index, cli::Failure> finish_backup(cli::Session& session, const NodeFacts& before,
                                                 BackupWriter& writer, Index index) {
  NodeQueries node = backup_queries(session);
  const auto facts = ask_facts(node);
  auto ends = facts ? ask_sealed_ends(node) : std::unexpected(facts.error());
  if (!ends) {
    return std::unexpected(failure_of(ends.error(), "backup", session));
  }
  if (!before.is_corrupt && (facts->is_corrupt || facts->corrupt_at_ms > before.corrupt_at_ms)) {
    return std::unexpected(corrupt_node(session, "backup"));
  }
  index.ends = std::move(*ends);
  if (auto finished = writer.finish(index); !finished) {
    return std::unexpected(failure_of(finished.error(), "backup"));
  }
  return index;
}

cli::Failure corrupt_node(const cli::Session& session, std::string_view command) {
  cli::Failure failure = failure_of(
      Error{ErrorCode::storage, "this node has found corrupt data, so its state may lack keys"},
      command, session);
  failure.advice =
      "name another member with -n ADDR, or wait for the repair; `kvctl backup NAME.backup` saves "
      "the state of this node in a new file";
  return failure;
}

std::expected<Index, cli::Failure> copy_snapshot(cli::Session& session, BackupWriter& writer,
                                                 const BackupFile* earlier,
                                                 const CopyOptions& options) {
  return SnapshotCopy(session, writer, earlier, options).run();
}

}  // namespace starling::backup
