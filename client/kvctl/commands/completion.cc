// Generates the completion scripts from the command table.
#include "client/kvctl/commands/completion.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {
namespace {

std::string spellings(std::span<const OptionSpec> options, bool only_with_value) {
  std::string words;
  for (const OptionSpec& option : options) {
    if (only_with_value && option.value.empty()) {
      continue;
    }
    std::string_view name = option.name;
    while (!name.empty()) {
      const std::size_t end = std::min(name.find(','), name.size());
      words += fmt::format("{}{}", words.empty() ? "" : " ", name.substr(0, end));
      name.remove_prefix(std::min(end + 1, name.size()));
    }
  }
  return words;
}

std::string joined(const std::vector<std::string>& words) {
  return fmt::format("{}", fmt::join(words, " "));
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(separator), text.size());
    parts.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

std::string words_of(const Positional& positional) {
  return positional.words == "@commands" ? joined(command_names()) : std::string(positional.words);
}

// The text between single quotes of a shell. `special` are characters that need a backslash there.
std::string quoted(std::string_view text, std::string_view special = {}) {
  std::string out;
  for (const char c : text) {
    if (c == '\'') {
      out += "'\\''";
      continue;
    }
    if (special.contains(c)) {
      out += '\\';
    }
    out += c;
  }
  return out;
}

// Returns the `case` branches that complete the arguments of a command, one for each position.
std::string argument_case(const CommandSpec& command) {
  std::string lines;
  std::size_t position = 0;
  for (const Positional& positional : command.positionals) {
    std::string reply;
    if (positional.kind == ArgKind::key) {
      reply = "_kvctl_keys";
    } else if (positional.kind == ArgKind::file) {
      reply = "COMPREPLY=($(compgen -f -- \"$cur\"))";
    } else if (positional.kind == ArgKind::word) {
      reply = fmt::format("COMPREPLY=($(compgen -W '{}' -- \"$cur\"))", words_of(positional));
    }
    if (!reply.empty()) {
      lines += fmt::format("    {}:{}) {} ;;\n", command.name,
                           positional.repeated ? "*" : std::to_string(position), reply);
    }
    ++position;
  }
  return lines;
}

std::string bash_completion() {
  std::string with_value = spellings(global_options(), true);
  std::string options;
  std::string arguments;
  for (const CommandSpec& command : command_table()) {
    arguments += argument_case(command);
    if (!command.options.empty()) {
      options += fmt::format("    {}) options+=' {}' ;;\n", command.name,
                             spellings(command.options, false));
      with_value += " " + spellings(command.options, true);
    }
  }
  return fmt::format(
      R"(# bash completion for kvctl; made by `kvctl completion bash`.
_kvctl_keys() {{
  local IFS=$'\n'
  COMPREPLY=($(kvctl "${{node[@]}}" --timeout 1s scan --limit 50 -- "$cur" 2>/dev/null))
}}
_kvctl_reply() {{
  local cur=${{words[last]}} prev=${{words[last-1]}} command= position=0 i
  local -a node=()
  local options='{}' with_value=' {} '
  for ((i = 1; i < last; i++)); do
    local word=${{words[i]}}
    case $word in
      -n | --node) node=(-n "${{words[i+1]}}"); ((i++)) ;;
      --node=*) node=(-n "${{word#*=}}") ;;
      --profile) node+=(--profile "${{words[i+1]}}"); ((i++)) ;;
      -*) [[ $with_value == *" $word "* ]] && ((i++)) ;;
      *) if [[ -z $command ]]; then command=$word; else ((position++)); fi ;;
    esac
  done
  COMPREPLY=()
  case $prev in
    -o | --output) COMPREPLY=($(compgen -W 'text json' -- "$cur")); return ;;
    -f | --file | --journal | --kvd) COMPREPLY=($(compgen -f -- "$cur")); return ;;
  esac
  [[ $with_value == *" $prev "* ]] && return
  if [[ -z $command && $cur != -* ]]; then
    COMPREPLY=($(compgen -W '{}' -- "$cur"))
    return
  fi
  case $command in
{}  esac
  if [[ $cur == -* ]]; then
    COMPREPLY=($(compgen -W "$options" -- "$cur"))
    return
  fi
  case $command:$position in
{}  esac
}}
# Readline splits words at ':' and '=' too, which addresses and keys contain. Pieces without a space
# between them are joined here, and what stands before the last one stays on the line as it is.
_kvctl() {{
  local line=$COMP_LINE piece
  local -a words=()
  for piece in "${{COMP_WORDS[@]:0:COMP_CWORD+1}}"; do
    if [[ ${{#words[@]}} == 0 || $line == [[:space:]]* ]]; then words+=("$piece"); else words[-1]+=$piece; fi
    line=${{line#"${{line%%[![:space:]]*}}"}}
    line=${{line#"$piece"}}
  done
  local last=$((${{#words[@]}} - 1))
  _kvctl_reply
  [[ $COMP_WORDBREAKS == *"$piece"* ]] && piece=
  COMPREPLY=("${{COMPREPLY[@]#"${{words[last]%"$piece"}}"}}")
}}
complete -o default -F _kvctl kvctl
)",
      spellings(global_options(), false), with_value, joined(command_names()), options, arguments);
}

// ---------------------------------------------------------------- zsh

// The action of _arguments that completes the value of an option.
std::string zsh_value(std::string_view value) {
  if (value == "FILE") {
    return ":FILE:_files";
  }
  if (value == "DIR") {
    return ":DIR:_directories";
  }
  if (value.contains('|')) {
    return fmt::format(":value:({})", fmt::join(split(value, '|'), " "));
  }
  return value.empty() ? "" : fmt::format(":{}: ", quoted(value, ":\\"));
}

std::string zsh_options(std::span<const OptionSpec> options) {
  std::string lines;
  for (const OptionSpec& option : options) {
    const auto names = split(option.name, ',');
    const std::string rest =
        fmt::format("[{}]{}'", quoted(option.help, "[]:\\"), zsh_value(option.value));
    lines += names.size() == 1
                 ? fmt::format(" \\\n    '{}{}", names[0], rest)
                 : fmt::format(" \\\n    '({0} {1})'{{{0},{1}}}'{2}", names[0], names[1], rest);
  }
  return lines;
}

std::string zsh_arguments(const CommandSpec& command) {
  std::string lines;
  for (const Positional& positional : command.positionals) {
    std::string action = " ";
    if (positional.kind == ArgKind::key) {
      action = "_kvctl_keys";
    } else if (positional.kind == ArgKind::file) {
      action = "_files";
    } else if (positional.kind == ArgKind::word) {
      action = "(" + words_of(positional) + ")";
    }
    lines += fmt::format(" \\\n    '{}:{}:{}'",
                         positional.repeated   ? "*"
                         : positional.optional ? ":"
                                               : "",
                         positional.name, action);
  }
  return lines;
}

std::string zsh_completion() {
  std::string commands;
  std::string cases;
  for (const CommandSpec& command : command_table()) {
    if (command.hidden) {
      continue;
    }
    commands += fmt::format("    '{}:{}'\n", command.name, quoted(command.summary, ":\\"));
    cases += fmt::format("      {}) _arguments $global{}{} ;;\n", command.name,
                         zsh_options(command.options), zsh_arguments(command));
  }
  return fmt::format(R"(#compdef kvctl
# zsh completion for kvctl; made by `kvctl completion zsh`.
_kvctl_keys() {{
  local -a keys
  keys=("${{(@f)$(kvctl -n "$node" --timeout 1s scan --limit 50 -- "$PREFIX" 2>/dev/null)}}")
  compadd -a keys
}}
_kvctl() {{
  local curcontext=$curcontext state line
  typeset -A opt_args
  local -a commands=(
{}  )
  local -a global=({}
  )
  _arguments -C $global ':command:->command' '*::argument:->argument'
  local node=${{opt_args[-n]:-${{opt_args[--node]:-${{KVCTL_NODE:-127.0.0.1:7001}}}}}}
  node=${{node//\\:/:}}  # opt_args has a backslash before each colon
  case $state in
    command) _describe command commands ;;
    argument) case $words[1] in
{}    esac ;;
  esac
}}
if [[ $funcstack[1] == _kvctl ]]; then _kvctl "$@"; else compdef _kvctl kvctl; fi
)",
                     commands, zsh_options(global_options()), cases);
}

// ---------------------------------------------------------------- fish

// The end of a `complete` line for these options; `begin` is the part that they share.
std::string fish_options(std::string_view begin, std::span<const OptionSpec> options) {
  std::string lines;
  for (const OptionSpec& option : options) {
    lines += begin;
    for (const std::string_view name : split(option.name, ',')) {
      lines += name.starts_with("--") ? fmt::format(" -l {}", name.substr(2))
                                      : fmt::format(" -s {}", name.substr(1));
    }
    if (option.value == "FILE" || option.value == "DIR") {
      lines += " -r -F";
    } else if (option.value.contains('|')) {
      lines += fmt::format(" -x -a '{}'", fmt::join(split(option.value, '|'), " "));
    } else if (!option.value.empty()) {
      lines += " -x";
    }
    std::string help(option.help);
    std::ranges::replace(help, '\'', '`');
    lines += fmt::format(" -d '{}'\n", help);
  }
  return lines;
}

std::string fish_completion() {
  std::string lines;
  for (const CommandSpec& command : command_table()) {
    if (command.hidden) {
      continue;
    }
    std::string summary(command.summary);
    std::ranges::replace(summary, '\'', '`');
    lines += fmt::format("complete -c kvctl -n __kvctl_wants_command -a {} -d '{}'\n", command.name,
                         summary);
    const std::string begin = fmt::format("complete -c kvctl -n '__kvctl_runs {}'", command.name);
    lines += fish_options(begin, command.options);
    // Each argument is offered at every place, because fish does not count them.
    for (const Positional& positional : command.positionals) {
      if (positional.kind == ArgKind::key) {
        lines += begin + " -a '(__kvctl_keys)'\n";
      } else if (positional.kind == ArgKind::file) {
        lines += begin + " -F\n";
      } else if (positional.kind == ArgKind::word) {
        lines += begin + fmt::format(" -a '{}'\n", words_of(positional));
      }
    }
  }
  std::string with_value = spellings(global_options(), true);
  return fmt::format(R"(# fish completion for kvctl; made by `kvctl completion fish`.
# Prints the command on the line, and the address of -n before it.
function __kvctl_command
    set -l words (commandline -opc)
    set -l skip 1
    for word in $words
        if test $skip = 1
            set skip 0
        else if contains -- $word {}
            set skip 1
        else if not string match -q -- '-*' $word
            echo $word
            return
        end
    end
end
function __kvctl_wants_command
    test -z (__kvctl_command | string collect)
end
function __kvctl_runs
    test (__kvctl_command | string collect) = $argv[1]
end
function __kvctl_keys
    set -l words (commandline -opc)
    set -l node
    if set -l at (contains -i -- -n $words; or contains -i -- --node $words)
        set node -n $words[(math $at + 1)]
    end
    kvctl $node --timeout 1s scan --limit 50 -- (commandline -ct) 2>/dev/null
end
complete -c kvctl -f
{}{})",
                     with_value, fish_options("complete -c kvctl", global_options()), lines);
}

}  // namespace

std::string completion_for(std::string_view shell) {
  return shell == "bash"   ? bash_completion()
         : shell == "zsh"  ? zsh_completion()
         : shell == "fish" ? fish_completion()
                           : "";
}

std::string completion_for(std::string_view shell, std::string_view program,
                           std::span<const OptionSpec> options) {
  if (shell == "bash") {
    return fmt::format(R"(# bash completion for {0}.
_{0}() {{
  COMPREPLY=()
  [[ ${{COMP_WORDS[COMP_CWORD]}} == -* ]] && COMPREPLY=($(compgen -W '{1}' -- "${{COMP_WORDS[COMP_CWORD]}}"))
}}
complete -o default -F _{0} {0}
)",
                       program, spellings(options, false));
  }
  if (shell == "zsh") {
    return fmt::format("#compdef {}\n_arguments{}\n", program, zsh_options(options));
  }
  return shell == "fish" ? fish_options(fmt::format("complete -c {}", program), options) : "";
}

int run_completion(Session& session, const Invocation& call) {
  const std::string script = completion_for(call.args.front());
  if (script.empty()) {
    return fail(session.globals(),
                usage_failure(fmt::format("no completion for '{}'", call.args.front()),
                              fmt::format("one of these shells: {}", shells)));
  }
  print(script);
  return exit_ok;
}

}  // namespace starling::cli
