"""Measures one cairnd beside etcd, and writes the figures into docs/reference/performance.md and README.md.

A round that the host has disturbed is repeated. Each trial's result is saved as it ends, and a second run with the same
programs measures only the trials that lack one.
"""

import argparse
import dataclasses
import hashlib
import json
import os
import pathlib
import platform
import re
import sys
import time
from collections.abc import Iterable

import figures
from compare import add_server_options, find_server, machine
from figures import Figure, Result
from harness.checkout import ROOT
from publish_pages import write_pages
from rounds import MAX_DISTURBANCE, Runner, Trial
from servers import Server, Settings
from trials import TRIALS

PUBLISHED = [name for name in TRIALS if name not in ("renewals", "growth", "compaction-scale", "custom")]
MAX_SECONDS = 45 * 60


def build_of(cairnd: pathlib.Path) -> str:
    cache = cairnd.parent.parent / "CMakeCache.txt"
    if cache.exists() and re.search(r"^CAIRN_PROFILE:\w+=use$", cache.read_text(encoding="utf-8"), re.MULTILINE):
        return "the build with profile-guided optimization"
    return "the default build" if cache.exists() and cache.parent.name == "release" else "a custom build"


def describe(cairn: Server, etcd: Server) -> dict[str, str]:
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(encoding="utf-8"), re.MULTILINE)
    cairnd = pathlib.Path(cairn.program)
    return {"cairn": cairn.version, "sha256": hashlib.sha256(cairnd.read_bytes()).hexdigest(), "build": build_of(cairnd),
            "etcd": etcd.version, "cpu": model[1] if model else platform.machine(), "cores": str(len(os.sched_getaffinity(0))),
            "system": platform.freedesktop_os_release()["PRETTY_NAME"]}


def save(path: pathlib.Path, data: object) -> None:
    partial = path.with_suffix(".partial")
    partial.write_text(json.dumps(data), encoding="utf-8")
    partial.replace(path)


def load(folder: pathlib.Path) -> tuple[dict[str, str], dict[str, Result]]:
    """The setup, and each trial's result."""
    saved = {path.stem: json.loads(path.read_bytes()) for path in folder.glob("*.json")}
    if "setup" not in saved:
        raise ValueError(f"{folder} has no results; './dev bench --publish' measures them")
    setup = saved.pop("setup")
    for result in saved.values():
        result["figures"] = {name: [Figure(**each) for each in values] for name, values in result["figures"].items()}
    return setup, {name: Result(**saved[name]) for name in PUBLISHED if name in saved}


def prepare(folder: pathlib.Path, setup: dict[str, str]) -> None:
    """Rejects the results of another setup."""
    folder.mkdir(parents=True, exist_ok=True)
    if not (folder / "setup.json").exists():
        save(folder / "setup.json", setup)
    saved, _ = load(folder)
    if changed := [key for key in setup if setup[key] != saved.get(key)]:
        raise ValueError(f"the results in {folder} differ in {', '.join(changed)}; remove that folder to start again")


def measure(runner: Runner, trials: Iterable[Trial], folder: pathlib.Path, end: float) -> None:
    """Saves the result of each trial that passes undisturbed, and begins none that would last beyond `end`."""
    for trial in trials:
        if time.monotonic() + trial.seconds > end:
            continue
        print(f"\n== {time.strftime('%T')} {trial.name}, about {trial.seconds} s", flush=True)
        # One trial's repeats must leave time for the others.
        runner.repeat_until = min(time.monotonic() + 2 * trial.seconds + 60, end - trial.seconds)
        result = runner.run(trial)
        print(*figures.text(result), sep="\n", flush=True)
        prepare(folder, describe(*runner.servers))  # A build may have replaced the program meanwhile.
        if not result.failure and result.disturbance <= MAX_DISTURBANCE:
            save(folder / f"{trial.name}.json", dataclasses.asdict(result))


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench --publish", description=__doc__, allow_abbrev=False)
    add_server_options(parser)
    parser.add_argument("--results", type=pathlib.Path, default=ROOT / "build/publish", metavar="DIR")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--only", nargs="+", default=[], choices=PUBLISHED, metavar="TRIAL", help="measure these trials again")
    mode.add_argument("--render", action="store_true", help="write the pages from the saved results, without measuring")
    options = parser.parse_args()
    if not options.render:
        servers = find_server("cairn", options.cairn), find_server("etcd", options.etcd)
        prepare(options.results, describe(*servers))
        due = options.only or [name for name in PUBLISHED if name not in load(options.results)[1]]
        with machine(options):
            measure(Runner(servers, Settings()), (TRIALS[name] for name in due), options.results, time.monotonic() + MAX_SECONDS)
    setup, results = load(options.results)
    write_pages(ROOT, setup, PUBLISHED, results)
    print(f"\nWrote README.md and docs/reference/performance.md from the results in {options.results}.")
    if missing := [name for name in PUBLISHED if name not in results]:
        sys.exit(f"Not measured: {', '.join(missing)}. './dev bench --publish' continues with these trials.")


if __name__ == "__main__":
    try:
        main()
    except (OSError, ValueError) as error:
        sys.exit(f"Error: {error}")
