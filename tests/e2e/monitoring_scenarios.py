"""The files for Prometheus and Grafana in deploy/monitoring, against the metrics of real nodes."""

import contextlib
import json
import re
import subprocess
import time

from harness import ROOT, check, check_equal, eventually, need_program
from resp_client import Connection

FOLDER = ROOT / "deploy" / "monitoring"


def promtool(*arguments):
    need_program("promtool", "prometheus")
    done = subprocess.run(["promtool", *arguments], cwd=FOLDER, capture_output=True, text=True, timeout=60)
    check_equal(done.returncode, 0, f"promtool {arguments[0]} {arguments[1]}: {done.stdout}{done.stderr}")


def names_in(text):
    return set(re.findall(r"\b(?:starling|process)_[a-z_]+", text))


def scenario_alerts(lab):
    """promtool accepts the alerts, and each one fires for a node in trouble and for no other"""
    promtool("check", "rules", "alerts.yml")
    promtool("test", "rules", "alerts_test.yml")


def scenario_metrics_of_alerts_and_dashboard(lab):
    """the nodes have every metric that an alert or a panel reads, and promtool reads every panel"""
    board = json.loads((FOLDER / "dashboard.json").read_text())
    queries = [target["expr"] for panel in board["panels"] for target in panel["targets"]]
    check_equal(len({panel["id"] for panel in board["panels"]}), len(board["panels"]), "panels with an ID of their own")
    rules = "".join(f"  - {{record: 'panel:{i}', expr: '{query}'}}\n" for i, query in enumerate(queries))
    rules = rules.replace("$__rate_interval", "1m").replace("$node", ".*")
    (lab.path / "panels.yml").write_text(f"groups:\n- name: panels\n  rules:\n{rules}")
    promtool("check", "rules", lab.path / "panels.yml")

    a, _ = lab.cluster("a", "b")
    a.ok("verify")
    a.ok("strong", "voters", "a")
    eventually(lambda: "starling_strong_quorum" in a.metrics(), "a has the metrics of strong keys")
    with contextlib.closing(Connection(a.doors["resp"], 2)) as client:
        client.ask(b"GET", b"k")
    eventually(lambda: "starling_command_duration_seconds_bucket" in a.http("/metrics")[1], "a has timed a command")
    told = names_in(a.http("/metrics")[1])
    told |= {f"starling_tls_certificate_{kind}_time_seconds" for kind in ("expiry", "renewal")}  # of nodes with a certificate
    wanted = names_in("\n".join(queries)) | names_in((FOLDER / "alerts.yml").read_text())
    check_equal(sorted(wanted - told), [], "metrics that no node has")


def scenario_metrics_of_data(lab):
    """keys, hits, misses and the histogram agree with the commands that ran, and promtool reads them"""
    a, b = lab.cluster("a", "b")
    with contextlib.closing(Connection(a.doors["resp"], 2)) as client:
        client.ask(b"MSET", b"x", b"1", b"y", b"2", b"z", b"3")
        for key in b"x", b"y", b"x", b"missing":
            client.ask(b"GET", key)
        client.ask(b"DEL", b"z")
        client.ask(b"DEBUG", b"SLEEP", b"0.07")
    a.ok("--db", "3", "set", "k", "1")
    for node in a, b:
        expected = {'starling_keys{db="0"}': 2, 'starling_keys{db="3"}': 1}
        eventually(lambda: {name: n for name, n in node.metrics().items() if "_keys{" in name} == expected, f"the keys of {node.name}")
    metrics = a.metrics()
    check_equal((metrics["starling_keyspace_hits_total"], metrics["starling_keyspace_misses_total"]), (3, 1), "hits and misses")
    check_equal(metrics['starling_command_duration_seconds_count{command="get"}'], 4, "calls of GET")
    slow = [metrics[f'starling_command_duration_seconds_bucket{{command="debug",le="{bound}"}}'] for bound in ("0.065536", "+Inf")]
    check_equal(slow, [0, 1], "the buckets around a command of 70 ms")
    check(metrics['starling_command_duration_seconds_sum{command="debug"}'] >= 0.07, "the sum of its durations")
    need_program("promtool", "prometheus")
    done = subprocess.run(["promtool", "check", "metrics"], input=a.http("/metrics")[1], capture_output=True, text=True, timeout=60)
    check_equal(done.returncode, 0, f"promtool check metrics: {done.stdout}{done.stderr}")


def scenario_lag_in_seconds(lab):
    """both sides measure how long a member lacks a write; an idle cluster has no lag, and an unreachable member no figure"""
    a, b = lab.cluster("a", "b")

    def lags_of_b():
        return a.metric_of("b", "lag_seconds"), b.metrics()["starling_replication_lag_seconds"]

    with contextlib.closing(Connection(b.doors["resp"], 2)) as script, contextlib.closing(Connection(b.doors["resp"], 2)) as admin:
        begin = time.monotonic()
        script.send([(b"EVAL", b"while true do end", b"0")])  # it locks all keys, so b applies nothing
        eventually(lambda: a.ok("incr", "n") and min(lags_of_b()) >= 2, "b is two seconds behind", step=0.3)
        check(max(lags_of_b()) <= time.monotonic() - begin, "the lag is older than the writes")
        check_equal(a.metrics()["starling_replication_lag_seconds"], 0, "the lag of a")
        admin.ask(b"SCRIPT", b"KILL")
    eventually(lambda: lags_of_b() == (0, 0), "b has caught up")
    b.kill()
    eventually(lambda: a.metric_of("b", "lag_seconds") is None, "the lag of a dead member is unknown")
    check("starling_replication_lag_seconds" not in a.metrics(), "a knows its lag without any member")


def scenario_age_of_the_last_backup(lab):
    """a complete backup of either kind sets the age, which survives a kill; a failed one does not"""
    a = lab.node("a")
    a.ok("set", "k", "1")

    def age():
        return a.metrics().get('starling_last_backup_age_seconds{shard=""}')

    (lab.path / "taken").write_text("")
    check(a.kvctl("backup", lab.path / "taken" / "x.backup").returncode != 0, "a backup below a file succeeds")
    check_equal(age(), None, "the age before the first backup")
    for number, kind in enumerate(([], ["--files"])):
        begin = time.monotonic()
        a.ok("backup", *kind, lab.path / f"{number}.backup")
        eventually(lambda: (seconds := age()) is not None and seconds <= time.monotonic() - begin, f"the age is that of backup {number}")
        eventually(lambda: age() >= 2, "the age grows")
    a.kill()
    a.start()
    check(2 <= age() <= time.monotonic() - begin, "the age after a restart")
