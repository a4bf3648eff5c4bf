#include "server/resp/access/secret_arguments.h"

#include "server/resp/call.h"

namespace starling::resp {

bool is_secret(const CommandInfo& info, std::span<const std::string_view> args, std::size_t i) {
  if (info.name == "hello") {  // the two words after AUTH
    return (i >= 1 && is_word(args[i - 1], "AUTH")) || (i >= 2 && is_word(args[i - 2], "AUTH"));
  }
  if (info.name == "config|set") {
    return i >= 3 && is_word(args[i - 1], "REQUIREPASS");
  }
  return (info.name == "auth" && i > 0) || (info.name == "acl|setuser" && i > 1);
}

}  // namespace starling::resp
