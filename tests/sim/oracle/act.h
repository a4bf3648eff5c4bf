// Runs one command of the specification: its answer, and the atoms that it adds and removes.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "tests/sim/oracle/oracle.h"

namespace starling::sim {

[[nodiscard]] std::int64_t clamped(Int128 value);

// The actions from which the commands of both ports are built.
class Act {
 public:
  using Part = Oracle::Part;
  using Rule = Oracle::Rule;
  using Object = Oracle::Object;
  using Number = Oracle::Number;
  using Stream = Oracle::Stream;
  using Added = Oracle::Added;

  Act(Oracle& oracle, ObjectKey key, const Oracle::View& view, Oracle::Answer& answer)
      : oracle_(oracle), key_(std::move(key)), view_(view), answer_(answer) {
    look();
    note();
  }

  // The visible content of the key. An expired key has none.
  [[nodiscard]] const Object& object() const { return object_; }
  [[nodiscard]] ObjectType type() const { return client_type(object_.visible()); }
  [[nodiscard]] bool is_bitmap() const { return object_.visible() == ObjectType::bitmap; }
  [[nodiscard]] Number string() const;  // also of a bitmap
  [[nodiscard]] bool exists() const { return type() != ObjectType::none; }
  [[nodiscard]] bool wrong(ObjectType wanted) const { return exists() && type() != wanted; }
  [[nodiscard]] std::optional<std::int64_t> deadline() const;  // nullopt: none, or persistent
  [[nodiscard]] std::int64_t now_ms() const { return view_.time.ms; }
  [[nodiscard]] const ExpiryTime& time() const { return view_.time; }
  [[nodiscard]] std::uint8_t db() const { return key_.db; }
  void look();  // reads the object again
  [[nodiscard]] Act other(const std::string& key) const {
    return {oracle_, {key_.db, key}, view_, answer_};
  }
  void wrote() { answer_.wrote = true; }

  // Must come before the first write into the object. Deletes an expired key, and a deadline that
  // an earlier key has left.
  void create(ObjectType type);
  // Replaces everything else under the key.
  void clear_for(ObjectType type, bool keep_deadline);
  void erase();                  // removes everything that the node has seen
  void settle(ObjectType type);  // deletes the key if its last item was removed
  void take_part(Part part, const std::string& sub = {});
  void take_deadline();
  void set_deadline(std::int64_t unix_ms);
  void leave(Oracle::Atom atom);
  void leave_value(Part part, ObjectType type, const std::string& sub, std::string bytes);

  // Commands that exist at both ports.
  wire::Result add(const Number& number, Part part, const std::string& sub, std::int64_t delta);
  void set_string(const std::string& text, bool keep_deadline);
  bool set_bit(std::uint64_t offset, bool value);  // returns the old bit
  std::int64_t add_elements(std::span<const std::string> elements);
  std::int64_t remove_elements(std::span<const std::string> elements);
  // `type`: a remove-wins set, or a disable-wins flag, whose element has no name.
  std::int64_t add_unless_removed(ObjectType type, std::span<const std::string> elements);
  std::int64_t remove_and_win(ObjectType type, std::span<const std::string> elements);
  std::int64_t set_fields(std::span<const std::string> pairs);
  std::int64_t remove_fields(std::span<const std::string> fields);
  wire::Result add_to_field(const std::string& field, std::int64_t delta);
  // Inserts into a list between the neighbours with these indexes; 0 and the size are the ends.
  void add_to_list(std::size_t place, const std::string& value);
  void replace_in_list(std::size_t place, const std::string& value);
  // The ID that the entry gave to its next stream entry. It must be greater than `last`.
  [[nodiscard]] StreamId new_entry_id(const StreamId& last);
  // Adds to a HyperLogLog. Each written cell includes the registers that its node saw in it,
  // because it replaces them. False if no register rises, and so nothing is written.
  bool count_in(const HyperLogLog& more);
  [[nodiscard]] std::vector<std::string> positions() const;
  // The names of the next JSON value of the entry, by which later entries know it.
  [[nodiscard]] Placement place_value(std::string step, std::pair<Hlc, std::uint64_t> rank);
  [[nodiscard]] Placement place_new_member(std::string name);
  [[nodiscard]] Placement place_element(const std::string& before, const std::string& after);
  [[nodiscard]] static std::string json_location(std::uint64_t container, const std::string& step) {
    return std::to_string(container) + "/" + step;
  }
  [[nodiscard]] const Origin& origin() const { return oracle_.entry(view_.pending).origin; }
  // False for a command without an entry, such as a blocking pop that has timed out.
  [[nodiscard]] bool has_entry() const { return view_.pending != no_entry; }
  [[nodiscard]] std::vector<std::string> elements() const;
  [[nodiscard]] std::vector<std::string> fields() const;

  // Empties one database, or all.
  void flush(std::optional<std::uint8_t> db);
  [[nodiscard]] std::int64_t count_keys() const;

 private:
  [[nodiscard]] std::string placed_between(const std::string& before, const std::string& after);
  [[nodiscard]] const Placement* next_placement();
  void leave_flips(const Oracle::Flips& flips, std::uint64_t chunk, bool value);
  void take_writes(ObjectType type, const std::string& element);
  void make_way();
  void note();  // counts branches for the coverage

  Oracle& oracle_;
  ObjectKey key_;
  const Oracle::View& view_;
  Oracle::Answer& answer_;
  Object object_;
};

[[nodiscard]] wire::Result act(Oracle& oracle, const wire::Command& command,
                               const Oracle::View& view, Oracle::Answer& answer);
[[nodiscard]] wire::Result act_natively(Act& act, const wire::Command& command);
// nullopt for the commands of other types. `words`: those of a Redis command.
[[nodiscard]] std::optional<wire::Result> act_on_remove_wins(Act& act, wire::CommandCode code,
                                                             std::span<const std::string> args);
[[nodiscard]] std::optional<wire::Result> act_on_remove_wins(Act& act,
                                                             std::span<const std::string> words);
// nullopt if the specification does not know this command.
[[nodiscard]] std::optional<wire::Result> act_as_redis(Act& act, const wire::Command& command);

}  // namespace starling::sim
