"""kvctl mirror loses and revives nothing, whichever side was restored, replaced or emptied, and whatever it advises."""

import re
import shutil
import signal

from feeds import Service, addresses, run_all
from harness import check, check_contains, check_equal, cut_off, eventually, freeze
from shards import ShardedCluster, ask

RETENTION = "--feed-retention", "1h"
EMPTY = {}
OLD = {"same": b"1", "changed": b"old", "deleted": b"old", "set": [b"ann", b"bob"]}
NEW = {"same": b"1", "changed": b"new", "added": b"new", "set": [b"ann"]}
# The keys that a side has after each accident.
ACCIDENTS = {"intact": NEW, "restored": OLD, "older disk": OLD, "new disk": EMPTY, "flushed": EMPTY}
FLAGS = {"plain": (), "adopt": ("--adopt",), "overwrite": ("--overwrite",), "both": ("--adopt", "--overwrite")}


def keys_of(node, prefix):
    names = [key.decode().removeprefix(prefix) for key in ask(node, "KEYS", f"{prefix}*")]
    return {name: sorted(ask(node, "SMEMBERS", prefix + name)) if name == "set" else ask(node, "GET", prefix + name) for name in names}


def write_old(node, prefix):
    run_all(node, f"MSET {prefix}same 1 {prefix}changed old {prefix}deleted old", f"SADD {prefix}set ann bob")


def write_new(node, prefix):
    run_all(node, f"MSET {prefix}changed new {prefix}added new", f"DEL {prefix}deleted", f"SREM {prefix}set bob")


def once(edge, hub, *options):
    return edge.kvctl("mirror", "--hub", addresses(hub), "--once", *options)


def save(node):
    node.ok("backup", f"{node.data}.backup")
    node.stop()
    shutil.copytree(node.data, f"{node.data}.copy")
    node.start()


def suffer(node, accident):
    if accident == "flushed":
        run_all(node, "FLUSHALL")
    elif accident != "intact":
        node.kill()
        shutil.rmtree(node.data)
        if accident == "older disk":
            shutil.copytree(f"{node.data}.copy", node.data)
        node.start()
        if accident == "restored":
            node.ok("restore", f"{node.data}.backup")


def follow_advice(edge, hub, direction, prefix, advice):
    """Does literally what the refusal offers first."""
    if "--adopt downloads" in advice:
        return once(edge, hub, f"--{direction}", prefix, "--adopt")
    (named,) = re.findall(rf"once with --overwrite and only (--\w+) '{prefix}'", advice)
    if "If the hub is newer, first do the same with --down" in advice and keys_of(hub, prefix) == NEW:
        once(edge, hub, "--overwrite", "--down", prefix)
    return once(edge, hub, "--overwrite", named, prefix)


def expected_keys(direction, flags, of_edge, of_hub):
    """The hub is the truth of --down. For --up the newer side stays, unless the operator overwrites it."""
    if direction == "down":
        return of_hub
    return of_edge if flags == "overwrite" else max(of_edge, of_hub, key=[EMPTY, OLD, NEW].index)


def check_accidents(lab, at_edge, at_hub):
    name = f"{at_edge}-{at_hub}".replace(" ", "-")
    hub, edge = lab.node(f"hub-{name}", *RETENTION), lab.node(f"edge-{name}", *RETENTION)
    cases = [(direction, flags, f"{direction}-{flags}:") for direction in ("up", "down") for flags in FLAGS]
    everything = [word for way in ("up", "down") for word in (f"--{way}", ",".join(case[2] for case in cases if case[0] == way))]
    for write in write_old, write_new:
        for direction, _, prefix in cases:
            write(edge if direction == "up" else hub, prefix)
        check_equal(once(edge, hub, *everything).returncode, 0, "exit code before the accidents")
        if write is write_old:
            save(hub)
            save(edge)
    suffer(hub, at_hub)
    suffer(edge, at_edge)
    before = ACCIDENTS[at_edge], ACCIDENTS[at_hub]
    for direction, flags, prefix in cases:
        case = f"edge {at_edge}, hub {at_hub}, --{direction} with {FLAGS[flags]}"
        done = once(edge, hub, f"--{direction}", prefix, *FLAGS[flags])
        if done.returncode == 7:
            check("--overwrite" not in FLAGS[flags] and (at_edge, at_hub) != ("intact", "intact"), f"{case}: {done.stderr}")
            check_equal((keys_of(edge, prefix), keys_of(hub, prefix)), before, f"{case}: the keys after a refusal")
            done = follow_advice(edge, hub, direction, prefix, done.stderr)
        elif direction == "down" and "--overwrite" not in FLAGS[flags] and at_hub in ("restored", "new disk"):
            check_equal(before[0], EMPTY, f"{case}: the keys that the edge has lost without a refusal")
        check_equal(done.returncode, 0, f"{case}: exit code after {done.stderr}")
        wanted = expected_keys(direction, flags, *before)
        check_equal((keys_of(edge, prefix), keys_of(hub, prefix)), (wanted, wanted), f"{case}: the keys after {done.stderr}")
    for node in hub, edge:
        node.kill()


def accident_scenario(at_edge):
    def scenario(lab):
        for at_hub in ACCIDENTS:
            check_accidents(lab, at_edge, at_hub)

    scenario.__doc__ = f"edge {at_edge}, with each accident of the hub, both directions and all flags: the newer keys stay"
    scenario.__name__ = f"scenario_edge_{at_edge.replace(' ', '_')}"
    return scenario


globals().update({scenario.__name__: scenario for scenario in map(accident_scenario, ACCIDENTS)})


def mirrored_pair(lab, *hub_flags):
    """The edge has a backup of OLD, and both sides have NEW."""
    hub, edge = lab.node("hub", *(hub_flags or RETENTION)), lab.node("edge", *RETENTION)
    for write in write_old, write_new:
        write(edge, "shop:")
        check_equal(once(edge, hub, "--up", "shop:").returncode, 0, "exit code of an upload")
        if write is write_old:
            save(edge)
    return hub, edge


def scenario_writes_after_a_restore_are_kept(lab):
    """an edge that works on after its restore keeps its new keys, and a value that a later upload replaces stays under another name"""
    hub, edge = mirrored_pair(lab)
    suffer(edge, "restored")
    run_all(edge, "MSET shop:changed newest shop:own 1", "SADD shop:set cy")
    done = once(edge, hub, "--up", "shop:", "--adopt")
    for node in hub, edge:
        check_equal(keys_of(node, "shop:"), {**NEW, "own": b"1", "set": [b"ann", b"cy"]}, f"the keys of {node.name}")
    (kept,) = re.findall(r"with the prefix (\S+)", done.stderr)
    check_equal(ask(edge, "GET", f"{kept}shop:changed"), b"newest", "the replaced value")
    check(ask(edge, "TTL", f"{kept}shop:changed") > 0, "the replaced value stays for ever")


def scenario_backup_with_unsent_changes(lab):
    """a backup that is newer than the last upload needs no flag, and its deletes hold"""
    hub, edge = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION)
    write_old(edge, "shop:")
    once(edge, hub, "--up", "shop:")
    write_new(edge, "shop:")
    save(edge)
    suffer(edge, "restored")
    check_equal((once(edge, hub, "--up", "shop:").returncode, keys_of(hub, "shop:")), (0, NEW), "exit code, and the keys of the hub")


def scenario_restore_beyond_the_retention(lab):
    """if the hub no longer knows the later uploads, --adopt refuses, and its advice keeps them"""
    hub, edge = mirrored_pair(lab, "--log-budget", "1", "--checkpoint-bytes", "4096")
    cursor = ask(hub, "CRDT.CHANGES", "NOW")[0]
    eventually(lambda: run_all(hub, ("SET", "filler", "x" * 5000)) and ask(hub, "CRDT.CHANGES", cursor)[0] == b"-",
               "the cursor expires", step=0.2)  # fmt: skip
    suffer(edge, "older disk")
    refused = once(edge, hub, "--up", "shop:", "--adopt")
    check_equal((refused.returncode, keys_of(hub, "shop:")), (7, NEW), "exit code, and the keys of the hub")
    follow_advice(edge, hub, "up", "shop:", refused.stderr)
    check_equal((keys_of(edge, "shop:"), keys_of(hub, "shop:")), (NEW, NEW), "the keys after the advice")


def scenario_older_disk_under_a_running_mirror_with_shards(lab):
    """a mirror that runs notices that its edge went back in time, also if the hub has shards"""
    cluster, edge = ShardedCluster(lab, shards=2, flags=RETENTION), lab.node("edge", *RETENTION)
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(cluster.nodes[0]), "--up", "shop:", "--adopt") as mirror:
        write_old(edge, "shop:")
        eventually(lambda: cluster.ask("SCARD", "shop:set") == 2, "the first upload")
        save(edge)
        write_new(edge, "shop:")
        eventually(lambda: cluster.ask("SCARD", "shop:set") == 1 and not cluster.ask("EXISTS", "shop:deleted"), "the second upload")
        eventually(lambda: cluster.ask("GET", "shop:added") and cluster.ask("GET", "shop:changed") == b"new", "its strings")
        suffer(edge, "older disk")
        mirror.await_note("downloading its later uploads")
        eventually(lambda: keys_of(edge, "shop:") == NEW, "the edge has the later keys")


def scenario_replaced_shard_beside_an_expired_one(lab):
    """the expired cursor of one shard does not hide that another shard of the hub was replaced"""
    cluster, edge = ShardedCluster(lab, shards=2), lab.node("edge")
    kept, lost = cluster.nodes
    for number in range(20):
        cluster.ask("SET", f"catalog:{number}", 1)
    once(edge, kept, "--down", "catalog:")
    lost.kill()
    eventually(lambda: kept.kvctl("shard", "forget", "s2", "--force").returncode == 0, "the shard is forgotten")
    lab.node("new", "--shard", "s2", "--slots", "8192-16383", "--meet", kept.doors["peer"])
    eventually(lambda: kept.kvctl("shard", "status").returncode == 0, "the new shard serves")
    run_all(kept, "FLUSHDB")
    check_equal((once(edge, kept, "--down", "catalog:").returncode, len(ask(edge, "KEYS", "catalog:*"))), (7, 20), "exit code and keys")


def scenario_interrupted_adoption(lab):
    """--overwrite is refused until an adoption has ended, and takes only one direction"""
    hub, edge = lab.node("hub"), lab.node("edge", "--max-value", "64K")
    run_all(hub, "SET shop:small 1", ("SET", "shop:large", "x" * 100_000))
    check_contains(once(edge, hub, "--up", "shop:", "--adopt").stderr, "cannot adopt shop:large", "a key beyond the limit")
    refused = once(edge, hub, "--up", "shop:", "--overwrite")
    check_equal((refused.returncode, ask(hub, "DBSIZE")), (7, 2), f"exit code, and the keys of the hub, after {refused.stderr}")
    both = once(edge, hub, "--up", "shop:", "--down", "catalog:", "--overwrite")
    check_equal((both.returncode, "one direction" in both.stderr), (2, True), "--overwrite with both directions")


def scenario_two_hubs(lab):
    """the mirror to a second hub needs a name, and then neither revives a key at the other"""
    edge, main, spare = (lab.node(name, *RETENTION) for name in ("edge", "main", "spare"))
    run_all(edge, "SET shop:voucher valid")
    to_hub = "-n", addresses(edge), "mirror", "--adopt", "--up", "shop:", "--hub"
    with Service(lab, *to_hub, addresses(main)) as first:
        first.await_note("all keys are compared")
        check_contains(edge.fails(7, *to_hub[2:], addresses(spare)), "--hub-name", "a second mirror without a name")
        with Service(lab, *to_hub, addresses(spare), "--hub-name", "spare"):
            eventually(lambda: ask(spare, "EXISTS", "shop:voucher"), "the second hub has the key")
            spare.kill()
            run_all(edge, "DEL shop:voucher")
            eventually(lambda: not ask(main, "EXISTS", "shop:voucher"), "the first hub gets the delete")
            spare.start()
            eventually(lambda: not ask(spare, "EXISTS", "shop:voucher"), "the second hub gets the delete")
    check_equal([ask(node, "EXISTS", "shop:voucher") for node in (edge, main)], [0, 0], "the key at the edge and the first hub")


def scenario_eviction_at_the_edge(lab):
    """keys that an edge evicts are never deleted at the hub: not by a mirror with few permissions, nor after a restart of both"""
    hub, edge = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION)
    run_all(edge, *(("SET", f"shop:{number}", "x" * 1000, "EX", 86400) for number in range(2000)))
    run_all(edge, "ACL SETUSER mirror on >secret ~* +@all -@dangerous +restore")
    (lab.path / "password").write_text("secret\n")
    login = "--user", "mirror", "--password-file", lab.path / "password"
    with Service(lab, "-n", addresses(edge), *login, "mirror", "--hub", addresses(hub), "--up", "shop:") as mirror:
        mirror.await_note("all keys are compared")
        run_all(edge, "CONFIG SET maxmemory-policy volatile-lru maxmemory 1mb")
        check_equal(mirror.exit_code(), 7, "exit code")
    for _ in "with the mirror running", "while it is stopped":
        eventually(lambda: len(ask(edge, "KEYS", "shop:*")) < 2000, "the edge evicts")
        edge.restart()
        check_contains(once(edge, hub, "--up", "shop:").stderr, "--adopt", "the advice after a restart without eviction")
        check_equal(once(edge, hub, "--up", "shop:", "--adopt").returncode, 0, "exit code of the adoption")
        check_equal([len(ask(node, "KEYS", "shop:*")) for node in (hub, edge)], [2000, 2000], "the keys of both")
        run_all(edge, "CONFIG SET maxmemory-policy volatile-lru maxmemory 1mb")


def scenario_restored_edge_with_a_bound(lab):
    """the refusal of an edge that evicts does not hide its restore"""
    hub, edge = mirrored_pair(lab)
    suffer(edge, "restored")
    run_all(edge, "CONFIG SET maxmemory-policy allkeys-lru maxmemory 100mb")
    check_contains(once(edge, hub, "--up", "shop:", "--adopt").stderr, "evicts", "the refusal")
    edge.restart()
    once(edge, hub, "--up", "shop:", "--adopt")
    check_equal((keys_of(edge, "shop:"), keys_of(hub, "shop:")), (NEW, NEW), "the keys of both")


def scenario_adoption_that_could_undo_newer_keys(lab):
    """--adopt is refused for a second hub, for a wider prefix, and after a restore of only the prefix"""
    hub, edge = mirrored_pair(lab)
    spare = lab.node("spare")
    for node in spare, hub:
        write_old(node, "shop:" if node is spare else "shop2:")
    for other, options in (spare, ("--up", "shop:", "--hub-name", "spare")), (hub, ("--up", "shop")):
        check_contains(once(edge, other, *options, "--adopt").stderr, "also uploads these keys", f"the refusal of {options}")
    check_equal((keys_of(edge, "shop:"), keys_of(edge, "shop2:")), (NEW, EMPTY), "the keys of the edge")
    suffer(edge, "new disk")
    edge.ok("restore", f"{edge.data}.backup", "--keys", "shop:*")
    refused = once(edge, hub, "--up", "shop:", "--adopt")
    check_contains(refused.stderr, "restored without the cursors", "the refusal after a restore")
    run_all(edge, "ACL SETUSER default -crdt.status")
    check_equal(once(edge, hub, "--up", "shop:", "--adopt").stderr, refused.stderr, "the refusal of a user who may not see the status")
    follow_advice(edge, hub, "up", "shop:", refused.stderr)
    check_equal((keys_of(edge, "shop:"), keys_of(hub, "shop:")), (NEW, NEW), "the keys after the advice")


def scenario_new_values_keep_their_ttls(lab):
    """a list or document that a new edge has written does not get the TTL of the value that it replaces"""
    hub, edge = lab.node("hub"), lab.node("edge")
    for node in hub, edge:
        run_all(node, f"RPUSH shop:l {node.name}", f'JSON.SET shop:d $ "{node.name}"')
    run_all(hub, "EXPIRE shop:l 1000", "EXPIRE shop:d 1000")
    once(edge, hub, "--up", "shop:", "--adopt")
    check_equal(run_all(hub, "LINDEX shop:l 0", "TTL shop:l", "TTL shop:d"), [b"edge", -1, -1], "the list, and both TTLs at the hub")


def scenario_refusal_of_one_prefix(lab):
    """after the hub has lost its disk, the uploads arrive before the refusal of --down ends the process"""
    hub, edge = lab.node("hub"), lab.node("edge")
    run_all(hub, "SET catalog:tea 3")
    run_all(edge, *(f"SET shop:{number} 1" for number in range(3000)))
    both = "--down", "catalog:", "--up", "shop:"
    once(edge, hub, *both)
    suffer(hub, "new disk")
    check_contains(edge.fails(7, "mirror", "--hub", addresses(hub), *both), "--down 'catalog:'", "the refusal")
    check_equal((ask(hub, "DBSIZE"), ask(edge, "GET", "catalog:tea")), (3000, b"3"), "the uploads, and the catalog")


def scenario_dead_hub_node(lab):
    """uploads go on when a node of the hub dies with writes that only it had"""
    (a, b, c), edge = lab.cluster("a", "b", "c", flags=RETENTION), lab.node("edge", *RETENTION)
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(a, b, c), "--up", "shop:") as mirror:
        mirror.await_note("all keys are compared")
        a.ok("partition")
        for key in "first", "second":
            run_all(edge, f"SET shop:{key} 1")
            eventually(lambda: ask(a, "GET", f"shop:{key}"), "the node that is cut off gets the upload")
        a.kill()
        run_all(edge, "SET shop:third 1")
        eventually(lambda: ask(b, "EXISTS", "shop:first", "shop:second", "shop:third") == 3, "another node gets all uploads")


def scenario_consumer_groups_stay(lab):
    """a group of the hub stays before the edge has the stream, and after it has deleted it"""
    hub, edge = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION)
    run_all(hub, "XGROUP CREATE shop:requests workers 0 MKSTREAM")
    for change, entries in ("PING", 0), ("XADD shop:requests 1-1 pay 10", 1), ("DEL shop:requests", 0), ("XADD shop:requests 2-1 pay 5", 1):
        run_all(edge, change)
        check_equal(once(edge, hub, "--up", "shop:").returncode, 0, f"exit code after {change}")
        read = ask(hub, "XREADGROUP", "GROUP", "workers", "w", "STREAMS", "shop:requests", ">")
        delivered = len(read[0][1]) if isinstance(read, list) else 0
        check_equal((ask(hub, "XLEN", "shop:requests"), delivered, len(ask(hub, "XINFO", "GROUPS", "shop:requests")[0]) > 1),
                    (entries, entries, True), f"entries, delivered entries and the group after {change}")  # fmt: skip


def scenario_concurrent_values(lab):
    """a register keeps all of its values, and a hash that a late PERSIST brings back arrives whole"""
    (a, b), edge = lab.cluster("a", "b", flags=RETENTION), lab.node("edge", *RETENTION)
    run_all(a, "HSET catalog:h old 1", "PEXPIRE catalog:h 3000")
    a.wait_converged()
    with cut_off(b):
        run_all(b, "HSET catalog:h new 1", "PERSIST catalog:h")
        for node in a, b:
            node.ok("mv", "catalog:text", node.name)
        eventually(lambda: not ask(a, "EXISTS", "catalog:h"), "the hash expires at one node")
        once(edge, a, "--down", "catalog:")
    a.wait_converged()
    check_equal(once(edge, a, "--down", "catalog:").returncode, 0, "exit code")
    check_equal(sorted(edge.ok("mv", "catalog:text").split()), ["a", "b"], "the values of the register")
    check_equal(sorted(ask(edge, "HKEYS", "catalog:h")), [b"new", b"old"], "the fields of the hash")


def scenario_replaced_elements_keep_the_ttl(lab):
    """a key whose elements are all replaced keeps its TTL, in an upload and in an adoption"""
    hub, edge = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION)
    run_all(edge, "HSET shop:adopted tea 1", "EXPIRE shop:adopted 3600", "HSET shop:uploaded tea 1", "EXPIRE shop:uploaded 3600")
    once(edge, hub, "--up", "shop:")
    save(edge)
    changes = "HSET {} tea 2", "HSET {} milk 1", "HDEL {} tea"
    run_all(edge, *(change.format("shop:uploaded") for change in changes))
    once(edge, hub, "--up", "shop:")
    check(ask(hub, "TTL", "shop:uploaded") > 0, "the upload has removed the TTL")
    for change in changes:
        run_all(edge, change.format("shop:adopted"))
        once(edge, hub, "--up", "shop:")
    suffer(edge, "older disk")
    check_equal(once(edge, hub, "--up", "shop:", "--adopt").returncode, 0, "exit code of the adoption")
    for node in hub, edge:
        check_equal(ask(node, "HKEYS", "shop:adopted"), [b"milk"], f"the fields at {node.name}")
        check(ask(node, "TTL", "shop:adopted") > 0, f"the adoption has removed the TTL at {node.name}")


def scenario_two_edges_with_one_prefix(lab):
    """the mirror of a replaced edge ends before it deletes a key of its successor, and its advice gives the prefix back"""
    hub, old, new = (lab.node(name, *RETENTION) for name in ("hub", "old", "new"))
    up = "--up", "shop:", "--adopt"
    run_all(old, "SET shop:first 1")
    with Service(lab, "-n", addresses(old), "mirror", "--hub", addresses(hub), *up) as mirror:
        mirror.await_note("all keys are compared")
        run_all(new, "SET shop:second 1")
        check_equal(once(new, hub, *up).returncode, 0, "exit code of the adoption")
        run_all(old, "SET shop:stale 1")
        check_equal(mirror.exit_code(), 7, "exit code at the replaced edge")
        check_contains(mirror.notes(), "another edge uploads this prefix", "the refusal")
    check_equal(once(new, hub, *up).returncode, 0, "exit code at the new edge")
    both = {"first": b"1", "second": b"1"}
    check_equal((keys_of(new, "shop:"), keys_of(hub, "shop:")), (both, both), "the keys of the new edge and the hub")
    check_equal(follow_advice(old, hub, "up", "shop:", mirror.notes()).returncode, 0, "exit code of the advice")
    check_equal((once(new, hub, *up).returncode, keys_of(new, "shop:")), (7, both), "exit code and keys of the edge that lost the prefix")


def scenario_later_uploads_under_a_running_mirror(lab):
    """a mirror that is rolled back with its memory adopts the later uploads, here those of a copy of the edge"""
    hub, edge, later = (lab.node(name, *RETENTION) for name in ("hub", "edge", "later"))
    up = "--up", "shop:", "--adopt"
    run_all(edge, "SET shop:first 1")
    once(edge, hub, *up)
    edge.ok("backup", lab.path / "backup")
    later.ok("restore", lab.path / "backup")
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(hub), *up) as mirror:
        state = ask(edge, "GET", "starling.mirror:up:shop:")
        eventually(lambda: run_all(edge, "INCR other") and ask(edge, "GET", "starling.mirror:up:shop:") != state, "the mirror runs")
        run_all(later, "SET shop:second 1")
        check_equal(once(later, hub, *up).returncode, 0, "exit code of the later upload")
        run_all(edge, "SET shop:third 1")
        mirror.await_note("downloading its later uploads")
        eventually(lambda: len(keys_of(edge, "shop:")) == len(keys_of(hub, "shop:")) == 3, "both sides have all keys")


def scenario_two_directions(lab):
    """separate mirrors copy no key in both directions, unless their hubs differ"""
    hub, edge, other = (lab.node(name, *RETENTION) for name in ("hub", "edge", "other"))
    down, up = ("--down", "shop:"), ("--up", "shop:sales:")
    check_equal(once(edge, hub, *down).returncode, 0, "exit code of the download")
    run_all(edge, "SET shop:sales:1 1")
    check_contains(once(edge, hub, *up).stderr, "starling.mirror:down:shop:", "the refusal of the upload")
    check_equal(once(edge, other, "--up", "shop:").returncode, 0, "exit code of an upload to another hub")
    for flags in ["--overwrite"], []:
        check_equal(once(edge, hub, *up, *flags).returncode, 0, f"exit code of the upload with {flags}")
    check_contains(once(edge, hub, *down).stderr, "starling.mirror:up:shop:sales:", "the refusal of the download")
    check_equal([ask(node, "GET", "shop:sales:1") for node in (edge, hub)], [b"1", b"1"], "the sale")


def scenario_running_download_after_an_overwrite(lab):
    """a download whose state an --overwrite --up has deleted ends before it undoes a write of the edge"""
    hub, edge = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION)
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(hub), "--down", "shop:") as download:
        download.await_note("all keys are compared")
        freeze(download.process)
        run_all(edge, "SET shop:sales:total 1")
        check_equal(once(edge, hub, "--up", "shop:sales:", "--overwrite").returncode, 0, "exit code of the overwrite")
        check_equal(once(edge, hub, "--up", "shop:sales:").returncode, 0, "exit code of the upload")
        run_all(edge, "MSET shop:sales:total 2 shop:sales:new 1")
        download.process.send_signal(signal.SIGCONT)
        sales = {"total": b"2", "new": b"1"}
        eventually(lambda: download.process.poll() is not None or keys_of(edge, "shop:sales:") != sales, "the download ends")
        check_equal((keys_of(edge, "shop:sales:"), download.process.poll()), (sales, 7), "the keys of the edge, and the exit code")


def scenario_running_download_after_a_flush(lab):
    """a download copies all keys again after a flush of the edge, also if it sees a change of the hub first"""
    hub, edge = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION)
    run_all(hub, "MSET catalog:tea 1 catalog:milk 1")
    with Service(lab, "-n", addresses(edge), "mirror", "--hub", addresses(hub), "--down", "catalog:") as download:
        download.await_note("all keys are compared")
        freeze(download.process)
        run_all(edge, "FLUSHALL")
        run_all(hub, "SET catalog:tea 2")
        download.process.send_signal(signal.SIGCONT)
        eventually(lambda: download.process.poll() is not None or download.notes().count("all keys are compared") > 1, "a new comparison")
        check_equal((download.process.poll(), keys_of(edge, "catalog:")), (None, {"tea": b"2", "milk": b"1"}), "exit code and keys")
