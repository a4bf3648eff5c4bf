"""The figures of kvctl mirror in the metrics of its node and in kvctl doctor (docs/reference/services.md)."""

import contextlib
import json
import os
import re
import subprocess

from feeds import Link, Service, addresses, run_all
from harness import BIN, check, check_contains, check_equal, eventually, need_program
from resp_client import Connection
from shards import ask, error_of, words_of


def mirror(lab, edge, hub, *login):
    return Service(lab, "-n", addresses(edge), *login, "mirror", "--hub", hub, "--down", "catalog:", "--up", "shop:", "--interval", "20ms")


def figure(node, name, direction="up"):
    """The metric of the service with this direction; -1 if there is none."""
    found = [value for series, value in node.metrics().items()
             if series.startswith(f"starling_service_{name}{{") and f'direction="{direction}"' in series]  # fmt: skip
    check(len(found) <= 1, f"{len(found)} series of {name}")
    return found[0] if found else -1


def findings(node, start, *login):
    """The findings of doctor that begin so."""
    return [each for each in json.loads(node.kvctl(*login, "doctor", "-o", "json").stdout) if each["text"].startswith(start)]


def warnings(node, start, *login):
    return "\n".join(f"{each['text']}\n{each['mend']}" for each in findings(node, start, *login) if not each["fine"])


def forget_as_advised(node, start):
    (command,) = re.findall(r"retired: (.*)", warnings(node, start))
    subprocess.run(["/bin/sh", "-c", command], env={"PATH": str(BIN), "KVCTL_NODE": addresses(node)}, check=True, capture_output=True)


def login_as(lab, node, user, rules):
    run_all(node, f"ACL SETUSER {user} on >secret {rules}")
    (lab.path / "password").write_text("secret")
    (lab.path / "password").chmod(0o600)
    return "--user", user, "--password-file", lab.path / "password"


def scenario_a_mirror_and_its_link(lab):
    """lag and backlog grow while the link is down and fall afterwards; bytes grow, and a key above --max-value of the hub is failing"""
    hub, edge, link = lab.node("hub", "--max-value", "4096"), lab.node("edge"), Link()
    with link.to(hub) as address, mirror(lab, edge, address):
        eventually(lambda: min(figure(edge, "received_bytes_total", way) for way in ("up", "down")) > 0, "both directions report traffic")
        eventually(lambda: [each["fine"] for each in findings(edge, "mirror")] == [True, True], "doctor finds both healthy")
        sent = figure(edge, "sent_bytes_total")
        with link.down():
            run_all(edge, *(("SET", f"shop:{number}", os.urandom(500).hex()) for number in range(100)))
            eventually(lambda: min(figure(edge, "lag_seconds", way) for way in ("up", "down")) > 3, "the lags grow")
            eventually(lambda: figure(edge, "backlog_changes") >= 100, "the backlog has the waiting keys")
            run_all(edge, *(f"SET shop:later:{number} 1" for number in range(300)), ("SET", "shop:secret-name", "x" * 5000))
            eventually(lambda: 401 <= figure(edge, "backlog_changes") <= 502, "the backlog has the later keys, too")
            check_contains(warnings(edge, "mirror up 'shop:'"), "is interrupted", "doctor")
            check_equal(figure(edge, "up"), 1, "a mirror without a link is up")
        eventually(lambda: figure(edge, "backlog_changes") == 0 and figure(edge, "lag_seconds") < 3, "backlog and lag fall")
        eventually(lambda: figure(edge, "sent_bytes_total") > sent + 100_000, "the bytes of the values are counted")
        eventually(lambda: figure(edge, "failing_keys") == 1, "the large key is failing")
        check_contains(warnings(edge, "mirror up 'shop:'"), "cannot copy 1 key; shop:secret-name", "doctor")
        check("secret-name" not in edge.http("/metrics")[1], "/metrics names a key")
        run_all(edge, "SET shop:secret-name small")
        eventually(lambda: not warnings(edge, "mirror"), "doctor is content again")
        eventually(lambda: figure(edge, "failing_keys") == 0, "no key is failing")


def scenario_a_killed_mirror(lab):
    """a killed mirror shows as down, also after a restart of the node, until doctor's command forgets it; --once leaves no service"""
    hub, edge = lab.node("hub"), lab.node("edge")
    edge.ok("mirror", "--hub", addresses(hub), "--up", "once:", "--once")
    check_equal(ask(edge, "CRDT.SERVICES"), [], "services after --once")
    with mirror(lab, edge, addresses(hub)):
        eventually(lambda: figure(edge, "up") == figure(edge, "up", "down") == 1, "both directions are up")
    eventually(lambda: figure(edge, "up") == 0, "the mirror is down", step=0.5)
    check(figure(edge, "lag_seconds") >= 10, "the lag of a dead mirror does not grow")
    check_contains(warnings(edge, "mirror up"), "has not reported for", "doctor")
    edge.kill()
    edge.start()
    check_equal((figure(edge, "up"), figure(edge, "up", "down")), (0, 0), "up after a restart of the node")
    check_contains(warnings(edge, "mirror up"), "has not reported since the node started", "doctor")
    forget_as_advised(edge, "mirror up")
    edge.restart()
    check_equal((figure(edge, "up"), figure(edge, "up", "down")), (-1, 0), "up after FORGET and a restart")


def scenario_refusals(lab):
    """a mirror that the hub refuses leaves the reason; one that may not report says so, and works"""
    hub, edge = lab.node("hub"), lab.node("edge")
    hub_login = login_as(lab, hub, "none", "+@connection")
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(hub), "--down", "denied:", "--hub-user", "none",
                 "--hub-password-file", hub_login[-1]) as refused:  # fmt: skip
        check_equal(refused.exit_code(), 7, "exit code")
    eventually(lambda: figure(edge, "up", "down") == 0, "the mirror is down")
    check(re.search("stopped .* permission", warnings(edge, "mirror down 'denied:'")), f"doctor says {warnings(edge, 'mirror')}")
    with mirror(lab, edge, addresses(hub), *login_as(lab, edge, "quiet", "~* +@all -crdt.report")) as service:
        service.await_note("+crdt.report", 2)
        run_all(edge, "SET shop:a 1")
        eventually(lambda: ask(hub, "GET", "shop:a") == b"1", "the key arrives")


def scenario_reports_are_outside_input(lab):
    """the node bounds and escapes reports, shows names of keys only to a user who may read all, and logs no write for them"""
    node = lab.node("a")
    before = ask(node, "SESSION"), node.metrics()["starling_log_bytes"]
    odd = b"a'b\"c\\d\n\t\xff\xc3\xa9"
    run_all(node, ("CRDT.REPORT", "mqtt", "in", 3, odd, "lag_ms", 2**63 - 1, "dropped", 2, "later_field", "x"),
            ("CRDT.REPORT", "mqtt", "in", 3, odd, "dropped", 2),
            ("CRDT.REPORT", "mirror", "up", 0, "p:", "problem", "p:secret " + "x" * 100_000, "failing_keys", 9,
             *["example", "p:secret: \x1b[2J"] * 9))  # fmt: skip
    for words in (["Mirror", "up", 0, "p"], ["mirror", "", 0, "p"], ["mirror", "up", 256, "p"], ["mirror", "up", 0, "p" * 1001],
                  ["mirror", "up", 0, "p", "backlog"], ["mirror", "up", 0, "p", "backlog", -1],
                  ["mirror", "up", 0, "p", "lag_ms", 2**63]):  # fmt: skip
        check(error_of(ask(node, "CRDT.REPORT", *words)).startswith("ERR"), f"{words} is accepted")
    eventually(lambda: figure(node, "dropped_messages_total", "in") == 2, "the metrics have the reports")
    check_equal((ask(node, "SESSION"), node.metrics()["starling_log_bytes"], ask(node, "DBSIZE")), (*before, 0), "writes")
    need_program("promtool", "prometheus")
    page = node.http("/metrics")[1]
    judged = subprocess.run(["promtool", "check", "metrics"], input=page, capture_output=True, text=True, timeout=60)
    check_equal((judged.returncode, judged.stdout + judged.stderr, "secret" in page), (0, "", False), "promtool, and keys in /metrics")
    check(figure(node, "lag_seconds", "in") > 1e15, "a report without a lag has reset it")
    check_contains(warnings(node, "mqtt in"), "has lost 2 messages", "doctor")
    shown = warnings(node, "mirror up")
    check(len(shown) < 2000 and shown.count("p:secret") == 6 and "\x1b" not in shown, f"doctor says {shown}")
    shown = warnings(node, "mirror up", *login_as(lab, node, "ops", "+@all"))
    check("cannot copy 9 keys" in shown and "secret" not in shown, f"doctor tells a user without keys {shown}")
    check_contains(warnings(node, "mirrors", *login_as(lab, node, "old", "+@all -crdt.services")), "could not be checked", "doctor")

    run_all(node, ("CRDT.REPORT", "mqtt", "in", 3, odd, "stopped", 1))
    forget_as_advised(node, "mqtt in")
    with contextlib.closing(Connection(node.doors["resp"], 2)) as client:
        client.send([words_of("CRDT.REPORT", "mirror", "down", 0, number) for number in range(300)])
        check_equal(sum(not error_of(client.read()) for _ in range(300)), 255, "accepted services beside one")
