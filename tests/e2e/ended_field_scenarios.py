"""Fields of hashes that have ended, while expiry waits for a member and cannot delete them."""

import random
import time

from harness import check, check_equal, check_in_time, count_up, cut_off, eventually
from redis_contents import Door

FAR_MS = 4102444800000  # 2100-01-01
KEYS = ["g", "h"]


def await_field_deadlines(door):
    """Leaves a field of h that has ended."""
    eventually(lambda: door.run("HSETEX h PX 1 FIELDS 1 old 1") == [1], "the members know deadlines of fields")
    time.sleep(0.01)


def random_command(choose):
    key, other = choose.sample(KEYS, 2)
    field = choose.choice("abcd")
    one = f"FIELDS 1 {field}"
    common = [f"HSET {key} {field} {choose.randrange(9)}", f"HINCRBY {key} {field} 2"] * 4
    common += [f"HGET {key} {field}", f"HSETNX {key} {field} 7", f"HDEL {key} {field}", f"HLEN {key}", f"EXISTS {key}"]
    common += [f"HPEXPIRETIME {key} {one}", f"PEXPIRETIME {key}", f"HPEXPIREAT {key} {FAR_MS} {one}", f"PEXPIREAT {key} {FAR_MS}"]
    rare = [f"HPERSIST {key} {one}", f"HGETDEL {key} {one}", f"HSETEX {key} KEEPTTL {one} 3", f"HINCRBYFLOAT {key} {field} 1"]
    rare += [f"DEL {key}", f"TYPE {key}", f"COPY {key} {other}", f"RENAME {key} {other}", f"SADD {key} e", f"SREM {key} e"]
    rare += [f"PERSIST {key}", f"SET {key} v NX", f"GETDEL {key}", "FLUSHDB", f"HSET {key} a 1 b 2 c 3"]
    return choose.choice(common if choose.random() < 0.8 else rare)


def look(door):
    return door.run(*(f"{verb} {key} {rest}" for key in KEYS for verb, rest in [
        ("TYPE", ""), ("HLEN", ""), ("PEXPIRETIME", ""), ("HMGET", "a b c d"), ("HPEXPIRETIME", "FIELDS 4 a b c d")]))


def scenario_ended_fields_are_like_deleted_ones(lab):
    """random transactions get the same replies from a node whose fields end, and from one that deletes them"""
    a, b = lab.cluster("a", "b")
    here, model = Door(a.doors["resp"]), Door(lab.node("model").doors["resp"])
    await_field_deadlines(here)
    b.kill()
    seed = random.randrange(1 << 30)
    choose = random.Random(seed)
    for step in range(2000):
        commands = ["MULTI", *(random_command(choose) for _ in range(choose.randrange(1, 6))), "EXEC"]
        check_equal(here.run(*commands)[-1], model.run(*commands)[-1], f"seed {seed}, step {step}: {commands}")
        key, fields = choose.choice(KEYS), choose.sample("abcd", choose.randrange(1, 5))
        here.run(["HPEXPIRE", key, 1, "FIELDS", len(fields), *fields])
        model.run(["HDEL", key, *fields])
        time.sleep(0.002)
        check_equal(look(here), look(model), f"seed {seed}, after step {step}: {commands}, and the end of {fields} of {key}")
    b.start()
    eventually(lambda: count_up(a) == 1 and here.ok("DBSIZE") == model.ok("DBSIZE"), "expiry has deleted the rest")
    a.wait_converged()
    check_equal(look(Door(b.doors["resp"])), look(model), f"seed {seed}: the data of b")


def scenario_renewed_fields_beyond_a_cut(lab):
    """a node that has missed a renewal deletes the field only if a client names it"""
    a, b = lab.cluster("a", "b")
    here, there = Door(a.doors["resp"]), Door(b.doors["resp"])
    spare = ["HSET {} other 1", "HINCRBY {} other 1", "EXPIRE {} 9999", "COPY {0} {0}:copy", "MULTI,HGETALL {},SET x 1,EXEC"]
    spare += ["EVAL return(redis.call('HLEN',KEYS[1])) 1 {}"]
    delete = ["HDEL {} session", "DEL {}", "EXPIRE {} 0", "HGETDEL {} FIELDS 1 session"]
    cases = [(f"h{i}:{more}", more, text) for i, text in enumerate(spare + delete) for more in ("alone", "beside")]
    await_field_deadlines(here)
    deadline = int(time.time() * 1000) + 3000
    for key, more, _ in cases:
        here.ok(f"HSETEX {key} PXAT {deadline} FIELDS 1 session me", *([f"HSET {key} stays 1"] if more == "beside" else []))
    a.wait_converged()
    with cut_off(b):
        renewed = here.run(*(f"HPERSIST {key} FIELDS 1 session" for key, _, _ in cases))
        check_in_time(renewed == [[1]] * len(cases), "the fields were renewed before their deadline")
        time.sleep(max(0, deadline / 1000 + 0.1 - time.time()))
        for key, _, text in cases:
            there.ok(*text.format(key).split("," if text.startswith("MULTI") else "\n"))
    a.wait_converged()
    for key, more, text in cases:
        check_equal(here.ok(f"HGET {key} session"), b"me" if text in spare else None, f"the field {more} after {text}")


def scenario_kept_ttls_are_not_written_again(lab):
    """HSETEX KEEPTTL, PFADD on a string, and a new value over a large one leave a concurrent shorter TTL"""
    a, b = lab.cluster("a", "b")
    here, there = Door(a.doors["resp"]), Door(b.doors["resp"])
    await_field_deadlines(here)
    here.ok(f"HSETEX fields PXAT {FAR_MS} FIELDS 1 f old", "PFADD counted x")
    here.ok(["SET", "text", here.ok("GET counted")], ["SADD", "set", *range(20_000)], ["JSON.SET", "doc", "$", str(list(range(20_000)))])
    keys = "text", "set", "doc"
    here.ok(*(f"PEXPIREAT {key} {FAR_MS}" for key in keys))
    a.wait_converged()
    with cut_off(b):
        here.ok(f"HPEXPIREAT fields {FAR_MS - 1} FIELDS 1 f", *(f"PEXPIREAT {key} {FAR_MS - 1}" for key in keys))
        there.ok("HSETEX fields KEEPTTL FIELDS 1 f new", "PFADD text y", "SET set new KEEPTTL", "JSON.SET doc $ [1]")
    a.wait_converged()
    for door in here, there:
        check_equal(door.run("HGET fields f", "PFCOUNT text", "GET set", "JSON.GET doc"), [b"new", 2, b"new", b"[1]"], "the values")
        check_equal(door.ok("HPEXPIRETIME fields FIELDS 1 f"), [FAR_MS - 1], "the TTL of the field")
        check_equal(door.run(*(f"PEXPIRETIME {key}" for key in keys)), [FAR_MS - 1] * 3, "the TTLs of the keys")


def scenario_concurrent_writes_to_many_deadlines(lab):
    """a write that meets a concurrent one does not pass over the deadlines of all fields"""
    a, b = lab.cluster("a", "b")
    here, there = Door(a.doors["resp"]), Door(b.doors["resp"])
    await_field_deadlines(here)
    for first in range(0, 100_000, 1000):
        here.ok(["HSETEX", "h", "PXAT", FAR_MS, "FIELDS", 1000, *(word for i in range(first, first + 1000) for word in (i, "v"))])
    a.wait_converged()
    with cut_off(b):
        here.ok("HSET h mine 1")
        for first in range(0, 100_000, 1000):
            there.ok(["HSET", "h", *(word for i in range(first, first + 1000) for word in (f"new{i}", "v"))])
    a.wait_converged()
    check_equal(here.ok("HLEN h"), 200_001, "fields")


def scenario_a_cached_copy_ends_in_time(lab):
    """a client with a cache hears of a deadline when it comes, although no node deletes the key"""
    a, b = lab.cluster("a", "b")
    here, listener = Door(a.doors["resp"]), Door(a.doors["resp"])
    await_field_deadlines(here)
    b.kill()
    here.ok(["CLIENT", "TRACKING", "ON", "REDIRECT", listener.ok("CLIENT ID")])
    listener.ok("SUBSCRIBE __redis__:invalidate")
    for key, write, read in [(b"k", "SET k v PX 500", "GET k"), (b"h", "HSETEX h PX 500 FIELDS 1 f 1", "HGET h f")]:
        check_in_time(here.ok(write, read) is not None, "the value was read before its deadline")
        check_equal(listener.read()[-1], [key], "the message")
        check_equal(here.ok(read), None, "the value after the message")


def scenario_a_new_hash_beside_ended_fields(lab):
    """it is a new key, which an older deadline from another node does not end"""
    a, b = lab.cluster("a", "b")
    here, there = Door(a.doors["resp"]), Door(b.doors["resp"])
    await_field_deadlines(here)
    here.ok("HSETEX k PX 2000 FIELDS 1 old 1")
    a.wait_converged()
    with cut_off(b):
        check_in_time(there.ok("PEXPIRE k 500") == 1, "the hash got its deadline before its field had ended")
        time.sleep(3)
        here.ok("HSET k new 1")
    a.wait_converged()
    check_equal((there.ok("HGETALL k"), there.ok("TTL k")), ([b"new", b"1"], -1), "the hash")


def scenario_events_of_hidden_keys(lab):
    """each end of a key is reported once, whether a command or expiry deletes its data"""
    a, _ = lab.cluster("a", "b", flags=("--notify-keyspace-events", "Kgx"))
    here, listener = Door(a.doors["resp"]), Door(a.doors["resp"])
    await_field_deadlines(here)
    listener.ok("PSUBSCRIBE __keyspace@0__:k*")
    here.ok("SET k1 v PX 1", "SET from v", "HSETEX k2 PX 1 FIELDS 1 f 1", "HSETEX k3 PX 1 FIELDS 1 f 1", "HSET k3 last 1")
    # `g` ends just when the other node looks at `f`, so sometimes both nodes delete it.
    here.ok("HSETEX k4 PX 1 FIELDS 1 f 1", "HSETEX k4 PX 300 FIELDS 1 g 1", "HSETEX k5 PX 1 FIELDS 1 f 1")
    time.sleep(0.05)
    here.ok("RENAME from k1", "DEL k2", "HDEL k3 last", "HDEL k5 f")
    eventually(lambda: here.ok("DBSIZE") == 1, "expiry has deleted the rest")
    here.ok("PUBLISH __keyspace@0__:k end")
    end = [b"pmessage", b"__keyspace@0__:k*", b"__keyspace@0__:k", b"end"]
    heard = sorted((message[2][-2:], message[3]) for message in iter(listener.read, end))
    ends = [event for event in heard if event[1] in (b"del", b"expired")]
    check_equal(ends, [(b"k1", b"expired"), *((key, b"del") for key in (b"k2", b"k3", b"k4", b"k5"))], "events")
    check("header" not in a.kvctl("explain", "k5").stdout, "the header of a hash has outlived its last field")


def scenario_ttls_of_a_deleted_large_hash(lab):
    """a new field does not get the TTL that a deleted hash has left on the disk"""
    a, b = lab.cluster("a", "b")
    here, there = Door(a.doors["resp"]), Door(b.doors["resp"])
    await_field_deadlines(here)
    fields = [f"f{number}" for number in range(5000)]
    here.run(["HSET", "g", *(word for field in fields for word in (field, 1))])
    a.wait_converged()
    with cut_off(b):
        here.run(["HEXPIRE", "g", 3600, "FIELDS", len(fields), *fields])
        there.run("DEL g")
    a.wait_converged()
    here.run("SAVE")
    here = Door(a.restart("--no-preload").doors["resp"])
    check_equal(here.run("HSET g f1 new", "HTTL g FIELDS 1 f1"), [1, [-1]], "the new field and its TTL")
