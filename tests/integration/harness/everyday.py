"""The base of the tests that use cairnctl as a person does: with a home directory, a shell and the default port."""

import base64
import json
import os

from harness.isolated import CAIRNCTL, CAIRND, IsolatedTest
from harness.programs import run_program
from harness.terminal import Terminal

ODD = {b"/odd/\x1b[2J\nforged": b"\x1b]0;title\x07", b"/odd/\xff": b"\xc0\x80", b"/odd/\\xff": b"\\u0000\0\"",
       b"\0": b"", b"\xff\xff": bytes(range(256)), "/odd/é\u202e😀".encode(): b"\xef\xbb\xbf a\r\n"}


def field(record, name):
    """The bytes of a key or value in the jsonl format."""
    return record[name].encode() if name in record else base64.b64decode(record[name + "_base64"])


class EverydayTest(IsolatedTest):
    server = CAIRND

    def setUp(self):
        super().setUp()
        self.environment = {"PATH": f"{os.path.dirname(CAIRNCTL)}:{os.path.dirname(CAIRND)}:/usr/bin:/bin",
                            "HOME": str(self.directory), "TMPDIR": str(self.directory), "LANG": "C.UTF-8", "TERM": "xterm",
                            "CAIRNCTL_COMMAND_TIMEOUT": "30s"}

    def serve(self, port=2379, flags=""):
        url = f"http://127.0.0.1:{port}"
        self.start(f"{self.server} --data-dir data{port} --listen-client-urls {url} --advertise-client-urls {url} "
                   f"--listen-peer-urls http://127.0.0.1:{port + 1} --bcrypt-cost 4 --heartbeat-interval 20 "
                   f"--election-timeout 200 {flags}")
        self.wait_healthy(f"--endpoints {url}")

    def sh(self, script, code=0, stdin=b""):
        """Standard output, or standard error if `code` is that of a failure."""
        result = run_program("bash", "-e", "-o", "pipefail", "-c", script, code=code, stdin=stdin, cwd=self.directory,
                             env=self.environment, timeout=120)
        return (result.stderr if code else result.stdout).decode()

    def terminal(self, script):
        return self.enterContext(Terminal(["bash", "-c", script], cwd=self.directory, env=self.environment))

    def records(self, script):
        return [json.loads(line) for line in self.sh(script).split("\n")[:-1]]

    def load(self, pairs):
        lines = (json.dumps({"key_base64": base64.b64encode(key).decode(), "value_base64": base64.b64encode(value).decode()})
                 for key, value in pairs.items())
        self.sh("cairnctl import", stdin="\n".join(lines).encode())

    def stored(self, flags=""):
        """All keys and values, read in etcdctl's format."""
        found = json.loads(self.sh(f"cairnctl get '' --prefix -w json {flags}")).get("kvs", [])
        return {base64.b64decode(kv["key"]): base64.b64decode(kv.get("value", "")) for kv in found}
