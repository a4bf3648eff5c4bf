#include "client/kvctl/migrate/follow/resume_point.h"

#include <doctest/doctest.h>

namespace starling::cli {
namespace {

TEST_CASE("a mark is read as it was written") {
  const ResumeState mark{
      {"8c2f", 5120, 2}, {0, 3}, 1'790'000'000'000, true, "a", {{7712094, 5377}}, true, "5f0c"};
  CHECK(mark.text() == "8c2f 5120 2 0,3,@1790000000000,?,!,=a,#5f0c 7712094 5377");
  CHECK((ResumeState::parse(mark.text()) == mark));
}

TEST_CASE("the mark of an import without keys names no database") {
  const ResumeState mark{{"8c2f", 1, 0}};
  CHECK((ResumeState::parse(mark.text()) == mark));
}

TEST_CASE("a text without stream, offset and database is no mark") {
  CHECK_FALSE(ResumeState::parse(""));
  CHECK_FALSE(ResumeState::parse("8c2f 5120"));
}

}  // namespace
}  // namespace starling::cli
