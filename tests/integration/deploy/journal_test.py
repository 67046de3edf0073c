"""The real journald keeps every line that a service of the shipped units writes, also on a host with a strict rate limit.

systemd runs in a container without a network. `seq` takes the place of the member, so that the number of lines is known.
"""
# ctest: TIER release SECONDS 70 NEEDS containers

import pathlib
import tempfile
import unittest

from deploy import podman
from harness import suite
from harness.cluster import wait_for
from harness.deploy_tools import bootstrap
from harness.hosts import DEPLOY

LINES = 30_000
UNITS = [path for path in sorted(DEPLOY.rglob("*")) if path.is_file() and b"\n[Service]\n" in b"\n" + path.read_bytes()]
WRITER = f"""[Service]
Type=oneshot
User=nobody
Group=nogroup
ExecStart=
ExecStart=/bin/sh -c 'seq -f "record %%g" {LINES} >&2'
# journald finds a line's unit through its process.
ExecStart=/bin/sleep 1
"""


@unittest.skipUnless(podman.available(), "needs podman, runc, debootstrap and root")
class JournalTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        cls.root = work / "root"
        bootstrap(cls.root, "systemd")
        (cls.root / "etc/systemd/journald.conf").write_text("[Journal]\nRateLimitIntervalSec=1h\nRateLimitBurst=100\n")
        cls.engine = cls.enterClassContext(podman.Podman(work))
        cls.container = cls.engine.run("--detach", "--network=none", "--systemd=always", "--rootfs", cls.root,
                                       "/lib/systemd/systemd").strip()
        wait_for(lambda: cls.shell("systemctl is-active multi-user.target || true") == "active\n", "systemd", 120)

    @classmethod
    def shell(cls, script):
        return cls.engine("exec", cls.container, "bash", "-ec", script)

    def lines_kept(self, name, unit):
        folder = self.root / "etc/systemd/system"
        (folder / f"{name}.service").write_text(f"{unit}\n{WRITER}")
        return self.shell(f"systemctl daemon-reload; systemctl start {name}; journalctl --sync\n"
                          f"journalctl --output=cat --unit={name}").count("record ")

    def test_each_unit_and_drop_in_loses_no_line(self):
        self.assertLessEqual({"cairnd.service", "etcd.service", "cairn.conf"}, {path.name for path in UNITS})
        for number, path in enumerate(UNITS):
            with self.subTest(path.name):
                self.assertEqual(self.lines_kept(f"shipped{number}", path.read_text()), LINES)

    def test_the_hosts_limit_applies_to_another_unit(self):
        self.assertIn(self.lines_kept("other", ""), range(1, LINES // 10))


if __name__ == "__main__":
    suite.main()
