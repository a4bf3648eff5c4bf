"""Runs kvctl on a pseudo-terminal."""

import fcntl
import os
import pty
import select
import signal
import struct
import termios
import time

from harness import BIN, HANG_TIMEOUT, Failed, eventually


class Terminal:
    def __init__(self, node, *words, environment=None, columns=80, rows=24):
        self.said = b""
        self.status = None
        self.process, self.file = pty.fork()
        if self.process == 0:
            try:
                fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))
                signal.signal(signal.SIGINT, signal.SIG_DFL)
                os.execve(BIN / "kvctl", ["kvctl", "-n", node.doors["client"], *words], {"TERM": "xterm", **(environment or {})})
            finally:
                os._exit(127)

    def until(self, part):
        """Reads the output up to the next `part`, and returns the bytes before it."""
        end = time.monotonic() + HANG_TIMEOUT  # `kvctl top` never falls silent
        while part not in self.said:
            left = end - time.monotonic()
            if left <= 0 or not select.select([self.file], [], [], left)[0]:
                raise Failed(f"kvctl says {self.said[-4000:]}, without {part}")
            try:
                self.said += os.read(self.file, 4096)
            except OSError:
                raise Failed(f"kvctl has ended after {self.said}, without {part}") from None
        before, self.said = self.said.split(part, 1)
        return before

    def press(self, keys):
        os.write(self.file, keys)

    def type(self, keys, wanted=b""):
        """Types, and waits until the editor reads again, which is after its prompt: an earlier Ctrl-D does not arrive as one."""
        self.press(keys)
        if wanted:
            self.until(wanted)
        self.until(b"> ")
        eventually(lambda: not termios.tcgetattr(self.file)[3] & termios.ICANON, "the editor reads single keys", step=0.005)

    def exit_status(self):
        def has_ended():
            ended, status = os.waitpid(self.process, os.WNOHANG)
            self.status = status if ended else None
            return ended

        eventually(has_ended, "kvctl ends")
        return self.status

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.status is None:
            os.kill(self.process, signal.SIGKILL)
            os.waitpid(self.process, 0)
        os.close(self.file)
