"""promtool checks and unit-tests the alert rules, and parses the dashboard's queries. Skipped without promtool."""
# ctest: TIER release SECONDS 30 NEEDS promtool

import json
import pathlib
import re
import shutil
import tempfile
import unittest

from harness import suite
from harness.programs import run
from telemetry.monitoring_test import RULES, dashboard_queries

# For each alert: its series, each with values that fire it and values that do not. One value per minute, for an hour.
FSYNC = "etcd_disk_wal_fsync_duration_seconds_bucket"
EXPIRY = "cairn_tls_certificate_expiry_timestamp_seconds"
BACKUP = "cairn_backup_last_success_timestamp_seconds"
INTERVAL = "cairn_backup_interval_seconds"
STARTED = "process_start_time_seconds"
CASES = [
    ("MemberDown", {"up": ("0", "1"), 'up instance="b"': ("1",) * 2, 'up instance="c"': ("1",) * 2}),
    ("ClusterDown", {"up": ("0", "1"), 'up instance="b"': ("0", "1"), 'up instance="c"': ("1",) * 2}),
    ("ClusterMissing", {"up": ("1x30 stale", "1x58 stale")}),
    ("NoLeader", {"etcd_server_has_leader": ("0", "1x58 0 0")}),
    ("PeerDisconnected", {"etcd_network_active_peers": ("0", "1")}),
    ("MemberDegraded", {"cairn_member_degraded": ("1", "0")}),
    ("MemberWaiting", {"cairn_membership_waiting": ("1", "0x57 1x2")}),
    ("SizeDiffers", {"cairn_membership_declared_size": ("5", "0"), "cairn_membership_voters": ("3", "3")}),
    ("SizeDiffers", {"cairn_membership_declared_size": ("1", "3"), "cairn_membership_voters": ("3", "3")}),
    ("ReplacementBlocked", {"cairn_membership_replacement_problems": ("1", "0x57 1x2")}),
    ("CopyRunning", {"cairn_membership_strangers": ("1", "0")}),
    ("ElectionChurn", {"etcd_server_leader_changes_seen_total": ("1x55 5x4", "1x55 4x4")}),
    ("MemberLagging", {"etcd_server_proposals_applied_total": ("0+10x60", "0+100000x60"),
                       'etcd_server_proposals_committed_total instance="b"': ("0+20x60", "50000+100000x60")}),
    ("SlowDisk", {f'{FSYNC} le="0.065536"': ("0+80x60", "0+95x60"), f'{FSYNC} le="1"': ("0+100x60",) * 2,
                  f'{FSYNC} le="+Inf"': ("0+100x60",) * 2}),
    ("WritesThrottled", {"cairn_raft_throttled": ("1", "0x55 1x4")}),
    ("DiskLow", {"cairn_disk_low": ("1", "1x30 stale")}),
    ("PutsRejected", {"cairn_growth_refused": ("1", "0")}),
    ("StoreNearlyFull", {"etcd_mvcc_db_total_size_in_bytes": ("81", "79"), "etcd_server_quota_backend_bytes": ("100",) * 2}),
    ("PrefixNearlyFull", {"cairn_quota_used_bytes": ("80", "79"), "cairn_quota_limit_bytes": ("100",) * 2}),
    ("PrefixNearlyFull", {"cairn_quota_used_keys": ("80",) * 2, "cairn_quota_limit_keys": ("100", "0")}),
    ("PrefixNearlyFull", {"cairn_quota_used_ratio": ("0.8", "0.79"), "cairn_quota_used_bytes": ("150",) * 2,
                          "cairn_quota_limit_bytes": ("100",) * 2}),
    ("TenantNearlyFull", {"cairn_prefix_quota_max_used_ratio": ("0.8", "0.79")}),
    ("TenantWritesRejected", {"cairn_prefix_quota_rejections_total": ("0+1x60", "0x30 9x29")}),
    ("Alarm", {"etcd_debugging_server_alarms": ("1", "1x30 stale")}),
    ("DataCorrupt", {"cairn_data_damaged": ("1", "0")}),
    ("RepeatedRepairs", {"cairn_repair_backoff": ("1", "0")}),
    ("SplitHistory", {"cairn_split_history": ("1", "0")}),
    ("FollowerLostEntries", {"cairn_raft_followers_lost_entries": ("1", "0")}),
    ("RequestsFailing", {'grpc_server_handled_total grpc_type="unary",grpc_code="Unavailable"': ("0+10x60", "0+1x60"),
                         'grpc_server_handled_total grpc_type="unary",grpc_code="NotFound"': ("0+90x60",) * 2}),
    ("SlowWatchers", {"etcd_debugging_mvcc_slow_watcher_total": ("1", "0x55 1x4")}),
    ("CertificateExpiring", {EXPIRY: (str(29 * 86400), str(31 * 86400))}),
    ("CertificateExpiring", {EXPIRY: ("7200",) * 2, EXPIRY.replace("expiry", "warning"): ("3000", "6000")}),
    ("AuditFailing", {"cairn_audit_failing": ("1", "0")}),
    ("TlsReloadFailing", {"cairn_tls_reload_failing": ("1", "0")}),
    ("TakeoverFailing", {"cairn_migration_failing": ("1", "0")}),
    ("MixedVersions", {'cairn_build_info version="1"': ("1", "1x30 stale"), 'cairn_build_info version="2"': ("1", "1")}),
    ("FileDescriptorsLow", {"process_open_fds": ("81", "79"), "process_max_fds": ("100",) * 2}),
    # A restart does not hide an old backup; the first is due from the start; without a schedule none is.
    ("BackupStale", {BACKUP: ("60", "2500"), INTERVAL: ("600",) * 2, STARTED: ("3000", "1")}),
    ("BackupStale", {BACKUP: ("0",) * 2, INTERVAL: ("600",) * 2, STARTED: ("1", "3000")}),
    ("BackupStale", {BACKUP: ("0",) * 2, INTERVAL: ("600", "0"), STARTED: ("1",) * 2}),
    ("ArchiveStale", {"cairn_archive_enabled": ("1", "0")}),
    ("ArchiveStale", {"cairn_archive_enabled": ("1",) * 2, "cairn_archive_restorable": ("1",) * 2,
                      "cairn_archive_lag_seconds": ("31", "3")}),
    ("ArchiveStale", {"cairn_archive_enabled": ("1",) * 2, "cairn_archive_restorable": ("0", "1"),
                      "cairn_archive_lag_seconds": ("3",) * 2}),
    ("ArchiveDamaged", {"cairn_archive_lost_objects": ("1", "0")}),
    ("ArchiveFailing", {"cairn_archive_failures_total": ("0+1x60", "0x50 9x9")}),
]


def input_series(series, values):
    name, _, labels = series.partition(" ")
    instance = "" if "instance=" in labels else 'instance="a",'
    return {"series": f'{name}{{job="cairn",{instance}{labels}}}', "values": values if "x" in values else f"{values}x60"}


def unit_test(alert, series, fires):
    firing = [alert, "MemberDown"] if alert == "ClusterDown" else [alert]
    return {"name": f"{alert} {'fires' if fires else 'is silent'}", "interval": "1m",
            "input_series": [input_series(name, values[0 if fires else 1]) for name, values in series.items()],
            "promql_expr_test": [{"expr": 'group by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "60m",
                                  "exp_samples": [{"labels": f'{{alertname="Cairn{each}"}}', "value": 1}
                                                  for each in firing if fires]}]}


@unittest.skipUnless(shutil.which("promtool"), "needs promtool")
class PromtoolTest(unittest.TestCase):
    def promtool(self, verb, content):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "rules.yml"
        file.write_text(content)
        run("promtool", verb, "rules", file)

    def test_alerts(self):
        self.promtool("check", RULES.read_text())
        self.assertEqual({alert for alert, _ in CASES}, set(re.findall(r"alert: Cairn(\w+)", RULES.read_text())))
        tests = [unit_test(*case, fires) for case in CASES for fires in (True, False)]
        self.promtool("test", json.dumps({"rule_files": [str(RULES)], "tests": tests}))

    def test_dashboard_queries(self):
        rules = [{"record": f"query{i}", "expr": query.replace("$__rate_interval", "1m")}
                 for i, query in enumerate(dashboard_queries())]
        self.promtool("check", json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))


if __name__ == "__main__":
    suite.main()
