// kvctl export.
#pragma once

#include "client/kvctl/base/command.h"

namespace starling::cli {

int run_export(Session& session, const Invocation& call);

}  // namespace starling::cli
