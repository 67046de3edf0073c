"""`cairnctl doctor` on set-ups that need a released binary or a network namespace."""
# ctest: TIER release SECONDS 20 NEEDS last-release

import json
import os
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.doctor import DoctorCase
from harness.programs import succeeds
from harness.rpc import Rpc

RELEASED = os.environ.get("RELEASED_CAIRND")


class DoctorSetupTest(DoctorCase):
    @unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
    def test_the_advice_completes_an_upgrade(self):
        first, *others = self.start(Cluster(RELEASED))
        self.cluster.binary = cairnd_from_environment()
        self.systemctl("restart", first)
        report = wait_for(lambda: "mixed-versions" in (out := self.doctor(first, "-w", "json").stdout) and out, "two versions")
        for finding in json.loads(report)["findings"]:
            if finding["check"] == "mixed-versions":
                self.assertIn(others[0].client, self.follow(finding, first))
        for node in others:
            self.systemctl("restart", node)
        self.expect(first, [])

    @unittest.skipUnless(succeeds("unshare", "-rm", "true"), "no user namespaces")
    def test_a_member_names_only_a_unit_whose_main_process_it_is(self):
        for group, main, unit in (("system.slice/etcd.service", "$$", b"etcd.service"), ("system.slice/ssh.service", "1", b""),
                                  ("user.slice/user@1000.service/app.slice/etcd.service", "$$", b"")):
            cluster = Cluster(cairnd_from_environment(), nodes=1)
            node, = cluster.nodes
            (cluster.directory / "cgroup").write_text(f"0::/{group}\n")
            script = f'unset CAIRN_UNIT; mount --bind "$0" /proc/$$/cgroup && SYSTEMD_EXEC_PID={main} exec "$@"'
            node.wrapper = ["unshare", "-rm", "sh", "-c", script, cluster.directory / "cgroup"]
            with cluster:
                self.assertEqual(Rpc(node.client).Diagnose().members[0].details.unit, unit)

    @unittest.skipUnless(succeeds("unshare", "-rn", "true"), "no user namespaces")
    def test_wildcard_listeners_without_tls(self):
        """In a namespace that has only loopback, so that nothing is exposed."""
        self.cluster = Cluster(cairnd_from_environment(), nodes=1)
        self.addCleanup(self.cluster.close)
        node, = self.cluster.nodes
        client, peer = (address.replace("127.0.0.1", "0.0.0.0") for address in (node.client, node.peer))
        node.extra = [f"--listen-client-urls=http://{client}", f"--listen-peer-urls=http://{peer}"]
        run = node.run
        node.run = lambda arguments, _: run(["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *arguments])
        node.start()
        wait_for(node.log_text, "the start")
        self.launcher = ["nsenter", "--user", "--net", "--preserve-credentials", f"--target={node.process.pid}"]
        finding, *_ = self.expect(node, ["no-tls", "open-store", "no-backups"])
        self.assertEqual(finding["evidence"], f"It listens for clients on {client}, peers on {peer}.".replace("0.0.0.0", "*"))
        self.assertIn("--hosts", self.follow(finding, node))


if __name__ == "__main__":
    suite.main()
