"""The production checklist, run from its page on the hosts of hosts.py. Skipped without promtool and logrotate."""
# ctest: TIER release SECONDS 30 NEEDS logrotate promtool

import gzip
import json
import shutil
import unittest

from harness import hosts
from harness.cluster import wait_for
from harness.doctor import CAUSED_BY_LOAD
from harness.procedures import Procedures, blocks_by_heading
from harness.programs import run


@unittest.skipUnless(shutil.which("promtool") and shutil.which("logrotate", path="/usr/sbin"), "needs promtool and logrotate")
class ProductionChecklist(Procedures):
    def audit_logs(self):
        """The text of all members' files, with the rotated ones."""
        return b"".join(gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
                        for host in self.members for path in host.root.glob("log/cairn/audit.log*")).decode()

    def wait_for_audit_record(self, key):
        wait_for(lambda: any('"user":"web"' in line and f'"key":"{key}"' in line for line in self.audit_logs().splitlines()),
                 self.logs)

    def check_that_rotation_loses_no_record(self, write):
        keys = [f"/app/secrets/day{day}" for day in range(3)]
        for key in keys:
            for host in self.members:
                host.run("logrotate --force --state /var/lib/logrotate.status /etc/logrotate.d/cairn")
            self.run_block(write.replace("/app/secrets/token", key))
            self.wait_for_audit_record(key)
        self.assertTrue(list(self.directory.glob("n?/log/cairn/audit.log.2.gz")))
        for key in ("/app/secrets/token", *keys):
            self.assertEqual(self.audit_logs().count(f'"key":"{key}"'), 1, key)
        self.assertIn("/etcdserverpb.Auth/UserGrantRole", self.audit_logs())

    def test_from_bare_hosts_to_no_finding(self):
        self.sections = blocks_by_heading(["getting-started/production.md"])
        self.unread = set(self.sections)
        first = self.members[0]
        [keys], [settings, export, finish] = self.blocks("Create the keys"), self.blocks("Start the members")
        self.run_block(keys)
        self.run_everywhere(settings)
        wait_for(lambda: all(host.state()[0] == "active" for host in self.members), self.logs, hosts.SECONDS)
        self.export(export)
        self.run_everywhere(finish)

        rights, write = self.blocks("Give each client its rights")
        self.run_block(rights)
        self.run_block(write)
        self.wait_for_audit_record("/app/secrets/token")
        self.check_that_rotation_loses_no_record(write)
        self.assertNotIn("hunter2", self.audit_logs() + "".join(host.journal() for host in self.members))

        [backup] = self.blocks("Check the backups")
        self.run_block(backup)
        wait_for(lambda: len(list(self.directory.glob("shared/scheduled/*.db"))) == 3, self.logs, hosts.SECONDS)
        for file in (first.work / "cairn.db", *self.directory.glob("shared/scheduled/*.db")):
            self.assertTrue(file.read_bytes().startswith(b"CAIRNXC1"), file)

        revoke, install, attempt = self.blocks("Revoke a certificate")
        self.run_block(revoke)
        self.assertNotIn("revoked", first.attempt(attempt.script)[1])
        self.run_everywhere(install)
        wait_for(lambda: all(host.journal().count("reloaded the TLS files") >= 2 for host in self.members), self.logs)
        self.assertRegex(first.attempt(attempt.script)[1], "Error: .*revoked")

        [alerts] = self.blocks("Load the alerts")
        self.run_block(alerts.replace("/usr/share/cairn", str(hosts.DEPLOY)))
        run("promtool", "check", "config", first.work / "prometheus.yml")
        self.assertIn("cairn_failure_tolerance", first.run(
            "curl -sSf --cacert certs/ca.crt --cert certs/prometheus.crt --key certs/prometheus.key "
            "https://n1.example:2379/metrics"))

        [doctor] = self.blocks("Examine the cluster")
        findings = {each["check"] for each in json.loads(first.attempt(doctor.script.rstrip() + " -w json")[1])["findings"]}
        self.assertLessEqual(findings, {*CAUSED_BY_LOAD, "state-new"})  # That note lasts until a restart.
        if not findings & CAUSED_BY_LOAD:
            self.run_block(doctor)
        self.assertEqual(self.unread, set(), "sections whose commands were not run")


if __name__ == "__main__":
    hosts.main()
