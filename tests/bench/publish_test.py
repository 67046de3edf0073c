"""The runner's rounds and tables, and how publish.py saves results and renders them into the real pages."""
# ctest: TIER default SECONDS 5

import math
import pathlib
import shutil
import tempfile
import time
import unittest
from xml.etree import ElementTree

import figures
import publish
from figures import Figure, Result
from harness.checkout import ROOT
from publish_pages import PAGES, REGION, write_pages
from rounds import Runner, Trial
from servers import Run, Server, Settings

SERVERS = Server("cairn", "/bin/true", (), "cairnd 9.9 (commit abc)"), Server("etcd", "/bin/true", (), "etcd 3.5.1")


class ScriptedHost:
    """Reports these disturbances for the turns, and then the last one."""

    def __init__(self, *shares):
        self.shares = list(shares) or [0]

    def wait_for_disk(self, seconds):
        pass

    def disturbance_of(self, work):
        work()
        return self.shares.pop(0) if len(self.shares) > 1 else self.shares[0]


def counting(name="sustained", rounds=2, **fields):
    """Each turn's value is the number of turns so far."""
    turns = []

    def measure(turn):
        turns.append(turn)
        yield Figure("Puts per second", len(turns))

    return Trial(name, measure, rounds, seconds=1, **fields)


def values(result):
    return {server: [each.value for each in found] for server, found in result.figures.items()}


class RoundsTest(unittest.TestCase):
    def test_servers_take_turns_in_alternating_order(self):
        runner = Runner([*SERVERS, Server("third", "", (), "cairnd 1")], Settings(), host=ScriptedHost())
        self.assertEqual(values(runner.run(counting())), {"cairn": [1, 6], "etcd": [2, 5], "third": [3, 4]})
        self.assertEqual(values(runner.run(counting(cairn_only=True), 1)), {"cairn": [1], "third": [2]})

    def test_a_disturbed_round_is_repeated_for_all_servers(self):
        result = Runner(SERVERS, Settings(), math.inf, ScriptedHost(0, 0.3, 0)).run(counting())
        self.assertEqual((values(result), result.repeated_rounds, result.notes), ({"cairn": [3, 6], "etcd": [4, 5]}, 1, []))

    def test_without_time_to_repeat_it_is_named(self):
        result = Runner(SERVERS, Settings(), host=ScriptedHost(0, 0.3, 0)).run(counting())
        self.assertEqual(result.notes, ["Other programs or the hypervisor took up to 30% of the CPU."])

    def test_a_round_that_fails_counts_for_no_server(self):
        def measure(turn):
            yield Figure("Rate", 1)
            assert turn.seed == 0 or turn.server.name == "etcd", "no leader"

        result = Runner(SERVERS, Settings(), host=ScriptedHost()).run(Trial("t", measure, 3, 1))
        self.assertEqual((values(result), result.failure), ({"cairn": [1], "etcd": [1]}, "AssertionError: no leader"))

    def test_failed_requests_stand_once_below_the_table(self):
        def measure(turn):
            turn.counts.update(failed=700 * (not turn.server.is_cairn), paced=1, behind=turn.seed > 0 and turn.server.is_cairn)
            yield from (Figure("One", 1), Figure("Two", 2))

        *rows, behind, failed = figures.text(Runner(SERVERS, Settings(), host=ScriptedHost()).run(Trial("t", measure, 2, 1)))
        self.assertEqual((behind, failed), ("In 1 of 2 runs at a fixed rate, cairn fell behind.",
                                            "1,400 requests to etcd failed, and have no latency."))
        self.assertNotRegex("".join(rows), "fail|behind")


class RunTest(unittest.TestCase):
    def test_thousands_of_clients_must_keep_the_rate_itself(self):
        def fell_behind(clients, per_second, rate=1000, reached_rate=True):
            return Run(clients=clients, per_second=per_second, rate=rate, reached_rate=reached_rate).fell_behind

        self.assertTrue(fell_behind(4096, 940))
        self.assertFalse(fell_behind(4096, 960))
        self.assertFalse(fell_behind(4096, 940, rate=None))
        self.assertFalse(fell_behind(16, 940))
        self.assertTrue(fell_behind(16, 940, reached_rate=False))


class TableTest(unittest.TestCase):
    def row(self, ours, theirs, unit=""):
        """A negative value is one of a server that fell behind."""
        found = {name: [Figure("x", abs(float(each)), unit, each < 0) for each in values]
                 for name, values in (("a", ours), ("b", theirs))}
        return figures.table(Result(found))[1][1:]

    def test_ratios_are_taken_within_a_round(self):
        self.assertEqual(self.row([8000, 9000, 6000], [4000, 3000, 4000]), ["8,000", "4,000", "2.0 (1.5–3.0)"])
        self.assertEqual(self.row([0.002], [4], "s"), ["2.0 ms", "4.0 s", "0.00"])
        self.assertEqual(self.row([5e-6], [], "s"), ["5.0 µs", "–", "–"])

    def test_a_range_that_includes_one_shows_no_difference(self):
        self.assertEqual(self.row([9000, 3000, 8000], [4000] * 3)[2], "no difference shown (0.75–2.2)")
        self.assertEqual(self.row([0.9, 1.1], [], "times")[0], "no difference shown (0.90–1.10)")

    def test_only_the_other_servers_overload_is_left_out(self):
        self.assertEqual(self.row([20, -90, 30], [40, 60, -9000]), ["30", "50", "no difference shown (0.50–1.5)"])
        self.assertEqual(self.row([20], [-9000]), ["20", "fell behind", "–"])


class PublishTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder = self.root / "results"
        publish.prepare(self.folder, publish.describe(*SERVERS))
        (self.root / "docs/images").mkdir(parents=True)
        for page in PAGES:
            (self.root / page).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / page, self.root / page)

    def pages(self):
        return "".join((self.root / page).read_text(encoding="utf-8") for page in PAGES)

    def render(self):
        setup, results = publish.load(self.folder)
        write_pages(self.root, setup, publish.PUBLISHED, results)
        return self.pages()

    def measure(self, *trials, disturbance=0, seconds=1.5):
        runner = Runner(SERVERS, Settings(), host=ScriptedHost(disturbance))
        publish.measure(runner, trials, self.folder, time.monotonic() + seconds)
        return list(publish.load(self.folder)[1])

    def test_a_result_reaches_both_pages_and_the_picture(self):
        def latency(turn):
            yield Figure("Puts: median", 1, "s", permilles_us=list(range(100, 1100)))

        self.measure(counting(rounds=1), Trial("latency", latency, 2, 1), seconds=math.inf)
        pages = self.render()
        self.assertIn("| Puts per second | 1 | 2 | 0.50 |", pages)
        self.assertIn("0.50 times that of etcd 3.5.1", pages)
        self.assertEqual(len(ElementTree.parse(self.root / "docs/images/latency.svg").findall("{*}path")), 4)

    def test_a_trial_that_fails_stays_disturbed_or_has_no_time_is_not_published(self):
        self.assertEqual(self.measure(Trial("peak", lambda turn: 1 / 0, 1, 1), seconds=math.inf), [])
        self.assertEqual(self.measure(counting(), disturbance=0.2), [])
        self.assertEqual(self.measure(counting(), seconds=0), [])
        self.assertEqual(self.measure(counting(), seconds=math.inf), ["sustained"])

    def test_no_earlier_figure_stays_and_the_prose_does(self):
        before, after = self.pages(), self.render()
        self.assertNotIn("|", "".join(found[0] for found in REGION.finditer(after)))
        self.assertIn("a custom build of cairnd 9.9 (commit abc)", after)
        self.assertEqual(REGION.sub("", after), REGION.sub("", before))
        self.assertEqual(self.render(), after)

    def test_a_damaged_marker_changes_no_page(self):
        page = self.root / PAGES[1]
        page.write_bytes(page.read_bytes().replace(b"<!-- /bench -->", b"", 1))
        before = self.pages()
        self.assertRaisesRegex(ValueError, "lacks its", self.render)
        self.assertEqual(self.pages(), before)

    def test_another_program_does_not_resume(self):
        self.assertRaisesRegex(ValueError, "differ in sha256", publish.prepare, self.folder,
                               publish.describe(*SERVERS) | {"sha256": "2"})


if __name__ == "__main__":
    unittest.main(buffer=True)
