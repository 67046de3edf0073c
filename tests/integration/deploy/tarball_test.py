"""Which libraries the tarball carries, and what it says that the host must provide. dist_test.py runs a whole tarball."""
# ctest: TIER default SECONDS 10

import pathlib
import re
import sys
import tempfile
import unittest

from harness import suite
from harness.programs import run
from harness.checkout import ROOT

sys.path.append(str(ROOT / "deploy/package"))
import tarball  # noqa: E402
import target  # noqa: E402

GLIBC = {path.name: path for path in map(pathlib.Path, run("dpkg-query", "--listfiles", "libc6").splitlines())
         if re.fullmatch(r"lib.+\.so\.\d+", path.name)}


class TarballTest(unittest.TestCase):
    def setUp(self):
        work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        self.program, self.libraries = work / "program", work / "lib"
        self.libraries.mkdir()

    def bundle(self, *sonames):
        """For a program that needs these libraries: those that are carried, and those that are left to the host."""
        run("ld", "-shared", "--no-as-needed", "-o", self.program, "-L", GLIBC["libc.so.6"].parent,
            *(f"-l:{soname}" for soname in sonames))
        from_host = tarball.bundle_libraries(target.select(None), [self.program], self.libraries)
        return {path.name for path in self.libraries.iterdir()}, from_host

    def test_every_library_of_glibc_is_left_to_the_host(self):
        self.assertLess({"libc.so.6", "libpthread.so.0", "librt.so.1"}, set(GLIBC))
        self.assertEqual(self.bundle("libnghttp2.so.14", "libz.so.1", *GLIBC), ({"libnghttp2.so.14"}, {"libz.so.1", *GLIBC}))

    def test_a_version_without_a_number_is_required_too(self):
        """A host that has every numbered version still rejects a file that needs such a one."""
        text = tarball.requirements(target.select(None), {"libc.so.6"}, [GLIBC["libresolv.so.2"]])
        self.assertRegex(text, r"^  libc\.so\.6 +GLIBC_2\.[\d.]+ .*GLIBC_PRIVATE\n$")


if __name__ == "__main__":
    suite.main()
