"""kvctl import: files that people have, keys that do not fit, and servers that want a login."""

import gzip
import json
import os
import pathlib
import shutil
import subprocess
import time

from harness import BIN, check, check_contains, check_equal, eventually, free_address, need_program, need_redis_py, run_kvctl
from resp_client import encoded


def client(address, **options):
    host, port = address.rsplit(":", 1)
    return need_redis_py().Redis(host, int(port), socket_timeout=60, **options)


def scenario_keys_that_do_not_fit(lab):
    """a key that the node refuses is left out and named with its reason; --strict stops there; --dry-run writes nothing"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a", "--max-value", "1MiB")
    here = client(a.doors["resp"])
    with Redis() as redis:
        there = client(redis.address)
        there.mset({f"key:{i}": i for i in range(3000)})
        there.set("large", b"x" * 3_000_000)
        there.set("k" * 70_000, 1)
        there.hset("mixed", mapping={"large": b"x" * 3_000_000, **{f"f{i}": i for i in range(50)}})
        here.set("large", "before")
        wanted = 3001  # all but the two, with most of "mixed"
        said = json.loads(a.ok("import", "--from-redis", redis.address, "--dry-run", "-o", "json"))
        check_equal((said["keys"], here.dbsize()), (3003, 1), "a dry run")
        said = a.kvctl("import", "--from-redis", redis.address)
        check_equal(said.returncode, 7, said.stderr)
        check_contains(said.stderr, f"imported {wanted} keys; the source has 3003 now", "the summary")
        check_contains(said.stderr, 'the limit is 1048576 (--max-value): "large"', "the reason")
        check_contains(said.stderr, "1 × part of a value, refused by the node", "the part")
        check_equal((here.dbsize(), here.hlen("mixed"), here.get("large")), (wanted + 1, 50, b"before"), "keys here")
        there.save()
        dump = pathlib.Path(redis.directory) / "dump.rdb"
        said = a.fails(7, "import", dump, "--strict")
        check_contains(said, "without --strict", "the advice")
        here.flushall()
        check_contains(a.kvctl("import", dump, "--keys", "key:?", "--db", "0:3").stderr, "imported 10 keys", "chosen keys")
        check_equal(client(a.doors["resp"], db=3).dbsize(), 10, "keys in their new database")


def append_only_file(path, *lines, end=b""):
    path.write_bytes(b"".join(encoded(line.encode().split()) for line in lines) + end)
    return path


def scenario_an_append_only_file_and_keys_that_only_the_node_has(lab):
    """a command of the file neither deletes nor reads a key that the source did not have"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    here.pipeline().set("mine", 1).sadd("my-set", "x").execute()
    file = append_only_file(lab.path / "a.aof", "SET a 1", "DEL a mine", "SADD s y", "SUNIONSTORE u s my-set")
    a.ok("import", file, "--strict")
    check_equal((sorted(here.keys()), here.smembers("u")), ([b"mine", b"my-set", b"s", b"u"], {b"y"}), "keys")


def scenario_an_append_only_file_that_ends_too_early(lab):
    """everything before a damaged end is loaded, and a transaction without its EXEC is left out and named"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    soon = f"PEXPIREAT k {int(time.time() + 50) * 1000}"
    done = a.kvctl("import", append_only_file(lab.path / "zeros.aof", "SET k 1", "SET l 2", end=bytes(4096)))
    check_equal((done.returncode, here.mget("k", "l")), (1, [b"1", b"2"]), "the import of a file with zeros at its end")
    done = a.kvctl("import", append_only_file(lab.path / "open.aof", "SET k 3", soon, "MULTI", "DEL k", "SET m 4"))
    check_contains(done.stdout + done.stderr, "last transaction of a file, which has no EXEC", "the summary")
    check_equal((here.mget("k", "m"), 0 < here.ttl("k") <= 50), ([b"3", None], True), "keys after an open transaction")


def scenario_packed_files_and_append_only_files(lab):
    """dumps in .gz, .zst and from standard input, and append-only files of one piece and of several: the same keys"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    here = client(a.doors["resp"])

    def check_loaded(source, stdin=None):
        here.flushall()
        here.rpush("list", "older")
        for _ in range(2):  # a second run changes nothing
            command = [BIN / "kvctl", "-n", a.doors["client"], "import", source]
            done = subprocess.run(command, stdin=stdin and open(stdin, "rb"), capture_output=True, text=True, timeout=60)
            check_equal(done.returncode, 0, f"import {source}: {done.stderr}")
        found = (here.dbsize(), here.get("number"), here.lrange("list", 0, -1), here.hgetall("hash"), here.ttl("hash") > 0)
        check_equal(found, (1003, b"7", [b"a", b"b"], {b"f": b"2"}, True), f"keys of {source}")

    def write(r):
        r.incr("number", 6)
        r.rpush("list", "x", "a", "b")
        r.lpop("list")

    with Redis("--appendonly", "yes", "--appendfsync", "no", "--aof-timestamp-enabled", "yes") as redis:
        there = client(redis.address)
        there.mset({f"key:{i}": "v" * 50 for i in range(1000)})
        write(there)
        there.execute_command("BGREWRITEAOF")
        eventually(lambda: there.info("persistence")["aof_rewrite_in_progress"] == 0, "the base is written")
        there.incr("number")
        there.hset("hash", "f", 1)
        there.hincrby("hash", "f", 1)
        there.expire("hash", 1000)
        there.save()
        folder = pathlib.Path(redis.directory)
        dump = folder / "dump.rdb"
        check_loaded(dump)
        check_loaded("-", dump)
        packed = lab.path / "dump"
        packed.write_bytes(gzip.compress(dump.read_bytes()))
        check_loaded(packed)
        need_program("zstd", "zstd")
        subprocess.run(["zstd", "-qf", dump, "-o", packed], check=True)
        check_loaded(packed)
        aof = folder / "appendonlydir"
        check_loaded(aof)
        check_loaded(next(aof.glob("*.manifest")))
        # Up to Redis 6 the dump and the commands behind it were one file.
        single = lab.path / "appendonly.aof"
        single.write_bytes(next(aof.glob("*.base.rdb")).read_bytes() + next(aof.glob("*.incr.aof")).read_bytes())
        check_loaded(single)
        with open(single, "ab") as file:
            file.write(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nab")  # the power went
        check_contains(a.kvctl("import", single).stderr, "1 × last command of a file, which is not complete", "a cut file")
        damaged = single.read_bytes().replace(b"$6\r\nnumber", b"$6\r\nnumbe", 1)
        single.write_bytes(damaged)
        check_contains(a.fails(1, "import", single), "this is not a command", "a damaged file")
        packed.write_bytes(gzip.compress(dump.read_bytes())[:-100])
        check_contains(a.fails(1, "import", packed), "the compressed file is truncated", "a cut packed file")


def scenario_tables_and_json_of_any_shape(lab):
    """CSV of a spreadsheet and JSON arrays become hashes and strings; a message names what is missing"""
    a = lab.node("a")
    here = client(a.doors["resp"])
    table = lab.path / "people.csv"
    table.write_bytes("\ufeffid;name;city\r\n1;Ada;Oslo\r\n2;\"Bo; jr\";\r\n".encode())
    check_contains(a.fails(1, "import", table), "there are: id, name, city", "columns to choose from")
    a.ok("import", table, "--key", "user:{id}")
    check_equal(here.hgetall("user:2"), {b"id": b"2", b"name": b"Bo; jr"}, "a row")
    a.ok("import", table, "--key", "id", "--value", "name")
    check_equal(here.get("1"), b"Ada", "a string")
    array = '[{"id": 7, "price": 1.10},\n {"id": 8, "price": 2, "price": 3}]'
    said = a.fails(1, "import", "-", "--key", "id", stdin=array)
    check_contains(said, 'line 2: the field "price" occurs twice', "a field that occurs twice")
    check_contains(a.fails(1, "import", "-", stdin=array), "there are: id, price", "fields to choose from")
    a.ok("import", "-", "--key", "p:{id}", stdin=array.replace(', "price": 3', ""))
    check_equal(here.hget("p:7", "price"), b"1.10", "digits stay")
    a.ok("import", "-", stdin='{"counter": 5, "tags": ["a", "b"]}')
    check_equal((here.incr("counter"), here.lrange("tags", 0, -1)), (6, [b"a", b"b"]), "members of an object")
    table.write_bytes(a.ok("export").encode("utf-16"))  # as PowerShell redirects it
    before = a.export()
    here.flushall()
    a.ok("import", table)
    check_equal(a.export(), before, "an export in UTF-16")


def scenario_doors_of_a_redis(lab):
    """users, passwords, databases and TLS in the address; each missing piece is named"""
    need_redis_py()
    from certificates import Authority
    from servers import Redis

    a = lab.node("a")
    here = client(a.doors["resp"])
    authority, secure = Authority(lab), free_address()
    files = authority.sign("redis")
    flags = [part for name, file in (("cert", "tls.crt"), ("key", "tls.key"), ("ca-cert", "ca.crt"))
             for part in (f"--tls-{name}-file", str(files / file))]  # fmt: skip
    with Redis("--tls-port", secure.split(":")[1], "--tls-auth-clients", "no", *flags) as redis:
        there = client(redis.address)
        there.execute_command("SELECT", 0)
        there.set("zero", 1)
        client(redis.address, db=3).set("three", 1)
        there.execute_command("ACL", "SETUSER", "app", "on", ">pa:ss", "~*", "+@all")
        there.execute_command("ACL", "SETUSER", "default", "off")
        port = redis.address.rsplit(":", 1)[1]
        said = a.fails(1, "import", "--from-redis", redis.address)
        check_contains(said, "it requires a login", "a server without the default user")
        check_contains(a.fails(1, "import", "--from-redis", f"redis://app:no@127.0.0.1:{port}"), "WRONGPASS", "a wrong password")
        a.ok("import", "--from-redis", f"redis://app:pa%3Ass@127.0.0.1:{port}/3")
        check_equal(client(a.doors["resp"], db=3).keys(), [b"three"], "the database of the address")
        check_equal(here.dbsize(), 0, "others")
        a.ok("import", "--from-redis", f"redis://app@127.0.0.1:{port}", env={"REDISCLI_AUTH": "pa:ss"})
        check_equal(here.keys(), [b"zero"], "all databases")
        said = a.fails(1, "import", "--from-redis", f"rediss://app:pa%3Ass@127.0.0.1:{port}")
        check_contains(said, "this port does not speak TLS", "TLS to a plain port")
        check("ss@" not in said and "%3A" not in said, "no password in a message")
        said = a.fails(1, "import", "--from-redis", f"redis://app@{secure}", env={"REDISCLI_AUTH": "pa:ss"})
        check_contains(said, "this port speaks TLS; write rediss://", "plain text to a TLS port")
        here.flushall()
        a.ok("import", "--from-redis", f"rediss://app:pa%3Ass@{secure}/0", "--redis-ca", files / "ca.crt")
        check_equal(here.keys(), [b"zero"], "keys that came through TLS")


def scenario_lines_that_do_not_fit(lab):
    """a line that the node refuses is left out and named; its batch counts once, also when it is loaded again; --strict stops there"""
    a = lab.node("a", "--max-value", "1MiB")
    lines = [{"key": f"hits:{i}", "type": "counter", "value": i} for i in range(1, 6)]
    lines[2] = {"key": "large", "type": "string", "value": "x" * 1_100_000}
    path = lab.path / "lines.ndjson"
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    batch = ["--batch-bytes", "4000000"]  # one for all lines
    said = a.kvctl("import", path, "--session", "one", *batch)
    check_equal(said.returncode, 7, said.stderr)
    check_contains(said.stderr, 'the limit is 1048576 (--max-value): "line 3: large"', "the reason")
    check_contains(said.stderr, "imported 4 lines", "the summary")
    a.fails(7, "import", path, "--session", "one", *batch)
    check_equal([a.ok("get", f"hits:{i}") for i in (1, 2, 4, 5)], ["1", "2", "4", "5"], "counters")
    check_contains(a.fails(7, "import", path, "--strict", *batch), "lines 1 to 5", "the message with --strict")


def scenario_restore_of_a_redis_dump(lab):
    """MIGRATE of a Redis moves keys of every type into a node, and RESTORE takes its DUMP"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    here = client(a.doors["resp"])
    with Redis() as redis:
        there = client(redis.address)
        pipe = there.pipeline()
        pipe.set("text", "x" * 1000, ex=1000).rpush("list", *range(500)).sadd("set", "a", "b").hset("hash", "f", 1)
        pipe.zadd("zset", {"a": 1.5}).xadd("stream", {"f": 1}, id="5-1").execute()
        keys = sorted(there.keys())
        dumps = {key: there.dump(key) for key in keys}
        host, port = a.doors["resp"].rsplit(":", 1)
        there.execute_command("MIGRATE", host, port, "", 0, 10_000, "KEYS", *keys)
        check_equal((there.dbsize(), sorted(here.keys())), (0, keys), "keys")
        looks = [here.get("text"), here.llen("list"), here.smembers("set"), here.hgetall("hash")]
        looks += [here.zscore("zset", "a"), here.xrange("stream")]
        check_equal(looks, [b"x" * 1000, 500, {b"a", b"b"}, {b"f": b"1"}, 1.5, [(b"5-1", {b"f": b"1"})]], "values")
        check(990 < here.ttl("text") <= 1000, "the deadline comes along")
        for key, dump in dumps.items():
            here.restore(key, 0, dump, replace=True)
        check_equal((here.llen("list"), here.ttl("text")), (500, -1), "values after RESTORE")


def scenario_migrate_out_of_a_redis_cluster(lab):
    """MIGRATE of a Redis Cluster moves a key into a node"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    with Redis("--cluster-enabled", "yes", "--cluster-port", free_address().rsplit(":", 1)[1]) as redis:
        there = client(redis.address)
        there.execute_command("CLUSTER ADDSLOTSRANGE", 0, 16383)
        eventually(lambda: there.execute_command("CLUSTER INFO")["cluster_state"] == "ok", "the cluster serves")
        there.set("text", "from a cluster")
        host, port = a.doors["resp"].rsplit(":", 1)
        there.execute_command("MIGRATE", host, port, "text", 0, 10_000)
        check_equal((there.dbsize(), client(a.doors["resp"]).get("text")), (0, b"from a cluster"), "the key")


def scenario_a_dump_goes_on_where_it_was(lab):
    """import FILE --journal, killed on its way, loads only the rest"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    here = client(a.doors["resp"])
    journal = lab.path / "journal"
    with Redis() as redis:
        there = client(redis.address)
        there.mset({f"key:{i}": i for i in range(100_000)})
        there.save()
        dump = pathlib.Path(redis.directory) / "dump.rdb"
        command = [BIN / "kvctl", "-n", a.doors["client"], "import", dump, "--journal", journal]
        with subprocess.Popen([*command, "--rate", "15000"], stderr=subprocess.DEVNULL) as process:
            eventually(lambda: journal.exists() and journal.read_text().count("\n") > 4, "a part is loaded", step=0.005)
            process.kill()
        said = subprocess.run([*command, "-o", "json"], capture_output=True, text=True, timeout=60, check=True).stdout
        check(json.loads(said)["keys"] <= 70_000, f"the second run loads only the rest: {said}")
        check_equal(here.dbsize(), 100_000, "keys")
        check(not journal.exists(), "nothing is left to go on with")


def scenario_journals_and_backups_replace_nothing_else(lab):
    """--journal and backup refuse a file that is no journal and no backup, and leave it as it is"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    notes = lab.path / "notes.txt"
    notes.write_text("milk\nbread\n")
    with Redis() as redis:
        client(redis.address).set("k", 1)
        client(redis.address).save()
        dump = lab.path / "mine.rdb"
        shutil.copy(pathlib.Path(redis.directory) / "dump.rdb", dump)
        lines = lab.path / "lines.ndjson"
        lines.write_text('{"key":"n","type":"counter","value":1}\n')
        for source in ([dump], ["--from-redis", redis.address], [lines]):
            for file in (dump, notes, lines):
                before = file.read_bytes()
                said = a.fails(1, "import", *source, "--journal", file)
                check_contains(said, f"{file.name} cannot be the journal: it is not a journal", "the reason")
                check_equal(file.read_bytes(), before, f"{file.name} after import {source[0]}")
        check_equal(client(a.doors["resp"]).dbsize(), 0, "nothing was loaded")
        a.ok("import", dump, "--journal", lab.path / "new")
        check(not (lab.path / "new").exists(), "the journal goes at the end")
    check_contains(a.fails(1, "backup", notes), "notes.txt exists and is not a backup", "a backup over a text")
    check_equal(notes.read_text(), "milk\nbread\n", "the text")
    pipe = lab.path / "pipe.backup"
    os.mkfifo(pipe)
    check_contains(a.fails(1, "backup", pipe), "is not a regular file", "a backup into a pipe")
    check(pipe.is_fifo(), "the pipe stays")
    link, target = lab.path / "link.backup", lab.path / "target.backup"
    link.symlink_to(target.name)
    for _ in range(2):  # the second one replaces the first one
        a.ok("backup", link)
        check(link.is_symlink() and target.is_file(), "a link is followed")
    check_contains(a.ok("backup", "verify", target), "valid", "the file behind the link")


def scenario_a_journal_of_lines_wants_a_session(lab):
    """lines whose journal exists are loaded again only with --session, which counts each once"""
    a = lab.node("a")
    path, journal = lab.path / "lines.ndjson", lab.path / "lines.done"
    path.write_text('{"key":"n","type":"counter","value":1}\n' * 1000)
    a.ok("import", path, "--journal", journal, "--session", "one")
    check_contains(a.fails(1, "import", path, "--journal", journal), "which would be loaded again", "without --session")
    a.ok("import", path, "--journal", journal, "--session", "one")
    check_equal(a.ok("get", "n"), "1000", "the counter")
    command = [BIN / "kvctl", "-n", a.doors["client"], "import", "-", "--retry-for", "0s", "--batch-lines", "10"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        process.stdin.write(path.read_bytes() * 20)  # it reads large pieces
        process.stdin.flush()
        eventually(lambda: int(a.ok("get", "n")) > 1500, "a part is loaded")
        a.kill()
        said = process.communicate(path.read_bytes(), timeout=60)[1].decode()
    check_contains(said, "only an import with --session ID can run again", "the advice without --session")


def scenario_a_session_after_a_mend(lab):
    """with one --session a corrected --key writes its keys, and a line that the node takes now counts without its neighbours"""
    a = lab.node("a")
    table, lines = lab.path / "people.csv", lab.path / "lines.ndjson"
    table.write_text("id,name\n1,Ada\n")
    for key in ("usr:{id}", "user:{id}"):
        a.ok("import", table, "--key", key, "--session", "one")
    check_equal(client(a.doors["resp"]).hget("user:1", "name"), b"Ada", "the key of the second run")
    lines.write_text('{"key":"taken","type":"counter","value":1}\n' + '{"key":"n","type":"counter","value":1}\n' * 9)
    client(a.doors["resp"]).sadd("taken", "x")
    for exit_code in 7, 0:
        check_equal(a.kvctl("import", lines, "--session", "two").returncode, exit_code, "the exit code")
        check_equal(a.ok("get", "n"), "9", "the counter")
        taken = client(a.doors["resp"]).type("taken")
        a.ok("del", "taken")
    check_equal(taken, b"string", "the key of the line that was refused at first")


def scenario_an_export_that_fails(lab):
    """an export without room leaves the earlier file, and one that ends well keeps the mode of that file"""
    a, file = lab.node("a"), lab.path / "out" / "all.ndjson"
    file.parent.mkdir()
    file.write_text("earlier")
    file.chmod(0o640)
    client(a.doors["resp"]).set("large", "x" * 100_000)
    command = ["sh", "-c", 'ulimit -f 8 && exec "$@"', "sh", BIN / "kvctl", "-n", a.doors["client"], "export", file]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    check_contains(done.stderr, "File too large", "an export without room")
    check_equal((file.read_text(), os.listdir(file.parent)), ("earlier", [file.name]), "the directory")
    a.ok("export", file)
    check_equal((json.loads(file.read_text())["key"], file.stat().st_mode & 0o777), ("large", 0o640), "the new file")
    with open(file, "w+b") as held:
        subprocess.run([*command[4:-1], f"/proc/self/fd/{held.fileno()}"], pass_fds=[held.fileno()], timeout=60, check=True)
        check_equal(json.loads(held.read())["key"], "large", "the file behind a descriptor")


def scenario_a_table_replaces_keys(lab):
    """the first row of a key replaces what is here, later rows of the file add to it; JSON does the same"""
    a = lab.node("a")
    here = client(a.doors["resp"])
    table = "id,name,phone\n1,Ada,555\n"
    a.ok("import", "-", "--key", "id", stdin=table)
    here.expire("1", 1000)
    a.ok("import", "-", "--key", "id", stdin=table.replace("555", ""))
    check_equal((here.hgetall("1"), here.ttl("1")), ({b"name": b"Ada"}, -1), "a row with an empty cell")
    said = a.kvctl("import", "-", "--key", "id", "--batch-lines", "1", stdin=table + "1,,556\n1,Bo,\n")
    check_contains(said.stderr, "records with the key of an earlier one: 2", "the note")
    check_equal(here.hgetall("1"), {b"name": b"Bo", b"phone": b"556"}, "three rows with one key")
    here.rpush("h", "of another type")
    a.ok("import", "-", stdin='{"h": {"a": 1, "b": 2}, "l": [1]}')
    a.ok("import", "-", stdin='{"h": {"a": 3}, "l": [2]}')
    check_equal((here.hgetall("h"), here.lrange("l", 0, -1)), ({b"a": b"3"}, [b"2"]), "members of an object")
    said = a.fails(1, "import", "-", stdin='{"a": 1,\n"a": 2}')
    check_contains(said, 'line 2: the field "a" occurs twice', "a name that occurs twice")
    check_contains(a.fails(1, "import", "-", "--key", "u:{id", stdin=table), "a brace is opened and never closed", "a brace")


def scenario_an_export_to_a_slow_reader(lab):
    """an export keeps its snapshot while its reader rests for longer than the node waits for a request"""
    a = lab.node("a")
    client(a.doors["resp"]).mset({f"key:{i}": "v" * 1000 for i in range(3000)})
    with subprocess.Popen([BIN / "kvctl", "-n", a.doors["client"], "export"], stdout=subprocess.PIPE) as export:
        lines = [export.stdout.readline()]
        time.sleep(33)
        lines += export.stdout.readlines()
    check_equal((export.returncode, len(set(lines)), len(lines)), (0, 3000, 3000), "exit code and lines")


def scenario_options_are_used_or_refused(lab):
    """each option of import, export, backup and restore does something, or is refused with a reason"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    here = {db: client(a.doors["resp"], db=db) for db in (0, 3, 4, 9)}
    with Redis() as redis:
        for db in (3, 4):
            client(redis.address, db=db).set("k", db)
        client(redis.address).save()
        folder = pathlib.Path(redis.directory)
        dump = folder / "dump.rdb"
        server = ["--from-redis", redis.address]
        for words, reason in (
            ([*server, "--db", "3"], "--db requires FROM:TO: 3:3"),
            ([dump, "--db", "3"], "--db requires FROM:TO: 3:3"),
            ([*server, "--db", "3:9,4:9"], "two databases would become database 9"),
            ([*server, "--db", "3:8,3:9"], "database 3 can only go to one place"),
            ([*server, "--until-caught-up"], "--from-redis ADDR --follow"),
            ([*server, "--fresh"], "--from-redis ADDR --follow"),
            ([dump, "--follow"], "a file does not change"),
            ([dump, "--key", "id"], "--key applies only to JSON and tables"),
            ([dump, "--session", "one"], "--session applies only to lines, JSON and tables"),
            ([dump, "--dry-run", "--journal", lab.path / "j"], "--dry-run loads nothing"),
            ([*server, "--redis-cert", "x.crt"], "--redis-cert and --redis-key must be given together"),
        ):
            check_contains(a.fails(2, "import", *words), reason, f"import {words}")
        check_contains(a.fails(1, "import", folder), f"kvctl import {dump}", "a directory")
        a.ok("import", dump, "--db", "3:3,4:9")
    check_equal((here[3].get("k"), here[9].get("k")), (b"3", b"4"), "chosen databases")
    check_equal([json.loads(line)["db"] for line in a.ok("export", "--db", "9").splitlines()], [9], "an export of one")
    check_contains(a.fails(2, "export", "--db", "9", "--to-redis", free_address()), "copies all databases", "to a Redis")
    check_contains(a.fails(2, "export", lab.path / "x", "--to-redis", free_address()), "either a file or", "two places")
    exported = lab.path / "out.ndjson"
    for _ in range(2):  # the second one replaces the first one
        a.ok("export", exported)
        check_equal(len(exported.read_text().splitlines()), 2, "lines of an export")
    done = run_kvctl("-n", free_address(), "export", exported)
    check_equal((done.returncode, len(exported.read_text().splitlines())), (4, 2), "an export without a node keeps the file")
    backup = lab.path / "all.backup"
    check_contains(a.fails(2, "backup", backup, "--db", "9"), "`kvctl restore --db N` takes one", "a backup")
    a.ok("backup", backup)
    here[0].flushall()
    a.ok("restore", backup, "--db", "9")
    check_equal((here[3].dbsize(), here[9].get("k")), (0, b"4"), "a restore of one database")
    check_contains(a.fails(3, "restore", backup, "--db", "7"), "no key in database 7", "an empty database")
