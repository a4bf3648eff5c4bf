// The specification of commands for lists.
#include <algorithm>
#include <map>
#include <utility>

#include "tests/sim/oracle/redis.h"

namespace starling::sim {

using wire::Error;
using wire::ErrorCode;
using wire::Nil;
using wire::Ok;
using wire::Result;

namespace {

// A command for a list.
class ListCommand : public OracleCommand {
 public:
  using OracleCommand::OracleCommand;

  std::optional<Result> run() {
    static const std::map<std::string, Result (ListCommand::*)()> known = {
        {"LPUSH", &ListCommand::lpush},      {"RPUSH", &ListCommand::rpush},
        {"BLPOP", &ListCommand::blpop},      {"LPOP", &ListCommand::lpop},
        {"RPOP", &ListCommand::rpop},        {"LLEN", &ListCommand::llen},
        {"LINDEX", &ListCommand::lindex},    {"LRANGE", &ListCommand::lrange},
        {"LSET", &ListCommand::lset},        {"LINSERT", &ListCommand::linsert},
        {"LREM", &ListCommand::lrem},        {"LTRIM", &ListCommand::ltrim},
        {"RPOPLPUSH", &ListCommand::rotate},
    };
    const auto found = known.find(words_.front());
    return found == known.end() ? std::nullopt : std::optional((this->*found->second)());
  }

 private:
  [[nodiscard]] std::size_t length() const { return act_.object().list.size(); }
  Result push(bool right) {
    return of_type(ObjectType::list, [&] {
      act_.create(ObjectType::list);
      for (const std::string& value : from(2)) {
        act_.add_to_list(right ? length() : 0, value);
      }
      return static_cast<std::int64_t>(length());
    });
  }
  Result lpush() { return push(false); }
  Result rpush() { return push(true); }
  void remove(const std::vector<std::string>& positions) {
    for (const std::string& position : positions) {
      act_.take_part(Act::Part::list_element, position);
      act_.wrote();
    }
    if (!positions.empty()) {
      act_.settle(ObjectType::list);
    }
  }
  Result pop(bool right) {
    return of_type(ObjectType::list, [&]() -> Result {
      const auto& list = act_.object().list;
      if (list.empty()) {
        return Nil{};
      }
      const auto [position, element] = right ? *list.rbegin() : *list.begin();
      remove({position});
      return element.value;
    });
  }
  // Takes the first element, whatever other nodes do (decision 0021).
  Result blpop() {
    return of_type(ObjectType::list, [&]() -> Result {
      const auto& list = act_.object().list;
      if (list.empty() || !act_.has_entry()) {
        return Nil{};
      }
      const auto [position, taken] = *list.begin();
      remove({position});
      return std::vector<std::string>{words_.at(1), taken.value};
    });
  }
  Result lpop() { return pop(false); }
  Result rpop() { return pop(true); }
  Result llen() {
    return of_type(ObjectType::list, [&] { return static_cast<std::int64_t>(length()); });
  }
  // Converts an index like Redis; nullopt if there is no such element.
  [[nodiscard]] std::optional<std::size_t> place(const std::string& word) const {
    const std::int64_t index = integer(word);
    const auto size = static_cast<std::int64_t>(length());
    const std::int64_t place = index < 0 ? size + index : index;
    return place < 0 || place >= size ? std::nullopt
                                      : std::optional(static_cast<std::size_t>(place));
  }
  [[nodiscard]] std::vector<std::string> values() const {
    std::vector<std::string> values;
    for (const auto& [position, element] : act_.object().list) {
      values.push_back(element.value);
    }
    return values;
  }
  Result lindex() {
    return of_type(ObjectType::list, [&]() -> Result {
      const auto at = place(words_.at(2));
      return at ? Result(values()[*at]) : Result(Nil{});
    });
  }
  Result lrange() {  // only for the whole list
    return of_type(ObjectType::list, [&] { return values(); });
  }
  Result lset() {
    return of_type(ObjectType::list, [&]() -> Result {
      const auto at = place(words_.at(2));
      if (!at) {
        return Error{ErrorCode::bad_request, {}};
      }
      act_.replace_in_list(*at, words_.at(3));
      return Ok{};
    });
  }
  Result linsert() {
    return of_type(ObjectType::list, [&] {
      const auto all = values();
      const auto pivot = std::ranges::find(all, words_.at(3));
      if (all.empty() || pivot == all.end()) {
        return std::int64_t{all.empty() ? 0 : -1};
      }
      act_.add_to_list(
          static_cast<std::size_t>(pivot - all.begin()) + (words_.at(2) == "AFTER" ? 1 : 0),
          words_.at(4));
      return static_cast<std::int64_t>(length());
    });
  }
  Result lrem() {  // removes all equal elements
    return of_type(ObjectType::list, [&] {
      std::vector<std::string> equal;
      for (const auto& [position, element] : act_.object().list) {
        if (element.value == words_.at(3)) {
          equal.push_back(position);
        }
      }
      remove(equal);
      return static_cast<std::int64_t>(equal.size());
    });
  }
  Result ltrim() {  // only from the first element on
    return of_type(ObjectType::list, [&] {
      const auto positions = act_.positions();
      const auto range_end =
          std::min(positions.size(), static_cast<std::size_t>(integer(words_.at(3))) + 1);
      remove({positions.begin() + static_cast<std::ptrdiff_t>(range_end), positions.end()});
      return Ok{};
    });
  }
  // Source and target are the same list.
  Result rotate() {
    return of_type(ObjectType::list, [&]() -> Result {
      if (length() == 0) {
        return Nil{};
      }
      const auto [position, element] = *act_.object().list.rbegin();
      act_.add_to_list(0, element.value);
      remove({position});
      return element.value;
    });
  }
};

}  // namespace

std::optional<Result> act_on_list(Act& act, const wire::Command& command) {
  return ListCommand(act, command).run();
}

}  // namespace starling::sim
