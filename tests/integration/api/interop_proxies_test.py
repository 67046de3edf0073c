"""gRPC, JSON and WebSocket behind HAProxy and nginx."""
# ctest: TIER release SECONDS 60 NEEDS proxies

import collections
import os
import pathlib
import shutil
import unittest

from api.interop import Calls, GrpcTests, PythonClient
from harness import suite
from harness.cluster import free_ports, wait_for, wait_for_port
from harness.json_clients import Curl, as_json, check_json_calls, exchange, open_websocket
from harness.programs import run_program, running
from harness.rpc import Rpc

HAPROXY, NGINX = (shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin") for name in ("haproxy", "nginx"))

HAPROXY_CONFIGURATION = """
global
  maxconn 450
  nbthread 1
  tune.h2.max-concurrent-streams 1000
listen cairn
  mode {mode}
  timeout connect 30s
  timeout client 90s
  timeout server 90s
  bind 127.0.0.1:{grpc_port}
  bind 127.0.0.1:{json_port}
  {reuse}
  server member {member} {options}
"""

NGINX_CONFIGURATION = """
daemon off;
master_process off;
pid nginx.pid;
error_log stderr crit;
events {{ worker_connections 1000; }}
http {{
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  client_max_body_size 0;
  keepalive_requests 1000000;
  upstream member {{ server {member}; keepalive 16; }}
  server {{
    listen 127.0.0.1:{grpc_port} http2;
    location / {{ grpc_pass grpc://member; }}
  }}
  server {{
    listen 127.0.0.1:{json_port};
    location / {{
      proxy_pass http://{member};
      proxy_http_version 1.1;
      proxy_buffering off;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection $http_connection;
    }}
  }}
}}
"""


class ProxyTests(GrpcTests):
    waits_for_member = False
    interleaves_uploads = False

    def connect(self):
        grpc_port, json_port = free_ports(2)
        self.enterContext(running(*self.configure(self.cluster.directory / "proxy.conf", member=self.address,
                                                  grpc_port=grpc_port, json_port=json_port)))
        wait_for_port(grpc_port)
        wait_for_port(json_port)
        self.json_address = f"127.0.0.1:{json_port}"
        self.grpc_address = f"127.0.0.1:{grpc_port}"
        return PythonClient(self.grpc_address)

    def test_json_and_websocket(self):
        self.start()
        # First, because HAProxy 2.6 would reuse an HTTP/2 connection for it and respond with 502, as it does with etcd.
        watch = open_websocket(self, self.json_address, "watch")
        self.assertTrue(exchange(watch, create_request={"key": b"k"})["result"]["created"])
        check_json_calls(self, Curl(self.json_address, version="1.1"))

    def test_a_client_keeps_its_lease_while_others_upload_through_the_proxy(self):
        self.start("--memory-limit=256MiB", link={"bytes_per_second": 10e6})
        owner = Rpc(self.grpc_address)
        lease = owner.LeaseGrant(TTL=5).ID
        uploads = [Calls(PythonClient(self.grpc_address), "Put", 25, key=b"k", value=bytes(1_000_000)) for _ in range(3)]

        def renew():
            self.assertEqual(owner.LeaseKeepAlive(ID=lease).TTL, 5)
            return all(each.ended.qsize() == each.copies for each in uploads)
        wait_for(renew, "the uploads", seconds=90)
        self.assertEqual([each.statuses() for each in uploads], [["OK"] * 25] * 3)

    def test_concurrent_json_puts_under_a_memory_limit(self):
        self.start("--memory-limit=256MiB")
        curl = Curl(self.json_address, version="1.1")
        result = run_program(
            *curl.command, "--parallel", "--parallel-immediate", "--parallel-max", "100", "--no-progress-meter",
            "-w", "%{stderr}%{http_code}\n", "-d", "@-", f"{curl.url}/v3/kv/put?[1-200]",
            stdin=as_json(key=b"k", value=bytes(200_000)), code=None)
        self.assertEqual(collections.Counter(result.stderr.splitlines()), {"200": 200})
        self.assertEqual(self.direct.Range(key=b"k").kvs[0].version, 200)


@unittest.skipUnless(HAPROXY, "needs haproxy")
class HaproxyTests(ProxyTests):
    mode = "http"

    def configure(self, file, **addresses):
        file.write_text(HAPROXY_CONFIGURATION.format(
            mode=self.mode, reuse="http-reuse always" if self.mode == "http" else "", options=self.options(), **addresses))
        return HAPROXY, "-db", "-f", file


class HaproxyHttp2Test(HaproxyTests, unittest.TestCase):
    def options(self):
        return "proto h2 ws h1"


class HaproxyAlpnTest(HaproxyTests, unittest.TestCase):
    tls = True

    def options(self):
        pair = self.cluster.directory / "proxy.pem"
        pair.write_text("".join(pathlib.Path(file).read_text() for file in self.cluster.client_pair))
        return f"ssl ca-file {self.cluster.ca} crt {pair} alpn h2,http/1.1"


class HaproxyTcpTest(HaproxyTests, unittest.TestCase):
    mode = "tcp"

    def options(self):
        return ""


@unittest.skipUnless(NGINX, "needs nginx")
class NginxTest(ProxyTests, unittest.TestCase):
    def configure(self, file, **addresses):
        file.write_text(NGINX_CONFIGURATION.format(**addresses))
        return NGINX, "-e", "stderr", "-p", file.parent, "-c", file


if __name__ == "__main__":
    suite.main()
