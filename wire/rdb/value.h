// Reads a value as dump files and the payloads of DUMP hold it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "wire/rdb/input.h"
#include "wire/rdb/part.h"

namespace starling::rdb {

// Redis and Valkey use the same numbers for different types since the fork.
enum class Origin : std::uint8_t { redis, valkey };
[[nodiscard]] constexpr Origin origin_of(std::uint64_t version) {
  constexpr std::uint64_t oldest_of_valkey = 80;
  return version >= oldest_of_valkey ? Origin::valkey : Origin::redis;
}

// Passes the value on in parts, with the database, the key and the deadline of `head`. Data that
// cannot be kept goes to `leave_out` with its kind, such as "value of the module vectorset".
class ValueReader {
 public:
  using LeaveOut = std::function<void(const std::string& kind, const std::string& key)>;
  ValueReader(Input& in, std::uint64_t version, std::int64_t now_ms, TakePart take,
              LeaveOut leave_out)
      : in_(in),
        version_(version),
        now_ms_(now_ms),
        take_(std::move(take)),
        leave_out_(std::move(leave_out)) {}

  // True if the version has this type. Forks of Redis give other meanings to the higher numbers.
  [[nodiscard]] bool knows(std::uint8_t type) const;
  // `wanted`: false skips the value. Returns true if a part was passed on.
  bool read(std::uint8_t type, const Part& head, bool wanted);
  // Reads the ID and the field names of a template, to which later hashes refer.
  void read_hash_template();
  // Skips the data of a module. Each value in it begins with its kind, so no module is needed.
  void skip_module_values();
  [[nodiscard]] bool enough() const { return enough_; }  // `take` has returned false

 private:
  using Unpack = std::optional<std::vector<std::string>> (*)(std::string_view);

  [[nodiscard]] bool good() const { return in_.good() && !enough_; }
  void leave_out(const std::string& kind);
  void begin(Type type);
  void add(std::string item);
  void add_field(std::string field, std::string value, std::int64_t deadline);
  void pass_on();
  void clear_part();
  void pass_on_if_large();
  void items(Type type, std::size_t each);
  void scored(bool as_text);
  void fields_with_deadlines(std::uint8_t type);
  void packed_fields_with_deadlines(bool has_earliest);
  void fields_of_valkey();
  void templated_hash(std::uint8_t type);
  const std::vector<std::string>& hash_template(std::uint64_t id);
  void add_packed(const std::string& bytes, Unpack unpack);
  void packed(Type type, Unpack unpack);
  void nodes_of_list(bool has_forms);
  void module_value();
  void skip_array();
  void stream(std::uint8_t type);
  void groups(std::uint8_t type);
  void group(std::uint8_t type);
  void producers();
  std::string text_double();
  std::string binary_double();
  std::string stream_id();

  Input& in_;
  std::uint64_t version_;
  std::int64_t now_ms_;  // expired fields are left out
  TakePart take_;
  LeaveOut leave_out_;
  std::map<std::uint64_t, std::vector<std::string>> hash_templates_;
  Part part_;  // under construction
  std::size_t gathered_ = 0;
  bool wanted_ = true;
  bool passed_ = false;
  bool enough_ = false;
};

}  // namespace starling::rdb
