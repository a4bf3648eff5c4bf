"""Each command on data, on cold values that are much larger than memory, against the bound of docs/reference/memory.md."""

import contextlib
import pathlib
import threading

from harness import check, check_equal, eventually
from resp_client import is_error
from resp_scenarios import speaks

MEMORY_MIB = 32
BOUND_MIB = 1.5 * MEMORY_MIB + 60 + MEMORY_MIB  # with --command-memory
REPLY_MIB = 48
COUNT, SIZE = 1500, 100_000  # each collection is larger than the bound

# `k*` stands for k0 k1 ..., `v^` for v repeated, and N for their number. The keys are those of `fill`.
# Commands that destroy a value come last, and so do those whose tombstones the node deletes with an entry of its own.
COMMANDS = """
GET v; GETEX v; STRLEN v; GETRANGE v 0 -1; SUBSTR v 0 -1; MGET k*; MGET v^; EXISTS k*; TOUCH k*; WATCH k*; LCS k0 k1
BITCOUNT v; BITPOS v 0; GETBIT v 9; BITFIELD_RO v GET u8 0; BITOP OR t k*; BITFIELD k0 SET u8 0 1; SETBIT v 9 1
APPEND v x; SETRANGE v 9 x; GETSET k1 x; GETDEL k2; SET k3 x GET; SETNX v x; SETEX k4 999 x; PSETEX k5 999999 x; MSETNX k*
DIGEST v; DELEX v IFEQ x; DELIFEQ v x; MSETEX 2 k6 x k7 x KEEPTTL
INCR n; INCRBY n 1; DECR n; DECRBY n 1; INCRBYFLOAT n 1; PFADD p x; PFCOUNT p^; PFMERGE p p^
TYPE l; TTL l; PTTL l; EXPIRETIME l; PEXPIRETIME l; EXPIRE l 9999; PEXPIRE h 9999999; EXPIREAT s 9999999999
PEXPIREAT z 9999999999999; PERSIST l; KEYS *; SCAN 0 COUNT 100000; RANDOMKEY; DBSIZE; OBJECT ENCODING h; MEMORY USAGE l SAMPLES 0
DUMP l; DUMP h; DUMP x; RENAME x t; RENAME h t; RENAMENX s u; COPY l u; MOVE z 1; CRDT.WHY h; CRDT.EXPLAIN l
CRDT.LOST h; CRDT.PROMOTE l; CRDT.COPYIDS x
SORT l ALPHA; SORT_RO s ALPHA LIMIT 0 1; SORT ids GET k* STORE t; SORT ids GET k*; SORT ids BY k* ALPHA
LLEN l; LINDEX l 700; LRANGE l 0 -1; LPOS l none; LPOS l none RANK -1; LINSERT l BEFORE none x; LREM l 0 none; LSET l 700 x
LPUSH l x; RPUSH l x; LPUSHX l x; RPUSHX l x; LPOP l N; RPOP l N; LMPOP 1 l LEFT COUNT N; BLMPOP 1 1 l RIGHT COUNT N
BLPOP l 1; BRPOP l 1; LMOVE l l LEFT RIGHT; BLMOVE l l LEFT RIGHT 1; RPOPLPUSH l l; BRPOPLPUSH l l 1
HLEN h; HGET h f0; HGETALL h; HKEYS h; HVALS h; HMGET h f*; HEXISTS h f1; HSTRLEN h f1; HSCAN h 0 COUNT N
HRANDFIELD h -9999 WITHVALUES; HSETNX h f1 x; HINCRBY h n 1; HINCRBYFLOAT h n 1; HGETDEL h FIELDS N f*; HGETEX h EX 999 FIELDS N f*
HEXPIRE h 9999 FIELDS N f*; HPEXPIRE h 9999999 FIELDS 1 f1; HEXPIREAT h 9999999999 FIELDS 1 f1; HPEXPIREAT h 9999999999999 FIELDS 1 f1
HTTL h FIELDS N f*; HPTTL h FIELDS 1 f1; HEXPIRETIME h FIELDS 1 f1; HPEXPIRETIME h FIELDS 1 f1; HPERSIST h FIELDS N f*
SCARD s; SMEMBERS s; SISMEMBER s x; SMISMEMBER s f*; SSCAN s 0 COUNT N; SRANDMEMBER s N; SRANDMEMBER s -9999; SPOP s 1400
SADD s x y; SMOVE s moved x; SREM s y; SINTER s s; SINTERCARD 2 s s; SUNION s moved; SDIFF s moved; SINTERSTORE t s s
SUNIONSTORE s s moved; SDIFFSTORE t s moved
CRDT.RWCARD r; CRDT.RWMEMBERS r; CRDT.RWISMEMBER r x; CRDT.RWADD r x y; CRDT.DWENABLE d; CRDT.DWGET d
ZCARD z; ZSCORE z x; ZMSCORE z f*; ZADD z 1 x; ZINCRBY z 1 x; ZRANK z x; ZREVRANK z x; ZCOUNT z 0 1; ZLEXCOUNT z - +; ZREM z x
ZRANGE z 0 -1; ZREVRANGE z 0 -1; ZRANGEBYSCORE z 0 1; ZREVRANGEBYSCORE z 1 0; ZRANGEBYLEX z - +; ZREVRANGEBYLEX z + -
ZRANGESTORE t z 0 -1; ZSCAN z 0 COUNT N; ZRANDMEMBER z N; ZUNION 2 z s; ZINTER 2 z s; ZDIFF 2 z s; ZINTERCARD 2 z s
ZUNIONSTORE t 2 z s; ZINTERSTORE t 2 z s; ZDIFFSTORE t 2 z s; ZPOPMIN z N; ZPOPMAX z N; ZMPOP 1 z MIN COUNT N
BZMPOP 1 1 z MAX COUNT N; BZPOPMIN z 1; BZPOPMAX z 1; ZREMRANGEBYRANK z 1 -1; ZREMRANGEBYSCORE z 0 1; ZREMRANGEBYLEX z - +
GEOADD z 0 0 x; GEOPOS z x; GEOHASH z x; GEODIST z x x; GEOSEARCH z FROMMEMBER x BYRADIUS 30000 km; GEORADIUS z 0 0 30000 km
GEORADIUS_RO z 0 0 30000 km; GEORADIUSBYMEMBER z x 30000 km; GEORADIUSBYMEMBER_RO z x 30000 km
GEOSEARCHSTORE t z FROMMEMBER x BYRADIUS 30000 km
XLEN x; XRANGE x - +; XREVRANGE x + -; XREAD COUNT 70 STREAMS x^ 0^; XINFO STREAM x FULL COUNT 0; XGROUP CREATE x g 0
XREADGROUP GROUP g c STREAMS x >; XREADGROUP GROUP g c BLOCK 1 STREAMS x >; XCLAIM x g c 0 1-* FORCE; XCLAIM x g c 0 1-* FORCE JUSTID
XREADGROUP GROUP g c STREAMS x 0; XAUTOCLAIM x g d 0 0 COUNT N; XPENDING x g - + N; XACK x g 1-*; XSETID x 2-0; XADD x 3-0 f v
XGROUP CREATE x late 0; XCLAIM x g c 0 1-* FORCE JUSTID; XACKDEL x g ACKED IDS N 1-*; XDELEX x ACKED IDS N 1-*
JSON.GET j; JSON.GET j $..*; JSON.MGET j^ $; JSON.RESP j; JSON.TYPE j $..*; JSON.STRLEN j $..*; JSON.OBJKEYS j; JSON.OBJLEN j
DUMP j; COPY j u2
JSON.ARRLEN j .a; JSON.ARRINDEX j .a 1; JSON.DEBUG MEMORY j; JSON.TOGGLE j $..*; JSON.NUMINCRBY j $..* 1; JSON.NUMMULTBY j $..* 1
JSON.NUMPOWBY j $..* 1; JSON.STRAPPEND j $..* "x"; JSON.ARRAPPEND j .a 1; JSON.ARRINSERT j .a 1 1; JSON.ARRPOP j .a 0
JSON.MERGE j $ {"n":1}; JSON.MSET j .n 2; JSON.SET j .a[0] 1; JSON.ARRTRIM j .a 1 200; JSON.FORGET j .a[0]; JSON.CLEAR j .a; JSON.DEL j
EVAL reads 0; EVAL_RO keeps 0; EVAL copies 0; EVAL grows 0
LTRIM l 0 0; XTRIM x MAXLEN 700; XDEL x 1-*; HSETEX h FIELDS 1 f1 x; HMSET h f1 x; HSET h f*; HDEL h f*; UNLINK s z; MSET k0 x; DEL k*
CRDT.RWREM r y; CRDT.DWDISABLE d
"""
SCRIPTS = {
    "reads": f"for i = 0, {COUNT} do redis.call('GET', 'k' .. i) end",
    "keeps": f"local t = {{}} for i = 0, {COUNT} do t[i] = redis.call('GET', 'k' .. i) end",
    "copies": f"for i = 0, {COUNT} do redis.call('COPY', 'k' .. i, 'copy' .. i) end",
    "grows": "local t = {} for i = 1, 1e9 do t[i] = {} end",
}
# The first four run scripts like EVAL. The others work only on their arguments, or are always refused.
NOT_RUN = {"evalsha", "evalsha_ro", "fcall", "fcall_ro", "restore", "restore-asking", "migrate", "pfdebug",
           "spublish", "ssubscribe", "sunsubscribe"}
NEVER_REFUSED = ("DEL", "UNLINK", "EXISTS", "LTRIM", "XTRIM", "HDEL", "EVAL reads", "GET ", "SETBIT", "APPEND")
LIMITS = (b"--command-memory", b"the reply would have more than", b"the limit of Lua", b"too long for LCS")


def arguments(line):
    for word in line.split():
        if word in ("k*", "f*", "1-*") and not line.startswith("SORT"):
            yield from (f"{word[:-1]}{i}" for i in range(COUNT))
        elif word.endswith("^"):
            yield from [word[:-1]] * COUNT
        else:
            yield str(COUNT) if word == "N" else SCRIPTS.get(word, word)


def fill(client):
    def write(*command):
        reply = client.ask(*command)
        check(not is_error(reply), f"{command[:2]}: {reply}")

    for words in "SET k%d", "RPUSH l", "HSET h f%d", "SADD s", "CRDT.RWADD r", "ZADD z 0", "XADD x 1-%d f":
        for i in range(COUNT):
            write(*words.replace("%d", str(i)).encode().split(), (b"%d" % i).ljust(SIZE))
    write(b"JSON.SET", b"j", b"$", b'{"a":[]}')
    for _ in range(300):  # nearly the largest document
        write(b"JSON.ARRAPPEND", b"j", b".a", b'"%s"' % bytes(SIZE).replace(b"\0", b"x"))
    write(b"SET", b"v", bytes(1_000_000))
    write(b"RPUSH", b"ids", *(b"%d" % i for i in range(COUNT)))


@contextlib.contextmanager
def memory_cap(node, mib):
    """Kills the node beyond the cap, as a cgroup would. Needs no root."""
    stop = threading.Event()

    def watch():
        while not stop.wait(0.05) and node.alive():
            if node.peak_memory_mib() > mib:
                node.process.kill()

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield
    finally:
        stop.set()
        watcher.join()


def bytes_in(reply):
    return len(reply) if isinstance(reply, bytes) else sum(map(bytes_in, reply)) if isinstance(reply, list) else 0


def problems_of(node, client, line):
    before = client.ask(b"SESSION")
    pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # resets the peak
    reply = client.ask(*(word.encode() for word in arguments(line)))
    error = reply[1] if is_error(reply) else b""
    peak = node.peak_memory_mib()
    has_large_reply = LIMITS[1] in error or (error and line.startswith("X"))  # entries are copied as a part of the reply
    if peak > BOUND_MIB + (REPLY_MIB if has_large_reply else bytes_in(reply) / 2**20):
        yield f"{line}: {peak:.0f} MiB"
    if error and (line.startswith(NEVER_REFUSED) or not any(limit in error for limit in LIMITS)):
        yield f"{line}: {error}"
    if error and not line.startswith("EVAL") and client.ask(b"SESSION") != before:  # EVAL stores its text
        yield f"{line}: refused, but has written"


def scenario_commands_on_cold_values(lab):
    """each command that takes keys stays within the bound, or is refused with its limit and writes nothing"""
    lines = [line.strip() for line in COMMANDS.strip().replace("\n", ";").split(";")]
    node = lab.node("a", "--memory", f"{MEMORY_MIB}MiB")
    with speaks(node) as client:
        with_keys = {row[0].decode() for row in client.ask(b"COMMAND") if row[3] or (b"+", b"movablekeys") in row[2]}
        check_equal(with_keys - NOT_RUN - {line.split()[0].lower() for line in lines}, set(), "commands without a case")
        fill(client)
    node.restart()
    eventually(node.is_ready, "the node is ready")
    with speaks(node) as client, memory_cap(node, 2 * BOUND_MIB):
        # The node seals its previous run with an entry of its own, which would count as the write of a command.
        eventually(lambda: client.ask(b"SESSION").startswith(b"01"), "the token has one seal")
        problems = [problem for line in lines for problem in problems_of(node, client, line)]
        check_equal(client.ask(b"EXISTS", b"copy0"), 0, "keys of the refused script")
    check(not problems, "\n".join(problems))
    return f"{len(lines)} commands"


def scenario_script_on_many_small_sets(lab):
    """a script that writes to many small sets stays within the bound"""
    node = lab.node("a", "--memory", f"{MEMORY_MIB}MiB")
    members = [b"%d" % i for i in range(100)]
    with speaks(node) as client:
        for i in range(14_000):
            client.ask(b"SADD", b"k%d" % i, *members)
        script = b"local n = 0 for i = 0, 13999 do n = n + redis.call('SADD', 'k' .. i, 'x') end return n"
        check_equal(client.ask(b"EVAL", script, b"0"), 14_000, "new members")
        check_equal([client.ask(b"SCARD", b"k%d" % i) for i in range(0, 14_000, 100)], [101] * 140, "members")
    check(node.peak_memory_mib() <= BOUND_MIB, f"{node.peak_memory_mib():.0f} MiB")
    return f"{node.peak_memory_mib():.0f} MiB"
