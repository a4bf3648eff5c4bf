"""kvctl in daily use: profiles, users, status, top and the shell."""

import json
import os
import signal
import stat

from certificates import Authority
from harness import check, check_contains, check_equal, cut_off, freeze, run_kvctl, tls_environment
from resp_client import is_error
from shards import ShardedCluster, ask
from terminal import Terminal


def scenario_profiles(lab):
    """a profile replaces the flags of node, TLS and login; the default one stays away from a named node"""
    password = lab.path / "password"
    password.write_text("a long secret\n")
    secure, plain = Authority(lab).node(lab, "secure", "--default-password-file", password), lab.node("plain")
    files = [word for name, path in tls_environment(secure.certificate).items() for word in (name[5:].lower().replace("_", "-"), path)]
    home = {"HOME": str(lab.path), "XDG_CONFIG_HOME": ""}

    def kvctl(*args, code=0, **env):
        done = run_kvctl(*args, env={**home, **env})
        check_equal(done.returncode, code, f"kvctl {args}: {done.stderr}")
        return done.stdout + done.stderr

    flags = ["-n", secure.doors["client"], "--password-file", os.path.relpath(password)]
    kvctl("profile", "save", "prod", *flags, *(f"-{word}" if word.startswith("-") else word for word in files))
    kvctl("--profile", "prod", "set", "where", "secure")
    check_equal(kvctl("get", "where", KVCTL_PROFILE="prod"), "secure\n", "a profile of the environment")
    check_equal(json.loads(kvctl("profile", "list", "-o", "json"))["password-file"], str(password), "the stored path")
    path = lab.path / ".config/starling/profiles.toml"
    check_equal(stat.S_IMODE(path.stat().st_mode), 0o600, "the mode of the file")
    check_contains(kvctl("--profile", "typo", "status", code=2), "there is no profile 'typo'", "an unknown profile")

    path.write_text(path.read_text().replace("[prod]", "[default]"))
    check_equal(kvctl("get", "where"), "secure\n", "the default profile")
    kvctl("-n", plain.doors["client"], "get", "where", code=3)
    kvctl("profile", "save", "other", "-n", "a:1", "--db", "3", code=2)
    kvctl("profile", "remove", "default")
    kvctl("profile", "remove", "default", code=3)
    for text, problem in (("[a]\npassword = 'x'\n", "password is not allowed"), ("\n[a\n", "profiles.toml:2")):
        path.write_text(text)
        check_contains(kvctl("--profile", "a", "status", code=2), problem, "a wrong file")


def scenario_users_of_all_shards(lab):
    """kvctl user changes every shard, reads passwords from standard input, and names a shard that it misses"""
    cluster = ShardedCluster(lab, 2)
    first, second = cluster.nodes
    first.ok("user", "set", "app", "on", "~app:*", "+@all", "-@dangerous")
    first.ok("user", "password", "app", stdin="two words\r\n")
    first.fails(2, "user", "password", "app", stdin="")
    for node in cluster.nodes:
        check(not is_error(ask(node, "AUTH", "app", "two words")), f"the login at {node.name}")
    check_contains(second.ok("user", "list"), "user app on", "the list")
    first.fails(3, "user", "password", "typo", stdin="new\n")
    second.kill()
    check_contains(first.fails(4, "user", "remove", "app"), "shard s2 is left out", "a dead shard")
    check_equal(ask(first, "ACL", "USERS"), [b"default"], "the users of the other shard")


def scenario_members_before_digests(lab):
    """status prints the members while a stopped member delays the digests, and the digests afterwards"""
    a, b = lab.cluster("a", "b", flags=["--peer-timeout-ms", "60000"])
    freeze(b.process)
    try:
        with Terminal(a, "--timeout", "60s", "status") as terminal:
            check(b"digest" not in terminal.until(b"this node"), "a digest before the members")
            b.process.send_signal(signal.SIGCONT)
            terminal.until(b"digest  ")
            terminal.until(b"  b  equal")
    finally:
        b.process.send_signal(signal.SIGCONT)


def scenario_q_quits_top(lab):
    """q ends kvctl top at once, with exit code 0"""
    with Terminal(lab.node("a"), "top", "--every", "1h") as terminal:
        terminal.until(b"no other members")
        terminal.press(b"xq")
        check_equal(terminal.exit_status(), 0, "the exit status")


def scenario_top_shows_load_and_binary_keys(lab):
    """top shows the keys and the reads of its node, and names a binary key in a conflict"""
    a, b = lab.cluster("a", "b")
    with cut_off(b):
        for node in (a, b):
            ask(node, "SET", b"\xff\x00", node.name)
    a.wait_converged()
    with Terminal(a, "top", "--every", "200ms") as terminal:
        terminal.until(b"at a: 1 keys, ")
        terminal.until(b"0xff00")
        ask(a, "GET", "k")
        terminal.until(b" reads/s, ")


def scenario_no_destructive_suggestions(lab):
    """a Redis command is never taken for a misspelt delete, but a real misspelling is"""
    for word, suggestion in (("ttl", None), ("hlen", None), ("dle", "del"), ("statsu", "status")):
        said = run_kvctl(word, "k").stderr
        check_contains(said, f"did you mean {suggestion}?" if suggestion else f"`kvctl redis {word} ...`", f"kvctl {word}")
        check(suggestion or "del?" not in said, f"kvctl {word} says {said}")


def scenario_shell_helps(lab):
    """the shell explains Redis commands, takes a value with a dash, and completes keys"""
    a = lab.node("a")
    said = a.ok("shell", stdin="help zadd\nclear\nset customer:17 -v\nget customer:17\n")
    check_contains(said, "ZADD, a Redis command", "the help")
    check_equal(said.splitlines()[-1], "-v", "the value")
    with Terminal(a, "shell") as terminal:
        terminal.type(b"")
        terminal.press(b"get cus\t")
        terminal.until(b"tomer:17")
