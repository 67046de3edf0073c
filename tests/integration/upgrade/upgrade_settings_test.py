"""Clients and Prometheus notice nothing of a rolling upgrade and the way back, with every setting that either release knows.

RELEASED_CAIRND names the build of the last release. every_setting.py has the values.
"""
# ctest: TIER release SECONDS 60 NEEDS last-release

import json
import os
import re
import secrets
import shutil
import signal
import unittest

import grpc

from harness import suite
from harness.checkout import ROOT
from harness.cluster import Cluster, cairnd_from_environment, free_ports, http_get, wait_for
from harness.pki import Authority, client_context
from harness.programs import run
from harness.rpc import Rpc
from harness.s3_mock import MockS3
from surface import records, sources
from upgrade.every_setting import FOREIGN, GROUPS, LEFT_OUT, MUTUAL_TLS, PASSWORD, RESTORED, SELF_SIGNED
from upgrade.failover_clients import FailoverClient, Load

RELEASED = os.environ.get("RELEASED_CAIRND")


def flags_of(cairnd):
    text = run(cairnd, "--help")
    return {*re.findall(r"^  --(\S+)", text, re.MULTILINE), *re.findall(r"--(\S+)", text.partition("accepted and ignored:")[2])}


def variable_of(name):
    return name if name.isupper() else "ETCD_" + name.upper().replace("-", "_")


def scraped(exposition):
    """The families with their types, and the series of quotas. Other series come and go with the requests since a start."""
    return {*re.findall(r"^# TYPE (.+)$", exposition, re.MULTILINE), *re.findall(r"^cairn_quota_\S+", exposition, re.MULTILINE)}


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class CoverageTest(unittest.TestCase):
    def test_every_setting_has_a_value_or_a_reason(self):
        recorded = {fact.split()[-1] for fact in records.facts_in(records.RECORD) if fact.startswith("variable of cairnd ")}
        known = {*map(variable_of, flags_of(RELEASED) | flags_of(cairnd_from_environment())), *recorded,
                 *sources.variables_of_cairnd(ROOT), *FOREIGN}
        self.assertEqual({variable_of(name) for table in (*GROUPS, LEFT_OUT) for name in table}, known, "see every_setting.py")


@unittest.skipUnless(RELEASED, "RELEASED_CAIRND is not set")
class UpgradeSettingsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(RELEASED)
        self.addCleanup(self.cluster.close)
        self.released_flags = flags_of(RELEASED)
        authority = Authority(self.cluster.directory)
        self.client_files = (authority.file, *authority.issue("application"))
        certificate, key = authority.issue("member")
        self.fields = {"shared": self.cluster.directory, "ca": authority.file, "crl": authority.crl, "cert": certificate,
                       "key": key, "closed": f"127.0.0.1:{free_ports(1)[0]}"}
        for name, text in (("secret", secrets.token_hex(32)), ("password", PASSWORD), ("demand_file", "false"),
                           ("aws_profile", "[default]\nregion = us-east-1\n")):
            self.fields[name] = self.cluster.directory / name
            self.fields[name].write_text(text)
            self.fields[name].chmod(0o600)
        for node in self.cluster.nodes:
            node.scheme, node.context = "https", client_context(authority.file, self.client_files[1:])
            node.metrics, node.http = (f"127.0.0.1:{port}" for port in free_ports(2))

    def start(self, node, cairnd):
        """The first member gets flags, the second variables, and the third a file."""
        own = self.cluster.directory / f"{node.name}-files"
        own.mkdir(exist_ok=True)
        fields = self.fields | vars(node) | {"own": own, "founders": self.cluster.founders,
                                             "password_beside_config": self.fields["password"] if node.name == "n3" else ""}
        values = {name: value.format(**fields) for name, value in self.group.items()}
        # The release would reject a flag that it does not know, but it ignores the variable.
        flags = {} if node.name == "n2" else {name: values.pop(name) for name in self.released_flags.intersection(values)}
        arguments = [f"--{name}={value}" for name, value in flags.items()]
        if node.name == "n3":
            (own / "config.json").write_text(json.dumps(flags))
            arguments = [f"--config-file={own}/config.json"]
        node.run(["env", "-i", f"HOME={own}", "AWS_EC2_METADATA_DISABLED=true",
                  *(f"{variable_of(name)}={value}" for name, value in values.items()), cairnd, *arguments])

    def scrape(self, node):
        """What Prometheus finds at each port that serves HTTP."""
        client = node.http if "listen-client-http-urls" in self.group else node.client
        ports = {"client": http_get(client, "/metrics", context=node.context), "metrics": http_get(node.metrics, "/metrics")}
        return {f"{port} port: {name}" for port, (_, text) in ports.items() for name in scraped(text)}

    def gauge(self, node, name):
        return int(re.search(rf"^{name} (\d+)$", http_get(node.metrics, "/metrics")[1], re.MULTILINE)[1])

    def wait_until_ready(self, node):
        def is_ready():
            self.assertIsNone(node.process.poll(), f"{node.name} has exited: {node.log_text()[-500:]}")
            try:
                return http_get(node.metrics, "/readyz")[0] == 200
            except OSError:
                return False

        wait_for(is_ready, f"{node.name} to be ready", 90)

    def found(self, group):
        """Starts the release, with one tenant that is full, and notes what its clients see."""
        self.group = group
        nodes = self.cluster.nodes
        for node in nodes:
            self.start(node, RELEASED)
        for node in nodes:
            self.wait_until_ready(node)
        self.anonymous = FailoverClient(nodes, self.client_files)
        self.addCleanup(self.anonymous.close)
        # The applications of a cluster have a password only if it needs one.
        self.password = PASSWORD if self.anonymous.call("AuthStatus").enabled else None
        self.client = FailoverClient(nodes, self.client_files, self.password)
        self.addCleanup(self.client.close)
        if "self-managed" in group:
            wait_for(lambda: all(self.gauge(node, "cairn_membership_declared_size") == 3 for node in nodes), "the size", 90)
        self.client.call("SetQuota", prefix=b"tenant/", limit_bytes=1 << 20, limit_keys=1)
        self.client.call("Put", key=b"tenant/first")
        for node in nodes:
            wait_for(lambda: any('"tenant/"' in name for name in self.scrape(node)), f"the metrics of the quota at {node.name}")
        self.version = self.client.call("Version").supported_cluster_version
        wait_for(lambda: all(self.gauge(node, "cairn_cluster_version") == self.version for node in nodes), "the cluster version")
        self.metrics = {node: self.scrape(node) for node in nodes}

    def restart(self, node, cairnd, load, loses_data=False):
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)
        if loses_data:
            shutil.rmtree(node.data)
        self.start(node, cairnd)
        self.wait_until_ready(node)
        load.check_progress()
        self.assertEqual(self.anonymous.call("AuthStatus").enabled, bool(self.password), "authentication has changed")
        with self.assertRaisesRegex(grpc.RpcError, "database space exceeded"):
            self.client.call("Put", key=b"tenant/second")
        self.assertEqual(self.gauge(node, "cairn_cluster_version"), self.version)
        self.missed |= self.metrics[node] - self.scrape(node)

    def go_up_and_back(self, replaced=None):
        """The member `replaced` loses its data once all are upgraded."""
        self.missed = set()
        with Load(self.cluster.nodes, self.client_files, self.password) as load:
            load.check_progress()
            for node in self.cluster.nodes:
                self.restart(node, cairnd_from_environment(), load)
            if replaced:
                self.restart(replaced, cairnd_from_environment(), load, loses_data=True)
            for node in self.cluster.nodes:
                self.restart(node, RELEASED, load)
        self.assertFalse(self.missed, "Prometheus missed these after a restart")

    def write_source_archive(self):
        """Returns the ID of its history, in which revision 2 puts the key `restored`."""
        source = self.cluster.directory / "source"
        with Cluster(RELEASED, 1, [f"--archive=file://{source}", f"--archive-key-file={self.fields['secret']}"]) as cluster:
            node = cluster.nodes[0]
            Rpc(node.client).Put(key=b"restored")
            wait_for(lambda: node.metric("cairn_archive_restorable") and node.metric("cairn_archive_revision") == 2, "revision 2")
        (bases,) = source.glob("*/bases")
        return bases.parent.name

    def test_mutual_tls_with_an_archive_and_variables_of_another_image(self):
        self.fields["s3"] = self.enterContext(MockS3()).url
        self.found(MUTUAL_TLS)
        self.go_up_and_back()

    def test_restored_with_logins_and_older_names(self):
        self.fields["history"] = self.write_source_archive()
        self.found(RESTORED)
        self.go_up_and_back()
        self.assertEqual(self.client.call("Range", key=b"restored").count, 1)

    def test_self_signed_with_a_member_that_replaces_itself(self):
        self.found(SELF_SIGNED)
        self.go_up_and_back(replaced=self.cluster.nodes[1])


if __name__ == "__main__":
    suite.main()
