"""The configuration file, SIGHUP, CONFIG SET, and what systemd is told."""

import os
import re
import signal
import socket
import subprocess

from certificates import Authority
from harness import BIN, PATIENCE, check, check_contains, check_equal, eventually, need_redis_py


def redis_of(node):
    host, port = node.doors["resp"].rsplit(":", 1)
    return need_redis_py().Redis(host, int(port), decode_responses=True)


def scenario_reload(lab):
    """SIGHUP takes over the keys that can change while the node runs, and names the others"""
    file = lab.path / "kvd.toml"
    file.write_text("max-clients = 50\nconflict-lines = 10\n")
    node = lab.node("a", "--config", file)
    redis = redis_of(node)
    check_equal(redis.config_get("maxclients"), {"maxclients": "50"}, "the value of the file")

    file.write_text("max-clients = 60\nconflict-lines = 20\nsync = 'always'\naway-limit = 5\n")
    node.process.send_signal(signal.SIGHUP)
    eventually(lambda: redis.config_get("maxclients") == {"maxclients": "60"}, "the new value counts")
    check_equal(redis.config_get("away-limit"), {"away-limit": "5"}, "a second one")
    check_equal(redis.config_get("appendfsync"), {"appendfsync": "always"}, "a third one")
    log = re.findall('msg="new settings".*', node.log())
    check_equal(log, ['msg="new settings" changed="sync max-clients away-limit" after_restart=conflict-lines'], "the log")
    syncs = node.metrics()["starling_log_syncs_total"]
    for number in range(10):
        redis.set("k", number)
    eventually(lambda: node.metrics()["starling_log_syncs_total"] >= syncs + 10, "each write was synced")

    redis.config_set("maxclients", 70)
    redis.config_rewrite()
    wanted = "max-clients = 70\nconflict-lines = 20\nsync = 'always'\naway-limit = 5\n"
    check_equal(file.read_text(), wanted, "the file after CONFIG REWRITE")
    redis.config_set("maxclients", 60)
    redis.execute_command("CONFIG", "SET", "notify-keyspace-events", "Ex", "slowlog-max-len", "7", "lua-time-limit", "9")
    redis.config_rewrite()
    check_contains(file.read_text(), 'notify-keyspace-events = "Ex"', "the file")
    node.restart()
    redis = redis_of(node)
    for name, value in (("notify-keyspace-events", "xE"), ("slowlog-max-len", "7"), ("busy-reply-threshold", "9")):
        check_equal(redis.config_get(name), {name: value}, f"{name} after a restart")

    file.write_text("max-clients = 70\nmemmory = 1\n")
    node.process.send_signal(signal.SIGHUP)
    eventually(lambda: "did you mean memory?" in node.log(), "the mistake is in the log")
    check("lists all flags" not in node.log(), "the log has the advice for a terminal")
    check_equal(redis.config_get("maxclients"), {"maxclients": "60"}, "a file with a mistake changes nothing")


def scenario_config_set(lab):
    """CONFIG SET changes the same settings, all or none"""
    node = lab.node("a", "--max-clients", "2")
    redis = redis_of(node)
    redis.config_set("maxclients", 50)
    redis.config_set("appendfsync", "no")
    redis.execute_command("CONFIG", "SET", "output-limit", "8M", "log-budget", "1G", "slowlog-max-len", "7", "overload", "wait")
    found = redis.config_get("*")
    for name, value in {
        "maxclients": "50",
        "appendfsync": "no",
        "output-limit": str(8 << 20),
        "log-budget": str(1 << 30),
        "slowlog-max-len": "7",
        "overload": "wait",
    }.items():
        check_equal(found[name], value, name)
    others = [redis_of(node) for _ in range(5)]
    check(all(other.ping() for other in others), "more clients than at the start")
    try:
        redis.execute_command("CONFIG", "SET", "maxclients", "60", "log-budget", "much")
        check(False, "a wrong value is refused")
    except need_redis_py().ResponseError as error:
        check_contains(str(error), 'log-budget "much" is not a size', "the error")
    check_equal(redis.config_get("maxclients"), {"maxclients": "50"}, "nothing of it counts")
    try:
        redis.config_set("appendfsync", "bad")
        check(False, "a wrong mode is refused")
    except need_redis_py().ResponseError as error:
        check_contains(str(error), "allowed: no, everysec, always", "the error")


def scenario_rewrite(lab):
    """CONFIG REWRITE writes only the changes of CONFIG SET, keeps mark and line ends, and leaves a file with a mistake alone"""
    file = lab.path / "kvd.toml"
    file.write_bytes(b"\xef\xbb\xbfmax-clients = 50\r\naway-limit = 5\r\njoin = []\r\nlog-budget = '1g'\r\n")
    node = lab.node("a", "--config", file, "--slowlog-max-len", "9")
    redis = redis_of(node)
    edited = file.read_bytes().replace(b"away-limit = 5", b"away-limit = 6")
    file.write_bytes(edited)
    redis.execute_command("CONFIG", "SET", "maxclients", "70", "appendfsync", "ALWAYS")
    redis.config_rewrite()
    check_equal(file.read_bytes(), edited.replace(b"50", b"70") + b'sync = "always"\r\n', "the file")
    file.write_text("")
    redis.config_set("away-limit", 7)
    redis.config_rewrite()
    check_equal(file.read_text(), "away-limit = 7\n", "a file that was empty")
    file.write_text("memmory = 1\n")
    redis.config_set("away-limit", 8)
    try:
        redis.config_rewrite()
        check(False, "a file with a mistake is refused")
    except need_redis_py().ResponseError as error:
        check_contains(str(error), "did you mean memory?", "the error")
    check_equal(file.read_text(), "memmory = 1\n", "a file with a mistake")


def scenario_rewrite_spares_files(lab):
    """CONFIG REWRITE refuses a file with a wrong value, and leaves a draft beside the file alone"""
    file, draft = lab.path / "kvd.toml", lab.path / "kvd.toml.new"
    file.write_text("")
    file.chmod(0o640)
    draft.write_text("draft")
    node = lab.node("a", "--config", file)
    node.ok("redis", "CONFIG", "SET", "maxclients", "70")
    node.ok("redis", "CONFIG", "REWRITE")
    check_equal((file.read_text(), file.stat().st_mode & 0o777, draft.read_text()), ("max-clients = 70\n", 0o640, "draft"), "the files")
    file.write_text("log-budget = 'lots'\n")
    check_contains(node.fails(1, "redis", "CONFIG", "REWRITE"), "kvd could not start with the result", "a wrong value")


def scenario_reload_during_the_start(lab):
    """a SIGHUP that comes before the node is ready takes effect"""
    pipe, file = lab.path / "password", lab.path / "kvd.toml"
    os.mkfifo(pipe)
    file.write_text("max-clients = 11\n")
    node = lab.prepare("a", "--config", file, "--default-password-file", pipe)
    node.launch()
    with open(pipe, "w") as password:  # the node has read its configuration, and waits here
        file.write_text("max-clients = 22\n")
        node.process.send_signal(signal.SIGHUP)
        password.write("secret\n")
    node.await_ready_line()
    eventually(lambda: 'msg="new settings" changed=max-clients' in node.log(), "the new value counts")


def scenario_check_of_files(lab):
    """--check-config reads certificates, password and users, and names the remedy for UTF-16"""
    def checked(code, *flags):
        done = subprocess.run([BIN / "kvd", "--check-config", "--data", lab.path / "a", *flags], capture_output=True, text=True, timeout=60)
        check_equal(done.returncode, code, f"--check-config {flags}: {done.stderr}")
        return done.stderr

    (lab.path / "link").symlink_to("nowhere")
    for data in (BIN / "kvd", f"{BIN}/kvd/", lab.path / "link"):
        done = subprocess.run([BIN / "kvd", "--check-config", "--data", data], capture_output=True, text=True, timeout=60)
        check_contains(done.stderr, "is no directory", f"--data {data}")
    file = lab.path / "file"
    for flag in ("--acl-file", "--default-password-file"):
        check_contains(checked(2, flag, file), "No such file", flag)
    check_contains(checked(2, "--tls-cert", file, "--tls-key", file, "--tls-ca", file), "TLS: ", "missing certificates")
    file.write_text("user ann on >secret ~* +nonsense\n")
    check_contains(checked(2, "--acl-file", file), "'+nonsense'", "a wrong rule")
    file.write_text("user ann on >secret >old <old ~* +get\n")
    checked(0, "--acl-file", file, "--default-password-file", file, *Authority(lab).flags("a"))
    file.write_text("max-clients = 5\n", encoding="utf-16")
    for flag in ("--config", "--acl-file", "--default-password-file"):
        check_contains(checked(2, flag, file), "save it as UTF-8", flag)
    check(not (lab.path / "a").exists(), "the check has made the data directory")


def scenario_service_manager(lab):
    """systemd is told when the node is ready, reads its file again, and stops"""
    file = lab.path / "kvd.toml"
    file.write_text("")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(lab.path / "notify"))
        manager.settimeout(PATIENCE)
        node = lab.prepare("a", "--config", file)
        node.environment["NOTIFY_SOCKET"] = str(lab.path / "notify")

        def told():
            while True:
                state = manager.recv(100).decode()
                if state != "WATCHDOG=1":
                    return state

        node.start()
        check_equal(told(), "READY=1", "after the start")
        node.process.send_signal(signal.SIGHUP)
        check_equal([told(), told()], ["RELOADING=1", "READY=1"], "after SIGHUP")
        check_equal(manager.recv(100), b"WATCHDOG=1", "each second")
        node.stop()
        check_equal(told(), "STOPPING=1", "at the end")
