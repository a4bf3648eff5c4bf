"""Runs kvctl watch, mirror and mqtt beside a scenario, and reads the change feed as a Redis client."""

import contextlib
import itertools
import json
import os
import socket
import subprocess
import threading

from harness import BIN, PATIENCE, check, eventually
from relay import arrivals, relay
from resp_client import Connection, is_error
from shards import words_of

NUMBERS = itertools.count()


class Service:
    """A kvctl that runs until it is killed. Its output goes to files."""

    def __init__(self, lab, *args):
        self.command = [BIN / "kvctl", *args]
        self.out, self.err = (lab.path / f"kvctl-{next(NUMBERS)}.{kind}" for kind in ("out", "err"))
        self.start()

    def __enter__(self):
        return self

    def __exit__(self, kind, error, _):
        self.kill()
        if error:
            error.add_note(f"--- kvctl {self.command[1:]}:\n{self.notes()[-1500:]}")

    def start(self):
        with open(self.out, "ab") as out, open(self.err, "ab") as err:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def restart(self):
        self.kill()
        os.truncate(self.out, self.out.read_bytes().rfind(b"\n") + 1)  # a kill may end a write to a file at any page
        self.start()

    def exit_code(self):
        return self.process.wait(PATIENCE)

    def notes(self):
        return self.err.read_text(errors="replace")

    def await_note(self, text, times=1):
        eventually(lambda: self.notes().count(text) >= times, f"kvctl says {text!r}")

    def lines(self):
        return self.out.read_text(errors="replace").split("\n")[:-1]


def strings_in(lines):
    """The copy that a reader of `kvctl watch -o json` has."""
    copy = {}
    for change in map(json.loads, lines):
        if change["change"] == "reset":
            copy.clear()
        elif change["change"] == "set":
            copy[change["key"]] = change["value"]
        elif change["change"] != "synced":
            copy.pop(change["key"], None)
    return copy


def addresses(*nodes):
    return ",".join(node.doors["client"] for node in nodes)


def run_all(node, *commands):
    """Sends a pipeline, in which no command may fail. A command is a text with spaces, or a tuple."""
    with contextlib.closing(Connection(node.doors["resp"], 2)) as connection:
        connection.send([words_of(*(each.split() if isinstance(each, str) else each)) for each in commands])
        replies = [connection.read() for _ in commands]
    check(not any(map(is_error, replies)), f"errors at {node.name}: {[reply for reply in replies if is_error(reply)][:3]}")
    return replies


class Link:
    """A relay that can fail."""

    def __init__(self):
        self.is_up, self.sockets, self.lock = True, [], threading.Lock()

    def pass_on(self, client, server):
        with self.lock:
            if not self.is_up:
                return
            self.sockets.append(client)
        for sender, data in arrivals(client, server):
            (server if sender is client else client).sendall(data)

    def to(self, node):
        return relay(node.doors["client"], self.pass_on)

    @contextlib.contextmanager
    def down(self):
        with self.lock:
            self.is_up = False
            while self.sockets:
                with contextlib.suppress(OSError):
                    self.sockets.pop().shutdown(socket.SHUT_RDWR)
        yield
        self.is_up = True
