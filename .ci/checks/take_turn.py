"""CI's turn at the long checks: the stages that the change touches, then a share of the rest, while time remains."""

import argparse
import fnmatch
import hashlib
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

LAST_START = 45 * 60
END = 58 * 60
SLOWDOWN = 1.5  # A stage starts only if it can take so many times its usual time.
SHARE = 1 / 8
# The last commit that passed on this machine; outside the checkout, because CI clones anew.
STAMP = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "cairn/ci-passed")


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


def choose(everything: list[Stage], changed: list[str], commit: str) -> list[Stage]:
    """The commit also orders the touched stages, so that the time limit does not always cut off the same ones."""
    pool = sorted((stage for stage in everything if stage.ci),
                  key=lambda stage: hashlib.sha256(f"{commit} {stage.name}".encode()).digest())
    code = [path for path in changed if not path.endswith("README.md")]
    touched = [stage for stage in pool if any(fnmatch.filter(code, f"{prefix}*") for prefix in stage.touches)]
    rest = [stage for stage in pool if stage not in touched]
    return touched + rest[:math.ceil(len(rest) * SHARE)]


def run_in_time(chosen: list[Stage], elapsed: Callable[[], float], run: Callable[[Stage, float], Result]) -> dict[str, Result]:
    found = {}
    for stage in chosen:
        now = elapsed()
        if now >= LAST_START:
            found[stage.name] = Result("skipped", f"no stage starts after {LAST_START // 60} minutes")
        elif now + SLOWDOWN * stage.seconds > END:
            found[stage.name] = Result("skipped", f"it might not end within {END // 60} minutes of the start")
        else:
            found[stage.name] = run(stage, END - now)
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--elapsed", type=int, required=True, help="seconds since the run began")
    began: float = time.monotonic() - parser.parse_args().elapsed
    commit = git("rev-parse", "HEAD")
    chosen = choose(stages.load(), changed_files(), commit)
    print("### this turn:", *(stage.name for stage in chosen))
    found = run_in_time(chosen, lambda: time.monotonic() - began,
                        lambda stage, timeout: runner.run(stage, ROOT / "build/turn", timeout))
    print(f"\n{results.table(found)}")
    if any(result.verdict == "failed" for result in found.values()):
        return 1
    STAMP.parent.mkdir(parents=True, exist_ok=True)
    STAMP.write_text(commit, encoding="ascii")
    return 0


if __name__ == "__main__":
    sys.exit(main())
