"""redis-cli, redis-benchmark and CPU times for the benchmarks in this folder."""

import ctypes
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "e2e" / "support"))

from harness import Node, eventually  # noqa: E402


def port_of(node: Node) -> str:
    return str(node.doors["resp"].rsplit(":", 1)[1])


def cpu_us(pid: int) -> float:
    """The CPU time of a process, with that of threads that have ended."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
        raise SystemExit(f"the server with the pid {pid} has ended")
    return time.clock_gettime(clock.value) * 1e6


def ask(node: Node, command: str) -> str:
    return subprocess.check_output(["redis-cli", "-p", port_of(node), *command.split()], text=True).strip()


def cpu_us_after_checkpoint(node: Node) -> float:
    ask(node, "BGSAVE")
    eventually(lambda: "changes_since_last_save:0" in ask(node, "INFO persistence"), "the checkpoint has ended", 120, 0.05)
    return cpu_us(node.process.pid)


def load_command(node: Node, count: int, command: str, pipeline: int, keys: int, clients: int = 1) -> list[str]:
    """`#` in the command is a random number below `keys`."""
    count += -count % pipeline  # with a partial pipeline, redis-benchmark may take its own end for a lost connection
    flags = f"-p {port_of(node)} -n {count} -P {pipeline} -r {keys} -c {clients} --csv"
    return ["redis-benchmark", *flags.split(), *command.replace("#", "__rand_int__").split()]


def load(node: Node, count: int, command: str, pipeline: int = 256, keys: int = 10**9) -> None:
    subprocess.run(load_command(node, count, command, pipeline, keys), check=True, stdout=subprocess.DEVNULL)


def heal(a: Node, b: Node) -> None:
    """Until b has all writes of a."""
    last = ask(a, "INCR last")
    b.ok("heal")
    eventually(lambda: ask(b, "GET last") == last, "b has caught up", 600, 0.1)
