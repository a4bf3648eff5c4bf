// The trace of a run: lines for people, and a digest to compare runs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace starling::sim {

// Everything that is noted changes the digest, and equal seeds must give equal digests. The lines
// are kept only on request.
class Trace {
 public:
  explicit Trace(bool keep_lines) : keep_lines_(keep_lines) {}

  void note(std::uint64_t now_us, std::string_view line);
  // Adds a line if lines are kept, without a change of the digest. `mix` adds the event to the
  // digest.
  void show(std::uint64_t now_us, std::string_view line);
  void mix(std::uint64_t now_us, std::uint64_t a, std::uint64_t b);

  [[nodiscard]] bool keeps_lines() const { return keep_lines_; }
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  [[nodiscard]] const std::vector<std::string>& lines() const { return lines_; }

 private:
  bool keep_lines_;
  std::uint64_t digest_ = 0;
  std::vector<std::string> lines_;
};

}  // namespace starling::sim
