"""Moving in from Redis 8.8 and Valkey 9.1, and back. `./dev test` installs them; their scenarios are skipped without them."""

import contextlib
import json
import signal
import time

from current_writes import Writes, library
from follow_scenarios import Follower
from harness import TooLate, check, check_contains, check_equal, eventually, freeze, need_redis_py
from redis_contents import Door, check_same, contents, pairs
from resp_client import is_error
from servers import Redis, current_server

REDIS, VALKEY = "redis-server-8.8", "valkey-server-9.1"
PENDING = "pending entry of a consumer group that was deleted from its stream"
PRODUCERS = "memory of the producers of a stream"
FAR_MS = 4102444800000  # 2100-01-01


def server(name, *flags):
    return Redis("--repl-diskless-sync-delay", "0", "--stream-node-max-entries", "3", *flags, program=current_server(name))


def flush(address):
    Door(address).ok("FLUSHALL", "FUNCTION FLUSH")


def fill(door, writes):
    """Random writes, and values that chance does not give."""
    door.ok(library("first"), ["RPUSH", "long", *range(1500)], ["HSET", "wide", *range(1200)])
    door.ok(f"HPEXPIREAT wide {FAR_MS} FIELDS 2 0 2", "XGROUP CREATE unused g $ MKSTREAM")
    door.ok("XADD drained 7-7 f 1", "XGROUP CREATE drained g $", "XDEL drained 7-7", f"PEXPIREAT drained {FAR_MS}")
    door.ok("XADD trimmed 1-1 f 1", "XGROUP CREATE trimmed g 0", "XREADGROUP GROUP g c STREAMS trimmed >", "XTRIM trimmed MAXLEN 0")
    door.run("ARSET array 0 text 1 2.5 " + "x" * 30, "ARINSERT array y", "VADD vectors VALUES 2 1 1 e")
    door.run("XADD once IDMP p 1 * f 1", "XADD once IDMP p 1 * f 1", *writes.commands(2500))


def copies(lab, name, left_out_of):
    a, writes = lab.node("a"), Writes(1)
    here = a.doors["resp"]
    with server(name, "--appendonly", "yes", "--appendfsync", "no") as redis:
        door = Door(redis.address)
        fill(door, writes)
        door.ok("BGREWRITEAOF")
        eventually(lambda: b"aof_rewrite_in_progress:0" in door.ok("INFO persistence"), "the file is rewritten")
        door.run(library("second"), "ARSET array 9 z", *writes.commands(1500), "SAVE")
        there = contents(redis.address)
        sources = {
            "server": ["--from-redis", redis.address],
            "dump": [f"{redis.directory}/dump.rdb"],
            "append-only file": [f"{redis.directory}/appendonlydir"],
        }
        for source, words in sources.items():
            flush(here)
            done = a.kvctl("import", *words, "-o", "json")
            check_equal(done.returncode, 7 if left_out_of[source] else 0, f"the exit code after {done.stderr}")
            said = json.loads(done.stdout)
            check_same(contents(here), there, f"import of the {source}")
            check_equal(set(said["left_out"]), {PENDING, *left_out_of[source]}, f"data that is left out of the {source}")

        flush(redis.address)
        said = json.loads(a.ok("export", "--to-redis", redis.address, "-o", "json"))
        check_same(contents(redis.address), there, "export")
        check_equal(set(said["left_out"]) - {PENDING}, set(), "data that the export leaves out")

        door.run(*writes.commands(500))
        there = contents(redis.address)
        Door(here).ok("FLUSHALL")
        migrate = ["MIGRATE", *here.rsplit(":", 1), ""]
        for db in (2, 0):
            door.ok([*migrate, db, 10_000, "KEYS", *door.ok(f"SELECT {db}", "KEYS *")])
        check_same(contents(here), there, "MIGRATE")
        if name == REDIS:
            door.ok("ARSET array 0 1")
            check_contains(door.run([*migrate, 0, 10_000, "KEYS", "array"])[0][1], b"value of the type array", "MIGRATE of an array")


def scenario_copies_of_redis(lab):
    """Redis 8.8: every key is the same after an import of the server, its dump or its AOF, after export, and after MIGRATE"""
    array = "value of the type array"
    dump = {array, "value of the module vectorset", PRODUCERS}
    live = {array, "value of the type vectorset", PRODUCERS}
    copies(lab, REDIS, {"server": live, "dump": dump, "append-only file": {*dump, f"change of a {array}"}})


def scenario_copies_of_valkey(lab):
    """Valkey 9.1: every key is the same after an import of the server, its dump or its AOF, after export, and after MIGRATE"""
    copies(lab, VALKEY, dict.fromkeys(("server", "dump", "append-only file"), ()))


def scenario_last_ids_of_streams(lab):
    """the lines of an export keep the last ID of a stream whose newest entries were deleted"""
    a, b = lab.node("a"), lab.node("b")
    door = Door(a.doors["resp"])
    door.ok("XADD whole 1-1 f 1", "XADD cut 1-1 f 1", "XADD cut 2-2 f 2", "XDEL cut 2-2")
    door.ok("SELECT 2", "XADD drained 7-7 f 1", "XTRIM drained MAXLEN 0", f"PEXPIREAT drained {FAR_MS}")
    lines = a.ok("export")
    check_equal((lines.count("last_id"), a.ok("export", "--db", "2").count("last_id")), (2, 1), "lines with a last ID")
    for _ in range(2):
        b.ok("import", "-", stdin=lines + "\n")
        check_same(contents(b.doors["resp"]), contents(a.doors["resp"]), "streams")


def follow(lab, name):
    a, writes = lab.node("a"), Writes(2)
    with server(name) as redis:
        door = Door(redis.address)
        door.run(library("first"), library("gone"), *writes.commands(500))
        follower = Follower(lab, a, redis.address)
        follower.await_line("following the changes")
        fill(door, writes)
        dump = door.ok("FUNCTION DELETE gone", library("restored"), "FUNCTION DUMP")
        door.ok("FUNCTION DELETE restored", ["FUNCTION", "RESTORE", dump, "REPLACE"], library("first", 2))
        door.run("GEOADD places 13 38 near 20 20 far", "GEOSEARCHSTORE found places BYPOLYGON 3 12 37 14 37 13 40")
        door.run("SET replaced x", "COPY array replaced REPLACE", ["RESTORE", "again", 0, door.ok("DUMP wide")])
        here = Door(a.doors["resp"])
        for turn in (b"1", b"2", b"3", b"4", b"5"):
            door.run("MULTI", *writes.commands(5), "EXEC", *writes.commands(400), ["SET", "turn", turn])
            eventually(lambda t=turn: here.ok("GET turn") == t, "the import has the writes")
            check_same(contents(a.doors["resp"]), contents(redis.address), f"keys; the import said {follower.said()}")
        follower.finish(7 if name == REDIS else 0)  # it has arrays
        check("refused" not in follower.said(), follower.said())
        return follower.said()


def scenario_following_redis(lab):
    """--follow of Redis 8.8 under all its new write commands; arrays, vector sets and the memory of producers are named"""
    said = follow(lab, REDIS)
    for kind in ('type array: "array"', 'type vectorset: "vectors"', f'{PRODUCERS}: "once"', 'is not here: "replaced"'):
        check_contains(said, kind, "data that is left out")


def scenario_following_valkey(lab):
    """--follow of Valkey 9.1 under all its new write commands"""
    follow(lab, VALKEY)


def extend_deadlines(lab, stalls):
    a, b = lab.node("a"), lab.node("b")
    with server(REDIS, "--appendonly", "yes", "--appendfsync", "no", "--enable-debug-command", "yes") as redis:
        door = Door(redis.address)
        follower = Follower(lab, a, redis.address)
        follower.await_line("following the changes")
        soon = int(time.time() * 1000) + 3000
        door.ok("RPUSH list 1 2", "HSET hash f 1 g 2 h 3", "MSET text 1 renamed 2 expires 3")
        door.ok(*(f"PEXPIREAT {key} {soon}" for key in ("list", "text", "renamed", "expires")), f"HPEXPIREAT hash {soon} FIELDS 3 f g h")
        door.ok("WAIT 1 1000")
        stalled = {"import": follower.process, "node": a.process}[stalls]
        freeze(stalled)
        try:
            door.ok("RPUSH list 3", f"PEXPIREAT list {FAR_MS} GT", "PERSIST text", "RENAME renamed new", "PERSIST new", "INCR expires")
            door.ok(f"HPEXPIREAT hash {FAR_MS} GT FIELDS 1 f", "HPERSIST hash FIELDS 1 g", "DEBUG SET-ACTIVE-EXPIRE 0")
            if time.time() * 1000 >= soon:
                raise TooLate("the first deadline was over before the source had extended it")
            time.sleep(max(0, soon / 1000 + 0.1 - time.time()))
        finally:
            stalled.send_signal(signal.SIGCONT)
        b.ok("import", f"{redis.directory}/appendonlydir")
        follower.finish()
        there = contents(redis.address)
        check_equal(sorted(key for _, key in there), [b"hash", b"list", b"new", b"text"], "keys of the source")
        check_same(contents(a.doors["resp"]), there, f"--follow, which said {follower.said()}")
        check_same(contents(b.doors["resp"]), there, "import of the append-only file")


def scenario_deadlines_that_were_extended(lab):
    """keys and fields whose first deadline is over live on if the source has extended it: in an AOF, and while --follow is behind"""
    extend_deadlines(lab, stalls="import")


def scenario_deadlines_that_were_extended_while_the_node_stalls(lab):
    """keys and fields live on if --follow sends their longer TTL in time, and a stalled node applies it after the old deadline"""
    extend_deadlines(lab, stalls="node")


class Cluster:
    """Three masters under random writes, whose slots move."""

    def __init__(self, stack, name):
        need_redis_py()
        from redis_cluster import RedisCluster

        self.name, self.dbs = name, (0, 2) if name == VALKEY else (0,)
        # Redis 8.8 drops a moving stream that has a listpack of only deleted entries. A listpack of one entry is freed with that entry.
        flags = ["--cluster-databases", "4"] if name == VALKEY else ["--stream-node-max-entries", "1"]
        self.servers = stack.enter_context(RedisCluster(flags=flags, program=current_server(name)))
        self.doors = [Door(node.address) for node in self.servers.nodes]
        self.writes = Writes(3, tags=list("abcdefgh"))
        self.slots = {tag: self.doors[0].ok(f"CLUSTER KEYSLOT {tag}") for tag in self.writes.tags}
        self.owners = {tag: slot * 3 // 16384 for tag, slot in self.slots.items()}
        self.moving = False  # a slot moves as a whole

    def contents(self):
        return contents(*(node.address for node in self.servers.nodes[:3]))

    def write(self, count=15):
        """Avoids two faults of servers that move a whole slot: Valkey 9.1.0 mixes databases up, and Redis 8.8 loses MSETEX."""
        for tag, owner in self.owners.items():
            dbs = self.dbs if tag in "cg" and not self.moving else (0,)
            for db in dbs:
                commands = [self.writes.command(tag) for _ in range(count)]
                commands = [words for words in commands if len(dbs) > 1 or not {"MOVE", "DB"} & set(words)]
                commands = [words for words in commands if not self.moving or words[0] != "MSETEX"]
                self.doors[owner].run(f"SELECT {db}", f"INCR {{{tag}}}writes", *commands)

    def move_key_by_key(self, tag, target):
        source, slot = self.owners[tag], self.slots[tag]
        self.servers.open_slot(slot, source, target)
        for db in self.dbs:
            keys = self.doors[source].ok(f"SELECT {db}", f"CLUSTER GETKEYSINSLOT {slot} 1000")
            self.doors[source].ok(["MIGRATE", *self.servers.place(self.servers.nodes[target]), "", db, 10_000, "KEYS", *keys])
        self.servers.close_slot(slot, target)
        self.owners[tag] = target

    def begin_move(self, tag, target, ms_a_key=0):
        source, slot = self.doors[self.owners[tag]], self.slots[tag]
        owner = self.servers.nodes[self.owners[tag]].address.encode()
        eventually(lambda: owner in self.doors[target].run(f"EXISTS {{{tag}}}")[0][1], "the new master knows the old one")
        self.moving = True
        source.ok(f"CONFIG SET rdb-key-save-delay {ms_a_key * 1000}")
        if self.name == REDIS:
            self.doors[target].ok(f"CLUSTER MIGRATION IMPORT {slot} {slot}")
        else:
            source.ok(f"CLUSTER MIGRATESLOTS SLOTSRANGE {slot} {slot} NODE {self.servers.ids[target]}")

    def moves_rest(self):
        question = "CLUSTER MIGRATION STATUS ALL" if self.name == REDIS else "CLUSTER GETSLOTMIGRATIONS"
        states = {pairs(move)[b"state"] for door in self.doors for move in door.ok(question)}
        return states <= {b"completed", b"canceled", b"success", b"cancelled", b"failed"}

    def finish_move(self, tag, target):
        def has_moved():
            self.write(2)
            if not self.moves_rest():
                return False
            has_failed = is_error(self.doors[target].run(f"EXISTS {{{tag}}}")[0])
            if has_failed and self.name == VALKEY:  # Redis tries again by itself
                self.begin_move(tag, target)
            return not has_failed

        eventually(has_moved, f"the slot of {tag} has moved", step=0.01)
        self.owners[tag], self.moving = target, False

    def move(self, tag, target):
        self.begin_move(tag, target)
        self.finish_move(tag, target)

    def cancel_move(self, tag, target):
        door = self.doors[target if self.name == REDIS else self.owners[tag]]
        door.ok("CLUSTER MIGRATION CANCEL ALL" if self.name == REDIS else "CLUSTER CANCELSLOTMIGRATIONS")
        eventually(self.moves_rest, "the move is cancelled")
        self.doors[self.owners[tag]].ok("CONFIG SET rdb-key-save-delay 0")
        self.moving = False

    def add_master(self):
        number = self.servers.add_master()
        self.doors.append(Door(self.servers.nodes[number].address))
        return number


def moving_slots(lab, name):
    a = lab.node("a")
    here = a.doors["resp"]
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, name)
        address, following = cluster.servers.address, lambda tag: (cluster.owners[tag] + 1) % 3
        for door in cluster.doors:
            door.ok(library("first"))
        cluster.write(150)

        target = following("a")  # the full copy of this master has a part of a slot
        cluster.begin_move("a", target, ms_a_key=50)
        time.sleep(0.2)
        follower = Follower(lab, a, address)
        stack.callback(follower.process.kill)
        cluster.finish_move("a", target)
        follower.await_line("following the changes")
        cluster.begin_move("b", following("b"), ms_a_key=1000)  # it must not end before it is cancelled
        for _ in range(4):
            cluster.write()
            time.sleep(0.05)
        cluster.cancel_move("b", following("b"))
        cluster.move_key_by_key("c", following("c"))
        cluster.move("d", following("d"))
        cluster.write()
        freeze(follower.process)  # it reads the streams of the masters in another order then
        for tag, step in (("e", 1), ("h", 2)):  # over the masters in both directions
            cluster.doors[cluster.owners[tag]].ok(f"SET {{{tag}}}gone 1")
            for _ in range(2):
                cluster.move(tag, (cluster.owners[tag] + step) % 3)
                cluster.doors[cluster.owners[tag]].ok(f"DEL {{{tag}}}gone")
                cluster.write()
        newcomer = cluster.add_master()
        cluster.move("f", newcomer)
        cluster.write(60)
        cluster.doors[newcomer].ok("DEL {f}writes")
        if name == VALKEY:
            cluster.doors[cluster.owners["g"]].ok(f"CLUSTER FLUSHSLOT {cluster.slots['g']}")
        follower.process.send_signal(signal.SIGCONT)
        follower.await_line(f"following {cluster.servers.nodes[newcomer].address}")
        cluster.write()
        cluster.move("f", 1)  # the new master has no slots then; Valkey 9.1.0 may crash if a slot returns to a master
        cluster.write()
        follower.finish()
        there = cluster.contents()
        check_same(contents(here), there, f"--follow, which said {follower.said()}")
        check("refused" not in follower.said(), follower.said())

        del cluster.servers.clients[newcomer]  # it is a replica now
        flush(here)
        slot, source, target = cluster.slots["c"], cluster.owners["c"], following("c")
        cluster.servers.open_slot(slot, source, target)
        cluster.servers.move_keys(slot, source, target, 5)
        a.ok("import", "--from-redis", address)
        check_same(contents(here), there, "import while a slot is half moved")
        cluster.move_key_by_key("c", target)

        for node in cluster.servers.nodes[:3]:
            flush(node.address)
        cluster.servers.open_slot(slot, target, source)
        a.ok("export", "--to-redis", address)
        cluster.servers.close_slot(slot, source)
        check_same(cluster.contents(), there, "export while a slot moves")


def scenario_a_whole_slot_with_two_databases(lab):
    """--follow takes both databases of a slot that Valkey 9.1 moves as a whole, and warns that Valkey may mix them up"""
    a = lab.node("a")
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, VALKEY)
        cluster.write()
        follower = Follower(lab, a, cluster.servers.address)
        stack.callback(follower.process.kill)
        follower.await_line("following the changes")
        cluster.begin_move("c", 0)
        eventually(cluster.moves_rest, "the slot has moved")
        follower.finish()
        check_same(contents(a.doors["resp"]), cluster.contents(), "keys")
        check_contains(follower.said(), "wrong database", "the summary")


def scenario_moving_slots_of_redis(lab):
    """a cluster of Redis 8.8 arrives whole and goes back while slots move: key by key, as a whole, cancelled, to a new master"""
    moving_slots(lab, REDIS)


def scenario_moving_slots_of_valkey(lab):
    """a cluster of Valkey 9.1 with two databases arrives whole and goes back while slots move in the same ways"""
    moving_slots(lab, VALKEY)


def scenario_commands_and_users_of_current_servers(lab):
    """each command of Redis 8.8 and Valkey 9.1 works or says what to use instead, and rules of their users may name it"""
    here = Door(lab.node("a").doors["resp"])
    known = set(here.ok("COMMAND LIST"))
    for name in (REDIS, VALKEY):
        with server(name) as redis:
            there = Door(redis.address)
            commands = there.ok("COMMAND LIST")
            for command in set(commands) - known:
                check_contains(here.run(command.split(b"|"))[0][1], b"is not supported: ", command.decode())
            rules = [b"-" + command for command in commands] + [b"-@" + category for category in there.ok("ACL CAT")]
            here.ok(["ACL", "SETUSER", "nobody", *rules])
            there.ok("ACL SETUSER app on >secret ~app:* +@read +psync")
            (app,) = (line.split() for line in there.ok("ACL LIST") if line.startswith(b"user app "))
            here.ok(["ACL", "SETUSER", "app", "reset", *app[2:]])
            Door(lab.nodes[0].doors["resp"]).ok("AUTH app secret", "GET app:1")
