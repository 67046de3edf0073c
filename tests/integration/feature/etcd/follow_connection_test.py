"""The connection to a followed etcd: certificates, passwords, proxies and outages."""
# ctest: TIER ci SECONDS 30
# ctest: VARIANT etcd35 TIER release SECONDS 30 NEEDS etcd-3.5

import concurrent.futures
import os
import pathlib
import shutil
import threading
import time
import unittest.mock

from feature.etcd.etcd_relay import EtcdRelay
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import ETCD
from harness.pki import Authority, TlsCluster, valid_between
from harness.replace_etcd import cut_over, findings, follow_flags, status
from harness.rpc import Rpc, outcome
from harness.users import FAST, enable, login, password


@unittest.skipUnless(ETCD, "needs etcd")
class FollowConnection(unittest.TestCase):
    def follow(self, *flags):
        self.enterContext(unittest.mock.patch.dict(os.environ, ALLOW_NONE_AUTHENTICATION="yes"))
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), 1, [*FAST, *flags]))
        self.node = self.cluster.nodes[0]
        return Rpc(self.node.client)

    def etcd_with_auth(self):
        etcd = self.enterContext(Cluster(ETCD, 1, FAST))
        self.secret = etcd.directory / "password"
        self.secret.write_text(password("root"))
        self.login_flags = ["--follow-etcd-user=root", f"--follow-etcd-password-file={self.secret}"]
        return etcd, enable(etcd.nodes[0])

    def test_etcd_moves_to_another_authority(self):
        etcd = self.enterContext(TlsCluster(1, binary=ETCD))
        source = etcd.nodes[0]
        new = self.follow(*follow_flags(etcd))
        source.kill()
        authority = Authority(etcd.directory)
        etcd.trust(authority)
        etcd.install(source, authority.issue("member"))
        source.start()
        wait_for(lambda: "etcd-unreachable" in findings(self.node), "the finding")
        self.assertEqual(self.node.metric("cairn_migration_failing"), 1)
        for issued, used in zip(authority.issue("client", valid_between(-100, 5)), etcd.client_pair):
            shutil.copy(issued, used)
        wait_for(lambda: outcome(new.Put, key=b"k") == "OK", "a write")
        self.assertIn("certificate-expiry", findings(self.node))
        cut_over(self.cluster)
        self.assertNotIn("certificate-expiry", findings(self.node))

    def test_the_key_may_come_from_a_pipe(self):
        etcd = self.enterContext(TlsCluster(1, binary=ETCD))
        pipe = etcd.directory / "pipe"
        os.mkfifo(pipe)
        key = pathlib.Path(etcd.client_pair[1]).read_bytes()
        threading.Thread(target=pipe.write_bytes, args=[key], daemon=True).start()
        flags = [flag for flag in follow_flags(etcd) if not flag.startswith("--follow-etcd-key")]
        self.assertEqual(outcome(self.follow(*flags, f"--follow-etcd-key={pipe}").Put, key=b"k"), "OK")

    def test_the_password_may_come_from_a_pipe(self):
        etcd, _ = self.etcd_with_auth()
        self.secret.unlink()
        os.mkfifo(self.secret)
        threading.Thread(target=self.secret.write_text, args=[password("root")], daemon=True).start()
        self.cluster = Cluster(cairnd_from_environment(), 1, [*FAST, *follow_flags(etcd), *self.login_flags])
        self.addCleanup(self.cluster.close)
        [node] = self.cluster.nodes
        node.start()
        wait_for(lambda: outcome(Rpc(node.client).Authenticate, name="root", password=password("root")) == "OK", "a login")

    def test_a_password_file_that_is_not_one_line_is_named(self):
        etcd, _ = self.etcd_with_auth()
        cluster = Cluster(cairnd_from_environment(), 1, [*follow_flags(etcd), *self.login_flags])
        self.addCleanup(cluster.close)
        for content in (b"", b"\nsecret\n", "secret".encode("utf-16")):
            self.secret.write_bytes(content)
            self.assertIn("must hold one line", cluster.nodes[0].start_refused()[1])

    def test_its_certificate_is_lent_to_no_client_without_one(self):
        etcd = self.enterContext(TlsCluster(1, binary=ETCD))
        unguarded = Cluster(cairnd_from_environment(), 1, follow_flags(etcd))
        self.addCleanup(unguarded.close)
        [node] = unguarded.nodes
        node.start()
        wait_for(lambda: "require client certificates" in node.log_text(), "the reason")
        for method in (Rpc(node.client).Put, Rpc(node.client).Range):
            self.assertIn("not available until", outcome(method, key=b"k"))
        with TlsCluster(1, follow_flags(etcd)) as guarded:
            self.assertEqual(status(guarded)["phase"], "following")

    def test_a_fenced_etcd_is_not_loaded_after_the_loss_of_all_data(self):
        etcd = self.enterContext(Cluster(ETCD, 1, FAST))
        self.follow(*follow_flags(etcd))
        cut_over(self.cluster)
        self.node.kill()
        shutil.rmtree(self.node.data)
        self.node.start()
        wait_for(lambda: "another cluster has taken over" in self.node.log_text(), "the reason")
        self.assertNotEqual(outcome(Rpc(self.node.client).Range, key=b"k", serializable=True), "OK")

    def test_a_new_password_needs_no_restart(self):
        etcd, root = self.etcd_with_auth()
        new = self.follow(*follow_flags(etcd), *self.login_flags)
        self.secret.write_text("second")
        root.UserChangePassword(name="root", password="second")

        def write():
            new.Put(key=b"k", metadata=[("token", new.Authenticate(name="root", password="second").token)])
        wait_for(lambda: outcome(write) == "OK", "a write")

    def test_slow_logins_at_several_endpoints(self):
        etcd, _ = self.etcd_with_auth()
        relay = self.enterContext(EtcdRelay(etcd.nodes[0], ports=5))
        relay.blocks = lambda method: method == "Authenticate" and time.sleep(1.1)
        self.follow(relay.flag, *self.login_flags)
        login(self.node, "root").Put(key=b"k")

    def test_a_leader_that_alone_cannot_reach_etcd_hands_over(self):
        etcd = self.enterContext(Cluster(ETCD, 1))
        cluster = Cluster(cairnd_from_environment(), 3)
        relays = {node: self.enterContext(EtcdRelay(etcd.nodes[0])) for node in cluster.nodes}
        for node, relay in relays.items():
            node.extra.append(relay.flag)
        leader = self.enterContext(cluster).leader()
        follower = Rpc(next(node for node in cluster.nodes if node is not leader).client)
        follower.Put(key=b"k", value=b"1")
        relays[leader].server.stop(0)
        Rpc(etcd.nodes[0].client).Put(key=b"k", value=b"2")
        wait_for(lambda: follower.Range(key=b"k", serializable=True).kvs[0].value == b"2", "the copy of the put")
        self.assertIsNot(cluster.leader(), leader)

    def test_renews_leases_through_etcds_proxy(self):
        etcd = self.enterContext(Cluster(ETCD, 1))
        proxy = etcd.new_node("proxy")
        proxy.run([ETCD, "grpc-proxy", "start", f"--endpoints={etcd.nodes[0].client}", f"--listen-addr={proxy.client}",
                   f"--data-dir={proxy.data}"])
        new = self.follow(f"--follow-etcd={proxy.client}")
        ttls = list(range(600, 620))
        leases = [new.LeaseGrant(TTL=ttl).ID for ttl in ttls]
        with concurrent.futures.ThreadPoolExecutor(len(leases)) as pool:
            self.assertEqual(list(pool.map(lambda lease: new.LeaseKeepAlive(ID=lease).TTL, leases)), ttls)

    def test_sends_no_auth_status_beside_etcd_3_4(self):
        # During an upgrade of etcd, a newer member would put it in the log, and crash the others.
        etcd = self.enterContext(Cluster(ETCD, 1))
        relay = self.enterContext(EtcdRelay(etcd.nodes[0]))
        called = set()
        relay.blocks = called.add
        self.follow(relay.flag)
        wait_for(lambda: "UserList" in called, "the copy of the users")
        self.assertEqual("AuthStatus" not in called, Rpc(etcd.nodes[0].client).Status().version.startswith("3.4."))

    def test_threads_end_with_the_takeover(self):
        etcd = self.enterContext(Cluster(ETCD, 1))
        relay = self.enterContext(EtcdRelay(etcd.nodes[0]))
        new = self.follow(relay.flag)

        def threads():
            return len(os.listdir(f"/proc/{self.node.process.pid}/task"))
        idle = threads()
        relay.blocks = lambda method: method == "Put" and time.sleep(0.3)  # Each write then takes a thread.
        for put in [new.start("Put", key=b"k") for _ in range(40)]:
            put.result()
        cut_over(self.cluster)
        wait_for(lambda: threads() < idle + 5, "the threads to end")


if __name__ == "__main__":
    suite.main()
