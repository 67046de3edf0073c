"""An HTTP/2 server on loopback that responds to every call with the same frames, which need not be valid gRPC."""

import contextlib
import socketserver
import threading

DATA, HEADERS, SETTINGS, PING = 0, 1, 4, 6
END_STREAM, ACK, END_HEADERS = 1, 1, 4


def headers(fields, end=False):
    block = b"".join(b"\0%c%s%c%s" % (len(name), name, len(value), value) for name, value in fields.items())
    return HEADERS, END_HEADERS | (END_STREAM if end else 0), block


def message(body, missing_bytes=0):
    return DATA, 0, b"\0" + (len(body) + missing_bytes).to_bytes(4, "big") + body


class Connection(socketserver.StreamRequestHandler):
    def send(self, stream, kind, flags, body):
        self.wfile.write(len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream + body)

    def handle(self):
        with contextlib.suppress(ConnectionError):
            self.rfile.read(24)  # The client's preface.
            self.send(bytes(4), SETTINGS, 0, b"")
            while len(head := self.rfile.read(9)) == 9:
                kind, flags, stream = head[3], head[4], head[5:]
                body = self.rfile.read(int.from_bytes(head[:3], "big"))
                if kind in (SETTINGS, PING) and not flags & ACK:
                    self.send(stream, kind, ACK, body if kind == PING else b"")
                elif kind == HEADERS:
                    self.server.calls += 1
                    for frame in self.server.first_calls.pop(0) if self.server.first_calls else self.server.frames:
                        self.send(stream, *frame)


class Http2Mock(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, frames, first_calls=()):
        super().__init__(("127.0.0.1", 0), Connection)
        self.frames, self.first_calls, self.calls = frames, list(first_calls), 0
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
