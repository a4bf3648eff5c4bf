#include "client/migration/glob.h"

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <vector>

#include <fnmatch.h>

namespace starling::migration {
namespace {

// One element of a pattern: a letter, `?`, `[a-m]` or `*`.
struct Step {
  std::bitset<256> letters;
  bool repeats = false;
};

std::size_t size_of_step(std::string_view pattern) {
  if (pattern.starts_with('\\')) {
    return std::min<std::size_t>(2, pattern.size());
  }
  const std::size_t end = pattern.starts_with('[') ? pattern.find(']', 2) : std::string_view::npos;
  return end == std::string_view::npos ? 1 : end + 1;
}

std::vector<Step> steps_of(std::string_view pattern) {
  std::vector<Step> steps;
  for (pattern = pattern.empty() ? "*" : pattern; !pattern.empty();) {
    const std::string text(pattern.substr(0, size_of_step(pattern)));
    pattern.remove_prefix(text.size());
    Step& step = steps.emplace_back(Step{.letters = {}, .repeats = text == "*"});
    for (std::size_t letter = 0; letter < step.letters.size(); ++letter) {
      step.letters[letter] = matches(text, std::string(1, static_cast<char>(letter)));
    }
  }
  return steps;
}

}  // namespace

bool matches(const std::string& pattern, std::string_view key) {
  if (pattern.empty()) {
    return true;
  }
  std::string text(key);
  std::ranges::replace(text, '\0', '\1');  // fnmatch ends at a zero byte
  return fnmatch(pattern.c_str(), text.c_str(), 0) == 0;
}

// reached[i][j]: one text leads to step i of the first pattern and to step j of the second one.
bool have_common_key(std::string_view first, std::string_view second) {
  const std::vector<Step> a = steps_of(first);
  const std::vector<Step> b = steps_of(second);
  std::vector reached(a.size() + 2, std::vector<bool>(b.size() + 2));
  reached[0][0] = true;
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      if (!reached[i][j]) {
        continue;
      }
      if ((i < a.size() && a[i].repeats) || (j < b.size() && b[j].repeats)) {
        reached[i + 1][j] = true;  // a star ends, or takes the letter of the other pattern
        reached[i][j + 1] = true;
      } else if (i < a.size() && j < b.size() && (a[i].letters & b[j].letters).any()) {
        reached[i + 1][j + 1] = true;
      }
    }
  }
  return reached[a.size()][b.size()];
}

}  // namespace starling::migration
