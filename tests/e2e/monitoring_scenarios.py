"""The files for Prometheus and Grafana in deploy/monitoring, against the metrics of real nodes."""

import json
import re
import subprocess

from harness import ROOT, check_equal, eventually, need_program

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
    a.ok("strong", "voters", "a")
    eventually(lambda: "starling_strong_quorum" in a.metrics(), "a has the metrics of strong keys")
    told = names_in(a.http("/metrics")[1])
    told |= {f"starling_tls_certificate_{kind}_time_seconds" for kind in ("expiry", "renewal")}  # of nodes with a certificate
    wanted = names_in("\n".join(queries)) | names_in((FOLDER / "alerts.yml").read_text())
    check_equal(sorted(wanted - told), [], "metrics that no node has")
