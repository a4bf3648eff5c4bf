// Loads append-only files of Redis.
#pragma once

#include <string>
#include <string_view>

#include "client/kvctl/base/command.h"
#include "client/kvctl/os/byte_source.h"

namespace starling::cli {

// True if a file that begins with these bytes, and is no dump, holds commands.
[[nodiscard]] bool is_append_only_file(std::string_view first_bytes);

// Both return the exit code. A key replaces what the node has under its name.
int import_append_only_file(Session& session, const Invocation& call, const std::string& path,
                            ByteSource source);
int import_append_only_folder(Session& session, const Invocation& call, const std::string& path);

}  // namespace starling::cli
