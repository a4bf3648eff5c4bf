"""kvbench starts servers, measures, prints all figures and removes everything. No test judges a figure."""

import json
import math
import os
import pathlib
import re
import signal
import subprocess

from harness import BIN, PATIENCE, Failed, TooLate, check, check_contains, check_equal, check_in_time, eventually, need_program
from servers import current_server


def bench(lab, *args, env=None):
    """CompletedProcess; servers and their data are in the directory of the lab."""
    return subprocess.run(
        [BIN / "kvbench", *args, "--dir", lab.path],
        capture_output=True,
        text=True,
        timeout=300,
        env={**os.environ, **(env or {})},
    )


def results(lab, *args):
    done = bench(lab, *args, "-o", "json")
    check_equal(done.returncode, 0, f"exit code of kvbench {' '.join(map(str, args))}: {done.stderr}")
    result = json.loads(done.stdout)
    for name in ("machine", "commit", "build", "command", "date"):
        check(result[name], f"kvbench does not say its {name}")
    check_equal(list(lab.path.glob("kvbench-*")), [], "directories that kvbench left behind")
    return result


def numbers(object_, *names):
    for name in names:
        check(isinstance(object_[name], int | float) and object_[name] >= 0, f"{name} in {object_}")


def scenario_bench_compares_with_redis(lab):
    """kvbench redis: every cell has both servers, ratios with quartiles, and a page without anything from elsewhere"""
    need_program("redis-server", "redis-server")
    baseline = lab.path / "baseline.json"
    tiny = ("--pairs", "2", "-n", "200", "-k", "100", "-c", "5")
    result = results(
        lab, "redis", "--commands", "set,SADD-many,ZADD,LPUSH", "-P", "1,16", "-r", "2000",
        "--report", lab.path / "report", "--write-baseline", baseline, "--bound", "1000", *tiny,
    )  # fmt: skip
    names = [f"{what} {how}{size}" for what, size in (("SET", " 64 B"), ("SADD-many", ""), ("ZADD", ""), ("LPUSH", " 64 B"))
             for how in ("P1", "P16", "2000/s") if what not in result["skipped"]]  # fmt: skip
    check_equal([cell["name"] for cell in result["cells"]], names, "cells")
    for cell in result["cells"]:
        for server in ("kvd", "redis"):
            numbers(cell[server], "per_second", "cpu_us_per_op", "p50_us", "p99_us", "p999_us", "resident_bytes", "disk_bytes")
            check_equal((cell[server]["replies"], cell[server]["errors"]), (400, 0), f"replies in {cell['name']}")
        if cell["workload"] in ("SET", "LPUSH"):  # a repeated SADD or ZADD writes nothing
            check(cell["checkpoints"] >= 2, f"each of two runs pays for a checkpoint, but {cell['name']} has {cell['checkpoints']}")
        disk = cell["kvd"]["disk_bytes"]
        check(0 < disk < 4 << 20, f"{disk} bytes on disk after few writes; space that kvd reserves does not count")
        for ratio in ("throughput", "cpu"):
            spread = cell["ratio"][ratio]
            check(0 < spread["q1"] <= spread["median"] <= spread["q3"], f"{ratio} of {cell['name']}: {spread}")
    page = (lab.path / "report" / "redis.html").read_text()
    check_contains(page, "<svg", "the page")
    check(not re.search(r"https?:|src=|href=", page), "the page refers to something else")

    # A baseline warns and never fails.
    ratios = json.loads(baseline.read_text())
    ratios["cells"]["SET P1 64 B"] = {"throughput": 1e6, "cpu": 1e-6}
    baseline.write_text(json.dumps(ratios))
    notes = results(lab, "redis", "--commands", "set", "-P", "1", "--baseline", baseline, *tiny)["notes"]
    for part in ("warning: SET P1 64 B: throughput ratio", "better: SET P1 64 B: cpu ratio"):
        check(any(note.startswith(part) for note in notes), f"no note '{part}…' in {notes}")
    baseline.write_text("[]")
    notes = results(lab, "redis", "--commands", "set", "-P", "1", "--baseline", baseline, *tiny)["notes"]
    check_contains(notes[-1], "is not a baseline", "a damaged baseline")


def scenario_bench_compares_patterns(lab):
    """kvbench patterns: each ratio is to the best of the installed servers, with the geometric mean and the worst one"""
    need_program("redis-server", "redis-server")
    result = results(lab, "patterns", "--only", "LPUSH-full,XRANGE", "-k", "100", "-n", "200", "--rounds", "1")
    installed = [path for name in ("redis", "valkey") for path in BIN.glob(f"../servers/{name}-server-*/bin")]
    for pattern in result["patterns"]:
        servers = pattern["servers"]
        kvd = servers.pop("kvd")
        check_equal(len(servers), 1 + len(installed), f"the number of servers in {list(servers)}")
        for cost, figure, sign in (("throughput", "per_second", -1), ("cpu", "cpu_us_per_op", 1), ("p99", "p99_us", 1),
                                   ("memory", "resident_bytes", 1)):
            ratios = {name: (server[figure] / kvd[figure]) ** sign for name, server in servers.items()}
            check(math.isclose(pattern["ratio_to_best"][cost], min(ratios.values())), f"{cost} of {pattern}")
            check(math.isclose(pattern["ratio_to_reference"][cost], ratios[result["reference"]]), f"{cost} of {pattern}")
    one, other = (pattern["ratio_to_best"]["cpu"] for pattern in result["patterns"])
    check(math.isclose(result["geometric_mean"]["ratio_to_best"]["cpu"] ** 2, one * other), f"the mean in {result}")
    check_equal(result["worst"]["ratio_to_best"]["cpu"], min(one, other), "the worst ratio")


def scenario_bench_sustains_patterns_on_clusters(lab):
    """kvbench patterns --nodes 3 waits for checkpoints, runs without pipelines, and compares a second build, too"""
    need_program("redis-server", "redis-server")
    (lab.path / "no-servers").mkdir()
    result = results(lab, "patterns", "--only", "SET-GET", "-k", "100", "--nodes", "3", "-P", "1", "-s", "0.1", "--warm-up", "0.1",
                     "--other-kvd", BIN / "kvd", "--servers", lab.path / "no-servers")
    servers = result["patterns"][0]["servers"]
    check_equal(list(servers), ["kvd", "other kvd", result["reference"]], "the servers")
    for figures in servers.values():
        check(figures["seconds"] >= 0.8, f"a run without a checkpoint is extended: {figures}")
        check(figures["peak_resident_bytes"] >= figures["resident_bytes"] > 3 * 2**20, f"the memory of three nodes in {figures}")
    expected = servers["other kvd"]["per_second"] / servers[result["reference"]]["per_second"]
    check(math.isclose(result["worst"]["other_kvd_ratio_to_best"]["throughput"], expected), f"the ratio of the second build in {result}")


def scenario_bench_compares_beyond_memory(lab):
    """kvbench beyond-memory measures kvd, Kvrocks and Valkey with the same keys, and names a server that is missing"""
    current_server("kvrocks-2.14")
    current_server("valkey-server-9.1")
    runs = results(lab, "beyond-memory", "--memory", "32", "--data", "0.01", "-n", "500")["runs"]
    check_equal([run["keys"] for run in runs], [int(0.01 * 32 * 2**20 / 116)] * 4, "the keys of each run")
    for run in runs:
        check_equal([name.split()[0] for name in run["servers"]], ["kvd", "Kvrocks", "Valkey"], "the servers")
        check(all(figures["cpu_us_per_op"] > 0 for figures in run["servers"].values()), f"CPU time in {run}")
    check_contains(bench(lab, "beyond-memory", "--servers", lab.path).stderr, "found no kvrocks", "the error without Kvrocks")


def scenario_bench_counts_fail_off_budget(lab):
    """kvbench counts fails for a count above its budget, far below it or without one, and without valgrind"""
    need_program("valgrind", "valgrind")
    budget = lab.path / "budget.json"
    budget.write_text(json.dumps({"SET-EX": {"rows": 1000, "instructions": 1}}))
    done = bench(lab, "counts", "--only", "SET-EX", "-n", "16", "--budget", budget, "--profiles", lab.path)
    check_equal(done.returncode, 1, "the exit code")
    for count in ("rows", "log_bytes", "instructions", "dirty_key_bytes", "clean_key_bytes"):
        check_contains(done.stdout + done.stderr, f"{count}, but the budget is", "the report")
    check_contains((lab.path / "SET-EX.callgrind").read_text(), "starling::", "the profile")
    missing = bench(lab, "counts", env={"PATH": str(lab.path)})
    check_equal(missing.returncode, 1, "the exit code without valgrind")
    check_contains(missing.stderr, "apt-get install valgrind", "the advice without valgrind")


def scenario_bench_measures_nodes(lab):
    """kvbench converge, sets, memory, start, footprint, reconcile and leftovers print every figure that they promise"""
    need_program("redis-server", "redis-server")
    result = results(lab, "converge", "--samples", "20", "--load-rate", "100", "--heal-ops", "500", "--rounds", "1",
                     "--cpu-rate", "200", "-s", "0.5", "--pairs", "1", "-k", "100")  # fmt: skip
    for load in ("idle", "loaded", "pipelined", "checkpoints"):
        numbers(result["visible"][load], "p50_us", "p99_us")
        check_equal(result["visible"][load]["samples"], 20, f"samples, {load}")
    numbers(result["heal"], "per_second", "bytes_to_payload", "first_visible_ms")
    check(result["heal"]["bytes_to_payload"] > 0.1, f"bytes that healed the link: {result['heal']}")
    numbers(result["cpu"], "alone_us_per_op", "accepting_us_per_op", "peers_us_per_op")

    result = results(lab, "sets", "--elements", "10,1000", "-n", "100", "--rounds", "1")
    check_equal([size["elements"] for size in result["sizes"]], [10, 1000], "sizes of sets")
    for size in result["sizes"]:
        numbers(size["add"], "cpu_us", "remote_cpu_us", "wire_bytes")
        numbers(size["remove"], "cpu_us", "remote_cpu_us", "wire_bytes")
        numbers(size, "del_p50_us", "gone_p50_us")
        check(size["add"]["wire_bytes"] > 1, f"bytes of an element on the wire: {size}")

    result = results(lab, "memory", "-k", "1000", "--idle", "0")
    check_equal(len(result["types"]), 14, "types")
    for type_ in result["types"]:
        numbers(type_["kvd"], "resident_bytes", "table_bytes", "state_bytes", "disk_bytes", "metadata_bytes")
        numbers(type_["redis"], "resident_bytes", "disk_bytes")
        numbers(type_, "disk_ratio", "least_disk_ratio")
    result = results(lab, "memory", "-k", "1000", "--idle", "0", "--only", "counter")
    check_equal([type_["type"] for type_ in result["types"]], ["counter"], "rows with --only")

    result = results(lab, "start", "-k", "1000", "--rounds", "1")
    for server in ("kvd", "redis"):
        for what in ("empty", "clean", "killed", "reads"):
            numbers(result[server][what], "median_s")
    result = results(lab, "footprint", "--rounds", "1")
    numbers(result["kvd"], "resident_bytes", "private_bytes", "program_bytes")
    result = results(lab, "reconcile", "-k", "20000", "-d", "0,100")
    check_equal(result["0"]["row_bytes"], 0, "bytes of rows that are the same")
    check(0 < result["100"]["row_bytes"] < 10_000, "bytes of rows of which 50 are wanted")
    result = results(lab, "leftovers", "--cycles", "5000", "--limiters", "5000", "--rounds", "1")
    for what, looks in {"elements": 2, "entries": 2, "limiters": 2, "limiters_one_away": 3}.items():
        check_equal([look["count"] for look in result[what]], [0, 5000, 5000][:looks], what)
        numbers(result[what][-1], "state_mb", "log_mb", "memory_mb")


def scenario_bench_trains(lab):
    """kvbench train: every workload gets replies, and every node ends in order, so that it can write its profile"""
    kvd = lab.path / "kvd"
    kvd.write_text(f"""#!/bin/sh
echo start >>'{lab.path}/events'
trap 'kill $node' TERM
setpriv --pdeathsig KILL '{BIN / "kvd"}' "$@" &
node=$!
wait $node || wait $node
echo "exit $?" >>'{lab.path}/events'
""")
    kvd.chmod(0o755)
    replies = results(lab, "train", "-k", "200", "-s", "0.005", "--kvd", kvd)["replies"]
    for name in ("SET", "LPOP", "EVALSHA", "PFADD", "XADD, two nodes", "GET, after a restart", "incr, native protocol"):
        check(name in replies, f"no workload '{name}' in {list(replies)}")
    check_equal([name for name, count in replies.items() if count == 0], [], "workloads without a reply")
    events = (lab.path / "events").read_text().splitlines()
    check_equal(events.count("exit 0"), events.count("start"), f"nodes that ended in order, of {set(events)}")


def scenario_bench_all_judges_targets(lab):
    """kvbench all: each figure stands beside its target, and a busy machine gets no figures"""
    need_program("redis-server", "redis-server")
    need_program("db_bench", "rocksdb-tools")
    result = results(lab, "all", "--trial", "--most-busy", "100", "--report", lab.path / "report")
    targets = {target["name"]: target for target in result["targets"]}
    cell = next(cell for cell in result["redis"]["cells"] if cell["name"] == "INCR P16")
    ratio = cell["redis"]["cpu_us_per_op"] / cell["kvd"]["cpu_us_per_op"]
    name = "INCR -P 16: CPU of Redis to kvd"
    check_equal(targets[name], {"name": name, "value": ratio, "at_least": 1.2, "met": ratio >= 1.2}, "a target for speed")
    numbers(result["converge"]["cpu"]["redis"]["pipelined"], "alone_us_per_op", "accepting_us_per_op", "peers_us_per_op")
    memory = targets["string: memory of kvd to Redis"]
    check_equal((memory["at_most"], memory["met"]), (1.15, memory["value"] <= 1.15), "a target for memory")
    for row in result["scale"]["rows"]:
        numbers(row["kvd"], "small_us_per_op", "large_us_per_op", "ratio")
        check(targets[row["name"] + ": growth of CPU"]["at_most"] >= 1.15, f"the target of {row}")
    check_equal(["redis" in row for row in result["scale"]["rows"]], [True] * 5 + [False] * 2, "rows with Redis beside them")
    numbers(result["cold"]["writes"], "kvd_per_second", "rocksdb_per_second")
    check(700 < result["cold"]["new_member"]["keys"] < 850, f"1,500 writes over 1,000 keys leave {result['cold']['new_member']}")
    check_equal(targets["SET P1: with an I/O thread to without"]["at_least"], 1.6, "a target for threads")
    check_equal(targets["counter: disk of kvd to Redis"]["at_most"], 1.2, "a target for the disk")
    check_contains((lab.path / "report" / "all.html").read_text(), "with two peers to CPU alone", "the page")
    check_contains((lab.path / "report" / "all.html").read_text(), " %, converge ", "the load of other programs in each part")

    with subprocess.Popen(["sh", "-c", "while :; do :; done"]) as other_program:
        try:
            done = bench(lab, "all", "--trial", "--most-busy", "0.1", "--report", lab.path / "refused")
        finally:
            other_program.kill()
    check_equal((done.returncode, done.stdout, list((lab.path / "refused").iterdir())), (1, "", []), "code and figures on a busy machine")
    check_contains(done.stderr, "the machine was busy at the start", "the reason")


def scenario_bench_awaits_the_rewrite_of_redis(lab):
    """kvbench waits for the child process of Redis, whose CPU time counts only after its end"""
    need_program("redis-server", "redis-server")
    redis, log = lab.path / "redis", lab.path / "redis.log"
    flags = "--auto-aof-rewrite-min-size 24kb --rdb-key-save-delay 6000000"  # one rewrite of 6 s, after the first run
    redis.write_text(f'#!/bin/sh\nexec redis-server "$@" {flags} --loglevel notice --logfile "{log}"\n')
    redis.chmod(0o755)
    results(lab, "redis", "--redis", redis, "--commands", "SET", "-P", "1", "--pairs", "2", "-n", "200", "-k", "1", "-c", "5")
    check_contains(log.read_text(), "AOF rewrite finished successfully", "the log of Redis")


def scenario_bench_prints_markdown(lab):
    """kvbench -o markdown prints tables for the manual"""
    need_program("redis-server", "redis-server")
    lines = bench(lab, "footprint", "--rounds", "1", "-o", "markdown").stdout.splitlines()
    table = [line for line in lines if line.startswith("|")]
    check(len(table) > 2 and set(table[1]) == set("|-") and len({line.count("|") for line in table}) == 1, f"no table in {lines}")
    check(any(line.startswith("- machine: ") for line in lines), f"no machine in {lines}")


def scenario_bench_overloads_a_node(lab):
    """kvbench overload has a row for each load, also on its page; it refuses a load of zero and an unknown workload"""
    result = results(lab, "overload", "--command", "get", "-c", "40", "-s", "1", "--warm-up", "0.2",
                     "--loads", "0.5,1.5", "--report", lab.path / "report")  # fmt: skip
    check_equal(result["command"], "GET", "workload")
    check_equal([run["load"] for run in result["runs"]], [0, 0.5, 1.5], "loads")
    idle, half, more = result["runs"]
    check_equal([half["sent_per_second"], more["sent_per_second"]], [half["capacity"] * 0.5, more["capacity"] * 1.5], "rates")
    check_equal((idle["of_idle_p99"], idle["refused_percent"], idle["first_error"]), (1, 0, ""), "the idle node")
    for run in result["runs"]:
        check(run["capacity"] > 0, f"capacity: {run['capacity']}")
        check_equal(run["of_capacity"], run["served_per_second"] / run["capacity"], "the part of the capacity")
        check(run["served_per_second"] > 0, f"commands that were served: {run}")
        check(0 < run["p50_us"] <= run["p99_us"], f"percentiles: {run}")
    page = (lab.path / "report" / "overload.html").read_text()
    check_contains(page, "GET from 40 clients that do not wait for replies", "the page")
    for run in result["runs"]:
        check_contains(page, f"<td>{run['p99_us']}</td>", "the p99 of each run on the page")

    check_contains(bench(lab, "overload", "--help").stdout, "--loads", "the help")
    check_contains(bench(lab, "overload", "--loads", "0").stderr, "--loads: 0 is not a number above 0", "a load of zero")
    done = bench(lab, "overload", "--command", "FLY")
    check_equal(done.returncode, 1, "exit code for an unknown workload")
    check_contains(done.stderr, "no workload 'FLY'", "an unknown workload")


def scenario_bench_slows_a_node(lab):
    """kvbench slow-node opens the breaker of a node that is slow, and ends once it is closed again; it refuses a rate of zero"""
    result = results(lab, "slow-node", "-s", "1", "-r", "200")
    phases = ["all nodes are fast", "the first 2 s of a slow node", "after these 2 s"]
    check_equal([phase["phase"] for phase in result["phases"]], phases, "phases")
    for phase in result["phases"]:
        numbers(phase, "p99_us", "ratio", "other_p99_us", "other_ratio")
    check_equal([result["phases"][0][ratio] for ratio in ("ratio", "other_ratio")], [1, 1], "ratios of the first phase to itself")
    if result["openings"] == 0:
        raise TooLate("the breaker of the slow node stayed closed, as it may where all nodes are slow")
    numbers(result, "closed_after_s", "retries_percent")
    check_equal(result["errors"], 0, "requests that failed")
    check_contains(bench(lab, "slow-node", "--help").stdout, "--rate", "the help")
    check_contains(bench(lab, "slow-node", "--rate", "0").stderr, "--rate", "a rate of zero")


def scenario_bench_says_what_is_missing(lab):
    """kvbench without redis-server, without kvd or without a directory names the problem and the remedy"""
    (lab.path / "file").touch()
    for args, what, advice in (
        (("redis", "--redis", "/nowhere"), "no redis-server at /nowhere", "--redis"),
        (("redis", "--kvd", "/nowhere"), "no kvd at /nowhere", "./dev build kvd"),
        (("redis", "--commands", "FLY"), "no workload 'FLY'", "there are: SET GET"),
        (("redis", "--dir", lab.path / "none"), "cannot make a directory", "--dir"),
        (("redis", "--write-baseline", lab.path / "none" / "file"), "cannot write", "nothing was measured"),
        (("sets", "--report", lab.path / "file" / "pages"), "cannot make", "nothing was measured"),
        (("footprint", "--kvd-flag=--max-value=none"), "ended while starting", "--max-value"),
    ):
        done = subprocess.run([BIN / "kvbench", *args], capture_output=True, text=True, timeout=PATIENCE)
        check_equal(done.returncode, 1, f"exit code of kvbench {args}")
        check_contains(done.stderr, what, "what is wrong")
        check_contains(done.stderr, advice, "what to do")
    done = bench(lab, "redis", env={"PATH": str(lab.path)})
    check_contains(done.stderr, "apt-get install redis-server", "what to do without redis-server")
    for args, code, text in ((("bogus",), 2, "bogus"), ((), 2, "subcommand"), (("--version",), 0, "kvbench ")):
        done = subprocess.run([BIN / "kvbench", *args], capture_output=True, text=True, timeout=PATIENCE)
        check_equal(done.returncode, code, f"exit code of kvbench {args}")
        check_contains(done.stdout + done.stderr, text, f"the answer to kvbench {args}")


def scenario_bench_loads_a_node(lab):
    """kvbench load prints its results also after Ctrl-C, and its rate leaves out the time after the death of the node"""
    node = lab.node("a")

    def load(*more):
        running = subprocess.Popen(
            [BIN / "kvbench", "load", "-n", node.doors["client"], "-c", "4", "-o", "json", *more], stdout=subprocess.PIPE, text=True
        )
        before = node.metrics()["starling_client_requests_total"]
        eventually(lambda: node.metrics()["starling_client_requests_total"] > before + 100, "the load runs")
        return running

    running = load("-s", "60")
    running.send_signal(signal.SIGINT)
    result = json.loads(running.communicate(timeout=PATIENCE)[0])
    check_equal(running.returncode, 128 + signal.SIGINT, "exit code after Ctrl-C")
    check(result["requests"] > 0 and result["seconds"] < 60, f"results until Ctrl-C: {result}")

    words = ["load", "-n", node.doors["client"], "-r", "2", "-c", "50", "-s", "0.5"]  # the last would be due after 25 s
    check_equal(subprocess.run([BIN / "kvbench", *words], capture_output=True, timeout=15).returncode, 0, "a low rate")

    running = load("-s", "3")
    node.kill()
    result = json.loads(running.communicate(timeout=PATIENCE)[0])
    check_equal(running.returncode, 1, "exit code after the death of the node")
    check(result["errors"] > 0, f"requests that failed: {result}")
    check(result["seconds"] < 3, f"the time in which the node answered: {result}")


def scenario_bench_strong(lab):
    """kvbench strong has every figure for kvd and etcd, with its ratio; without etcd it names the package"""
    need_program("etcd", "etcd-server")
    try:
        result = results(lab, "strong", "-s", "0.2", "-c", "5", "--rounds", "1")
    except Failed as error:
        check_in_time("lost its leadership" not in str(error), str(error))  # a stall of the machine causes an election
        raise
    names = [f"{place}_{figure}" for place in ("leader", "follower") for figure in ("p50_us", "p99_us", "per_second")]
    for name in (*names, "failover_ms"):
        figure = result[name]
        check(figure["kvd"] > 0 and figure["etcd"] > 0, f"{name}: {figure}")
        check_equal(figure["ratio"], figure["kvd"] / figure["etcd"], f"the ratio of {name}")
    missing = bench(lab, "strong", env={"PATH": str(lab.path)})
    check_equal(missing.returncode, 1, "exit code without etcd")
    check_contains(missing.stderr, "apt-get install etcd-server", "the advice without etcd")


def scenario_bench_is_interrupted(lab):
    """Ctrl-C and kill -9 end kvbench and all servers that it started; after Ctrl-C their data is gone"""
    for signal_, code in ((signal.SIGINT, 128 + signal.SIGINT), (signal.SIGKILL, -signal.SIGKILL)):
        running = subprocess.Popen(
            [BIN / "kvbench", "converge", "--parts", "visible", "--samples", "100000", "--dir", lab.path],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
        )  # fmt: skip
        try:
            children = eventually(lambda: len(found := children_of(running.pid)) == 2 and found, "two servers run")
        finally:
            running.send_signal(signal_)
        check_equal(running.wait(PATIENCE), code, "exit code")
        eventually(lambda: not any(map(is_running, children)), "the servers ended")  # noqa: B023
        if signal_ == signal.SIGINT:
            check_equal(list(lab.path.glob("kvbench-*")), [], "directories that kvbench left behind")


def children_of(pid):
    return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except FileNotFoundError:
        return False
