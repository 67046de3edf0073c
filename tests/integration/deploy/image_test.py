"""Both targets of deploy/Containerfile, built and run by podman: as deploy/'s manifests do, and in kubeadm's static pod."""
# ctest: TIER release SECONDS 480 OPTIMIZED NEEDS containers kubernetes python3-yaml

import ctypes
import json
import pathlib
import shutil
import tempfile
import unittest

from harness import migration
from deploy import podman
from harness import suite
from harness.cluster import Cluster, wait_for
from harness.deploy_tools import bootstrap, package
from deploy.manifests_test import DEPLOY  # Before kubeadm: skips this file without python3-yaml.
from deploy.kubeadm import CLIENT_FLAGS, KUBEADM, Host
from harness.programs import run, succeeds
from harness.checkout import VERSION

IMAGE, ETCD_IMAGE = f"localhost/cairn:{VERSION}", f"localhost/cairn/etcd:{VERSION}"
CLONE_NEWNET = 0x40000000
WAIT = ("--dial-timeout=60s", "--command-timeout=60s")


def retry(command):
    wait_for(lambda: succeeds(*command, timeout=120), str(command), 120)


def member_list(host):
    return sorted(run(*host.etcdctl("member", "list")).splitlines())


def contents(host):
    retry(host.etcdctl("get", "any"))
    response = json.loads(run(*host.etcdctl("get", "--prefix", "/", "-w", "json")))
    return response["header"]["revision"], response["kvs"]


def join(host, members, start):
    """The calls of `kubeadm join`. etcd rejects them until its members have been connected for a while."""
    retry(members[0].etcdctl("member", "add", host.name, "--learner", f"--peer-urls={host.peer_url}"))
    start()
    (line,) = (line for line in member_list(members[0]) if host.peer_url in line)
    retry(members[0].etcdctl("member", "promote", line.split(",")[0]))
    retry(host.etcdctl("get", "any"))


@unittest.skipUnless(podman.available() and KUBEADM.exists(), "needs podman, runc, debootstrap, root, and KUBERNETES_BIN")
class ImageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-image-")))
        cls.podman = cls.enterClassContext(podman.Podman(work))
        package(work / "dist")
        bootstrap(work / "base")
        run("tar", "-C", work / "base", "-cf", work / "base.tar", ".")
        cls.podman("import", work / "base.tar", "localhost/base")
        for flags in (["-t", IMAGE], ["-t", ETCD_IMAGE, "--target=etcd"]):
            cls.podman.build("-f", DEPLOY / "Containerfile", "--build-arg=BASE=localhost/base", *flags, work / "dist")
        # Only the build needs a network.
        if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
            raise OSError("cannot create a network namespace")
        run("ip", "link", "set", "lo", "up")

    def setUp(self):
        self.cluster = Cluster(migration.ETCD, nodes=0)
        self.addCleanup(self.cluster.close)
        self.addCleanup(self.podman.remove_containers)

    def test_the_default_image_keeps_its_data_under_the_restrictions_of_the_manifests(self):
        for command, output in ((["cairnctl", "put", "k", "v"], "OK\n"), (["etcdctl", "get", "k"], "k\nv\n")):
            container = self.podman.run("--detach", "--network=none", "--read-only", "--cap-drop=ALL", "--memory=1g",
                                        "--security-opt=no-new-privileges", "--volume=n1:/var/lib/cairn", IMAGE,
                                        "--data-dir=/var/lib/cairn/data").strip()
            self.assertEqual(self.podman("exec", container, *command, *WAIT), output)
            self.assertEqual(self.podman("exec", container, "stat", "-c%u:%g", "data"), "10001:10001\n")
            self.podman("stop", container)

    def test_the_etcd_image_serves_without_a_command(self):
        container = self.podman.run("--detach", "--network=none", ETCD_IMAGE).strip()
        self.assertEqual(self.podman("exec", container, "/usr/local/bin/etcdctl", "put", "k", "v", *WAIT), "OK\n")

    def start_etcd(self, count):
        hosts = [Host(self.cluster, number + 1) for number in range(count)]
        for index, host in enumerate(hosts):
            # kubeadm chooses the flags by the tag.
            host.configure(hosts[:index], imageTag=run(migration.ETCD, "--version").split()[2])
            if index == 0:
                host.start_etcd()
            else:
                join(host, hosts[:index], host.start_etcd)
            retry(host.etcdctl("put", f"/registry/minions/{host.name}", "by etcd"))
        return hosts

    def start_pod(self, host, image=ETCD_IMAGE):
        host.start_pod(self.podman, image)
        wait_for(lambda: host.passes("startup") and host.passes("liveness"), f"the probes of {host.name}", 120)

    def swap(self, hosts):
        before = contents(hosts[0]), member_list(hosts[0])
        for host in hosts:
            host.stop()
        # The first pod must pass its probes while it waits for the others.
        for host in hosts:
            self.start_pod(host)
        for host in hosts:
            self.assertEqual((contents(host), member_list(host)), before)
            wait_for(lambda: host.passes("readiness"), f"{host.name} to be ready")

    def test_kubeadm_one_host_moves_to_cairn_and_back(self):
        (host,) = self.start_etcd(1)
        self.assertEqual(run("stat", "-c%u %a", host.data), "0 700\n")
        self.swap([host])
        self.podman("exec", host.name, "etcdctl", *CLIENT_FLAGS, "put", "/registry/new", "by cairn", *WAIT)
        latest = contents(host)
        self.assertEqual(host.stop(), 0)

        host.start_etcd()  # As after a `kubeadm upgrade` that put etcd's image back.
        self.assertNotEqual(host.node.wait(), 0)
        self.start_pod(host)
        self.assertEqual(contents(host), latest)

        self.podman("exec", host.name, "etcdctl", *CLIENT_FLAGS, "snapshot", "save", "/var/lib/etcd/back.db")
        self.podman("exec", host.name, "etcdutl", "snapshot", "status", "/var/lib/etcd/back.db")
        host.stop()
        old = shutil.move(host.data, host.root / "old")
        run(migration.ETCDUTL, "snapshot", "restore", old / "back.db", "--name", host.name, "--data-dir", host.data,
            "--initial-cluster", f"{host.name}={host.peer_url}", "--initial-advertise-peer-urls", host.peer_url)
        host.start_etcd()
        self.assertEqual(contents(host), latest)

    def test_kubeadm_three_hosts_move_to_cairn_and_a_fourth_joins(self):
        hosts = self.start_etcd(3)
        self.swap(hosts)
        fourth = Host(self.cluster, 4)
        fourth.configure(hosts, imageRepository="localhost/cairn", imageTag=VERSION)
        join(fourth, hosts, lambda: fourth.start_pod(self.podman, fourth.container["image"]))
        self.assertEqual(contents(fourth), contents(hosts[0]))
        wait_for(lambda: fourth.passes("startup"), "the startup probe")

    def test_kubeadm_default_manifest_starts_a_new_cluster(self):
        host = Host(self.cluster, 1)
        host.configure()
        self.assertIn("--feature-gates=InitialCorruptCheck=true", host.container["command"])
        self.start_pod(host)
        self.assertEqual(run(*host.etcdctl("put", "k", "v")), "OK\n")


if __name__ == "__main__":
    suite.main()
