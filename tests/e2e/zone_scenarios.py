"""Zones on real nodes: --zone, --compress-zones, kvctl strong lead, and the procedures of docs/operate/regions.md."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import threading
import time

import manual
from certificates import Authority
from harness import check, check_contains, check_equal, check_in_time, eventually
from manual import section
from procedure_scenarios import run_once_possible
from relay import SlowLink, distant_nodes
from resp_client import OK, Closed
from strong_scenarios import Client, add_rule, ask, ids_drawn_at, strong_status
from three_regions import Regions

COMPRESS = "--compress-zones"


def members_of(node):
    return {member["name"]: member for member in node.status()["members"]}


def scenario_display(lab):
    """status, metrics, INFO, HELLO and CONFIG GET show the zone; a link is compressed only if the zones differ and both sides want it"""
    check_contains(lab.prepare("x", COMPRESS).refuses_to_start(2), "needs --zone", "compression without a zone")
    check_contains(lab.prepare("y", "--zone", "eu west").refuses_to_start(2), "is not a name", "a bad zone")
    a = lab.node("a", "--zone", "eu", COMPRESS)
    others = {"near": ["--zone", "eu", COMPRESS], "far": ["--zone", "us", COMPRESS], "plain": ["--zone", "us"], "none": []}
    nodes = {name: lab.node(name, *flags, join=[a]) for name, flags in others.items()}
    a.ok("set", "k", "text " * 10_000)
    a.wait_converged()
    eventually(lambda: members_of(a)["far"]["bytes_before_compression"] > 50_000, "the status counts the value")
    check_equal({name: (one["zone"], one["compressed"], one["bytes_after_compression"] > 0) for name, one in members_of(a).items()},
                {"near": ("eu", False, False), "far": ("us", True, True), "plain": ("us", False, False), "none": ("", False, False)},
                "the zones and links")  # fmt: skip
    check(re.search(r"\nzone eu: a, near\nzone us: far \(compressed\), plain; \d+ bytes were sent there as \d+ bytes\n", a.ok("status")),
          f"kvctl status shows the zones: {a.ok('status')}")  # fmt: skip
    eventually(lambda: a.metric_of("far", "compression_input_bytes_total") > 50_000, "the metrics count the value")
    check(a.metric_of("far", "compression_output_bytes_total") < a.metric_of("far", "compression_input_bytes_total") - 45_000, "the gain")
    for series in r'starling_info\{.*zone="eu"', r'starling_peer_info\{peer="far".*zone="us"':
        check(any(re.match(series, name) for name in a.metrics()), f"the metric {series}")
    for node, zone in (a, b"eu"), (nodes["none"], b""):
        check_contains(ask(node, "INFO server"), b"\r\navailability_zone:" + zone + b"\r\n", "INFO")
        check_equal(ask(node, "HELLO 2")[14:], [b"availability_zone", zone] if zone else [], "the end of HELLO")
        check_equal(ask(node, "CONFIG GET availability-zone"), [b"availability-zone", zone], "CONFIG GET")
    nodes["far"].stop()
    eventually(lambda: members_of(a)["far"]["state"] == "down", "far has gone")
    check_equal(members_of(a)["far"]["zone"], "us", "the zone of a member that is down")


def scenario_large_values(lab):
    """64 MiB cross a compressed link with TLS while clients are served, and a node that stops sends its last writes"""
    authority, nodes = Authority(lab), []
    for name in "eu", "us":
        nodes.append(authority.node(lab, name, "--zone", name, COMPRESS, "--max-value", "32M", "--memory", "1G", join=nodes[:1]))
    eu, us = nodes
    eu.wait_converged()
    values = {b"zeros": bytes(32 << 20), b"letters": os.urandom(16 << 20).hex().encode()}
    writer, clients, longest = Client(eu), [Client(eu), Client(us)], 0
    for key, value in values.items():
        check_equal(writer.ask(b"SET", key, value), OK, "a large write")
    while clients[1]("EXISTS zeros letters") < 2:
        for client in clients:
            begun = time.monotonic()
            client("PING")
            longest = max(longest, time.monotonic() - begun)
    eu.wait_converged()
    check_equal(writer.ask(b"SET", b"last", values[b"letters"][: 2 << 20]), OK, "the last write")
    for client in writer, clients[0]:
        client.close()
    eu.stop()
    eventually(lambda: clients[1]("STRLEN last") == 2 << 20, "the last write arrives")
    check_in_time(longest < 2, f"a client waited for {longest:.1f} s")
    return f"the longest PING took {longest * 1000:.0f} ms"


def scenario_narrow_link(lab):
    """a compressed block that takes longer than the peer timeout on a link of 64 kbit/s does not end the connection"""
    with distant_nodes(lab, "ab", SlowLink(0.01, 8000), [COMPRESS, "--peer-timeout-ms", "4000"]) as (a, b):
        for node in a, b:
            node.start("--zone", node.name)
        a.wait_converged()
        a.ok("set", "k", os.urandom(55_000).hex())
        eventually(lambda: ask(b, "STRLEN k") == 110_000, "the value arrives")
        check_in_time("has been silent" not in b.log(), "b has closed the link")


def scenario_strangers_take_no_memory(lab):
    """connections without a Hello get no compressor"""
    a = lab.node("a", "--zone", "eu", COMPRESS)
    before = a.peak_memory_mib()
    with contextlib.ExitStack() as connections:
        for _ in range(500):
            connections.enter_context(a.connect("peer")).recv(1)
        check(a.peak_memory_mib() < before + 20, f"500 connections took {a.peak_memory_mib() - before:.0f} MiB")


def scenario_leader(lab):
    """the chosen voter leads, and with `lead auto` the leader moves to its callers; no request fails"""
    with Regions(lab, [COMPRESS]) as regions:
        eu1, us1, ap1 = nodes = regions.start(members=1)
        check_contains(eu1.fails(7, "strong", "lead", "eu1"), "no voters", "a leader without voters")
        add_rule(nodes)
        check_contains(eu1.fails(7, "strong", "lead", "nobody"), '"nobody"', "an unknown name")
        with ids_drawn_at(*nodes):
            for leader in ap1, us1, eu1:
                check_contains(us1.ok("strong", "lead", leader.name), f"leader  {leader.name},", "the output of lead")
        check_contains(us1.ok("strong", "lead", "auto"), "follows the callers", "the output of lead auto")
        with ids_drawn_at(ap1):
            eventually(lambda: strong_status(ap1)["leader"] == "ap1", "the leader moves to its callers", step=1)
        check_contains(eu1.log(), "hands the strong keys over to ap1", "the log of the old leader")
        check_equal(json.loads(ap1.ok("strong", "lead", "us1", "-o", "json"))["follows_callers"], False, "the mode after lead NODE")


@contextlib.contextmanager
def load_at(nodes, written, ids):
    """Adds acknowledged elements to `written`, and strong IDs to `ids`. Only a node that is killed may fail an ordinary write."""
    end, numbers = threading.Event(), itertools.count()

    def work(node, is_strong):
        with contextlib.closing(Client(node)) as client, contextlib.suppress(Closed, OSError):
            while not end.wait(0.02):
                if not is_strong:
                    element = f"{time.monotonic_ns()}-{next(numbers)}"
                    check_equal(client(f"SADD written {element}"), 1, f"an ordinary write at {node.name}")
                    written.add(element.encode())
                elif isinstance(reply := client("INCR lock:id"), int):
                    ids.append(reply)
            return
        node.process.wait(5)

    def await_progress():
        goals = len(written) + 20, len(ids) + 5
        eventually(lambda: len(written) > goals[0] and len(ids) > goals[1], "both kinds of keys are written")

    with concurrent.futures.ThreadPoolExecutor(2 * len(nodes)) as pool:
        jobs = [pool.submit(work, node, is_strong) for node in nodes for is_strong in (False, True)]
        try:
            await_progress()
            yield await_progress
            await_progress()
        finally:
            end.set()
    for job in jobs:
        job.result()


def commands(heading):
    return [command for command, _ in manual.transcript(section(heading))]


def scenario_lose_a_region(lab):
    """under load, a region with the leader is lost, returns, is lost for good and is rebuilt, by the commands of the page"""
    with Regions(lab, [COMPRESS]) as regions:
        regions.start()
        eu2, us2, ap2 = (regions.nodes[name] for name in ("eu2", "us2", "ap2"))
        written, ids = set(), []

        def follow(heading):
            for command in commands(heading):
                run_once_possible(us2, command)

        follow("Place the voters")
        follow("Choose the leader")
        us2.ok("strong", "lead", "ap1")
        with load_at([eu2, us2, ap2], written, ids) as await_progress:
            for node in regions.of("ap"):
                node.kill()
            await_progress()
            follow("A region is down")
            for node in regions.of("ap"):
                node.start()
        follow("The region returns")
        check_equal(set(ask(ap2, "SMEMBERS written")) >= written, True, "all acknowledged writes are in the region that has returned")

        us2.ok("strong", "lead", "ap1")
        with load_at([eu2, us2], written, ids) as await_progress:
            for node in regions.of("ap"):
                node.kill()
            await_progress()
            follow("The region is lost for good")
            for name in "ap1", "ap2", "ap3":
                regions.prepare(name, join="eu1").start()
            regions.await_links()
        follow("Rebuild the region")
        for node in regions.nodes.values():
            check_equal(set(ask(node, "SMEMBERS written")) >= written, True, f"all acknowledged writes are at {node.name}")
        for name in "ap2", "ap3":
            sources = set(re.findall(r"takes over the state of (\w\w)", regions.nodes[name].log()))
            check_in_time(sources == {"ap"}, f"{name} has copied from {sources}")
        check_equal(len(ids), len(set(ids)), "the number of different IDs")
        check(ask(regions.nodes["ap3"], "INCR lock:id") > max(ids), "the next ID is new")
        check_equal([voter["name"] for voter in strong_status(eu2)["voters"] if voter["connected"]], ["ap1", "eu1", "us1"], "the voters")
