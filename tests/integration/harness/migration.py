"""The commands of docs/from-etcd/migration.md, on clusters of etcd and cairn.

ETCD_BIN names a directory with another version's etcd, etcdctl and etcdutl. By default they come from PATH.
"""

import os
import shutil

from harness.ctl import CAIRNCTL
from harness.programs import run_program as run


def etcd_program(name):
    return shutil.which(name, path=os.environ.get("ETCD_BIN"))


ETCD = etcd_program("etcd")
ETCDCTL = etcd_program("etcdctl")
ETCDUTL = etcd_program("etcdutl") or ETCDCTL  # 3.4 has only etcdctl.


def endpoint(cluster):
    return f"{cluster.nodes[0].scheme}://{cluster.nodes[0].client}"


def tls_flags(cluster, prefix="--"):
    if not cluster.nodes[0].context:
        return []
    return [f"{prefix}cacert={cluster.ca}", f"{prefix}cert={cluster.client_pair[0]}", f"{prefix}key={cluster.client_pair[1]}"]


def ctl(cluster, *arguments, program=ETCDCTL, code=0):
    return run(program, "--endpoints", endpoint(cluster), "--command-timeout=60s", "--dial-timeout=30s", *tls_flags(cluster),
               *arguments, code=code)


def save(cluster, *flags):
    """A snapshot in etcd's format."""
    file = cluster.directory / "etcd.db"
    if cluster.binary == ETCD:
        ctl(cluster, "snapshot", "save", file, *flags)
    else:
        ctl(cluster, "snapshot", "save", cluster.directory / "backup.db", *flags, program=CAIRNCTL)
        run(CAIRNCTL, "snapshot", "export", cluster.directory / "backup.db", "--output", file)
        run(ETCDUTL, "snapshot", "status", file)  # Runs bbolt's consistency check.
    return file


def restore(source, cluster, *flags):
    """Fills the data directories of a cluster that has not started, and returns it."""
    for node in cluster.nodes:
        run(ETCDUTL if cluster.binary == ETCD else CAIRNCTL, "snapshot", "restore", source, "--name", node.name,
            "--data-dir", node.data, "--initial-cluster", cluster.founders, "--initial-cluster-token", "integration",
            "--initial-advertise-peer-urls", node.peer_url, *flags)
    return cluster


def move(source, cluster):
    """As restore(), for a migration to cairn, which keeps revisions and history."""
    return restore(source, cluster, "--bump-revision=0")


def verify(source, destination, *flags, code=0):
    return ctl(source, "migrate", "verify", endpoint(destination), *tls_flags(destination, "--dest-"), *flags,
               program=CAIRNCTL, code=code).stdout


def is_version(program, series):
    return program and f"Version: {series}." in run(program, "--version").stdout
