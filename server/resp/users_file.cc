#include "server/resp/users_file.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "common/text/editor_text.h"
#include "common/try.h"

namespace starling::resp {
namespace {

// The lines of a file of users, each as its words.
Expected<std::vector<std::vector<std::string_view>>> lines_of_users(std::string_view text) {
  std::vector<std::vector<std::string_view>> lines;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    std::vector<std::string_view> words;
    while (!line.empty()) {
      const std::size_t space = std::min(line.find_first_of(" \t\r"), line.size());
      if (space > 0) {
        words.push_back(line.substr(0, space));
      }
      line.remove_prefix(std::min(space + 1, line.size()));
    }
    if (words.empty() || words[0].starts_with('#')) {
      continue;
    }
    if (words.size() < 2 || words[0] != "user") {
      return errors::invalid("line " + std::to_string(number) +
                             ": should start with user keyword followed by the username");
    }
    const auto is_same = [&](const auto& known) { return known[1] == words[1]; };
    if (std::ranges::any_of(lines, is_same)) {
      return errors::invalid("line " + std::to_string(number) + ": Duplicate user '" +
                             std::string(words[1]) + "' found");
    }
    lines.push_back(std::move(words));
  }
  return lines;
}

Expected<UserMap> users_in_lines(const std::vector<std::vector<std::string_view>>& lines,
                                 const DigestOfPassword& digest_of, const KeysOfUser& keys_of) {
  UserMap users;
  for (const auto& line : lines) {
    const auto rules = join_selectors(std::span(line).subspan(2));
    if (!rules) {
      return errors::invalid("Unmatched parenthesis in acl selector starting at '" +
                             rules.error().message + "'.");
    }
    User user{std::string(line[1])};
    for (const std::string& rule : *rules) {
      const bool is_plain = rule.starts_with('>') || rule.starts_with('<');
      const std::string digest = is_plain ? digest_of(rule.substr(1)) : "";
      if (const auto applied = user.apply(rule, digest, keys_of(user)); !applied) {
        return errors::invalid("user '" + user.name + "', '" + rule +
                               "': " + std::string(applied.error().message));
      }
    }
    users.emplace(user.name, std::move(user));
  }
  return users;
}

}  // namespace

Expected<UserMap> parse_users_file(std::string_view text, const DigestOfPassword& digest_of,
                                   const KeysOfUser& keys_of) {
  const auto lines = TRY(lines_of_users(without_utf8_mark(text)));
  return users_in_lines(lines, digest_of, keys_of);
}

}  // namespace starling::resp
