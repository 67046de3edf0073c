"""How the cost of auth operations and of waiting for one lock grows with their size, on one member.

/usr/bin/python3 tests/bench/auth_scale.py [--cairnd PATH] [SIZE...]

Prints the member's CPU time per operation in microseconds, and its peak resident memory.
"""

import argparse
import os
import pathlib
import sys
import time

ROOT = pathlib.Path(__file__).parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

from cluster import Cluster, wait_for  # noqa: E402
from rpc import Rpc  # noqa: E402
from users import FAST, enable, login, password  # noqa: E402

SAMPLES = 100


def each(rpc, method, requests):
    for first in range(0, len(requests), 64):
        for call in [rpc.start(method, **fields) for fields in requests[first:first + 64]]:
            call.result()


def cpu_us(node):
    clock = (~node.process.pid << 3) | 2  # What clock_getcpuclockid() returns on Linux.
    return time.clock_gettime_ns(clock) / 1000


def peak_mib(node):
    return int(pathlib.Path(f"/proc/{node.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) // 1024


def shard(i):
    return {"permType": 2, "key": b"s/%06d" % i, "range_end": b"s/%06d" % (i + 1)}


def auth(node, size):
    """`size` users and roles; one user has all roles, and one role as many permissions."""
    root = enable(node)
    numbers = range(size)
    root.UserAdd(name="app", password=password("app"))
    root.RoleAdd(name="wide")
    each(root, "UserAdd", [{"name": f"u{i}", "options": {"no_password": True}} for i in numbers])
    each(root, "RoleAdd", [{"name": f"r{size - i:06}"} for i in numbers])
    each(root, "RoleGrantPermission", [{"name": name, "perm": shard(i)} for i in numbers for name in ("wide", f"r{size - i:06}")])
    each(root, "UserGrantRole", [{"user": "app", "role": f"r{size - i:06}"} for i in numbers])
    app, new = login(node, "app"), range(SAMPLES)
    puts = [{"request_put": {"key": b"s/000000/%d" % i}} for i in range(48)]
    for label, rpc, method, requests in (
            ("48 puts as root", root, "Txn", [{"success": puts}] * SAMPLES),
            ("48 puts as the user", app, "Txn", [{"success": puts}] * SAMPLES),
            ("range as the user", app, "Range", [{"key": b"s/000001", "range_end": b"s/%06d" % size}] * SAMPLES),
            ("login", app, "Authenticate", [{"name": "app", "password": password("app")}] * SAMPLES),
            ("user add", root, "UserAdd", [{"name": f"n{i}", "options": {"no_password": True}} for i in new]),
            ("role add", root, "RoleAdd", [{"name": f"n{i}"} for i in new]),
            ("grant role", root, "UserGrantRole", [{"user": "app", "role": f"n{i}"} for i in new]),
            ("grant permission", root, "RoleGrantPermission", [{"name": "wide", "perm": shard(size + i)} for i in new]),
            ("role get", root, "RoleGet", [{"role": "wide"}] * SAMPLES),
            ("user list", root, "UserList", [{}] * SAMPLES),
            ("revoke permission", root, "RoleRevokePermission",
             [{"role": "wide", "key": shard(i)["key"], "range_end": shard(i)["range_end"]} for i in new]),
            ("role delete", root, "RoleDelete", [{"role": f"n{i}"} for i in new]),
            ("user delete", root, "UserDelete", [{"name": f"n{i}"} for i in new])):
        before = cpu_us(node)
        each(rpc, method, requests)
        yield label, (cpu_us(node) - before) / len(requests)


def lock(node, size):
    rpc = Rpc(node.client, seconds=1800)
    each(rpc, "LeaseGrant", [{"ID": i + 1, "TTL": 3600} for i in range(size)])
    before = cpu_us(node)
    calls = {b"q/%x" % (i + 1): rpc.start("Lock", name=b"q", lease=i + 1) for i in range(size)}
    wait_for(lambda: rpc.Range(key=b"q/", range_end=b"q0", count_only=True).count == size, "all to join", 1800)
    for kv in rpc.Range(key=b"q/", range_end=b"q0", sort_target="CREATE", sort_order="ASCEND").kvs:
        calls[kv.key].result()
        rpc.start("Unlock", key=kv.key).result()
    yield "lock and unlock", (cpu_us(node) - before) / size


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cairnd", default=ROOT / "build/release/bin/cairnd")
    parser.add_argument("--only", choices=("auth", "lock"))
    parser.add_argument("sizes", nargs="*", type=int, default=[100, 1000, 10000])
    options = parser.parse_args()
    rows = {}
    for load in (auth, lock):
        for size in options.sizes if options.only in (None, load.__name__) else ():
            with Cluster(options.cairnd, 1, FAST) as cluster:
                node = cluster.nodes[0]
                for label, value in [*load(node, size), (f"{load.__name__}: peak MiB", peak_mib(node))]:
                    rows.setdefault(label, []).append(value)
    for label, values in {"size": options.sizes, **rows}.items():
        print(f"{label:22}" + "".join(f"{value:10.0f}" for value in values))


if __name__ == "__main__":
    main()
