"""export and import, against cairn and etcd."""
# ctest: TIER ci SECONDS 40

import collections
import json
import random
import re
import subprocess

from harness import isolated
from harness.cluster import wait_for
from harness.everyday import ODD, EverydayTest, field

SECOND = "--endpoints 127.0.0.1:2479"


def lines_of(keys):
    return "".join(json.dumps({"key": key, "value": "v"}) + "\n" for key in keys).encode()


class CairnTest(EverydayTest):
    def setUp(self):
        super().setUp()
        self.serve()

    def test_the_round_trip_is_exact_within_lower_limits(self):
        rng = random.Random(2)
        pairs = ODD | {rng.randbytes(8): rng.randbytes(size) for size in [*range(300), 1_500_000, 1_500_000]}
        self.load(pairs)
        self.serve(2479, "--max-txn-ops 20")
        self.assertRegex(self.terminal("cairnctl export '' >all").finish(), r"Exporting \[.*%.*Exported 308 keys")
        self.assertRegex(self.terminal(f"cairnctl import all {SECOND}").finish(), r"Importing \[.*%.*Imported 308 keys")
        self.assertEqual(self.stored(SECOND), pairs)

    def test_an_export_is_of_one_revision(self):
        pairs = {b"%03d" % i: b"v" * 50_000 for i in range(200)}
        self.load(pairs)
        with subprocess.Popen(["cairnctl", "export", ""], env=self.environment, stdout=subprocess.PIPE) as export:
            lines = [export.stdout.readline()]
            self.sh("cairnctl put 199 late")
            lines += export.stdout
        self.assertTrue({field(each, "key"): field(each, "value") for each in map(json.loads, lines)} == pairs)

    def test_prefixes_and_dry_runs(self):
        before = {b"a/1": b"x", b"a/2": b"y", b"a/3": b"z", b"b/1": b"x", b"b/2": b"old"}
        self.load(before)
        self.assertRegex(self.sh("cairnctl export a/ --dry-run"), r"^Would export 3 keys .* revision 2\.\n$")
        self.assertEqual(self.sh("cairnctl export a/ --dest-prefix b/ | cairnctl import --dry-run"),
                         '~ b/2 "old" -> "y"\n+ b/3 "z"\nWould import 3 keys: 1 new, 1 changed, 1 unchanged.\n')
        self.sh("cairnctl get '' --prefix -w jsonl | cairnctl import --prefix b/ --dest-prefix ''")
        self.assertEqual(self.stored(), before | {b"1": b"x", b"2": b"old"})

    def test_leased_keys_still_expire(self):
        self.sh("cairnctl lease grant 900 --id 7f; cairnctl put a 1 --lease 7f; cairnctl put b 2 --lease 7f")
        self.sh("cairnctl export '' >all; cairnctl get a -w jsonl >without-ttl")

        def leases(arguments):
            self.sh(f"cairnctl del '' --prefix; cairnctl import {arguments}")
            return [each.get("lease") for each in self.records("cairnctl export ''")]

        self.assertEqual(leases("all"), ["000000000000007f"] * 2)
        self.sh("cairnctl lease revoke 7f; cairnctl import all --dry-run")
        self.assertEqual(self.sh("cairnctl lease list"), "found 0 leases\n")
        first, second = leases("all")
        self.assertEqual(first, second)
        self.assertRegex(self.sh(f"cairnctl lease timetolive {first}"), r"TTL\((8\d\d|900)s\)")
        self.assertEqual([leases(each) for each in ("all --leases drop", "all --leases skip")], [[None, None], []])
        for flags in ("", "--dry-run"):
            self.assertIn("leaves out 1 key", self.sh(f"cairnctl import without-ttl {flags}", code=1))
        self.assertEqual(self.stored(), {})

    def test_import_reads_files_as_people_save_them(self):
        records = [{"key": "a", "value": "first"}, {"key": "é", "value": '}"\\'}, {"value": "last", "key": "a"}]
        lines = [json.dumps(each, ensure_ascii=False) for each in records]
        for text in ("\ufeff" + "\r\n\r\n\ufeff".join(lines), json.dumps(records), json.dumps(records, indent=2)):
            self.sh("cairnctl del '' --prefix; cairnctl import -", stdin=text.encode())
            self.assertEqual(self.stored(), {b"a": b"last", "é".encode(): b'}"\\'})

    def test_a_dump_of_etcdctl_is_read(self):
        self.load(ODD)
        self.sh(f"""cairnctl put lock 1 --ttl 1h; etcdctl() {{ ETCDCTL_API=3 {isolated.ETCDCTL} get '' --prefix -w json "$@"; }}
            etcdctl >dump; etcdctl --keys-only >keys; etcdctl --limit 2 >part; jq -S 'del(.kvs[] | select(.lease))' dump >sorted
            cairnctl lease revoke $(cairnctl lease list | tail -n 1)""")
        self.assertIn("leaves out 1 key", self.sh("cairnctl import dump", code=1))
        for file in ("dump --leases skip", "sorted"):
            self.sh(f"cairnctl del '' --prefix; cairnctl import {file}")
            self.assertEqual(self.stored(), ODD)
        self.assertIn("--keys-only", self.sh("cat dump keys | cairnctl import", code=3))
        self.assertIn("--limit", self.sh("cairnctl import part", code=3))
        self.assertIn("incomplete", self.sh("head -c -20 dump | cairnctl import", code=3))
        self.assertIn("line 1, object 2: ", self.sh("""jq -c '.kvs[1].value = "text!"' sorted | cairnctl import""", code=3))
        self.assertEqual(self.stored(), ODD)

    def test_an_export_of_consul_is_read(self):
        pairs = [{"key": "db/", "flags": 0, "value": ""}, {"key": "db/pool", "flags": 2 ** 64 - 1, "value": "MjA="}]
        self.assertIn("flags of 1 key", self.sh("cairnctl import 2>&1", stdin=json.dumps(pairs, indent="\t").encode()))
        self.assertEqual(self.stored(), {b"db/": b"", b"db/pool": b"20"})
        mixed = json.dumps([*pairs, {"key": "added", "value": "MjA="}])
        self.assertIn("base64", self.sh("cairnctl import", code=3, stdin=mixed.encode()))

    def test_one_namespace_of_consul_is_read_at_a_time(self):
        pairs = [{"key": "k", "flags": 0, "value": "MjA=", "namespace": name, "partition": "default"} for name in "ab"]
        self.assertIn("--dest-prefix", self.sh("cairnctl import", code=3, stdin=json.dumps(pairs).encode()))
        self.assertEqual(self.stored(), {})
        self.sh("cairnctl import", stdin=json.dumps(pairs[:1]).encode())
        self.assertEqual(self.stored(), {b"k": b"20"})

    def test_a_key_stays_on_its_live_lease(self):
        self.load({b"%04d" % i: b"old" for i in range(1000)})
        self.sh("""cairnctl put 0500 old --ttl 1h; cairnctl export '' >all; cairnctl del '' --prefix
            cairnctl lease grant 900 --id 7f; for key in 0001 0500 0999; do cairnctl put $key live --lease 7f; done""")
        self.assertIn("! 0500 ", self.sh("! cairnctl import all --dry-run"))
        for flags in ("", "--leases drop"):
            output = self.sh(f"! cairnctl import all {flags} 2>&1")
            self.assertEqual(re.findall(r'"(\d+)" is left out', output), ["0001", "0500", "0999"])
            self.assertIn("Imported 997 keys", output)
            self.assertEqual(collections.Counter(self.stored().values()), {b"old": 997, b"live": 3})
        self.sh("cairnctl import all --include-leased")
        self.assertEqual(set(self.stored().values()), {b"old"})

    def test_an_import_replaces_its_own_leases_and_those_that_it_drops(self):
        self.sh("cairnctl lease grant 900 --id 7f; cairnctl put named old --lease 7f")
        for value in ("first", "second"):
            records = [{"key": "copy", "value": value, "lease": "1", "ttl": 900}, {"key": "twice", "value": "", "lease": "7f"},
                       {"key": "twice", "value": value}]
            self.sh("cairnctl import", stdin=json.dumps(records).encode())
        self.sh("cairnctl export named | cairnctl import --leases drop; cairnctl lease revoke 7f")
        self.assertEqual(self.stored(), {b"copy": b"second", b"twice": b"second", b"named": b"old"})

    def test_the_last_record_of_a_key_wins_although_transactions_are_rejected(self):
        rng = random.Random(3)
        self.sh("cairnctl lease grant 900 --id 7f; for key in 1 2 3 4 5 6 7 8 9; do cairnctl put $key live --lease 7f; done")
        records = [{"key": str(rng.randrange(10 if rng.random() < 0.004 else 100_000)), "value": str(i)} for i in range(6000)]
        self.sh("cairnctl import --leases skip", stdin=json.dumps(records).encode())
        self.assertEqual(self.stored(), {each["key"].encode(): each["value"].encode() for each in records}
                         | {b"%d" % key: b"live" for key in range(1, 10)})

    def test_permissions_are_foreseen_and_writing_needs_no_reading(self):
        self.sh("""cairnctl user add root:r; cairnctl user add al:p; cairnctl role add r; cairnctl user grant-role al r
            cairnctl role grant-permission r write blind/ --prefix; cairnctl role grant-permission r readwrite own/ --prefix
            cairnctl role grant-permission r read shown/ --prefix; cairnctl put own/1 live --ttl 1h; cairnctl auth enable""")
        self.environment["CAIRNCTL_USER"] = "al:p"
        self.sh("cairnctl import", code=1, stdin=lines_of(["blind/1", "own/1", "own/2"]))
        self.assertEqual(self.stored("--user root:r"), {b"blind/1": b"v", b"own/1": b"live", b"own/2": b"v"})
        self.sh("cairnctl import --dry-run", stdin=lines_of(["own/3"]))
        error = self.sh("cairnctl import --dry-run", code=1, stdin=lines_of(["own/3", "shown/1"]))
        self.assertRegex(error, "would stop at line 2.*permission denied")

    def test_a_dry_run_foresees_an_alarm(self):
        self.serve(2479, "--quota-backend-bytes 500000")
        self.sh(f"cairnctl put large {SECOND}", code=1, stdin=b"v" * 1_000_000)
        self.assertIn("space exceeded", self.sh(f"cairnctl import --dry-run {SECOND}", code=1, stdin=lines_of(["k"])))

    def test_an_interrupted_export_is_rejected(self):
        # With lines of 64 bytes, every full pipe would end at a line's end.
        self.load({b"%05d" % i: b"v" * 37 for i in range(20_000)})
        for signal in ("TERM", "KILL"):
            cut = self.sh(f"(cairnctl export '' & echo $! >pid; wait) | {{ read -rN 1; kill -{signal} $(cat pid); cat; }}")
            self.assertEqual(cut.index("\n"), 62)
            self.assertIn("not closed", self.sh("cairnctl import", code=3, stdin=b"{" + cut.encode()))

    def test_an_export_without_keys_differs_from_one_that_never_began(self):
        self.assertIn("Imported 0 keys", self.sh("cairnctl export '' | tee none | cairnctl import"))
        self.assertEqual(self.sh("jq .key none; wc -l <none"), "0\n")
        self.assertIn("empty", self.sh("cairnctl import", code=3))

    def test_an_export_that_powershell_saved_is_imported(self):
        saved = '{"key":"k","value":"é\U0001f600"}\r\n'.encode("utf-16")
        self.assertIn("Imported 1 key", self.sh("cairnctl import", stdin=saved))
        self.assertEqual(self.stored(), {b"k": "é\U0001f600".encode()})

    def test_a_large_export_has_every_key_once(self):
        pairs = {b"%d/%d" % (i % 7, i): b"%d" % i for i in range(40_000)}
        self.load(pairs)
        exported = [(field(each, "key"), field(each, "value")) for each in self.records("cairnctl export ''")]
        self.assertTrue(exported == sorted(pairs.items()))

    def test_a_bad_line_is_named_before_anything_is_written(self):
        good = b"".join(b'{"key":"%d","value":""}\n' % i for i in range(300))
        for line, cause in ((b'{"key":"k"}', "needs either"), (b'{"key":"k","value":1}', "must be a string"),
                            (b'{"key":"","value":""}', "empty"), (b'{"key":"k","value":"', "not closed"),
                            (b'{"key":"k","flags":0,"value":"20"}', "not base64"), (b'{"key":"k","value":[', "must be a string"),
                            (b'{"key":"k","value":"","value":""}', "twice"), (b'{"key":"k","value_base64":"*"}', "not base64"),
                            (b'{"key":"k","value":"\xe9"}', "UTF-8"),
                            (b'{"key":"aw==","value":"dg==","mod_revision":2}', "-w json"), (b'{"key":"k",}', "not valid JSON"),
                            (b'{"Key":"k","Value":"dg=="}', "unknown field.*base64"), (b"k\tv", "expected an object"),
                            (b'[{"key":"k","value":""}', "inside an array"), (b'{"key":"k","value":"","ttl":-1}', "seconds"),
                            (b'{"key":"k","value":"%s"}' % (b"v" * 1_600_000), "max-request-bytes"),
                            (b'{"key":"k","value":"%s"}' % (b"v" * 3_000_000), "max-request-bytes")):
            with self.subTest(cause):
                self.assertRegex(self.sh("cairnctl import", code=3, stdin=good + line), f"line 301: .*{cause}")
        self.assertEqual(self.stored(), {})


class EtcdTest(CairnTest):
    server = isolated.ETCD


class OnlyCairnTest(EverydayTest):
    def test_an_export_outlives_its_member(self):
        self.addCleanup(self.sh, "cairnctl cluster down")
        self.sh("cairnctl cluster up")
        self.load({b"%03d" % i: b"v" * 200_000 for i in range(200)})
        self.sh("""cairnctl export '' >whole
            cairnctl export '' | { read -rN 1; cairnctl put 199 late >&2; cairnctl cluster kill 1 >&2; printf {; cat; } >resumed
            cmp whole resumed""")

    def test_a_dry_run_foresees_a_full_quota(self):
        self.serve(flags="--quota-backend-bytes 1000000")
        self.assertIn("--quota-backend-bytes", self.sh("cairnctl import --dry-run 2>&1", stdin=lines_of(map(str, range(20_000)))))
        self.assertEqual(self.sh("cairnctl alarm list"), "")
        wait_for(lambda: self.sh("cairnctl quota set a/ --bytes 10kB || true"), "the cluster version")
        self.sh("cairnctl import --dry-run", stdin=lines_of(f"a/{i}" for i in range(50)))
        many = lines_of(f"a/{i}" for i in range(1000))
        self.assertIn("above its quota", self.sh("cairnctl import --dry-run", code=1, stdin=many))
        self.assertIn("space exceeded", self.sh("cairnctl import", code=1, stdin=many))

    def test_an_interrupted_import_says_how_to_undo_it(self):
        self.serve()
        self.load({b"app/%d" % i: b"old" for i in range(0, 9000, 10)})
        self.sh("cairnctl lease grant 900 --id 7f")
        held = [f"app/held/{i:0200}" for i in range(2000)]
        self.sh("cairnctl put --from-file - --lease 7f", stdin="".join(f"{key}\tv\n" for key in held).encode())
        before, keys = self.stored(), [f"app/{i}" for i in range(9000)]
        (self.directory / "file").write_bytes(lines_of([*keys[:3000], *held, *keys[3000:]]))
        # The warnings about the held keys fill the pipe, so the import cannot end before the signal.
        with subprocess.Popen(["cairnctl", "import", "file"], env=self.environment, cwd=self.directory, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            process.stdout.readline()
            process.terminate()
            output = process.stdout.read()
        self.assertEqual(process.returncode, -15)
        self.assertRegex(output, r"stopped at line \d+.*\n.*\nImported \d+ keys")
        self.sh(re.search(r"cairnctl --endpoints=\S+ undo .*", output)[0].replace(" undo ", " undo --yes "))
        self.assertEqual(self.stored(), before)


if __name__ == "__main__":
    isolated.main()
