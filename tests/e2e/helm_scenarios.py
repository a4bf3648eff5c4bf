"""deploy/helm: the commands of its README at a real API server, and the command lines of its pods on real nodes."""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import time

from api_server import api_server
from deploy_scenarios import need_yaml
from harness import BIN, HANG_TIMEOUT, ROOT, check, check_contains, check_equal, count_up, eventually, run_kvctl, tls_context
from pods import Network, Region
from servers import current_server
from shards import key_in, problems_of
from tutorial_scenarios import blocks

CHART = ROOT / "deploy" / "helm"
README = CHART / "README.md"
KEYS = [f"key:{number}" for number in range(100)]
OTHER_VALUES = ("newCluster=true,shards=1,tls.enabled=false,auth.passwordSecret=,image.pullSecrets={registry},storage.className=fast,"
                "podAnnotations.team=db,nodeSelector.disk=ssd,tolerations[0].operator=Exists,"
                "backup.schedule=@daily,backup.rclone.remote=s3:backups,backup.storage.className=slow,"
                "region=eu,peers[0].region=us,peers[0].clusterDomain=us.example,peers[0].members=1")


def parse(text):
    return [manifest for manifest in need_yaml().safe_load_all(text) if manifest]


def template(*args):
    helm = current_server("kubernetes-helm-3.19", "helm")
    return subprocess.run([helm, "template", "starling", CHART, "--namespace=default", *args], capture_output=True, text=True, timeout=60)


def render(*args):
    done = template(*args)
    check_equal(done.returncode, 0, f"helm template {args}: {done.stderr}")
    return parse(done.stdout)


def secret_of(lab, name, file, text):
    (lab.path / name).mkdir()
    (lab.path / name / file).write_text(text)
    return lab.path / name


def redis_cli(region, commands, *flags):
    """The replies that `redis-cli -c` gets, beginning at the Service of s1."""
    command = region.inside("redis-cli", "-c", "-h", "starling-s1.default.svc", "-p", region.network.ports["6380"], *flags)
    done = subprocess.run(command, input="".join(f"{line}\n" for line in commands), capture_output=True, text=True, timeout=HANG_TIMEOUT)
    return [line for line in (done.stdout + done.stderr).splitlines() if line and not line.startswith("-> Redirected")]


def with_tls(files, user=None, password=None):
    login = ["--user", user, "--pass", password, "--no-auth-warning"] if user else []
    return ["--tls", "--cacert", files / "ca.crt", "--cert", files / "tls.crt", "--key", files / "tls.key", *login]


def await_layout(pod, slots, members):
    """Waits until `kvctl shard status` shows these shards with these ready members, and no warning."""
    expected = {shard: (ranges, sorted(f"starling-{shard}-{member}" for member in members)) for shard, ranges in slots.items()}
    end = time.monotonic() + HANG_TIMEOUT
    while True:
        status = json.loads(pod.kvctl("shard", "status", "-o", "json").stdout or '{"shards": []}')
        shown = {each["name"]: (each["slots"], sorted(one["name"] for one in each["members"] if one["ready"])) for each in status["shards"]}
        if shown == expected and not status["problems"]:
            return
        check(time.monotonic() < end, f"shards at {pod.name}: expected {expected}, got {shown} and {status.get('problems')}")
        time.sleep(0.2)


def scenario_bad_values(lab):
    """the chart refuses bad values, and names them"""
    peer = "peers[0].region={},peers[0].clusterDomain={},peers[0].members=3"
    refusals = {
        "shard=3": "'shard' not allowed",
        "shards=0": "/shards",
        "members=three": "/members",
        "tls.clients=maybe": "/tls/clients",
        "tls.secret=": "/tls/secret",
        "storage.size=10GB": "/storage/size",
        "strong.voters=2": "/strong/voters",
        "peers[0].region=us": "'clusterDomain', 'members'",
        "splits.s3=s1": "raise `shards`",
        "shards=4,splits.s3=s1,splits.s4=s3": "complete its split first",
        "shards=3,splits.s3=s1,newCluster=true": "nothing to split",
        peer.format("us", "cluster.local"): "two regions have the clusterDomain",
        peer.format("", "us.example"): "two regions have the region",
        "members=2,strong.prefixes={lock:}": "only 2 members",
        "tls.clients=off,auth.passwordSecret=": "neither a certificate nor a password",
        "auth.usersSecret=users,auth.passwordSecret=": "needs auth.passwordSecret",
        "backup.keep=0": "/backup/keep",
        "flags.slots=0-99": "the chart decides this flag",
        "flags.--sync=always": "without the leading dashes",
    }
    for values, reason in refusals.items():
        done = template("--set", values)
        check_equal(done.returncode, 1, f"exit code with {values}")
        check_contains(done.stderr, reason, values)
    chart = need_yaml().safe_load((CHART / "Chart.yaml").read_text())
    check_contains(run_kvctl("--version").stdout, chart["appVersion"], "the version of the programs")


def scenario_sole_members_without_secrets(lab):
    """shards of one member need no secret in tests, get their slots only from the Job, and take more members later"""
    values = "shards=3,members=1,tls.enabled=false,auth.passwordSecret=,flags.max-clients=1000,flags.no-preload=true"
    check_equal([each for each in render("--set", values) if each["kind"] == "Job"], [], "Jobs without newCluster")
    region = Region(Network(lab), {})
    region.apply(render("--set", f"{values},newCluster=true"))
    region.run_jobs()
    region.await_ready()
    first, slots = region.pods["starling-s1-0"], {"s1": "0-5460", "s2": "5461-10921", "s3": "10922-16383"}
    for pod in region.pods.values():
        await_layout(pod, slots, "0")
    check_equal(redis_cli(region, ["CONFIG GET maxclients"]), ["maxclients", "1000"], "a value of `flags`")
    check_equal(redis_cli(region, [f"SET {key} 1" for key in KEYS]), ["OK"] * len(KEYS), "writes")
    region.apply(render("--set", f"{values},newCluster=true,members=2", "--is-upgrade"))
    check_equal(region.jobs, [], "Jobs of an upgrade")
    await_layout(first, slots, "01")


class Administrator:
    """Types commands of the README. `region` runs the pods of the release."""

    def __init__(self, lab, kubeconfig):
        programs = [current_server("kubernetes-helm-3.19", "helm"), current_server("kubernetes-client-1.32", "kubectl"), BIN / "kvctl"]
        path = ":".join([*(str(pathlib.Path(program).parent) for program in programs), os.environ["PATH"]])
        self.lab, self.environment = lab, {"PATH": path, "HOME": str(lab.path), "KUBECONFIG": str(kubeconfig)}
        (lab.path / "deploy").symlink_to(CHART.parent)
        self.region = Region(Network(lab), {})

    def attempt(self, line):
        return subprocess.run(["sh", "-c", line], cwd=self.lab.path, env=self.environment, capture_output=True, text=True, timeout=300)

    def run(self, line):
        done = self.attempt(line)
        check_equal((done.returncode, done.stderr), (0, ""), f"exit code and warnings of {line}")
        return done.stdout

    def fetch_secret(self, name):
        directory = self.region.secrets[name] = self.lab.path / name
        directory.mkdir()
        for file, data in json.loads(self.run(f"kubectl get secret {name} -o json"))["data"].items():
            (directory / file).write_bytes(base64.b64decode(data))
        return directory

    def apply_release(self):
        return self.region.apply(parse(self.run("helm get manifest starling")))

    def exec(self, line):
        pod, command = re.fullmatch(r"kubectl exec (\S+) -- kvctl (.*)", line).groups()
        return self.region.pods[pod].ok(*shlex.split(command))


def check_names_in_certificate(region, files):
    """Clients that verify the host name reach the Service of each shard."""
    for pod in region.pods.values():
        with tls_context(files).wrap_socket(pod.connect("resp"), server_hostname=f"{pod.name.rpartition('-')[0]}.default.svc"):
            pass


def scenario_install_split_and_lose_volumes(lab):
    """the README installs and splits at a real API server; pods that lose their volumes rejoin their shard, and never claim slots"""
    install, inspect, grow = (block.splitlines() for block in blocks(README, "sh"))
    with api_server(lab) as kubeconfig:
        admin = Administrator(lab, kubeconfig)
        region, pods = admin.region, admin.region.pods
        admin.run("kubectl label namespace default pod-security.kubernetes.io/warn=restricted")
        admin.run(f"helm template {'n' * 36} deploy/helm --set {shlex.quote(OTHER_VALUES)} | kubectl apply --dry-run=server -f -")
        admin.run("\n".join(["set -e", *install]) + ",strong.prefixes={lock:},flags.memory=64M")
        files = admin.fetch_secret("starling-tls")
        login = with_tls(files, "default", (admin.fetch_secret("starling-password") / "password").read_text())
        admin.apply_release()
        admin.run(f"kubectl get {inspect[0].split()[-1]}")
        region.run_jobs()
        region.await_ready()
        first = pods["starling-s1-0"]
        await_layout(first, {"s1": "0-8191", "s2": "8192-16383"}, "012")
        admin.exec(inspect[1])
        check_names_in_certificate(region, files)
        check_contains(redis_cli(region, ["GET k"], *with_tls(files))[0], "NOAUTH", "a client without the password")
        keys = KEYS + [f"lock:{key}" for key in KEYS]
        check_equal(redis_cli(region, [f"INCR {key}" for key in keys], *login), ["1"] * len(keys), "writes")

        for values, reason in {"shards=1": "would stop shard s2", "shards=3": "as in splits.s3=s1"}.items():
            check_contains(admin.attempt(f"helm upgrade starling deploy/helm --reuse-values --set {values}").stderr, reason, values)
        add_pods, _, split, finish = grow
        check_contains(admin.run(add_pods), split[split.index("kvctl"):split.index("--slots")], "the notes of the upgrade")
        check_equal(admin.apply_release(), [], "pods that restart for a new shard")
        region.run_jobs()
        region.await_ready()
        admin.exec(split)
        admin.run(finish)
        check_equal(admin.apply_release(), [f"starling-s3-{ordinal}" for ordinal in range(3)], "pods that restart after the split")
        region.run_jobs()
    slots = {"s1": "0-4095", "s3": "4096-8191", "s2": "8192-16383"}
    await_layout(first, slots, "012")
    check_equal(redis_cli(region, [f"INCR {key}" for key in keys], *login), ["2"] * len(keys), "writes after the split")
    first.ok("--all-shards", "wait", "converged", "--all", "--timeout", "60s")

    pods["starling-s3-0"].lose_volume()
    pods["starling-s3-0"].launch()
    region.await_ready()
    check_equal(pods["starling-s3-0"].status()["shard"]["slots"], slots["s3"], "the slots of a pod that has lost its volume")
    check_equal(redis_cli(region, [f"GET {key}" for key in KEYS], *login), ["2"] * len(KEYS), "reads")
    lose_first_shard(region, login)


def lose_first_shard(region, login):
    """The Job gave s1 slots that s3 has now."""
    lost, other = [region.pods[f"starling-s1-{ordinal}"] for ordinal in range(3)], region.pods["starling-s2-0"]
    for pod in lost:
        pod.lose_volume()
    for pod in lost:
        pod.launch()
    for pod in lost:
        eventually(lambda: pod.kvctl("status").stdout and count_up(pod) == 2, f"{pod.name} meets the other empty pods", step=0.2)
        check_contains(problems_of(pod), "waits for a member of its shard", f"problems of {pod.name}")
        check(not pod.passes("readinessProbe"), f"{pod.name} is ready without slots")
    check_equal(lost[0].kvctl("shard", "init", "s1", "--slots", "0-8191").returncode, 7, "exit code of the Job's old command")
    forget, init = re.findall(r"`kvctl (shard \w+ s2.*?)`", README.read_text())
    other.ok(*forget.replace("s2", "s1").split())
    lost[0].ok(*init.replace("s2", "s1").replace("RANGES", "0-4095").split(), "--wait")
    region.await_ready()
    eventually(lambda: "strong rules differ" in other.kvctl("shard", "status", "-o", "json").stdout, "a missing rule is reported")
    lost[0].ok("strong", "add", "--prefix", "lock:", "--voters", ",".join(pod.name for pod in lost), "--wait")
    await_layout(other, {"s1": "0-4095", "s3": "4096-8191", "s2": "8192-16383"}, "012")
    await_layout(lost[0], {"s1": "0-4095", "s3": "4096-8191", "s2": "8192-16383"}, "012")
    check_equal(redis_cli(region, [f"INCR {key_in(range(4096))}", f"INCR {key_in(range(4096, 8192))}"], *login), ["1", "3"], "writes")


@contextlib.contextmanager
def stopped(region):
    for pod in region.pods.values():
        pod.kill()
    yield
    for pod in region.pods.values():
        pod.launch()
    region.await_ready()


def scenario_two_regions(lab):
    """two regions with the values of the README share users and strong keys, and the clients of each stay there and need no other"""
    prefix, certificates = "$(POD_NAME) '$$:", lab.path / "certs"
    shared = {"starling-password": secret_of(lab, "password", "password", "secret"),
              "users": secret_of(lab, "users", "users.acl", "user app on >other ~* +@all\n")}
    (sign,) = re.findall(r"^kvctl cert sign starling (.*)", README.read_text(), re.MULTILINE)
    run_kvctl("cert", "new", "--dir", certificates)
    network, manifests = Network(lab), []
    for text in blocks(README, "yaml"):
        values = need_yaml().safe_load(text.replace("members: 3", "members: 2"))
        name, domain = values["region"], values["clusterDomain"]
        values |= {"newCluster": not network.regions, "members": 2, "auth": {"usersSecret": "users"}, "strong": {"prefixes": [prefix]},
                   "flags": {"memory": "64M"}}
        (lab.path / "values.json").write_text(json.dumps(values))
        manifests.append(render("-f", lab.path / "values.json"))
        run_kvctl("cert", "sign", name, *shlex.split(sign.replace("cluster.local", domain)), "--dir", certificates)
        Region(network, {**shared, "starling-tls": certificates / name}, domain)
    eu, us = network.regions
    us.apply(manifests[1])
    for pod in us.pods.values():
        eventually(lambda: pod.passes("startupProbe") and "has led to no member yet" in pod.log(), f"{pod.name} tries to join")
        check("connected to" not in pod.log(), f"{pod.name} has joined an empty pod of its own region")
    eu.apply(manifests[0])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(Region.run_jobs, network.regions))
    for region in network.regions:
        region.await_ready()
        await_layout(region.pods["starling-s1-0"], {"s1": "0-8191", "s2": "8192-16383"}, ["0.eu", "1.eu", "0.us", "1.us"])
    check_equal([region.pods["starling-s2-1"].status()["zone"] for region in network.regions], ["eu", "us"], "the zones")
    for shard in ("s1", "s2"):
        strong = json.loads(us.pods[f"starling-{shard}-1"].ok("strong", "status", "-o", "json"))
        check_equal(strong["rules"], [{"db": None, "prefix": prefix, "in_force": True}], f"rules of {shard}")
        voters = sorted(voter["name"] for voter in strong["voters"])
        check_equal(voters, [f"starling-{shard}-{member}" for member in ("0.eu", "0.us", "1.eu")], f"voters of {shard}")

    login = with_tls(certificates / "eu", "app", "other")
    locks = [f'SETNX "{prefix}{key}" mine' for key in KEYS[:10]]
    check_equal([redis_cli(region, locks, *login) for region in (eu, us)], [["1"] * 10, ["0"] * 10], "locks in both regions")
    with stopped(eu):
        check_equal(redis_cli(us, [f"INCR {key}" for key in KEYS], *login), ["1"] * len(KEYS), "writes of a region that is alone")
    first = eu.pods["starling-s1-0"]
    eventually(lambda: first.kvctl("--all-shards", "wait", "converged", "--all").returncode == 0, "the regions converge")
    check_equal(redis_cli(eu, [f"GET {key}" for key in KEYS], *login), ["1"] * len(KEYS), "reads in the other region")
    first.ok(*re.search(r"`kvctl (--all-shards .*ACL LOAD)`", README.read_text())[1].split())
