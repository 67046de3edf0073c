"""Builds the installed examples of docs/applications/recipes.md against the installed package, and runs them."""
# ctest: TIER release SECONDS 60 OPTIMIZED

import pathlib
import tempfile
import unittest

from client.package_test import BUILD
from client.recipes_test import check_examples
from harness import suite
from harness.programs import run


class RecipesPackageTest(unittest.TestCase):
    def test_examples(self):
        with tempfile.TemporaryDirectory(prefix="cairn-package-") as directory:
            prefix, build = pathlib.Path(directory, "installed"), pathlib.Path(directory, "build")
            run("cmake", "--install", BUILD, "--prefix", prefix, "--component", "client")
            run("cmake", "-G", "Ninja", "-S", prefix / "share/doc/cairn/examples", "-B", build, f"-DCMAKE_PREFIX_PATH={prefix}")
            run("cmake", "--build", build)
            check_examples(self, build)


if __name__ == "__main__":
    suite.main()
