"""Lua scripts and functions on several nodes."""

import contextlib
import hashlib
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


def scenario_evalsha_after_many_texts(lab):
    """EVALSHA finds the first and the last of 5,000 texts of EVAL, also at another node after its restart"""
    a, b = lab.cluster("a", "b")
    texts = [b"return %d" % number for number in range(5000)]
    with speaks(a) as on_a:
        on_a.send([b"EVAL", text, b"0"] for text in texts)
        check_equal([on_a.read() for _ in texts], list(range(len(texts))), "the replies to EVAL")
    a.wait_converged()
    for node in (a, b.restart()):
        with speaks(node) as client:
            for number in (0, 1000, len(texts) - 1):
                sha = hashlib.sha1(texts[number]).hexdigest().encode()
                check_equal(client.ask(b"EVALSHA", sha, b"0"), number, f"EVALSHA at {node.name}")


def scenario_random_numbers_differ(lab):
    """math.random differs between nodes, scripts and functions, and after SCRIPT FLUSH and a restart"""
    a, b = lab.cluster("a", "b")
    draw = b"return math.random(1e9) .. ' ' .. math.random(1e9)"

    def numbers_of(node):
        with speaks(node) as client:
            client.ask(b"FUNCTION", b"LOAD", b"#!lua name=l\nredis.register_function('f', function() %s end)" % draw)
            client.ask(b"SCRIPT", b"FLUSH")
            return [client.ask(b"EVAL", draw, b"0"), client.ask(b"FCALL", b"f", b"0")]

    numbers = numbers_of(a) + numbers_of(a) + numbers_of(b) + numbers_of(a.restart())
    check_equal(len(set(numbers)), 8, f"different replies among {numbers}")


def scenario_one_denial_of_a_long_script(lab):
    """ACL LOG counts the denial of a script once, although the script runs again"""
    with speaks(lab.node("a")) as on_a:
        check_equal(on_a.ask(b"ACL", b"SETUSER", b"default", b"-get"), OK, "ACL SETUSER")
        on_a.ask(b"EVAL", b"redis.pcall('GET', 'k') for i = 1, 2e7 do end", b"0")
        check_equal([entry[:2] for entry in on_a.ask(b"ACL", b"LOG")], [[b"count", 1]], "ACL LOG")
