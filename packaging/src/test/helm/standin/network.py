"""Stands in for the pod network, the cluster DNS and kube-proxy. Names and Services follow the real EndpointSlices."""
import collections
import contextlib
import ipaddress
import itertools
import socket
import time

from .system import background, run

HOST = "10.244.0.1"
SERVICE_RANGE = "10.96.0.0/16"
LOCALHOST = "127.0.0.1 localhost\n"
_numbers = itertools.count(1)


def create_bridge():
    run("ip", "-batch", "-", stdin=f"""link set lo up
        link add name pods address 02:00:00:00:00:01 type bridge
        address add {HOST}/16 dev pods
        link set pods up
        route add local {SERVICE_RANGE} dev lo""")


@contextlib.contextmanager
def pod_network():
    """Yields the name of a network namespace, and its address, which no earlier pod had."""
    number = next(_numbers)
    name, address = f"pod{number}", str(ipaddress.ip_address(HOST) + number)
    run("ip", "netns", "add", name)
    run("ip", "link", "add", "name", name, "up", "master", "pods",
        "type", "veth", "peer", "name", "eth0", "netns", name)
    run("ip", "-netns", name, "-batch", "-", stdin=f"""link set lo up
        address add {address}/16 dev eth0
        link set eth0 up
        route add {SERVICE_RANGE} via {HOST}""")
    yield name, address
    run("ip", "link", "delete", name)
    run("ip", "netns", "delete", name)


class Services:
    """`hosts` is the text of a hosts file. It is `dns_delay` seconds old, so it lacks new pods and has dead ones."""

    def __init__(self, api, hosts_file, dns_delay):
        self.services = api.watch("/api/v1/services")
        self.slices = api.watch("/apis/discovery.k8s.io/v1/endpointslices")
        self.hosts_file, self.dns_delay = hosts_file, dns_delay
        self.hosts = LOCALHOST
        self.delayed = collections.deque()
        self.backends = {}

    def sync(self):
        hosts, backends = LOCALHOST, {}
        for (namespace, name), service in self.services().items():
            address, domain = service["spec"]["clusterIP"], f"{name}.{namespace}.svc.cluster.local"
            endpoints = list(self._endpoints(namespace, name, "ready"))
            if address == "None":
                hosts += "".join(f"{ip} {host}.{domain}\n" for ip, host, _ in endpoints if host)
                continue
            # Like kube-proxy, falls back to terminating pods.
            endpoints = endpoints or list(self._endpoints(namespace, name, "serving"))
            hosts += f"{address} {domain} {name}.{namespace}.svc {name}.{namespace} {name}\n"
            for port in service["spec"]["ports"]:
                backends[address, port["port"]] = [(ip, ports[port.get("name", "")]) for ip, _, ports in endpoints]
        added = backends.keys() - self.backends.keys()
        self.backends = dict.fromkeys(self.backends, []) | backends
        for address in added:
            background(self._accept, address)
        self._publish(hosts)

    def _endpoints(self, namespace, service, condition):
        for (its_namespace, _), each in self.slices().items():
            if (its_namespace, each["metadata"]["labels"]["kubernetes.io/service-name"]) == (namespace, service):
                ports = {port["name"]: port["port"] for port in each.get("ports") or []}
                for endpoint in each.get("endpoints") or []:
                    if endpoint["conditions"].get(condition):
                        yield endpoint["addresses"][0], endpoint.get("hostname"), ports

    def _publish(self, hosts):
        self.delayed.append((time.monotonic() + self.dns_delay, hosts))
        while self.delayed and self.delayed[0][0] <= time.monotonic():
            if (due := self.delayed.popleft()[1]) != self.hosts:
                self.hosts = due
                # In place, because the file is mounted, and without a moment in which it is empty.
                with open(self.hosts_file, "r+") as file:
                    file.write(due)
                    file.truncate()

    def _accept(self, address):
        listener = socket.create_server(address)
        for turn in itertools.count():
            client, _ = listener.accept()
            if backends := self.backends[address]:
                background(_forward, client, backends[turn % len(backends)])
            else:
                client.close()


def _forward(client, backend):
    """Like kube-proxy, tries no other backend, and keeps the connection when its pod becomes unready."""
    with contextlib.suppress(OSError), client, socket.create_connection(backend) as server:
        background(_copy, client, server)
        _copy(server, client)


def _copy(source, target):
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)
