"""The gate of docs/reference/disruption.md: no routine event disturbs cairn's clients more than etcd's.

It runs alone, since it compares pauses that are measured one after the other.
"""
# ctest: TIER release SECONDS 600 ALONE NEEDS etcd-3.5 go-clients proxies last-release

import os
import pathlib
import shutil
import sys

from disruption import run
from harness import suite
from harness.cluster import cairnd_from_environment

if __name__ == "__main__":
    released = os.environ.get("RELEASED_CAIRND")
    if not (released and run.GO_CLIENTS.exists() and run.ETCD_BIN.exists() and shutil.which("haproxy", path=run.PATH)):
        print("skipped: needs what './dev test -R integration.disruption' installs")
        sys.exit(suite.SKIPPED)
    cairnd = pathlib.Path(cairnd_from_environment())
    sys.exit(run.main([f"--cairnd={cairnd}", f"--released={released}", f"--router={cairnd.with_name('cairn-router')}"]))
