#!/usr/bin/env python3
"""How long does a Redis take to move in, and out again?

usage: migration.py [KEYS]    a redis-server with so many keys (1,000,000), every type, and nodes with --memory 1GiB
"""

import pathlib
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import BIN, Lab, need_redis_py  # noqa: E402
from servers import Redis  # noqa: E402


def client(address):
    return need_redis_py().Redis(port=int(address.rsplit(":", 1)[1]))


def fill(r, keys):
    """Six strings of 20 to 99 bytes, two of them with a time to live, then a hash, a list, a set and a sorted set."""
    pipe = r.pipeline(transaction=False)
    for i in range(keys):
        kind = i % 10
        if kind < 6:
            pipe.set(f"user:{i}:name", "x" * (20 + i % 80), ex=100_000 if i % 3 == 0 else None)
        elif kind == 6:
            pipe.hset(f"hash:{i}", mapping={"name": f"n{i}", "mail": f"{i}@example.org", "age": i % 90, "city": "x" * 10})
        elif kind == 7:
            pipe.rpush(f"list:{i}", *range(i, i + 5))
        elif kind == 8:
            pipe.sadd(f"set:{i}", *range(i, i + 5))
        else:
            pipe.zadd(f"zset:{i}", {f"m{j}": j for j in range(5)})
        if i % 10_000 == 9_999:
            pipe.execute()
    pipe.execute()


def timed(node, *words):
    begun = time.monotonic()
    done = subprocess.run([BIN / "kvctl", "-n", node.doors["client"], *words], capture_output=True, text=True, check=True)
    print(f"{' '.join(map(str, words[:4])):60} {time.monotonic() - begun:6.1f} s  {done.stderr.strip()}", flush=True)


def main(keys=1_000_000):
    with Lab() as lab, Redis() as source, Redis() as target:
        fill(client(source.address), int(keys))
        client(source.address).save()
        dump = pathlib.Path(source.directory) / "dump.rdb"
        print(f"{client(source.address).dbsize()} keys, a dump of {dump.stat().st_size / 1e6:.0f} MB")
        begun = time.monotonic()
        with Redis("--dir", source.directory):
            print(f"{'redis-server loads the dump':60} {time.monotonic() - begun:6.1f} s", flush=True)
        following = ["--from-redis", source.address, "--follow", "--until-caught-up"]
        for name, words in (("running", ["--from-redis", source.address]), ("following", following), ("dump", [dump])):
            node = lab.node(name, "--memory", "1GiB")
            timed(node, "import", *words)
            timed(node, "import", *words)  # again: every key is there and is replaced
            if name == "running":
                timed(node, "export", "--to-redis", target.address)
                print(f"{client(target.address).dbsize()} keys in the other Redis")
            node.stop()


if __name__ == "__main__":
    if {"-h", "--help"} & set(sys.argv):
        print(__doc__)
    else:
        main(*sys.argv[1:])
