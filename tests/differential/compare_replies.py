"""Compares two replies to the same command. The only differences allowed are those in
docs/internals/testing.md, "How we test"; everything else must be equal, bytes and types.
"""

import collections
import decimal
import itertools
import math

from redis_7_4 import as_in_both_versions
from resp_client import is_error, is_nil

# Commands in whose replies any float may be 2 ulp off, beside those that the command table marks.
HOLDS_FLOATS = {"zadd", "zmscore", "zmpop"}
FLOAT_SHAPES = {"number", "number_or_nil", "scored"}
# Allowed difference between the two clocks, in the unit of the reply.
TIME_SLACK = {"ttl": 1, "expiretime": 1, "pttl": 1000, "pexpiretime": 1000}
# In these replies, times in milliseconds may differ.
HOLDS_TIMES = {"xpending", "xinfo|consumers", "xinfo|stream"}
IDLE_SECONDS = 60  # no episode takes so long
ENCODINGS = {b"int", b"embstr", b"raw", b"listpack", b"hashtable", b"intset", b"skiplist", b"ziplist", b"stream"}


def near_floats(one, other):
    """At most 2 ulp apart. The same float in another notation is a difference. Zero is an exception: the sign that
    Redis shows depends on how it stores the set."""
    try:
        exact_one, exact_other = exactly(one), exactly(other)
        one, other = float(one), float(other)
    except (ValueError, decimal.InvalidOperation):
        return False
    if one == other == 0:
        return True
    if math.isinf(one) or math.isinf(other):
        return False
    return exact_one != exact_other and abs(one - other) <= 2 * math.ulp(max(abs(one), abs(other)))


def exactly(number):
    """As a decimal, because sums have more digits than a double."""
    return decimal.Decimal(number.decode()) if type(number) is bytes else decimal.Decimal(number)


def near(one, other):
    """Equal, but for floats that are at most 2 ulp apart, at any depth."""
    if one == other:
        return True
    if type(one) is bytes and type(other) is bytes:
        return near_floats(one, other)
    if type(one) is list and type(other) is list:
        return len(one) == len(other) and all(map(near, one, other))
    if type(one) is tuple and type(other) is tuple and one[0] == other[0]:
        if one[0] == b",":
            return near_floats(one[1], other[1])
        return type(one[1]) is list and near(one[1], other[1])
    return False


def parts(reply):
    """The parts of an aggregate, or None."""
    if type(reply) is list:
        return reply
    if type(reply) is tuple and reply[0] in (b"~", b"%"):
        return reply[1]
    return None


def same_kind(one, other):
    return type(one) is type(other) and (type(one) is not tuple or one[0] == other[0])


def pairs(flat_or_nested):
    """Fields with values, or members with scores. RESP2 sends them as a flat list, RESP3 as pairs or a map."""
    if flat_or_nested and type(flat_or_nested[0]) is list:
        return [tuple(pair) for pair in flat_or_nested]
    return list(itertools.zip_longest(flat_or_nested[::2], flat_or_nested[1::2]))


def same_denials(one, other):
    """Equal replies of ACL LOG, but for the age and the connection of each line."""
    def facts(reply):
        return [{k: v for k, v in pairs(parts(line)) if k not in (b"age-seconds", b"client-info")} for line in parts(reply) or []]

    return facts(one) == facts(other)


def same_but_times(one, other):
    """Equal, but for times and idle times, at any depth."""
    near_ms = 60_000
    if type(one) is int and type(other) is int:
        return one == other or (min(one, other) > 10**12 and abs(one - other) < near_ms)
    one_parts, other_parts = parts(one), parts(other)
    if one_parts is None or other_parts is None:
        return one == other

    def is_idle(i):  # also the third of [ID, consumer, idle, deliveries]
        return type(one_parts[i]) is int and one_parts[i] >= 0 and (
            one_parts[i - 1] in (b"idle", b"inactive") or (i == 2 and len(one_parts) == 4 and type(one_parts[1]) is bytes))

    return len(one_parts) == len(other_parts) and all(
        (is_idle(i) and type(b) is int and b >= 0 and abs(a - b) < near_ms) or same_but_times(a, b) for i, (a, b) in enumerate(zip(one_parts, other_parts, strict=True)))


def with_lag_of_redis(one, other):
    """`other`, with the figures of `one` wherever a group has read further. Redis 7.0 never counts entries that were trimmed
    before the group came to them."""
    one_parts, other_parts = parts(one), parts(other)
    if one_parts is None or other_parts is None or len(one_parts) != len(other_parts):
        return other

    def part(name, a, b):
        if type(a) is int and type(b) is int:
            return a if (name == b"lag" and 0 <= b < a) or (name == b"entries-read" and b > a) else b
        return with_lag_of_redis(a, b)

    changed = list(map(part, [None, *one_parts], one_parts, other_parts))
    return changed if type(other) is list else (other[0], changed)


def _without_id(hello):
    """A reply to HELLO with the client id replaced by its type."""
    return [(name, type(value) if name == b"id" else value) for name, value in pairs(parts(hello) or [])]


def without_order(rules):
    """Rules of users. Redis lists single commands in the order of a hash table."""
    if type(rules) is list:
        return [without_order(part) for part in rules]
    if type(rules) is tuple:
        return rules[0], without_order(rules[1])
    return sorted(rules.split(b" ")) if type(rules) is bytes else rules


def multiset(items):
    return collections.Counter(map(repr, items))


def is_fair(command, reply, pool):
    """Whether a random reply has the right number of elements, all from the pool."""
    name, words = command[0].lower(), command[1:]
    if name == b"randomkey" or len(words) == 1:
        return reply in pool if pool else is_nil(reply)
    pool = set(map(repr, pool))
    drawn, count = parts(reply), int(words[1])
    if drawn is None:
        return False
    if len(words) > 2:  # WITHVALUES, WITHSCORES
        drawn = pairs(drawn)
    drawn = list(map(repr, drawn))
    if not pool.issuperset(drawn):
        return False
    if count < 0:
        return len(drawn) == (-count if pool else 0)
    return len(drawn) == min(count, len(pool)) == len(set(drawn))


class Judge:
    """Knows the shape of each command's reply."""

    def __init__(self, table, is_exact=False):
        """is_exact: the other server is no Redis 7.0, so the changes since then are compared, too."""
        self.table, self.is_exact = table, is_exact

    def alike(self, command, one, other, pools=None, queued=()):
        """pools: for each side, the elements that a random reply may contain. queued: the commands that EXEC ran."""
        if type(one) is type(other) and one == other and (pools is None or is_error(one)):
            return True
        name = self.table.name_of(command)
        facts = self.table.commands.get(name)
        if facts is None or is_error(one) or is_error(other) or not same_kind(one, other):
            return False
        if name == "exec" and type(one) is list:
            return len(one) == len(other) == len(queued) and all(map(self.alike, queued, one, other))
        if self.is_exact and name == "zrange":
            return False
        if not self.is_exact:
            one, other = (as_in_both_versions(name, reply) for reply in (one, other))
            pools = pools and [as_in_both_versions(name, pool) for pool in pools]
            if one == other and pools is None:
                return True
        return self._alike_in_shape(name, facts["reply"], command, one, other, pools)

    def _alike_in_shape(self, name, shape, command, one, other, pools):
        if name == "acl|log":
            return same_denials(one, other)
        if name == "acl|cat":  # Redis lists the commands of a category in the order of a hash table
            return sorted(one) == sorted(word for word in other if word != b"json" and not self.table.is_newer(word.decode()))
        if name == "acl|getuser":
            return without_order(one) == without_order(other)
        if shape == "random":
            return pools is not None and is_fair(command, one, pools[0]) and is_fair(command, other, pools[1])
        if shape == "set":
            return parts(one) is not None and multiset(parts(one)) == multiset(parts(other))
        if name == "xinfo|groups":
            return one == with_lag_of_redis(one, other)
        if name in HOLDS_TIMES:
            return same_but_times(one, with_lag_of_redis(one, other))
        if shape == "map" and name != "hello":
            return parts(one) is not None and multiset(pairs(parts(one))) == multiset(pairs(parts(other)))
        if shape in FLOAT_SHAPES or name in HOLDS_FLOATS:
            return near(one, other)
        if name in TIME_SLACK:
            return type(one) is int and one > 0 and other > 0 and abs(one - other) <= TIME_SLACK[name]
        if name == "client|id":
            return type(one) is int and type(other) is int and one > 0 and other > 0
        if name == "acl|list":
            return without_order(one) == without_order(other)
        if name == "acl|genpass":
            return type(one) is bytes and len(one) == len(other)
        if name == "hello":  # all but the client id
            return _without_id(one) == _without_id(other)
        if name == "object|encoding":
            return one in ENCODINGS and other in ENCODINGS
        if name == "object|idletime":
            # Keys of Redis with the same small number share one object, which may be idle for much longer or shorter.
            return type(one) is int and type(other) is int and one >= 0 and 0 <= other <= IDLE_SECONDS
        if name == "dump":
            return type(one) is bytes and type(other) is bytes
        if name == "memory|usage":
            return type(one) is int and one > 0 and other > 0
        return False


def same_scan(command, one, other):
    """Compares two finished iterations. An element may be returned more than once."""
    if command[0].lower() in (b"hscan", b"zscan"):
        one, other = pairs(one), pairs(other)
    if command[0].lower() == b"zscan":
        one, other = ([(member, as_in_both_versions("zscan", score)) for member, score in side] for side in (one, other))
    one, other = sorted(set(one)), sorted(set(other))
    if command[0].lower() != b"zscan":
        return one == other
    return len(one) == len(other) and all(a[0] == b[0] and near(a[1], b[1]) for a, b in zip(one, other, strict=True))
