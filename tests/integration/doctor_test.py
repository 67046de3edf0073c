"""`cairnctl doctor` on faults that are quick to cause. doctor_faults_test.py has the others."""

import os
import pathlib

import suite
from cluster import Cluster, cairnd_from_environment, http_get, wait_for
from doctor import DoctorCase
from pki import TlsCluster, client_files
from rpc import Rpc, outcome
from users import FAST, NO_USER, add_user, enable, login, password


class DoctorTest(DoctorCase):
    def test_healthy_cluster_then_election_churn(self):
        nodes = self.start()
        done = wait_for(lambda: (run := self.doctor(nodes[0])).returncode == 0 and run, "exit code 0", seconds=90)
        self.assertRegex(done.stdout, r"^( *[0-9a-f]+  (leader|follower) +n\d\n){3}\nNo problems found.\n$")
        for _ in range(4):
            leader = self.cluster.leader()
            Rpc(leader.client).MoveLeader(targetID=Rpc(nodes[nodes.index(leader) - 1].client).Status().header.member_id)
        self.expect(nodes[0], ["election-churn"])
        self.assertRegex(self.doctor(nodes[0]).stdout,
                         r"\nWARNING \[election-churn\] .+\n  evidence: n\d saw \d+ leader .+\n  advice: .+\n  command: .+\n")

    def test_quota_and_alarm(self):
        node, = self.start(nodes=1, extra=["--quota-backend-bytes=4000000"])
        rpc = Rpc(node.client)
        wait_for(lambda: "space exceeded" in outcome(rpc.Put, key=b"k", value=os.urandom(200_000)), "the quota")
        alarm, _ = self.expect(node, ["alarm", "quota"])
        self.assertEqual((alarm["severity"], alarm["members"], alarm["command"]), ("critical", ["n1"], "cairnctl alarm disarm"))

    def test_full_disk(self):
        cluster = Cluster(cairnd_from_environment())
        cluster.nodes[1].extra = [f"--disk-low-bytes={1 << 50}"]
        finding, = self.expect(self.start(cluster)[0], ["full-disk"])
        self.assertEqual((finding["severity"], finding["members"]), ("warning", ["n2"]))

    def test_certificates_with_auth(self):
        cluster = TlsCluster(extra=FAST)
        cluster.install(cluster.nodes[2], cluster.authority.issue("n3", ("-days", "3")))
        first, _, third = self.start(cluster)
        files = client_files(cluster)
        add_user(enable(first, files), "viewer", "READ")
        user = f"--user=viewer:{password('viewer')}"
        finding, = self.expect(first, ["certificate-expiry"], user)
        self.assertRegex(finding["cause"], "A certificate of n3 expires within [34] days")
        self.assertIn(cluster.pair_of(third)[0], finding["evidence"])
        viewer = login(first, "viewer", files)
        wait_for(lambda: all(report.HasField("details") for report in viewer.Diagnose().members), "the peers' reports")
        self.assertEqual(outcome(Rpc(first.peer, files=(cluster.ca, *cluster.pair_of(third))).Diagnose), NO_USER)
        for flags, error in (([], "permission denied"), (["--user=viewer:wrong"], "authentication failed")):
            done = self.doctor(first, *flags)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn(error, done.stderr)
        self.assertEqual([http_get(first.client, path, context=first.context)[0] for path in ("/ui", "/ui/other")], [200, 404])
        pathlib.Path(cluster.pair_of(third)[1]).write_text("no key")
        self.expect(first, ["certificate-expiry", "tls-reload"], user)

    def test_bad_arguments(self):
        other, = self.start(nodes=1)
        node, = self.start(nodes=1)
        for flags, code, error in ((["n1"], 128, "no arguments"), (["-w", "table"], 4, "simple and json"),
                                   ([f"--endpoints={node.client},{other.client}"], 1, "different clusters")):
            done = self.doctor(node, *flags)
            self.assertEqual((done.returncode, done.stdout), (code, ""))
            self.assertIn(error, done.stderr)


if __name__ == "__main__":
    suite.main()
