"""ls, readable values, conditional puts and edit, in a pipe and on a terminal, against cairn and etcd."""
# ctest: TIER ci SECONDS 40

import collections
import hashlib
import json
import pathlib
import random
import re

from harness import isolated
from harness.checkout import ROOT
from harness.cluster import wait_for
from harness.everyday import ODD, EverydayTest, field


def wire(*fields):
    """A protobuf message of short strings, numbered from 1."""
    return b"".join(bytes([number << 3 | 2, len(content)]) + content for number, content in enumerate(fields, 1))


class CairnTest(EverydayTest):
    def setUp(self):
        super().setUp()
        self.serve()

    def listed(self, arguments):
        return [(field(entry, "prefix" if "keys" in entry else "key"), entry.get("keys"))
                for entry in self.records(f"cairnctl ls -w jsonl {arguments}")]

    def test_ls_draws_levels_and_trees(self):
        self.assertEqual(self.sh("cairnctl ls 2>&1"), "")
        self.assertEqual(self.terminal("cairnctl ls").finish(), "There are no keys.\n")
        self.load(dict.fromkeys([b"/a", b"/a/", b"/a/b/c", b"/d/e:f"], b""))
        self.assertEqual(self.sh("cairnctl ls"), "       -  /a\n       2  /a/\n       1  /d/\n")
        self.assertEqual(self.sh("cairnctl ls -r").splitlines(), [
            "/ (4 keys)", "├── a", "├── a/ (2 keys)", '│   ├── ""', "│   └── b/ (1 key)", "│       └── c",
            "└── d/ (1 key)", "    └── e:f"])
        self.assertEqual(self.listed("/a --depth 1"), [(b"/a", None), (b"/a/", 2)])
        self.assertEqual(self.listed("/d --separator :"), [(b"/d/e:", 1)])
        self.assertEqual(json.loads(self.sh("cairnctl ls -w json")),
                         {"revision": 2, "entries": self.records("cairnctl ls -w jsonl")})
        self.assertEqual(json.loads(self.sh("cairnctl ls none -w json")), {"revision": 2, "entries": []})
        self.sh("cairnctl del /d/e:f")
        self.assertEqual(self.listed("/d --prefix --rev 2"), [(b"/d/e:f", None)])

    def test_ls_counts_across_pages(self):
        rng = random.Random(1)
        keys = {b"%d/%d" % (size, i) for size in (127, 128, 129, 1500) for i in range(size)} | {b"/" * 5000}
        keys |= {bytes(rng.choices(b"\0./0\xff", k=rng.randint(1, 6))) for _ in range(3000)}
        self.load(dict.fromkeys(keys, b""))
        level = collections.Counter(b"".join(key.partition(b"/")[:2]) for key in sorted(keys))
        self.assertEqual(self.listed(""), [(name, count if name.endswith(b"/") else None) for name, count in level.items()])
        self.assertEqual([name for name, count in self.listed("-r") if not count], sorted(keys))

    def test_a_user_lists_what_it_may_read(self):
        self.load(dict.fromkeys([b"/a/1", b"/a/2", b"/a/3", b"/b/x/1", b"/b/y", b"/secret/1", b"/z"], b""))
        self.sh("cairnctl user add root:r; cairnctl user add al:p; cairnctl role add r; cairnctl user grant-role al r")
        for grant in ("read /a/1", "read /a/3", "read /b/ --prefix", "readwrite /b/x/ --prefix", "write /secret/ --prefix",
                      "read /y --from-key"):
            self.sh(f"cairnctl role grant-permission r {grant}")
        self.sh("cairnctl auth enable")
        self.assertEqual(self.listed("--user al:p"), [(b"/a/", 2), (b"/b/", 2), (b"/z", None)])
        self.assertIn("permission denied", self.sh("cairnctl ls /secret/ --user al:p", code=1))
        self.assertIn("permission denied", self.sh("cairnctl export / --user al:p >part", code=1))
        self.assertIn("incomplete", self.sh("cairnctl import part", code=3))
        lines = b'{"key":"/b/x/long","value":""}\n{"key":"/c","value":""}'
        self.assertRegex(self.sh("cairnctl import --user al:p", code=1, stdin=lines), r"(?s)at line 2\..*permission denied")

    def test_jsonl_is_lossless_and_nothing_controls_the_terminal(self):
        self.load(ODD)
        self.assertEqual(self.stored(), ODD)
        found = self.records("cairnctl get '' --prefix -w jsonl")
        self.assertEqual({field(each, "key"): field(each, "value") for each in found}, ODD)
        self.assertNotIn("value", self.sh("cairnctl get '' --prefix --keys-only -w jsonl"))
        for command in ("ls /odd", "ls -r", "get / --prefix --pretty", "get / --prefix -w jsonl", "export /"):
            screen = self.terminal(f"cairnctl {command}").finish()
            self.assertIn("forged", screen)
            self.assertNotRegex(screen, "[\x1b\x07\u202e\ufffd]|\nforged")

    def test_watch_is_readable(self):
        self.sh("""cairnctl put k '{"a":1}'; cairnctl put k '{"a":2}'; cairnctl del k""")
        lines = self.terminal("cairnctl watch k --rev 2 -w jsonl")
        lines.expect('{"type":"DELETE","key":"k","revision":4}\n')
        self.assertEqual([json.loads(line).get("value") for line in lines.screen().splitlines()], ['{"a":1}', '{"a":2}', None])
        self.terminal("cairnctl watch k --rev 2 --pretty --prev-kv").expect(
            'PUT k (revision 3)\n    {\n  -   "a": 1\n  +   "a": 2\n    }\nDELETE k (revision 4)\n')

    def test_pretty_keeps_numbers_and_decodes_kubernetes(self):
        self.load({b"json": rb' {"n":12345678901234567890123,"n":1.50,"s":"\"{,: \\","e":[ ]}',
                   b"pod": b"k8s\0" + wire(wire(b"v1", b"Pod"), wire(wire(b"web", b"hi", b"shop")) + b"\x10\x07")})
        self.assertEqual(self.sh("cairnctl get json --pretty --print-value-only").splitlines(), [
            "{", '  "n": 12345678901234567890123,', '  "n": 1.50,', r'  "s": "\"{,: \\",', '  "e": []', "}"])
        self.assertEqual(self.sh("cairnctl get pod --pretty --print-value-only"),
                         'Pod shop/web (v1)\n1 {\n  1: "web"\n  2: "hi"\n  3: "shop"\n}\n2: 7\n')
        self.assertEqual(self.records("cairnctl get pod -w jsonl")[0]["kubernetes"],
                         {"apiVersion": "v1", "kind": "Pod", "namespace": "shop", "name": "web"})

    def test_pretty_shows_the_lease(self):
        self.sh("cairnctl lease grant 900 --id 7f; cairnctl put k v --lease 7f")
        self.assertRegex(self.sh("cairnctl get k --pretty"), r"^k \(lease 0+7f, (8\d\d|900)s left\)\n    v\n$")
        self.assertIn("7f, ended)", self.sh("cairnctl lease revoke 7f; cairnctl get k --pretty --rev 2"))

    def test_no_endpoint_is_healthy_during_an_alarm(self):
        self.serve(2479, "--quota-backend-bytes 500000")
        self.environment["CAIRNCTL_ENDPOINTS"] = "127.0.0.1:2479"
        self.sh("cairnctl put large", code=1, stdin=b"v" * 1_000_000)
        self.assertRegex(self.sh("! cairnctl endpoint health"), r"is unhealthy: .*Active Alarm\(s\): NOSPACE")
        self.sh("cairnctl get health; cairnctl alarm disarm; cairnctl endpoint health")

    def test_a_backup_goes_into_a_pipe_and_leaves_no_file(self):
        self.sh("cairnctl put k v; mkdir job; ln -s /proc/self/fd/1 job/stdout; ln -s /proc/self/fd/3 job/third; mkfifo job/fifo")
        for script in ("- | cat >../saved", "stdout | cat >../saved", "stdout >../saved", "third 3>../saved",
                       "fifo & timeout 20 cat fifo >../saved; wait $!"):
            with self.subTest(script):
                self.sh(f"rm -f saved; cd job; cairnctl snapshot save {script}")
                self.assertEqual(self.sh("find job -type f"), "")
                saved = (self.directory / "saved").read_bytes()
                self.assertEqual(hashlib.sha256(saved[:-32]).digest(), saved[-32:])
        self.assertIn("terminal", self.terminal("! cairnctl snapshot save -").finish())
        self.assertIn("needs a file", self.sh("cairnctl snapshot export saved --output -", code=128))

    def test_passwords_leave_the_process_list(self):
        self.sh("cairnctl user add root:s3cret; cairnctl auth enable")
        others = "--dest-user d:s3cret --dest-password=s3cret --new-user-password s3cret user add al:s3cret"
        for login in ("--user root:s3cret", "--user=root:s3cret", "--user root --password s3cret",
                      "--password=s3cret --user root"):
            listed, passed = self.sh(f"""cairnctl {login} lock l -- sh -c 'cat /proc/$PPID/cmdline; echo; echo "$@"' - {others}"""
                                     ).splitlines()
            self.assertIn("root", listed)
            self.assertNotIn("s3cret", listed)
            self.assertEqual(passed, others)

    def test_del_takes_a_lease_apart(self):
        self.sh("cairnctl lease grant 900 --id 7f")
        lines = (json.dumps({"key": f"{i:03}", "value": "", "lease": "7f" if i % 2 else None}) for i in range(600))
        self.sh("cairnctl import", stdin="".join(lines).encode())
        self.assertEqual(self.sh("cairnctl del --lease 7f --limit 250"), "250\n")
        self.assertEqual(set(self.stored()), {b"%03d" % i for i in range(600) if i % 2 == 0 or i > 500})
        self.assertEqual(self.sh("cairnctl del --lease 7f"), "50\n")
        self.assertIn("lease not found", self.sh("cairnctl del --lease 0", code=1))
        self.assertEqual(len(set(self.sh("cairnctl compaction --latest; cairnctl compaction --latest").splitlines())), 1)

    def test_del_with_a_limit_takes_the_first_keys_of_a_range(self):
        self.sh("cairnctl import", stdin="".join(json.dumps({"key": f"{i:05}", "value": ""}) for i in range(10_300)).encode())
        self.assertEqual(self.sh("cairnctl del --limit 10100 00100 10250"), "10100\n")
        self.assertEqual(self.sh("cairnctl del --limit 10100 00100 10250"), "50\n")
        self.assertEqual(self.sh("cairnctl del --limit 99 --from-key ''"), "99\n")
        self.assertEqual(set(self.stored()), {b"%05d" % i for i in (99, *range(10_250, 10_300))})
        self.assertIn("needs a range", self.sh("cairnctl del --limit 1 00099", code=128))

    def test_an_empty_get_hints_only_on_a_terminal(self):
        self.sh("cairnctl put /app/a 1")
        self.assertIn("prefix of 1 key", self.terminal("cairnctl get /app >/dev/tty").finish())
        self.assertIn("prefix of 1 key", self.terminal("cairnctl del /app/").finish())
        self.assertEqual(self.sh("cairnctl del /app/ 2>&1") + self.terminal("cairnctl del /ap").finish(), "0\n0\n")
        self.assertEqual(self.terminal("cairnctl get /app | cat; cairnctl get /other").finish(), "")
        for flags in ("--print-value-only", "--keys-only", "-w json"):
            self.assertEqual(self.terminal(f"cairnctl get /app {flags}").finish(), self.sh(f"cairnctl get /app {flags}"))

    def test_conditional_and_expiring_puts(self):
        self.assertEqual(self.sh("cairnctl put k 1 --if-absent; cairnctl put k 2 --if-rev 2"), "OK\nOK\n")
        for arguments, cause in (("k x --if-absent --ttl 1d", "already exists"), ("k x --if-rev 2", "revision 3, not 2"),
                                 ("k x --if-value ''", "another value"), ("none x --if-value ''", "does not exist")):
            self.assertIn(cause, self.sh(f"cairnctl put {arguments}", code=1))
        for flags in ("--ttl 0", "--ttl ''", "--ttl -5s", "--ttl 5 --lease 1", "--if-absent --if-rev 3"):
            self.sh(f"cairnctl put k x {flags}", code=128)
        self.assertEqual(self.sh("cairnctl lease list"), "found 0 leases\n")
        self.assertEqual(self.sh("cairnctl put k 3 --if-value 2 --prev-kv --ttl 2s"), "OK\nk\n2\n")
        wait_for(lambda: not self.stored(), "the expiry")

    def test_edit_keeps_the_layout_and_the_lease(self):
        self.sh("""cairnctl put k '{"a":1}' --ttl 1h; echo a | cairnctl put line; printf '\\377' | cairnctl put binary""")
        self.sh("EDITOR='sed -i 2s/1/2/' cairnctl edit k --pretty; EDITOR=true cairnctl edit k")
        self.sh("EDITOR='sed -i s/a/b/' cairnctl edit line; EDITOR='echo new >' cairnctl edit absent")
        self.assertIn("not text", self.sh("EDITOR=true cairnctl edit binary", code=1))
        self.assertEqual(list(self.directory.glob("cairnctl-edit-*")), [])
        self.assertIn("valid JSON", self.sh("EDITOR='echo { >' cairnctl edit k", code=3))
        self.assertIn("failed", self.sh("EDITOR='false >' cairnctl edit line", code=1))
        self.assertEqual(self.stored(), {b"k": b'{"a":2}', b"line": b"b\n", b"absent": b"new", b"binary": b"\xff"})
        self.assertIn('"version":2,"lease"', self.sh("cairnctl get k -w jsonl"))

    def test_edit_stores_no_addition_of_the_editor(self):
        for stored, saved, wanted in ((b"old", b"\xef\xbb\xbfa\r\nb\r\n", b"a\nb"), (b"old\n", b"new\r\n", b"new\n"),
                                      (b"old", "né\r\n".encode("utf-16"), "né".encode()),
                                      (b"a\r\nb", b"a\r\nc\r\n", b"a\r\nc"), (b"a\r\n", b"b\r\n", b"b\r\n")):
            self.load({b"k": stored})
            self.sh("EDITOR='cat >' cairnctl edit k", stdin=saved)
            self.assertEqual(self.stored(), {b"k": wanted})
        for saved in (b"", b"\n", b"\xef\xbb\xbf\r\n"):
            self.assertIn("the file is empty", self.sh("EDITOR='cat >' cairnctl edit k", code=1, stdin=saved))
        self.assertIn("--wait", self.sh("EDITOR=true cairnctl edit k 2>&1"))
        self.assertEqual(self.stored(), {b"k": b"b\r\n"})

    def test_edit_opens_again_at_a_json_error(self):
        self.load({b"k": b'{"a":1}'})
        editor = self.terminal("""EDITOR='f() { read -r s; sed -i "$s" $1; }; f' cairnctl edit k""")
        editor.type("s/1/2,/\n")
        editor.expect("invalid at line 1, column 8")
        editor.type("\ns/,//\n")
        editor.finish()
        script = self.terminal("EDITOR='sed -i s/2/2,/' cairnctl edit k")
        script.expect("again?")
        script.type("n\n")
        self.assertEqual(pathlib.Path(re.search("kept in (.*)", script.finish(code=3))[1]).read_text(), '{"a":2,}\n')
        self.assertEqual(self.stored(), {b"k": b'{"a":2}'})

    def test_edit_overwrites_no_concurrent_change(self):
        for change, left in (("put k created", {b"k": b"created"}), ("put k theirs", {b"k": b"theirs"}), ("del k", {})):
            editor = self.terminal("EDITOR='echo editing; head -n 1 >' cairnctl edit k")
            editor.expect("editing")
            self.sh(f"cairnctl {change}")
            editor.type("mine\n")
            kept = pathlib.Path(re.search("kept in (.*)", editor.finish(code=1))[1])
            self.assertEqual((self.stored(), kept.read_text(), kept.parent.stat().st_mode & 0o777), (left, "mine\n", 0o700))


class EtcdTest(CairnTest):
    server = isolated.ETCD


class OnlyCairnTest(EverydayTest):
    def test_history_and_diff_show_changed_lines(self):
        self.serve()
        self.sh("seq 20 | cairnctl put k; seq 20 | sed '3d; s/^15/x/' | cairnctl put k; cairnctl del k")
        changed = "    1\n    2\n  - 3\n    4\n    5\n  ...\n    13\n    14\n  - 15\n  + x\n    16\n    17\n  ...\n"
        self.assertEqual(self.sh("cairnctl diff k --from 2 --to 3 --pretty"), "~ k\n" + changed)
        for flags in ("", "--from 2"):
            self.assertIn(f" k\n{changed}4 ", self.sh(f"cairnctl history k --pretty {flags}"))
        self.assertEqual([(each["type"], each["revision"], each.get("value", "")[:6], "time" in each)
                          for each in self.records("cairnctl history k -w jsonl")],
                         [("PUT", 2, "1\n2\n3\n", True), ("PUT", 3, "1\n2\n4\n", True), ("DELETE", 4, "", True)])
        difference, = self.records("cairnctl diff k --from 3 -w jsonl")
        self.assertEqual((difference["before"]["version"], difference["after"]), (2, None))

    def test_undo_says_where_to_find_a_revision(self):
        self.serve()
        self.assertIn("`history`", self.sh("cairnctl undo k", code=128))

    def test_the_manual_prints_what_it_says(self):
        page = (ROOT / "docs/getting-started/keys.md").read_text(encoding="utf-8")
        self.addCleanup(self.sh, "cairnctl cluster down")
        self.environment["EDITOR"] = "sed -i s/20/50/"
        blocks = re.findall(r"```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?", page, re.DOTALL)
        self.assertTrue(blocks)
        for script, shown in blocks:
            if script.startswith("cairnctl watch"):
                self.terminal(script).expect(shown)
            else:
                self.assertIn(shown, self.sh(script))


if __name__ == "__main__":
    isolated.main()
