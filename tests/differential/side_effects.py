"""Compares what other clients notice of each random command: a failed EXEC after WATCH, invalidations and keyspace notifications."""

import collections

from command_facts import NEVER_COMPARED
from command_mix import CommandMix
from generate import command
from resp_client import Connection, as_cli, is_nil

Effects = collections.namedtuple("Effects", "breaks_watch invalidated events")
NO_EFFECTS = Effects(False, frozenset(), [])

FAMILIES = ["strings", "keys", "ttl", "hash", "set", "zset", "list", "stream", "bitmap", "hyperloglog", "geo", "sort"]
# These leave other data on each side, or need a payload that only one side takes.
LEFT_OUT = NEVER_COMPARED | {"spop", "incrbyfloat", "hincrbyfloat", "restore", "restore-asking"}
# The differences that docs/internals/testing.md names. They concern commands that change no data.
ONLY_REDIS_SIGNALS = {b"LTRIM", b"PFMERGE", b"PFCOUNT", b"BITFIELD"}
ONLY_STARLING_NOTIFIES = {b"ZADD", b"ZINCRBY", b"GEOADD"}


class Observers:
    """The clients of one server: one runs commands, one watches their keys, and one listens."""

    def __init__(self, address):
        self.caller, self.watcher, self.listener = Connection(address, 2), Connection(address, 2), Connection(address, 3)
        self.caller.ask(*command("CONFIG", "SET", "notify-keyspace-events", "EAn"))
        self.listener.ask(*command("CLIENT", "TRACKING", "ON", "BCAST"))
        self.listener.ask(*command("PSUBSCRIBE", "*"))

    def close(self):
        self.caller.ask(*command("CONFIG", "SET", "notify-keyspace-events", ""))
        for connection in (self.caller, self.watcher, self.listener):
            connection.close()

    def effects_of(self, words):
        self.watcher.ask(b"WATCH", *words)
        self.caller.ask(*words)
        self.watcher.send([command("MULTI"), command("EXEC"), command("PUBLISH", "end", "")])
        _, executed, _ = (self.watcher.read() for _ in range(3))
        invalidated, events = set(), []
        while (message := self.listener.read()[1])[-2] != b"end":
            if message[0] == b"invalidate":
                invalidated.update(message[1] or [None])
            elif (event := (message[2].partition(b":")[2], message[3])) not in events:  # MSET may name a key twice
                events.append(event)
        return Effects(is_nil(executed), invalidated, events)


def alike(words, redis, other, options):
    name = words[0].upper()
    if not options.current:  # Redis 7.0 creates a consumer later
        redis, other = (side._replace(events=[one for one in side.events if not one[0].endswith(b"consumer")]) for side in (redis, other))
    if name == b"MSETEX":  # Redis and Valkey disagree on the order
        redis, other = (side._replace(events=sorted(side.events)) for side in (redis, other))
    has_expiry = any(event == b"expired" for event, _ in redis.events + other.events)  # each side chooses its moment
    has_moment = name in (b"SET", b"MSETEX") and any(word.upper() in (b"EXAT", b"PXAT") for word in words[3:])
    sets_expired_key = has_moment and other.events in ([], [(b"del", words[1])])
    if options.strong:  # its events have the names of replicated writes
        redis, other = redis._replace(events=[]), other._replace(events=[])
    return (redis == other or has_expiry or sets_expired_key
            or (name in ONLY_REDIS_SIGNALS and other == NO_EFFECTS)
            or (name in ONLY_STARLING_NOTIFIES and redis == other._replace(events=[]) == NO_EFFECTS))


def mix_with_side_effects(seed):
    return CommandMix(seed, FAMILIES, LEFT_OUT)


def compare_side_effects(addresses, mix, commands, options):
    """The number of commands that ran, and a report for each command name whose effects differ."""
    sides = [Observers(address) for address in addresses]
    reports = {}
    while mix.made < commands:
        for words in [command("FLUSHALL"), *(step.command for step in mix.episode())]:
            redis, other = (side.effects_of(words) for side in sides)
            if not alike(words, redis, other, options):
                reports.setdefault(words[0].upper(), f"{as_cli(words)}\n  redis {redis}\n  other {other}")
    for side in sides:
        side.close()
    return mix.made, list(reports.values())
