"""Operations on a cluster whose members run with --self-managed."""

import base64
import json
import shutil
import struct

from harness.cluster import Cluster, cairnd_from_environment, http_get, wait_for
from harness.ctl import CAIRNCTL, ctl
from harness.pki import client_files
from harness.programs import run_program


def managed(nodes=3, extra=()):
    return Cluster(cairnd_from_environment(), nodes, ["--self-managed", *extra])


def run(node, *arguments, code=0):
    files = client_files(node.cluster) or ()
    tls = [f"--{flag}={path}" for flag, path in zip(("cacert", "cert", "key"), files)]
    return ctl(node.client, "--command-timeout=60s", *tls, *arguments, code=code).decode()


def resize(node, *arguments):
    """The names of the voters once the cluster has its declared size."""
    return json.loads(run(node, "cluster", "resize", "--wait", "--timeout=60s", "-w", "json", *arguments))["voters"]


def member_id(node):
    """From its directory; None while it has none."""
    try:
        return (node.data / "identity").read_text().split()[5]
    except (FileNotFoundError, IndexError):
        return None


def is_recorded_voter(node):
    """By its own file `members`, which it writes a moment after its promotion."""
    record = base64.b64decode((node.data / "members").read_text().splitlines()[1])
    count = int.from_bytes(record[1:5], "little")
    return int(member_id(node), 16) in struct.unpack_from(f"<{count}Q", record, 5)


def readiness(node):
    try:
        return http_get(node.client, "/readyz", context=node.context)
    except OSError:
        return None, ""


def wait_until_ready(node):
    wait_for(lambda: readiness(node)[0] == 200, lambda: f"{node.name} to be ready: {readiness(node)}", 60)


def wait_for_reason(node, reason):
    wait_for(lambda: reason in readiness(node)[1], lambda: f"{node.name} to say '{reason}': {readiness(node)}", 60)


def wipe(node):
    node.kill()
    shutil.rmtree(node.data)


def findings(node):
    """The findings of `doctor`, by check."""
    result = run_program(CAIRNCTL, "--endpoints", node.client, "doctor", "-w", "json", code=None)
    return {each["check"]: each for each in json.loads(result.stdout or "{}").get("findings", [])}
