// The regular expressions of filters: Perl's syntax, on Unicode characters.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "crdt/json/reader.h"

namespace starling::json {

// A search backtracks, so it counts against the steps of a reader, to which it keeps a reference.
// An invalid pattern, which only a document can supply, matches nothing.
class Pattern {
 public:
  Pattern(std::string_view text, Reader& reader);
  Pattern(const Pattern&) = delete;
  Pattern& operator=(const Pattern&) = delete;
  ~Pattern();

  [[nodiscard]] static bool is_valid(std::string_view text);
  [[nodiscard]] bool is_found_in(const std::string& subject) const;

 private:
  struct Compiled;
  std::unique_ptr<Compiled> compiled_;
  Reader& reader_;
};

}  // namespace starling::json
