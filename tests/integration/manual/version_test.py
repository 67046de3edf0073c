"""Programs, manifests and the manual agree with the release number in the top CMakeLists.txt."""
# ctest: TIER default SECONDS 10

import os
import re
import unittest

from harness import suite
from harness.checkout import RELEASES, VERSION, find_all, version_text
from harness.cluster import cairnd_from_environment
from harness.programs import run


class VersionTest(unittest.TestCase):
    def test_programs(self):
        for program in (cairnd_from_environment(), os.environ["CAIRNCTL"]):
            self.assertIn(VERSION, version_text(program).split())

    def test_programs_start_without_the_loaders_cache(self):
        """Only that cache, or a program's own path, leads to a runtime that is newer than the system's."""
        for program in (cairnd_from_environment(), os.environ["CAIRNCTL"]):
            loader, = re.findall(r"interpreter: (.*)\]", run("readelf", "--program-headers", program))
            self.assertNotRegex(run("readelf", "--dynamic", program), r"path: \[(:|.*::|.*:\])", "the working directory")
            self.assertIn(VERSION, run(loader, "--inhibit-cache", program, "--version", LD_LIBRARY_PATH="").split())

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
