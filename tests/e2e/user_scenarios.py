"""Users: one cluster on three machines with mutual TLS, logins of every kind of client, and changes that nodes make apart."""

import base64
import contextlib
import hashlib
import json
import os
import random
import select
import shutil
import socket
import ssl
import subprocess
import time

from certificates import Authority
from harness import check, check_contains, check_equal, check_in_time, count_up, eventually, free_address, need_program, need_redis_py
from harness import tls_environment
from node_client_scenarios import installed
from packet_network import PacketNetwork
from resp_client import OK, Closed, Connection, is_error
from semantics_scenarios import converge
from tls_scenarios import redis_cli, redis_py


def password_file(lab, text="top"):
    file = lab.path / f"password-{text}"
    file.write_text(text + "\n")
    return file


def connection(node, *login):
    """A Redis client without TLS, logged in."""
    client = Connection(node.doors["resp"], 2)
    if login:
        check_equal(client.ask(b"AUTH", *login), OK, f"AUTH {login[0]}")
    return client


def status_for(node, password):
    return json.loads(node.ok("status", "--no-digest", "-o", "json", env={"KVCTL_USER": "default", "KVCTL_PASSWORD": password}))


def error_of(reply):
    check(is_error(reply), f"an error, not {reply}")
    return reply[1].decode()


def login_by_environment(user, password, base=None):
    return {**(base or {}), "KVCTL_USER": user, "KVCTL_PASSWORD": password}


def page(node, path, *login):
    """The status of a page over HTTPS, asked with the certificate of the node's client and perhaps a user."""
    host, port = node.doors["http"].split(":")
    context = ssl.create_default_context(cafile=node.certificate / "ca.crt")
    context.load_cert_chain(node.certificate / "tls.crt", node.certificate / "tls.key")
    token = base64.b64encode(":".join(login).encode()).decode()
    header = f"Authorization: Basic {token}\r\n" if login else ""
    with socket.create_connection((host, int(port)), 10) as raw, context.wrap_socket(raw, server_hostname=host) as secure:
        secure.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n{header}Connection: close\r\n\r\n".encode())
        return int(secure.recv(4096).split()[1])


def scenario_three_machines_with_users(lab):
    """three machines with TLS and users: every client logs in at every node, and each refusal says why at both ends"""
    network = PacketNetwork(lab, seed=2)
    network.authority = Authority(lab)
    a = network.prepare("a", "--default-password-file", password_file(lab)).start()
    nodes = [a, *(network.prepare(name, join=[a]).start() for name in ("b", "c"))]
    b, c = nodes[1:]
    admin = need_redis_py().Redis(host=a.doors["resp"].split(":")[0], port=int(a.doors["resp"].split(":")[1]), password="top", ssl=True,
                                  ssl_ca_certs=str(a.certificate / "ca.crt"), ssl_certfile=str(a.certificate / "tls.crt"),
                                  ssl_keyfile=str(a.certificate / "tls.key"))
    admin.execute_command("ACL", "SETUSER", "app", "on", ">pw", "~app:*", "&news", "+@all", "-del", "-@admin")
    admin.execute_command("ACL", "SETUSER", "prometheus", "on", ">watch", "+crdt.status")

    # redis-cli, redis-py, ioredis and node-redis, the client library with kvctl, and HTTPS.
    def logged_in(node):
        return redis_cli(node, "--user", "app", "--pass", "pw", "--no-auth-warning", "SET", "app:k", "v", certificate=node.certificate)
    for node in nodes:
        eventually(lambda n=node: logged_in(n) == "OK", f"the user is known on {node.name}")
        client = redis_py(node, node.certificate)
        client.connection_pool.connection_kwargs.update(username="app", password="pw")
        check_equal(client.get("app:k"), b"v", f"redis-py at {node.name}")
    tls = tls_environment(c.certificate)
    by_kvctl = login_by_environment("app", "pw", tls)
    check_equal(c.kvctl("get", "app:k", env=by_kvctl).stdout.strip(), "v", "kvctl with the password in its environment")
    file = password_file(lab, "pw")
    check_equal(c.kvctl("--user", "app", "--password-file", file, "get", "app:k", env=tls).stdout.strip(), "v", "kvctl with a file")
    program = installed() / "tls.mjs"
    done = subprocess.run(["node", program, b.doors["resp"], b.certificate, "app", "pw"], capture_output=True, text=True, timeout=60)
    check_equal(done.stdout, "ok\n", f"tls.mjs: {done.stderr}")
    eventually(lambda: page(b, "/metrics", "prometheus", "watch") == 200, "/metrics for a user with the right")

    # Refused logins and commands, with the reason at the client and at the node.
    check_contains(redis_cli(b, "PING", certificate=b.certificate), "NOAUTH", "no login")
    check_contains(redis_cli(b, "--user", "app", "--pass", "no", "PING", certificate=b.certificate), "WRONGPASS", "a wrong password")
    for words, why in ((("DEL", "app:k"), "no permissions to run the 'del' command"), (("GET", "k"), "one of the keys"),
                       (("PUBLISH", "olds", "x"), "one of the channels"), (("CONFIG", "GET", "port"), "'config|get' command")):
        told = redis_cli(b, "--user", "app", "--pass", "pw", "--no-auth-warning", *words, certificate=b.certificate)
        check_contains(told, why, " ".join(words))
    for environment, words, why in (
            (tls, ("get", "app:k"), "this cluster has users: log in"),
            (login_by_environment("app", "no", tls), ("get", "app:k"), "wrong user or password"),
            (by_kvctl, ("get", "k"), "no permission to use the key 'k' with GET"), (by_kvctl, ("del", "app:k"), "no permission to run DEL"),
            (by_kvctl, ("status",), "no permission to run CRDT.STATUS")):
        refused = c.kvctl(*words, env=environment)
        check_equal(refused.returncode, 7, f"kvctl {words}")
        check_contains(refused.stderr, why, f"kvctl {words}")
    check_equal([page(b, path) for path in ("/livez", "/readyz", "/health", "/metrics")], [200, 200, 401, 401], "pages without a user")
    check_equal(page(b, "/health", "app", "pw"), 401, "/health for a user without the right")
    check_equal(page(b, "/health", "app", "no"), 401, "/health with a wrong password")
    check_contains(b.log(), "reason=login", "the log of b")
    check_contains(c.log(), "door=client reason=login", "the log of c")
    for node, objects in ((b, ("olds", "HTTP")), (c, ("HELLO", "crdt.status"))):
        denied = redis_cli(node, "--pass", "top", "--no-auth-warning", "ACL", "LOG", "100", certificate=node.certificate)
        for name in objects:
            check_contains(denied, name, f"ACL LOG of {node.name}")


def scenario_changes_apart(lab):
    """a removal holds against a grant that is made meanwhile, ends connections on every node, and reaches a node that was away"""
    a, b, c = lab.cluster("a", "b", "c", flags=["--allow-faults"])
    admin = connection(a)
    for name in (b"x", b"y"):
        admin.ask(b"ACL", b"SETUSER", name, b"on", b">pw", b"~*", b"+@all")
    for node in (b, c):
        eventually(lambda n=node: n.kvctl("get", "k", env=login_by_environment("y", "pw")).returncode == 3, f"{node.name} knows the users")
    at_b = connection(b, b"x", b"pw")
    c.stop()
    a.ok("partition")
    check_equal(admin.ask(b"ACL", b"DELUSER", b"x"), 1, "DELUSER on one side")
    admin.ask(b"ACL", b"SETUSER", b"y", b"-set")
    connection(b).ask(b"ACL", b"SETUSER", b"x", b"+@all", b"allchannels")
    connection(b).ask(b"ACL", b"SETUSER", b"y", b"-get", b"+set")
    check_equal(at_b.ask(b"PING"), (b"+", b"PONG"), "the other side goes on with the user")
    a.ok("heal")
    c.start()
    converge(a, b, c)
    for node in (a, b, c):
        eventually(lambda n=node: connection(n).ask(b"ACL", b"USERS") == [b"default", b"y"], f"{node.name} has removed the user")
        check_contains(error_of(connection(node, b"y", b"pw").ask(b"SET", b"k", b"v")), "'set' command", f"{node.name}: what a revoked")
        check_contains(error_of(connection(node, b"y", b"pw").ask(b"GET", b"k")), "'get' command", f"{node.name}: what b revoked")

    def has_ended():
        try:
            at_b.ask(b"PING")
            return False
        except (OSError, Closed):
            return True
    eventually(has_ended, "the connection of the removed user at b ends")


def scenario_revocation_of_an_unseen_grant(lab):
    """a revocation holds although its node has not seen the grant, so that it changes nothing there"""
    a, b = lab.cluster("a", "b")
    connection(a).ask(b"ACL", b"SETUSER", b"x", b"on", b">pw", b"~*", b"+get")
    converge(a, b)
    a.ok("partition")
    connection(a).ask(b"ACL", b"SETUSER", b"x", b"+flushall")
    check_equal(connection(b).ask(b"ACL", b"SETUSER", b"x", b"-flushall"), OK, "the revocation")
    a.ok("heal")
    converge(a, b)
    for node in a, b:
        eventually(lambda: is_error(connection(node, b"x", b"pw").ask(b"FLUSHALL")), f"{node.name} refuses FLUSHALL")


def scenario_user_that_is_created_again(lab):
    """the connections of a removed user end also at a node that gets its successor at the same moment"""
    a, b = lab.cluster("a", "b")
    admin = connection(a)
    admin.ask(b"ACL", b"SETUSER", b"x", b"on", b">leaked", b"+ping")
    converge(a, b)
    old = connection(b, b"x", b"leaked")
    admin.send([[b"MULTI"], [b"ACL", b"DELUSER", b"x"], [b"ACL", b"SETUSER", b"x", b"on", b"nopass", b"+ping"], [b"EXEC"]])
    check_equal([admin.read() for _ in range(4)][-1], [1, OK], "the removal and the new user")
    converge(a, b)

    def has_ended():
        with contextlib.suppress(OSError, Closed):
            return not old.ask(b"PING")
        return True
    eventually(has_ended, "the old connection at b ends")


def scenario_way_in(lab):
    """locked out: a restart with --default-password-file lets the operator in again; a users file of Redis is taken over"""
    file = lab.path / "users.acl"
    digest = hashlib.sha256(b"password").hexdigest()
    file.write_text(f"# the shop\nuser default off\n  #user old on nopass\nuser bob on #{digest} ~* +@all\n")
    file.chmod(0o644)
    a = lab.node("a", "--acl-file", file)
    check_contains(a.log(), "every user of this machine can read the passwords", "the log")
    check_contains(error_of(connection(a).ask(b"PING")), "NOAUTH", "default is off")
    check_equal(connection(a, b"bob", b"password").ask(b"ACL", b"WHOAMI"), b"bob", "a user of the file")
    a.stop()
    a.start("--default-password-file", password_file(lab))
    check_equal(connection(a, b"top").ask(b"ACL", b"WHOAMI"), b"default", "the way in")


def scenario_an_answer_that_nobody_took(lab):
    """a client that asks for /metrics with a password and leaves lets no other one in"""
    a = lab.node("a")
    connection(a).ask(b"ACL", b"SETUSER", b"watch", b"on", b">pw", b"+crdt.status")
    connection(a).ask(b"ACL", b"SETUSER", b"default", b">x")
    token = base64.b64encode(b"watch:pw")

    def ask(header=b""):
        client = a.connect("http")
        client.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\n" + header + b"\r\n")
        return client

    def status(client):
        with client:
            return int(client.recv(64).split()[1])

    login = b"Authorization: Basic " + token + b"\r\n"
    eventually(lambda: (status(ask(login)), status(ask())) == (200, 401), "only the user sees the page")
    let_in = 0
    for _ in range(300):
        ask(login).close()
        let_in += status(ask()) == 200
    check_equal(let_in, 0, "strangers who saw the page")


def scenario_slow_logins(lab):
    """fifty wrong logins at once neither hold up other clients nor the login of another address"""
    a = lab.node("a")
    connection(a).ask(b"ACL", b"SETUSER", b"x", b"on", b">pw", b"~*", b"+@all")
    other = connection(a)
    guesses = [Connection(a.doors["resp"], 2) for _ in range(50)]
    for number, guess in enumerate(guesses):
        guess.socket.sendall(b"AUTH x wrong%d\r\n" % number)
    slowest = 0
    for _ in range(200):
        begin = time.monotonic()
        check_equal(other.ask(b"PING"), (b"+", b"PONG"), "PING")
        slowest = max(slowest, time.monotonic() - begin)
        time.sleep(0.002)
    check_in_time(slowest < 0.2 * float(os.environ.get("STARLING_SLOWER", "1")), f"another client waited {slowest:.3f} s")
    host, port = a.doors["resp"].split(":")
    with socket.create_connection((host, int(port)), 10, source_address=("127.0.0.2", 0)) as elsewhere:
        elsewhere.sendall(b"AUTH x pw\r\n")
        check_equal(elsewhere.recv(100), b"+OK\r\n", "the right password from another address")
    answered = len(select.select([guess.socket for guess in guesses], [], [], 0)[0])
    check(answered < 25, f"the right password was checked after {answered} wrong ones")
    eventually(lambda: a.metrics().get('starling_rejected_total{door="resp",reason="login"}', 0) >= 5, "they are counted")
    check(count_up(a) == 0, "no member")


def scenario_unread_errors(lab):
    """a client that has to log in, and neither does nor reads the errors, is closed at 16 KiB; an idle one after the time for a login"""
    a = lab.node("a", "--default-password-file", password_file(lab), "--hello-timeout-ms", "2000")
    deaf, idle = Connection(a.doors["resp"], 2), Connection(a.doors["resp"], 2)
    deaf.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)

    def goes_on():
        try:
            deaf.socket.sendall(b"GET k\r\n" * 1000)
            return True
        except OSError:
            return False
    eventually(lambda: not goes_on(), "the deaf client is closed")
    eventually(lambda: idle.socket.recv(100) == b"", "the idle client is closed")
    check_contains(a.log(), "no login came in time", "the log")


def scenario_redis_with_tls(lab):
    """kvctl export and import reach a Redis with TLS, certificates and a user"""
    authority = Authority(lab)
    directory, address = authority.sign("redis"), free_address()
    command = ["redis-server", "--bind", "127.0.0.1", "--port", "0", "--tls-port", address.split(":")[1], "--save", "", "--dir", lab.path,
               "--tls-cert-file", directory / "tls.crt", "--tls-key-file", directory / "tls.key",
               "--tls-ca-cert-file", directory / "ca.crt",
               "--requirepass", "secret"]
    need_program("redis-server", "redis-server")
    redis = subprocess.Popen(command, stdout=subprocess.DEVNULL)
    try:
        a = lab.node("a")
        a.ok("set", "k", "v")
        files = ["--redis-ca", authority.client / "ca.crt", "--redis-cert", authority.client / "tls.crt",
                 "--redis-key", authority.client / "tls.key"]
        there = f"rediss://default@{address}"
        login = {"REDISCLI_AUTH": "secret"}
        eventually(lambda: a.kvctl("export", "--to-redis", there, *files, env=login).returncode == 0, "export to Redis")
        b = lab.node("b")
        b.ok("import", "--from-redis", there, *files, env=login)
        check_equal(b.ok("get", "k"), "v", "the value after the way through Redis")
        check_contains(b.fails(1, "import", "--from-redis", there, *files, env={"REDISCLI_AUTH": "no"}), "WRONGPASS", "a wrong password")
        b.fails(1, "import", "--from-redis", there, *files[:2], env=login)  # without a certificate
    finally:
        redis.terminate()
        redis.wait()


def categories(connection):
    """The ACL categories of every command that a server has, subcommands too."""
    def named(facts):
        yield facts[0].decode(), sorted(category[-1] if isinstance(category, tuple) else category for category in facts[6])
        for subcommand in facts[9]:
            yield from named(subcommand)

    return dict(pair for facts in connection.ask(b"COMMAND") for pair in named(facts))


def scenario_categories_of_redis(lab):
    """every command is in the ACL categories in which Redis has it"""
    from servers import Redis

    here = categories(connection(lab.node("a")))
    with Redis() as redis:
        there = categories(Connection(redis.address, 2))
    both = here.keys() & there.keys()
    check(len(both) > 300, f"only {len(both)} commands are on both sides")
    check_equal({name: here[name] for name in both}, {name: there[name] for name in both}, "categories")
    return f"{len(both)} commands"


def scenario_password_file_on_a_full_disk(lab):
    """a node with --default-password-file starts on a full disk if it has users, and never without a login"""
    disk = lab.tmpfs("small", 64)
    a = lab.node("a", data=disk / "a")
    a.stop()

    def fill():
        (disk / "other").write_bytes(bytes(shutil.disk_usage(disk).free - (12 << 20)))

    fill()
    flag = ("--default-password-file", password_file(lab))
    a.launch(*flag)
    eventually(lambda: "holds only at this node" in a.log(), "the log of a node without users tells of the flag")
    check_contains(error_of(connection(a).ask(b"GET", b"k")), "NOAUTH", "a client of a node without users")
    a.stop()
    (disk / "other").unlink()
    a.start(*flag)
    check_equal(connection(a, b"top").ask(b"SET", b"k", b"v"), OK, "a write")
    a.stop()
    fill()
    a.launch("--default-password-file", password_file(lab, "new"))
    eventually(lambda: a.log().count("holds only at this node") == 2, "the log tells of the flag")
    check_contains(error_of(connection(a).ask(b"GET", b"k")), "NOAUTH", "a client without a login")
    check_contains(error_of(connection(a).ask(b"AUTH", b"top")), "WRONGPASS", "the old password")
    check_equal(connection(a, b"new").ask(b"DEL", b"k"), 1, "the delete that makes room")
    position = status_for(a, "new")["position"]
    (disk / "other").unlink()
    eventually(lambda: status_for(a, "new")["position"] > position, "the node has stored the password")
    a.restart()
    connection(a, b"new")


def scenario_password_file_of_a_forgotten_member(lab):
    """a forgotten member with --default-password-file starts, so that an operator can reach it"""
    a, _, c = lab.cluster("a", "b", "c")
    c.restart("--default-password-file", password_file(lab))
    login = {"env": {"KVCTL_USER": "default", "KVCTL_PASSWORD": "top"}}
    c.ok("wait", "converged", "--all", "--timeout", "30s", **login)
    c.stop()
    eventually(lambda: a.kvctl("forget", "c", **login).returncode == 0, "c is forgotten")
    c.launch()
    eventually(lambda: "refuse this node for good" in c.kvctl("status", "--no-digest", "-o", "json", **login).stdout, "c learns of it")
    c.stop()
    c.launch("--default-password-file", password_file(lab))
    eventually(lambda: "holds only at this node" in c.log(), "the log tells of the flag")
    check_contains(c.kvctl("status", "--no-digest", "-o", "json", **login).stdout, "refuse this node for good", "kvctl status")


def damage_users(node, name):
    """Stops the node, and flips a bit in the row of this user. Other keys fill the blocks before and behind it."""
    values = random.Random(1)
    writer = connection(node, b"top")
    writer.send([[b"SET", b"key %d" % i, values.randbytes(50)] for i in range(3000)])
    check_equal({writer.read() for _ in range(3000)}, {OK}, "the other keys")
    node.ok("wait", "converged", "--timeout", "30s", env={"KVCTL_USER": "default", "KVCTL_PASSWORD": "top"})
    node.stop()
    tables = [table for table in (node.data / "state").glob("*.sst") if name in table.read_bytes()]
    check(tables, f"no table has the user {name}")
    for table in tables:
        table.write_bytes(table.read_bytes().replace(name, name.upper()))


def accepts(node):
    with contextlib.suppress(OSError), node.connect("resp"):
        return True
    return False


def scenario_users_that_cannot_be_read(lab):
    """a node whose stored users are damaged lets nobody in but the operator; a member heals it, and --acl-file changes no user"""
    a, b = lab.cluster("a", "b")
    connection(a).ask(b"ACL", b"SETUSER", b"zqxjkvw", b"on", b">pw")
    connection(a).ask(b"ACL", b"SETUSER", b"default", b">top")
    damage_users(a, b"zqxjkvw")
    b.stop()
    a.launch()
    eventually(lambda: accepts(a), "a listens")
    for words in ((b"SET", b"k", b"v"), (b"ACL", b"LIST"), (b"AUTH", b"default", b"any")):
        check_contains(error_of(connection(a).ask(*words)), "cannot read its users", f"{words[0]} without a login")
    check_contains(a.kvctl("get", "key 1").stderr, "cannot read its users", "kvctl without a login")
    check_equal(a.http("/health")[0], 401, "/health without a login")
    a.stop()

    a.launch("--default-password-file", password_file(lab, "way in"))
    eventually(lambda: accepts(a), "a listens")
    check_equal(connection(a, b"way in").ask(b"CONFIG", b"GET", b"appendonly"), [b"appendonly", b"yes"], "a command of the operator")
    check_contains(" ".join(status_for(a, "way in")["reasons"]), "corrupt", "kvctl status")
    a.stop()

    file = lab.path / "users.acl"
    file.write_text("user default on nopass ~* +@all\n")
    b.start()
    a.start("--acl-file", file)
    check_equal(connection(a, b"top").ask(b"ACL", b"USERS"), [b"default", b"zqxjkvw"], "the users after the repair")


def scenario_new_node_and_users(lab):
    """a new node tells the operator why it waits, and closes connections without a login once it knows the users"""
    a = lab.node("a", "--default-password-file", password_file(lab))
    a.stop()
    b, c = lab.prepare("b", join=[a]), lab.prepare("c", "--default-password-file", password_file(lab), join=[a])
    for node in (b, c):
        node.launch()
        eventually(lambda node=node: accepts(node), f"{node.name} listens")
    check_contains(status_for(c, "top")["reasons"][0], "no member of --join was reached yet", "kvctl status")
    check_equal(c.http("/health")[0], 401, "/health without a login")
    early = [connection(b), connection(b, b"default", b"any")]
    for client in early:
        check_contains(error_of(client.ask(b"GET", b"k")), "LOADING", "a client of the new node")
    check_contains(b.kvctl("forget", "a").stderr, "still catching up", "kvctl forget without a login")
    a.start()
    for node in (b, c):
        node.await_ready_line()
    for client in early:
        with contextlib.suppress(Closed, OSError):
            check(False, f"a connection without a login got {client.ask(b'SET', b'k', b'v')}")


def scenario_old_password_at_a_new_node(lab):
    """a password that a new node passes while it catches up gives no lasting login"""
    a = lab.node("a")
    writer, values = connection(a), random.Random(1)
    writer.ask(b"ACL", b"SETUSER", b"default", b">old")
    for i in range(160):
        writer.ask(b"SET", b"key %d" % i, values.randbytes(250_000))
    writer.ask(b"ACL", b"SETUSER", b"default", b"resetpass", b">new")
    disk = lab.tmpfs("small", 256)
    (disk / "other").write_bytes(bytes(216 << 20))  # b stops on its way from one password to the other
    b = lab.prepare("b", join=[a], data=disk / "b")
    b.launch()
    eventually(lambda: "does not know the users" in b.kvctl("status", "--no-digest").stderr, "b has the old password")
    early = connection(b, b"old")
    (disk / "other").unlink()
    b.await_ready_line()
    with contextlib.suppress(Closed, ConnectionError):
        check(False, f"a connection with the old password got {early.ask(b'SET', b'k', b'v')}")
    connection(b, b"new")


def scenario_security_files_not_in_force(lab):
    """the log and kvctl doctor name a file of users or a password file until its content is in force"""
    users, password = lab.path / "users.acl", password_file(lab)
    users.write_text("user app on >first-secret ~app:* +@read -keys\nuser former on >x +ping\n")
    flags = ("--acl-file", users, "--default-password-file", password)
    node = lab.prepare("a").start(*flags)

    def doctor():
        said = node.kvctl("doctor", env=login_by_environment("default", "top")).stdout
        check_contains(said, "serves clients", "kvctl doctor")
        return said

    for secret, user in (("first-secret", "former"), ("next-secret", "app")):
        users.write_text(f"user app on >{secret} ~app:* +@read -keys\n")
        if user == "app":
            node.restart(*flags)
        eventually(lambda: f"in the user {user}; ACL LOAD" in doctor(), "kvctl doctor names the user")
        check_contains(node.log(), f"in the user {user}; ACL LOAD", "the log")
        check_equal(connection(node, b"top").ask(b"ACL", b"LOAD"), OK, "ACL LOAD")
        eventually(lambda: "not in force" not in doctor(), "the file is in force")
    password.write_text("third-secret\n")
    eventually(lambda: "lacks the password of --default-password-file" in doctor(), "kvctl doctor names the password file")
    check("-secret" not in node.log(), "the log has a password")


def scenario_audit_lines(lab):
    """flushes, restores, forgets and changes of users leave one line each in the log, with the user"""
    a, b = lab.cluster("a", "b")
    connection(a).ask(*b"ACL SETUSER ada on >her-secret ~* &* +@all".split())
    ada, login = connection(a, b"ada", b"her-secret"), login_by_environment("ada", "her-secret")
    ada.ask(b"MSET", b"k", b"v", b"l", b"w")
    a.ok("backup", lab.path / "one.backup")
    ada.ask(b"EVAL", b"redis.call('FLUSHALL') for i = 1, 3e6 do end", b"0")
    ada.ask(b"FUNCTION", b"FLUSH")
    a.ok("restore", lab.path / "one.backup", env=login)
    b.stop()
    a.ok("forget", "--force", "b", env=login)
    ada.ask(b"CONFIG", b"SET", b"requirepass", b"new-secret")
    for action in ("FLUSHALL", '"FUNCTION FLUSH"', '"request to restore"', '"request to forget --force b"', '"ACL SETUSER default"'):
        check_equal(a.log().count(f"action={action} user=ada remote="), 1, f"lines about {action}")
    check("-secret" not in a.log(), "the log has a password")


def scenario_key_pattern_without_permission(lab):
    """a key pattern with neither R nor W is refused, as by patched builds of Redis 7.0"""
    done = lab.node("a").kvctl("redis", "ACL", "SETUSER", "bob", "%~a")
    check_contains(done.stdout + done.stderr, "modifier '%~a': Syntax error", "the reply")
