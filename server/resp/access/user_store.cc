#include "server/resp/access/user_store.h"

#include <algorithm>
#include <utility>

#include "crdt/types/string.h"
#include "server/replica/state_machine/observers/watched_keys.h"
#include "server/resp/values/elements.h"
#include "server/resp/values/internal_texts.h"

namespace starling::resp {
namespace {

constexpr std::string_view removed_user = "removed";
// The last word of a text, as in "on nopass +get recreated:1790000000000". No rule has this form.
constexpr std::string_view recreated_word = " recreated:";

std::int64_t recreated_ms_in(std::string_view text) {
  const std::size_t at = text.rfind(recreated_word);
  return at == std::string_view::npos
             ? 0
             : parse_integer(text.substr(at + recreated_word.size())).value_or(0);
}

User parse_text(const std::string& name, std::string_view text) {
  User user = User::parse(name, text);
  user.recreated_ms = recreated_ms_in(text);
  return user;
}

}  // namespace

UserStore::Versions UserStore::read() const {
  Versions versions;
  const replica::Object object(tx_, ObjectKey{internal_db, InternalTexts::users});
  for_each_element(object, ObjectType::hash, [&](const Element& field) {
    std::vector<std::string>& texts = versions[std::string(field.name)];
    for (const Sibling& sibling : field.base.siblings()) {
      texts.emplace_back(sibling.bytes);
    }
  });
  return versions;
}

// A member of an older version would let everybody in. It does not know streams either. If there
// are users already, the writer of the first one has heard from every member.
void UserStore::put(std::string_view name, std::string_view text) {
  InternalTexts users(tx_, InternalTexts::users);
  if (users.count() > 0 || tx_.may_write_format_2()) {
    users.set(name, text);
  }
}

void UserStore::write(const User& user) {
  const std::string old = InternalTexts(tx_, InternalTexts::users).get(user.name).value_or("");
  const std::int64_t recreated_ms =
      old == removed_user ? tx_.now_ms() : std::max(recreated_ms_in(old), user.recreated_ms);
  put(user.name,
      user.describe() +
          (recreated_ms == 0 ? "" : std::string(recreated_word) + std::to_string(recreated_ms)));
}

void UserStore::remove(std::string_view name) { put(name, std::string(removed_user)); }

std::optional<User> user_of(const UserStore::Versions& versions, const std::string& name) {
  const auto found = versions.find(name);
  if (found == versions.end() || found->second.empty() ||
      std::ranges::find(found->second, removed_user) != found->second.end()) {
    return name == "default" ? std::optional(User::usual_default()) : std::nullopt;
  }
  const std::vector<std::string>& texts = found->second;
  User user = parse_text(name, texts.front());
  for (std::size_t i = 1; i < texts.size(); ++i) {
    user = User::common_part(user, parse_text(name, texts[i]));
  }
  return user;
}

UserMap users_of(const UserStore::Versions& versions) {
  UserMap users;
  for (const auto& [name, texts] : versions) {
    if (auto user = user_of(versions, name)) {
      users.emplace(name, std::move(*user));
    }
  }
  users.emplace("default", User::usual_default());
  return users;
}

}  // namespace starling::resp
