"""Builds the installed examples of docs/applications/recipes.md against the installed package, and runs them."""

import pathlib
import tempfile
import unittest

import suite
from package_test import BUILD
from programs import run
from recipes_test import check_examples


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
