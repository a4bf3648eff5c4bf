#include "server/resp/values/json_arguments.h"

#include <algorithm>
#include <utility>

#include "server/resp/server.h"
#include "wire/json/parse.h"
#include "wire/json/select.h"

namespace starling::resp {

std::string wrong_json_kind(json::Kind expected, json::Kind found) {
  return "WRONGTYPE wrong type of path value - expected " + std::string(name_of(expected)) +
         " but found " + std::string(name_of(found));
}

std::optional<json::Path> path_argument(const Call& call, std::size_t i) {
  if (i >= call.size()) {
    return json::Path{.is_legacy = true};
  }
  auto path = json::parse_path(call[i]);
  if (!path) {
    call.reply.error("ERR " + path.error().message);
    return std::nullopt;
  }
  return std::move(*path);
}

std::optional<json::Value> json_argument(const Call& call, std::size_t i) {
  if (!call.value_fits(call[i].size())) {
    return std::nullopt;
  }
  auto value = json::parse(
      call[i], [&](std::size_t bytes) { return call.tx->step() && call.tx->charge(bytes); });
  if (!value) {
    call.reply.error("ERR " + value.error().message);
    return std::nullopt;
  }
  return std::move(*value);
}

std::optional<replica::Object> json_object(const Call& call, std::size_t i) {
  replica::Object object = call.object(call[i]);
  if (!object.is(ObjectType::json)) {
    call.reply.error("WRONGTYPE Existing key has wrong Redis type");
    return std::nullopt;
  }
  return object;
}

std::vector<json::Node> JsonDocument::select(const json::Path& path) {
  return json::select(reader_, path.segments);
}

json::TextWriter JsonDocument::writer(json::Format format) const {
  return json::TextWriter(format,
                          std::min<std::size_t>(call_.server.options().max_reply_bytes,
                                                call_.tx->memtable().limits().command_bytes / 2),
                          [tx = call_.tx](std::size_t bytes) { return tx->charge(bytes); });
}

bool JsonDocument::is_complete() const {
  if (reader_.is_exhausted()) {
    call_.reply.error("ERR " + json::message(json::EditError::too_much_work));
  }
  return !reader_.is_exhausted();
}

void JsonDocument::reply_text(json::TextWriter& writer) const {
  const bool is_cut = writer.is_full();
  const std::string text = writer.take();
  // The text and its copy in the reply.
  if (!call_.tx->charge(2 * text.size() - writer.charged_bytes())) {
    return;
  }
  is_cut ? call_.reply.overflow() : call_.reply.bulk(text);
  call_.tx->uncharge(text.size());
}

void reply_match(ReplyWriter& reply, const MatchReply& match) {
  if (const auto* const integer = std::get_if<std::int64_t>(&match)) {
    reply.integer(*integer);
  } else if (const auto* const text = std::get_if<std::string>(&match)) {
    reply.bulk(*text);
  } else if (const auto* const texts = std::get_if<std::vector<std::string>>(&match)) {
    reply.array(texts->size());
    for (const std::string& one : *texts) {
      reply.bulk(one);
    }
  } else {
    reply.nil();
  }
}

void reply_matches(ReplyWriter& reply, const std::vector<MatchReply>& matches) {
  reply.array(matches.size());
  for (const MatchReply& match : matches) {
    reply_match(reply, match);
  }
}

void reply_number(ReplyWriter& reply, std::string_view text) {
  const json::Number number = json::number_of(text);
  if (const auto* const integer = std::get_if<std::int64_t>(&number)) {
    reply.integer(*integer);
  } else {
    reply.decimal(text.ends_with(".0") ? text.substr(0, text.size() - 2) : text);
  }
}

}  // namespace starling::resp
