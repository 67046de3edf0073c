"""Three members fill their volumes, are strained at the limit, and are rescued by the commands of the runbook.

CAIRN_SEED chooses the order of the fillings, the keys and the strains.
"""
# ctest: TIER release SECONDS 200

import concurrent.futures
import os
import random
import re

import grpc

from harness import hosts
from harness.cluster import wait_for
from harness.procedures import Procedures
from harness.rpc import Rpc, outcome

VOLUME_MIB = 128
NO_SPACE = "etcdserver: mvcc: database space exceeded"
LEASE = 0x77
SEED = int(os.environ.get("CAIRN_SEED", "1"))


class SmallVolumeTest(Procedures):
    def setUp(self):
        super().setUp()
        self.rng = random.Random(SEED)
        for host in self.members:
            host.run(f"mount -t tmpfs -o size={VOLUME_MIB}m,mode=755 tmpfs /var/lib/cairn && chown cairn: /var/lib/cairn")
        self.install()
        self.connect()

    def connect(self):
        self.rpcs = [Rpc(f"192.0.2.{host.number}:2379") for host in self.members]
        self.processes = [host.state() for host in self.members]

    def assert_no_member_has_exited(self):
        self.assertEqual([host.state() for host in self.members], self.processes, self.logs())

    def count_jobs(self):
        return self.rpcs[0].Range(key=b"/jobs/", range_end=b"/jobs0", count_only=True).count

    def puts_succeed(self):
        return all(outcome(rpc.Put, key=b"/probe") == "OK" for rpc in self.rpcs)

    def fill(self, keys, value_bytes, lease=0, prefix=b"/jobs/"):
        """Writes through all members at once, until each rejects a transaction of that many keys. One in 8 has no lease."""
        def write(rpc, seed):
            rng = random.Random(seed)
            while True:
                puts = [{"key": prefix + rng.randbytes(24).hex().encode(), "value": rng.randbytes(value_bytes),
                         "lease": lease if number % 8 else 0} for number in range(keys)]
                try:
                    rpc.Txn(success=[{"request_put": put} for put in puts])
                except grpc.RpcError as error:
                    return error.details()

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            errors = pool.map(write, 2 * self.rpcs, [self.rng.random() for _ in range(6)])
            self.assertEqual(set(errors), {NO_SPACE}, self.logs())

    def fill_with_small_keys(self):
        self.fill(keys=128, value_bytes=20)

    def fill_with_large_values(self):
        self.fill(keys=1, value_bytes=500_000)

    def fill_with_leased_keys(self):
        self.rpcs[0].LeaseGrant(ID=LEASE, TTL=3600)
        self.fill(keys=128, value_bytes=100, lease=LEASE)
        before = self.count_jobs()
        self.follow_advice(f"cairnctl lease revoke {LEASE:x}")
        self.assertEqual(self.count_jobs(), before // 8)
        self.fill(keys=128, value_bytes=100)

    def delete_through_all_members(self):
        def delete(rpc, first):
            return outcome(rpc.DeleteRange, key=b"/jobs/%x" % first, range_end=b"/jobs/%x" % (first + 1))

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for result in pool.map(delete, self.rpcs, self.rng.sample(range(15), 3)):
                self.assertRegex(result, f"^OK$|{NO_SPACE}", self.logs())

    def compact_during_a_backup(self):
        rpc = self.rng.choice(self.rpcs)
        backup = rpc.stream("Snapshot").send()
        backup.read()
        outcome(rpc.DeleteRange, key=b"/jobs/f0", range_end=b"/jobs/f4")
        outcome(rpc.Compact, revision=rpc.Range(key=b"any").header.revision, physical=True)
        backup.close()

    def crash_all(self):
        self.assert_no_member_has_exited()
        for host in self.members:
            host.kill()
        for rpc in self.rpcs:
            rpc.channel.close()
        self.start_all()
        self.connect()

    def follow_advice(self, command):
        """Returns how many parts had to be deleted first."""
        host = self.members[0]
        for parts in range(100):
            code, output = host.attempt(command)
            if code == 0:
                return parts
            advice = re.search(rf"{NO_SPACE}.*`(.*)`", output)
            self.assertTrue(advice, output + self.logs())
            host.run(advice[1])
        self.fail(f"{command} is still rejected: {output}")

    def follow_the_runbook(self):
        usage, deletion, reclaim = self.blocks("Reclaim space")
        self.members[0].run(usage.script)
        parts = self.follow_advice(deletion.script)
        self.run_block(reclaim)
        wait_for(self.puts_succeed, self.logs)
        self.assert_no_member_has_exited()
        self.assertEqual(self.count_jobs(), 0)
        self.wait_until_succeeds("cairnctl check")
        return parts

    def test_members_that_fill_their_own_volumes(self):
        fillings = [self.fill_with_small_keys, self.fill_with_large_values, self.fill_with_leased_keys]
        strains = [self.delete_through_all_members, self.compact_during_a_backup, self.crash_all]
        parts = 0
        for fill in self.rng.sample(fillings, len(fillings)):
            fill()
            for strain in self.rng.sample(strains, len(strains)):
                strain()
            parts += self.follow_the_runbook()
        self.assertGreater(parts, 0, "no deletion was too large")

    def test_another_program_takes_all_that_is_left(self):
        self.fill(keys=128, value_bytes=20, prefix=b"/jobs/\0'")  # No argument of a command can name these keys.
        take_all = "cat /dev/zero >>/var/lib/cairn/ballast || true"
        for host in self.members:
            host.run(take_all)
        self.crash_all()
        for host in self.members:
            host.run(take_all)
        self.follow_the_runbook()


if __name__ == "__main__":
    hosts.main()
