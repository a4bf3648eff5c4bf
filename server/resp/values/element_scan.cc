#include "server/resp/values/element_scan.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <string>

#include "common/text/glob.h"

namespace starling::resp {

std::optional<std::uint64_t> scan_cursor(const Call& call, std::size_t argument) {
  const std::string text(call[argument]);
  char* end = nullptr;
  errno = 0;
  const std::uint64_t cursor = std::strtoull(text.c_str(), &end, 10);
  const bool number = !text.empty() && std::isspace(static_cast<unsigned char>(text[0])) == 0 &&
                      end == text.c_str() + text.size() && errno == 0;
  if (!number) {
    call.reply.error("ERR invalid cursor");
    return std::nullopt;
  }
  return cursor;
}

namespace {

using replica::MemTable;
using replica::Object;

// The hash at which the first `count` cells of a kind end; nullopt if no cells follow.
std::optional<std::uint32_t> end_of_first(const Object& object, CellKind kind, Places places,
                                          std::uint64_t count) {
  std::uint64_t seen = 0;
  std::uint32_t last = places.first;
  bool more = false;
  for_each_cell(object, kind, places, [&](const CellName& name, const CellValue&) {
    more = seen >= count && name.place() != last;
    ++seen;
    last = more ? last : name.place();
    return more ? MemTable::Walk::stop : MemTable::Walk::on;
  });
  return more ? std::optional(last) : std::nullopt;
}

struct ScanOptions {
  std::uint64_t count = 10;
  bool names_only = false;  // NOVALUES
  std::optional<Glob> match;

  [[nodiscard]] bool matches(const Element& element) const {
    return !match || match->matches(element.name);
  }
};

std::optional<ScanOptions> scan_options(const Call& call, ObjectType type) {
  ScanOptions options;
  for (std::size_t i = 3; i < call.size(); i += 2) {
    if (is_word(call[i], "NOVALUES") && type == ObjectType::hash) {
      options.names_only = true;
      --i;  // it has no value
    } else if (is_word(call[i], "COUNT") && i + 1 < call.size()) {
      const auto count = call.integer(i + 1);
      if (!count) {
        return std::nullopt;
      }
      if (*count < 1) {
        call.syntax_error();
        return std::nullopt;
      }
      options.count = static_cast<std::uint64_t>(*count);
    } else if (is_word(call[i], "MATCH") && i + 1 < call.size()) {
      if (!call.pattern_fits(call[i + 1])) {
        return std::nullopt;
      }
      options.match.emplace(call[i + 1]);
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  return options;
}

struct ScanPage {
  Places places;
  std::uint64_t next = 0;  // the cursor of the next page; 0: this is the last one
  std::size_t found = 0;   // elements that match
  bool in_order = false;
};

// Redis answers a small collection whole, with cursor 0, whatever COUNT says. Programs rely on that
// and end at the first page without a match. Redis does so for elements of up to 64 bytes. Here
// their sum counts, so that large elements still come in pages.
// A cursor is the hash at which the next page begins. A page ends behind its COUNTth element, or
// behind the last element with the same hash. If a collection has become small since the last page,
// the next one has all the rest.
ScanPage scan_page(const Object& object, ObjectType type, std::uint32_t first,
                   const ScanOptions& options) {
  constexpr std::size_t max_bytes = 1 << 20;
  ScanPage page{.places = {.first = first}};
  std::size_t bytes = 0;
  const auto count = [&](const Element& element) {
    page.found += options.matches(element) ? 1 : 0;
    bytes += element.bytes();
  };
  if (object.size(type) <= static_cast<std::int64_t>(max_in_order)) {
    for_each_element(object, type, count, page.places);
    if (bytes <= max_bytes) {
      page.in_order = true;
      return page;
    }
    page.found = 0;
  }
  for (const auto kind : {std::optional(register_kind(type)), totals_kind(type)}) {
    if (const auto last =
            kind ? end_of_first(object, *kind, page.places, options.count) : std::nullopt) {
      page.places.last = std::min(page.places.last, *last);
      page.next = std::uint64_t{page.places.last} + 1;
    }
  }
  for_each_element(object, type, count, page.places);
  return page;
}

}  // namespace

void scan_elements(Call& call, ObjectType type, std::size_t parts,
                   const std::function<void(const Element&)>& reply) {
  const auto cursor = scan_cursor(call, 2);
  if (!cursor) {
    return;
  }
  const auto object = call.object(call[1], type);
  if (!object) {
    return;
  }
  const bool nothing = !object->exists();
  // As in Redis, the options are not checked if the key does not exist.
  const auto options = nothing ? ScanOptions{} : scan_options(call, type);
  if (!options) {
    return;
  }
  constexpr std::uint64_t end = std::uint64_t{1} << 32U;
  const ScanPage page =
      nothing || *cursor >= end
          ? ScanPage{}
          : scan_page(*object, type, static_cast<std::uint32_t>(*cursor), *options);
  call.reply.array(2);
  call.reply.bulk(std::to_string(page.next));
  call.reply.array(page.found * (options->names_only ? 1 : parts));
  if (page.found == 0) {
    return;
  }
  const bool copies = page.in_order && type == ObjectType::sorted_set;
  RedisOrder order(call.reply, type, page.in_order && !copies ? page.found : 0);
  const auto visit = copies ? for_each_in_order : for_each_element;
  visit(
      *object, type,
      [&](const Element& element) {
        if (options->matches(element)) {
          order.add(element);
          options->names_only ? call.reply.bulk(element.name) : reply(element);
        }
      },
      page.places);
  order.finish();
}

}  // namespace starling::resp
