// Stores the resume point at the node, and fences off earlier runs (run_fence.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/migrate/follow/ttl_tracker.h"

namespace starling::cli {

class ResumeStore {
 public:
  // A compact state omits the keys that are ahead. If there are any, no run can resume from it.
  enum class Size : std::uint8_t { full, compact };

  ResumeStore(ApplyContext& context, KeyLedger& keys, TtlTracker& ttls)
      : context_(context), keys_(keys), ttls_(ttls) {}

  [[nodiscard]] bool is_enabled() const { return !key().empty(); }
  // Adopts the state of the last run. From now on the node refuses the changes of that run.
  [[nodiscard]] Result<std::optional<ResumeState>> load();
  [[nodiscard]] Applied erase();
  // Appends the commands that check the fence and store `at`.
  void append_to(std::vector<Command>& batch, const ResumePoint& at, Size size) const;
  // Writes without a resume point. Like a batch, it fails once a later run has begun.
  [[nodiscard]] Applied write_fenced(std::vector<Command> commands);
  // Replaces the error of a batch if the fence has caused it.
  [[nodiscard]] Result<Reply> check_fence(Result<Reply> reply);
  // Describes an error of the node, and how the next run continues.
  [[nodiscard]] std::unexpected<Failure> failure(const Error& error,
                                                 const Command* first = nullptr) const;

  void set_resumable(bool is_resumable) { is_resumable_ = is_resumable; }
  void note_unreported_losses() { has_unreported_losses_ = true; }
  void end_run() { has_ended_ = true; }

 private:
  [[nodiscard]] const std::string& key() const { return context_.options.resume_key; }
  [[nodiscard]] Result<std::optional<ResumeState>> read();
  [[nodiscard]] ResumeState state_at(const ResumePoint& at, Size size) const;

  ApplyContext& context_;
  KeyLedger& keys_;
  TtlTracker& ttls_;
  bool is_resumable_ = true;
  bool has_unreported_losses_ = false;
  bool has_ended_ = false;
  bool is_fenced_ = false;
};

}  // namespace starling::cli
