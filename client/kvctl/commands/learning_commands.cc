// Help, completion and the demo.
#include "client/kvctl/commands/command_lists.h"

namespace starling::cli {

std::vector<CommandSpec> learning_commands() {
  return {
      {.name = "demo",
       .group = "Learning",
       .summary = "run a guided demo, or a local cluster of shards",
       .positionals = {},
       .options = {{"--auto", "", "run without prompts"},
                   {"--shards", "N", "start N shards instead, which run until Ctrl-C"},
                   {"--members", "M", "the members of each shard; default: 1"},
                   {"--tls", "", "use TLS, with generated certificates"},
                   {"--kvd", "FILE", "the server program (the kvd beside kvctl)"}},
       .details = "Writes, partitions a node, writes a counter and tries a lock on both sides, "
                  "heals the partition, and "
                  "explains the result. Nodes and data are removed afterwards, also after Ctrl-C.",
       .examples = "kvctl demo\nkvctl demo --auto\nkvctl demo --shards 3 --members 2",
       .run = run_demo},
      {.name = "help",
       .group = "Learning",
       .summary = "explain a command",
       .positionals =
           {{.name = "COMMAND", .kind = ArgKind::word, .optional = true, .words = "@commands"}},
       .options = {},
       .details = "",
       .examples = "kvctl help import",
       .run = run_help},
      {.name = "completion",
       .group = "Learning",
       .summary = "print completions for a shell",
       .positionals = {{.name = "SHELL", .kind = ArgKind::word, .words = "bash zsh fish"}},
       .options = {},
       .details = "For bash, zsh and fish. The Debian package installs them.",
       .examples = "source <(kvctl completion bash)\nkvctl completion fish | source",
       .run = run_completion},
      {.name = "version",
       .group = "Learning",
       .summary = "print the version",
       .positionals = {},
       .options = {},
       .details = "",
       .examples = "kvctl version",
       .run = run_version},
  };
}

}  // namespace starling::cli
