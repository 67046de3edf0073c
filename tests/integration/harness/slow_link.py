"""A TCP relay on loopback with limited bandwidth and a delay."""

import asyncio
import contextlib
import socket
import threading
import time


class SlowLink:
    """Both limits hold for each direction of each connection. `uploaded` and `downloaded` count the delivered bytes.

    While `cut` is set, nothing is delivered and the connections stay open.
    """

    def __init__(self, target, bytes_per_second, delay=0):
        self.target, self.bytes_per_second, self.delay = target, bytes_per_second, delay
        self.uploaded = self.downloaded = 0
        self.cut = False
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=lambda: asyncio.run(self.serve()))

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.thread.join()

    async def serve(self):
        async with await asyncio.start_server(self.relay, sock=self.listener):
            await asyncio.to_thread(self.stopping.wait)

    async def relay(self, from_client, to_client):
        with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(to_client):
            from_server, to_server = await asyncio.open_connection(*self.target.split(":"))
            for writer in (to_client, to_server):  # A large buffer would hide the limit from the sender.
                writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
                writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with contextlib.closing(to_server):
                await asyncio.gather(self.forward(from_client, to_server, "uploaded"),
                                     self.forward(from_server, to_client, "downloaded"))

    async def forward(self, reader, writer, counter):
        def deliver(data):
            setattr(self, counter, getattr(self, counter) + len(data))
            if not writer.is_closing():
                writer.write(data)

        sent_at = 0
        while data := await reader.read(32 << 10):
            while self.cut:
                await asyncio.sleep(0.05)
            sent_at = max(sent_at, time.monotonic() - 0.02) + len(data) / self.bytes_per_second
            await asyncio.sleep(sent_at - time.monotonic())
            asyncio.get_running_loop().call_later(self.delay, deliver, data)
        await asyncio.sleep(self.delay + 0.01)
        writer.write_eof()
