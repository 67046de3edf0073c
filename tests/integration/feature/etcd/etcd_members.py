"""Makes the members of an etcd differ, and runs what compares them."""

import contextlib
import json
import re
import signal

from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.migration import CAIRNCTL, run, tls_flags
from harness.rpc import Rpc


def url(node):
    return f"{node.scheme}://{node.client}"


def follower(etcd):
    leader = etcd.leader()
    return next(node for node in etcd.nodes if node is not leader)


@contextlib.contextmanager
def lost_on(etcd, node):
    """Yields a client whose changes `node` never applies. As in etcd's issue 13766, its database claims to have them."""
    Rpc(node.client).Put(key=b"first")  # etcd 3.4 stores no index before that.
    node.signal(signal.SIGTERM)
    node.wait()
    rpc = Rpc(etcd.leader().client)
    yield rpc
    index = rpc.Status().raftIndex.to_bytes(8, "big")
    file = node.data / "member/snap/db"
    file.write_bytes(re.sub(rb"(?s)(consistent_index).{8}", lambda match: match[1] + index, file.read_bytes()))
    node.start()
    etcd.wait_ready()


def check(etcd, *flags, code=0, endpoints=None):
    """The JSON of `migrate check`, with the causes of each check's warnings and worse under "problems".

    Unless `flags` give etcd's settings, it checks for a live takeover, which needs none.
    """
    flags = flags if "--" in flags or any(str(flag).startswith("--way") for flag in flags) else ("--way=live", *flags)
    report = json.loads(run(CAIRNCTL, "--endpoints", endpoints or url(etcd.nodes[0]), "--command-timeout=60s", *tls_flags(etcd),
                            "migrate", "check", "-w", "json", *flags, code=code).stdout)
    report["problems"] = {each["check"]: each["cause"] for each in report["findings"] if each["severity"] != "note"}
    return report


def start_cairn(test, *flags):
    """One member, which need not become ready."""
    cairn = Cluster(cairnd_from_environment(), 1, flags)
    test.addCleanup(cairn.close)
    cairn.nodes[0].start()
    return cairn


def restart(cairn, *flags):
    cairn.nodes[0].kill()
    cairn.extra = list(flags)
    cairn.nodes[0].start()


def logged(cairn, pattern):
    node = cairn.nodes[0]
    return wait_for(lambda: re.search(pattern, node.log_text()), lambda: f"{pattern} in {node.log_text()}")
