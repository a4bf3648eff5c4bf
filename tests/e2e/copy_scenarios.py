"""Copies arrive whole, or their keys are named: DUMP and RESTORE, backups, imports and the mirror."""

import json
import re
import resource
import subprocess

from feeds import Service, addresses, run_all
from harness import BIN, check, check_contains, check_equal, check_in_time, cut_off, eventually
from shards import ShardedCluster, ask

SMALL = "--memory", "32M"
BOUND_MIB = 140  # of a node with these flags (docs/reference/memory.md)
LONG_KEY = "document:" + "k" * 111

# Replies of DUMP of version 0.3.0: the payload, a read of the restored key `k`, and its reply.
RELEASED_DUMPS = [
    ("01010474657874f24a48814f40dfc9", "GET k", b"text"),
    ("01010140553cb4c3be859961", "GETBIT k 1", 1),
    ("01011548594c4c01000000000000000000008071a6844e5779e7a19cca364b5e", "PFCOUNT k", 1),
    ("01020166017627550e1ea2227689", "HGETALL k", [b"f", b"v"]),
    ("010a0166017608000003bb2cc3d800281660c82c08f113", "HPEXPIRETIME k FIELDS 1 f", [4102444800000]),
    ("01030161b2ce17dd093a2f23", "SMEMBERS k", [b"a"]),
    ("0104004aa0e7f3fc5422b5", "TYPE k", (b"+", b"flag")),
    ("01050176524db919d0c393e2", "TYPE k", (b"+", b"mvreg")),
    ("01060161083ff8000000000000ba6bd9299f5d6a0d", "ZRANGE k 0 -1 WITHSCORES", [b"a", b"1.5"]),
    ("010701780179e1ae04290d6f8d5b", "LRANGE k 0 -1", [b"x", b"y"]),
    ("01090021000000000000000600000000000000010000000000000006000000000000000102"
     "100000000000000005000000000000000105010166017831f8df9f7ef48943", "XRANGE k - +", [[b"5-1", [b"f", b"x"]]]),
    ("010c01619e9230545c685b13", "CRDT.RWMEMBERS k", [b"a"]),
    ("010d0030c9a707b420440f", "TYPE k", (b"+", b"dwflag")),
    ("010e127b2262223a5b315d2c2261223a6e756c6c7db52c3f01eed2291d", "JSON.GET k", b'{"b":[1],"a":null}'),
]


def compact(value):
    return json.dumps(value, separators=(",", ":"))


def nested_document(users):
    """Parts of it end at several depths, and its strings have commas, brackets and quotes."""
    people = {f'u"{users - i},': {"id": i, "tags": [[i, "],["], {}], "note": "a\\"} for i in range(users)}
    return compact({"z": people, "rows": [list(range(users)), [], {"deep": [list(range(users))]}], "a": None})


def document_at(node, key):
    """Read from a snapshot, because a node with little memory refuses JSON.GET of a large document."""
    line = next(line for line in node.ok("export").splitlines() if json.loads(line)["key"] == key)
    return compact(json.loads(line)["value"])


def scenario_released_dumps(lab):
    """the payloads of version 0.3.0 restore, and DUMP gives the same bytes again"""
    a = lab.node("a")
    for digits, read, reply in RELEASED_DUMPS:
        payload = bytes.fromhex(digits)
        check_equal(run_all(a, ("RESTORE", "k", 0, payload, "REPLACE"), read, "DUMP k")[1:], [reply, payload], read)


def scenario_streams_keep_their_groups(lab):
    """DUMP, COPY and a backup keep groups, consumers with their times, pending entries, and the counters of a stream"""
    a, b = lab.node("a"), lab.node("b")
    run_all(a, *(f"XADD jobs {i}-1 job {i}" for i in range(1, 7)), "XGROUP CREATE jobs workers 0", "XGROUP CREATE jobs late 99-0",
            "XREADGROUP GROUP workers ann COUNT 3 STREAMS jobs >", "XGROUP CREATECONSUMER jobs workers idle", "XACK jobs workers 1-1",
            "XCLAIM jobs workers bob 0 2-1 RETRYCOUNT 7", "XDEL jobs 3-1 6-1", "XGROUP CREATE empty g $ MKSTREAM")
    a.ok("backup", lab.path / "b.backup")
    b.ok("restore", lab.path / "b.backup")
    for key in "jobs", "empty":
        info = ask(a, "XINFO", "STREAM", key, "FULL")
        run_all(a, ("RESTORE", "restored", 0, ask(a, "DUMP", key), "REPLACE"), f"COPY {key} copied REPLACE")
        for node, copy in (a, "restored"), (a, "copied"), (b, key):
            check_equal(ask(node, "XINFO", "STREAM", copy, "FULL"), info, f"{key} as {copy} at {node.name}")
    run_all(a, ("RESTORE", "next", 0, ask(a, "DUMP", "jobs")))
    check_equal(run_all(a, "XREADGROUP GROUP workers ann COUNT 1 STREAMS next >")[0][0][1][0][0], b"4-1", "the next entry")


def jobs_of(node, key):
    """The pending and the deliverable jobs of group g, and all jobs. It delivers them."""
    reads = run_all(node, *(f"XREADGROUP GROUP g w STREAMS {key} {start}" for start in "0>"))
    lists = [reply[0][1] for reply in reads] + [ask(node, "XRANGE", key, "-", "+")]
    return [[fields[1].decode() for _, fields in entries if isinstance(fields, list)] for entries in lists]


def scenario_groups_follow_entries_to_new_ids(lab):
    """where concurrent entries share IDs, each job stays pending, acknowledged or deliverable in every kind of copy"""
    a, b = lab.cluster("a", "b", flags=["--allow-faults"])
    with cut_off(a):
        for node in a, b:
            run_all(node, *(f"XADD {key} 5-{i} job {node.name}{i}" for key in ("small", "large") for i in range(2)))
    a.wait_converged()
    for key, count in ("small", 8), ("large", 3000):  # a backup has the large one in several records
        run_all(a, *(f"XADD {key} 5-{i} job {i} padding {'x' * 1000}" for i in range(2, count)), f"XADD {key} 6-0 job last",
                f"XGROUP CREATE {key} g 0", f"XREADGROUP GROUP g w COUNT {count - 2} STREAMS {key} >", f"XDEL {key} 5-2",
                ("XACK", key, "g", "5-0", *(f"5-{i}" for i in range(3, count - 3))))
    copies = [(a, "restored:{}"), (a, "copied:{}"), (a, "renamed:{}")]
    for name, flags in ("records", []), ("files", ["--files"]):
        backup, node = lab.path / f"{name}.backup", lab.node(name)
        a.ok("backup", backup, *flags)
        node.ok("restore", backup)
        copies.append((node, "{}"))
        for target in a, node:
            said = target.kvctl("restore", backup).stderr
            check("2 unchanged" in said and "differ" not in said, f"a restore over the same streams at {target.name}: {said}")
    a.ok("export", lab.path / "e.ndjson")
    imported = lab.node("imported")
    imported.ok("import", lab.path / "e.ndjson")
    check_equal(ask(imported, "XRANGE", "large", "-", "+"), ask(node, "XRANGE", "large", "-", "+"), "an export in several pages")
    for key, count in ("small", 8), ("large", 3000):
        run_all(a, ("RESTORE", f"restored:{key}", 0, ask(a, "DUMP", key)), f"COPY {key} copied:{key}")
        run_all(a, f"RENAME {key} renamed:{key}")
        for node, name in copies:
            pending, deliverable, jobs = jobs_of(node, name.format(key))
            check_equal((sorted(pending), deliverable, len(jobs)),
                        ([str(count - 3), "a1", "b1"], [str(count - 2), str(count - 1), "last"], count + 2),
                        f"{name.format(key)} at {node.name}")


def scenario_registers_keep_all_values(lab):
    """DUMP, RENAME, an import and a restore into a strong key keep all values of a register, until a write replaces them"""
    a, b = lab.cluster("a", "b", flags=["--allow-faults"])
    with cut_off(a):
        a.ok("mv", "s:draft", "one")
        b.ok("mv", "s:draft", "two")
    a.wait_converged()
    a.ok("backup", lab.path / "b.backup")
    a.ok("export", lab.path / "e.ndjson")
    run_all(a, ("RESTORE", "restored", 0, ask(a, "DUMP", "s:draft")), "RENAME s:draft renamed")
    a.wait_converged()
    imported, strong = lab.node("c"), lab.node("d")
    check("several values" not in imported.kvctl("import", lab.path / "e.ndjson").stderr, "the import warns of no loss")
    strong.ok("strong", "add", "--prefix", "s:", "--voters", "d", "--wait")
    strong.ok("restore", lab.path / "b.backup")
    for node, key in (b, "restored"), (b, "renamed"), (imported, "s:draft"), (strong, "s:draft"):
        check_equal(node.ok("mv", key), "one\ntwo", f"{key} at {node.name}")
        node.ok("mv", key, "three")
        check_equal(node.ok("mv", key), "three", f"{key} after a write at {node.name}")


def scenario_documents_beyond_one_entry(lab):
    """a document that no entry holds is restored from both kinds of backup and imported, with little memory and as a strong key"""
    a = lab.node("a")
    run_all(a, ("JSON.SET", LONG_KEY, "$", nested_document(5000)), f"PEXPIREAT {LONG_KEY} 4102444800000")
    run_all(a, *(("JSON.SET", LONG_KEY, f"$.n{i}", compact([0] * 150_000)) for i in range(3)), *(f"SET k{i} {i}" for i in range(1000)))
    text = ask(a, "JSON.GET", LONG_KEY).decode()
    a.ok("backup", lab.path / "records.backup")
    a.ok("backup", lab.path / "files.backup", "--files")
    a.ok("export", lab.path / "e.ndjson")
    for name, command, file in ("records", "restore", "records.backup"), ("strong", "restore", "files.backup"), ("i", "import", "e.ndjson"):
        node = lab.node(name, *SMALL)
        if name == "strong":
            node.ok("strong", "add", "--prefix", "document:", "--voters", name, "--wait")
        node.ok(command, lab.path / file)
        check(node.peak_memory_mib() < BOUND_MIB, f"{name} took {node.peak_memory_mib()} MiB")
        check_equal(ask(node, "DBSIZE"), 1001, f"keys at {name}")
        check(ask(node, "TTL", LONG_KEY) > 0, f"the TTL at {name}")
        check(document_at(node, LONG_KEY) == text, f"the document at {name} differs")
        node.stop()


def scenario_documents_in_parts(lab):
    """a restore in parts resumes, finds equal and changed documents, and replaces them; RENAME and RESTORE keep the text"""
    a, b = lab.node("a"), lab.node("b")
    text, backup = nested_document(20_000).encode(), lab.path / "b.backup"
    run_all(a, ("JSON.SET", "d", "$", text))
    a.ok("backup", backup)
    with subprocess.Popen([BIN / "kvctl", "-n", addresses(b), "restore", backup], stderr=subprocess.DEVNULL) as restore:
        eventually(lambda: ask(b, "EXISTS", "d"), "the first part arrives", step=0.001)
        restore.kill()
    said = b.kvctl("restore", backup)
    check(said.returncode == 0 and "differ" not in said.stderr, said.stderr)
    check(ask(b, "JSON.GET", "d") == text, "the restored document differs")
    check_contains(b.kvctl("restore", backup).stderr, "1 unchanged", "a second run")
    run_all(b, "JSON.SET d $.a 1")
    check_contains(b.kvctl("restore", backup).stderr, "differs: d: 1 changed", "a changed document")
    check_contains(b.kvctl("restore", backup, "--replace").stderr, "1 replaced", "--replace")
    run_all(b, ("RESTORE", "restored", 0, ask(b, "DUMP", "d")), "RENAME d renamed")
    for key in "restored", "renamed":
        check(ask(b, "JSON.GET", key) == text, f"{key} differs")
        check_equal(ask(b, "JSON.DEBUG", "MEMORY", key), ask(a, "JSON.DEBUG", "MEMORY", "d"), f"the size of {key}")


def scenario_refused_keys_are_named(lab):
    """a restore and an import name each key that the node refuses, write all others, and end with exit code 7"""
    a = lab.node("a")
    large = [f"large{i}" for i in range(5)]
    run_all(a, *(("SET", key, "x" * 2000) for key in large), *(f"SET k{i} {i}" for i in range(2000)))
    a.ok("backup", lab.path / "b.backup")
    a.ok("export", lab.path / "e.ndjson")
    for command, file in ("restore", "b.backup"), ("import", "e.ndjson"):
        node = lab.node(command, "--max-value", "1K")
        for output in "text", "json":
            said = node.fails(7, command, lab.path / file, "-o", output)
            check(all(key in said for key in large) and "--max-value" in said, said)
        check_equal(ask(node, "DBSIZE"), 2000, f"keys after the {command}")


def scenario_evictions_fail_a_restore_or_import(lab):
    """a restore or import during which any shard evicts ends with exit code 7; earlier evictions and a dry run do not count"""
    a, backup, export, commands = lab.node("a"), lab.path / "b.backup", lab.path / "e.ndjson", lab.path / "c.aof"
    keys, value = [f"{{a}}{i}" for i in range(8000)], "x" * 1000
    run_all(a, *(("SET", key, value) for key in keys))
    a.ok("backup", backup)
    a.ok("export", export)
    commands.write_bytes("".join(f"*3\r\n$3\r\nSET\r\n${len(key)}\r\n{key}\r\n$1000\r\n{value}\r\n" for key in keys).encode())
    cluster = ShardedCluster(lab, flags=("--max-data", "1M", "--maxmemory-policy", "allkeys-lru"))
    cache = cluster.owner("{a}").nodes[0]
    other = next(node for node in cluster.nodes if node is not cache)
    for command, file, remedy in ("restore", backup, "--replace"), ("import", export, "again"), ("import", commands, "again"):
        said = other.fails(7, command, file)
        check(re.search(r"evicted \d+ keys", said) and "--max-data" in said and remedy in said, said)
        other.ok(command, file, "--dry-run")
    for node in cluster.nodes:
        run_all(node, "ACL SETUSER keys on >secret ~* +restore")
    said = cache.fails(7, "--user", "keys", "restore", backup, "--keys", "*", env={"KVCTL_PASSWORD": "secret"})
    check("--max-data" in said, f"the same for a user who may not see the status: {said}")
    run_all(cache, "CONFIG SET maxmemory 100mb")
    other.ok("restore", backup, "--replace")
    other.ok("import", export)
    check_equal(ask(cache, "EXISTS", *keys), len(keys), "keys after the bound was raised")


def scenario_mirror_passes_refused_keys(lab):
    """an edge with little memory gets large documents; a key that it refuses is named, stops no other, and follows when it fits"""
    hub, edge = lab.node("hub"), lab.node("edge", *SMALL, "--max-value", "1M")
    documents = {"c:map": compact([[i % 90, i % 70] for i in range(50_000)]), "c:unreadable": compact([0] * 300_000)}
    words = "mirror", "--hub", addresses(hub), "--down", "c:", "--interval", "20ms"
    with Service(lab, "-n", addresses(edge), *words) as mirror:
        mirror.await_note("all keys are compared")
        run_all(hub, *(("JSON.SET", key, "$", text) for key, text in documents.items()), ("SET", "c:large", "x" * 2_000_000))
        mirror.await_note("cannot copy c:large")
        run_all(hub, *(f"SET c:price:{i} {i}" for i in range(2000)))
        eventually(lambda: len(ask(edge, "KEYS", "c:*")) == 2002, "all other keys arrive")
    check_contains(edge.fails(7, *words, "--once"), "cannot copy c:large", "a later run")
    for key, text in documents.items():
        check(document_at(edge, key) == text, f"{key} differs")
    edge.stop()
    edge.flags = SMALL
    edge.start()
    check_contains(edge.kvctl(*words, "--once").stderr, "c:large is copied now", "after the limit was raised")
    check_equal(ask(edge, "STRLEN", "c:large"), 2_000_000, "the large value")
    edge.ok(*words, "--once")


def scenario_interrupted_adoption_of_a_document(lab):
    """the first parts of a document are not taken for the edge's own value, even if the hub has changed it meanwhile"""
    hub, edge = lab.node("hub"), lab.node("edge")
    numbers = list(range(200_000))
    run_all(hub, ("JSON.SET", "shop:d", "$", compact(numbers)))
    words = "mirror", "--hub", addresses(hub), "--up", "shop:", "--adopt", "--once"
    with subprocess.Popen([BIN / "kvctl", "-n", addresses(edge), *words], stderr=subprocess.DEVNULL) as mirror:
        while not ask(edge, "EXISTS", "shop:d") and mirror.poll() is None:
            pass
        mirror.kill()
    check_in_time(ask(edge, "JSON.ARRLEN", "shop:d") < len(numbers), "the mirror was killed within the document")
    run_all(hub, "JSON.ARRAPPEND shop:d . -1")
    edge.ok(*words)
    for node in hub, edge:
        check(document_at(node, "shop:d") == compact([*numbers, -1]), f"the document at {node.name} differs")


def scenario_import_of_a_wide_document(lab):
    """a line with 60,000 objects in one object is read in seconds, not minutes; a repeated name is still refused"""
    a, path = lab.node("a"), lab.path / "e.ndjson"
    path.write_text(compact({"key": "users", "type": "json", "value": {f"user{i}": {"id": i} for i in range(60_000)}}))
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
    a.ok("import", path)
    check(resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before < 15, "kvctl took more than 15 s of CPU")
    check_equal(ask(a, "JSON.OBJLEN", "users"), 60_000, "members")
    path.write_text('{"key":"k","type":"json","value":[{"a":"\\":","b":{"c":1,"c":2}}]}')
    check_contains(a.fails(1, "import", path), "twice", "a repeated name")
