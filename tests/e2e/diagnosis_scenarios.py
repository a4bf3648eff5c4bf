"""What doctor, status, top, wait and the web page tell about a cluster, and what they must not claim."""

import concurrent.futures
import contextlib
import datetime
import json
import pathlib
import signal
import subprocess
import threading

from browser import Browser, in_own_network
from certificates import Authority
from harness import BIN, Skip, check, check_contains, check_equal, eventually, freeze, need_program, tls_environment
from resp_client import Connection


def reports_of(node):
    """For each tool, a function that returns its output."""
    commands = {"doctor": ["doctor"], "status": ["status", "--no-digest"], "top": ["top"]}
    return {tool: lambda words=words: node.kvctl(*words).stdout for tool, words in commands.items()}


def await_report(report, what, wanted, unwanted=()):
    text = eventually(lambda: wanted in (said := report()) and said, f"{what} has {wanted!r}", step=0.2)
    check_equal([claim for claim in unwanted if claim in text], [], f"false claims of {what} in {text}")


@in_own_network
def scenario_table_of_states(lab):
    """each tool names each state of a cluster, and claims nothing that is false in it"""
    a, b, c = lab.cluster("a", "b", "c")
    moved, pair = lab.path / "moved", "b and c are not connected to each other"
    in_order = ["all have the same writes", "All members are connected"]
    states = [  # name, the change, a part of (doctor, status, top, page), false claims
        ("healthy", lambda: None, ("a serves clients", "asked a: ready", *in_order), ["unreachable", "not connected", "removed"]),
        ("a link between others is down", lambda: b.ok("partition", "c"), (f"warn  {pair}", pair, "partitioned", pair), in_order),
        ("the link is back", lambda: b.ok("heal"), ("a serves clients", "asked a: ready", *in_order), ["unreachable"]),
        ("a member is dead", c.kill, ("c is unreachable", "c is unreachable", "no answer from c", "does not reach c"),
         [*in_order, pair, "partitioned;", "all members serve", "will be removed"]),
        ("it is removed", lambda: eventually(lambda: b.kvctl("forget", "c").returncode == 0, "c is forgotten"),
         ["c was removed at 20"] * 4, ["c is unreachable", "no answer"]),
        ("the data directory is gone", lambda: a.data.rename(moved), ["the data directory was deleted or moved"] * 4,
         [*in_order, "a serves clients", "are free at", "another machine"]),
    ]  # fmt: skip
    with Browser() as browser:
        browser.open(f"http://{a.doors['http']}/")
        reports = {**reports_of(a), "page": lambda: browser.text("#state") + browser.text("#members")}
        for state, change, parts, false_claims in states:
            change()
            for (tool, report), part in zip(reports.items(), parts, strict=True):
                await_report(report, f"{tool} when {state}", part, false_claims)
    a.fails(7, "set", "k", "no start would find it")
    moved.rename(a.data)
    eventually(a.is_ready, "the node serves again with its directory")
    (a.data / "LOCK").unlink()
    eventually(lambda: "the data directory was deleted" in a.http("/readyz")[1], "the node notices an emptied directory")
    a.fails(7, "set", "k", "no start would find it")


def scenario_removal_is_announced(lab):
    """the tools and the log announce a removal by --away-limit a day ahead, and each member records it"""
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if library is None:
        raise Skip("three days need Debian package faketime")
    offset, nodes = lab.path / "offset", []
    offset.write_text("+0\n")
    for name in "abc":
        nodes.append(lab.prepare(name, join=nodes[:1]))
        nodes[-1].environment = {"LD_PRELOAD": str(library), "FAKETIME_TIMESTAMP_FILE": str(offset), "FAKETIME_CACHE_DURATION": "1",
                                 "FAKETIME_DONT_FAKE_MONOTONIC": "0"}  # fmt: skip
        nodes[-1].start()
    a, b, c = nodes
    b.wait_converged()
    c.kill()
    await_report(reports_of(a)["status"], "status", "c is unreachable", ["will be removed"])
    offset.write_text("+50h\n")
    for tool, report in {**reports_of(a), "log": b.log, "/health": lambda: b.http("/health")[1]}.items():
        await_report(report, tool, "c will be removed permanently (--away-limit), at the earliest in 21 h")
    check_contains(a.ok("status", "--no-digest"), "50 h ago", "status")
    offset.write_text("+73h\n")
    for node in a, b:
        await_report(node.log, f"the log of {node.name}", "it is removed permanently")
        await_report(reports_of(node)["status"], f"status at {node.name}", "c was removed at", ["will be removed"])
    removed_at = datetime.datetime.fromisoformat(a.status()["removed"][0]["at"])
    check(removed_at > datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=72), f"the time of the removal is {removed_at}")
    a.restart()
    check_contains(a.ok("status", "--no-digest"), "c was removed at", "status after a restart")
    c.launch()
    await_report(reports_of(c)["status"], "the member that returns", "after --away-limit")


def scenario_doctor_and_its_certificate(lab):
    """doctor warns when the certificate with which it connects is about to expire"""
    need_program("faketime", "faketime")
    authority = Authority(lab)
    a = authority.node(lab, "a")
    check_contains(a.kvctl("doctor").stdout, "ok    the client certificate", "doctor with a new certificate")
    sign = [BIN / "kvctl", "cert", "sign", "--client", "old", "--days", "1", "--dir", authority.directory]
    subprocess.run(["faketime", "-f", "-1430m", *sign], check=True, capture_output=True)
    said = a.kvctl("doctor", env=tls_environment(authority.directory / "old")).stdout
    check_contains(said, "warn  the client certificate", "doctor with ten minutes left")


def scenario_doctor_and_other_refusals(lab):
    """doctor does not take every TRYAGAIN for an overload"""
    a = lab.node("a")
    a.kvctl("redis", "EVAL", "return redis.error_reply('TRYAGAIN later')", "0")
    check_contains(a.ok("redis", "INFO", "errorstats"), "errorstat_TRYAGAIN", "the count of errors")
    await_report(reports_of(a)["doctor"], "doctor", "a serves clients", ["overloaded"])


def scenario_audit_of_strong_flushes(lab):
    """the node that got a flush logs its client, and so does the leader that ran it"""
    nodes = lab.cluster("a", "b", "c")
    nodes[0].ok("strong", "add", "--prefix", "lock:", "--voters", "a,b,c")
    leader = json.loads(nodes[0].ok("-o", "json", "strong", "status"))["leader"]
    for node in nodes:
        for words in [b"FLUSHALL"], [b"EVAL", b"return redis.call('FLUSHDB')", b"0"]:
            with contextlib.closing(Connection(node.doors["resp"], 2)) as client:
                address = client.ask(b"CLIENT", b"INFO").decode().split("addr=")[1].split()[0]
                check_equal(client.ask(*words), (b"+", b"OK"), "the flush")
            logged = [one.name for one in nodes for line in one.log().splitlines() if "FLUSH" in line and f"remote={address}" in line]
            check_equal(logged, sorted({node.name, leader}), f"the nodes that name the client of {words} at {node.name}")


def count_until(node, stop):
    with contextlib.closing(Connection(node.doors["resp"], 2)) as client:
        while not stop.wait(0.001):
            client.ask(b"INCR", b"visits")


def scenario_wait_beside_writes(lab):
    """wait converged ends while clients write at all members, but not before each has the earlier writes"""
    a, b, c = nodes = lab.cluster("a", "b", "c")
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(count_until, node, stop) for node in nodes]
        try:
            for i, source in enumerate(nodes):
                source.ok("partition")
                source.ok("batch", "-", stdin="".join(f"set k{n} {i}{'x' * 2000}\n" for n in range(1000)) + f"set last {i}\n")
                source.ok("heal")
                eventually(lambda: a.kvctl("wait", "converged", "--all").returncode == 0, "wait converged beside writes")
                check_equal([node.ok("get", "last") for node in nodes], [str(i)] * 3, f"the last write of {source.name}")
            b.ok("wait", "converged", "--all")
            freeze(c.process)
            check_contains(a.fails(6, "wait", "converged", "--timeout", "1s"), "c (lacks", "wait with a member that stands still")
        finally:
            c.process.send_signal(signal.SIGCONT)
            stop.set()
        for writer in writers:
            writer.result()
    check(json.loads(a.ok("wait", "converged", "-o", "json"))["digest"], "without writes the digests are compared")


def scenario_why_of_a_binary_key(lab):
    """why shows the bytes of a key that is no text"""
    a = lab.node("a")
    with contextlib.closing(Connection(a.doors["resp"], 2)) as client:
        client.ask(b"SET", b"id:\xff", b"v")
    check_contains(json.loads(a.http("/why?key=id:%ff")[1])["sentences"][0], r'"id:\xff" is "v"', "the sentence")
