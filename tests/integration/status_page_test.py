"""The status page in Chromium. Skipped without Debian's chromium-driver and python3-selenium."""

import os
import shutil
import subprocess
import unittest

import suite
from cluster import Cluster, cairnd_from_environment, wait_for
from pki import TlsCluster, client_files
from rpc import Rpc
from users import FAST, add_user, enable, password

try:
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
except ImportError:
    webdriver = None

MARKUP = "</script><img src=x onerror=document.title=1>"


def start_browser(home=None):
    """`home` has the client certificates."""
    options = webdriver.ChromeOptions()
    options.accept_insecure_certs = True  # It does not know the tests' CA.
    for flag in ("headless", "disable-gpu", "disable-quic", "no-first-run", "disable-background-networking", "disable-sync",
                 "disable-component-update", "no-proxy-server", "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                 *(["no-sandbox"] if os.geteuid() == 0 else [])):
        options.add_argument(f"--{flag}")
    choose_any = {"https://127.0.0.1:*,*": {"setting": {"filters": [{}]}}}
    options.add_experimental_option("prefs", {"profile.content_settings.exceptions.auto_select_certificate": choose_any})
    environment = {**os.environ, "HOME": str(home)} if home else None
    return webdriver.Chrome(service=Service(shutil.which("chromedriver"), env=environment), options=options)


@unittest.skipUnless(webdriver and shutil.which("chromedriver"), "needs chromium-driver and python3-selenium")
class StatusPageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = start_browser()
        cls.addClassCleanup(cls.browser.quit)

    def open(self, cluster):
        self.cluster = self.enterContext(cluster)
        node = cluster.nodes[0]
        self.origin = f"{node.scheme}://{node.client}/"
        self.browser.get(self.origin + "ui")
        return Rpc(node.client, files=client_files(cluster))

    def tearDown(self):
        requested = self.browser.execute_script("return performance.getEntriesByType('resource').map((each) => each.name)")
        self.assertEqual([url for url in requested if not url.startswith(self.origin)], [])
        self.assertEqual([line for line in self.browser.get_log("browser") if line["source"] in ("javascript", "security")], [])

    def texts(self, selector):
        return self.browser.execute_script("return [...document.querySelectorAll(arguments[0])]"
                                           ".filter((each) => each.checkVisibility()).map((each) => each.textContent)", selector)

    def expect(self, selector, wanted):
        """`wanted` is the list of all texts, or a part of one."""
        def shown():
            texts = self.texts(selector)
            return texts == wanted if isinstance(wanted, list) else any(wanted in text for text in texts)
        wait_for(shown, lambda: f"{wanted} in {selector}, but got {self.texts(selector)}")

    def click(self, selector):
        self.expect(selector, "")
        self.browser.execute_script("document.querySelector(arguments[0]).click()", selector)

    def submit(self, **fields):
        for name, text in fields.items():
            self.expect(f"#{name}", "")
            field = self.browser.find_element("id", name)
            field.clear()
            field.send_keys(text)
        field.send_keys("\n")

    def test_status_with_and_without_quorum(self):
        rpc = self.open(Cluster(cairnd_from_environment()))
        self.expect("#members th", ["n1", "n2", "n3"])
        self.expect("#members .leader", ["leader"])
        wait_for(lambda: rpc.Put(key=b"k") and self.texts("#figures b")[1] != "0", "a request rate")
        self.assertEqual(len(self.texts("figure > svg > .curve[d^=M]")), 3 + 1 + 3)  # Only n1 has request latencies.
        rpc.Alarm(action="ACTIVATE", alarm="NOSPACE")
        self.expect("#figures b", "NOSPACE")
        self.expect("[data-check=alarm] code", ["cairnctl alarm disarm"])
        for node in self.cluster.nodes[1:]:
            node.kill()
        self.browser.refresh()
        self.expect("h1", "no quorum")
        self.expect("#members .unreachable", ["unreachable"] * 2)
        self.submit(prefix="")
        self.expect("#keys button", ["k"])
        self.cluster.nodes[0].kill()
        self.expect("#state", ["No data"])
        self.expect("#watch-state", "Stopped")

    def test_backups_and_archive(self):
        cluster = Cluster(cairnd_from_environment(), nodes=1)
        archive = cluster.directory / "archive"
        archive.touch()
        cluster.extra = [f"--archive={archive}", f"--backup-dir={cluster.directory}/backups"]
        rpc = self.open(cluster)
        self.expect("#recovery th", ["Archive", "Backups"])
        self.expect("#recovery .error", "directory")
        archive.unlink()
        self.expect("#recovery", "Last backup")
        self.expect("#recovery", "Last base backup")
        self.expect("#recovery", f"Revisions 1 to {rpc.Put(key=b'k').header.revision}")
        self.expect("#recovery .error", [])

    def test_keys_and_values_stay_text(self):
        rpc = self.open(Cluster(cairnd_from_environment(), nodes=1))
        for text in (MARKUP.encode(), "é\u202e日本".encode(), b"\xff\x00a"):
            rpc.Put(key=text, value=text)
        self.submit(prefix="")
        self.expect("#keys button", [MARKUP, "é\\u{202e}日本", "\\xff\\x00a"])
        self.click("#keys button")
        self.expect("#history pre", [MARKUP])
        rpc.Put(key=MARKUP.encode(), value=b"x" * 1_000_000)
        self.expect("#changes button", [MARKUP])
        self.expect("#history pre", "x… 983,616 more bytes")
        self.assertEqual(self.browser.find_elements("tag name", "img"), [])
        self.submit(prefix="é")
        self.expect("#key-count", ["1 to 1 of 1"])

    def test_paging_history_and_live_changes(self):
        rpc = self.open(Cluster(cairnd_from_environment(), nodes=1))
        revisions = [rpc.Put(key=b"a", value=b"%d" % i).header.revision for i in range(14)]
        batch = [{"request_put": {"key": b"k%02d" % i}} for i in range(51)]
        rpc.Txn(success=batch)
        rpc.Compact(revision=revisions[2])
        self.submit(prefix="")
        self.click("#keys button")
        self.click("#history button")
        self.expect("#history pre", [str(i) for i in range(13, 1, -1)])
        self.expect("#history", "compacted")
        self.click("#next")
        self.expect("#keys button", ["k49", "k50"])
        self.click("#previous")
        self.expect("#key-count", ["1 to 50 of 52"])
        revision = rpc.DeleteRange(key=b"a").header.revision
        self.expect("#changes .note", [f"DELETE at {revision}"])
        self.expect("#history", f"Deleted at revision {revision}")
        self.expect("#key-count", ["1 to 50 of 51"])
        wait_for(lambda: [rpc.Txn(success=batch) for _ in range(40)] and "too many" in self.texts("#watch-state")[0], "the limit")
        wait_for(lambda: self.cluster.nodes[0].metric("etcd_debugging_mvcc_watcher_total") == 0, "the watch to end")

    def test_login_and_permissions_over_tls(self):
        cluster = TlsCluster(extra=FAST)
        cluster.nodes[0].extra += ["--client-cert-auth=false", "--trusted-ca-file=", "--client-crl-file="]
        self.open(cluster)
        root = enable(cluster.nodes[0], client_files(cluster))
        add_user(root, "app", "READ")
        for key in (b"app/key", b"secret"):
            root.Put(key=key)
        self.submit(user="app", password="wrong")
        self.expect("#login-error", "authentication failed")
        self.assertEqual(self.texts("#members th"), [])
        self.submit(user="app", password=password("app"))
        self.expect("#members .follower", ["follower"] * 2)
        self.submit(prefix="")
        self.expect("#keys-error", "permission denied")
        for node in cluster.nodes[1:]:
            node.kill()
        self.browser.refresh()
        self.expect("h1", "no quorum")
        self.submit(prefix="app/")
        self.expect("#keys button", ["app/key"])
        self.click("#keys button")
        self.expect("#history .stamp", "Z, by root")
        self.click("#logout")
        self.expect("h1", ["This member has no leader"])
        self.assertNotIn("app/key", self.browser.page_source)

    @unittest.skipUnless(shutil.which("pk12util"), "needs libnss3-tools")
    def test_a_browser_with_a_client_certificate(self):
        cluster = self.cluster = self.enterContext(TlsCluster(nodes=1, extra=FAST))
        files = client_files(cluster)
        enable(cluster.nodes[0], files)
        script = """openssl pkcs12 -export -in "$2" -inkey "$3" -out client.p12 -passout pass:
                    mkdir -p .pki/nssdb
                    certutil -d sql:.pki/nssdb -N --empty-password
                    pk12util -d sql:.pki/nssdb -i client.p12 -W ''"""
        subprocess.run(["sh", "-ec", script, "sh", *files], cwd=cluster.directory, check=True, timeout=60)
        self.browser = self.enterContext(start_browser(cluster.directory))
        self.browser.set_page_load_timeout(30)
        self.origin = f"https://{cluster.nodes[0].client}/"
        self.browser.get(self.origin + "ui")
        self.submit(user="root", password=password("root"))
        self.expect("#members .leader", ["leader"])

    def test_slow_requests(self):
        rpc = self.open(Cluster(cairnd_from_environment(), nodes=1, extra=["--warning-unary-request-duration=1ms", *FAST]))
        self.expect("#slow-note", "None on this member")
        wait_for(lambda: rpc.Put(key=MARKUP.encode(), value=bytes(1 << 20)) and rpc.SlowRequests().requests, "a slow put")
        self.expect("#slow .bytes", MARKUP)
        self.expect("#slow .longest", "s")
        add_user(enable(self.cluster.nodes[0]), "app")
        self.submit(user="app", password=password("app"))
        self.expect("#slow-note", "needs the root role")
        self.assertNotIn("onerror", self.browser.page_source)

    def test_load_and_space(self):
        rpc = self.open(Cluster(cairnd_from_environment(), nodes=1, extra=FAST))
        name = f"{MARKUP}/"
        wait_for(lambda: rpc.Put(key=name.encode()) and name in self.texts("#load .bytes"), "the prefix")
        for i in range(3):
            rpc.Put(key=b"app/large/%d" % i, value=bytes(1 << 20))
        self.submit(below="")
        self.expect("#sizes-note", "Total: 4 keys")
        self.expect("#sizes .bytes", ["app/large/", name])
        for prefix in (name, "app/"):
            rpc.SetQuota(prefix=prefix.encode(), limit_bytes=1 << 30)
        self.expect("#quotas .bytes", ["app/", name])
        add_user(enable(self.cluster.nodes[0]), "app")
        self.submit(user="app", password=password("app"))
        self.expect("#load-note", "needs the root role")
        self.expect("#quotas .bytes", ["app/"])
        self.assertNotIn("onerror", self.browser.page_source)
        self.submit(below="")
        self.expect("#sizes-note", "permission denied")
        self.submit(below="app/")
        self.expect("#sizes .bytes", ["app/large/"])

    def test_without_the_gateway(self):
        self.open(Cluster(cairnd_from_environment(), nodes=1, extra=["--enable-grpc-gateway=false"]))
        self.expect("#context", "--enable-grpc-gateway")


if __name__ == "__main__":
    suite.main()
