"""The hosts of one trial. REQUIRES: private namespaces, whose end also ends every process that is started here.

Host N has a network namespace with two interfaces. Its peers reach it at 10.8.0.N through cairn-router, which shapes its line.
Clients reach it at 10.9.N.2, on a link that is never shaped.
"""

import pathlib
import subprocess

HOSTS = (1, 2, 3, 4)
PROXY_DEFAULTS = """\
global
  nbthread 1
  maxconn 200
defaults
  mode {mode}
  option http-no-delay
  timeout connect 5s
  timeout client 1h
  timeout server 1h
"""
# In HTTP mode the proxy keeps the caller's version of HTTP, as a service mesh does.
PROXY_ROUTE = """\
listen to{host}
  bind 127.0.1.{host}:2380
  use_backend to{host}-http2 if {{ fc_http_major eq 2 }}
  server member 10.8.0.{host}:2380
backend to{host}-http2
  server member 10.8.0.{host}:2380 {protocol}
"""


def inside(host):
    return ["nsenter", f"--net=/run/netns/host{host}"]


def ip(commands, host=None):
    subprocess.run([*(inside(host) if host else []), "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True,
                   timeout=60)


class Network:
    def __init__(self, router):
        self.router = subprocess.Popen([router, str(len(HOSTS))], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.router.stdout.readline() == "ready\n", "cairn-router did not start"
        self.addresses = {}
        for host in HOSTS:
            ip([f"netns add host{host}", f"link set tun{host} netns host{host}",
                f"link add name to{host} up type veth peer name clients netns host{host}",
                f"address add 10.9.{host}.1/24 dev to{host}"])
            ip(["link set lo up", "link set clients up", f"address add 10.9.{host}.2/24 dev clients",
                f"link set tun{host} txqueuelen 5000 up"], host)
            self.move(host, subnet=0)
            self.order(host, "delay_ms=1")
        self.update_dns()

    def order(self, host, text):
        print(host, text, file=self.router.stdin, flush=True)
        response = self.router.stdout.readline()
        assert response == "ok\n", f"cairn-router: {text}: {response}"

    def shape(self, megabits, round_trip_ms, hosts=HOSTS):
        """A round trip crosses the lines of two hosts twice."""
        for host in hosts:
            self.order(host, f"delay_ms={round_trip_ms // 4} rate={megabits * 125_000} queue_ms=100 loss=0.0001")

    def move(self, host, subnet):
        """Packets to its former address are dropped. The route names Linux's usual congestion control, whatever this kernel's."""
        self.addresses[host] = f"10.8.{subnet}.{host}"
        ip([f"address flush dev tun{host}", f"address add {self.addresses[host]}/32 dev tun{host}",
            f"route replace 10.8.0.0/16 dev tun{host} congctl cubic"], host)

    def update_dns(self):
        names = "".join(f"{address} host{host}\n" for host, address in self.addresses.items())
        pathlib.Path("/run/hosts").write_text("127.0.0.1 localhost\n" + names)

    def start_proxies(self, mode):
        """On each host, 127.0.1.N:2380 then leads to member N. `mode` is tcp or http."""
        routes = (PROXY_ROUTE.format(host=host, protocol="proto h2" * (mode == "http")) for host in HOSTS)
        pathlib.Path("/run/haproxy.cfg").write_text(PROXY_DEFAULTS.format(mode=mode) + "".join(routes))
        for host in HOSTS:
            subprocess.run([*inside(host), "haproxy", "-D", "-f", "/run/haproxy.cfg"], check=True, timeout=60)
