"""Certificates of another PKI: chains, purposes and lifetimes, at a start, at a reload and at each port."""

import os
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import time

from certificates import tls_flags
from harness import check, check_contains, check_equal, check_in_time, eventually, need_program, tls_context

DAY = 86_400


class Certificate:
    """Valid for `days` from `begins` seconds after now. Without a purpose it is that of a CA."""

    def __init__(self, lab, name, issuer=None, purpose="serverAuth,clientAuth", begins=-60, days=10):
        need_program("openssl", "openssl")
        need_program("faketime", "faketime")
        folder = pathlib.Path(tempfile.mkdtemp(dir=lab.path))
        self.file, self.key = folder / "tls.crt", folder / "tls.key"
        extensions = ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign"]
        if issuer and purpose:
            extensions = [f"extendedKeyUsage={purpose}", f"subjectAltName=DNS:{name},IP:127.0.0.1"]
        command = f"faketime -f {begins:+} openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc".split()
        command += ["-days", str(days), "-subj", f"/CN={name}", "-out", self.file, "-keyout", self.key]
        command += [word for extension in extensions for word in ("-addext", extension)]
        done = subprocess.run(command + (["-CA", issuer.file, "-CAkey", issuer.key] if issuer else []), capture_output=True, text=True)
        check_equal(done.returncode, 0, f"openssl: {done.stderr}")


def write_files(folder, chain, authorities):
    folder.mkdir(exist_ok=True)
    shutil.copy(chain[0].key, folder)
    for name, certificates in (("tls.crt", chain), ("ca.crt", authorities)):
        (folder / name).write_text("".join(certificate.file.read_text() for certificate in certificates))
    return folder


def start_node(lab, chain, authorities, *flags):
    files = write_files(lab.path / "files", chain, authorities)
    node = lab.node("a", *tls_flags(files), *flags)
    node.certificate = shutil.copytree(files, lab.path / "client")
    return node, files


def ping(node, context, session=None):
    """(session, whether it was resumed), or None after a refusal"""
    try:
        with context.wrap_socket(node.connect("resp"), server_hostname="127.0.0.1", session=session) as connection:
            connection.sendall(b"PING\r\n")
            return (connection.session, connection.session_reused) if connection.recv(100) == b"+PONG\r\n" else None
    except (ssl.SSLError, ConnectionError):
        return None


def await_reason(node, text):
    eventually(lambda: text in node.http("/health")[1], f"/health says '{text}'")


def scenario_unusable_certificates(lab):
    """a start, a reload and --check-config refuse a certificate that a handshake would refuse, and the node keeps the good one"""
    root = Certificate(lab, "root")
    cluster = ("--cluster", "db.corp.example")
    name = "a.db.corp.example"
    a, files = start_node(lab, [Certificate(lab, name, root)], [root], *cluster)
    b = lab.prepare("b", *tls_flags(files), *cluster, join=[a])
    old = Certificate(lab, "old", root, purpose=None, begins=-20 * DAY)
    for reason, chain in {
        "tls.crt has expired": [Certificate(lab, name, root, begins=-20 * DAY)],
        "is not valid yet": [Certificate(lab, name, root, begins=DAY)],
        "is not made for this purpose": [Certificate(lab, name, root, purpose="serverAuth")],
        "has a CA that has expired": [Certificate(lab, name, old), old],
        "does not name": [Certificate(lab, "*.corp.example", root)],
    }.items():
        write_files(files, chain, [root])
        check_contains(b.refuses_to_start(1), reason, "a start")
        check_contains(b.refuses_to_start(2, "--check-config"), reason, "--check-config")
        await_reason(a, reason)
    check_contains(a.kvctl("doctor").stdout, "a security file is not in force", "kvctl doctor")
    lab.node("c", *tls_flags(a.certificate), *cluster, join=[a])
    a.restart()  # it has no --join, so it starts
    check_contains(a.log(), "other nodes may refuse the certificate", "the log")
    await_reason(a, "does not name")


def scenario_refused_files_are_tried_again(lab):
    """a node takes refused files once they are usable, although their time and size stay, as after a chown"""
    root = Certificate(lab, "root")
    a, files = start_node(lab, [Certificate(lab, "a.starling", root)], [root])
    key = files / "tls.key"
    text = key.read_text()
    key.write_text("x" * len(text))
    await_reason(a, "not in force")
    (files / "new").write_text(text)
    shutil.copystat(key, files / "new")
    os.replace(files / "new", key)
    eventually(lambda: not a.status()["reasons"], "the files are in force")


def scenario_expiring_authorities(lab):
    """health and metrics watch intermediate certificates and every CA, but not a fresh certificate with a short lifetime"""
    root, other = Certificate(lab, "root"), Certificate(lab, "other", begins=-950 * DAY - 60, days=1000)
    middle = Certificate(lab, "middle", root, purpose=None, begins=-95 * DAY - 60, days=100)
    a, files = start_node(lab, [Certificate(lab, "a.starling", middle, days=1), middle], [root, other])
    await_reason(a, "tls.crt expires in 4 days (middle)")
    await_reason(a, "ca.crt expires in 49 days (other)")
    check_equal(len(a.status()["reasons"]), 2, "reasons")
    renewal = a.metrics()[f'starling_tls_certificate_renewal_time_seconds{{file="{files}/ca.crt"}}']
    check_equal(round((renewal - time.time()) / DAY), -50, "days until the renewal")


def scenario_all_ports_agree(lab):
    """HTTPS, RESP and the native protocol accept the same chains and purposes, also after the CA has changed"""
    root = Certificate(lab, "root")
    upper = Certificate(lab, "upper", root, purpose=None)
    lower = Certificate(lab, "lower", upper, purpose=None)
    own = Certificate(lab, "a.starling", lower)
    a, files = start_node(lab, [own], [lower, upper, root])

    def accepts(*chain):
        write_files(a.certificate, chain, [root])
        return {a.http("/metrics")[0] == 200, bool(ping(a, tls_context(a.certificate))), a.kvctl("set", "k", "v").returncode == 0}

    of_root = Certificate(lab, "app", root)
    check_equal(accepts(of_root), {True}, "intermediate certificates that are only in ca.crt")
    check_equal(accepts(Certificate(lab, "web", root, purpose="serverAuth")), {False}, "a certificate for servers")
    write_files(files, [own, lower, upper], [lower])
    eventually(lambda: accepts(of_root) == {False}, "a CA that was removed is refused")
    check_equal(accepts(Certificate(lab, "app", lower), lower, upper), {True}, "a chain that is longer than needed")


def scenario_no_resumption_after_expiry(lab):
    """a client cannot resume its session after its certificate has expired, not even with a renewed ticket"""
    root = Certificate(lab, "root")
    a, _ = start_node(lab, [Certificate(lab, "a.starling", root)], [root])
    files = write_files(lab.path / "short", [Certificate(lab, "app", root, begins=5 - DAY, days=1)], [root])
    sessions = {}
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        context = tls_context(files)
        context.maximum_version = version
        first = ping(a, context)
        second = first and ping(a, context, first[0])
        check_in_time(second, "the certificate has expired too early")
        check(second[1], f"no resumption with {version.name}")
        sessions[context] = second[0]
    for context, session in sessions.items():
        eventually(lambda: not ping(a, context), "the certificate has expired", step=0.5)
        check_equal(ping(a, context, session), None, f"a resumption with {context.maximum_version.name}")
