"""`cairnctl doctor` on faults that take seconds to show."""
# ctest: TIER release SECONDS 150

import os
import re
import signal

from feature.repair.damage_test import flip, tables
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.doctor import DoctorCase
from harness.peer_proxy import PeerProxies
from harness.pki import TlsCluster, client_files
from harness.rpc import Rpc, outcome
from harness.users import FAST, enable, password

ROOT = f"--user=root:{password('root')}"


class DoctorFaultsTest(DoctorCase):
    def start_with_proxies(self):
        cluster = Cluster(cairnd_from_environment(), extra=FAST)
        self.proxies = PeerProxies(cluster)
        self.addCleanup(self.proxies.close)
        nodes = self.start(cluster)
        self.expect(nodes[0], [])
        return nodes

    def put(self, node):
        wait_for(lambda: outcome(Rpc(node.client).Put, key=b"k") == "OK", "a put")

    def start_with_delayed_syncs(self, delay):
        """Those of n3."""
        cluster = Cluster(cairnd_from_environment())
        run = cluster.nodes[2].run
        strace = ["strace", "-D", "-f", "-o/dev/null", "-etrace=fdatasync", f"-einject=fdatasync:delay_enter={delay}:when=30+"]
        cluster.nodes[2].run = lambda arguments, preexec: run([*strace, *arguments], preexec)
        return self.start(cluster)

    def test_members_fail_until_there_is_no_quorum(self):
        first, second, third = self.start()
        finding, = self.expect(first, ["endpoint-unreachable"], f"--endpoints={first.client},127.0.0.1:{free_ports(1)[0]}")
        self.assertIn(first.client, self.follow(finding, first))
        third.signal(signal.SIGSTOP)
        finding, = self.expect(first, ["member-unreachable"], f"--endpoints={self.cluster.endpoints}")
        self.assertEqual(finding["members"], ["n3"])
        second.kill()
        finding, _ = self.expect(first, ["no-quorum", "member-unreachable"])
        self.assertIn("1 of 3; a quorum is 2", finding["evidence"])
        done = self.doctor(second)
        self.assertEqual(done.returncode, 1)
        self.assertIn("cannot connect", done.stderr)
        self.follow(finding, second)
        finding, = self.expect(first, ["member-unreachable"])
        self.assertIn("Restart a process that hangs", finding["advice"])
        self.systemctl("restart", third)
        self.expect(first, [])
        third.kill()
        self.follow(*self.expect(first, ["member-unreachable"]), third)
        self.expect(first, [])

    def test_no_quorum_with_auth(self):
        first, *others = self.start(TlsCluster(extra=FAST, client_name="root"))
        enable(first, client_files(self.cluster))
        for node in others:
            node.kill()
        self.expect(first, ["no-quorum", "member-unreachable", "shared-ca"])
        finding, = self.expect(first, ["no-quorum"], ROOT)
        self.assertIn("client certificate", finding["evidence"])

    def test_connections_rejected_in_one_direction(self):
        first, second, third = self.start_with_proxies()
        for source, target in ((first, third), (third, second)):
            self.proxies.rejected = {(source, target)}
            finding, = self.expect(first, ["one-way-partition"])
            self.assertEqual(finding["members"], [source.name, target.name])
            self.assertIn(target.peer, self.follow(finding, first))
        self.proxies.rejected = set()
        self.expect(first, [])

    def test_slow_new_connections_are_no_partition(self):
        first, _, _ = self.start_with_proxies()
        self.proxies.accept_delay = 2
        finding, = self.expect(first, ["slow-connection"])
        self.assertIn("Raft stream is up", finding["evidence"])
        self.proxies.accept_delay = 0
        self.expect(first, [])

    def test_bytes_dropped_in_one_direction_and_lag(self):
        first, second, third = self.start_with_proxies()
        self.proxies.dropped = {(first, third), (second, third)}
        self.put(first)
        for node in (first, third):
            partition, lag = self.expect(node, ["partition", "lagging-member"])
            self.assertEqual((partition["members"], lag["members"]), (["n1", "n3"], ["n3"]))
        self.assertEqual(self.doctor(first).stdout.count("[partition]"), 1)
        partition, lag = self.expect(first, ["partition", "lagging-member"])
        self.assertIn(third.peer, self.follow(partition, first))
        self.assertIn(third.client, self.follow(lag, first))
        self.proxies.dropped = set()
        self.expect(first, [])

    def test_isolated_member_that_cannot_know_the_token(self):
        first, second, third = self.start_with_proxies()
        enable(first)
        wait_for(lambda: third.metric("cairn_auth_enabled"), "n3 to require a login")
        self.proxies.dropped = {(first, third), (second, third)}
        _, note = self.expect(first, ["partition", "incomplete"], ROOT)
        self.assertEqual(note["members"], ["n3"])

    def expect_disk_finding(self, node, cause):
        def reported():
            for _ in range(20):
                self.put(node)
            return cause in (text := self.doctor(node).stdout) and text
        report = wait_for(reported, cause, seconds=60)
        third = self.cluster.nodes[2]
        self.follow({"command": re.search(r"\[slow-disk\](?s:.*?)command: +(.*)", report).group(1)}, third)
        third.kill()
        del third.run  # Without the delay.
        third.start()
        self.expect(node, [])

    def test_slow_disk(self):
        self.expect_disk_finding(self.start_with_delayed_syncs("150ms")[0], "WARNING [slow-disk] The disk of n3 is slow")

    def test_stalled_disk(self):
        self.expect_disk_finding(self.start_with_delayed_syncs("8s")[0], "CRITICAL [slow-disk] The disk of n3 is stalled")

    def test_watcher_that_does_not_read(self):
        node, = self.start(nodes=1)
        watch = Rpc(node.client, seconds=200).stream("Watch").send(create_request={"key": b"k"})
        self.assertTrue(watch.read().created)
        self.expect(node, [])
        rpc = Rpc(node.client)
        for _ in range(150):
            rpc.Put(key=b"k", value=bytes(1 << 20))
        finding, = self.expect(node, ["slow-watchers"])
        self.assertIn("1 of 1", finding["evidence"])
        self.assertIn(node.client, self.follow(finding, node))
        watch.close()
        self.expect(node, [])

    def test_corruption(self):
        first, _, third = self.start(extra=["--self-repair=false"])
        rpc = Rpc(third.client)
        for i in range(50):
            rpc.Put(key=b"k%d" % i, value=os.urandom(100_000))
        rpc.Defragment()  # Flushes them to a table.
        table = tables(third)[-1]
        flip(table, table.stat().st_size // 2)
        wait_for(lambda: outcome(rpc.HashKV) and third.metric("cairn_data_damaged"), "the quarantine")
        alarm, corruption = self.expect(first, ["alarm", "corruption"])
        self.assertEqual((alarm["members"], corruption["members"]), (["n3"], ["n3"]))
        self.assertIn(table.name, corruption["evidence"])
        self.assertIn(table.name, self.follow(alarm, first, code=6))
        self.follow_replacement(corruption, third)
        self.expect(first, [])


if __name__ == "__main__":
    suite.main()
