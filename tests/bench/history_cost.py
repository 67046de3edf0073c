"""Measures `cairnctl history` over a week's archive, and at ten times the keys (docs/reference/benchmarking.md)."""

import argparse
import ctypes
import pathlib
import resource
import statistics
import struct
import subprocess
import sys
import tempfile
import time

from archive_cost import ALL_KEYS, TIMEOUT, await_archive, fill, revision
from side_by_side import ROOT, Cluster

from footprint import cpu_seconds
from rpc import MESSAGES, POOL
from s3_mock import KEY_ID, SECRET, MockS3

SECONDS_PER_OBJECT = 300
WEEK_KEYS = 1000
XXH3 = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_char_p, ctypes.c_size_t)(("XXH3_64bits", ctypes.CDLL("libxxhash.so.0")))
Manifest, Segment, KeyValue = (MESSAGES.GetPrototype(POOL.FindMessageTypeByName(name)) for name in
                               ("cairn.kv.archive.pb.Manifest", "cairn.kv.archive.pb.Segment", "mvccpb.KeyValue"))


def history(program, lines, *arguments, **variables):
    """Its seconds and CPU seconds."""
    with tempfile.TemporaryFile() as output:
        start, before = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN)
        done = subprocess.run([program, "history", *arguments], env=variables, stdout=output, stderr=subprocess.PIPE,
                              timeout=TIMEOUT)
        seconds, after = time.monotonic() - start, resource.getrusage(resource.RUSAGE_CHILDREN)
        output.seek(0)
        if done.returncode != 0 or sum(1 for _ in output) != lines:
            sys.exit(f"history {arguments} did not list {lines} changes: {done.stderr}")
    return seconds, sum(after[:2]) - sum(before[:2])


def frame(message):
    body = message.SerializeToString()
    head = b"cairnarc" + struct.pack("<II", 1, len(body)) + body
    return head + struct.pack("<Q", XXH3(head, len(head)))


def next_segment(run, end, puts):
    """The puts of one second. Advances `end`."""
    end.time += 1000
    segment = Segment(run=run, number=end.segment, observed=end.time)
    for number in range(end.revision + 1, end.revision + 1 + puts):
        earlier, key = divmod(number - 2, WEEK_KEYS)
        kv = KeyValue(key=b"key/%d" % key, value=b"v" * 256, create_revision=key + 2, mod_revision=number, version=earlier + 1)
        segment.records.add(revision=number, time=end.time, key_value=kv.SerializeToString(),
                            replaces=number - WEEK_KEYS if earlier else 0)
    end.revision, end.index, end.segment = end.revision + puts, end.index + puts, end.segment + 1
    end.keys = min(end.revision - 1, WEEK_KEYS)
    segment.end.CopyFrom(end)
    return frame(segment)


def extended_archive(options, directory):
    """The objects of an empty cluster's archive with days of changes added (docs/formats/archive.md), and its last revision."""
    objects = {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("[!.]*") if path.is_file()}
    manifests = {name: Manifest.FromString(data[16:-8]) for name, data in objects.items() if name.startswith("manifests/")}
    newest, manifest = max(manifests.items(), key=lambda each: each[1].runs[-1].version)
    run, end = manifest.runs[-1].id, manifest.spans[-1].end
    for _ in range(round(options.days * 86_400 / SECONDS_PER_OBJECT)):
        first = end.segment
        data = b"".join(next_segment(run, end, options.rate) for _ in range(SECONDS_PER_OBJECT))
        objects[f"{manifest.history:016x}/changes/{first // 10_000:08}/{first:012}-{end.segment - 1:012}-{run:016x}"] = data
    return {**objects, newest: frame(manifest)}, end.revision


def measure_week(options):
    with tempfile.TemporaryDirectory() as directory, MockS3() as s3:
        with Cluster(options.bin / "cairnd", 1, [f"--archive={directory}"]) as cluster:
            await_archive(options, cluster)
        s3.objects, last = extended_archive(options, pathlib.Path(directory))
        s3.page, s3.before_call = 1000, lambda operation: time.sleep(options.latency / 1000)
        seconds, cpu = history(options.bin / "cairnctl", len(range(2, last + 1, WEEK_KEYS)), "key/0", "--archive=s3://bucket",
                               HOME=directory, AWS_ENDPOINT_URL=s3.url, AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET)
    print(f"{options.days:g} days, {last - 1} changes: {seconds:.1f} s, {cpu:.2f} s of CPU, {len(s3.calls)} requests")


def cpu_with_keys(options, keys):
    with tempfile.TemporaryDirectory() as directory, Cluster(options.bin / "cairnd", 1, [f"--archive={directory}"]) as cluster:
        def once(source):
            before = cpu_seconds(cluster.nodes[0])
            _, cpu = history(options.bin / "cairnctl", changes, *ALL_KEYS, source)
            return cpu, cpu_seconds(cluster.nodes[0]) - before

        await_archive(options, cluster)
        fill(options, cluster, keys, 256)
        await_archive(options, cluster)
        changes, totals = revision(options, cluster) - 1, {}
        for name, source in (("cluster", f"--endpoints={cluster.endpoints}"), ("archive", f"--archive={directory}")):
            client, server = map(statistics.median, zip(*(once(source) for _ in range(options.rounds))))
            print(f"{keys} keys from the {name}: CPU of cairnctl {client:.2f} s, of cairnd {server:.2f} s")
            totals[name] = client + server
        return totals


def measure_keys(options):
    small, large = (cpu_with_keys(options, keys) for keys in (options.keys, 10 * options.keys))
    for name in small:
        print(f"ten times the keys from the {name} take {large[name] / small[name]:.1f} times the CPU")


def main():
    parts = {"week": measure_week, "keys": measure_keys}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin", help="has cairnd, cairnctl, cairn-bench")
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--days", type=float, default=7)
    parser.add_argument("--rate", type=int, default=1, help="puts a second during those days")
    parser.add_argument("--latency", type=float, default=60, help="of each S3 request, in milliseconds")
    parser.add_argument("--keys", type=int, default=100_000, help="the smaller number, a multiple of 100")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    for name in options.only:
        parts[name](options)


if __name__ == "__main__":
    main()
