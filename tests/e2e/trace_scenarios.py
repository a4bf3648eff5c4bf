"""Traces: from a client through the node that it asks to all other nodes, and on to a collector."""

import re
import time

from certificates import Authority
from collector import Collector
from harness import check, check_contains, check_equal, check_in_time, eventually, free_address
from native import Connection
from resp_client import OK, is_error
from resp_client import Connection as RespConnection

TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
PARENT = "00f067aa0ba902b7"
SAMPLED = f"00-{TRACE}-{PARENT}-01"


class RedisClient(RespConnection):
    """Takes words as text."""

    def __init__(self, node):
        super().__init__(node.doors["resp"], 2)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def send(self, commands):
        super().send([[str(word).encode() for word in command] for command in commands])

    def pipeline(self, commands):
        self.send(commands)
        return [self.read() for _ in commands]


def scenario_way_of_a_write(lab):
    """the trace of a Redis client has the command, the log and every other node, each below the right parent"""
    with Collector() as collector:
        flags = ["--traces", collector.url, "--trace-one-in", "0"]
        a, b, c = lab.cluster("a", "b", "c", flags=flags)
        with RedisClient(a) as client:
            check_equal(client.ask("SET", "before", "1"), OK, "SET")
            check_equal(client.ask("CLIENT", "TRACEPARENT", SAMPLED, "user=ada,city=K%C3%B6ln;note"), OK, "CLIENT TRACEPARENT")
            check_equal(client.ask("SET", "k", "v"), OK, "SET of the trace")
            check_equal(client.ask("SET", "behind", "1"), OK, "SET")
        spans = collector.of_trace(TRACE, 6)
        shown = sorted((span.name, span.node, span.attributes.get("starling.member")) for span in spans)
        check_equal(shown, [("SET", "a", None), ("apply", "b", "a"), ("apply", "c", "a"), ("log sync", "a", None),
                            ("send", "a", "b"), ("send", "a", "c")], "the spans of one write")
        [command] = [span for span in spans if span.name == "SET"]
        check_equal((command.parent, command.kind), (PARENT, 2), "parent and kind of the command")
        for span in spans:
            if span is not command:
                check_equal(span.parent, command.id, f"the parent of {span}")
            check_equal((span.attributes["user"], span.attributes["city"]), ("ada", "Köln"), f"baggage of {span}")
            check(command.begin <= span.begin <= span.end, f"{span} begins with the command or later, and then ends")
            check(abs(int(span.end) / 1e9 - time.time()) < 60, f"{span} has the present time")
            check(not span.failed, f"{span} has succeeded")
        check_equal(len({span.id for span in spans}), 6, "ids of spans")
        check_equal({span.trace for span in collector.spans}, {TRACE}, "traces that nobody has asked for")
        for node in (b, c):
            eventually(lambda node=node: node.kvctl("get", "behind").stdout == "1\n", f"{node.name} has the write behind")


def scenario_transaction_and_error(lab):
    """a transaction is one span, a command that fails is marked, and an unsampled trace is not recorded"""
    with Collector() as collector:
        a = lab.node("a", "--traces", collector.url, "--trace-one-in", "0")
        with RedisClient(a) as client:
            for command in (["CLIENT", "TRACEPARENT", SAMPLED], ["MULTI"], ["SET", "x", "1"], ["INCR", "x"], ["EXEC"],
                            ["CLIENT", "TRACEPARENT", SAMPLED], ["NONSENSE"], ["EXISTS", "x"],
                            ["CLIENT", "TRACEPARENT", SAMPLED], ["LPUSH", "x", "1"],
                            ["CLIENT", "TRACEPARENT", SAMPLED[:-1] + "0"], ["INCR", "x"]):
                client.ask(*command)
            check_equal(client.ask("GET", "x"), b"3", "the writes of all commands")
        spans = collector.of_trace(TRACE, 3)
        check_equal(sorted((span.name, span.failed) for span in spans),
                    [("EXEC", False), ("LPUSH", True), ("log sync", False)], "the spans of a transaction and a failed command")


def scenario_trace_of_kvctl(lab):
    """kvctl begins a trace and prints its id, or continues that of its environment"""
    with Collector() as collector:
        a = lab.node("a", "--traces", collector.url, "--trace-one-in", "0")
        done = a.kvctl("--trace", "set", "k", "v")
        check_equal(done.returncode, 0, f"kvctl --trace: {done.stderr}")
        trace = re.fullmatch(r"trace ([0-9a-f]{32})\n", done.stderr)
        check(trace, f"kvctl prints the id of its trace, not {done.stderr!r}")
        roots = [span.name for span in collector.of_trace(trace[1], 2) if not span.parent]
        check_equal(roots, ["SET"], "the first span of a trace that kvctl begins")
        a.ok("--trace", "incr", "n", env={"TRACEPARENT": SAMPLED, "BAGGAGE": "job=nightly"})
        spans = collector.of_trace(TRACE, 2)
        check_equal({(span.name, span.parent == PARENT) for span in spans}, {("INCRBY", True), ("log sync", False)},
                    "the spans below that of the environment")
        check_equal({span.attributes["job"] for span in spans}, {"nightly"}, "baggage of the environment")
        for number, (words, stdin, names) in enumerate((
            (["redis", "SET", "k", "v"], "", {"SET"}),
            (["shell"], "SET k v\nMULTI\nSET k w\nDEL k\nEXEC\nGET k\nincr n\n", {"SET", "EXEC", "GET", "INCRBY"}),
        )):  # fmt: skip
            trace = TRACE[:-1] + str(number)
            done = a.kvctl("--trace", *words, stdin=stdin, env={"TRACEPARENT": SAMPLED.replace(TRACE, trace)})
            check_equal(done.stderr, f"trace {trace}\n", f"kvctl --trace {words}")
            eventually(lambda t=trace, n=names: n <= {span.name for span in collector.spans if span.trace == t}, f"spans of {words}")
        check_contains(a.fails(2, "--trace", "get", "k", env={"TRACEPARENT": "nonsense"}), "TRACEPARENT", "kvctl --trace")


def scenario_begun_by_the_node(lab):
    """a request without a trace, or with garbage in its place, begins one, and garbage refuses no write"""
    with Collector() as collector:
        a = lab.node("a", "--traces", collector.url)
        with Connection(a.doors["client"]) as client:
            for i, text in enumerate(("", "garbage", "00-" + "0" * 32 + f"-{PARENT}-01", "ff" + SAMPLED[2:], "\xff" * 9000)):
                answer = client.ask(("set", b"k%d" % i, [b"v"], 0), trace=(text, "\n" * 100))
                check_equal(answer.results, ["ok"], f"SET with the traceparent {text[:60]!r}")
            client.ask(("set", b"k", [b"v"], 0), trace=(SAMPLED, "user=" + "x" * 9000))
        [command] = [span for span in collector.of_trace(TRACE, 2) if span.name == "SET"]
        check_equal(command.attributes, {}, "baggage that is too long")
        eventually(lambda: len(collector.spans) == 12, "two spans of each of six writes")
        check_equal(len({span.trace for span in collector.spans}), 6, "traces of six writes")
        with RedisClient(a) as client:
            for words in (["garbage"], [SAMPLED + "0"], [SAMPLED.upper()], [SAMPLED, "x" * 8193], [SAMPLED, "a=b\n"], [SAMPLED, "a", "b"]):
                check(is_error(client.ask("CLIENT", "TRACEPARENT", *words)), f"CLIENT TRACEPARENT {words} is refused")


def scenario_collector_away(lab):
    """while no collector listens, the node serves as ever; the spans wait, and arrive when it comes back"""
    address = free_address()
    a = lab.node("a", "--traces", f"http://{address}")
    a.ok("set", "k", "v")
    eventually(lambda: "takes no traces" in a.log(), "a line in the log")
    check_contains(a.log(), address, "the line names the collector")
    with Collector(int(address.rsplit(":", 1)[1])) as collector:
        eventually(lambda: {span.name for span in collector.spans} >= {"SET", "log sync"}, "the spans of the write")
        eventually(lambda: a.metrics()["starling_trace_spans_sent_total"] >= 2, "the metric counts them")
        eventually(lambda: "takes traces again" in a.log(), "a line in the log")
        collector.status = 503
        a.ok("set", "k", "w")
        seen = collector.requests
        eventually(lambda: collector.requests >= seen + 2, "the batch is sent again after 503")
        check_equal(a.metrics()["starling_trace_spans_dropped_total"], 0, "dropped spans")
        collector.status = 400
        eventually(lambda: a.metrics()["starling_trace_spans_dropped_total"] >= 2, "refused spans are dropped")
    begun = time.monotonic()
    a.ok("set", "k", "x")
    a.stop()
    check_in_time(time.monotonic() - begun < 10, "a node stops although its collector is away")


def scenario_collector_with_tls(lab):
    """a collector with https gets the traces if the node trusts its certificate, and else the log says why not"""
    authority = Authority(lab)
    certificate = authority.sign("collector", "127.0.0.1")
    with Collector(certificate=certificate) as collector:
        a = lab.prepare("a", "--traces", collector.url)
        a.environment = {"SSL_CERT_FILE": str(certificate / "ca.crt")}
        a.start()
        a.ok("set", "k", "v")
        eventually(lambda: {span.name for span in collector.spans} >= {"SET", "log sync"}, "the spans of the write")
        b = lab.node("b", "--traces", collector.url)
        b.ok("set", "k", "v")
        eventually(lambda: "takes no traces" in b.log(), "a line in the log")
        check_contains(b.log(), "unknown CA", "the reason")


def scenario_slow_collector(lab):
    """a collector that does not keep up costs spans and memory within a bound, and no command waits for it"""
    with Collector() as collector:
        collector.delay = 3600
        a = lab.node("a", "--traces", collector.url)
        with RedisClient(a) as client:
            slowest = 0
            for _ in range(40):
                commands = [["CLIENT", "TRACEPARENT", SAMPLED, "user=" + "x" * 8000], ["SET", "k", "v"]] * 50
                begun = time.monotonic()
                client.pipeline(commands)
                slowest = max(slowest, time.monotonic() - begun)
        check_in_time(slowest < 5, f"a pipeline of 100 commands took {slowest:.1f} s")
        eventually(lambda: a.metrics()["starling_trace_spans_dropped_total"] > 0, "dropped spans")
        check_equal(a.metrics()["starling_trace_spans_sent_total"], 0, "spans that the collector has taken")
        begun = time.monotonic()
        a.stop()
        check_in_time(time.monotonic() - begun < 10, "a node stops although its collector does not answer")


def scenario_some_nodes_without_traces(lab):
    """a node without --traces takes the writes of traces like all others, and checks what clients say"""
    with Collector() as collector:
        a = lab.node("a", "--traces", collector.url)
        b = lab.node("b", join=[a])
        with RedisClient(a) as client:
            client.ask("CLIENT", "TRACEPARENT", SAMPLED)
            client.ask("SET", "k", "v")
        with RedisClient(b) as client:
            check_equal(client.ask("CLIENT", "TRACEPARENT", SAMPLED), OK, "CLIENT TRACEPARENT without --traces")
            check(is_error(client.ask("CLIENT", "TRACEPARENT", "x")), "garbage without --traces")
            eventually(lambda: client.ask("GET", "k") == b"v", "the write arrives")
        b.restart()
        a.wait_converged()
        check_equal(a.digest(), b.digest(), "digests")
        check_equal({span.node for span in collector.of_trace(TRACE, 3)}, {"a"}, "nodes that record")


def scenario_collector_with_a_size_limit(lab):
    """a collector that refuses large requests gets all spans in smaller ones"""
    with Collector() as collector:
        collector.most_bytes = 10_000
        with RedisClient(lab.node("a", "--traces", collector.url, "--trace-one-in", "0")) as client:
            client.pipeline([("CLIENT", "TRACEPARENT", SAMPLED), ("GET", "k")] * 300)
        check_equal(len(collector.of_trace(TRACE, 300)), 300, "spans")
