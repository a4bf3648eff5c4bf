"""Backups that run by themselves: the timer, the CronJob, the copy to S3, pruning, and the age of the last backup."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess

from backup_scenarios import ask_all, redis, restored
from harness import BIN, HANG_TIMEOUT, ROOT, check, check_contains, check_equal, eventually, free_address, need_program, run_kvctl
from helm_scenarios import KEYS, redis_cli, render, secret_of
from pods import Container, Network, Region
from servers import current_server
from shards import ask
from systemd_scenarios import UNITS, settings
from tutorial_scenarios import blocks
from undo_scenarios import before_flush, now

PAGE = ROOT / "docs/operate/scheduled-backups.md"


@contextlib.contextmanager
def s3_server(lab):
    """Yields the URL of rclone's S3 server. Its bucket `backups` is the folder s3/backups."""
    (lab.path / "s3/backups").mkdir(parents=True)
    address = free_address()
    host, port = address.split(":")

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) == 0

    command = [current_server("rclone-1.73"), "serve", "s3", lab.path / "s3", "--addr", address, "--auth-key", "ACCESS_KEY,SECRET_KEY"]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as server:
        try:
            eventually(listens, "the S3 server listens")
            yield f"http://{address}"
        finally:
            server.kill()


def names_in(directory):
    return sorted(str(file.relative_to(directory)) for file in directory.rglob("*") if file.is_file())


def run_service(directory, environment):
    """Runs ExecStart and ExecStartPost as systemd does. Returns the result of the last command that ran."""
    unit = dict(settings("kvctl-backup.service"))
    environment = dict([shlex.split(unit["Environment"])[0].split("=", 1)]) | environment
    for line in unit["ExecStart"], unit["ExecStartPost"]:
        line = line.replace("/usr/bin/", f"{BIN}/").replace("/var/backups/starling", str(directory))
        words = shlex.split(line.replace(" $BACKUP_OPTIONS", " " + environment["BACKUP_OPTIONS"]).replace("$$", "$"))
        done = subprocess.run(words, env=environment, capture_output=True, text=True, timeout=HANG_TIMEOUT)
        if done.returncode != 0:
            break
    return done


def scenario_the_timer_and_s3(lab):
    """the service with the manual's settings copies backups to S3, a lost disk destroys no copy, and the copy undoes a flush"""
    need_program("systemd-analyze", "systemd")
    units = [lab.path / "kvctl-backup.service", lab.path / "kvctl-backup.timer"]
    for unit in units:
        unit.write_text((UNITS / unit.name).read_text().replace("/usr/bin/kvctl", str(BIN / "kvctl")))
        check_contains(blocks(PAGE, "sh")[0], unit.name, "the commands of the page")
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", *units], capture_output=True, text=True, timeout=60)
    check_equal((done.returncode, [line for line in done.stderr.splitlines() if "kvctl-backup" in line]), (0, []), "findings of systemd")
    (retention,) = re.findall(r'^feed-retention = "(.*)"', (UNITS / "kvd.toml").read_text(), re.MULTILINE)
    check_contains(PAGE.read_text(), f'`feed-retention = "{retention}"`', "the page")
    a, directory, bucket = lab.node("a", "--feed-retention", retention), lab.path / "backups", lab.path / "s3/backups/starling"
    rclone = pathlib.Path(current_server("rclone-1.73"))
    environment = {"PATH": f"{BIN}:{rclone.parent}:{os.defpath}", "KVCTL_NODE": a.doors["client"], "HOME": str(lab.path)}
    ask(a, "SET", "first", 1)
    check_equal(run_service(directory, environment).returncode, 0, "exit code without backup.env")
    with s3_server(lab) as url:
        environment |= dict(word.split("=", 1) for word in shlex.split(blocks(PAGE, "ini")[0].replace("https://s3.example", url)))
        ask(a, "SET", "second", 1)
        done = run_service(directory, environment)
        check_equal((done.returncode, len(names_in(directory))), (0, 2), done.stderr)
        check_equal(names_in(bucket / "current"), saved := names_in(directory), "the copy")
        ask_all(redis(a), ["SET", "third", 1], ["FLUSHALL"])
        subprocess.run(["sh", "-ec", blocks(PAGE, "sh")[1]], cwd=lab.path, env=environment, check=True, capture_output=True)
        check_equal(ask(a, "DBSIZE"), 2, "keys of the fetched backup")
        a.ok("backup", lab.path / "undo.backup", "--from", lab.path / "fetched", *before_flush(a))
        check_equal(restored(a, lab.path / "undo.backup")["restored"], 1, "keys that only the log had")
        shutil.rmtree(directory)
        eventually(lambda: run_service(directory, environment).returncode == 0 and names_in(bucket / "deleted"), "a sync of a new disk")
        check_equal(set(saved) - {os.path.basename(name) for name in names_in(bucket)}, set(), "copies that are lost")
        wrong = environment | {"RCLONE_CONFIG_S3_SECRET_ACCESS_KEY": "wrong", "RCLONE_RETRIES": "1"}
        check(run_service(directory, wrong).returncode != 0, "the service succeeds although the upload has failed")


def scenario_the_cron_job(lab):
    """the chart's CronJob backs up two shards and copies them to S3, and a Job like it undoes a flush"""
    values = "newCluster=true,members=1,tls.enabled=false,flags.memory=64M,backup.schedule=@daily,backup.rclone.remote=s3:backups/starling"
    manifests = render("--set", values)
    with s3_server(lab) as url:
        remote = f"[s3]\ntype = s3\nprovider = Other\nendpoint = {url}\naccess_key_id = ACCESS_KEY\nsecret_access_key = SECRET_KEY\n"
        region = Region(Network(lab), {"starling-password": secret_of(lab, "password", "password", "secret"),
                                       "starling-rclone": secret_of(lab, "rclone", "rclone.conf", remote)})
        region.apply(manifests)
        region.run_jobs()
        region.await_ready()
        first = region.pods["starling-s1-0"]
        eventually(lambda: not json.loads(first.kvctl("shard", "status", "-o", "json").stdout)["problems"], "the shards meet")
        region.run_jobs(region.cron_jobs)
    (job,) = region.cron_jobs
    container = Container(region, "job", job, job["spec"]["initContainers"][0])
    volume, login = container.mounts["/var/backups"], ["--pass", "secret", "--no-auth-warning"]
    check_equal((len(names_in(volume)), names_in(lab.path / "s3/backups/starling/current")), (3, names_in(volume / "starling")), "the copy")
    check_contains(first.container.words, "--feed-retention=48h", "the flags of a pod")
    redis_cli(region, [f"SET {key} 1" for key in KEYS], *login)
    until, kvctl = now(), container.words[:container.words.index("backup")]
    for pod in region.pods.values():
        pod.ok("redis", "FLUSHALL")
    for words in ("backup", volume / "undo", "--from", volume / "starling", "--until", until), ("restore", volume / "undo"):
        done = container.run(*kvctl, *words)
        check_equal(done.returncode, 0, done.stderr)
    check_equal(redis_cli(region, [f"GET {key}" for key in KEYS], *login), ["1"] * len(KEYS), "the keys")


def scenario_pruning_after_a_flush(lab):
    """--keep 2 spares and names the last backup before a flush, of either kind, but none before a smaller fall"""
    for kind in [], ["--files"]:
        a, directory = lab.node(f"a{len(kind)}"), lab.path / f"backups{len(kind)}"

        def back_up():
            done = a.kvctl("backup", directory, "--keep", "2", "--full", *kind)
            check_equal(done.returncode, 0, done.stderr)
            return done

        ask(a, "MSET", *range(400))
        back_up()
        ask(a, "DEL", *range(0, 200, 2))
        good = [back_up() for _ in range(3)][-1].stdout.split(":")[0]
        check_equal(len(names_in(directory)), 2, "backups after half of the keys went")
        ask_all(redis(a), ["FLUSHALL"], ["SET", "new", 1])
        notes = [back_up() for _ in range(10)][-1].stderr
        check_contains(notes, f"--keep spares {good}", "the note")
        check_equal((len(names_in(directory)), restored(a, good)["restored"]), (3, 100), "backups, and keys of the spared one")


def scenario_the_age_outlives_its_node(lab):
    """the other members keep the age of the last backup when the node that made it is lost"""
    a, b, c = lab.cluster("a", "b", "c")
    c.ok("backup", lab.path / "backups")
    c.kill()
    for node in a, b:
        eventually(lambda: 'starling_last_backup_age_seconds{shard=""}' in node.metrics(), f"{node.name} has the age")


def scenario_backup_list(lab):
    """`backup list` writes no backup, and names the command that lists them"""
    command = [BIN / "kvctl", "-n", lab.node("a").doors["client"], "backup"]
    done = subprocess.run([*command, "list"], cwd=lab.path, capture_output=True, text=True, timeout=HANG_TIMEOUT)
    check_equal((done.returncode, (lab.path / "list").exists()), (2, False), "exit code and directory")
    check_contains(done.stderr, "kvctl backup verify DIR", "the refusal")
    subprocess.run([*command, "./list"], cwd=lab.path, capture_output=True, check=True, timeout=HANG_TIMEOUT)
    check_contains(run_kvctl("backup", "verify", lab.path / "list").stdout, "valid", "a directory of that name")
