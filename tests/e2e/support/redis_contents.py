"""Reads all data of a Redis, a Valkey or a node, in a form that is equal where the data is."""

from harness import check, check_equal
from resp_client import Connection, is_error


class Door(Connection):
    """A connection that takes commands as text."""

    def __init__(self, address):
        super().__init__(address, 2)

    def run(self, *commands):
        """The replies, errors included. A command is a text with spaces between its words, or a list of words."""
        lists = [command.split() if isinstance(command, str) else command for command in commands]
        self.send([[word if isinstance(word, bytes) else str(word).encode() for word in words] for words in lists])
        return [self.read() for _ in lists]

    def ok(self, *commands):
        """The last reply. No command may fail."""
        replies = self.run(*commands)
        for command, reply in zip(commands, replies):
            check(not is_error(reply), f"{command}: {reply}")
        return replies[-1]


def pairs(words):
    return dict(zip(words[::2], words[1::2]))


def stream_of(door, key):
    facts = pairs(door.ok(["XINFO", "STREAM", key]))
    entries, groups = door.ok(["XRANGE", key, "-", "+"]), {}
    ids = {entry[0] for entry in entries}
    for group in map(pairs, door.ok(["XINFO", "GROUPS", key])):
        name = group[b"name"]
        # An import names the pending entries that were deleted from the stream, and leaves them out.
        pending = [(one[0], one[1]) for one in door.ok(["XPENDING", key, name, "-", "+", 10**6]) if one[0] in ids]
        # A read that finds nothing creates its consumer, and servers do not pass that on. So only one consumer is compared.
        consumers = {pairs(one)[b"name"] for one in door.ok(["XINFO", "CONSUMERS", key, name])} & {b"idle"}
        groups[name] = (group[b"last-delivered-id"], pending, consumers)
    return entries, facts[b"last-generated-id"], groups


def hash_of(door, key):
    fields = pairs(door.ok(["HGETALL", key]))
    (deadlines,) = door.run(["HPEXPIRETIME", key, "FIELDS", len(fields), *fields])
    deadlines = [-1] * len(fields) if is_error(deadlines) else deadlines
    return {name: (value, minutes(at)) for (name, value), at in zip(fields.items(), deadlines)}


def minutes(deadline_ms):
    """Deadlines of the tests are whole minutes, so the few milliseconds that a copy takes do not show."""
    return round(deadline_ms / 60_000) if deadline_ms > 0 else None


READERS = {
    b"string": lambda door, key: door.ok(["GET", key]),
    b"list": lambda door, key: door.ok(["LRANGE", key, 0, -1]),
    b"set": lambda door, key: set(door.ok(["SMEMBERS", key])),
    b"zset": lambda door, key: {m: float(s) for m, s in pairs(door.ok(["ZRANGE", key, 0, -1, "WITHSCORES"])).items()},
    b"hash": hash_of,
    b"stream": stream_of,
}


def contents(*addresses, functions=True):
    """(database, key) -> (value, deadline), and the name of each function library -> its code. Other types are left out."""
    found = {}
    for address in addresses:
        door = Door(address)
        for db in range(4):
            for key in [] if is_error(door.run(f"SELECT {db}")[0]) else door.ok("KEYS *"):
                kind, deadline = door.run(["TYPE", key], ["PEXPIRETIME", key])
                if kind[1] in READERS:  # a master that has given the slot away answers MOVED
                    found[db, key] = (READERS[kind[1]](door, key), minutes(deadline))
        for library in map(pairs, door.ok("FUNCTION LIST WITHCODE") if functions else []):
            found[library[b"library_name"]] = library[b"library_code"]
        door.close()
    return found


def check_same(actual, expected, what):
    check(expected, f"{what}: there is nothing to compare")
    wrong = [key for key in actual.keys() | expected.keys() if actual.get(key) != expected.get(key)][:3]
    check_equal({key: actual.get(key) for key in wrong}, {key: expected.get(key) for key in wrong}, what)
