"""A release of the chart, handled with helm and kubectl as the guide says."""
import base64
import json
import os
import socket
import urllib.request
from pathlib import Path

import redis

from standin.system import run, wait_until

ROOT = Path(__file__).resolve().parents[4]
CHART = ROOT / "packaging/helm/nokv"
# Only the script cluster sets this, so no other cluster is ever touched.
STANDIN = Path(os.environ["STANDIN"])


def kubectl(*arguments, stdin=None):
    return run("kubectl", f"--kubeconfig={STANDIN}/kubeconfig", *arguments, stdin=stdin)


def helm(*arguments):
    return run("helm", f"--kubeconfig={STANDIN}/kubeconfig", *arguments)


def get(*arguments):
    return json.loads(kubectl("get", *arguments, "-o", "json"))


class Release:
    def __init__(self, name):
        self.name = name
        self.selector = f"--selector=app.kubernetes.io/instance={name}"
        self.tls = {}

    def begin_install(self, *values):
        helm("install", self.name, CHART, "--set", ",".join(["image.repository=nokv", *values]))

    def install(self, *values):
        self.begin_install(*values)
        self.await_rollout()

    def begin_upgrade(self, *values):
        helm("upgrade", self.name, CHART, "--reset-then-reuse-values", "--force-conflicts", "--set", ",".join(values))

    def upgrade(self, *values):
        self.begin_upgrade(*values)
        self.await_rollout()

    def uninstall(self):
        helm("uninstall", self.name, "--ignore-not-found")
        kubectl("delete", "pod", self.selector, "--grace-period=1")

    def await_rollout(self):
        kubectl("rollout", "status", f"statefulset/{self.name}", "--timeout=240s")

    def await_service(self):
        address = get("service", self.name)["spec"]["clusterIP"]
        wait_until("the Service has its name", lambda: socket.gethostbyname(self.name) == address)
        return self.client()

    def await_tolerance(self, stores):
        def tolerates():
            with urllib.request.urlopen(f"http://{self.host(1)}:9100/health", timeout=5) as response:
                return json.load(response).get("stores_may_fail") == stores
        wait_until(f"{stores} stores may fail", tolerates)

    def host(self, number):
        return f"{self.name}-{number}.{self.name}-pods.default.svc.cluster.local"

    def pods(self):
        return get("pods", self.selector + ",app.kubernetes.io/component=store")["items"]

    def secret(self, suffix):
        data = get("secret", f"{self.name}-{suffix}")["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def password(self):
        return self.secret("auth")["password"]

    def use_tls(self):
        self.tls = {"ssl": True, "ssl_ca_data": self.secret("tls")["ca.crt"], "ssl_check_hostname": True}

    def client(self, password=None, pod=None):
        """The timeout is far above the allowed pause, so that it hides no stalled command."""
        return redis.Redis(*((self.host(pod), 6380) if pod else (self.name, 6379)), decode_responses=True,
                           password=self.password() if password is None else password, socket_timeout=30, **self.tls)

    def primary(self):
        host, _ = self.client().execute_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
        return int(host.partition(".")[0][-1])

    def launcher(self, *arguments):
        return run("pod-exec", f"{self.name}-1", "/etc/nokv/launcher", *arguments)

    def evict(self, number):
        pod = f"{self.name}-{number}"
        kubectl("create", "--raw", f"/api/v1/namespaces/default/pods/{pod}/eviction", "-f", "-",
                stdin=json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}))

    def destroy(self, *numbers):
        """Kills pods, and deletes their volumes."""
        kubectl("delete", "pvc", *(f"data-{self.name}-{number}" for number in numbers), "--wait=false")
        kubectl("delete", "pod", *(f"{self.name}-{number}" for number in numbers), "--grace-period=1")
