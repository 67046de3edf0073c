"""Builds the program of docs/applications/client.md with FetchContent, as that page says, and without the server's libraries."""
# ctest: TIER release SECONDS 100

import pathlib
import re
import shutil
import tempfile
import unittest

from client.package_test import blocks
from harness import suite
from harness.checkout import ROOT
from harness.cluster import Cluster, cairnd_from_environment
from harness.programs import run

SERVER_PACKAGES = ("RocksDB", "spdlog", "prometheus-cpp", "CLI11", "GTest", "benchmark")


def commit_working_tree(repository):
    for name in run("git", "-C", ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
        if (ROOT / name).is_file():
            (repository / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, repository / name)
    git = ["git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@example.invalid"]
    run(*git, "init", "--initial-branch=main")
    run(*git, "add", "--all")
    run(*git, "commit", "--no-gpg-sign", "--message=test")


class FetchContentTest(unittest.TestCase):
    def test_the_page_about_the_client(self):
        app = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-fetch-")))
        commit_working_tree(app / "origin")
        (_, cmake), (source, *_), (promised,) = blocks("cmake"), blocks("cpp"), blocks("text")
        (app / "app.cc").write_text(source, encoding="utf-8")
        (app / "CMakeLists.txt").write_text(re.sub(r"GIT_REPOSITORY \S+", f"GIT_REPOSITORY file://{app}/origin", cmake) + """
            if(TARGET cairn::recipes)
              add_executable(topic ${cairn_SOURCE_DIR}/kv/client/recipes/examples/topic_example.cc)
              target_link_libraries(topic cairn::recipes)
            endif()
            """, encoding="utf-8")
        build = app / "build"
        configure = ["cmake", "-G", "Ninja", "-S", app, "-B", build, "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON",
                     *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in SERVER_PACKAGES)]
        self.assertIn("cairn::recipes is left out", run(*configure, "-DCMAKE_DISABLE_FIND_PACKAGE_nlohmann_json=ON"))
        run(*configure, "-DCMAKE_DISABLE_FIND_PACKAGE_nlohmann_json=OFF")
        self.assertNotIn("-Werror", (build / "compile_commands.json").read_text(encoding="utf-8"))
        run("cmake", "--build", build, "--parallel", 2, timeout=1500)

        self.assertEqual([path for name in ("cairnd", "CTestTestfile.cmake") for path in build.rglob(name) if path.is_file()], [])
        run("cmake", "--install", build, "--prefix", app / "installed")
        self.assertFalse((app / "installed").exists())
        with Cluster(cairnd_from_environment(), nodes=1) as cluster:
            self.assertEqual(run(build / "app", cluster.endpoints), promised)
            self.assertIn("order 17 paid", run(build / "topic", cluster.endpoints))


if __name__ == "__main__":
    suite.main()
