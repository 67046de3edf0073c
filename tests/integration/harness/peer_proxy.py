"""Proxies in front of the peer ports of a Cluster, for partitions."""

import contextlib
import select
import socket
import threading
import time

from harness.cluster import free_ports
from harness.programs import run


class PeerProxies:
    """To be made before the cluster starts. Both sets hold pairs of nodes, (from, to)."""

    def __init__(self, cluster):
        self.nodes = cluster.nodes
        self.rejected = set()  # New connections are closed, as by a stateful firewall.
        self.dropped = set()  # No byte arrives, whichever side connected.
        self.accept_delay = 0  # Seconds until a new connection is served, as by a member that is short of CPU time.
        self.listeners = []
        for node, port in zip(self.nodes, free_ports(len(self.nodes))):
            node.extra += [f"--listen-peer-urls={node.scheme}://127.0.0.1:{port}"]
            self.listeners.append(socket.create_server(("127.0.0.1", int(node.peer.split(":")[1]))))
            threading.Thread(target=self.accept, args=(self.listeners[-1], node, port), daemon=True).start()

    def close(self):
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def accept(self, listener, target, port):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.relay, args=(listener.accept()[0], target, port), daemon=True).start()

    def dialer_of(self, connection):
        ports = f"sport = :{connection.getpeername()[1]} and dport = :{connection.getsockname()[1]}"
        owner = run("ss", "-Htnp", ports)
        return next((node for node in self.nodes if (process := node.process) and f"pid={process.pid}," in owner), None)

    def relay(self, inbound, target, port):
        time.sleep(self.accept_delay)
        with contextlib.suppress(OSError), inbound, socket.create_connection(("127.0.0.1", port)) as outbound:
            dialer = self.dialer_of(inbound)
            if (dialer, target) in self.rejected:
                return
            routes = {inbound: (outbound, (dialer, target)), outbound: (inbound, (target, dialer))}
            while True:
                for source in select.select(list(routes), [], [])[0]:
                    if not (data := source.recv(65536)):
                        return
                    sink, direction = routes[source]
                    if direction not in self.dropped:
                        sink.sendall(data)
