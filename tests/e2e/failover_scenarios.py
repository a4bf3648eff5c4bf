"""docs/guide/failover.md: clients fail over when their node dies or hangs, with the programs and the configuration that stand there."""

import contextlib
import itertools
import os
import queue
import re
import select
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time

from certificates import Authority
from deploy_scenarios import container_of, manifests
from harness import (
    BIN, PATIENCE, ROOT, Failed, Skip, check, check_contains, check_equal, check_in_time, count_up, eventually, free_address, freeze,
    need_program, need_redis_py, need_root,
)  # fmt: skip
from node_client_scenarios import installed
from resp_client import OK, Closed, Connection
from tutorial_scenarios import blocks

PAGE = ROOT / "docs/guide/failover.md"
PROGRAMS = ROOT / "examples" / "failover"
CLUSTER_PROGRAMS = ROOT / "tests" / "cluster_clients"
PROXY = ROOT / "deploy" / "haproxy" / "haproxy.cfg"
GO_PACKAGES = "/usr/share/gocode"


def machines(lab, *flags, **data):
    """Three nodes, each with an address of its own and all with one port for Redis clients."""
    port = free_address().rsplit(":", 1)[1]
    nodes = []
    for number, name in enumerate(("a", "b", "c"), 1):
        node = lab.prepare(name, "--memory", "64MiB", *flags, join=nodes[:1], data=data.get(name))
        node.doors["resp"] = f"127.0.0.{number}:{port}"
        nodes.append(node.start())
    for node in nodes:
        eventually(node.is_ready, f"{node.name} is ready")
    return nodes


def hosts_and_port(nodes):
    addresses = [node.doors["resp"].split(":") for node in nodes]
    return [host for host, _ in addresses], addresses[0][1]


class Client:
    """A program of examples/failover, which gets one line after the other and repeats those that a node has acknowledged."""

    def __init__(self, command, name):
        self.name = name
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.acknowledged, self.times = [], []
        self.stopped = False
        self.threads = []

    def start(self, *tasks):
        self.threads = [threading.Thread(target=task) for task in tasks]
        for thread in self.threads:
            thread.start()

    def add_lines(self):
        self.start(self.write, self.read)

    def write(self):
        with contextlib.suppress(BrokenPipeError):
            for number in itertools.count():
                if self.stopped:
                    break
                print(f"{self.name} {number}", file=self.process.stdin, flush=True)
                time.sleep(0.002)
            self.process.stdin.close()

    def read(self):
        for line in self.process.stdout:
            self.acknowledged.append(line.removesuffix("\n"))
            self.times.append(time.monotonic())

    def goes_on(self, lines=50):
        """Waits until more lines have been acknowledged."""
        wanted = len(self.acknowledged) + lines
        eventually(lambda: len(self.acknowledged) >= wanted or self.process.poll() is not None, f"more lines of {self.name}")
        if self.process.poll() is not None:
            raise Failed(f"{self.name} ended with {self.process.returncode}: {self.process.stderr.read()[-2000:]}")

    def pause_until_it_goes_on(self, limit):
        """The longest time between two acknowledged lines, which must be below the limit."""
        self.goes_on()
        pause = max(later - sooner for sooner, later in itertools.pairwise(self.times))
        check_in_time(pause < limit, f"{self.name} got no answer for {pause:.1f} s; the page promises {limit} s")
        self.times.clear()
        return f"{pause * 1000:.0f} ms"

    def close(self):
        """Ends the input, and then the program, unless it does so itself."""
        self.stopped = True
        if not self.threads:
            self.process.kill()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(PATIENCE)
        self.process.kill()
        self.process.wait()
        for thread in self.threads:
            thread.join()
        self.process.stdout.close()
        self.process.stderr.close()


class ClusterClient(Client):
    """A program of tests/cluster_clients, which answers each command with a line."""

    def __init__(self, command, name):
        super().__init__(command, name)
        self.errors = []

    def ask(self, command):
        print(command, file=self.process.stdin, flush=True)
        return next((line.strip() for line in self.process.stdout if not line.startswith("-> Redirected")), "error: the program has ended")

    def add_lines(self):
        self.repeat(lambda number: f"SADD lines {self.name}-{number}")

    def repeat(self, command_of):
        """Sends one command after the other, each until it succeeds. Its last word then counts as acknowledged."""
        def send():
            with contextlib.suppress(BrokenPipeError):
                while not self.stopped:
                    command = command_of(len(self.acknowledged))
                    if (reply := self.ask(command)).startswith("error"):
                        self.errors.append(reply)
                        time.sleep(0.01)
                    else:
                        self.acknowledged.append(command.split()[-1])
                        self.times.append(time.monotonic())
                    time.sleep(0.002)
                self.process.stdin.close()

        self.start(send)


def clients_of(lab, programs=PROGRAMS):
    """name -> command without the port and the hosts"""
    clients = {"redis-py": python_client, "ioredis": node_client("ioredis.mjs"), "redis": node_client("node_redis.mjs")}
    if programs == PROGRAMS:
        clients |= {"redigo": go_client("redigo"), "redis-rb": ruby_client, "java": java_client}
    else:
        clients |= {"redisc": go_client("redisc"), "phpredis": php_client}
    return {name: command(lab, programs) for name, command in clients.items()}


def python_client(_, programs):
    need_redis_py()
    return ["/usr/bin/python3", programs / "redis_py.py"]


def node_client(name):
    def command(lab, programs):
        packages = lab.path / "node_modules"
        if not packages.exists():
            packages.symlink_to(installed() / "node_modules")
        shutil.copy(programs / name, lab.path)
        return ["node", lab.path / name]

    return command


def go_client(name):
    def command(lab, programs):
        need_program("go", "golang-go")
        package = {"redigo": "gomodule/redigo", "redisc": "mna/redisc"}[name]
        if not os.path.exists(f"{GO_PACKAGES}/src/github.com/{package}"):
            raise Skip(f"the Go package {name} is not installed (Debian package golang-github-{package.replace('/', '-')}-dev)")
        environment = {**os.environ, "GO111MODULE": "off", "GOPATH": GO_PACKAGES, "GOCACHE": str(BIN.parent / "go-cache")}
        subprocess.run(["go", "build", "-o", lab.path / name, programs / f"{name}.go"], env=environment, check=True, timeout=300)
        return [lab.path / name]

    return command


def java_client(lab, programs):
    need_program("javac", "default-jdk-headless")
    subprocess.run(["javac", "-Xlint:all", "-Werror", "-d", lab.path / "java", programs / "AnyNode.java"], check=True, timeout=300)
    return ["java", "-cp", lab.path / "java", "AnyNode"]


def php_client(_, programs):
    need_program("php", "php-cli")
    if "redis" not in subprocess.run(["php", "-m"], capture_output=True, text=True).stdout.split():
        raise Skip("the PHP extension redis is not installed (Debian package php-redis)")
    return ["php", programs / "phpredis.php"]


def ruby_client(_, programs):
    if subprocess.run(["ruby", "-e", "require 'redis'"], capture_output=True).returncode != 0:
        raise Skip("the Ruby library redis is not installed (Debian package ruby-redis)")
    return ["ruby", programs / "redis_rb.rb"]


def promised(way):
    """Seconds after a kill and after a hang, from the page; None where it names none."""
    (row,) = re.findall(rf"^\| \[{way}\].*", PAGE.read_text(), re.MULTILINE)
    return [int(found[1]) if (found := re.match(r" (?:within )(\d+) s ", cell)) else None for cell in row.split("|")[2:4]]


def clients_at(node):
    with contextlib.closing(Connection(node.doors["resp"], 2)) as connection:
        return connection.ask(b"CLIENT", b"LIST").count(b"\n") - 1


def lose_nodes(lab, nodes, way, port, hosts, prefix=(), programs=PROGRAMS):
    """Clients write all the time while their node is killed, and later while their node hangs. Each must go on within the time
    that the page promises, and every node must have all acknowledged lines at the end."""
    commands, remarks = clients_of(lab, programs), []
    after_kill, after_hang = promised(way)
    kind = Client if programs == PROGRAMS else ClusterClient
    clients = {name: kind([*prefix, *command, port, *hosts], name) for name, command in commands.items()}
    try:
        for client in clients.values():
            client.add_lines()
        for client in clients.values():
            client.goes_on()
        # A client leaves for good if the node takes a second to answer.
        check_in_time(clients_at(nodes[0]) >= len(clients), "all clients use the first node")
        nodes[0].kill()
        pauses = {name: client.pause_until_it_goes_on(after_kill) for name, client in clients.items()}
        remarks.append(f"pauses after a kill: {pauses}")
        nodes[0].start()
        eventually(lambda: count_up(nodes[0]) == 2, "the killed node is back")
        if after_hang:
            in_use = nodes[1:]
            if way == "HAProxy":  # it moves the clients back. Until then it would have no other node for them
                in_use = nodes[:1]
                eventually(lambda: clients_at(nodes[0]) >= len(clients), "all clients are back at the first node")
            for node in in_use:
                freeze(node.process)
            pauses = {name: client.pause_until_it_goes_on(after_hang) for name, client in clients.items()}
            remarks.append(f"pauses after a hang: {pauses}")
    finally:
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)
        for client in clients.values():
            client.close()
    eventually(lambda: count_up(nodes[0]) == 2, "all nodes are connected")
    nodes[0].wait_converged()
    acknowledged = {line for client in clients.values() for line in client.acknowledged}
    for node in nodes:
        host, port = node.doors["resp"].split(":")
        kept = need_redis_py().Redis(host, int(port), decode_responses=True).smembers("lines")
        check_equal(sorted(acknowledged - kept), [], f"acknowledged lines that {node.name} lacks")
    return "\n".join([f"{len(acknowledged)} acknowledged lines", *remarks])


class Cable:
    """Connects one client after the other with a node, until it is cut."""

    def __init__(self, address):
        host, port = address.split(":")
        self.node = host, int(port)
        self.cuts = queue.SimpleQueue()  # an event for each wish to cut it
        self.is_open = True
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listener.settimeout(0.01)
        self.thread = threading.Thread(target=self.accept)
        self.thread.start()

    def accept(self):
        while self.is_open:
            with contextlib.suppress(ConnectionError, TimeoutError):
                self.serve(self.listener.accept()[0])
            if not self.cuts.empty():  # the client may have closed the connection itself
                self.cuts.get().set()

    def serve(self, client):
        with client, socket.create_connection(self.node) as node:
            while self.is_open and self.cuts.empty():
                for end in select.select([client, node], [], [], 0.01)[0]:
                    data = end.recv(1 << 16)
                    if not data:
                        return
                    (client if end is node else node).sendall(data)
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # close() sends RST

    def cut(self):
        done = threading.Event()
        self.cuts.put(done)
        check(done.wait(PATIENCE), "the cable is not cut")

    def close(self):
        self.is_open = False
        self.thread.join()
        self.listener.close()


@contextlib.contextmanager
def proxy(lab, nodes, *more, front=None):
    """HAProxy with the configuration of the repository, for these nodes. Yields its address."""
    need_program("haproxy", "haproxy")
    text, front = PROXY.read_text(), front or free_address()
    replacements = {"bind 127.0.0.1:6379": f"bind {front}"}
    if os.geteuid() != 0:
        replacements["  user haproxy\n  group haproxy\n"] = ""
    for number, node in enumerate(nodes, 1):
        host, port = node.doors["http"].split(":")
        replacements[f"10.0.0.{number}:6380"] = f"{node.doors['resp']} check addr {host} port {port}"
    for shown, real in replacements.items():
        check_contains(text, shown, PROXY.name)
        text = text.replace(shown, real)
    first = text.index("  server ")
    file = lab.path / "haproxy.cfg"
    file.write_text(text[:first] + "".join(more) + text[first:])
    with open(lab.path / "haproxy.log", "wb") as log:
        process = subprocess.Popen(["haproxy", "-db", "-f", file], stdout=log, stderr=log)
    try:
        eventually(lambda: connects(front), f"HAProxy listens: {(lab.path / 'haproxy.log').read_text()}")
        yield front
    finally:
        process.terminate()
        process.wait()


def connects(address):
    host, port = address.split(":")
    with contextlib.suppress(OSError), socket.create_connection((host, int(port)), 1):
        return True
    return False


def scenario_a_list_of_hosts(lab):
    """clients with a list of hosts go on when their node is killed or hangs"""
    nodes = machines(lab)
    hosts, port = hosts_and_port(nodes)
    return lose_nodes(lab, nodes, "a list of hosts", port, hosts)


def scenario_a_name_with_several_addresses(lab):
    """clients that know one name with the addresses of all nodes go on when their node is killed"""
    need_root("another /etc/hosts")
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
        raise Skip("no mount namespaces here")
    nodes = machines(lab)
    hosts, port = hosts_and_port(nodes)
    shown = "".join(f"10.0.0.{number} starling.example\n" for number in (1, 2, 3))
    check_contains(PAGE.read_text(), shown, PAGE.name)
    (lab.path / "hosts").write_text(re.sub(r"10\.0\.0\.", "127.0.0.", shown))
    namespace = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', lab.path / "hosts"]
    return lose_nodes(lab, nodes, "a DNS name", port, ["starling.example"], namespace)


def scenario_a_cut_cable(lab):
    """a command that is sent while the connection breaks counts as acknowledged only once a node has it"""
    node = lab.node("a")
    redis = need_redis_py().Redis.from_url(f"redis://{node.doors['resp']}", decode_responses=True)
    for name, command in clients_of(lab).items():
        cable = Cable(node.doors["resp"])
        host, port = cable.listener.getsockname()
        client = subprocess.Popen([*command, str(port), host], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                  text=True)  # fmt: skip
        try:
            for number in range(50):
                freeze(client)  # so that it notices the next line and the cut at the same moment
                print(f"{name} {number}", file=client.stdin, flush=True)
                if number > 0:
                    cable.cut()
                client.send_signal(signal.SIGCONT)
                check_equal(client.stdout.readline(), f"{name} {number}\n", "the acknowledged line")
                check(redis.sismember("lines", f"{name} {number}"), f"{name} {number} is acknowledged, and the node lacks it")
        finally:
            client.kill()
            client.communicate()
            cable.close()


def scenario_haproxy(lab):
    """clients of HAProxy go on when their node is killed or hangs"""
    nodes = machines(lab)
    with proxy(lab, nodes) as front:
        host, port = front.split(":")
        return lose_nodes(lab, nodes, "HAProxy", port, [host])


def scenario_haproxy_and_a_node_that_returns(lab):
    """when the first node is back, no client of HAProxy stays at another one"""
    nodes = machines(lab)

    def node_of(connection):
        try:
            return re.search(rb"node_name:(\w+)", connection.ask(b"INFO", b"server"))[1]
        except (Closed, OSError):
            return None

    with proxy(lab, nodes) as front:
        nodes[0].stop()
        eventually(lambda: node_of(Connection(front, 2)) == b"b", "clients come to b")
        old = Connection(front, 2)
        check_equal(node_of(old), b"b", "the node of the old connection")
        nodes[0].start()
        eventually(lambda: node_of(Connection(front, 2)) == b"a", "new clients come to a")
        eventually(lambda: node_of(old) is None, "HAProxy closes the old connection")


def close_and_await_ack(connection):
    """`close` alone sends no FIN while a child that another scenario has just forked holds a copy of the socket."""
    fin_wait_2 = bytes([5])
    connection.socket.shutdown(socket.SHUT_WR)
    eventually(lambda: connection.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == fin_wait_2, "the FIN has arrived")
    connection.close()


def scenario_a_frozen_node_drops_commands_that_were_given_up(lab):
    """a write that the client has repeated elsewhere does not overwrite newer values when its node wakes up"""
    a, b = lab.node("a"), lab.node("b", "--io-threads", "1")
    for node in (a, b):
        given_up, patient = Connection(node.doors["resp"], 2), Connection(node.doors["resp"], 2)
        for connection in (given_up, patient):
            check_equal(connection.ask(b"SET", b"k", b"first"), OK, "a write before the freeze")
        freeze(node.process)
        try:
            given_up.send([[b"SET", b"k", b"late"]])
            patient.send([[b"SET", b"other", b"late"]])
            time.sleep(0.7)
            close_and_await_ack(given_up)
        finally:
            node.process.send_signal(signal.SIGCONT)
        check_equal(patient.read(), OK, "the reply to the client that has waited")
        check_equal(patient.ask(b"MGET", b"k", b"other"), [b"first", b"late"], f"the values at {node.name}")
        eventually(lambda: node.metrics()['starling_rejected_total{door="resp",reason="abandoned"}'] == 1, "the drop is counted")
        eventually(lambda: "its requests did not run" in node.log(), "the log names the drop")


def scenario_haproxy_and_clients_for_redis_cluster(lab):
    """clients for Redis Cluster that learn the address of HAProxy go on when their node is killed or hangs"""
    front = free_address()
    host, port = front.split(":")
    nodes = machines(lab, "--redis-cluster", "--advertise-resp", front)
    with proxy(lab, nodes, front=front):
        cluster = need_redis_py().Redis(host, int(port), decode_responses=True)
        check_equal(list(cluster.execute_command("CLUSTER NODES")), [front], "the nodes that clients learn")
        return lose_nodes(lab, nodes, "HAProxy", port, [host], programs=CLUSTER_PROGRAMS)


def fill_disk(node, disk, free_mib=4):
    with open(disk / "filler", "wb") as file:
        space = os.statvfs(disk)
        os.posix_fallocate(file.fileno(), 0, space.f_bavail * space.f_frsize - (free_mib << 20))
    eventually(lambda: not node.is_ready(), f"{node.name} is not ready")


def scenario_all_disks_full(lab):
    """with all disks full, reads and deletes pass HAProxy, and the nodes pass the probe of Kubernetes; a node without data does not"""
    disks = {name: lab.tmpfs(f"disk-{name}", 96) for name in "abc"}
    nodes = machines(lab, **disks)
    nodes[0].ok("set", "k", "v")
    nodes[0].wait_converged()
    probe = container_of(manifests()["StatefulSet", "starling"]["spec"])["readinessProbe"]["httpGet"]["path"]
    for node in nodes:
        fill_disk(node, disks[node.name], free_mib=14)
        check_equal(node.http(probe)[0], 200, f"the probe at {node.name}")
    with proxy(lab, nodes) as front:
        eventually(lambda: all(f"starling/{name} is DOWN" in (lab.path / "haproxy.log").read_text() for name in disks), "HAProxy notices")
        with contextlib.closing(Connection(front, 2)) as client:
            check_equal([client.ask(b"GET", b"k"), client.ask(b"DEL", b"k")], [b"v", 1], "a read and a delete")
    new = lab.prepare("new", "--join", free_address())
    new.launch()
    eventually(lambda: new.is_live() and "starting" not in new.http(probe)[1], "the new node has started")
    check_equal(new.http(probe)[0], 503, "the probe at a node that has not caught up")


def scenario_haproxy_and_a_full_disk(lab):
    """HAProxy sends clients away from a node that is not ready, and back when it is"""
    redis = need_redis_py()
    disk = lab.tmpfs("small", 96)
    nodes = machines(lab, a=disk)
    with proxy(lab, nodes) as front:
        host, port = front.split(":")

        def used():
            """The node that serves a new client."""
            with contextlib.suppress(redis.ConnectionError):
                return redis.Redis(host, int(port)).info("server")["node_name"]

        eventually(lambda: used() == "a", "HAProxy uses the first node")
        fill_disk(nodes[0], disk)
        check_contains(nodes[0].http("/readyz")[1], "disk", "the reason")
        eventually(lambda: used() == "b", "HAProxy uses the second node")
        (disk / "filler").unlink()
        eventually(lambda: used() == "a", "HAProxy uses the first node again")


def scenario_haproxy_with_tls(lab):
    """TLS passes through HAProxy, which checks the nodes by HTTPS"""
    redis = need_redis_py()
    authority = Authority(lab)
    nodes = [authority.node(lab, "a")]
    nodes += [authority.node(lab, name, join=nodes) for name in ("b", "c")]
    (line,) = re.findall(r"^  default-server check-ssl .*\n", PAGE.read_text(), re.MULTILINE)
    files = authority.client
    with proxy(lab, nodes, line.replace("/etc/haproxy/ca.crt", str(files / "ca.crt"))) as front:
        time.sleep(3)  # two failed checks would take the nodes out
        host, port = front.split(":")
        client = redis.Redis(host, int(port), ssl=True, ssl_ca_certs=str(files / "ca.crt"), ssl_certfile=str(files / "tls.crt"),
                             ssl_keyfile=str(files / "tls.key"))  # fmt: skip
        check_equal(client.info("server")["node_name"], "a", "the node behind HAProxy")


def scenario_the_page_shows_the_programs(lab):
    """the code for lists of hosts in docs/guide/failover.md is that of the programs that these scenarios run"""
    sources = [path.read_text() for path in PROGRAMS.iterdir()]
    shown = [block for kind in ("python", "js", "go", "java", "ruby") for block in blocks(PAGE, kind) if "Sentinel" not in block]
    check_equal(len(shown), len(sources), "programs on the page")
    for block in shown:
        check(any(block in source for source in sources), f"code that is in no program:\n{block}")
