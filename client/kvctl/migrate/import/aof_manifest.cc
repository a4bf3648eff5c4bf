#include "client/kvctl/migrate/import/aof_manifest.h"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/input.h"

namespace starling::cli {
namespace {

namespace fs = std::filesystem;

// The manifests in a folder, or the path itself. Redis writes a new one as "temp-…" first.
std::vector<std::string> manifests_of(const fs::path& path) {
  const auto is_manifest = [](const fs::path& file) { return file.extension() == ".manifest"; };
  std::vector<std::string> found;
  std::error_code error;
  if (!fs::is_directory(path, error) && is_manifest(path)) {
    found.push_back(path);
  }
  for (const auto& entry : fs::directory_iterator(path, error)) {
    const std::string name = entry.path().filename();
    const bool is_draft = name.starts_with("temp-") && fs::exists(path / name.substr(5), error);
    if (is_manifest(name) && !is_draft && !name.starts_with("._")) {  // macOS adds "._" files
      found.push_back(entry.path());
    }
  }
  std::ranges::sort(found);
  return found;
}

// A line is: file appendonly.aof.2.incr.aof seq 2 type i
// The base (b) comes first, then the changes (i) by their numbers. History (h) is of no use.
Expected<std::vector<fs::path>> files_of(const fs::path& manifest) {
  constexpr std::int64_t place_of_base = -1;
  std::map<std::int64_t, fs::path> files;
  std::ifstream lines(manifest);
  for (std::string line; std::getline(lines, line);) {
    line.erase(line.find_last_not_of('\r') + 1);
    const auto words = split_words(line);
    if (words && words->empty()) {
      continue;
    }
    std::map<std::string, std::string> facts;
    for (std::size_t i = 0; words && i + 1 < words->size(); i += 2) {
      facts[(*words)[i]] = (*words)[i + 1];
    }
    const auto number = parse_count(facts["seq"]);
    const std::string& type = facts["type"];
    if (!number || facts["file"].empty() || (type != "b" && type != "i" && type != "h")) {
      return errors::invalid(fmt::format("the line '{}' is not that of a manifest", line));
    }
    const std::int64_t place = type == "b" ? place_of_base : *number;
    if (type != "h" && !files.emplace(place, manifest.parent_path() / facts["file"]).second) {
      return errors::invalid(
          fmt::format("the line '{}' names a second file for the same position", line));
    }
  }
  if (files.empty()) {
    return errors::invalid("it names no file");
  }
  std::vector<fs::path> in_order;
  for (auto& [place, file] : files) {
    in_order.push_back(std::move(file));
  }
  return in_order;
}

}  // namespace

bool is_append_only_folder(const std::string& path) { return !manifests_of(path).empty(); }

Expected<std::vector<fs::path>> append_only_files(const std::string& path) {
  const std::vector<std::string> manifests = manifests_of(path);
  if (manifests.size() != 1) {
    return errors::invalid(
        fmt::format("it has the files of {} servers; name the manifest of one: {}",
                    manifests.size(), fmt::join(manifests, ", ")));
  }
  return files_of(manifests.front());
}

}  // namespace starling::cli
