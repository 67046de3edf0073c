"""The Helm chart, in the archive format of `helm package`."""

import datetime
import pathlib
import re

from system import ROOT, PackageError, run

CHART = ROOT / "deploy/helm/cairn"


def build(date: datetime.datetime, work: pathlib.Path) -> pathlib.Path:
    version = re.search(r"^version: *[\"']?([\w.+-]+)", (CHART / "Chart.yaml").read_text(encoding="utf-8"), re.MULTILINE)
    if not version:
        raise PackageError(f"{CHART}/Chart.yaml has no version")
    archive = work / f"{CHART.name}-{version[1]}.tgz"
    # Helm follows no link in an archive, and would render an editor's backup of a template.
    run("tar", "-C", CHART.parent, "--dereference", "--hard-dereference", "--exclude=.*", "--exclude-backups", "--sort=name",
        "--owner=0", "--group=0", "--numeric-owner", "--mode=u=rwX,go=rX", f"--mtime={date.isoformat()}",
        "-czf", archive, CHART.name)
    return archive
