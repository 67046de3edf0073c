"""The arm64 package and unit tests under qemu-user, which keeps the host's memory ordering.

A test of a single program takes one page size, and both with CAIRN_TEST_LENGTH=full.
"""
# ctest: TIER release SECONDS 750 OPTIMIZED NEEDS arm64

import json
import os
import pathlib
import re
import shlex
import sys
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.client import Client, filler, wait_for_equal_hashes
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.deploy_tools import package
from harness.programs import run
from store.snapshot_test import INSTALLED, MIB

BUILD = ROOT / "build/arm64"
PAGE_SIZES = (4096, 16384)
needs_build = unittest.skipUnless((BUILD / "bin/kv_store_test").exists(), "run it by ./dev test -R integration.arm64")


def emulator(page_size):
    # The default processor has pointer authentication and SVE, which are slow to emulate. This is Graviton2's.
    return ["qemu-aarch64", "-cpu", "neoverse-n1", "-L", str(BUILD / "sysroot"), "-p", str(page_size)]


@needs_build
class UnitTest(unittest.TestCase):
    def check(self, name):
        for size in suite.some(PAGE_SIZES, 2):
            with self.subTest(page_size=size):
                output = run(*emulator(size), "-E", "LD_SHOW_AUXV=1", BUILD / "bin" / name, "--gtest_brief=1", timeout=1800)
                self.assertRegex(output, rf"AT_PAGESZ: +{size}\n", "this qemu ignores -p")
                self.assertRegex(output, r"PASSED +\] [1-9]")
                print(name, size, *re.findall(r"(?m)^\[ +(?:PASSED|SKIPPED) .*", output), flush=True)

    def test_log(self):
        self.check("raft_log_test")

    def test_store(self):
        self.check("kv_store_test")


@needs_build
class PackagedTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-arm64-")))
        cls.dist = cls.work / "dist"
        package(cls.dist, "--arch", "arm64")
        (tarball,) = cls.dist.glob("cairn-*-linux-aarch64.tar.gz")
        run("tar", "-C", cls.work, "--strip-components=1", "-xf", tarball)

    def emulated(self, name, page_size):
        """A script that runs the tarball's program under the name that the script is called by."""
        script = self.work / str(page_size) / name
        script.parent.mkdir(exist_ok=True)
        program = shlex.quote(str(self.work / "bin" / name))
        script.write_text(f'#!/bin/sh\nexec {shlex.join(emulator(page_size))} -0 "$0" {program} "$@"\n')
        script.chmod(0o755)
        return script

    def run_script(self, name, *tests):
        for size in suite.some(PAGE_SIZES, 2):
            with self.subTest(page_size=size):
                run("env", f"CAIRND={self.emulated('cairnd', size)}", f"CAIRNCTL={self.emulated('cairnctl', size)}",
                    "CAIRN_TEST_START_SECONDS=180", sys.executable, "-B", ROOT / "tests/integration" / name, *tests, timeout=900)

    def test_the_packages_hold_only_arm64_code_and_name_their_libraries(self):
        (deb,) = self.dist.glob("cairn_*_arm64.deb")
        self.assertRegex(run("dpkg-deb", "--field", deb, "Depends"), r"adduser.* libc6 \(>= .* libssl3")
        run("dpkg-deb", "--extract", deb, self.work / "deb")
        for directory in ("bin", "lib/cairn", "deb/usr/bin"):
            headers = run("readelf", "--file-header", *(self.work / directory).iterdir())
            self.assertEqual(set(re.findall(r"Machine: +(.*)", headers)), {"AArch64"})
        components = {each["name"]: each for each in json.loads((self.dist / "sbom.cdx.json").read_text())["components"]}
        for name, linkage in (("rocksdb", "static"), ("openssl", "shared"), ("cli11", "headers")):
            self.assertIn({"name": "cairn:linkage", "value": linkage}, components[name]["properties"])

    def test_released_data(self):
        self.run_script("upgrade/released_data_test.py")

    def test_released_swaps(self):
        self.run_script("upgrade/released_swap_test.py")

    def test_profiles(self):
        self.run_script("telemetry/profile_test.py", "ProfileTest.test_profiles_name_functions_and_hold_no_data")

    def ctl(self, nodes, *arguments):
        return run(os.environ["CAIRNCTL"], "--endpoints", ",".join(node.client for node in nodes), "--command-timeout=120s",
                   *arguments)

    def write_every_byte(self, node):
        """char is signed on amd64 and unsigned on arm64, which must change neither the order of keys nor a digest."""
        prefix = node.name.encode()
        keys = [prefix + bytes([byte]) * 3 for byte in range(256)]
        with Client(node) as client:
            client.put_after_kill(b"probe", b"", seconds=60)
            for half in (keys[::2], keys[1::2]):
                client.put_many([(key, key * 20) for key in half])
            self.assertEqual(list(client.keys(prefix)), keys)
        self.ctl([node], "put", "leased", "é", "--lease", self.ctl([node], "lease", "grant", "100000").split()[1])

    def transfer_snapshot(self, cluster, sender, receiver):
        with Client(sender) as client:
            self.ctl([cluster.leader()], "move-leader", f"{client.status().header.member_id:x}")
            receiver.kill()
            self.write_every_byte(sender)
            missed = 0
            while sender.metric("cairn_raft_log_bytes") >= missed * MIB:
                self.assertLess(missed, 640, "the sender keeps its log")
                client.put(b"bulk/%d" % missed, filler(b"%d" % missed, MIB), seconds=60)
                missed += 1
        sent = sender.metric("cairn_snapshots_sent_total")
        receiver.start()
        wait_for(lambda: receiver.metric(INSTALLED), f"a snapshot in {receiver.name}", 120)
        wait_for(lambda: sender.metric("cairn_snapshots_sent_total") > sent, f"{sender.name} to be its sender")

    def test_a_mixed_cluster_sends_snapshots_both_ways_and_has_equal_digests(self):
        cluster = Cluster(cairnd_from_environment(), extra=["--snapshot-count=20", "--election-timeout=5000"])
        native, *emulated = cluster.nodes
        for node, size in zip(emulated, PAGE_SIZES):
            program = self.emulated("cairnd", size)
            node.run = lambda arguments, preexec, start=node.run, program=program: start([program, *arguments[1:]], preexec)
        with cluster:
            self.ctl([native], "user", "add", "zoë", "--no-password")
            for sender, receiver in ((native, emulated[1]), (emulated[0], native)):
                self.transfer_snapshot(cluster, sender, receiver)
                for node in cluster.nodes:
                    self.write_every_byte(node)
                wait_for_equal_hashes(cluster.nodes, 120)
                print(self.ctl(cluster.nodes, "check"))  # Fails unless the digests are equal.
            # A repair would hide a difference.
            self.assertEqual([node.metric("cairn_repairs_total") for node in cluster.nodes], [0, 0, 0])


if __name__ == "__main__":
    suite.main()
