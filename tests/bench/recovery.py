"""How long three members take to replace a wiped one and to leave a degraded leader, and what they cost when idle.

/usr/bin/python3 tests/bench/recovery.py [--cairnd PATH] [--megabytes 1000] wiped hung starved idle

`hung` needs root and bindfs.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from cluster import Cluster, wait_for  # noqa: E402

BIN = ROOT / "build" / "release" / "bin"


def ctl(node, *arguments, stdin=b""):
    return subprocess.check_output([BIN / "cairnctl", "--endpoints", node.client, "--command-timeout=60s", *arguments],
                                   input=stdin)


@contextlib.contextmanager
def background(*command):
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, command)], stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGCONT)
            process.terminate()


def light_load(node):
    return background(BIN / "cairn-bench", "put", "--endpoints", node.client, "--duration", 600, "--rate", 500)


def seconds_until(condition):
    began = time.monotonic()
    wait_for(condition, "the recovery", 120)
    return round(time.monotonic() - began, 1)


def threads(node):
    return list(pathlib.Path(f"/proc/{node.process.pid}/task").iterdir())


def wiped(options):
    with Cluster(options.cairnd, extra=["--self-managed"]) as cluster:
        first, _, node = cluster.nodes
        subprocess.run([BIN / "cairn-bench", "put", "--endpoints", cluster.endpoints, "--value-size=4000", "--clients=64",
                        f"--total={options.megabytes * 250}"], stdout=subprocess.DEVNULL, check=True)
        node.kill()
        shutil.rmtree(node.data)
        with light_load(first):
            node.start()
            seconds = seconds_until(lambda: cluster.healthy(node) and node.metric("cairn_failure_tolerance") == 1)
        return {"seconds until it votes": seconds, "store MB": node.metric("etcd_mvcc_db_total_size_in_bytes") // 1e6}


def hung(options):
    cluster = Cluster(options.cairnd, extra=["--memory-limit=256MiB"])
    node, other, _ = cluster.nodes
    backing, volume = cluster.directory / "backing", cluster.directory / "volume"
    backing.mkdir()
    volume.mkdir()
    node.extra, node.data = [f"--wal-dir={node.data}"], volume / "data"
    with background("bindfs", "-f", backing, volume) as bindfs:
        wait_for(volume.is_mount, "the mount")
        with cluster, contextlib.ExitStack() as stack:
            ctl(cluster.leader(), "move-leader", node.name)
            bindfs.send_signal(signal.SIGSTOP)
            stack.callback(bindfs.send_signal, signal.SIGCONT)
            value = os.urandom(500_000).hex().encode()
            slowest = max(seconds_until(lambda: ctl(other, "put", "k", stdin=value)) for _ in range(100))
            return {"seconds of the slowest put": slowest}


def starved(options):
    with Cluster(options.cairnd) as cluster, contextlib.ExitStack() as stack:
        node = cluster.leader()
        others = [each for each in cluster.nodes if each is not node]
        stack.enter_context(light_load(others[0]))
        core = min(os.sched_getaffinity(0))
        for _ in range(2):
            stack.enter_context(background("taskset", "-c", core, "sh", "-c", "while :; do :; done"))
        for thread in threads(node):
            os.sched_setaffinity(int(thread.name), {core})
            os.setpriority(os.PRIO_PROCESS, int(thread.name), 19)
        seconds = seconds_until(lambda: any(each.metric("etcd_server_is_leader") for each in others))
        return {"seconds until another leads": seconds}


def idle(options):
    def counters(node):
        wakeups = sum(int(re.search(r"\nvoluntary_ctxt_switches:\s*(\d+)", (each / "status").read_text())[1])
                      for each in threads(node))
        return wakeups, node.metric("etcd_disk_wal_fsync_duration_seconds_count")

    with Cluster(options.cairnd) as cluster:
        node = cluster.leader()
        ctl(node, "lease", "grant", "3600")
        time.sleep(15)
        before = counters(node)
        time.sleep(30)
        return {name: round((now - then) / 30, 1)
                for name, now, then in zip(("wake-ups/s", "log writes/s"), counters(node), before)}


if __name__ == "__main__":
    trials = {trial.__name__: trial for trial in (wiped, hung, starved, idle)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cairnd", default=BIN / "cairnd")
    parser.add_argument("--megabytes", type=int, default=1000)
    parser.add_argument("trials", nargs="+", choices=trials)
    parsed = parser.parse_args()
    for trial in parsed.trials:
        print(trial, json.dumps(trials[trial](parsed)), flush=True)
