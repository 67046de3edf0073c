"""Reads and writes the facts of the last release, and compares a build with them.

A fact is one line whose first word is its kind. "A when B" holds in the situation B. It is not recorded beside the plain "A".
"""

import pathlib
from collections.abc import Collection

RECORD = pathlib.Path(__file__).resolve().with_name("last_release.txt")
BREAKS = RECORD.with_name("breaks.txt")


def number(release: str) -> tuple[int, ...]:
    return tuple(map(int, release.split(".")))


def kind_of(fact: str) -> str:
    return fact.split()[0]


def facts_in(file: pathlib.Path) -> set[str]:
    return {line for line in file.read_text(encoding="utf-8").splitlines() if line and not line.startswith("#")}


def write(release: str, facts: set[str]) -> None:
    implied = {fact for fact in facts if " when " in fact and fact.rpartition(" when ")[0] in facts}
    lines = [f"# Release {release}. Written by record_surface.py.", *sorted(facts - implied)]
    RECORD.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")


def differences(kinds: Collection[str], facts: set[str]) -> list[str]:
    """The recorded facts of these kinds that `facts` lacks without an entry in breaks.txt, and the needless entries."""
    gone = {fact for fact in facts_in(RECORD) if kind_of(fact) in kinds} - facts
    excused = {fact for fact in facts_in(BREAKS) if kind_of(fact) in kinds}
    return ([f"the last release had: {fact}" for fact in sorted(gone - excused)] +
            [f"{BREAKS.name} needlessly lists: {fact}" for fact in sorted(excused - gone)])
