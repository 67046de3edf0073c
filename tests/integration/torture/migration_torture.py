"""Runs `cairn-torture migrate`. ETCD_BIN selects the version of etcd."""

import json
import os
import pathlib
import shutil
import tempfile

from harness import migration
from harness.programs import run_program

TORTURE = pathlib.Path(migration.CAIRNCTL).parent / "cairn-torture"
SWAP_STEPS = ("inspect", "agree", "import", "replay", "commit", "converted")


def torture(folder, way, plan, *flags):
    """`plan` lists pairs of step and fault."""
    command = [TORTURE, "migrate", "--way", way, "--server", os.environ["CAIRND"], "--etcd", migration.ETCD,
               "--out", folder, *flags]
    for step, fault in plan:
        command += ["--at", step, fault]
    return run_program(*command, code=None, timeout=600)


def passes(way, plan, *flags):
    """Returns the records of the run's faults. The files of a failed run are kept, since it may not be repeatable."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="cairn-it-"))
    run = torture(folder, way, plan, *flags)
    assert run.returncode == 0, run.stderr + run.stdout
    faults = [json.loads(line) for line in (folder / "faults.jsonl").read_text().splitlines()]
    shutil.rmtree(folder)
    print(way, "; ".join(f"{fault['fault']} {fault['detail']}" for fault in faults), flush=True)
    assert any("(hit " in fault["detail"] for fault in faults), faults
    return faults
