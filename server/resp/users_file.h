// Parses the file of --acl-file, which has a line for each user: "user app on >secret ~app:* +get".
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "common/error.h"
#include "server/resp/access/user_store.h"

namespace starling::resp {

using DigestOfPassword = std::function<std::string(std::string_view password)>;
using KeysOfUser = std::function<KeyOfPassword(const User& user)>;

// The error names the line or the user.
[[nodiscard]] Expected<UserMap> parse_users_file(std::string_view text,
                                                 const DigestOfPassword& digest_of,
                                                 const KeysOfUser& keys_of);

}  // namespace starling::resp
