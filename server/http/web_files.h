// The files of server/http/web/ and the chart library, as parts of the program.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

namespace starling::http {

struct WebFile {
  std::string_view path;  // "/" or "/web/NAME"
  std::string_view content_type;
  std::string_view text;
};

// cmake/StarlingWebFiles.cmake writes this function.
[[nodiscard]] std::span<const WebFile> web_files();

// Null if there is no such file.
[[nodiscard]] inline const WebFile* find_web_file(std::string_view path) {
  const auto found = std::ranges::find(web_files(), path, &WebFile::path);
  return found == web_files().end() ? nullptr : &*found;
}

}  // namespace starling::http
