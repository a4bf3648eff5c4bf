"""The command table of kvd (server/resp/table/command_table.h), as printed by build/bin/command_table_json, and which commands
and options the differential test has to cover.
"""

import json
import pathlib
import re
import subprocess

FAMILIES = ("strings", "keys", "ttl", "hash", "set", "zset", "list", "stream", "bitmap", "hyperloglog", "geo", "sort", "scripts", "transactions", "server")
_BY_GROUP = {"string": "strings", "generic": "keys", "hash": "hash", "set": "set", "sorted-set": "zset", "list": "list", "bitmap": "bitmap",
             "hyperloglog": "hyperloglog", "geo": "geo", "stream": "stream",
             "transactions": "transactions", "connection": "server", "server": "server", "pubsub": "server",
             "scripting": "scripts", "cluster": "server"}
_TTL = {"expire", "pexpire", "expireat", "pexpireat", "ttl", "pttl", "expiretime", "pexpiretime", "persist"}
_KEYS_OF_THE_SERVER = {"dbsize", "flushdb", "flushall", "memory|usage"}
# Redis shares small integers between keys, so its REFCOUNT differs.
_NOT_COMPARED = {
    "object|refcount",
    *("wait role".split()),  # about peers
    *("info time lastsave client|info client|list".split()),  # about the server itself
    *("memory|stats memory|doctor latency|doctor latency|histogram function|stats".split()),
    *("command command|count command|docs command|info command|list".split()),  # `wrong_facts` compares these
    *("save bgsave bgrewriteaof config|rewrite".split()),  # about the disk of the server
    *("function|dump function|restore".split()),  # Redis compresses; a scenario restores what each has dumped
    *("swapdb script|debug".split()),  # refused
    *("module|load module|unload replicaof slaveof".split()),
    *("monitor debug client|tracking client|caching".split()),
    "shutdown",  # followed by nothing
}
# Those of them that the generators would draw.
NEVER_COMPARED = {"swapdb", "object|refcount"}
# Here they have the option WITHSCORE of Redis 7.2.
_AS_IN_REDIS_7_0 = {name: {"arity": 3, "arguments": "key member"} for name in ("zrank", "zrevrank")}
_AS_IN_REDIS_7_0 |= {"set": {"arguments": "key value [NX|XX] [GET] [EX s|PX ms|EXAT s|PXAT ms|KEEPTTL]"},
                     "hscan": {"arguments": "key cursor [MATCH pattern] [COUNT count]"},
                     "bitop": {"arguments": "AND|OR|XOR|NOT destkey key [key ...]"}}
# Scripts may call them, as in Redis 7.2.
_NOSCRIPT_IN_7_0 = {"blpop", "brpop", "blmove", "brpoplpush", "bzpopmin", "bzpopmax"}
# A request for each option of a later server that is refused. The option replaces the "?".
_WITH_OPTION = {
    "xadd": "XADD k ? 1 1 * f v", "xtrim": "XTRIM k MAXLEN 1 ?", "xreadgroup": "XREADGROUP GROUP g c ? 1 STREAMS k >",
    "zinter": "ZINTER 1 k AGGREGATE ?", "zunion": "ZUNION 1 k AGGREGATE ?", "zinterstore": "ZINTERSTORE k 1 k AGGREGATE ?",
    "zunionstore": "ZUNIONSTORE k 1 k AGGREGATE ?", "zscan": "ZSCAN k 0 ?", "hsetex": "HSETEX k ? FIELDS 1 f v", "bgsave": "BGSAVE ?",
    "shutdown": "SHUTDOWN ?", "geosearch": "GEOSEARCH k ? 3 0 0 0 1 1 1", "geosearchstore": "GEOSEARCHSTORE k k ? 3 0 0 0 1 1 1",
    "client|kill": "CLIENT KILL ? none", "client|list": "CLIENT LIST ? none",
}
# These work, or are values of another option.
_NO_OPTIONS = {"M", "KM", "FT", "MI", "YES", "NO", "SLAVE", "PRIMARY", "KEEPREF"}
# Redis answers these with an error: its memory policy is not LFU, it has no users, no functions, no running scripts and no
# cluster mode.
ALWAYS_AN_ERROR = {"object|freq", "auth", "acl|load", "acl|save", "asking", "readonly", "readwrite", "script|kill", "function|kill"} | {
    f"cluster|{name}" for name in ("info", "myid", "nodes", "shards", "slots", "keyslot", "countkeysinslot", "getkeysinslot")}


_PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/commands.md"


def missing_in_page(connection):
    """Commands that only Redis has or only docs/reference/commands.md names, one line each."""
    told = set(re.findall(r"^\| `([A-Z][^`]*)`.* \| (?:works|differs|refused)\b", _PAGE.read_text(), re.MULTILINE))
    told |= {name.split()[0] for name in told}
    there = {name.decode().upper().replace("|", " ") for name in connection.ask(b"COMMAND", b"LIST")}
    return ([f"{name}: docs/reference/commands.md says nothing of it" for name in sorted(there - told)]
            + [f"{name}: docs/reference/commands.md has it, Redis does not" for name in sorted(told - there)])


def _without_order(spec):
    """A flat list of names and values as a dict, at every depth."""
    if type(spec) is not list:
        return spec
    if spec and len(spec) % 2 == 0 and all(type(name) is bytes for name in spec[::2]):
        return {name: _without_order(value) for name, value in zip(spec[::2], spec[1::2], strict=True) if name != b"notes"}
    return sorted(map(repr, spec))


def _documented(flat):
    """The names and the documentation of commands and their subcommands."""
    for name, docs in zip(flat[::2], flat[1::2], strict=True):
        docs = dict(zip(docs[::2], docs[1::2], strict=True))
        yield name.decode(), docs
        yield from _documented(docs.get(b"subcommands", []))


def _tokens(docs):
    for argument in docs.get(b"arguments", []):
        argument = dict(zip(argument[::2], argument[1::2], strict=True))
        if b"token" in argument:
            yield argument[b"token"].decode().upper()
        yield from _tokens(argument)


def _is_newer(facts):
    """True for commands that Redis 7.0 does not have."""
    return facts["group"] == "starling" or facts["since"] >= "7.2"


class CommandTable:
    def __init__(self, program):
        printed = subprocess.run([program], capture_output=True, check=True, timeout=60).stdout
        self.syntax = {}  # name -> the words of its arguments, later options included
        self.commands = {}  # "get", "object", "object|encoding" -> facts
        for facts in json.loads(printed):
            for item in [facts, *facts["subcommands"]]:
                self.syntax[item["name"]] = set(re.findall(r"[\w*~=$-]+", item["arguments"].upper()))
                self.commands[item["name"]] = item | _AS_IN_REDIS_7_0.get(item["name"], {})
        self.options = {name: self._options(facts) for name, facts in self.commands.items()}

    @staticmethod
    def _options(facts):
        """Words in capitals, and "…" for more words than the command needs."""
        syntax = facts["arguments"]
        options = {word.encode() for word in re.findall(r"\b[A-Z]{2,}\b", syntax)}
        if facts["arity"] < 0 and re.search(r"\[[a-z]", syntax):
            options.add("…".encode())
        return options

    def name_of(self, command):
        name = command[0].decode(errors="replace").lower()
        facts = self.commands.get(name)
        if facts and facts["subcommands"] and len(command) > 1:
            longer = f"{name}|{command[1].decode(errors='replace').lower()}"
            return longer if longer in self.commands else name
        return name

    def is_newer(self, name):
        return name in self.commands and _is_newer(self.commands[name])

    def options_in(self, name, command):
        options = self.options.get(name)
        if not options:
            return ()
        found = {word for word in map(bytes.upper, command[1:]) if word in options}
        more = "…".encode()
        least = -self.commands[name]["arity"]
        if more in options and len(command) > least and command[least].upper() not in options:
            found.add(more)
        return found

    def family_of(self, name):
        facts = self.commands[name]
        if name in _NOT_COMPARED or _is_newer(facts) or name.endswith("|help") or facts["subcommands"]:  # HELP is words for people
            return None
        if name in _TTL:
            return "ttl"
        if name in ("sort", "sort_ro"):
            return "sort"
        if name in _KEYS_OF_THE_SERVER:
            return "keys"
        return _BY_GROUP.get(facts["group"])

    def of_families(self, families):
        return [name for name in self.commands if self.family_of(name) in families]

    def wrong_facts(self, connection):
        """Differences between the table and the facts that a real Redis gives, one line each."""
        lines = []
        for name, facts in self.commands.items():
            if _is_newer(facts) or "|" in name:
                continue
            theirs = connection.ask(b"COMMAND", b"INFO", name.encode())[0]
            docs = connection.ask(b"COMMAND", b"DOCS", name.encode())[1]
            lines += self._wrong(facts, theirs, docs)
            of_subcommands = dict(zip(docs[::2], docs[1::2], strict=True)).get(b"subcommands", [])
            of_subcommands = dict(zip(of_subcommands[::2], of_subcommands[1::2], strict=True))
            for inner in theirs[9]:
                if inner[0].decode() in self.commands:
                    lines += self._wrong(self.commands[inner[0].decode()], inner, of_subcommands[inner[0]])
            known = {inner[0].decode() for inner in theirs[9]}
            lines += [f"{s['name']}: Redis has no such subcommand" for s in facts["subcommands"]
                      if s["name"] not in known and not _is_newer(s)]
        return lines

    def unnamed_options(self, server, kvd):
        """Options of a later server that kvd neither has nor refuses by their name, one line each."""
        kvd.ask(b"ZADD", b"k", b"1", b"member")
        lines = []
        for name, docs in _documented(server.ask(b"COMMAND", b"DOCS")):
            for option in set(_tokens(docs)) - self.syntax[name] - _NO_OPTIONS if name in self.syntax else ():
                request = _WITH_OPTION.get(name, "PING").replace("?", option)
                reply = kvd.ask(*request.encode().split())
                if f"{option} is not supported" not in str(reply) and (name, option) != ("client|kill", "MAXAGE"):
                    lines.append(f"{name} {option}: {request} gives {reply}")
        return lines

    def wrong_key_specs(self, connections):
        """Differences between the key specifications of kvd and Redis, one line each."""
        lines = []
        for name, facts in self.commands.items():
            if _is_newer(facts) or "|" in name:
                continue
            one, other = (side.ask(b"COMMAND", b"INFO", name.encode())[0] for side in connections)
            if self._specs(one) != self._specs(other):
                lines.append(f"{name}: key specifications are {self._specs(other)}, of Redis {self._specs(one)}")
        return lines

    def _specs(self, info):
        """The key specifications of a command and of its subcommands that both sides have, without Redis's notes."""
        specs = [] if info[0].decode() not in self.commands else [_without_order(spec) for spec in info[8]]
        shared = [i for i in sorted(info[9]) if i[0].decode() in self.commands and not _is_newer(self.commands[i[0].decode()])]
        return [(info[0], sorted(map(repr, specs))), *map(self._specs, shared)]

    @staticmethod
    def _wrong(facts, theirs, docs):
        docs = dict(zip(docs[::2], docs[1::2], strict=True))
        expected = {
            "arity": theirs[1],
            "flags": [flag[1].decode() for flag in theirs[2]] if theirs[2] and type(theirs[2][0]) is tuple
            else [flag.decode() for flag in theirs[2]],
            "first_key": theirs[3],
            "last_key": theirs[4],
            "key_step": theirs[5],
            "since": docs[b"since"].decode(),
            "group": docs[b"group"].decode(),
        }
        if facts["name"] in _NOSCRIPT_IN_7_0:
            expected["flags"].remove("noscript")
        return [f"{facts['name']}: {what} is {facts[what]}, of Redis {value}" for what, value in expected.items()
                if facts[what] != value]
