// Facts about the machine: memory, name, open files, disk.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>

namespace starling {

// The smaller of the machine's memory and the limits of its cgroups (v1 and v2, parents included).
// Tests pass a `root` with their own /proc and /sys.
[[nodiscard]] std::uint64_t usable_memory_bytes(const std::filesystem::path& root = "/");

// The host name, shortened and changed where --name would not allow it.
[[nodiscard]] std::string host_name();
// For example "Linux 6.1.0 x86_64".
[[nodiscard]] std::string system_name();

// Raises the soft limit of open files to the hard one and returns it.
[[nodiscard]] std::uint64_t raise_open_files_limit();

// A signal that is held back waits, even if it is ignored. New threads take this over.
void hold_back_signal(int signal, bool holds);

struct ProcessUsage {
  double cpu_seconds = 0;         // user and system time
  double user_cpu_seconds = 0;    // without system time
  double thread_cpu_seconds = 0;  // the same two of the thread that calls
  double thread_user_cpu_seconds = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t peak_resident_bytes = 0;
};
[[nodiscard]] ProcessUsage process_usage();
// The `cpu_seconds` of process_usage, for one system call.
[[nodiscard]] double process_cpu_seconds();

struct FileUsage {
  std::uint64_t open = 0;  // descriptors
  std::uint64_t max = 0;
};
// Takes a microsecond for each descriptor, so the main thread must not call it.
[[nodiscard]] FileUsage file_usage();

struct DiskUsage {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;  // available to an ordinary user
};
[[nodiscard]] DiskUsage disk_usage(const std::filesystem::path& directory);

// Removes all permissions of other users from this directory and from everything in it. Returns an
// error if that fails for the directory, for example because it belongs to another user.
[[nodiscard]] std::error_code close_to_others(const std::filesystem::path& directory);
// True if every user of this machine can read the file.
[[nodiscard]] bool is_open_to_others(const std::filesystem::path& file);

}  // namespace starling
