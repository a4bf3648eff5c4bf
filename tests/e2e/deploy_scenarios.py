"""The files of docker/ and deploy/: their references, their flags on real nodes, and a rolling restart in the order of Kubernetes."""

import concurrent.futures
import json
import re
import shlex
import subprocess
import threading
import time

from harness import BIN, ROOT, Skip, check, check_contains, check_equal, eventually, need_redis_py, run_kvctl
from servers import current_server
from tls_scenarios import redis_cli

FOLDER = ROOT / "deploy" / "kubernetes"
TEST_OVERLAY = ROOT / "deploy" / "kubernetes-test-without-tls"
STRONG_KEYS = ROOT / "deploy" / "kubernetes-strong-keys"
PASSWORD = "a password"


def need_yaml():
    try:
        import yaml
    except ImportError:
        raise Skip("the Python module yaml is not installed (Debian package python3-yaml)") from None
    return yaml


def manifests():
    """kind and name -> manifest"""
    yaml = need_yaml()
    kustomization = yaml.safe_load((FOLDER / "kustomization.yaml").read_text())
    files = sorted(path.name for path in FOLDER.glob("*.yaml") if path.name != "kustomization.yaml")
    check_equal(sorted(kustomization["resources"]), files, "files that kustomization.yaml lists")
    found = {}
    for file in files:
        for manifest in yaml.safe_load_all((FOLDER / file).read_text()):
            found[manifest["kind"], manifest["metadata"]["name"]] = manifest
    return found


def container_of(stateful):
    (container,) = stateful["template"]["spec"]["containers"]
    return container


def names_of_pods(stateful):
    return [f"starling-{number}" for number in range(stateful["replicas"])]


def flags_of_pod(stateful, name):
    return [arg.replace("$(POD_NAME)", name) for arg in container_of(stateful)["args"]]


def check_flags(name, flags):
    good = subprocess.run([BIN / "kvd", *flags, "--check-config"], capture_output=True, text=True, timeout=60)
    check_equal(good.returncode, 0, f"flags of {name}: {good.stderr}")


def make_secrets(lab):
    """The directory that the pods have at /etc/starling, made by the commands in the README."""
    commands = re.findall(r"^kvctl (cert .*)$", (FOLDER / "README.md").read_text(), re.MULTILINE)
    check_equal(len(commands), 2, "commands for certificates in README.md")
    for command in commands:
        done = subprocess.run([BIN / "kvctl", *shlex.split(command)], cwd=lab.path, capture_output=True, text=True, timeout=60)
        check_equal(done.returncode, 0, f"{command}: {done.stderr}")
    secrets = lab.path / "certs" / "starling"  # as the two secrets in one volume
    (secrets / "password").write_text(PASSWORD)
    return secrets


def scenario_manifests(lab):
    """the manifests fit together, and kvd accepts the flags of every node"""
    found = manifests()
    stateful = found["StatefulSet", "starling"]["spec"]
    labels = stateful["template"]["metadata"]["labels"]
    container = container_of(stateful)
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    check_equal(stateful["selector"]["matchLabels"], labels, "labels of the pods")
    check_equal(found["PodDisruptionBudget", "starling"]["spec"]["selector"]["matchLabels"], labels, "the budget's pods")
    one_pod = {**labels, "statefulset.kubernetes.io/pod-name": names_of_pods(stateful)[0]}
    for name, selector in (("starling", labels), ("starling-peers", labels), ("starling-single", one_pod)):
        service = found["Service", name]["spec"]
        check_equal(service["selector"], selector, f"pods of the service {name}")
        for port in service["ports"]:
            check_equal(ports[port["targetPort"]], port["port"], f"port {port['name']} of {name}")
    check(("Service", stateful["serviceName"]) in found, "the service of the single nodes exists")
    for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
        check(container[probe]["httpGet"]["port"] in ports, probe)
        check_equal(container[probe]["httpGet"]["scheme"], "HTTPS", f"scheme of {probe}")
    volumes = [claim["metadata"]["name"] for claim in stateful["volumeClaimTemplates"]]
    volumes += [volume["name"] for volume in stateful["template"]["spec"]["volumes"]]
    check_equal(sorted(mount["name"] for mount in container["volumeMounts"]), sorted(volumes), "volumes")

    names = names_of_pods(stateful)
    secrets = make_secrets(lab)
    check_contains(run_kvctl("cert", "show", secrets / "tls.crt").stdout, "starling-single", "the hosts of the certificate")
    after_signal = stateful["template"]["spec"]["terminationGracePeriodSeconds"] - container["lifecycle"]["preStop"]["sleep"]["seconds"]
    check(stateful["minReadySeconds"] > 0, "a restarted pod has time to catch up before the next one stops")
    check(after_signal > 60, "a stop has time for a write that takes a minute")
    for name in names:
        check_flags(name, [flag.replace("/etc/starling", str(secrets)) for flag in flags_of_pod(stateful, name)])
    (join,) = [arg.removeprefix("--join=") for arg in container["args"] if arg.startswith("--join=")]
    check_equal(join.split(","), [f"{name}.starling-peers:7002" for name in names], "--join")


def scenario_only_tests_are_insecure(lab):
    """--insecure stands in docker/ and deploy/ only in the overlay, the image's command and the chart's value for tests"""
    files = [path for folder in ("docker", "deploy") for path in (ROOT / folder).rglob("*") if path.is_file() and path.suffix != ".md"]
    insecure = {path if path.parent.name == "docker" else path.parent for path in files if "--insecure" in path.read_text(errors="replace")}
    check_equal(insecure, {TEST_OVERLAY, ROOT / "docker" / "Dockerfile", ROOT / "deploy/helm/templates"}, "places with --insecure")


def scenario_overlay_for_tests(lab):
    """kubectl builds the overlay for tests, which needs no secrets, and kvd accepts its flags"""
    kubectl = current_server("kubernetes-client-1.32", "kubectl")
    built = subprocess.run([kubectl, "kustomize", TEST_OVERLAY], capture_output=True, text=True, timeout=60)
    check_equal(built.returncode, 0, f"kubectl kustomize: {built.stderr}")
    (stateful,) = [each["spec"] for each in need_yaml().safe_load_all(built.stdout) if each["kind"] == "StatefulSet"]
    for name in names_of_pods(stateful):
        check_flags(name, flags_of_pod(stateful, name))
    check("/etc/starling" not in built.stdout, "the overlay for tests needs no secrets")


def scenario_job_for_strong_keys(lab):
    """kubectl builds the Job for strong keys, with the image of the nodes"""
    kubectl = current_server("kubernetes-client-1.32", "kubectl")
    built = [subprocess.check_output([kubectl, "kustomize", folder], text=True, timeout=60) for folder in (FOLDER, STRONG_KEYS)]
    check_equal(*(re.findall(r"image: (\S+)", text) for text in built), "the images")


def start_cluster(lab, flags_of_nodes):
    """Starts nodes with the flags of their containers, all at once. Only addresses are those of this machine."""
    given = {}
    for name, flags in flags_of_nodes.items():
        words = [word for flag in flags for word in flag.split("=", 1)]
        given[name] = dict(zip(words[::2], words[1::2], strict=True))
        check_equal(given[name].pop("--name"), name, "--name")
    nodes, doors = {}, {}
    for name, flags in given.items():
        places = ("--data", "--client", "--peer", "--resp", "--http", "--advertise", "--join")
        here = {flag: flags.pop(flag) for flag in places if flag in flags}
        nodes[name] = node = lab.prepare(name, *(word for flag in flags.items() for word in flag))
        doors[here["--advertise"]] = node.doors["peer"]
        node.join = here.get("--join", "").split(",") if "--join" in here else []
        shown = run_kvctl("cert", "show", flags["--tls-cert"], "-o", "json")
        check(here["--advertise"].split(":")[0] in json.loads(shown.stdout)["names"], f"clients find the host of {name} in {shown.stdout}")
    for node in nodes.values():
        node.join = [doors[address] for address in node.join]
        node.launch()
    for node in nodes.values():
        node.await_ready_line()
    return list(nodes.values())


def check_clients(nodes, certificate, password, environment):
    """Clients with TLS and the password are served, others are not. `environment` is that of kvctl in the container."""
    for node in nodes:
        def ask(*command, node=node):
            return run_kvctl("-n", node.doors["client"], *command, env=environment)
        health = ask("health", "--timeout", "4s")
        check_equal(health.returncode, 0, f"health check of {node.name}: {health.stderr}")
        eventually(lambda: ask("wait", "converged", "--all").returncode == 0, f"{node.name} agrees with all others")
        members = json.loads(ask("status", "-o", "json").stdout)["members"]
        check_equal([member["state"] for member in members], ["up"] * (len(nodes) - 1), f"other members at {node.name}")
    first, last = nodes[0], nodes[-1]
    login = ["-a", password, "--no-auth-warning"]
    check_equal(redis_cli(first, *login, "SET", "greeting", "hello", certificate=certificate), "OK", "SET with TLS and password")
    check_equal(redis_cli(first, *login, "WAIT", str(len(nodes) - 1), "5000", certificate=certificate), str(len(nodes) - 1), "WAIT")
    check_equal(redis_cli(last, *login, "GET", "greeting", certificate=certificate), "hello", "GET at another node")
    for node in nodes:
        check_contains(redis_cli(node, "GET", "greeting", certificate=certificate), "NOAUTH", "a client without the password")
        check_contains(redis_cli(node, *login, "GET", "greeting"), "only connections with TLS", "a client without TLS")


def check_declared_rule(nodes, hosts, words, environment, late=()):
    """Runs the command that declares a rule twice. It calls the nodes `hosts`. The `late` nodes start after it."""
    program, *args = words
    check_equal((program, args[:2]), ("kvctl", ["-n", ",".join(f"{host}:7001" for host in hosts)]), "the program and its nodes")
    args[1] = ",".join(node.doors["client"] for node in nodes)
    for node in late:
        node.stop()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first = pool.submit(run_kvctl, *args, env=environment)
        for node in late:
            node.start()
    for done in first.result(), run_kvctl(*args, env=environment):
        check_equal(done.returncode, 0, f"{words}: {done.stderr}")
    strong = json.loads(run_kvctl(*args[:2], "strong", "status", "-o", "json", env=environment).stdout)
    check_equal(strong["rules"], [{"db": None, "prefix": "bull:", "in_force": True}], "the rules")
    check_equal(sorted(voter["name"] for voter in strong["voters"]), [node.name for node in nodes], "the voters")


def start_pods(lab):
    """The nodes of the manifests with certificates of the commands in their README, and the environment of their kvctl."""
    stateful = manifests()["StatefulSet", "starling"]["spec"]
    secrets = make_secrets(lab)

    def here(text):
        return text.replace("/etc/starling", str(secrets))
    nodes = start_cluster(lab, {name: [here(flag) for flag in flags_of_pod(stateful, name)] for name in names_of_pods(stateful)})
    for node in nodes:
        node.certificate = secrets
    return nodes, {each["name"]: here(each["value"]) for each in container_of(stateful)["env"] if "value" in each}


def scenario_kubernetes_with_tls(lab):
    """nodes with the flags of the manifests and the certificates of their README serve clients with TLS and password; the Job works"""
    nodes, environment = start_pods(lab)
    check_clients(nodes, nodes[0].certificate, PASSWORD, environment)

    pod = need_yaml().safe_load((STRONG_KEYS / "job.yaml").read_text())["spec"]["template"]
    stateful = manifests()["StatefulSet", "starling"]["spec"]
    check(not stateful["selector"]["matchLabels"].items() <= pod["metadata"]["labels"].items(), "the services lead to the pod of the Job")
    (job,), (secrets,) = pod["spec"]["containers"], pod["spec"]["volumes"]
    check(secrets in stateful["template"]["spec"]["volumes"], "the Job has the secrets of the nodes")
    check(all(mount in container_of(stateful)["volumeMounts"] for mount in job["volumeMounts"]), "the Job mounts them as the nodes do")
    environment = {each["name"]: each["value"].replace("/etc/starling", str(nodes[0].certificate)) for each in job["env"]}
    check_declared_rule(nodes, [f"{node.name}.starling-peers" for node in nodes], job["command"] + job["args"], environment)


def entry_of_image():
    """The words before the command of a container."""
    (entry,) = re.findall(r"^ENTRYPOINT (.*)$", (ROOT / "docker" / "Dockerfile").read_text(), re.MULTILINE)
    return json.loads(entry)


def scenario_compose_with_tls(lab):
    """nodes with the flags of compose.yml and the files of its setup serve clients with TLS and password, after a second `up`, too"""
    services = need_yaml().safe_load((ROOT / "docker" / "compose.yml").read_text())["services"]
    setup, rule = services.pop("setup"), services.pop("strong-keys")
    volumes = lab.path / "volumes"

    def here(service, text):
        for volume in service["volumes"]:
            name, place = volume.split(":")[:2]
            text = re.sub(rf"^{place}(?=/|$)", str(volumes / name), text)
        return text
    client = volumes / "certs" / "client"
    passwords = set()
    for _ in range(2):
        program, *words = [here(setup, word) for word in setup["entrypoint"]]
        done = subprocess.run([BIN / program, *words], capture_output=True, text=True, timeout=60)
        check_equal(done.returncode, 0, f"setup: {done.stderr}")
        passwords.add((client / "password").read_text().strip())
    check_equal(len(passwords), 1, "passwords after a second start")
    flags = {}
    for name, service in services.items():
        check_equal(service["depends_on"], {"setup": {"condition": "service_completed_successfully"}}, f"{name} waits for its files")
        words = [*entry_of_image()[1:], *shlex.split(service["command"])]
        flags[name] = [here(service, word) for word in words]
        check_flags(name, flags[name])
    nodes = start_cluster(lab, flags)
    environment = {name: here(services["a"], value) for name, value in services["a"]["environment"].items()}
    check_clients(nodes, client, *passwords, environment)

    check_equal(rule["profiles"], ["strong"], "the profile that adds the rule")
    environment = {name: here(rule, value) for name, value in rule["environment"].items()}
    check_declared_rule(nodes, list(services), rule["entrypoint"] + rule["command"], environment, late=nodes[:1])


def client_of(node):
    host, port = node.doors["resp"].rsplit(":", 1)
    files = {"ssl_ca_certs": "ca.crt", "ssl_certfile": "tls.crt", "ssl_keyfile": "tls.key"}
    return need_redis_py().Redis(host, int(port), password=PASSWORD, socket_timeout=5, socket_connect_timeout=5, ssl=True,
                                 **{option: str(node.certificate / file) for option, file in files.items()})


class Writer(threading.Thread):
    """Adds elements to a set, each at the first node that takes it."""

    def __init__(self, nodes, name):
        super().__init__()
        self.nodes, self.name, self.stopped = nodes, name, False
        self.written, self.failures, self.retries = [], [], 0

    def run(self):
        redis = need_redis_py()
        clients = [client_of(node) for node in self.nodes]
        number = 0
        while not self.stopped:
            element = f"{self.name}-{number}".encode()
            number += 1
            for attempt in range(30):
                try:
                    clients[(attempt + number // 50) % len(clients)].sadd("all", element)
                    self.written.append(element)
                    break
                except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError):
                    self.retries += 1
                    time.sleep(0.02 * attempt)
            else:
                self.failures.append(element)
            time.sleep(0.001)


def members_of(node, environment):
    return json.loads(node.ok("status", "--no-digest", "-o", "json", env=environment))["members"]


def scenario_rolling_restart(lab):
    """new nodes with one list of members find each other; a rolling restart loses no acknowledged write"""
    nodes, environment = start_pods(lab)  # all at once, as podManagementPolicy: Parallel
    writers = [Writer(nodes, f"w{number}") for number in range(3)]
    for writer in writers:
        writer.start()
    time.sleep(0.5)
    try:
        for node in reversed(nodes):
            node.stop()
            node.start()
            eventually(node.is_ready, f"{node.name} is ready")
        time.sleep(0.5)
    finally:
        for writer in writers:
            writer.stopped = True
        for writer in writers:
            writer.join()
    check_equal([writer.failures for writer in writers], [[], [], []], "writes that no node took")
    written = {element for writer in writers for element in writer.written}
    eventually(lambda: all(member["state"] == "up" for member in members_of(nodes[0], environment)), "the last node is connected again")
    converged = nodes[0].kvctl("wait", "converged", "--all", "--timeout", "60s", env=environment)
    check_equal(converged.returncode, 0, f"kvctl wait converged: {converged.stderr}")
    for node in nodes:
        kept = client_of(node).smembers("all")
        check_equal(len(written - kept), 0, f"acknowledged writes that {node.name} lacks")
    return f"{len(written)} writes, {sum(writer.retries for writer in writers)} retries"
