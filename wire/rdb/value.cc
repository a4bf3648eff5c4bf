#include "wire/rdb/value.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <optional>
#include <string_view>
#include <utility>

#include "wire/rdb/json_cbor.h"
#include "wire/rdb/packed_values.h"
#include "wire/rdb/value_types.h"

namespace starling::rdb {
namespace {

constexpr std::uint8_t hash_of_valkey = 22;  // its fields may expire

std::string text_of(double score) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), score).ptr};
}

// The name has nine characters of six bits. The ten bits below it are a version.
std::string name_of_module(std::uint64_t id) {
  constexpr std::string_view letters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) {
    name += letters[id >> shift & 0x3F];
  }
  return name;
}

}  // namespace

bool ValueReader::knows(std::uint8_t type) const {
  constexpr std::uint8_t never_used = 8;
  constexpr std::uint64_t first_with_templates = 15;
  const std::uint8_t last_of_redis =
      version_ >= first_with_templates ? array_with_template_id : sparse_array;
  return type != never_used &&
         type <= (origin_of(version_) == Origin::valkey ? hash_of_valkey : last_of_redis);
}

bool ValueReader::read(std::uint8_t type, const Part& head, bool wanted) {
  if (!knows(type)) {
    in_.fail("there is no type " + std::to_string(type));
    return false;
  }
  clear_part();
  part_.db = head.db;
  part_.key = head.key;
  part_.expires_at_ms = head.expires_at_ms;
  part_.first = true;
  wanted_ = wanted;
  passed_ = false;
  if (origin_of(version_) == Origin::valkey && type == hash_of_valkey) {
    fields_of_valkey();
    return passed_;
  }
  switch (static_cast<ValueType>(type)) {
    case plain_string:
      begin(Type::string);
      add(in_.string());
      pass_on();
      break;
    case plain_list:
      items(Type::list, 1);
      break;
    case plain_set:
      items(Type::set, 1);
      break;
    case plain_hash:
      items(Type::hash, 2);
      break;
    case zset_of_texts:
    case zset_of_doubles:
      scored(type == zset_of_texts);
      break;
    case list_ziplist:
      packed(Type::list, read_ziplist);
      break;
    case set_intset:
      packed(Type::set, read_intset);
      break;
    case set_listpack:
      packed(Type::set, read_listpack);
      break;
    case zset_ziplist:
      packed(Type::sorted_set, read_ziplist);
      break;
    case zset_listpack:
      packed(Type::sorted_set, read_listpack);
      break;
    case zipmap:
      packed(Type::hash, read_zipmap);
      break;
    case hash_ziplist:
      packed(Type::hash, read_ziplist);
      break;
    case hash_listpack:
      packed(Type::hash, read_listpack);
      break;
    case quicklist:
    case quicklist_2:
      nodes_of_list(type == quicklist_2);
      break;
    case stream_1:
    case stream_2:
    case stream_3:
    case stream_4:
    case stream_5:
      stream(type);
      break;
    case module:
      module_value();
      break;
    case module_of_preview:
      in_.fail(
          "the value of a module has the form of a preview of Redis 4.0, which only the "
          "module can read (of the key \"" +
          part_.key + "\")");
      break;
    case sparse_array:
      leave_out("value of the type array");
      skip_array();
      break;
    case hash_with_deadlines_of_preview:
    case hash_with_deadlines:
      fields_with_deadlines(type);
      break;
    case listpack_with_deadlines_of_preview:
    case listpack_with_deadlines:
      packed_fields_with_deadlines(type == listpack_with_deadlines);
      break;
    case listpack_with_template:
    case listpack_with_template_id:
    case array_with_template:
    case array_with_template_id:
      templated_hash(type);
      break;
  }
  return passed_;
}

// In versions 2 and 3 of its encoding, a JSON document begins with its text, and in version 4 with
// its CBOR. Version 0, of RedisJSON 1, is a tree.
void ValueReader::module_value() {
  constexpr std::uint64_t kind_of_strings = 5;
  const std::uint64_t id = in_.length();
  const std::string name = name_of_module(id);
  const std::uint64_t version = id & 0x3FF;
  if (name != json_type_name) {
    leave_out("value of the module " + name);
  } else if (version < 2 || version > 4) {
    leave_out("JSON document in version " + std::to_string(version) + " of its encoding");
  } else if (in_.length() != kind_of_strings) {
    in_.fail("a JSON document does not begin with its text");
  } else if (auto text = version == 4 ? json_text_of_cbor(in_.string()) : in_.string()) {
    begin(Type::json);
    add(std::move(*text));
  } else if (in_.good()) {
    leave_out("JSON document whose CBOR is invalid, too deep or too large");
  }
  skip_module_values();
  pass_on();
}

void ValueReader::skip_module_values() {
  while (in_.good()) {
    switch (in_.length()) {
      case 0:
        return;
      case 1:
      case 2:
        (void)in_.length();
        break;
      case 3:
        (void)in_.little<4>();
        break;
      case 4:
        (void)in_.little<8>();
        break;
      case 5:
        (void)in_.string();
        break;
      default:
        in_.fail("there is no such value of a module");
    }
  }
}

// The number of elements, perhaps the index for ARINSERT, and then index, tag and value of each.
void ValueReader::skip_array() {
  std::uint64_t left = in_.length();
  if (in_.length() != 0) {
    (void)in_.length();
  }
  for (; left > 0 && in_.good(); --left) {
    (void)in_.length();
    switch (in_.length()) {
      case 0:  // a long string
      case 3:  // a short one
        (void)in_.string();
        break;
      case 1:  // an integer
      case 2:  // a double
        (void)in_.little<8>();
        break;
      default:
        in_.fail("an element of an array is corrupt (of the key \"" + part_.key + "\")");
    }
  }
}

// ---------------------------------------------------------------- parts

void ValueReader::leave_out(const std::string& kind) {
  if (wanted_) {
    leave_out_(kind, part_.key);
  }
  wanted_ = false;
}

void ValueReader::begin(Type type) {
  part_.type = type;
  part_.items.clear();
  gathered_ = 0;
}

void ValueReader::add(std::string item) {
  gathered_ += item.size();
  part_.items.push_back(std::move(item));
}

void ValueReader::add_field(std::string field, std::string value, std::int64_t deadline) {
  if (deadline > 0 && deadline <= now_ms_) {
    return;
  }
  part_.field_deadlines.resize(part_.items.size() / 2);
  part_.field_deadlines.push_back(deadline);
  add(std::move(field));
  add(std::move(value));
}

// Passes the collected items on as one part.
void ValueReader::pass_on() {
  if (wanted_ && good() && (!part_.items.empty() || !part_.commands.empty())) {
    if (std::ranges::all_of(part_.field_deadlines, [](std::int64_t at) { return at == 0; })) {
      part_.field_deadlines.clear();
    }
    enough_ = !take_({.db = part_.db,
                      .key = part_.key,
                      .type = part_.type,
                      .items = std::move(part_.items),
                      .first = part_.first,
                      .expires_at_ms = part_.expires_at_ms,
                      .field_deadlines = std::move(part_.field_deadlines),
                      .commands = std::move(part_.commands)});
    part_.first = false;
    passed_ = true;
  }
  clear_part();
}

void ValueReader::clear_part() {
  part_.items.clear();
  part_.field_deadlines.clear();
  part_.commands.clear();
  gathered_ = 0;
}

void ValueReader::pass_on_if_large() {
  if (gathered_ >= part_bytes || part_.items.size() + part_.commands.size() >= part_items) {
    pass_on();
  }
}

// ---------------------------------------------------------------- collections

void ValueReader::items(Type type, std::size_t each) {
  begin(type);
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    for (std::size_t i = 0; i < each; ++i) {
      add(in_.string());
    }
    pass_on_if_large();
  }
  pass_on();
}

std::string ValueReader::text_double() {
  const std::uint8_t size = in_.byte();
  switch (size) {
    case 255:
      return "-inf";
    case 254:
      return "inf";
    case 253:
      in_.fail("a score is not a number");
      return {};
    default:
      return in_.bytes(size);
  }
}

std::string ValueReader::binary_double() {
  const auto score = std::bit_cast<double>(in_.little<8>());
  if (std::isnan(score)) {
    in_.fail("a score is not a number");
  }
  return text_of(score);
}

void ValueReader::scored(bool as_text) {
  begin(Type::sorted_set);
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    add(in_.string());
    add(as_text ? text_double() : binary_double());
    pass_on_if_large();
  }
  pass_on();
}

// The deadline of a field counts from the earliest one of the hash, which stands before them all.
void ValueReader::fields_with_deadlines(std::uint8_t type) {
  begin(Type::hash);
  const std::uint64_t earliest = type == hash_with_deadlines ? in_.little<8>() : 1;
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    const std::uint64_t after = in_.length();
    std::string field = in_.string();
    std::string value = in_.string();
    const auto deadline = after == 0 ? 0 : static_cast<std::int64_t>(earliest + after - 1);
    add_field(std::move(field), std::move(value), deadline);
    pass_on_if_large();
  }
  pass_on();
}

void ValueReader::packed_fields_with_deadlines(bool has_earliest) {
  begin(Type::hash);
  if (has_earliest) {
    (void)in_.little<8>();
  }
  auto triples = read_listpack(in_.string());
  if (!triples || triples->size() % 3 != 0) {
    in_.fail("a packed value is corrupt (of the key \"" + part_.key + "\")");
    return;
  }
  for (std::size_t i = 0; i < triples->size(); i += 3) {
    const std::string& digits = (*triples)[i + 2];
    std::int64_t deadline = 0;
    const char* const end = digits.data() + digits.size();
    if (std::from_chars(digits.data(), end, deadline).ptr != end) {
      in_.fail("the TTL of a field is not a number (of the key \"" + part_.key + "\")");
      return;
    }
    pass_on_if_large();
    add_field(std::move((*triples)[i]), std::move((*triples)[i + 1]), deadline);
  }
  pass_on();
}

void ValueReader::fields_of_valkey() {
  begin(Type::hash);
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    std::string field = in_.string();
    std::string value = in_.string();
    const auto deadline = static_cast<std::int64_t>(in_.little<8>());  // -1: never
    add_field(std::move(field), std::move(value), std::max<std::int64_t>(deadline, 0));
    pass_on_if_large();
  }
  pass_on();
}

void ValueReader::add_packed(const std::string& bytes, Unpack unpack) {
  auto unpacked = unpack(bytes);
  if (!unpacked) {
    in_.fail("a packed value is corrupt (of the key \"" + part_.key + "\")");
    return;
  }
  if (part_.items.empty() && bytes.size() < part_bytes && unpacked->size() < part_items) {
    gathered_ = bytes.size();
    part_.items = std::move(*unpacked);
    return;
  }
  for (std::size_t i = 0; i < unpacked->size(); ++i) {
    if (i % 2 == 0) {  // never split a pair of field and value
      pass_on_if_large();
    }
    add(std::move((*unpacked)[i]));
  }
}

void ValueReader::packed(Type type, Unpack unpack) {
  begin(type);
  add_packed(in_.string(), unpack);
  if ((type == Type::hash || type == Type::sorted_set) && part_.items.size() % 2 != 0) {
    in_.fail("a packed value has half a pair (of the key \"" + part_.key + "\")");
  }
  pass_on();
}

void ValueReader::nodes_of_list(bool has_forms) {
  begin(Type::list);
  for (std::uint64_t left = in_.length(); left > 0 && good(); --left) {
    constexpr std::uint64_t one_element = 1;
    const std::uint64_t form = has_forms ? in_.length() : 0;
    if (form == one_element) {
      add(in_.string());
    } else {
      add_packed(in_.string(), has_forms ? read_listpack : read_ziplist);
    }
    pass_on_if_large();
  }
  pass_on();
}

}  // namespace starling::rdb
