"""Calls and watches through gRPC's C core and through the JSON gateway. Neither sends a request twice."""

import json
import queue

import grpc
import urllib3
from google.protobuf import json_format

from disruption.journal import NO_LISTENER
from harness.pki import grpc_channel
from harness.rpc import MESSAGES, METHODS

REQUEST_SECONDS = 10
ROUTES = {"Put": "kv/put", "Range": "kv/range", "Watch": "watch", "LeaseGrant": "lease/grant", "Lock": "lock/lock",
          "LeaseKeepAlive": "lease/keepalive", "Status": "maintenance/status"}
TYPES = {name: (MESSAGES.GetPrototype(METHODS[name].input_type), MESSAGES.GetPrototype(METHODS[name].output_type))
         for name in ROUTES}


class RequestFailed(Exception):
    pass


class NoListener(RequestFailed):
    """Every member refused the connection, so nothing was sent."""


def describe(error):
    return f"{error.code().name}: {error.details()}"


class CCore:
    """The library uses the first address that connects. Calls wait for a connection, as those of etcd's Go client do."""

    OPTIONS: list[tuple[str, str]] = []

    def __init__(self, addresses, tls_files):
        # The options only make it a client of its own, and give a list of addresses a name that certificates have.
        self.channel = grpc_channel("ipv4:" + ",".join(addresses), tls_files,
                                    [("grpc.use_local_subchannel_pool", 1), ("grpc.ssl_target_name_override", "127.0.0.1"),
                                     *self.OPTIONS])

    def stub(self, kind, method):
        request, response = TYPES[method]
        return kind(f"/{METHODS[method].containing_service.full_name}/{method}", request.SerializeToString, response.FromString)

    def call(self, method, seconds=REQUEST_SECONDS, **fields):
        try:
            return self.stub(self.channel.unary_unary, method)(TYPES[method][0](**fields), seconds, wait_for_ready=True)
        except grpc.RpcError as error:
            raise RequestFailed(describe(error)) from error

    def put_all(self, pairs, seconds):
        """Sends each put without waiting for the others. Returns the errors."""
        put = self.stub(self.channel.unary_unary, "Put")
        calls = [put.future(TYPES["Put"][0](key=key, value=value), seconds, wait_for_ready=True) for key, value in pairs]
        return [describe(error) for call in calls if (error := call.exception())]

    def watch(self, **fields):
        requests = queue.Queue()
        requests.put(TYPES["Watch"][0](create_request=fields))
        try:
            yield from self.stub(self.channel.stream_stream, "Watch")(iter(requests.get, None), wait_for_ready=True)
        except grpc.RpcError as error:
            raise RequestFailed(describe(error)) from error
        finally:
            requests.put(None)


class RoundRobin(CCore):
    """The library takes turns among all addresses that have completed the handshake, as etcd-cpp-apiv3 has it do."""

    OPTIONS = [("grpc.lb_policy_name", "round_robin")]


class Gateway:
    """urllib3 with persistent connections to one member. It moves to the next when that one refuses a connection."""

    def __init__(self, addresses, tls_files):
        tls = dict(zip(("ca_certs", "cert_file", "key_file"), tls_files or ()))
        self.pools = [urllib3.connection_from_url(f"{'https' if tls else 'http'}://{address}", maxsize=64, retries=False, **tls)
                      for address in addresses]

    def post(self, method, fields, **options):
        body = json.dumps(json_format.MessageToDict(TYPES[method][0](**fields), preserving_proto_field_name=True)).encode()
        pools = self.pools
        for refused, pool in enumerate(pools, 1):
            try:
                return pool.urlopen("POST", f"/v3/{ROUTES[method]}", body, **options)
            except urllib3.exceptions.NewConnectionError:
                self.pools = pools[refused:] + pools[:refused]
        raise NoListener(NO_LISTENER)

    @staticmethod
    def parse(method, line):
        fields = json.loads(line)
        if "message" in fields or "error" in fields:  # Of a call, and of a stream.
            raise RequestFailed(fields.get("message") or fields["error"]["message"])
        return json_format.ParseDict(fields.get("result", fields), TYPES[method][1](), ignore_unknown_fields=True)

    def call(self, method, seconds=REQUEST_SECONDS, **fields):
        try:
            response = self.post(method, fields, timeout=seconds)
            parsed = self.parse(method, response.data)
        except (urllib3.exceptions.HTTPError, json.JSONDecodeError) as error:
            raise RequestFailed(str(error)) from error
        if response.status != 200:
            raise RequestFailed(f"HTTP status {response.status}")
        return parsed

    def watch(self, **fields):
        try:
            for line in self.post("Watch", {"create_request": fields}, timeout=None, preload_content=False):
                yield self.parse("Watch", line)
        except (urllib3.exceptions.HTTPError, json.JSONDecodeError) as error:
            raise RequestFailed(str(error)) from error
