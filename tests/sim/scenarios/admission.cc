// Each kind of joiner on each path by which data travels (R8.4, I13).
#include <algorithm>
#include <array>
#include <string>

#include "crdt/varint.h"
#include "server/replica/base/facts.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/state_transfers.h"
#include "tests/sim/scenarios/strong_stage.h"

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
};

}  // namespace

std::span<const Scenario> scenarios_of_admission() { return of_admission; }

}  // namespace starling::sim
