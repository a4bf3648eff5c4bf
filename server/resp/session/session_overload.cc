// Refuses requests while the node is overloaded (LoadShedder).
#include <algorithm>

#include "server/resp/protocol/short_line.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

constexpr std::string_view overload_reply =
    "-TRYAGAIN this node gets more requests than it can serve; retry later\r\n";
constexpr std::string_view overload_error = overload_reply.substr(1, overload_reply.size() - 3);

// Scripts and commands that wait on purpose are served: a client that was told to wait cannot tell
// that wait from another one.
bool may_be_refused(const Command& command) {
  return command.on_data && takes_keys(*command.facts) && !command.facts->has(flag::blocking) &&
         !runs_scripts(*command.facts);
}

// Passes over a complete request in the usual form. Returns its number of words, or 0.
std::size_t skip_request(ShortLines& in, std::string_view& name) {
  std::size_t words = 0;
  bool is_whole = in.number('*', words) && words > 0 && in.word(name);
  std::string_view word;
  for (std::size_t i = 1; is_whole && i < words; ++i) {
    is_whole = in.word(word);
  }
  return is_whole ? words : 0;
}

}  // namespace

// A transaction is served, because a part of it would be wrong. So is a client that has turned
// replies off, because it would not see the refusal.
bool Session::is_too_late(const Command& command) {
  LoadShedder& shedder = server_.load_shedder();
  if (!shedder.is_on() || multi || !may_be_refused(command) || drops_replies() ||
      !shedder.refuses(now_.monotonic_us - std::min(now_.monotonic_us, ready_since_us_))) {
    return false;
  }
  ++server_.statistics().commands[command.facts].rejected;
  error(overload_error);
  was_too_late_ = true;
  return true;
}

// The requests behind a late one are as late. At twice its capacity a node refuses as many
// requests as it serves, so a refusal must cost a small part of a command.
std::size_t Session::refuse_following(std::string_view bytes) {
  ShortLines in(bytes);
  std::size_t done = 0;
  std::uint64_t refused = 0;
  std::string_view known_name;
  const Command* command = nullptr;
  CommandCounts* counts = nullptr;
  for (std::string_view word; const std::size_t words = skip_request(in, word); ++refused) {
    if (command == nullptr || word != known_name) {
      command = server_.registry().find(known_name = word);
      if (command == nullptr || command->run == nullptr || !command->facts->subcommands.empty() ||
          !may_be_refused(*command)) {
        break;
      }
      counts = &server_.statistics().commands[command->facts];
    }
    if (!command->facts->takes(words)) {
      break;
    }
    ++counts->rejected;
    out_.append(overload_reply);
    done = bytes.size() - in.rest().size();
  }
  errors_ += refused;
  server_.commands_processed += refused;
  server_.statistics().commands_processed += refused;
  server_.statistics().errors.note(overload_error, refused);
  server_.load_shedder().count_refused(refused);
  server_.backend().want_tick(refused * overload_reply.size());
  return done;
}

}  // namespace starling::resp
