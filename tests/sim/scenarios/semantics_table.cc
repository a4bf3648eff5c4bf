#include "tests/sim/scenarios/semantics_table.h"

#include <algorithm>
#include <fstream>
#include <map>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

namespace starling::sim {
namespace {

using nlohmann::json;
using wire::Result;

constexpr std::string_view transaction_begin = "MULTI";
constexpr std::string_view transaction_end = "EXEC";

std::vector<std::string> split(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (;;) {
    const std::size_t end = text.find(separator);
    parts.emplace_back(text.substr(0, end));
    if (end == std::string_view::npos) {
      return parts;
    }
    text.remove_prefix(end + separator.size());
  }
}

std::string with_times(std::string text) {
  for (const auto& [name, unix_ms] :
       {std::pair("T1", "4102444800000"), std::pair("T2", "4102444801000")}) {
    for (auto at = text.find(name); at != std::string::npos; at = text.find(name)) {
      text.replace(at, 2, unix_ms);
    }
  }
  return text;
}

Result error(const std::string& code) {
  static const std::map<std::string, wire::ErrorCode> codes = {
      {"wrong_type", wire::ErrorCode::wrong_type},
      {"not_a_number", wire::ErrorCode::not_a_number},
      {"overflow", wire::ErrorCode::overflow},
      {"bad_request", wire::ErrorCode::bad_request},
  };
  return wire::Error{codes.at(code), {}};
}

// Lists hold texts only, as those of a RedisPort do. The parts of a list within a list follow each
// other.
void add_texts(const json& reply, std::vector<std::string>& texts) {
  if (reply.is_array()) {
    for (const json& part : reply) {
      add_texts(part, texts);
    }
  } else {
    texts.push_back(reply.is_null()     ? "nil"
                    : reply.is_string() ? reply.get<std::string>()
                                        : reply.dump());
  }
}

Result result_of(const json& reply, std::string_view command) {
  if (reply.is_null()) {
    return wire::Nil{};
  }
  if (reply.is_number()) {
    return reply.get<std::int64_t>();
  }
  if (reply.is_string()) {
    const auto text = reply.get<std::string>();
    if (command.starts_with("flag ")) {
      return std::int64_t{text == "on" ? 1 : 0};
    }
    return text == "OK" ? Result(wire::Ok{}) : Result(text);
  }
  std::vector<std::string> texts;
  for (const auto& [key, value] : reply.items()) {
    if (reply.is_object()) {
      texts.push_back(key);
    }
    add_texts(value, texts);
  }
  if (command.starts_with("SMEMBERS ")) {
    std::ranges::sort(texts);
  }
  return texts;
}

std::vector<SemanticsStep> steps_of(const std::string& text) {
  std::vector<SemanticsStep> steps;
  bool within_transaction = false;
  for (const std::string& one : split(text, "; ")) {
    const auto parts = split(one, " -> ");
    const std::string& command = parts.front();
    if (command == transaction_begin) {
      steps.emplace_back();
      within_transaction = true;
      continue;
    }
    const bool ends = command == transaction_end;
    if (!within_transaction) {
      steps.emplace_back();
    }
    SemanticsStep& step = steps.back();
    if (!ends) {
      step.commands.push_back(command);
    } else if (step.commands.size() < 2) {
      throw std::runtime_error("a MULTI has two commands at least");
    }
    if (parts.size() > 1 && parts[1].starts_with("error ")) {
      step.replies = {error(parts[1].substr(6))};
    } else if (parts.size() > 1) {
      const json reply = json::parse(parts[1]);
      if (ends && reply.is_array()) {
        for (const json& each : reply) {
          step.replies.push_back(result_of(each, {}));
        }
      } else {
        step.replies = {result_of(reply, command)};
      }
    }
    within_transaction = within_transaction && !ends;
  }
  return steps;
}

void read_step(SemanticsRow& row, const std::string& name, const std::string& text) {
  static const std::map<std::string, std::vector<SemanticsStep> SemanticsRow::*> commands = {
      {"before", &SemanticsRow::before}, {"a", &SemanticsRow::a},
      {"b", &SemanticsRow::b},           {"both", &SemanticsRow::both},
      {"then b", &SemanticsRow::then_b}, {"then both", &SemanticsRow::then_both},
  };
  if (const auto found = commands.find(name); found != commands.end()) {
    row.*found->second = steps_of(text);
  } else if (name == "db") {
    row.db = static_cast<std::uint8_t>(std::stoi(text));
  } else if (name == "a expires") {
    row.expires_on_a = split(text, " ");
  } else if (name == "why") {
    row.why = split(text, "; ");
  } else if (name == "siblings") {
    row.siblings = std::stoul(text);
  } else {
    throw std::runtime_error("'" + name + "' is no step");
  }
}

}  // namespace

std::vector<SemanticsRow> read_semantics_table() {
  const std::string path = STARLING_SEMANTICS;
  std::ifstream file(path);
  if (!file) {
    throw std::runtime_error("cannot read " + path);
  }
  std::vector<SemanticsRow> rows;
  std::string rule;
  std::string line;
  for (int number = 1; std::getline(file, line); ++number) {
    const std::size_t indent = std::min(line.find_first_not_of(' '), line.size());
    const std::string content = with_times(line.substr(indent));
    if (content.empty() || content.starts_with('#')) {
      continue;
    }
    if (indent == 0) {
      rule = content;
    } else if (indent == 2) {
      rows.emplace_back();
      rows.back().rule = rule;
      rows.back().sentence = content;
    } else {
      try {
        const std::size_t colon = content.find(": ");
        read_step(rows.at(rows.size() - 1), content.substr(0, colon), content.substr(colon + 2));
      } catch (const std::exception& mistake) {
        throw std::runtime_error(path + ":" + std::to_string(number) + ": " + mistake.what());
      }
    }
  }
  return rows;
}

}  // namespace starling::sim
