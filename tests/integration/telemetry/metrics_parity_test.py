"""Each `etcd_*` and `grpc_*` metric of cairn means what etcd's does, judged by one workload on three members of both.

COMPARISONS has a row for each. A row reduces a run to an observation, which must be equal for both servers. Where the etcd at
hand cannot show the metric, the row states the observation instead.
"""
# ctest: TIER ci SECONDS 20
# ctest: VARIANT etcd35 TIER release SECONDS 20 NEEDS etcd-3.5

import collections
import concurrent.futures
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment
from harness.migration import ETCD
from telemetry.metrics_workload import VALUE, Workload

FLAGS = ["--election-timeout=2000", "--metrics=extensive", "--quota-backend-bytes=1000000000"]
ROLES = ("leader", "server", "other")


def values(run, name):
    """Each series that is not 0, after each step and on each member."""
    return {(*where, labels): value for where, (_, after) in run.items()
            for labels, value in after.series.get(name, {}).items() if value}


def increases(run, name):
    return {(*where, labels): change for where, (before, after) in run.items()
            for labels, value in after.series.get(name, {}).items()
            if (change := value - before.series.get(name, {}).get(labels, 0))}


def summed(observe, by):
    """Sums over the entries for which `by(step, role, labels)` is equal."""
    def sums(run, name):
        totals = collections.Counter()
        for (step, role, labels), value in observe(run, name).items():
            totals[by(step, role, dict(labels))] += value
        return dict(totals)
    return sums


def only(observe, *steps):
    return lambda run, name: observe({where: scrapes for where, scrapes in run.items() if where[0] in steps}, name)


def without(observe, *steps):
    return only(observe, *set(Workload.STEPS) - set(steps))


def rises(run, name):
    """Where it rises, for amounts that depend on timing or on the storage format."""
    return {where for where, change in increases(run, name).items() if change > 0}


def payloads(run, name):
    """The increase in units of ten values, which hides the differences of framing."""
    return {where: units for where, size in increases(run, name).items() if (units := round(size / (10 * len(VALUE))))}


def exists(run, name):
    """For values that depend on the speed of the machine."""
    return {where: list(after.series[name]) for where, (_, after) in run.items()}


def levels(run, name):
    """For a gauge that the workload leaves at 0."""
    return {where: after.series[name] for where, (_, after) in run.items()}


def label_names(run, name):
    return {label for *_, labels in values(run, name) for label, _ in labels}


Stated = collections.namedtuple("Stated", "observe expected")
cluster_increases = summed(increases, lambda step, role, labels: step)
rises_with_puts = only(rises, "puts")

COMPARISONS = {
    "etcd_cluster_version": label_names,
    "etcd_debugging_auth_revision": values,
    "etcd_debugging_lease_granted_total": values,
    # etcd counts on the leader, cairn on the client's member.
    # etcd's Lock starts a keep-alive, which at times renews before it is stopped.
    "etcd_debugging_lease_renewed_total": without(cluster_increases, "lock"),
    "etcd_debugging_lease_revoked_total": values,
    "etcd_debugging_mvcc_compact_revision": values,
    "etcd_debugging_mvcc_current_revision": values,
    "etcd_debugging_mvcc_events_total": values,
    "etcd_debugging_mvcc_keys_total": values,
    "etcd_debugging_mvcc_slow_watcher_total": only(levels, "watch_end"),
    "etcd_debugging_mvcc_watch_stream_total": values,
    "etcd_debugging_mvcc_watcher_total": values,
    "etcd_debugging_server_lease_expired_total": values,
    "etcd_disk_backend_commit_duration_seconds": rises_with_puts,
    "etcd_disk_backend_defrag_duration_seconds": values,
    "etcd_disk_backend_snapshot_duration_seconds": values,
    "etcd_disk_wal_fsync_duration_seconds": rises_with_puts,
    "etcd_disk_wal_write_bytes_total": rises_with_puts,
    "etcd_mvcc_db_total_size_in_bytes": rises_with_puts,
    "etcd_mvcc_db_total_size_in_use_in_bytes": rises_with_puts,
    "etcd_mvcc_delete_total": values,
    "etcd_mvcc_put_total": values,
    "etcd_mvcc_range_total": without(increases, "lock", "maintenance", "health"),  # The servers' own reads differ.
    "etcd_mvcc_txn_total": without(increases, "lock"),
    "etcd_network_active_peers": without(values, "quorum_lost"),
    "etcd_network_client_grpc_received_bytes_total": payloads,
    "etcd_network_client_grpc_sent_bytes_total": without(payloads, "maintenance"),
    "etcd_network_disconnected_peers_total": only(rises, "puts", "member_down"),
    "etcd_network_peer_received_bytes_total": payloads,
    "etcd_network_peer_sent_bytes_total": payloads,
    "etcd_network_peer_sent_failures_total":
        lambda run, name: {(step, labels) for step, _, labels in without(rises, "puts")(run, name)},
    "etcd_server_client_requests_total": values,
    "etcd_server_has_leader": values,
    "etcd_server_health_success": increases,
    "etcd_server_heartbeat_send_failures_total": only(rises, "leader_paused"),
    "etcd_server_id": values,
    "etcd_server_is_leader": values,
    "etcd_server_is_learner": levels,
    "etcd_server_leader_changes_seen_total": increases,
    "etcd_server_proposals_applied_total": rises_with_puts,
    "etcd_server_proposals_committed_total": rises_with_puts,
    "etcd_server_proposals_failed_total": rises,
    "etcd_server_proposals_pending": exists,  # The workload waits for it to rise and fall without a quorum.
    "etcd_server_quota_backend_bytes": values,
    "etcd_server_slow_apply_total": exists,
    "etcd_server_slow_read_indexes_total": only(rises, "quorum_lost"),
    "etcd_server_version": label_names,
    "grpc_server_handled_total": without(increases, "quorum_lost"),  # etcd's code for a timeout depends on a race.
    "grpc_server_handling_seconds": summed(increases, lambda step, role, labels: (step, role, labels["grpc_method"])),
    "grpc_server_msg_received_total": values,
    "grpc_server_msg_sent_total": without(increases, "maintenance"),  # The backups differ in size.
    "grpc_server_started_total": values,

    # etcd 3.4 and 3.5 lack these three.
    "etcd_debugging_server_alarms": Stated(
        values, {("alarm", role, (("alarm_type", "NOSPACE"), ("server_id", "server"))): 1 for role in ROLES}),
    "etcd_network_known_peers": Stated(
        only(values, "puts"), {("puts", role, (("Local", role), ("Remote", peer))): 1 for role in ROLES for peer in ROLES}),
    "etcd_server_request_duration_seconds": Stated(
        summed(only(increases, "puts", "larger_txns", "read_only_txns"), lambda step, role, labels: labels["type"]),
        {"Put": 20, "Txn": 2, "ReadonlyTxn": 2, "Range": 9}),
    # etcd 3.4 does not count a check that fails for an alarm.
    "etcd_server_health_failures": Stated(increases, {("health", "server", ()): 1}),
    # etcd takes a sample only every 30 s.
    "etcd_network_peer_round_trip_time_seconds": Stated(
        lambda run, name: {labels for _, role, labels in rises(run, name) if role == "leader"},
        {(("To", "server"),), (("To", "other"),)}),
    # These two rise in an outage that etcd reports only in other counters. Both stay 0 on a healthy cluster.
    "etcd_network_peer_received_failures_total": Stated(cluster_increases, {"member_down": 2, "quorum_lost": 1}),
    "etcd_server_read_indexes_failed_total": Stated(rises, {("quorum_lost", "server", ())}),
}

# The names of etcd 3.4, and the later names that they are compared with.
OLD_NAMES = {f"etcd_debugging_mvcc_{name}": f"etcd_mvcc_{name}"
             for name in ("put_total", "delete_total", "range_total", "txn_total", "db_total_size_in_bytes")}


@unittest.skipUnless(ETCD, "needs etcd")
class MetricsParityTest(unittest.TestCase):
    maxDiff = 4000

    @classmethod
    def setUpClass(cls):
        with Cluster(ETCD, extra=FLAGS) as etcd, Cluster(cairnd_from_environment(), extra=FLAGS) as cairn:
            with concurrent.futures.ThreadPoolExecutor() as pool:
                cls.etcd, cls.cairn = pool.map(lambda cluster: Workload(cluster).run(), (etcd, cairn))
        cls.last = cls.cairn["quorum_lost", "server"][1]

    def test_every_metric_has_a_comparison(self):
        self.assertEqual(set(self.last.types), {*COMPARISONS, *OLD_NAMES})

    def test_types_are_etcds(self):
        types = self.etcd["quorum_lost", "server"][1].types
        self.assertEqual({name for name, kind in self.last.types.items() if types.get(name, kind) != kind}, set())

    def test_meanings_are_etcds(self):
        for name in (*COMPARISONS, *OLD_NAMES):
            with self.subTest(name):
                current = OLD_NAMES.get(name, name)
                row = COMPARISONS[current]
                observe, expected = row if isinstance(row, Stated) else (row, row(self.etcd, current))
                self.assertTrue(expected, "the workload does not exercise it")
                self.assertEqual(observe(self.cairn, name), expected)

    def test_the_alert_on_slow_unary_calls_covers_no_call_that_is_slow_by_design(self):
        covered = {dict(labels)["grpc_method"] for labels in self.last.series["grpc_server_handling_seconds"]
                   if ("grpc_type", "unary") in labels}
        self.assertLessEqual({"Range", "Put", "Txn", "LeaseGrant", "Unlock", "Status"}, covered)
        self.assertEqual(covered & {"Lock", "Campaign", "Authenticate", "HashKV", "Diagnose", "PrefixSizes"}, set())


if __name__ == "__main__":
    suite.main()
