"""Runs a container as process 1 of its own namespaces, with its user, mounts, arguments, variables and probes."""
import contextlib
import glob
import http.client
import json
import os
import re
import shlex
import time

from .system import spawn, write_script
from .volumes import Missing

SYSTEM_FILES = ["/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/ssl/certs", *glob.glob("/etc/java*")]


def _expand(text, variables):
    return re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), text)


def _variables(pod, spec):
    def secret(reference):
        data = pod.kubelet.volumes.read("secret", pod.namespace, reference["name"])
        return {key: value.decode() for key, value in data.items()}

    # No cgroup limits the memory, so the JVM is told the limit.
    memory = spec["resources"].get("limits", {}).get("memory", "2Gi").rstrip("i")
    variables = {
        "PATH": f"{pod.kubelet.distribution}/bin:/usr/bin:/bin", "JAVA_HOME": os.environ["JAVA_HOME"], "HOME": "/",
        "LANG": "C.UTF-8", "AWS_EC2_METADATA_DISABLED": "true",
        "JAVA_OPTS": f"-Djdk.net.hosts.file=/run/dns/hosts -XX:MaxRAM={memory} -XX:TieredStopAtLevel=1"}
    labels = {f"metadata.labels['{key}']": value for key, value in pod.manifest["metadata"].get("labels", {}).items()}
    try:
        for source in spec.get("envFrom", []):
            variables |= secret(source["secretRef"])
        for each in spec.get("env", []):
            if "valueFrom" not in each:
                variables[each["name"]] = _expand(each.get("value", ""), variables)
            elif reference := each["valueFrom"].get("secretKeyRef"):
                variables[each["name"]] = secret(reference)[reference["key"]]
            else:
                variables[each["name"]] = labels[each["valueFrom"]["fieldRef"]["fieldPath"]]
    except KeyError as e:
        raise Missing(f"the source of a variable lacks {e}, or the stand-in does not support it") from e
    return variables


def _mounts(pod, spec):
    volumes = pod.prepare_volumes()
    options = ["--proc", "/proc", "--dev", "/dev"]

    def bind(option, source, target):
        # Without --dir, only root could enter the parents.
        options.extend(["--dir", os.path.dirname(target), option, source, target])

    bind("--ro-bind", pod.directory / "dns", "/run/dns")
    for mount in spec.get("volumeMounts", []):
        bind("--ro-bind" if mount.get("readOnly") else "--bind", volumes[mount["name"]], mount["mountPath"])
    for path in *SYSTEM_FILES, os.environ["JAVA_HOME"], pod.kubelet.distribution:
        bind("--ro-bind-try", path, path)
    return options + ["--dir", "/data", "--chdir", "/data", "--remount-ro", "/"]


class Container:
    def __init__(self, pod, spec):
        variables, security = _variables(pod, spec), pod.manifest["spec"]["securityContext"]
        group = security.get("runAsGroup", 0)
        as_user = ["setpriv", f"--reuid={security.get('runAsUser', 999)}", f"--regid={group}", "--no-new-privs",
                   f"--groups={security.get('fsGroup', group)}", "--inh-caps=-all",
                   "env", "-i", *(f"{name}={value}" for name, value in variables.items())]
        command = [_expand(word, variables) for word in spec.get("command", ["nokv-launcher"]) + spec.get("args", [])]
        mounts = _mounts(pod, spec)
        reader, writer = os.pipe()
        self.process = spawn(pod.kubelet.log(pod.namespace, pod.name, spec["name"]),
                             "nsenter", f"--net=/run/netns/{pod.network}", "bwrap", "--unshare-pid", "--as-pid-1",
                             "--unshare-uts", "--hostname", pod.name, "--info-fd", writer, *mounts, *as_user, *command,
                             pass_fds=[writer], start_new_session=True)
        os.close(writer)
        with open(reader) as info:
            self.pid = json.load(info)["child-pid"]
        write_script(pod.directory / "exec",
                     f'exec nsenter -t {self.pid} -m -n -p -u -r -w {shlex.join(as_user)} "$@"')
        self.startup, self.liveness, self.readiness = (
            Probe(spec, kind, pod.address) for kind in ("startupProbe", "livenessProbe", "readinessProbe"))

    def signal(self, number):
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, number)

    def probe(self):
        """Runs the probes that are due. Returns whether the container is alive, and whether it is ready."""
        if not self.startup.result:
            return self.startup.poll() is not False, False
        return self.liveness.poll() is not False, bool(self.readiness.poll())


class Probe:
    """`result` is None until the probe has succeeded once, or has reached its failure threshold."""

    def __init__(self, container, kind, address):
        self.spec, self.address = container.get(kind), address
        self.ports = {port.get("name"): port["containerPort"] for port in container.get("ports", [])}
        self.result = None if self.spec else True
        self.due = self.failures = 0

    def poll(self):
        if self.spec and time.monotonic() >= self.due:
            self.due = time.monotonic() + self.spec["periodSeconds"]
            self.failures = 0 if self._succeeds() else self.failures + 1
            if self.failures in (0, self.spec["failureThreshold"]):
                self.result = self.failures == 0
        return self.result

    def _succeeds(self):
        port, path = self.spec["httpGet"]["port"], self.spec["httpGet"]["path"]
        connection = http.client.HTTPConnection(self.address, self.ports.get(port, port), self.spec["timeoutSeconds"])
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
            connection.request("GET", path)
            return connection.getresponse().status < 400
        return False
