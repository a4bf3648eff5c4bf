#include "server/runtime/host.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <fstream>
#include <iterator>
#include <optional>
#include <signal.h>
#include <string_view>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

namespace starling {
namespace {

namespace fs = std::filesystem;

std::optional<std::uint64_t> number_in(const fs::path& file) {
  std::ifstream in(file);
  std::string text;
  if (!(in >> text)) {
    return std::nullopt;
  }
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() ? std::optional(number) : std::nullopt;  // "max" means no limit
}

// The smallest limit of `group` and its parents, up to the root of the controller.
std::uint64_t min_limit(const fs::path& controller, std::string_view group, const char* file) {
  std::uint64_t lowest = UINT64_MAX;
  fs::path at = controller;
  const fs::path relative = fs::path(group).relative_path();
  const auto look = [&] {
    if (const auto limit = number_in(at / file)) {
      lowest = std::min(lowest, *limit);
    }
  };
  look();
  for (const auto& part : relative) {
    at /= part;
    look();
  }
  return lowest;
}

std::uint64_t cgroup_limit(const fs::path& root) {
  const fs::path mount = root / "sys/fs/cgroup";
  std::uint64_t lowest = UINT64_MAX;
  std::ifstream groups(root / "proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {  // a line is hierarchy:controllers:path
    const auto first = line.find(':');
    const auto second = line.find(':', first == std::string::npos ? first : first + 1);
    if (second == std::string::npos) {
      continue;
    }
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const std::string_view group = std::string_view(line).substr(second + 1);
    if (controllers == ",,") {
      lowest = std::min(lowest, min_limit(mount, group, "memory.max"));
      lowest = std::min(lowest, min_limit(mount / "unified", group, "memory.max"));
    } else if (controllers.contains(",memory,")) {
      lowest = std::min(lowest, min_limit(mount / "memory", group, "memory.limit_in_bytes"));
    }
  }
  return lowest;
}

std::uint64_t machine_memory(const fs::path& root) {
  std::ifstream in(root / "proc/meminfo");
  std::string name;
  std::uint64_t kib = 0;
  while (in >> name >> kib) {
    if (name == "MemTotal:") {
      return kib * 1024;
    }
    in.ignore(1000, '\n');
  }
  return std::uint64_t{1} << 30;
}

double seconds(const timeval& t) {
  return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
}

}  // namespace

std::uint64_t usable_memory_bytes(const fs::path& root) {
  return std::min(machine_memory(root), cgroup_limit(root));
}

std::string host_name() {
  std::array<char, 256> buffer{};
  if (gethostname(buffer.data(), buffer.size() - 1) != 0) {
    return "node";
  }
  std::string name = std::string(buffer.data()).substr(0, 64);
  for (char& c : name) {
    const bool fine = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                      c == '.' || c == '-' || c == '_';
    c = fine ? c : '-';
  }
  return name.empty() ? "node" : name;
}

std::uint64_t raise_open_files_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
    return 1024;
  }
  if (limit.rlim_cur < limit.rlim_max) {
    rlimit raised = limit;
    raised.rlim_cur = std::min<rlim_t>(limit.rlim_max, 1u << 20);
    if (raised.rlim_cur > limit.rlim_cur && setrlimit(RLIMIT_NOFILE, &raised) == 0) {
      limit = raised;
    }
  }
  return limit.rlim_cur;
}

std::string system_name() {
  utsname name{};
  return uname(&name) == 0 ? std::string(name.sysname) + " " + name.release + " " + name.machine
                           : "unknown";
}

double process_cpu_seconds() {
  rusage times{};
  getrusage(RUSAGE_SELF, &times);
  return seconds(times.ru_utime) + seconds(times.ru_stime);
}

void hold_back_signal(int signal, bool holds) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, signal);
  pthread_sigmask(holds ? SIG_BLOCK : SIG_UNBLOCK, &signals, nullptr);
}

ProcessUsage process_usage() {
  ProcessUsage usage;
  rusage times{};
  getrusage(RUSAGE_SELF, &times);
  usage.user_cpu_seconds = seconds(times.ru_utime);
  usage.cpu_seconds = seconds(times.ru_utime) + seconds(times.ru_stime);
  usage.peak_resident_bytes = static_cast<std::uint64_t>(times.ru_maxrss) * 1024;
  rusage own{};
  getrusage(RUSAGE_THREAD, &own);
  usage.thread_user_cpu_seconds = seconds(own.ru_utime);
  usage.thread_cpu_seconds = seconds(own.ru_utime) + seconds(own.ru_stime);
  std::ifstream statm("/proc/self/statm");
  std::uint64_t pages = 0;
  if (statm >> pages >> pages) {
    usage.resident_bytes = pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  }
  return usage;
}

FileUsage file_usage() {
  FileUsage usage;
  std::error_code ignored;
  for (fs::directory_iterator it("/proc/self/fd", ignored), end; !ignored && it != end;
       it.increment(ignored)) {
    ++usage.open;
  }
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    usage.max = limit.rlim_cur;
  }
  return usage;
}

DiskUsage disk_usage(const fs::path& directory) {
  struct statvfs disk{};
  if (statvfs(directory.c_str(), &disk) != 0) {
    return {};
  }
  return {std::uint64_t{disk.f_blocks} * disk.f_frsize,
          std::uint64_t{disk.f_bavail} * disk.f_frsize};
}

std::error_code close_to_others(const fs::path& directory) {
  constexpr fs::perms theirs = fs::perms::group_all | fs::perms::others_all;
  const auto close = [](const fs::path& path) {
    std::error_code error;
    const fs::perms now = fs::status(path, error).permissions();
    if (!error && (now & theirs) != fs::perms::none) {
      fs::permissions(path, theirs, fs::perm_options::remove, error);
    }
    return error;
  };
  const std::error_code error = close(directory);
  // Files in it may be of a version that left them open. Some may vanish meanwhile.
  std::error_code ignored;
  for (fs::recursive_directory_iterator it(directory, ignored), end; !ignored && it != end;
       it.increment(ignored)) {
    if (!it->is_symlink(ignored)) {
      (void)close(it->path());
    }
  }
  return error;
}

bool is_open_to_others(const fs::path& file) {
  std::error_code error;
  const fs::perms rights = fs::status(file, error).permissions();
  return !error && (rights & fs::perms::others_read) != fs::perms::none;
}

}  // namespace starling
