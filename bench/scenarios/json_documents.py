#!/usr/bin/env python3
"""What do JSON documents cost: an edit by the size of the document, a read beside HGETALL, and memory beside the text?"""

import argparse
import json
import subprocess

from redis_tools import ask, cpu_us, load_command

from harness import Lab, Node, eventually  # redis_tools has added its folder to the path
from resp_client import Connection


def fields(count: int) -> dict[str, str]:
    """A field takes 33 bytes of text, so 30 make 1 KB."""
    return {f"field{i:05}": f"value of {i:08}" for i in range(count)}


def text_of(count: int) -> bytes:
    return json.dumps(fields(count), separators=(",", ":")).encode()


def cpu_us_each(node: Node, command: str, requests: int, pipeline: int) -> float:
    before = cpu_us(node.process.pid)
    subprocess.run(load_command(node, requests, command, pipeline, 1_000_000), check=True, stdout=subprocess.DEVNULL)
    return (cpu_us(node.process.pid) - before) / requests


def metric_after(node: Node, records: float, name: str) -> float:
    """Metrics are published a moment later."""
    eventually(lambda: node.metrics()["starling_log_records_total"] >= records, "the metrics show the writes")
    return float(node.metrics()[name])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--requests", type=int, default=100_000)
    parser.add_argument("--documents", type=int, default=10_000)
    options = parser.parse_args()
    if min(options.requests, options.documents) < 1:
        parser.error("--requests and --documents must be at least 1")
    with Lab() as lab:
        node = lab.node("a")
        client = Connection(node.doors["resp"], 2)
        for i in range(options.documents):
            client.ask(b"JSON.SET", b"document:%d" % i, b"$", text_of(30))
        memory = metric_after(node, options.documents, "starling_table_bytes") / options.documents
        print(f"a document of {len(text_of(30))} bytes takes {memory:.0f} bytes of the memtable")

        client.ask(b"JSON.SET", b"large", b"$", text_of(30_000))
        client.ask(b"HSET", b"hash", *(word.encode() for pair in fields(30).items() for word in pair))
        before = metric_after(node, options.documents + 2, "starling_log_bytes_total")
        for i in range(100):
            client.ask(b"JSON.SET", b"large", b"$.field00007", b'"%s"' % (b"x" * (10 + i % 2)))
        logged = (metric_after(node, options.documents + 102, "starling_log_bytes_total") - before) / 100
        print(f"an edit of a document of {len(text_of(30_000))} bytes logs {logged:.0f} bytes")
        ask(node, "SAVE")

        print("| Command | µs of CPU | with a pipeline of 16 |\n|---|---|---|")
        for command in ('JSON.SET document:0 $.field00007 "v#"', 'JSON.SET large $.field00007 "v#"', "JSON.GET document:0", "HGETALL hash"):
            each = [cpu_us_each(node, command, options.requests, pipeline) for pipeline in (1, 16)]
            print(f"| `{command}` | {each[0]:.1f} | {each[1]:.1f} |", flush=True)


if __name__ == "__main__":
    main()
