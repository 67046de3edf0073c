"""What scripts around etcd do to DATA-DIR/member, and the log lines that they wait for."""
# ctest: TIER ci SECONDS 30

import re

from harness import isolated
from harness.cluster import Cluster, wait_for, wait_for_log
from harness.isolated import CAIRNCTL, CAIRND, ETCD, ETCDCTL
from harness.migration import run, tls_flags
from harness.pki import TlsCluster
from harness.programs import run_program
from harness.swap import QUICK, kill, members, on, start

FLAGS = "--data-dir=d --heartbeat-interval=20 --election-timeout=200"


class EtcdScriptsTest(isolated.IsolatedTest):
    def setUp(self):
        super().setUp()
        for name, program in (("etcd", CAIRND), ("etcdutl", CAIRNCTL)):
            (self.directory / name).symlink_to(program)

    def shell(self, script):
        run_program("bash", "-ec", script, cwd=self.directory, timeout=60)

    def serve(self, script, program="./etcd"):
        process = self.start(f"{program} {FLAGS}")
        self.wait_healthy()
        self.shell(script)
        process.terminate()
        process.wait(timeout=60)

    def assert_rejected(self, message):
        self.assertIn(message, self.call(f"./etcd {FLAGS}", code=1))

    def test_a_changed_member_folder_stops_the_server_and_loses_nothing(self):
        self.serve(f"{ETCDCTL} put k v; {ETCDCTL} snapshot save s.db; "
                   "until test -s d/proxy; do sleep 0.1; done; cp -a d/member copy")
        self.shell(f"mv d/member current; ./etcdutl snapshot restore s.db --data-dir=ours; "
                   f"{ETCDCTL} snapshot restore s.db --data-dir=theirs")
        for script, message in (("true", "was deleted"),
                                ("cp -a current d/member; rmdir d/member/wal", "was deleted"),
                                ("cp -a copy d/member", "an earlier copy"),
                                ("cp -a ours/member d", "another data directory"),
                                ("cp -a theirs/member d", "has files of etcd"),
                                ("cp -a current d/member; cp -a theirs/member d/member", "another 'member'")):
            self.shell(f"rm -rf d/member; {script}")
            self.assert_rejected(message)
        self.shell("rm -r d/member d/proxy")
        self.serve(f"{ETCDCTL} get k | grep v")

        self.shell("rm -r d; mkdir d; cp -a ours/member d")
        self.assert_rejected("only cairn's placeholder")
        self.assertNotEqual(self.attempt(f"{ETCD} {FLAGS}").returncode, 0)
        self.shell("rm -r d; cp -a ours d")
        self.assertIn("proxy", self.call(f"{ETCD} {FLAGS}", code=1))
        self.serve(f"{ETCDCTL} get k | grep v")

    def test_a_crash_while_the_placeholder_is_written(self):
        self.serve("true")
        self.shell("cp d/proxy earlier")
        for remains in ("true", "cp earlier d/proxy", "rm d/proxy", "rm d/proxy; mv d/member/snap/db{,.new}"):
            self.shell(remains)
            self.serve("until test -s d/member/snap/db -a -s d/proxy; do sleep 0.1; done")

    def test_deleting_the_folder_after_a_swap_keeps_the_data(self):
        self.serve("true", ETCD)
        self.serve(f"{ETCDCTL} put k v; mv d/member old; until test -s d/member/snap/db; do sleep 0.1; done")
        self.assertNotIn("rm -rf", (self.directory / "d/proxy").read_text())
        self.serve(f"{ETCDCTL} get k | grep v; mv d/member again; until test -s d/member/snap/db; do sleep 0.1; done")
        self.shell("rm -r d/member")
        self.assert_rejected("was deleted")
        self.shell("mv old d/member")
        self.assert_rejected("was replaced")
        self.shell("rm -r d/member d/proxy")
        self.serve(f"{ETCDCTL} get k | grep v")

    def test_the_placeholder_is_written_after_a_failed_attempt(self):
        self.serve("true", ETCD)
        self.serve("mkdir d/proxy.new; mv d/member old; until test -s d/member/snap/db; do sleep 0.1; done; "
                   "mv d/member again; until test -s d/member/snap/db; do sleep 0.1; done")

    def swap(self, program):
        """Leaves the directory in `swapped`, and copies of its `member` in `before` and `after`."""
        self.serve(f"{ETCDCTL} put k old", ETCD)
        self.shell("cp -a d/member before")
        self.serve("true", program)
        self.shell("cp -a d/member after")
        self.serve(f"{ETCDCTL} put k new", program)
        self.shell("mv d swapped")

    def test_putting_back_the_files_of_etcd_stops_the_server(self):
        self.swap(CAIRND)
        self.shell("mkdir -m 700 d; cp -a after d/member")
        self.assert_rejected("only cairn's placeholder")
        for script in ("cp -a before/. d/member", "cp before/snap/db d/member/snap", "cp -a before d/member/member",
                       "rm -r d/member; cp -a after d/member", "rm -r d/member; cp -a before d/member"):
            self.shell(f"rm -r d; cp -a swapped d; {script}")
            self.assert_rejected("move d/member and d/proxy away")
        self.shell("rm -r d/member d/proxy")
        self.serve(f"{ETCDCTL} get k | grep new", CAIRND)
        self.shell("cp -a before d/member")
        self.shell(re.search("To keep etcd's data: .*?`(rm -rf .*?)`", self.call(f"./etcd {FLAGS}", code=1))[1])
        self.serve(f"{ETCDCTL} get k | grep old", ETCD)

    def test_a_swapped_directory_can_be_copied_and_cleaned_up(self):
        self.swap("./etcd")
        for script in ("cp -r swapped d", "mkdir d; tar -cC swapped . | tar -xC d", "mv swapped d; rm -r d/member"):
            self.shell(f"rm -rf d; {script}")
            for _ in range(2):
                self.serve(f"{ETCDCTL} get k | grep new")

    def test_a_new_log_is_not_kept_in_the_member_folder(self):
        program = "./etcd --wal-dir=d/member/wal"
        self.serve(f"{ETCDCTL} put k v", program)
        self.shell("rm -r d/member d/proxy")
        self.serve(f"{ETCDCTL} get k | grep v", program)

    def test_a_volume_at_the_member_folder_is_rejected(self):
        self.shell("mkdir -m 700 volume d; ln -s ../volume d/member")
        self.assert_rejected("mount point or a link")
        self.shell("rm d/member; mkdir d/member; mount --bind volume d/member")
        self.addCleanup(self.shell, "umount d/member")
        self.serve("true", ETCD)
        self.assert_rejected("mount point or a link")
        self.assertEqual([path.name for path in (self.directory / "d").iterdir()], ["member"])

    def test_log_lines(self):
        with Cluster(self.directory / "etcd", extra=QUICK) as cluster:
            first, _, last = cluster.nodes
            wait_for_log(last, "ready to serve client requests")
            wait_for_log(last, "established TCP streaming connection with remote peer")
            kill(last)
            own, last.data, last.extra = last.data, cluster.directory / "other", ["--initial-cluster-token=other"]
            last.start()
            wait_for_log(last, '"error":"cluster ID mismatch"')
            self.assertNotIn("ID mismatch", first.log_text())
            kill(last)
            member = next(line for line in members(first) if last.peer in line).split(",")[0]
            wait_for(lambda: self.attempt(f"{ETCDCTL} --endpoints={first.client} member remove {member}").returncode == 0,
                     "the removal")
            last.data = own
            self.assertIn("the member has been permanently removed from the cluster", last.start_refused()[1])

    def test_a_health_check_during_the_conversion_names_the_cause(self):
        for cluster in (TlsCluster(binary=ETCD, extra=QUICK), Cluster(ETCD, extra=QUICK)):
            with cluster:
                node = cluster.nodes[0]
                on(node, "put", "k", "v")
                kill(*cluster.nodes)
                start(node, ready=False)
                wait_for_log(node, "waiting for cairnd")
                command = [CAIRNCTL, f"--endpoints={node.scheme}://{node.client}", *tls_flags(cluster), "endpoint", "health"]
                wait_for(lambda: "does not serve yet" in run(*command, code=1).stdout, lambda: run(*command, code=1))


if __name__ == "__main__":
    isolated.main()
