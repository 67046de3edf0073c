"""Members, status, alarms, snapshot, health and authentication."""

import hashlib
import io
import re

import etcd3

from bench import JoiningNode, leader_of, wait_for
from checks import equal, matches, true
from harness.pki import client_files, grpc_channel
from python_checks.client import Code, check, connect, refusal


# --- the cluster ---
@check("members are those that were started, with their URLs")
def _(t):
    for client in t.clients:
        equal(sorted((member.name, list(member.peer_urls), list(member.client_urls)) for member in client.members),
              [(node.name, [node.peer_url], [t.url(node.client)]) for node in t.cluster.nodes])


@check("status names the same leader at every member, a version of three numbers, and sizes")
def _(t):
    statuses = [client.status() for client in t.clients]
    equal(len({status.leader.id for status in statuses}), 1)
    for status in statuses:
        matches(re.compile(r"\d+\.\d+\.\d+"), status.version)
        true(status.db_size > 0 and status.raft_index > 0 and status.raft_term > 0, f"{vars(status)}")


@check("headers name the member that answered, and one cluster")
def _(t):
    headers = [client.get_response(t.key("a")).header for client in t.clients]
    names = {member.id: member.name for member in t.client.members}
    equal([names[header.member_id] for header in headers], [node.name for node in t.cluster.nodes])
    equal(len({header.cluster_id for header in headers}), 1)


@check("hash answers, and defragment does")
def _(t):
    # hash() sends no token.
    true(isinstance(connect(t.bench.without_auth()).hash(), int), "no number")
    t.client.defragment()


@check("there are no alarms, and to disarm none is no error")
def _(t):
    equal((list(t.client.list_alarms()), t.client.disarm_alarm()), ([], []))
    for member in t.client.members:
        equal(list(member.active_alarms), [])


@check("an alarm that was raised is listed by every member, stops puts, and is gone when disarmed", "alarms", "lease")
def _(t):
    t.client.put(t.key("a"), "1")
    member = min(member.id for member in t.client.members)
    t.stack.callback(t.client.disarm_alarm, member)
    equal([(alarm.alarm_type, alarm.member_id) for alarm in t.client.create_alarm(member)], [(1, member)])
    for client in t.clients:
        equal([(alarm.alarm_type, alarm.member_id) for alarm in client.list_alarms()], [(1, member)])
    equal(refusal(t.client.put, t.key("a"), "2"), (Code.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"))
    equal(refusal(t.client.lease, 60), (Code.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"))
    equal((t.value("a"), t.client.delete(t.key("a"))), (b"1", True))
    equal([alarm.member_id for alarm in t.client.disarm_alarm(member)], [member])
    t.client.put(t.key("a"), "3")


@check("snapshot gives whole blocks and their SHA-256", "snapshot")
def _(t):
    t.client.put(t.key("a"), "1")
    file = io.BytesIO()
    t.client.snapshot(file)
    body, checksum = file.getvalue()[:-32], file.getvalue()[-32:]
    equal((len(body) % 512, len(body) > 0), (0, True))
    equal(hashlib.sha256(body).digest(), checksum)


@check("add_member, update and remove change the members as every member sees them", "members")
def _(t):
    before, after = JoiningNode(t.cluster, "n4").peer_url, JoiningNode(t.cluster, "n4").peer_url

    def urls():
        return [{url for member in client.members for url in member.peer_urls} for client in t.clients]
    member = t.add_member(before)
    equal((member.name, list(member.peer_urls), list(member.client_urls)), ("", [before], []))
    wait_for(lambda: all(before in seen for seen in urls()), "every member to know it")
    member.update([after])
    wait_for(lambda: all(after in seen and before not in seen for seen in urls()), "every member to know its new URL")
    member.remove()
    wait_for(lambda: all(after not in seen for seen in urls()), "every member to forget it")


@check("bad, used and unknown members are refused", "members")
def _(t):
    t.add_member(JoiningNode(t.cluster, "n4").peer_url).remove()  # From now on the cluster counts as connected.
    equal(refusal(t.leader.add_member, ["no URL"]), (Code.INVALID_ARGUMENT, "etcdserver: given member URLs are invalid"))
    equal(refusal(t.leader.add_member, [t.cluster.nodes[0].peer_url]),
          (Code.FAILED_PRECONDITION, "etcdserver: Peer URLs already exists"))
    equal(refusal(t.leader.remove_member, 4712), (Code.NOT_FOUND, "etcdserver: member not found"))


@check("without a majority local reads are answered, and what needs one is refused")
def _(t):
    cluster = t.stack.enter_context(t.bench.new_cluster())
    leader = leader_of(cluster)
    left = next(node for node in cluster.nodes if node is not leader)
    client = connect(left)
    client.put("a", "1")
    for node in cluster.nodes:
        if node is not left:
            node.kill()
    # Whoever asks before it is noticed is answered when the fate of the request is known, which is another matter.
    wait_for(lambda: left.metric("etcd_server_has_leader") == 0, "the member that is left to miss its leader")
    code, text = refusal(client.put, "a", "2")
    equal((code.name, text), t.difference("write without a majority"))
    equal(refusal(client.get, "a"), (Code.UNAVAILABLE, "etcdserver: request timed out"))
    equal(client.get("a", serializable=True)[0], b"1")


# --- health, and authentication that is off ---
@check("the gRPC health service says SERVING for the server, and knows no other")
def _(t):
    # grpc.health.v1: the request is field 1, the service's name; the answer field 1, the state; 1 is SERVING.
    call = t.client.channel.unary_unary("/grpc.health.v1.Health/Check", request_serializer=bytes, response_deserializer=bytes)
    equal(call(b"", timeout=10), b"\x08\x01")
    equal(refusal(call, b"\x0a\x01x", timeout=10), (Code.NOT_FOUND, "unknown service"))


@check("a name and password where authentication is off are refused with the text that clients know")
def _(t):
    equal(refusal(connect, t.bench.without_auth(), user="alice", password="secret"),
          (Code.FAILED_PRECONDITION, "etcdserver: authentication is not enabled"))


@check("an unknown method is unimplemented")
def _(t):
    call = t.client.channel.unary_unary("/etcdserverpb.KV/Nothing", request_serializer=bytes, response_deserializer=bytes)
    equal(refusal(call, b"", timeout=10)[0], Code.UNIMPLEMENTED)


@check("a name and password give a token, and with it what the user's roles allow", "auth")
def _(t):
    node = t.bench.single().nodes[0]
    enable_auth(node)
    rpc, key = etcd3.etcdrpc, b"w"
    # The client logs in, and then sends its token in a way that gRPC takes on encrypted connections only: so its stubs, by hand.
    alice = connect(node, user="alice", password="secret")

    def put(key):
        return alice.kvstub.Put(rpc.PutRequest(key=key, value=b"1"), timeout=10, metadata=alice.metadata)
    put(key)
    answer = alice.kvstub.Range(rpc.RangeRequest(key=key), timeout=10, metadata=alice.metadata)
    equal(answer.kvs[0].value, b"1")
    equal(refusal(put, b"x"), (Code.PERMISSION_DENIED, "etcdserver: permission denied"))
    # With a certificate, its common name is the user.
    equal(refusal(connect(node).get, "w"),
          (Code.PERMISSION_DENIED, "etcdserver: permission denied") if t.bench.tls else (Code.INVALID_ARGUMENT, "etcdserver: user name is empty"))
    equal(refusal(alice.kvstub.Range, rpc.RangeRequest(key=key), timeout=10, metadata=(("token", "none"),)),
          (Code.UNAUTHENTICATED, "etcdserver: invalid auth token"))
    equal(refusal(connect, node, user="alice", password="wrong"),
          (Code.INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password"))


def enable_auth(node):
    """root, and alice who may do everything with the key `w`. The client has no calls for that; its stubs have."""
    rpc = etcd3.etcdrpc
    with grpc_channel(node.client, client_files(node.cluster)) as channel:
        auth = rpc.AuthStub(channel)
        auth.UserAdd(rpc.AuthUserAddRequest(name="root", password="top"), timeout=10)
        auth.RoleAdd(rpc.AuthRoleAddRequest(name="root"), timeout=10)
        auth.UserGrantRole(rpc.AuthUserGrantRoleRequest(user="root", role="root"), timeout=10)
        auth.UserAdd(rpc.AuthUserAddRequest(name="alice", password="secret"), timeout=10)
        auth.RoleAdd(rpc.AuthRoleAddRequest(name="writer"), timeout=10)
        permission = rpc.auth_pb2.Permission(permType=rpc.auth_pb2.Permission.READWRITE, key=b"w")
        auth.RoleGrantPermission(rpc.AuthRoleGrantPermissionRequest(name="writer", perm=permission), timeout=10)
        auth.UserGrantRole(rpc.AuthUserGrantRoleRequest(user="alice", role="writer"), timeout=10)
        auth.AuthEnable(rpc.AuthEnableRequest(), timeout=10)
