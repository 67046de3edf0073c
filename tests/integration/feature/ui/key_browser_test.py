"""The page's keys, leases and locks in Chromium."""
# ctest: TIER release SECONDS 110 NEEDS chromium

import collections
import json
import random
import shutil
import urllib.parse

from feature.ui.browser import MARKUP, PageTest
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.rpc import Rpc, outcome
from harness.users import FAST, add_user, enable, password, prefix

# WebDriver's codes.
TAB, ENTER, END, HOME, LEFT, UP, RIGHT, DOWN = "\ue004\ue007\ue010\ue011\ue012\ue013\ue014\ue015"
NAMES, SUMMARIES = "#keys .bytes", "#keys .note"
BATCH = 2000


def put_all(rpc, keys):
    for first in range(0, len(keys), BATCH):
        rpc.Txn(success=[{"request_put": {"key": key}} for key in keys[first:first + BATCH]])


def random_text(rng, pieces, longest):
    return "".join(rng.choices(pieces, k=rng.randint(1, longest)))


def random_json(rng, depth):
    items = [random_json(rng, depth - 1) if depth and rng.random() < 0.4 else
             rng.choice([None, True, -1e-30, rng.getrandbits(70), random_text(rng, '{}[]",:\\ \né', 8)])
             for _ in range(rng.randrange(5))]
    return rng.choice([items, {random_text(rng, '10"\\:', 3): item for item in items}])


def common_length(a, b):
    """The length of the longest common subsequence."""
    row = [0] * (len(b) + 1)
    for item in a:
        last, row = row, [0]
        for i, other in enumerate(b):
            row.append(last[i] + 1 if item == other else max(last[i + 1], row[i]))
    return row[-1]


class KeyBrowserTest(PageTest):
    def setUp(self):
        self.rpc = self.open(Cluster(cairnd_from_environment(), nodes=1, extra=[*FAST, f"--max-txn-ops={BATCH}"]))
        self.node = self.cluster.nodes[0]

    def put(self, key, value="", **fields):
        return self.rpc.Put(key=key.encode(), value=value.encode(), **fields).header.revision

    def lock(self, name, lease):
        self.rpc.LeaseGrant(ID=lease, TTL=600)
        return self.rpc.Lock(name=name.encode(), lease=lease).key

    def press(self, *keys):
        for key in keys:
            self.browser.switch_to.active_element.send_keys(key)

    def expect_watchers(self, number):
        wait_for(lambda: self.node.metric("etcd_debugging_mvcc_watcher_total") == number, f"{number} watchers")

    def test_100000_keys(self):
        put_all(self.rpc, [b"/big/%d/%04d" % divmod(i, 10_000) for i in range(100_000)])
        self.go("keys")
        self.expect(SUMMARIES, ["100,000 keys"])
        self.browser.execute_script("performance.clearResourceTimings()")
        self.click("#keys a", "/big/")
        self.expect(NAMES, [f"{i}/" for i in range(10)])
        self.expect(SUMMARIES, ["10,000 keys"] * 10)
        script = "return performance.getEntriesByName(arguments[0]).map((each) => each.decodedBodySize)"
        sizes = self.browser.execute_script(script, f"{self.origin}v3/kv/range")
        self.assertEqual(len(sizes), 12)  # The total, the first batch, and one seek past each entry.
        self.assertLess(sum(sizes), 100_000)
        self.click("#keys a", "7/")
        for label, first in (("Next", 50), ("Next", 100), ("Previous", 50)):
            self.click("#key-pages a", label)
            self.expect(NAMES, [f"{first + i:04}" for i in range(50)])
        self.browser.refresh()
        self.expect("#key-pages a", ["First", "Next"])
        self.expect("#key-count", ["10,000 keys"])
        self.submit(prefix="/big/9/999")
        self.expect(NAMES, [f"999{i}" for i in range(10)])
        self.lock("last", 1)
        self.go("locks")
        self.expect("#locks th", ["last"])
        self.put("/big/9/9999", lease=1)
        self.go("leases?prefix=/big/")
        self.expect("#leases .bytes", ["/big/9/9999"])

    def test_hostile_names_stay_text_and_have_addresses(self):
        shown = {b"\x00": "\\x00", b" a\nb ": "\\x20a\\x0ab\\x20", b"%41+&rev=1#?": "%41+&rev=1#?", b"..": "..", b'"]\\': '"]\\',
                 MARKUP.encode(): MARKUP, b"__proto__": "__proto__", b"a//": "a//", b"javascript:x": "javascript:x",
                 "é\u202e日本".encode(): "é\\u{202e}日本", b"\xff\xff/\x00a": "\\xff\\xff/\\x00a", b"k" * 20_000: "k" * 20_000}
        for key, text in shown.items():
            self.rpc.Put(key=key, value=key.hex().encode())
            self.go(f"keys?key={urllib.parse.quote(key)}")
            self.expect("#key-name", [text])
            self.expect(".value", [key.hex()])
            self.click("#key-facts a")
            self.expect("#key-modes a", "Latest")
            self.expect(".value", [key.hex()])
            self.expect("#keys [aria-current] .note", ["version 1"])
        self.submit(prefix="é")
        self.expect(NAMES, ["é\\u{202e}日本"])
        self.submit(prefix="\\xff")
        self.click("#keys .level")
        self.expect(NAMES, ["\\x00a"])
        self.go(f"keys?key={urllib.parse.quote(MARKUP)}")
        self.expect("#keys [aria-current] .bytes", [MARKUP[2:]])
        for value, text in ((MARKUP, MARKUP), (json.dumps({MARKUP: MARKUP}), json.dumps({MARKUP: MARKUP}, indent=2)),
                            ("[" * 5000 + "]" * 5000,) * 2, ("x" * 1_000_000, "x" * 65536 + "… 934,464 more bytes")):
            self.put(MARKUP, value)
            self.expect(".value", [text])
            self.assertEqual(self.browser.find_elements("tag name", "img"), [])
        self.expect("#changes .bytes", [MARKUP[2:]] * 4)

    def test_download_is_exact(self):
        value = bytes(range(256)) * 1000
        file = self.cluster.directory / f"value-{self.rpc.Put(key=b'k', value=value).header.revision}"
        self.browser.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(file.parent)})
        self.go("keys?key=k")
        self.click("#download")
        wait_for(lambda: file.exists() and file.read_bytes() == value, "the download")

    def test_versions_and_differences(self):
        values = [json.dumps({"id": 2**63 + 1, "list": list(range(10)), "n": i}) for i in range(1, 15)]
        revisions = [(self.put("a", value), self.put("other"))[0] for value in values]
        self.rpc.Compact(revision=revisions[2] + 1)
        self.go("keys?key=a")
        self.expect(".value", [json.dumps(json.loads(values[-1]), indent=2)])
        self.click("#key-modes a", "Raw")
        self.expect(".value", [values[-1]])
        self.click("#key-modes a", "Difference")
        self.expect("del, ins, .skipped", ["11 unchanged lines", '  "n": 13', '  "n": 14'])
        self.click("#older")
        self.expect("#versions b", [f"Version {i}" for i in range(14, 2, -1)])
        self.expect("#versions-note", "compacted")
        self.click("#versions a", "Version 3")  # Its revision is compacted, but its value is kept.
        self.expect("#key-facts", "3 of 14")
        self.expect("#versions [aria-current] b", ["Version 3"])
        self.click("[aria-label='Compare with version 9']")
        self.expect("del, ins", ['  "n": 3', '  "n": 9'])
        self.browser.refresh()
        self.expect("del, ins", ['  "n": 3', '  "n": 9'])
        self.browser.back()
        self.expect("pre.value", '"n": 3')
        for revision, error in ((revisions[1], "was compacted"), (999, "has not reached"), ("x", "in place of a revision")):
            self.go(f"keys?key=a&rev={revision}")
            self.expect("#key-error", error)
            self.expect(".value", [])
        self.put("a", values[-1] + " ")
        self.go(f"keys?key=a&diff={revisions[-1]}")
        self.expect("del, ins", [values[-1], values[-1] + " "])

    def test_a_change_within_a_long_line_is_marked(self):
        first = self.put("a", f"{'x ' * 50_000}replicas=3 {'y ' * 50_000}é")
        self.put("a", f"{'x ' * 50_000}replicas=5 {'y ' * 50_000}è")
        self.go(f"keys?key=a&diff={first}")
        self.expect("del mark", ["3", "é"])
        self.expect("ins mark", ["5", "è"])
        self.assertLess(len(self.texts("ins")[0]), 1000)
        self.rpc.Compact(revision=self.put("other"))
        self.browser.refresh()
        self.expect("#key-value", f"Revision {first} was compacted")

    def test_a_difference_that_gives_up_says_so(self):
        first = self.put("a", "".join(f"same\nold {i}\n" for i in range(600)))
        self.put("a", "".join(f"same\nnew {i}\n" for i in range(600)))
        self.go(f"keys?key=a&diff={first}")
        self.expect(".diff .skipped", "The comparison gave up")
        self.expect("del", "old 599")
        self.expect("ins", "new 0")

    def test_a_recreated_cluster_replaces_what_is_shown(self):
        self.put("a", "old")
        self.go("keys?key=a")
        self.expect(".value", ["old"])
        self.node.kill()
        shutil.rmtree(self.node.data)
        self.node.start()
        self.cluster.wait_ready()
        self.rpc = Rpc(self.node.client)
        self.put("a", "new")
        self.expect(".value", ["new"])

    def test_an_empty_search_says_what_to_try(self):
        self.go("keys")
        self.expect("#key-advice", f"cairnctl --endpoints=http://{self.node.client} put")
        self.put("/app/a")
        self.go("keys?prefix=app/")
        self.click("#key-advice a", "/app/")
        self.expect(NAMES, ["a"])
        self.expect("#key-advice p", [])
        for view in ("lease", "lock"):
            self.go(f"{view}s?prefix=none")
            self.expect(f"#{view}-count", "shorten it")

    def delete(self, key, **fields):
        return self.rpc.DeleteRange(key=key.encode(), **fields).header.revision

    def test_history_of_a_deleted_key(self):
        self.put("app/a", "first")
        first_deletion = self.delete("app/a")
        for value in ("second", "third"):
            self.put("app/a", value)
        deletion = self.delete("app/a")
        self.put("app/ab")
        history = ["Deleted", "Version 2", "Version 1", "Deleted", "Version 1"]
        self.go("keys?key=app/a")
        self.expect("#key-value", f"Deleted at revision {deletion}")
        self.expect("#versions b", history)
        self.go("keys")
        self.submit(prefix="app/a")
        self.expect("#keys .bytes, #keys .note", ["a", f"deleted at {deletion}", "ab", "version 1"])
        self.expect("#key-count", ["1 key"])
        self.click("#keys a", "deleted")
        self.click("#versions li:last-child a")
        self.expect(".value", ["first"])
        self.click("[aria-label='Compare with version 2']")
        self.expect("del, ins", ["first", "third"])
        self.expect("#versions b", history)
        self.put("app/a", "fourth")
        self.expect("#versions b", ["Version 1", *history])
        self.expect(SUMMARIES, ["version 1"] * 2)

        deletion = self.delete("app/a")
        compacted = "Older versions were compacted."
        for revision, kept, remark in ((first_deletion + 2, ["Deleted", "Version 1", *history[:2]], compacted),
                                       (deletion, ["Deleted"], compacted),
                                       (self.put("other"), [], "If it was deleted, its history was compacted.")):
            self.rpc.Compact(revision=revision, physical=True)
            self.go("keys?key=app/a")
            self.browser.refresh()
            self.expect("#details .note", remark)
            self.expect("#versions b", kept)
            self.expect("#key-error", [])

    def test_the_selected_key_is_deleted_among_many(self):
        put_all(self.rpc, [b"k/%04d" % i for i in range(1500)])
        self.go("keys?key=k/0000")
        self.expect("#versions b", ["Version 1"])
        self.expect_watchers(1)
        deletion = self.delete("k/", range_end=b"k0")
        self.expect("#key-value", f"Deleted at revision {deletion}")
        self.expect("#versions b", ["Deleted", "Version 1"])

    def test_a_deletion_is_found_without_reading_all_changes(self):
        second = [self.put("big") for _ in range(2)][1]
        # Above 4,096 changes of a key the member scans its history, and below it reads the index.
        for _ in range(50):
            for put in [self.rpc.start("Put", key=b"big", value=bytes(6000)) for _ in range(100)]:
                put.result()
        deletion = self.delete("big")
        for _ in range(100):
            self.put("other")
        self.go("keys?key=big")
        self.expect("#key-value", f"Deleted at revision {deletion}")
        self.expect("#versions b", ["Deleted", *(f"Version {i}" for i in range(5002, 4993, -1))])
        self.go(f"keys?key=big&rev={second}")
        self.expect("#versions b", ["Version 2", "Version 1"])
        self.go("status")
        search = """async (revision) => {
            performance.clearResourceTimings();
            const found = await findDeletion(btoa("big"), revision, new AbortController().signal);
            return [found.kv.mod_revision, performance.getEntriesByName(`${location.origin}/v3/cairn/history/changes`).length];
        }"""
        for later in (0, 1, 37, 100):
            [[found, requests]] = self.map_in_page(search, [str(deletion + later)])
            self.assertEqual(found, str(deletion))
            self.assertIn(requests, range(2, 10))  # The changes fill 30 pages.

    def test_live_changes(self):
        self.put("a", "last words")
        self.go("keys?key=a")
        self.expect(NAMES, ["a"])
        revision = self.rpc.DeleteRange(key=b"a").header.revision
        self.expect("#changes .note", [f"DELETE at {revision}"])
        self.expect("#key-value", f"Deleted at revision {revision}")
        self.expect("#key-count", ["No keys"])
        self.click("#versions a", "Version 1")
        self.expect(".value", ["last words"])
        self.expect("#key-facts", "since deleted")

        self.browser.minimize_window()
        self.expect_watchers(0)
        self.put("hidden")
        self.browser.set_window_size(1280, 900)
        self.expect("#changes .bytes", ["hidden", "a"])
        self.node.kill()
        self.expect("#state", ["No data"])
        self.node.start()
        wait_for(lambda: outcome(self.rpc.Range, key=b"a") == "OK", "the restart")
        self.put("restarted")
        self.expect("#changes .bytes", ["restarted", "hidden", "a"])

        put_all(self.rpc, [b"k/%d" % i for i in range(1001)])
        self.expect("#watch-state", "too many")
        self.expect_watchers(0)
        self.put("unwatched")
        self.expect(NAMES, ["hidden", "k/", "restarted", "unwatched"])
        self.click("#resume")
        self.expect_watchers(1)
        self.go("status")
        self.expect_watchers(0)

    def test_leases_and_locks(self):
        held = self.lock(MARKUP, 0x7fffffffffffffff)
        for lease, value in ((0xb, "second"), (-0xa, "third")):
            self.rpc.LeaseGrant(ID=lease, TTL=600)
            self.put(f"{MARKUP}/{lease:x}", value, lease=lease)
        for i in range(4):
            self.put(f"service/{i}", lease=0xb)
        self.go("locks")
        self.expect("#locks th", [MARKUP])
        self.expect("[data-label=Holder]", ["7fffffffffffffff"])
        self.expect("[data-label=Waiting] div", ["b second", "-a third"])
        self.rpc.Unlock(key=held)
        self.click("[data-label=Holder] a", "b")
        self.expect("#leases .bytes", [f"{MARKUP}/b", *(f"service/{i}" for i in range(4))])
        self.expect("#leases", "of 10 min")
        self.rpc.LeaseRevoke(ID=0xb)
        self.expect("#lease-count", "has ended")
        self.click("#lease-pages a", "All leases")
        self.expect("#leases th", ["-a", "7fffffffffffffff"])
        self.click("#leases .bytes")
        self.expect(".value", ["third"])
        for lease in range(0x100, 0x119):
            self.rpc.LeaseGrant(ID=lease, TTL=600)
        self.go("leases")
        self.click("#lease-pages a", "Next")
        self.expect("#leases th", ["118", "7fffffffffffffff"])
        self.go("leases?id=x")
        self.expect("#lease-error", "in place of a lease ID")

    def test_a_lease_is_found_by_its_id(self):
        for lease in (0xdb, 0x694d77aa9e38260f):
            self.rpc.LeaseGrant(ID=lease, TTL=600)
        self.put("db/primary", lease=0x694d77aa9e38260f)
        for search, lease in (("694d77aa9e38260f", "694d77aa9e38260f"), ("00000000000000db", "db"),
                              (str(0x694d77aa9e38260f), "694d77aa9e38260f"), ("219", "db"), ("db", "694d77aa9e38260f")):
            self.go("leases")
            self.expect("#lease-count", ["2 leases"])
            self.submit(prefix=search)
            self.expect("#leases th", [lease])

    def test_a_store_that_the_user_may_not_read_is_not_called_empty(self):
        root = enable(self.node)
        root.Put(key=b"secret")
        add_user(root, "app")
        root.RoleRevokePermission(role="app", **prefix("app"))
        root.RoleGrantPermission(name="app", perm={"permType": "READ", "key": b"cairn:right:on-call"})
        self.go("keys")
        self.submit(user="app", password=password("app"))
        self.expect("#permission-note", "may not read any key")
        root.RoleGrantPermission(name="app", perm=prefix("mine/"))
        self.expect("#permission-note", "only what your roles may read")
        self.expect("#key-count", ["No keys that you may read"])
        self.assertNotIn("Write a key", "".join(self.texts("#key-advice")))

    def test_a_restricted_user(self):
        root = self.rpc = enable(self.node)
        add_user(root, "app", "READ")
        for access, keys in (("READ", {"key": b"shared/one"}), ("READWRITE", prefix("shared/two")), ("READ", prefix("app/sub")),
                             ("WRITE", prefix("secret")), ("READ", {"key": b"z", "range_end": b"\0"})):
            root.RoleGrantPermission(name="app", perm={"permType": access, **keys})
        put_all(root, [b"app/sub/k", b"later/k", b"shared/one", b"shared/one-secret", b"shared/two/k", b"zone"])
        self.lock("app/lock", 1)
        self.lock("secret/lock", 2)
        self.put("secret/k", lease=1)
        self.go("keys?key=shared/one")
        self.submit(user="app", password=password("app"))
        self.expect(NAMES, ["one", "two/"])
        self.expect("#key-facts", "by root")
        self.click("#breadcrumbs a", "All keys")
        self.expect("#keys .bytes, #keys .note", ["app/", "2 keys", "shared/", "2 keys", "zone", "version 1"])
        self.expect("#permission-note", "only what your roles may read")
        for key in ("zone", "secret/new", "shared/one", "app/new"):
            self.put(key)
        self.expect("#changes .bytes", ["app/new", "shared/one", "zone"])
        for key in ("shared/one", "shared/on"):
            self.put(key)
            deletion = self.delete(key)
        self.submit(prefix="shared/on")
        self.expect("#keys a, #key-count, #keys-error", ["No keys that you may read"])
        self.submit(prefix="shared/one")
        self.expect(SUMMARIES, [f"deleted at {deletion - 2}"])
        self.go("locks")
        self.expect("#locks th", ["app/lock"])
        self.expect("#locks .stamp", "by root")
        self.go("leases")
        self.expect("#leases a", ["1", "app/lock/1"])
        self.assertNotIn("secret", self.browser.page_source)
        self.go("keys?key=later/k")
        self.expect("#key-error", "permission denied")
        self.expect("#permission-note", "may not read")
        root.RoleGrantPermission(name="app", perm=prefix("later"))
        self.expect(NAMES, ["k"])
        root.RoleRevokePermission(role="app", **prefix("later"))
        self.expect("#keys a, .value", [])
        self.click("#logout")
        self.submit(user="root", password=password("root"))
        self.expect(NAMES, ["app/", "later/", "secret/", "shared/", "zone"])

    def test_keyboard(self):
        for key in ("app/a", "app/b/k", "app/c", "app/c", "other"):
            self.put(key, key)
        self.expect("#members th", ["n1"])
        self.press(TAB, TAB)
        self.expect(":focus", ["Keys"])
        self.press("/", "ap")
        self.expect(NAMES, ["app/"])
        for keys, focused in ((DOWN, "app/"), (ENTER, "a"), (END, "c"), (HOME + DOWN, "b/"), (RIGHT, "k"), (LEFT, "b/"),
                              (UP, "a"), (END + ENTER, "c")):
            self.press(*keys)
            self.expect("#keys :focus .bytes", [focused])
        self.expect(".value", ["app/c"])
        self.put("app/0")
        self.expect(NAMES, ["0", "a", "b/", "c"])
        self.expect(":focus .bytes", ["c"])
        self.press(RIGHT, TAB, TAB, TAB, ENTER)
        self.expect("#key-value", "The values are the same.")
        self.expect(":focus", ["Difference"])

    def test_narrow_window(self):
        name = "n" * 200
        self.lock(name, 0x7fffffffffffffff)
        first, _ = (self.put(f"{name}/key", json.dumps({name: i})) for i in range(2))
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                     {"width": 320, "height": 640, "deviceScaleFactor": 1, "mobile": False})
        self.addCleanup(self.browser.execute_cdp_cmd, "Emulation.clearDeviceMetricsOverride", {})
        for fragment, shown in (("status", "#members th"), ("usage", "#slow-note"), ("leases", "#leases a"),
                                ("locks", "#locks a"), (f"keys?key={name}/key&diff={first}", "#versions a"),
                                (f"keys?prefix={name}/", NAMES)):
            self.go(fragment)
            self.expect(shown, "")
            overflow = "return document.documentElement.scrollWidth - document.documentElement.clientWidth"
            self.assertLessEqual(self.browser.execute_script(overflow), 0, fragment)
        self.press(ENTER)
        self.expect("#key-name:focus", "/key")
        self.expect(NAMES, [])
        self.press(LEFT)
        self.expect(":focus .bytes", ["key"])

    def test_random_levels_match_a_full_listing(self):
        rng = random.Random(1)
        keys = sorted({random_text(rng, "//0a\0\xff", 7) for _ in range(4000)})
        put_all(self.rpc, [key.encode("latin-1") for key in keys])
        prefixes = ["", "/", "//", "a", "a/", "\0", "\xff", "\xff\xff/"]
        levels = self.map_in_page("""async (prefix) => {
            const entries = [];
            for (let page = {next: ""}; page.next !== undefined; entries.push(...page.entries)) {
              page = await readLevel(prefix, page.next, new AbortController().signal);
            }
            return entries.map(({name, keys}) => [name, keys]);
        }""", prefixes)
        for start, level in zip(prefixes, levels, strict=True):
            names = (key[:key.find("/", len(start) or 1) + 1] or key for key in keys if key.startswith(start))
            self.assertEqual(level, [list(entry) for entry in collections.Counter(names).items()], repr(start))

    def test_random_inputs_of_parsers_and_diff(self):
        rng = random.Random(1)
        pieces = [*"%&=#?+/\\ \n\0\xff\xc3\xa9", "x", "5c", "ff", "\\x", "key=", "\xe2\x80\xae", "\xef\xbb\xbf"]
        keys = [random_text(rng, pieces, 8) for _ in range(3000)]
        round_trips = """(key) => [parseAddress(new URL(formatAddress({view: "keys", key}), location).hash).key,
                                   fromTyped(toTyped(key)), parseAddress(`#locks?${key}`).view]"""
        for key, results in zip(keys, self.map_in_page(round_trips, keys), strict=True):
            self.assertEqual(results, [key, key, "locks"])
        documents = [random_json(rng, 3) for _ in range(1000)]
        texts = [json.dumps(each, indent=rng.choice([None, "\t"])) for each in documents]
        shown = self.map_in_page("(text) => [jsonBlock(indentJson(text)).textContent, indentJson(text.slice(0, -1))]", texts)
        for document, results in zip(documents, shown, strict=True):
            self.assertEqual(results, [json.dumps(document, indent=2), None])
        pairs = [[rng.choices("abc", k=rng.randrange(12)) for _ in "ab"] for _ in range(2000)]
        for (before, after), lines in zip(pairs, self.map_in_page("(pair) => diffLines(...pair)", pairs), strict=True):
            self.assertEqual([[line["text"] for line in lines if line["sign"] != sign] for sign in "+-"], [before, after])
            self.assertEqual(sum(line["sign"] == " " for line in lines), common_length(before, after))


if __name__ == "__main__":
    suite.main()
