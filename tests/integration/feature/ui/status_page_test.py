"""The page's status, usage and login in Chromium."""
# ctest: TIER release SECONDS 60 NEEDS chromium

import http.client
import http.server
import re
import shutil
import threading
import unittest

from feature.ui.browser import MARKUP, PageTest, start_browser
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.pki import TlsCluster, client_files
from harness.programs import run_program
from harness.rpc import Rpc, outcome
from harness.users import BAD_TOKEN, FAST, add_user, enable, password


class OtherSite(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<p>another site")


class StatusPageTest(PageTest):
    def test_status_with_and_without_quorum(self):
        rpc = self.open(Cluster(cairnd_from_environment()))
        self.expect("#members th", ["n1", "n2", "n3"])
        self.expect("#members .leader", ["leader"])
        self.expect("#figures b", "1 of 3")
        wait_for(lambda: rpc.Put(key=b"k") and self.texts("#figures b")[2] != "0", "a request rate")
        self.assertEqual(len(self.texts("figure > svg > .curve[d^=M]")), 3 + 1 + 3)  # Only n1 has request latencies.
        rpc.Alarm(action="ACTIVATE", alarm="NOSPACE")
        self.expect("#figures b", "NOSPACE")
        urls = ",".join(f"http://{node.client}" for node in self.cluster.nodes)
        self.expect("[data-check=alarm] code", [f"cairnctl --endpoints={urls} alarm disarm"])
        for node in self.cluster.nodes[1:]:
            node.kill()
        self.browser.refresh()
        self.expect("h1", "no quorum")
        self.expect("#members .unreachable", ["unreachable"] * 2)
        self.click("#views a", "Keys")
        self.expect("#keys .bytes", ["k"])
        self.cluster.nodes[0].kill()
        self.expect("#state", ["No data"])
        self.expect("#watch-state", "Stopped")

    def test_a_login_gives_advice_and_a_logout_ends_the_token(self):
        self.open(Cluster(cairnd_from_environment(), nodes=1, extra=FAST))
        node = self.cluster.nodes[0]
        enable(node).UserAdd(name="roleless", password="p")
        self.submit(user="roleless", password="wrong")
        self.expect("#login-advice", f"cairnctl --endpoints=http://{node.client} user add")
        self.submit(user="roleless", password="p")
        self.click("#views a", "Keys")
        self.expect("p", "ask root for a role")
        rpc = Rpc(node.client, [("token", self.browser.execute_script("return sessionStorage.getItem(TOKEN)"))])
        self.assertEqual(outcome(rpc.Status), "OK")
        self.click("#logout")
        wait_for(lambda: outcome(rpc.Status) == BAD_TOKEN, "the token to end")

    def test_every_view_names_the_cluster(self):
        rpc = self.open(Cluster(cairnd_from_environment(), nodes=1, extra=FAST))
        node = self.cluster.nodes[0]
        name = f"cluster {rpc.Put(key=b'k').header.cluster_id:x}, member n1"

        def expect_names(identity, title):
            self.expect("#identity", [f"{node.client} {identity}"])
            wait_for(lambda: re.fullmatch(f"{node.client} · {title} · cairn", self.browser.title),
                     lambda: f"{title} in the title, but got {self.browser.title}")

        for fragment, place in (("keys?key=k", "k · "), ("leases", "Leases · "), ("locks", "Locks · "), ("usage", "Usage · "),
                                ("status", "")):
            self.go(fragment)
            expect_names(name, rf"{place}\w+ · {name}")
        enable(node)
        expect_names("", "Login required")
        self.submit(user="root", password=password("root"))
        self.expect("#identity", name)
        node.kill()
        expect_names(name, f"No data · {name}")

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

    def test_other_members_are_offered_with_the_same_address(self):
        rpc = self.open(Cluster(cairnd_from_environment()))
        rpc.Put(key=b"app/k", value=b"v")
        self.go("keys?key=app/k")
        self.expect(".value", ["v"])
        self.expect("#failover", [])
        self.cluster.nodes[0].kill()
        self.expect("#failover b", ["n2", "n3"])
        self.click("#failover a", "n3")
        self.origin = f"http://{self.cluster.nodes[2].client}/"
        wait_for(lambda: self.browser.current_url == f"{self.origin}ui#keys?key=app/k", "the other member's page")
        self.expect(".value", ["v"])

    def test_a_member_that_is_down_is_not_offered(self):
        self.open(Cluster(cairnd_from_environment()))
        first, second, _ = self.cluster.nodes
        second.kill()
        self.expect("#members .unreachable", ["unreachable"])
        first.kill()
        self.expect("#failover b", ["n3"])
        self.expect("#silent-members", f"n2 http://{second.client}")

    def test_a_page_of_another_site_neither_reads_nor_writes_unless_it_is_listed(self):
        site = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherSite))
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        origin = f"http://127.0.0.1:{site.server_port}"
        visitor = start_browser()
        self.addCleanup(visitor.quit)
        for flags, page, result in (([], origin, None), ([], "http://rebound.test:{port}/version", "Forbidden"),
                                    (["--cors=https://mine.example"], origin, None), ([f"--cors={origin}"], origin, "deleted")):
            rpc = self.open(Cluster(cairnd_from_environment(), 1, flags))
            rpc.Put(key=b"k")
            visitor.get(page.format(port=self.cluster.nodes[0].client.rpartition(":")[2]))
            read = visitor.execute_async_script(
                """fetch(`${arguments[0]}v3/kv/deleterange`, {method: "POST", body: '{"key": "aw=="}'})
                   .then((response) => response.text()).catch(() => null).then(arguments[1])""",
                self.origin if page == origin else "/")
            self.assertIn(result, read) if result else self.assertIsNone(read)
            self.assertEqual(rpc.Range(key=b"k").count, 0 if result == "deleted" else 1)

    def test_only_browsers_are_redirected(self):
        self.open(Cluster(cairnd_from_environment(), nodes=1))
        self.assertEqual(self.browser.current_url, f"{self.origin}ui")
        html, mozilla = {"Accept": "text/html, */*"}, {"User-Agent": "Mozilla/5.0"}
        for method, path, headers in (("GET", "/", {}), ("GET", "/", html), ("GET", "/", mozilla),
                                      ("POST", "/", html | mozilla), ("GET", "/other", html | mozilla)):
            connection = http.client.HTTPConnection(self.cluster.nodes[0].client, timeout=30)
            self.addCleanup(connection.close)
            connection.request(method, path, headers=headers)
            response = connection.getresponse()
            self.assertEqual((response.status, response.read()), (404, b"404 page not found\n"), (method, path, headers))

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
        self.click("#views a", "Keys")
        self.expect("#keys .bytes", ["app/"])
        for node in cluster.nodes[1:]:
            node.kill()
        self.browser.refresh()
        self.expect("h1", "no quorum")
        self.click("#keys .level")
        self.expect("#keys .bytes", ["key"])
        self.click("#keys .key")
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
        run_program("sh", "-ec", script, "sh", *files, cwd=cluster.directory)
        self.browser = self.enterContext(start_browser(cluster.directory))
        self.browser.set_page_load_timeout(30)
        self.origin = f"https://{cluster.nodes[0].client}/"
        self.browser.get(self.origin + "ui")
        self.submit(user="root", password=password("root"))
        self.expect("#members .leader", ["leader"])

    def test_slow_requests(self):
        rpc = self.open(Cluster(cairnd_from_environment(), nodes=1, extra=["--warning-unary-request-duration=1ms", *FAST]))
        self.go("usage")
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
        self.go("usage")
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
