"""The API server of Kubernetes on loopback. It validates and stores objects; no controller acts on them."""

import contextlib
import json
import secrets
import subprocess

from harness import check, check_equal, eventually, free_address, need_program, run_kvctl
from servers import current_server


@contextlib.contextmanager
def background(log, *command):
    with open(log, "wb") as file, subprocess.Popen(command, stdout=file, stderr=file) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def api_server(lab):
    """Yields the path of its kubeconfig."""
    need_program("etcd", "etcd-server")
    program, kubectl = current_server("kubernetes-server-1.32", "kube-apiserver"), current_server("kubernetes-client-1.32", "kubectl")
    folder, token = lab.path / "api-server", secrets.token_hex(16)
    folder.mkdir()
    for words in (["new"], ["sign", "api"]):
        check_equal(run_kvctl("cert", *words, "--dir", folder).returncode, 0, f"kvctl cert {words}")
    certificate, key, account_key = folder / "api/tls.crt", folder / "api/tls.key", folder / "accounts.key"
    subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", account_key], check=True)
    (folder / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    address, store, store_peer = free_address(), f"http://{free_address()}", f"http://{free_address()}"
    kubeconfig = folder / "kubeconfig"
    kubeconfig.touch(0o600)
    kubeconfig.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": f"https://{address}", "certificate-authority": str(folder / "ca.crt")}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
    }))
    etcd = ["etcd", f"--data-dir={folder}/etcd", f"--listen-client-urls={store}", f"--advertise-client-urls={store}",
            f"--listen-peer-urls={store_peer}", f"--initial-advertise-peer-urls={store_peer}", f"--initial-cluster=default={store_peer}"]
    flags = [f"--etcd-servers={store}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
             f"--secure-port={address.split(':')[1]}", f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}",
             f"--token-auth-file={folder}/tokens", "--service-cluster-ip-range=10.0.0.0/24", "--service-account-issuer=test",
             f"--service-account-key-file={account_key}", f"--service-account-signing-key-file={account_key}"]
    with background(folder / "etcd.log", *etcd), background(folder / "log", program, *flags) as server:
        def answers(path):
            check(server.poll() is None, f"kube-apiserver has ended: {(folder / 'log').read_text()[-2000:]}")
            return subprocess.run([kubectl, "--kubeconfig", kubeconfig, "get", "--raw", path], capture_output=True).returncode == 0

        eventually(lambda: answers("/readyz") and answers("/api/v1/namespaces/default"), "the API server is ready", step=0.5)
        yield kubeconfig
