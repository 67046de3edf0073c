"""CI's turn at the checks outside the default set: those that are due, then a share of the rest, while time remains.

A check is due from a change that touches it until it has run without a failure, so what does not fit is carried over.
The short tests that a change touches always run.
"""

import argparse
import dataclasses
import fnmatch
import hashlib
import itertools
import json
import math
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable

import results
import runner
import stages
from results import Result
from stages import ROOT, Stage

PLANNED_END = 45 * 60  # A stage starts only if it ends by then in its usual time.
END = 50 * 60  # One that still runs is stopped.
BATCH_SECONDS = 8 * 60  # All tests of a batch that is stopped have to run again.
SHARE = 1 / 8
# Outside the checkout, because CI clones anew.
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "cairn")
STAMP = CACHE / "ci-passed"  # The last commit that passed on this machine.


@dataclasses.dataclass
class Turns:
    """What the earlier runs on this machine leave to the next one."""

    due: list[str] = dataclasses.field(default_factory=list)
    last_turn: dict[str, int] = dataclasses.field(default_factory=dict)

    @staticmethod
    def load(path: pathlib.Path) -> "Turns":
        return Turns(**json.loads(path.read_text(encoding="utf-8"))) if path.exists() else Turns()

    def save(self, path: pathlib.Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.with_suffix(".new").write_text(json.dumps(dataclasses.asdict(self)), encoding="utf-8")
        path.with_suffix(".new").replace(path)

    def record(self, chosen: list[Stage], done: list[Stage]) -> None:
        self.due = [stage.name for stage in chosen if stage not in done]
        turn = max(self.last_turn.values(), default=0) + 1
        self.last_turn |= {stage.name: turn for stage in done}


def git(*arguments: str) -> str:
    """Empty if it fails."""
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False).stdout.strip()


def changed_files() -> list[str]:
    """Since the last commit that passed, or else since the last release. Without either, all files count as changed."""
    passed = STAMP.read_text(encoding="ascii").split() if STAMP.exists() else []
    for commit in [*passed, (ROOT / ".ci/releases").read_text(encoding="ascii").split()[-1]]:
        if base := git("merge-base", commit, "HEAD"):
            return git("diff", "--name-only", "--no-renames", base).splitlines()
    return git("ls-files").splitlines()


def is_touched(stage: Stage, changed: list[str]) -> bool:
    code = [path for path in changed if not path.endswith("README.md")]
    return any(fnmatch.filter(code, f"{prefix}*") for prefix in stage.touches)


def choose(everything: list[Stage], changed: list[str], commit: str, turns: Turns) -> list[Stage]:
    """Among those that are due, and among the rest, short tests come first, and then whatever has waited longest.

    The commit breaks ties, so that a machine which keeps nothing between runs does not always choose the same ones.
    """
    def rank(stage: Stage) -> tuple[int, bytes]:
        return turns.last_turn.get(stage.name, 0), hashlib.sha256(f"{commit} {stage.name}".encode()).digest()

    pool = sorted((stage for stage in everything if stage.ci), key=rank)
    due = [stage for stage in pool if stage.name in turns.due or is_touched(stage, changed)]
    rest = [stage for stage in pool if stage not in due]
    return sorted(due + rest[:math.ceil(len(pool) * SHARE)], key=lambda stage: (stage not in due, not stage.short))


def next_batch(waiting: list[Stage], seconds: float) -> list[Stage]:
    """The first stage that fits into so many seconds; a short test with as many of the short tests behind it as fit too."""
    fitting = [stage for stage in waiting if stage.seconds <= seconds]
    batch: list[Stage] = []
    for test in itertools.takewhile(lambda stage: stage.short, fitting):
        if stages.together("", [*batch, test]).seconds <= min(seconds, BATCH_SECONDS):
            batch.append(test)
    return batch or fitting[:1]


def run_in_time(chosen: list[Stage], changed: list[str], elapsed: Callable[[], float],
                run: Callable[[Stage, float | None], Result]) -> tuple[dict[str, Result], list[Stage]]:
    """Returns the rows of the table, and those of the chosen that are no longer due."""
    found: dict[str, Result] = {}
    waiting, done = chosen, []
    required = [stage for stage in chosen if stage.short and is_touched(stage, changed)]
    while batch := required or next_batch(waiting, PLANNED_END - elapsed()):
        stage = batch[0] if len(batch) == 1 else stages.together(f"short-tests-{len(found) + 1}", batch)
        found[stage.name] = run(stage, None if required else END - elapsed())
        required = []
        if found[stage.name].verdict in ("passed", "skipped"):
            done += batch
        waiting = [other for other in waiting if other not in batch]
    return found | {stage.name: Result("not run", "carried over to the next run") for stage in waiting}, done


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--elapsed", type=int, required=True, help="seconds since the run began")
    began: float = time.monotonic() - parser.parse_args().elapsed
    commit, turns = git("rev-parse", "HEAD"), Turns.load(CACHE / "ci-turns.json")
    changed = changed_files()
    chosen = choose(stages.short_tests() + stages.load(), changed, commit, turns)
    print("### this turn:", *(stage.name for stage in chosen))
    found, done = run_in_time(chosen, changed, lambda: time.monotonic() - began,
                              lambda stage, timeout: runner.run(stage, ROOT / "build/turn", timeout))
    print(f"\n{results.table(found)}")
    turns.record(chosen, done)
    turns.save(CACHE / "ci-turns.json")
    if any(result.verdict == "failed" for result in found.values()):
        return 1
    STAMP.write_text(commit, encoding="ascii")
    return 0


if __name__ == "__main__":
    sys.exit(main())
