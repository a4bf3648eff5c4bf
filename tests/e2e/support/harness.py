"""Runs real kvd and kvctl processes, on free ports of the loopback and in a temporary directory that is always removed."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[3]
BIN = pathlib.Path(os.environ.get("STARLING_BIN", ROOT / "build" / "bin")).absolute()
os.environ["PATH"] = f"{ROOT}/build/servers/reference/bin:{os.environ['PATH']}"  # Redis 7.0, where `dev` had to build it
PATIENCE = int(os.environ.get("STARLING_PATIENCE", 30))  # seconds: generous, because the machine may be busy
IS_SLOW = "STARLING_PATIENCE" in os.environ  # kvctl gets longer timeouts, too
PIPE_PATIENCE = 60
HANG_TIMEOUT = 3 * PATIENCE  # a longer wait is a hang, even on a busy machine
EXIT_SKIPPED = 77  # of a test program that could run nothing


class Skip(Exception):
    """Raised by a scenario that cannot run here; under CI that is a failure."""


class SkipAnywhere(Skip):
    """Raised by a scenario that needs more than Debian has; under CI it is skipped, too."""


class Failed(AssertionError):
    pass


class TooLate(Failed):
    """A bound on time was missed, and a busy machine can be the reason. Only this failure repeats a scenario."""


def check(truth, message):
    if not truth:
        raise Failed(message)


def check_in_time(truth, message):
    """For an upper bound on time, and for whatever else holds only while no process stands still."""
    if not truth:
        raise TooLate(message)


def check_equal(actual, expected, what):
    if actual != expected:
        raise Failed(f"{what}: expected {shown(expected)}, got {shown(actual)}")


def check_contains(text, part, what):
    check(part in text, f"{what}: expected {part!r} in {shown(text)}")


def shown(value):
    text = repr(value)
    return text if len(text) < 2000 else text[:1000] + " … " + text[-900:]


def eventually(truth, what, seconds=HANG_TIMEOUT, step=0.05):
    """Waits until truth() returns a true value, and returns that."""
    end = time.monotonic() + seconds
    while True:
        value = truth()
        if value:
            return value
        if time.monotonic() > end:
            raise Failed(f"not within {seconds} s: {what}")
        time.sleep(step)


def promptly(truth, what, seconds):
    """Like `eventually`, with a bound on time."""
    start = time.monotonic()
    eventually(truth, what)
    check_in_time(time.monotonic() - start <= seconds, f"not within {seconds} s: {what}")


def freeze(process):
    """SIGSTOP. On a busy machine the threads of a process go on for a while after the signal, so this waits until all have stopped."""
    process.send_signal(signal.SIGSTOP)
    with contextlib.suppress(ChildProcessError):  # it has ended
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def summarize(passed, failed, skipped, repeated):
    """Prints the last lines of a test program, and returns its exit code."""
    print(f"{skipped} skipped, {repeated} repeated\n{passed} passed, {failed} failed")
    if failed or not passed + skipped:
        return 1
    return 0 if passed else EXIT_SKIPPED


def keep_files_in_memory():
    """For tests whose every command waits for a sync that they do not examine. A container may have too little room for it."""
    if os.path.isdir("/dev/shm") and shutil.disk_usage("/dev/shm").free > 2 << 30:
        tempfile.tempdir = "/dev/shm"


def need_root(why):
    if os.geteuid() != 0:
        raise Skip(f"{why} needs root")


def need_program(name, package):
    if not shutil.which(name):
        raise Skip(f"{name} is not installed (Debian package {package})")


def need_redis_py():
    """The module `redis` of Debian. It is pure Python, so any interpreter can load it."""
    packages = "/usr/lib/python3/dist-packages"
    if packages not in sys.path:
        sys.path.append(packages)
    try:
        import redis
    except ImportError:
        raise Skip("the Python module redis is not installed (Debian package python3-redis)") from None
    return redis


def own_ports():
    """A block of ports for this process alone, for as long as it holds the returned socket. All are below 32768, because
    Linux gives the higher ones to outgoing connections, and a node that restarts might find its port taken."""
    for first in range(10000, 32000, 1000):
        with contextlib.suppress(OSError):
            return socket.create_server(("127.0.0.1", first)), range(first + 1, first + 1000)
    raise Failed("every block of ports between 10000 and 32000 is taken")


GUARD, PORTS = own_ports()
NEXT_PORT = itertools.count()


def free_address():
    """An address with a free port."""
    while True:
        port = PORTS[next(NEXT_PORT) % len(PORTS)]
        if port == 10080:  # browsers and fetch() refuse to connect to it
            continue
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return f"127.0.0.1:{port}"


def run_kvctl(*args, stdin="", timeout=120, env=None):
    # CompletedProcess with text; bytes that are not UTF-8 become surrogates.
    return subprocess.run(
        [BIN / "kvctl", *args],
        input=stdin,
        capture_output=True,
        text=True,
        encoding="utf-8",
        errors="surrogateescape",
        timeout=timeout,
        env={**os.environ, **(env or {})},
    )


def tls_environment(directory):
    """For kvctl."""
    return {f"KVCTL_TLS_{name}": f"{directory}/{file}" for name, file in (("CA", "ca.crt"), ("CERT", "tls.crt"), ("KEY", "tls.key"))}


def tls_context(directory):
    context = ssl.create_default_context(cafile=directory / "ca.crt")
    context.load_cert_chain(directory / "tls.crt", directory / "tls.key")
    return context


class Node:
    """One kvd process and its directory. It keeps its ports."""

    def __init__(self, lab, name, data, join, flags):
        self.lab, self.name, self.data, self.join, self.flags = lab, name, data, join, flags
        self.doors = {door: free_address() for door in ("client", "peer", "resp", "http")}
        self.program = BIN / "kvd"
        self.environment = {}  # added to ours
        self.working_directory = None  # ours
        self.certificate = None  # of clients, if the node speaks TLS: a directory with ca.crt, tls.crt and tls.key
        self.process = None
        self.log_path = lab.path / f"{name}.log"
        self.page_read_at = 0

    # -- life --

    def command(self, *more):
        doors = [part for door, address in self.doors.items() for part in (f"--{door}", address)]
        join = ["--join", ",".join(self.join)] if self.join else []
        return [self.program, "--data", self.data, "--name", self.name, *doors, *join, *self.flags, *more]

    def start(self, *more):
        """Starts the process and waits until it is ready."""
        check(not self.alive(), f"{self.name} runs already")
        self.launch(*more)
        self.await_ready_line()
        return self

    def launch(self, *more):
        """Starts the process without waiting."""
        with open(self.log_path, "ab") as log:
            environment = {**os.environ, **self.environment}
            self.process = subprocess.Popen(self.command(*more), stdout=subprocess.PIPE, stderr=log, env=environment,
                                            cwd=self.working_directory)  # fmt: skip

    def await_ready_line(self, seconds=PATIENCE):
        """Waits for the line that kvd prints once it serves clients. A new node has caught up by then."""
        line = self._read_line(seconds)
        found = dict(re.findall(r"(\w+)=(\S+)", line))
        if not line.startswith("ready ") or found.get("name") != self.name:
            raise Failed(f"{self.name} did not become ready; it said {line!r}\n{self.log_tail()}")
        self.doors.update({door: found[door] for door in self.doors})

    def _read_line(self, seconds):
        end, line, pipe = time.monotonic() + seconds, b"", self.process.stdout.fileno()
        while not line.endswith(b"\n") and time.monotonic() < end:
            if select.select([pipe], [], [], 0.1)[0]:
                part = os.read(pipe, 4096)
                if not part:
                    break
                line += part
        return line.decode()

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def stop(self, seconds=PATIENCE):
        """Sends SIGTERM; the node must end with exit code 0."""
        self.process.send_signal(signal.SIGTERM)
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise Failed(f"{self.name} did not stop within {seconds} s of SIGTERM\n{self.log_tail()}") from None
        check_equal(code, 0, f"exit code of {self.name} after SIGTERM\n{self.log_tail()}")

    def kill(self):
        """kill -9"""
        self.process.kill()
        self.process.wait()

    def restart(self, *more):
        self.stop()
        return self.start(*more)

    def refuses_to_start(self, code, *more):
        """Starts the process, which must end with this exit code; returns its output."""
        ended = subprocess.run(self.command(*more), capture_output=True, text=True, timeout=PATIENCE)
        said = ended.stdout + ended.stderr
        check_equal(ended.returncode, code, f"exit code of kvd, which said {said!r}")
        check(said.strip(), "kvd ended without a word")
        return said

    def log(self):
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    def log_tail(self):
        ended = "" if self.process is None or self.alive() else f", which has ended with status {self.process.returncode}"
        return f"--- end of the log of {self.name}{ended}:\n" + "\n".join(self.log().splitlines()[-15:])

    def table_bytes(self):
        """The size of the tables on the disk, with those that a compaction still writes."""
        total = 0
        for table in (self.data / "state").glob("*.sst"):
            with contextlib.suppress(FileNotFoundError):
                total += table.stat().st_size
        return total

    def peak_memory_mib(self):
        """The peak memory of the running process (VmHWM)."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s+(\d+) kB", status).group(1)) / 1024

    # -- kvctl --

    def kvctl(self, *args, **options):
        patience = ["--timeout", f"{PATIENCE}s"] if IS_SLOW and "--timeout" not in args else []
        if self.certificate:
            options["env"] = {**tls_environment(self.certificate), **options.get("env", {})}
        return run_kvctl("-n", self.doors["client"], *patience, *args, **options)

    def ok(self, *args, **options):
        """The output of kvctl without the last newline; it must succeed."""
        done = self.kvctl(*args, **options)
        check_equal(done.returncode, 0, f"kvctl {' '.join(map(str, args))} on {self.name}: {done.stderr}")
        return done.stdout.removesuffix("\n")

    def fails(self, code, *args, **options):
        """The error message of kvctl, which must fail with this exit code."""
        done = self.kvctl(*args, **options)
        check_equal(done.returncode, code, f"kvctl {' '.join(map(str, args))[:200]} on {self.name}: {done.stderr}")
        return done.stderr

    def status(self):
        return json.loads(self.ok("status", "--no-digest", "-o", "json"))

    def digest(self):
        """(digest of all stored cells, their number)"""
        status = json.loads(self.ok("status", "-o", "json", "--timeout", "120s"))
        check("digest" in status, f"{self.name} has no digest: {status['reasons']}")
        return status["digest"], status["cells"]

    def wait_converged(self, seconds=HANG_TIMEOUT, absent=()):
        """Waits until all members are equal, except those named in `absent`, which must be unreachable.
        A node that lost its directory leaves an absent member of its name."""
        end = time.monotonic() + seconds
        while True:
            done = self.kvctl("wait", "converged", "--all", "-o", "json", "--timeout", f"{seconds}s", timeout=seconds + 30)
            check(done.returncode in (0, 9), f"kvctl wait converged on {self.name}: {done.returncode}: {done.stderr}")
            told = json.loads(done.stdout)
            if sorted(told["unreachable"]) == sorted(absent) and told["digest"]:  # without a digest, newer writes are on their way
                return
            check(time.monotonic() < end, f"expected equal digests, and that {self.name} misses {sorted(absent)}; got {told}")
            time.sleep(0.3)  # a member that has just started, or whose link was just healed, may not be connected yet

    def export(self):
        """(db, key) -> (type, value): lists of a set are sorted, parts of large collections joined; b64 stays."""
        return read_ndjson(self.ok("export", timeout=300).splitlines())

    # -- admin door --

    def http(self, path, timeout=PATIENCE):
        """(status, body)"""
        scheme = "https" if self.certificate else "http"
        context = tls_context(self.certificate) if self.certificate else None
        try:
            with urllib.request.urlopen(f"{scheme}://{self.doors['http']}{path}", timeout=timeout, context=context) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refusal:
            return refusal.code, refusal.read().decode()
        finally:
            self.page_read_at = time.monotonic()

    def fresh_page(self, path):
        """Like `http`. A node reuses the status behind its pages for a quarter of a second, so this waits until that has passed."""
        time.sleep(max(0, self.page_read_at + 0.25 - time.monotonic()))
        return self.http(path)

    def is_ready(self):
        return self.fresh_page("/readyz")[0] == 200

    def is_live(self):
        try:
            return self.http("/livez")[0] == 200
        except OSError:
            return False

    def metrics(self):
        """'name{labels}' -> number"""
        status, body = self.fresh_page("/metrics")
        check_equal(status, 200, "/metrics")
        lines = [line.rsplit(" ", 1) for line in body.splitlines() if line and not line.startswith("#")]
        found = {name: float(value) for name, value in lines}
        check_equal(len(found), len(lines), "series, each under labels of its own")
        return found

    def metric_of(self, peer, name):
        """The metric of the member with this name; None if there is none."""
        prefix = f'starling_peer_{name}{{peer="{peer}",'
        found = [value for line, value in self.metrics().items() if line.startswith(prefix)]
        check(len(found) <= 1, f"{name} of {peer} is there {len(found)} times")
        return found[0] if found else None

    def rejected(self, door):
        """The number of connections that a door refused."""
        prefix = f'starling_rejected_total{{door="{door}"'
        return sum(value for name, value in self.metrics().items() if name.startswith(prefix))

    def connect(self, door="client", timeout=PATIENCE):
        host, port = self.doors[door].rsplit(":", 1)
        return socket.create_connection((host, int(port)), timeout)


def read_ndjson(lines):
    objects = {}
    for line in lines:
        item = json.loads(line)
        key = (item["db"], plain(item["key"]))
        type_, value = item["type"], item["value"]
        if type_ in ("set", "rwset"):
            value = set(map(plain, value)) | objects.get(key, (type_, set()))[1]
        elif type_ == "zset":
            value = {**objects.get(key, (type_, {}))[1], **{plain(m): str(score) for m, score in value}}
        elif type_ == "hash":
            pairs = value.items() if isinstance(value, dict) else value
            value = {**objects.get(key, (type_, {}))[1], **{plain(f): plain(v) for f, v in pairs}}
        elif type_ != "json":
            value = sorted(map(plain, value)) if isinstance(value, list) else plain(value)
        objects[key] = (type_, value)
    return objects


def plain(value):
    """A value of an export, with {"b64": …} in a form that can be a key of a dictionary."""
    return "b64:" + value["b64"] if isinstance(value, dict) else value


class Lab:
    """The nodes and files of one scenario. At its end every process is stopped, and every mount and file is removed."""

    def __init__(self):
        self.path = pathlib.Path(tempfile.mkdtemp(prefix="starling-e2e-"))
        self.nodes = []
        self.mounts = []
        self.networks = []

    def __enter__(self):
        return self

    def __exit__(self, kind, error, _):
        try:
            if kind is None:
                for node in self.nodes:
                    if node.process is not None and node.process.poll() is None:
                        node.stop()
            elif not issubclass(kind, Skip):
                error.add_note("\n".join(node.log_tail() for node in self.nodes))
        finally:
            self.clean()

    def clean(self):
        for node in self.nodes:
            if node.alive():
                node.kill()
            if node.process is not None:
                node.process.stdout.close()
        for network in self.networks:
            network.close()
        for mount in self.mounts:
            subprocess.run(["umount", "-l", mount], check=False)
        shutil.rmtree(self.path, ignore_errors=True)

    def prepare(self, name, *flags, join=(), data=None):
        """A node that is not started yet."""
        usual = ["--allow-faults"] + ([] if "--memory" in flags else ["--memory", "256MiB"])
        node = Node(self, name, data or self.path / name, [n.doors["peer"] for n in join], usual + list(flags))
        self.nodes.append(node)
        return node

    def node(self, name, *flags, **options):
        return self.prepare(name, *flags, **options).start()

    def cluster(self, *names, flags=()):
        """Nodes that know each other and are ready; the others join the first one."""
        nodes = []
        for name in names:
            nodes.append(self.node(name, *flags, join=nodes[:1]))
        for node in nodes:
            eventually(node.is_ready, f"{node.name} is ready")
            eventually(lambda n=node: count_up(n) == len(names) - 1, f"{node.name} sees all others")
        return nodes

    def tmpfs(self, name, mib):
        need_root("a small disk")
        directory = self.path / name
        directory.mkdir()
        mounted = subprocess.run(
            ["mount", "-t", "tmpfs", "-o", f"size={mib}m", "none", directory], capture_output=True, text=True
        )
        if mounted.returncode != 0:
            raise Skip(f"cannot mount a tmpfs: {mounted.stderr.strip()}")
        self.mounts.append(directory)
        return directory


def count_up(node):
    return sum(member["state"] == "up" for member in node.status()["members"])


@contextlib.contextmanager
def cut_off(node):
    """Cuts the node off from all others for the time of the `with` block."""
    node.ok("partition")
    eventually(lambda: count_up(node) == 0, f"{node.name} is cut off")
    yield
    node.ok("heal")
