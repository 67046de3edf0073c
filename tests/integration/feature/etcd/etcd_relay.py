"""A gRPC relay in front of one member of etcd, which lets a test delay or fail chosen calls."""

import concurrent.futures

import grpc

from harness.client import OPTIONS


class EtcdRelay(grpc.GenericRpcHandler):
    """`blocks` is called with each call's method name. If it returns true, the call fails as unavailable."""

    def __init__(self, node, ports=1):
        self.blocks = lambda method: False
        self.channel = grpc.insecure_channel(node.client, OPTIONS)
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(64), [self], options=[("grpc.http2.max_ping_strikes", 0)])
        urls = [f"http://127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}" for _ in range(ports)]
        self.flag = "--follow-etcd=" + ",".join(urls)

    def __enter__(self):
        self.server.start()
        return self

    def __exit__(self, *_):
        self.server.stop(0)

    def service(self, call):
        def relay(requests, context):
            if self.blocks(call.method.rpartition("/")[2]):
                context.abort(grpc.StatusCode.UNAVAILABLE, "blocked by the relay")
            responses = self.channel.stream_stream(call.method)(
                until_error(requests), metadata=[each for each in call.invocation_metadata if each.key == "token"])
            context.add_callback(responses.cancel)
            try:
                yield from responses
            except grpc.RpcError as error:
                context.abort(error.code(), error.details())
        return grpc.stream_stream_rpc_method_handler(relay)


def until_error(requests):
    try:
        yield from requests
    except grpc.RpcError:
        pass
