// Writes the manual pages and the shell completions of the packages, made from the tables of flags
// and commands, below share/ of an installation. usage: package_texts DIRECTORY [HELP_OF_KVBENCH]
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/completion.h"
#include "client/kvctl/commands/help.h"
#include "server/config/flags.h"

namespace {

using starling::Flag;
using starling::cli::CommandSpec;
using starling::cli::OptionSpec;

constexpr std::string_view config_file = "/etc/starling/kvd.toml";

// Text for roff: a backslash, a dash, and a point or an apostrophe at the begin of a line are
// special.
std::string roff(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const bool begins = out.empty() || out.back() == '\n';
    if (begins && (c == '.' || c == '\'')) {
      out += "\\&";
    }
    out += c == '\\' ? std::string("\\e") : c == '-' ? std::string("\\-") : std::string(1, c);
  }
  return out;
}

std::string header(std::string_view program, int section, std::string_view summary) {
  std::string upper(program);
  for (char& c : upper) {
    c = static_cast<char>(c - 'a' + 'A');
  }
  return fmt::format(".TH {} {} \"\" \"Starling {}\" \"Starling\"\n.SH NAME\n{} \\- {}\n", upper,
                     section, STARLING_VERSION, program, roff(summary));
}

std::string paragraph(std::string_view text) { return fmt::format(".PP\n{}\n", roff(text)); }

std::string as_it_is(std::string_view text) {
  return fmt::format(".PP\n.nf\n{}{}.fi\n", roff(text), text.ends_with('\n') ? "" : "\n");
}

std::string option_list(std::span<const OptionSpec> options) {
  std::string out;
  for (const OptionSpec& option : options) {
    std::string names(option.name);
    if (const auto comma = names.find(','); comma != std::string::npos) {
      names.replace(comma, 1, ", ");
    }
    out += fmt::format(".TP\n\\fB{}\\fR \\fI{}\\fR\n{}\n", roff(names), roff(option.value),
                       roff(option.help));
  }
  return out;
}

std::vector<OptionSpec> options_of_kvd(bool for_tests) {
  std::vector<OptionSpec> options;
  for (const Flag& flag : starling::flags()) {
    if ((flag.kind == Flag::Kind::test) == for_tests) {
      options.push_back({flag.name, flag.value, flag.help});
    }
  }
  if (!for_tests) {
    options.push_back({"-h,--help", "", "Print the flags"});
    options.push_back({"--version", "", "Print the version"});
  }
  return options;
}

std::string page_of_kvd() {
  std::string page =
      header("kvd", 8, "a node of Starling, a replicated key-value store that merges");
  page +=
      ".SH SYNOPSIS\n\\fBkvd\\fR \\-\\-data \\fIDIR\\fR [\\fIFLAG\\fR]...\n.br\n"
      "\\fBkvd\\fR \\-\\-config \\fIFILE\\fR [\\fIFLAG\\fR]...\n.SH DESCRIPTION\n";
  page += roff(
      "Runs one node. Redis clients connect to --resp, kvctl and the C++ library to --client, "
      "other nodes to --peer. The node prints one line that begins with `ready` once it serves "
      "clients, and log lines on standard error.\n");
  page += ".SH OPTIONS\n" + option_list(options_of_kvd(false));
  page += paragraph(
      "An address is HOST:PORT or [IPV6]:PORT; `off` opens no port, port 0 takes a free one. "
      "A size is a number with K, M, G or T.");
  page += ".SS For tests\n" + option_list(options_of_kvd(true));
  page += ".SH CONFIGURATION FILE\n";
  page += roff(
      "The file of --config is TOML. Each flag is a key without its dashes, and flags on the "
      "command line win. These keys change while the node runs:");
  for (const Flag& flag : starling::flags()) {
    if (flag.kind == Flag::Kind::while_running) {
      page += " " + roff(flag.name.substr(2));
    }
  }
  page +=
      ".\n.SH SIGNALS\n.TP\nSIGTERM, SIGINT\nStop in order. A second signal ends the node at "
      "once.\n"
      ".TP\nSIGHUP\nRead the configuration file again.\n";
  page +=
      ".SH EXIT STATUS\n0: stopped in order. 1: could not start. 2: wrong flags, or the log could "
      "not "
      "be written.\n";
  page += fmt::format(
      ".SH FILES\n.TP\n{}\nThe configuration of the service \\fBkvd\\fR of systemd.\n"
      ".SH SEE ALSO\n.BR kvctl (1),\n.BR kvbench (1)\n",
      roff(config_file));
  return page;
}

std::string page_of_kvctl() {
  std::string page = header("kvctl", 1, "the command line of Starling");
  page +=
      ".SH SYNOPSIS\n\\fBkvctl\\fR [\\-n \\fIADDR\\fR] \\fICOMMAND\\fR [\\fIARGUMENT\\fR]...\n"
      ".SH DESCRIPTION\n";
  page += roff(
      "Talks to a node of Starling, a replicated key-value store. Off a terminal it prints one raw "
      "value a line. `kvctl demo` shows three nodes on this machine that are partitioned and "
      "heal.\n");
  page += ".SH OPTIONS\n" + option_list(starling::cli::global_options());
  std::string_view group;
  page += ".SH COMMANDS\n";
  for (const CommandSpec& command : starling::cli::command_table()) {
    if (command.hidden) {
      continue;
    }
    if (command.group != group) {
      group = command.group;
      page += fmt::format(".SS {}\n", roff(group));
    }
    page += fmt::format(".TP\n\\fB{}\\fR\n{}.", roff(usage(command)), roff(command.summary));
    page += command.details.empty() ? "\n" : fmt::format(" {}\n", roff(command.details));
    if (!command.options.empty()) {
      page += ".RS\n" + option_list(command.options) + ".RE\n";
    }
  }
  page += ".SH EXIT STATUS\n" + as_it_is(starling::cli::exit_code_lines);
  page +=
      ".SH ENVIRONMENT\n.TP\nKVCTL_NODE\nThe node to talk to, if there is no \\-n.\n"
      ".SH SEE ALSO\n.BR kvd (8)\n";
  return page;
}

std::string page_of_kvbench(const std::string& help) {
  return header("kvbench", 1, "measures nodes of Starling") +
         ".SH SYNOPSIS\n\\fBkvbench\\fR \\fISUBCOMMAND\\fR [\\fIOPTION\\fR]...\n.SH DESCRIPTION\n" +
         as_it_is(help) + ".SH SEE ALSO\n.BR kvd (8)\n";
}

void write(const std::filesystem::path& path, std::string_view text) {
  std::filesystem::create_directories(path.parent_path());
  std::ofstream file(path);
  if (!(file << text).flush()) {
    throw std::runtime_error("cannot write " + path.string());
  }
}

void write_all(const std::filesystem::path& directory) {
  write(directory / "man/man8/kvd.8", page_of_kvd());
  write(directory / "man/man1/kvctl.1", page_of_kvctl());
  const std::vector<OptionSpec> options = options_of_kvd(false);
  // The places where each shell looks for the completions of packages.
  const auto complete = [&](std::string_view shell, const std::string& kvctl,
                            const std::string& kvd) {
    write(directory / kvctl, starling::cli::completion_for(shell));
    write(directory / kvd, starling::cli::completion_for(shell, "kvd", options));
  };
  complete("bash", "bash-completion/completions/kvctl", "bash-completion/completions/kvd");
  complete("zsh", "zsh/vendor-completions/_kvctl", "zsh/vendor-completions/_kvd");
  complete("fish", "fish/vendor_completions.d/kvctl.fish", "fish/vendor_completions.d/kvd.fish");
}

}  // namespace

int main(int argc, char** argv) {
  try {
    if (argc < 2 || argc > 3) {
      throw std::runtime_error("usage: package_texts DIRECTORY [HELP_OF_KVBENCH]");
    }
    write_all(argv[1]);
    if (argc == 3) {
      std::ifstream file(argv[2]);
      const std::string help(std::istreambuf_iterator<char>(file), {});
      write(std::filesystem::path(argv[1]) / "man/man1/kvbench.1", page_of_kvbench(help));
    }
    return 0;
  } catch (const std::exception& error) {
    fmt::print(stderr, "package_texts: {}\n", error.what());
    return 1;
  }
}
