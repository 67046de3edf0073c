"""Workers add to counters, each of which has a lock. Faults show that a lock alone does not protect its data.

    cairn-torture run -- python3 locked_counter.py                        fails with a lost update
    cairn-torture run --time 30s -- python3 locked_counter.py --fenced    passes

A holder whose member is cut off or paused loses its lease without noticing. It goes on beside the next holder, and
one of them overwrites the other's update. With --fenced, a write takes effect only while its lock is held.

It needs only Python's standard library, and works with etcd too.
"""

import base64
import http.client
import json
import os
import sys
import threading
import time
import urllib.request
from typing import Any

ENDPOINTS = os.environ["ETCDCTL_ENDPOINTS"].split(",")
FENCED = "--fenced" in sys.argv
COUNTERS = 8
OUTAGES = (OSError, http.client.HTTPException)  # The member is down, or has no leader.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def number_in(pair: dict[str, str]) -> int:
    return int(base64.b64decode(pair.get("value", "")) or 0)


def call(endpoint: str, method: str, request: dict[str, Any]) -> Any:
    with HTTP.open(f"http://{endpoint}/v3/{method}", json.dumps(request).encode(), timeout=10) as response:
        return json.load(response)


def created_at(key: str, revision: int) -> dict[str, Any]:
    return {"key": key, "target": "CREATE", "create_revision": revision}


def read(endpoint: str, key: str) -> int:
    while True:
        try:
            return number_in(call(endpoint, "kv/range", {"key": key}).get("kvs", [{}])[0])
        except OUTAGES:
            time.sleep(0.2)


def add_one(endpoint: str, name: str) -> None:
    lock, counter = encode(f"locks/{name}"), encode(f"counters/{name}")
    lease = call(endpoint, "lease/grant", {"TTL": 1})["ID"]
    taken = call(endpoint, "kv/txn", {"compare": [created_at(lock, 0)], "success": [{"request_put": {"key": lock, "lease": lease}}]})
    if taken.get("succeeded"):
        time.sleep(0.1)  # The work that the lock is for, before and after the read.
        seen = read(endpoint, counter)
        time.sleep(0.1)
        fence = [created_at(lock, taken["header"]["revision"])] if FENCED else []
        put = {"key": counter, "value": encode(str(seen + 1)), "prev_kv": True}
        written = call(endpoint, "kv/txn", {"compare": fence, "success": [{"request_put": put}]})
        if not written.get("succeeded"):
            print(f"{name}: the lock was lost, and the fence rejected the write")
        elif (replaced := number_in(written["responses"][0]["response_put"].get("prev_kv", {}))) != seen:
            print(f"{name}: lost update: wrote {seen + 1} over {replaced}", flush=True)
            os._exit(1)
    call(endpoint, "lease/revoke", {"ID": lease})


def work(endpoint: str, name: str) -> None:
    while True:
        try:
            add_one(endpoint, name)
        except OUTAGES:
            time.sleep(0.2)
        time.sleep(0.05)


if __name__ == "__main__":
    print(f"{len(ENDPOINTS)} workers for each of {COUNTERS} counters, {'with' if FENCED else 'without'} fencing")
    for member in ENDPOINTS:
        for number in range(COUNTERS):
            threading.Thread(target=work, args=(member, f"counter{number}")).start()
