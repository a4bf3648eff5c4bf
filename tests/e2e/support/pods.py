"""Runs the containers of StatefulSets and Jobs as processes.

Each pod has a loopback address and directories of its own. A process finds pods and Services by their DNS names, in a hosts file that only
its mount namespace has. So its command line stays as it is, but for paths, port numbers and 0.0.0.0.
"""

import contextlib
import os
import re
import shutil
import ssl
import subprocess
import urllib.request

from harness import BIN, HANG_TIMEOUT, PATIENCE, Node, Skip, check_equal, eventually, free_address, need_root
from servers import current_server


class Network:
    """The regions of one scenario."""

    def __init__(self, lab):
        need_root("another /etc/hosts")
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
            raise Skip("no mount namespaces here")
        self.lab, self.regions = lab, []
        self.ports = {port: free_address().split(":")[1] for port in ("6380", "7001", "7002", "7080")}

    def add_name(self, address, name):
        for region in self.regions:
            region.add_name(address, name)


class Region:
    """The namespace `default` of one Kubernetes cluster. `secrets` maps the name of each secret to a directory with its files."""

    def __init__(self, network, secrets, domain="cluster.local"):
        self.network, self.secrets, self.domain = network, secrets, domain
        self.path = network.lab.path / domain
        self.path.mkdir()
        (self.path / "hosts").write_text("127.0.0.1 localhost\n")
        (self.path / "nsswitch.conf").write_text("hosts: files\n")
        (self.path / "host.conf").write_text("multi on\n")
        network.regions.append(self)
        self.number = len(network.regions)
        self.pods, self.services, self.jobs, self.cron_jobs = {}, {}, [], []

    def add_name(self, address, name):
        with open(self.path / "hosts", "a") as hosts:
            print(address, name, file=hosts)

    def inside(self, *command):
        mounts = 'for file in hosts nsswitch.conf host.conf; do mount --bind "$0/$file" /etc/$file || exit; done; exec "$@"'
        return ["unshare", "--mount", "sh", "-c", mounts, self.path, *command]

    def apply(self, manifests):
        """Starts new pods at once, and restarts changed ones in turn. Returns the names of the latter."""
        def specs(kind):
            return {each["metadata"]["name"]: each["spec"] for each in manifests if each["kind"] == kind}

        self.cron_jobs = [job["jobTemplate"]["spec"]["template"] for job in specs("CronJob").values()]
        self.services, self.jobs = specs("Service"), [job["template"] for job in specs("Job").values()]
        new, changed = [], []
        for set_name, spec in specs("StatefulSet").items():
            for name in (f"{set_name}-{ordinal}" for ordinal in range(spec["replicas"])):
                if name not in self.pods:
                    self.pods[name] = Pod(self, name, spec)
                    new.append(self.pods[name])
                elif self.pods[name].template != spec["template"]:
                    self.pods[name].template = spec["template"]
                    changed.append(self.pods[name])
        for pod in new:
            pod.launch()
        for pod in reversed(changed):
            pod.stop()
            pod.launch()
            pod.await_ready()
        return [pod.name for pod in changed]

    def await_ready(self):
        for pod in self.pods.values():
            pod.await_ready()

    def run_jobs(self, templates=None):
        """A container that fails is not restarted."""
        for template in self.jobs if templates is None else templates:
            for spec in template["spec"].get("initContainers", []) + template["spec"]["containers"]:
                container = Container(self, "job", template, spec)
                done = container.run(*container.words)
                check_equal(done.returncode, 0, f"container {spec['name']} of the Job: {done.stderr}")


class Container:
    def __init__(self, region, pod_name, template, spec):
        self.region = region
        self.mounts = {mount["mountPath"]: region.path / pod_name / mount["name"] for mount in spec["volumeMounts"]}
        for directory in self.mounts.values():
            directory.mkdir(parents=True, exist_ok=True)
        for volume in template["spec"]["volumes"]:
            for source in volume.get("projected", {}).get("sources", []):
                shutil.copytree(region.secrets[source["secret"]["name"]], region.path / pod_name / volume["name"], dirs_exist_ok=True)
        fields = {"metadata.name": pod_name}
        self.environment = {each["name"]: self.local(each.get("value") or fields[each["valueFrom"]["fieldRef"]["fieldPath"]])
                            for each in spec["env"]}
        self.words = [self.local(self.expanded(word)) for word in spec["command"] + spec["args"]]

    def expanded(self, word):
        return re.sub(r"\$\$|\$\((\w+)\)", lambda found: self.environment.get(found[1], found[0]) if found[1] else "$", word)

    def local(self, word):
        word = re.sub(r"(?:^|(?<==))(/.*)/(?=[^/]+$)", lambda found: f"{self.mounts[found[1]]}/", word)
        return re.sub(r"(?<=:)\d{4}\b", lambda found: self.region.network.ports[found[0]], word)

    def run(self, program, *args):
        program = current_server("rclone-1.73") if program == "rclone" else BIN / program
        return subprocess.run(self.region.inside(program, *args), env={**os.environ, **self.environment}, capture_output=True,
                              stdin=subprocess.DEVNULL, text=True, timeout=HANG_TIMEOUT)


class Pod(Node):
    def __init__(self, region, name, stateful_set):
        super().__init__(region.network.lab, name, region.path / name / "data", [], [])
        self.lab.nodes.append(self)
        self.region, self.template, self.container = region, stateful_set["template"], None
        self.log_path = region.path / f"{name}.log"
        self.address = f"127.0.{region.number}.{len(region.pods) + 1}"
        self.host = f"{name}.{stateful_set['serviceName']}.default.svc.{region.domain}"
        (self.spec,) = self.template["spec"]["containers"]
        ports = {port["name"]: region.network.ports[str(port["containerPort"])] for port in self.spec["ports"]}
        self.doors = {listener: f"{self.address}:{port}" for listener, port in ports.items()}
        for service_name, service in region.services.items():
            if service["selector"].items() <= self.template["metadata"]["labels"].items():
                for port in service["ports"]:
                    check_equal(region.network.ports[str(port["port"])], ports[port["targetPort"]], f"a port of {service_name}")
                if service_name == stateful_set["serviceName"] and service["publishNotReadyAddresses"]:
                    region.network.add_name(self.address, self.host)
                else:
                    region.add_name(self.address, f"{service_name}.default.svc")

    def command(self):
        (self.spec,) = self.template["spec"]["containers"]
        self.container = Container(self.region, self.name, self.template, self.spec)
        self.container.environment["KVCTL_NODE"] = self.container.local(f"{self.host}:7001")  # a real pod has 127.0.0.1 for itself
        program, *args = (word.replace("=0.0.0.0:", f"={self.address}:") for word in self.container.words)
        return self.region.inside(BIN / program, *args)

    def kvctl(self, *args):
        """As `kubectl exec`."""
        return self.container.run("kvctl", *args)

    def passes(self, probe):
        """The kubelet shows no certificate, and verifies none."""
        request = self.spec[probe]["httpGet"]
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        url = f"{request['scheme'].lower()}://{self.doors[request['port']]}{request['path']}"
        with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=PATIENCE, context=context):
            return True
        return False

    def await_ready(self):
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            eventually(lambda: self.passes(probe), f"{self.name} passes its {probe}")

    def lose_volume(self):
        self.kill()
        shutil.rmtree(self.data)
