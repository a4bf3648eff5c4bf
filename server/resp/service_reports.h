// The latest report of each mirror and MQTT bridge that uses this node
// (docs/reference/services.md).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"

namespace starling::resp {

// Reports are input of clients: their number and texts are bounded, and each text is valid UTF-8
// without control characters. Runs on: main thread.
class ServiceReports {
 public:
  using Words = std::span<const std::string_view>;

  struct Name {
    static constexpr std::size_t words = 4;
    [[nodiscard]] static Expected<Name> parse(Words words);
    friend auto operator<=>(const Name&, const Name&) = default;

    std::string service;
    std::string direction;
    std::string db;
    std::string subject;
  };

  struct Report {
    [[nodiscard]] bool is_up(std::uint64_t now_us) const;
    [[nodiscard]] std::uint64_t lag_ms(std::uint64_t now_us) const;

    std::uint64_t arrived_us = 0;  // monotonic; without a report, the start of the node
    bool has_arrived = false;
    bool is_stopped = false;
    std::uint64_t reported_lag_ms = 0;
    std::uint64_t backlog = 0;
    std::uint64_t sent_bytes = 0;
    std::uint64_t received_bytes = 0;
    std::uint64_t failing_keys = 0;
    std::uint64_t dropped = 0;
    std::string problem{};
    std::vector<std::string> examples{};  // of failing keys
  };

  // `fields` are names and values in turn. After an error nothing has changed.
  [[nodiscard]] Expected<void> note(Name name, Words fields, std::uint64_t now_us);
  bool forget(const Name& name);
  [[nodiscard]] const std::map<Name, Report>& all() const { return reports_; }

  // The names, one in each line with tabs between its words. Empty if the names have not changed
  // since the last call.
  [[nodiscard]] std::optional<std::string> take_changed_names();
  // Adds the services of such a text as not yet heard. Skips corrupt lines.
  void load_names(std::string_view text, std::uint64_t now_us);

 private:
  std::map<Name, Report> reports_;
  bool have_names_changed_ = false;
};

}  // namespace starling::resp
