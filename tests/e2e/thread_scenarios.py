"""A node to which the system refuses threads, as at the limit of tasks of a container."""

from harness import PATIENCE, check, check_equal, eventually
from resp_client import OK, is_error
from resp_scenarios import speaks
from shim import Shim


def is_refusal(reply):
    return is_error(reply) and b"needs a thread" in reply[1]


def scenario_long_commands(lab):
    """without a thread a long command fails and changes nothing, and later it works"""
    node = lab.prepare("a")
    shim = Shim(node)
    with speaks(node.start()) as client:
        for first in range(0, 10_000, 1000):
            client.ask(b"SADD", b"large", *(b"%d" % i for i in range(first, first + 1000)))
        shim.limit_threads(1)
        check(is_refusal(client.ask(b"SUNIONSTORE", b"copy", b"large")), "SUNIONSTORE is refused")
        client.ask(b"MULTI")
        client.ask(b"SET", b"copy", b"text")
        client.ask(b"EVAL", b"while true do end", b"0")
        check(is_refusal(client.ask(b"EXEC")), "EXEC is refused")
        check_equal(client.ask(b"EXISTS", b"copy"), 0, "keys of the refused commands")
        check_equal(client.ask(b"SADD", b"large", b"more"), 1, "a write to a key that the commands had locked")
        shim.limit_threads(0)
        check_equal(client.ask(b"SUNIONSTORE", b"copy", b"large"), 10_001, "SUNIONSTORE with a thread")


def scenario_cold_keys_and_passwords(lab):
    """the first read from the disk and the first password need no new thread"""
    node = lab.prepare("a", "--no-preload")
    shim = Shim(node)
    keys = [b"key:%d" % i for i in range(1000)]
    with speaks(node.start()) as client:
        client.ask(b"MSET", *(word for key in keys for word in (key, bytes(1000))))
    node.digest()  # writes a checkpoint
    with speaks(node.restart()) as client:
        shim.limit_threads(1)
        check_equal({client.ask(b"STRLEN", key) for key in keys}, {1000}, "the lengths of the values")
        check_equal(client.ask(b"ACL", b"SETUSER", b"ann", b"on", b">secret"), OK, "ACL SETUSER")
        check_equal(client.ask(b"AUTH", b"ann", b"secret"), OK, "AUTH")


def scenario_name_of_a_peer(lab):
    """a node that cannot look up the name of a peer goes on, and looks it up later"""
    a = lab.prepare("a")
    shim = Shim(a)
    a.start()
    shim.limit_threads(1)
    b = lab.prepare("b", join=[a])
    name = b.doors["peer"].replace("127.0.0.1", "localhost")
    b.start("--advertise", name).kill()
    eventually(lambda: "the name cannot be resolved" in a.log() + a.ok("status", "--no-digest"), "a has tried the name")
    shim.limit_threads(0)
    eventually(lambda: "Connection refused" in a.log() + a.ok("status", "--no-digest"), "a has tried the address")


def scenario_start(lab):
    """a node with too few threads for its start says so, whichever thread is missing"""
    node = lab.prepare("a")
    shim = Shim(node)
    for most in range(1, 65):
        shim.limit_threads(most)
        node.log_path.unlink(missing_ok=True)
        node.launch()
        if node.process.stdout.readline().startswith(b"ready"):
            check(most > 1, "the limit has no effect")
            return f"it starts {most} threads"
        check_equal(node.process.wait(PATIENCE), 1, f"exit code with {most} threads\n{node.log()}")
        check("the system refuses a thread" in node.log(), f"the message with {most} threads\n{node.log()}")
    check(False, "64 threads are enough, as the manual says")
