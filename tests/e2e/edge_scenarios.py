"""kvctl mirror between an edge and its hub, the commands of docs/operate/edge.md, and the tutorial."""

import collections
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import time

from certificates import Authority
from feeds import Link, Service, addresses, run_all
from harness import BIN, ROOT, check, check_contains, check_equal, cut_off, eventually, free_address, need_program, tls_environment
from shards import ShardedCluster, ask
from systemd_scenarios import settings
from tutorial_scenarios import blocks, commands_and_outputs

RETENTION = "--feed-retention", "1h"
PREFIXES = "--down", "catalog:", "--up", "shop:", "--interval", "20ms"


def mirror(lab, edge, hub, *more):
    return Service(lab, "-n", addresses(edge), "mirror", "--hub", hub, *PREFIXES, *more)


def contents(nodes, prefix):
    """key -> (type, expiry time, value), for the keys of these nodes."""
    found = {}
    for node in nodes:
        for key in ask(node, "KEYS", f"{prefix}*"):
            kind, expiry, dump = run_all(node, ("TYPE", key), ("PEXPIRETIME", key), ("DUMP", key))
            found[key] = kind, round(expiry / 1000), ask(node, "XRANGE", key, "-", "+") if kind[1] == b"stream" else dump
    return found


def await_equal(owners, copies, prefix):
    """The owner must not change meanwhile."""
    expected = contents(owners, prefix)
    check(expected, f"the owner has no keys of {prefix}")
    eventually(lambda: contents(copies, prefix) == expected, f"the copy of {prefix} equals its owner", step=0.1)
    check_equal(contents(owners, prefix), expected, "the keys of the owner")


def write_all_types(node, prefix):
    later = int(time.time() + 3600) * 1000
    lines = ["SET @s text", f"SET @ttl 1 PXAT {later}", "INCRBY @n 5", "HSET @h a 1 b 2", f"HPEXPIREAT @h {later} FIELDS 1 a",
             "SADD @set a b", f"PEXPIREAT @set {later}", "ZADD @z 1.5 a 2 b", "RPUSH @l a b c", "PFADD @hll a b", "SETBIT @bits 9 1",
             'JSON.SET @json $ {"n":1,"a":[1.5]}', "CRDT.RWADD @rw a b", "CRDT.DWENABLE @dw",
             *(f"XADD @x 1-{number} f {number}" for number in range(1, 250)), "XADD @empty MAXLEN 0 5-5 f v"]  # fmt: skip
    run_all(node, *(line.replace("@", prefix) for line in lines))
    node.ok("flag", f"{prefix}flag", "on")


def change_all_types(node, prefix):
    lines = ["DEL @s", "PERSIST @ttl", "INCR @n", "HDEL @h b", "HSET @h c 3", "SREM @set a", "ZINCRBY @z 1 a", "LPOP @l", "PFADD @hll c",
             "XTRIM @x MAXLEN 120", "XADD @x 2-0 f last", "DEL @bits", "SADD @bits other-type",
             "JSON.NUMINCRBY @json $.n 1", "CRDT.RWREM @rw a", "CRDT.DWDISABLE @dw"]  # fmt: skip
    run_all(node, *(line.replace("@", prefix) for line in lines))


def scenario_all_types(lab):
    """all types go up and down, also after an outage; other writes to a copy are undone, and its consumer groups stay"""
    hub, edge, link = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION), Link()
    owners = (hub, edge, "catalog:"), (edge, hub, "shop:")
    for owner, _, prefix in owners:
        write_all_types(owner, prefix)
    run_all(hub, "SET private 1")
    with link.to(hub) as address, mirror(lab, edge, address) as service:
        service.await_note("all keys are compared", 2)
        for owner, copy, prefix in owners:
            await_equal([owner], [copy], prefix)
        run_all(hub, "XGROUP CREATE shop:x workers 0")
        with link.down():
            for owner, copy, prefix in owners:
                change_all_types(owner, prefix)
                run_all(copy, f"SET {prefix}intruder 1", f"HSET {prefix}h a changed", f"XDEL {prefix}x 1-200", f"DEL {prefix}z")
            service.await_note("trying again", 2)
        for owner, copy, prefix in owners:
            await_equal([owner], [copy], prefix)
        check_equal(len(ask(hub, "XINFO", "GROUPS", "shop:x")), 1, "consumer groups at the hub")
        check("expired" not in service.notes(), "the mirror has compared all keys again")

        def is_quiet():
            before = ask(hub, "SESSION")
            time.sleep(1.5)
            return ask(hub, "SESSION") == before

        eventually(is_quiet, "the mirror stops writing")
    check_equal((ask(edge, "EXISTS", "private"), ask(hub, "KEYS", "starling*"), hub.status()["members"]), (0, [], []), "traces")


def scenario_offline_beyond_the_retention(lab):
    """an edge that was offline for longer than both logs reach converges, deletes included"""
    short = "--log-budget", "1", "--checkpoint-bytes", "4096"
    hub, edge = lab.node("hub", *short), lab.node("edge", *short)
    once = "mirror", "--hub", addresses(hub), *PREFIXES, "--once"
    for owner, prefix in (hub, "catalog:"), (edge, "shop:"):
        write_all_types(owner, prefix)
    edge.ok(*once)
    for owner, prefix in (hub, "catalog:"), (edge, "shop:"):
        change_all_types(owner, prefix)
        cursor = ask(owner, "CRDT.CHANGES", "NOW")[0]
        eventually(lambda: run_all(owner, ("SET", "filler", "x" * 5000)) and ask(owner, "CRDT.CHANGES", cursor)[0] == b"-",
                   "the cursor expires", step=0.2)  # fmt: skip
    done = edge.kvctl(*once)
    check_equal((done.returncode, done.stderr.count("all keys are compared")), (0, 2), f"exit code and comparisons: {done.stderr}")
    check_equal(contents([edge], "catalog:"), contents([hub], "catalog:"), "the catalog")
    check_equal(contents([hub], "shop:"), contents([edge], "shop:"), "the keys of the shop")


def scenario_kills(lab):
    """kills of the mirror, the edge and the nodes of the hub under load lose nothing; late entries of a stream arrive, too"""
    hub, edge = lab.cluster("a", "b", "c", flags=RETENTION), lab.node("edge", *RETENTION)
    chance = random.Random(1)

    def write(node, prefix):
        run_all(node, *(chance.choice(["SET @s:# #", "DEL @s:#", "INCR @n:#", "HSET @h f# #", "HDEL @h f#", "XADD @x * n #", "RPUSH @l #"])
                        .replace("@", prefix).replace("#", str(chance.randrange(20))) for _ in range(100)))  # fmt: skip

    with mirror(lab, edge, addresses(*hub)) as service:
        for victim in [service, edge, hub[0], service, hub[1], edge, hub[2], service]:
            for _ in range(3):
                write(edge, "shop:")
                write(chance.choice(hub), "catalog:")
                time.sleep(chance.random() / 20)
            victim.kill()
            victim.start()
        with cut_off(hub[2]):
            run_all(hub[2], "XADD catalog:x * late 1")
            time.sleep(0.01)
            run_all(hub[0], "XADD catalog:x * early 1")
            time.sleep(0.3)
        hub[0].wait_converged()
        await_equal(hub[:1], [edge], "catalog:")
        for node in hub:
            await_equal([edge], [node], "shop:")


def scenario_empty_disk(lab):
    """an edge with a new disk or after a flush never wipes the hub; --adopt brings its keys back, and a wrong hub wipes no edge"""
    hub, edge = lab.node("hub"), lab.node("edge")
    run_all(hub, "SET catalog:tea 3")
    write_all_types(edge, "shop:")
    kept = contents([edge], "shop:")

    def lose_disk():
        edge.kill()
        shutil.rmtree(edge.data)
        edge.start()

    for accident in lose_disk, lambda: run_all(edge, "SET shop:s text", "FLUSHALL"):
        with mirror(lab, edge, addresses(hub), "--adopt") as service:
            service.await_note("'shop:': all keys are compared")
        with mirror(lab, edge, addresses(hub)) as service:
            run_all(hub, "INCR catalog:version")
            await_equal([hub], [edge], "catalog:")
            check_equal(contents([edge], "shop:"), kept, "the keys of the edge")
            accident()
            check_equal(service.exit_code(), 7, "exit code")
            check_contains(service.notes(), "--adopt", "the advice")
        check_equal(contents([hub], "shop:"), kept, "the keys of the hub")

    run_all(edge, "SET shop:s newer", "HSET shop:h b newer", "XADD shop:x 9-0 f newer")
    once = "mirror", *PREFIXES, "--once", "--hub"
    edge.ok(*once, addresses(hub), "--adopt")
    for node in hub, edge:
        check_equal(run_all(node, "GET shop:s", "HMGET shop:h a b", "XLEN shop:x"), [b"newer", [b"1", b"newer"], 250], node.name)

    other = lab.node("other")
    down = "mirror", "--down", "catalog:", "--hub", addresses(other)
    check_contains(edge.fails(7, *down), "--overwrite", "another hub")
    check_equal(ask(edge, "GET", "catalog:tea"), b"3", "the catalog after the refusal")
    edge.ok(*down, "--overwrite")
    check_equal(ask(edge, "KEYS", "catalog:*"), [], "the catalog of the other hub")


def scenario_hub_with_shards_and_strong_keys(lab):
    """the keys of a prefix may lie in several shards, and be strong"""
    cluster, edge = ShardedCluster(lab, shards=2, flags=RETENTION), lab.node("edge")
    for node in cluster.nodes:
        node.ok("strong", "add", "--prefix", "shop:1", "--voters", node.name, "--wait")
    with mirror(lab, edge, addresses(cluster.nodes[0])):
        for turn in range(2):
            run_all(edge, *(f"HSET shop:{number} turn{turn} 1" for number in range(30)))
            for number in range(30):
                cluster.ask("RPUSH", f"catalog:{number}", turn)
            await_equal([edge], cluster.nodes, "shop:")
            await_equal(cluster.nodes, [edge], "catalog:")


def scenario_wrong_options(lab):
    """options that cannot work are refused with the reason"""
    edge = lab.node("edge")
    hub = "--hub", free_address()
    for options, reason in [(hub, "--down or --up"), (("--up", "a:"), "--hub requires"), ((*hub, "--up", "a", "--down", "ab"), "overlaps"),
                            ((*hub, "--up", "starling"), "overlaps"),
                            ((*hub, "--up", "a", "--hub-user", "u"), "--hub-password-file")]:  # fmt: skip
        check_contains(edge.fails(2, "mirror", *options), reason, str(options))
    check_contains(edge.fails(4, "mirror", *hub, "--up", "a", "--once"), hub[1], "an unreachable hub")
    itself = addresses(edge).replace("127.0.0.1", "localhost")
    check_contains(edge.fails(7, "mirror", "--hub", itself, "--up", "a"), "member of the hub", "a mirror to itself")
    run_all(edge, "CONFIG SET maxmemory-policy allkeys-lru maxmemory 10mb")
    check_contains(edge.fails(7, "mirror", *hub, "--up", "a"), "evicts", "an edge that evicts")


def scenario_flush_with_adopt_and_large_values(lab):
    """with --adopt the mirror goes on after a flush of the edge; the largest string, and a new TTL of a larger hash, pass"""
    hub, edge = lab.node("hub", "--max-value", "64K"), lab.node("edge", "--max-value", "64K")
    run_all(hub, ("SET", "catalog:max", "v" * 65536))
    run_all(edge, "SET shop:1 a")
    with mirror(lab, edge, addresses(hub), "--adopt") as service:
        service.await_note("all keys are compared", 2)
        run_all(edge, "FLUSHALL")
        service.await_note("all keys are compared", 4)
        check_equal(run_all(edge, "STRLEN catalog:max", "GET shop:1"), [65536, b"a"], "keys after the flush")
        run_all(hub, *(("HSET", "catalog:h", field, "v" * 60_000) for field in "abc"))
        eventually(lambda: ask(edge, "HLEN", "catalog:h") == 3, "the hash arrives")
        run_all(hub, "EXPIRE catalog:h 1000")
        eventually(lambda: ask(edge, "TTL", "catalog:h") > 0, "its TTL arrives")


def scenario_keys_beyond_the_limits(lab):
    """keys whose dumps exceed --max-value, or even the limit of a reply, are copied, repaired and adopted"""
    limits = "--max-value", "64K", "--output-limit", "8M"
    hub, edge = lab.node("hub", *limits), lab.node("edge", *limits)
    chance, later = random.Random(1), int(time.time() + 3600) * 1000
    short, long = ([chance.randbytes(size).hex() for _ in range(count)] for size, count in ((50, 2000), (30_000, 120)))
    run_all(edge, "JSON.SET shop:json $ []", *(("JSON.ARRAPPEND", "shop:json", "$", f'"{text}"') for text in long[:3]))
    for line in "HSET shop:h # ?", "SADD shop:set ?", "ZADD shop:z # ?", "RPUSH shop:l ?", "CRDT.RWADD shop:rw ?":
        run_all(edge, *(line.replace("#", str(number)).replace("?", text) for number, text in enumerate(short)))
    for line in "HSET shop:wide:h # ?", "RPUSH shop:wide:l ?", "XADD shop:wide:x 1-# f ?":
        run_all(edge, *(line.replace("#", str(number)).replace("?", text) for number, text in enumerate(long)))
    run_all(edge, f"HPEXPIREAT shop:h {later} FIELDS 1 7", *(f"PEXPIREAT shop:{key} {later}" for key in ("z", "l", "json", "wide:h")))
    check_contains(str(ask(edge, "DUMP", "shop:wide:h")), "ask for less", "a dump beyond the limit of a reply")

    def digest(node):
        reads = ("HGET shop:wide:h #", "LINDEX shop:wide:l #", "XRANGE shop:wide:x 1-# 1-#")
        wide = [run_all(node, *(read.replace("#", str(number)) for read in reads)) for number in range(len(long) + 1)]
        found = {**contents([node], "shop:[^w]"), "wide": (wide, round(ask(node, "PEXPIRETIME", "shop:wide:h") / 1000))}
        return {key: hash(str(value)) for key, value in found.items()}

    expected, once = digest(edge), ("mirror", "--hub", addresses(hub), "--up", "shop:", "--once")
    edge.ok(*once)
    check_equal(digest(hub), expected, "the first copy")
    run_all(hub, "HSET shop:h 1 wrong extra 1", "HPERSIST shop:h FIELDS 1 7", "SPOP shop:set 5", "SADD shop:set extra", "DEL shop:z",
            "SET shop:z text", "LSET shop:l 1500 wrong", "CRDT.RWADD shop:rw extra", f"CRDT.RWREM shop:rw {short[9]}",
            "JSON.ARRPOP shop:json", "HDEL shop:wide:h 5", "LPUSH shop:wide:l extra", "XDEL shop:wide:x 1-5")  # fmt: skip
    edge.ok(*once)
    check_equal(digest(hub), expected, "the repaired copy")

    run_all(edge, "FLUSHALL", ("RPUSH", "shop:l", *short[:300]), f"HSET shop:h 1 {short[1]}")  # as after a kill during --adopt
    edge.ok(*once, "--adopt")
    check_equal((digest(edge), digest(hub)), (expected, expected), "both sides after --adopt")


def scenario_the_unit_with_tls_and_a_user(lab):
    """the manual's user, certificate and unit mirror both prefixes, and that user reaches no other key"""
    need_program("systemd-analyze", "systemd")
    page, unit = ROOT / "docs/operate/edge.md", lab.path / "kvctl-mirror.service"
    unit.write_text((ROOT / "deploy/package" / unit.name).read_text().replace("/usr/bin/", f"{BIN}/"))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True, timeout=60)
    check_equal((done.returncode, [line for line in done.stderr.splitlines() if unit.name in line]), (0, []), "findings of systemd")
    authority = Authority(lab)
    hub, edge = authority.node(lab, "hub"), lab.node("edge")
    environment = {**os.environ, **tls_environment(authority.client), "KVCTL_NODE": addresses(hub), "PASSWORD": "secret",
                   "PATH": f"{BIN}:{os.environ['PATH']}"}  # fmt: skip
    subprocess.run(["sh", "-ec", blocks(page, "sh")[0]], cwd=lab.path, env=environment, check=True, capture_output=True)
    files = authority.directory / "shop17"
    (files / "password").write_text("secret\n")
    (options,) = re.findall(r'MIRROR_OPTIONS="(.*)"', blocks(page, "ini")[0].replace("\\\n", ""))
    options = re.sub(r"--hub \S+", f"--hub {addresses(hub)}", options).replace("/etc/starling/hub", str(files))
    command = shlex.split(dict(settings(unit.name))["ExecStart"].replace("$MIRROR_OPTIONS", options))[1:]
    hub.ok("set", "catalog:tea", "3")
    hub.ok("set", "shop18:secret", "1")
    write_all_types(edge, "shop17:")
    with Service(lab, "-n", addresses(edge), *command) as service:
        service.await_note("all keys are compared", 2)
        change_all_types(edge, "shop17:")
        eventually(lambda: hub.kvctl("type", "shop17:bits").stdout == "set\n", "the last change arrives")
        check_equal((ask(edge, "GET", "catalog:tea"), hub.ok("get", "shop17:n")), (b"3", "6"), "both directions")
    for prefix in "shop18:", "catalog:":
        run_all(edge, f"SET {prefix}mine 1")
        wrong = [word for word in command if word not in ("--down", "catalog:", "--adopt")]
        wrong[wrong.index("shop17:")] = prefix
        check_contains(edge.fails(7, *wrong, "--overwrite"), "no permission", f"an upload of {prefix}")


def scenario_the_tutorial_is_true(lab):
    """the commands of docs/guide/edge.md print what stands there: the hub ends with the latest reading and every alert"""
    for program, package in ("/usr/sbin/mosquitto", "mosquitto"), ("mosquitto_pub", "mosquitto-clients"), ("redis-cli", "redis-tools"):
        need_program(program, package)
    ports = collections.defaultdict(lambda: free_address().split(":")[1])
    environment = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "FAKETTY": "1"}
    shell = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=lab.path,
                             env=environment, start_new_session=True)  # fmt: skip

    def output_of(command):
        command = re.sub(r"(?:(?<=127\.0\.0\.1:)|(?<=-p ))\d+", lambda port: ports[port[0]], command)
        print(f"{command}\necho END", file=shell.stdin, flush=True)
        return "".join(iter(lambda: shell.stdout.readline() or "END\n", "END\n"))

    try:
        *typed, (last, _) = commands_and_outputs(ROOT / "docs/guide/edge.md")
        for command, shown in typed:
            if shown:  # a reader of the page is slower than the programs
                eventually(lambda: output_of(command) == shown, f"{command} prints {shown!r}", step=0.2)
            else:
                check_equal(output_of(command), "", command)
        output_of(last)
        check_equal(output_of("jobs -pr"), "", "processes at the end")
    finally:
        os.killpg(shell.pid, signal.SIGKILL)
        shell.communicate()
