// kvctl import.
#pragma once

#include "client/kvctl/base/command.h"

namespace starling::cli {

int run_import(Session& session, const Invocation& call);

}  // namespace starling::cli
