"""Random steps with the commands and behaviours that Redis 7.0 lacks, for a comparison with Redis 8.8 or Valkey 9.1."""

from command_generators import fill
from compare_servers import Step
from generate import BIT_KEYS, GROUP_KEYS, STREAM_IDS, STRING_KEYS, Draw, command
from malformed import malformed

KEYS = [*STRING_KEYS, "s:none", "h:1"]
DIGESTS = {"1": "65cd25028f98f158"}
VALUES = [*DIGESTS, "", "two", b"\x00\xff"]
SCORES = ["0.1", "-3.14", "1e-7", "1e22", "0.00001", "1.2345678e-4", "1234567.1234567", "123456.7", "5e18", "1e17",
          "123456789012e10", "-1e300"]


def _condition(draw, words):
    word = draw.choice(words)
    return [draw.cased(word), draw.choice([*DIGESTS.values(), "65CD25028F98F158", "0" * 16, "short"] if "D" in word else VALUES)]


def _expiry(draw):
    return draw.option(draw.expiry_option(), ["KEEPTTL"])


def _ids(draw):
    ids = draw.some([*STREAM_IDS, "0-1", "1-1", "1-3", "2-1", "3-1"])
    return draw.in_any_order(draw.option(["KEEPREF"], ["DELREF"], ["ACKED"], ["ACKED"], share=0.8), ["IDS", len(ids), *ids])


def _msetex(draw):
    keys = draw.some(KEYS, 3)
    pairs = [word for key in keys for word in (key, draw.choice(VALUES))]
    return ["MSETEX", len(keys), *pairs, *draw.in_any_order(draw.option(["NX"], ["XX"]), _expiry(draw))]


def _set(draw, conditions):
    condition = _condition(draw, conditions)
    get = [] if "short" in condition else draw.option(["GET"], share=0.3)  # Redis 8.8 would send the value and an error
    options = draw.in_any_order(condition, get, _expiry(draw))
    return ["SET", draw.choice(KEYS), draw.choice(VALUES), *options]


def _group(draw):
    return [draw.mostly(GROUP_KEYS, ["r:none", "h:1"]), draw.mostly(["g", "h"], ["none"])]


def _read_group(draw):
    key, group = draw.choice(GROUP_KEYS), draw.choice("gh")
    return ["XREADGROUP", "GROUP", group, draw.choice("cdef"), "COUNT", draw.randint(1, 5), "STREAMS", key, draw.mostly([">"], ["0"], 0.8)]


# A generator, and whether its malformed variants are compared, too.
SHARED = [
    (_msetex, False),
    (lambda draw: ["SET", draw.choice(STRING_KEYS), draw.choice(VALUES)], False),
    (lambda draw: [draw.choice(["GET", "PTTL"]), draw.choice(KEYS)], False),
    (lambda draw: ["ZADD", "z:1", draw.choice(SCORES), draw.choice("abc")], False),
    (lambda draw: ["ZRANGE", "z:1", 0, -1, "WITHSCORES"], False),
    (_read_group, False),
    (lambda draw: ["XAUTOCLAIM", *_group(draw), draw.choice("efg"), draw.choice([0, 10**9]), 0, "COUNT", 2], False),
    (lambda draw: ["XINFO", "CONSUMERS", *_group(draw)], False),
    (lambda draw: ["EVAL", "return redis.call('BLPOP', KEYS[1], 0)", 1, "q:1"], False),
    (lambda draw: ["RPUSH", "q:1", "x"], False),
]
OF_SERVER = {
    "redis-server-8.8": [
        (lambda draw: _set(draw, ["IFEQ", "IFNE", "IFDEQ", "IFDNE"]), False),
        (lambda draw: ["DELEX", draw.choice(KEYS), *draw.option(_condition(draw, ["IFEQ", "IFNE", "IFDEQ", "IFDNE"]), share=0.9)], True),
        (lambda draw: ["DIGEST", draw.choice(KEYS)], True),
        (lambda draw: ["XDELEX", _group(draw)[0], *_ids(draw)], True),
        (lambda draw: ["XACKDEL", *_group(draw), *_ids(draw)], True),
        (lambda draw: ["XRANGE", draw.choice(GROUP_KEYS), "-", "+"], False),
        (lambda draw: ["XPENDING", *_group(draw)], False),
        (lambda draw: ["BITOP", draw.cased(draw.choice(["DIFF", "DIFF1", "ANDOR", "ONE"])), draw.choice(BIT_KEYS),
                       *draw.some([*BIT_KEYS, "b:none"])], True),
        (lambda draw: ["GET", draw.choice(BIT_KEYS)], False),
    ],
    "valkey-server-9.1": [
        (lambda draw: _set(draw, ["IFEQ"]), False),
        (lambda draw: ["DELIFEQ", draw.choice(KEYS), draw.choice(VALUES)], True),
    ],
}


class CurrentMix:
    def __init__(self, seed, server):
        self.draw = Draw(seed)
        self.generators = SHARED + 2 * OF_SERVER[server]
        self.made = self.malformed = 0

    def episode(self, steps=150):
        draw = self.draw
        families = {"hash": ["h:1"], "stream": GROUP_KEYS, "bitmap": BIT_KEYS}
        made = [one for family, keys in families.items() for key in keys for one in fill(draw, family, key)]
        while len(made) < steps:
            generator, may_be_malformed = draw.choice(self.generators)
            words = command(*generator(draw))
            made.append(malformed(draw, words) if may_be_malformed and draw.maybe(0.1) else words)
        self.made += len(made)
        return [Step(0, one) for one in made]
