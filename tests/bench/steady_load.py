"""Puts on three members of each server, with a compaction each minute, and optionally on modelled network disks.

/usr/bin/python3 tests/bench/steady_load.py --disk gp3 --parts 5 cairn=CAIRND etcd=ETCD -- --lean --rate 5000 --duration 60

The arguments after -- are those of `cairn-bench put`. With --max-p99 and no --rate, the search starts below the server's peak.
With --half-peak, each server first runs as long at its peak, and then gets half of that rate.
--disk needs root and `./dev build release network_disk`. The result is one line of JSON, as from `cairn-bench compare --json`.
"""

import argparse
import collections
import contextlib
import json
import math
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from side_by_side import ROOT, Cluster, threads_of, wait_for

# Latency in microseconds, IOPS and MB/s: about AWS's gp3 and Azure's P10.
DISKS = {"gp3": (1000, 3000, 125), "p10": (3000, 500, 100)}
VOLUME_MIB = 6144
SERVER_FLAGS = ["--auto-compaction-mode=periodic", "--auto-compaction-retention=1m", f"--quota-backend-bytes={64 << 30}"]


@contextlib.contextmanager
def network_volume(options):
    """Yields the mount point of a new ext4 volume, and the kernel's statistics file of its device."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        image, volume = pathlib.Path(folder, "image"), pathlib.Path(folder, "volume")
        image.touch()
        volume.mkdir()
        disk = stack.enter_context(subprocess.Popen(
            ["setpriv", "--pdeathsig", "TERM", options.programs / "network_disk", image, str(VOLUME_MIB),
             *map(str, DISKS[options.disk])], start_new_session=True))  # After Ctrl-C, the unmount still needs it.
        stack.callback(disk.terminate)
        wait_for(lambda: image.stat().st_size, "the modelled disk")
        device = subprocess.check_output(["losetup", "--find", "--show", "--direct-io=on", image], text=True).strip()
        with contextlib.ExitStack() as attached:
            attached.callback(subprocess.check_call, ["losetup", "--detach", device])  # It then ends with its mount.
            subprocess.check_call(["mkfs.ext4", "-q", "-E", "nodiscard,assume_storage_prezeroed=1", device])
            subprocess.check_call(["mount", device, volume])
        stack.callback(subprocess.check_call, ["umount", volume])
        yield volume, pathlib.Path("/sys/block", pathlib.Path(device).name, "stat")


def bytes_written(devices):
    """By one member, on average."""
    return sum(512 * int(device.read_text().split()[6]) for device in devices) / max(len(devices), 1)


def seconds_by_thread(cluster, node):
    seconds = collections.Counter()
    for task, (name, hundredths, _) in threads_of(cluster).items():
        seconds[name] += hundredths / 100 if task.parents[1].name == str(node.process.pid) else 0
    return seconds


def put(options, cluster, *arguments):
    run = subprocess.run([options.programs / "cairn-bench", "put", "--json", f"--endpoints={cluster.endpoints}", "--key-size=32",
                          "--timeout=60", *arguments], capture_output=True, text=True, check=False)
    print(run.stderr, end="", file=sys.stderr)
    if lowest := re.search(r"no rate down to (\d+)/s", run.stderr):  # That rate is the upper bound, marked as not reached.
        unlimited = [each for each in arguments if not each.startswith(("--rate", "--max-p99"))]
        return put(options, cluster, *unlimited, f"--rate={lowest[1]}") | {"rate": math.inf}
    if not run.stdout:  # Failed requests are part of the result.
        sys.exit(f"the load failed on {cluster.binary}")
    return json.loads(run.stdout)


def half_peak(options, cluster):
    """As a flag. The load's own flags give the duration, keys and values."""
    load = [each for each in options.load if not each.startswith("--clients")]
    return f"--rate={put(options, cluster, *load, '--clients=1024')['per_second'] / 2:.0f}"


def measure(options, cluster, devices, seed, rate):
    arguments = [*options.load, *rate, f"--seed={seed}", "--warm-up=0"]  # A warm-up's bytes and CPU would count for other puts.
    if any(each.startswith("--max-p99") for each in arguments) and not any(each.startswith("--rate") for each in arguments):
        peak = put(options, cluster, "--lean", "--clients=1024", "--duration=2")["per_second"]
        arguments.append(f"--rate={0.8 * peak:.0f}")
    leader = cluster.leader()
    bytes_before, cpu_before = bytes_written(devices), seconds_by_thread(cluster, leader)
    run = put(options, cluster, *arguments)
    puts, cpu = max(run["operations"], 1), seconds_by_thread(cluster, leader) - cpu_before
    return {"per_second": run["per_second"], "errors": run["errors"],
            "reached_rate": run["per_second"] >= 0.95 * (run["rate"] or 0),
            "p50_ms": run["p50_us"] / 1000, "p99_ms": run["p99_us"] / 1000, "permilles_us": run["permilles_us"],
            "bytes_per_put": (bytes_written(devices) - bytes_before) / puts,
            "server_cpu_us": sum(server["cpu_us_per_op"] for server in run["servers"]),
            "leader_threads_us": {name: 1e6 * seconds / puts for name, seconds in cpu.items()}}


def measure_new_cluster(options, program):
    os.sync()
    with contextlib.ExitStack() as stack:
        cluster, devices = Cluster(program, extra=SERVER_FLAGS), []
        for node in cluster.nodes if options.disk else ():
            volume, device = stack.enter_context(network_volume(options))
            node.data = volume / "data"
            devices.append(device)
        with cluster:
            rate = [half_peak(options, cluster)] if options.half_peak else []
            return [measure(options, cluster, devices, seed, rate) for seed in range(1, options.parts + 1)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="+", metavar="NAME=PROGRAM")
    parser.add_argument("--disk", choices=DISKS, help="give each member such a volume")
    parser.add_argument("--rounds", type=int, default=1, help="new clusters of each server, in turns")
    parser.add_argument("--parts", type=int, default=1, help="how often the load runs on each cluster")
    parser.add_argument("--half-peak", action="store_true", help="run the load at half of each server's own highest rate")
    parser.add_argument("--programs", type=pathlib.Path, default=ROOT / "build/release/bin",
                        help="the folder of cairn-bench and network_disk")
    end = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    options = parser.parse_args(sys.argv[1:end], argparse.Namespace(load=sys.argv[end + 1:]))
    if options.disk and os.geteuid() != 0:
        parser.error("--disk needs root, to mount the volumes")
    if options.disk and "CAIRN_PRIVATE_MOUNTS" not in os.environ:  # Whatever ends this script, no mount remains.
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv], os.environ | {"CAIRN_PRIVATE_MOUNTS": ""})
    os.environ["GOGC"] = "400"  # As in `cairn-bench compare`: etcd trades memory for speed.
    servers = [server.split("=", 1) for server in options.servers]
    results = {f"{name}, three nodes": [] for name, _ in servers}
    for number in range(options.rounds):
        for name, program in servers[::-1 if number % 2 else 1]:
            results[f"{name}, three nodes"] += measure_new_cluster(options, program)
    print(json.dumps({"rounds": {"Puts": results}}))


if __name__ == "__main__":
    main()
