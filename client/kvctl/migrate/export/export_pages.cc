#include "client/kvctl/migrate/export/export_pages.h"

#include <chrono>
#include <condition_variable>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/key_page.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "common/try.h"

namespace starling::cli {
namespace {

Command page_command(const std::string& cursor, std::int64_t since_ms, std::int64_t bytes) {
  return {.code = CommandCode::export_,
          .db = 0,
          .key = {},
          .args = {cursor, std::to_string(since_ms)},
          .number = bytes};
}

}  // namespace

void warn_of_missing_data(Shards& shards) {
  for (Shard& shard : shards) {
    const StatusView status = status_of_node(shard.session);
    if (status.is_corrupt) {
      print_note(shard.session.globals(), "export",
                 fmt::format("warning: {} has found corrupt data, so the export may lack items",
                             status.name));
    }
    std::vector<std::string> names;
    for (const MemberView& member : status.members) {
      if (member.is_unreachable()) {
        names.push_back(member.name);
      }
    }
    if (!names.empty()) {
      print_note(shard.session.globals(), "export",
                 fmt::format("warning: {} cannot reach {}, so the export lacks writes that only "
                             "the other side has",
                             status.name, fmt::join(names, ", ")));
    }
  }
}

ExportPages::ExportPages(Shards& shards)
    : shards_(shards),
      options_{.deadline = shards.front().session.globals().timeout_or(page_timeout)},
      keeper_([this](const std::stop_token& stop) { keep_snapshot(stop); }) {}

Result<std::vector<std::string>> ExportPages::next(std::int64_t since_ms) {
  constexpr std::int64_t page_bytes = 1 << 20;
  if (std::exchange(has_begun_, true) && cursor_.empty()) {
    const std::scoped_lock lock(mutex_);
    ++shard_;
  }
  auto page =
      TRY(session().client().call<Page>(page_command(cursor_, since_ms, page_bytes), options_));
  // The first page fixes the snapshot and its slots.
  TRY(cursor_.empty() ? check_unchanged(shards_[shard_]) : Result<void>());
  std::erase_if(page.items, [](const std::string& line) {
    return line.starts_with(R"({"db":254,"key":"follow )");
  });
  const std::scoped_lock lock(mutex_);
  cursor_ = std::move(page.cursor);
  return std::move(page.items);
}

void ExportPages::keep_snapshot(const std::stop_token& stop) {
  constexpr std::chrono::seconds interval(10);
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex_);
  while (!stopped.wait_for(lock, stop, interval, [&] { return stop.stop_requested(); })) {
    if (!cursor_.empty()) {
      (void)session().client().start({page_command(cursor_, 0, 1)});
    }
  }
}

}  // namespace starling::cli
