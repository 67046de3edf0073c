"""`cairnctl doctor` on set-ups that need a released binary or a network namespace."""

import json
import os
import unittest

import suite
from cluster import Cluster, cairnd_from_environment, wait_for
from doctor import DoctorCase
from programs import succeeds

RELEASED = os.environ.get("RELEASED_CAIRND")


class DoctorSetupTest(DoctorCase):
    @unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
    def test_released_members(self):
        first, second, third = self.start(Cluster(RELEASED))
        self.expect(first, ["incomplete"])
        first.kill()
        self.expect(second, ["incomplete", "member-unreachable"])
        self.cluster.binary = cairnd_from_environment()
        first.start()
        self.cluster.wait_ready()  # Until it has applied its log, it knows the members only by ID.
        for node in (first, second):
            finding, _ = self.expect(node, ["mixed-versions", "incomplete"])
            self.assertRegex(finding["evidence"], "n[23], n[23]: ")
        first.kill()
        third.kill()
        self.expect(second, ["no-quorum", "incomplete", "member-unreachable"])

    @unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
    def test_upgrade_is_finished(self):
        first, *others = self.start(Cluster(RELEASED))
        self.cluster.binary = cairnd_from_environment()
        self.systemctl("restart", first)
        report = wait_for(lambda: "mixed-versions" in (out := self.doctor(first, "-w", "json").stdout) and out, "two versions")
        for finding in json.loads(report)["findings"]:
            if finding["check"] in ("mixed-versions", "incomplete"):
                self.assertIn(others[0].client, self.follow(finding, first))
        for node in others:
            self.systemctl("restart", node)
        self.expect(first, [])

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
        finding, = self.expect(node, ["no-tls"])
        self.assertEqual(finding["evidence"], f"It listens for clients on {client}, peers on {peer}.".replace("0.0.0.0", "*"))
        self.assertIn("--hosts", self.follow(finding, node))


if __name__ == "__main__":
    suite.main()
