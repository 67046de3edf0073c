"""Where the project's sources are, and which releases they know."""

import pathlib
import re

from harness.programs import run

ROOT = pathlib.Path(__file__).resolve().parents[3]
RELEASED_DATA = ROOT / "tests/integration/upgrade/released"


def find_all(pattern, file):
    return re.findall(pattern, (ROOT / file).read_text(encoding="utf-8"), re.MULTILINE)


(VERSION,) = find_all(r"^project\(cairn VERSION (\S+)", "CMakeLists.txt")
RELEASES = find_all(r"^\| (\d+\.\d+\.\d+) \| `([0-9a-f]{7})` \|", "docs/operating/upgrades.md")


def version_text(program):
    return run(program, "--version")


def release_of(cairnd):
    """The first three releases all call themselves 0.1.0."""
    text = version_text(cairnd)
    return next((release for release, commit in RELEASES if commit in text), text.split()[1])
