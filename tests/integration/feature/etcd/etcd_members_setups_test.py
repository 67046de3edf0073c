"""The comparison of etcd's members with learners, unreachable members, proxies, TLS, auth and mixed versions."""
# ctest: TIER release SECONDS 100 NEEDS etcd-3.5

import shutil
import unittest

from feature.etcd.etcd_members import check, follower, logged, lost_on, restart, start_cairn, url
from harness import suite
from harness.client import Writers
from harness.cluster import Cluster, free_ports, wait_for
from harness.migration import CAIRNCTL, ETCD, ctl, is_version, run, verify
from harness.pki import TlsCluster
from harness.replace_etcd import cut_over, follow_flags
from harness.rpc import Rpc, outcome


@unittest.skipUnless(ETCD, "needs etcd")
class Setups(unittest.TestCase):
    def take_over(self, *flags):
        cairn = start_cairn(self, *flags)
        cairn.wait_ready()
        cut_over(cairn)
        return cairn

    def test_a_learner_and_a_member_that_is_down(self):
        etcd = self.enterContext(Cluster(ETCD, 3, ["--strict-reconfig-check=false"]))
        down = follower(etcd)
        learner = etcd.new_node("n4")
        Rpc(etcd.leader().client).MemberAdd(peerURLs=[learner.peer_url], isLearner=True)
        check(etcd)
        learner.join(f"{etcd.founders},n4={learner.peer_url}")
        Rpc(learner.client).Status()
        check(etcd, endpoints=etcd.endpoints)
        down.kill()
        self.assertIn(down.name, check(etcd, endpoints=etcd.endpoints, code=7)["problems"]["not-compared"])
        logged(self.take_over(*follow_flags(etcd)), f"{down.name} was not compared")

    def test_advertised_urls_that_lead_nowhere_or_to_another_cluster(self):
        other = self.enterContext(Cluster(ETCD, 1))
        etcd = Cluster(ETCD)
        etcd.nodes[1].extra = [f"--advertise-client-urls=http://127.0.0.1:{free_ports(1)[0]}"]
        etcd.nodes[2].extra = [f"--advertise-client-urls={url(other.nodes[0])}"]
        self.enterContext(etcd)
        check(etcd, endpoints=etcd.endpoints)
        self.assertIn("another server responds", check(etcd, code=7)["problems"]["not-compared"])
        self.assertIn("two clusters", run(CAIRNCTL, "--endpoints", f"{etcd.endpoints},{other.endpoints}", "migrate", "check",
                                          code=1).stderr)
        cairn = start_cairn(self, "--follow-etcd", url(etcd.nodes[0]))
        cairn.wait_ready()
        refused = run(CAIRNCTL, "--endpoints", cairn.endpoints, "migrate", "cutover", code=None, stdin=b"")
        self.assertIn(b"cannot be compared with a majority", refused.stderr)
        restart(cairn, "--follow-etcd", url(etcd.nodes[0]), "--trust-etcd-member=n1")
        cairn.wait_ready()
        cut_over(cairn)

    def test_members_behind_a_tcp_balancer(self):
        etcd = self.enterContext(Cluster(ETCD))
        with lost_on(etcd, follower(etcd)) as rpc:
            rpc.Put(key=b"lost")
        front = Cluster(ETCD, 1)
        self.addCleanup(front.close)
        gateway = front.nodes[0]
        gateway.run([ETCD, "gateway", "start", "--endpoints", etcd.endpoints, "--listen-addr", gateway.client])
        wait_for(lambda: outcome(Rpc(gateway.client).Status) == "OK", "the gateway")
        for _ in etcd.nodes:
            self.assertNotIn("not-compared", check(front, code=6)["problems"])

    def test_members_behind_a_proxy(self):
        etcd = self.enterContext(Cluster(ETCD))
        front = Cluster(ETCD, 1)
        self.addCleanup(front.close)
        proxy = front.nodes[0]
        proxy.run([ETCD, "grpc-proxy", "start", "--endpoints", etcd.endpoints, "--listen-addr", proxy.client,
                   "--advertise-client-url", proxy.client, "--data-dir", proxy.data])

        def wait_for_all():
            rpc = Rpc(proxy.client)
            wait_for(lambda: len({rpc.Status().header.member_id for _ in range(6)}) == 3, "the proxy to connect")
        wait_for_all()
        self.assertEqual(set(check(front, code=7)["problems"]), {"proxy", "not-compared"})
        with lost_on(etcd, follower(etcd)) as rpc:
            rpc.Put(key=b"lost")
        wait_for_all()
        for _ in range(5):  # The proxy may send a read to the member that lacks its revision.
            self.assertIn('"lost" is missing', check(front, code=6)["problems"]["members-differ"])

    def test_tls_and_auth(self):
        etcd = self.enterContext(TlsCluster(binary=ETCD))
        for command in ("user add root:pw", "role add root", "user grant-role root root", "auth enable"):
            ctl(etcd, *command.split())
        self.assertIn("permission denied", ctl(etcd, "migrate", "check", program=CAIRNCTL, code=1).stderr)
        self.assertEqual([each["check"] for each in check(etcd, "--user=root:pw", "--way=live")["findings"]], ["client-logins"])
        (etcd.directory / "password").write_text("pw")
        cairn = start_cairn(self, *follow_flags(etcd), f"--follow-etcd={url(etcd.nodes[0])}", "--follow-etcd-user=root",
                            f"--follow-etcd-password-file={etcd.directory}/password")
        logged(cairn, "no difference.*n1, n2, n3")

    def test_the_minority_is_named_under_load_and_can_be_chosen(self):
        etcd = self.enterContext(Cluster(ETCD))
        bad = follower(etcd)
        with lost_on(etcd, bad) as rpc:
            rpc.Put(key=b"lost")
            rpc.LeaseGrant(TTL=600)
        good = ", ".join(node.name for node in etcd.nodes if node is not bad)
        with Writers([bad] * 3, b"w/"):
            for _ in range(5):
                self.assertIn(f"differ, {good} against {bad.name}: ", check(etcd, code=6)["problems"]["members-differ"])
        cairn = start_cairn(self, "--follow-etcd", url(bad), "--trust-etcd-member", bad.name)
        target = int(logged(cairn, "move-leader ([0-9a-f]+)")[1], 16)
        Rpc(etcd.leader().client).MoveLeader(targetID=target)
        cairn.wait_ready()
        cut_over(cairn)
        self.assertEqual(Rpc(cairn.nodes[0].client).Range(key=b"lost").count, 0)

    @unittest.skipIf(is_version(ETCD, "3.4"), "etcd 3.4 has no auth revision")
    def test_a_lost_change_of_a_password(self):
        etcd = self.enterContext(Cluster(ETCD))
        bad = follower(etcd)
        Rpc(bad.client).UserAdd(name="bob", password="old")
        with lost_on(etcd, bad) as rpc:
            rpc.UserChangePassword(name="bob", password="new")
        self.assertIn("passwords", check(etcd, code=6)["problems"]["members-differ"])

    @unittest.skipUnless(is_version(ETCD, "3.5") and is_version(shutil.which("etcd"), "3.4"), "needs etcd 3.4 and 3.5")
    def test_an_unfinished_upgrade(self):
        etcd = self.enterContext(Cluster(shutil.which("etcd")))
        new = etcd.nodes[0]
        ctl(etcd, "role", "add", "root")
        new.kill()
        etcd.binary = ETCD
        new.start()
        etcd.wait_ready()
        wait_for(lambda: outcome(Rpc(new.client).Put, key=b"k") == "OK", "a put")
        check(etcd, endpoints=etcd.endpoints)
        self.assertEqual(list(check(etcd, code=7)["problems"]), ["version"])
        cairn = start_cairn(self, "--follow-etcd", url(new))
        logged(cairn, "3.4 on n2, n3 would crash")
        restart(cairn, *follow_flags(etcd))
        cairn.wait_ready()
        verify(etcd, cairn)
        cut_over(cairn)
        self.assertEqual([node.process.poll() for node in etcd.nodes], [None] * 3)


if __name__ == "__main__":
    suite.main()
