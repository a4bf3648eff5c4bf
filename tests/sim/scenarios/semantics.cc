// Plays the rows of tests/semantics.txt, each in a cluster of its own.
#include <algorithm>
#include <string>

#include <nlohmann/json.hpp>

#include "tests/sim/base/describe.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/semantics_table.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

using wire::CommandCode;
using wire::Result;

constexpr std::uint64_t connection = 1;  // one for all commands of a row

// `flag K on` and `mv K value` are commands of the native protocol.
wire::Command command_of(const std::string& line, std::uint8_t db) {
  wire::Command command = redis_command(line, db);
  const Words& words = command.args;
  const bool writes = words.size() > 2;
  if (words.front() == "flag") {
    const CommandCode code = !writes            ? CommandCode::flag_get
                             : words[2] == "on" ? CommandCode::flag_enable
                                                : CommandCode::flag_disable;
    return {code, db, words[1], {}, 0};
  }
  if (words.front() == "mv") {
    return {writes ? CommandCode::mv_set : CommandCode::mv_get, db, words[1],
            Words(words.begin() + 2, words.end()), 0};
  }
  return command;
}

class Play {
 public:
  Play(Stage& stage, const SemanticsRow& row) : stage_(stage), row_(row) {}

  void run() {
    stage_.settle();
    ask(a_, row_.before);
    stage_.settle();
    stage_.isolate(b_);
    ask(a_, row_.a);
    expect_expired();
    ask(b_, row_.b);
    heal();
    for (const NodeIndex node : {a_, b_}) {
      ask(node, row_.both);
      expect_why(node);
    }
    ask(b_, row_.then_b);
    heal();
    for (const NodeIndex node : {a_, b_}) {
      ask(node, row_.then_both);
      expect_siblings(node);
    }
  }

 private:
  NodeIndex node(const char* name) {
    return stage_.node([name](replica::Config& config) {
      config.name = name;
      config.expiry_wait = {};  // the table shows deletes that cross writes of the other side
    });
  }
  void heal() {
    stage_.heal();
    stage_.settle();
  }

  void ask(NodeIndex node, const std::vector<SemanticsStep>& steps) {
    for (const SemanticsStep& step : steps) {
      stage_.run(5 * ms);  // each write is later than those before it
      ask(node, step);
    }
  }
  void ask(NodeIndex node, const SemanticsStep& step) {
    std::vector<Result> results;
    if (const auto command = command_of(step.commands.front(), row_.db); is_redis(command)) {
      results = stage_.redis(node, connection, step.commands, row_.db);
    } else {
      results = {stage_.ask(node, command)};
    }
    const auto is_error = [](const Result& result) {
      return std::holds_alternative<wire::Error>(result);
    };
    const bool fine = step.replies.empty() ? std::ranges::none_of(results, is_error)
                                           : same(results, step.replies);
    stage_.expect(fine, "spec",
                  stage_.cluster().name(node) + " answers \"" + joined(step.commands) + "\" with " +
                      described(results) +
                      (step.replies.empty() ? "" : ", not " + described(step.replies)));
  }
  static std::string joined(const std::vector<std::string>& texts) {
    std::string all;
    for (const std::string& text : texts) {
      all += (all.empty() ? "" : "; ") + text;
    }
    return all;
  }
  static std::string described(const std::vector<Result>& results) {
    std::vector<std::string> texts;
    for (const Result& result : results) {
      texts.push_back(describe(result));
    }
    return joined(texts);
  }

  void expect_expired() {
    const std::size_t keys = row_.expires_on_a.size();
    for (int i = 0; i < 100 && stage_.view(a_).expired_keys < keys; ++i) {
      stage_.run(100 * ms);
    }
    stage_.expect(stage_.view(a_).expired_keys == keys, "TTL",
                  "a has deleted " + std::to_string(stage_.view(a_).expired_keys) +
                      " expired keys, not " + std::to_string(keys));
  }

  // The answer of `why K` or `explain K`.
  nlohmann::json told(NodeIndex node, CommandCode code) {
    const Result result = stage_.ask(node, {code, row_.db, "K", {}, 0});
    const auto* text = std::get_if<std::string>(&result);
    return nlohmann::json::parse(text == nullptr ? "{}" : *text);
  }
  void expect_why(NodeIndex node) {
    if (row_.why.empty()) {
      return;
    }
    const nlohmann::json answer = told(node, CommandCode::why);
    std::string sentences;
    for (const auto& sentence : answer.value("sentences", nlohmann::json::array())) {
      sentences += sentence.get<std::string>() + " ";
    }
    for (const std::string& part : row_.why) {
      stage_.expect(sentences.find(part) != std::string::npos, "spec",
                    "`why K` does not say '" + part + "' but: " + sentences);
    }
  }
  void expect_siblings(NodeIndex node) {
    if (!row_.siblings) {
      return;
    }
    const nlohmann::json answer = told(node, CommandCode::explain);
    std::size_t siblings = 0;
    for (const auto& cell : answer.value("cells", nlohmann::json::array())) {
      if (cell.at("kind") != "header") {
        siblings = cell.at("siblings").size();
        break;
      }
    }
    stage_.expect(siblings == *row_.siblings, "spec",
                  "K holds " + std::to_string(siblings) + " concurrent values, not " +
                      std::to_string(*row_.siblings));
  }

  Stage& stage_;
  const SemanticsRow& row_;
  NodeIndex a_ = node("a");
  NodeIndex b_ = node("b");
};

}  // namespace

std::vector<Scenario> scenarios_of_semantics() {
  static const std::vector<SemanticsRow> rows = read_semantics_table();
  std::vector<Scenario> scenarios;
  for (const SemanticsRow& row : rows) {
    scenarios.push_back({row.rule, row.sentence, nullptr, &row});
  }
  return scenarios;
}

void play_row(Stage& stage, const SemanticsRow& row) { Play(stage, row).run(); }

}  // namespace starling::sim
