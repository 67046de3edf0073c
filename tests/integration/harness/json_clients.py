"""Clients of the JSON gateway: curl and python3-websocket."""

import base64
import collections
import contextlib
import json
import subprocess

import websocket

from harness.client import filler
from harness.programs import run_program, running

Response = collections.namedtuple("Response", "status headers body")


def encoded(data):
    return base64.b64encode(data).decode()


def as_json(**fields):
    return json.dumps(fields, default=encoded)


class Curl:
    """Checks that each response has the HTTP version that was asked for. `files` are as for pki.grpc_channel()."""

    def __init__(self, address, files=None, version="2"):
        self.url, self.version = f"{'https' if files else 'http'}://{address}", version
        self.command = ["curl", "-sS", "--noproxy", "*", "--max-time", "60",
                        "--http2-prior-knowledge" if version == "2" and not files else f"--http{version}"]
        if files:
            self.command += ["--cacert", files[0], "--cert", files[1], "--key", files[2]]

    def request(self, path, *flags, body=None):
        result = run_program(*self.command, self.url + path, *flags, "-w", "%{stderr}%{http_version} %{http_code} %{header_json}",
                             *([] if body is None else ["--data-binary", "@-"]), stdin=(body or "").encode())
        version, status, headers = result.stderr.decode().split(" ", 2)
        assert version == self.version, version
        return Response(int(status), json.loads(headers), result.stdout)

    def post(self, method, *flags, **fields):
        response = self.request(f"/v3/{method}", *flags, body=as_json(**fields))
        return response.status, json.loads(response.body)

    @contextlib.contextmanager
    def watch(self, key):
        """The lines that follow the watch's creation."""
        with running(*self.command, "-N", f"{self.url}/v3/watch", "-d", as_json(create_request={"key": key}),
                     stdout=subprocess.PIPE) as process:
            assert json.loads(process.stdout.readline())["result"]["created"]
            yield process.stdout


def open_websocket(test, address, method, files=None, **how):
    connection = websocket.create_connection(
        f"{'wss' if files else 'ws'}://{address}/v3/{method}", timeout=30, http_no_proxy=["*"], skip_utf8_validation=True,
        sslopt=dict(zip(("ca_certs", "certfile", "keyfile"), files or ())), **how)
    test.addCleanup(connection.shutdown)
    return connection


def exchange(connection, **fields):
    connection.send(as_json(**fields))
    return json.loads(connection.recv())


def value_of_event(line):
    return base64.b64decode(json.loads(line)["result"]["events"][0]["kv"]["value"])


def check_json_calls(test, curl):
    """Large puts, a watch, a response above 4 MiB, and an error."""
    values = [filler(b"%d" % i, 1_000_000) for i in range(5)]
    with curl.watch(b"json0") as events:
        for i, value in enumerate(values):
            test.assertEqual(curl.post("kv/put", key=b"json%d" % i, value=value)[0], 200)
        test.assertTrue(value_of_event(events.readline()) == values[0])
    _, found = curl.post("kv/range", key=b"json", range_end=b"json9")
    test.assertTrue([base64.b64decode(kv["value"]) for kv in found["kvs"]] == values)
    status, error = curl.post("kv/put", key=b"k", lease=5)
    test.assertEqual((status, error["code"], error["message"]), (404, 5, "etcdserver: requested lease not found"))
