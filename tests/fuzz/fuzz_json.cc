// The input is a path, a line end, and a document. Neither parser may crash. A document reads back
// as it was written, and a delete or replacement of the matches leaves no orphan.
#include <algorithm>
#include <string>

#include "crdt/json/editor.h"
#include "tests/fuzz/fuzz.h"
#include "wire/json/parse.h"
#include "wire/json/select.h"

namespace {

using namespace starling;

void apply(json::Editor& editor, json::CopiedCells& cells) {
  for (const auto& [name, payload] : editor.finish().value_or(std::vector<json::Change>())) {
    DottedCell cell;
    if (payload) {
      cell.assign({{}, 0, *payload});
    }
    cells.put(name, cell);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input = fuzz::as_bytes(data, size);
  const std::size_t line_end = std::min(input.find('\n'), input.size());
  const auto path = json::parse_path(input.substr(0, line_end));
  const json::Value value =
      json::parse(input.substr(line_end))
          .value_or(*json::parse(R"({"a":[1,"ab",{"a":[[],2.5]}],"b":{"a":null}})"));

  json::CopiedCells cells;
  json::Reader reader(cells, 100'000);
  json::Editor creation(reader, {{1, 1, 1}, 1}, 1);
  creation.create(value);
  apply(creation, cells);
  const auto read = json::parse(json::document_text(cells));
  fuzz::require(read && are_equal(*read, value));
  if (!path || path->is_root()) {
    return 0;
  }

  auto matches = json::select(reader, path->segments);
  std::ranges::stable_sort(matches, {}, &json::Node::depth);
  json::Editor editor(reader, {{2, 1, 1}, 1}, 2);
  const json::Value patch = *json::parse(R"({"a":null,"c":[0]})");
  for (const json::Node& match : matches) {
    if (size % 3 == 0) {
      editor.remove(match);
    } else {
      size % 3 == 1 ? editor.replace(match, patch) : editor.merge(match, patch);
    }
  }
  apply(editor, cells);
  fuzz::require(json::find_orphans(cells, {}, 1).empty());
  fuzz::require(json::parse(json::document_text(cells)).has_value());
  return 0;
}
