#include "server/replica/snapshots/file_backups.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "crdt/varint.h"
#include "server/replica/checkpoint/pages/backup_context.h"
#include "storage/state_files.h"

namespace starling::replica {
namespace {

wire::Error storage_error(const StoreError& error) {
  const bool is_full = error.code == StoreError::Code::no_space;
  return {is_full ? wire::ErrorCode::no_space : wire::ErrorCode::storage, error.message};
}

std::vector<std::string> description(const SnapshotJobDone& done, const BackupContext& context) {
  std::string about;
  put_be(about, static_cast<std::uint64_t>(to_wall(context.now_ms, context.clocks.get())));
  put_bytes(about, context.encode());
  put_version_vector(about, done.applied);
  std::vector<std::string> items{done.files->folder(), std::move(about)};
  std::ranges::copy(done.files->names(), std::back_inserter(items));
  return items;
}

std::string keys_and_sizes(std::optional<std::uint64_t> keys, const StateFiles& files) {
  std::string out;
  put_varint(out, keys ? *keys + 1 : 0);
  for (const std::uint64_t size : files.sizes()) {
    put_varint(out, size);
  }
  return out;
}

}  // namespace

void FileBackups::serve(const ClientRequest& request, const wire::Command& command, Now now) {
  if (jobs_.full()) {
    pending_.refuse(request, {wire::ErrorCode::busy, "too many scans are running; retry later"});
    return;
  }
  if (command.args.empty()) {
    begin(request, now);
    return;
  }
  const auto folder = folders_.find(command.args[0]);
  if (folder == folders_.end()) {
    pending_.refuse(request, {wire::ErrorCode::bad_request,
                              "this backup was not continued for too long; start it again"});
  } else if (command.args.size() == 1) {
    end(folder);
    pending_.reply(request, wire::Ok{});
  } else {
    folder->second.used_us = now.monotonic_us;
    check_or_read(request, folder->second, command.args);
  }
}

void FileBackups::begin(const ClientRequest& request, Now now) {
  if (folders_.size() + beginning_ >= max_folders) {
    pending_.refuse(request, {wire::ErrorCode::busy, "too many backups are running; retry later"});
    return;
  }
  BackupContext context{.now_ms = group_.deadline_clocks().now_ms(now),
                        .clocks = group_.deadline_clocks().shared_offsets()};
  SnapshotJob::Params job;
  job.kind = SnapshotJobKind::files;
  ++beginning_;
  jobs_.add(std::move(job), [this, context, delay = store_.delay_compactions(), client = request.id,
                             number = request.request.id](SnapshotJobDone done, Now then) mutable {
    --beginning_;
    if (done.error) {
      pending_.reply(client, number, {storage_error(*done.error)});
      return;
    }
    context.format = store_.format();  // it is raised before the rows that need it
    pending_.reply(client, number, {description(done, context)});
    folders_[done.files->folder()] = {done.files, std::move(delay), then.monotonic_us,
                                      done.keys_stored};
  });
}

// Arguments: the folder, a name, and for a read the offset. An empty name only keeps the folder.
void FileBackups::check_or_read(const ClientRequest& request, const Folder& folder,
                                const std::vector<std::string>& args) {
  constexpr std::size_t piece_bytes = 1u << 20;
  const std::string& name = args[1];
  const bool reads = args.size() > 2;
  if (reads && name.empty()) {
    pending_.reply(request, keys_and_sizes(folder.keys, *folder.files));
    return;
  }
  if (reads && args[2].size() != sizeof(std::uint64_t)) {
    pending_.refuse(request, {wire::ErrorCode::bad_request, "the offset must have eight bytes"});
    return;
  }
  if (!name.empty() && !std::ranges::binary_search(folder.files->names(), name)) {
    pending_.refuse(request, {wire::ErrorCode::bad_request, "this backup has no such file"});
    return;
  }
  SnapshotJob::Params job;
  job.kind = SnapshotJobKind::files;
  job.files = folder.files;
  job.cursor = reads ? args[2] + name : name;
  job.limit = reads ? piece_bytes : 0;
  jobs_.add(std::move(job), [this, reads, client = request.id, number = request.request.id](
                                SnapshotJobDone done, Now) {
    pending_.reply(client, number,
                   {done.error ? wire::Result(storage_error(*done.error))
                    : reads    ? wire::Result(std::move(done.rows))
                               : wire::Ok{}});
  });
}

// The last link of a file takes long to delete, so another thread does that.
FileBackups::Folders::iterator FileBackups::end(Folders::iterator folder) {
  group_.memtable().garbage().add(std::move(folder->second.files), LazyFree::many);
  return folders_.erase(folder);
}

void FileBackups::end_idle(Now now) {
  for (auto folder = folders_.begin(); folder != folders_.end();) {
    const bool is_idle = folder->second.used_us + longest_pause_us < now.monotonic_us;
    folder = is_idle ? end(folder) : std::next(folder);
  }
}

}  // namespace starling::replica
