"""Every finding, on every platform, suggests only commands that are safe to paste. A mock supplies the members' reports."""
# ctest: TIER ci SECONDS 20

import concurrent.futures
import json
import re
import unittest

import grpc
from google.protobuf import text_format

from feature.diagnosis.paste import problems_of
from harness import suite
from harness.cluster import free_ports
from harness.ctl import CAIRNCTL
from harness.procedures import blocks_by_heading
from harness.programs import run_program
from harness.rpc import MESSAGES, METHODS

Response = MESSAGES.GetPrototype(METHODS["Diagnose"].output_type)
PORTS = free_ports(4)

# Each member's details, and the unit that commands may name.
PLATFORMS = {
    "cairn's unit": ("unit: 'cairnd.service'", "cairnd.service"),
    "etcd's unit": ("unit: 'etcd.service'", "etcd.service"),
    "no unit, or the last release": ("", None),
    "launcher": ("launcher_directory: '/my cluster'", None),
    "Kubernetes": ("platform: KUBERNETES pod: 'node{0}' pod_namespace: 'prod'", None),
    "kubeadm": ("platform: KUBERNETES", None),
    "Compose": ("platform: CONTAINER", None),
}

DOWN = "error: 'Connection refused'"
HUNG = "error: 'no response'"
MANAGED = "details {self_managed: true declared_size: 3} "
LEADERLESS = "status {leader: 0} "
NOSPACE = "status {errors: 'memberID:1 alarm:NOSPACE '} "
LOW = "status {errors: 'memberID:1 low on disk space '} "
FULL = "status {dbSize: 90} details {quota_bytes: 100} "
CORRUPT = "details {corruption: 'x'} "
LOST = "details {links {to: 3 new_directory: true error: 'x'}} "
BACKUP_ERRORS = ("has no leader", "Permission denied", "No space left", "Read-only file system", "File exists", "other")

# Changes to the reports of three healthy members. One that starts with "error" replaces the report.
FAULTS = [
    (LEADERLESS, DOWN, DOWN), (LEADERLESS,) * 3, ("", "", DOWN), ("", "", HUNG), (MANAGED, MANAGED, DOWN),
    ("", "", HUNG + " version {}"), ("", "", HUNG + " presented_certificate {seconds_left: 1}"),
    (LOST, "", DOWN), (MANAGED + LOST, MANAGED, DOWN), ("details {links {to: 3 incarnation: 99 stream: true}}",),
    ("", "", CORRUPT), (MANAGED, MANAGED, MANAGED + CORRUPT), ("", CORRUPT, CORRUPT), ("", "", "", "voter: false " + CORRUPT),
    ("", "", CORRUPT + "details {repairs {enabled: true}}"),
    ("details {repairs {cause: 'x'}}", "details {repairs {cause: 'x' backoff: true}}"),
    ("details {links {to: 2 error: 'x'}}",), ("details {links {to: 2 error: 'x'}}", "details {links {to: 1 stream: true}}"),
    ("details {links {to: 2 error: 'x' stream: true timed_out: true}}",), ("details {earlier_commit: 200}",),
    ("details {splits {member: 2}}",), ("details {zone: 'a'}",) * 3, ("", "", "voter: false"),
    ("details {symptom: 'x' degraded: true}", "details {symptom: 'x'}"),
    ("details {strangers {member: 2} strangers {kind: NAMESAKE member: 2} strangers {kind: OTHER_CLUSTER}}",),
    ("details {address_problem: 'x' advertised_peer_urls: 'http://[::1]:1' replacement_problems: 'x'}",),
    (MANAGED,), (MANAGED + "details {declared_size: 2}",) * 3,
    (NOSPACE,), (NOSPACE + FULL,), (NOSPACE + FULL + "details {live_bytes: 90 sizes {total {live_bytes: 1}}}",) * 3,
    (FULL + "details {store {bytes: 90 pinned_bytes: 50} sizes {unfinished: true total {live_bytes: 1}}}",),
    (LOW + "details {former_member_bytes: 9000000}",), (LOW + "details {live_bytes: 1}",),
    ("details {waiting_write: 'x' stuck_lease: -5}", "details {rejected_snapshot: 'x'}"),
    (MANAGED, MANAGED, MANAGED + "details {rejected_snapshot: 'x'}"),
    ("details {keeps_all_history: true quota_bytes: 1 quotas {prefix: 'a' limit_bytes: 9 bytes: 9 near_miss: '/a'}}",),
    ("status {errors: 'alarm:CORRUPT '}",), ("status {errors: 'memberID:9 alarm:CORRUPT '}",),
    ("details {disk_stalled: true slow_watchers: 1 clock_problem: 'x' leader_changes: 9 unauthenticated_renewals: 1}",),
    ("version {server: 'other'} details {load {total {rejected: 2} shortages {limit: 'leases'}}}",),
    *((f"details {{backups {{directory: '/b c' error: '{error}'}}}}",) * 2 for error in BACKUP_ERRORS),
    ("details {archive {url: 'a' error: 'x' gaps: 1}}", "details {archive {url: 'b' lost_objects: 1}}"),
    ("details {archive {writing: true view {histories: 1 age_seconds: 9}}}", "details {archive {view {}}}"),
    ("details {certificates {file: 'a.pem'} certificates {file: 'ca.pem' authority: true} failing_tls_reloads: 'peer'}",
     "details {certificates {file: '/certs/n2.crt' signing_directory: '/certs'} clients_open_peer_port: true}"),
    ("details {plaintext_client_listeners: '*:1' exposure {unverified_peer_listeners: '*:2'}}",),
    ("details {may_found: true exposure {seconds_since_scrape: 900}}",) * 3,
    ("details {audit {prefixes: 'a' problem: 'x'}}", "details {audit {}}"),
    *((f"details {{takeover {{{each}}}}}",) for each in
      ("lacks_flag: true", "source_error: 'x'", "overdue_fence_seconds: 1", "stalled: true", "loading: true")),
]


def reports(platform, changes):
    response = Response(header={"member_id": 1})
    for number, change in enumerate([*changes, "", ""][:max(3, len(changes))], 1):
        text = f"member {{ID: {number} name: 'node{number}' peerURLs: 'http://127.0.0.1:{number}'}} voter: true "
        if not change.startswith("error"):  # doctor would wait for such a member at its client URL.
            text += (f"member {{clientURLs: 'http://127.0.0.1:{PORTS[number - 1]}'}} "
                     f"version {{}} status {{leader: 1 raftAppliedIndex: 100}} "
                     f"details {{incarnation: {number} directories: '/data' {platform.format(number)}}} ")
        text_format.Merge(text + change, response.members.add())
    return response


def commands_in(finding):
    prose = " ".join(finding[part] for part in ("cause", "evidence", "advice"))
    quoted = [each for each in re.findall(r"`(.*?)`", prose) if each != "cert init"]
    unquoted = re.findall(r"\b(?:cairnctl|systemctl|kubectl) .*", re.sub(r"`.*?`", "", prose))
    return filter(None, [finding["command"], *quoted, *unquoted])


class DoctorCommandsTest(unittest.TestCase):
    def setUp(self):
        self.response = None
        diagnose = grpc.unary_unary_rpc_method_handler(lambda *_: self.response.SerializeToString())
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1),
                             [grpc.method_handlers_generic_handler("cairn.v1.Diagnosis", {"Diagnose": diagnose})])
        self.address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        self.addCleanup(server.stop, None)

    def findings(self, *variables):
        done = run_program("env", f"CAIRNCTL_ENDPOINTS={self.address}", *variables, CAIRNCTL, "doctor", "-w", "json", code=None)
        self.assertTrue(done.stdout, done.stderr)
        return json.loads(done.stdout)["findings"]

    def test_every_finding_on_every_platform(self):
        seen, problems = set(), set()
        for name, (platform, unit) in PLATFORMS.items():
            commands = set()
            for index, changes in enumerate(FAULTS):
                self.response = reports(platform, changes)
                # In a pod, doctor takes the endpoints from the reports, as the status page does.
                variables = ["KUBERNETES_SERVICE_HOST=localhost"] if "KUBERNETES" in platform else []
                if index == 1:
                    variables.append(f"CAIRNCTL_ENDPOINTS={self.address},127.0.0.1:{PORTS[3]}")
                for finding in self.findings(*variables):
                    seen.add(finding["check"])
                    commands |= {(finding["check"], command) for command in commands_in(finding)}
            problems |= {f"{name}, {check}: {each}" for check, command in commands for each in problems_of(command, unit)}
        self.assertFalse(problems, "\n".join(sorted(problems)))
        self.assertEqual(seen, set(json.loads(run_program(CAIRNCTL, "doctor", "--list-checks", "-w", "json").stdout)))

    def test_the_list_of_checks_is_no_verdict_on_stopping_a_member(self):
        self.assertRegex(run_program(CAIRNCTL, "doctor", "--list-checks").stdout, r"\nno-quorum +There is no quorum")
        self.assertIn("not both", run_program(CAIRNCTL, "doctor", "--list-checks", "--without", "n1", code=128).stderr)

    def test_in_a_pod_commands_do_not_name_its_own_loopback_address(self):
        self.response = reports("", (NOSPACE,))
        self.assertEqual(self.findings()[0]["command"], f"cairnctl --endpoints={self.address} alarm disarm")
        self.assertEqual(self.findings("KUBERNETES_SERVICE_HOST=localhost")[0]["command"],
                         f"cairnctl --endpoints={','.join(f'http://127.0.0.1:{port}' for port in PORTS[:3])} alarm disarm")

    def test_the_manual_stops_a_member_after_the_same_check(self):
        sections = blocks_by_heading()
        for heading in ("Restart a member", "Replace a member", "In containers"):
            for block in sections[heading]:
                self.assertEqual(list(problems_of(block.script, from_manual=True)), [], heading)


if __name__ == "__main__":
    suite.main()
