"""A wrong clock, a slow or lying disk and a limit of threads for one node, switched while it runs (fault_shim.cc)."""

import mmap
import struct
import time

from harness import BIN, Skip

SHIM = BIN / "fault_shim.so"
SWITCHES = struct.Struct("=8q")


class Shim:
    def __init__(self, node):
        if not SHIM.exists():
            raise Skip(f"{SHIM} is not built")
        self.path = node.lab.path / f"{node.name}.faults"
        self.path.write_bytes(bytes(mmap.PAGESIZE))
        node.environment |= {"LD_PRELOAD": str(SHIM), "STARLING_FAULTS": str(self.path)}
        self.syncs_lie = False
        self.most_threads = 0
        self.sync_delay_us = 0
        self.reads_stall = False
        self.no_wait_errno = 0
        self.clock = (0, 0, 0)

    def set_clock(self, ahead_seconds=0, speed=1):
        """Sets the node's wall clock ahead by this time, and makes it run this much faster."""
        now = time.time_ns()
        self.clock = (now, now + int(ahead_seconds * 1e9), speed)
        self._write()

    def right_clock(self):
        self.clock = (0, 0, 0)
        self._write()

    def lie(self, lies=True):
        """From now on syncs succeed without doing anything."""
        self.syncs_lie = lies
        self._write()

    def delay_syncs(self, seconds):
        """From now on each sync takes so much longer."""
        self.sync_delay_us = int(seconds * 1e6)
        self._write()

    def stall_reads(self, stalls=True):
        """From now on each read that may wait for the disk waits until this is switched off."""
        self.reads_stall = stalls
        self._write()

    def stalled_reads(self):
        """The number of reads that wait now."""
        return struct.unpack_from("=q", self.path.read_bytes(), SWITCHES.size)[0]

    def fail_no_wait_reads(self, errno):
        """From now on reads with RWF_NOWAIT fail. EAGAIN imitates an empty page cache, EOPNOTSUPP a file system without the flag."""
        self.no_wait_errno = errno
        self._write()

    def limit_threads(self, most):
        """The process gets no thread once it has started so many. 0 removes the limit."""
        self.most_threads = most
        self._write()

    def _write(self):
        with open(self.path, "r+b") as file:
            file.write(SWITCHES.pack(*self.clock, self.syncs_lie, self.most_threads, self.sync_delay_us, self.reads_stall,
                                     self.no_wait_errno))
