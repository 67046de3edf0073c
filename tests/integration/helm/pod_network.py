"""A bridge with a network namespace for each pod, and cluster DNS. REQUIRES: private network and mount namespaces."""

import contextlib
import ipaddress
import pathlib
import socket
import struct
import threading

from harness.programs import run

GATEWAY = "10.244.0.1"


class PodNetwork:
    def __init__(self):
        self.names = {}
        self.addresses = map(str, ipaddress.ip_network("10.244.128.0/17").hosts())
        run("mount", "-t", "tmpfs", "none", "/run")
        for command in ("link set lo up", "link add name pods address 02:00:00:00:00:01 type bridge",
                        f"address add {GATEWAY}/16 dev pods", "link set pods up"):
            run("ip", *command.split())
        resolver = pathlib.Path("/etc/resolv.conf").resolve()
        if resolver.is_relative_to("/run"):
            resolver.parent.mkdir(parents=True, exist_ok=True)
            resolver.touch()
        pathlib.Path("/run/resolv.conf").write_text(f"nameserver {GATEWAY}\n")
        run("mount", "--bind", "/run/resolv.conf", resolver)
        threading.Thread(target=self.serve_dns, daemon=True).start()

    @contextlib.contextmanager
    def attach(self):
        """Yields a new address, which also names its network namespace."""
        address = next(self.addresses)
        for command in (f"netns add {address}", f"link add name {address} up master pods type veth peer eth0 netns {address}",
                        f"-n {address} address add {address}/16 dev eth0", f"-n {address} link set eth0 up",
                        f"-n {address} link set lo up"):
            run("ip", *command.split())
        try:
            yield address
        finally:
            run("ip", "link", "delete", address)
            run("ip", "netns", "delete", address)

    def publish(self, endpoint_slices):
        """There is no kube-proxy, so every Service's name resolves to its ready pods."""
        names = {}
        for each in endpoint_slices:
            metadata = each["metadata"]
            service = f"{metadata['labels']['kubernetes.io/service-name']}.{metadata['namespace']}.svc.cluster.local"
            for endpoint in each["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    names.setdefault(service, []).extend(endpoint["addresses"])
                    if "hostname" in endpoint:
                        names[f"{endpoint['hostname']}.{service}"] = endpoint["addresses"]
        self.names = names

    def serve_dns(self):
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind((GATEWAY, 53))
        while True:
            query, client = server.recvfrom(4096)
            with contextlib.suppress(OSError):  # The pod may be gone.
                server.sendto(self.response(query), client)

    def response(self, query):
        """RFC 1035, section 4.1, with A records only."""
        labels, at = [], 12
        while length := query[at]:
            labels.append(query[at + 1:at + 1 + length].decode().lower())
            at += 1 + length
        found = self.names.get(".".join(labels), [])
        records = [struct.pack("!HHHIH", 0xc00c, 1, 1, 0, 4) + socket.inet_aton(address)
                   for address in found if query[at + 1:at + 3] == b"\0\1"]
        header = query[:2] + struct.pack("!5H", 0x8580 if found else 0x8583, 1, len(records), 0, 0)
        return header + query[12:at + 5] + b"".join(records)
