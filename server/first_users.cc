#include "server/first_users.h"

#include <utility>

#include "server/text_file.h"
#include "wire/editor_text.h"

namespace starling {
namespace {

std::string request_of(const std::vector<std::string>& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return bytes;
}

}  // namespace

FirstUsers::FirstUsers(resp::Server& server, std::string_view password, bool load)
    : server_(server), password_(password), load_(load) {}

std::expected<bool, std::string> FirstUsers::go_on() {
  if (!session_) {
    server_.users().refresh();
    if (!server_.users().are_known()) {
      return false;
    }
    session_ = std::make_unique<resp::Session>(server_, "kvd:0", "kvd:0");
    session_->trust();
    if (load_ && server_.users().generation() == 0) {
      ++replies_;
      session_->received(request_of({"ACL", "LOAD"}));
    }
    if (!password_.empty()) {
      ++replies_;
      session_->received(request_of(
          {"ACL", "SETUSER", "default", "on", "resetpass", ">" + password_, "~*", "&*", "+@all"}));
    }
  }
  const std::string& output = session_->output();
  if (output.starts_with('-') || output.contains("\n-")) {
    const std::size_t begin = output.find('-') + 1;
    return std::unexpected(output.substr(begin, output.find('\r', begin) - begin));
  }
  constexpr std::string_view ok = "+OK\r\n";
  return output.size() == replies_ * ok.size();
}

std::expected<std::string, std::string> read_password_file(const std::string& path) {
  const auto text = read_text_file(path);
  if (!text || bare_line(*text).empty()) {
    const std::string why = text ? "its first line is empty" : "it " + text.error();
    return std::unexpected("--default-password-file: " + path + " has no password: " + why);
  }
  return std::string(bare_line(*text));
}

}  // namespace starling
