"""Memory stays bounded: a watcher that never reads beside a writer at full speed, and ranges larger than fits."""
# ctest: TIER release SECONDS 200 ALONE

import os
import resource
import subprocess
import threading
import unittest

import grpc
from etcd3 import etcdrpc

from harness import suite
from harness.client import OPTIONS, Client, Writers
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.footprint import memory

MIB = 1 << 20
ANSWER = 256 * MIB
# docs/operating/sizing.md: the memory of all responses. More goes to temporary files.
ANSWERS = 512 * MIB


class Peak:
    """The most RAM that a node's process held at any moment since this was made, above what it held then."""

    def __init__(self, node):
        self.node = node
        with open(f"/proc/{node.process.pid}/clear_refs", "w", encoding="ascii") as clear:
            clear.write("5")  # The high-water mark begins anew.
        self.before = memory(node, "VmRSS")

    def grown(self):
        return memory(self.node, "VmHWM") - self.before


class BoundedMemoryTest(unittest.TestCase):
    def test_a_watcher_that_never_reads_costs_no_memory(self):
        with Cluster(cairnd_from_environment(), nodes=1) as cluster:
            node = cluster.nodes[0]
            with grpc.insecure_channel(node.client, options=OPTIONS) as channel:
                kv = etcdrpc.KVStub(channel)
                # After the first response nothing is read: the client's flow-control window fills, and stays full.
                responses = etcdrpc.WatchStub(channel).Watch(
                    iter([etcdrpc.WatchRequest(create_request=etcdrpc.WatchCreateRequest(key=b"m/", range_end=b"m0"))]),
                    timeout=300)
                first = next(responses)
                self.assertTrue(first.created)
                created = first.header.revision
                value = b"x" * 65536
                def write(megabytes):
                    for i in range(megabytes * MIB // len(value)):
                        kv.Put(etcdrpc.PutRequest(key=b"m/%d" % (i % 64), value=value), timeout=30)
                write(640)  # Memtables, the log's tail in memory and the event ring are full by now.
                peak = Peak(node)
                write(640)
                grown = peak.grown()
                # It is still served: not given up, and from where it stopped reading.
                self.assertTrue(responses.is_active())
                self.assertEqual(next(responses).events[0].kv.mod_revision, created + 1)
                responses.cancel()
            print(f"peak {grown // MIB} MiB above")
            # Memtables come and go by 64 MiB; a queue would have grown by all that was written.
            self.assertLess(grown, 160 * MIB, f"grew by {grown // MIB} MiB")


class GiganticRangeTest(unittest.TestCase):
    """A node with 1 GiB of keys, which may use no more memory than it promises to."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cairnd_from_environment(), nodes=1)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.__enter__()
        cls.node = cls.cluster.nodes[0]
        with Writers([cls.node] * 2, b"g/", value_bytes=MIB) as writers:
            wait_for(lambda: writers.count() >= 1024, lambda: f"1024 keys of 1 MiB; there are {writers.count()}; {writers.errors}", 120)
        cls.keys = writers.count()
        cls.restart()
        # What it has of private memory without a single answer: most of it the log's tail, memtables, and stacks of 8 MiB a thread.
        cls.without_answers = memory(cls.node, "VmData")

    @classmethod
    def restart(cls, limit=resource.RLIM_INFINITY):
        cls.node.kill()
        cls.node.start(preexec=lambda: resource.setrlimit(resource.RLIMIT_DATA, (limit, limit)))
        cls.cluster.wait_ready()

    def setUp(self):
        """A fresh process, to which the kernel refuses more than the promised bound and something for the way there."""
        self.restart(self.without_answers + ANSWERS + 128 * MIB)

    def ask(self, limits, of=lambda client, request: client.kv.Range(request, timeout=120)):
        """All at once, each on a connection of its own. What came: the number of keys, or a refusal."""
        came = []

        def ask(limit):
            with Client(self.node) as client:
                try:
                    answer = of(client, etcdrpc.RangeRequest(key=b"g/", range_end=b"g0", limit=limit))
                    came.append(len(answer.kvs))
                except grpc.RpcError as error:
                    came.append(f"{error.code().name}: {error.details()}")

        threads = [threading.Thread(target=ask, args=(limit,)) for limit in limits]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(timeout=150)
        self.assertIsNone(self.node.process.poll(), f"the node ended: {self.node.log_text()[-2000:]}")
        self.assertEqual(len(came), len(limits))
        return came

    def test_several_that_exceed_the_memory_are_served_within_the_bound(self):
        fits = ANSWER // MIB - 8
        peak = Peak(self.node)
        came = self.ask([0] + [fits] * 5)
        grown = peak.grown()
        print(f"peak {grown // MIB} MiB above; {came}")
        self.assertEqual(sorted(came), [fits] * 5 + [self.keys])
        self.assertLess(grown, ANSWERS + 128 * MIB)
        # The memory of those that were sent is free again.
        self.assertEqual(self.ask([fits]), [fits])
        # And the system gets it back, but for what fills the caches.
        wait_for(lambda: memory(self.node, "VmRSS") < peak.before + ANSWER, "the memory of the answers to be given back", 60)

    def test_those_of_transactions_that_write_are_served_within_the_bound(self):
        """They are admitted before anybody knows what they will read, and have happened when it is known."""
        fits = ANSWER // MIB - 8
        with Client(self.node) as client:
            keys = sorted(client.keys(b"g/"))
        # Each reads other keys than its neighbours: answers that refer to the same values share their memory.
        starts = [keys[i * fits] for i in range(len(keys) // fits)] * 2
        self.assertGreaterEqual(len(starts), 8)
        unread = list(starts)

        def read_and_put(client, request):
            request.key = unread.pop()
            put = etcdrpc.RequestOp(request_put=etcdrpc.PutRequest(key=b"written/%d" % id(client), value=b"v"))
            answer = client.kv.Txn(etcdrpc.TxnRequest(success=[put, etcdrpc.RequestOp(request_range=request)]), timeout=120)
            return answer.responses[1].response_range

        peak = Peak(self.node)
        came = self.ask([fits] * len(starts), read_and_put)
        grown = peak.grown()
        print(f"peak {grown // MIB} MiB above; {came}")
        self.assertEqual(came, [fits] * len(starts))
        self.assertLess(grown, ANSWERS + 128 * MIB)
        with Client(self.node) as client:
            self.assertEqual(client.count(b"written/"), len(came))

    def test_in_pieces_it_is_all_there(self):
        seen, key = 0, b"g/"
        peak = Peak(self.node)
        with Client(self.node) as client:
            while True:
                page = client.kv.Range(etcdrpc.RangeRequest(key=key, range_end=b"g0", limit=64), timeout=60)
                seen += len(page.kvs)
                if not page.more:
                    break
                key = page.kvs[-1].key + b"\0"
        print(f"peak {peak.grown() // MIB} MiB above")
        self.assertEqual(seen, self.keys)

    def test_cairnctl_streams_all_of_it(self):
        """All values, through a pipe: neither end ever has all of it."""
        arguments = [os.environ["CAIRNCTL"], "--endpoints", self.node.client, "get", "--prefix", "g/", "--print-value-only"]
        for order in ((), ("--sort-by", "MODIFY", "--order", "DESCEND")):
            peak = Peak(self.node)
            with subprocess.Popen([*arguments, "--stream", *order], stdout=subprocess.PIPE) as ctl:
                size = sum(len(part) for part in iter(lambda: ctl.stdout.read(MIB), b""))
                _, status, usage = os.wait4(ctl.pid, 0)
                ctl.returncode = os.waitstatus_to_exitcode(status)
            grown, ctl_peak = peak.grown(), usage.ru_maxrss * 1024
            print(f"{size // MIB} MiB; peak {grown // MIB} MiB above, and {ctl_peak // MIB} MiB of cairnctl")
            self.assertEqual((ctl.returncode, size), (0, self.keys * (MIB + 1)))
            # The server fills its cache of blocks, and gRPC grows its window on a fast connection.
            self.assertLess(grown, 128 * MIB)
            self.assertLess(ctl_peak, 128 * MIB)


class SmallValuesTest(unittest.TestCase):
    def test_a_large_answer_of_small_values_takes_no_more_than_its_size(self):
        """They are copied together, and a text that grows in one piece would be there twice whenever it moves."""
        values, size = 66_000, 2048  # A little more than a power of two: the worst place for a text that doubles.
        with Cluster(cairnd_from_environment(), nodes=1) as cluster:
            node = cluster.nodes[0]
            with Client(node) as client:
                for first in range(0, values, 128):
                    client.put_many([(b"s/%06d" % i, b"v" * size) for i in range(first, min(first + 128, values))])
                peak = Peak(node)
                answer = client.kv.Range(etcdrpc.RangeRequest(key=b"s/", range_end=b"s0"), timeout=120)
                grown = peak.grown()
            print(f"peak {grown // MIB} MiB above, for {answer.ByteSize() // MIB}")
            self.assertEqual(len(answer.kvs), values)
            # The cache of blocks and the memtables are filled as well.
        self.assertLess(grown, answer.ByteSize() + 128 * MIB)


if __name__ == "__main__":
    suite.main()
