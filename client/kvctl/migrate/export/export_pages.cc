#include "client/kvctl/migrate/export/export_pages.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <iterator>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/key_page.h"
#include "client/kvctl/base/mirror_keys.h"
#include "client/kvctl/base/node_answers.h"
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

// A line begins like {"db":0,"key":"name", or has {"b64":"…"} for a key that is no text.
// `in_base64` is that form of the prefix "starling.mirror:up".
bool has_upload_state(std::string_view line) {
  constexpr std::string_view field = R"("key":)";
  constexpr std::string_view in_base64 = R"({"b64":"c3RhcmxpbmcubWlycm9yOnVw)";
  const std::size_t place = line.find(field);
  const std::string_view key = place == line.npos ? "" : line.substr(place + field.size());
  return key.starts_with('"') ? is_upload_state(key.substr(1)) : key.starts_with(in_base64);
}

}  // namespace

void warn_of_missing_data(Shards& shards) {
  for (Shard& shard : shards) {
    const StatusView status = status_of_node(shard.session);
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
  std::ranges::copy_if(page.items, std::back_inserter(upload_states_), has_upload_state);
  std::erase_if(page.items, has_upload_state);
  {
    const std::scoped_lock lock(mutex_);
    cursor_ = std::move(page.cursor);
  }
  TRY(cursor_.empty() ? check_for_corruption() : Result<void>());
  if (!has_more() && !has_met_corruption_) {
    page.items.append_range(upload_states_);
  }
  return std::move(page.items);
}

// After the last page of a shard, because the node may find the corruption during the export.
Result<void> ExportPages::check_for_corruption() {
  const StatusView status = TRY(ask_overview(session().client(), options_));
  if (status.is_corrupt) {
    has_met_corruption_ = true;
    print_note(session().globals(), "export",
               fmt::format("warning: {} has found corrupt data, so the export may lack items",
                           status.name));
  }
  return {};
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
