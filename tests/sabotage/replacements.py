#!/usr/bin/env python3
"""Applies the replacements of bugs/*.toml to copies of the sources, for the sabotage build.

Code is matched by its C++ tokens, so reformatting a source or changing its comments breaks no replacement.
"""

import argparse
import collections
import dataclasses
import pathlib
import re
import sys
import tomllib
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
# A copy keeps the line numbers of its source, so that a failed assertion names the right line.
PROLOGUE = '#include "tests/sabotage/sabotaged.h"\n#line 1\n'
TOKEN = re.compile(
    r"""(?P<comment> //[^\n]* | /\*.*?\*/ )
      | R"(?P<delimiter>\w*)\(.*?\)(?P=delimiter)"
      | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])*'
      | \d[\w']* | \w+ | \S""",
    re.VERBOSE | re.DOTALL,
)


class ReplacementError(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Replacement:
    bug: str
    file: str
    find: str
    replace: str


def read_definitions(root: pathlib.Path = ROOT) -> dict[str, dict[str, Any]]:
    """The TOML table of each bug, by the bug's name."""
    bugs: dict[str, dict[str, Any]] = {}
    for path in sorted(root.glob("tests/sabotage/bugs/*.toml")):
        try:
            defined = tomllib.loads(path.read_text(encoding="utf-8"))
        except tomllib.TOMLDecodeError as error:
            raise ReplacementError(f"{path}: {error}") from error
        if twice := bugs.keys() & defined.keys():
            raise ReplacementError(f"{path}: another file also defines {min(twice)}")
        bugs |= defined
    return bugs


def replacements_of(bug: str, definition: dict[str, Any]) -> list[Replacement]:
    edits = definition.get("edit", [])
    if not edits or any(set(edit) != {"file", "find", "replace"} for edit in edits):
        raise ReplacementError(f"{bug}: needs one or more [[{bug}.edit]], each with file, find and replace")
    replacements = [Replacement(bug, **edit) for edit in edits]
    for each in replacements:
        if not each.file.endswith(".cc"):
            raise ReplacementError(f"{bug}: {each.file} is not a .cc file, and the build substitutes no other")
        # All bugs are in one build, so a replacement without its switch would be active in every run.
        if f'Sabotaged("{bug}")' not in each.replace:
            raise ReplacementError(f'{bug}: a replacement in {each.file} does not call Sabotaged("{bug}")')
    return replacements


def tokenize(code: str) -> list[re.Match[str]]:
    return [token for token in TOKEN.finditer(code) if not token["comment"]]


def occurrences(code: str, tokens: list[re.Match[str]]) -> list[tuple[int, int]]:
    """Where `code` begins and ends in the text that `tokens` come from."""
    wanted = [token[0] for token in tokenize(code)]
    words = [token[0] for token in tokens]
    return [
        (tokens[at].start(), tokens[at + len(wanted) - 1].end())
        for at, word in enumerate(words)
        if wanted and word == wanted[0] and words[at:at + len(wanted)] == wanted
    ]


def apply(source: str, replacements: list[Replacement]) -> str:
    """Every replacement is matched against the unchanged source, so none depends on another."""
    tokens = tokenize(source)
    located = []
    for each in replacements:
        found = occurrences(each.find, tokens)
        if len(found) != 1:
            raise ReplacementError(f"{each.bug}: {each.file} has this code {len(found)} times instead of once: {each.find}")
        located.append((found[0], each))
    copy, copied_to, previous = PROLOGUE, 0, ""
    for (begin, end), each in sorted(located, key=lambda pair: pair[0]):
        if begin < copied_to:
            raise ReplacementError(f"{each.bug}: overlaps {previous} in {each.file}")
        one_line = TOKEN.sub(lambda token: " " if token["comment"] else token[0], each.replace).replace("\n", " ")
        copy += source[copied_to:begin] + one_line + "\n" * source.count("\n", begin, end)
        copied_to, previous = end, each.bug
    return copy + source[copied_to:]


def sabotaged_sources(root: pathlib.Path) -> dict[str, str]:
    """The text of each copy, by the path of its source."""
    by_file = collections.defaultdict(list)
    for bug, definition in read_definitions(root).items():
        for each in replacements_of(bug, definition):
            by_file[each.file].append(each)
    copies, errors = {}, []
    for file, replacements in by_file.items():
        try:
            copies[file] = apply((root / file).read_text(encoding="utf-8"), replacements)
        except FileNotFoundError:
            errors.append(f"{replacements[0].bug}: there is no file {file}")
        except ReplacementError as error:
            errors.append(str(error))
    if errors:
        raise ReplacementError("\n".join(errors))
    return copies


def write_copies(copies: dict[str, str], directory: pathlib.Path) -> None:
    """An unchanged copy keeps its modification time, so that it is not compiled again."""
    for file, text in copies.items():
        path = directory / file
        if not path.exists() or path.read_text(encoding="utf-8") != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description="Checks that every replacement applies, and prints the names of the bugs.")
    parser.add_argument("--out", type=pathlib.Path, help="write the copies to this directory, and print their paths instead")
    arguments = parser.parse_args()
    try:
        copies = sabotaged_sources(ROOT)
    except ReplacementError as error:
        sys.exit(f"{error}\nUpdate tests/sabotage/bugs; tests/sabotage/README.md says how.")
    if arguments.out:
        write_copies(copies, arguments.out)
        print(*copies, sep="\n")
    else:
        print(*read_definitions(), sep="\n")


if __name__ == "__main__":
    main()
