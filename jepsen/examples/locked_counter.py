"""Workers add to counters, each of which has a lock. Faults show that a lock alone does not protect its data.

    cairn-torture run -- python3 locked_counter.py                        fails with a lost update
    cairn-torture run --time 30s -- python3 locked_counter.py --fenced    passes

A holder whose member is cut off or paused loses its lease, and the next holders add to the counter. The first one's
write still arrives, and undoes that. With --fenced, a write takes effect only while its lock is held.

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
COUNTERS = 12
OUTAGES = (OSError, http.client.HTTPException)  # The member is down, or has no leader.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def value_of(pair: dict[str, str]) -> str:
    return base64.b64decode(pair.get("value", "")).decode() or "0"


def call(endpoint: str, method: str, request: dict[str, Any]) -> Any:
    with HTTP.open(f"http://{endpoint}/v3/{method}", json.dumps(request).encode(), timeout=10) as response:
        return json.load(response)


def created_at(key: str, revision: int) -> dict[str, Any]:
    return {"key": key, "target": "CREATE", "create_revision": revision}


def insist(endpoint: str, method: str, request: dict[str, Any]) -> Any:
    while True:
        try:
            return call(endpoint, method, request)
        except OUTAGES:
            time.sleep(0.2)


def add_one(endpoint: str, name: str) -> None:
    lock, counter = encode(f"locks/{name}"), encode(f"counters/{name}")
    lease = call(endpoint, "lease/grant", {"TTL": 1})["ID"]
    claim = {"request_put": {"key": lock, "lease": lease}}
    taken = call(endpoint, "kv/txn", {"compare": [created_at(lock, 0)], "success": [claim]})
    if taken.get("succeeded"):
        seen = value_of(call(endpoint, "kv/range", {"key": counter}).get("kvs", [{}])[0])
        time.sleep(0.3)  # The work that the lock is for.
        value = f"{int(seen.split()[0]) + 1} by {lease}"  # So that a retry recognizes its own write.
        fence = [created_at(lock, taken["header"]["revision"])] if FENCED else []
        put = {"key": counter, "value": encode(value), "prev_kv": True}
        written = insist(endpoint, "kv/txn", {"compare": fence, "success": [{"request_put": put}]})
        if not written.get("succeeded"):
            print(f"{name}: the lock was lost, and the fence rejected the write")
        elif (replaced := value_of(written["responses"][0]["response_put"].get("prev_kv", {}))) not in (seen, value):
            print(f"{name}: lost update: wrote {value.split()[0]} over {replaced.split()[0]}", flush=True)
            os._exit(1)
    call(endpoint, "lease/revoke", {"ID": lease})


def work(endpoint: str, name: str) -> None:
    while True:
        try:
            add_one(endpoint, name)
        except OUTAGES:
            time.sleep(0.2)
        time.sleep(0.1)


if __name__ == "__main__":
    print(f"{len(ENDPOINTS)} workers for each of {COUNTERS} counters, {'with' if FENCED else 'without'} fencing")
    for member in ENDPOINTS:
        for number in range(COUNTERS):
            threading.Thread(target=work, args=(member, f"counter{number}")).start()
