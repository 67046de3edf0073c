"""One client exhausts each shared resource in turn, while another keeps a lease of 5 s and root takes a backup."""
# ctest: TIER release SECONDS 130

import concurrent.futures
import contextlib
import os
import pathlib
import re
import resource
import socket
import threading
import time

from harness import suite, users
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.doctor import DoctorCase
from harness.http2_mock import DATA, END_STREAM, SETTINGS, headers, message
from harness.json_clients import Curl, as_json
from harness.rpc import MESSAGES, METHODS, Rpc

CAIRND = cairnd_from_environment()
HOST = "127.0.0.9"
TTL = 5
DESCRIPTORS = 2048


def frame(stream, kind, flags, body):
    return len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + body


PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(0, SETTINGS, 0, b"\0\4" + bytes(4))


class Hog:
    """An HTTP/2 client that gives its responses no window, and closes nothing."""

    def __init__(self, test, node, user="hog"):
        self.test, self.node, self.next_stream = test, node, 1
        self.rpc = users.login(node, user)
        self.socket = self.connect()
        threading.Thread(target=self.discard, daemon=True).start()

    def connect(self):
        connection = self.test.enterContext(socket.create_connection(self.node.client.split(":"), 120, (HOST, 0)))
        connection.sendall(PREFACE)
        return connection

    def discard(self):
        with contextlib.suppress(OSError):
            while self.socket.recv(1 << 16):
                pass

    def post(self, path, content_type, body, streams=1, end=False):
        head = headers({b":method": b"POST", b":scheme": b"http", b":path": path.encode(), b"content-type": content_type,
                        b"authorization": self.rpc.metadata[0][1].encode()})
        frames = [head, *((DATA, 0, body[at:at + 16000]) for at in range(0, len(body), 16000)), *[(DATA, END_STREAM, b"")] * end]
        ids = range(self.next_stream, self.next_stream + 2 * streams, 2)
        self.next_stream = ids.stop
        self.socket.sendall(b"".join(frame(stream, *each) for stream in ids for each in frames))

    def call(self, name, streams=1, messages=1, missing_bytes=0, **fields):
        method = METHODS[name]
        request = MESSAGES.GetPrototype(method.input_type)(**fields).SerializeToString()
        self.post(f"/{method.containing_service.full_name}/{name}", b"application/grpc",
                  message(request, missing_bytes)[2] * messages, streams)


def leak_connections(hog):
    for _ in range(DESCRIPTORS):
        with contextlib.suppress(ConnectionError):
            hog.connect().recv(1)


def fill_watch_memory(hog):
    for streams, key_bytes in ((600, 60_000), (500, 1)):
        hog.call("Watch", streams, create_request={"key": b"hog/" + b"k" * key_bytes})


def leave_ranges_unread(hog):
    hog.rpc.Put(key=b"hog/k", value=os.urandom(60_000))
    hog.call("Range", 5000, key=b"hog/k")


def leave_events_unread(hog, watch):
    keys = [b"hog/%d" % i for i in range(300)]
    for key in keys:
        watch(create_request={"key": key})
    wait_for(lambda: hog.node.metric("etcd_debugging_mvcc_watcher_total") == len(keys), "the watches")
    for key in keys:
        hog.rpc.Put(key=key, value=bytes(1_000_000))


# What the client does, and the limit that then names it. None: the excess is in temporary files.
CASES = {
    "watch_streams": ("streams", lambda hog: hog.call("Watch", 9000, create_request={"key": b"hog/k"})),
    "renewal_streams": ("streams", lambda hog: hog.call("LeaseKeepAlive", 10_000, ID=1)),
    "renewals": ("renewals", lambda hog: hog.call("LeaseKeepAlive", 300, 1000, ID=1)),
    "watches": ("watch_bytes", fill_watch_memory),
    "stream_requests": ("stream_request_bytes", lambda hog: hog.call("RangeStream", 300, key=b"hog/" + b"k" * 32760)),
    "calls_without_a_request": ("http2_bytes", lambda hog: hog.call("Put", 30_000, messages=0)),
    "writes": ("waiting_requests", lambda hog: hog.call(
        "Txn", 12_000, success=[{"request_put": {"key": b"hog/%d" % i}} for i in range(50)])),
    "connections": ("connections", leak_connections),
    "unfinished_uploads": (None, lambda hog: hog.call("Put", 5000, missing_bytes=1, value=bytes(60_000))),
    "unread_ranges": (None, leave_ranges_unread),
    "unread_events": (None, lambda hog: leave_events_unread(hog, lambda **fields: hog.call("Watch", **fields))),
    "unread_json_events": (None, lambda hog: leave_events_unread(
        hog, lambda **fields: hog.post("/v3/watch", b"application/json", as_json(**fields).encode(), end=True))),
}


class SharedLimitsTest(DoctorCase):
    def renew(self, node, token, lease, stop):
        """Each renewal needs a new connection and a new stream."""
        while not stop.wait(0.5):
            rpc = Rpc(node.client, [("token", token)], seconds=TTL)
            with rpc.channel:
                self.assertEqual(rpc.LeaseKeepAlive(ID=lease).TTL, TTL)
            _, response = Curl(node.client, version="1.1").post("lease/keepalive", "-H", f"Authorization: {token}", ID=lease)
            self.assertEqual(response["result"]["TTL"], str(TTL))

    def check_named(self, node, limit):
        wait_for(lambda: node.metric(f'cairn_limit_rejections_total{{limit="{limit}"}}'), "a rejection")
        self.assertEqual(node.metric(f'cairn_limit_shortage{{client="{HOST}",limit="{limit}"}}'), 1)
        wait_for(lambda: re.search(f"limit={limit} client={HOST}", node.log_text()), "the warning")
        as_root, as_app = (self.doctor(node, "-w", "json", f"--user={name}:{users.password(name)}").stdout
                           for name in ("root", "app"))
        self.assertIn(f"its limit on {limit}", as_root)
        self.assertIn(f"Client {HOST}", as_root)
        self.assertNotIn(HOST, as_app)

    def test_leaked_watches_are_taken_back_for_other_users(self):
        [node] = self.start(nodes=1, extra=["--memory-limit=256MiB", "--bcrypt-cost=4"])
        root = users.enable(node)

        def watch(name, streams):
            users.add_user(root, name)
            Hog(self, node, name).call("Watch", streams, create_request={"key": f"{name}/k".encode()})

        def created():
            return node.metric('grpc_server_msg_sent_total{grpc_type="bidi_stream",grpc_service="etcdserverpb.Watch",'
                               'grpc_method="Watch"}')

        watch("hog", 8192)
        wait_for(lambda: created() == 8192, "the limit")
        for count in range(1, 7):
            watch(f"app{count}", 400)
            wait_for(lambda: created() == 8192 + 400 * count, lambda: f"all watches, but got {created()}")
            wait_for(lambda: node.metric('cairn_limit_rejections_total{limit="streams"}') == 400 * count - 8192 // 64,
                     "the ended streams")

    def test_doctor_works_on_the_host_of_a_client_that_leaks_connections(self):
        node = self.start_limited()
        host, port = node.client.split(":")

        def is_served():
            connection = self.enterContext(socket.create_connection((host, port), 120))
            with contextlib.suppress(ConnectionError):
                connection.sendall(PREFACE)
                return connection.recv(1) != b""
            return False

        self.assertLess(sum(is_served() for _ in range(DESCRIPTORS)), DESCRIPTORS - 768)
        wait_for(lambda: f"limit=connections client={host}" in node.log_text(), "the warning")
        wait_for(lambda: not is_served(), "a rejection")  # The member may have closed a file meanwhile.
        self.assertIn(f"Client {host}", self.doctor(node, "-w", "json").stdout)

    def start_limited(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.cluster = Cluster(CAIRND, 1, ["--memory-limit=256MiB", "--bcrypt-cost=4"])
        [node] = self.cluster.nodes
        run = node.run
        node.run = lambda arguments, preexec: run(["prlimit", f"--nofile={DESCRIPTORS}", *arguments], preexec)
        self.enterContext(self.cluster)
        return node

    def check(self, limit, exhaust):
        node = self.start_limited()
        root = users.enable(node)
        for name in ("app", "hog"):
            users.add_user(root, name)
        app, hog, stop = users.login(node, "app"), Hog(self, node), threading.Event()
        lease = app.LeaseGrant(TTL=TTL).ID
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        renewals = pool.submit(self.renew, node, app.metadata[0][1], lease, stop)
        self.addCleanup(stop.set)

        exhaust(hog)
        time.sleep(TTL + 1)

        self.assertEqual(app.LeaseTimeToLive(ID=lease).grantedTTL, TTL)
        self.assertFalse(app.Watch(create_request={"key": b"app/" + b"k" * 100}).canceled)
        self.assertTrue(app.Lock(name=b"app/lock", lease=lease).key)
        self.assertEqual(http_get(node.client, "/readyz")[0], 200)
        if not re.search(rb"__[at]san_init", pathlib.Path(CAIRND).read_bytes()):  # A sanitizer multiplies the memory.
            status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
            self.assertLess(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10, 256)
        self.assertTrue(root.Snapshot().blob)
        self.check_named(node, limit) if limit else self.assertGreater(node.metric("cairn_spill_bytes"), 0)
        stop.set()
        renewals.result()


for name, case in CASES.items():
    setattr(SharedLimitsTest, f"test_{name}", lambda self, case=case: self.check(*case))


if __name__ == "__main__":
    suite.main()
