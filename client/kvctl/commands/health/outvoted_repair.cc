#include "client/kvctl/commands/health/outvoted_repair.h"

#include <chrono>
#include <thread>
#include <utility>

#include "client/kvctl/backup/backup_run.h"
#include "common/try.h"

namespace starling::cli {
namespace {

std::unexpected<Failure> not_repaired(const MemberCheck& member, Failure failure) {
  failure.what = "verify: " + member.name() + " is outvoted, but not repaired: " + failure.what;
  return std::unexpected(std::move(failure));
}

}  // namespace

std::expected<std::string, Failure> save_outvoted(const MemberCheck& member,
                                                  const std::string& directory) {
  const backup::BackupOrder order{.target = directory,
                                  .to_directory = true,
                                  .is_full = true,
                                  .mib_per_second = member.mib_per_second(),
                                  .is_announced = false};
  auto node = backup::choose_node(member.session(), order);
  if (!node) {
    return not_repaired(member, node.error());
  }
  if (const auto same = member.check_answerer(node->session.client()); !same) {
    return not_repaired(member, describe(same.error(), "backup", node->session.where()));
  }
  backup::BackupRun run(std::move(*node), order);
  if (const auto failure = run.save()) {
    return not_repaired(member, *failure);
  }
  return run.path();
}

std::expected<void, Failure> repair_outvoted(const MemberCheck& member, const std::string& source) {
  using namespace std::chrono_literals;
  Session& session = member.session();
  const auto failed = [&](int exit, const char* code, std::string what, std::string advice) {
    return not_repaired(member, {.exit = exit,
                                 .code = code,
                                 .what = std::move(what),
                                 .where = session.where(),
                                 .cause = {},
                                 .advice = std::move(advice)});
  };
  const StatusView before = TRY(status_for_verify(session));
  if (!before.has_join.has_value()) {
    return failed(exit_refused, "refused", "a node before 0.4.0 would copy any member",
                  "upgrade it, or run `kvctl repair` there");
  }
  const auto begun = member.check_answerer(session.client()).and_then([&] {
    return session.client().execute({{.code = CommandCode::repair, .args = {source}}});
  });
  if (!begun) {
    return not_repaired(member, describe(begun.error(), "repair", session.where()));
  }
  const auto end = std::chrono::steady_clock::now() + session.globals().timeout_or(1h);
  for (; std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(200ms)) {
    if (const auto view = status_for_verify(session); view && view->ready_for_writes) {
      return {};
    }
  }
  return failed(exit_timeout, "timeout", "the copy has not ended in time",
                "the repair continues; `kvctl status` there shows its progress");
}

}  // namespace starling::cli
