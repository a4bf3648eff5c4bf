"""Lua scripts and functions on several nodes."""

import contextlib
import time

from harness import check, check_equal, check_in_time, cut_off, eventually
from resp_client import OK, Connection
from resp_scenarios import speaks
from servers import Redis

COUNT_UP = b"return redis.call('INCRBY', KEYS[1], ARGV[1])"
LIBRARY = b"#!lua name=%s\nredis.register_function('%s', function(keys) return '%s' end)"


def library(name, function, answer):
    return LIBRARY % (name, function, answer)


def scenario_scripts_are_known_everywhere(lab):
    """a script and a library of one node answer on the other, also after it was cut off, and after a restart"""
    a, b = lab.cluster("a", "b")
    with speaks(a) as on_a, speaks(b) as on_b:
        sha = on_a.ask(b"SCRIPT", b"LOAD", COUNT_UP)
        check_equal(on_a.ask(b"FUNCTION", b"LOAD", library(b"first", b"who", b"a")), b"first", "the library's name")
        a.wait_converged()
        check_equal(on_b.ask(b"EVALSHA", sha, b"1", b"n", b"5"), 5, "EVALSHA at the other node")
        check_equal(on_b.ask(b"FCALL", b"who", b"0"), b"a", "FCALL at the other node")
        with cut_off(a):
            on_a.ask(b"EVALSHA", sha, b"1", b"n", b"10")
            on_b.ask(b"EVALSHA", sha, b"1", b"n", b"100")
            on_a.ask(b"FUNCTION", b"LOAD", library(b"ours", b"ours", b"a"))
            time.sleep(0.01)
            on_b.ask(b"FUNCTION", b"LOAD", library(b"ours", b"ours", b"b"))
        a.wait_converged()
        check_equal([side.ask(b"GET", b"n") for side in (on_a, on_b)], [b"115", b"115"], "increments of scripts add up")
        check_equal([side.ask(b"FCALL", b"ours", b"0") for side in (on_a, on_b)], [b"b", b"b"], "the later library stays")
    a.kill()
    a.start()
    with speaks(a) as on_a:
        check_equal(on_a.ask(b"EVALSHA", sha, b"1", b"n", b"1"), 116, "after a restart")
        check_equal(on_a.ask(b"DBSIZE"), 1, "keys of users")


def scenario_functions_move_between_redis_and_a_node(lab):
    """function libraries move from a redis-server to a node and back by FUNCTION DUMP and FUNCTION RESTORE"""
    node = lab.node("a")
    with Redis() as redis, speaks(node) as here, contextlib.closing(Connection(redis.address, 2)) as there:

        def copy(source, target):
            check_equal(target.ask(b"FUNCTION", b"RESTORE", source.ask(b"FUNCTION", b"DUMP"), b"REPLACE"), OK, "FUNCTION RESTORE")

        there.ask(b"FUNCTION", b"LOAD", library(b"first", b"who", b"redis"))
        for _ in range(2):
            copy(there, here)
        check_equal(here.ask(b"FCALL", b"who", b"0"), b"redis", "a function of the redis-server")
        here.ask(b"FUNCTION", b"LOAD", b"REPLACE", library(b"first", b"who", b"the node"))
        copy(here, there)
        check_equal(there.ask(b"FCALL", b"who", b"0"), b"the node", "a function of the node")


def scenario_an_endless_script_stops_nobody(lab):
    """others read while a script never ends, peers and health checks go on, and SCRIPT KILL ends it"""
    a, b = lab.cluster("a", "b")
    with speaks(a) as script, speaks(a) as other, speaks(b) as on_b:
        other.ask(b"SET", b"k", b"v")
        other.ask(b"CONFIG", b"SET", b"busy-reply-threshold", b"3000")
        begun = time.monotonic()
        script.send([(b"EVAL", b"while true do end", b"0")])
        time.sleep(0.1)
        value = other.ask(b"GET", b"k")
        check_in_time(time.monotonic() - begun < 3, "the read came after the threshold")
        check_equal(value, b"v", "a read beside the script")
        on_b.ask(b"SET", b"there", b"1")
        eventually(lambda: str(other.ask(b"GET", b"k")).find("BUSY") >= 0, "BUSY")
        check(a.ok("status"), "the node answers")
        check_equal(other.ask(b"SCRIPT", b"KILL"), OK, "SCRIPT KILL")
        check("killed by user" in str(script.read()), "the script says why it ended")
        eventually(lambda: other.ask(b"GET", b"there") == b"1", "writes of the other node arrive")
