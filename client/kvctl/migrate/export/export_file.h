// The output of `kvctl export`: a file, a pipe or the standard output.
#pragma once

#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/kvctl/os/partial_file.h"

namespace starling::cli {

// A file replaces an earlier one only when the export is complete, because a part of an export
// looks like a whole one. It is written in place where a new file would not be the same to others:
// behind a link, with another owner, or as a mount. Each function that returns false has set
// `errno`.
class ExportFile {
 public:
  // "-" is the standard output.
  [[nodiscard]] bool open(const std::string& path);
  // Empties a file that is written in place. Call it when the node has answered.
  void begin();
  [[nodiscard]] bool write(std::string_view bytes);
  [[nodiscard]] bool finish();

 private:
  struct Close {
    void operator()(std::FILE* file) const;
  };

  std::string in_place_;  // the path of such a file
  std::optional<PartialFile> partial_;
  std::unique_ptr<std::FILE, Close> file_;
};

}  // namespace starling::cli
