// Reads any text as the rules of a user. They must give a user whose description makes the same
// user, and the common part of two users must allow no more than each of them.
#include <string>
#include <string_view>

#include "server/resp/access/user.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace starling;
using namespace starling::resp;
using starling::fuzz::require;

bool allows(const User& user, std::string_view command, std::string_view key) {
  const std::string_view words[] = {command, key, "1"};
  const CommandInfo& facts = *find_command(command);
  return user.check(facts, std::span(words).first(facts.arity > 0 ? 2 : 3)).denial == Denial::none;
}

}  // namespace

// The texts of two users, with a zero byte between them.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input = fuzz::as_bytes(data, size);
  const std::size_t end = std::min(input.find('\0'), input.size());
  const User one = User::parse("u", input.substr(0, end));
  const User other = User::parse("u", input.substr(std::min(end + 1, input.size())));
  require(User::parse("u", one.describe()).describe() == one.describe());
  const User both = User::common_part(one, other);
  require(User::parse("u", both.describe()).describe() == both.describe());
  for (const std::string_view command : {"get", "set", "del"}) {
    for (const std::string_view key : {"a", "ab", "app:1", "*"}) {
      require(!allows(both, command, key) ||
              (allows(one, command, key) && allows(other, command, key)));
    }
  }
  require(!both.enabled || (one.enabled && other.enabled));
  return 0;
}
