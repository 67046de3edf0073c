"""The two ways of docs/from-etcd/migration.md that need no restore, for tests and benchmarks that run clients through them."""

import json

from harness import migration
from harness.cluster import cairnd_from_environment
from harness.rpc import Rpc

FENCED = "DATA_LOSS etcdserver: corrupt cluster"


def swap(cluster, seconds=60):
    """Kills etcd's members, and starts cairnd with their command lines."""
    for node in cluster.nodes:
        node.kill()
    cluster.binary = cairnd_from_environment()
    for node in cluster.nodes:
        node.start()
    cluster.wait_ready(seconds=seconds)


def follow_flags(etcd):
    urls = ",".join(f"{node.scheme}://{node.client}" for node in etcd.nodes)
    return [f"--follow-etcd={urls}", *migration.tls_flags(etcd, "--follow-etcd-")]


def status(cairn):
    return json.loads(migration.ctl(cairn, "migrate", "status", "-w", "json", program=migration.CAIRNCTL).stdout)


def findings(node):
    return [finding.check for finding in Rpc(node.client).Diagnose().findings]


def cut_over(cairn, *flags):
    migration.ctl(cairn, "migrate", "cutover", "--command-timeout=290s", *flags, program=migration.CAIRNCTL)
