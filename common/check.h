// Preconditions that hold unless we have a bug. They stay in release builds: peers repair a stopped
// replica, but nobody repairs a wrong state that has spread. Input of users, peers and disks is
// parsed into an error before it can reach one.
#pragma once

#include <cstdio>
#include <cstdlib>

namespace starling {

[[noreturn, gnu::cold, gnu::noinline]] inline void check_failed(const char* place) {
  std::fputs(place, stderr);
  std::abort();
}

}  // namespace starling

#define STARLING_TEXT_OF(token) #token
#define STARLING_LINE_TEXT(line) STARLING_TEXT_OF(line)

// doctest has taken the name CHECK.
#define STARLING_CHECK(...)                                             \
  (__builtin_expect(static_cast<bool>(__VA_ARGS__), 1)                  \
       ? void()                                                         \
       : ::starling::check_failed(__FILE_NAME__ ":" STARLING_LINE_TEXT( \
             __LINE__) ": bug: " #__VA_ARGS__ " is false; please report this\n"))
