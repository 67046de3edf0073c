"""Measures how long a restore from the archive, a diff and an undo take; a part of publish.py."""

import argparse
import json
import pathlib
import secrets
import subprocess
import sys
import tempfile
import types

from side_by_side import ROOT, Cluster, bench, wait_for

TIMEOUT = 600
BASE_VALUE_BYTES = 2000
ALL_KEYS = ("", "--prefix")


def cairnctl(options, *arguments):
    """Its output, seconds and peak RSS in MiB."""
    with tempfile.NamedTemporaryFile("r") as usage:
        done = subprocess.run(["time", "-f%e %M", "-o", usage.name, options.bin / "cairnctl", *arguments],
                              capture_output=True, text=True, timeout=TIMEOUT)
        if done.returncode != 0:
            sys.exit(f"cairnctl {arguments} failed: {done.stderr}")
        seconds, kib = map(float, usage.read().split())
    return done.stdout, seconds, kib / 1024


def revision(options, cluster):
    return json.loads(cairnctl(options, "--endpoints", cluster.endpoints, "get", "any", "-wjson")[0])["header"]["revision"]


def put(options, cluster, keys, clients, *flags):
    return bench(cluster, types.SimpleNamespace(bench=options.bin / "cairn-bench", keys=keys), clients, "put", *flags)


def fill(options, cluster, keys, value_bytes, order="sequential"):
    put(options, cluster, keys, 8, "--pipeline=100", f"--total={keys // 100}", f"--keys={order}", f"--value-size={value_bytes}",
        f"--timeout={TIMEOUT}")


def enable_archive(cluster):
    key = cluster.directory / "key"
    key.write_text(secrets.token_hex(32))
    flags = [f"--archive={cluster.directory}/archive", f"--archive-key-file={key}"]
    cluster.extra += flags
    return flags


def await_archive(options, cluster):
    wanted = revision(options, cluster)
    wait_for(lambda: (cluster.leader().metric("cairn_archive_revision") or 0) >= wanted, "the archive", TIMEOUT)
    wait_for(lambda: cluster.leader().metric("cairn_archive_restorable"), "its base backup", TIMEOUT)


def measure_restore(options):
    keys = round(1_000_000 * options.scale)
    with Cluster(options.bin / "cairnd", 1, [f"--quota-backend-bytes={1 << 40}"]) as cluster:
        node = cluster.nodes[0]
        fill(options, cluster, keys, BASE_VALUE_BYTES)
        node.process.terminate()
        node.wait(TIMEOUT)
        flags = enable_archive(cluster)
        node.start()
        cluster.wait_ready(seconds=TIMEOUT)
        await_archive(options, cluster)
        first = revision(options, cluster)
        fill(options, cluster, keys, 256, "uniform")
        await_archive(options, cluster)
        last = revision(options, cluster)
        node.kill()
        bases = json.loads(cairnctl(options, "archive", "status", *flags, "-wjson")[0])["histories"][0]["bases"]
        if bases != 1:
            sys.exit(f"the archive has {bases} base backups, so a restore would not replay all changes")
        _, seconds, mib = cairnctl(options, "snapshot", "restore", *flags, f"--to={last}", f"--data-dir={cluster.directory}/new")
    print(f"restore of {keys * BASE_VALUE_BYTES / 1e9:g} GB and {last - first} changes: {seconds:.1f} s, peak RSS {mib:.0f} MiB")


def measure_undo(options):
    keys = 100_000
    with Cluster(options.bin / "cairnd") as cluster:
        def run(verb, *flags):
            return cairnctl(options, "--endpoints", cluster.endpoints, verb, *ALL_KEYS, *flags)

        def values():
            return {each["key"]: each["value"] for each in json.loads(run("get", "-wjson")[0])["kvs"]}

        fill(options, cluster, keys, 256)
        moment, before = revision(options, cluster), values()
        fill(options, cluster, keys, 255)
        changed = len(values().items() - before.items())
        for command in (["diff", f"--from={moment}"], ["undo", f"--to={moment}", "--yes"]):
            _, seconds, mib = run(*command)
            print(f"{command[0]} of {changed} changed keys: {seconds:.1f} s, peak RSS {mib:.0f} MiB")
        if values() != before:
            sys.exit("undo did not bring the values back")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin", help="has cairnd, cairnctl, cairn-bench")
    parser.add_argument("--scale", type=float, default=1, help="of the restore's size, from 0.001")
    options = parser.parse_args()
    measure_restore(options)
    measure_undo(options)


if __name__ == "__main__":
    main()
