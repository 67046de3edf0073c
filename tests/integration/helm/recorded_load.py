"""A light load on the ready members, recorded as in docs/formats/history.md."""

import concurrent.futures
import itertools
import json
import random
import threading
import time

import grpc

from harness.rpc import Rpc

CLIENTS = 3


def put(rpc, operation):
    return {"revision": rpc.Put(key=operation["key"].encode(), value=operation["value"].encode()).header.revision}


def get(rpc, operation):
    response = rpc.Range(key=operation["key"].encode())
    result = {"revision": response.header.revision, "value": None}
    for kv in response.kvs:
        result.update(value=kv.value.decode(), version=kv.version, mod_revision=kv.mod_revision)
    return result


def add(rpc, operation):
    return {"revision": rpc.Put(key=b"set/%d" % operation["element"]).header.revision}


def read(rpc, _):
    response = rpc.Range(key=b"set/", range_end=b"set0")
    return {"revision": response.header.revision, "elements": sorted(int(kv.key[4:]) for kv in response.kvs)}


class RecordedLoad:
    """Registers show stale reads, and a set shows every lost write. `members` returns the current pods by ordinal."""

    def __init__(self, members, files):
        self.members, self.files = members, files
        self.operations, self.numbers, self.began = [], itertools.count(1), time.monotonic_ns()
        self.stopped, self.pool = threading.Event(), concurrent.futures.ThreadPoolExecutor(CLIENTS)

    def __enter__(self):
        self.clients = [self.pool.submit(self.run) for _ in range(CLIENTS)]
        return self

    def __exit__(self, *_):
        self.stopped.set()
        for client in self.clients:
            client.result()

    def acknowledged(self):
        return sum(each["f"] == "add" and each["outcome"] == "ok" for each in self.operations)

    def session(self, ordinal, pod, calls, seconds):
        """One process of the history. It ends at the first error; returns whether there was none."""
        rpc = Rpc(f"{pod.name}.cairn-peers.{pod.namespace}.svc.cluster.local:2379", files=self.files, seconds=seconds)
        process = next(self.numbers)
        with rpc.channel:
            for call in calls:
                number = next(self.numbers)
                register, members = {"workload": "register", "key": f"key-{number // 100}"}, {"workload": "sets", "set": "set"}
                operation = {put: register | {"value": str(number)}, get: register,
                             add: members | {"element": number}, read: members}[call]
                operation.update(process=process, f=call.__name__, node=ordinal + 1, start=time.monotonic_ns() - self.began)
                try:
                    operation.update(call(rpc, operation), outcome="ok")
                except grpc.RpcError as error:
                    operation.update(outcome="unknown" if call in (put, add) else "fail", error=error.code().name)
                self.operations.append(operation | {"end": time.monotonic_ns() - self.began})
                if operation["outcome"] != "ok":
                    return False
                self.stopped.wait(random.uniform(0, 0.15))
        return True

    def run(self):
        while not self.stopped.wait(0.1):
            if ready := [each for each in self.members().items() if each[1].ready]:
                self.session(*random.choice(ready), random.choices((put, get, add), k=20), seconds=3)

    def read_everywhere(self):
        for ordinal, pod in self.members().items():
            assert self.session(ordinal, pod, [read], seconds=60), f"{pod.name} serves no read"

    def save(self, path):
        header = {"cairn_history": 1, "workload": "mixed", "nodes": 5, "seed": 0}
        path.write_text("".join(json.dumps(each) + "\n" for each in (header, *self.operations)))
        return path
