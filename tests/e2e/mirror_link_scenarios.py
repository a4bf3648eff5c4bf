"""kvctl mirror makes progress on any link that carries bytes, and its traffic and memory are bounded."""

import contextlib
import itertools
import pathlib
import random
import re
import socket
import threading
import time

from expiry_scenarios import HOUR, clock_off, three_nodes
from feeds import Service, addresses, run_all
from harness import check, check_contains, check_equal, check_in_time, eventually, freeze
from relay import SlowLink, relay
from shards import ask

RETENTION = "--feed-retention", "1h"
BOTH = "--down", "catalog:", "--up", "shop:"


def text(size):
    return random.randbytes(size // 2).hex()


def hub_and_edge(lab, *flags):
    return lab.node("hub", *RETENTION, *flags), lab.node("edge", *RETENTION, *flags)


@contextlib.contextmanager
def mirror_over(lab, link, edge, hub, *options):
    with relay(addresses(hub), link.pass_on) as address:
        with Service(lab, "-n", addresses(edge), "mirror", "--hub", address, *options) as mirror:
            yield mirror


@contextlib.contextmanager
def repeated(step, pause):
    """Runs the step again and again, beside the block."""
    is_over = threading.Event()

    def loop():
        while not is_over.wait(pause):
            step()

    thread = threading.Thread(target=loop)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def bytes_within(link, seconds):
    before = link.bytes
    time.sleep(seconds)
    return link.bytes - before


def scenario_slow_and_distant_link(lab):
    """at 64 kbit/s with round trips of 600 ms, many keys arrive, and so do values that need longer than any timeout"""
    hub, edge = hub_and_edge(lab)
    run_all(hub, ("SET", "catalog:large", text(160_000)), *(("SET", f"catalog:{number}", text(500)) for number in range(100)))
    run_all(edge, ("SET", "shop:large", text(140_000)), *(("HSET", "shop:h", number, text(100)) for number in range(100)))
    link = SlowLink(0.3, 8000)
    with mirror_over(lab, link, edge, hub, *BOTH) as mirror:
        eventually(lambda: len(ask(edge, "KEYS", "catalog:*")) == 101, "the catalog arrives", seconds=180, step=0.5)
        eventually(lambda: ask(hub, "DBSIZE") == 103 and ask(hub, "HLEN", "shop:h") == 100, "the uploads arrive", seconds=180, step=0.5)
        check_in_time("trying again" not in mirror.notes(), "a request has timed out")


class FlappingLink(SlowLink):
    """Each connection breaks after so many seconds."""

    def __init__(self, lifetime, *speed):
        super().__init__(*speed)
        self.lifetime = lifetime

    def pass_on(self, client, server):
        def cut():
            for end in client, server:
                with contextlib.suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)

        timer = threading.Timer(self.lifetime, cut)
        timer.start()
        super().pass_on(client, server)
        timer.cancel()


def scenario_link_that_keeps_breaking(lab):
    """a hash, a stream and a catalog arrive although no connection lives long enough for one of them"""
    hub, edge = hub_and_edge(lab)
    run_all(hub, *(("HSET", "catalog:h", number, text(200)) for number in range(1000)),
            *(("SET", f"catalog:{number}", text(1000)) for number in range(200)))  # fmt: skip
    run_all(edge, *(("XADD", "shop:x", "*", "f", text(200)) for _ in range(1000)))
    with mirror_over(lab, FlappingLink(2, 0.01, 50_000), edge, hub, *BOTH):
        eventually(lambda: ask(hub, "XLEN", "shop:x") == 1000, "the stream arrives", seconds=180, step=0.5)
        eventually(lambda: len(ask(edge, "KEYS", "catalog:*")) == 201, "the catalog arrives", seconds=180, step=0.5)
        eventually(lambda: ask(edge, "HLEN", "catalog:h") == 1000, "the hash arrives", seconds=180, step=0.5)


def scenario_busy_hub(lab):
    """beside 2 MB/s of writes to other keys, and steady ones to its own, a distant mirror keeps up"""
    hub, edge = hub_and_edge(lab)
    run_all(hub, *(("MSET", *(word for number in range(part, 50_000, 50) for word in (f"other:{number}", 1))) for part in range(50)))
    ticks, value = itertools.count(), text(100_000)
    with mirror_over(lab, SlowLink(0.3), edge, hub, "--down", "catalog:") as mirror:
        with repeated(lambda: run_all(hub, ("SET", "other:large", value), ("SET", "catalog:tick", next(ticks))), 0.05):
            mirror.await_note("all keys are compared")
            time.sleep(8)
            run_all(hub, "SET catalog:tea 3")
            written_at = time.monotonic()
            eventually(lambda: ask(edge, "GET", "catalog:tea"), "the key arrives")
            check_in_time(time.monotonic() - written_at < 5, f"the key took {time.monotonic() - written_at:.1f} s")


def scenario_frozen_hub_node(lab):
    """both directions move to another node of the hub when theirs stops answering"""
    (a, b), edge = lab.cluster("a", "b", flags=RETENTION), lab.node("edge", *RETENTION)
    with Service(lab, "-n", addresses(edge), "-t", "2s", "mirror", "--hub", addresses(a, b), *BOTH) as mirror:
        mirror.await_note("all keys are compared", 2)
        a.wait_converged()
        freeze(a.process)
        run_all(b, "SET catalog:tea 3")
        run_all(edge, "SET shop:sale 1")
        eventually(lambda: ask(edge, "GET", "catalog:tea") and ask(b, "GET", "shop:sale"), "both keys arrive")
        a.kill()


def scenario_changes_do_not_resend_keys(lab):
    """a changed element or TTL of a large collection, or a write to its copy, moves only that; then the link is quiet"""
    hub, edge = hub_and_edge(lab)
    owners = (hub, edge, "catalog:"), (edge, hub, "shop:")
    for owner, _, prefix in owners:
        for line in "HSET @h # ?", "SADD @s ?", "ZADD @z # ?", "XADD @x 1-# f ?":
            run_all(owner, *(line.replace("@", prefix).replace("#", str(number)).replace("?", text(100)) for number in range(1, 2000)))
    link = SlowLink(0)
    with mirror_over(lab, link, edge, hub, *BOTH, "--interval", "20ms") as mirror:
        mirror.await_note("all keys are compared", 2)
        eventually(lambda: bytes_within(link, 1) < 2000, "the first copy ends")
        before = link.bytes
        for owner, copy, prefix in owners:
            lines = ["HSET @h 1 new", "HDEL @h 2", "HEXPIRE @h 999 FIELDS 1 3", "SADD @s new", "ZADD @z 0 new", "XADD @x 2-0 f new",
                     "XDEL @x 1-5", *(f"EXPIRE @{key} 3600" for key in "hszx")]  # fmt: skip
            run_all(owner, *(line.replace("@", prefix) for line in lines))
            eventually(lambda: ask(copy, "TTL", f"{prefix}x") > 0, "the TTL arrives")
            run_all(copy, f"HSET {prefix}h 7 wrong", f"XDEL {prefix}x 1-9", f"PERSIST {prefix}z")
            eventually(lambda: ask(copy, "TTL", f"{prefix}z") > 0 and ask(copy, "XLEN", f"{prefix}x") == 1999, "the copy is repaired")
            for read in "HMGET @h 1 2 7", "HLEN @h", "SCARD @s", "ZSCORE @z new":
                check_equal(*(run_all(node, read.replace("@", prefix)) for node in (copy, owner)), read)
        check(link.bytes - before < 50_000, f"{link.bytes - before} bytes have crossed the link")
        time.sleep(1)
        check(bytes_within(link, 6) < 3000, "the idle mirror sends more than its polls")


def scenario_steady_writes_are_gathered(lab):
    """keys that change all the time cross the link once in each interval"""
    hub, edge = hub_and_edge(lab)
    link, ticks = SlowLink(0), itertools.count()
    with mirror_over(lab, link, edge, hub, "--up", "shop:") as mirror:
        mirror.await_note("all keys are compared")
        with repeated(lambda: run_all(edge, *(("SET", f"shop:{number}", next(ticks)) for number in range(100))), 0.05):
            eventually(lambda: bytes_within(link, 3) < 80_000 and ask(hub, "DBSIZE") == 100, "the traffic is that of three rounds")


def scenario_stream_that_grows_during_its_first_copy(lab):
    """a worker that follows with XREAD gets every entry, and afterwards only new entries cross the link"""
    hub, edge = hub_and_edge(lab)
    streams = [f"shop:requests:{number}" for number in range(8)]
    run_all(edge, *(f"SET shop:{number} 1" for number in range(2500)), *(("XADD", key, "*", "f", text(100)) for key in streams * 300))
    last, link, seen = dict.fromkeys(streams, b"0"), SlowLink(0.01), []

    def work():
        reply = ask(hub, "XREAD", "STREAMS", *last, *last.values())
        for key, entries in reply if isinstance(reply, list) else []:
            last[key.decode()] = entries[-1][0]
            seen.extend(entries)

    with repeated(work, 0.05), contextlib.ExitStack() as running:
        with repeated(lambda: run_all(edge, *(("XADD", key, "*", "f", 1) for key in streams)), 0.2):
            running.enter_context(mirror_over(lab, link, edge, hub, "--up", "shop:")).await_note("all keys are compared")
            eventually(lambda: bytes_within(link, 3) < 60_000, "the traffic falls to that of the new entries")
        total = sum(ask(edge, "XLEN", key) for key in streams)
        eventually(lambda: len(seen) == total, f"the worker has all {total} entries")


def scenario_hour_of_clock_skew(lab):
    """with clocks that differ by an hour, keys and fields keep their remaining TTLs in both directions, and the link gets quiet"""
    hub, edge = lab.node("hub", *RETENTION), lab.prepare("edge", *RETENTION)
    edge.environment = clock_off(-3600)
    owners = (hub, edge.start(), "catalog:"), (edge, hub, "shop:")
    lines = ["SET @s 1 EX 600", "HSET @h a 1 b 2", "HEXPIRE @h 600 FIELDS 1 a", "XADD @x * f 1", "EXPIRE @x 600", "RPUSH @l a",
             "EXPIRE @l 600"]  # fmt: skip
    link = SlowLink(0)

    def write(name):
        for owner, _, prefix in owners:
            run_all(owner, *(line.replace("@", prefix + name) for line in lines))

    def ttls(node, name):
        return [*(ask(node, "TTL", name + key) for key in "sxl"), *ask(node, "HTTL", name + "h", "FIELDS", 1, "a")]

    write("early:")
    with mirror_over(lab, link, edge, hub, *BOTH) as mirror:
        mirror.await_note("all keys are compared", 2)
        write("late:")
        for (_, copy, prefix), name in itertools.product(owners, ("early:", "late:")):
            eventually(lambda: all(400 < ttl <= 602 for ttl in ttls(copy, prefix + name)), f"the TTLs of {prefix}{name}")
        eventually(lambda: bytes_within(link, 3) < 2000, "the link gets quiet")
        check_contains(mirror.notes(), "the clock of the hub is 3", "the note")


def scenario_hub_node_with_wrong_clock(lab):
    """keys keep their TTLs in both directions if only the mirror's node of the hub has a wrong clock"""
    *_, wrong = three_nodes(lab, -HOUR)
    edge = lab.node("edge")
    ask(wrong, "SET", "catalog:s", "1", "EX", "1800")
    ask(edge, "SET", "shop:s", "1", "EX", "1800")
    edge.ok("mirror", "--hub", wrong.doors["client"], *BOTH, "--once")
    ttls = [ask(node, "TTL", key) for node in (edge, wrong) for key in ("catalog:s", "shop:s")]
    check(all(1500 < ttl <= 1802 for ttl in ttls), f"the TTLs are {ttls}")


def scenario_copy_that_undoes_its_repairs(lab):
    """a worker that deletes its entry at the hub gets it back a few times; the key is then named, and new entries still arrive"""
    hub, edge = hub_and_edge(lab)
    run_all(edge, "XADD shop:requests 1-1 pay 10")
    deletes = []
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(hub), "--up", "shop:") as mirror:
        with repeated(lambda: deletes.append(ask(hub, "XDEL", "shop:requests", "1-1")), 0.1):
            mirror.await_note("cannot copy shop:requests: the copy changes after each repair")
            check(sum(deletes) <= 8, f"the worker has had the entry {sum(deletes)} times")
        mirror.restart()
        mirror.await_note("shop:requests is copied now")
        run_all(edge, "XADD shop:requests 2-1 pay 5")
        eventually(lambda: ask(hub, "XLEN", "shop:requests") == 2, "both entries are at the hub")


def scenario_memory_with_large_values(lab):
    """64 lists of 600 kB and a hash of 30 MB take the mirror to less than 60 MiB"""
    hub, edge = hub_and_edge(lab)
    for number in range(64):
        run_all(edge, ("RPUSH", f"shop:list:{number}", *(text(6000) for _ in range(100))), ("HSET", "shop:h", number, text(500_000)))
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(hub), "--up", "shop:") as mirror:
        mirror.await_note("all keys are compared")
        eventually(lambda: (ask(hub, "DBSIZE"), ask(hub, "HLEN", "shop:h")) == (65, 64), "all keys arrive")
        time.sleep(2)
        (peak_kib,) = re.findall(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{mirror.process.pid}/status").read_text())
        check(int(peak_kib) < 60 << 10, f"the mirror has used {peak_kib} KiB")
