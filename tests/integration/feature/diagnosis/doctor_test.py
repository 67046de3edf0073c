"""`cairnctl doctor` on faults that are quick to cause. doctor_faults_test.py has the others."""
# ctest: TIER ci SECONDS 30

import concurrent.futures
import json
import os
import pathlib
import shutil
import signal
import threading
import types

import grpc

from harness import suite
from harness.checkout import VERSION
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.doctor import PROBLEMS_FOUND, DoctorCase
from harness.pki import TlsCluster, client_files, valid_between
from harness.rpc import Rpc, outcome
from harness.users import FAST, NO_USER, add_user, enable, login, password

EXPIRED = ("-startdate", "20200101000000Z", "-enddate", "20200102000000Z")


class DoctorTest(DoctorCase):
    def test_a_longer_dial_timeout_waits_for_a_paused_member(self):
        node, = self.start(nodes=1)
        node.process.send_signal(signal.SIGSTOP)
        resume = threading.Timer(3, node.process.send_signal, [signal.SIGCONT])
        resume.start()
        self.addCleanup(resume.join)
        self.assertIn("leader", self.doctor(node, "--dial-timeout=30s").stdout)

    def test_healthy_cluster_then_election_churn(self):
        nodes = self.start()
        done = wait_for(lambda: (run := self.doctor(nodes[0])).returncode == 0 and run, "exit code 0", seconds=90)
        self.assertRegex(done.stdout, r"^( *[0-9a-f]+  (leader|follower) +n\d  \S+\n){3}\n"
                                      r"Failure tolerance: 1 of 3 voters may fail.\n\n"
                                      r"NOTE \[state-new\] .*: n1, n2, n3\n(  .*\n){3}\nNo problems found.\n$")
        self.assertEqual(done.stdout.count(f"  {VERSION}\n"), 3)
        members = json.loads(self.doctor(nodes[0], "-w", "json").stdout)["members"]
        self.assertEqual([member["release"] for member in members], [VERSION] * 3)
        for _ in range(4):
            leader = self.cluster.leader()
            Rpc(leader.client).MoveLeader(targetID=Rpc(nodes[nodes.index(leader) - 1].client).Status().header.member_id)
        finding, = self.expect(nodes[0], ["election-churn"])
        self.assertIn("leader", self.follow(finding, nodes[0]))
        self.assertRegex(self.doctor(nodes[0]).stdout,
                         r"\nWARNING \[election-churn\] .+\n  evidence: n\d saw \d+ leader .+\n  advice: .+\n  command: .+\n")

    def test_the_state_new_is_noted_until_it_is_changed(self):
        first, *others = self.start()
        for node in others:
            node.joins = self.cluster.founders
            self.systemctl("restart", node)
        wait_for(lambda: "NOTE [state-new] n1 would found" in self.doctor(first).stdout, "a note about n1 alone")

    def test_the_status_page_names_its_own_cluster(self):
        node, = self.start(nodes=1)
        Rpc(node.client).Alarm(action="ACTIVATE", alarm="NOSPACE")
        self.follow({"command": Rpc(node.client).Diagnose().merged_findings[0].command}, node)
        self.assertEqual(list(Rpc(node.client).Alarm().alarms), [])

    def test_whether_a_member_can_stop(self):
        first, _, third = self.start()
        wait_for(lambda: self.doctor(first, "--without=n2").returncode == 0, "n2 to be dispensable", seconds=60)
        wait_for(lambda: first.metric("cairn_failure_tolerance") == 1, "a tolerance of 1")
        for both in (["--without=n2,n3"], ["--without=n2", "--without=n3"]):
            self.assertEqual(self.doctor(first, *both).returncode, PROBLEMS_FOUND)
        unknown = self.doctor(first, "--without=n9")
        self.assertNotIn(unknown.returncode, (0, PROBLEMS_FOUND))
        self.assertIn("no member n9", unknown.stderr)
        third.kill()
        refused = self.doctor(first, "--without=n2")
        self.assertEqual(refused.returncode, PROBLEMS_FOUND)
        self.assertRegex(refused.stdout, "Do not stop n2. .* n3 did not report its state.")
        wait_for(lambda: self.doctor(first, "--without=n3").returncode == 0, "n3 to be dispensable", seconds=60)
        report = json.loads(self.doctor(first, "--without=n3", "-w", "json").stdout)
        self.assertEqual((report["failure_tolerance"], report["without"]["safe"]), (0, True))
        wait_for(lambda: first.metric("cairn_failure_tolerance") == 0, "a tolerance of 0")

    def test_a_stream_is_missing_only_if_it_is_not_redialled(self):
        first, *_ = self.start()
        self.expect(first, [])
        connected = Rpc(first.client).Diagnose()
        self.assertEqual([link.stream for member in connected.members for link in member.details.links], [True] * 6)
        restarted = type(connected).FromString(connected.SerializeToString())
        restarted.members[0].details.links[1].stream = restarted.members[2].details.links[0].stream = False

        responses = []
        diagnose = grpc.unary_unary_rpc_method_handler(lambda *_: responses.pop(0).SerializeToString())
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1),
                             [grpc.method_handlers_generic_handler("cairn.v1.Diagnosis", {"Diagnose": diagnose})])
        mock = types.SimpleNamespace(client=f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}")
        server.start()
        self.addCleanup(server.stop, None)
        for given, partitions in (([connected], 0), ([restarted, connected], 0), ([restarted, restarted], 1)):
            responses[:] = [*given, restarted]
            report = self.doctor(mock, "--dial-timeout=30s").stdout
            self.assertEqual((report.count("[partition] n1 and n3 have no Raft stream"), len(responses)), (partitions, 1), report)

    def test_quota_filled_by_history(self):
        nodes = self.start(extra=["--quota-backend-bytes=4000000"])
        rpc = Rpc(nodes[0].client)
        wait_for(lambda: "space exceeded" in outcome(rpc.Put, key=b"k", value=os.urandom(200_000)), "the quota")
        alarm, _ = self.expect(nodes[0], ["alarm", "quota"])
        self.assertEqual((alarm["severity"], alarm["members"][0]), ("critical", "n1"))
        self.assertEqual(self.doctor(nodes[0]).stdout.count("[quota] Stores use over 80 % of their quota: n1, n2, n3\n"), 1)
        self.follow(alarm, nodes[0])
        for node in nodes:
            Rpc(node.client).Put(key=b"k", value=os.urandom(200_000))
        self.expect(nodes[0], [])

    def test_member_that_lost_its_data(self):
        first, _, third = self.start()
        wait_for(lambda: all(member.clientURLs for member in Rpc(first.client).MemberList().members), "the client URLs")
        third.kill()
        shutil.rmtree(third.data)
        self.assertEqual(third.start_refused()[0], 1)
        finding, = self.expect(first, ["data-lost"])
        self.assertEqual(finding["members"], ["n3"])
        self.assertIn("an empty data directory", finding["advice"])
        shutil.rmtree(third.data)
        self.follow_replacement(finding, third)
        self.expect(first, [])

    def test_expired_certificate(self):
        first, _, third = self.start(TlsCluster())
        self.cluster.install(third, self.cluster.authority.issue("member", EXPIRED))
        third.kill()  # A reload would not take it.
        third.start()
        finding, = self.expect(first, ["certificate-expiry"])
        self.assertEqual((finding["severity"], finding["members"]), ("critical", ["n3"]))
        self.assertIn("was valid until 2020-01-02", finding["evidence"])
        self.assertNotIn("replace", self.doctor(first).stdout)
        page = Rpc(first.client, files=client_files(self.cluster)).Diagnose()
        self.assertIn("A certificate of n3 has expired", [each.cause for each in page.merged_findings])
        self.expect(third, ["certificate-expiry"])
        self.cluster.install(third, self.cluster.authority.issue("member"))
        self.expect(first, [])

    def test_failing_backups_and_names_that_are_not_text(self):
        cluster = Cluster(cairnd_from_environment(), extra=["--backup-interval=1s"])
        backups = cluster.directory / "a b'$(touch ran)\x9b2J\udce9"
        backups.write_text("in the way")
        cluster.extra.append(f"--backup-dir={backups}")
        first, *_ = self.start(cluster)
        finding, = self.expect(first, ["backup-failing"])
        text = wait_for(lambda: "Scheduled backups fail: n1, n2, n3" in (out := self.doctor(first).stdout) and out, "one finding")
        self.assertEqual((text.count("[backup-failing]"), text.replace("\n", "").isprintable()), (1, True), text)
        self.assertEqual(self.doctor(first, "-w", "json").stdout.count('"backup-failing"'), 3)
        self.assertIn(" a b'$(touch ran)", self.follow(finding, first))
        self.assertFalse((cluster.directory / "ran").exists())
        backups.unlink()
        self.expect(first, [])

    def test_full_disk(self):
        cluster = Cluster(cairnd_from_environment())
        cluster.nodes[1].extra = [f"--disk-low-bytes={1 << 50}"]
        finding, = self.expect(self.start(cluster)[0], ["full-disk"])
        self.assertEqual((finding["severity"], finding["members"]), ("warning", ["n2"]))
        self.assertIn("Avail", self.follow(finding, cluster.nodes[1]))

    def test_certificates_with_auth(self):
        cluster = TlsCluster(extra=FAST)
        cluster.install(cluster.nodes[2], cluster.authority.issue("n3", valid_between(-100, 3)))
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
        _, finding = self.expect(first, ["certificate-expiry", "tls-reload"], user)
        self.assertIn(cluster.pair_of(third)[1], self.follow(finding, third))
        cluster.install(third, cluster.authority.issue("n3"))
        self.expect(first, [], user)

    def test_bad_arguments(self):
        other, = self.start(nodes=1)
        node, = self.start(nodes=1)
        for flags, code, error in ((["n1"], 128, "no arguments"), (["-w", "table"], 4, "simple and json"),
                                   ([f"--endpoints={node.client},{other.client}"], 1, f" {other.client}: cluster ")):
            done = self.doctor(node, *flags)
            self.assertEqual((done.returncode, done.stdout), (code, ""))
            self.assertIn(error, done.stderr)


if __name__ == "__main__":
    suite.main()
