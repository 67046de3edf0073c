"""The commands of `cairnctl doctor` heal a cluster, for faults that take seconds to cause and to repair."""
# ctest: TIER release SECONDS 50

import os
import shutil
import subprocess

from feature.diagnosis.doctor_test import EXPIRED
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.doctor import DoctorCase, settings_file, start_with_settings
from harness.pki import Authority, TlsCluster, client_context
from harness.programs import run_program
from harness.rpc import Rpc, outcome
from harness.wrong_clock import shifted_clock
from space.full_disk_test import MIB, fill, small_disk

NOBODY = 65534


class DoctorAdviceTest(DoctorCase):
    quota = 4_000_000

    def new_cluster(self, **options):
        self.cluster = Cluster(cairnd_from_environment(), **options)
        self.addCleanup(self.cluster.close)
        return self.cluster.nodes

    def fill_quota(self, key_of):
        nodes = self.new_cluster()
        for node in nodes:
            settings_file(node).write_text(f"ETCD_QUOTA_BACKEND_BYTES={self.quota}\n")
            start_with_settings(node)
        self.cluster.wait_ready()
        rpc = Rpc(nodes[0].client)
        wait_for(lambda: "space exceeded" in outcome(rpc.Put, key=key_of(), value=os.urandom(self.quota // 20)), "the quota")
        return nodes

    def assert_takes_puts(self, nodes):
        for node in nodes:
            wait_for(lambda: outcome(Rpc(node.client).Put, key=b"k", value=os.urandom(self.quota // 20)) == "OK", "a put")
        self.expect(nodes[0], [])

    def test_quota_filled_by_current_keys(self):
        nodes = self.fill_quota(lambda: os.urandom(8))
        alarm, _ = self.expect(nodes[0], ["alarm", "quota"])
        self.assertIn("a compaction alone will not help", alarm["advice"])
        for node, line in zip(nodes, alarm["command"].splitlines(), strict=True):
            wait_for(lambda: self.doctor(nodes[0], f"--without={node.name}").returncode == 0, "the last restart to end")
            self.follow({"command": line}, node)
        self.assert_takes_puts(nodes)

    def test_quota_after_keys_were_deleted_and_compacted(self):
        self.quota = 400_000  # Even a store this small shrinks without a defragmentation.
        nodes = self.fill_quota(lambda: b"k" + os.urandom(8))
        self.expect(nodes[0], ["alarm", "quota"])
        rpc = Rpc(nodes[0].client)
        rpc.Compact(revision=rpc.DeleteRange(key=b"k", range_end=b"l").header.revision)
        self.follow(self.expect(nodes[0], ["alarm"])[0], nodes[0])
        self.assert_takes_puts(nodes)

    def test_alarm_that_has_outlived_its_cause(self):
        node, = self.start(nodes=1, extra=["--quota-backend-bytes=4000000"])
        Rpc(node.client).Alarm(action="ACTIVATE", alarm="NOSPACE")
        alarm, = self.expect(node, ["alarm"])
        self.assertNotIn("compaction", alarm["command"])
        self.follow(alarm, node)
        self.assert_takes_puts([node])

    def test_disk_filled_by_others_and_by_history(self):
        node, = self.new_cluster(nodes=1, extra=[f"--disk-low-bytes={20 * MIB}", "--disk-reserve-bytes=0"])
        disk = self.enterContext(small_disk(self.cluster.directory / "disk", 100))
        node.data, node.extra = disk / "data", [f"--wal-dir={self.cluster.directory / 'wal'}"]
        node.start()
        self.cluster.wait_ready()
        ballast = fill(disk, 10 * MIB)
        finding, = self.expect(node, ["full-disk"])
        self.assertIn(str(disk), self.follow(finding, node))
        ballast.unlink()
        self.assert_takes_puts([node])

        rpc = Rpc(node.client)
        for _ in range(30):
            rpc.Put(key=b"k", value=os.urandom(MIB))
        rpc.Defragment()
        fill(disk, 15 * MIB)
        self.follow(*self.expect(node, ["full-disk"]), node)
        self.assert_takes_puts([node])

    def test_backup_directory_of_another_user(self):
        if os.geteuid() != 0:
            self.skipTest("needs root")
        node, = self.new_cluster(nodes=1)
        self.cluster.directory.chmod(0o755)
        self.cluster.binary = shutil.copy(self.cluster.binary, self.cluster.directory)
        node.data.mkdir()
        os.chown(node.data, NOBODY, NOBODY)
        node.extra = [f"--backup-dir={self.cluster.directory / 'all backups'}", "--backup-interval=1s"]
        run = node.run
        node.run = lambda arguments, _: run(["setpriv", f"--reuid={NOBODY}", "--pdeathsig=KILL", *arguments])
        node.start()
        finding, = self.expect(node, ["backup-failing"])
        self.assertIn("Permission denied. It has no backup.", finding["evidence"])
        self.follow(finding, node)
        self.expect(node, [])

    def test_old_copy_of_a_data_directory(self):
        self.start(extra=["--election-timeout=3000"])
        leader = self.cluster.leader()
        victim = next(node for node in self.cluster.nodes if node is not leader)
        self.systemctl("stop", victim)
        shutil.copytree(victim.data, self.cluster.directory / "copy")
        self.systemctl("start", victim)
        for _ in range(20):
            Rpc(victim.client).Put(key=b"k")
        self.systemctl("stop", victim)
        shutil.rmtree(victim.data)
        (self.cluster.directory / "copy").rename(victim.data)
        victim.start()
        Rpc(leader.client).Put(key=b"k")
        finding, = self.expect(leader, ["data-lost"])
        self.assertIn("an old copy", finding["evidence"])
        self.follow_replacement(finding, victim)
        self.expect(leader, [])

    def test_certificates_of_cert_init_are_renewed(self):
        first, second, third = self.new_cluster()
        certs = self.cluster.directory / "certs"
        with shifted_clock(self.cluster.directory, -97 * 86400):
            run_program(CAIRNCTL, "cert", "init", "--hosts=n1,n2,n3", "--days=100", f"--dir={certs}")
        for node in self.cluster.nodes:
            node.scheme, node.context = "https", client_context(certs / "ca.crt")
            node.extra = [f"--{port}{flag}={certs / file}" for port in ("", "peer-") for flag, file in
                          (("cert-file", f"{node.name}.crt"), ("key-file", f"{node.name}.key"))]
            node.extra.append(f"--peer-trusted-ca-file={certs / 'ca.crt'}")
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_ready()
        trust = f"--cacert={certs / 'ca.crt'}"
        finding, = self.expect(first, ["certificate-expiry"], trust)
        self.follow(finding, first)
        wait_for(lambda: "expire within 30 days: n2, n3" in self.doctor(first, trust).stdout, "n1 to reload")

        expired = subprocess.check_output(
            "openssl x509 -x509toreq -in n3.crt -key n3.key -copy_extensions copy -ext subjectAltName | "
            "openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -days -1", shell=True, cwd=certs, timeout=30)
        (certs / "n3.crt").write_bytes(expired)
        third.kill()  # A reload would not take it.
        third.start()
        wait_for(lambda: "n3 has expired" in self.doctor(second, trust).stdout, "n3 to start")
        self.follow(*self.expect(first, ["certificate-expiry"], trust), first)
        self.expect(third, [], trust)

    def test_certificates_that_no_peer_accepts(self):
        first, second, third = self.start(TlsCluster())
        self.cluster.install(third, Authority(self.cluster.directory).issue("member"))
        finding, = self.expect(first, ["member-unreachable"])
        self.assertEqual(finding["cause"], "n3 runs, but TLS connections to it fail")
        self.assertIn("TLS", self.follow(finding, third))

        for node in (second, third):
            self.cluster.install(node, self.cluster.authority.issue("member", EXPIRED))
            node.kill()
            node.start()
        quorum, _ = self.expect(first, ["no-quorum", "certificate-expiry"])
        self.assertIn("the other findings name the cause", quorum["advice"])
        self.assertIn("Certificates have expired: n2, n3", self.doctor(first).stdout)
        for node in (second, third):
            self.cluster.install(node, self.cluster.authority.issue("member"))
        self.expect(first, [])


if __name__ == "__main__":
    suite.main()
