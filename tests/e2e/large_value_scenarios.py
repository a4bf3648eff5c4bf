"""Whatever is stored can be removed, replicated and copied: each operation on a large value of each type (support/large_values.py).

A delete always works, and so do the overwrite and the restore of an ordinary key. Any other copy gives the same value, or is refused
for its size and writes nothing. Ten times the size takes at most twelve times the work, counted in visited cells, plus an allowance for
background work.

STARLING_DEEP=1 takes every collection beyond the size of an entry. STARLING_WAITS=1 prints how long other clients had to wait.
"""

import contextlib
import os
import re
import threading
import time

from harness import ROOT, Failed, check, check_contains, check_equal, cut_off, eventually, shown
from large_values import DAY, ENTRY_CELLS, FLAGS, FORMS, KEY_BYTES, LONG_TEXTS, MAX_VALUE, REQUEST_CELLS, pages
from redis_contents import Door
from resp_client import Closed, is_error

IS_DEEP = os.environ.get("STARLING_DEEP") == "1"
PRINTS_WAITS = os.environ.get("STARLING_WAITS") == "1"
METRICS_MAX_AGE = 0.25  # seconds for which /metrics repeats its figures (StatusBoard::fresh)
NAMES_A_LIMIT = re.compile(r"--command-memory|--max-value|more than \d+ (MiB|cells)|over the limit of")
# It writes even while the data exceeds --max-data.
PEER_WRITE = ["EVAL", "#!lua flags=allow-oom\nreturn redis.call('SET', KEYS[1], 1)", 1, "other"]

# Each step of a trial, and the key that it works on. A copy has other cells than its original: a counter becomes a plain number. So each
# removal gets a value of its own.
STEPS = {
    **{step: step for step in ("expire", "evict", "overwrite", "trim", "rename")},
    **dict.fromkeys(("dump_and_restore", "save", "delete", "restore_records", "restore_files", "import_export"), "original"),
}


def words_of(command, key):
    return [key if word == "@" else word for word in command.split()]


class Client(Door):
    def __init__(self, node, db=0):
        super().__init__(node.doors["resp"])
        self.node = node
        self.ok(f"SELECT {db}")

    def ask_about(self, key, command):
        return self.ok(words_of(command, key))

    def write(self, form, key, commands):
        if form.by_kvctl and commands:
            self.node.ok("batch", "-", stdin="\n".join(" ".join(words_of(command, key)) for command in commands))
            return
        for page in pages(commands):
            errors = list(filter(is_error, self.run(*(words_of(command, key) for command in page))))
            check_equal(errors[:1], [], f"errors of the writes at {self.node.name}")

    def visited_cells(self):
        found = re.search(r"^starling_cells_visited_total (.+)", self.node.http("/metrics")[1], re.MULTILINE)
        check(found, "the node has no metric starling_cells_visited_total")
        return float(found.group(1))


class OtherClient(threading.Thread):
    """Repeats a command in database 1 for the time of a `with` block."""

    def __init__(self, node, command):
        super().__init__(daemon=True)
        self.client, self.command, self.stop = Client(node, db=1), command, threading.Event()
        self.waits, self.problems = [], []

    def run(self):
        with contextlib.closing(self.client):
            while not self.problems and not (self.waits and self.stop.wait(0.01)):
                began = time.monotonic()
                try:
                    self.client.ok(self.command)
                except (Failed, Closed) as error:
                    self.problems.append(error)
                self.waits.append(time.monotonic() - began)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.stop.set()
        self.join()
        check(kind or not self.problems, f"another client of {self.client.node.name} got {self.problems}")


class Pair:
    """Node a runs the operations and is the only voter. Node b takes writes of another key meanwhile."""

    def __init__(self, lab):
        self.path = lab.path
        self.a, self.b = self.clients = [Client(node) for node in lab.cluster("a", "b", flags=FLAGS)]
        self.problems, self.waits = [], []
        self.peer_writes, self.visited, self.scraped_at, self.cells_per_write = 0, [0, 0], 0, [0, 0]
        self.take_work()
        with contextlib.closing(Client(self.b.node, db=1)) as writer:
            writer.ok(*[PEER_WRITE] * 100)
        self.cells_per_write = [cells / 100 for cells in self.take_work()]

    def take_work(self):
        """The cells that each node has visited since the last call, without those for the writes of b."""
        self.replicate()
        time.sleep(max(0, self.scraped_at + METRICS_MAX_AGE - time.monotonic()))
        before, self.visited = self.visited, [client.visited_cells() for client in self.clients]
        self.scraped_at = time.monotonic()
        writes, self.peer_writes = self.peer_writes, 0
        return [round(now - then - writes * cells) for now, then, cells in zip(self.visited, before, self.cells_per_write)]

    def replicate(self):
        for source, target in (self.a, self.b), (self.b, self.a):
            session = ["SESSION", source.ok("SESSION")]
            eventually(lambda: not is_error(target.run(session)[0]), f"{target.node.name} has the writes of {source.node.name}")

    def checkpoint(self):
        self.replicate()
        for client in self.clients:
            client.ok("SAVE")

    def run(self, words):
        """The reply of node a. It sleeps first, so that the command is concurrent with writes of b."""
        def attempt():
            reply = self.a.run(f"DEBUG SLEEP {0 if PRINTS_WAITS else 0.015}", words)[1]
            return None if is_error(reply) and reply[1].startswith(b"TRYAGAIN") else [reply]

        return eventually(attempt, f"{words[0]} gets another reply than TRYAGAIN")[0]

    def ok(self, words):
        reply = self.run(words)
        check(not is_error(reply), f"{words[0]} is refused: {reply}")
        return reply


class Trial:
    """All operations on values of one form and size. `shares` has the number of elements that each node writes during a partition."""

    def __init__(self, pair, form, is_strong, name, shares, may_refuse=True):
        self.pair, self.form, self.is_strong, self.name, self.shares, self.may_refuse = pair, form, is_strong, name, shares, may_refuse
        self.prefix = name.replace(" ", "-") + ":"
        self.work = {}  # step -> the cells that each node has visited, also for the checks of that step
        self.value = None

    def key(self, purpose):
        return (self.prefix + purpose).ljust(KEY_BYTES, ".")

    def run(self, steps=STEPS):
        keys = {step: self.key(purpose) for step, purpose in STEPS.items() if step in steps and (step != "trim" or self.form.trim)}
        self.build(list(dict.fromkeys(keys.values())))
        self.work["build"] = self.pair.take_work()
        for step, key in keys.items():
            with self.noting_failure(step):
                getattr(self, step)(key)
            with self.noting_failure(f"delete after {step}"):
                self.discard(self.key("copy"))
                if step not in ("dump_and_restore", "save"):
                    self.discard(key)
            self.work[step] = self.pair.take_work()
        return self

    @contextlib.contextmanager
    def noting_failure(self, step):
        """The other steps still run after a failure, so that one run shows all that is wrong."""
        try:
            yield
        except Failed as error:
            self.pair.problems.append(f"{self.name}, {step}: " + re.sub(r"(.)\1{20,}", r"\1…", str(error))[:600])

    @contextlib.contextmanager
    def under_load(self, operation):
        pair = self.pair
        pings = OtherClient(pair.a.node, "PING") if PRINTS_WAITS else contextlib.nullcontext()
        with pings, OtherClient(pair.b.node, PEER_WRITE) as writer:
            yield
            pair.replicate()
        pair.peer_writes += len(writer.waits)
        if PRINTS_WAITS:
            pair.waits.append(f"{self.name}, {operation}: {max(pings.waits) * 1000:.0f} ms at a, {max(writer.waits) * 1000:.0f} ms at b")

    def build(self, keys):
        pair, form = self.pair, self.form
        for key in keys:
            pair.a.write(form, key, form.create(self.shares[0]))
        pair.replicate()
        with cut_off(pair.a.node) if len(self.shares) > 1 else contextlib.nullcontext():
            for index, (client, share) in enumerate(zip(pair.clients, self.shares)):
                commands = form.write(range(index * share, (index + 1) * share))
                for key in keys:
                    client.write(form, key, commands)
        pair.replicate()
        if self.is_strong:
            pair.a.node.ok("strong", "add", "--prefix", self.prefix, "--voters", "a", "--wait")
        pair.checkpoint()
        self.value = form.read(pair.a, keys[-1])
        check(len(self.value) == sum(self.shares) if form.cells else self.value, f"{self.name}: the value is {shown(self.value)}")

    # -- checks --

    def check_value(self, key, expected, has_ttl=True):
        for client in self.pair.clients:
            check_equal(client.ok(["EXISTS", key]), 1, f"EXISTS at {client.node.name}")
            value = self.form.read(client, key)
            sizes = f"{len(value)} elements of {len(expected)}" if self.form.cells else shown(value)
            check(value == expected, f"{client.node.name} has another value: {sizes}")
            check_equal(client.ok(["TTL", key]) > 0, has_ttl, f"the key has a TTL at {client.node.name}")

    def check_absent(self, key):
        check_equal([client.ok(["EXISTS", key]) for client in self.pair.clients], [0, 0], "EXISTS at both nodes")

    def check_refusal(self, message):
        check(self.may_refuse and NAMES_A_LIMIT.search(message), f"refused: {message}")

    def is_refused(self, reply):
        if is_error(reply):
            self.check_refusal(reply[1].decode())
        return is_error(reply)

    @contextlib.contextmanager
    def removing_a_key(self):
        """A key that is only hidden still counts in DBSIZE."""
        left = self.pair.a.ok("DBSIZE") - 1
        yield
        eventually(lambda: all(client.ok("DBSIZE") <= left for client in self.pair.clients), "both nodes have removed the key")

    def discard(self, key):
        if self.pair.a.ok(["EXISTS", key]):
            with self.removing_a_key():
                self.pair.ok(["DEL", key])

    # -- removals --

    def delete(self, key):
        with self.under_load("delete"), self.removing_a_key():
            check_equal(self.pair.ok(["DEL", key]), 1, "DEL")
            check_equal(self.pair.a.ok(["EXISTS", key]), 0, "EXISTS after DEL")
        self.check_absent(key)

    def expire(self, key):
        with self.under_load("expire"), self.removing_a_key():
            check_equal(self.pair.ok(["PEXPIRE", key, 1]), 1, "PEXPIRE")
        self.check_absent(key)

    def evict(self, key):
        """Keys without a TTL fill the bound. An ordinary key with a TTL shows that the node has evicted all that it may."""
        pair, ballast = self.pair, [f"ballast{number}" for number in range(5)]
        pair.a.ok(*(["SET", name, "x" * MAX_VALUE] for name in ballast), ["EXPIRE", key, DAY])
        if self.is_strong:
            pair.a.ok(["SET", "ordinary", 1, "EX", DAY])
        try:
            with self.under_load("evict"), self.removing_a_key():
                pair.a.ok("CONFIG SET maxmemory 1mb maxmemory-policy volatile-random")
            if self.is_strong:
                eventually(lambda: "OOM" in str(pair.a.run("SET ballast0 x NX")), "the node finds nothing more to evict")
                self.check_value(key, self.value)
            else:
                self.check_absent(key)
        finally:
            pair.a.ok("CONFIG SET maxmemory 0", ["DEL", *ballast])

    def overwrite(self, key):
        """A request for strong keys is one entry, so its error may ask for a DEL first."""
        write, read = self.form.overwrite
        with self.under_load("overwrite"):
            reply = self.pair.run(words_of(write, key))
        if is_error(reply):
            check(self.is_strong and self.may_refuse and b"delete it first" in reply[1], f"refused: {reply}")
            self.check_value(key, self.value, has_ttl=False)
            self.pair.ok(["DEL", key])
            self.pair.ok(words_of(write, key))
        check_equal([client.ask_about(key, read) for client in self.pair.clients], [b"1", b"1"], "the new value at both nodes")

    def trim(self, key):
        """It names each element that it removes, and may have to be one entry."""
        with self.under_load("trim"):
            reply = self.pair.run(words_of(self.form.trim, key))
        if self.is_refused(reply):
            self.check_value(key, self.value, has_ttl=False)
        else:
            check_equal([len(self.form.read(client, key)) for client in self.pair.clients], [0, 0], "elements at both nodes")

    # -- copies --

    def rename(self, key):
        target = self.key("copy")
        self.pair.a.ok(["EXPIRE", key, DAY])
        with self.under_load("rename"):
            reply = self.pair.run(["RENAME", key, target])
        present, absent = (key, target) if self.is_refused(reply) else (target, key)
        self.check_value(present, self.value)
        self.check_absent(absent)

    def dump_and_restore(self, key):
        target = self.key("copy")
        with self.under_load("DUMP and RESTORE"):
            reply = self.pair.run(["DUMP", key])
            if not is_error(reply):
                reply = self.pair.run(["RESTORE", target, DAY * 1000, reply])
        if self.is_refused(reply):
            self.check_absent(target)
        else:
            self.check_value(target, self.value)

    def file(self, suffix):
        return self.pair.path / f"{self.name}.{suffix}"

    def save(self, key):
        node = self.pair.a.node
        self.pair.a.ok(["EXPIRE", key, DAY])
        with self.under_load("backup"):
            node.ok("backup", self.file("records"))
        with self.under_load("backup of files"):
            node.ok("backup", self.file("files"), "--files")
        with self.under_load("export"):
            node.ok("export", self.file("ndjson"), "--db", "0")

    def load(self, operation, key, arguments, expected, must_work):
        with self.under_load(operation):
            done = self.pair.a.node.kvctl(*arguments)
        if done.returncode == 0:
            check(self.pair.a.ok(["EXISTS", key]), f"exit code 0, but the key is missing: {done.stderr}")
            self.check_value(key, expected)
            return
        check(not must_work, f"exit code {done.returncode}: {done.stderr}")
        self.check_refusal(done.stderr)
        check_contains(done.stderr, self.prefix + "original", "the refusal names the key")
        self.check_absent(key)

    def restore_records(self, key):
        self.load("restore", key, ["restore", self.file("records"), "--db", "0"], self.value, must_work=not self.is_strong)

    def restore_files(self, key):
        self.load("restore of files", key, ["restore", self.file("files"), "--db", "0"], self.value, must_work=not self.is_strong)

    def import_export(self, key):
        self.load("import", key, ["import", self.file("ndjson")], self.form.exported(self.value), must_work=False)


def compare_work(small, large):
    """Checkpoints, sweeps and the survey for eviction run on timers, so they may fall into only one of the two counts. Each passes
    over all five values of a trial. The allowance for them is linear: a walk for each cell exceeds it ten times or more."""
    background = 30 * max(sum(large.shares) * large.form.cells, 2 * REQUEST_CELLS)
    for step in large.work:
        for node, few, many in zip("ab", small.work[step], large.work[step]):
            if many > 12 * few + background:
                large.pair.problems.append(f"{large.name}, {step}: {node} visits {many} cells, and {few} for the small value")


def finish(pair):
    check(not pair.problems, "\n".join(["", *pair.problems, *pair.waits]))
    pair.a.node.wait_converged()
    return "\n".join(pair.waits)


def at_and_beyond_the_limit(lab, form, is_strong):
    pair, limit = Pair(lab), form.max_elements()
    merged = Trial(pair, form, is_strong, "merged", [limit] * 2)
    if limit == 1:
        merged.run()
    else:
        tenth = Trial(pair, form, is_strong, "tenth", [limit // 10] * 2, may_refuse=False).run()
        compare_work(tenth, Trial(pair, form, is_strong, "limit", [limit]).run())
        compare_work(tenth, merged.run())
    return finish(pair)


# A value beyond an entry takes long. Without STARLING_DEEP only these steps get one: a document is a single record, and a delete names
# each counter.
BEYOND_AN_ENTRY = {
    ("json_array", False): ("save", "delete", "restore_records"),
    ("json_of_long_texts", False): ("save", "delete", "restore_records"),
    ("hash_of_counters", True): ("expire",),
}


def beyond_an_entry(lab, form, is_strong):
    pair = Pair(lab)
    trial = Trial(pair, form, is_strong, "merged", [form.limit or ENTRY_CELLS // form.cells // 2] * 2)
    trial.run(STEPS if IS_DEEP else BEYOND_AN_ENTRY[form.name, is_strong])
    return finish(pair)


def _add_scenario(play, form, is_strong):
    def scenario(lab):
        return play(lab, form, is_strong)

    kind = "strong" if is_strong else "ordinary"
    scenario.__doc__ = f"{form.name}, {kind}, {play.__name__}".replace("_", " ")
    globals()[f"scenario_{kind}_{form.name}_{play.__name__}"] = scenario


for _is_strong in False, True:
    for _form in FORMS:
        _add_scenario(at_and_beyond_the_limit, _form, _is_strong)
    for _form in [*FORMS, LONG_TEXTS]:
        if _form.cells and (IS_DEEP or (_form.name, _is_strong) in BEYOND_AN_ENTRY):
            _add_scenario(beyond_an_entry, _form, _is_strong)


def scenario_every_type(_):
    """the table has every type of ObjectType"""
    enum = re.search(r"enum class ObjectType\b.*?\{(.*?)\};", (ROOT / "crdt" / "cell_key.h").read_text(), re.DOTALL).group(1)
    types = set(re.findall(r"(\w+)[^,]*", re.sub(r"//.*", "", enum))) - {"none"}
    check_equal(sorted({form.type for form in FORMS}), sorted(types), "the types of the table")


def scenario_sizes_are_at_the_limit(lab):
    """one request can write each collection of the table, but not with a quarter more"""
    client = Client(lab.node("a", *FLAGS))
    for form in (form for form in FORMS if form.cells):
        for size, fits in (form.max_elements(), True), (form.max_elements() * 5 // 4, False):
            key = f"{form.name}:{size}".ljust(KEY_BYTES, ".")
            commands = [words_of(command, key) for command in [*form.create(size), *form.write(range(size))]]
            reply = client.run("MULTI", *commands, "EXEC")[-1]
            check_equal(not is_error(reply), fits, f"{form.name} of {size} elements fits into a request ({shown(reply)[:200]})")
