"""Servers of several builds on one machine at the same time, with short loads in turn: what a change is worth, also where other
programs come and go.

/usr/bin/python3 tests/bench/side_by_side.py [--nodes 3] [--rounds 8] before=PATH/cairnd after=build/release/bin/cairnd etcd=/usr/bin/etcd

Ratios are medians over the rounds, to the first server. `switches` are the times that a thread went to sleep or was put aside.
A server whose name ends in +tls has mutual TLS on both ports; with +secure it also has authentication, and its loads
run as a non-root user with a token.
The load kubernetes wants --seconds 20: its leases last 10 s, and its CPU here includes one read of all objects at the start.
The load connections has one watch on each of --connections; run it alone, since peak memory counts from a member's start.
Flags may follow a program: "large=cairnd --memory-limit 8GiB".
With --together all servers have their loads at the same time: rates mean little then, but the CPU of a request compares more closely.
"""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import random
import resource
import shlex
import statistics
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from cluster import Cluster, wait_for  # noqa: E402
from pki import TlsCluster, client_files  # noqa: E402

LOADS = {
    "put": ["put", "--value-size", "256"],
    "get": ["get"],
    "serializable": ["get", "--serializable"],
    "range": ["range", "--range-size", "1000"],
    "session": ["put", "--session"],
    "pipeline": ["put", "--pipeline", "100"],
    "paced": ["put", "--rate", "{options.paced_rate}"],
    "alone": ["put", "--target", "leader"],
    "kubernetes": ["kubernetes", "--compact-every", "{options.compact_every}"],
    "nodes": ["kubernetes", "--nodes", "130000", "--rate", "{options.paced_rate}", "--clients", "2048",
              "--compact-every", "{options.compact_every}"],
    "connections": ["put", "--rate", "2", "--watchers", "{options.connections}", "--channels", "{options.connections}",
                    "--clients", "{options.connections}"],
}
FEWER_CLIENTS = {"range": 16, "pipeline": 8, "alone": 1}


class SecureCluster(TlsCluster):
    USER = "bench:bench"

    def enable_auth(self):
        def add_root():
            with contextlib.suppress(AssertionError):  # Until the cluster version allows it.
                return self.etcdctl(self.nodes[0], "user", "add", "root", "--no-password")

        wait_for(add_root, "the user root")
        for command in (["user", "add", self.USER], ["role", "add", "bench"], ["user", "grant-role", "bench", "bench"],
                        ["role", "grant-permission", "bench", "readwrite", "", "--prefix"], ["auth", "enable"]):
            self.etcdctl(self.nodes[0], *command)


def threads_of(cluster):
    """Of each thread of all nodes: its name, hundredths of a second on a core, switches."""
    threads = {}
    for node in cluster.nodes:
        for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                times = (task / "stat").read_text().rsplit(")", 1)[1].split()
                switches = [int(line.split()[1]) for line in (task / "status").read_text().splitlines() if "ctxt" in line]
                threads[task] = ((task / "comm").read_text().strip(), int(times[11]) + int(times[12]), sum(switches))
    return threads


def peak_mebibytes(node):
    return int(pathlib.Path(f"/proc/{node.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def bench(cluster, options, clients, *arguments):
    """What cairn-bench has measured."""
    command = [options.bench, *arguments, "--endpoints", cluster.endpoints, "--json"]
    defaults = {"--clients": clients, "--channels": min(8, clients), "--warm-up": 0}
    if arguments[0] != "kubernetes":
        defaults |= {"--key-size": 32, "--key-space": options.keys}
    elif "--nodes" not in arguments:
        defaults["--key-space"] = options.objects
    command += [f"{flag}={value}" for flag, value in defaults.items() if flag not in arguments]
    command += [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), client_files(cluster) or ())]
    if isinstance(cluster, SecureCluster):
        command += ["--user", cluster.USER]
    result = subprocess.run(command, capture_output=True, text=True, timeout=1800, check=False)
    if result.returncode != 0:
        sys.exit(f"{arguments[0]} failed on {cluster.binary}: {result.stderr or result.stdout}")
    return json.loads(result.stdout)


def fill(cluster, options, order, puts):
    if pathlib.Path(cluster.binary).name == "etcd":  # It has no pipeline.
        bench(cluster, options, 256, *LOADS["put"], "--keys", order, "--total", str(puts))
    else:
        bench(cluster, options, 8, *LOADS["pipeline"], "--keys", order, "--total", str(puts // 100))


def measure(cluster, load, seed, options):
    """One short load: requests per second, and of each kind of thread its microseconds and switches for a request."""
    before = threads_of(cluster)
    clients = min(options.clients, FEWER_CLIENTS.get(load, options.clients))
    arguments = [argument.format(options=options) for argument in LOADS[load]]
    if options.lean:
        arguments.append("--lean")
    result = bench(cluster, options, clients, *arguments, "--duration", str(options.seconds), "--seed", str(seed))
    costs = {}
    for task, (name, time, switches) in threads_of(cluster).items():
        _, time_before, switches_before = before.get(task, (name, 0, 0))
        cost = costs.setdefault(name, [0, 0])
        cost[0] += 1e4 * (time - time_before) / result["operations"]
        cost[1] += (switches - switches_before) / result["operations"]
    return {"rate": result["per_second"], "p50": result["p50_us"], "p99": result["p99_us"], "threads": costs,
            "client": result["client_cpu_us_per_op"], "memory": max(map(peak_mebibytes, cluster.nodes)),
            "cpu": sum(cost[0] for cost in costs.values()), "switches": sum(cost[1] for cost in costs.values())}


def tell(load, results, with_threads):
    first = next(iter(results.values()))
    for name, rounds in results.items():
        def median(key):
            return statistics.median(one[key] for one in rounds)

        def ratio(key):
            return statistics.median(one[key] / other[key] for one, other in zip(rounds, first))

        print(f"{load:12} {name:10} {median('rate'):7.0f}/s, {ratio('rate'):4.2f} x   {median('cpu'):6.1f} us CPU, {ratio('cpu'):4.2f} x   "
              f"{median('switches'):6.3f} switches   p50 {median('p50'):6.0f} us   p99 {median('p99'):6.0f} us   "
              f"peak {rounds[-1]['memory']:4.0f} MiB   client {median('client'):5.1f} us", flush=True)
        for thread in sorted({thread for one in rounds for thread in one["threads"]}) if with_threads else ():
            costs = [one["threads"].get(thread, [0, 0]) for one in rounds]
            cpu, switches = (statistics.mean(cost[i] for cost in costs) for i in (0, 1))
            if cpu >= 0.5:
                print(f"    {thread:16} {cpu:6.1f} us {switches:7.3f} switches")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="+", metavar="NAME=PROGRAM")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=8)
    parser.add_argument("--seconds", type=float, default=1, help="of one load")
    parser.add_argument("--clients", type=int, default=256)
    parser.add_argument("--loads", default="put,get,serializable,range", help="of " + ", ".join(LOADS))
    parser.add_argument("--threads", action="store_true", help="what each kind of thread costs, too")
    parser.add_argument("--keys", type=int, default=100_000, help="whole hundreds")
    parser.add_argument("--history", type=int, default=0, help="so many puts of these keys before the loads; whole hundreds")
    parser.add_argument("--together", action="store_true", help="load all servers at the same time")
    parser.add_argument("--bench", default=str(ROOT / "build/release/bin/cairn-bench"), help="the path of cairn-bench")
    parser.add_argument("--paced-rate", type=float, default=8000, help="requests a second of the loads paced and nodes")
    parser.add_argument("--objects", type=int, default=10_000, help="of the load kubernetes")
    parser.add_argument("--connections", type=int, default=5000, help="of the load connections, to all members together")
    parser.add_argument("--lean", action="store_true", help="cairn-bench's --lean, for the loads that support it")
    parser.add_argument("--compact-every", type=float, help="seconds, for the loads kubernetes and nodes (default: four times in each)")
    options = parser.parse_args()
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    options.compact_every = options.compact_every or options.seconds / 4
    if {"kubernetes", "nodes"} & set(options.loads.split(",")) and any("+secure=" in server for server in options.servers):
        parser.error("the loads kubernetes and nodes compact, which only root may do: use +tls instead of +secure")
    with contextlib.ExitStack() as stack:
        clusters = {}
        for server in options.servers:
            name, command = server.split("=", 1)
            program, *flags = shlex.split(command)
            kind = SecureCluster if name.endswith("+secure") else TlsCluster if name.endswith("+tls") else Cluster
            clusters[name] = stack.enter_context(kind(binary=program, nodes=options.nodes, extra=flags))
            if kind is SecureCluster:
                clusters[name].enable_auth()
            fill(clusters[name], options, "sequential", options.keys)
            if options.history:
                fill(clusters[name], options, "uniform", options.history)
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(clusters) if options.together else 1))
        for load in options.loads.split(","):
            results = {name: [] for name in clusters}
            needs_warm_up = options.seconds < 60 and load != "connections"
            for number in range(0 if needs_warm_up else 1, options.rounds + 1):
                names = list(clusters)[::1 if number % 2 else -1]
                seed = random.randrange(1 << 32)  # With the same one a round would find its keys in memory.
                for name, result in zip(names, pool.map(lambda name: measure(clusters[name], load, seed, options), names)):
                    if number > 0:  # Round 0 warms up.
                        results[name].append(result)
            tell(load, results, options.threads)


if __name__ == "__main__":
    main()
