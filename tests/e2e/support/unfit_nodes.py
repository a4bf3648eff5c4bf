"""Fills or hangs the disk of a running node."""

import contextlib
import shutil

from harness import eventually
from shim import Shim


def prepare_for_disk_faults(lab, name, *flags, **options):
    """A node on a small disk of its own, which is not started yet."""
    node = lab.prepare(name, *flags, data=lab.tmpfs(f"disk-of-{name}", 160) / "data", **options)
    node.shim = Shim(node)
    return node


@contextlib.contextmanager
def full_disk(node):
    """Another program leaves 10 MiB."""
    filler = node.data.parent / "filler"
    filler.write_bytes(bytes(shutil.disk_usage(node.data).free - (10 << 20)))
    eventually(lambda: node.status()["disk_full"], f"{node.name} notices its full disk")
    yield
    filler.unlink()


@contextlib.contextmanager
def hung_disk(node):
    """Each sync takes 8 s."""
    node.shim.delay_syncs(8)
    yield
    node.shim.delay_syncs(0)
