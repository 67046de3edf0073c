"""The archive's store through `rclone serve s3`. RCLONE_BIN names the directory with `rclone`."""
# ctest: TIER release SECONDS 20 NEEDS rclone

import os
import pathlib
import tempfile
import unittest

from feature.recovery.object_stores import Contract, StoreTest
from harness import suite
from harness.cluster import free_ports, wait_for_port
from harness.programs import running
from harness.s3_mock import KEY_ID, SECRET

RCLONE = pathlib.Path(os.environ.get("RCLONE_BIN", "/usr/local/bin"), "rclone")


@unittest.skipUnless(RCLONE.exists(), "needs RCLONE_BIN")
class RcloneTest(StoreTest, Contract):
    @classmethod
    def setUpClass(cls):
        home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        cls.bucket = home / "objects/bucket"
        cls.bucket.mkdir(parents=True)
        [port] = free_ports(1)
        cls.enterClassContext(running(RCLONE, "serve", "s3", home / "objects", f"--addr=127.0.0.1:{port}", "--dir-cache-time=0",
                                      f"--auth-key={KEY_ID},{SECRET}", "--quiet", env={"HOME": str(home)}))
        wait_for_port(port)
        cls.endpoint = f"http://127.0.0.1:{port}"

    def test_a_listing_of_several_pages_that_are_not_in_the_order_of_names(self):
        names = [f"{i:04}" for i in range(2500)]
        (folder := self.bucket / self.home.name).mkdir()
        for age, name in enumerate(names):
            (folder / name).touch()
            os.utime(folder / name, (0, 10**9 - age))
        self.assertEqual(self.open().list(), names)


if __name__ == "__main__":
    suite.main()
