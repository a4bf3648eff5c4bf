// Properties of users that are made of random rules (decision 0049).
#include <array>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/access/user.h"
#include "tests/crdt/property.h"

namespace starling::test {
namespace {

using resp::User;

// Few rules, so that two users often have the same one in another spelling.
std::string random_selector() {
  static const std::vector<std::string> rules{
      "+@all",   "-@all",     "+@read",  "-@write",      "+@admin",     "+get",        "-get",
      "+set",    "+config",   "-config", "+publish",     "+config|get", "-config|set", "+select",
      "-select", "+select|0", "+get|a",  "+get|A",       "~*",          "%R~*",        "%W~*",
      "%RW~*",   "~**",       "~",       "~a*",          "%R~a*",       "%W~a*",       "~*b*",
      "~[ab]",   "~[^b]",     "~?",      "~\\a",         "~a)",         "resetkeys",   "&*",
      "&*b*",    "&[ab]",     "&a",      "resetchannels"};
  std::string text;
  for (int left = *rc::gen::inRange(0, 9); left > 0; --left) {
    text += " " + *rc::gen::elementOf(rules);
  }
  return text;
}

User random_user() {
  std::string rules = "on nopass" + random_selector();
  for (int left = *rc::gen::inRange(0, 3); left > 0; --left) {
    rules += " (" + random_selector() + ")";
  }
  return User::parse("u", rules);
}

bool allows(const User& user, std::span<const std::string_view> words) {
  return user.check(*resp::find_command(words[0]), words).denial == resp::Denial::none;
}

std::vector<bool> rights_of(const User& user) {
  std::vector<bool> rights;
  for (const std::string_view name : {"", "0", "a", "A", "b", "ab", "c", "a)"}) {
    for (const std::string_view command : {"get", "select", "getdel"}) {
      rights.push_back(allows(user, std::array{command, name}));
    }
    for (const std::string_view command : {"set", "publish"}) {
      rights.push_back(allows(user, std::array{command, name, name}));
    }
  }
  return rights;
}

void assert_is_read_back(const User& user) {
  const User again = User::parse("u", user.describe());
  RC_ASSERT(again.describe() == user.describe());
  RC_ASSERT(rights_of(again) == rights_of(user));
}

std::string common_rules(std::string_view one, std::string_view other) {
  return User::common_part(User::parse("u", one), User::parse("u", other)).describe();
}

TEST_CASE("the description of a user makes the same user") {
  check_property("descriptions are read back", 2'000, [] { assert_is_read_back(random_user()); });
}

TEST_CASE("the description of a user keeps the permission to each command of the catalog") {
  const auto& catalog = resp::CommandCatalog::get();
  std::vector<std::string> categories;
  for (const auto& category : catalog.categories()) {
    categories.push_back("@" + std::string(category.name));
  }
  std::vector<std::string> commands;
  std::vector<std::string> families;  // commands with subcommands, and these
  for (const resp::CommandInfo* facts : catalog.commands()) {
    const bool has_family = facts->name.contains('|') || !facts->subcommands.empty();
    (has_family ? families : commands).emplace_back(facts->name);
  }
  const auto names = rc::gen::oneOf(rc::gen::elementOf(categories), rc::gen::elementOf(commands),
                                    rc::gen::elementOf(families));
  check_property("commands are read back", 1'000, [&] {
    std::string rules = *rc::gen::element<std::string>("~* &* +@all", "~* &* -@all");
    for (int left = *rc::gen::inRange(0, 30); left > 0; --left) {
      rules += *rc::gen::element<std::string>(" +", " -") + *names;
    }
    const User user = User::parse("u", rules);
    const User again = User::parse("u", user.describe());
    for (const resp::CommandInfo* facts : catalog.commands()) {
      const std::array words{facts->name};
      RC_ASSERT(again.check(*facts, words).denial == user.check(*facts, words).denial);
    }
  });
}

TEST_CASE("the common part of two users has no permission that one of them lacks") {
  check_property("common rights", 2'000, [] {
    const User one = random_user();
    const User other = random_user();
    const User both = User::common_part(one, other);
    assert_is_read_back(both);
    const auto of_one = rights_of(one);
    const auto of_other = rights_of(other);
    const auto of_both = rights_of(both);
    for (std::size_t i = 0; i < of_both.size(); ++i) {
      RC_ASSERT(!of_both[i] || (of_one[i] && of_other[i]));
    }
  });
}

TEST_CASE("the common part names a first argument once, in any spelling") {
  CHECK(common_rules("+select|3", "+select|4") == "off resetchannels -@all +select|none");
  CHECK(common_rules("+@all +select|0", "+select|0") == "off resetchannels -@all +select|0");
  CHECK(common_rules("+get|a", "+get|A") == "off resetchannels -@all +get|a");
}

TEST_CASE("a pattern does not contain a class because it matches the text of the class") {
  CHECK(common_rules("~*b* &*b*", "~[ab] &[^b]") == "off resetchannels -@all");
  CHECK(common_rules("~[a-c]*", "~[ab]:?") == "off ~[ab]:? resetchannels -@all");
}

TEST_CASE("the permissions to read and to write all keys are described as all keys") {
  CHECK(User::parse("u", "~a %R~* %W~* ~b").describe() == "off ~* resetchannels -@all");
}

}  // namespace
}  // namespace starling::test
