// Users that two nodes change while they cannot reach each other (decision 0049).
#include <functional>
#include <string>

#include "server/resp/access/user_store.h"
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

using resp::User;
using resp::UserMap;
using resp::users_of;
using resp::UserStore;

constexpr std::string_view salt = "0123456789abcdef0123456789abcdef";

resp::Password::Key key_of(std::string_view digest, std::string_view wanted) {
  return {std::string(wanted.empty() ? salt : wanted), std::string(64, digest.front())};
}

replica::Replica::Outcome run_on(TestCluster& cluster, const std::string& node, bool writes,
                                 const std::function<void(UserStore&)>& work) {
  auto outcome = cluster.at(node).replica->run(
      [&](replica::Transaction& transaction) {
        UserStore store(transaction);
        work(store);
      },
      {.writes = writes}, cluster.now);
  cluster.settle();
  return outcome;
}

class Cut {
 public:
  Cut() {
    meet(cluster, {"b"});
    change("a", "app", {"on", ">1", ">2", "~a:*", "~b:*", "&news", "+@read", "+set"});
    REQUIRE(cluster.converge());
    cluster.ask("a", {CommandCode::partition, 0, "", {}, 0});
    cluster.run_ms(100);
  }

  void change(const std::string& node, const std::string& name,
              const std::vector<std::string>& rules) {
    on(node, true, [&](UserStore& store) {
      const UserMap users = users_of(store.read());
      const auto known = users.find(name);
      User user = known == users.end() ? User(name) : known->second;
      for (const std::string& rule : rules) {
        REQUIRE(user.apply(rule, rule.substr(1), key_of));
      }
      store.write(user);
    });
  }
  void remove(const std::string& node, const std::string& name) {
    on(node, true, [&](UserStore& store) { store.remove(name); });
  }
  // The rules of the user, which both nodes must agree on after the link is back.
  std::string heal_and_read(const std::string& name) {
    cluster.ask("a", {CommandCode::heal, 0, "", {}, 0});
    REQUIRE(cluster.converge());
    const std::string rules = read("a", name);
    CHECK(read("b", name) == rules);
    return rules;
  }
  std::string read(const std::string& node, const std::string& name) {
    std::string rules = "none";
    on(node, false, [&](UserStore& store) {
      const UserMap users = users_of(store.read());
      if (const auto found = users.find(name); found != users.end()) {
        rules = found->second.describe();
      }
    });
    return rules;
  }

  TestCluster cluster;

 private:
  void on(const std::string& node, bool writes, const std::function<void(UserStore&)>& work) {
    REQUIRE_FALSE(run_on(cluster, node, writes, work).refusal);
  }
};

TEST_CASE("a revocation holds, whatever is granted meanwhile") {
  Cut both;
  both.change("a", "app", {"-get", "<1", "resetkeys", "~a:*"});
  both.change("b", "app", {"+@all", ">3", "~c:*", "allchannels"});
  const std::string rules = both.heal_and_read("app");
  CHECK(rules.contains("~a:* resetchannels &news -@all +@read -get +set"));
  CHECK(both.cluster.at("a").replica->conflict_journal().size() == 0);  // it would show keys
  const User user = User::parse("app", rules);
  CHECK(user.passwords.size() == 1);
  CHECK(user.passwords.front().keys.front().key == std::string(64, '2'));
}

TEST_CASE("a removed user stays removed, and a later SETUSER makes a new one") {
  Cut both;
  both.remove("a", "app");
  both.change("b", "app", {"+@all", "~*"});
  CHECK(both.heal_and_read("app") == "none");
  both.change("b", "app", {"on", "+get"});
  REQUIRE(both.cluster.converge());
  CHECK(both.read("a", "app") == "on resetchannels -@all +get");
}

TEST_CASE("the same change at two nodes is one change") {
  Cut both;
  both.change("a", "new", {"on", ">1", "~*", "+@all"});
  both.change("b", "new", {"on", ">1", "~*", "+@all"});
  const std::string rules = both.heal_and_read("new");
  CHECK(rules == both.read("a", "new"));
  CHECK(rules.ends_with("~* resetchannels +@all"));
  CHECK(User::parse("new", rules).passwords.size() == 1);
}

TEST_CASE("a change that has seen both replaces them") {
  Cut both;
  both.change("a", "app", {"-set"});
  both.change("b", "app", {"-get"});
  both.heal_and_read("app");
  both.change("b", "app", {"+get"});
  REQUIRE(both.cluster.converge());
  const User user = User::parse("app", both.read("a", "app"));
  const std::string_view words[] = {"get", "a:1"};
  CHECK(user.check(*resp::find_command("get"), words).denial == resp::Denial::none);
  CHECK(user.check(*resp::find_command("set"), words).denial == resp::Denial::command);
}

TEST_CASE("no user is made before every member knows users") {
  TestCluster cluster;
  std::uint32_t level_of_b = 0;
  cluster.network = [&](const std::string& from, const std::string&, wire::PeerMessage& message) {
    if (auto* hello = std::get_if<wire::Hello>(&message); hello != nullptr && from == "b") {
      hello->feature_level = level_of_b;
    }
    return true;
  };
  meet(cluster, {"b"});
  const auto make = [](UserStore& store) { store.write(User("app")); };
  const auto refused = run_on(cluster, "a", true, make).refusal;
  REQUIRE(refused);
  CHECK(refused->message.contains("b has not said so: upgrade it"));
  level_of_b = wire::feature_level;
  cluster.restart("b");
  CHECK(cluster.within_ms(10'000, [&] { return !run_on(cluster, "a", true, make).refusal; }));
}

TEST_CASE("a node that has never met a member changes users if the cluster has some") {
  TestCluster cluster;
  meet(cluster, {"b"});
  const auto make = [](UserStore& store) { store.write(User("app")); };
  REQUIRE_FALSE(run_on(cluster, "a", true, make).refusal);
  cluster.network = [](const std::string& from, const std::string& to, wire::PeerMessage&) {
    return from != "b" && to != "b";
  };
  cluster.add("c", {"a"}, {});
  CHECK(cluster.within_ms(5'000, [&] { return !run_on(cluster, "c", true, make).refusal; }));
}

}  // namespace
}  // namespace starling::test
