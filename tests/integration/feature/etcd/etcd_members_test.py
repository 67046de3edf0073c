"""`migrate check`, `migrate verify` and a live takeover compare the members of a real etcd."""
# ctest: TIER ci SECONDS 20
# ctest: VARIANT etcd35 TIER release SECONDS 20 NEEDS etcd-3.5

import concurrent.futures
import threading
import unittest
import urllib.request

from feature.etcd.etcd_members import check, follower, logged, lost_on, restart, start_cairn, url
from harness import suite
from harness.cluster import Cluster
from harness.migration import CAIRNCTL, ETCD, ctl, run, verify
from harness.replace_etcd import cut_over, follow_flags
from harness.rpc import Rpc


@unittest.skipUnless(ETCD, "needs etcd")
class EtcdMembers(unittest.TestCase):
    def test_a_takeover_waits_for_a_choice_among_members_that_differ(self):
        etcd = self.enterContext(Cluster(ETCD))
        bad = follower(etcd)
        with lost_on(etcd, bad) as rpc:
            rpc.Put(key=b"order/\xff", value=b"secret")
        cairn = start_cairn(self, "--follow-etcd", url(bad))
        advice = logged(cairn, f"order/.*is missing on {bad.name}.* with (--trust.*) for the majority")[1].split()
        self.assertFalse(cairn.healthy(cairn.nodes[0]))
        report = check(etcd, code=6)
        self.assertIn(f'against {bad.name}: key "order/\\xff" is missing on {bad.name}', report["problems"]["members-differ"])
        self.assertNotIn("secret", str(report))

        restart(cairn, *follow_flags(etcd), "--trust-etcd-member=nobody")
        logged(cairn, "nobody is not the name or ID")
        restart(cairn, *follow_flags(etcd), *advice[:2])
        logged(cairn, f"{url(bad)} leads to a member that differs")
        restart(cairn, *advice)
        cairn.wait_ready()
        self.assertIn("the source's members differ", verify(etcd, cairn, code=6))
        self.assertIn("Equal at revision 3", verify(etcd, cairn, *advice[:2]))
        self.assertIn("the destination's members differ", verify(cairn, etcd, code=6))
        cut_over(cairn)
        self.assertEqual(Rpc(cairn.nodes[0].client).Range(key=b"order/\xff").count, 1)
        self.assertIn("the server is cairn", ctl(cairn, "migrate", "check", program=CAIRNCTL, code=1).stderr)

    def test_the_estimate_counts_history_since_the_compaction(self):
        etcd = self.enterContext(Cluster(ETCD, 1))
        rpc = Rpc(etcd.nodes[0].client)
        for _ in range(150):
            puts = [{"request_put": {"key": key, "value": b"v" * 100}} for key in (b"a", b"b")]
            revision = rpc.Txn(success=puts).header.revision
        rpc.Defragment()  # Commits, so that the reported size is current.
        for kept in (150, 120, 7, 0):
            if kept < 150:
                rpc.Compact(revision=revision - kept)
            report = check(etcd)
            self.assertEqual(report["swap"]["free_bytes"] - report["members"][0]["db_bytes"] - (256 << 20), 2 * 141 * (kept + 1))

    def test_a_cutover_finds_leases_and_users_that_came_to_differ(self):
        etcd = self.enterContext(Cluster(ETCD))
        bad = follower(etcd)
        cairn = start_cairn(self, "--follow-etcd", url(etcd.leader()))
        cairn.wait_ready()
        Rpc(bad.client).RoleAdd(name="app")
        with lost_on(etcd, bad) as rpc:
            rpc.LeaseGrant(ID=7, TTL=600)
            rpc.UserAdd(name="bob", options={"no_password": True})
            rpc.RoleGrantPermission(name="app", perm={"key": b"k"})
        self.assertRegex(ctl(cairn, "migrate", "cutover", program=CAIRNCTL, code=1).stderr,
                         f'lease 0+7 is missing on {bad.name}; role "app" differs .*; user "bob" is missing on {bad.name}')
        rpc.Put(key=b"not fenced")

    def test_changes_and_compactions_during_a_comparison_are_no_difference(self):
        etcd = self.enterContext(Cluster(ETCD, 3, ["--max-txn-ops=20000"]))
        rpc, stop = Rpc(etcd.leader().client), threading.Event()
        keys = [b"\0", b"a", b"b", b"\xff", b"\xff\xff", *(b"a\xff%d" % i for i in range(12000))]
        rpc.Txn(success=[{"request_put": {"key": key}} for key in keys])

        def change():
            while not stop.is_set():
                lease = rpc.LeaseGrant(TTL=600).ID
                rpc.RoleAdd(name=str(lease))
                rpc.Compact(revision=rpc.Put(key=b"b", value=b"%d" % lease).header.revision, physical=True)
                rpc.LeaseRevoke(ID=lease)
                rpc.RoleDelete(role=str(lease))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            changes = pool.submit(change)
            try:
                for _ in range(3):
                    self.assertEqual(check(etcd)["keys"], len(keys))
            finally:
                stop.set()
            changes.result()

    def test_check_reports_settings_alarms_and_v2_keys(self):
        help_text = run(ETCD, "--help")
        has_v2 = "--enable-v2 " in help_text.stdout + help_text.stderr
        etcd = self.enterContext(Cluster(ETCD, 1, ["--enable-v2"] if has_v2 else []))
        node = etcd.nodes[0]
        command = node.process.args[node.process.args.index(ETCD):]
        self.assertRegex(ctl(etcd, "migrate", "check", "--", *command, program=CAIRNCTL).stdout,
                         r"(?s)leader .* n1\n.*Swap: about .*Live: about .*No problems found")
        file = etcd.directory / "etcd.yaml"
        file.write_text("auto-compaction-mode: hourly\n")
        for flags, cause in ((["--no-such-flag"], "there is no flag"), (["--config-file", file], "hourly"),
                             ([*command, f"--listen-client-urls=https://{node.client}", f"--cert-file={file}",
                               f"--key-file={file}"], "etcd.yaml")):
            self.assertIn(cause, check(etcd, "--", *flags, code=7)["problems"]["settings"])
        self.assertIn("ETCD_SNAPSHOT_COUNT", run("env", "ETCD_SNAPSHOT_COUNT=x", CAIRNCTL, "--endpoints", node.client,
                                                 "migrate", "check", "--", code=7).stdout)
        check(etcd, "--way=live", "--", "--no-such-flag")
        for argument, code in (("--way=other", 4), ("-wtable", 4), (node.client, 128)):
            ctl(etcd, "migrate", "check", argument, program=CAIRNCTL, code=code)

        if has_v2:
            urllib.request.urlopen(urllib.request.Request(f"{url(node)}/v2/keys/k", b"value=v", method="PUT"), timeout=30).close()
        rpc = Rpc(node.client)
        rpc.Alarm(action="ACTIVATE", memberID=1, alarm="NOSPACE")
        self.assertEqual(list(check(etcd, code=7)["problems"]), ["alarm", "v2-data"] if has_v2 else ["alarm"])
        self.assertEqual(rpc.Range(key=b"k").header.revision, 1)


if __name__ == "__main__":
    suite.main()
