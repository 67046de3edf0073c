"""publish.py renders saved results into the real pages' regions, and resumes only with the same program."""

import json
import pathlib
import shutil
import tempfile
import unittest

from publish import ROOT, Part, measure, prepare, save
from publish_pages import LOW_RATE, MANY_WATCHERS, PAGES, PUTS, REGION, SUSTAINED, Results, write_pages

SETUP = {"cairnd": "cairnd 9.9 (commit abc)", "sha256": "1", "build": "the default build", "cpu": "Z80", "cores": "2",
         "system": "Debian", "etcd-old": "3.4.1", "etcd-new": "3.5.1"}


class Publish(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder = self.root / "results"
        prepare(self.folder, SETUP, {})
        for page in PAGES:
            (self.root / page).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / page, self.root / page)

    def pages(self):
        return "".join((self.root / page).read_text(encoding="utf-8") for page in PAGES)

    def render(self):
        write_pages(self.root, Results(self.folder))
        return self.pages()

    def record(self, part, row, ours, theirs, **fields):
        rounds = {f"{server}, three nodes": [{row.metric: each, "errors": 0, "reached_rate": True, **fields} for each in values]
                  for server, values in (("cairn", ours), ("etcd", theirs))}
        save(self.folder / f"{part}.json", {"report": {"rounds": {row.load: rounds}}})

    def test_each_row_is_against_the_better_etcd(self):
        self.record("short-old", PUTS, [8000, 9000, 6000], [4000, 3000, 4000])
        self.record("short-new", PUTS, [9000], [3000])
        self.record("tls-old", LOW_RATE, [2000], [8000])
        self.record("tls-new", LOW_RATE, [2000], [4000])
        pages = self.render()
        self.assertIn("| Puts per second | 8,000 | 4,000 | 3.4.1 | 2.0 (1.5–3.0) |", pages)
        self.assertIn("| 2.0 ms | 4.0 ms | 3.5.1 | 0.50 |", pages)

    def test_a_range_that_includes_one_shows_no_difference(self):
        self.record("short-new", PUTS, [9000, 3000, 8000], [4000, 4000, 4000])
        self.record("sustained", SUSTAINED, [9000, 3000, 8000], [4000, 4000, 4000])
        pages = self.render()
        self.assertIn("| Puts per second | 8,000 | 4,000 | 3.5.1 | no difference shown (0.75–2.2) |", pages)
        self.assertIn("not shown to differ from that of etcd 3.5.1", pages)

    def test_a_percentile_is_that_of_all_rounds_together(self):
        def run(*millis):
            micros = [1000 * each for each in millis for _ in range(1000 // len(millis))]
            return {"p50_ms": micros[499] / 1000, "p99_ms": micros[989] / 1000, "permilles_us": micros, "errors": 0,
                    "reached_rate": True}

        rounds = {"cairn, three nodes": [run(2), run(2), run(2, 30)], "etcd, three nodes": [run(90)] * 3,
                  "etcd-old, three nodes": [run(60)] * 3}
        save(self.folder / f"{MANY_WATCHERS.part}.json", {"report": {"rounds": {MANY_WATCHERS.load: rounds}}})
        self.assertIn(f"| {MANY_WATCHERS.label} | 30 ms | 60 ms | 3.4.1 | 0.03 (0.03–0.50) |", self.render())

    def test_each_server_has_its_own_half_peak(self):
        rounds = {f"{server}, three nodes": [{"per_second": rate, "p50_ms": 3, "p99_ms": p99, "errors": 0, "reached_rate": True}]
                  for server, rate, p99 in (("cairn", 17000, 9), ("etcd", 5000, 40))}
        save(self.folder / "half-peak.json", {"steal": 2.5, "report": {"rounds": {"Puts": rounds}}})
        pages = self.render()
        for row in ("2.5 % of steal time | cairnd 9.9 (commit abc) |", "second | 17,000 | 5,000 |", "ms | 9.0 ms | 40 ms |"):
            self.assertEqual(pages.count(row), len(PAGES))

    def test_errors_and_overload_are_shown(self):
        self.record("tls-new", LOW_RATE, [2000], [4000], errors=7, reached_rate=False)
        self.assertIn("| 2.0 ms (7 failed) (fell behind) |", self.render())

    def test_a_round_in_which_etcd_fell_behind_counts_for_no_ratio(self):
        def run(rate, reached=True):
            return {"per_second": rate, "errors": 0, "reached_rate": reached}

        rounds = {"cairn, three nodes": [run(900), run(100, False), run(800)],
                  "etcd, three nodes": [run(300), run(200), run(0, False)]}
        save(self.folder / "short-new.json", {"report": {"rounds": {PUTS.load: rounds}}})
        self.assertIn("| 800 (fell behind in 1 of 3) | 250 (fell behind in 1 of 3) | 3.5.1 | no difference shown (0.50–3.0) |",
                      self.render())

    def test_no_earlier_figure_stays_and_the_prose_does(self):
        before = self.pages()
        self.assertFalse(write_pages(self.root, Results(self.folder)))
        after = self.pages()
        self.assertIn("| Puts per second | not measured | not measured |", after)
        self.assertIn("the default build of cairnd 9.9 (commit abc)", after)
        self.assertEqual(REGION.sub("", after), REGION.sub("", before))
        self.assertEqual(self.render(), after)

    def test_a_damaged_marker_changes_no_page(self):
        page = self.root / PAGES[1]
        page.write_bytes(page.read_bytes().replace(b"<!-- /bench -->", b"", 1))
        before = self.pages()
        self.assertRaisesRegex(ValueError, "lacks its", self.render)
        self.assertEqual(self.pages(), before)

    def test_only_failed_and_missing_parts_remain(self):
        measure(Part("hung", 0, ["echo", 'hung {"seconds of the slowest put": 2.5}']), self.folder)
        measure(Part("idle", 0, ["false"]), self.folder)
        measure(Part("failover", 0, ["echo", json.dumps({"failed_trials": ["no leader"]})]), self.folder)
        prepare(self.folder, SETUP, {})
        self.assertEqual(Results(self.folder).not_passed(["hung", "idle", "failover", "wiped"]), ["idle", "failover", "wiped"])
        self.assertIn("The slowest put takes 2.5 s", self.render())

    def test_the_operations_are_counted_with_their_worst_row(self):
        summary = "7 of 9 rows take at most half of etcd's time, and 1 take more than etcd; the worst is CLI put, 1 MB, with 1.2."
        measure(Part("operations", 0, ["echo", summary]), self.folder)
        self.assertIn("| Without TLS | 7 of 9 | 1 | CLI put, 1 MB: 1.2 |", self.render())

    def test_another_program_does_not_resume(self):
        self.assertRaisesRegex(ValueError, "differ in sha256", prepare, self.folder, {**SETUP, "sha256": "2"}, {})


if __name__ == "__main__":
    unittest.main(buffer=True)
