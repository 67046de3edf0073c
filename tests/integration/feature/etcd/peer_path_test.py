"""`migrate check` reports the proxies in front of etcd's peer port that cairn's members could not use, and no others."""
# ctest: TIER release SECONDS 20 NEEDS proxies etcd-3.5

import pathlib
import socket
import unittest

from api.interop_proxies_test import HAPROXY, NGINX
from feature.etcd.etcd_members import check
from harness import suite
from harness.cluster import Cluster, free_ports, wait_for_port
from harness.migration import ETCD
from harness.pki import Authority
from harness.programs import running
from harness.rpc import Rpc

HAPROXY_CONFIGURATION = """
global
  maxconn 50
listen peer
  mode {mode}
  timeout connect 30s
  timeout client 30s
  timeout server 30s
  bind 127.0.0.1:{port} {bind}
  server member {member}
  {more}
"""

NGINX_CONFIGURATION = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  ssl_certificate {pem}; ssl_certificate_key {pem}; ssl_client_certificate {ca}; ssl_verify_client on;
  server {{
    listen 127.0.0.1:{port} {listen};
    location / {{ proxy_pass http://{member}; proxy_http_version 1.1; }}
    {more}
  }}
}}
"""


@unittest.skipUnless(ETCD and HAPROXY and NGINX, "needs etcd, haproxy and nginx")
class PeerPathTest(unittest.TestCase):
    def start(self, certificates=False):
        """One etcd with a plain peer listener and, given certificates, another at `self.tls_peer` that requires one."""
        self.metrics = f"127.0.0.1:{free_ports(1)[0]}"
        self.cluster = Cluster(ETCD, 1, [f"--listen-metrics-urls=http://{self.metrics}"])
        self.node = self.cluster.nodes[0]
        self.authority = Authority(self.cluster.directory)
        self.pem = self.cluster.directory / "member.pem"
        self.pem.write_text("".join(pathlib.Path(file).read_text() for file in self.authority.issue("member")))
        self.tls_peer = f"127.0.0.1:{free_ports(1)[0]}"
        if certificates:
            self.node.extra = [f"--listen-peer-urls={self.node.peer_url},https://{self.tls_peer}", "--peer-client-cert-auth",
                               f"--peer-cert-file={self.pem}", f"--peer-key-file={self.pem}",
                               f"--peer-trusted-ca-file={self.authority.file}"]
        self.enterContext(self.cluster)

    def proxy(self, command, template, **values):
        (port,) = free_ports(1)
        file = self.cluster.directory / f"{port}.conf"
        file.write_text(template.format(port=port, **values))
        self.enterContext(running(*command, file))
        wait_for_port(port)
        return f"127.0.0.1:{port}"

    def haproxy(self, mode, bind="", more="", member=None):
        return self.proxy([HAPROXY, "-f"], HAPROXY_CONFIGURATION, mode=mode, bind=bind, more=more,
                          member=member or self.node.peer)

    def nginx(self, listen="", more="", member=None):
        return self.proxy([NGINX, "-p", self.cluster.directory, "-e", "nginx.log", "-c"], NGINX_CONFIGURATION, listen=listen,
                          more=more, member=member or self.node.peer, pem=self.pem, ca=self.authority.file)

    def expect(self, url, cause):
        """Advertises `url`, and expects a finding with `cause`, or none."""
        with self.subTest(url=url, cause=cause):
            rpc = Rpc(self.node.client)
            rpc.MemberUpdate(ID=rpc.Status().header.member_id, peerURLs=[url])
            command = self.node.process.args
            report = check(self.cluster, "--", *command[command.index(ETCD):], code=7 if cause else 0)
            self.assertEqual([each["cause"] for each in report["findings"] if each["check"] == "peer-path"],
                             [f"{url}, the peer URL of n1, leads through a proxy that {cause}"] if cause else [])

    def test_http_proxies_are_reported_for_a_swap(self):
        self.start()
        self.expect("http://" + self.nginx(), "accepts only HTTP/1")
        self.expect("http://" + self.haproxy("http", "proto h1"), "accepts only HTTP/1")
        self.expect("http://" + self.haproxy("http"), "does not forward gRPC calls as HTTP/2")
        self.assertEqual(check(self.cluster, "--way=live")["problems"], {})

    def test_proxies_that_terminate_tls_are_reported(self):
        self.start(certificates=True)
        self.expect("https://" + self.nginx("ssl"), "terminates TLS and does not offer HTTP/2")
        self.expect("https://" + self.haproxy("tcp", f"ssl crt {self.pem}"), "terminates TLS and does not offer HTTP/2")
        self.expect("https://" + self.nginx("ssl http2"), "does not forward gRPC calls as HTTP/2")

    def test_plain_paths_that_carry_http2_pass(self):
        self.start()
        self.expect(self.node.peer_url, None)
        self.expect("http://" + self.haproxy("tcp"), None)
        self.expect("https://" + self.haproxy("tcp", f"ssl crt {self.pem} alpn h2"), None)

    def test_tls_paths_that_carry_http2_pass(self):
        self.start(certificates=True)
        self.expect(self.node.peer_url, None)
        self.expect("https://" + self.tls_peer, None)
        self.expect("https://" + self.haproxy("tcp", member=self.tls_peer), None)
        self.expect("https://" + self.nginx("ssl http2", f"location /cairn. {{ grpc_pass {self.node.peer}; }}"), None)

    def test_an_etcd_that_itself_speaks_no_http2_passes(self):
        self.start()
        # From 3.6 on, the peer port has only Go's HTTP/1 server. Older versions have the same on their metrics port.
        rules = ["tcp-request inspect-delay 30s", "tcp-request content accept if { req.len ge 3 }",
                 "use-server http1 if { req.payload(0,3) -m str PRI }", f"server http1 {self.metrics} weight 0"]
        self.expect("http://" + self.haproxy("tcp", more="\n".join(rules)), None)

    def test_an_address_that_does_not_lead_to_the_cluster_from_here_passes(self):
        self.start()
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        for address in (closed, f"127.0.0.1:{silent.getsockname()[1]}", self.nginx(member=closed)):
            self.expect("http://" + address, None)


if __name__ == "__main__":
    suite.main()
