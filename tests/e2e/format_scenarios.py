"""Data directories that earlier versions have written."""

import re
import shutil
import tarfile

from golden_directory import GOLDEN
from harness import check, check_equal
from rewrite_scenarios import rewrite


def lines_of(export):
    return sorted(re.sub(r"\d{13}", "REMAINING_TTL", export).splitlines())


def scenario_earlier_directories(lab):
    """a data directory of every version since format 1 is opened, and everything in it is as it was"""
    archives = sorted(GOLDEN.glob("directory_*.tar.xz"))
    check(archives, f"there is none in {GOLDEN}")
    for archive in archives:
        folder = lab.path / archive.name
        with tarfile.open(archive) as files:
            files.extraction_filter = getattr(tarfile, "data_filter", None)  # Python 3.11.2 of Debian 12 has no filters
            files.extractall(folder)
        expected = lines_of((folder / "export.ndjson").read_text())
        check(len(expected) > 10, f"{archive.name} holds too little to show anything")
        node = lab.prepare("a", data=folder / "data")
        node.start()
        check_equal(lines_of(node.ok("export")), expected, f"what {archive.name} holds")
        node.ok("set", "from now", "on")
        node.restart()
        check_equal(node.ok("get", "from now"), "on", "a new key in it")
        node.stop()
    return f"{len(archives)} directories"


def scenario_format_of_tables(lab):
    """checkpoints and compactions write tables of version 5, which every supported RocksDB reads"""
    node = lab.node("a")
    node.ok("set", "compacted", "value")
    rewrite(node)
    node.ok("set", "ingested", "value")
    node.digest()
    node.stop()
    versions = {int.from_bytes(table.read_bytes()[-12:-8], "little") for table in (node.data / "state").glob("*.sst")}
    check_equal(versions, {5}, "the versions in the footers")


def scenario_interrupted_replacement(lab):
    """a node that crashed between the renames that replace its state starts with the old state, or with the new one"""
    node = lab.node("a")
    state, replaced, old = node.data / "state", node.data / "state.replaced", lab.path / "old"
    for value, crash in (("old", lambda: state.rename(replaced)), ("new", lambda: old.rename(replaced))):
        node.ok("set", "key", value)
        node.digest()
        node.stop()
        if value == "old":
            shutil.copytree(state, old)
        expected = state.stat().st_ino
        crash()
        node.start()
        check_equal((node.ok("get", "key"), state.stat().st_ino, replaced.exists()), (value, expected, False), "value, folder and leftover")
