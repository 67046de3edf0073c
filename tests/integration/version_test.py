"""Programs, manifests and the manual agree with the release number in the top CMakeLists.txt."""

import os
import pathlib
import re
import unittest

import suite
from cluster import cairnd_from_environment
from programs import run

ROOT = pathlib.Path(__file__).resolve().parents[2]


def find_all(pattern, file):
    return re.findall(pattern, (ROOT / file).read_text(encoding="utf-8"), re.MULTILINE)


(VERSION,) = find_all(r"^project\(cairn VERSION (\S+)", "CMakeLists.txt")
RELEASES = find_all(r"^\| (\d+\.\d+\.\d+) \| `([0-9a-f]{7})` \|", "docs/operating/upgrades.md")


def version_text(program):
    return run(program, "--version")


def release_of(cairnd):
    """The first three releases all call themselves 0.1.0."""
    text = version_text(cairnd)
    return next((release for release, commit in RELEASES if commit in text), text.split()[1])


class VersionTest(unittest.TestCase):
    def test_programs(self):
        for program in (cairnd_from_environment(), os.environ["CAIRNCTL"]):
            self.assertIn(VERSION, version_text(program).split())

    def test_image_tags(self):
        for manifest in ("deploy/compose.yaml", "deploy/kubernetes.yaml"):
            self.assertEqual(find_all(r"image: (\S+)", manifest), [f"localhost/cairn:{VERSION}"], manifest)

    def test_chart_versions(self):
        self.assertEqual(find_all(r"^(?:version|appVersion): (\S+)", "deploy/helm/cairn/Chart.yaml"), [VERSION, VERSION])

    def test_the_changelog_has_every_release_and_this_version(self):
        """The next release may get its notes before its number is raised."""
        headings, released = find_all(r"^## (.+)", "docs/changelog.md"), [release for release, _ in reversed(RELEASES)]
        self.assertIn(released, (headings, headings[1:]))
        self.assertIn(VERSION, (headings[0], released[0]))

    def test_the_manual_names_the_commit_of_every_release(self):
        self.assertEqual([commit for _, commit in RELEASES], find_all(r"^\w{7}", ".ci/releases"))


if __name__ == "__main__":
    suite.main()
