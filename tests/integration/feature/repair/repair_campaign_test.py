"""Seeded damage to the files of real members under load. CAIRN_DAMAGES and CAIRN_SEED choose how many and which."""
# ctest: TIER release SECONDS 120

import collections
import os
import random
import signal
import time
import unittest
import unittest.mock

import grpc
from etcd3 import etcdrpc

from feature.repair.damage_test import check
from harness import suite
from harness.client import Client, Writers, prefix_end, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for

DAMAGES = int(os.environ.get("CAIRN_DAMAGES", 50))
FIRST_SEED = int(os.environ.get("CAIRN_SEED", 1))
PER_CLUSTER = 10
KINDS = ("flipped bit", "zeroed block", "truncated", "missing")
FILES = {"log": ["log/*.log"], "table": ["store/store-*/*.sst"],
         "other": ["log/metadata", "store/CURRENT", "store/store-*/CURRENT", "store/store-*/MANIFEST-*"]}


def damage(path, kind, rng):
    if kind == "missing":
        return path.unlink()
    data = bytearray(path.read_bytes())
    used = len(data.rstrip(b"\0"))
    at = used - 1 - rng.randrange(rng.choice([used, min(used, 1000)]))
    if kind == "flipped bit":
        data[at] ^= 1 << rng.randrange(8)
    elif kind == "zeroed block":
        block = slice(at // 4096 * 4096, at // 4096 * 4096 + 4096)
        data[block] = bytes(len(data[block]))
    else:
        del data[at:]
    path.write_bytes(data)


def choose_file(node, part, rng):
    paths = sorted(path for pattern in FILES[part] for path in node.data.glob(pattern) if any(path.read_bytes()))
    return paths[-1] if part == "log" and rng.random() < 0.5 else rng.choice(paths)


class CampaignTest(unittest.TestCase):
    def serves(self, node, writers):
        """False if the read fails. A response must be right."""
        acknowledged = writers.acknowledged.copy()
        try:
            with Client(node) as client:
                request = etcdrpc.RangeRequest(key=writers.prefix, range_end=prefix_end(writers.prefix))
                found = {kv.key: (kv.mod_revision, kv.value) for kv in client.kv.Range(request, timeout=10).kvs}
        except grpc.RpcError:
            self.assertIsNone(node.process.poll(), "the member has exited")
            return False
        wrong = [key for revision, key in acknowledged.items() if found.get(key) != (revision, writers.value(key))]
        self.assertEqual(wrong, [])
        return True

    def damage_one(self, cluster, writers, rng):
        victim, part, kind = rng.choice(cluster.nodes), rng.choices(list(FILES), (4, 4, 1))[0], rng.choice(KINDS)
        victim.signal(rng.choice([signal.SIGKILL, signal.SIGTERM]))
        victim.wait()
        (victim.data / "repairs").unlink(missing_ok=True)  # No back-off.
        path = choose_file(victim, part, rng)
        print(f"{kind}: {path.relative_to(cluster.directory)}", flush=True)
        damage(path, kind, rng)
        seen = len(victim.log_text())
        victim.start()
        if rng.random() < 0.3:
            time.sleep(rng.random() / 4)
            victim.kill()
            victim.start()

        def healed():
            if not self.serves(victim, writers):
                return False
            # Damage that no read meets is found by the scrub, or its file is compacted away.
            victim.signal(signal.SIGTERM)
            victim.wait()
            clean = check(victim)[0] == 0 and not (victim.data / "damaged").exists()
            victim.start()
            if not clean:
                time.sleep(1)
            return clean

        wait_for(healed, f"{victim.name} to heal", seconds=90)
        cluster.wait_ready()
        writers.wait_for_more(20)
        return part, kind, "repaired" if "goes offline to repair" in victim.log_text()[seen:] else "harmless"

    @unittest.mock.patch.dict(os.environ, CAIRN_TEST_SEGMENT_KIB="128", CAIRN_TEST_TABLE_KIB="32")
    def test_damages_heal(self):
        outcomes = collections.Counter()
        for seed in range(FIRST_SEED, FIRST_SEED + DAMAGES // PER_CLUSTER):
            print("seed", seed)
            rng = random.Random(seed)
            with Cluster(cairnd_from_environment(), extra=["--snapshot-count", "500"]) as cluster:
                with Writers(cluster.nodes, b"w/", value_bytes=50) as writers:
                    writers.wait_for_more(500)
                    outcomes.update(self.damage_one(cluster, writers, rng) for _ in range(PER_CLUSTER))
                wait_for_equal_hashes(cluster.nodes)
                for node in cluster.nodes:
                    self.assertEqual(writers.lost(node), [])
        for outcome, count in sorted(outcomes.items()):
            print(*outcome, count, sep=", ")
        self.assertGreater(sum(count for outcome, count in outcomes.items() if "repaired" in outcome), DAMAGES / 3)


if __name__ == "__main__":
    suite.main()
