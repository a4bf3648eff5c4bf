"""Random steps on a few collections of up to thousands of elements.

kvd keeps a collection in another form above 24 cells, loads it cell by cell above 4,096, and has indexes and packed pages
for it. The pools of `CommandMix` are too small for all of these.
"""

from compare_servers import Step
from generate import FAR_FUTURE, Draw, command

STEPS_OF_EPISODE = 1500
SIZES = {"few": 30, "some": 400, "many": 7000}  # of the pool of elements of a key
TYPES = ("set", "hash", "zset", "list", "stream")
ELEMENTS_OF_COMMAND = 1000  # at most, when a key is filled


class LargeMix:
    def __init__(self, seed):
        self.draw = Draw(seed)
        self.last_id = 0  # of all streams

    def episode(self):
        made = [one for type_ in TYPES for size in SIZES for one in self._fill(type_, size)]
        while len(made) < STEPS_OF_EPISODE:
            type_, size = self.draw.choice(TYPES), self.draw.choice(list(SIZES))
            if self.draw.maybe(0.01):
                made += self._fill(type_, size)
            elif self.draw.maybe(0.05):
                made += [command("MULTI"), *(self._command(type_, size) for _ in range(self.draw.randint(2, 8))), command("EXEC")]
            else:
                made.append(self._command(type_, size))
        return [Step(0, one) for one in made]

    def _fill(self, type_, size):
        key, pool = f"{type_}:{size}", SIZES[size]
        count = pool * 4 // 5
        if type_ == "stream":
            script = f"for i = 1, {count} do redis.call('XADD', KEYS[1], {self.last_id} + i .. '-1', 'f', i) end"
            self.last_id += count
            return [command("DEL", key), command("EVAL", script, 1, key), command("XGROUP", "CREATE", key, "g", 0)]
        numbers = self.draw.sample(range(pool), count)
        return [self._add(type_, key, numbers[at : at + ELEMENTS_OF_COMMAND]) for at in range(0, count, ELEMENTS_OF_COMMAND)]

    def _add(self, type_, key, numbers):
        name = {"set": "SADD", "hash": "HSET", "zset": "ZADD", "list": self.draw.choice(["LPUSH", "RPUSH"])}[type_]
        words = []
        for number in numbers:
            value = self.draw.randrange(500)
            words += {"hash": [f"e{number}", value], "zset": [value, f"e{number}"]}.get(type_, [f"e{number}"])
        return command(name, key, *words)

    def _command(self, type_, size):
        draw, key, pool = self.draw, f"{type_}:{size}", SIZES[size]
        other = f"{type_}:{draw.choice(list(SIZES))}"
        if draw.maybe(0.04):
            return command(*draw.choice([
                ("EXISTS", key), ("TYPE", key), ("DBSIZE",), ("KEYS", "*"), ("EXPIREAT", key, FAR_FUTURE), ("PERSIST", key),
                ("EXPIRETIME", key), draw.choice([("DEL", key), ("COPY", key, other, "REPLACE"), ("RENAME", key, other)])]))
        if type_ != "stream" and draw.maybe(0.15):
            return self._add(type_, key, draw.some(range(pool), draw.choice([1, 5, 40])))
        return command(*draw.choice(getattr(self, f"_of_{type_}")(key, other, pool)))

    def _elements(self, pool):
        return [f"e{number}" for number in self.draw.some(range(pool), self.draw.choice([1, 5, 40]))]

    def _window(self, pool):
        """Two indexes that lie near each other."""
        first = self.draw.choice([0, -8, self.draw.randrange(-pool, pool)])
        return first, first + self.draw.randrange(8)

    def _of_set(self, key, other, pool):
        some = self._elements(pool)
        return [("SREM", key, *some), ("SMISMEMBER", key, *some), ("SCARD", key), ("SMOVE", key, other, some[0]),
                ("SISMEMBER", key, some[0]), ("SINTERCARD", 2, key, other),
                self.draw.choice([("SMEMBERS", key), ("SDIFFSTORE", "set:result", key, other), ("SUNIONSTORE", key, key, other)])]

    def _of_hash(self, key, _other, pool):
        some = self._elements(pool)
        return [("HDEL", key, *some), ("HMGET", key, *some), ("HLEN", key), ("HINCRBY", key, some[0], 3),
                ("HINCRBY", key, "e0", -1), ("HSETNX", key, some[0], 1), ("HEXISTS", key, some[0]),
                self.draw.mostly([("HGET", key, "e0")], [("HGETALL", key)], 0.7)]

    def _of_zset(self, key, other, pool):
        some, window, score = self._elements(pool), self._window(pool), self.draw.randrange(500)
        return [("ZREM", key, *some), ("ZMSCORE", key, *some), ("ZCARD", key), ("ZINCRBY", key, 7, some[0]),
                ("ZRANK", key, some[0]), ("ZREVRANK", key, some[0]), ("ZRANGE", key, *window, "WITHSCORES"),
                ("ZREVRANGE", key, *window), ("ZCOUNT", key, score, score + 50), ("ZPOPMIN", key, 2), ("ZPOPMAX", key),
                ("ZRANGEBYSCORE", key, score, "+inf", "LIMIT", 1, 5), ("ZREMRANGEBYSCORE", key, score, score + 1),
                ("ZREMRANGEBYRANK", key, *window), ("ZADD", key, "GT", "CH", score, some[0]),
                self.draw.choice([("ZRANGE", key, 0, -1), ("ZINTERSTORE", "zset:result", 2, key, other)])]

    def _of_list(self, key, other, pool):
        element, (first, last), end = self._elements(pool)[0], self._window(pool), self.draw.choice(["LEFT", "RIGHT"])
        return [("LPOP", key), ("RPOP", key, 3), ("LLEN", key), ("LINDEX", key, first), ("LRANGE", key, first, last),
                ("LSET", key, first, element), ("LINSERT", key, "BEFORE", element, "e1"), ("LPOS", key, element, "RANK", -1),
                ("LREM", key, self.draw.randint(-1, 1), element), ("LTRIM", key, 2, -3), ("LMOVE", key, other, end, "LEFT"),
                self.draw.mostly([("LINDEX", key, -1)], [("LRANGE", key, 0, -1)], 0.7)]

    def _of_stream(self, key, _other, pool):
        self.last_id += 1
        recent = self.draw.choice([pool, 4 * SIZES["many"]])
        some = f"{max(1, self.last_id - self.draw.randrange(recent))}-1"
        return [("XADD", key, f"{self.last_id}-1", "f", 0), ("XADD", key, "MAXLEN", pool, f"{self.last_id}-1", "f", 0),
                ("XLEN", key), ("XRANGE", key, some, "+", "COUNT", 3), ("XREVRANGE", key, some, "-", "COUNT", 3),
                ("XREVRANGE", key, "+", "-", "COUNT", 2), ("XRANGE", key, "-", "+", "COUNT", 2), ("XDEL", key, some),
                ("XTRIM", key, "MAXLEN", pool * 2 // 3), ("XACK", key, "g", some), ("XPENDING", key, "g"),
                ("XREADGROUP", "GROUP", "g", "c", "COUNT", self.draw.choice([1, pool // 20]), "STREAMS", key, ">"),
                ("XAUTOCLAIM", key, "g", "d", 0, some, "COUNT", 3, "JUSTID")]
