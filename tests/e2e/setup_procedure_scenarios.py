"""The procedures of docs/operate/tls.md, users.md, migrate.md and the backup timer, run by their literal commands."""

import os
import re
import shlex
import shutil
import subprocess

import manual
from harness import BIN, check, check_contains, check_equal, eventually
from manual import section, with_names
from recovery_scenarios import ask, empty_and_join
from servers import Redis
from tls_scenarios import redis_cli

MACHINES = {"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"}
PORTS = {"client": 7001, "peer": 7002, "resp": 6380, "http": 7080}
ON_LOOPBACK = dict.fromkeys(MACHINES.values(), "127.0.0.1")


def blocks(heading):
    """The blocks of commands under a heading."""
    return [text for language, text in re.findall(r"^```(\w*)\n(.*?)^```", section(heading), re.DOTALL | re.MULTILINE) if not language]


def spans(text):
    return re.findall(r"`((?:kvctl|cat|ssh)\s[^`]+)`", text)


def shell(lab, script, names=None, stdin=""):
    done = subprocess.run(["bash", "-ec", with_names(script, names)], cwd=lab.path, input=stdin, capture_output=True, text=True,
                          timeout=120, env={**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}"})
    check_equal(done.returncode, 0, f"{script}: {done.stderr}")
    return done.stdout


def install(source, target, *files):
    for file in files:
        shutil.copy(source / file, target / "new")
        (target / "new").rename(target / file)


def start_machines(lab):
    """Each machine is a folder. Also returns the names that put the first one on loopback."""
    certificates, start, application = blocks("Three machines")
    copies = {f"{address}:tls": f"{name}/tls" for name, address in MACHINES.items()}
    shell(lab, "mkdir a b c\n" + certificates, {"scp": "cp", **copies, **ON_LOOPBACK})
    shell(lab, *spans(section("Three machines"))[:1])
    nodes = [lab.prepare(name) for name in MACHINES]
    peers = ",".join(node.doors["peer"] for node in nodes)
    for node in nodes:
        here = {",".join(f"{address}:7002" for address in MACHINES.values()): peers, "--name a": f"--name {node.name}",
                **{f"10.0.0.1:{port}": node.doors[kind] for kind, port in PORTS.items()}}
        node.command = lambda line=with_names(start, here): [BIN / "kvd", *shlex.split(line)[1:]]
        node.working_directory, node.certificate = lab.path / node.name, lab.path / "certs" / "app"
        node.launch()
    for node in nodes:
        node.await_ready_line()
    port = nodes[0].doors["resp"].split(":")[1]
    said = shell(lab, application, {"10.0.0.1:7001": nodes[0].doors["client"], "-p 6380": f"-p {port}", **ON_LOOPBACK}, "PING\n")
    check(said.startswith("PONG\n"), f"redis-cli and kvctl status: {said}")
    return nodes


def check_new_connections(nodes, when):
    """A restart makes new connections to both other members."""
    for node in nodes:
        node.restart()
        check_equal(redis_cli(node, "SET", "step", when, certificate=node.certificate), "OK", f"SET {when}")
        node.wait_converged()


def scenario_renew_a_certificate(lab):
    """three machines are set up with TLS, and a running node loads a renewed certificate"""
    a, *_ = start_machines(lab)
    renew = next(command for command in spans(section("Renew a certificate")) if "sign" in command)
    shell(lab, renew, {"NAME": "a"})
    before = a.log()
    install(lab.path / "certs" / "a", lab.path / "a" / "tls", "tls.key", "tls.crt")
    eventually(lambda: re.search(r"level=info.*certificate", a.log().removeprefix(before)), "a loads the files")
    check_new_connections([a], "after the renewal")


def scenario_rotate_the_ca(lab):
    """nodes and clients connect after each step of a rotation of the CA, and the old certificates end with the last one"""
    nodes = start_machines(lab)
    create, concatenate, sign, show = spans(section("Rotate the CA"))
    app = lab.path / "certs" / "app"
    stolen = shutil.copytree(app, lab.path / "stolen")
    folders = [app, *(lab.path / name / "tls" for name in MACHINES)]
    shell(lab, f"{create}\n{concatenate}")
    for folder in (*folders, stolen):
        shutil.copy(lab.path / "both.crt", folder / "ca.crt")
    check_new_connections(nodes, "with both CAs")
    check_contains(shell(lab, show), "127.0.0.1", "the hosts of the old certificate")
    for node in nodes:
        shell(lab, sign, {"sign a": f"sign {node.name}", **ON_LOOPBACK})
        install(lab.path / "new" / node.name, lab.path / node.name / "tls", "tls.key", "tls.crt")
        check_new_connections([node], f"with a new certificate at {node.name}")
    shell(lab, sign, {"a 10.0.0.1": "--client app"})
    install(lab.path / "new" / "app", app, "tls.key", "tls.crt")
    check_equal(redis_cli(nodes[0], "PING", certificate=stolen), "PONG", "an old certificate before the last step")
    for folder in folders:
        install(lab.path / "new", folder, "ca.crt")
    for node in nodes:
        eventually(lambda n=node: redis_cli(n, "PING", certificate=stolen) != "PONG", f"{node.name} rejects an old certificate")
    check_new_connections(nodes, "with the new CA alone")


def scenario_create_users(lab):
    """the users of the manual have their permissions at every node, and the operator regains access"""
    a, b = lab.cluster("a", "b")
    (create,) = blocks("Create users")
    check_equal(shell(lab, create, {"6380": a.doors["resp"].split(":")[1]}), "OK\n" * 4, "the replies")
    eventually(lambda: "NOAUTH" in redis_cli(b, "GET", "app:k"), "b asks for a login")
    app = "--user", "app", "--pass", "another one", "--no-auth-warning"
    check_equal(redis_cli(b, *app, "SET", "app:k", "v"), "OK", "a key of the application")
    check_contains(redis_cli(b, *app, "SET", "k", "v"), "NOPERM", "another key")
    b.ok("--user", "prometheus", "health", env={"KVCTL_PASSWORD": "a third one"})
    (lab.path / "password").write_text("a new secret\n")
    flag = re.search(r"`(--\S+ FILE)`", section("Regain access"))[1]
    b.restart(*with_names(flag, {"FILE": lab.path / "password"}).split())
    eventually(lambda: redis_cli(a, "-a", "a new secret", "--no-auth-warning", "GET", "app:k") == "v", "the password works at a")


def scenario_backup_timers(lab):
    """each command for a timer makes backups that restore"""
    a = lab.node("a")
    *timers, verify = manual.commands(section("Back up"))
    check_equal(len(timers), 2, "commands for a timer")
    for number, timer in enumerate(timers):
        names = {"DIR": lab.path / f"backups{number}"}
        for _ in range(2):
            ask(a, "INCR n")
            manual.run(a, timer, names)
        manual.run(a, verify, names)
        empty_and_join(a).ok("restore", names["DIR"])
        check_equal(a.ok("get", "n"), str(2 * number + 2), timer)


def scenario_import_and_go_back(lab):
    """the imports of the manual's table bring the data, and the export takes it back"""
    a = lab.node("a")
    (lab.path / "people.csv").write_text("id,name\n7,Ann\n")
    with Redis("--appendonly", "yes") as source:
        names = {"kvctl": f"kvctl -n {a.doors['client']}", "redis.example:6379": source.address, "ssh old ": "", "\\|": "|",
                 "/var/lib/redis": source.directory}
        cli = f"redis-cli -u redis://{source.address}"
        shell(lab, f"{cli} SET user:7 v; {cli} SAVE; cp {source.directory}/dump.rdb .; gzip -k dump.rdb")
        imports = [command for command in spans(section("Migrate from Redis")) if command != "kvctl import" and "ANY-NODE" not in command]
        check_equal(len(imports), 5, "commands of the table")
        for command in imports:
            ask(a, "FLUSHALL")
            shell(lab, command, names)
            check_equal(ask(a, "EXISTS user:7"), [1], command)
        wait, export = spans(section("Go back"))
        for command in wait, f"{cli} FLUSHALL", export:
            shell(lab, command, {**names, "ADDRESS": source.address})
        check_equal(shell(lab, f"{cli} HGET user:7 name"), "Ann\n", "the exported hash")
