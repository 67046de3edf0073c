"""What the tests of deploy/ need beyond the build. `.ci/with` installs the programs."""

import os
import pathlib
import platform
import re

from harness.checkout import ROOT
from harness.programs import run, succeeds

# The directory of docker-compose and a Python with CycloneDX's library.
TOOLS = pathlib.Path(os.environ.get("DEPLOY_TOOLS_BIN", "/nonexistent"))
CHART = ROOT / "deploy/helm/cairn"
# Those of Helm 4 and Helm 3 that are installed.
HELMS = [helm for variable in ("HELM_BIN", "HELM3_BIN")
         if (helm := pathlib.Path(os.environ.get(variable, "/nonexistent"), "helm")).exists()]


def released_chart(directory):
    """The chart of the last release, from the repository's history."""
    commit = (ROOT / ".ci/releases").read_text().split()[-1]
    run("git", "-C", ROOT, "archive", "-o", directory / "released.tar", commit, "deploy")
    run("tar", "-C", directory, "-xf", directory / "released.tar")
    run("cp", "-rL", directory / "deploy/helm/cairn", directory / "released")
    return directory / "released"


def can_unshare():
    return succeeds("unshare", "--mount", "--net", "--pid", "--fork", "true")


def package(out, *flags):
    return run(ROOT / "dev", "package", "--quick", "--no-build", "--out", out, *flags)


def bootstrap(directory, *packages):
    """A minimal root of this machine's release of Debian, with these packages too."""
    run("unshare", "--mount", "--propagation=private", "debootstrap", "--variant=minbase",
        *([f"--include={','.join(packages)}"] if packages else []),
        platform.freedesktop_os_release()["VERSION_CODENAME"], directory, run(ROOT / ".ci/apt-mirror").strip(), timeout=1200)
    for archive in directory.glob("var/cache/apt/archives/*.deb"):
        archive.unlink()


def expand(text, variables):
    """Expands $(VARIABLE) and $$ as the kubelet does."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda match: variables.get(match[1], match[0]) if match[1] else "$", text)
