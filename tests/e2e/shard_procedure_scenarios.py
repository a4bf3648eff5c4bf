"""The procedures of docs/operate/shards.md, run by their literal commands."""

import shlex

import manual
from harness import check_contains, check_equal, eventually
from procedure_scenarios import run_once_possible
from recovery_scenarios import BACKUPS
from shard_scenarios import moved
from shards import Shard, problems_of
from split_faults import MOVES, STAYS, Load, await_links, await_split, ready_nodes
from split_scenarios import await_waiting, begin_split, whole_shard
from strong_scenarios import Client, ask


class Machines:
    """The nodes by their names in the manual, where a:7001 and a:7002 are the addresses of a."""

    def __init__(self, lab, nodes=()):
        self.lab, self.nodes = lab, {node.name: node for node in nodes}

    def names(self):
        ports = {"client": 7001, "peer": 7002}
        addresses = {f"{name}:{port}": node.doors[door] for name, node in self.nodes.items() for door, port in ports.items()}
        return addresses | {BACKUPS: self.lab.path / "backups"}

    def start(self, command):
        data, _, option, name, *flags = shlex.split(manual.with_names(command, self.names()))[1:]
        check_equal((data, option), ("--data", "--name"), f"the first flags of {command}")
        node = self.nodes[name] = self.nodes.get(name) or self.lab.prepare(name)
        node.flags += flags
        node.launch()
        awaits_init = "--shard" in flags and "--join" in flags
        eventually(node.is_live, command)
        eventually(lambda: awaits_init or node.is_ready() or "joined during a split" in node.http("/readyz")[1], command)

    def follow(self, heading):
        """Runs the commands of a section; those of kvctl go to a, unless they name a node."""
        for command, lines in manual.transcript(manual.section(heading)):
            if command.startswith("kvd "):
                self.start(command)
            elif command.startswith("systemctl stop "):
                self.nodes[command.split("# on ")[1]].stop()
            elif " forget " in command:  # refused until the node has noticed the loss
                run_once_possible(self.nodes["a"], command, self.names())
            else:
                if " split " in command:
                    await_links(*self.nodes.values())
                manual.run_and_compare(self.nodes["a"], command, lines, self.names())
        return self.nodes.values()

    def start_cluster(self):
        self.nodes = {name: self.lab.prepare(name) for name in "abcd"}
        a, b, c, d = self.follow("Start a cluster with shards")
        await_links(a, b)
        await_links(c, d)
        eventually(lambda: len(ready_nodes(a)) == 4 and not problems_of(c), "the shards know each other")
        return a, b, c, d


def scenario_start_look_and_shrink(lab):
    """two shards start, are listed and get a user; a member moves to another machine"""
    machines = Machines(lab)
    a, _, c, d = machines.start_cluster()
    machines.follow("Look at the shards")
    machines.follow("Users and functions of all shards")
    check_equal(Client(c).pipeline("AUTH app 'a long secret'", "INCR a")[1], 1, "a write of the new user in s2")
    ask(d, "INCR a")
    *_, e = machines.follow("Shrink")
    eventually(lambda: [line.split()[0] for line in a.kvctl("shard", "status").stdout.splitlines()[3:]] == ["s2", "c", "e"], "d has left")
    c.kill()
    eventually(lambda: ask(a, "GET a") == moved("a", e), "s1 redirects to the new member")
    check_equal(a.ok("get", "a"), "2", "the counter there")


def scenario_grow(lab):
    """a cluster that began without shards is split under load, and no write fails or is lost"""
    old = lab.cluster("a", "b")
    with Load(old) as load:
        a, b, c, d = nodes = Machines(lab, old).follow("Grow by a split")
        load.await_writes()
    check_equal(load.failures(), [], "failed writes")
    await_split(*nodes)
    for half in Shard("s1", STAYS, [a, b]), Shard("s2", MOVES, [c, d]):
        half.nodes[0].wait_converged()
        load.check(half)
    check_equal(ask(a, "DBSIZE") + ask(c, "DBSIZE"), len(a.ok("scan").split()), "the number of keys")


def scenario_lost_half(lab):
    """the only member of a new shard is lost during the split, and a new node takes its place"""
    a, b, c = nodes = whole_shard(lab, "abc")
    Client(a).pipeline("SET a moves", "SET b stays")
    b.stop()  # keeps the plan open
    begin_split(a, c)
    c.kill()
    await_links(a, b.start())
    await_waiting(a, "waiting: c is unreachable")
    check_contains(a.kvctl("forget", "--force", "c").stderr, "no member for shard s2", "forgetting the last member of a half")
    *_, e = Machines(lab, nodes).follow("A split waits for a member")
    await_split(a, b, e)
    check_equal([Client(e).pipeline("GET a", "DBSIZE"), Client(b).pipeline("GET b", "DBSIZE")], [[b"moves", 1], [b"stays", 1]], "the keys")


def scenario_lost_shard(lab):
    """a lost shard is forgotten and restored without a change of the other one; its old member is refused"""
    machines = Machines(lab)
    a, _, c, d = machines.start_cluster()
    for node, line in (a, "SET b deleted"), (c, "INCRBY a 5"):
        ask(node, line)
        node.wait_converged()
    a.ok("backup", lab.path / "backups")
    ask(a, "DEL b")
    c.kill()
    d.kill()
    *_, e = machines.follow("A shard is lost")
    check_equal([ask(e, "GET a"), ask(a, "GET b")], [b"5", None], "the keys of both shards")
    c.launch()
    eventually(lambda: c.is_live() and "its shard was forgotten" in c.http("/readyz")[1], "the old member is refused")
    check_equal([ask(a, "GET a"), problems_of(a)], [moved("a", e), ""], "the owner of the key, and the health of s1")
