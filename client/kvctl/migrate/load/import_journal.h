// The file in which an import notes how far it is.
#pragma once

#include <cstdint>
#include <fstream>
#include <map>
#include <string>

#include "client/kvctl/redis/redis_source.h"

namespace starling::cli {

// An import of a Redis notes positions: the source, the database and the cursor of a loaded page,
// for example "8f3a… 0 1792". An import of lines notes "FIRST LAST" for each acknowledged batch.
enum class JournalKind : std::uint8_t { positions, lines };
// Says why the file cannot be the journal of such an import. Empty if it can: it does not exist
// yet, it is empty, or an earlier import has written all of it.
[[nodiscard]] std::string problem_of_journal(const std::string& path, JournalKind kind);

// The positions of an import. The source is the run id of a server process, or names the content of
// a file. The class changes and deletes only a file that `problem_of_journal` accepts.
class ImportJournal {
 public:
  // An empty path keeps no journal. `setting` names all that a position depends on, such as the
  // selection, the node and the slots of a cluster. Positions of another setting do not count.
  ImportJournal(std::string path, const std::string& setting);

  [[nodiscard]] bool good() const { return path_.empty() || file_.good(); }
  // The position at which an earlier import from the same source stopped.
  [[nodiscard]] migration::ScanPosition begin(const std::string& source) const;
  void note(const migration::ScanPosition& at);
  // The number of keys that the node has refused in earlier runs, and its update for this run.
  [[nodiscard]] std::uint64_t refused_earlier() const { return refused_earlier_; }
  void note_refused(std::uint64_t keys);
  // The import is complete: removes the file, so that the next import starts from the beginning.
  void end();

 private:
  std::string path_;
  std::ofstream file_;
  std::map<std::string, migration::ScanPosition> last_;
  std::uint64_t refused_earlier_ = 0;
  std::uint64_t refused_ = 0;
};

}  // namespace starling::cli
