// The part of ValueReader that reads hashes whose field names are in a template (Redis 8.10).
#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include "wire/rdb/packed_values.h"
#include "wire/rdb/value.h"
#include "wire/rdb/value_types.h"

namespace starling::rdb {
namespace {

using Strings = std::vector<std::string>;

Strings plain_strings(Input& in, std::uint64_t count) {
  Strings strings;
  while (strings.size() < count && in.good()) {
    strings.push_back(in.string());
  }
  return strings;
}

// Never empty.
Strings packed_strings(Input& in) {
  auto strings = read_listpack(in.string());
  if (!strings || strings->empty()) {
    in.fail("a listpack of a hash is corrupt");
    return Strings(1);
  }
  return std::move(*strings);
}

Strings inline_template(Input& in) {
  switch (in.length()) {
    case 0:
      return packed_strings(in);
    case 1:
      return plain_strings(in, in.length());
    default:
      in.fail("a hash template has an unknown encoding");
      return {};
  }
}

// The listpack of the values begins with the ID of the template.
std::uint64_t pop_template_id(Strings& values) {
  std::uint64_t id = UINT64_MAX;
  std::from_chars(values.front().data(), values.front().data() + values.front().size(), id);
  values.erase(values.begin());
  return id;
}

}  // namespace

void ValueReader::read_hash_template() {
  const std::uint64_t id = in_.length();
  hash_templates_[id] = plain_strings(in_, in_.length());
}

const std::vector<std::string>& ValueReader::hash_template(std::uint64_t id) {
  if (!hash_templates_.contains(id)) {
    in_.fail("the template of a hash is missing (of the key \"" + part_.key + "\")");
  }
  return hash_templates_[id];
}

void ValueReader::templated_hash(std::uint8_t type) {
  Strings fields;
  Strings values;
  if (type == listpack_with_template) {
    fields = inline_template(in_);
    values = packed_strings(in_);
    (void)pop_template_id(values);
  } else if (type == listpack_with_template_id) {
    values = packed_strings(in_);
    fields = hash_template(pop_template_id(values));
  } else {
    fields = type == array_with_template ? inline_template(in_) : hash_template(in_.length());
    values = plain_strings(in_, fields.size());
  }
  if (values.size() != fields.size()) {
    in_.fail("a hash does not match its template (of the key \"" + part_.key + "\")");
  }
  begin(Type::hash);
  for (std::size_t i = 0; i < fields.size() && good(); ++i) {
    add(std::move(fields[i]));
    add(std::move(values[i]));
    pass_on_if_large();
  }
  pass_on();
}

}  // namespace starling::rdb
