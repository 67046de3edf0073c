"""cairnd starts on the data directory of a single etcd member."""
# ctest: TIER ci SECONDS 30
# ctest: VARIANT etcd35 TIER release SECONDS 30 NEEDS etcd-3.5

import json
import os
import shutil
import socket
import unittest
import unittest.mock
import urllib.error
import urllib.request

from harness import suite
from harness.cluster import cairnd_from_environment
from harness.migration import CAIRNCTL, ETCD, ETCDCTL, restore, run, save
from harness.swap import contents, delete_cairn_files, etcd_cluster, etcd_files, kill, members, on, rejection, start, stop

ROOT = "--user=root:secret"
APP = "--user=app:second"


def send_every_kind_of_request(node):
    kept, revoked = (on(node, "lease", "grant", "900").split()[1] for _ in range(2))
    for command in ["put a 1", "put a 2", "put b 1", "del b", f"put kept 1 --lease={kept}", f"put gone 1 --lease={revoked}",
                    f"lease revoke {revoked}", "compact 3", "user add root:secret", "user grant-role root root",
                    "user add app:first", "user add certified --no-password", "user add former:x", "user delete former",
                    "role add r", "role add other", "role add former", "role delete former",
                    "role grant-permission r readwrite app/ --prefix",
                    "role grant-permission r write a c", "role revoke-permission r a c", "user grant-role app r",
                    "user grant-role app other", "user revoke-role app other", "auth enable", f"auth disable {ROOT}"]:
        on(node, *command.split())
    large = "\n" + "".join(f"put many/{i} v\n" for i in range(200)) + "\n\n"
    for command, text in [("txn", large), ("user passwd app --interactive=false", "second\n"), ("put large", "x" * 1_900_000)]:
        run(ETCDCTL, "--endpoints", node.client, *command.split(), stdin=text.encode())
    on(node, "auth", "enable")
    on(node, APP, "put", "app/k", "1")
    for denied in ["put a 3", "del a", f"lease revoke {kept}", f"put app/k 2 --lease={kept}",
                   "put app/k 3 --lease=1", "role add mine"]:
        result = run(ETCDCTL, "--endpoints", node.client, APP, *denied.split(), code=None, stdin=b"")
        assert result.returncode != 0, denied


def everything(node):
    listed = [on(node, ROOT, *command.split())
              for command in ["user list", "role list", "user get app", "role get r", "lease list", "member list"]]
    return (listed, contents(node, ROOT), contents(node, ROOT, "--rev=4"), on(node, APP, "get", "app/k"),
            on(node, ROOT, "get", "a", "--rev=2", code=1))


def post(node, path, body, token=""):
    request = urllib.request.Request(f"http://{node.client}/v3/{path}", json.dumps(body).encode(),
                                     {"Authorization": token} if token else {})
    try:
        with urllib.request.urlopen(request, timeout=60) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        return json.load(error)


class SwapTest(unittest.TestCase):
    def test_the_log_beyond_the_database_gives_the_results_of_etcd(self):
        with etcd_cluster(1, "--max-txn-ops=200", "--max-request-bytes=3000000") as cluster:
            node, = cluster.nodes
            stop(node)
            start(node, program=ETCD)
            stop(node)
            database = node.data / "member/snap/db"
            early = database.read_bytes()
            start(node, program=ETCD)
            send_every_kind_of_request(node)
            before = everything(node)
            term = json.loads(on(node, ROOT, "get", "a", "-w", "json"))["header"]["raft_term"]
            kill(node)
            database.write_bytes(early)  # As if etcd had not committed it since.
            cluster.extra = []
            start(node)
            self.assertTrue(everything(node) == before)
            self.assertGreater(json.loads(on(node, ROOT, "get", "a", "-w", "json"))["header"]["raft_term"], term)

    def test_transactions_whose_result_depends_on_the_release(self):
        nested = {"success": [{"request_txn": {"success": [{"request_put": {"key": "aw=="}}]}}]}
        with etcd_cluster(1) as cluster:
            node, = cluster.nodes
            stop(node)
            database = node.data / "member/snap/db"
            early = database.read_bytes()
            start(node, program=ETCD)
            self.assertIn("alarms", post(node, "maintenance/alarm", {"action": 1, "memberID": 1, "alarm": 1}))
            post(node, "kv/txn", nested)
            for command in ["alarm disarm", "user add root:secret", "user grant-role root root", "user add app:x", "auth enable"]:
                on(node, *command.split())
            post(node, "kv/txn", nested, post(node, "auth/authenticate", {"name": "app", "password": "x"})["token"])
            before = contents(node, ROOT)
            kill(node)
            database.write_bytes(early)
            self.assertIn("start again with --previous-etcd-version", rejection(node))
            node.extra = ["--previous-etcd-version", run(ETCD, "--version").stdout.split()[2]]
            start(node)
            self.assertEqual(contents(node, ROOT), before)

    def test_damaged_and_missing_snap_files_are_passed_over(self):
        with etcd_cluster(1, "--snapshot-count=3") as cluster:
            node, = cluster.nodes
            for i in range(12):
                on(node, "put", "k", i)
            before = contents(node), members(node)
            stop(node)
            *_, missing, damaged = sorted(node.data.glob("member/snap/*.snap"))
            missing.unlink()
            damaged.write_bytes(b"")
            start(node)
            self.assertEqual((contents(node), members(node)), before)

    def test_the_operator_is_not_told_to_delete_foreign_files(self):
        with etcd_cluster(1) as cluster:
            node, = cluster.nodes
            kill(node)
            (node.data / "log").mkdir()
            (node.data / "log/etcd.log").write_text("output")
            self.assertIn("move its files elsewhere", rejection(node))

    def test_etcd_is_kept_out_until_the_operator_goes_back(self):
        with etcd_cluster(1) as cluster:
            node, = cluster.nodes
            on(node, "put", "k", "etcd")
            before = contents(node)
            self.assertIn("etcd is still running", run(cairnd_from_environment(), *node.process.args[4:], code=1).stderr)
            kill(node)
            files = etcd_files(node)
            start(node)
            on(node, "put", "k", "cairn")
            stop(node)
            self.assertIn("proxy", rejection(node, ETCD))
            self.assertEqual(etcd_files(node), files)
            self.assertIn("outdated", run(CAIRNCTL, "snapshot", "status", node.data, code=1).stderr)
            delete_cairn_files(node)
            start(node, program=ETCD)
            self.assertEqual(contents(node), before)
            kill(node)
            start(node)
            stop(node)

            (node.data / "proxy").unlink()
            (node.data / "member/snap/db.before-cairn").rename(node.data / "member/snap/db")
            start(node, program=ETCD)
            kill(node)
            self.assertIn("etcd has run on", rejection(node))

            delete_cairn_files(node)
            start(node, program=ETCD)
            self.assertEqual(contents(node), before)
            kill(node)
            start(node)
            self.assertEqual(contents(node), before)

    def test_a_copy_of_the_database_is_no_backup_after_the_swap(self):
        with etcd_cluster(1) as cluster:
            node, = cluster.nodes
            on(node, "put", "k", "etcd")
            stop(node)
            for program in (ETCD, cairnd_from_environment()):
                copy = shutil.copy(node.data / "member/snap/db", cluster.directory)
                run(CAIRNCTL, "snapshot", "status", copy)
                start(node, program=program)
                stop(node)
            shutil.copy(node.data / "member/snap/db", copy)
            for tool in (CAIRNCTL, ETCDCTL):
                self.assertNotEqual(run(tool, "snapshot", "status", copy, code=None).returncode, 0)

    def test_keys_that_the_v2_api_serves_stop_the_swap(self):
        with etcd_cluster(1) as cluster:
            node, = cluster.nodes
            kill(node)
            node.extra = ["--enable-v2"]
            start(node, program=ETCD)
            key = f"http://{node.client}/v2/keys/k"
            urllib.request.urlopen(urllib.request.Request(key, b"value=v", method="PUT"), timeout=60).close()
            kill(node)
            self.assertIn("remove --enable-v2", rejection(node))
            start(node, program=ETCD)
            self.assertEqual(json.load(urllib.request.urlopen(key, timeout=60))["node"]["value"], "v")
            kill(node)
            node.extra = []
            start(node)

    def test_only_the_owner_can_read_the_values(self):
        def readable_by_others():
            return run("find", node.data, "-type", "d", "!", "-perm", "/go=x", "-prune", "-o", "-type", "f", "-perm", "/go=r",
                       "-print").stdout

        self.addCleanup(os.umask, os.umask(0o022))
        with etcd_cluster(1) as cluster:
            node, = cluster.nodes
            for prepare in (lambda: None, lambda: (node.data / "store").chmod(0o755), lambda: shutil.rmtree(node.data)):
                kill(node)
                prepare()
                node.data.mkdir(exist_ok=True)
                node.data.chmod(0o755)
                start(node)
                self.assertEqual(readable_by_others(), "")

    def test_a_wal_directory_and_deleting_the_files_of_etcd(self):
        cluster = etcd_cluster(1)
        self.swap_with_wal_directory(cluster, cluster.directory / "wal")

    def test_a_wal_directory_with_the_name_of_cairns_log(self):
        cluster = etcd_cluster(1)
        self.swap_with_wal_directory(cluster, cluster.nodes[0].data / "log")

    def swap_with_wal_directory(self, cluster, wal):
        node, = cluster.nodes
        node.extra = [f"--wal-dir={wal}"]
        with cluster:
            on(node, "put", "k", "etcd")
            kill(node)
            if wal.parent != node.data:
                with unittest.mock.patch.object(node, "extra", []):
                    self.assertIn("give the --wal-dir", rejection(node))
            start(node)
            on(node, "put", "l", "cairn")
            before = contents(node)
            shutil.rmtree(node.data / "member")
            for segment in wal.glob("*.wal"):
                segment.unlink()
            kill(node)
            self.assertIn("proxy", rejection(node, ETCD))
            start(node)
            self.assertEqual(contents(node), before)

    def test_the_default_directory_under_systemd(self):
        with etcd_cluster(1) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            node, = cluster.nodes
            on(node, "put", "k", "v")
            before = contents(node)
            flags = [flag for flag in node.process.args[4:] if flag not in ("--data-dir", str(node.data))]
            kill(node)
            node.data.rename(cluster.directory / "n1.etcd")
            systemd.bind(str(cluster.directory / "notify"))
            systemd.settimeout(30)
            node.run(["env", "-C", cluster.directory, f"NOTIFY_SOCKET={systemd.getsockname()}",
                      os.path.abspath(cairnd_from_environment()), *flags])
            self.assertIn(b"EXTEND_TIMEOUT_USEC=", systemd.recv(1024))
            cluster.wait_ready()
            self.assertEqual(contents(node), before)
            self.assertFalse((cluster.directory / "n1.cairn").exists())

    def test_a_directory_that_etcd_restored_and_never_ran_on(self):
        with etcd_cluster(1) as source:
            on(source.nodes[0], "put", "k", "v")
            restored = restore(save(source), etcd_cluster(1))
            restored.binary = cairnd_from_environment()
            with restored:
                keys, revision = contents(source.nodes[0])[:2]
                self.assertEqual(contents(restored.nodes[0])[:2], (keys, revision + 10**12))
                self.assertEqual(len(members(restored.nodes[0])), 1)

    def test_a_snapshot_that_etcd_received_but_did_not_apply(self):
        with etcd_cluster(1, "--snapshot-count=3") as cluster:
            node, = cluster.nodes
            stop(node)
            database = node.data / "member/snap/db"
            early = database.read_bytes()
            start(node, program=ETCD)
            for i in range(8):
                on(node, "put", "k", i)
            before = contents(node)
            stop(node)
            received = database.read_bytes()
            database.write_bytes(early)
            self.assertIn("older than the snapshot", rejection(node))
            database.with_name(max(database.parent.glob("*.snap")).name[17:] + ".db").write_bytes(received)
            start(node)
            self.assertEqual(contents(node), before)


if __name__ == "__main__":
    suite.main()
