"""The commands of later Redis versions beside replication, users, shards and strong keys, and the Unix socket."""

import stat
import subprocess

from certificates import Authority
from harness import check, check_contains, check_equal, cut_off, eventually, need_program
from redis_contents import Door, pairs
from shards import ShardedCluster, ask, error_of


def scenario_compare_and_set_on_a_strong_key(lab):
    """of three nodes that swap or release the same lock, exactly one succeeds, and a waiting consumer is listed everywhere"""
    nodes = lab.cluster("a", "b", "c")
    nodes[0].ok("strong", "add", "--prefix", "s:", "--voters", "a,b,c", "--wait")
    clients = [Door(node.doors["resp"]) for node in nodes]

    def at_once(*words):
        for client in clients:
            client.send([[word.encode() for word in words]])
        return [client.read() for client in clients]

    clients[0].ok("MSETEX 2 s:lock old s:other old EX 100")
    check_equal(at_once("SET", "s:lock", "new", "IFEQ", "old").count(None), 2, "refused swaps")
    check_equal(sorted(at_once("DELEX", "s:lock", "IFEQ", "new")), [0, 0, 1], "DELEX")
    check_equal(sorted(at_once("DELIFEQ", "s:other", "old")), [0, 0, 1], "DELIFEQ")
    for key in ("s:jobs", "jobs"):
        clients[1].ok(f"XGROUP CREATE {key} g $ MKSTREAM", f"XREADGROUP GROUP g worker BLOCK 20 STREAMS {key} >")
        nodes[1].wait_converged()
        (consumer,) = map(pairs, clients[2].ok(f"XINFO CONSUMERS {key} g"))
        check_equal((consumer[b"name"], consumer[b"inactive"]), (b"worker", -1), f"the consumer of {key}")


def scenario_acked_spares_a_late_entry(lab):
    """XDELEX ACKED keeps an entry that arrived below the last ID of a group, until the group has acknowledged it"""
    a, b = lab.cluster("a", "b")
    ask(a, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
    a.wait_converged()
    with cut_off(b):
        ask(b, "XADD", "s", "1-1", "late", "yes")
        Door(a.doors["resp"]).ok("XADD s 2-1 late no", "XREADGROUP GROUP g c STREAMS s >")
    a.wait_converged()
    check_equal(ask(a, "XDELEX", "s", "ACKED", "IDS", 2, "1-1", "2-1"), [2, 2], "an undelivered and a pending entry")
    replies = Door(a.doors["resp"]).ok("XREADGROUP GROUP g c STREAMS s >", "XACKDEL s g ACKED IDS 2 1-1 2-1")
    check_equal(replies, [1, 1], "both entries, once they are acknowledged")
    eventually(lambda: ask(b, "XLEN", "s") == 0, "the removals reach b")


def scenario_keys_of_the_new_commands(lab):
    """permissions and slots apply to the keys of MSETEX and not to its values; a condition needs the permission to read"""
    node = ShardedCluster(lab, 2).owner("{a}").nodes[0]
    client = Door(node.doors["resp"])
    client.ok("ACL SETUSER writer on nopass %W~{a}* +@all", "AUTH writer any", "MSETEX 2 {a}1 b {a}2 c NX PX 100000")
    for command in ("MSETEX 2 {a}1 b x{a} c", "SET {a}1 new IFEQ b", "DELEX {a}1 IFNE b", "DELIFEQ {a}1 b", "DIGEST {a}1"):
        check_contains(error_of(client.run(command)[0]), "NOPERM", command)
    check_equal(client.ok("DELEX {a}1"), 1, "DELEX without a condition")
    check_contains(error_of(ask(node, "MSETEX", 2, "a", 1, "b", 2)), "CROSSSLOT", "two slots")
    check_equal(len(ask(node, "CLUSTER", "MYSHARDID")), 40, "the length of the shard's id")


def scenario_unix_socket(lab):
    """--unixsocket serves Redis clients without TLS but with users, survives kill -9, and never replaces a file or a live socket"""
    need_program("redis-cli", "redis-tools")
    path = lab.path / "a-socket-with-a-name-that-is-longer-than-an-address.sock"

    def redis_cli(*words):
        return subprocess.run(["redis-cli", "-s", path, *words], capture_output=True, text=True, timeout=60).stdout.strip()

    node = Authority(lab).node(lab, "a", "--unixsocket", path, "--unixsocketperm", "660", "--io-threads", "1")
    check_equal((redis_cli("SET", "k", "v"), stat.S_IMODE(path.stat().st_mode)), ("OK", 0o660), "the reply and the mode")
    check_contains(redis_cli("CLIENT", "INFO"), f"addr={path}:0", "the address")
    check_equal(redis_cli("CONFIG", "GET", "unixsocket*").split(), ["unixsocket", str(path), "unixsocketperm", "660"], "the settings")
    check_contains(lab.prepare("b", "--unixsocket", path).refuses_to_start(1), "another process listens", "a second node")
    redis_cli("CONFIG", "SET", "requirepass", "secret")
    node.kill()
    node.start()
    check_contains(redis_cli("GET", "k"), "NOAUTH", "without a login")
    check_equal(redis_cli("-a", "secret", "GET", "k"), "v", "after a kill")
    node.stop()
    check(not path.exists(), "the socket stays after a stop")
    path.write_text("precious")
    check_contains(node.refuses_to_start(1), "it is no socket", "a file at the path")
    check_equal(path.read_text(), "precious", "the file")
    for flags in (["--unixsocket", "relative"], ["--unixsocketperm", "999"]):
        check_contains(lab.prepare("c", *flags).refuses_to_start(2), "is not allowed", f"{flags}")
