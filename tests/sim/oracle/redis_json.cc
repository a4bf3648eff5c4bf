// The specification of the JSON commands that random schedules use: legacy paths that name one
// value, and increments by integers.
#include <algorithm>
#include <map>

#include "crdt/json/cells.h"
#include "crdt/types/string.h"
#include "tests/sim/oracle/redis.h"
#include "wire/json/parse.h"
#include "wire/json/path.h"

namespace starling::sim {
namespace {

class JsonCommand : public OracleCommand {
 public:
  using OracleCommand::OracleCommand;
  using Result = wire::Result;

  std::optional<Result> run() {
    static const std::map<std::string, Result (JsonCommand::*)()> known = {
        {"JSON.GET", &JsonCommand::get},          {"JSON.SET", &JsonCommand::set},
        {"JSON.DEL", &JsonCommand::del},          {"JSON.NUMINCRBY", &JsonCommand::numincrby},
        {"JSON.ARRAPPEND", &JsonCommand::append}, {"JSON.ARRINSERT", &JsonCommand::arrinsert},
        {"JSON.ARRPOP", &JsonCommand::arrpop},
    };
    const auto found = known.find(words_.front());
    if (found == known.end()) {
      return std::nullopt;
    }
    path_ = json::parse_path(words_.size() > 2 ? words_[2] : ".").value();
    if (!path_.is_legacy || !path_.is_static() ||
        (words_.front() == "JSON.NUMINCRBY" && !parse_integer(words_.at(3)))) {
      return std::nullopt;
    }
    return act_.wrong(ObjectType::json) ? wrong_type() : (this->*found->second)();
  }

 private:
  using Value = Document::Value;

  static Result refused() { return wire::Error{wire::ErrorCode::bad_request, {}}; }
  [[nodiscard]] std::vector<const Value*> elements(const Value* array) const {
    return array->text == "[" ? document_.children(*array) : std::vector<const Value*>();
  }

  // Follows the path, but for its last segments.
  [[nodiscard]] const Value* find(std::size_t left_out = 0) const {
    const Value* value = document_.root();
    for (std::size_t i = 0; value != nullptr && i + left_out < path_.segments.size(); ++i) {
      const json::Selector& selector = path_.segments[i].selectors.front();
      if (const auto* name = std::get_if<std::string>(&selector)) {
        value = value->text == "{" ? document_.child(value->place.id, *name) : nullptr;
        continue;
      }
      const auto all = elements(value);
      std::int64_t index = std::get<std::int64_t>(selector);
      index += index < 0 ? std::ssize(all) : 0;
      value =
          index >= 0 && index < std::ssize(all) ? all[static_cast<std::size_t>(index)] : nullptr;
    }
    return value;
  }

  void take(std::uint64_t container, const std::string& step) {
    act_.take_part(Act::Part::json_value, Act::json_location(container, step));
  }

  // `place` has the ID.
  void put(std::uint64_t container, const Placement& place, const json::Value& value) {
    take(container, place.step);
    act_.leave({.part = Act::Part::json_value,
                .type = ObjectType::json,
                .sub = Act::json_location(container, place.step),
                .bytes = value.text,
                .value = {container, place, value.text}});
    std::string before;
    for (std::size_t i = 0; i < value.children.size(); ++i) {
      const json::Value& child = value.children[i];
      const Placement below =
          value.text == "{" ? act_.place_value(child.name, {0, i}) : act_.place_element(before, {});
      before = below.step;
      put(place.id, below, child);
    }
  }

  Result get() {
    const Value* const value = find();
    return !act_.exists() ? wire::Nil{} : value == nullptr ? refused() : document_.text_of(*value);
  }

  Result set() {
    const json::Value value = json::parse(words_.at(3)).value();
    if (path_.is_root()) {
      act_.clear_for(ObjectType::json, /*keep_deadline=*/true);
      put(0, act_.place_value({}, {}), value);
    } else if (const Value* const old = find()) {
      act_.create(ObjectType::json);
      put(old->container, act_.place_value(old->place.step, old->place.rank), value);
    } else {
      const auto* const name = std::get_if<std::string>(&path_.segments.back().selectors.front());
      if (!act_.exists() || name == nullptr) {
        return refused();
      }
      const Value* const object = find(1);
      if (object == nullptr || object->text != "{") {
        return wire::Nil{};
      }
      act_.create(ObjectType::json);
      put(object->place.id, act_.place_new_member(*name), value);
    }
    return wire::Ok{};
  }

  Result del() {
    const Value* const value = find();
    if (value != nullptr && path_.is_root()) {
      act_.erase();
    } else if (value != nullptr) {
      act_.create(ObjectType::json);
      take(value->container, value->place.step);
    }
    return std::int64_t{value != nullptr ? 1 : 0};
  }

  Result numincrby() {
    const Value* const value = find();
    const auto number = value == nullptr ? std::nullopt : parse_integer(document_.text_of(*value));
    if (!number) {
      return refused();
    }
    act_.create(ObjectType::json);
    const std::string cell =
        value->container == 0
            ? ""
            : json::name_in(value->container, json::Section::child, value->place.step);
    act_.leave({.part = Act::Part::json_increment,
                .type = ObjectType::json,
                .sub = json::own_name(json::sums_of(cell, value->place.id), act_.origin()),
                .delta = integer(words_.at(3)),
                .value = {.place = value->place, .text = {}}});
    return std::to_string(*number + integer(words_.at(3)));
  }

  Result insert(std::optional<std::int64_t> index, std::span<const std::string> texts) {
    const Value* const array = find();
    if (array == nullptr || array->text != "[") {
      return refused();
    }
    const auto all = elements(array);
    const std::int64_t size = std::ssize(all);
    const std::int64_t at = !index ? size : *index < 0 ? *index + size : *index;
    if (at < 0 || at > size) {
      return refused();
    }
    act_.create(ObjectType::json);
    std::string before = at > 0 ? all[static_cast<std::size_t>(at - 1)]->place.step : "";
    const std::string after = at < size ? all[static_cast<std::size_t>(at)]->place.step : "";
    for (const std::string& text : texts) {
      const Placement place = act_.place_element(before, after);
      before = place.step;
      put(array->place.id, place, json::parse(text).value());
    }
    return size + std::ssize(texts);
  }
  Result append() { return insert(std::nullopt, from(3)); }
  Result arrinsert() { return insert(integer(words_.at(3)), from(4)); }

  Result arrpop() {
    const Value* const array = find();
    if (array == nullptr || array->text != "[") {
      return refused();
    }
    const auto all = elements(array);
    if (all.empty()) {
      return wire::Nil{};
    }
    const std::int64_t index = words_.size() > 3 ? integer(words_[3]) : -1;
    const Value& popped = *all[static_cast<std::size_t>(std::clamp<std::int64_t>(
        index < 0 ? index + std::ssize(all) : index, 0, std::ssize(all) - 1))];
    act_.create(ObjectType::json);
    take(popped.container, popped.place.step);
    return document_.text_of(popped);
  }

  json::Path path_;
  Document document_ = act_.object().document;  // as it was before the command
};

}  // namespace

std::optional<wire::Result> act_on_json(Act& act, const wire::Command& command) {
  return command.args.front().starts_with("JSON.") ? JsonCommand(act, command).run() : std::nullopt;
}

}  // namespace starling::sim
