// Tells a reader of the change feed the present value of a key or an element (R13.3).
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/replica/objects/object.h"
#include "server/resp/protocol/reply_writer.h"

namespace starling::resp {

// One page of the feed. A change is [kind, key, type, element, value, expiry time]:
//
//   set     cart:1  string  nil    "3"     nil
//   put     cart:2  hash    "tea"  "1"     1798761600000
//   remove  cart:2  hash    "jam"  nil     nil
//
// docs/reference/feed.md has all kinds. The list names a key or an element once.
class ChangeList {
 public:
  struct Contents {
    std::string bytes;
    std::size_t size = 0;
    std::set<ObjectKey> whole_keys;
    std::set<ObjectKey> ttls;
    std::set<std::pair<ObjectKey, std::string>> elements;
  };

  // `earlier`: the contents of a list that this one continues.
  ChangeList(replica::Transaction& transaction, Protocol protocol, Contents earlier);
  ChangeList(const ChangeList&) = delete;
  ChangeList& operator=(const ChangeList&) = delete;
  ~ChangeList() = default;

  // With `names_ttl`, a change of only the TTL is marked as such.
  void add(const Op& op, bool names_ttl);
  void add_key(const ObjectKey& key);
  // The values in the list may be outdated, so their names may come again.
  void forget_names();

  [[nodiscard]] std::size_t size() const { return contents_.size; }
  [[nodiscard]] std::size_t bytes() const { return contents_.bytes.size(); }
  [[nodiscard]] Contents take_contents() { return std::exchange(contents_, {}); }
  void write(ReplyWriter& reply) const;

 private:
  void add_whole(const replica::Object& object);
  void add_ttl(const replica::Object& object);
  void add_element(replica::Object& object, std::string_view name);
  void add_entries(replica::Object& object, const StreamId& id);
  void begin(std::string_view kind, const replica::Object& object,
             std::optional<std::string_view> element = std::nullopt);
  void end(std::optional<std::int64_t> deadline);

  replica::Transaction& tx_;
  Contents contents_;
  ReplyWriter writer_{contents_.bytes};
};

}  // namespace starling::resp
