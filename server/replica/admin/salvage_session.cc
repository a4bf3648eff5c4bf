#include "server/replica/admin/salvage_session.h"

#include <cstddef>
#include <utility>

#include "common/try.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::size_t salvage_page_bytes = 4u << 20;

wire::Error refused(std::string message, wire::ErrorReason reason = {}) {
  return {wire::ErrorCode::refused, std::move(message), reason};
}

// The advice continues the sentence of `why`.
std::unexpected<wire::Error> advise_backup(const std::string& why) {
  return std::unexpected(refused(
      why + " use `kvctl backup` here and `kvctl restore` there, which adds the missing keys and "
            "elements, also those that were deleted meanwhile",
      wire::ErrorReason::salvage_unavailable));
}

}  // namespace

std::expected<void, wire::Error> SalvageSession::begin(MemberCoverage there) {
  const auto not_yet = [] {
    return advise_backup(
        "the members have not agreed yet on what they keep of this node, or this member still "
        "lacks entries of others: try again 15 seconds after all of them are up; if that does not "
        "help,");
  };
  const auto too_late = [] {
    return advise_backup("the log of this node no longer holds all that only this node has;");
  };
  for (const auto& c : group_.applied().components()) {
    if (!there.sealed(c.origin)) {
      const bool own = c.origin.node == node_ && c.origin.epoch <= group_.self().epoch;
      const bool comes = !is_salvaged_name(c.origin) && !there.applied.covers({c.origin, c.n});
      if (own || comes) {
        return not_yet();
      }
      continue;
    }
    const auto end = there.ends.of(c.origin);
    if (!end) {
      return advise_backup(
          "this member does not know what the others have kept of this node: give it to one that "
          "was there before, or");
    }
    const auto log = group_.log().read(c.origin, *end, c.n, 1);
    if (!log || log->below_floor) {
      return too_late();
    }
  }
  // This node can no longer decode entries of origins that it has sealed, so the member must have
  // all of them.
  const VersionVector ended = ends_.all();
  for (const auto& c : ended.components()) {
    if (!there.sealed(c.origin) && !there.applied.covers({c.origin, c.n})) {
      return not_yet();
    }
    if (there.sealed(c.origin) && there.ends.of(c.origin).value_or(c.n) < c.n) {
      return too_late();
    }
  }
  salvage_.emplace(std::move(there));
  next_ = store_.bounds().first;
  return {};
}

std::expected<std::vector<std::string>, wire::Error> SalvageSession::read(
    const std::vector<std::string>& args) {
  if (!args.empty()) {
    auto there = MemberCoverage::decode(args.front());
    if (!there) {
      return std::unexpected(refused("this is no valid salvage request"));
    }
    TRY(begin(std::move(*there)));
  }
  if (!salvage_) {
    return std::unexpected(refused("this node was restarted in between: begin again"));
  }
  for (const std::uint64_t last = store_.bounds().last;
       next_ <= last && salvage_->bytes() < salvage_page_bytes; ++next_) {
    const auto bytes = store_.read_record(next_);
    const auto record = bytes && *bytes ? Record::decode(**bytes) : std::nullopt;
    if (!record) {
      return std::unexpected(refused("the log of this node is corrupt"));
    }
    for (const Run& run : record->runs()) {
      const auto stream = group_.streams().find(run.origin);
      if (stream != group_.streams().end() && salvage_->wants(run)) {
        if (auto taken = salvage_->take(run, stream->second.dictionary); !taken) {
          return std::unexpected(refused(std::string(message(taken.error()))));
        }
      }
    }
  }
  std::vector<std::string> page;
  for (const Run& run : salvage_->take_runs()) {
    put_run(page.emplace_back(), run);
  }
  return page;  // empty at the end
}

std::vector<std::string> SalvageSession::skipped() const {
  return salvage_ ? std::vector(salvage_->skipped().begin(), salvage_->skipped().end())
                  : std::vector<std::string>();
}

std::optional<wire::Error> adopt_salvaged(const std::vector<std::string>& runs, Group& group,
                                          const Replicator& replicator, const Readiness& readiness,
                                          Now now) {
  if (group.shard().plan() != nullptr) {
    return splitting_error("a salvage");
  }
  for (const std::string& bytes : runs) {
    ByteReader in(bytes);
    Run run = read_run(in);
    const Dot last{run.origin, run.last};
    // Salvaged entries have origins of their own, never that of a member.
    if (!in.complete() || replicator.sealer().has_ended(run.origin) ||
        !is_salvaged_name(run.origin) || replicator.members().find(run.origin.node) != nullptr) {
      return wire::Error{wire::ErrorCode::bad_request, "these are no valid salvaged entries"};
    }
    if (auto problem = readiness.cannot_write(bytes.size())) {
      return problem;
    }
    const auto admitted = group.admit(std::move(run), group.stamp_ms(now));
    if (!group.applied().covers(last)) {
      return wire::Error{wire::ErrorCode::busy,
                         "the salvaged entries cannot be applied now" +
                             (admitted.problem.empty() ? std::string() : ": " + admitted.problem)};
    }
  }
  return std::nullopt;
}

}  // namespace starling::replica
