#include "bench/kvbench/processes.h"

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>
#include <unistd.h>

#include <fmt/format.h>

namespace starling::bench {
namespace {

// Fields of the file `stat`, see proc(5). They keep these values if the task has ended.
struct TaskStat {
  char state = 'X';
  pid_t parent = 0;
  double children_user_ticks = 0;
  double children_system_ticks = 0;
};

TaskStat stat_of(const std::filesystem::path& task) {
  std::string line;
  std::getline(std::ifstream(task / "stat"), line);
  std::istringstream fields(line.substr(line.rfind(')') + 1));  // the name may have any character
  TaskStat stat;
  fields >> stat.state >> stat.parent;
  std::string skipped;
  for (int field = 5; field < 16; ++field) {
    fields >> skipped;
  }
  fields >> stat.children_user_ticks >> stat.children_system_ticks;
  return stat;
}

bool has_task(const std::filesystem::path& folder, const auto& matches) {
  std::error_code gone;
  std::filesystem::directory_iterator tasks(folder, gone);
  for (; !gone && tasks != std::filesystem::directory_iterator(); tasks.increment(gone)) {
    if (matches(stat_of(tasks->path()))) {
      return true;
    }
  }
  return false;
}

}  // namespace

double cpu_us_of_children(pid_t process) {
  const TaskStat stat = stat_of(fmt::format("/proc/{}", process));
  return (stat.children_user_ticks + stat.children_system_ticks) * 1e6 /
         static_cast<double>(sysconf(_SC_CLK_TCK));
}

// Not every kernel has the file `children`.
bool has_children(pid_t process) {
  return has_task("/proc", [&](const TaskStat& stat) { return stat.parent == process; });
}

bool waits_for_disk(pid_t process) {
  return has_task(fmt::format("/proc/{}/task", process),
                  [](const TaskStat& stat) { return stat.state == 'D'; });
}

}  // namespace starling::bench
