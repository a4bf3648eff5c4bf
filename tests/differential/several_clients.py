"""Several clients that wait for elements, push them and disconnect. After each step every client must have the same replies
from both servers. So the test also compares the order in which Redis serves waiting clients.

With strong keys, what follows a blocking command in a pipeline needs a round trip to the leader, and races with other clients. So
there a client sends nothing while it waits.
"""

import collections
import select
import time

from generate import Draw, command
from resp_client import Connection, as_cli, shown

CLIENTS = 6
STEPS = 40  # of an episode
LISTS, SCORED = ["q:1", "q:2", "q:3"], ["z:1", "z:2"]
GOES = "goes"
_SHRINKING_SECONDS = 20
_LATE_SECONDS = 0.3  # on a busy machine a reply may come after those of the other connection
_TIME_SLICE_SECONDS = 0.005  # then kvd interrupts a pipeline, and serves other clients


class Side:
    """The clients of one server."""

    def __init__(self, address, protocol, is_strong):
        self.address, self.protocol, self.is_strong = address, protocol, is_strong
        self.unanswered = collections.Counter()  # by connection
        self.control = Connection(address, 2)
        self.clients, self.ids = {}, {}

    def begin(self):
        self.close_clients()
        self.control.ask(b"FLUSHALL")

    def close_clients(self):
        for client in list(self.clients):
            self.clients.pop(client).close()
        self._settle()

    def play(self, client, what):
        if what == GOES:
            if client in self.clients:
                self.clients.pop(client).close()
        else:
            if client not in self.clients:
                self.clients[client] = Connection(self.address, self.protocol)
                self.ids[client] = self.clients[client].ask(b"CLIENT", b"ID")
            connection = self.clients[client]
            if not (self.is_strong and self.unanswered[connection]):
                connection.send([self._with_ids(one) for one in what])
                self.unanswered[connection] += len(what)
        return self.hear()

    def hear(self):
        self._settle()
        return {number: self._heard(connection) for number, connection in self.clients.items()}

    def _with_ids(self, one):
        """CLIENT UNBLOCK names a client by our number; each server has its own."""
        if one[:2] != (b"CLIENT", b"UNBLOCK"):
            return one
        return (*one[:2], b"%d" % self.ids.get(int(one[2]), 0), *one[3:])

    def _settle(self):
        """Waits for the replies that a step causes, by a few commands on another connection."""
        for _ in range(4):
            self.control.ask(b"EXISTS", b"none")

    def _heard(self, connection):
        heard = []
        while connection.at < len(connection.bytes) or select.select([connection.socket], [], [], 0)[0]:
            heard.append(connection.read())
        self.unanswered[connection] -= len(heard)
        return heard


class SeveralClients:
    """Random episodes; a difference is shrunk and kept as a report."""

    def __init__(self, addresses, protocol, seed, is_strong):
        self.sides = [Side(address, protocol, is_strong) for address in addresses]
        self.is_strong = is_strong
        self.draw = Draw(seed)
        self.commands, self.reports = 0, []

    def run(self, commands):
        while self.commands < commands and not self.reports:
            steps = [self._step() for _ in range(STEPS)]
            if first := self._difference(steps):
                self.reports.append(self._report(self._shrunk(steps), first))
        for side in self.sides:
            side.close_clients()
            side.control.close()

    def _difference(self, steps):
        """Returns the first step with different replies, the client, and the replies of each side."""
        for side in self.sides:
            side.begin()
        for number, (client, what) in enumerate(steps):
            began = time.monotonic()
            one, other = (side.play(client, what) for side in self.sides)
            last_reply = time.monotonic()
            end = last_reply + _LATE_SECONDS
            while self._lacks_replies(one, other) and time.monotonic() < end:
                for side, heard in zip(self.sides, (one, other)):
                    for listener, more in side.hear().items():
                        heard[listener] += more
                        last_reply = time.monotonic() if more else last_reply
            if last_reply - began >= _TIME_SLICE_SECONDS and self._may_interleave(other):
                return None  # the order is unspecified, and so is the rest of the episode
            self.commands += 0 if what == GOES else len(what)
            for listener in one:
                if one[listener] != other[listener]:
                    return number, listener, one[listener], other[listener]
        return None

    def _may_interleave(self, heard):
        """True if a step has run a pipeline of one client and a command of another."""
        counts = [len(replies) for replies in heard.values() if replies]
        return not self.is_strong and len(counts) > 1 and max(counts) > 1

    @staticmethod
    def _lacks_replies(one, other):
        return any(len(one[listener]) != len(other[listener]) for listener in one)

    def _shrunk(self, steps):
        end = time.monotonic() + _SHRINKING_SECONDS
        steps = steps[: self._last(steps) + 1]
        at = 0
        while at < len(steps) and time.monotonic() < end:
            fewer = steps[:at] + steps[at + 1 :]
            if self._difference(fewer):
                steps = fewer
            else:
                at += 1
        return steps

    def _last(self, steps):
        found = self._difference(steps)
        return found[0] if found else len(steps) - 1

    def _report(self, steps, first):
        found = self._difference(steps)
        lines = ["several clients hear something else:"]
        for client, what in steps:
            lines.append(f"  client {client} {'goes' if what == GOES else 'says ' + '; '.join(map(as_cli, what))}")
        if found is None:
            lines.append(f"(it did not differ again when it was played once more; at first it did in step {first[0] + 1})")
        _, listener, one, other = found or first
        return "\n".join([*lines, f"client {listener} hears", *(f"redis: {shown(one)}\nother: {shown(other)}".split("\n"))])

    # ---------------------------------------------------------------- the steps

    def _step(self):
        draw, client = self.draw, self.draw.randrange(CLIENTS)
        kind = draw.random()
        if kind < 0.05:
            return client, GOES
        if kind < (0.55 if self.is_strong else 0.45):
            return client, [self._wait()]
        if kind < 0.55:  # with something behind it
            return client, [self._wait(), self._write(), *([self._wait()] if draw.maybe(0.3) else [])]
        if kind < 0.65:
            inner = [draw.choice([self._write, self._write, self._wait])() for _ in range(draw.randint(1, 4))]
            return client, [command("MULTI"), *inner, command("EXEC")]
        if kind < 0.70:
            how = draw.choice([[], ["TIMEOUT"], ["ERROR"]])
            return client, [command("CLIENT", "UNBLOCK", draw.randrange(CLIENTS), *how)]
        return client, [self._write()]

    def _wait(self):
        draw = self.draw
        lists, scored = draw.some(LISTS, 2), draw.some(SCORED, 2)
        ends = lambda: draw.choice(["LEFT", "RIGHT"])  # noqa: E731
        return draw.choice([
            lambda: command("BLPOP", *lists, 0),
            lambda: command("BRPOP", *lists, 0),
            lambda: command("BLMOVE", draw.choice(LISTS), draw.choice(LISTS), ends(), ends(), 0),
            lambda: command("BRPOPLPUSH", draw.choice(LISTS), draw.choice(LISTS), 0),
            lambda: command("BLMPOP", 0, len(lists), *lists, ends(), "COUNT", draw.randint(1, 3)),
            lambda: command("BZPOPMIN", *scored, 0),
            lambda: command("BZPOPMAX", *scored, 0),
            lambda: command("BZMPOP", 0, len(scored), *scored, draw.choice(["MIN", "MAX"]), "COUNT", draw.randint(1, 3)),
        ])()

    def _write(self):
        draw = self.draw
        words = [f"w{draw.randrange(1000)}" for _ in range(draw.randint(1, 4))]
        scores = [word for one in words for word in (draw.randrange(9), one)]
        a_list, a_set = draw.choice(LISTS), draw.choice(SCORED)
        return draw.choice([
            lambda: command("RPUSH", a_list, *words),
            lambda: command("LPUSH", a_list, *words),
            lambda: command("RPUSH", a_list, *words),
            lambda: command("ZADD", a_set, *scores),
            lambda: command("ZADD", a_set, *scores),
            lambda: command("LPOP", a_list),
            lambda: command("ZPOPMIN", a_set),
            lambda: command("DEL", draw.choice(LISTS + SCORED)),
            lambda: command("SET", draw.choice(LISTS + SCORED), "text"),
            lambda: command("RENAME", draw.choice(LISTS + SCORED), draw.choice(LISTS + SCORED)),
            lambda: command("COPY", draw.choice(LISTS + SCORED), draw.choice(LISTS + SCORED), "REPLACE"),
            lambda: command("LMOVE", a_list, draw.choice(LISTS), "LEFT", "RIGHT"),
            lambda: command("LRANGE", a_list, 0, -1),
        ])()
