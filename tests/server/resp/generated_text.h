// For programs that print a generated part of a document.
#pragma once

#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>

namespace starling::test {

// Prints the text. With --check FILE it reports instead whether the file contains the text, with
// advice if not.
inline int print_or_check(int count, char** words, const std::string& text, const char* advice) {
  if (count != 3 || std::string_view(words[1]) != "--check") {
    return std::fputs(text.c_str(), stdout) < 0 ? 1 : 0;
  }
  std::ifstream file(words[2], std::ios::binary);
  const std::string content{std::istreambuf_iterator<char>(file), {}};
  if (content.contains(text)) {
    return 0;
  }
  (void)std::fprintf(stderr, "%s is not what the command table says; %s\n", words[2], advice);
  return 1;
}

}  // namespace starling::test
