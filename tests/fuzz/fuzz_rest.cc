// The REST translator. The input is read as a stream of HTTP requests, and as a value in replies.
#include <algorithm>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "server/resp/protocol/request_parser.h"
#include "server/resp/table/command_table.h"
#include "server/rest/events.h"
#include "server/rest/http_parser.h"
#include "server/rest/operation.h"
#include "server/rest/results.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace starling;
using fuzz::require;
using rest::Operation;

// The requests before the first refusal.
std::vector<rest::HttpRequest> read_in_pieces(std::string_view stream, std::size_t piece) {
  constexpr std::size_t max_body_bytes = 1024;
  rest::HttpParser parser(max_body_bytes);
  std::vector<rest::HttpRequest> requests;
  std::string pending;
  while (!stream.empty()) {
    pending.append(stream.substr(0, piece));
    stream.remove_prefix(std::min(piece, stream.size()));
    for (bool goes_on = true; goes_on;) {
      std::string_view rest = pending;
      const auto progress = parser.read(rest);
      if (!progress) {
        return requests;
      }
      pending.erase(0, pending.size() - rest.size());
      goes_on = *progress != rest::HttpParser::Progress::incomplete;
      if (*progress == rest::HttpParser::Progress::complete) {
        require(parser.request().body.size() <= max_body_bytes);
        requests.push_back(parser.request());
        parser.reset();
      }
    }
    require(pending.size() < rest::HttpParser::max_header_bytes);
  }
  return requests;
}

// A session must find as many commands as replies are awaited, and none that changes it.
void check_request(const rest::HttpRequest& request) {
  require(request.requested_headers.find_first_of("\r\n") == std::string::npos);
  (void)rest::token_of(request);
  const auto operation = rest::translate(request);
  if (!operation) {
    require(nlohmann::json::accept(rest::error_json(operation.error().message)));
    return;
  }
  resp::RequestParser parser({});
  std::string_view commands = operation->commands;
  for (std::size_t i = 0; i < operation->count; ++i) {
    require(parser.next(commands) == resp::RequestParser::Status::request);
    const resp::CommandInfo* const command = resp::find_command(parser.arguments()[0]);
    require(operation->kind == Operation::Kind::subscription || command == nullptr ||
            !command->has(resp::flag::per_connection));
    commands.remove_prefix(parser.consumed());
  }
  require(commands.empty());
}

std::size_t line_breaks(std::string_view text) {
  return static_cast<std::size_t>(std::ranges::count(text, '\n') + std::ranges::count(text, '\r'));
}

// Whatever a value is, results are JSON, and it adds no line to an event.
void check_value(std::string_view value) {
  const std::string array = rest::encode_command({"message", value, value});
  Operation one;
  one.count = 1;
  for (const auto encoding : {rest::Encoding::text, rest::Encoding::base64}) {
    rest::Results results(one, encoding, 4096);
    require(results.add(array) && results.is_complete());
    require(nlohmann::json::accept(results.body()));
  }
  std::string events;
  require(rest::append_message_events(events, array) && line_breaks(events) == 2);
  events.clear();
  const std::string page = "*4\r\n$1\r\nc\r\n*1\r\n" + array + "$4\r\nmore\r\n$0\r\n\r\n";
  require(rest::ChangeEvents("", "b").add_page(events, page) ==
          rest::ChangeEvents::Outcome::goes_on);
  require(line_breaks(events) == 3);
  require(nlohmann::json::accept(events.substr(events.find("data: ") + 6)));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input = fuzz::as_bytes(data, size);
  const auto requests = read_in_pieces(input, size + 1);
  require(read_in_pieces(input, 1) == requests);
  require(read_in_pieces(input, 7) == requests);
  std::ranges::for_each(requests, check_request);
  // Mutations seldom keep a Content-Length right, so the input is a body, too.
  for (const char* target : {"/", "/pipeline"}) {
    rest::HttpRequest request;
    request.target = target;
    request.body = input;
    check_request(request);
  }
  check_value(input);
  return 0;
}
