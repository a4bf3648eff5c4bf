#include "client/kvctl/migrate/follow/resume_point.h"

#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/redis/words.h"

namespace starling::cli {

std::string ResumeState::text() const {
  std::string text = fmt::format("{} {} {} {},@{}{}", at.stream, at.offset, at.db,
                                 fmt::join(filled, ","), first_deadline, has_doubts ? ",?" : "");
  text += has_unnamed_losses ? ",!" : "";
  text += node.empty() ? "" : ",=" + node;
  text += run.empty() ? "" : ",#" + run;
  for (const auto& [key, until] : ahead) {
    text += fmt::format(" {} {}", key, until);
  }
  return text;
}

std::optional<ResumeState> ResumeState::parse(const std::string& text) {
  ResumeState mark;
  std::istringstream words(text);
  if (!(words >> mark.at.stream >> mark.at.offset >> mark.at.db)) {
    return std::nullopt;
  }
  std::string facts;
  words >> facts;
  std::istringstream list(facts);
  for (std::string fact; std::getline(list, fact, ',');) {
    if (fact.starts_with('@')) {
      mark.first_deadline = migration::integer_in(fact.substr(1));
    } else if (fact.starts_with('=')) {
      mark.node = fact.substr(1);
    } else if (fact.starts_with('#')) {
      mark.run = fact.substr(1);
    } else if (fact == "?") {
      mark.has_doubts = true;
    } else if (fact == "!") {
      mark.has_unnamed_losses = true;
    } else if (!fact.empty()) {
      mark.filled.insert(static_cast<std::uint8_t>(migration::integer_in(fact)));
    }
  }
  for (std::uint64_t key = 0, until = 0; words >> key >> until;) {
    mark.ahead[key] = until;
  }
  return mark;
}

}  // namespace starling::cli
