"""Reads stages.toml."""

import dataclasses
import pathlib
import re
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLE = tomllib.loads((ROOT / ".ci/checks/stages.toml").read_text(encoding="utf-8"))


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    run: str
    seconds: int
    needs: list[str] = dataclasses.field(default_factory=list)


def load() -> list[Stage]:
    """The stages of `./dev test --full`."""
    stages = [Stage(name, **fields) for name, fields in TABLE["first"].items()]
    stages += [Stage(name, f"./dev test -R '^{re.escape(name)}$'", **fields) for name, fields in TABLE["long_tests"].items()]
    return stages + [Stage(name, **fields) for name, fields in TABLE["last"].items()]


def shards(stages: list[Stage], count: int) -> list[list[Stage]]:
    """Divides them into parts of about equal time, each in the original order."""
    parts: list[list[Stage]] = [[] for _ in range(count)]
    for stage in sorted(stages, key=lambda stage: -stage.seconds):
        min(parts, key=lambda part: sum(other.seconds for other in part)).append(stage)
    return [sorted(part, key=stages.index) for part in parts]
