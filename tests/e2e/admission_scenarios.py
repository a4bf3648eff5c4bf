"""The admission of new members, and the guards of repair, restore and shard forget. The simulator has each joiner on each path."""

import contextlib
import json
import shutil

import manual
from damage_scenarios import change_stored_text
from harness import check, check_contains, check_equal, count_up, eventually, free_address
from recovery_scenarios import empty_and_join, join
from resp_client import Closed
from shards import ShardedCluster, problems_of
from split_faults import Load, await_links, await_split
from strong_scenarios import OK, Client, add_rule, ask


def with_one_list(lab, names, *flags, host="127.0.0.1"):
    nodes = [lab.prepare(name, *flags) for name in names]
    for node in nodes:
        node.join = [member.doors["peer"].replace("127.0.0.1", host) for member in nodes]
    return nodes


def warnings_of_doctor(node):
    return [line["text"] for line in json.loads(node.kvctl("doctor", "-o", "json").stdout) if not line["fine"]]


def scenario_one_list(lab):
    """one --join list starts a cluster; a wiped node with it serves nobody until a member is back"""
    a, b, c = nodes = with_one_list(lab, "abc")
    for node in (c, a):
        node.launch()
        eventually(node.is_live, f"{node.name} runs")
    for node in (c, a):
        node.await_ready_line()
    b.start()
    eventually(lambda: all(count_up(node) == 2 for node in nodes), "all are connected")
    add_rule(nodes, "lock:")
    check_equal(ask(a, "SET lock:x first NX"), OK, "the first holder")
    check(not any("--join" in text for text in warnings_of_doctor(a)), "doctor warns of a complete list")
    check(not any("this node itself" in node.log() for node in nodes), "the own address in the list is reported")
    for node in nodes:
        node.kill()
    shutil.rmtree(a.data)
    a.launch()
    eventually(a.is_live, "a runs")
    eventually(lambda: b.doors["peer"] in a.http("/readyz")[1], "a says whom it waits for")
    check_contains(ask(a, "SET lock:x second NX"), "LOADING", "a write at the wiped node")
    b.start()
    c.start()
    a.await_ready_line()
    eventually(lambda: ask(a, "SET lock:x second NX") is None, "the lock is held")


def start_together(nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        node.await_ready_line()
    eventually(lambda: all(count_up(node) == len(nodes) - 1 for node in nodes), "all are connected")


def scenario_former_address_of_a_founder(lab):
    """an address of the first --join list asks for no merge when a node of another cluster has got it"""
    a, b = nodes = with_one_list(lab, "ab")
    start_together(nodes)
    a.ok("set", "price", "10")
    former, b.doors["peer"] = b.doors["peer"], free_address()
    b.restart()
    a.wait_converged()
    a.stop()
    other = lab.prepare("other")
    other.doors["peer"] = former
    b.stop()
    other.start().ok("set", "price", "999")
    a.start()
    eventually(lambda: "nobody has asked for a merge" in a.log(), "a refuses the other node")
    check_equal(a.ok("get", "price"), "10", "the price at a")


def scenario_own_former_host_name(lab):
    """a founder that has moved asks for no merge at its own former address, which --join has as a host name"""
    _, b = nodes = with_one_list(lab, "ab", host="localhost")
    start_together(nodes)
    b.ok("set", "price", "10")
    for node in nodes:
        node.stop()
    other = lab.prepare("other")
    other.doors["peer"], b.doors["peer"] = b.doors["peer"], free_address()
    other.start().ok("set", "price", "999")
    b.start()
    eventually(lambda: "nobody has asked for a merge" in b.log() or b.ok("get", "price") != "10", "b meets the other node")
    check_equal([node.ok("get", "price") for node in (b, other)], ["10", "999"], "the prices")


def scenario_empty_node_with_the_same_address(lab):
    """a new node that announces the address of the only member does not stop that member"""
    a = lab.node("a")
    a.ok("set", "price", "10")
    b = lab.prepare("b", "--advertise", a.doors["peer"])
    b.join = [a.doors["peer"].replace("127.0.0.1", "localhost")]
    b.start()
    check_equal(a.ok("get", "price"), "10", "the price at a")


def scenario_wiped_pair_with_new_identities(lab):
    """a list with which two empty nodes began a cluster merges it with no other, whatever their names and addresses are"""
    a, b, c = with_one_list(lab, "abc")
    start_together([a, b])
    a.ok("set", "price", "0")
    a.wait_converged()
    for node in a, b:
        node.stop()
    c.join = []
    c.start().ok("set", "price", "10")
    a.start()
    eventually(lambda: "nobody has asked for a merge" in a.log(), "a refuses c")
    check_equal([node.ok("get", "price") for node in (a, c)], ["0", "10"], "the prices")


def scenario_wiped_pair_with_host_names(lab):
    """two wiped nodes notice an old member also if --join spells its address in another way"""
    a, b, c = nodes = with_one_list(lab, "abc", host="localhost")
    start_together(nodes)
    c.ok("set", "price", "10")
    for node in nodes:
        node.stop()
    for node in a, b:
        shutil.rmtree(node.data)
    start_together([a, b])
    a.ok("set", "early", "1")
    a.wait_converged()
    c.start()
    for node in a, b:
        eventually(lambda: "has taken writes since" in node.log(), f"{node.name} refuses itself")


def wiped_first_node(lab):
    """The first node runs on an empty disk, and the other member, which has a password, is down."""
    a, b = lab.cluster("a", "b")
    check_contains(" ".join(warnings_of_doctor(b)), "a has no --join", "kvctl doctor")
    Client(b).pipeline("SET price 10", "ACL SETUSER default >secret")
    b.stop()
    return empty_and_join(a), b


def scenario_wiped_without_list(lab):
    """a wiped node without --join joins when it is dialled, and ends the sessions that had no login"""
    a, b = wiped_first_node(lab)
    early = Client(a)
    check_equal(early.pipeline("GET price"), [None], "a read before a member has dialled")
    b.start()
    eventually(lambda: Client(a).pipeline("AUTH secret", "GET price")[1] == b"10", "a has the data")
    check_contains(a.log(), "serves no clients until it has the data", "the log")
    with contextlib.suppress(Closed, ConnectionError):
        early.pipeline("SET price 0")
    check_equal(Client(a).pipeline("AUTH secret", "GET price")[1], b"10", "the price")


def scenario_wiped_and_written(lab):
    """a wiped node without --join that has taken writes refuses itself, and a backup saves them"""
    a, b = wiped_first_node(lab)
    Client(a).pipeline("SET price 0", "SET order 1")
    b.start()
    eventually(lambda: "without --join" in a.http("/readyz")[1], "a refuses itself")
    a.ok("backup", lab.path / "a.backup")
    b.ok("--user", "default", "restore", lab.path / "a.backup", "--keys", "order", env={"KVCTL_PASSWORD": "secret"})
    check_equal(Client(b).pipeline("AUTH secret", "MGET price order")[1], [b"10", b"1"], "the keys of the cluster")


def scenario_address_of_a_forgotten_member(lab):
    """a single node at the address of a forgotten member is no wiped member, and goes on serving"""
    a, b = lab.cluster("a", "b")
    ask(a, "SET ours 1")
    b.stop()
    a.ok("forget", "--force", "b")
    a.stop()
    ask(empty_and_join(b), "SET theirs 1")
    a.join = [b.doors["peer"]]
    a.start()
    eventually(lambda: "do not merge" in a.log(), "a has dialled the address")
    check_equal([ask(b, "INCR theirs"), ask(a, "EXISTS theirs")], [2, 0], "both sides")


def scenario_strangers(lab):
    """a node with data merges by --join, but not once there are voters; both sides say why"""
    a, b, c = (lab.node(name) for name in "abc")
    for node in (a, b, c):
        ask(node, "INCR lock:n")
    join(b, a)
    eventually(lambda: ask(a, "GET lock:n") == b"2", "a and b have merged")
    a.ok("strong", "add", "--prefix", "lock:", "--voters", "a", "--wait")
    join(c, a)
    for node in (a, c):
        eventually(lambda n=node: "has voters of strong keys" in " ".join(n.status()["reasons"]), f"{node.name} says why")
    check_equal([ask(a, "GET lock:n"), ask(c, "GET lock:n"), count_up(a), count_up(c)], [b"2", b"1", 1, 0], "both sides")


def with_wrong_value(lab, names):
    """The first node has a wrong value under right checksums."""
    nodes = lab.cluster(*names)
    ask(nodes[0], "SET quiet right-text")
    nodes[0].wait_converged()
    nodes[0].stop()
    change_stored_text(nodes[0], b"right-text", b"wrong-text")
    nodes[0].start()
    for node in nodes:
        eventually(lambda n=node: count_up(n) == len(nodes) - 1, f"{node.name} sees all others")
    return nodes


def repair(node, *options):
    before = node.metrics()["starling_state_syncs_total"]
    said = node.ok("repair", *options)
    eventually(lambda: node.metrics()["starling_state_syncs_total"] > before and node.is_ready(), f"{node.name} is repaired")
    return said


def different_members(node):
    return sorted({line.split()[0] for line in node.ok("status", "--timeout", "60s").splitlines() if "DIFFERENT" in line})


def scenario_wrong_value_among_three(lab):
    """status marks the minority, a repair copies the majority, also under writes, and the feed begins again"""
    a, b, c = nodes = with_wrong_value(lab, "abc")
    for node in nodes:
        eventually(lambda n=node: different_members(n) == ["a"], f"the status of {node.name} marks a")
    check_contains(repair(b), "that of c", "a repair of a correct member")
    with Load([b]):
        check_contains(repair(c), "that of b", "a repair while clients write")
    cursor = ask(a, "CRDT.CHANGES ALL COUNT 100000")[0].decode()
    repair(a)
    check_equal([ask(node, "GET quiet") for node in nodes], [b"right-text"] * 3, "the value")
    for node in (a, b):
        eventually(lambda n=node: "EXPIRED" in str(ask(n, f"CRDT.CHANGES {cursor} COUNT 100000")), f"{node.name} expires the cursor")


def scenario_wrong_value_among_two(lab):
    """of two members that differ, the operator names the correct one"""
    a, b = with_wrong_value(lab, "ab")
    for node in (a, b):
        check_contains(node.fails(7, "repair"), "--from", "a repair without a majority")
    check_contains(a.kvctl("repair", "--from", "a").stderr, "from itself", "its own name")
    check_contains(a.kvctl("repair", "--from", "x").stderr, 'is called "x"', "an unknown name")
    repair(a, "--from", "b")
    check_equal(ask(a, "GET quiet"), b"right-text", "the value")
    repair(b)


def scenario_restore_of_absent_member(lab):
    """a restore waits for a member that may have the writes of the backup, unless it is forced"""
    a, b, _ = lab.cluster("a", "b", "c")
    a.ok("partition")
    ask(a, "INCRBY balance 100")
    a.ok("backup", lab.path / "a.backup")
    a.stop()
    for options in ([], ["--dry-run"]):
        check_contains(b.fails(7, "restore", lab.path / "a.backup", *options), "a is unreachable and may have them", "the refusal")
    b.ok("restore", lab.path / "a.backup", "--force", "--dry-run")
    a.start().wait_converged()
    b.ok("restore", lab.path / "a.backup")
    check_equal(ask(b, "GET balance"), b"100", "the counter")
    a.ok("partition")
    ask(a, "SET later 1")
    a.ok("backup", lab.path / "later.backup")
    b.ok("restore", lab.path / "later.backup", "--force")
    check_equal(ask(b, "GET later"), b"1", "the key of a forced restore")


def scenario_forget_running_shard(lab):
    """shard forget needs --force while another node reaches the shard"""
    a, b, c, d = ShardedCluster(lab, members=2).nodes
    a.ok("partition", c.name, d.name)
    eventually(lambda: "no ready member is reachable" in problems_of(a), "the first node misses s2")
    check_contains(a.fails(7, "shard", "forget", "s2"), "may still serve clients", "the refusal")
    for node in (b, c, d):
        node.stop()
    eventually(lambda: "only 1 of the 2 other nodes answer" in a.fails(7, "shard", "forget", "s2"), "a minority does not decide")
    a.ok("shard", "forget", "s2", "--force")


def scenario_lost_shard_after_split(lab):
    """the backup of a lost shard from before a split leaves the healthy half alone, and shard status misses its strong rule"""
    a = lab.node("a", "--shard", "s1", "--slots", "0-16383")
    b = lab.node("b", join=[a])
    await_links(a, b)
    a.ok("strong", "add", "--prefix", "lock:", "--voters", "a", "--wait")
    Client(a).pipeline("SET a moves", "SET b stays")
    a.ok("backup", lab.path / "s1.backup", "--this-shard")
    a.ok("shard", "split", "s1", "--new", "s2", "--slots", "8192-16383", "--members", "b", "--yes")
    await_split(a, b)
    ask(b, "DEL a")
    a.kill()
    eventually(lambda: b.kvctl("shard", "forget", "s1").returncode == 0, "s1 is forgotten")
    e = lab.node("e", "--shard", "s1", "--slots", "0-8191", "--meet", b.doors["peer"])
    eventually(lambda: "s1 lacks one; run `kvctl strong add --prefix lock:`" in b.kvctl("shard", "status").stdout, "the missing rule")
    check_contains(manual.run(b, f"kvctl restore {lab.path}/s1.backup"), "shard s2 was not lost", "the note")
    check_equal([ask(e, "GET b"), ask(b, "GET a")], [b"stays", None], "the keys of both shards")
    b.ok("restore", lab.path / "s1.backup", "--shard", "s2")
    check_equal(ask(b, "GET a"), b"moves", "the key after a restore into the healthy shard")
    check_contains(b.fails(2, "restore", lab.path / "s1.backup", "--shard", "s9"), "no shard called", "an unknown shard")
