"""Writes surface/last_release.txt, from the programs and the sources of the last release.

    export PYTHONPATH=tests/integration
    .ci/with helm python3-yaml -- /usr/bin/python3 tests/integration/surface/record_surface.py DIRECTORY-OF-ITS-PROGRAMS
"""

import argparse
import pathlib
import tempfile

from harness.checkout import RELEASES, ROOT, version_text
from harness.deploy_tools import HELMS
from harness.programs import run
from surface import chart, commands, flags, member, records, sources


def facts(release: str, root: pathlib.Path, cairnd: str, cairnctl: str) -> set[str]:
    found = sources.variable_facts(root) | sources.header_facts(root)
    found |= flags.of_cairnd(flags.page_of(root, "configuration.md")) | flags.of_cairnctl(cairnctl)
    found |= member.metric_facts(cairnd, release) | member.route_facts(cairnd, root) | commands.facts(cairnd, cairnctl)
    return found | chart.facts(HELMS[0], root / "deploy/helm/cairn")


def main() -> None:
    release, commit = RELEASES[-1]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=pathlib.Path)
    cairnd, cairnctl = (str(parser.parse_args().programs.resolve() / name) for name in ("cairnd", "cairnctl"))
    for path in (cairnd, cairnctl):
        if release not in version_text(path).split():
            parser.error(f"{path} is not of release {release}")
    if not HELMS:
        parser.error("HELM_BIN has no helm; run this under `.ci/with helm --`")
    with tempfile.TemporaryDirectory(prefix="cairn-surface-") as directory:
        root = pathlib.Path(directory)
        run("git", "-C", ROOT, "archive", "-o", root / "sources.tar", commit)
        run("tar", "-C", root, "--exclude=tests", "-xf", root / "sources.tar")
        records.write(release, facts(release, root, cairnd, cairnctl))


if __name__ == "__main__":
    main()
