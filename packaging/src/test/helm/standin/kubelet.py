"""Stands in for the kubelets of all nodes. A pod has one container, after any init containers."""
import contextlib
import http.server
import itertools
import shutil
import signal
import ssl
import time

from .api import key
from .container import Container
from .network import pod_network
from .system import background
from .volumes import Missing

NODES = 6
PORT = 10250
TICK_SECONDS = 0.2
RESTART_SECONDS = 10


def _now():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Kubelet:
    def __init__(self, api, directory, distribution, volumes, services):
        self.api, self.directory, self.distribution = api, directory, distribution
        self.volumes, self.services = volumes, services
        self.pods = api.watch("/api/v1/pods")
        self.running = set()
        for number in range(1, NODES + 1):
            name = f"node-{number}"
            labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": f"zone-{number % 3}"}
            api.call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": {
                "capacity": {"cpu": "16", "memory": "64Gi", "pods": "110"},
                "conditions": [{"type": "Ready", "status": "True"}],
                "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
                "daemonEndpoints": {"kubeletEndpoint": {"Port": PORT}}}})

    def run(self):
        background(self._serve_logs)
        while True:
            self.volumes.sync()
            self.services.sync()
            for name, manifest in self.pods().items():
                if "nodeName" in manifest["spec"] and name not in self.running:
                    self.running.add(name)
                    background(self._run_pod, manifest)
            time.sleep(TICK_SECONDS)

    def _run_pod(self, manifest):
        Pod(self, manifest).run()
        self.running.remove(key(manifest))

    def log(self, namespace, pod, container):
        """The file also has the output of earlier pods with this name."""
        return self.directory / f"logs/{namespace}.{pod}.{container}.log"

    def _serve_logs(self):
        log = self.log

        class Handler(http.server.SimpleHTTPRequestHandler):
            def translate_path(self, path):
                return str(log(*path.partition("?")[0].split("/")[-3:]))

            def log_message(self, *_):
                pass

        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.directory / "server.crt", self.directory / "server.key")
        server = http.server.HTTPServer(("127.0.0.1", PORT), Handler)
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.serve_forever()


class Pod:
    """The life of one pod, in one thread."""

    def __init__(self, kubelet, manifest):
        self.kubelet, self.manifest, self.spec = kubelet, manifest, manifest["spec"]
        self.namespace, self.name = key(manifest)
        self.uid = manifest["metadata"]["uid"]
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.directory = kubelet.directory / f"pods/{self.namespace}/{self.name}"
        self.network = self.address = self.hosts = self.reported = None
        self.restarts = 0

    def run(self):
        (self.directory / "dns").mkdir(parents=True)
        with pod_network() as (self.network, self.address):
            self._update_hosts()
            for container in self.spec.get("initContainers", []) + self.spec["containers"]:
                if code := self._run_with_restarts(container):
                    break
        self._report(container, {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed"}},
                     phase="Failed" if code else "Succeeded")
        self._sleep(float("inf"))
        shutil.rmtree(self.directory)
        self.kubelet.api.call("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
        while self._current():
            time.sleep(TICK_SECONDS)

    def prepare_volumes(self):
        parent = self.directory / "volumes"
        return {each["name"]: self.kubelet.volumes.prepare(self.manifest, each, parent / each["name"])
                for each in self.spec.get("volumes", [])}

    def _current(self):
        metadata = self.kubelet.pods().get((self.namespace, self.name), {}).get("metadata", {})
        return metadata if metadata.get("uid") == self.uid else None

    def _grace(self):
        """Returns the grace period in seconds, or None if the pod has not been deleted."""
        metadata = self._current()
        return metadata.get("deletionGracePeriodSeconds") if metadata else 0

    def _sleep(self, seconds):
        deadline = time.monotonic() + seconds
        while self._grace() is None and time.monotonic() < deadline:
            time.sleep(TICK_SECONDS)

    def _run_with_restarts(self, spec):
        policy = self.spec["restartPolicy"]
        while self._grace() is None:
            try:
                code = self._supervise(Container(self, spec), spec)
            except Missing as e:
                self._report(spec, {"waiting": {"reason": "CreateContainerConfigError", "message": str(e)}})
                self._sleep(1)
                continue
            endless = policy == "Always" and spec in self.spec["containers"]
            if policy == "Never" or code == 0 and not endless or self._grace() is not None:
                return code
            self.restarts += 1
            self._report(spec, {"waiting": {"reason": "CrashLoopBackOff"}})
            self._sleep(RESTART_SECONDS)
        return 1

    def _supervise(self, container, spec):
        """Returns the exit code. A stop is the sleep of preStop, SIGTERM, and SIGKILL after the grace period."""
        pre_stop = spec.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0)
        state, stop_began, signalled = {"running": {"startedAt": _now()}}, None, False
        for tick in itertools.count():
            if container.process.poll() is not None:
                return container.process.returncode
            self._update_hosts()
            if tick % 25 == 0:
                with contextlib.suppress(Missing):
                    self.prepare_volumes()
            alive, ready = container.probe()
            self._report(spec, state, ready and spec in self.spec["containers"])
            grace = self._grace()
            if stop_began or grace is not None or not alive:
                stop_began = stop_began or time.monotonic()
                passed = time.monotonic() - stop_began
                if passed >= (self.spec["terminationGracePeriodSeconds"] if grace is None else grace):
                    container.signal(signal.SIGKILL)
                elif passed >= pre_stop and not signalled:
                    container.signal(signal.SIGTERM)
                    signalled = True
            time.sleep(TICK_SECONDS)

    def _update_hosts(self):
        """As with a real kubelet, only the pod's own name resolves at once."""
        own = f"{self.name}.{self.spec.get('subdomain')}.{self.namespace}.svc.cluster.local"
        others = [line for line in self.kubelet.services.hosts.splitlines(keepends=True) if own not in line.split()]
        hosts = f"{self.address} {own} {self.name}\n" + "".join(others)
        if hosts != self.hosts:
            self.hosts = hosts
            (self.directory / "dns/new").write_text(hosts)
            (self.directory / "dns/new").rename(self.directory / "dns/hosts")

    def _report(self, spec, state, ready=False, phase=None):
        if self.reported == (spec, state, ready, phase):
            return
        self.reported = spec, state, ready, phase
        main = spec in self.spec["containers"]
        status = {"name": spec["name"], "image": spec["image"], "state": state, "ready": ready,
                  "restartCount": self.restarts}
        self.kubelet.api.call("PATCH", self.path + "/status", {"metadata": {"uid": self.uid}, "status": {
            "phase": phase or ("Running" if main else "Pending"),
            "podIP": self.address, "podIPs": [{"ip": self.address}],
            "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": _now()}],
            "containerStatuses": [status] if main else None, "initContainerStatuses": None if main else [status]}})
