"""One workload for three members of etcd or cairn, with the metrics of each member before and after every step."""

import contextlib
import http.client
import re
import signal
import time

from harness.client import filler
from harness.cluster import http_get, wait_for
from harness.rpc import Rpc, outcome

VALUE = filler(b"value", 50_000)


class Scrape:
    """A member's `etcd_*` and `grpc_*` metrics. A histogram is reduced to its count, and a member's ID to its role."""

    def __init__(self, node, roles):
        page = http_get(node.client, "/metrics")[1]
        self.types = dict(re.findall(r"^# TYPE ((?:etcd|grpc)_\S+) (\S+)$", page, re.MULTILINE))
        self.series = {name: {} for name in self.types}
        for name, labels, value in re.findall(r"^(\w+)(\S*) (\S+)$", page, re.MULTILINE):
            unused_code = value == "0" and name == "grpc_server_handled_total"  # Half of all lines, so they are not parsed.
            if (family := name.removesuffix("_count")) in self.types and not unused_code:
                pairs = sorted((label, roles.get(text, text)) for label, text in re.findall(r'(\w+)="(.*?)"', labels))
                self.series[family][tuple(pairs)] = float(value)

    def total(self, name, **labels):
        return sum(value for pairs, value in self.series.get(name, {}).items() if labels.items() <= set(pairs))

    def open_calls(self):
        return self.total("grpc_server_started_total") - self.total("grpc_server_handled_total")


def put(key):
    return {"request_put": {"key": key, "value": b"v"}}


def get(key):
    return {"request_range": {"key": key}}


def absent(key):
    return {"key": key, "target": "MOD", "mod_revision": 0}


class Workload:
    """The requests go to the follower with the role "server". The roles are those at the start."""

    STEPS = ["puts", "reads", "deletes", "kubernetes_txns", "larger_txns", "read_only_txns", "rejections", "gateway", "watch",
             "watch_end", "leases", "expiry", "lock", "users", "maintenance", "alarm", "health", "leader_paused", "transfer",
             "member_down", "quorum_lost"]

    def __init__(self, cluster):
        leader = cluster.leader()
        self.nodes = dict(zip(("leader", "server", "other"), sorted(cluster.nodes, key=lambda node: node is not leader)))
        self.clients = {role: Rpc(node.client) for role, node in self.nodes.items()}
        self.ids = {role: client.Status().header.member_id for role, client in self.clients.items()}
        self.rpc = self.clients["server"]
        self.watcher = None

    def run(self):
        """The scrapes before and after each step, by step and role."""
        for role in self.nodes:
            self.wait(role, "etcd_network_active_peers", 2)
        results, after = {}, self.settle()
        for step in self.STEPS:
            getattr(self, step)()
            before, after = after, self.settle()
            results.update({(step, role): (before[role], after[role]) for role in after})
        return results

    def scrape(self, role):
        return Scrape(self.nodes[role], {f"{number:x}": name for name, number in self.ids.items()})

    def wait(self, role, name, value):
        wait_for(lambda: self.scrape(role).total(name) == value, f"{name} to be {value} on the {role}")

    def settle(self):
        for role in self.nodes:
            if len(self.nodes) > 1:
                self.clients[role].start("Range", key=b"barrier").result()  # The member has then applied the step.
            streams = int(role == "server" and self.watcher is not None)
            wait_for(lambda: self.scrape(role).open_calls() == streams, f"the calls to the {role} to end")
        return {role: self.scrape(role) for role in self.nodes}

    def call(self, method, **fields):
        return self.rpc.start(method, **fields).result()

    def puts(self):
        for number in range(20):
            self.call("Put", key=b"k%d" % (number % 10), value=VALUE)
        for role in self.nodes:  # etcd commits to its store on a timer.
            wait_for(lambda: self.scrape(role).total("etcd_mvcc_db_total_size_in_use_in_bytes") > 10 * len(VALUE), "a commit")

    def reads(self):
        self.call("Range", key=b"k", range_end=b"l")
        self.call("Range", key=b"k1", serializable=True)

    def deletes(self):
        self.call("DeleteRange", key=b"k1", range_end=b"k5")
        self.call("DeleteRange", key=b"missing")

    def kubernetes_txns(self):
        for _ in range(2):
            self.call("Txn", compare=[absent(b"pod")], success=[put(b"pod")], failure=[get(b"pod")])
        self.call("Txn", compare=[absent(b"missing")], success=[{"request_delete_range": {"key": b"pod"}}])

    def larger_txns(self):
        self.call("Txn", compare=[absent(b"a"), absent(b"b")], success=[put(b"a"), put(b"b"), get(b"a")])
        self.call("Txn", success=[put(b"c"), {"request_txn": {"compare": [absent(b"d")], "success": [put(b"d")]}}])

    def read_only_txns(self):
        self.call("Txn", success=[get(b"a")])
        self.call("Txn", compare=[absent(b"a")], failure=[get(b"a"), get(b"b")])

    def rejections(self):
        for method, fields in (("Put", {}), ("Put", {"key": b"a", "lease": 99}), ("LeaseRevoke", {"ID": 99}),
                               ("Compact", {"revision": 9999})):
            assert outcome(self.call, method=method, **fields) != "OK"

    def gateway(self):
        with contextlib.closing(http.client.HTTPConnection(self.nodes["server"].client, timeout=30)) as connection:
            connection.request("POST", "/v3/kv/put", '{"key": "aw=="}')
            assert connection.getresponse().status == 200

    def watch(self):
        self.watcher = self.rpc.stream("Watch")
        for _ in range(2):
            self.watcher.send(create_request={"key": b"w", "range_end": b"x"}).read()
        self.call("Txn", success=[put(b"w1"), put(b"w2")])
        assert [len(self.watcher.read().events) for _ in range(2)] == [2, 2]

    def watch_end(self):
        self.watcher.close()
        self.watcher = None

    def grant(self, lease, seconds):
        self.call("LeaseGrant", ID=lease, TTL=seconds)
        self.call("Txn", success=[{"request_put": {"key": key, "lease": lease}} for key in (b"l1", b"l2", b"l3")])

    def leases(self):
        self.grant(1, 600)
        renewals = self.rpc.stream("LeaseKeepAlive")
        for _ in range(3):
            renewals.send(ID=1).read()
        renewals.requests.put(None)
        assert not list(renewals.responses)
        self.call("LeaseRevoke", ID=1)

    def expiry(self):
        self.grant(2, 3)
        self.wait("leader", "etcd_debugging_server_lease_expired_total", 1)

    def lock(self):
        self.call("LeaseGrant", ID=3, TTL=600)
        self.call("Lock", name=b"lock", lease=3)
        self.call("Campaign", name=b"election", lease=3)
        self.call("Unlock", key=b"lock/3")

    def users(self):
        self.call("RoleAdd", name="reader")

    def maintenance(self):
        self.call("Compact", revision=10, physical=True)
        self.call("Defragment")
        backup = self.rpc.stream("Snapshot").send()
        backup.requests.put(None)
        assert list(backup.responses)
        self.wait("server", "etcd_disk_backend_snapshot_duration_seconds", 1)

    def alarm(self):
        self.call("Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=self.ids["server"])

    def health(self):
        assert http_get(self.nodes["server"].client, "/health")[0] == 503
        self.call("Alarm", action="DEACTIVATE", alarm="NOSPACE", memberID=self.ids["server"])
        assert http_get(self.nodes["server"].client, "/health")[0] == 200

    def leader_paused(self):
        late = "etcd_server_heartbeat_send_failures_total"
        before = self.scrape("leader").total(late)
        self.nodes["leader"].signal(signal.SIGSTOP)
        time.sleep(0.4)  # Four heartbeat intervals.
        self.nodes["leader"].signal(signal.SIGCONT)
        wait_for(lambda: self.scrape("leader").total(late) > before, "the late heartbeats to be counted")

    def transfer(self):
        self.clients["leader"].start("MoveLeader", targetID=self.ids["server"]).result()
        self.call("Put", key=b"transferred")
        # etcd fails a read that overlaps the change, so the next one waits until each member is past it.
        revision = self.scrape("server").total("etcd_debugging_mvcc_current_revision")
        for role in self.nodes:
            self.wait(role, "etcd_debugging_mvcc_current_revision", revision)

    def member_down(self):
        self.nodes.pop("other").kill()
        for role in self.nodes:
            self.wait(role, "etcd_network_active_peers", 1)

        def failures():
            return self.scrape("server").total("etcd_network_peer_sent_failures_total", To="other")
        first = failures()
        wait_for(lambda: failures() > first + 2, "the failures to keep rising, as etcdMembersDown requires")

    def quorum_lost(self):
        self.nodes.pop("leader").kill()
        calls = [self.rpc.start(method, key=b"k") for method in ("Put", "Range")]
        wait_for(lambda: self.scrape("server").total("etcd_server_proposals_pending") > 0, "a pending proposal")
        assert all(call.exception() for call in calls)
        self.wait("server", "etcd_server_has_leader", 0)
        self.wait("server", "etcd_server_proposals_pending", 0)
