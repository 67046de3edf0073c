"""Below cluster version 6, settings mean what they did in release 0.5.0, and a restore keeps the way back."""

import json
import urllib.request

import migration
import suite
from archive_test import ArchiveCase
from auth_variables_test import PASSWORD, ROOT, variables
from cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from cluster_version_test import NEWEST, at_first_version, may_raise_version, wait_for_newest_version
from ctl import CAIRNCTL
from programs import run_program
from self_managed import managed, resize, run, wait_until_ready, wipe

DEADLINE = "--found-before=2200-01-01T00:00:00Z"


def has_quota_metrics(address):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/metrics", timeout=30) as page:
        return b'prefix="t/"' in page.read()


class UnfinishedUpgradeTest(ArchiveCase):
    def upgraded(self, *flags):
        cluster = self.enterContext(at_first_version(Cluster(cairnd_from_environment(), extra=list(flags))))
        wait_for(lambda: not any(map(may_raise_version, cluster.nodes)), "the late founder to give up")
        run(cluster.nodes[0], "put", "k", "v")
        return cluster

    def restart(self, node):
        self.stop(node)
        node.start()
        wait_until_ready(node)

    def save(self, node, name):
        """A backup in cairn's format, and one in etcd's."""
        paths = [self.archive.with_name(f"{name}.{kind}") for kind in ("cairn", "etcd")]
        for path, program in zip(paths, (CAIRNCTL, migration.ETCDCTL)):
            migration.run(program, "--endpoints", node.client, "--command-timeout=60s", "snapshot", "save", path)
        return paths

    def test_settings_change_their_meaning_only_with_the_command(self):
        node, other, _ = self.upgraded().nodes
        run(node, "quota", "set", "t/", "--bytes=1MB")
        monitoring = f"127.0.0.1:{free_ports(1)[0]}"
        node.extra = ["--quota-metrics", f"--listen-metrics-urls=http://{monitoring}"]
        logged = node.log_text().count("the upgrade is not finished")
        with variables(ETCD_ROOT_PASSWORD=PASSWORD):
            node.kill()
            node.start()
        wait_for(lambda: "would lock out the clients" in node.log_text(), "the reason")
        wait_for(lambda: node.log_text().count("the upgrade is not finished") == logged + 1, "the notice")
        run(other, "put", "k", "without a login")
        self.assertIn("not available until", run(node, "get", "k", "--command-timeout=1s", code=1))
        self.assertEqual([has_quota_metrics(node.client), has_quota_metrics(monitoring)], [True, True])
        self.assertTrue(json.loads(self.at(other, "doctor -w json"))["upgrade_unfinished"])
        self.assertIn("serve no clients", self.at(other, "doctor"))

        for flags in ("--dry-run", ""):
            said = self.at(other, f"cluster finish-upgrade {flags}", code=1)
            self.assertRegex(said, "(?s)on n1 enables authentication.*On n1, the metrics.*live data.*would lock out")
        self.at(other, "cluster finish-upgrade --dry-run --force")
        self.assertEqual(other.metric("cairn_cluster_version"), 5)
        self.at(other, "cluster finish-upgrade --force")
        wait_for(lambda: "enabled authentication" in node.log_text(), "authentication")
        self.assertIn("user name is empty", run(node, "put", "k", "v", code=1))
        run(node, ROOT, "put", "k", "v")
        self.assertEqual([has_quota_metrics(node.client), has_quota_metrics(monitoring)], [False, True])

    def test_the_password_variable_of_a_member_that_replaces_itself_locks_no_client_out_of_the_others(self):
        secret = self.archive.with_name("secret")
        secret.write_text("j" * 32)
        for node in self.upgraded().nodes:
            node.extra = ["--self-managed", f"--join-secret-file={secret}"]
            self.restart(node)
        resize(node)
        with variables(ETCD_ROOT_PASSWORD=PASSWORD):
            wipe(node)
            node.start()
        wait_for(lambda: "would lock out the clients" in node.log_text(), "the reason")
        self.assertEqual(run(node.cluster.nodes[0], "get", "k"), "k\nv\n")

    def test_a_restore_keeps_the_version_and_the_tools_show_it(self):
        node = self.upgraded(self.flag).nodes[0]

        def archived():
            result = run_program(CAIRNCTL, "archive", "verify", self.flag, "-w", "json", code=None)
            history = json.loads(result.stdout or '{"histories": [{}]}')["histories"][0]
            return history.get("cluster_version"), history.get("oldest_release")

        wait_for(lambda: archived() == (1, "0.1.0"), "a base")
        before = self.save(node, "before")
        run(node, "cluster", "finish-upgrade")
        run(node, "put", "k", "later")
        wait_for(lambda: archived() == (NEWEST, "0.6.0"), "the archived raise")
        after = self.save(node, "after")
        statuses = [json.loads(self.run_ctl("snapshot", "status", path, "-w", "json")) for path in before + after]
        self.assertEqual([(each["clusterVersion"], each["oldestRelease"]) for each in statuses],
                         [(1, "0.1.0"), (1, "0.5.0"), (NEWEST, "0.6.0"), (NEWEST, "0.5.0")])

        for path in before:
            with self.subTest(path.name), managed(1, [f"--restore-from={path}", DEADLINE]) as cluster:
                (restored,) = cluster.nodes
                wait_for(lambda: "the upgrade is not finished" in restored.log_text(), "the notice")
                self.assertLess(restored.metric("cairn_cluster_version"), NEWEST)
                self.assertEqual(run(restored, "get", "k"), "k\nv\n")
        for source in (*before, *after, f"file://{self.archive}"):
            cluster = managed(1, [f"--restore-from={source}"])
            self.addCleanup(cluster.close)
            self.assertIn("needs --found-before", cluster.nodes[0].start_refused()[1].splitlines()[-1])
            self.assertFalse((cluster.nodes[0].data / "identity").exists())
        cluster.nodes[0].extra = [DEADLINE]
        with variables(ALLOW_NONE_AUTHENTICATION="no"):
            self.assertIn("forbids a store", cluster.nodes[0].start_refused()[1].splitlines()[-1])
        with migration.restore(after[1], Cluster(cairnd_from_environment(), 1)) as cluster:
            wait_for_newest_version(*cluster.nodes)
        with at_first_version(migration.restore(after[1], Cluster(cairnd_from_environment()))) as cluster:
            with variables(ETCD_ROOT_PASSWORD=PASSWORD):
                self.restart(cluster.nodes[0])
            wait_for(lambda: "enabled authentication" in cluster.nodes[0].log_text(), "authentication despite the missed raise")


if __name__ == "__main__":
    suite.main()
