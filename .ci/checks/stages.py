"""Reads stages.toml."""

import dataclasses
import functools
import pathlib
import re
import tomllib
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLE = tomllib.loads((ROOT / ".ci/checks/stages.toml").read_text(encoding="utf-8"))
INTEGRATION = ROOT / "tests/integration"
AT_A_TIME = 3  # As `./dev test` tells ctest.


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    run: str
    seconds: int
    needs: list[str] = dataclasses.field(default_factory=list)
    touches: list[str] = dataclasses.field(default_factory=list)
    ci: bool = False
    short: bool = False  # A test that may run beside others.


@functools.cache
def imports_of(path: pathlib.Path) -> list[pathlib.Path]:
    modules = re.findall(r"^(?:from|import) (\w+)", path.read_text(encoding="utf-8"), re.MULTILINE)
    return [file for folder in {path.parent, INTEGRATION} for module in modules if (file := folder / f"{module}.py").exists()]


def test_sources(name: str) -> list[str]:
    """The file of an integration test, and the helpers that it imports, directly or through others."""
    found = list(INTEGRATION.rglob(name.removeprefix("integration.") + "_test.py"))
    for path in found:
        found += set(imports_of(path)).difference(found)
    return [str(path.relative_to(ROOT)) for path in found]


def ctest_command(*names: str) -> str:
    return f"./dev test -R '^({'|'.join(map(re.escape, names))})$'"


def test_stage(name: str, fields: dict[str, Any]) -> Stage:
    return Stage(name, ctest_command(name), **fields | {"touches": fields.get("touches", []) + test_sources(name)})


def short_tests() -> list[Stage]:
    return [test_stage(name, fields | {"ci": True, "short": True}) for name, fields in TABLE["short_tests"].items()]


def together(name: str, tests: list[Stage]) -> Stage:
    """One run of ctest for several short tests."""
    seconds = [test.seconds for test in tests]
    return Stage(name, ctest_command(*(test.name for test in tests)), max(*seconds, sum(seconds) // AT_A_TIME),
                 needs=sorted({need for test in tests for need in test.needs}))


def load() -> list[Stage]:
    """The stages of `./dev test --full`."""
    stages = [Stage(name, **fields) for name, fields in TABLE["first"].items()]
    stages.append(together("short-tests", short_tests()))
    stages += [test_stage(name, fields) for name, fields in TABLE["long_tests"].items()]
    for line in range(1, len((ROOT / ".ci/releases").read_text(encoding="ascii").split()) + 1):
        stages.append(Stage(f"upgrade-from-release-{line}", needs=[f"release-{line}"], **TABLE["upgrade"]))
    stages += [Stage(name, **fields) for name, fields in TABLE["last"].items()]
    busy = TABLE["busy"]
    return stages + [Stage(f"busy-{number + 1}", busy["run"], busy["seconds"]) for number in range(busy["stages"])]


def shards(stages: list[Stage], count: int) -> list[list[Stage]]:
    """Divides them into parts of about equal time, each in the original order."""
    parts: list[list[Stage]] = [[] for _ in range(count)]
    for stage in sorted(stages, key=lambda stage: -stage.seconds):
        min(parts, key=lambda part: sum(other.seconds for other in part)).append(stage)
    return [sorted(part, key=stages.index) for part in parts]
