// The functions that run `kvctl backup`, `kvctl restore` and `kvctl log`.
#pragma once

#include "client/kvctl/base/command.h"

namespace starling::backup {

int run_backup(cli::Session& session, const cli::Invocation& call);
int verify_backups(const cli::Globals& globals, const cli::Invocation& call);
int run_log(cli::Session& session, const cli::Invocation& call);
int run_restore(cli::Session& session, const cli::Invocation& call);

}  // namespace starling::backup
