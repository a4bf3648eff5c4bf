"""The units of deploy/package: systemd's own checks, and the commands of docs/operate/install.md on real nodes. No systemd runs."""

import json
import os
import re
import shlex
import shutil
import subprocess

from harness import BIN, ROOT, Node, check, check_equal, eventually, free_address, need_program, run_kvctl
from manual import section
from redis_tools_scenarios import cli
from shards import equal_ranges, slots_text

UNITS = ROOT / "deploy" / "package"
SHARDS = 3


def settings(unit):
    return re.findall(r"^(\w+)=(.*)", (UNITS / unit).read_text(), re.MULTILINE)


def scenario_units(lab):
    """systemd accepts both units, and they differ only in their command and directories"""
    need_program("systemd-analyze", "systemd")
    for unit in ("kvd.service", "kvd@.service"):
        (lab.path / unit).write_text((UNITS / unit).read_text().replace("/usr/bin/kvd", str(BIN / "kvd")))
        done = subprocess.run(["systemd-analyze", "verify", "--man=no", lab.path / unit], capture_output=True, text=True, timeout=60)
        check_equal((done.returncode, [line for line in done.stderr.splitlines() if "kvd" in line]), (0, []), f"findings in {unit}")
    differences = {name for name, _ in set(settings("kvd.service")) ^ set(settings("kvd@.service"))}
    check_equal(differences, {"Description", "ExecStart", "ExecReload", "StateDirectory", "RuntimeDirectory"}, "settings that differ")


class Instance(Node):
    """A process of kvd@.service on a machine whose files are below `root`."""

    def __init__(self, lab, root, shard):
        self.root, self.shard = root, shard
        super().__init__(lab, f"{root.name}-{shard}", root / "var/lib" / self.setting("StateDirectory")[0], [], [])
        lab.nodes.append(self)

    def setting(self, name):
        text = next(value for key, value in settings("kvd@.service") if key == name).replace("%i", self.shard).replace("%l", self.root.name)
        return shlex.split(re.sub(r" /(etc|var)/", rf" {self.root}/\1/", text).replace("/usr/bin/", f"{BIN}/"))

    def command(self):
        self.data.mkdir(parents=True, exist_ok=True)
        return self.setting("ExecStart")


def start_machine(lab, number, ports, join=None):
    """Runs the commands of the manual, and then the units that they enable. `ports` maps those of the manual to free ones."""
    root = lab.path / f"db{number}"
    script = re.search(r"```sh\n(.*?)```", section("One shard for each core"), re.DOTALL)[1]
    script = script.replace("/etc/", f"{root}/etc/").replace("127.0.0.1", f"127.0.0.{number}")
    if join:
        script = re.sub(r"^slots = .*", join, script, flags=re.MULTILINE)
    stubs = f'nproc() {{ echo {SHARDS}; }}; systemctl() {{ echo "$@"; }}; kvctl() {{ echo kvctl "$@"; }}\n'
    printed = subprocess.run(["sh", "-ec", stubs + script], capture_output=True, text=True, check=True).stdout
    for file in root.glob("etc/starling/shards/*"):
        text = file.read_text()
        share = (int(re.search(r'memory = "(\d+)M"', text)[1]) << 20) / (os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"))
        check(0.4 < share * SHARDS <= 0.5, f"the shards divide half of the memory: {text}")
        file.write_text(re.sub(r"(?<=:)\d+", lambda port: ports.setdefault(port[0], free_address().split(":")[1]), text))
    nodes = [Instance(lab, root, shard) for shard in re.findall(r"kvd@(\w+)", printed)]
    for node in nodes:
        node.launch()
    if not join:
        await_ready(nodes)
        host, port = re.search(r"^kvctl -n (.*):(\d+) shard status$", printed, re.MULTILINE).groups()
        check_equal(f"{host}:{ports[port]}", nodes[0].doors["client"], "the node that kvctl asks")
    return nodes


def await_ready(nodes):
    for node in nodes:
        node.await_ready_line()
    return nodes


def divide_slots(ports):
    script = re.findall(r"```sh\n(.*?)```", section("One shard for each core"), re.DOTALL)[1]
    stubs = f'shards={SHARDS} host=127.0.0.1; kvctl() {{ echo kvctl "$@"; }}\n'
    for line in subprocess.run(["sh", "-ec", stubs + script], capture_output=True, text=True, check=True).stdout.splitlines():
        done = run_kvctl(*re.sub(r"(?<=:)\d+", lambda port: ports[port[0]], line).split()[1:])
        check_equal(done.returncode, 0, f"{line}: {done.stderr}")


def scenario_one_shard_for_each_core(lab):
    """the manual starts a shard for each core on one machine and on two; a machine that has lost its disk rejoins"""
    join = re.search(r"```toml\n(.*?)\n```", section("One shard for each core"), re.DOTALL)[1].replace("10.0.0.", "127.0.0.")
    ports, keys = {}, [f"key:{number}" for number in range(50)]

    def replies(node, command):
        done = cli(node.doors["resp"], "-h", node.doors["resp"].split(":")[0], "-c", stdin="".join(f"{command} {key}\n" for key in keys))
        return [line for line in done.stdout.decode().splitlines() if not line.startswith("-> Redirected")]

    def await_healthy(node):
        eventually(lambda: node.kvctl("shard", "status").returncode == 0, f"{node.name} reaches all shards")

    first = start_machine(lab, 1, ports)
    for node in first:
        await_healthy(node)
        check_equal(subprocess.run(node.setting("ExecReload"), capture_output=True).returncode, 0, "the check before a reload")
    shards = json.loads(first[0].ok("shard", "status", "-o", "json"))["shards"]
    check_equal([shard["slots"] for shard in shards], list(map(slots_text, equal_ranges(SHARDS))), "the slots")
    check_equal(replies(first[0], "INCR"), ["1"] * len(keys), "writes")

    def wipe(nodes):
        for node in nodes:
            node.kill()
        shutil.rmtree(nodes[0].root)

    wipe(first)
    first, second = (start_machine(lab, number, ports, join) for number in (1, 2))
    divide_slots(ports)
    for node in await_ready(first + second):
        await_healthy(node)
    check_equal(replies(second[0], "INCR"), ["1"] * len(keys), "writes on two machines")
    wipe(first)
    rebuilt = await_ready(start_machine(lab, 1, ports, join))
    for node in rebuilt:
        await_healthy(node)
    check_equal(replies(rebuilt[0], "GET"), ["1"] * len(keys), "reads at the machine that has lost its disk")
