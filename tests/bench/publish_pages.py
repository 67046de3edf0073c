"""Renders the results of publish.py into the regions between <!-- bench:NAME --> and <!-- /bench --> of the pages.

A trial without a result is shown as not measured, so that no page mixes the figures of two programs.
"""

import pathlib
import re
import statistics

import figures
import latency_picture
from figures import MISSING, Result

PAGES = ("README.md", "docs/reference/performance.md")
REGION = re.compile(r"(<!-- bench:([\w-]+) -->).*?(<!-- /bench -->)", re.DOTALL)
SERVERS = ("cairn", "etcd")
# By trial, the beginnings of the labels of the README's rows.
HEADLINE = {"latency": ("Puts, 1 client: median", "Puts, 16 clients: median", "Puts, 256 clients: median"),
            "peak": ("Puts at half of the own peak: p99", "Puts per second"),
            "failover": ("Failover after the leader is killed: median", "Failover after the leader is frozen: median"),
            "memory": ("Memory",)}


def label_in(result: Result, beginning: str) -> str:
    label, = (each for each in result.labels() if each.startswith(beginning))
    return label


def headline(results: dict[str, Result]) -> str:
    if not HEADLINE.keys() <= results.keys():
        return MISSING
    rows = [figures.cells(results[trial], label_in(results[trial], beginning), SERVERS)
            for trial, beginnings in HEADLINE.items() for beginning in beginnings]
    return figures.markdown([figures.header(SERVERS), *rows],
                            [f"In the trial `{trial}`: {note}" for trial in HEADLINE for note in results[trial].notes])


def times_that_of_etcd(result: Result | None, beginning: str, etcd: str) -> str:
    if result is None:
        return MISSING
    ratios = figures.ratios(*(result.row(server, label_in(result, beginning)) for server in SERVERS))
    if figures.ratio_text(ratios).startswith(figures.NO_DIFFERENCE):
        return f"not shown to differ from that of {etcd}"
    return f"{figures.number(statistics.median(ratios))} times that of {etcd}"


def regions(setup: dict[str, str], trials: list[str], results: dict[str, Result]) -> dict[str, str]:
    tables = {name: figures.markdown(figures.table(result), result.notes) for name, result in results.items()}
    return {name: tables.get(name, MISSING) for name in trials} | {
        "build": f"{setup['build']} of {setup['cairn']}",
        "etcd": setup["etcd"],
        "machine": f"{setup['cores']} cores ({setup['cpu']}) under {setup['system']}",
        "repeats": str(sum(result.repeated_rounds for result in results.values())),
        "puts-ratio": times_that_of_etcd(results.get("sustained"), "Puts per second", setup["etcd"]),
        "memory-ratio": times_that_of_etcd(results.get("memory"), "Memory", setup["etcd"]),
        "headline": headline(results),
    }


def write_pages(root: pathlib.Path, setup: dict[str, str], trials: list[str], results: dict[str, Result]) -> None:
    """Writes nothing if the pages' markers are damaged."""
    texts = regions(setup, trials, results)
    pages = {root / name: (root / name).read_text(encoding="utf-8") for name in PAGES}
    for path, page in pages.items():
        if page.count("<!-- bench:") != len(REGION.findall(page)):
            raise ValueError(f"a region of {path} lacks its <!-- /bench -->")
    if unmatched := texts.keys() ^ {found[2] for page in pages.values() for found in REGION.finditer(page)}:
        raise ValueError(f"these regions are unknown, or on no page: {', '.join(sorted(unmatched))}")
    for path, page in pages.items():
        path.write_text(REGION.sub(lambda found: found[1] + texts[found[2]] + found[3], page), encoding="utf-8")
    if "latency" in results:
        (root / "docs/images/latency.svg").write_text(latency_picture.draw(results["latency"]), encoding="utf-8")
