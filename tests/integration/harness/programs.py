"""Runs programs, with a deadline or for the length of a `with` block. Needs nothing but the standard library."""

import contextlib
import os
import signal
import subprocess


def environment():
    """This process's variables, without those that would configure a client."""
    return {name: value for name, value in os.environ.items() if not name.startswith(("ETCDCTL_", "CAIRNCTL_", "GRPC_DNS"))}


def words(command):
    return [word if isinstance(word, bytes) else str(word) for word in command]


def run_program(*command, code=0, stdin="", cwd=None, timeout=300, env=None, **variables):
    """Returns the CompletedProcess, whose output is text or bytes as `stdin` is. A `code` of None accepts any exit code.

    `variables` are added to `env`, which is environment() by default. In a session of its own, the program has no terminal
    to prompt on. Ctrl-C does not reach it there, so an interrupt, like a timeout, kills its process group.
    """
    with subprocess.Popen(words(command), env=(environment() if env is None else env) | variables, cwd=cwd,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          errors="surrogateescape" if isinstance(stdin, str) else None, start_new_session=True) as process:
        try:
            stdout, stderr = process.communicate(stdin, timeout)
        except BaseException:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            raise
    assert code in (None, process.returncode), (
        f"{process.args} exited with {process.returncode}, not {code}\n{stdout[-4000:]}\n{stderr[-4000:]}")
    return subprocess.CompletedProcess(process.args, process.returncode, stdout, stderr)


def run(*command, **options):
    """The standard output of run_program()."""
    return run_program(*command, **options).stdout


def succeeds(*command, **options):
    return run_program(*command, code=None, **options).returncode == 0


@contextlib.contextmanager
def running(*command, **options):
    """Yields a Popen with these options. The program is killed when the block ends, or the thread that entered it."""
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *words(command)], **options) as process:
        try:
            yield process
        finally:
            process.kill()
