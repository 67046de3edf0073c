"""The programs of docs/applications/etcd-clients.md, as printed, on local clusters. Needs `.ci/with go-clients`."""
# ctest: TIER release SECONDS 40 NEEDS go-clients

import re
import sys

from harness import isolated, suite
from harness.checkout import ROOT
from harness.everyday import EverydayTest
from harness.programs import run

GO = ROOT / "build/etcd-3.5-go"

# The certificate names no user, so only the login grants anything.
LOG_IN = """
cairnctl role add app && cairnctl role grant-permission app readwrite app/ --prefix
cairnctl user add app:secret && cairnctl user grant-role app app
certs=$(dirname "$CAIRNCTL_CACERT")
cairnctl cert issue nobody --dir "$certs"
export CAIRNCTL_CERT=$certs/nobody.crt CAIRNCTL_KEY=$certs/nobody.key APP_USER=app APP_PASSWORD=secret
"""


def block(language):
    page = (ROOT / "docs/applications/etcd-clients.md").read_text(encoding="utf-8")
    [text] = re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)
    return text


def secure_setup():
    return block("sh").replace("cluster up", "cluster up --secure")


class EtcdClientsPageTest(EverydayTest):
    def setUp(self):
        super().setUp()
        (self.directory / "example.py").write_text(block("python"), encoding="utf-8")
        # Debian's sources are built without modules, where this package's path has no version.
        (self.directory / "example.go").write_text(block("go").replace("/pkg/v3/", "/pkg/"), encoding="utf-8")
        run(GO / "usr/bin/go", "build", "example.go", cwd=self.directory, env=self.environment, GO111MODULE="off",
            GOTOOLCHAIN="local", CGO_ENABLED="0", GOPATH=str(GO / "usr/share/gocode"), GOCACHE=str(GO / "cache"))
        self.addCleanup(self.sh, "cairnctl cluster down")

    def check(self, setup):
        variables = self.sh(f"{{\n{setup}}} >&2\nexport -p")
        for program in (f"{sys.executable} example.py", "./example"):
            with self.subTest(program):
                self.assertEqual(self.sh(variables + program), block("text"))

    def test_a_plain_cluster(self):
        self.check(block("sh"))

    def test_a_secure_cluster(self):
        self.check(secure_setup())

    def test_a_secure_cluster_with_a_login(self):
        self.check(secure_setup() + LOG_IN)


if __name__ == "__main__":
    if not (GO / "usr/bin/go").exists():
        print("skipped: run this under `.ci/with go-clients --`")
        sys.exit(suite.SKIPPED)
    isolated.main()
