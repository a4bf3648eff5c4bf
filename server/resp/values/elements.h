// Visits the elements of a collection, in hash order (decision 0005) or in the order of Redis.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/dotted_cell.h"
#include "crdt/origin_totals.h"
#include "server/replica/objects/object.h"
#include "server/resp/call.h"

namespace starling::resp {

// An element of a set, a field of a hash or a member of a sorted set, with the content of its
// cells. Valid only during the visit.
struct Element {
  std::string_view name;
  const DottedCell& base;
  const OriginTotals& increments;  // always empty in a set

  [[nodiscard]] std::string text() const;  // the value of a hash field
  void reply_text(ReplyWriter& reply) const;
  [[nodiscard]] double score() const;       // of a member of a sorted set
  [[nodiscard]] std::size_t bytes() const;  // of the name and the value
};
using VisitElement = std::function<void(const Element&)>;

// A range of element hashes, both ends included.
struct Places {
  std::uint32_t first = 0;
  std::uint32_t last = std::numeric_limits<std::uint32_t>::max();
};

// The kinds of the two cells of an element. An element of a set has no increments.
[[nodiscard]] CellKind register_kind(ObjectType type);
[[nodiscard]] std::optional<CellKind> totals_kind(ObjectType type);
// Visits the cells of one kind that have a value.
void for_each_cell(const replica::Object& object, CellKind kind, Places places,
                   const replica::MemTable::Visit& visit);

// Visits all visible elements in hash order. That includes a field or member that was only
// incremented and so has no register.
void for_each_element(const replica::Object& object, ObjectType type, const VisitElement& visit,
                      Places places = {});
// Charges the transaction for the names.
[[nodiscard]] std::vector<std::string> element_names(const replica::Object& object, ObjectType type,
                                                     Places places = {});

// Collections of up to this size have the order that Redis shows: integers of a set by value,
// fields of a hash by the time of their latest write, members of a sorted set by score and name.
// Sets with other elements and larger collections stay in hash order.
inline constexpr std::size_t max_in_order = 512;

// Like for_each_element, but in the order that Redis shows. Copies the elements to sort them.
void for_each_in_order(const replica::Object& object, ObjectType type, const VisitElement& visit,
                       Places places = {});
// Gives the result of a set operation that order.
void sort_integers(std::vector<std::string>& names);

// Removes elements, which must exist.
void remove_elements(replica::Object& object, ObjectType type,
                     const std::vector<std::string>& names);

// Gives that order to the elements of a set or hash that are written to a reply. Copies no element.
class RedisOrder {
 public:
  RedisOrder(ReplyWriter& reply, ObjectType type, std::size_t size);
  // Called before the element is written to the reply.
  void add(const Element& element);
  // Called after the last element.
  void finish();

 private:
  ReplyWriter& reply_;
  ObjectType type_;
  bool sorts_;
  std::size_t size_ = 0;
  std::array<ReplyWriter::Part, max_in_order> parts_;  // the first `size_` are set
};

}  // namespace starling::resp
