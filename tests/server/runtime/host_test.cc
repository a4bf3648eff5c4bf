#include "server/runtime/host.h"

#include <fstream>
#include <utility>

#include <doctest/doctest.h>

#include "tests/support/temp_dir.h"

namespace starling {
namespace {

void write(const std::filesystem::path& file, const std::string& text) {
  std::filesystem::create_directories(file.parent_path());
  std::ofstream(file) << text;
}

TEST_CASE("memory is what the machine has where no cgroup limits it") {
  const test::TempDir root;
  write(root / "proc/meminfo", "MemTotal:        2048 kB\nMemFree: 1 kB\n");
  CHECK(usable_memory_bytes(root.path()) == 2048 * 1024);
  write(root / "proc/self/cgroup", "0::/a/b\n");
  write(root / "sys/fs/cgroup/a/b/memory.max", "max\n");
  CHECK(usable_memory_bytes(root.path()) == 2048 * 1024);
}

TEST_CASE("cgroup v2: the least limit on the way to our group counts") {
  const test::TempDir root;
  write(root / "proc/meminfo", "MemTotal: 1048576 kB\n");
  write(root / "proc/self/cgroup", "0::/a/b\n");
  write(root / "sys/fs/cgroup/a/memory.max", "1000000\n");
  write(root / "sys/fs/cgroup/a/b/memory.max", "2000000\n");
  CHECK(usable_memory_bytes(root.path()) == 1000000);
}

TEST_CASE("cgroup v1: the memory controller's limit counts") {
  const test::TempDir root;
  write(root / "proc/meminfo", "MemTotal: 1048576 kB\n");
  write(root / "proc/self/cgroup", "5:cpu,cpuacct:/x\n4:memory:/docker/1\n");
  write(root / "sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  write(root / "sys/fs/cgroup/memory/docker/1/memory.limit_in_bytes", "3000000\n");
  CHECK(usable_memory_bytes(root.path()) == 3000000);
}

TEST_CASE("cgroup v1 inside a container sees its own limit at the root") {
  const test::TempDir root;
  write(root / "proc/meminfo", "MemTotal: 1048576 kB\n");
  write(root / "proc/self/cgroup", "4:memory:/docker/1\n");
  write(root / "sys/fs/cgroup/memory/memory.limit_in_bytes", "4000000\n");
  CHECK(usable_memory_bytes(root.path()) == 4000000);
}

TEST_CASE("a directory that others may read is closed to them") {
  namespace fs = std::filesystem;
  const test::TempDir root;
  const fs::path open = root / "data";
  fs::create_directory(open);
  fs::permissions(open, static_cast<fs::perms>(0755));
  fs::create_directory(open / "state");
  write(open / "state" / "old", "data");
  fs::permissions(open / "state" / "old", static_cast<fs::perms>(0644));
  CHECK_FALSE(close_to_others(open));
  CHECK(fs::status(open).permissions() == fs::perms::owner_all);
  CHECK(fs::status(open / "state" / "old").permissions() == static_cast<fs::perms>(0600));
  CHECK(close_to_others(root / "absent"));
}

TEST_CASE("a file is open to others if every user of the machine can read it") {
  const test::TempDir root;
  const std::filesystem::path file = root / "password";
  write(file, "secret");
  for (const auto& [rights, is_open] : {std::pair{0644, true}, {0604, true}, {0640, false}}) {
    std::filesystem::permissions(file, static_cast<std::filesystem::perms>(rights));
    CHECK(is_open_to_others(file) == is_open);
  }
  CHECK_FALSE(is_open_to_others(root / "absent"));
}

TEST_CASE("this process has a size, files and a disk") {
  const ProcessUsage usage = process_usage();
  CHECK(usage.resident_bytes > 0);
  const FileUsage files = file_usage();
  CHECK(files.open > 0);
  CHECK(files.max >= files.open);
  CHECK(disk_usage("/").total_bytes > 0);
  CHECK(disk_usage("/does/not/exist").total_bytes == 0);
}

}  // namespace
}  // namespace starling
