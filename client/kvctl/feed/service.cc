#include "client/kvctl/feed/service.h"

#include <chrono>
#include <cstdlib>
#include <ranges>
#include <thread>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"

namespace starling::cli {

void exit_with(const Globals& globals, const Failure& failure) {
  std::_Exit(fail(globals, failure));
}

void Outage::failed(const std::string& problem) {
  if (std::exchange(problem_, problem) != problem) {
    print_note(globals_, subject_, escaped(problem) + "; trying again");
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
}

void Outage::ended() {
  if (!std::exchange(problem_, {}).empty()) {
    print_note(globals_, subject_, "working again");
  }
}

Command keyless_command(const RedisCommand& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) {
    bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  }
  return {CommandCode::pipeline, 0, {}, {std::move(bytes)}, 1};
}

std::vector<std::string> comma_list(std::string_view text) {
  std::vector<std::string> words;
  for (const auto word : std::views::split(text, ',')) {
    words.emplace_back(word.begin(), word.end());
  }
  return words;
}

}  // namespace starling::cli
