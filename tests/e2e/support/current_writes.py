"""Random writes with the commands and options that came after Redis 7.0, among older ones.

A server refuses the commands that only the other one has, and those that do not fit the state of a key.
"""

import random
import time

# In a template, (a|b) is one of the choices, and a name behind $ is replaced by `Writes.word`.
TEMPLATES = """
SET $text $n (|NX|XX|IFEQ $n|IFNE $n|IFDNE 0123456789abcdef) (|GET) (|KEEPTTL|PXAT $time)
SET $text $n
(DELEX $text|DELEX $text IFEQ $n|DELEX $text IFNE $n|DELIFEQ $text $n|GETDEL $text)
MSETEX 2 $text $n $text $n (|NX|XX) (|KEEPTTL|PXAT $time)
INCREX $text (|BYINT 3|BYFLOAT 0.5) (|UBOUND 5 SATURATE) (|PXAT $time|PERSIST)
(INCR $counter|INCRBY $counter 3|APPEND $text x|GETEX $text PERSIST|SETBIT $text $n 1)
BITOP (DIFF|DIFF1|ANDOR|ONE|XOR) $bits $text $text (|$text)
(PEXPIREAT $any $time (|NX|XX|GT|LT)|PERSIST $any)
(RENAME $text $text|RENAME $hash $hash|COPY $stream $stream REPLACE|COPY $hash $hash DB 2 REPLACE|MOVE $text 2)
HSET $hash $field $n $field $n
HSETEX $hash (|NX|XX) (|FNX|FXX) (|KEEPTTL|PXAT $time|PXAT 1) FIELDS 2 $field $n $field $n
HSETEX $hash FIELDS 1 $field $n PXAT $time (|FXX)
HPEXPIREAT $hash ($time|$time|1) (|NX|XX|GT|LT) FIELDS 2 $field $field
HPEXPIREAT $hash $time FIELDS 1 $field (NX|GT)
HGETEX $hash (PXAT $time|PERSIST) FIELDS 2 $field $field
(HGETDEL|HPERSIST) $hash FIELDS 1 $field
(HINCRBY $hash $field 2|HINCRBYFLOAT $hash $field 0.5|HSETNX $hash $field 1)
(RPUSH $list $n $n|LMPOP 1 $list LEFT|LMOVE $list $list LEFT RIGHT|SADD $set $field $n|SPOP $set|ZADD $zset $n $field)
(ZUNIONSTORE|ZINTERSTORE) $zset 2 $zset ($zset|$set) (|WEIGHTS 2 0.5) AGGREGATE (COUNT|MAX)
XADD $stream $next f $n
XADD $stream $next f $n
XADD $stream $next f $n
XADD $stream (|NOMKSTREAM) (|KEEPREF|DELREF|ACKED) (MAXLEN 6|MAXLEN ~ 6 LIMIT 100|MINID $old) $next f $n
XTRIM $stream (MAXLEN $n|MAXLEN ~ 0 LIMIT 100|MINID $old) (|KEEPREF|DELREF|ACKED|ACKED)
XGROUP (CREATE $stream $group 0 MKSTREAM|CREATECONSUMER $stream $group idle)
XREADGROUP GROUP $group $field COUNT 3 (||CLAIM 0|NOACK) STREAMS $stream >
XREADGROUP GROUP $group $field STREAMS $stream >
(XACK $stream $group $id $id $id|XAUTOCLAIM $stream $group $field 0 0 COUNT 1)
XDELEX $stream (|KEEPREF|DELREF|ACKED) IDS 2 $id $id
XACKDEL $stream $group (|KEEPREF|DELREF|ACKED) IDS 3 $id $id $id
XNACK $stream $group (SILENT|FAIL|FATAL) IDS 2 $id $id (|RETRYCOUNT 7) (|FORCE)
""".strip().splitlines()
KINDS = ("text", "counter", "bits", "hash", "list", "set", "zset", "stream")


def library(name, answer=1):
    return ["FUNCTION", "LOAD", "REPLACE", f"#!lua name={name}\nredis.register_function('{name}', function() return {answer} end)"]


class Writes:
    """All keys of one command have the same slot. `tags` are the hash tags from which it takes one."""

    def __init__(self, seed, tags=("a", "b", "c")):
        self.random, self.tags, self.last_ids = random.Random(seed), tags, dict.fromkeys(tags, 0)
        self.tomorrow_ms = (int(time.time()) // 60 + 24 * 60) * 60_000

    def word(self, name, tag):
        pick = self.random.randrange
        if name in KINDS or name == "any":
            return f"{{{tag}}}{self.random.choice(KINDS) if name == 'any' else name}{pick(2 if name == 'stream' else 4)}"
        if name == "next":
            self.last_ids[tag] += 1
        last = self.last_ids[tag]
        words = {"n": pick(8), "time": self.tomorrow_ms + pick(9) * 60_000, "field": f"f{pick(5)}", "group": f"g{pick(2)}"}
        return str({**words, "next": f"{last}-1", "id": f"{max(last - pick(10), 1)}-1", "old": max(last - 8, 0)}[name])

    def command(self, tag):
        text = self.random.choice(TEMPLATES)
        while "(" in text:
            end = text.index(")")
            begin = text.rindex("(", 0, end)
            text = text[:begin] + self.random.choice(text[begin + 1 : end].split("|")) + text[end + 1 :]
        return [self.word(word[1:], tag) if word.startswith("$") else word for word in text.split()]

    def commands(self, count):
        return [self.command(self.random.choice(self.tags)) for _ in range(count)]
