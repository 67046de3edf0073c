"""Debian's python3-etcd3gw, unchanged: etcd's API as JSON over HTTP/1.1 on the client port; and what it is on the wire."""

import base64
import contextlib
import json
import queue
import re
import time

import etcd3gw
import requests
from etcd3gw import exceptions
from etcd3gw.lease import Lease
from etcd3gw.watch import Watcher

from bench import wait_for
from checks import Checks, Context, contains, equal, matches, true
from harness.pki import client_files

check = Checks()

EVENT_SECONDS = 20


class Gateway(Context):
    """A client of this gateway for each node; `client` is the first node's."""

    @property
    def clients(self):
        return self.bench.kept("gateway clients", self._connect)

    @property
    def tls(self):
        """Options for a call of `requests`."""
        files = client_files(self.cluster)
        return {"verify": files[0], "cert": files[1:]} if files else {}

    @property
    def headers(self):
        """With a token, if the cluster has auth enabled."""
        def log_in():
            answer = requests.post(f"{self.url(self.cluster.nodes[0].client)}/v3/auth/authenticate",
                                   json=dict(zip(("name", "password"), self.bench.login)), timeout=10, **self.tls)
            return {"Authorization": answer.json()["token"]}
        return self.bench.kept("gateway token", log_in) if self.bench.login else {}

    def new_client(self, make, **options):
        files = client_files(self.cluster)
        if files is None:
            return make(**options)
        client = make(protocol="https", ca_cert=files[0], cert_cert=files[1], cert_key=files[2], **options)
        client.session.trust_env = False  # REQUESTS_CA_BUNDLE would override ca_cert.
        client.session.headers.update(self.headers)
        return client

    def _connect(self):
        clients = []
        for node in self.cluster.nodes:
            host, port = node.client.split(":")
            # Its default path is that of etcd before 3.4; a check of its own is about that one.
            clients.append(self.new_client(etcd3gw.Etcd3Client, host=host, port=int(port), api_path="/v3/", timeout=10))
            # Its watches would wait for ever where there is no gateway.
            clients[-1].get("any")
        return clients

    @property
    def client(self):
        return self.clients[0]

    def post(self, path, body, node=0):
        """A request by hand: HTTP status and JSON. `body` is sent as it is if it is text."""
        client = self.clients[node]
        text = body if isinstance(body, str) else json.dumps(body)
        answer = requests.post(self.url(f"{client.host}:{client.port}{path}"), data=text, headers=self.headers, timeout=10,
                               **self.tls)
        return answer.status_code, answer.json()

    def answer(self, path, body, node=0):
        """The JSON of a request that is to succeed."""
        status, found = self.post(path, body, node)
        equal((status, found), (200, found))
        return found

    def names(self, node=0):
        return [meta["key"].decode()[len(self.prefix):] for _, meta in self.clients[node].get_prefix(self.prefix)]

    def revision(self):
        return int(self.answer("/v3/kv/range", {"key": encoded(self.key("nothing"))})["header"]["revision"])

    def lease(self, ttl):
        """A lease; it ends with the check, so that its keys do not go in the middle of another."""
        lease = self.client.lease(ttl=ttl)

        def end():
            with contextlib.suppress(exceptions.Etcd3Exception):  # It has ended.
                lease.revoke()
        self.stack.callback(end)
        return lease

    def watch(self, name, node=0, **options):
        """The events of a watch of one key, or of a range with range_end; it is created when this returns."""
        events = queue.Queue()
        watcher = Watcher(self.clients[node], self.key(name), events.put, **options)
        self.stack.callback(watcher.stop)
        return events


def encoded(text):
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


def next_events(events, count):
    """(kind, key, value) of the next events; JSON has no kind for a put."""
    found = [events.get(timeout=EVENT_SECONDS) for _ in range(count)]
    return [(event.get("type", "PUT"), event["kv"]["key"], event["kv"].get("value")) for event in found]


def refusal(kind, call, *arguments):
    """The JSON with which a call is refused, by an exception of exactly that kind."""
    try:
        answer = call(*arguments)
    except exceptions.Etcd3Exception as error:
        equal(type(error), kind)
        return json.loads(error.detail_text)
    raise AssertionError(f"it is not refused: {answer}")


# --- keys ---

@check("put and get", "gateway")
def _(t):
    equal((t.client.put(t.key("a"), "1"), t.client.get(t.key("a"))), (True, [b"1"]))


@check("get of a missing key is an empty list", "gateway")
def _(t):
    equal(t.client.get(t.key("none")), [])


@check("get gives 64-bit numbers as strings, and the names of the protocol", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    revision = str(t.revision())
    [(value, meta)] = t.client.get(t.key("a"), metadata=True)
    equal((value, meta), (b"1", {"key": t.key("a").encode(), "create_revision": revision, "mod_revision": revision, "version": "1"}))


@check("keys and values are any bytes, zeros too", "gateway")
def _(t):
    key, value = t.prefix.encode() + bytes(range(256)), bytes(reversed(range(256)))
    t.client.put(key, value)
    equal([(value, meta["key"]) for value, meta in t.client.get_prefix(t.prefix)], [(value, key)])


@check("an empty value is a key all the same", "gateway")
def _(t):
    t.client.put(t.key("a"), "")
    equal(t.client.get(t.key("a")), [b""])


@check("get_prefix sorts by each field, up and down", "gateway")
def _(t):
    for name, value in (("b", "-"), ("a", "-"), ("c", "-"), ("c", "1"), ("b", "3"), ("a", "2")):
        t.client.put(t.key(name), value)
    for target, letters in (("key", "abc"), ("create", "bac"), ("mod", "cba"), ("value", "cab")):
        for order, expected in (("ascend", letters), ("descend", letters[::-1])):
            found = t.client.get_prefix(t.prefix, sort_order=order, sort_target=target)
            equal((target, order, "".join(meta["key"].decode()[-1] for _, meta in found)), (target, order, expected))


@check("get takes the further fields of a range: end, limit, revision, keys only, count only", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    first = t.revision()
    for name in "abc":
        t.client.put(t.key(name), "2")
    end = encoded(t.key("c"))
    equal(t.client.get(t.key("a"), range_end=end), [b"2", b"2"])
    equal(t.client.get(t.key("a"), range_end=end, limit=1), [b"2"])
    equal(t.client.get(t.key("a"), range_end=end, revision=first), [b"1"])
    equal(t.client.get(t.key("a"), range_end=end, keys_only=True), [b"", b""])
    equal(t.client.get(t.key("a"), range_end=end, count_only=True), [])


@check("get_all has every key", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    # The client encodes its first key twice, so it asks for every key from "AA==" on.
    true(t.key("a").encode() in [meta["key"] for _, meta in t.client.get_all(sort_order="ascend")], "the key is missing")


@check("delete says whether there was something; delete_prefix too", "gateway")
def _(t):
    for name in "abc":
        t.client.put(t.key(name), "1")
    equal((t.client.delete(t.key("a")), t.client.delete(t.key("a"))), (True, False))
    equal((t.client.delete_prefix(t.prefix), t.client.delete_prefix(t.prefix), t.names()), (True, False, []))


@check("create writes once, replace is a compare and swap", "gateway")
def _(t):
    equal((t.client.create(t.key("a"), "1"), t.client.create(t.key("a"), "2")), (True, False))
    equal((t.client.replace(t.key("a"), "1", "3"), t.client.replace(t.key("a"), "1", "4")), (True, False))
    equal(t.client.get(t.key("a")), [b"3"])


@check("a transaction answers for each operation of the branch that it took", "gateway")
def _(t):
    a, b = encoded(t.key("a")), encoded(t.key("b"))
    t.client.put(t.key("a"), "1")
    transaction = {
        "compare": [{"key": a, "target": "VALUE", "result": "EQUAL", "value": encoded("1")}],
        "success": [{"request_put": {"key": b, "value": encoded("2"), "prev_kv": True}}, {"request_range": {"key": b}}],
        "failure": [{"request_delete_range": {"key": a, "prev_kv": True}}],
    }
    answer = t.client.transaction(transaction)
    equal((answer["succeeded"], [sorted(part) for part in answer["responses"]]), (True, [["response_put"], ["response_range"]]))
    equal(answer["responses"][1]["response_range"]["kvs"][0]["value"], encoded("2"))
    t.client.put(t.key("a"), "3")
    answer = t.client.transaction(transaction)
    equal(("succeeded" in answer, answer["responses"][0]["response_delete_range"]["deleted"]), (False, "1"))


@check("every member's gateway reads at once what another one's wrote", "gateway")
def _(t):
    for number, writer in enumerate(t.clients):
        writer.put(t.key("a"), str(number))
        equal([reader.get(t.key("a")) for reader in t.clients], [[str(number).encode()]] * 3)


@check("compaction refuses older reads", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    first = t.revision()
    t.client.put(t.key("a"), "2")
    t.answer("/v3/kv/compaction", {"revision": str(first + 1), "physical": True})
    status, answer = t.post("/v3/kv/range", {"key": encoded(t.key("a")), "revision": first})
    equal((status, answer["code"], answer["message"]), (400, 11, "etcdserver: mvcc: required revision has been compacted"))


# --- watches ---

@check("a watch sees puts and deletes that come after it was created, wherever they are made", "gateway")
def _(t):
    events = t.watch("a")
    t.clients[1].put(t.key("a"), "1")
    t.clients[2].delete(t.key("a"))
    a = t.key("a").encode()
    equal(next_events(events, 2), [("PUT", a, b"1"), ("DELETE", a, None)])


@check("a watch of a range from a revision sees the history, with previous values", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    first = t.revision()
    t.client.put(t.key("a"), "2")
    events = t.watch("a", range_end=t.key("c"), start_revision=first, prev_kv=True)
    equal(next_events(events, 1), [("PUT", t.key("a").encode(), b"1")])
    event = events.get(timeout=EVENT_SECONDS)
    equal((event["kv"]["value"], event["prev_kv"]["value"]), (b"2", encoded("1")))


@check("a watch filters what it was told to", "gateway")
def _(t):
    events = t.watch("a", filters=["NOPUT"])
    t.client.put(t.key("a"), "1")
    t.client.delete(t.key("a"))
    equal(next_events(events, 1), [("DELETE", t.key("a").encode(), None)])


@check("the client's iterator of a watch, and its end", "gateway")
def _(t):
    events, cancel = t.client.watch_prefix(t.prefix)
    t.client.put(t.key("a"), "1")
    equal(next(events)["kv"]["value"], b"1")
    cancel()
    equal(list(events), [])


@check("watch_once gives the first event, and gives up in time when there is none", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    equal(t.client.watch_once(t.key("a"), timeout=EVENT_SECONDS, start_revision=t.revision())["kv"]["value"], b"1")
    try:
        t.client.watch_once(t.key("none"), timeout=0.2)
    except exceptions.WatchTimedOut:
        return
    raise AssertionError("there was an event")


@check("a watch on the wire: one JSON object a line, each in a result, the first of them says created", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    first = t.revision()
    body = {"create_request": {"key": encoded(t.key("a")), "start_revision": str(first)}}
    with requests.post(f"{t.url(t.cluster.nodes[0].client)}/v3/watch", json=body, stream=True, headers=t.headers, timeout=10,
                       **t.tls) as answer:
        equal((answer.status_code, answer.headers["Content-Type"]), (200, "application/json"))
        lines = answer.iter_lines(chunk_size=1)
        created, event = json.loads(next(lines))["result"], json.loads(next(lines))["result"]
    equal((created["created"], "watch_id" in created), (True, False))
    equal(event["events"], [{"kv": {"key": encoded(t.key("a")), "create_revision": str(first), "mod_revision": str(first),
                                    "version": "1", "value": encoded("1")}}])


# --- leases ---

@check("a lease is granted, and says how long it has", "gateway", "lease")
def _(t):
    lease = t.lease(ttl=60)
    true(lease.id > 0 and 50 <= lease.ttl() <= 60, f"{lease.id}: {lease.ttl()} s remain")


@check("a lease knows its keys; a put without it detaches them", "gateway", "lease")
def _(t):
    lease = t.lease(ttl=60)
    for name in "ab":
        t.client.put(t.key(name), "1", lease=lease)
    equal(sorted(lease.keys()), [t.key("a").encode(), t.key("b").encode()])
    t.client.put(t.key("a"), "1")
    equal(lease.keys(), [t.key("b").encode()])


@check("a key is created with a lease", "gateway", "lease")
def _(t):
    lease = t.lease(ttl=60)
    equal(t.client.create(t.key("a"), "1", lease=lease), True)
    equal(t.client.get(t.key("a"), metadata=True)[0][1]["lease"], str(lease.id))


@check("refresh sets the time back, at every member", "gateway", "lease")
def _(t):
    lease = t.lease(ttl=60)
    wait_for(lambda: lease.ttl() < 59, "some of the time to pass")
    began = time.monotonic()
    for client in t.clients:
        equal(Lease(lease.id, client).refresh(), 60)
    true(lease.ttl() >= 59 - int(time.monotonic() - began), f"{lease.ttl()} s remain")


@check("an unknown lease: refresh has no time, time to live is -1, revoke is refused", "gateway", "lease")
def _(t):
    lease = Lease(4712, t.client)
    equal((lease.refresh(), lease.ttl(), lease.keys()), (-1, -1, []))
    answer = refusal(exceptions.Etcd3Exception, lease.revoke)
    equal((answer["code"], answer["message"]), (5, "etcdserver: requested lease not found"))


@check("revoke deletes the keys, and a watch sees it", "gateway", "lease")
def _(t):
    lease = t.lease(ttl=60)
    t.client.put(t.key("a"), "1", lease=lease)
    events = t.watch("a")
    equal(lease.revoke(), True)
    equal(next_events(events, 1), [("DELETE", t.key("a").encode(), None)])
    equal(t.names(), [])


@check("an expired lease takes its keys with it, not before its time; a watch sees it", "gateway", "lease")
def _(t):
    events = t.watch("a", node=1)
    began = time.monotonic()
    lease = t.lease(ttl=2)
    t.client.put(t.key("a"), "1", lease=lease)
    equal([kind for kind, _, _ in next_events(events, 2)], ["PUT", "DELETE"])
    true(time.monotonic() - began >= 2, "it expired early")
    equal((lease.ttl(), t.names()), (-1, []))


@check("leases are listed", "gateway", "lease")
def _(t):
    lease = t.lease(ttl=60)
    contains(t.answer("/v3/lease/leases", {})["leases"], {"ID": str(lease.id)})


@check("a lease that exists is refused as a precondition that failed", "gateway", "lease")
def _(t):
    lease = t.lease(ttl=60)
    status, answer = t.post("/v3/lease/grant", {"TTL": 60, "ID": str(lease.id)})
    equal((status, answer["code"], answer["message"]),
          (t.difference("HTTP status of FailedPrecondition"), 9, "etcdserver: lease already exists"))


# --- locks and elections ---

@check("a lock is held by one; the next gets it when it is released", "gateway", "lease")
def _(t):
    first, second = t.clients[0].lock(t.key("l"), ttl=60), t.clients[1].lock(t.key("l"), ttl=60)
    equal((first.acquire(), first.is_acquired(), second.acquire(), second.is_acquired()), (True, True, False, False))
    equal(first.refresh(), 60)
    equal((first.release(), second.acquire(), second.release()), (True, True, True))


@check("a lock that is not refreshed is free when its lease ends", "gateway", "lease")
def _(t):
    t.clients[0].lock(t.key("l"), ttl=2).acquire()
    second = t.clients[1].lock(t.key("l"), ttl=60)
    wait_for(second.acquire, "the lock")


@check("the lock service, as JSON", "gateway", "lock service", "lease")
def _(t):
    lease = t.lease(ttl=60)
    key = t.answer("/v3/lock/lock", {"name": encoded(t.key("l")), "lease": str(lease.id)})["key"]
    equal(key, encoded(f"{t.key('l')}/{lease.id:x}"))
    t.answer("/v3/lock/unlock", {"key": key}, node=1)
    equal(t.names(), [])


@check("the election service, as JSON", "gateway", "election service", "lease")
def _(t):
    name, lease = encoded(t.key("e")), t.lease(ttl=60)
    leader = t.answer("/v3/election/campaign", {"name": name, "lease": str(lease.id), "value": encoded("one")})["leader"]
    equal((leader["name"], leader["key"], leader["lease"]), (name, encoded(f"{t.key('e')}/{lease.id:x}"), str(lease.id)))
    t.answer("/v3/election/proclaim", {"leader": leader, "value": encoded("two")}, node=1)
    equal(t.answer("/v3/election/leader", {"name": name}, node=2)["kv"]["value"], encoded("two"))
    t.answer("/v3/election/resign", {"leader": leader})
    status, answer = t.post("/v3/election/leader", {"name": name})
    equal((status, answer["code"], answer["message"]), (500, 2, "election: no leader"))


# --- the cluster ---

@check("status names a leader that is a member, a version of three numbers, and a size", "gateway")
def _(t):
    status = t.client.status()
    true(status["leader"] in [member["ID"] for member in t.client.members()], f"{status}")
    matches(re.compile(r"\d+\.\d+\.\d+"), status["version"])
    true(int(status["dbSize"]) > 0 and int(status["raftIndex"]) > 0 and int(status["raftTerm"]) > 0, f"{status}")


@check("members are those that were started, with their URLs", "gateway")
def _(t):
    equal(sorted((member["name"], member["peerURLs"], member["clientURLs"]) for member in t.client.members()),
          [(node.name, [node.peer_url], [t.url(node.client)]) for node in t.cluster.nodes])


@check("alarms, hash and defragment answer", "gateway")
def _(t):
    equal("alarms" in t.answer("/v3/maintenance/alarm", {"action": "GET", "alarm": "NONE"}), False)
    true(isinstance(t.answer("/v3/maintenance/hash", {})["hash"], int), "a 32-bit number is a number")
    t.answer("/v3/maintenance/defragment", {})


# --- on the wire ---

@check("requests take both spellings of a field, numbers as numbers or strings, enums by name or number, and what they do not know",
       "gateway")
def _(t):
    for name in "ab":
        t.client.put(t.key(name), "1")
    key, end = encoded(t.prefix), encoded(t.prefix[:-1] + "0")
    for body in ({"range_end": end, "limit": 1, "sort_order": "DESCEND", "sort_target": "KEY", "keys_only": True},
                 {"rangeEnd": end, "limit": "1", "sortOrder": 2, "sortTarget": 0, "keysOnly": True, "something": {"new": [1]}}):
        answer = t.answer("/v3/kv/range", {"key": key, **body})
        equal(([kv["key"] for kv in answer["kvs"]], answer["more"], answer["count"]), ([encoded(t.key("b"))], True, "2"))


@check("answers leave out what is zero, empty or false", "gateway")
def _(t):
    equal(set(t.answer("/v3/kv/range", {"key": encoded(t.key("none"))})), {"header"})
    equal(set(t.answer("/v3/kv/deleterange", {"key": encoded(t.key("none"))})), {"header"})
    equal(set(t.answer("/v3/kv/txn", {"compare": [{"key": encoded(t.key("none")), "target": "VERSION", "version": "1"}]})), {"header"})


@check("headers name cluster, member, revision and term, as strings", "gateway")
def _(t):
    header = t.answer("/v3/kv/range", {"key": encoded(t.key("a"))})["header"]
    equal(set(header), {"cluster_id", "member_id", "revision", "raft_term"} | t.difference("later fields of a header"))
    true(all(isinstance(value, str) and int(value) > 0 for value in header.values()), f"{header}")


@check("what is no JSON, and what is no base64, is refused as a bad request", "gateway")
def _(t):
    for body in ("{", '{"key": "not base64!"}', '{"key": 1}'):
        status, answer = t.post("/v3/kv/range", body)
        equal((body, status, answer["code"]), (body, 400, 3))


@check("refusals carry etcd's code and text", "gateway")
def _(t):
    answer = refusal(exceptions.Etcd3Exception, t.client.put, "", "1")
    equal((answer["code"], answer["message"]), (3, "etcdserver: key is not provided"))
    status, answer = t.post("/v3/kv/put", {"key": encoded(t.key("a")), "lease": "4712"})
    equal((status, answer["code"], answer["message"]), (404, 5, "etcdserver: requested lease not found"))


@check("only POST is a request", "gateway")
def _(t):
    equal(requests.get(t.client.get_url("/kv/range"), timeout=10, **t.tls).status_code, 405)


@check("/v3beta is the same as /v3", "gateway")
def _(t):
    t.client.put(t.key("a"), "1")
    equal(t.answer("/v3beta/kv/range", {"key": encoded(t.key("a"))})["count"], "1")


@check("the path that this client takes by default, /v3alpha", "gateway")
def _(t):
    host, port = t.cluster.nodes[0].client.split(":")
    client = t.new_client(etcd3gw.client, host=host, port=int(port))
    try:
        client.put(t.key("a"), "1")
        found = 200
    except exceptions.Etcd3Exception as error:
        found = {"Not Found": 404}[error.args[0]]
    equal(found, t.difference("POST below /v3alpha"))


@check("authentication that is off is refused with the text that clients know", "gateway")
def _(t):
    answer = requests.post(f"{t.url(t.bench.without_auth().client)}/v3/auth/authenticate",
                           json={"name": "alice", "password": "secret"}, timeout=10, **t.tls)
    equal((answer.status_code, answer.json()["code"], answer.json()["message"]),
          (t.difference("HTTP status of FailedPrecondition"), 9, "etcdserver: authentication is not enabled"))


@check("a user's token in the header Authorization opens what the user may", "gateway", "auth")
def _(t):
    node = t.bench.single().nodes[0].client

    def post(path, body, token=None):
        headers = {"Authorization": token} if token else {}
        answer = requests.post(f"{t.url(node)}/v3/{path}", json=body, headers=headers, timeout=10, **t.tls)
        return answer.status_code, answer.json()
    for path, body in (("auth/user/add", {"name": "root", "password": "top"}), ("auth/role/add", {"name": "root"}),
                       ("auth/user/grant", {"user": "root", "role": "root"}), ("auth/enable", {})):
        equal((path, post(path, body)[0]), (path, 200))
    equal(post("kv/range", {"key": encoded("a")})[0], 400)
    equal(post("auth/authenticate", {"name": "root", "password": "wrong"})[0], 400)
    token = post("auth/authenticate", {"name": "root", "password": "top"})[1]["token"]
    equal(post("kv/put", {"key": encoded("a")}, token)[0], 200)
    equal(post("kv/put", {"key": encoded("a")}, "none")[0], 401)


@check("/version and /health are JSON on the same port")
def _(t):
    for node in t.cluster.nodes:
        version = requests.get(f"{t.url(node.client)}/version", timeout=10, **t.tls).json()
        matches(re.compile(r"\d+\.\d+\.\d+"), version["etcdserver"])
        matches(re.compile(r"\d+\.\d+\.0"), version["etcdcluster"])
        equal(requests.get(f"{t.url(node.client)}/health", timeout=10, **t.tls).json()["health"], "true")
