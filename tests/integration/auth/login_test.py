"""Tokens, certificates, the audit log, and users through restarts and backups."""
# ctest: TIER ci SECONDS 50

import base64
import contextlib
import hmac
import http.client
import json
import os
import pathlib
import shutil
import signal
import tempfile
import time
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.footprint import cpu_seconds
from harness.peer_proxy import PeerProxies
from harness.pki import Authority, TlsCluster, client_files
from harness.programs import run_program
from harness.rpc import Rpc, outcome
from harness.users import BAD_LOGIN, BAD_TOKEN, DENIED, FAST, NO_USER, add_user, enable, login, password, prefix

SHORT_LOG = ["--snapshot-count=10", "--snapshot-catchup-entries=1"]


def hs256(secret, algorithm="HS256", **claims):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    body = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": algorithm, "typ": "JWT"}, claims))
    return [("token", (body + b"." + (b"" if algorithm == "none" else encode(hmac.digest(secret, body, "sha256")))).decode())]


class Login(unittest.TestCase):
    def start(self, *flags, nodes=1):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), nodes, [*FAST, *flags]))
        return self.cluster.nodes[0]

    def test_passwords(self):
        node = self.start()
        root = enable(node)
        add_user(root, "ann")
        for name, given in (("ann", ""), ("ann", password("ann") + "\0x"), ("ann", password("root")), ("nobody", "")):
            self.assertEqual(outcome(root.Authenticate, name=name, password=given), BAD_LOGIN)
        self.assertIn("exceeds 72 bytes", outcome(root.UserAdd, name="long", password="x" * 73))
        self.assertIn("not a bcrypt hash", outcome(root.UserChangePassword, name="ann", hashedPassword="eA=="))
        root.UserAdd(name="cert", options={"no_password": True})
        self.assertIn("no password user", outcome(root.Authenticate, name="cert"))

        ann = login(node, "ann")
        self.assertRegex(ann.metadata[0][1], r"^[A-Za-z]{16}\.\d+$")
        root.UserChangePassword(name="ann", password=password("ann"))
        self.assertEqual(outcome(ann.Status), BAD_TOKEN)
        root.AuthDisable()
        self.assertEqual(outcome(ann.Put, key=b"any"), "OK")
        root.AuthEnable()
        self.assertEqual(outcome(root.Status), BAD_TOKEN)

    def test_a_change_without_a_password_locks_the_account(self):
        node = self.start()
        root = enable(node)
        add_user(root, "ann")
        root.UserChangePassword(name="ann")
        for given in ("", "!", password("ann")):
            self.assertEqual(outcome(root.Authenticate, name="ann", password=given), BAD_LOGIN)
        root.UserChangePassword(name="ann", password=password("ann"))
        self.assertEqual(outcome(login(node, "ann").Status), "OK")

    def test_an_expensive_hash_blocks_neither_logins_nor_the_stop(self):
        node = self.start()
        root = enable(node)
        add_user(root, "slow")
        root.UserChangePassword(name="slow", hashedPassword=base64.b64encode(b"$2a$31$" + b"e" * 53))
        for _ in range(3):
            self.addCleanup(root.stream("Authenticate").send(name="slow", password="typo").close)
        self.assertIn("DEADLINE_EXCEEDED", outcome(Rpc(node.client, seconds=0.5).Authenticate, name="slow"))
        add_user(login(node, "root"), "ann")
        root.UserChangePassword(name="slow", password=password("slow"))
        self.assertEqual(outcome(login(node, "slow").Status), "OK")
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(), 0)

    def test_a_lagging_member(self):
        self.cluster = self.enterContext(Cluster(cairnd_from_environment(), extra=FAST))
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster.nodes if node is not leader)
        self.assertIn("root user does not exist", outcome(Rpc(leader.client).AuthEnable))
        root = enable(leader)

        late = Rpc(follower.client)
        for name in ("Range", "RangeStream", "Put"):
            late.Version()
            follower.signal(signal.SIGSTOP)
            add_user(root, name)
            call = late.stream(name, login(leader, name).metadata).send(key=f"{name}/k".encode())
            self.addCleanup(call.close)
            follower.signal(signal.SIGCONT)
            self.assertEqual(outcome(call.read), "OK")

    def test_restart_and_backup(self):
        node = self.start()
        root = enable(node)
        add_user(root, "ann")
        file = self.cluster.directory / "backup"

        def cairnctl(*arguments):
            run_program(CAIRNCTL, *arguments)

        def restore():
            cairnctl("--endpoints", node.client, "--user", "root:" + password("root"), "snapshot", "save", file)
            node.kill()
            shutil.rmtree(node.data)
            cairnctl("snapshot", "restore", file, "--data-dir", node.data, "--name", node.name,
                     "--initial-cluster", self.cluster.founders, "--initial-cluster-token", "integration",
                     "--initial-advertise-peer-urls", node.peer_url)

        for stop in (node.kill, node.kill, restore):
            old = login(node, "ann").metadata
            stop()
            node.start()
            self.cluster.wait_ready()
            self.assertEqual([outcome(Rpc(node.client, metadata).Status) for metadata in ((), old)], [NO_USER, BAD_TOKEN])
            self.assertEqual([outcome(login(node, "ann").Put, key=key) for key in (b"ann/k", b"k")], ["OK", DENIED])

    def test_the_member_still_compacts_and_raises_alarms(self):
        root = enable(self.start("--auto-compaction-retention=1s", "--quota-backend-bytes=1000000"))
        add_user(root, "ann")
        revision = root.Put(key=b"k").header.revision
        root.Put(key=b"k")
        wait_for(lambda: "compacted" in outcome(root.Range, key=b"k", revision=revision), "a compaction")
        self.assertEqual(outcome(login(self.cluster.nodes[0], "ann").Put, key=b"k", value=bytes(1_100_000)), DENIED)
        self.assertEqual(len(root.Alarm().alarms), 0)
        self.assertIn("space exceeded", outcome(login(self.cluster.nodes[0], "ann").Put, key=b"ann/k", value=bytes(1_100_000)))
        self.assertEqual(len(root.Alarm().alarms), 1)

    def test_anonymous_member_list(self):
        node = self.start("--anonymous-member-list")
        enable(node)
        self.assertEqual([outcome(Rpc(node.client).MemberList), outcome(Rpc(node.client).Status)], ["OK", NO_USER])

    def test_anonymous_lease_renewal(self):
        node = self.start("--anonymous-lease-renewal")
        anyone = Rpc(node.client)
        lease = anyone.LeaseGrant(TTL=600).ID
        anyone.Put(key=b"k", lease=lease)
        stream = anyone.stream("LeaseKeepAlive")
        self.addCleanup(stream.close)
        stream.send(ID=lease).read()
        add_user(enable(node), "ann")
        self.assertEqual(stream.send(ID=lease).read().TTL, 600)
        for rpc, error in (anyone, NO_USER), (Rpc(node.client, [("token", "old.1")]), BAD_TOKEN), (login(node, "ann"), DENIED):
            self.assertEqual(rpc.LeaseKeepAlive(ID=lease).TTL, 600)
            self.assertEqual(outcome(rpc.LeaseRevoke, ID=lease), error)
            self.assertEqual(outcome(rpc.LeaseTimeToLive, ID=lease, keys=True), error)
        self.assertEqual(outcome(anyone.MemberList), NO_USER)

    def test_doctor_names_the_flag_for_rejected_renewals(self):
        node = self.start()
        root = enable(node)
        add_user(root, "ann")
        lease = root.LeaseGrant(TTL=600).ID
        root.Put(key=b"k", lease=lease)
        self.assertEqual(outcome(login(node, "ann").LeaseKeepAlive, ID=lease), DENIED)
        self.assertEqual(outcome(Rpc(node.client).Status), NO_USER)
        self.assertNotIn("renewal", str(root.Diagnose().findings))
        self.assertEqual(outcome(Rpc(node.client).LeaseKeepAlive, ID=lease), NO_USER)
        self.assertEqual(outcome(Rpc(node.client, [("token", "old.1")]).LeaseKeepAlive, ID=lease), BAD_TOKEN)
        self.assertRegex(str(root.Diagnose().findings), r"(?s)lease-renewal-rejected.*minutes: 2\..*--anonymous-lease-renewal")

    def test_jwt(self):
        keys = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        keys.openssl("genrsa", "-out", "rsa", "2048")
        keys.openssl("rsa", "-in", "rsa", "-pubout", "-out", "public")
        public, folder = (keys.directory / "public").read_bytes(), keys.directory
        node = self.start()
        enable(node)
        claims = {"username": "root", "revision": 3, "exp": int(time.time()) + 3600}
        for options in (f"RS256,priv-key={folder}/rsa,pub-key={folder}/public", f"ES256,priv-key={folder}/ca.key",
                        f"HS256,priv-key={folder}/public"):
            node.kill()
            node.extra = ["--auth-token=jwt,ttl=10m,sign-method=" + options]
            node.start()
            self.cluster.wait_ready()
            self.assertEqual(outcome(login(node, "root").Put, key=b"k"), "OK")
            status = Rpc(node.client).Status
            self.assertEqual(outcome(status, metadata=hs256(public, **claims)), "OK" if "HS256" in options else BAD_TOKEN)
            for token in (hs256(b"wrong", **claims), hs256(b"", "none", **claims), hs256(public, **{**claims, "exp": 1}),
                          *(hs256(public, **{**claims, "revision": revision}) for revision in (0, 1, 500)),
                          *(hs256(b"x", algorithm, **claims) for algorithm in ("RS256", "ES256", "ES512", None, 7))):
                self.assertEqual(outcome(status, metadata=token), BAD_TOKEN)
        node.kill()
        for options, cause in (("none", "not supported"), ("RS256", "priv-key is missing"),
                               (f"RS256,priv-key={folder}/ca.key", "no unencrypted RSA key"),
                               (f"RS256,priv-key={folder}/absent", "No such file"),
                               (f"ES256,priv-key={keys.issue('x')[1]},pub-key={keys.file}", "does not belong")):
            node.extra = ["--auth-token=jwt,sign-method=" + options]
            self.assertIn(cause, node.start_refused()[1])

    def test_a_token_opens_no_other_copy_of_the_cluster(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "key").write_bytes(os.urandom(32))
        node = self.start()
        enable(node)
        node.kill()
        shutil.copytree(node.data, folder / "original")

        def start(flags, clone=True):
            if node.process:
                node.kill()
            if clone:
                shutil.rmtree(node.data)
                shutil.copytree(folder / "original", node.data)
            node.extra = [*FAST, *flags]
            node.start()
            self.cluster.wait_ready()

        for flags in ([], [f"--auth-token=jwt,sign-method=HS256,priv-key={folder}/key"]):
            # A clone has the original's cluster ID. Each gives root another password, at the same auth revision.
            start(flags)
            login(node, "root").UserChangePassword(name="root", password="drill")
            of_clone = [("token", Rpc(node.client).Authenticate(name="root", password="drill").token)]
            self.assertEqual(outcome(Rpc(node.client, of_clone).Put, key=b"k"), "OK")
            start(flags)
            login(node, "root").UserChangePassword(name="root", password=password("root"))
            self.assertEqual(outcome(Rpc(node.client, of_clone).Put, key=b"k"), BAD_TOKEN)

            # A restore has the original's passwords.
            original = login(node, "root")
            run_program(CAIRNCTL, "--endpoints", node.client, "--user", "root:" + password("root"), "snapshot", "save",
                        folder / "backup")
            start(flags, clone=False)
            self.assertEqual(outcome(Rpc(node.client, original.metadata).Put, key=b"k"), "OK" if flags else BAD_TOKEN)
            node.kill()
            shutil.rmtree(node.data)
            run_program(CAIRNCTL, "snapshot", "restore", folder / "backup", "--data-dir", node.data, "--name", node.name,
                        "--initial-cluster", self.cluster.founders, "--initial-cluster-token", "integration",
                        "--initial-advertise-peer-urls", node.peer_url)
            start(flags, clone=False)
            self.assertEqual(outcome(Rpc(node.client, original.metadata).Put, key=b"k"), BAD_TOKEN)

    def test_a_logout_ends_one_token_on_all_members(self):
        node = self.start(nodes=3)
        ended, other = enable(node), login(node, "root")
        wait_for(lambda: node.metric("cairn_failure_tolerance") == 1, "streams to both peers")
        self.assertTrue(ended.Logout().ended)
        for member in self.cluster.nodes:
            Rpc(member.client, other.metadata).Range(key=b"k")  # It has applied the logout.
            self.assertEqual(outcome(Rpc(member.client, ended.metadata).Range, key=b"k"), BAD_TOKEN)

    def test_a_logout_ends_the_streams_of_its_token(self):
        node = self.start()
        ended, other = enable(node), login(node, "root")
        lease, session = other.LeaseGrant(TTL=600).ID, other.Open().id
        watch, quiet, kept = (rpc.stream("Watch").send(create_request={"key": key})
                              for rpc, key in ((ended, b"k"), (ended, b"quiet"), (other, b"k")))
        renewals = ended.stream("LeaseKeepAlive").send(ID=lease)
        pipeline = ended.stream("Pipeline").send(session=session, first=1, commands=[{"request_put": {"key": b"p"}}])
        for stream in (watch, quiet, kept, renewals, pipeline):
            self.addCleanup(stream.close)
            stream.read()
        ended.Logout()
        other.Put(key=b"k")
        self.assertEqual(len(kept.read().events), 1)
        for stream in (watch, quiet):
            self.assertIn("log in and watch again", outcome(stream.read))
        self.assertEqual(outcome(renewals.send(ID=lease).read), BAD_TOKEN)
        self.assertEqual(outcome(pipeline.send(first=2, commands=[{"request_put": {"key": b"late"}}]).read), BAD_TOKEN)
        self.assertEqual(other.Range(key=b"late").count, 0)

    def test_a_repeated_wrong_password_needs_no_new_hash(self):
        node = self.start("--bcrypt-cost=11")
        root = enable(node)
        for name in ("root", "nobody"):
            def cost_of(passwords, name=name):
                before = cpu_seconds(node)
                for each in passwords:
                    self.assertEqual(outcome(root.Authenticate, name=name, password=each), BAD_LOGIN)
                return cpu_seconds(node) - before
            guesses = cost_of(["a", "b", "c", "old"])
            self.assertLess(cost_of(["old"] * 12), guesses, name)

    def test_a_member_that_skips_a_logout_with_a_snapshot_rejects_the_token(self):
        cluster = self.cluster = Cluster(cairnd_from_environment(), extra=[*FAST, *SHORT_LOG])
        proxies = self.enterContext(contextlib.closing(PeerProxies(cluster)))
        leader = self.enterContext(cluster).leader()
        behind = cluster.nodes[cluster.nodes.index(leader) - 1]
        ended, other = enable(leader), login(leader, "root")
        stale = Rpc(behind.client, ended.metadata)
        stale.Range(key=b"k")
        proxies.dropped = {pair for node in cluster.nodes for pair in ((node, behind), (behind, node))}
        wait_for(lambda: leader.metric("cairn_failure_tolerance") == 0, "the leader to lose the member")
        ended.Logout()
        points = leader.metric("cairn_raft_snapshot_points_total")
        wait_for(lambda: other.Put(key=b"k") and leader.metric("cairn_raft_snapshot_points_total") > points + 3, "a cut log", 90)
        proxies.dropped = set()
        wait_for(lambda: behind.metric("cairn_raft_snapshots_installed_total"), "a snapshot", 60)
        cluster.wait_ready()
        self.assertEqual(outcome(stale.Put, key=b"k"), BAD_TOKEN)

    def test_a_certificate_without_a_common_name_is_the_user_of_its_only_uri(self):
        cluster = self.cluster = self.enterContext(TlsCluster(nodes=1, extra=FAST, client_name="root"))
        node, uri = cluster.nodes[0], "spiffe://example.org/web"
        add_user(enable(node, client_files(cluster)), uri)
        for name, uris, expected in ((None, [uri], "OK"), ("other", [uri], DENIED), (None, [uri, "spiffe://b"], DENIED),
                                     (None, ["root"], DENIED)):
            rpc = Rpc(node.client, files=(cluster.ca, *cluster.authority.issue(name, uris=uris)))
            self.assertEqual(outcome(rpc.Put, key=f"{uri}/k".encode()), expected, (name, uris))

    def test_certificates(self):
        cluster = self.cluster = self.enterContext(TlsCluster(nodes=1, extra=FAST, client_name="root"))
        node, files = cluster.nodes[0], client_files(cluster)
        root = Rpc(node.client, files=files)
        ann, unknown, nameless = (Rpc(node.client, files=(cluster.ca, *cluster.authority.issue(name)))
                                  for name in ("ann", "unknown", None))
        watch = ann.stream("Watch").send(create_request=prefix("ann"))
        self.addCleanup(watch.close)
        watch.read()
        add_user(root, "ann")
        enable(node, files)
        self.assertEqual([outcome(rpc.Put, key=b"ann/k") for rpc in (ann, unknown, nameless)], ["OK", DENIED, DENIED])
        self.assertEqual(len(watch.read().events), 1, "a watch from before auth was enabled goes on")
        self.assertEqual([outcome(rpc.Put, key=b"k") for rpc in (root, ann, login(node, "ann", files))], ["OK", DENIED, DENIED])
        gateway = http.client.HTTPSConnection(node.client, timeout=30, context=node.context)
        self.addCleanup(gateway.close)
        gateway.request("POST", "/v3/kv/range", '{"key":"aw=="}')
        self.assertIn(b"user name is empty", gateway.getresponse().read())

    def test_audit_log(self):
        path = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "audit")
        node = self.start("--audit-log", path, "--log-level=debug")
        root = enable(node)
        odd = 'a"\n\x1b'
        add_user(root, odd)
        user = login(node, odd)
        outcome(user.Put, key=b"k")
        user.Range(**prefix(odd))
        outcome(root.Authenticate, name="root", password=password("guess"))
        outcome(root.MemberRemove, ID=7)
        self.assertEqual(node.metric("cairn_auth_denials_total"), 2)
        node.signal(signal.SIGTERM)
        node.wait()
        with open(path) as file:
            text = file.read()
        records = [json.loads(line) for line in text.splitlines()]
        self.assertEqual([(each["method"].split("/")[2], each["user"], each["result"]) for each in records[6:]],
                         [("UserGrantRole", "root", "ok"), ("Put", odd, "denied"), ("Authenticate", "", "denied"),
                          ("MemberRemove", "root", "error")])
        self.assertEqual(records[3]["request"], {"name": odd})
        self.assertRegex(records[3]["address"], r"^127\.0\.0\.1:\d+$")
        self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)
        for written in (text.encode(), *(file.read_bytes() for file in self.cluster.directory.rglob("*") if file.is_file())):
            for secret in ("secret-of", root.metadata[0][1][:16]):
                self.assertFalse(secret.encode() in written, secret)


if __name__ == "__main__":
    suite.main()
