"""What a script relies on: exit code 0 means done, inputs have limits, and one command's output is the next one's input."""
# ctest: TIER ci SECONDS 30

import base64
import json

from harness import isolated
from harness.everyday import EverydayTest

FENCED = b'version("lock") > "0"\n\nput deployed 2\n\n\n'


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class ScriptTest(EverydayTest):
    def setUp(self):
        super().setUp()
        self.serve()
        (self.directory / "etcdctl").symlink_to(isolated.CAIRNCTL)


class ExitCodeTest(ScriptTest):
    def test_a_failed_comparison_stops_the_script(self):
        self.assertIn("nothing was run", self.sh("cairnctl txn >out; touch went-on", code=10, stdin=FENCED))
        self.assertEqual(self.sh("cat out; test ! -e went-on"), "FAILURE\n")
        self.assertIn("only the failure", self.sh("cairnctl txn -w json", code=10, stdin=FENCED[:-1] + b"put lost 1\n\n"))
        self.assertEqual(self.stored(), {b"lost": b"1"})
        self.assertEqual(self.sh("./etcdctl txn 2>&1", stdin=FENCED), "FAILURE\n")
        self.assertEqual(self.sh("cairnctl put lock 1; cairnctl txn", stdin=FENCED), "OK\nSUCCESS\n\nOK\n")

    def test_txn_rejects_lines_after_its_third_part(self):
        for program in ("cairnctl", "./etcdctl"):
            for rest in (b"put b 2\n", b"\n \nput b 2"):
                self.assertIn("follows the third part", self.sh(f"{program} txn", code=3, stdin=b"\nput a 1\n\n\n" + rest))
        self.assertEqual(self.stored(), {})
        self.sh("cairnctl txn", stdin=b"\nput a 1\n\n\n\n \r\n")
        self.assertEqual(self.stored(), {b"a": b"1"})

    def test_txn_does_not_wait_for_the_end_of_an_open_input(self):
        script = r"mkfifo in; exec 3<>in; printf '\nput a 1\n\n\n' >&3; timeout 20 cairnctl txn <in"
        self.assertEqual(self.sh(script), "SUCCESS\n\nOK\n")

    def test_get_must_exist(self):
        self.sh("cairnctl put a/1 ''")
        for flags in ("a/1", "a/ --prefix", "a/ --prefix --stream", "a/1 --count-only -w json"):
            self.sh(f"cairnctl get --must-exist {flags}")
        for flags in ("a/", "b --prefix", "b --prefix --stream", "b --count-only -w json", "a/1 --rev 1", "a/1 --min-mod-rev 3"):
            self.assertIn("no key", self.sh(f"cairnctl get --must-exist {flags}", code=10))
            self.sh(f"cairnctl get {flags}")

    def test_keep_alive_fails_when_the_lease_is_gone(self):
        self.assertIn("is gone", self.sh("cairnctl lease keep-alive 7b", code=2))
        self.assertEqual(self.sh("./etcdctl lease keep-alive 7b 2>&1"), "lease 000000000000007b expired or revoked.\n")

    def test_an_address_is_not_dropped_for_the_default_one(self):
        for command in ("defrag", "endpoint health", "endpoint status", "endpoint hashkv", "member list", "lease list"):
            self.assertIn("--endpoints", self.sh(f"cairnctl {command} 127.0.0.1:2479", code=128))
            self.sh(f"cairnctl {command} ''; ./etcdctl {command} 127.0.0.1:2479")
        self.sh("cairnctl check perf large --duration 1s", code=128)


class Base64Test(ScriptTest):
    def test_base64_of_another_tool_is_rejected_or_decoded(self):
        consul = [{"key": "shop/banner", "value": encoded("Sale until Friday")}, {"key": "shop/pool", "value": encoded("20")}]
        picked = "\n".join(json.dumps(each | {"key": encoded(each["key"])}) for each in consul)
        for text, fields in ((json.dumps(consul), "values"), ("\n".join(map(json.dumps, consul)), "values"), (picked, "all")):
            for flags in ("", "--dry-run", "--prefix shop/"):
                self.assertIn(f"--base64 {fields}", self.sh(f"cairnctl import {flags}", code=3, stdin=text.encode()))
            self.assertEqual(self.stored(), {})
            self.sh(f"cairnctl import --base64 {fields}", stdin=text.encode())
            self.assertEqual(self.stored(), {b"shop/banner": b"Sale until Friday", b"shop/pool": b"20"})
            self.sh("cairnctl del '' --prefix")

    def test_text_stays_text(self):
        self.sh("cairnctl import", stdin=b'[{"key":"a","value":"true"},{"key":"b","value":"8080"}]')
        self.sh("cairnctl import --base64 none", stdin=b'{"key":"c","value":"MjA="}')
        self.assertIn("not base64", self.sh("cairnctl import --base64 values", code=3, stdin=b'{"key":"d","value":"text!"}'))
        self.sh("cairnctl import --base64 yes", code=4)
        self.assertEqual(self.stored(), {b"a": b"true", b"b": b"8080", b"c": b"MjA="})

    def test_our_own_output_is_never_taken_for_base64(self):
        pairs = {b"MjA=": b"c2VjcmV0", b"eWVz": b"MjA="}
        self.load(pairs)
        for command in ("export ''", "get '' --prefix -w jsonl --summary"):
            self.sh(f"cairnctl {command} >all; cairnctl del '' --prefix; cairnctl import all")
            self.assertEqual(self.stored(), pairs)


class LimitTest(ScriptTest):
    def test_endless_input_is_rejected(self):
        text = r"tr '\0' x </dev/zero"
        for source, command, code, cause in (
                ("cat /dev/zero", "put k", 3, "128 MiB"), (text, "txn", 3, "128 MiB"), ("yes ''", "txn", 3, "100000 lines"),
                ("{ echo; yes 'get k'; }", "txn", 3, "100000 lines"),
                ("""yes "value(\\"k\\") = \\"$(printf %09999d 0)\\"" """, "txn", 3, "128 MiB"),
                (text, "user add al", 128, "4 KiB"), (text, "get k --user al", 128, "4 KiB"),
                ("yes", "import", 3, "line 1"), ("yes", "put --from-file -", 128, "line 1"),
                (r"{ printf '\377\376'; cat /dev/zero; }", "import", 3, "512 MiB"),
                ("true", "import /dev/zero", 3, "line 1"), ("true", "put --from-file /dev/zero", 128, "128 MiB"),
                ("cat /dev/zero", "snapshot status -", 1, "backup"), ("true", "get k --cacert /dev/zero", 128, "16 MiB")):
            with self.subTest(source=source, command=command):
                # The input ends after all, so that a missing limit cannot exhaust the machine.
                script = f"timeout 20 cairnctl {command} < <({source} | head -c 600M)"
                self.assertIn(cause, self.sh(f"ulimit -f 550000; {script}", code=code))
        self.assertEqual(self.stored(), {})

    def test_an_invalid_pipe_is_not_copied_first(self):
        self.sh("ulimit -f 1024; cairnctl import < <(yes)", code=3)
        self.sh("ulimit -f 1024; cairnctl put --from-file - < <(yes)", code=128)

    def test_an_edited_file_has_a_limit(self):
        self.assertIn("128 MiB", self.sh("EDITOR='truncate -s 129M' cairnctl edit k", code=3))

    def test_a_piped_snapshot_of_etcd_has_to_fit_in_memory(self):
        self.sh("./etcdctl snapshot save db; ulimit -m 65536; cat db | cairnctl snapshot status -")
        script = "ulimit -m 65536; cairnctl snapshot status - < <(cat db; head -c 40M /dev/zero)"
        self.assertIn("half of the memory", self.sh(script, code=1))


class OutputTest(ScriptTest):
    def test_a_lease_survives_jq(self):
        lease = "7fffffffffffff01"
        for command in (f"lease grant 60 --id {lease}", "lease list", f"lease timetolive {lease}",
                        f"lease keep-alive --once {lease}"):
            self.assertEqual(self.sh(f"cairnctl {command} -w jsonl | jq -r .lease"), lease + "\n")
        self.sh(rf"cairnctl put k v --lease {lease}; cairnctl put $'\xff' v --lease $(cairnctl get k -w jsonl | jq -r .lease)")
        left, = self.records(f"cairnctl lease timetolive {lease} --keys -w jsonl")
        self.assertEqual(left["granted_ttl"], 60)
        self.assertCountEqual(left["keys"], [{"key": "k"}, {"key_base64": "/w=="}])
        self.assertEqual(self.records(f"cairnctl lease revoke {lease} -w jsonl"), [{"revision": 4, "lease": lease}])

    def test_a_member_survives_jq(self):
        member = self.sh("cairnctl member list").split(",")[0]
        for command, path in (("member list", ".members[0].ID"), ("endpoint status", ".[0].Status.leader"),
                              ("endpoint hashkv", ".[0].HashKV.header.member_id"), ("user list", ".header.member_id")):
            self.assertEqual(self.sh(f"cairnctl {command} -w jsonl | jq -r '{path}'"), member + "\n")
        self.sh("""cairnctl member remove $(cairnctl member add n2 --learner --peer-urls http://127.0.0.1:2480 -w jsonl |
            jq -r .member.ID)""")
        self.assertEqual(json.loads(self.sh("cairnctl member list -w json"))["members"][0]["ID"], int(member, 16))

    def test_get_tells_the_revision_to_watch_from(self):
        self.sh("cairnctl put a/1 x; cairnctl put a/2 x; cairnctl put other x")
        for flags, revisions in (("", [5, 5]), ("--keys-only", [5, 5]), ("--stream", [5, 5]), ("--rev 2", [3]),
                                 ("--rev 2 --stream", [3])):
            found = self.records(f"cairnctl get a/ --prefix -w jsonl {flags}")
            self.assertEqual([each["watch_from"] for each in found], revisions)
        self.assertEqual(self.sh("cairnctl get b/ --prefix -w jsonl"), "")
        for flags in ("--summary", "--summary --stream", "--count-only"):
            self.assertEqual(self.records(f"cairnctl get b/ --prefix -w jsonl {flags}"),
                             [{"count": 0, "more": False, "watch_from": 5}])
        self.assertEqual(self.records("cairnctl get a/ --prefix --limit 1 -w jsonl --summary")[1:],
                         [{"count": 2, "more": True, "watch_from": 5}])
        self.sh("cairnctl get a/1 --summary", code=128)
        watch = self.terminal("""from=$(cairnctl get a/1 -w jsonl | jq .watch_from); cairnctl put a/1 y >/dev/null
            cairnctl watch a/ --prefix --rev $from""")
        watch.expect("y\n")
        self.assertEqual(watch.screen(), "PUT\na/1\ny\n")

    def test_every_ttl_takes_a_unit(self):
        self.assertIn("TTL(90s)", self.sh("cairnctl lease grant 1m30s"))
        self.assertIn("such as 30s", self.sh("cairnctl lease grant soon", code=128))
        self.sh("cairnctl put a 1 --ttl 30s; cairnctl import", stdin=b'{"key":"b","value":"1","ttl":"30s"}')
        for key in "ab":
            self.assertIn("TTL(30s)", self.sh(f"cairnctl lease timetolive $(cairnctl get {key} -w jsonl | jq -r .lease)"))


if __name__ == "__main__":
    isolated.main()
