"""JSON documents in kvctl: its commands, export, import, backups, and the move from and to Redis."""

import json
import pathlib

from follow_scenarios import Follower, client
from harness import BIN, check, check_contains, check_equal, cut_off, eventually
from servers import Redis
from strong_scenarios import Client, ask

# Members that are not sorted, the limits of integers, and texts that look like the fields of an export.
DOCUMENT = r'{"z":[1,2.5,null,{"b64":"x"}],"a":{"value":"\"}\n"},"min":-9223372036854775808,"max":18446744073709551615,"é":1.0}'
DOCUMENTS = {"object": DOCUMENT, "array": "[]", "string": '"text"', "null": "null"}
EDITS = ["JSON.NUMINCRBY edited $.n 2", 'JSON.ARRAPPEND edited $.list "x"', 'JSON.MERGE edited $ {"new":true}',
         "JSON.DEL edited $.old", "JSON.MSET edited $.m 1 second $ [2]", "JSON.SET edited $.list[0] 0"]
EDITED = {"edited": '{"n":3,"list":[0,"x"],"new":true,"m":1}', "second": "[2]"}

# Documents in the encoding of Redis 8.8, made with cbor2: scalars and containers, and then typed arrays of each kind.
CBOR = {
    "plain": ("a2617364c3a9220a61768bf6f5f418183b7fffffffffffffff1bfffffffffffffffff93c00fa47c35040fb3fb999999999999aa080",
              r'{"s":"é\"\n","v":[null,true,false,24,-9223372036854775808,18446744073709551615,1.0,100000.5,0.1,{},[]]}'),
    "unsigned": ("84d8404201ffd84542ffffd84644ffffffffd84748ffffffffffffffff", "[[1,255],[65535],[4294967295],[18446744073709551615]]"),
    "signed": ("84d848428001d84d42d4fed84e4400000080d84f480000000000000080", "[[-128,1],[-300],[-2147483648],[-9223372036854775808]]"),
    "floats": ("84d8544400be0100da00010000428047d85544cdcccc3dd856489a9999999999b93f",
               "[[-1.5,5.960464477539063e-8],[65536.0],[0.10000000149011612],[0.1]]"),
}


def redis_with_json(*flags, encoding=3):
    return Redis("--loadmodule", str(BIN / "json_module.so"), str(encoding), "--repl-diskless-sync-delay", "0", *flags)


def fill(server):
    for key, text in DOCUMENTS.items():
        server.execute_command("JSON.SET", key, "$", text)
    server.expire("object", 10_000)


def edit(server):
    server.execute_command("JSON.SET", "edited", "$", '{"n":1,"old":0,"list":[7]}')
    for line in EDITS:
        server.execute_command(*line.split())


def check_documents(node, how, more=None):
    expected = {**DOCUMENTS, **(more or {})}
    check_equal({key: node.ok("json-get", key) for key in expected}, expected, f"the documents after {how}")
    check(ask(node, "TTL object") > 0, f"a document has its TTL after {how}")


def scenario_kvctl_commands(lab):
    """kvctl writes and prints documents, also in a batch, and says what is wrong with one"""
    a = lab.node("a")
    a.ok("json-set", "doc", "-f", "-", stdin=json.dumps(json.loads(DOCUMENT), indent=2))
    check_equal([a.ok("json-get", "doc"), a.ok("get", "doc"), a.ok("type", "doc")], [DOCUMENT, DOCUMENT, "json"], "the document")
    check_equal(a.ok("batch", "-", stdin="json-set doc [1]\njson-get doc\n").split(), ["ok", "[1]"], "a batch")
    check_equal(a.kvctl("json-get", "none").returncode, 3, "the exit code without a document")
    check_contains(a.fails(2, "json-set", "doc"), "VALUE is missing", "no value")
    check_contains(a.fails(2, "batch", "-", stdin="json-set doc\n"), "VALUE is missing", "no value in a batch")
    check_contains(a.kvctl("json-set", "doc", '{"a":}').stderr, "line 1 column 6", "invalid JSON")
    check_equal(a.ok("json-get", "doc"), "[1]", "the document after the refusals")
    a.ok("set", "text", "1")
    check_contains(a.fails(8, "json-set", "text", "1"), "holds a string", "another type")
    ask(a, "ACL SETUSER reader on >secret ~* +json.get")
    login = {"env": {"KVCTL_PASSWORD": "secret"}}
    a.ok("--user", "reader", "json-get", "doc", **login)
    check_contains(a.fails(7, "--user", "reader", "json-set", "doc", "1", **login), "JSON.SET", "a write without permission")


def scenario_export_and_backups(lab):
    """an export and both kinds of backups keep merged documents exactly, also one that has grown beyond --max-value"""
    small_values = ("--max-value", "1MiB")
    a, b = lab.cluster("a", "b", flags=small_values)
    here, there = client(a.doors["resp"]), client(b.doors["resp"])
    fill(here)
    a.ok("json-set", "merged", '{"n":1,"gone":{"x":1}}')
    a.ok("json-set", "large", "[]")
    a.wait_converged()
    with cut_off(b):
        for line in ("JSON.NUMINCRBY merged $.n 2", "JSON.DEL merged $.gone"):
            here.execute_command(*line.split())
        for line in ("JSON.NUMINCRBY merged $.n 4", "JSON.SET merged $.gone.y 2"):
            there.execute_command(*line.split())
    for _ in range(3):
        here.execute_command("JSON.ARRAPPEND", "large", "$", *[json.dumps("x" * 500)] * 1000)
    a.wait_converged()
    more = {"merged": '{"n":7}', "large": json.dumps(["x" * 500] * 3000, separators=(",", ":"))}
    check_equal(b.export()[0, "object"], ("json", json.loads(DOCUMENT)), "the line of the export")
    b.ok("export", lab.path / "export")
    b.ok("backup", lab.path / "records")
    b.ok("backup", lab.path / "files", "--files")
    for name, verb in (("export", "import"), ("records", "restore"), ("files", "restore")):
        copy = lab.node(f"of-{name}", *small_values)
        copy.ok(verb, lab.path / name)
        check_documents(copy, f"the {verb} of {name}", more)
    copy.ok("json-set", "merged", "0")
    check_contains(copy.kvctl("restore", lab.path / "records").stderr, "merged", "the report on a document that differs")
    check_equal(copy.ok("json-get", "merged"), "0", "the newer document")
    copy.ok("restore", lab.path / "records", "--replace")
    check_documents(copy, "a restore that replaces", more)


def scenario_move_from_redis(lab):
    """documents of RedisJSON arrive from a server, a dump, an append-only file, RESTORE and --follow"""
    a = lab.node("a")
    with redis_with_json("--appendonly", "yes", "--appendfsync", "always") as redis:
        there, folder = client(redis.address), pathlib.Path(redis.directory)
        fill(there)
        there.save()
        for source in (("--from-redis", redis.address), (folder / "dump.rdb",)):
            a.ok("set", "array", "of another type")
            check_equal(json.loads(a.ok("import", *source, "--strict", "-o", "json"))["keys"], len(DOCUMENTS), "the keys")
            check_documents(a, f"the import of {source}")
            ask(a, "FLUSHALL")
        follower = Follower(lab, a, redis.address, "--strict")
        follower.await_line("caught up")
        edit(there)
        there.restore("restored", 0, there.dump("object"))
        eventually(lambda: ask(a, "EXISTS restored"), "the last change arrives")
        follower.finish()
        more = {**EDITED, "restored": DOCUMENT}
        check_documents(a, "--follow", more)
        ask(a, "FLUSHALL")
        a.ok("import", folder / "appendonlydir", "--strict")
        client(a.doors["resp"]).restore("payload", 0, there.dump("object"))
        check_documents(a, "the append-only file", {**more, "payload": DOCUMENT})


def scenario_move_from_redis_8_8(lab):
    """documents that Redis 8.8 saves as CBOR arrive from a dump, RESTORE and --follow, and invalid ones are named"""
    a = lab.node("a")
    expected = {key: text for key, (_, text) in CBOR.items()}
    with redis_with_json(encoding=4) as redis:
        there, here, dump = client(redis.address), client(a.doors["resp"]), pathlib.Path(redis.directory) / "dump.rdb"
        for key, (cbor, _) in CBOR.items():
            there.execute_command("JSON.SET", key, "$", bytes.fromhex(cbor))
            here.restore(key, 0, there.dump(key))
        check_equal({key: a.ok("json-get", key) for key in CBOR}, expected, "the documents after RESTORE")
        ask(a, "FLUSHALL")
        follower = Follower(lab, a, redis.address, "--strict")
        follower.await_line("caught up")
        there.execute_command("JSON.NUMINCRBY", "unsigned", "$[0][1]", 1)
        eventually(lambda: ask(a, "JSON.GET unsigned [0]") == b"[1,256]", "a later edit arrives")
        follower.finish()
        ask(a, "FLUSHALL")
        invalid = {"short": b"\x82\x01", "trailing": b"\x01\x01", "deep": b"\x81" * 100_000, "tag": b"\xc1\x40", "name": b"\xa1\x01\x01",
                   "odd": b"\xd8\x45\x41\x00", "endless": b"\x9b" + b"\xff" * 8, "indefinite": b"\x9f\xff", "empty": b""}
        for key, cbor in invalid.items():
            there.execute_command("JSON.SET", key, "$", cbor)
            check_contains(str(Client(a).ask(b"RESTORE", key.encode(), b"0", there.dump(key))), "CBOR is invalid", f"RESTORE of {key}")
        there.save()
        check_contains(a.kvctl("import", dump, "-o", "json").stdout, "CBOR is invalid", "the report")
        check_equal({key.decode(): a.ok("json-get", key.decode()) for key in here.keys()}, expected, "the documents after the import")


def scenario_move_to_redis(lab):
    """export --to-redis writes documents, and names them if that Redis has no JSON"""
    a = lab.node("a")
    fill(client(a.doors["resp"]))
    a.ok("set", "plain", "1")
    with redis_with_json() as redis:
        a.ok("export", "--to-redis", redis.address)
        there = client(redis.address)
        check_equal({key: there.execute_command("JSON.GET", key).decode() for key in DOCUMENTS}, DOCUMENTS, "the documents")
        check(there.ttl("object") > 0, "a document has its TTL")
    with Redis() as redis:
        said = json.loads(a.ok("export", "--to-redis", redis.address, "-o", "json"))
        check_equal((said["keys"], list(said["left_out"])), (1, ["JSON document, which that Redis does not know"]), "the report")


def scenario_key_browser(lab):
    """the key browser lists a document with its type, and explains its values"""
    a = lab.node("a")
    a.ok("json-set", "doc", '{"name":"Ada"}')
    listed = json.loads(a.http("/keys?db=0&match=*&cursor=0")[1])["keys"]
    check_equal([(key["key"], key["type"]) for key in listed], [("doc", "json")], "the keys")
    check_contains(a.http("/why?db=0&key=doc")[1], "Ada", "the explanation")
