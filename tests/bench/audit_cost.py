"""What the audit log costs three members, with every request recorded and with none.

/usr/bin/python3 tests/bench/audit_cost.py [--rounds 3] [--seconds 4] [--before CAIRND]

The setups run in turns. Each figure is the median of the members' CPU time for one request.
--before adds another build without an audit log, such as the last release.
"""

import argparse
import collections
import json
import statistics
import subprocess

from renewal_cost import BIN, Cluster

LOADS = [("put", 1), ("put", 256), ("get", 1), ("get", 256)]


def microseconds_per_request(cluster: Cluster, verb: str, clients: int, seconds: int) -> float:
    command = [BIN / "cairn-bench", verb, "--endpoints", cluster.endpoints, "--json", "--clients", clients, "--duration", seconds]
    report = json.loads(subprocess.check_output([str(word) for word in command]))
    return float(sum(server["cpu_us_per_op"] for server in report["servers"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4)
    options = parser.parse_args()
    setups = {"off": BIN / "cairnd", "all keys": BIN / "cairnd"} | ({"before": options.before} if options.before else {})
    results = collections.defaultdict(list)
    for _ in range(options.rounds):
        for name, binary in setups.items():
            cluster = Cluster(binary)
            for node in cluster.nodes if name == "all keys" else ():
                node.extra = ["--audit-prefix=*", f"--audit-log={node.data}.audit"]
            with cluster:
                for load in LOADS:
                    results[load, name].append(microseconds_per_request(cluster, *load, options.seconds))
                assert not any(node.metric("cairn_audit_records_dropped_total") for node in cluster.nodes), "records were dropped"
    for ((verb, clients), name), rounds in sorted(results.items()):
        cost, off = statistics.median(rounds), statistics.median(results[(verb, clients), "off"])
        print(f"{verb}, {clients:3} clients  {name:9}{cost:8.1f} us {cost / off - 1:+7.1%}")


if __name__ == "__main__":
    main()
