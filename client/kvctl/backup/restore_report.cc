#include "client/kvctl/backup/restore_report.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/terminal.h"

namespace starling::backup {
namespace {

std::string key_label(const KeyOutcome& key) {
  return cli::escaped(key.key) + (key.db == 0 ? "" : fmt::format("  (database {})", key.db));
}

std::string_view erase_progress() { return cli::stderr_is_terminal() ? "\r\x1b[K" : ""; }

// "1999 missing, 1 changed, different TTL"
std::string difference_text(const KeyOutcome& key, std::int64_t missing) {
  std::vector<std::string> parts;
  for (const auto& [count, word] :
       {std::pair(missing, "missing"), {key.changed, "changed"}, {key.added, "added"}}) {
    if (count > 0) {
      parts.push_back(fmt::format("{} {}", count, word));
    }
  }
  for (const auto& [holds, words] :
       {std::pair(key.has_other_type, "another type"),
        {key.has_other_ttl, "different TTL"},
        {key.is_cut_short, key.is_document ? "only a first part of the saved document"
                                           : "only a first part of the saved list"}}) {
    if (holds) {
      parts.emplace_back(words);
    }
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

}  // namespace

void RestoreReport::add(const KeyOutcome& key) {
  if (!key.refusal.empty()) {
    ++refused_;
    cli::flush_output();
    fmt::print(stderr, "{}refused: {}: {}\n", erase_progress(), key_label(key),
               cli::escaped(key.refusal));
    return;
  }
  const bool would_replace = is_dry_run_ && replaces_ && key.differs();
  if (is_dry_run_ && (key.is_written || would_replace)) {
    print_key(key);
  }
  if (key.differs() || (is_dry_run_ && key.is_compared && key.restored > 0)) {
    add_difference(key);
  }
  if (key.is_replaced || would_replace) {
    ++replaced_;
  } else if (key.is_written) {
    ++restored_;
    elements_ += key.restored;
  } else if (!key.differs()) {
    ++(key.has_expired ? expired_ : unchanged_);
  }
  if (key.differs() && !would_replace) {
    ++different_;
    other_type_ += key.has_other_type ? 1 : 0;
    cut_short_ += key.is_cut_short ? 1 : 0;
  }
}

void RestoreReport::add(const ClusterChanges& changes) {
  changes_.scripts.insert(changes.scripts.begin(), changes.scripts.end());
  changes_.libraries.insert(changes.libraries.begin(), changes.libraries.end());
  changes_.users.insert(changes.users.begin(), changes.users.end());
  changes_.needs_login = changes_.needs_login || changes.needs_login;
  for (const std::string& warning : changes.warnings) {
    if (std::ranges::count(changes_.warnings, warning) == 0) {
      changes_.warnings.push_back(warning);
    }
  }
}

void RestoreReport::note_other_cluster() {
  if (!std::exchange(is_of_other_cluster_, true)) {
    cli::print_note(globals_, "restore",
                    fmt::format("the backup is of another cluster, whose nodes this one {}",
                                is_dry_run_ ? "would refuse" : "refuses from now on"));
  }
}

void RestoreReport::print_key(const KeyOutcome& key) const {
  cli::print_line(globals_.json
                      ? fmt::format(R"({{"db":{},"key":{}}})", key.db, cli::json_bytes(key.key))
                      : key_label(key));
}

void RestoreReport::add_difference(const KeyOutcome& key) {
  const std::int64_t missing = key.missing + (is_dry_run_ ? key.restored : 0);
  if (globals_.json) {
    differences_ += fmt::format(
        R"({}{{"db":{},"key":{},"missing":{},"changed":{},"added":{},"other_type":{},"other_ttl":{}}})",
        differences_.empty() ? "" : ",", key.db, cli::json_bytes(key.key), missing, key.changed,
        key.added, key.has_other_type, key.has_other_ttl);
  } else {
    cli::flush_output();
    fmt::print(stderr, "{}differs: {}: {}\n", erase_progress(), key_label(key),
               difference_text(key, missing));
  }
}

int RestoreReport::finish(const std::string& file) const {
  cli::flush_output();
  print_cluster_changes();
  globals_.json ? print_json(file) : print_summary();
  return refused_ == 0 ? cli::exit_ok : cli::exit_refused;
}

void RestoreReport::print_cluster_changes() const {
  const auto note = [&](std::string_view text) { cli::print_note(globals_, "restore", text); };
  for (const std::string& warning : changes_.warnings) {
    note("warning: " + warning);
  }
  const std::string_view verb = is_dry_run_ ? "would be restored" : "were restored";
  if (!changes_.scripts.empty()) {
    note(fmt::format("scripts that {}: {}", verb, changes_.scripts.size()));
  }
  if (!changes_.libraries.empty()) {
    note(fmt::format("libraries that {}: {}", verb, fmt::join(changes_.libraries, ", ")));
  }
  if (!changes_.users.empty()) {
    note(fmt::format("users that {}: {}", verb, fmt::join(changes_.users, ", ")));
  }
  if (changes_.needs_login) {
    note(fmt::format(
        "warning: {} a login, because the default user of the backup has a password or is off",
        is_dry_run_ ? "after the restore every client would need"
                    : "from now on every client needs"));
  }
}

// The differences may be millions, which would take too much memory as values of the JSON library.
void RestoreReport::print_json(const std::string& file) const {
  std::string summary =
      cli::json_line(nlohmann::ordered_json{{"restored", restored_},
                                            {"elements", elements_},
                                            {"replaced", replaced_},
                                            {"unchanged", unchanged_},
                                            {"expired", expired_},
                                            {"different", different_},
                                            {"other_type", other_type_},
                                            {"cut_short", cut_short_},
                                            {"refused", refused_},
                                            {"file", file},
                                            {"scripts", changes_.scripts.size()},
                                            {"libraries", changes_.libraries},
                                            {"users", changes_.users},
                                            {"needs_login", changes_.needs_login}});
  summary.pop_back();
  cli::print_line(fmt::format(R"({},"differences":[{}]}})", summary, differences_));
}

void RestoreReport::print_summary() const {
  std::string text = fmt::format("{} {} keys with {} elements",
                                 is_dry_run_ ? "would restore" : "restored", restored_, elements_);
  const auto append = [&](std::uint64_t number, std::string_view what) {
    text += number == 0 ? "" : fmt::format("; {} {}", number, what);
  };
  append(replaced_, is_dry_run_ ? "would be replaced" : "replaced");
  append(unchanged_, "unchanged");
  append(expired_, "have expired (--ignore-ttl restores them)");
  append(different_, "stay different from the backup (--replace overwrites them)");
  append(refused_, "were refused by the node (named above; remove the cause and restore again)");
  fmt::print(stderr, "{}\n", text);
}

}  // namespace starling::backup
