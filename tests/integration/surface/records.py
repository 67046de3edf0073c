"""Reads and writes the recorded facts, and compares a build with them.

A fact is one line whose first word is its kind. A release's file has the facts that no earlier release's file has.
"A when B" holds in the situation B. It is not recorded beside the plain "A".
"""

import pathlib
import re
from collections.abc import Collection

HERE = pathlib.Path(__file__).resolve().parent
CORRECTED = HERE / "corrected.txt"


def number(release: str) -> tuple[int, ...]:
    return tuple(map(int, release.split(".")))


def path_of(release: str) -> pathlib.Path:
    return HERE / "releases" / f"{release}.txt"


def kind_of(fact: str) -> str:
    return fact.split()[0]


def recorded() -> dict[str, str]:
    """Each fact, with the first release that is known to have it."""
    files = sorted(HERE.glob("releases/*.txt"), key=lambda file: number(file.stem), reverse=True)
    return {line: file.stem for file in files for line in file.read_text(encoding="utf-8").splitlines()
            if not line.startswith("#")}


def corrected() -> set[str]:
    facts = set()
    for entry in CORRECTED.read_text(encoding="utf-8").strip().split("\n\n")[1:]:
        if not re.match(r"# Wrong: \S", entry):
            raise ValueError(f"{CORRECTED}: this entry does not begin with '# Wrong: ' and the wrong result:\n{entry}")
        facts |= {line for line in entry.splitlines() if not line.startswith("#")}
    return facts


def write(release: str, origin: str, facts: set[str]) -> None:
    earlier = {fact for fact, first in recorded().items() if number(first) < number(release)}
    implied = {fact for fact in facts if " when " in fact and fact.rpartition(" when ")[0] in facts}
    lines = [f"# What {release} adds to the files of earlier releases. Written by record_surface.py from {origin}.",
             *sorted(facts - implied - earlier)]
    path_of(release).write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")


def differences(kinds: Collection[str], facts: set[str]) -> list[str]:
    """The recorded facts of these kinds that `facts` lacks without a correction, and the corrections that are not needed."""
    promised = {fact: release for fact, release in recorded().items() if kind_of(fact) in kinds}
    excused = {fact for fact in corrected() if kind_of(fact) in kinds}
    gone = promised.keys() - facts
    return ([f"{promised[fact]} had: {fact}" for fact in sorted(gone - excused)] +
            [f"{CORRECTED.name} needlessly lists: {fact}" for fact in sorted(excused - gone)])
