"""Reads stages.toml."""

import dataclasses
import pathlib
import re
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    run: str
    seconds: int
    needs: list[str] = dataclasses.field(default_factory=list)
    touches: list[str] = dataclasses.field(default_factory=list)
    ci: bool = False


def test_sources(name: str) -> list[str]:
    """The file of an integration test, and the helpers that it imports."""
    files = {path.stem: path for path in (ROOT / "tests/integration").rglob("*.py")}
    own = files.get(name.removeprefix("integration.") + "_test")
    if own is None:
        return []
    imported = re.findall(r"^(?:from|import) (\w+)", own.read_text(encoding="utf-8"), re.MULTILINE)
    return [str(path.relative_to(ROOT)) for path in (own, *(files[module] for module in imported if module in files))]


def load() -> list[Stage]:
    table = tomllib.loads((ROOT / ".ci/checks/stages.toml").read_text(encoding="utf-8"))
    stages = [Stage(name, **fields) for name, fields in table["first"].items()]
    for name, fields in table["long_tests"].items():
        touches = fields.pop("touches", []) + test_sources(name)
        stages.append(Stage(name, f"./dev test -R '^{re.escape(name)}$'", touches=touches, **fields))
    for line in range(1, len((ROOT / ".ci/releases").read_text(encoding="ascii").split()) + 1):
        stages.append(Stage(f"upgrade-from-release-{line}", needs=[f"release-{line}"], **table["upgrade"]))
    return stages + [Stage(name, **fields) for name, fields in table["last"].items()]
