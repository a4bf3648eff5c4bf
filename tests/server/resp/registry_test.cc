// Every command of the table has a function, and every function has a command.
#include "server/resp/table/registry.h"

#include <set>
#include <string>

#include <doctest/doctest.h>

namespace starling::test {
namespace {

using Names = std::set<std::string_view>;

TEST_CASE("every command of the table has a function") {
  const auto unbound = resp::Registry().unbound();
  CHECK(Names(unbound.begin(), unbound.end()) == Names{});
}

TEST_CASE("every function belongs to a command of the table, and no command has two") {
  const resp::Registry registry;
  Names seen;
  for (const resp::CommandFamily& family : resp::command_families()) {
    for (const resp::Binding& binding : family.bindings) {
      CAPTURE(binding.name);
      CHECK(seen.insert(binding.name).second);
      const std::size_t bar = binding.name.find('|');
      const resp::Command* command = registry.find(binding.name.substr(0, bar));
      REQUIRE(command != nullptr);
      if (bar != std::string_view::npos) {
        command = registry.find_subcommand(*command, binding.name.substr(bar + 1));
        REQUIRE(command != nullptr);
      }
      CHECK((command->run == binding.run));
    }
  }
}

}  // namespace
}  // namespace starling::test
