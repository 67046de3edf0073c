"""Steps for tests that start cairnd on the data directories of etcd. ETCD_BIN selects the version, as in migration.py."""

import hashlib
import json
import re
import signal

from harness.cluster import Cluster, cairnd_from_environment
from harness.migration import ETCD, ETCDCTL, run, tls_flags

QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4"]


def etcd_cluster(nodes, *flags):
    return Cluster(ETCD, nodes=nodes, extra=[*QUICK, *flags])


def on(node, *arguments, code=0):
    return run(ETCDCTL, "--endpoints", f"{node.scheme}://{node.client}", "--command-timeout=30s", "--dial-timeout=30s",
               *tls_flags(node.cluster), *arguments, code=code).stdout


def contents(node, *flags):
    keys = json.loads(on(node, "get", "", "--prefix", "-w", "json", *flags))
    return keys.get("kvs"), keys["header"]["revision"], keys["header"]["cluster_id"]


def members(node):
    return sorted(on(node, "member", "list").splitlines())


def leader_first(cluster):
    def follows(node):
        status = json.loads(on(node, "endpoint", "status", "-w", "json"))[0]["Status"]
        return status.get("leader") != status["header"]["member_id"]
    return sorted(cluster.nodes, key=follows)


def kill(*nodes):
    for node in nodes:
        node.signal(signal.SIGKILL)
    for node in nodes:
        node.wait()


def stop(node):
    node.signal(signal.SIGTERM)
    return node.wait()


def start(*nodes, program=None, ready=True):
    cluster = nodes[0].cluster
    cluster.binary = program or cairnd_from_environment()
    for node in nodes:
        node.start()
    if ready:
        cluster.wait_ready(nodes, seconds=60)


def rejection(node, program=None):
    """What the program logs before it fails."""
    node.cluster.binary = program or cairnd_from_environment()
    code, log = node.start_refused()
    assert code != 0, log
    return log


def etcd_files(node):
    """The database counts under its own name also when it has been moved aside."""
    return {path.with_name(path.name.removesuffix(".before-cairn")): hashlib.sha1(path.read_bytes()).digest()
            for path in sorted((node.data / "member").glob("*/*")) if path.is_file()}


def delete_cairn_files(node):
    """With the last command that the log or the file `proxy` gives."""
    guard = node.data / "proxy"
    command = re.findall("`((?:mv|rm -rf) .*?)`", node.log_text() + (guard.read_text() if guard.exists() else ""))[-1]
    assert command.count(f" '{node.cluster.directory}/") == (4 if command.startswith("mv") else 2), command
    run("bash", "-c", command)
