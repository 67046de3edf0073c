"""What a user may do, through every RPC that reaches keys."""
# ctest: TIER default SECONDS 10

import base64
import hashlib
import http.client
import json
import unittest

from harness import suite
from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.ctl import ctl
from harness.rpc import METHODS, Rpc, outcome
from harness.users import BAD_TOKEN, DENIED, FAST, NO_USER, add_user, enable, login, password, prefix

SECRET = {"key": b"secret"}
DENIED_INSIDE = "UNKNOWN etcdserver: permission denied"
WATCH_DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"


class Permissions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(cairnd_from_environment(), nodes=1, extra=FAST))
        cls.node = cls.cluster.nodes[0]
        cls.root = enable(cls.node)
        cls.root.Put(**SECRET, value=b"kept")

    def tearDown(self):
        self.assertEqual([kv.value for kv in self.root.Range(**SECRET).kvs], [b"kept"])

    def user(self, name, access="READWRITE"):
        add_user(self.root, name, access)
        return login(self.node, name)

    def stream(self, rpc, name):
        stream = rpc.stream(name)
        self.addCleanup(stream.close)
        return stream

    def test_every_method_needs_a_user(self):
        for rpc, error in ((Rpc(self.node.client), NO_USER), (Rpc(self.node.client, [("token", "a" * 16 + ".1")]), BAD_TOKEN)):
            for name in METHODS.keys() - {"Authenticate", "AuthStatus", "Version", "Watch", "Make", "Join"}:
                self.assertEqual(outcome(getattr(rpc, name)), error, name)
            refusal = rpc.Watch(create_request=SECRET)
            self.assertEqual((refusal.created, refusal.canceled, refusal.watch_id), (True, True, -1))
            self.assertTrue(refusal.cancel_reason.endswith(" desc = " + error.split(" ", 1)[1]), refusal)
            self.assertTrue(rpc.AuthStatus().enabled)

    def test_administration_needs_root(self):
        user = self.user("plain")
        names = [name for name in METHODS if name.startswith(("User", "Role", "Hash", "Member")) and name != "MemberList"]
        for name in names + "AuthEnable AuthDisable Compact Defragment Snapshot MoveLeader Downgrade Replace Digest".split():
            self.assertEqual(outcome(getattr(user, name)), DENIED, name)
        self.assertEqual(outcome(user.Alarm, action="ACTIVATE", alarm="NOSPACE"), DENIED)
        self.assertEqual([outcome(call) for call in (user.Alarm, user.Status, user.MemberList)], ["OK"] * 3)
        self.assertEqual(user.UserGet(name="plain").roles, ["plain"])
        self.assertEqual(user.RoleGet(role="plain").perm[0].key, b"plain/")

    def allowed_beyond_a_plain_user(self, name, **permission):
        plain, user = self.user(f"without-{name}"), self.user(name)
        self.root.RoleGrantPermission(name=name, perm={"permType": "READWRITE", **permission})
        self.assertEqual(outcome(user.Alarm, action="ACTIVATE", alarm="NOSPACE"), DENIED)
        for call in (user.Range, user.Put, user.DeleteRange, user.Changes):
            self.assertEqual(outcome(call, **SECRET), DENIED)
        calls = {method: {} for method in METHODS.keys() - {"Logout", "Watch", "Lock", "Campaign", "Observe", "Pipeline"}}
        calls["Alarm"] = {"action": "DEACTIVATE", "alarm": "NOSPACE"}
        denied = [method for method, fields in calls.items() if outcome(getattr(plain, method), **fields) == DENIED]
        return {method for method in denied if outcome(getattr(user, method), **calls[method]) != DENIED}

    def test_each_right_allows_only_its_methods(self):
        self.assertEqual(self.allowed_beyond_a_plain_user("job", key=b"cairn:right:backup"), {"Snapshot"})
        self.assertEqual(self.allowed_beyond_a_plain_user("pager", key=b"cairn:right:on-call"),
                         {"Alarm", "Defragment", "Digest", "MoveLeader", "SlowRequests"})

    def test_a_range_gives_no_right(self):
        for name, key in (("wide", b"c"), ("begins", b"cairn:right:backup")):
            self.assertEqual(self.allowed_beyond_a_plain_user(name, key=key, range_end=b"d"), set())

    def test_the_person_on_call_checks_members_without_their_digests(self):
        user = self.user("checker")
        self.root.RoleGrantPermission(name="checker", perm={"key": b"cairn:right:on-call"})
        blinded = user.Digest()
        plain = self.root.Digest(index=blinded.index).digest
        self.assertEqual(blinded.digest.to_bytes(8), hashlib.sha256(plain.to_bytes(8)).digest()[:8])
        self.assertIn(b"as the others", ctl(self.node.client, f"--user=checker:{password('checker')}", "check"))

    def test_the_person_on_call_disarms_an_alarm(self):
        user = self.user("nights")
        self.root.RoleGrantPermission(name="nights", perm={"key": b"cairn:right:on-call"})
        self.root.Alarm(action="ACTIVATE", alarm="NOSPACE", memberID=1)
        user.Alarm(action="DEACTIVATE", alarm="NOSPACE", memberID=1)
        self.assertEqual(list(user.Alarm().alarms), [])
        self.root.UserRevokeRole(name="nights", role="nights")
        self.assertEqual(outcome(user.Defragment), DENIED)

    def test_reads(self):
        user = self.user("reader", "READ")
        for call in (user.Range, user.RangeStream):
            for serializable in (False, True):
                self.assertEqual(outcome(call, **prefix("reader"), serializable=serializable), "OK")
                self.assertEqual(outcome(call, **SECRET, serializable=serializable), DENIED)
            self.assertEqual(outcome(call, key=b"reader/", range_end=b"\0", count_only=True), DENIED)
        self.assertEqual(outcome(user.Txn, success=[{"request_range": prefix("reader")}]), "OK")
        self.assertEqual(outcome(user.Put, key=b"reader/k"), DENIED)

    def test_transactions(self):
        user = self.user("txn")
        own = [{"request_put": {"key": b"txn/k"}}]
        parts = [{"compare": [SECRET]}] + [{"failure": [{f"request_{op}": SECRET}]} for op in ("range", "put", "delete_range")]
        for part in parts:
            for request in (part, {**part, "success": own}, {"success": [{"request_txn": part}, *own]}):
                self.assertEqual(outcome(user.Txn, **request), DENIED, request)
        self.assertEqual(user.Range(**prefix("txn")).count, 0)
        self.assertEqual(outcome(user.Txn, success=[{"request_txn": {"success": own}}]), "OK")

    def test_prev_kv_needs_read(self):
        user = self.user("writer", "WRITE")
        for call in (user.Put, user.DeleteRange):
            self.assertEqual(outcome(call, key=b"writer/k"), "OK")
            self.assertEqual(outcome(call, key=b"writer/k", prev_kv=True), DENIED)

    def test_keys_reached_through_a_lease(self):
        user = self.user("lessee")
        lease = user.LeaseGrant(TTL=600).ID
        put = {"key": b"lessee/k", "lease": lease}
        calls = [(user.Put, put), (user.Txn, {"failure": [{"request_put": put}]}), (user.LeaseKeepAlive, {"ID": lease}),
                 (user.LeaseTimeToLive, {"ID": lease, "keys": True})]
        self.assertEqual({outcome(call, **fields) for call, fields in calls}, {"OK"})
        self.root.Put(key=b"other", lease=lease)
        for call, fields in [*calls, (user.LeaseRevoke, {"ID": lease}), (user.LeaseLeases, {})]:
            self.assertEqual(outcome(call, **fields), DENIED, fields)
        self.assertEqual(user.LeaseTimeToLive(ID=lease).grantedTTL, 600)
        self.root.DeleteRange(key=b"other")
        self.assertEqual(outcome(user.LeaseRevoke, ID=lease), "OK")

    def test_a_watch_ends_with_its_permission(self):
        stream = self.stream(self.user("watcher"), "Watch")
        self.assertEqual(stream.send(create_request=SECRET).read().cancel_reason, WATCH_DENIED)
        for then_write in (False, *[True] * 5):
            watch_id = stream.send(create_request=prefix("watcher")).read().watch_id
            self.root.Put(key=b"watcher/before")
            self.assertEqual(stream.read().events[0].kv.key, b"watcher/before")
            self.root.UserRevokeRole(name="watcher", role="watcher")
            if then_write:
                self.root.Put(key=b"watcher/after")
            end = stream.read()
            self.assertEqual((end.watch_id, end.canceled, end.cancel_reason, len(end.events)), (watch_id, True, WATCH_DENIED, 0))
            self.root.UserGrantRole(user="watcher", role="watcher")

    def test_locks_and_elections(self):
        user = self.user("voter")
        foreign = self.root.Campaign(name=b"foreign").leader
        for call, fields in ((user.Lock, {"name": b"foreign"}), (user.Campaign, {"name": b"foreign"}), (user.Unlock, SECRET),
                             (user.Observe, {"name": b"foreign"}), (user.Proclaim, {"leader": foreign}),
                             (user.Resign, {"leader": foreign})):
            self.assertEqual(outcome(call, **fields), DENIED_INSIDE, fields)
        self.assertEqual(outcome(user.Leader, name=b"foreign"), DENIED)
        user.Unlock(key=user.Lock(name=b"voter").key)
        user.Proclaim(leader=user.Campaign(name=b"voter").leader, value=b"v")
        self.assertEqual(user.Leader(name=b"voter").kv.value, b"v")

        observer, waiter = (self.stream(user, name).send(name=b"voter") for name in ("Observe", "Campaign"))
        observer.read()
        wait_for(lambda: self.root.Range(**prefix("voter")).count == 2, "the second candidate")
        newest = max(self.root.Range(**prefix("voter")).kvs, key=lambda kv: kv.create_revision)
        self.root.Put(key=b"attached", lease=newest.lease)
        self.root.RoleDelete(role="voter")
        self.assertEqual(outcome(observer.read), DENIED)
        self.assertIn(outcome(waiter.read), (DENIED, DENIED_INSIDE))
        self.assertEqual(self.root.Range(**prefix("voter")).count, 1)
        self.assertEqual(self.root.Range(key=b"attached").count, 1)

    def test_a_session_belongs_to_its_user(self):
        owner, other = self.user("owner"), self.user("stranger")
        owner.Put(key=b"owner/k", value=b"private")
        session = owner.Open().id
        request = {"metadata": [("cairn-session", str(session)), ("cairn-sequence", "1")], "key": b"owner/k", "prev_kv": True}
        self.assertEqual([owner.Put(**request).prev_kv.value for _ in range(2)], [b"private"] * 2)
        self.root.UserDelete(name="owner")
        self.root.RoleDelete(role="owner")
        for user in (other, self.user("owner")):
            for call, fields in ((user.Put, request), (user.Close, {"id": session}), (user.KeepAlive, {"id": session}),
                                 (user.Pipeline, {"session": session, "first": 1, "commands": [{"request_put": SECRET}]})):
                self.assertIn("no such session", outcome(call, **fields))

    def test_pipeline(self):
        user = self.user("piper")
        stream, session = self.stream(user, "Pipeline"), user.Open().id

        def put(first, key):
            return stream.send(session=session, first=first, commands=[{"request_put": {"key": key}}]).read().answers[0].code
        self.assertEqual([put(1, b"secret"), put(2, b"piper/k")], [7, 0])
        self.root.UserChangePassword(name="piper", password="new")
        self.assertEqual(outcome(put, first=3, key=b"piper/late"), BAD_TOKEN)
        self.assertEqual(self.root.Range(**prefix("piper")).count, 1)

    def test_http(self):
        token = self.user("web").metadata[0][1]
        for key, header, status in ((b"web/k", token, 200), (b"web/k", "Bearer " + token, 200), (b"secret", token, 403),
                                    (b"web/k", "", 400), (b"web/k", "x", 401)):
            connection = http.client.HTTPConnection(self.node.client, timeout=30)
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/kv/put", json.dumps({"key": base64.b64encode(key).decode()}),
                               {"Authorization": header})
            self.assertEqual(connection.getresponse().status, status)
        for path in ("/health", "/readyz", "/livez/serializable_read", "/metrics", "/version"):
            self.assertEqual(http_get(self.node.client, path)[0], 200)

    def test_peer_port(self):
        peer = Rpc(self.node.peer)
        add = {"peerURLs": [self.cluster.new_node("extra").peer_url], "isLearner": True}
        self.user("nonroot")
        self.assertEqual({outcome(peer.Status), outcome(peer.MemberList), outcome(peer.Make, add=add)}, {NO_USER})
        self.assertEqual(outcome(peer.Make, add=add, user=b"nonroot"), DENIED)
        self.assertIn("UNIMPLEMENTED", outcome(peer.Range, **SECRET))
        self.root.MemberAdd(**add)
        self.assertIn("supports only 1: upgrade it", outcome(peer.Join, peer_urls=add["peerURLs"]))
        wait_for(lambda: "can bypass authentication" in self.node.log_text(), "the warning about the plain peer port")


if __name__ == "__main__":
    suite.main()
