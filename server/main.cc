// kvd runs one node of Starling.

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <signal.h>
#include <string>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <vector>

#include "server/config/config.h"
#include "server/node/node.h"
#include "server/offline/backup_conversion.h"
#include "server/offline/config_check.h"
#include "server/runtime/host.h"
#include "server/telemetry/log.h"

namespace {

void write_text(std::FILE* file, const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), file);
  std::fflush(file);
}

// Handles signals until the node does. No write has been acknowledged by then, so nothing is lost.
void end_at_once(int) { ::_exit(0); }

// std::thread says only "Resource temporarily unavailable", also for the threads of RocksDB.
std::string reason_of(const std::exception& error) {
  const auto* system = dynamic_cast<const std::system_error*>(&error);
  return system != nullptr && system->code() == std::errc::resource_unavailable_try_again
             ? "the system refuses a thread; raise the limit of tasks (TasksMax, --pids-limit, "
               "ulimit -u)"
             : error.what();
}

// Handles an exception of the start. A `catch` would unwind the stack, which RocksDB does not
// survive while it opens.
[[noreturn]] void end_failed_start() {
  try {
    if (const auto thrown = std::current_exception()) {
      std::rethrow_exception(thrown);
    }
  } catch (const std::exception& error) {
    write_text(stderr, "kvd: " + reason_of(error) + "\n");
    ::_exit(starling::exit_failed);
  }
  std::abort();
}

}  // namespace

int main(int argc, char** argv) {
  ::signal(SIGPIPE, SIG_IGN);
  ::signal(SIGXFSZ, SIG_IGN);  // a write beyond `ulimit -f` fails with an error instead
  ::signal(SIGHUP, SIG_IGN);
  starling::hold_back_signal(SIGHUP, true);  // until the node can read its files again
  ::signal(SIGINT, end_at_once);
  ::signal(SIGTERM, end_at_once);
  const auto usual_handler = std::set_terminate(end_failed_start);
  const std::vector<std::string> args(argv + 1, argv + argc);
  if (args == std::vector<std::string>{"--convert-backup"}) {
    const auto converted = starling::convert_backup();
    write_text(stderr, converted ? "" : "kvd: " + converted.error().message + "\n");
    return converted ? 0 : converted.error().exit_code();
  }
  const auto config = starling::parse_command_line(
      args, {starling::host_name(), starling::usable_memory_bytes()}, starling::problem_of_files);
  if (!config) {
    write_text(config.error().code == 0 ? stdout : stderr, config.error().text);
    return config.error().code;
  }
  // Only this user can read the data, whatever the rights of the directories above it.
  ::umask(0077);
  starling::Log log;
  auto node = starling::Node::open(*config, log);
  if (!node) {
    write_text(stderr, "kvd: " + node.error().message + "\n");
    return starling::exit_failed;
  }
  std::set_terminate(usual_handler);
  try {
    (*node)->run([](const std::string& line) { write_text(stdout, line + "\n"); });
    return 0;
  } catch (const std::exception& error) {
    write_text(stderr, "kvd: " + reason_of(error) + "\n");
    return starling::exit_failed;
  }
}
