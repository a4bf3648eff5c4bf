#include "server/resp/service_reports.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ranges>
#include <utility>

#include "common/text/hex.h"
#include "common/text/utf8.h"

namespace starling::resp {
namespace {

constexpr std::size_t max_services = 256;
constexpr std::size_t max_report_text_bytes = 1000;

// Writes control characters and bytes that are not UTF-8 as \xHH, and stops behind the max size.
std::string report_text(std::string_view bytes) {
  std::string text;
  while (!bytes.empty() && text.size() <= max_report_text_bytes) {
    const auto [code, size] = first_utf8_character(bytes);
    const bool is_printable = code >= 0x20 && (code < 0x7F || code >= 0xA0);
    if (is_printable) {
      text += bytes.substr(0, size);
    } else {
      append_hex(text.append("\\x"), static_cast<std::uint8_t>(bytes.front()));
    }
    bytes.remove_prefix(is_printable ? size : 1);
  }
  return text;
}

// Below 2^63, as integers of RESP are.
std::optional<std::uint64_t> report_number(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc() && end == text.end() && number >= 0
             ? std::optional(static_cast<std::uint64_t>(number))
             : std::nullopt;
}

// False for a wrong number. Fields of later versions are ignored.
bool set_report_field(ServiceReports::Report& report, std::string_view field,
                      std::string_view value) {
  using Report = ServiceReports::Report;
  constexpr std::size_t max_examples = 5;
  constexpr auto numbers = std::to_array<std::pair<std::string_view, std::uint64_t Report::*>>(
      {{"lag_ms", &Report::reported_lag_ms},
       {"backlog", &Report::backlog},
       {"sent_bytes", &Report::sent_bytes},
       {"received_bytes", &Report::received_bytes},
       {"failing_keys", &Report::failing_keys},
       {"dropped", &Report::dropped}});
  for (const auto& [name, member] : numbers) {
    if (field == name) {
      const auto number = report_number(value);
      report.*member = number.value_or(0);
      return number.has_value();
    }
  }
  if (field == "stopped") {
    report.is_stopped = value == "1";
  } else if (field == "problem") {
    report.problem = report_text(value);
  } else if (field == "example" && report.examples.size() < max_examples) {
    report.examples.push_back(report_text(value));
  }
  return true;
}

}  // namespace

Expected<ServiceReports::Name> ServiceReports::Name::parse(Words words) {
  const auto is_plain = [](std::string_view word) {
    return !word.empty() && word.size() <= 16 &&
           std::ranges::all_of(word, [](char c) { return c >= 'a' && c <= 'z'; });
  };
  if (words.size() != Name::words || !is_plain(words[0]) || !is_plain(words[1])) {
    return errors::invalid("the service and its direction must have 1 to 16 lower-case letters");
  }
  const auto db = report_number(words[2]);
  if (!db || *db > UINT8_MAX) {
    return errors::invalid("the database of a service must be a number from 0 to 255");
  }
  std::string subject = report_text(words[3]);
  if (subject.size() > max_report_text_bytes) {
    return errors::invalid("the subject of a service has more than 1000 bytes");
  }
  return Name{std::string(words[0]), std::string(words[1]), std::to_string(*db),
              std::move(subject)};
}

bool ServiceReports::Report::is_up(std::uint64_t now_us) const {
  constexpr std::uint64_t timeout_us = 10'000'000;  // five reports
  return has_arrived && !is_stopped && now_us < arrived_us + timeout_us;
}

// The lag of a service that is down keeps growing.
std::uint64_t ServiceReports::Report::lag_ms(std::uint64_t now_us) const {
  const std::uint64_t silence_ms = is_up(now_us) ? 0 : (now_us - arrived_us) / 1000;
  return std::min<std::uint64_t>(reported_lag_ms + silence_ms, INT64_MAX);
}

Expected<void> ServiceReports::note(Name name, Words fields, std::uint64_t now_us) {
  const auto known = reports_.find(name);
  if (known == reports_.end() && reports_.size() >= max_services) {
    return errors::conflict(
        "this node already knows 256 services; remove retired ones with CRDT.SERVICES FORGET");
  }
  Report report{.arrived_us = now_us, .has_arrived = true};
  if (known != reports_.end()) {
    // A service sends no lag until it has caught up once, so that a restart does not reset it.
    report.reported_lag_ms = std::min<std::uint64_t>(
        known->second.reported_lag_ms + (now_us - known->second.arrived_us) / 1000, INT64_MAX);
  }
  for (std::size_t i = 0; i + 1 < fields.size(); i += 2) {
    if (!set_report_field(report, fields[i], fields[i + 1])) {
      return errors::invalid(std::string(fields[i]) + " must be an integer that is not negative");
    }
  }
  have_names_changed_ = have_names_changed_ || known == reports_.end();
  reports_.insert_or_assign(std::move(name), std::move(report));
  return {};
}

bool ServiceReports::forget(const Name& name) {
  const bool was_known = reports_.erase(name) > 0;
  have_names_changed_ = have_names_changed_ || was_known;
  return was_known;
}

std::optional<std::string> ServiceReports::take_changed_names() {
  if (!std::exchange(have_names_changed_, false)) {
    return std::nullopt;
  }
  std::string text;
  for (const auto& [name, report] : reports_) {
    text += name.service + '\t' + name.direction + '\t' + name.db + '\t' + name.subject + '\n';
  }
  return text;
}

void ServiceReports::load_names(std::string_view text, std::uint64_t now_us) {
  for (const auto line : std::views::split(text, '\n')) {
    std::vector<std::string_view> words;
    for (const auto word : std::views::split(line, '\t')) {
      words.emplace_back(word.begin(), word.end());
    }
    if (auto name = Name::parse(words); name && reports_.size() < max_services) {
      reports_.emplace(std::move(*name), Report{.arrived_us = now_us});
    }
  }
}

}  // namespace starling::resp
