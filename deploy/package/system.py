"""Running the tools that packaging needs, and writing its files."""

import gzip
import os
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


class PackageError(Exception):
    """Its message is all that the user needs to see."""


def run(*command: str | pathlib.Path, check: bool = True) -> str:
    # cairn's programs take flags from the environment, and the output of the others is parsed.
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("ETCD", "CAIRNCTL_"))}
    result = subprocess.run(command, env={**environment, "LC_ALL": "C.UTF-8"}, capture_output=True, encoding="utf-8")
    if check and result.returncode != 0:
        raise PackageError(f"{command[0]} exited with {result.returncode}:\n{result.stdout[-2000:]}{result.stderr[-2000:]}")
    return result.stdout


def write(path: pathlib.Path, text: str) -> None:
    """Compresses if the name ends in .gz."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(gzip.compress(text.encode(), mtime=0) if path.suffix == ".gz" else text.encode())


def link(path: pathlib.Path, target: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.symlink_to(target)
