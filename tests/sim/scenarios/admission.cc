// Each kind of joiner on each path by which data travels (R8.4, I13), and the guards of a repair
// and of a restore.
#include <algorithm>
#include <array>
#include <string>

#include "crdt/varint.h"
#include "server/replica/base/facts.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/state_transfers.h"
#include "tests/sim/scenarios/strong_stage.h"
#include "tests/sim/world/feed_reader.h"
#include "wire/restore.h"

namespace starling::sim {
namespace {

enum class Path : std::uint8_t { log, rows, files };
enum class HasVoters : std::uint8_t { no, yes };

std::vector<std::string> common_join() { return {"n0:7002", "n1:7002", "n2:7002"}; }

// The cluster n0 to n2, with the key "ours". With voters, "s:lock" is a strong key.
class Joining {
 public:
  Joining(Stage& stage, Path path) : stage_(stage), path_(path) {}

  void begin(HasVoters voters) {
    add_nodes(stage_, 3, config());
    if (voters == HasVoters::yes) {
      add_voters();
    }
    stage_.set(0, "ours", "1");
    stage_.settle();
    for (NodeIndex node = 0; node < 3; ++node) {
      close_other_paths(node);
    }
    stage_.run(5 * second);
  }

  void add_voters() {
    stage_.expect(begin_strong_keys(stage_.cluster(), {0, 1, 2}), "sim", "the rule is not added");
    stage_.expect_redis(leader_of(stage_), "SET s:lock holder", wire::Ok{});
  }

  [[nodiscard]] Stage::Change config(
      const std::optional<std::vector<std::string>>& join = {}) const {
    return [path = path_, join](replica::Config& config) {
      config.join = join.value_or(config.join);
      config.log_budget_bytes = path == Path::log ? config.log_budget_bytes : 0;
      config.file_copy_bytes = path == Path::files ? 0 : config.file_copy_bytes;
    };
  }

  // Truncates the log, unless the data is to travel by the log. A restart drops its copy in memory.
  void close_other_paths(NodeIndex node) {
    if (path_ != Path::log) {
      stage_.run(2 * second);
      stage_.checkpoint(node);
      stage_.run(2 * second);
      restart(node);
    }
  }

  // After a violation no node starts any more.
  void restart(NodeIndex node) {
    if (!stage_.cluster().failed()) {
      stage_.kill(node);
      stage_.start(node);
    }
  }

  NodeIndex lone_node() {
    const NodeIndex node = stage_.node(config(std::vector<std::string>()));
    stage_.run(second);
    return node;
  }

  void wipe_first(std::vector<std::string> join) {
    stage_.kill(0);
    stage_.cluster().wipe(0);
    stage_.cluster().config(0).join = std::move(join);
    stage_.isolate(0);
    stage_.start(0);
    stage_.run(second);
  }

  // The node serves no client before it has the data, which comes by the path.
  void expect_copy(NodeIndex node) {
    if (stage_.cluster().failed()) {
      return;
    }
    for (int turn = 0; turn < 30'000 && !stage_.view(node).ready; ++turn) {
      stage_.run(ms);
    }
    stage_.expect_value(node, "ours", "1");
    stage_.expect((stage_.view(node).state_syncs > 0) == (path_ != Path::log) &&
                      (stage_.cluster().disk(node).file_copies() > 0) == (path_ == Path::files),
                  "sim", "the data came by another path");
  }

  // Two states with data are joined by rows, never by files.
  void expect_merge(NodeIndex node) {
    stage_.run(10 * second);
    stage_.settle();
    stage_.expect_value(node, "ours", "1");
    stage_.expect_value(1, "theirs", "1");
    stage_.expect((stage_.view(node).state_syncs > 0) == (path_ != Path::log), "sim",
                  "the data came by another path");
  }

  void expect_apart(std::size_t members = 3) {
    stage_.run(20 * second);
    for (const NodeIndex node : {1U, 2U}) {
      stage_.expect(stage_.view(node).peers.size() == members - 1, "I13",
                    "a stranger has become a member");
      stage_.expect_redis(node, "EXISTS theirs", std::int64_t{0});
    }
  }

  void hold_data() {
    stage_.cluster().network.drop([](std::size_t, std::size_t, const wire::PeerMessage& message) {
      return std::holds_alternative<wire::Push>(message) ||
             std::holds_alternative<wire::StateRows>(message);
    });
  }

 private:
  Stage& stage_;
  Path path_;
};

void report_as(Stage& stage, Stage& part, const std::string& name) {
  const auto& violation = part.cluster().judge().violation();
  stage.expect(!violation, violation ? violation->rule : "",
               name + ": " + (violation ? violation->sentence : ""));
}

void on_each_path(Stage& outer, const std::function<void(Stage&, Joining&)>& play) {
  for (const auto& [path, name] :
       {std::pair(Path::log, "log"), {Path::rows, "rows"}, {Path::files, "files"}}) {
    Stage stage(false);
    Joining joining(stage, path);
    play(stage, joining);
    report_as(outer, stage, name);
  }
}

void joiner_is_empty(Stage& outer) {
  on_each_path(outer, [](Stage& stage, Joining& joining) {
    joining.begin(HasVoters::yes);
    const NodeIndex node = stage.node(joining.config(common_join()));
    joining.expect_copy(node);
    stage.expect_redis(node, "SET s:lock other NX", wire::Nil{});
  });
}

void joiner_is_member(Stage& outer) {
  on_each_path(outer, [](Stage& stage, Joining& joining) {
    add_nodes(stage, 4, joining.config());
    joining.add_voters();
    stage.kill(3);
    stage.set(0, "ours", "1");
    stage.expect_redis(0, "DEL s:lock", std::int64_t{1});
    stage.isolate(3);
    stage.start(3);
    stage.set(3, "theirs", "1");
    for (NodeIndex node = 0; node < 4; ++node) {
      joining.close_other_paths(node);
    }
    stage.heal();
    joining.expect_merge(3);
  });
}

void joiner_is_wiped_with_list(Stage& outer) {
  on_each_path(outer, [](Stage& stage, Joining& joining) {
    joining.begin(HasVoters::yes);
    joining.wipe_first(common_join());
    stage.run(20 * second);
    stage.expect_not_ready(0);
    stage.heal();
    joining.expect_copy(0);
    stage.expect_redis(0, "SET s:lock other NX", wire::Nil{});
  });
}

void joiner_is_wiped_and_empty(Stage& outer) {
  on_each_path(outer, [](Stage& stage, Joining& joining) {
    joining.begin(HasVoters::yes);
    joining.wipe_first({});
    joining.hold_data();
    stage.heal();
    stage.run(10 * second);
    stage.expect_not_ready(0);
    joining.restart(0);
    stage.expect_not_ready(0);
    drop_nothing(stage);
    joining.expect_copy(0);
  });
}

void joiner_is_wiped_and_written(Stage& outer) {
  for (const HasVoters voters : {HasVoters::no, HasVoters::yes}) {
    on_each_path(outer, [voters](Stage& stage, Joining& joining) {
      joining.begin(voters);
      joining.wipe_first({});
      stage.cluster().judge().keep_apart(0);
      stage.set(0, "theirs", "1");
      joining.close_other_paths(0);
      stage.heal();
      joining.expect_apart();
      stage.expect_not_ready(0);
      stage.isolate(0);
      joining.restart(0);
      stage.expect_not_ready(0);
    });
  }
}

struct Stranger {
  HasVoters cluster;
  HasVoters own;
  bool has_keys = true;
  bool lists_members = false;  // as after a refusal while it ran 0.3.0
};

void play_stranger(Stage& stage, Joining& joining, Stranger stranger) {
  joining.begin(stranger.cluster);
  const NodeIndex node = joining.lone_node();
  if (stranger.has_keys) {
    stage.expect_redis(node, "MSET theirs 1 s:lock stranger", wire::Ok{});
  }
  if (stranger.own == HasVoters::yes) {
    expect_text(stage, stage.ask(node, voters_command(stage.cluster(), {node})), "ok", "sim");
    stage.run(3 * second);
  }
  joining.close_other_paths(node);
  const bool merges = stranger.cluster == HasVoters::no && stranger.own == HasVoters::no;
  if (!merges) {
    stage.cluster().judge().keep_apart(node);
  }
  stage.cluster().config(node).join = common_join();
  if (stranger.lists_members) {
    const auto members = stage.cluster().disk(1).get_fact(replica::fact_members);
    (void)stage.cluster().disk(node).put_fact(replica::fact_members, members.value().value());
  }
  joining.restart(node);
  if (merges) {
    joining.expect_merge(node);
    return;
  }
  joining.expect_apart();
  stage.expect(stage.view(node).peers.empty() || stranger.lists_members, "I13",
               "the stranger has learned the members");
  if (stranger.cluster == HasVoters::yes) {
    stage.expect_redis(1, "GET s:lock", std::string("holder"));
  }
}

void joiner_is_stranger(Stage& outer) {
  using enum HasVoters;
  for (const Stranger stranger : {Stranger{no, no},
                                  {yes, no},
                                  {no, yes},
                                  {yes, yes},
                                  {no, yes, false},
                                  {yes, yes, false},
                                  {yes, no, true, true},
                                  {no, yes, true, true},
                                  {yes, yes, true, true}}) {
    on_each_path(outer, [stranger](Stage& stage, Joining& joining) {
      play_stranger(stage, joining, stranger);
    });
  }
}

// The stranger answers later than the cluster: while the new node copies, and after its restart.
void joiner_bridges_strangers(Stage& outer) {
  for (const HasVoters voters : {HasVoters::no, HasVoters::yes}) {
    on_each_path(outer, [voters](Stage& stage, Joining& joining) {
      joining.begin(voters);
      const NodeIndex stranger = joining.lone_node();
      stage.set(stranger, "theirs", "1");
      joining.close_other_paths(stranger);
      stage.cluster().judge().keep_apart(stranger);
      stage.cluster().network.slow(stranger, 50 * ms);
      joining.hold_data();
      const NodeIndex node = stage.node(joining.config({{"n3:7002", "n0:7002"}}));
      stage.run(2 * second);
      drop_nothing(stage);
      joining.expect_copy(node);
      joining.expect_apart(4);
      joining.restart(node);
      joining.expect_apart(4);
    });
  }
}

// The copy n3 writes a strong key as an ordinary one. A new node that names it comes later.
void play_old_copy(Stage& stage, Joining& joining, const char* write) {
  add_nodes(stage, 4, joining.config());
  stage.expect_redis(0, "MSET s:old kept ours 1", wire::Ok{});
  stage.settle();
  stage.run(2 * second);
  auto backup = stage.cluster().disk(3).backup();
  joining.add_voters();
  stage.kill(3);
  stage.cluster().restore(3, std::move(backup));
  stage.isolate(3);
  stage.start(3);
  stage.expect(!std::holds_alternative<wire::Error>(stage.redis(3, write)), "sim", write);
  for (NodeIndex node = 0; node < 4; ++node) {
    joining.close_other_paths(node);
  }
  stage.heal();
  stage.run(20 * second);
  stage.expect_redis(0, "GET s:lock", std::string("holder"));
  stage.expect_redis(0, "GET s:old", std::string("kept"));
  stage.expect_redis(0, "EXISTS s:count", std::int64_t{0});
  stage.expect_not_ready(3);
  stage.cluster().judge().keep_apart(3);
  joining.expect_copy(stage.node(joining.config({{"n3:7002", "n0:7002"}})));
}

void joiner_predates_rule(Stage& outer) {
  for (const char* write : {"SET s:lock intruder", "INCR s:count", "DEL s:old", "FLUSHALL"}) {
    on_each_path(outer,
                 [write](Stage& stage, Joining& joining) { play_old_copy(stage, joining, write); });
  }
}

// ---------------------------------------------------------------- one list for all

// Each node writes as soon as it is ready, as one with --default-password-file does.
void play_first_start(Stage& stage, const std::array<NodeIndex, 3>& order, std::uint64_t gap_us) {
  for (std::size_t i = 0; i < order.size(); ++i) {
    stage.absent_node([](replica::Config& config) { config.join = common_join(); });
  }
  std::array<bool, 3> has_written{};
  const auto run = [&](std::uint64_t us) {
    for (std::uint64_t passed = 0; passed < us; passed += ms) {
      stage.run(ms);
      for (const NodeIndex node : order) {
        if (stage.cluster().up(node) && stage.view(node).ready &&
            !std::exchange(has_written.at(node), true)) {
          (void)stage.begin(node, "INCR starts");
        }
      }
    }
  };
  for (const NodeIndex node : order) {
    stage.start(node);
    run(gap_us);
  }
  run(second);
  for (const NodeIndex node : order) {
    stage.expect_value(node, "starts", "3");
    stage.expect(stage.view(node).peers.size() == 2, "R5.7", "the nodes are no cluster");
  }
}

void one_list_in_every_order(Stage& outer) {
  std::array<NodeIndex, 3> order{0, 1, 2};
  do {
    for (const std::uint64_t gap_us : {0 * ms, 2 * ms, 5 * ms, 4 * second}) {
      Stage stage(false);
      play_first_start(stage, order, gap_us);
      report_as(outer, stage, "gaps of " + std::to_string(gap_us) + " us");
    }
  } while (std::ranges::next_permutation(order).found);
}

void two_wiped_meet_first(Stage& stage) {
  Joining joining(stage, Path::log);
  joining.begin(HasVoters::no);
  stage.cluster().network.slow(2, 300 * ms);
  for (const NodeIndex node : {0U, 1U}) {
    stage.kill(node);
    stage.cluster().wipe(node);
  }
  stage.start(0);
  stage.start(1);
  joining.expect_copy(0);
  joining.expect_copy(1);
}

void two_wiped_begin_anew(Stage& outer) {
  for (const bool writes : {false, true}) {
    on_each_path(outer, [writes](Stage& stage, Joining& joining) {
      joining.begin(HasVoters::no);
      stage.isolate(2);
      for (const NodeIndex node : {0U, 1U}) {
        stage.kill(node);
        stage.cluster().wipe(node);
        stage.cluster().config(node).join = common_join();
      }
      stage.start(0);
      stage.start(1);
      stage.run(10 * second);
      if (writes) {
        stage.set(0, "theirs", "1");
      }
      stage.heal();
      stage.run(20 * second);
      for (const NodeIndex node : {0U, 1U}) {
        writes ? stage.expect_not_ready(node) : stage.expect_value(node, "ours", "1");
      }
      stage.expect_redis(2, "EXISTS theirs", std::int64_t{0});
    });
  }
}

// n1 hears of the old cluster only from n0.
void second_wiped_node_waits(Stage& stage) {
  Joining joining(stage, Path::log);
  joining.begin(HasVoters::no);
  stage.isolate(2);
  for (const NodeIndex node : {0U, 1U}) {
    stage.kill(node);
    stage.cluster().wipe(node);
    stage.cluster().config(node).join = common_join();
  }
  stage.start(0);
  stage.start(1);
  stage.run(10 * second);
  stage.cluster().network.drop([](std::size_t from, std::size_t to, const wire::PeerMessage& one) {
    return to == 1 && (from == 2 || std::holds_alternative<wire::Push>(one));
  });
  stage.heal();
  stage.run(20 * second);
  stage.expect_not_ready(1);
  drop_nothing(stage);
  stage.run(20 * second);
  stage.expect_value(1, "ours", "1");
}

// ---------------------------------------------------------------- repair and restore

void repair_from_named_member(Stage& stage) {
  add_nodes(stage, 3);
  stage.set(0, "k", "v");
  stage.settle();
  for (NodeIndex source = 1; source <= 2 && !stage.cluster().failed(); ++source) {
    const NodeIndex other = 3 - source;
    const std::uint64_t sent = stage.view(other).state_bytes_sent;
    expect_text(stage,
                stage.ask(0, {wire::CommandCode::repair, 0, "", {stage.cluster().name(source)}, 0}),
                "ok", "R7.5");
    stage.kill(source);
    stage.kill(0);
    stage.start(0);
    stage.run(5 * second);
    stage.start(source);
    stage.run(10 * second);
    stage.expect(stage.view(0).state_syncs == 1 && stage.view(other).state_bytes_sent == sent,
                 "R7.5", "the state has not come from the named member");
  }
}

void repair_source_forgotten(Stage& stage) {
  add_nodes(stage, 3);
  stage.set(0, "k", "v");
  stage.settle();
  const std::string source = std::to_string(stage.view(2).node);
  expect_text(stage, stage.ask(0, {wire::CommandCode::repair, 0, "", {"n2"}, 0}), "ok", "R7.5");
  stage.kill(2);
  stage.run(10 * second);
  expect_text(stage, stage.ask(1, {wire::CommandCode::forget, 0, "", {source}, 0}), "ok", "R8.2");
  stage.run(60 * second);
  stage.expect(stage.view(0).ready, "R7.5", "n0 waits for a forgotten member");
  expect_taken_over(stage, 0);
}

wire::Result ask_for_repair(Stage& stage, NodeIndex node) {
  return stage.ask(node, {wire::CommandCode::repair, 0, "", {}, 0});
}

void repair_while_state_is_needed(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.isolate(n1);
  stage.set(n0, "k", "v");
  cut_log(stage, n0);
  stage.cluster().network.drop([](std::size_t, std::size_t, const wire::PeerMessage& message) {
    return std::holds_alternative<wire::StateRows>(message);
  });
  stage.heal();
  stage.run(5 * second);
  expect_text(stage, ask_for_repair(stage, n0), "n1 lacks writes that the log", "R7.5");
  drop_nothing(stage);
  stage.settle();
  expect_text(stage, ask_for_repair(stage, n0), "ok", "R7.5");
  stage.settle();
  expect_taken_over(stage, n0);
  stage.expect_value(n0, "k", "v");
}

void repair_keeps_log(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) {
    forgetful(config);
    config.checkpoint_age = std::chrono::seconds(2);
  });
  const NodeIndex n1 = stage.node();
  stage.set(n0, "common", "v");
  stage.settle();
  drop_entries(stage, n0, n1);
  stage.set(n0, "k", "v");
  expect_text(stage, ask_for_repair(stage, n0), "ok", "R7.5");
  stage.kill(n1);
  stage.kill(n0);
  stage.start(n0);
  stage.run(10 * second);  // for a checkpoint, and the truncation behind it
  drop_nothing(stage);
  stage.start(n1);
  stage.settle();
  expect_taken_over(stage, n0);
  stage.expect_value(n1, "k", "v");
}

void repair_expires_cursors(Stage& stage) {
  const auto keeps_log = [](replica::Config& c) { c.feed_retention = std::chrono::hours(1); };
  stage.node(keeps_log);
  stage.node(keeps_log);
  stage.run(second);
  stage.set(0, "k", "v");
  stage.settle();
  FeedReader stays(stage.cluster());
  stays.check_copy(0);
  FeedReader moves = stays;
  moves.check_copy(1);
  ask_for_repair(stage, 0);
  stage.run(3 * second);
  for (int turn = 0; turn < 2; ++turn) {
    stays.check_copy(0);
    moves.check_copy(1);
  }
  stage.expect(stays.resets() == 1 && moves.resets() == 1, "R13.2",
               "a reader of the repaired node has not begun again exactly once");
}

void repair_outlives_power_cut(Stage& stage) {
  add_nodes(stage, 2, [](replica::Config& c) { c.feed_retention = std::chrono::hours(1); });
  stage.set(0, "k", "v");
  stage.settle();
  stage.run(2 * second);
  FeedReader reader(stage.cluster());
  reader.check_copy(1);
  stage.hold_syncs(0);
  stage.cluster().delay_checkpoints(0, 10 * second);  // a checkpoint would sync the log
  drop_entries(stage, 0, std::nullopt);
  ask_for_repair(stage, 0);
  stage.run(100 * ms);
  stage.expect(!stage.view(0).has_damaged_data, "sim", "the repair has not ended");
  stage.cut_power(0);
  stage.cluster().hold_syncs(0, false);
  stage.cluster().delay_checkpoints(0, 0);
  drop_nothing(stage);
  for (int start = 0; start < 2; ++start) {
    stage.start(0);
    stage.run(3 * second);
    reader.check_copy(1);
    stage.expect(reader.resets() == 1, "R13.2", "the reader has not begun again exactly once");
    stage.kill(0);
  }
  stage.start(0);
}

void corrupt_state_has_no_feed(Stage& stage) {
  add_nodes(stage, 2, [](replica::Config& c) { c.feed_retention = std::chrono::hours(1); });
  const auto changes = [&](const std::string& cursor, const char* count) {
    return stage.cluster().ask_at_once(0, {{"CRDT.CHANGES", cursor, "COUNT", count}}).at(0);
  };
  const auto now = [&] { return changes("NOW", "10").parts.at(0).text; };
  const std::string before = now();
  stage.set(0, "k", "v");
  stage.settle();
  stage.cluster().network.drop([](std::size_t, std::size_t, const wire::PeerMessage& message) {
    return std::holds_alternative<wire::StateRows>(message);
  });
  ask_for_repair(stage, 0);
  for (const auto& reply : {changes("ALL", "10"), changes(before, "10"), changes(now(), "0")}) {
    stage.expect(reply.text.starts_with("LOADING"), "R13.2", "a corrupt node serves the feed");
  }
  stage.expect(!changes(now(), "10").is_error(), "R13.2", "an empty page is refused");
  drop_nothing(stage);
  stage.run(7 * second);
  stage.expect(!changes("ALL", "10").is_error(), "R13.2", "a repaired node refuses the feed");
}

// The job of the source waits for a checkpoint, which stands for the check of a large state.
void state_job_outlasts_connection(Stage& stage) {
  add_nodes(stage, 2);
  stage.cluster().delay_checkpoints(1, 12 * second);
  stage.set(1, "k", "1");
  stage.settle();
  ask_for_repair(stage, 0);
  stage.run(second);
  stage.cluster().network.reset_connections(0);
  stage.set(1, "k", "2");
  stage.run(13 * second);
  stage.expect(stage.view(0).state_syncs == 1, "R7.1", "a reconnect has restarted the transfer");
  stage.cluster().delay_checkpoints(1, 0);
  stage.run(12 * second);
}

void restore_awaits_originals(Stage& stage) {
  add_nodes(stage, 3);
  stage.isolate(2);
  stage.set(2, "k", "only here");
  std::string cut;
  put_version_vector(cut, stage.view(2).applied);
  stage.kill(2);
  stage.run(7 * second);
  const auto restore = [&](std::int64_t flags) {
    return stage.ask(0, {wire::CommandCode::begin_restore, 0, "", {cut, ""}, flags});
  };
  expect_text(stage, restore(0), "n2 is unreachable", "R8.3");
  stage.expect(restore(wire::restore_forced) == wire::Result(std::int64_t{0}), "R8.3",
               "--force does not restore");
  stage.forget(0, 2);
  stage.expect(restore(0) == wire::Result(std::int64_t{0}), "R8.3",
               "a forgotten member holds up the restore");
}

constexpr std::array of_admission{
    Scenario{"joiner_is_empty", "an empty node gets data and rules by log, rows or files",
             joiner_is_empty},
    Scenario{"joiner_is_member", "a member returns to a cluster with voters on each path",
             joiner_is_member},
    Scenario{"joiner_is_wiped_with_list",
             "a wiped node with --join serves nobody before it has the data",
             joiner_is_wiped_with_list},
    Scenario{"joiner_is_wiped_and_empty",
             "a wiped node without --join stops serving when it is dialled, and joins",
             joiner_is_wiped_and_empty},
    Scenario{"joiner_is_wiped_and_written", "a wiped node that has taken writes refuses itself",
             joiner_is_wiped_and_written},
    Scenario{"joiner_is_stranger", "a stranger with data merges only if neither side has voters",
             joiner_is_stranger},
    Scenario{"joiner_bridges_strangers", "an empty node that names two clusters joins the first",
             joiner_bridges_strangers},
    Scenario{"joiner_predates_rule",
             "a copy from before a rule changes no strong key on any path, and stops itself",
             joiner_predates_rule},
    Scenario{"one_list_in_every_order", "one --join list starts a cluster in every order of starts",
             one_list_in_every_order},
    Scenario{"two_wiped_meet_first", "two wiped nodes wait for a slow member with the data",
             two_wiped_meet_first},
    Scenario{"second_wiped_node_waits",
             "a wiped node also stops serving if another wiped node has met the old cluster",
             second_wiped_node_waits},
    Scenario{"two_wiped_begin_anew",
             "two wiped nodes that have begun a cluster stop when the third member returns",
             two_wiped_begin_anew},
    Scenario{"repair_from_named_member", "a repair copies the named member, also after a restart",
             repair_from_named_member},
    Scenario{"repair_source_forgotten", "a repair copies another member if its source is forgotten",
             repair_source_forgotten},
    Scenario{"repair_while_state_is_needed",
             "a repair is refused while another member has to copy the state",
             repair_while_state_is_needed},
    Scenario{"repair_keeps_log", "a node that awaits its repair keeps the entries that only it has",
             repair_keeps_log},
    Scenario{"repair_expires_cursors", "a repair expires a cursor, whichever member it has gone to",
             repair_expires_cursors},
    Scenario{"repair_outlives_power_cut", "a power cut just after a repair expires a cursor, too",
             repair_outlives_power_cut},
    Scenario{"corrupt_state_has_no_feed", "a node shows no keys in the feed until it is repaired",
             corrupt_state_has_no_feed},
    Scenario{"state_job_outlasts_connection", "a reconnect does not restart the job of a source",
             state_job_outlasts_connection},
    Scenario{"restore_awaits_originals",
             "a restore is refused while an absent member may have writes of the backup",
             restore_awaits_originals},
};

}  // namespace

std::span<const Scenario> scenarios_of_admission() { return of_admission; }

}  // namespace starling::sim
