// Reads pages from a node: of an export, or of key names.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/command_table.h"
#include "client/cli/parse.h"

namespace starling::cli {

// The first page waits until the node has written a checkpoint of everything in memory.
inline constexpr std::chrono::milliseconds page_patience = std::chrono::minutes(5);

// Returns the next names of keys that begin with `prefix`. Pass an empty cursor for the first page;
// the last page returns an empty cursor.
inline Result<Page> key_page(Session& session, std::uint8_t db, std::string prefix,
                             const std::string& cursor, std::int64_t limit) {
  return session.client().call<Page>({.code = CommandCode::scan,
                                      .db = db,
                                      .key = std::move(prefix),
                                      .args = {cursor},
                                      .number = limit},
                                     {.deadline = session.globals().timeout_or(page_patience)});
}

// Returns the next lines of NDJSON, about 1 MiB. The notes of imports are left out. Times to
// live count from `since_ms` (Unix time); without it from the moment at which the node reads.
inline Result<Page> export_page(Session& session, const std::string& cursor,
                                std::int64_t since_ms = 0) {
  auto page =
      session.client().call<Page>({.code = CommandCode::export_,
                                   .db = 0,
                                   .key = {},
                                   .args = {cursor, std::to_string(since_ms)},
                                   .number = 1 << 20},
                                  {.deadline = session.globals().timeout_or(page_patience)});
  if (page) {
    std::erase_if(page->items, [](const std::string& line) {
      return line.starts_with(R"({"db":254,"key":"follow )");
    });
  }
  return page;
}

}  // namespace starling::cli
