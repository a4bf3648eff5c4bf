"""The function library escrow and its handle in the C++ library (docs/guide/escrow.md)."""

import collections
import concurrent.futures
import contextlib
import random
import re
import subprocess
import threading

import manual
from harness import BIN, ROOT, check, check_contains, check_equal, count_up, cut_off, eventually
from shards import ShardedCluster, slot_of
from strong_scenarios import Client, ask

SAFE = ("--sync", "always")


def shop(lab):
    nodes = lab.cluster("a", "b", "c", flags=SAFE)
    nodes[0].ok("escrow", "load")
    nodes[0].wait_converged()
    return nodes


def call(node, function, *args, key="stock"):
    return ask(node, f"FCALL escrow_{function} 1 {key} {' '.join(map(str, args))}")


def shares(nodes, key="stock"):
    return [call(node, "share", key=key)[1] for node in nodes]


def node_id(node):
    return call(node, "share")[0].decode()


@contextlib.contextmanager
def buyer(node, *kind):
    """Yields a function that passes a line to the C++ handle, and returns its answer."""
    with subprocess.Popen([BIN / "escrow_buyer", node.doors["client"], *kind], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:  # fmt: skip
        def answer(line):
            print(line, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        yield answer
    check_equal(process.returncode, 0, "the exit code of the buyer")


def scenario_functions(lab):
    """the commands of the guide work, and the library refuses bad input and every unsafe setting that it can see"""
    a, b = lab.cluster("a", "b", flags=SAFE)
    with buyer(a) as handle:
        check_contains(handle("take stock 1"), "refused: the library escrow is missing", "a sale without the library")
    check_contains(a.fails(2, "escrow", "unload"), "the argument is load", "another verb")
    manual.replay(a, (ROOT / "docs/guide/escrow.md").read_text().split("## A node is lost")[0], {"(integer) ": ""})
    check_equal(call(a, "add", 10), 10, "the first share")
    a.wait_converged()
    check_contains(call(b, "take", 11), "EMPTY the stock has only 10", "more than the stock")
    word, needy, missing, *_ = call(b, "take", 2).split()
    check_equal([word, needy, missing], ["ELSEWHERE", node_id(b), "2"], "a sale without a share")
    with cut_off(a):
        check_equal(call(a, "give", needy, missing), 0, "a gift to a node that is not connected")
    eventually(lambda: call(a, "give", needy, missing) == 5, "a gift makes both shares equal")
    check_equal([call(a, "give", to, 1) for to in (node_id(a), "0" * 16)], [0, 0], "gifts to itself and to a stranger")
    for amount in "", "0", "-1", "1.5", "1e3", "x", "1" * 16:
        for function in "add", "take":
            check_contains(call(a, function, amount), "ERR the amount must be", f"{function} of '{amount}'")
    check_contains(call(a, "add", "9" * 15), "up to 10^15", "too large a stock")
    check_contains(call(a, "give", "b", 1), "node_id", "a name instead of an id")
    check_contains(ask(a, "FCALL escrow_take 0 1"), "takes one key", "a call without a key")
    ask(a, "SET text x")
    check_contains(call(a, "take", 1, key="text"), "WRONGTYPE", "a key of another type")
    for change, undo, reason in [
        ("CONFIG SET appendfsync everysec", "CONFIG SET appendfsync always", "--sync always"),
        ("CONFIG SET maxmemory 100mb maxmemory-policy allkeys-lru", "CONFIG SET maxmemory-policy volatile-lru", "evicted"),
        ("EXPIRE stock 1000", "PERSIST stock", "TTL"),
        ("HSET stock colour red", "HDEL stock colour", "no share"),
        (f"HINCRBY stock {needy} -6", f"HINCRBY stock {needy} 6", "negative"),
    ]:
        ask(a, change)
        for function, *args in ("add", 1), ("take", 1), ("give", needy, 1):
            reply = call(a, function, *args)
            check(re.match(f"UNSAFE .*{reason}", str(reply)), f"{function} after {change}: {reply}")
        ask(a, undo)
    a.wait_converged()
    check_equal(shares([a, b]), [5, 5], "the shares after all refusals")
    ask(a, "ACL SETUSER till on >secret ~stock +fcall +fcall_ro +info +pttl +hgetall +hincrby")
    check_equal(Client(a).pipeline("AUTH till secret", "FCALL escrow_take 1 stock 1")[1], 4, "a user with the permissions of the guide")


def scenario_handle(lab):
    """the handle refills the share of its node, gathers small shares, sells only there, and reports a stock that it cannot reach"""
    a, b, c = nodes = shop(lab)
    for key, kind in ("blocking", ()), ("async", ("async",)):
        with buyer(a, *kind) as at_a, buyer(b, *kind) as at_b:
            check_equal(at_a(f"add {key} 21"), "21", "the first share")
            a.wait_converged()
            eventually(lambda: at_b(f"take {key} 1") == "true", "a sale without a share")
            eventually(lambda: sum(shares(nodes, key)) == 20 and shares(nodes, key)[1] >= 9, "a has given half of its share")
            check_equal(at_b(f"take {key} 21"), "false", "more than the stock")
            eventually(lambda: at_b(f"take {key} 17") == "true", "a sale of more than any share")
            check_equal(sum(shares(nodes, key)), 3, "the rest")
            check_contains(at_b(f"take {key} -1"), "refused: ERR the amount", "a negative amount")
    call(c, "add", 2)
    a.wait_converged()
    with buyer(a) as at_a:
        with cut_off(c):
            check_contains(at_a("take stock 1"), "elsewhere: ", "a sale that the session of the client could not cover")
        c.kill()
        check_contains(at_a("take stock 1"), "elsewhere: ", "a sale while the holder is down")
        c.start()
        eventually(lambda: at_a("take stock 2") == "true", "a sale after its return")
        eventually(lambda: at_a("take stock 1") == "false", "the stock is sold out")


def scenario_shards(lab):
    """one command loads the library into every shard, and the handle finds the shard of its key"""
    cluster = ShardedCluster(lab)
    for node in cluster.nodes:
        ask(node, "CONFIG SET appendfsync always")
    cluster.nodes[0].ok("escrow", "load")
    with buyer(cluster.nodes[0]) as handle:
        for key in "abcd":
            check_equal([handle(f"{verb} {key} 2") for verb in ("add", "take", "take")], ["2", "true", "false"], f"the stock {key}")


def scenario_another_database_and_shard(lab):
    """outside database 0, a sale gets gifts, and a wait for replicas asks the shard of the sale and no other"""
    first, second = ShardedCluster(lab, 2, 2, flags=SAFE).shards
    key = next(f"stock{number}" for number in range(99) if slot_of(f"stock{number}") in second.slots)
    home, holder = second.nodes
    home.ok("escrow", "load")
    home.wait_converged()
    holder.ok("--db", "1", "redis", "FCALL", "escrow_add", "1", key, "10")
    holder.wait_converged()
    with buyer(first.nodes[0]) as blocking, buyer(first.nodes[0], "async") as awaiting:
        for handle in blocking, awaiting:
            handle("select - 1")
            eventually(lambda: handle(f"take {key} 1") == "true", "a sale from the share of another node")
        with cut_off(holder):
            for handle in blocking, awaiting:
                check_equal([handle(f"take {key} 1"), handle("wait 1 50")], ["true", "0"], "a sale that no replica has")
        first.nodes[1].kill()
        for handle in blocking, awaiting:
            check_equal(handle("wait 1 20000"), "1", "the replicas, while an unused shard has none")


def scenario_partitions_and_kills(lab):
    """buyers at three nodes get no more than the stock, while nodes are partitioned and killed; only unanswered sales are missing"""
    nodes, stock = shop(lab), 900
    call(nodes[0], "add", stock)
    nodes[0].wait_converged()
    outcomes, allowance, is_over = [], threading.Semaphore(0), threading.Event()

    def buy(node, amount):
        with buyer(node) as handle:
            while not is_over.is_set():
                if allowance.acquire(timeout=0.1):
                    outcomes.append((handle(f"take stock {amount}").split(":")[0], amount))

    def during(attempts, fault=lambda: None):
        goal = len(outcomes) + attempts
        allowance.release(attempts)
        fault()
        eventually(lambda: len(outcomes) >= goal, "the buyers go on")

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        buyers = [pool.submit(buy, node, amount) for node in nodes for amount in (1, 3)]
        try:
            during(20)
            for node in random.sample(nodes, 3):
                with cut_off(node):
                    during(40)
                during(40, lambda: (node.kill(), node.start()))
            with cut_off(nodes[0]):  # the last items are sold during a partition
                while not {"false", "elsewhere"} & {outcome for outcome, amount in outcomes[-30:] if amount == 1}:
                    during(30)
        finally:
            is_over.set()
        for one in buyers:
            one.result()
    nodes[0].wait_converged()
    units = collections.Counter()
    for outcome, amount in outcomes:
        units[outcome] += amount
    left = sum(shares(nodes))
    check(stock - units["unknown"] <= units["true"] + left <= stock, f"{left} of {stock} are left after {dict(units)}")
    check(units["true"] > stock / 2, f"most of the stock was sold: {dict(units)}")


def scenario_lost_node(lab):
    """a node that has lost its disk has no share, and only one member reclaims it, after kvctl forget"""
    a, b, c = shop(lab)
    call(c, "add", 7)
    c.wait_converged()
    c.kill()
    new = lab.node("c", *SAFE, join=[a], data=lab.path / "new")
    check_contains(call(new, "take", 1), "ELSEWHERE", "a sale at the new node of the same name")
    eventually(lambda: all(count_up(node) == 2 for node in (a, b, new)), "the new node is connected")
    check_contains(call(a, "reclaim"), "UNSAFE c is unreachable", "a reclaim before kvctl forget")
    eventually(lambda: a.kvctl("forget", "c").returncode == 0, "c is forgotten")
    a.wait_converged()
    first, *others = sorted([a, b, new], key=node_id)
    for node in others:
        eventually(lambda: f"call this at {first.name}" in call(node, "reclaim"), f"{node.name} names the member that may reclaim")
    eventually(lambda: call(first, "reclaim") == 7, "the share is reclaimed")
    check(re.search(rb"sealed_nodes:[0-9a-f]{16}", ask(first, "INFO crdt")), "the reclaim has waited for the seal")
    ask(first, f"HINCRBY copy {'1' * 16} 5")
    check_contains(call(first, "reclaim", key="copy"), "UNSAFE this node may lack sales", "a stock that was copied from another cluster")
    check_equal([call(first, "reclaim"), call(first, "take", 7)], [0, 0], "a second reclaim, and the sale")
