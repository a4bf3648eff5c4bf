// The output of `kvctl export`: a file, a pipe or the standard output.
#pragma once

#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/backup/partial_file.h"

namespace starling::cli {

// A regular file replaces an earlier one only when the export is complete, because a part of an
// export looks like a whole one. The file is written in place if its directory takes no new file.
// Each function that returns false has set `errno`.
class ExportFile {
 public:
  // "-" is the standard output.
  [[nodiscard]] bool open(const std::string& path);
  [[nodiscard]] bool write(std::string_view bytes);
  [[nodiscard]] bool finish();

 private:
  struct Close {
    void operator()(std::FILE* file) const;
  };

  std::optional<backup::PartialFile> partial_;
  std::unique_ptr<std::FILE, Close> file_;
};

}  // namespace starling::cli
