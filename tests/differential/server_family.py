"""Generators of commands about the server and the connection whose replies do not describe the server itself."""

from generate import ANY_KEYS, TEXT_KEYS, command
from compare_servers import Step

CHANNELS = ["news", "news:eu", "n\x00x", ""]
NAMES = ["app", "worker-1", "", "with space", "ünï"]
# Settings that both servers have, with the same value.
SETTINGS = ["databases", "maxmemory-policy", "slowlog-log-slower-than", "slowlog-max-len", "proto-max-bulk-len"]
# Parameters that have no effect on replies, with good and bad values.
WITHOUT_EFFECT = {
    "hash-max-ziplist-value": ["64", "1kb", "-1"], "zset-max-listpack-entries": [0, 128, "x"], "hz": [10, 100, "-1"],
    "list-compress-depth": [0, 1, "-1"], "repl-timeout": [60, 1, 0], "lazyfree-lazy-expire": ["yes", "NO", "perhaps"],
    "repl-diskless-load": ["disabled", "swapdb", "swap"], "min-slaves-max-lag": [10, 5, "1.5"],
}
# Amounts that Redis refuses. None is a plain number, which malformed.py might turn into one that Redis accepts.
NO_MEMORY = ["abc", "-1k", "1.5gb", "5tb", "1 mb"]
# No command is slow enough for the slow log, so both logs stay empty.
SLOW = [-1, 10**12]
# Users, and rules that both servers show in the same way. None needs a password: the servers store them differently.
USERS = ["anna", "bob"]
RULES = [["on"], ["off"], ["nopass"], ["resetpass"], ["+get"], ["-get"], ["+config|get"], ["+@hash"], ["-@hash"], ["+echo|a"], ["~a*"], ["%R~b*"],
         ["%W~b*"], ["resetkeys"], ["&news"], ["resetchannels"], ["clearselectors"], ["(+set ~c)"], ["(+set", "~d)"], ["sanitize-payload"], ["-@all"]]
WRONG_RULES = [["+nosuch"], ["+@nosuch"], ["#12"], ["<none"], ["%X~a"], ["(+get"], ["+config|get|x"], ["?"]]
NOBODY = "192.0.2.1:1"  # an address for documentation (RFC 5737)
ELSEWHERE = 7  # the connection for commands that change the state of their connection
SILENT = 8  # the connection for CLIENT REPLY
LEAVING = 9  # the connection for QUIT
_COMMANDS_WITH_KEYS = [
    ["GET", "a"], ["SET", "a", "v"], ["MSET", "a", "1", "b", "2"], ["MGET", "a", "b", "c"], ["DEL", "a"], ["PING"],
    ["ZUNIONSTORE", "d", "2", "a", "b", "WEIGHTS", "1", "2"], ["ZUNION", "1", "a"], ["SINTERCARD", "2", "a", "b"],
    ["OBJECT", "ENCODING", "a"], ["MEMORY", "USAGE", "a"], ["RENAME", "a", "b"], ["COPY", "a", "b"], ["ZMPOP", "1", "a", "MIN"],
    ["GETEX", "a", "PERSIST"], ["LCS", "a", "b"], ["NOSUCH", "a"], ["GET"], ["SMOVE", "a", "b", "m"], ["HGETALL", "h"],
    ["XREAD", "COUNT", "5", "STREAMS", "a", "b", "0", "0"], ["XREAD", "BLOCK", "STREAMS", "STREAMS", "a", "0"], ["XREAD", "COUNT", "5", "a"],
]


def server(draw):
    channel, pattern = lambda: draw.choice(CHANNELS), lambda: draw.choice(["news*", "*", "n?ws", "[mn]*"])
    pairs = lambda: ["slowlog-log-slower-than", draw.choice(SLOW),
                     *draw.option(["slowlog-max-len", draw.choice([0, 1, 128, 1000])]),
                     *draw.option(["maxmemory-policy", draw.choice(["noeviction", "NoEviction"])]),
                     *draw.option(["maxmemory", draw.choice(NO_MEMORY)]),
                     *draw.option(harmless())]

    def harmless():
        name = draw.choice(list(WITHOUT_EFFECT))
        return [name, draw.choice(WITHOUT_EFFECT[name])]

    def kill_nobody():
        return draw.choice([
            [NOBODY], [channel()],
            ["ADDR", NOBODY, *draw.in_any_order(draw.option(["USER", "default"]), draw.option(["SKIPME", draw.choice(["yes", "no"])]),
                                                draw.option(["LADDR", NOBODY]), draw.option(["TYPE", "normal"]))],
            ["ID", draw.choice([10**9, 10**9, 10**9, 0, -1, "x"])], ["TYPE", draw.choice(["replica", "master", "pubsub", "none"])]])

    def rules():
        return ["reset", *(word for rule in draw.some(RULES, 4) for word in rule), *draw.option(draw.choice(WRONG_RULES), share=0.1)]

    return {
        "ACL|CAT": lambda: draw.option([draw.choice(["string", "geo", "stream", "scripting", "nosuch"])], share=0.5),
        "ACL|DELUSER": lambda: draw.some([*USERS, "nobody"], 2),
        "ACL|DRYRUN": lambda: [draw.choice(USERS), *draw.choice(_COMMANDS_WITH_KEYS)],
        "ACL|GENPASS": lambda: draw.option([draw.choice([1, 5, 256, 4096, 4097, "x"])]),
        "ACL|GETUSER": lambda: [draw.choice(USERS)],
        "ACL|LIST": lambda: [],
        "ACL|LOAD": lambda: [],
        "ACL|LOG": lambda: draw.option(["RESET"], [draw.choice([0, 5, -1, "x"])], share=0.6),
        "ACL|SAVE": lambda: [],
        "ACL|SETUSER": lambda: [draw.choice(USERS), *rules()],
        "ACL|USERS": lambda: [],
        "ACL|WHOAMI": lambda: [],
        "PING": lambda: draw.option([draw.text()]),
        "ECHO": lambda: [draw.text()],
        "SELECT": lambda: [draw.choice([0, 1, 9, 15, 16, -1, "x"])],
        "RESET": lambda: [],
        "AUTH": lambda: [*draw.option(["default"]), "password"],
        "CLIENT|SETNAME": lambda: [draw.choice(NAMES)],
        "CLIENT|GETNAME": lambda: [],
        "CLIENT|ID": lambda: [],
        "CLIENT|REPLY": lambda: [draw.choice(["ON", "OFF", "SKIP", "maybe"])],
        "HELLO": lambda: draw.option([draw.choice([2, 3, 3, 3, 4, "x"]), *draw.in_any_order(
            draw.option(["AUTH", "default", "any"]), draw.option(["SETNAME", draw.choice(NAMES)]))], share=0.9),
        "QUIT": lambda: draw.option(["at once"], share=0.1),
        "CLIENT|NO-EVICT": lambda: [draw.choice(["ON", "OFF", "OFF", "maybe"])],
        "CLIENT|PAUSE": lambda: [draw.choice([0, 1, 1, -1, "x"]), *draw.option([draw.choice(["WRITE", "ALL"])])],
        "CLIENT|UNPAUSE": lambda: [],
        "CLIENT|UNBLOCK": lambda: [draw.choice([0, 0, 10**15, "x"]), *draw.option(["TIMEOUT"], ["ERROR"], share=0.6)],
        "CLIENT|GETREDIR": lambda: [],
        "CLIENT|TRACKINGINFO": lambda: [],
        "CLIENT|KILL": kill_nobody,
        "CONFIG|GET": lambda: draw.some([*SETTINGS, *WITHOUT_EFFECT, "no-such-setting"], 3),
        "CONFIG|SET": pairs,
        "CONFIG|RESETSTAT": lambda: [],
        "COMMAND|GETKEYS": lambda: draw.choice(_COMMANDS_WITH_KEYS),
        "COMMAND|GETKEYSANDFLAGS": lambda: draw.choice(_COMMANDS_WITH_KEYS),
        "SLOWLOG|GET": lambda: draw.option([draw.choice([0, 1, 10, -1, -2, "x"])]),
        "SLOWLOG|LEN": lambda: [],
        "SLOWLOG|RESET": lambda: [],
        "LATENCY|LATEST": lambda: [],
        "LATENCY|HISTORY": lambda: [draw.choice(["command", "fork", "nothing"])],
        "LATENCY|RESET": lambda: draw.option(draw.some(["command", "fork", "nothing"], 2)),
        "MODULE|LIST": lambda: [],
        "CLUSTER|INFO": lambda: [],
        "CLUSTER|MYID": lambda: [],
        "CLUSTER|NODES": lambda: [],
        "CLUSTER|SHARDS": lambda: [],
        "CLUSTER|SLOTS": lambda: [],
        "CLUSTER|KEYSLOT": lambda: [draw.choice(ANY_KEYS)],
        "CLUSTER|COUNTKEYSINSLOT": lambda: [draw.choice([0, 16383])],
        "CLUSTER|GETKEYSINSLOT": lambda: [draw.choice([0, 16383]), 10],
        "ASKING": lambda: [],
        "READONLY": lambda: [],
        "READWRITE": lambda: [],
        "PUBLISH": lambda: [channel(), draw.text()],
        "PUBSUB|CHANNELS": lambda: draw.option([pattern()]),
        "PUBSUB|NUMSUB": lambda: draw.option(draw.some(CHANNELS, 3)),
        "PUBSUB|NUMPAT": lambda: [],
        "SPUBLISH": lambda: [channel(), draw.text()],
        "PUBSUB|SHARDCHANNELS": lambda: draw.option([pattern()]),
        "PUBSUB|SHARDNUMSUB": lambda: draw.option(draw.some(CHANNELS, 3)),
        "SUBSCRIBE": lambda: draw.some(CHANNELS, 3),
        "SSUBSCRIBE": lambda: draw.some(CHANNELS, 3),
        "SUNSUBSCRIBE": lambda: draw.some(CHANNELS, 3),
        "PSUBSCRIBE": lambda: draw.some(["news*", "*", "n?ws", "[mn]*"], 3),
        "UNSUBSCRIBE": lambda: draw.some(CHANNELS, 3),
        "PUNSUBSCRIBE": lambda: draw.some(["news*", "*", "n?ws", "[mn]*"], 3),
    }


def malformed(name, words):
    """Avoids a known difference: Redis keeps the valid part of a HELLO with an error, kvd keeps nothing of it."""
    if name == "HELLO":
        return [Step(ELSEWHERE, words), Step(ELSEWHERE, command("RESET"))]
    return [Step(0, words)]


def with_surroundings(draw, name, words):
    """Adds commands that restore the state of the connection afterwards."""
    here = lambda *commands: [Step(0, one) for one in commands]
    if name in ("ACL|DRYRUN", "ACL|GETUSER", "ACL|LIST"):
        rights = draw.choice([["+get", "~a"], ["+@hash", "+get", "~a*"], ["+set", "%R~a"], ["nocommands"]])
        return here(command("ACL", "SETUSER", USERS[0], "reset", *rights), command("ACL", "SETUSER", USERS[1], "reset", "allcommands", "~b"), words)
    if name == "SELECT":
        return here(words, command("TYPE", draw.choice(TEXT_KEYS)), command("SELECT", 0))
    if name == "RESET":  # back to RESP2
        setting = draw.choice([command("CLIENT", "SETNAME", "app"), command("SELECT", 3), command("WATCH", "k:1"), command("MULTI")])
        after = [words, command("CLIENT", "GETNAME"), command("TYPE", draw.choice(TEXT_KEYS))]
        return [Step(ELSEWHERE, one) for one in [setting, *after]]
    if name == "HELLO":  # the next command shows the chosen version; then back to RESP2
        after = [words, command("CONFIG", "GET", "databases"), command("CLIENT", "GETNAME"), command("RESET")]
        return [Step(ELSEWHERE, one) for one in after]
    if name == "CLIENT|REPLY":
        unheard = [command("SET", "k:1", "unheard"), command("NOSUCH"), command("ECHO", "x"), command("CLIENT", "REPLY", "SKIP")]
        after = [*(draw.choice(unheard) for _ in range(draw.randrange(3))), command("CLIENT", "REPLY", "ON"), command("PING")]
        return [Step(SILENT, one) for one in [words, *after]]
    if name == "QUIT":
        return [Step(LEAVING, one) for one in [command("CLIENT", "SETNAME", "app"), words, command("CLIENT", "GETNAME")]]
    if name in ("SLOWLOG|LEN", "SLOWLOG|GET"):
        return here(command("CONFIG", "SET", "slowlog-log-slower-than", -1), command("SLOWLOG", "RESET"), words)
    if name == "CLIENT|SETNAME":
        return here(words, command("CLIENT", "GETNAME"))
    if name == "CLIENT|PAUSE":
        return here(words, command("PING"), command("CLIENT", "UNPAUSE"))
    if name == "CONFIG|SET":
        return here(words, command("CONFIG", "GET", "slowlog-*"), command("CONFIG", "GET", *WITHOUT_EFFECT))
    if name in ("SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"):
        # In RESP2 a subscriber can send few other commands until it unsubscribes from everything.
        listed = dict.fromkeys(words[1:])
        meanwhile = draw.choice([command("PING"), command("PING", "x"), command("GET", "k:1"), command("UNSUBSCRIBE", "nothing")])
        return here(words, meanwhile, (name.removesuffix("SUBSCRIBE").encode() + b"UNSUBSCRIBE", *listed), command("PING"))
    return here(words)
