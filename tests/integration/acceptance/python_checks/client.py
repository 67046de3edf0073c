"""What the checks of python3-etcd3 are given: a client for each node.

The client's watches run in a thread that begins again at once, and for ever, when its server is gone: so its connections are not
closed, and end with the process.
"""

import contextlib
import queue

import etcd3
import grpc

from bench import leader_of, wait_for
from checks import Checks, Context
from harness.pki import client_files
from python_checks.recipes import Recipes

check = Checks()

Code = grpc.StatusCode
EVENT_SECONDS = 20


class Python(Context):
    """A client for each node; `client` is the first node's."""

    @property
    def clients(self):
        login = dict(zip(("user", "password"), self.bench.login or ()))
        return self.bench.kept("python clients", lambda: [connect(node, **login) for node in self.cluster.nodes])

    @property
    def client(self):
        return self.clients[0]

    @property
    def recipes(self):
        """The lock and election services, at each node."""
        return [Recipes(client.channel, client.metadata) for client in self.clients]

    def names(self, client=None):
        """The keys of this check, without their prefix."""
        return [meta.key.decode()[len(self.prefix):] for _, meta in (client or self.client).get_prefix(self.prefix)]

    def value(self, name, client=None):
        return (client or self.client).get(self.key(name))[0]

    def revision(self):
        return self.client.get_response(self.key("nothing")).header.revision

    def lease(self, ttl, **options):
        """A lease; it ends with the check, so that its keys do not go in the middle of another."""
        lease = self.client.lease(ttl, **options)

        def end():
            with contextlib.suppress(grpc.RpcError):  # It has ended.
                lease.revoke()
        self.stack.callback(end)
        return lease

    def watch(self, name="", client=None, **options):
        """The responses of a watch of a prefix, as they come; it is created when this returns."""
        responses = queue.Queue()
        client = client or self.client
        watch = client.add_watch_prefix_callback(self.key(name), responses.put, **options)
        self.stack.callback(client.cancel_watch, watch)
        return responses

    @property
    def leader(self):
        """The client of the leader. Changes of members are asked of it: where another member answers, the leader may have the change
        still before it, and drops the next one in silence."""
        return self.clients[self.cluster.nodes.index(leader_of(self.cluster))]

    def add_member(self, url):
        """Adds one, and removes it when the check ends. A cluster that does not count as connected yet refuses for some seconds."""
        def added():
            try:
                return self.leader.add_member([url])
            except etcd3.exceptions.ConnectionFailedError:
                return None
        member = wait_for(added, "a cluster that takes a member")
        self.stack.callback(remove_member, member)
        return member


def connect(node, **options):
    host, port = node.client.split(":")
    tls = dict(zip(("ca_cert", "cert_cert", "cert_key"), client_files(node.cluster) or ()))
    return etcd3.client(host=host, port=int(port), timeout=10, **tls, **options)


def remove_member(member):
    with contextlib.suppress(grpc.RpcError):  # The check did it.
        member.remove()


def next_events(responses, count):
    """(kind, key, value) of the next events."""
    events = []
    while len(events) < count:
        events.extend(responses.get(timeout=EVENT_SECONDS).events)
    return [(type(event).__name__, event.key, event.value) for event in events]


def refusal(call, *arguments, **options):
    """The code and the text with which a call is refused, below what the client makes of them."""
    try:
        answer = call(*arguments, **options)
    except grpc.RpcError as error:
        return error.code(), error.details()
    except etcd3.exceptions.Etcd3Exception as error:
        return error.__context__.code(), error.__context__.details()
    raise AssertionError(f"it is not refused: {answer}")
