"""Imports of data that cannot arrive whole: each loss is refused or named, and the numbers are right."""

import json
import subprocess
import time

from harness import BIN, check, check_contains, check_equal, free_address
from import_scenarios import append_only_file
from redis_contents import Door
from resp_client import Connection
from servers import Redis


def folder_of_files(lab, manifest):
    folder = lab.path / "appendonlydir"
    folder.mkdir(exist_ok=True)
    append_only_file(folder / "base", "SET a 1", "SET b 2")
    append_only_file(folder / "incr", "SET c 3")
    (folder / "one.manifest").write_bytes(manifest)
    return folder


def scenario_manifests(lab):
    """a manifest with CRLF loses no file; a wrong one, two of them, and a base that is cut off are errors"""
    a = lab.node("a")
    good = b"file base seq 1 type b\r\nfile incr seq 1 type i\r\n"
    folder = folder_of_files(lab, good)
    (folder / "temp-one.manifest").write_bytes(b"file")
    check_contains(a.kvctl("import", folder).stderr, "imported 3 keys", "a manifest with CRLF")
    check_contains(a.fails(1, "import", folder_of_files(lab, good.replace(b"type b", b"type x"))), "is not that of a manifest", "a type")
    check_contains(a.fails(1, "import", folder_of_files(lab, good.replace(b"type b", b"type i"))), "a second file", "one number twice")
    (folder_of_files(lab, good) / "two.manifest").write_bytes(good)
    check_contains(a.fails(1, "import", folder), "name the manifest of one", "two manifests")
    a.ok("import", folder / "two.manifest")
    append_only_file(folder / "base", "SET a 1", end=b"*3\r\n")
    check_contains(a.fails(1, "import", folder / "two.manifest"), "is not the last file", "a base that is cut off")


def scenario_options_with_commands(lab):
    """the summary of an append-only file counts no deleted key; --rate, --dry-run and --strict hold for its commands"""
    a = lab.node("a")
    a.ok("set", "mine", "1")
    file = append_only_file(lab.path / "a.aof", "SET kept 1", "RPUSH l x", "LPOP l", *["SET k 1", "DEL k"] * 25)
    began = time.monotonic()
    check_contains(a.kvctl("import", file, "--rate", "50").stderr, "imported 1 keys", "the summary")
    check(time.monotonic() - began > 1, "53 changes take a second")
    file = append_only_file(lab.path / "large.aof", "SET large " + "x" * 9_000_000)
    check_contains(a.kvctl("import", file, "--dry-run").stderr, '--max-value: "large"', "a dry run")
    said = a.fails(7, "import", file, "--strict")
    check('"large"' in said and "without --strict" in said, said)


def scenario_records_without_values(lab):
    """null and a row without values are named, and fail with --strict; the first record need not show all fields"""
    a = lab.node("a")

    def text(content):
        (lab.path / "text").write_text(content)
        return lab.path / "text"

    check_contains(a.kvctl("import", text('{"l":[1,null],"n":null}')).stderr, "2 × null", "nulls")
    a.fails(1, "import", text('{"n":null}'), "--strict")
    table = ["import", text("id,a\nx,\ny,1\n"), "--key", "id"]
    check_equal(json.loads(a.ok(*table, "-o", "json"))["left_out"], {"record without a value besides its key": 1}, "the JSON form")
    a.fails(1, *table, "--strict")
    a.ok(*table, "--strict", "--keys", "y")
    check_contains(a.fails(2, *table, "--db", "3:0"), "--db requires one number", "a table with two databases")
    for records in ([{"id": 1, "v": None}, {"id": 2, "v": "x"}], [{"v": "x" * 70_000, "id": 3}], []):
        a.ok("import", text(json.dumps(records)), "--key", "id", "--value", "v")
    a.fails(1, "import", text(json.dumps([{"v": "x" * 70_000, "id": 4}])), "--key", "id", "--value", "typo")
    a.ok("import", text('{"key":null,"type":"rsa","name":"x"}'))
    check_equal((a.ok("get", "2"), len(a.ok("get", "3"))), ("x", 70_000), "the values")
    check_contains(a.fails(1, "import", text('[{"a":1,"a":2,"id":1}]'), "--key", "id"), 'line 1: the field "a" occurs twice', "a mistake")


def scenario_values_beyond_the_limit(lab):
    """neither a compressed dump nor a stream entry of many fields passes --max-value; an entry at the limit is restored"""
    a, limit = lab.node("a", "--max-value", "1MiB"), 1 << 20
    here = Connection(a.doors["resp"], 2)
    with Redis() as redis:
        there = Door(redis.address)
        there.ok(f"SETBIT bits {8 * limit} 1", f"XADD entry 1-1 a {'x' * 600_000} b {'x' * 600_000}")
        there.ok(f"RPUSH {'k' * 70_000} {' '.join(map(str, range(2500)))}", "SET small 1")
        for key in (b"bits", b"entry"):
            check_contains(str(here.ask(b"RESTORE", key, b"0", there.ok(f"DUMP {key.decode()}"))), "--max-value", f"RESTORE of {key}")
        said = a.kvctl("import", "--from-redis", redis.address).stderr
        check_contains(said, "a value has 1200002 bytes", "the stream entry")
        check_contains(said, "imported 1 keys", "the summary")
    here.ask(b"XADD", b"full", b"1-1", b"f", b"x" * (limit - 1))
    a.ok("backup", lab.path / "x.backup")
    a.ok("del", "full")
    a.ok("restore", lab.path / "x.backup")
    check_equal(here.ask(b"XLEN", b"full"), 1, "entries after the restore")


def scenario_other_ways_to_pack(lab):
    """a file of pzstd or with a long window is read, one of xz is named; files for TLS without rediss:// are refused"""
    a = lab.node("a")
    commands = append_only_file(lab.path / "a.aof", "SET k 1").read_bytes()
    for packer, said in (("pzstd -p1 -c", "imported 1 keys"), ("zstd --long=30", "imported 1 keys"), ("xz", "compressed with xz")):
        packed = subprocess.run(packer.split(), input=commands, capture_output=True, check=True).stdout
        done = subprocess.run([BIN / "kvctl", "-n", a.doors["client"], "import", "-"], input=packed, capture_output=True, check=False)
        check_contains(done.stderr.decode(), said, packer)
    check_contains(a.fails(2, "import", "--from-redis", free_address(), "--redis-ca", "ca.crt"), "rediss://", "a plain address")


def scenario_small_limit_of_values(lab):
    """a node with a small --max-value restores its own backup: a HyperLogLog, a user and names may be longer"""
    a = lab.node("a", "--max-value", "1K")
    here, name = Connection(a.doors["resp"], 2), b"n" * 1024
    for first in range(0, 6000, 100):
        here.ask(b"PFADD", b"visitors", *(b"%d" % i for i in range(first, first + 100)))
    here.ask(b"ACL", b"SETUSER", b"app", b"on", b">secret", *(b"~tenant%d:*" % i for i in range(120)))
    here.ask(b"XADD", b"jobs", b"1-1", b"f", b"v")
    here.ask(b"XGROUP", b"CREATE", b"jobs", name, b"0")
    here.ask(b"XREADGROUP", b"GROUP", name, name, b"STREAMS", b"jobs", b">")
    a.ok("set-add", "tags", "e" * 2000)
    a.ok("backup", lab.path / "x.backup")
    b = lab.node("b", "--max-value", "1K")
    b.ok("restore", lab.path / "x.backup")
    there = Connection(b.doors["resp"], 2)
    for question in ([b"PFCOUNT", b"visitors"], [b"ACL", b"USERS"], [b"XPENDING", b"jobs", name], [b"SMEMBERS", b"tags"]):
        check_equal(there.ask(*question), here.ask(*question), question[0].decode())


def scenario_batch_outgrows_its_entry(lab):
    """a batch whose first command outgrows the entry is refused as a whole, and the node lives on"""
    a = lab.node("a")
    batch = lab.path / "batch"
    batch.write_text(f"set-add {'k' * 65_536} {' '.join(map(str, range(1100)))}\n" + "set k v\n" * 200_000)
    check_contains(a.fails(7, "batch", batch), "an entry of more than 64 MiB", "the refusal")
    check_equal(Connection(a.doors["resp"], 2).ask(b"DBSIZE"), 0, "keys after the refusal")


def scenario_long_first_record(lab):
    """the form of a file does not depend on the length of its first record"""
    a, b = lab.node("a"), lab.node("b")
    key = b"\1" * 65_536  # six bytes each in JSON
    Connection(a.doors["resp"], 2).ask(b"SET", key, b"v")
    a.ok("export", lab.path / "export")
    b.ok("import", lab.path / "export")
    check_equal(Connection(b.doors["resp"], 2).ask(b"KEYS", b"*"), [key], "the keys of an export")
    records = lab.path / "records"
    records.write_text(json.dumps({"id": 1, "text": "x" * 3_000_000}) + "\n" + json.dumps({"id": 2, "text": "y"}) + "\n")
    check_contains(b.fails(1, "import", records), "nothing says which field is the key", "records without --key")
