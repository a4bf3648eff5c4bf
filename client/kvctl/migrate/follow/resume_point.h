// The record with which a node remembers how far an import has followed a server.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace starling::cli {

// The replication offset up to which a node has the changes. The node keeps it in the same entry as
// the changes, so each of them takes effect once, whatever is killed meanwhile.
struct ResumePoint {
  static constexpr std::string_view no_stream = "none";  // no server continues with it
  std::string stream;                                    // the replication id of the server
  std::uint64_t offset = 0;                              // of the next change
  std::uint32_t db = 0;                                  // selected there

  friend bool operator==(const ResumePoint&, const ResumePoint&) = default;
};

// A resume point with all that the next run has to know. Example of its text, in which ? stands for
// `has_doubts`, ! for `has_unnamed_losses`, = for `node` and # for `run`:
//   8c2f…e1 5120 0 0,3,@1790000000000,?,!,=a,#5f0c…7b 7712094 5377
struct ResumeState {
  ResumePoint at;
  std::set<std::uint8_t> filled{};  // the databases into which the import has written keys
  std::int64_t first_deadline = 1;  // the earliest that it has written, in Unix ms; 1: unknown
  bool has_doubts = false;          // a change may have made an expired key anew
  std::string node{};               // the name of the node that has taken the changes
  // Keys with a value that is newer than `at`: their hashes, and the last change that it contains.
  std::map<std::uint64_t, std::uint64_t> ahead{};
  bool has_unnamed_losses = false;  // a run has left data out, and has not printed its summary
  std::string run{};  // the id of the run that may still send changes; empty: it has ended

  [[nodiscard]] bool is_of_other_run(const std::string& own) const {
    return !run.empty() && run != own;
  }
  [[nodiscard]] std::string text() const;
  // nullopt: the text is malformed.
  [[nodiscard]] static std::optional<ResumeState> parse(const std::string& text);

  friend bool operator==(const ResumeState&, const ResumeState&) = default;
};

}  // namespace starling::cli
