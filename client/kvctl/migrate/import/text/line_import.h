// Loads the records of a text file into a node.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <string>

#include "client/kvctl/base/command.h"
#include "client/kvctl/migrate/import/text/records.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/os/byte_source.h"

namespace starling::cli {

struct LineImportOptions {
  std::string path;
  std::uint64_t session = 0;
  bool may_run_again = false;       // true if the session has a name
  bool options_shape_keys = false;  // as --key and --db do: the text alone does not name the keys
  std::uint64_t batch_lines = 100;
  std::uint64_t batch_bytes = 256u << 10;
  std::string journal{};
  ImportOptions common{};
  // The probable cause of a wrong record, and its fix.
  std::string likely = "the line is not in the form that `kvctl export` writes";
};

[[nodiscard]] std::expected<LineImportOptions, Failure> line_import_options(Session& session,
                                                                            const Invocation& call);

// Returns the exit code. `source` is where the records come from; it tells the progress.
int import_records(Session& session, LineImportOptions options, const NextRecord& next,
                   const ByteSource& source);

}  // namespace starling::cli
