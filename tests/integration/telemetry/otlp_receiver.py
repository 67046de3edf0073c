"""Receives spans by OTLP/gRPC."""

import concurrent.futures
import contextlib

import grpc

SERVICE = "opentelemetry.proto.collector.trace.v1.TraceService"


@contextlib.contextmanager
def receiver(address, on_export):
    """Calls `on_export` with the bytes of each request, and responds with the bytes that it returns, if any."""
    def export(request, _):
        return on_export(request) or b""

    service = grpc.method_handlers_generic_handler(SERVICE, {"Export": grpc.unary_unary_rpc_method_handler(export)})
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [service])
    server.add_insecure_port(address)
    server.start()
    try:
        yield
    finally:
        server.stop(None)
