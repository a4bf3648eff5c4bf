"""The user that docs/operate/edge.md gives to an edge, against every command of both protocols and every page of HTTP."""

import contextlib
import itertools
import re
import shlex

import native
from feeds import run_all
from harness import ROOT, check, check_contains, check_equal
from page_access_scenarios import get_as
from resp_client import Connection
from shards import ask, error_of, words_of

OWN, SHARED, FOREIGN = "shop17:", "catalog:", "shop18:"
# The commands without keys that the user may run. Another scenario covers CRDT.CHANGES.
WITHOUT_KEYS = {"auth", "hello", "quit", "reset", "time", "crdt.changes", "xinfo|help", "xgroup|help", "json.debug|help"}
KEY_ARGUMENTS = {"key", "key1", "key2", "source", "destination", "prefix"}
COMMANDS_PAGE = (ROOT / "docs/reference/commands.md").read_text()
VALUES = {"string": "SET @ 1", "hash": "HSET @ 1 1", "set": "SADD @ 1", "zset": "ZADD @ 1 1", "list": "RPUSH @ 1 1",
          "stream": "XADD @ 1 1 1", "json": "JSON.SET @ $ [1]", "rwset": "CRDT.RWADD @ 1"}  # fmt: skip


def hub_with_user(lab):
    hub = lab.node("hub", "--allow-faults")
    (rules,) = re.findall(r"SETUSER shop17 on \S+ (.*)", (ROOT / "docs/operate/edge.md").read_text().replace("\\\n", ""))
    run_all(hub, ("ACL", "SETUSER", "shop17", "on", ">shop17", *shlex.split(rules)))
    run_all(hub, *(write.replace("@", prefix + kind) for prefix in (OWN, SHARED, FOREIGN) for kind, write in VALUES.items()))
    run_all(hub, *(f"XGROUP CREATE {prefix}stream 1 0" for prefix in (OWN, SHARED, FOREIGN)))
    return hub


@contextlib.contextmanager
def as_edge(hub):
    with contextlib.closing(Connection(hub.doors["resp"], 2)) as connection:
        check_equal(error_of(connection.ask(b"AUTH", b"shop17", b"shop17")), "", "the login")
        yield lambda *words: connection.ask(*words_of(*words))


def others_data(hub):
    return {key: run_all(hub, ("DUMP", key), ("PEXPIRETIME", key)) for key in ask(hub, "KEYS", "*") if not key.startswith(OWN.encode())}


def command_table(hub):
    """name -> (arity, flags) of each command and subcommand."""
    rows = [row for command in ask(hub, "COMMAND") for row in command[9] or [command]]
    return {row[0].decode(): (row[1], {flag.decode() for _, flag in row[2]}) for row in rows}


def call_forms(name):
    """Calls by the syntax in the manual, which does not depend on the key positions of the ACL. None stands for a key."""
    row = re.search(rf"^\| `{re.escape(name.upper().replace('|', ' '))}`(?: `(.*?)`)? \|", COMMANDS_PAGE, re.M)
    check(row, f"docs/reference/commands.md lacks {name}")
    syntax = (row[1] or "").replace("\\|", "|")
    repeats = re.sub(r"\[((?:\w+ )*key(?: \w+)*) \.\.\.\]", r"\1", syntax).replace("id [id ...]", "id id")
    for form in dict.fromkeys([syntax, repeats]):
        while "[" in form:
            form = re.sub(r"\[[^\[\]]*\]", "", form)
        words = [word.split("|")[0] for word in re.sub(r"<([^|>]*)[^>]*>", r"\1", form).split()]
        values = {"numkeys": words.count("key"), "timeout": "0.001", "path": "$"}
        yield [*name.split("|"), *(None if word in KEY_ARGUMENTS else word if word.isupper() else values.get(word, 1) for word in words)]


def calls_with(form, prefix, kind):
    """(place, call): one key of each call has the prefix, and the others are the user's own."""
    for place in (place for place, word in enumerate(form) if word is None):
        yield place, [prefix + kind if at == place else OWN + kind if word is None else word for at, word in enumerate(form)]


def is_denied(reply):
    return "NOPERM" in error_of(reply)


def scenario_redis_commands(lab):
    """each command of the table is denied, harmless, or refuses other keys in each place and leaves the prefix of --down as it is"""
    hub = hub_with_user(lab)
    before, table = others_data(hub), command_table(hub)
    allowed = []
    for name, (arity, _) in table.items():
        words = name.split("|")
        answer = ask(hub, "ACL", "DRYRUN", "shop17", *words, *["1"] * (abs(arity) - len(words)))
        check_equal(error_of(answer), "", f"ACL DRYRUN of {name}")
        if isinstance(answer, bytes) and b"to run the" in answer:
            with as_edge(hub) as edge:
                check(is_denied(edge(*words, *["1"] * (abs(arity) - len(words)))), f"{name} is not denied")
        elif name not in WITHOUT_KEYS:
            allowed.append(name)
    check(len(table) > 350 and {"get", "hscan", "xinfo|groups", "json.set"} < set(allowed), f"{len(table)} commands, allowed: {allowed}")
    with as_edge(hub) as edge:
        for name, kind in itertools.product(allowed, [*VALUES, "missing"]):
            for form in call_forms(name):
                check(None in form, f"the user may run {name}, which names no key")
                for _, call in calls_with(form, FOREIGN, kind):
                    check(is_denied(edge(*call)), f"{call} is not denied")
                for place, call in calls_with(form, SHARED, kind):
                    is_source = name.endswith("store") and place > 1
                    check_equal(is_denied(edge(*call)), "write" in table[name][1] and not is_source, f"the denial of {call}")
    check_equal(others_data(hub), before, "the keys of others")


def scenario_feed_and_databases(lab):
    """the feed shows no other key with any prefix, and other databases are closed in both protocols"""
    hub = hub_with_user(lab)
    with as_edge(hub) as edge:
        cursor = edge("CRDT.CHANGES", "NOW")[0]
        run_all(hub, f"SET {FOREIGN}new 1", f"DEL {FOREIGN}hash", f"SET {SHARED}new 1", "SELECT 1", f"SET {SHARED}elsewhere 1")
        for start, (prefix, expected) in itertools.product(["ALL", cursor], [("", True), ("shop18", False), (SHARED, True)]):
            keys = [change[1].decode() for change in edge("CRDT.CHANGES", start, "PREFIX", prefix)[1]]
            check_equal([key for key in keys if not key.startswith((OWN, SHARED)) or "elsewhere" in key], [], f"other keys of {prefix!r}")
            check_equal(f"{SHARED}new" in keys, expected, f"the new key in the feed of {prefix!r}")
        check(is_denied(edge("SELECT", 1)), "SELECT 1 is not denied")
    run_all(hub, "ACL SETUSER third on >third ~* +get +select|3", "ACL SETUSER any on >any ~* +get")
    for user, open_ones in ("shop17", [0]), ("third", [0, 3]), ("any", [0, 1, 3]):
        with native.Connection(hub.doors["client"], login=(user, user)) as connection:
            check_equal([db for db in (0, 1, 3) if not is_refused(connection, "get", OWN, db=db)], open_ones, f"the databases of {user}")
    run_all(hub, "ACL SETUSER reader on >reader ~* +@all -select +select|0", "ACL SETUSER default resetpass >top")
    with native.Connection(hub.doors["client"], login=("reader", "reader")) as connection:
        check(is_refused(connection, "redis", "", "MOVE", OWN, "5"), "MOVE writes to another database")
        for code in "export", "backup", "conflicts", "verify":
            check(is_refused(connection, code, ""), f"{code} shows other databases")
    for path in "/why?db=5&key=k", "/keys?db=5", "/value?db=5&key=k", "/conflicts":
        check(get_as(hub, "reader", path)[0] in (401, 403), f"{path} is not refused")


def is_refused(connection, code, key, *args, **options):
    try:
        connection.call(code, key.encode(), *words_of(*args), **options)
    except native.NodeError as error:
        return error.code == "refused" and "has no permission" in str(error)
    return False


def scenario_native_commands(lab):
    """each command of the native protocol refuses other keys and databases, and none changes the prefix of --down"""
    hub = hub_with_user(lab)
    before = others_data(hub)
    schema = (ROOT / "wire/client.capnp").read_text().split("struct CommandCode {")[1].split("\n}")[0]
    codes = {name: int(code) for name, code in re.findall(r"const (\w+) :UInt16 = (\d+)", schema)}
    check(len(codes) > 50, f"the commands of the schema: {codes}")
    with native.Connection(hub.doors["client"], login=("shop17", "shop17")) as edge:
        def accepted(prefix, **options):
            return {name for name, code in codes.items() if name not in ("redis", "redisRead", "pipeline", "shardRoutes")
                    for kind in VALUES if not is_refused(edge, code, prefix + kind, "1", "1", number=1, **options)}  # fmt: skip

        check_equal(accepted(FOREIGN), set(), "commands that take another key")
        check_equal(accepted(OWN, db=1) | accepted(OWN, db=255), set(), "commands that take another database")
        check_equal({name for name in accepted(SHARED) if not re.search("(?i)(get|getAll|has|members|size|exists|type)$", name)}, set(),
                    "writes that take the prefix of --down")  # fmt: skip
        check_equal({name for name in accepted(OWN) if codes[name] >= codes["scan"]}, set(), "commands beyond one key")
        check({"set", "restore", "jsonSet", "streamPut"} < accepted(OWN), "the mirror's writes are refused")
        for code, name in itertools.product([codes["redis"], codes["redisRead"]], command_table(hub)):
            for form in call_forms(name):
                for _, call in calls_with(form, FOREIGN, "string"):
                    check(is_refused(edge, code, "", *call), f"{call} is not refused")
        check(is_refused(edge, codes["redisRead"], "", "GET", OWN, db=1), "GET in another database is not refused")
        for words in ["GET", FOREIGN + "string"], ["DEL", SHARED + "string"], ["SELECT", "1"], ["SCAN", "0"], ["PSUBSCRIBE", "*"]:
            answer = edge.call(codes["pipeline"], b"", " ".join(words).encode() + b"\r\n", number=1)
            check_contains(answer.decode(), "NOPERM", f"{words} in a pipeline")
    check_equal(others_data(hub), before, "the keys of others")


def scenario_pages(lab):
    """HTTP shows the user only the health checks and its own name"""
    hub = hub_with_user(lab)
    run_all(hub, "ACL SETUSER default resetpass >top")
    paths = re.findall(r'\{"(/\w+)"', (ROOT / "server/http/routes.cc").read_text())
    check(len(paths) >= 12, f"the routes: {paths}")
    answers = {path: get_as(hub, "shop17", f"{path}?key={OWN}string" if path == "/why" else path)[0] for path in paths
               if path not in ("/livez", "/readyz")}  # fmt: skip
    check_equal({path: status for path, status in answers.items() if status != 401}, {"/user": 200, "/value": 403}, "pages that answer")
