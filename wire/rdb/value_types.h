// The numbers that dump files have for the forms of values.
#pragma once

#include <cstdint>

namespace starling::rdb {

enum ValueType : std::uint8_t {
  plain_string = 0,
  plain_list = 1,
  plain_set = 2,
  zset_of_texts = 3,
  plain_hash = 4,
  zset_of_doubles = 5,
  module_of_preview = 6,
  module = 7,
  zipmap = 9,
  list_ziplist = 10,
  set_intset = 11,
  zset_ziplist = 12,
  hash_ziplist = 13,
  quicklist = 14,
  stream_1 = 15,
  hash_listpack = 16,
  zset_listpack = 17,
  quicklist_2 = 18,
  stream_2 = 19,
  set_listpack = 20,
  stream_3 = 21,
  // In Redis 22 to 25 are hashes whose fields expire. The first two are of previews of 7.4.
  hash_with_deadlines_of_preview = 22,
  listpack_with_deadlines_of_preview = 23,
  hash_with_deadlines = 24,
  listpack_with_deadlines = 25,
  stream_4 = 26,  // with the IDs that producers have sent
  stream_5 = 27,  // with pending entries that no consumer owns
  sparse_array = 28,
  // Hashes whose field names are in a template. DUMP has the template, a file only its ID.
  listpack_with_template = 29,
  listpack_with_template_id = 30,
  array_with_template = 31,
  array_with_template_id = 32,
};

}  // namespace starling::rdb
