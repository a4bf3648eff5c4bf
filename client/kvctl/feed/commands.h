// The commands that follow the change feed.
#pragma once

#include "client/kvctl/base/command.h"

namespace starling::cli {

int run_watch(Session& session, const Invocation& call);
int run_mirror(Session& session, const Invocation& call);
int run_mqtt(Session& session, const Invocation& call);

}  // namespace starling::cli
