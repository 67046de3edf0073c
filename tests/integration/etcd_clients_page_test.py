"""The programs of docs/applications/etcd-clients.md, with mutual TLS and a user. Needs `.ci/with go-clients`."""

import os
import pathlib
import re
import sys
import unittest

import suite
from pki import TlsCluster, client_files
from programs import run
from users import FAST, add_user, enable, password

ROOT = pathlib.Path(__file__).resolve().parents[2]
GO = ROOT / "build/etcd-3.5-go"


def block(language):
    page = (ROOT / "docs/applications/etcd-clients.md").read_text(encoding="utf-8")
    [text] = re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)
    return text


class EtcdClientsPageTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TlsCluster(extra=FAST))
        files = client_files(self.cluster)
        add_user(enable(self.cluster.nodes[0], files), "app")
        self.variables = dict(zip(("CAIRNCTL_CACERT", "CAIRNCTL_CERT", "CAIRNCTL_KEY"), files, strict=True),
                              CAIRNCTL_ENDPOINTS=",".join(f"https://{node.client}" for node in self.cluster.nodes),
                              APP_USER="app", APP_PASSWORD=password("app"))

    def test_python(self):
        self.assertEqual(run(sys.executable, "-c", block("python"), **self.variables), block("text"))

    def test_go(self):
        source = self.cluster.directory / "main.go"
        # Debian's sources are built without modules, where this package's path has no version.
        source.write_text(block("go").replace("/pkg/v3/", "/pkg/"), encoding="utf-8")
        printed = run(GO / "usr/bin/go", "run", source, env={"PATH": os.environ["PATH"]}, GO111MODULE="off", GOTOOLCHAIN="local",
                      CGO_ENABLED="0", GOPATH=str(GO / "usr/share/gocode"), GOCACHE=str(GO / "cache"), **self.variables)
        self.assertEqual(printed, block("text"))


if __name__ == "__main__":
    if not (GO / "usr/bin/go").exists():
        print("skipped: run this under `.ci/with go-clients --`")
        sys.exit(suite.SKIPPED)
    suite.main()
