"""The deployment of the soak test: every feature is on.

Two shards of three members span two zones, with compressed links, TLS, users, strong keys, the least memory and a bound on the data.
An edge node mirrors one prefix in each direction, and backups run on a timer.
"""

import os
import subprocess
import threading

from certificates import Authority
from harness import BIN, check, check_equal, eventually, free_address, run_kvctl, tls_context
from resp_client import OK, Connection
from shards import ShardedCluster
from shim import Shim

MAX_DATA = 48 << 20  # of each shard; more than its memory
ZONES = {"s1a": "east", "s1b": "east", "s1c": "west", "s2a": "west", "s2b": "west", "s2c": "east"}
STRONG, DOWN, UP = "strong:", "catalog:", "shop:"
PASSWORD = "a long secret"
USERS = {"admin": "~* &* +@all", "app": "~* +@all -@dangerous", "mirror": f"%R~{DOWN}* ~{UP}* +@all -@dangerous +restore"}
RETENTION = ["--feed-retention", "2m"]
FLAGS = ["--memory", "32M", "--max-data", str(MAX_DATA), "--maxmemory-policy", "volatile-lru", "--compress-zones",
         "--rest-users", "app", *RETENTION]  # fmt: skip
BACKUP_INTERVAL = 60  # seconds


def connect(node, user="app"):
    """A connection to the Redis port. The edge has neither TLS nor users."""
    if not node.certificate:
        return Connection(node.doors["resp"], 2)
    connection = Connection(node.doors["resp"], 2, tls_context(node.certificate))
    check_equal(connection.ask(b"AUTH", user.encode(), PASSWORD.encode()), OK, f"the login of {user} at {node.name}")
    return connection


class Hub(ShardedCluster):
    def __init__(self, lab):
        self.shims = {}
        super().__init__(lab, shards=2, members=3, flags=FLAGS, authority=Authority(lab))
        for shard in self.shards:
            shard.nodes[0].ok("strong", "add", "--prefix", STRONG, "--voters", ",".join(node.name for node in shard.nodes), "-t", "60s")
        first = self.nodes[0]
        for name, rules in USERS.items():
            first.ok("user", "set", name, "on", f">{PASSWORD}", *rules.split())
        self.wait_converged()
        os.environ.update(KVCTL_USER="admin", KVCTL_PASSWORD=PASSWORD)
        first.ok("user", "set", "default", "off")

    def start_node(self, name, *flags, join=()):
        node = self.lab.prepare(name, *self.authority.flags(name), "--zone", ZONES[name], *flags, *self.flags, join=join)
        node.certificate = self.authority.client
        node.doors["rest"] = free_address()
        self.shims[node] = Shim(node)
        return node.start()

    def addresses(self):
        return ",".join(node.doors["client"] for node in self.nodes)


class Mirror:
    """`kvctl mirror` between the edge and the hub, for the time of a `with` block."""

    def __init__(self, lab, edge, hub):
        password = lab.path / "password"
        password.write_text(PASSWORD)
        files = hub.authority.client
        command = [BIN / "kvctl", "-n", edge.doors["client"], "mirror", "--hub", hub.addresses(), "--down", DOWN, "--up", UP,
                   "--hub-tls-ca", files / "ca.crt", "--hub-tls-cert", files / "tls.crt", "--hub-tls-key", files / "tls.key",
                   "--hub-user", "mirror", "--hub-password-file", password]  # fmt: skip
        environment = {name: value for name, value in os.environ.items() if not name.startswith("KVCTL_")}
        self.name, self.log_path = "mirror", lab.path / "mirror.log"
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(command, stderr=log, env=environment)

    def __enter__(self):
        return self

    def __exit__(self, _, error, __):
        self.process.kill()
        self.process.wait()
        if error:
            error.add_note("--- end of the log of the mirror:\n" + "\n".join(self.log_path.read_text().splitlines()[-15:]))


class BackupTimer(threading.Thread):
    """Runs the command of the packaged timer. A fault may fail a backup."""

    def __init__(self, lab, hub):
        super().__init__(daemon=True)
        self.node, self.directory = hub.nodes[0], lab.path / "backups"
        self.exit_codes = []
        self.stopping = threading.Event()

    def back_up(self):
        return self.node.kvctl("backup", self.directory, "--files", "--keep", "3", timeout=600)

    def run(self):
        while not self.stopping.wait(BACKUP_INTERVAL):
            self.exit_codes.append(self.back_up().returncode)

    def stop(self):
        self.stopping.set()
        self.join()

    def restore_last(self, lab):
        """Makes a last backup, and returns a new node without shards into which it is restored."""
        done = self.back_up()
        check_equal(done.returncode, 0, f"the last backup: {done.stderr}")
        verified = run_kvctl("backup", "verify", self.directory, timeout=600)
        check_equal(verified.returncode, 0, f"kvctl backup verify: {verified.stderr}")
        node = Authority(lab, "other-certs").node(lab, "restored")
        node.ok("restore", self.directory, timeout=600, env={"KVCTL_USER": "", "KVCTL_PASSWORD": ""})
        eventually(node.is_ready, "the restored node is ready")
        check(node.kvctl("get", "k", env={"KVCTL_USER": "", "KVCTL_PASSWORD": ""}).returncode == 7, "the restored node wants a login")
        return node
