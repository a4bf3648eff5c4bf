#include "tests/sim/oracle/document.h"

#include <algorithm>

#include "crdt/types/string.h"

namespace starling::sim {

void Document::add(Value value) {
  if (value.container == 0) {
    oldest_root_ = std::min(oldest_root_, std::get<0>(value.written));
  }
  Value& latest = latest_[value.container].try_emplace(value.place.step, value).first->second;
  if (latest.written < value.written) {
    latest = std::move(value);
  }
}

const Document::Value* Document::child(std::uint64_t container, const std::string& step) const {
  const auto values = latest_.find(container);
  return values != latest_.end() && values->second.contains(step) ? &values->second.at(step)
                                                                  : nullptr;
}

std::vector<const Document::Value*> Document::children(const Value& value) const {
  std::vector<const Value*> found;
  // The judge also tries times at which the request did not run. A container may then get the
  // placement of a scalar, whose ID is that of the key.
  if ((value.text == "{" || value.text == "[") && value.place.id != 0 &&
      latest_.contains(value.place.id)) {
    for (const auto& [step, child] : latest_.at(value.place.id)) {
      found.push_back(&child);
    }
  }
  return found;
}

std::string Document::text_of(const Value& value, bool by_name) const {
  if (const auto number = parse_integer(value.text);
      number && increments_.contains(value.place.id)) {
    return std::to_string(*number + increments_.at(value.place.id));
  }
  const bool is_object = value.text == "{";
  if (!is_object && value.text != "[") {
    return value.text;
  }
  auto all = children(value);
  if (is_object && !by_name) {
    std::ranges::stable_sort(all, {}, [](const Value* member) { return member->place.rank; });
  }
  std::string text = value.text;
  for (const Value* child : all) {
    text += child == all.front() ? "" : ",";
    text += (is_object ? '"' + child->place.step + "\":" : "") + text_of(*child, by_name);
  }
  return text + (is_object ? '}' : ']');
}

}  // namespace starling::sim
