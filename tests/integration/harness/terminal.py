"""Runs a program on a pseudo-terminal, as a person would."""

import contextlib
import os
import pty
import select
import subprocess
import termios

from harness.cluster import wait_for


class Terminal:
    def __init__(self, command, **options):
        self.master, slave = pty.openpty()
        termios.tcsetwinsize(slave, (50, 200))
        self.process = subprocess.Popen(["setsid", "--ctty", *command], stdin=slave, stdout=slave, stderr=slave, **options)
        os.close(slave)
        self.received = b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait(timeout=30)
        os.close(self.master)

    def screen(self):
        with contextlib.suppress(OSError):  # EIO once the program has ended.
            while select.select([self.master], [], [], 0)[0]:
                self.received += os.read(self.master, 1 << 16)
        return self.received.decode(errors="replace").replace("\r\n", "\n")

    def type(self, text):
        os.write(self.master, text.encode())

    def expect(self, text):
        wait_for(lambda: text in self.screen(), lambda: f"{text!r} in {self.screen()!r}")

    def finish(self, code=0):
        def ended():
            self.screen()
            return self.process.poll() is not None
        wait_for(ended, self.screen)
        assert self.process.returncode == code, (self.process.returncode, self.screen())
        return self.screen()
