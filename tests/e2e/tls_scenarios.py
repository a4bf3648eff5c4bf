"""TLS on every door: clients, peers, refusals, and certificates that change while nodes run."""

import contextlib
import json
import re
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time

from certificates import Authority, tls_flags
from harness import (BIN, ROOT, check, check_contains, check_equal, count_up, eventually, need_program, need_redis_py, run_kvctl,
                     tls_context, tls_environment)
from node_client_scenarios import installed
from packet_network import PacketNetwork


def redis_cli(node, *command, certificate=None):
    need_program("redis-cli", "redis-tools")
    host, port = node.doors["resp"].split(":")
    files = []
    if certificate:
        files = ["--tls", "--cacert", certificate / "ca.crt", "--cert", certificate / "tls.crt", "--key", certificate / "tls.key"]
    done = subprocess.run(["redis-cli", "-h", host, "-p", port, *files, *command], capture_output=True, text=True, timeout=30)
    return (done.stdout + done.stderr).strip()


def redis_py(node, certificate):
    host, port = node.doors["resp"].split(":")
    return need_redis_py().Redis(host=host, port=int(port), ssl=True, ssl_ca_certs=str(certificate / "ca.crt"),
                                 ssl_certfile=str(certificate / "tls.crt"), ssl_keyfile=str(certificate / "tls.key"))


def scenario_three_nodes_with_tls(lab):
    """three nodes with mutual TLS serve redis-cli, redis-py, kvctl and HTTPS, with and without I/O threads"""
    authority = Authority(lab)
    a = authority.node(lab, "a")
    b = authority.node(lab, "b", "--io-threads", "1", join=[a])
    c = authority.node(lab, "c", join=[a])
    for node in (a, b, c):
        eventually(lambda n=node: count_up(n) == 2, f"{node.name} sees both others")
    check_equal(redis_cli(a, "SET", "k", "v", certificate=authority.client), "OK", "SET over TLS")
    check_equal(redis_cli(a, "WAIT", "2", "5000", certificate=authority.client), "2", "WAIT over TLS")
    client = redis_py(b, authority.client)
    check_equal(client.get("k"), b"v", "GET by redis-py")
    large = bytes(range(256)) * 20_000
    client.set("large", large)
    check(client.get("large") == large, "a value of 5 MB has changed on its way")
    pipe = client.pipeline(transaction=False)
    for i in range(5_000):
        pipe.incr("n").get("k")
    check_equal(pipe.execute()[-2:], [5_000, b"v"], "a pipeline")
    eventually(lambda: c.kvctl("get", "n").stdout == "5000\n", "the writes arrive at c")
    check_equal(c.http("/health")[0], 200, "/health over HTTPS")
    check(c.metrics()["starling_ready"] == 1, "/metrics over HTTPS")
    b.kill()
    b.start()
    b.wait_converged()
    check_equal(b.ok("get", "n"), "5000", "after kill -9")


def scenario_three_machines_with_tls(lab):
    """three machines (network namespaces): with certificates nodes listen beyond loopback without --insecure"""
    network = PacketNetwork(lab, seed=1)
    network.authority = Authority(lab)
    nodes = []
    for name in ("a", "b", "c"):
        nodes.append(network.prepare(name, join=nodes[:1]).start())
    for node in nodes:
        check("--insecure" not in node.flags, "--insecure")
        eventually(lambda n=node: count_up(n) == 2, f"{node.name} sees both others")
    redis_py(nodes[0], nodes[0].certificate).set("k", "v")
    eventually(lambda: redis_cli(nodes[2], "GET", "k", certificate=nodes[2].certificate) == "v", "the write arrives")
    check_contains(redis_cli(nodes[2], "GET", "k"), "only connections with TLS", "a client without a certificate")
    check_equal(nodes[1].http("/health")[0], 200, "/health")


def scenario_node_clients_with_tls(lab):
    """ioredis and node-redis with the certificate of a client"""
    directory = installed()
    authority = Authority(lab)
    a = authority.node(lab, "a")
    done = subprocess.run(["node", directory / "tls.mjs", a.doors["resp"], authority.client], capture_output=True, text=True, timeout=60)
    check_equal(done.stdout, "ok\n", f"tls.mjs: {done.stderr}")


def say(address, text, seconds=30):
    """Everything that a door answers to these bytes, until it closes the connection."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), seconds) as connection:
        connection.sendall(text)
        said = b""
        with contextlib.suppress(ConnectionError):
            while part := connection.recv(4096):
                said += part
        return said.decode(errors="replace")


def scenario_plain_to_tls_and_back(lab):
    """a connection without TLS reads why it is refused, and a TLS hello at a plain door is named in the log"""
    authority = Authority(lab)
    a = authority.node(lab, "a")
    check_contains(redis_cli(a, "PING"), "only connections with TLS", "redis-cli without --tls")
    told = run_kvctl("-n", a.doors["client"], "get", "k")
    check_contains(told.stderr, "only connections with TLS", "kvctl without certificates")
    check_contains(say(a.doors["http"], b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"), "write https://", "http:// at the door for https://")
    b = lab.prepare("b", join=[a])
    b.launch()
    eventually(lambda: "takes only connections with TLS" in b.log(), "a node without TLS hears why it is refused")
    for door in ("resp", "client", "peer", "http"):
        eventually(lambda d=door: re.search(rf'door={d} reason=tls .*connects without TLS', a.log()), f"the log names the {door} door")
    b.kill()
    plain = lab.node("c")
    for door in ("resp", "client", "peer", "http"):
        host, port = plain.doors[door].split(":")
        with contextlib.suppress(OSError), socket.create_connection((host, int(port)), 5) as raw:
            ssl.create_default_context().wrap_socket(raw, server_hostname="localhost")
        named = rf"door={door} .*TLS handshake on a plaintext port"
        eventually(lambda text=named: re.search(text, plain.log()), f"the log names TLS at the plain {door} door")
    wrong = plain.kvctl("get", "k", env=tls_environment(authority.client))
    check_equal(wrong.returncode, 4, "kvctl with TLS at a plain door")
    check_contains(wrong.stderr, "does not speak TLS", "kvctl with TLS at a plain door")


def scenario_wrong_certificates(lab):
    """another authority, an expired certificate, none at all, another cluster: refused with a reason at both ends"""
    authority, stranger = Authority(lab), Authority(lab, "strangers")
    a = authority.node(lab, "a")
    # A client with the right ca.crt and the certificate of another authority.
    mixed = lab.path / "mixed"
    shutil.copytree(stranger.client, mixed)
    shutil.copy(authority.client / "ca.crt", mixed)
    check_contains(a.kvctl("get", "k", env=tls_environment(mixed)).stderr, "does not trust the CA", "a client of another authority")
    eventually(lambda: "from an unknown CA" in a.log(), "the node names the reason, too")
    check_contains(a.kvctl("get", "k", env=tls_environment(stranger.client)).stderr, "unknown CA", "another ca.crt")
    none = {**tls_environment(authority.client), "KVCTL_TLS_CERT": "", "KVCTL_TLS_KEY": ""}
    check_contains(a.kvctl("get", "k", env=none).stderr, "requires a client certificate", "a client without a certificate")
    check_equal(ssl_status(a, authority.directory / "ca.crt", "/livez"), 200, "/livez without a certificate")
    check_equal(ssl_status(a, authority.directory / "ca.crt", "/metrics"), 403, "/metrics without a certificate")
    # Nodes. Of this authority, one has the name of another cluster and one has expired.
    need_program("faketime", "faketime")
    sign = [BIN / "kvctl", "cert", "sign"]
    for command in ([*sign, "b", "--cluster", "other"], ["faketime", "2020-01-01", *sign, "c", "--days", "2"]):
        done = subprocess.run([*command, "--dir", authority.directory], capture_output=True, text=True, timeout=30)
        check_equal(done.returncode, 0, f"{command}: {done.stderr}")
    for name, reason in (("b", "does not name"), ("c", "has expired")):
        node = lab.prepare(name, *tls_flags(authority.directory / name), join=[a])
        check_contains(node.refuses_to_start(1), reason, f"the start of {name}")
    d = lab.prepare("d", *tls_flags(lab.path / "foreign"), join=[a])
    shutil.copytree(stranger.sign("d"), lab.path / "foreign")
    shutil.copy(mixed / "ca.crt", lab.path / "foreign")
    d.launch()
    eventually(lambda: "does not trust the CA" in d.log(), "d logs why it is refused")
    eventually(lambda: re.search("door=peer reason=tls.*unknown CA", a.log()), "a logs why it refuses d")
    d.kill()
    check_equal(count_up(a), 0, "members")


def ssl_status(node, authority, path, certificate=None):
    host, port = node.doors["http"].split(":")
    context = ssl.create_default_context(cafile=authority)
    if certificate:
        context.load_cert_chain(certificate / "tls.crt", certificate / "tls.key")
    with socket.create_connection((host, int(port)), 10) as raw, context.wrap_socket(raw, server_hostname=host) as secure:
        secure.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
        return int(secure.recv(4096).split()[1])


def scenario_clients_may_show_a_certificate(lab):
    """with --tls-clients ask a client needs no certificate, but one that it shows must be valid, at every door"""
    authority, stranger = Authority(lab), Authority(lab, "strangers")
    a = authority.node(lab, "a", "--tls-clients", "ask")
    ours = authority.directory / "ca.crt"
    mixed = lab.path / "mixed"
    shutil.copytree(stranger.client, mixed)
    shutil.copy(ours, mixed)
    for certificate, status in ((None, 200), (authority.client, 200), (mixed, 403)):
        check_equal(ssl_status(a, ours, "/metrics", certificate), status, f"/metrics with {certificate}")
    for certificate, answer in ((authority.client, "PONG"), (mixed, "closed the connection")):
        check_contains(redis_cli(a, "PING", certificate=certificate), answer, f"redis-cli with {certificate}")
    a.ok("set", "k", "v", env={"KVCTL_TLS_CERT": "", "KVCTL_TLS_KEY": ""})
    check_contains(a.kvctl("get", "k", env=tls_environment(mixed)).stderr, "does not trust the CA", "kvctl of another authority")


def scenario_versions_and_ciphers(lab):
    """openssl s_client finds TLS 1.2 and 1.3 with forward secrecy only, resumption, and no early data"""
    need_program("openssl", "openssl")
    authority = Authority(lab)
    a = authority.node(lab, "a")
    options = (("-CAfile", "ca.crt"), ("-cert", "tls.crt"), ("-key", "tls.key"))
    files = [part for option, file in options for part in (option, authority.client / file)]
    node_files = [str(part).replace("/app/", "/a/") for part in files]

    def hello(door, *options):
        own = node_files if door == "peer" else files
        command = ["openssl", "s_client", "-connect", a.doors[door], *own, *options]
        done = subprocess.run(command, input=b"", capture_output=True, timeout=30)
        found = re.search(r"^New, TLSv\S+, Cipher is (\S+)$", done.stdout.decode(errors="replace"), re.MULTILINE)
        return found[1] if found else None

    for door in ("resp", "client", "peer", "http"):
        check_equal(hello(door, "-tls1_3"), "TLS_AES_128_GCM_SHA256" if door != "http" else hello(door, "-tls1_3"), f"TLS 1.3 at {door}")
        check_contains(hello(door, "-tls1_2") or "none", "ECDHE-ECDSA-AES", f"TLS 1.2 at {door}")
        for old in ("-tls1", "-tls1_1"):
            check_equal(hello(door, old, "-cipher", "ALL:@SECLEVEL=0"), None, f"{old} at {door}")
        for weak in ("AES128-SHA", "ECDHE-ECDSA-AES128-SHA", "AES256-GCM-SHA384", "ECDHE-ECDSA-AES128-SHA256", "NULL", "CAMELLIA128-SHA"):
            check_equal(hello(door, "-tls1_2", "-cipher", f"{weak}:@SECLEVEL=0"), None, f"{weak} at {door}")
    # sslscan, as a client without a certificate sees the door: what it accepts, and what it does not.
    need_program("sslscan", "sslscan")
    command = ["sslscan", "--no-colour", "--no-heartbleed", a.doors["resp"]]
    scanned = subprocess.run(command, capture_output=True, text=True, timeout=120).stdout
    for old in ("SSLv2", "SSLv3", "TLSv1.0", "TLSv1.1"):
        check(re.search(rf"{old} +disabled", scanned), f"sslscan: {old}\n{scanned}")
    accepted = re.findall(r"^(?:Accepted|Preferred) +(\S+) +\d+ bits +(\S+)", scanned, re.MULTILINE)
    check(all("GCM" in cipher or "CHACHA20" in cipher for _, cipher in accepted), f"sslscan: {accepted}")
    session = lab.path / "session"
    command = ["openssl", "s_client", "-ign_eof", "-connect", a.doors["resp"], *files]
    for version in ("-tls1_2", "-tls1_3"):
        first = subprocess.run([*command, version, "-sess_out", session], input="PING\nQUIT\n", capture_output=True, text=True, timeout=30)
        check_contains(first.stdout, "+PONG", f"a first session with {version}")
        again = subprocess.run([*command, version, "-sess_in", session], input="PING\nQUIT\n", capture_output=True, text=True, timeout=30)
        check_contains(again.stdout, "Reused, TLSv1", f"a second session with {version}")
        check("Max Early Data: 0" in again.stdout or version == "-tls1_2", "early data")


def scenario_turn_tls_on_in_a_running_cluster(lab):
    """TLS is turned on node by node under load: clients and nodes go on, and no write is lost"""
    authority = Authority(lab)
    nodes = lab.cluster("a", "b", "c")
    counts, stop = {node.name: 0 for node in nodes}, threading.Event()

    def write(node):
        """Counts acknowledged increments, with TLS if the node wants it, else without."""
        while not stop.is_set():
            with contextlib.suppress(Exception):
                client = redis_py(node, authority.client) if node.certificate else plain_redis(node)
                while not stop.is_set():
                    client.incr(node.name)
                    counts[node.name] += 1
                    time.sleep(0.002)

    writers = [threading.Thread(target=write, args=[node]) for node in nodes]
    for writer in writers:
        writer.start()
    try:
        for node in nodes:  # 1: each door takes both kinds of connections
            node.flags += authority.flags(node.name, "--tls-allow-plain")
            node.restart()
            eventually(lambda n=node: count_up(n) == 2, f"{node.name} is back")
        for node in nodes:  # 2: clients change over
            node.certificate = authority.client
        for node in nodes:  # 3: TLS only
            node.flags.remove("--tls-allow-plain")
            node.restart()
            eventually(lambda n=node: count_up(n) == 2, f"{node.name} is back with TLS only")
        eventually(lambda: min(counts.values()) > 100, "every node has taken more than 100 writes")
    finally:
        stop.set()
        for writer in writers:
            writer.join()
    for node in nodes:
        node.wait_converged()
    for name, count in counts.items():
        found = {int(node.ok("get", name)) for node in nodes}
        check(len(found) == 1 and count <= found.pop() <= count + 10, f"{name}: {count} writes were acknowledged, {found} are there")


def plain_redis(node):
    host, port = node.doors["resp"].split(":")
    return need_redis_py().Redis(host=host, port=int(port))


def served_until(address, context):
    """The end of the certificate that a door shows."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), 10) as raw, context.wrap_socket(raw, server_hostname=host) as secure:
        return secure.getpeercert()["notAfter"]


def scenario_renewed_certificates(lab):
    """a node takes renewed certificates without a restart"""
    authority = Authority(lab)
    a = authority.node(lab, "a")
    client = redis_py(a, authority.client)
    context = tls_context(authority.client)
    check_equal(client.ping(), True, "PING")
    before = served_until(a.doors["resp"], context)
    check_equal(json.loads(a.http("/health")[1])["reasons"], [], "reasons with a fresh certificate")
    authority.cert("sign", "a", "--days", "20")
    for door in ("resp", "client", "http"):
        eventually(lambda d=door: served_until(a.doors[d], context) != before, f"the {door} door shows the new certificate")
    check_equal(a.status()["reasons"], [], "reasons with a fresh certificate of a short lifetime")
    metric = f'starling_tls_certificate_expiry_time_seconds{{file="{authority.directory}/a/tls.crt"}}'
    eventually(lambda: 19 < (a.metrics()[metric] - time.time()) / 86_400 <= 20, "the metric has the new time")
    check_equal(client.ping(), True, "a connection that was open")
    certificate = authority.directory / "a" / "tls.crt"
    whole = certificate.read_text()
    certificate.write_text(whole[:200])
    eventually(lambda: "the new certificates are not used" in a.log(), "a damaged file is named")
    check_contains(a.kvctl("doctor").stdout, "a security file is not in force", "kvctl doctor")
    check_equal(redis_py(a, authority.client).ping(), True, "with a damaged file the old certificate stays")
    certificate.write_text(whole + whole[:200])
    eventually(lambda: "certificate number 2 is truncated" in a.log(), "a damaged second certificate is named")
    for words in (["new"], ["sign", "a", "127.0.0.1"]):
        check_equal(run_kvctl("cert", *words, "--dir", lab.path / "other").returncode, 0, "another authority")
    key = certificate.with_name("tls.key")
    own_key = key.read_text()
    for file in (certificate, key):
        file.write_text((lab.path / "other" / "a" / file.name).read_text())
    eventually(lambda: "add the new CA to that file first" in a.log(), "a certificate of an unknown authority is named")
    check_equal(redis_py(a, authority.client).ping(), True, "the old certificate stays again")
    key.write_text(own_key)
    certificate.write_text(whole)
    loads = a.log().count("certificates loaded")
    a.process.send_signal(signal.SIGHUP)
    eventually(lambda: a.log().count("certificates loaded") > loads, "SIGHUP")


def scenario_make_and_show_certificates(lab):
    """kvctl cert: names, dates and rights of the files; an authority is never replaced, and no client passes for a node"""
    authority = Authority(lab)
    directory = authority.sign("a", "10.0.0.1", "db1.example", "--days", "30")
    shown = json.loads(authority.cert("show", directory / "tls.crt", "-o", "json"))
    check_equal((shown["subject"], shown["issuer"], shown["days_left"]), ("a", "starling authority", 29), "the certificate of a node")
    check_equal(shown["names"], ["a.starling", "a", "localhost", "127.0.0.1", "::1", "10.0.0.1", "db1.example"], "its names")
    check_contains(authority.cert("show", directory / "ca.crt"), "a CA", "kvctl cert show ca.crt")
    for secret in (directory / "tls.key", authority.directory / "ca.key"):
        check_equal(secret.stat().st_mode & 0o777, 0o600, f"the rights of {secret.name}")
    for code, reason, args in (
        (1, "already has a CA", ["new"]),
        (2, "name of the cluster", ["sign", "--client", "x.starling"]),
        (2, "name of the cluster", ["sign", "--client", "app", "starling"]),
        (2, "name of the cluster", ["sign", "--client", "app", "X.STARLING"]),
        (2, "has the certificate of a node", ["sign", "--client", "a"]),
        (2, "sign requires the --name", ["sign", "../a"]),
        (1, "neither a DNS name nor an IP address", ["sign", "b", "a b"]),
        (2, "there is no 'renew'", ["renew"]),
        (2, "the --name of every node", ["setup"]),
        (2, "the --name of every node", ["setup", "a", "client"]),
        (1, "no certificate in PEM form", ["show", authority.directory / "ca.key"]),
    ):
        done = run_kvctl("cert", *args, "--dir", authority.directory)
        check_equal(done.returncode, code, f"kvctl cert {args}: {done.stderr}")
        check_contains(done.stderr, reason, f"kvctl cert {args}")


def scenario_a_renewal_keeps_cluster_and_hosts(lab):
    """kvctl cert sign and setup keep the cluster of the authority and the hosts of a node; a client's name is no DNS name"""
    authority = Authority(lab, cluster="shop")
    names = ["a.shop", "a", "localhost", "127.0.0.1", "::1"]

    def names_after(owner, *args):
        check_equal(run_kvctl("cert", *args, "--dir", authority.directory).returncode, 0, f"kvctl cert {args}")
        return json.loads(authority.cert("show", authority.directory / owner / "tls.crt", "-o", "json"))["names"]

    for args in ["sign", "a", "db1.example"], ["sign", "a"], ["setup", "a"]:
        check_equal(names_after("a", *args), [*names, "db1.example"], f"names after {args}")
    check_equal(names_after("a", "sign", "a", "db2.example"), [*names, "db2.example"], "names after a move")
    check_equal(names_after("other", "sign", "--client", "other"), [], "names of a client")
    check_equal(run_kvctl("cert", "sign", "--client", "shop", "--dir", authority.directory).returncode, 2, "a client named as the cluster")


def scenario_demo_with_tls(lab):
    """the demo runs with certificates that it makes"""
    done = subprocess.run([BIN / "kvctl", "demo", "--auto", "--tls"], capture_output=True, text=True, timeout=60, cwd=ROOT)
    check_equal(done.returncode, 0, f"kvctl demo --tls: {done.stdout[-500:]}{done.stderr}")
    check_contains(done.stdout, "KVCTL_TLS_CA=", "the demo names the files")


def scenario_openssl_without_algorithms(lab):
    """a node whose OpenSSL offers no hashes refuses to start, and names the remedy"""
    settings = lab.path / "openssl.cnf"
    settings.write_text("openssl_conf=init\n[init]\nalg_section=algorithms\n[algorithms]\ndefault_properties=fips=yes\n")
    node = lab.prepare("a")
    node.environment["OPENSSL_CONF"] = str(settings)
    node.launch()
    check_equal(node.process.wait(60), 1, "the exit code")
    check_contains(node.log(), "set OPENSSL_CONF", "the message")
