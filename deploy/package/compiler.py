"""The compiler of a build. Its runtime is newer than Debian's, so the packages carry it."""

import dataclasses
import json
import pathlib
import shlex

from system import ROOT, run
from target import Target

RUNTIME = ("libstdc++.so.6", "libgcc_s.so.1")


@dataclasses.dataclass(frozen=True)
class Compiler:
    version: str
    directory: pathlib.Path
    runtime: dict[str, pathlib.Path]  # By soname.

    def owns(self, path: pathlib.Path) -> bool:
        return path.is_relative_to(self.directory) or path.name.startswith(RUNTIME) or "/include/c++/" in str(path)


def of(target: Target) -> Compiler:
    commands = json.loads((ROOT / "build" / target.preset / "compile_commands.json").read_text(encoding="utf-8"))
    program = shlex.split(commands[0]["command"])[0]

    def file(name: str) -> pathlib.Path:
        return pathlib.Path(run(program, f"-print-file-name={name}").strip()).resolve()

    return Compiler(run(program, "-dumpfullversion").strip(), file(""), {name: file(name) for name in RUNTIME})
