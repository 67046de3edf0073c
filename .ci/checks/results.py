"""The results of stages: their files, and their table."""

import collections
import dataclasses
import json
import pathlib


@dataclasses.dataclass
class Result:
    verdict: str  # "passed", "failed", "skipped" or "not run".
    reason: str = ""
    commit: str = ""  # Ends with "+" if files had been edited.
    seconds: int = 0
    # Of a stage that runs ctest: its tests, and why each was skipped.
    passed: int = 0
    failed: int = 0
    skips: dict[str, str] = dataclasses.field(default_factory=dict)


def path_of(directory: pathlib.Path, name: str) -> pathlib.Path:
    return directory / f"{name}.json"


def save(directory: pathlib.Path, name: str, result: Result) -> None:
    path_of(directory, name).write_text(json.dumps(dataclasses.asdict(result)), encoding="utf-8")


def load(directory: pathlib.Path, name: str) -> Result:
    try:
        return Result(**json.loads(path_of(directory, name).read_text(encoding="utf-8")))
    except (FileNotFoundError, ValueError, TypeError):  # A crash can leave a part of the file.
        return Result("not run")


def table(results: dict[str, Result]) -> str:
    width = max(map(len, ["stage", *results]))
    lines = [f"{'stage':{width}}  result   seconds  commit"]
    for name, result in results.items():
        seconds = result.seconds if result.commit else ""
        lines.append(f"{name:{width}}  {result.verdict:7}  {seconds:>7}  {result.commit:9}  {result.reason}".rstrip())
        lines += [f"  skipped {test}: {reason}" for test, reason in result.skips.items()]
    counts = collections.Counter(result.verdict for result in results.values())
    summary = ", ".join(f"{counts[verdict]} {verdict}" for verdict in ("passed", "failed", "skipped", "not run"))
    return "\n".join([*lines, "", f"Stages: {summary}."])


def test_totals(results: list[Result]) -> str:
    """In the form of `./dev test`'s last line. A stage that fails outside ctest counts as one test."""
    failed = sum(result.failed or int(result.verdict == "failed") for result in results)
    return f"{sum(result.passed for result in results)} passed, {failed} failed, {sum(len(r.skips) for r in results)} skipped"
