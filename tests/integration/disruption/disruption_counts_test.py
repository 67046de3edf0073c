"""The disruption table counts and judges as docs/reference/disruption.md says. No server runs here."""
# ctest: TIER ci SECONDS 10

import re
import types
import unittest

from disruption import monitoring, table
from disruption.applications import Application
from disruption.events import ROWS
from disruption.journal import NO_LISTENER, Journal
from disruption.table import Result
from disruption.transports import TYPES, RequestFailed
from harness import suite
from harness.checkout import ROOT


def journal_of(*records):
    """Each record is the time, and the arguments of add()."""
    now = 0
    journal = Journal(lambda: now)
    for now, *arguments in records:
        journal.add(*arguments)
    return journal


class JournalTest(unittest.TestCase):
    def test_requests_count_unless_in_flight_at_a_kill_or_without_a_listener(self):
        journal = journal_of((4, "write", "go 1", 1, "before"), (5, "kill", "", 0.01), (6, "write", "json 1", 0, NO_LISTENER),
                             (9, "write", "go 1", 4.5, "across"), (9, "renewal", "json 1", 3.9, "after"), (9, "write", "go 1", 1))
        self.assertEqual(journal.failed_requests(), ["go: before", "json: after"])

    def test_a_watch_ends_once_with_its_first_reason(self):
        journal = journal_of((1, "watch", "go 1", 0, "first"), (2, "watch", "go 1", 0, "second"), (3, "watch", "go 2"))
        self.assertEqual(journal.ended("watch"), ["go: first"])

    def test_a_pause_lasts_until_the_same_application_succeeds(self):
        journal = journal_of((1, "write", "a", 0, "failed"), (2, "write", "b"), (4, "write", "a", 1), (11, "write", "a", 9))
        self.assertEqual(journal.longest_pause(), 3)

    def test_a_later_request_does_not_hide_one_in_flight(self):
        records = [(1, "sent", "a"), (3, "sent", "a"), (4, "write", "a", 1)]
        self.assertTrue(journal_of(*records).in_flight(2))
        self.assertFalse(journal_of(*records, (5, "write", "a", 4)).in_flight(2))

    def test_a_holder_relies_on_the_last_response_from_its_arrival(self) -> None:
        def overlaps(*later: tuple) -> list[str]:
            return journal_of((1, "ttl", "go 1", 10), (12, "rival", "go 1"), *later, (30, "ttl", "go 2", 10)).overlaps()

        self.assertEqual(overlaps(), [])
        self.assertEqual(overlaps((14, "ttl", "go 1", 10)), ["go 1: two holders for 12 s"])
        self.assertEqual(overlaps((14, "ttl", "go 1", 10), (15, "lease", "go 1", 0, "ended"), (16, "ttl", "go 1", 10)),
                         ["go 1: two holders for 3 s"])
        self.assertEqual(overlaps((12, "ttl", "go 1", 1)), [])
        self.assertEqual(overlaps((20, "ttl", "go 1", 0), (20, "lease", "go 1", 0, "expired")), [])


class WatchTest(unittest.TestCase):
    def test_it_is_reopened_only_when_its_own_member_was_stopped(self):
        revisions = []

        def watch(key, start_revision):
            revisions.append(start_revision)
            member = len(revisions)
            yield TYPES["Watch"][1](created=True, header={"member_id": member, "revision": 10 * member})
            raise RequestFailed(f"broken at {member}")

        cluster = types.SimpleNamespace(journal=Journal(), stopped_since=lambda _, member: member < 3)
        Application("json 1", types.SimpleNamespace(watch=watch), cluster).watch("json 1 quiet", b"quiet")
        self.assertEqual(revisions, [0, 11, 11])
        self.assertEqual(cluster.journal.ended("watch"), ["json: broken at 3"])


class MonitoringTest(unittest.TestCase):
    def test_each_warning_counts_once_in_every_log_format(self):
        lines = ["2027-01-02T06:00:00.000Z warning lost n2: reset", "2027-01-02T06:00:00.000Z warning lost n3 code=OK",
                 "2027-01-02T06:00:00.000Z info    no error", '{"level":"info","msg":"elected"}',
                 '{"level":"warn","msg":"slow","took":"1s"}', '{"level":"warn","msg":"slow","took":"2s"}',
                 '{"level":"warn","msg":"simple token is not cryptographically signed"}',
                 "2027-01-02 06:00:00.000000 W | rafthttp: closed"]
        self.assertEqual(monitoring.warnings(lines), ["lost n2: reset", "slow", "closed"])

    def test_alerts_follow_the_shipped_rules(self):
        alerts = monitoring.Alerts()
        for changes in (7, 9, 1):
            alerts.evaluate("n1", f"\netcd_server_leader_changes_seen_total {changes}\netcd_server_has_leader 0\n")
        self.assertEqual(alerts.fired, set())
        alerts.evaluate("n1", '\netcd_server_leader_changes_seen_total 2\netcd_debugging_server_alarms{server_id="1"} 1\n')
        self.assertEqual(alerts.fired, {"CairnElectionChurn", "CairnAlarm"})


class GateTest(unittest.TestCase):
    def test_with_a_quorum_equalling_etcd_is_not_enough(self):
        results = dict.fromkeys(("cairn", "etcd"), Result(watches=["a"], leases=["b"], requests=["c"]))
        self.assertEqual(table.violations(ROWS["leader-killed"], results), {"watches", "leases"})
        self.assertEqual(table.violations(ROWS["power-cut"], results), set())

    def test_no_lock_may_have_two_holders(self) -> None:
        results = dict.fromkeys(("cairn", "etcd"), Result(overlaps=["a"]))
        self.assertEqual(table.violations(ROWS["lagging-follower"], results), {"overlaps"})
        text = table.render(ROWS, {"burst": {"cairn": Result(), "etcd": Result()}, "lagging-follower": results}, markdown=True)
        self.assertEqual([line.split(" | ")[3] for line in text.splitlines()[2:]], ["-", "**1 / 1**"])

    def test_a_cell_fails_if_it_is_worse_in_every_run(self):
        def against_clean_etcd(**fields):
            return {"cairn": Result(pause=9, **fields), "etcd": Result()}

        first = {"burst": against_clean_etcd(elections=["a"], requests=["b"], unfinished="stuck")}
        later = [first["burst"], against_clean_etcd(elections=["a"], warnings=["c"], unfinished="stuck")]
        failed = table.confirm(ROWS, first, lambda names: dict.fromkeys(names, later.pop()), runs=3)
        self.assertEqual((failed, later), ({"burst": {"elections", "unfinished"}}, []))

    def test_the_manual_has_the_figures_and_the_description_of_every_row(self):
        page = (ROOT / "docs/reference/disruption.md").read_text()
        self.assertEqual(re.findall(r"^\| `([a-z][a-z-]+)`", page, re.MULTILINE), [*ROWS] * 2)


if __name__ == "__main__":
    suite.main()
