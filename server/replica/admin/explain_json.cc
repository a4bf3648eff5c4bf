// `why` for the values of a JSON document.
#include <string>
#include <vector>

#include "server/replica/admin/explain.h"
#include "server/replica/base/text_format.h"
#include "server/replica/objects/types/json.h"
#include "wire/json/select.h"

namespace starling::replica {

StoreResult<bool> Explainer::json_sentences(const ObjectKey& key, std::string_view path_text,
                                            std::vector<std::string>& out) const {
  constexpr std::size_t max_matches = 100;
  const auto path = json::parse_path(path_text);
  if (!path) {
    return std::unexpected(StoreError{StoreError::Code::refused, path.error().message});
  }
  Transaction reading(group_.memtable(), group_.self(), 1, 0);
  reading.begin_command();
  JsonCells cells(reading, key);
  json::Reader reader(cells);
  const std::vector<json::Node> matches = json::select(reader, path->segments);
  for (std::size_t i = 0; i < std::min(matches.size(), max_matches); ++i) {
    json_value_sentences(reader, matches[i], out);
  }
  if (reading.error()) {
    return std::unexpected(*reading.error());
  }
  if (reader.is_exhausted()) {
    return std::unexpected(
        StoreError{StoreError::Code::refused, json::message(json::EditError::too_much_work)});
  }
  if (matches.size() > max_matches) {
    out.push_back("Only the first " + std::to_string(max_matches) + " matches are shown.");
  } else if (matches.empty()) {
    out.push_back(shown_name(key.key) + " has no value at " + shown(path_text) +
                  ": it was never written, or it or a value around it was deleted or replaced.");
  }
  return !matches.empty();
}

void Explainer::json_value_sentences(json::Reader& reader, const json::Node& node,
                                     std::vector<std::string>& out) const {
  json::ArraySteps arrays;
  const std::string path = reader.path_of(node.cell, arrays);
  const DottedCell values = reader.cells().read(node.cell);
  const auto text_of = [&](const Sibling& sibling) {
    constexpr std::size_t max_bytes = 200;
    json::TextWriter writer({}, max_bytes);
    reader.write(reader.node_of(node.cell, sibling, node.depth), writer);
    const bool is_cut = writer.is_full();
    return std::string(clipped(writer.take(), max_bytes)) + (is_cut ? "…" : "");
  };
  const auto by = [&](const Sibling& sibling) {
    return "by " + node_name(sibling.dot.origin.node) + " at " + utc(hlc_unix_ms(sibling.hlc)) +
           " (its operation " + std::to_string(sibling.dot.n) + "), " + seen_phrase(sibling.dot);
  };
  const Sibling* const winner = values.winner();
  if (winner == nullptr) {
    return;  // the read has failed
  }
  const std::string written(json::decode_stored(winner->bytes).text);
  out.push_back(path + " is " + text_of(*winner) +
                (json::is_container(node.kind) ? ", created "
                 : written != node.text.view() ? ", set to " + written + " "
                                               : ", written ") +
                by(*winner) + ".");
  if (json::is_number(node.kind)) {
    reader.cells().walk(
        json::sums_of(node.cell, node.id), [&](std::string_view, const DottedCell& part) {
          out.push_back(json::text_of(json::Sum::decode(part.winner()->bytes).number()) +
                        " was added to it " + by(*part.winner()) + ".");
          return true;
        });
  }
  for (const Sibling& sibling : values.siblings()) {
    if (&sibling != winner) {
      out.push_back("At the same time, " + text_of(sibling) + " was written " + by(sibling) +
                    "; neither had seen the other, and the write with the later timestamp wins.");
    }
  }
}

}  // namespace starling::replica
