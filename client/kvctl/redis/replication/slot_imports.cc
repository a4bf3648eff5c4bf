#include "client/kvctl/redis/replication/slot_imports.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <vector>

#include "client/kvctl/redis/replication/change.h"
#include "client/kvctl/redis/replication/command_parser.h"
#include "client/kvctl/redis/stream_ids.h"

namespace starling::migration {
namespace {

using EventKind = SlotImportEvent::Kind;

std::vector<std::string_view> split_at(char separator, std::string_view text) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    parts.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(parts.back().size() + 1, text.size()));
  }
  return parts;
}

// first last first last …, up to a word that is no number
SlotSet slots_of_ranges(std::span<const std::string> words) {
  SlotSet slots;
  for (std::size_t i = 0; i + 1 < words.size() && !words[i].empty() &&
                          words[i].find_first_not_of("0123456789") == std::string::npos;
       i += 2) {
    add_slots(slots, leading_number(words[i]), leading_number(words[i + 1]));
  }
  return slots;
}

// The words behind an option of CLUSTER SYNCSLOTS; none if it is missing.
std::span<const std::string> behind_option(const Args& words, std::string_view option) {
  const auto found = std::find_if(words.begin() + 3, words.end(),
                                  [&](const std::string& word) { return is_word(word, option); });
  return {found == words.end() ? found : found + 1, words.end()};
}

void append_bulk(std::string& bytes, std::string_view word) {
  bytes.append("$").append(std::to_string(word.size())).append("\r\n").append(word).append("\r\n");
}

}  // namespace

std::optional<SlotImportEvent> slot_import_of_task(std::string_view task) {
  const auto parts = split_at(':', task);
  if (parts.size() < 6 || parts[3] != "import") {
    return std::nullopt;
  }
  SlotImportEvent event{.name = std::string(parts[0])};
  if (parts[4] == "completed") {
    event.kind = EventKind::success;
  } else if (parts[4] == "failed" || parts[4] == "canceled") {
    event.kind = EventKind::failure;
  }
  for (const std::string_view range : split_at(' ', parts[5])) {
    add_slots(event.slots, leading_number(range),
              leading_number(range.substr(range.find('-') + 1)));
  }
  return event;
}

// Redis:  CLUSTER SYNCSLOTS CONF ASM-TASK task
// Valkey: CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME name SLOTSRANGE 3300 3301
//         CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME name MESSAGE text
std::optional<SlotImportEvent> slot_import_event(const Args& words) {
  if (words.size() < 5 || !is_word(words[0], "CLUSTER") || !is_word(words[1], "SYNCSLOTS")) {
    return std::nullopt;
  }
  if (const auto task = behind_option(words, "ASM-TASK"); !task.empty()) {
    return slot_import_of_task(task.front());
  }
  const auto name = behind_option(words, "NAME");
  const auto state = behind_option(words, "STATE");
  if (!name.empty() && is_word(words[2], "ESTABLISH")) {
    return SlotImportEvent{.name = name.front(),
                           .slots = slots_of_ranges(behind_option(words, "SLOTSRANGE"))};
  }
  if (!name.empty() && !state.empty() && is_word(words[2], "FINISH")) {
    return SlotImportEvent{
        .kind = is_word(state.front(), "SUCCESS") ? EventKind::success : EventKind::failure,
        .name = name.front()};
  }
  return std::nullopt;
}

// TRIMSLOTS RANGES count first last …, or CLUSTER FLUSHSLOT slot
SlotSet flushed_slots(const Args& words) {
  SlotSet slots;
  if (words.size() >= 3 && is_word(words[0], "TRIMSLOTS")) {
    slots = slots_of_ranges(std::span(words).subspan(3));
  } else if (words.size() >= 3) {
    add_slots(slots, leading_number(words[2]), leading_number(words[2]));
  }
  return slots;
}

void SlotImports::begin(const SlotImportEvent& event) { open_[event.name].slots = event.slots; }

void SlotImports::restart(const SlotSet& slots) {
  for (auto& [name, import] : open_) {
    if ((import.slots & slots).any()) {
      import.changes = std::make_unique<Spool>();
    }
  }
}

bool SlotImports::has(std::uint16_t slot) const {
  return std::ranges::any_of(open_, [slot](const auto& one) { return one.second.slots[slot]; });
}

SlotSet SlotImports::slots(const std::string& name) const {
  const auto found = open_.find(name);
  return found == open_.end() ? SlotSet() : found->second.slots;
}

// In the file a change has the number of its database behind its last word.
bool SlotImports::hold(std::uint32_t db, const Args& words) {
  if (open_.empty() || kind_of_change(words) != ChangeKind::data) {
    return false;
  }
  const auto keys = keys_of_change(words);
  for (auto& [name, import] : open_) {
    if (!keys.empty() && import.slots[resp::key_slot(words[keys.front()])]) {
      std::string bytes = "*" + std::to_string(words.size() + 1) + "\r\n";
      for (const std::string& word : words) {
        append_bulk(bytes, word);
      }
      append_bulk(bytes, std::to_string(db));
      (void)import.changes->append(bytes);  // `replay` reports an error
      return true;
    }
  }
  return false;
}

Expected<void> SlotImports::replay(const std::string& name,
                                   const std::function<bool(std::uint32_t db, Args words)>& visit) {
  const auto found = open_.find(name);
  if (found == open_.end()) {
    return {};
  }
  Spool& changes = *found->second.changes;
  changes.finish();
  CommandParser parser;
  std::vector<char> buffer(256u << 10);
  while (changes.error().empty() && !changes.is_finished()) {
    parser.feed({buffer.data(), changes.read(buffer.data(), buffer.size(), {})});
    auto words = parser.next();
    for (; words && *words; words = parser.next()) {
      const auto db = static_cast<std::uint32_t>(leading_number((*words)->back()));
      (*words)->pop_back();
      if (!visit(db, std::move(**words))) {
        return {};
      }
    }
    if (!words) {
      return errors::prefixed("a temporary file is corrupt: ", words.error());
    }
  }
  return changes.error().empty() ? Expected<void>() : errors::system(changes.error());
}

}  // namespace starling::migration
