"""What the tests of deploy/ need beyond the build. `./dev test --full` installs the programs."""

import os
import pathlib
import subprocess

# The directory of docker-compose and a Python with CycloneDX's library.
TOOLS = pathlib.Path(os.environ.get("DEPLOY_TOOLS_BIN", "/nonexistent"))


def can_unshare():
    return subprocess.run(["unshare", "--mount", "--net", "--pid", "--fork", "true"], capture_output=True).returncode == 0
