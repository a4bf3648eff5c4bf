#include "common/file/atomic_file.h"

#include <filesystem>
#include <fstream>
#include <iterator>

#include <doctest/doctest.h>

#include "tests/support/temp_dir.h"

namespace starling::test {

TEST_CASE("a file changes only at the commit of its only writer") {
  const TempDir dir;
  const std::string path = dir / "file";
  const std::string temporary = path + ".tmp";
  const auto content = [&] {
    std::ifstream in(path);
    return std::string(std::istreambuf_iterator<char>(in), {});
  };
  std::ofstream(temporary) << "left by a killed process";
  REQUIRE(write_file_atomically(path, "old", 0600));
  for (const bool commits : {false, true}) {
    {
      auto file = AtomicFile::create(path, temporary, 0600).value();
      REQUIRE(file.append("new"));
      CHECK_FALSE(write_file_atomically(path, "second writer", 0600));
      CHECK(content() == "old");
      if (commits) {
        REQUIRE(file.commit());
      }
    }
    CHECK(content() == (commits ? "new" : "old"));
    CHECK_FALSE(std::filesystem::exists(temporary));
  }
}

}  // namespace starling::test
