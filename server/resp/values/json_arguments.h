// The parts that the JSON commands share. The errors have the words of Redis.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "crdt/json/editor.h"
#include "server/replica/objects/types/json.h"
#include "server/resp/call.h"
#include "wire/json/path.h"

namespace starling::resp {

inline constexpr std::string_view no_json_key =
    "ERR could not perform this operation on a key that doesn't exist";
inline constexpr std::string_view no_json_path = "ERR Path does not exist";
[[nodiscard]] std::string wrong_json_kind(json::Kind expected, json::Kind found);

// These three answer the error and return nullopt if the argument is invalid.
// A missing path is the legacy root.
[[nodiscard]] std::optional<json::Path> path_argument(const Call& call, std::size_t i);
[[nodiscard]] std::optional<json::Value> json_argument(const Call& call, std::size_t i);
// The object holds a document, or does not exist.
[[nodiscard]] std::optional<replica::Object> json_object(const Call& call, std::size_t i);

// The document of a key within one command. Keeps references to its arguments.
class JsonDocument {
 public:
  JsonDocument(const Call& call, const replica::Object& object) : call_(call), cells_(object) {}

  [[nodiscard]] json::Reader& reader() { return reader_; }
  [[nodiscard]] std::vector<json::Node> select(const json::Path& path);
  [[nodiscard]] json::Editor editor() { return cells_.editor(reader_); }
  // Its text stops growing at the limits of a reply.
  [[nodiscard]] json::TextWriter writer(json::Format format = {}) const;
  // Call this after the last read, before the reply. Answers an error if the reader has run out of
  // steps, and the results are incomplete.
  [[nodiscard]] bool is_complete() const;
  // Answers the text, or the error of the limit that it has reached.
  void reply_text(json::TextWriter& writer) const;

 private:
  const Call& call_;
  replica::JsonCells cells_;
  json::Reader reader_{cells_};
};

// The reply for one match: nil, an integer, a bulk string, or an array of them.
using MatchReply =
    std::variant<std::monostate, std::int64_t, std::string, std::vector<std::string>>;
void reply_match(ReplyWriter& reply, const MatchReply& match);
void reply_matches(ReplyWriter& reply, const std::vector<MatchReply>& matches);
void reply_number(ReplyWriter& reply, std::string_view text);

}  // namespace starling::resp
