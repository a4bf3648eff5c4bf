#!/usr/bin/env python3
"""Writes a golden dump file with a real server: every type, small and large enough for each form.

usage: make.py FILE SERVER [ARGUMENT…]   for example: make.py redis-7.0.rdb redis-server

The servers come from Debian: redis-server of bullseye (6.0), bookworm (7.0) and trixie (8.0), valkey-server of sid (9.1).
Redis 8.8 comes from conda-forge; `./dev deps servers` installs it.
"""

import pathlib
import subprocess
import sys
import tempfile
import time

sys.path.append("/usr/lib/python3/dist-packages")
import redis  # noqa: E402

FAR_MS = 4102444800000  # 2100-01-01


def fill_since_redis_8_8(r):
    for i in (1, 2):
        r.xadd("released", {"f": i}, id=f"{i}-1")
    r.xgroup_create("released", "group", "0")
    r.xreadgroup("group", "reader", {"released": ">"})
    r.execute_command("XNACK", "released", "group", "FAIL", "IDS", 1, "2-1", "RETRYCOUNT", 5)
    r.execute_command("XADD", "once", "IDMP", "producer", "message", "*", "f", "x")
    r.execute_command("ARSET", "array", 1000, "short", 7, 2.5, "long" * 20)
    r.execute_command("ARINSERT", "array with a cursor", "x")
    r.execute_command("VADD", "vectors", "VALUES", 2, 1, 1, "element")
    r.function_load("#!lua name=library\nredis.register_function('one', function() return 1 end)")


def fill(r):
    r.set("text", "hello")
    r.set("number", 12345)
    r.set("binary", bytes(range(256)))
    r.set("repeated", "ab" * 500)
    r.set("expires", "x")
    r.pexpireat("expires", FAR_MS)
    r.rpush("list", "a", 1, -70000, "b" * 100)
    r.rpush("long list", *range(300))
    r.sadd("integers", 1, 2, 70000)
    r.sadd("set", "a", "b", "1")
    r.sadd("large set", *(f"member {i}" for i in range(600)))
    r.hset("hash", mapping={"f": "x", "g": 7})
    r.hset("large hash", mapping={f"field {i}": i for i in range(600)})
    r.zadd("zset", {"a": 1.5, "b": float("inf"), "c": -3})
    r.zadd("large zset", {f"member {i}": i / 4 for i in range(300)})
    r.xadd("stream", {"f": "x"}, id="1-1")
    r.xadd("stream", {"f": "y", "g": "z"}, id="2-1")
    r.xdel("stream", "1-1")
    r.xgroup_create("stream", "group", "0")
    r.xreadgroup("group", "reader", {"stream": ">"})
    for key, fields in [("fields that expire", 2), ("many fields that expire", 600)]:
        r.hset(key, mapping={f"field {i}": i for i in range(fields)})
        try:
            r.execute_command("HPEXPIREAT", key, FAR_MS, "FIELDS", 1, "field 1")
        except redis.ResponseError:  # before Redis 7.4 and Valkey 9
            r.delete(key)
    if tuple(map(int, r.info()["redis_version"].split("."))) >= (8, 8):
        fill_since_redis_8_8(r)
    r.execute_command("SELECT", 3)
    r.set("elsewhere", "x")


def main():
    target, *server = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder:
        socket = f"{folder}/socket"
        command = [*server, "--port", "0", "--unixsocket", socket, "--dir", folder, "--save", "", "--loglevel", "warning"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            try:
                while not pathlib.Path(socket).exists() and process.poll() is None:
                    time.sleep(0.05)
                r = redis.Redis(unix_socket_path=socket, single_connection_client=True)
                fill(r)
                r.save()
            finally:
                process.terminate()
        pathlib.Path(target).write_bytes(pathlib.Path(folder, "dump.rdb").read_bytes())


if __name__ == "__main__":
    main()
