"""What cairnctl makes of odd names, and whether its errors name the cause."""
# ctest: TIER ci SECONDS 10

import json
import os
import unittest

from harness import suite
from harness.client import Client
from harness.cluster import Cluster, cairnd_from_environment, free_ports, wait_for
from harness.ctl import Background, ctl
from harness.programs import run
from harness.users import FAST

ODD = b"u\x1b[2J\nforged"
ESCAPED = rb"u\x1b[2J\nforged"


class TextTest(unittest.TestCase):
    def start(self, name="n1"):
        self.cluster = Cluster(cairnd_from_environment(), nodes=1, extra=FAST)
        self.cluster.nodes[0].name = name
        self.enterContext(self.cluster)

    def ctl(self, *arguments, **options):
        return ctl(self.cluster.endpoints, *arguments, **options)

    def test_control_characters_are_escaped(self):
        self.start(os.fsdecode(ODD))
        outputs = [self.ctl("user", "add", ODD, "--no-password"), self.ctl("role", "add", ODD),
                   self.ctl("user", "grant-role", ODD, ODD), self.ctl("role", "grant-permission", ODD, "read", ODD, "--prefix"),
                   self.ctl("user", "get", ODD, "--detail"), self.ctl("member", "remove", "nobody", code=128),
                   self.ctl(ODD, code=1)]
        for form in ("simple", "table", "fields"):
            outputs += [self.ctl(what, "list", "-w", form) for what in ("member", "user", "role")]
        for output in outputs:
            self.assertIn(ESCAPED, output)
            self.assertNotRegex(output, rb"\x1b|\nforged")
        self.assertNotRegex(self.ctl("snapshot", "status", ODD, code=1), rb"\x1b|\nforged")
        self.assertEqual(json.loads(self.ctl("user", "list", "-w", "json"))["users"], [ODD.decode()])

    def test_names_and_passwords_need_not_be_utf8(self):
        self.start()
        self.ctl("user", "add", "root", "--interactive=false", stdin=b"caf\xe9\n")
        self.ctl("user", "add", b"ren\xe9:\xff\xfe")
        self.ctl("role", "add", b"r\xf4le")
        self.ctl("role", "grant-permission", b"r\xf4le", "readwrite", "k")
        self.ctl("user", "grant-role", b"ren\xe9", b"r\xf4le")
        self.assertEqual(self.ctl("user", "list"), b"ren\xe9\nroot\n")
        self.assertIn(rb"r\xf4le", self.ctl("role", "list", "-w", "table"))
        self.assertEqual(json.loads(self.ctl("user", "get", b"ren\xe9", "-w", "json"))["roles"], ["r\ufffdle"])
        self.ctl("auth", "enable")
        self.ctl(b"--user=ren\xe9:\xff\xfe", "put", "k", "v")
        self.ctl(b"--user=root:caf\xe9", "put", "k", "v")
        self.assertIn(b"authentication failed", self.ctl(b"--user=root:caf\xe8", "put", "k", "v", code=1))

    def test_a_shell_reads_the_settings_of_member_add_back(self):
        self.start("n$(echo 1)")
        url = f"http://127.0.0.1:{free_ports(1)[0]}"
        for name in (b"plain", b"$(echo x)`echo y`$HOME!", b"it's \"a\" \\", b"'$(echo x)\n\x1b\xe9"):
            sentence, settings = self.ctl("member", "add", name, "--learner", "--peer-urls", url).split(b"\n\n", 1)
            self.assertEqual(settings.count(b"\n"), 4)
            self.assertNotIn(b"\x1b", settings)
            read = run("bash", "-ec", settings + b'printf "%s\\0" "$ETCD_NAME" "$ETCD_INITIAL_CLUSTER"', stdin=b"").split(b"\0")
            self.assertEqual(read[0], name)
            self.assertIn(b"n$(echo 1)=", read[1])
            self.ctl("member", "remove", sentence.split()[1])

    def test_errors_of_the_destination_name_its_flags(self):
        self.start()
        self.ctl("put", "k", "v")
        self.ctl("user", "add", "root:r")
        self.ctl("auth", "enable")
        for command in (["make-mirror", "--prefix=k", "--dest-prefix=m"], ["migrate", "verify"]):
            for login in ([], ["--dest-user=root:wrong"]):
                error = self.ctl("--user=root:r", *command, *login, self.cluster.endpoints, code=1)
                self.assertRegex(error, rb"\(the destination\)\n  try: .*--dest-user")
            error = self.ctl(*command, "--dest-user=root:r", self.cluster.endpoints, code=1)
            self.assertIn(b"log in with --user", error)
        self.assertIn(b"log in with --user", self.ctl("watch", "k", code=5))

    def test_why_a_command_did_not_start(self):
        self.start()
        self.ctl("put", "k", stdin=b"0" * 200_000)
        script = self.cluster.directory / "script"
        script.write_bytes(b"#!/bin/sh\r\n")
        script.chmod(0o755)
        self.assertIn(b"its interpreter is missing", self.ctl("lock", "l", script, code=1))
        if os.sysconf("SC_PAGESIZE") == 4096:  # The limit is 32 pages.
            with Background(self.cluster.endpoints, "watch", "k", "--rev=1", "--", "true") as watch:
                watch.expect(b"ETCD_WATCH_VALUE is too large")

    def test_members_by_name(self):
        self.cluster = Cluster(cairnd_from_environment())
        for node, name in zip(self.cluster.nodes, ("n1", "db1", "east")):  # The second is a hexadecimal number too.
            node.name = name
        self.enterContext(self.cluster)
        for node in self.cluster.nodes:
            with Client(node) as client:
                wait_for(lambda: len(client.member_names()) == 3, "the members to announce their names")
        for node in self.cluster.nodes:
            self.ctl("move-leader", node.name)
            self.assertIs(self.cluster.leader(), node)
        self.assertIn(b'no member has the name or ID "west"', self.ctl("move-leader", "west", code=128))
        self.ctl("member", "update", "db1", "--peer-urls", self.cluster.nodes[1].peer_url)
        self.assertIn(b"learner", self.ctl("member", "promote", "n1", code=1))
        self.assertIn(b"member not found", self.ctl("member", "remove", "7b", code=1))


if __name__ == "__main__":
    suite.main()
