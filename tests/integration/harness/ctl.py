"""Runs the cairnctl under test."""

import contextlib
import os
import subprocess
import tempfile

from harness.cluster import wait_for
from harness.programs import environment, run_program

CAIRNCTL = os.environ["CAIRNCTL"]


def ctl(endpoints, *arguments, code=0, stdin=b""):
    """Standard output, or standard error if `code` is that of a failure."""
    result = run_program(CAIRNCTL, "--endpoints", endpoints, *arguments, code=code, stdin=stdin)
    return result.stderr if code else result.stdout


class Background:
    """A cairnctl that runs until the end of a `with` block."""

    def __init__(self, endpoints, *arguments):
        self.file = tempfile.TemporaryFile()
        self.process = subprocess.Popen([CAIRNCTL, "--endpoints", endpoints, *arguments], env=environment(),
                                        stdin=subprocess.PIPE, stdout=self.file, stderr=self.file)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait(timeout=30)
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        self.file.close()

    def output(self):
        return os.pread(self.file.fileno(), 1 << 24, 0)

    def expect(self, text, count=1):
        wait_for(lambda: self.output().count(text) >= count or self.process.poll() is not None,
                 lambda: f"{text} from {self.process.args}: {self.output()}")
        assert self.output().count(text) >= count, (self.process.args, self.output())

    def assert_running(self):
        assert self.process.poll() is None, (self.process.args, self.output())
