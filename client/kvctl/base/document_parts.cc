#include "client/kvctl/base/document_parts.h"

#include <cstddef>
#include <map>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "common/try.h"
#include "crdt/object_record.h"
#include "wire/restore.h"

namespace starling::cli {
namespace {

using PartsByCommand = std::map<std::size_t, std::vector<json::Part>>;

// No error here has a code that means "nothing was written", because the first request was.
Result<void> send_later_parts(Client& client, const Command& whole,
                              std::span<const json::Part> parts, CallOptions options) {
  options.operation.reset();
  for (const json::Part& part : parts.subspan(1)) {
    auto reply = client.execute({part_command(whole.db, whole.key, part, 0)}, options);
    const auto result = reply ? decode<std::int64_t>(std::move(reply->values.front()))
                              : std::unexpected(reply.error());
    if (!result || *result == wire::restore_cut_short) {
      return std::unexpected(
          Error{result || result.error().code == ErrorCode::bad_request ||
                        result.error().code == ErrorCode::too_large
                    ? ErrorCode::refused
                    : result.error().code,
                fmt::format("the document \"{}\" has only {} of its {} parts: {}",
                            escaped_key(whole.key), part.place.number, parts.size(),
                            result ? "the node lacks an earlier part" : result.error().message),
                true});
    }
    if (*result <= 0) {
      break;  // the document is complete since an earlier run, or a later write has replaced it
    }
  }
  return {};
}

Result<Reply> execute_in_parts(Client& client, std::vector<Command> commands,
                               const PartsByCommand& documents, const CallOptions& options) {
  std::vector<Command> first;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const auto parts = documents.find(i);
    first.push_back(parts == documents.end()
                        ? commands[i]
                        : part_command(commands[i].db, commands[i].key, parts->second.front(),
                                       wire::restore_replaces));
  }
  auto reply = client.execute(std::move(first), options);
  if (!reply) {
    const ErrorCode code = reply.error().code;
    return code == ErrorCode::bad_request || code == ErrorCode::refused
               ? client.execute(std::move(commands), options)
               : reply;
  }
  for (const auto& [i, parts] : documents) {
    // Any other value is the stored reply to a request that had the whole document.
    if (i < reply->values.size() && std::holds_alternative<std::int64_t>(reply->values[i])) {
      TRY(send_later_parts(client, commands[i], parts, options));
    }
  }
  return reply;
}

Command document_command(std::uint8_t db, std::string_view key, std::vector<std::string_view> items,
                         std::int64_t flags, std::int64_t expires_ms) {
  std::string bytes;
  append_record(bytes, {RecordKind::json, db, key, expires_ms, 0, std::move(items)});
  std::string_view with_size = bytes;
  return {CommandCode::restore,
          db,
          std::string(key),
          {std::string(next_record(with_size).value_or(""))},
          flags};
}

}  // namespace

Command part_command(std::uint8_t db, std::string_view key, const json::Part& part,
                     std::int64_t flags, std::int64_t expires_ms) {
  return document_command(db, key, {part.text, part.place.encode()}, flags, expires_ms);
}

std::future<Result<Reply>> start_in_parts(Client& client, std::vector<Command> commands,
                                          const CallOptions& options) {
  PartsByCommand documents;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (const Command& command = commands[i];
        command.code == CommandCode::json_set && !command.args.empty()) {
      if (auto parts = json::split_document(command.args[0], command.key.size()); !parts.empty()) {
        documents.emplace(i, std::move(parts));
      }
    }
  }
  if (documents.empty()) {
    return client.start(std::move(commands), options);
  }
  std::promise<Result<Reply>> reply;
  reply.set_value(execute_in_parts(client, std::move(commands), documents, options));
  return reply.get_future();
}

// Asks whether a later part of another document could follow.
Result<bool> is_unfinished_document(Client& client, std::uint8_t db, const std::string& key) {
  const json::Part other{"[]", {.count = 2, .number = 1, .first_indexes = {0}}};
  const auto reply = client.execute({part_command(db, key, other, wire::restore_dry_run)});
  if (reply) {
    return reply->values.front() == Value(wire::restore_cut_short);
  }
  const ErrorCode code = reply.error().code;
  return code == ErrorCode::bad_request || code == ErrorCode::refused
             ? Result<bool>(false)
             : std::unexpected(reply.error());
}

Result<bool> holds_document(Client& client, std::uint8_t db, const std::string& key,
                            std::string_view text, const CallOptions& options) {
  const auto reply = TRY(client.execute(
      {document_command(db, key, {text}, wire::restore_dry_run | wire::restore_compares, 0)},
      options));
  const auto* const bytes = std::get_if<std::string>(&reply.values.front());
  const auto comparison = bytes == nullptr ? std::nullopt : wire::RecordComparison::decode(*bytes);
  return comparison && comparison->equal > 0;
}

}  // namespace starling::cli
