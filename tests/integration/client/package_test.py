"""`cmake --install`, and the program of docs/applications/client.md, built outside the tree as that page says, and run."""
# ctest: TIER ci SECONDS 10 OPTIMIZED

import os
import pathlib
import re
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT, VERSION
from harness.cluster import Cluster, cairnd_from_environment
from harness.programs import run

BUILD = pathlib.Path(cairnd_from_environment()).resolve().parents[1]
# A shared library that links the recipes, and with them the client.
PLUGIN = """add_library(plugin SHARED plugin.cc)
target_link_libraries(plugin $<LINK_LIBRARY:WHOLE_ARCHIVE,cairn::recipes>)
"""


def blocks(language):
    """The code of that kind in docs/applications/client.md."""
    text = (ROOT / "docs/applications/client.md").read_text(encoding="utf-8")
    return re.findall(rf"```{language}\n(.*?)```", text, re.DOTALL)


class PackageTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="cairn-package-")
        self.addCleanup(directory.cleanup)
        self.prefix, self.app = pathlib.Path(directory.name, "installed"), pathlib.Path(directory.name, "app")
        run("cmake", "--install", BUILD, "--prefix", self.prefix)

    def write_app(self):
        """The page's program, beside a file that includes every header there is: each has to find all that it includes."""
        self.app.mkdir()
        (cmake, _), (source, *_) = blocks("cmake"), blocks("cpp")
        (self.app / "app.cc").write_text(source, encoding="utf-8")
        (self.app / "plugin.cc").write_text("", encoding="utf-8")
        root = self.prefix / "include" / "cairn"
        headers = sorted(path.relative_to(root) for path in root.rglob("*.h"))
        self.assertIn(pathlib.Path("kv/client/client.h"), headers)
        (self.app / "headers.cc").write_text("".join(f'#include "{header}"\n' for header in headers), encoding="utf-8")
        (self.app / "CMakeLists.txt").write_text(
            f"{cmake}target_sources(app PRIVATE headers.cc)\n{PLUGIN}target_compile_options(app PRIVATE -Wall -Wextra -Werror)\n", encoding="utf-8")

    def test_the_page_about_the_client(self):
        self.write_app()
        self.assertIn("find_package(cairn 0.1 REQUIRED)", blocks("cmake")[0])
        run("cmake", "-G", "Ninja", "-S", self.app, "-B", self.app / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}")
        run("cmake", "--build", self.app / "build")
        # Nothing of the tree may be needed: what names it works on this machine only.
        for file in (self.prefix / "lib").rglob("*.cmake"):
            self.assertNotIn(str(ROOT), file.read_text(encoding="utf-8"), file)
        with Cluster(cairnd_from_environment(), nodes=1) as cluster:
            printed = run(self.app / "build" / "app", cluster.endpoints)
        (promised,) = blocks("text")
        self.assertEqual(printed, promised)

    def test_which_requested_versions_are_met(self):
        met = ["", "0.1", "0.1.0", "0.3", VERSION, f"{VERSION} EXACT", "0.1...<1", f"0.1...{VERSION}"]
        unmet = ["0.1.0 EXACT", "0.1...<0.2", f"{VERSION}.1", "1"]
        self.app.mkdir()
        (self.app / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 4.4)\nproject(app LANGUAGES CXX)\n" + "".join(
            f'find_package(cairn {request} QUIET PATHS "{self.prefix}" NO_DEFAULT_PATH)\n'
            f'if(cairn_FOUND)\n  message(STATUS "met [{request}]")\nendif()\n' for request in met + unmet), encoding="utf-8")
        printed = run("cmake", "-G", "Ninja", "-S", self.app, "-B", self.app / "build")
        self.assertEqual(re.findall(r"-- met \[(.*)\]", printed), met)

    def test_programs_are_installed_with_their_unit(self):
        for name in ("cairnd", "cairnctl"):
            self.assertIn("cairn", run(self.prefix / "bin" / name, "version" if name == "cairnctl" else "--version"))
        self.assertTrue(os.path.exists(self.prefix / "lib/systemd/system/cairnd.service"))


if __name__ == "__main__":
    suite.main()
