"""Writes surface/releases/RELEASE.txt. Record releases in their order, since a file leaves out what earlier ones have.

    .ci/with helm python3-yaml -- /usr/bin/python3 tests/integration/record_surface.py RELEASE --cairnd FILE --cairnctl FILE

Without the programs, the record has no exit codes, JSON fields, labels of metrics or GET routes.
"""

import argparse
import pathlib
import tempfile

from deploy_tools import HELMS
from programs import run
from surface import chart, commands, flags, member, records, sources
from version_test import RELEASES, ROOT, version_text


def facts(release: str, root: pathlib.Path, cairnd: str | None, cairnctl: str | None) -> set[str]:
    found = sources.variable_facts(root) | sources.header_facts(root)
    found |= flags.of_cairnd(flags.page_of(root, "configuration.md")) | flags.of_cairnctl(flags.page_of(root, "cli.md"))
    if cairnd:
        found |= member.metric_facts(cairnd, release) | member.route_facts(cairnd, root)
    else:
        found |= member.metrics_of_page(flags.page_of(root, "metrics.md")) | set(sources.rpcs(root).values())
        found |= {f"route client POST {path}" for path in sources.gateway_paths(root)}
    if cairnd and cairnctl:
        found |= commands.facts(cairnd, cairnctl, release)
    if (root / "deploy/helm/cairn").exists():
        found |= chart.facts(HELMS[0], root / "deploy/helm/cairn")
    return found


def main() -> None:
    commits = dict(RELEASES)
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("release", choices=commits, help="as in the table of docs/operating/upgrades.md")
    for name in ("--cairnd", "--cairnctl"):
        parser.add_argument(name, type=lambda path: str(pathlib.Path(path).resolve()), metavar="FILE")
    arguments = parser.parse_args()
    programs = {name: path for name in ("cairnd", "cairnctl") if (path := getattr(arguments, name))}
    for path in programs.values():
        if arguments.release not in version_text(path).split():
            parser.error(f"{path} is not of release {arguments.release}")
    if not HELMS:
        parser.error("HELM_BIN has no helm; run this under `.ci/with helm --`")
    with tempfile.TemporaryDirectory(prefix="cairn-surface-") as directory:
        root = pathlib.Path(directory)
        run("git", "-C", ROOT, "archive", "-o", root / "sources.tar", commits[arguments.release])
        run("tar", "-C", root, "--exclude=tests", "-xf", root / "sources.tar")
        found = facts(arguments.release, root, arguments.cairnd, arguments.cairnctl)
    records.write(arguments.release, ", ".join(["its sources", *programs]), found)


if __name__ == "__main__":
    main()
