"""Bitmaps on real nodes: their bits merge, and every tool sees a string."""

import concurrent.futures
import json
import random

from format_scenarios import cluster_of_format_1
from harness import check, check_contains, check_equal, cut_off, eventually
from notification_scenarios import Listener
from strong_scenarios import Client, add_rule, ask


def write_bits(node, key, bits, value=1):
    return Client(node).pipeline(*(f"SETBIT {key} {bit} {value}" for bit in bits))


def text_of(bits, size):
    return sum(1 << (8 * size - 1 - bit) for bit in bits).to_bytes(size, "big")


def scenario_no_bit_is_lost(lab):
    """three nodes set and clear different bits of a new key and of a plain string, with a partition and a crash"""
    nodes = a, b, c = lab.cluster("a", "b", "c")
    size = 125_000
    bits = [8 * size - 1, *random.Random(1).sample(range(8 * size - 1), 2999)]
    Client(a).ask(b"SET", b"plain", text_of(bits[:1500], size), b"EX", b"10000")
    a.wait_converged()

    def write(i):
        for key in ("new", "plain"):
            write_bits(nodes[i], key, bits[i::3])
            ask(nodes[i], "BGSAVE")
            check_equal(set(write_bits(nodes[i], key, bits[i:600:3], 0)), {1}, "the old values of own bits")

    with cut_off(c), concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(write, range(3)))
    b.kill()
    b.start()
    a.wait_converged()
    c.restart()
    for node in (*nodes, lab.node("d", join=[a])):
        check_equal(ask(node, "MGET new plain"), [text_of(bits[600:], size)] * 2, f"the bitmaps at {node.name}")
        check(ask(node, "TTL plain") > 0, "the string has kept its TTL")


def scenario_a_new_bit_logs_one_chunk(lab):
    """a new bit of a dense bitmap of a million bits logs at most 256 bytes, also after other bits were cleared"""
    a = lab.node("a")
    Client(a).ask(b"SET", b"online", b"\x7f" * 125_000)
    write_bits(a, "online", range(1, 1024, 8), 0)
    a.restart()
    client = Client(a)
    for bit in range(0, 1024, 8):
        check_equal(client(f"SETBIT online {bit} 1"), 0, "the old bit")
    eventually(lambda: a.metrics()["starling_log_records_total"] >= 128, "the metrics show the writes")
    each = a.metrics()["starling_log_bytes_total"] / 128
    check(each <= 256, f"a bit logs {each} bytes")
    return f"{each:.0f} bytes"


def scenario_tools_see_a_string(lab):
    """kvctl, scripts, notifications, export, backup and restore treat a bitmap as a string"""
    a, b = lab.cluster("a", "b")
    listener = Listener(b.doors["resp"])
    listener.redis.config_set("notify-keyspace-events", "EA")
    write_bits(a, "n", [2])
    a.wait_converged()
    check_equal(listener.since(), [("__keyevent@0__:setbit", "n")], "the events at another node")
    script = "redis.call('SETBIT', KEYS[1], 3, 1) return redis.call('GET', KEYS[1])"
    check_equal(ask(a, f'EVAL "{script}" 1 n'), b"0", "a script reads its own bit")
    write_bits(a, "n", [7])
    check_equal([a.ok("get", "n"), a.ok("type", "n")], ["1", "string"], "value and type")
    check_equal(json.loads(a.ok("why", "n", "-o", "json"))["type"], "string", "the type of kvctl why")
    check_equal([a.ok("incr", "n"), a.ok("get", "n")], ["2", "2"], "an increment by kvctl")
    Client(a).pipeline("SET k " + "a" * 200_000, "SETBIT k 2 0")
    expected = {(0, "k"): ("string", "A" + "a" * 199_999), (0, "n"): ("string", "2")}
    a.wait_converged()
    check_equal(b.export(), expected, "the export")
    for name, options in (("records", ()), ("files", ("--files",))):
        b.ok("backup", lab.path / f"{name}.backup", *options)
        restored = lab.node(name)
        restored.ok("restore", lab.path / f"{name}.backup")
        check_equal(restored.export(), expected, f"the restore of {name}")


def scenario_a_hidden_bitmap_is_recovered(lab):
    """a bitmap that has lost to a SET is listed, and can be made the winner"""
    a, b = lab.cluster("a", "b")
    with cut_off(b):
        write_bits(a, "k", [1, 7])
        b.ok("set", "k", "text")
    a.wait_converged()
    check_equal(a.ok("get", "k"), "text", "the later write")
    check_contains(a.ok("lost", "k"), "bitmap", "the lost values")
    a.ok("promote", "k")
    a.wait_converged()
    check_equal(b.ok("get", "k"), "A", "the promoted bitmap")


def scenario_bits_merge_only_in_format_4(lab):
    """SETBIT writes the whole string and leaves the disk format alone, until the operator raises it"""
    nodes = a, b = cluster_of_format_1(lab, "a", "b")

    def count_after_concurrent_bits(first):
        with cut_off(b):
            write_bits(a, "k", [first])
            write_bits(b, "k", [first + 1])
        a.wait_converged()
        return ask(a, "BITCOUNT k")

    check_equal(count_after_concurrent_bits(0), 1, "the bits of the later write")
    for node in nodes:
        check_contains((node.data / "FORMAT").read_text(), "format 1", f"the format of {node.name}")
    a.ok("raise-format")
    check_equal(count_after_concurrent_bits(2), 3, "that bit and both new ones")


def scenario_strong_bits(lab):
    """of three nodes that set the same bit of a strong key, exactly one finds it clear"""
    nodes = add_rule(lab.cluster("a", "b", "c"))
    bits = range(0, 5000, 100)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        replies = list(pool.map(lambda node: write_bits(node, "s:seats", bits), nodes))
    check_equal([sorted(old) for old in zip(*replies)], [[0, 1, 1]] * len(bits), "the old bits")
    check_equal([ask(node, "BITCOUNT s:seats") for node in nodes], [len(bits)] * 3, "the counts")
