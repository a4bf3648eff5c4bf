// Users, their rights and their logins. Every text is that of Redis 7.0.15, but for stored
// passwords.
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/access/command_catalog.h"
#include "server/resp/access/native_permissions.h"
#include "server/resp/table/command_keys.h"
#include "tests/server/resp/guest.h"
#include "tests/server/resp/quick_tools.h"

namespace starling::test {
namespace {

struct ServerWithUsers {
  QuickTools tools;
  TestServer redis{{}, options()};

  resp::Options options() {
    resp::Options options = usual_options();
    options.access_tools = &tools;
    return options;
  }
  // The rules after "user NAME ".
  std::string rules_of(const std::string& name) {
    for (const std::string& line : redis.sorted("ACL LIST")) {
      const std::string begin = "'user " + name + " ";
      if (line.starts_with(begin)) {
        return line.substr(begin.size(), line.size() - begin.size() - 1);
      }
    }
    return "none";
  }
};

const std::string wrong_password = "-WRONGPASS invalid username-password pair or user is disabled.";

TEST_CASE("rules are shown in the shortest form that makes them") {
  ServerWithUsers server;
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"", "off resetchannels -@all"},
      {"on nopass +@all ~* &*", "on nopass ~* &* +@all"},
      {"-@all +@read +config|get -get", "off resetchannels -@all +@read -get +config|get"},
      {"+get %R~a %W~a %r~b %WR~c", "off ~a %R~b ~c resetchannels -@all +get"},
      {"+select|0 +SELECT|0 +select|1", "off resetchannels -@all +select|0 +select|1"},
      {"+get (+set ~a) (+del ~b) clearselectors (+get &c)",
       "off resetchannels -@all +get (resetchannels &c -@all +get)"},
      {"on ~a +@all reset", "off sanitize-payload resetchannels -@all"},
  };
  for (const auto& [rules, shown] : cases) {
    CAPTURE(rules);
    CHECK(server.redis.ask("ACL SETUSER u reset" + std::string(rules.empty() ? "" : " ") +
                           std::string(rules)) == "OK");
    CHECK(server.redis.ask("ACL DELUSER u") == "1");
    CHECK(server.redis.ask("ACL SETUSER u" + std::string(rules.empty() ? "" : " ") +
                           std::string(rules)) == "OK");
    CHECK(server.rules_of("u") == shown);
    // The shown rules make the same user.
    CHECK(server.redis.ask("ACL SETUSER twin " + std::string(shown)) == "OK");
    CHECK(server.rules_of("twin") == shown);
    CHECK(server.redis.ask("ACL DELUSER u twin nobody") == "2");
  }
}

TEST_CASE("a wrong rule changes nothing, and the error names it") {
  ServerWithUsers server;
  CHECK(server.redis.ask("ACL SETUSER u on +get") == "OK");
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"+nosuch", "Unknown command or category name in ACL"},
      {"+@nosuch", "Unknown command or category name in ACL"},
      {"+config|nosuch", "Unknown command or category name in ACL"},
      {"+config|set|x", "Allowing first-arg of a subcommand is not supported"},
      {"foo", "Syntax error"},
      {"%X~a", "Syntax error"},
      {"(~a))", "Syntax error"},
      {"#123",
       "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
       "characters"},
      {"<none", "The password you are trying to remove from the user does not exist"},
  };
  for (const auto& [rule, error] : cases) {
    CHECK(server.redis.ask("ACL SETUSER u -get " + std::string(rule)) ==
          "-ERR Error in ACL SETUSER modifier '" + std::string(rule) + "': " + std::string(error));
  }
  CHECK(server.redis.ask("ACL SETUSER u (+get ~a") ==
        "-ERR Unmatched parenthesis in acl selector starting at '(+get'.");
  CHECK(server.rules_of("u") == "on resetchannels -@all +get");
}

TEST_CASE("commands, keys and channels without a permission are refused and logged") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on >pw ~k* %R~r* &c* +@all -del -config|set");
  Guest guest(server.redis);
  CHECK(guest.sends("AUTH u pw").hears() == "OK");
  const std::string keys =
      "-NOPERM this user has no permissions to access one of the keys used as arguments";
  const std::string channels =
      "-NOPERM this user has no permissions to access one of the channels used as arguments";
  const std::pair<std::string_view, std::string> cases[] = {
      {"ACL WHOAMI", "'u'"},
      {"SET k 1", "OK"},
      {"SET x 1", keys},
      {"GET r1", "nil"},
      {"SET r1 1", keys},
      {"SET k 2 GET", "'1'"},
      {"COPY r1 k2", "0"},
      {"COPY k r1", keys},
      {"DEL k", "-NOPERM this user has no permissions to run the 'del' command"},
      {"CONFIG SET a b", "-NOPERM this user has no permissions to run the 'config|set' command"},
      {"PUBLISH c 1", "0"},
      {"PUBLISH d 1", channels},
      {"PSUBSCRIBE c1*", channels},
      {"SORT k BY w_*", "-ERR BY option of SORT denied due to insufficient ACL permissions."},
      {"CRDT.CONFLICTS",
       "-NOPERM this user has no permissions to access all keys, whose lost values are listed"},
  };
  for (const auto& [command, reply] : cases) {
    CAPTURE(command);
    CHECK(guest.sends(command).hears() == reply);
  }
  const auto denials = server.redis.server.users().denials().entries();
  REQUIRE(denials.size() >= 2);
  CHECK(denials[0].reason == "channel");
  CHECK(denials[0].object == "c1*");
  CHECK(denials[0].user == "u");
}

// No right stands in the way of such a request: the user may use no key, and the rules find none.
TEST_CASE("a command whose arguments do not tell its keys refuses them") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on >pw +@all");
  Guest guest(server.redis);
  REQUIRE(guest.sends("AUTH u pw").hears() == "OK");
  std::size_t refused = 0;
  for (const resp::CommandInfo* facts : resp::CommandCatalog::get().commands()) {
    if (!resp::takes_keys(*facts) || facts->name.contains('|')) {
      continue;
    }
    for (const std::string_view filler : {"0", "-1", "99", "1x", "STREAMS"}) {
      for (std::size_t more = 0; more < 5; ++more) {
        std::vector<std::string_view> args{facts->name};
        args.resize(static_cast<std::size_t>(std::abs(facts->arity)) + more, filler);
        if (facts->takes(args.size()) && !resp::keys_of(*facts, args)) {
          std::string line;
          for (const std::string_view arg : args) {
            line.append(line.empty() ? "" : " ").append(arg);
          }
          CAPTURE(line);
          const std::string reply = guest.sends(line).hears();
          CHECK(reply.starts_with('-'));
          CHECK_FALSE(reply.starts_with("-NOPERM"));
          ++refused;
        }
      }
    }
  }
  CHECK(refused > 100);
  CHECK(server.redis.ask("ACL DRYRUN u XREAD COUNT 5 a") == "OK");
}

TEST_CASE("a transaction checks each command when it is queued and when it runs") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on nopass ~k* +@all");
  Guest guest(server.redis);
  guest.sends("AUTH u x").hears();
  guest.sends_at_once({"MULTI", "GET k", "GET x"}).hears();
  CHECK(guest.sends("EXEC").hears() ==
        "-EXECABORT Transaction discarded because of previous errors.");
  guest.sends_at_once({"MULTI", "GET k", "SET k 1"}).hears();
  server.redis.ask("ACL SETUSER u -get");
  CHECK(guest.sends("EXEC").hears() ==
        "[-NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
        "EXEC call. This command is no longer allowed for the following reason: no permission to "
        "execute the command or subcommand, OK]");
}

TEST_CASE("a script has the permissions of its caller") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on nopass ~k* +@all -del");
  Guest guest(server.redis);
  guest.sends("AUTH u x").hears();
  const auto eval = [&](std::string_view script) {
    guest.session().received(request({"EVAL", std::string(script), "0"}));
    return guest.hears();
  };
  CHECK(eval("return redis.pcall('SET', 'k', 1)") == "OK");
  CHECK(eval("return redis.pcall('DEL', 'k')") ==
        "-ERR The user executing the script can't run this command or subcommand");
  CHECK(eval("return redis.pcall('SET', 'x', 1)") ==
        "-ERR The user executing the script can't access at least one of the keys mentioned in the "
        "command arguments");
  CHECK(eval("return {redis.acl_check_cmd('GET', 'k'), redis.acl_check_cmd('DEL', 'k')}") ==
        "[1, nil]");
}

TEST_CASE("with requirepass a connection logs in first, and is small until then") {
  ServerWithUsers server;
  CHECK(server.redis.ask("CONFIG SET requirepass secret") == "OK");
  CHECK(server.redis.ask("CONFIG GET requirepass") == "['requirepass', '(redacted)']");
  Guest guest(server.redis);
  CHECK(guest.sends("PING").hears() == "-NOAUTH Authentication required.");
  CHECK(guest.sends("HELLO 3").hears().starts_with("-NOAUTH HELLO must be called"));
  CHECK(guest.sends("AUTH wrong").hears() == wrong_password);
  CHECK(guest.sends("AUTH secret").hears() == "OK");
  CHECK(guest.sends("PING").hears() == "PONG");
  CHECK(guest.sends("RESET").hears() == "RESET");
  CHECK(guest.sends("HELLO 3 AUTH default secret").hears().starts_with("{'server': 'redis'"));
  CHECK(server.redis.ask("PING") == "PONG");  // connected before there was a password

  Guest many(server.redis);
  many.session().received("*11\r\n");
  CHECK(many.hears() == "-ERR Protocol error: unauthenticated multibulk length");
  CHECK(many.session().closing());
  Guest long_word(server.redis);
  long_word.session().received("*1\r\n$20000\r\n");
  CHECK(long_word.hears() == "-ERR Protocol error: unauthenticated bulk length");

  CHECK(server.redis.ask({"CONFIG", "SET", "requirepass", ""}) == "OK");
  CHECK(Guest(server.redis).sends("PING").hears() == "PONG");
}

TEST_CASE("a removed user loses its connections, one that is off keeps them") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on nopass +@all ~* &news");
  Guest guest(server.redis);
  Guest listener(server.redis);
  guest.sends("AUTH u x").hears();
  listener.sends("AUTH u x").hears();
  listener.sends("SUBSCRIBE news").hears();
  server.redis.ask("ACL SETUSER u off");
  CHECK(guest.sends("PING").hears() == "PONG");
  CHECK(Guest(server.redis).sends("AUTH u x").hears() == wrong_password);
  server.redis.ask("ACL SETUSER u resetchannels");
  CHECK(listener.session().closing());
  CHECK_FALSE(guest.session().closing());
  CHECK(server.redis.ask("ACL DELUSER u") == "1");
  CHECK(guest.session().closing());
  CHECK(server.redis.ask("ACL DELUSER default") == "-ERR The 'default' user cannot be removed");
}

TEST_CASE("FLUSHALL and a restart keep the users") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on >pw +get ~*");
  server.redis.ask("SET k v");
  CHECK(server.redis.ask("FLUSHALL") == "OK");
  CHECK(server.redis.ask("DBSIZE") == "0");
  const std::string rules = server.rules_of("u");
  CHECK(rules.starts_with("on #scrypt:"));
  server.redis.backend.restart();
  resp::Server after(server.redis.backend, server.options());
  after.users().refresh();
  REQUIRE(after.users().find("u") != nullptr);
  CHECK(after.users().find("u")->describe() == rules);
}

TEST_CASE("a password is stored with a salt, and found again by its text or its hash") {
  ServerWithUsers server;
  const std::string digest = tls::sha256_digits("pw");
  server.redis.ask("ACL SETUSER u on #" + digest);
  const std::string once = server.rules_of("u");
  CHECK_FALSE(once.contains(digest));
  server.redis.ask("ACL SETUSER u >pw");
  CHECK(server.rules_of("u") == once);
  server.redis.ask("ACL SETUSER v on >pw");
  CHECK(server.rules_of("v") != once);
  CHECK(server.redis.ask("ACL SETUSER u !" + digest) == "OK");
  CHECK(server.rules_of("u") == "on resetchannels -@all");
}

TEST_CASE("a stored user whose passwords have no salt has none of them") {
  const std::string digest = tls::sha256_digits("pw");
  const auto user = resp::User::parse("u", "on >pw <pw #" + digest + " !" + digest + " ~a +get");
  CHECK(user.describe() == "on ~a resetchannels -@all +get");
}

TEST_CASE("the common part of two users is written so that it is read as the same") {
  const auto one = resp::User::parse("u", "on nopass ~app (~* +get)");
  const auto other = resp::User::parse("u", "on nopass ~a=get) ~b* +@all");
  const auto both = resp::User::common_part(one, other);
  CHECK(resp::User::parse("u", both.describe()).describe() == both.describe());
}

TEST_CASE("a password may have any bytes") {
  ServerWithUsers server;
  const std::string password("\0\xff\r\n \"", 6);
  CHECK(server.redis.ask({"ACL", "SETUSER", "u", "on", ">" + password}) == "OK");
  for (const std::string& tried : {std::string("\0", 1), std::string(16 << 10, 'x')}) {
    CHECK(server.redis.ask({"AUTH", "u", tried}) == wrong_password);
  }
  CHECK(server.redis.ask({"AUTH", "u", password}) == "OK");
}

TEST_CASE("only the first login with a password derives its key") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on >pw +ping");
  server.redis.backend.restart();
  resp::Server after(server.redis.backend, server.options());
  server.tools.derived = 0;
  for (int i = 0; i < 3; ++i) {
    resp::Session session(after, "10.0.0.1:5", "server");
    session.received(request(words("AUTH u pw")));
    after.resume();
    CHECK(session.output() == "+OK\r\n");
  }
  CHECK(server.tools.derived == 1);
}

TEST_CASE("wrong passwords slow down their own address only") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u on >pw +ping");
  const auto log_in = [&](const std::string& from, const std::string& password) {
    resp::Session session(server.redis.server, from, "server");
    session.received(request({"AUTH", "u", password}));
    server.redis.server.resume();
    return session.output();
  };
  for (int i = 0; i < 5; ++i) {
    CHECK(log_in("10.0.0.1:" + std::to_string(i), "wrong" + std::to_string(i))
              .starts_with("-WRONGPASS"));
  }
  CHECK(server.tools.refused_logins == 5);
  CHECK(log_in("10.0.0.1:9", "pw").empty());  // it waits
  CHECK(log_in("10.0.0.2:1", "pw") == "+OK\r\n");
  server.redis.backend.idle_ms(200);
  CHECK(log_in("10.0.0.1:9", "pw") == "+OK\r\n");
  const auto& entry = server.redis.server.users().denials().entries().front();
  CHECK(entry.reason == "auth");
  CHECK(entry.count == 5);
}

TEST_CASE("stale passwords delay nobody, and guesses over many names are throttled") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER u0 on >new +ping");
  const auto log_in = [&](int user, const std::string& password) {
    resp::Session session(server.redis.server, "10.0.0.1:1", "server");
    session.received(request({"AUTH", "u" + std::to_string(user), password}));
    server.redis.server.resume();
    return session.output();
  };
  for (int i = 0; i < 200; ++i) {
    REQUIRE(log_in(i % 20, "old").starts_with("-WRONGPASS") == (i < 100));  // later ones wait
  }
  CHECK(log_in(0, "new") == "+OK\r\n");
  server.redis.ask("ACL SETUSER u0 >old");
  CHECK(log_in(0, "old") == "+OK\r\n");
  for (int user = 20; user < 36; ++user) {
    REQUIRE(log_in(user, "guess").starts_with("-WRONGPASS"));
  }
  CHECK(log_in(36, "guess").empty());
}

TEST_CASE("ACL LOAD opens no node that needs a login") {
  for (const std::string rule : {">secret", "off"}) {
    ServerWithUsers server;
    server.redis.ask("ACL SETUSER default " + rule);
    server.tools.file_name = "users.acl";
    server.tools.file = "user app on >pw +@read\n";
    CHECK(server.redis.ask("ACL LOAD") == "OK");
    server.tools.file = "user default on nopass ~* +@all\n";
    CHECK(server.redis.ask("ACL LOAD").contains("would open all nodes"));
    CHECK(Guest(server.redis).sends("GET k").hears().starts_with("-NOAUTH"));
    CHECK(Guest(server.redis).sends("AUTH app pw").hears() == "OK");
  }
}

TEST_CASE("ACL LOAD keeps the limits of a user default that needs no password") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER default -get");
  server.tools.file_name = "users.acl";
  server.tools.file = "user app on >pw +@read\n";
  CHECK(server.redis.ask("ACL LOAD") == "OK");
  CHECK(Guest(server.redis).sends("GET k").hears().starts_with("-NOPERM"));
}

TEST_CASE("a user that is limited to some databases reaches no other by any command") {
  for (const std::string rule : {"+select|3", "+select|20"}) {
    ServerWithUsers server;
    server.redis.ask("ACL SETUSER ada on >pw ~* +@all -select " + rule);
    Guest ada(server.redis);
    CHECK(ada.sends("AUTH ada pw").hears() == "OK");
    CHECK(ada.sends("SET k v").hears() == "OK");
    for (const char* line :
         {"SELECT 5", "COPY k k DB 5", "MOVE k 5", "CRDT.CONFLICTS", "FLUSHALL"}) {
      CHECK_MESSAGE(ada.sends(line).hears().starts_with("-NOPERM"), line);
    }
    CHECK(ada.sends("COPY k k DB 3").hears().starts_with("-NOPERM") == (rule != "+select|3"));
    server.redis.ask("ACL SETUSER ada -select");
    CHECK(ada.sends("MOVE k 5").hears().starts_with("-NOPERM"));
    server.tools.file_name = "users.acl";
    server.tools.file = "user ada on >pw ~* +@write\n";
    CHECK(server.redis.ask("ACL LOAD") == "OK");
    CHECK(ada.sends("MOVE k 5").hears().starts_with("-NOPERM"));
  }
}

TEST_CASE("changes of users and flushes are logged with their user, unless they do not happen") {
  ServerWithUsers server;
  server.redis.ask("ACL SETUSER ada on >pw ~* +@all");
  Guest ada(server.redis);
  for (const char* line :
       {"AUTH ada pw", "FLUSHALL NEVER", "ACL SETUSER x nonsense", "ACL DELUSER nobody", "MULTI",
        "FLUSHALL", "DISCARD", "MULTI", "SELECT 2", "FLUSHDB", "EXEC", "ACL DELUSER ada"}) {
    (void)ada.sends(line).hears();
  }
  CHECK(server.tools.audited == std::vector<std::string>{"default: ACL SETUSER ada",
                                                         "ada: FLUSHDB 2", "ada: ACL DELUSER ada"});
}

TEST_CASE("a file of Redis's users is taken over, and written back") {
  ServerWithUsers server;
  CHECK(server.redis.ask("ACL SAVE").starts_with("-ERR This Redis instance is not configured"));
  server.tools.file_name = "users.acl";
  server.tools.file = "user default on nopass ~* &* +@all\n\nuser app on #" +
                      tls::sha256_digits("pw") + " ~app:* resetchannels -@all +@read\n";
  server.redis.ask("ACL SETUSER old on +get");
  CHECK(server.redis.ask("ACL LOAD") == "OK");
  CHECK(server.redis.sorted("ACL USERS") == std::vector<std::string>{"'app'", "'default'"});
  CHECK(Guest(server.redis).sends("AUTH app pw").hears() == "OK");
  CHECK(server.redis.ask("ACL SAVE") == "OK");
  CHECK(server.tools.file.starts_with("user app on #scrypt:"));
  const std::string before = server.rules_of("app");
  CHECK(server.redis.ask("ACL LOAD") == "OK");
  CHECK(server.rules_of("app") == before);
  server.tools.file = "user app on +nosuch\n";
  CHECK(server.redis.ask("ACL LOAD").starts_with("-ERR users.acl: user 'app', '+nosuch': Unknown"));
  CHECK(server.rules_of("app") == before);
}

TEST_CASE("native requests need the permission of the command of Redis that does the same") {
  const resp::User user = resp::User::parse("u", "on ~a* -@all +get +set +sadd");
  const auto refusal = [&](wire::CommandCode code, const std::string& key = "",
                           const Words& args = {}) {
    wire::Request request;
    request.commands.push_back({code, 0, key, args, 0});
    const auto refused = resp::native_refusal(user, request);
    return refused ? refused->error.message : "";
  };
  using wire::CommandCode;
  CHECK(refusal(CommandCode::get, "a").empty());
  CHECK(refusal(CommandCode::set, "a", {"v"}).empty());
  CHECK(refusal(CommandCode::get, "b") ==
        "the user u has no permission to use the key 'b' with GET");
  CHECK(refusal(CommandCode::del, "a") == "the user u has no permission to run DEL");
  CHECK(refusal(CommandCode::redis, "", {"SADD", "a", "x"}).empty());
  CHECK(refusal(CommandCode::redis, "", {"SADD", "b", "x"}) ==
        "the user u has no permission to use the key 'b' with SADD");
  CHECK(refusal(CommandCode::export_) == "the user u has no permission to run DUMP with all keys");
  CHECK(refusal(CommandCode::status) == "the user u has no permission to run CRDT.STATUS");
  CHECK(refusal(CommandCode::restore, "a") == "the user u has no permission to run RESTORE");
}

TEST_CASE("a user who may read all keys may read by patterns and export, but not write") {
  const resp::User user = resp::User::parse("u", "on %R~* ~mine +@all");
  const auto allows = [&](wire::CommandCode code, const Words& args = {}) {
    wire::Request request;
    request.commands.push_back({code, 0, "", args, 0});
    return !resp::native_refusal(user, request);
  };
  using wire::CommandCode;
  CHECK(allows(CommandCode::export_));
  CHECK_FALSE(allows(CommandCode::salvage));
  CHECK(allows(CommandCode::redis, words("SORT list BY weight:* STORE mine")));
  CHECK_FALSE(allows(CommandCode::redis, words("SORT list BY weight:* STORE other")));
  CHECK(allows(CommandCode::redis, words("BITFIELD bits GET u4 0 OVERFLOW SAT GET u4 4")));
  CHECK_FALSE(allows(CommandCode::redis, words("BITFIELD bits GET u4 0 SET u4 0 1")));
  CHECK_FALSE(allows(CommandCode::redis, words("BITFIELD bits GET u4")));
  CHECK_FALSE(
      resp::User::parse("w", "on %W~* +@all").may_read_any_key(*resp::find_command("sort")));
}

TEST_CASE("a rule may name a command of Redis that is refused here") {
  ServerWithUsers server;
  CHECK(server.redis.ask("ACL SETUSER replica +PSYNC +replconf +ping -cluster|meet +ft.search") ==
        "OK");
  CHECK(server.rules_of("replica") == "off resetchannels -@all +ping");
  CHECK(server.redis.ask("ACL SETUSER replica +psynk").contains("Unknown command"));
}

// Calls `visit` with the beginning, followed by each sequence of up to `max` of the words.
void with_each_tail(const std::string& beginning, const Words& tail_words, int max,
                    const std::function<void(const std::string&)>& visit) {
  std::vector<std::string> lines{beginning};
  for (int length = 1; length <= max; ++length) {
    for (const std::string& line : std::exchange(lines, {})) {
      for (const std::string& word : tail_words) {
        visit(lines.emplace_back(line + " " + word));
      }
    }
  }
}

TEST_CASE(
    "no order of options, and no key that is spelled like an option, gets past the permissions") {
  // The user may use every key that does not begin with _.
  const std::pair<std::string, std::string> commands[] = {
      {"SORT list", "STORE BY GET LIMIT ALPHA 1 _new"},
      {"GEORADIUS places 0 0 1 km", "STORE STOREDIST COUNT ANY 1 _new"},
      {"GEORADIUSBYMEMBER places here 1 km", "STORE STOREDIST COUNT ANY 1 _new"},
      {"XREAD", "COUNT STREAMS 0 _stream"},
      {"XREADGROUP GROUP g STREAMS", "NOACK STREAMS > _stream"},
      {"XREADGROUP NOACK GROUP g", "NOACK STREAMS > _stream"},
      {"XREADGROUP COUNT 1 GROUP g", "c STREAMS > _stream"},
      {"ZUNION", "1 2 02 places WEIGHTS _places"},
      {"ZUNIONSTORE", "1 2 places _places _new"},
      {"LMPOP", "1 2 LEFT COUNT none _list"},
  };
  ServerWithUsers server;
  TestServer& redis = server.redis;
  for (const char* const line :
       {"RPUSH list 1", "GEOADD places 0 0 here", "RPUSH _list hidden", "ZADD _places 1 hidden",
        "XADD _stream 1-1 hidden 1", "XGROUP CREATE _stream g 0",
        "ACL SETUSER u on nopass ~[^_]* +@all", "AUTH u any"}) {
    REQUIRE_FALSE(redis.ask(line).starts_with("-"));
  }
  for (const auto& [beginning, tail_words] : commands) {
    int refusals = 0;
    with_each_tail(beginning, words(tail_words), 4, [&](const std::string& line) {
      const std::string reply = redis.ask(line);
      refusals += reply.starts_with("-NOPERM") ? 1 : 0;
      REQUIRE_MESSAGE(!reply.contains("hidden"), line);
      REQUIRE_MESSAGE(redis.ask("KEYS _new") == "[]", line);
    });
    CHECK_MESSAGE(refusals > 0, beginning);
  }
}

// redis.acl_check_cmd asks for them without a check of the arity.
TEST_CASE("the permissions for a command that lacks arguments depend only on those that it has") {
  const resp::User user = resp::User::parse("u", "on ~a &a +@all");
  const std::string_view words[] = {"", "a", "a", "a"};
  for (const resp::CommandInfo& facts : resp::command_table()) {
    CAPTURE(facts.name);
    const std::string_view with_others[] = {facts.name, "other"};
    CHECK(user.check(facts, std::span(with_others, 1)).denial == resp::Denial::none);
    for (std::size_t size = 2; size <= std::size(words); ++size) {
      CHECK(user.check(facts, std::span(words, size)).denial == resp::Denial::none);
    }
  }
}

TEST_CASE("ACL LOG has the refusals of the other ports") {
  ServerWithUsers server;
  const resp::User user = resp::User::parse("u", "on ~a* -@all +get +publish");
  wire::Request request;
  request.commands.push_back({wire::CommandCode::redis, 0, "", {"PUBLISH", "news", "x"}, 0});
  auto refused = resp::native_refusal(user, request);
  REQUIRE(refused);
  CHECK(refused->error.message ==
        "the user u has no permission to use the channel 'news' with PUBLISH");
  resp::note_denial(server.redis.server, refused->reason, refused->object, "u", "10.0.0.1:5");
  resp::note_denial(server.redis.server, "auth", "HELLO", "no name", "10.0.0.2:6");
  const std::string log = server.redis.ask("ACL LOG");
  CAPTURE(log);
  CHECK(log.contains("'channel', 'context', 'toplevel', 'object', 'news', 'username', 'u',"));
  CHECK(log.contains("'auth', 'context', 'toplevel', 'object', 'HELLO', 'username', 'no name',"));
  CHECK(log.contains("addr=10.0.0.2:6 "));
  CHECK(log.contains(" user=default "));  // a name that nobody has checked may have spaces
}

TEST_CASE(
    "a backup has the users, so it needs the permission to see them, and their restore to change "
    "them") {
  const auto refusal = [](const std::string& rules, wire::CommandCode code, std::uint8_t db) {
    wire::Request request;
    request.commands.push_back({code, db, "k", {}, 0});
    const auto refused = resp::native_refusal(resp::User::parse("u", "on " + rules), request);
    return refused ? refused->error.message : "";
  };
  using wire::CommandCode;
  CHECK(refusal("~* +dump", CommandCode::backup, 0) ==
        "the user u has no permission to run ACL|LIST");
  CHECK(refusal("~* +acl|list", CommandCode::backup, 0) ==
        "the user u has no permission to run DUMP with all keys");
  CHECK(refusal("~* +dump +acl|list", CommandCode::backup, 0).empty());
  CHECK(refusal("~k +restore", CommandCode::restore, 0).empty());
  CHECK(refusal("~* +restore", CommandCode::restore, 255) ==
        "the user u has no permission to run ACL|SETUSER");
  CHECK(refusal("~* +restore +acl|setuser", CommandCode::restore, 255).empty());
}

TEST_CASE("the overview needs no permission, and the restore of an upload count none for users") {
  const auto is_allowed = [](const std::string& rules, wire::Command command) {
    wire::Request request;
    request.commands.push_back(std::move(command));
    return !resp::native_refusal(resp::User::parse("u", "on " + rules), request);
  };
  using wire::CommandCode;
  CHECK(is_allowed("-@all", {CommandCode::status, 0, {}, {"overview"}, 0}));
  CHECK(!is_allowed("-@all", {CommandCode::status, 0, {}, {"overview"}, 1}));
  CHECK(!is_allowed("-@all", {CommandCode::status, 0, {}, {"overview", ""}, 0}));
  CHECK(!is_allowed("-@all", {CommandCode::status, 0, {}, {}, 0}));
  CHECK(is_allowed("~a:* +restore", {CommandCode::restore, 255, "a:starling.mirror:0", {}, 0}));
  CHECK(!is_allowed("~a:* +restore", {CommandCode::restore, 255, "b:starling.mirror:0", {}, 0}));
}

}  // namespace
}  // namespace starling::test
