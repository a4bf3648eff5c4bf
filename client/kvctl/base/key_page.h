// Reads the names of keys from a node, page by page.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "client/kvctl/base/command.h"

namespace starling::cli {

// The first page waits until the node has written a checkpoint of everything in memory.
inline constexpr std::chrono::milliseconds page_timeout = std::chrono::minutes(5);

// Returns the next names of keys that begin with `prefix`. Pass an empty cursor for the first page;
// the last page returns an empty cursor.
inline Result<Page> key_page(Session& session, std::uint8_t db, std::string prefix,
                             const std::string& cursor, std::int64_t limit) {
  return session.client().call<Page>({.code = CommandCode::scan,
                                      .db = db,
                                      .key = std::move(prefix),
                                      .args = {cursor},
                                      .number = limit},
                                     {.deadline = session.globals().timeout_or(page_timeout)});
}

}  // namespace starling::cli
