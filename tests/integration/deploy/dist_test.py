"""The results of `./dev package`: checked by others' tools, and used in a minimal Debian root."""
# ctest: TIER release SECONDS 440 OPTIMIZED NEEDS containers deploy-tools helm old-glibc

import json
import os
import pathlib
import re
import shutil
import tarfile
import tempfile
import unittest

from deploy import podman
from deploy.tarball_test import GLIBC
from harness import suite
from harness.checkout import ROOT
from harness.cluster import Cluster, wait_for
from harness.deploy_tools import CHART, HELMS, TOOLS, bootstrap, can_unshare, package
from harness.programs import run, run_program, succeeds

PROGRAMS = ("cairnd", "cairnctl", "cairn-bench", "cairn-torture")
# The mounts and every process end with the namespaces.
ENTER_ROOT = """
mount --bind "$1" "$1"
mount -t proc proc "$1/proc"
if [ "$3" = offline ]; then ip link set lo up; fi
exec chroot "$1" env -u TMPDIR -u XDG_STATE_HOME LC_ALL=C HOME=/root PATH=/usr/sbin:/usr/bin bash -exc "$2"
"""
INSTALL = "apt-get update && apt-get install -y --no-install-recommends"
USE_A_CLUSTER = "cairnctl cluster up; cairnctl put k v; cairnctl get k --endpoints 127.0.0.1:32379; cairnctl cluster down"
VALIDATE_SBOM = """
import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
print(JsonStrictValidator(SchemaVersion.V1_5).validate_str(open(sys.argv[1]).read()))
"""


class PublishTest(unittest.TestCase):
    def test_only_the_previous_results_are_replaced(self):
        results, out = (pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) for _ in range(2))
        for path in (results / "cairn_3.deb", out / "cairn_1.deb", out / "cairn_2.deb", out / "notes", out / "SHA256SUMS.sig"):
            path.touch()
        (out / "cairn-2.tgz").touch()
        (out / "SHA256SUMS").write_text("0  cairn_2.deb\n0  cairn-2.tgz\n0  notes\n")
        run("env", "-C", ROOT / "deploy/package", "/usr/bin/python3", "-Bc",
            "import main, pathlib, sys; main.publish(*map(pathlib.Path, sys.argv[1:]))", results, out)
        self.assertEqual({path.name for path in out.iterdir()}, {"SHA256SUMS", "cairn_1.deb", "cairn_3.deb", "notes"})


class DistTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cairn-dist-")))
        cls.dist, cls.unpacked = cls.work / "dist", cls.work / "unpacked"
        run("ssh-keygen", "-t", "ed25519", "-N", "", "-f", cls.work / "key")
        cls.printed = package(cls.dist, "--key", cls.work / "key")
        (cls.deb,), (cls.tarball,) = cls.dist.glob("cairn_*.deb"), cls.dist.glob("*.tar.gz")
        run("dpkg-deb", "--raw-extract", cls.deb, cls.unpacked)

    def test_the_printed_verification_notices_a_changed_file_and_changed_checksums(self):
        copy = shutil.copytree(self.dist, self.work / "copy")

        def passes_after(change):
            script = f"{change}\n{self.printed.split('in that directory:')[1]}"
            return succeeds("sh", "-ec", script, cwd=copy)

        self.assertTrue(passes_after(":"))
        self.assertFalse(passes_after(f"echo >> {self.deb.name}"))
        self.assertFalse(passes_after("sha256sum cairn* > SHA256SUMS"))

    def test_bad_options_are_rejected(self):
        for flags, message in ((["--out", self.dist], "is not empty"), (["--arch", "aarch64"], "arm64, not 'aarch64'"),
                               (["--out", self.work / "new", "--key", self.work / "key.pub"], "takes an SSH private key")):
            result = run_program(ROOT / "dev", "package", "--quick", "--no-build", *flags, code=1)
            self.assertIn(message, result.stderr)

    @unittest.skipUnless(HELMS, "HELM_BIN has no helm")
    def test_the_chart_is_what_helm_packs(self):
        def contents(archive):
            with tarfile.open(archive) as tar:  # Helm reformats Chart.yaml.
                return {each.name: tar.extractfile(each).read() for each in tar
                        if each.isfile() and each.name not in ("cairn/Chart.yaml", "cairn/.helmignore")}

        (chart,) = self.dist.glob("*.tgz")
        self.assertIn(f"  {chart.name}\n", (self.dist / "SHA256SUMS").read_text())
        for helm in HELMS:
            run(helm, "package", CHART, "--destination", self.work)
            self.assertEqual(contents(chart), contents(self.work / chart.name))
            self.assertEqual(run(helm, "show", "chart", chart), run(helm, "show", "chart", CHART))
            self.assertIn("kind: StatefulSet", run(helm, "template", "db", chart))

    def test_the_runtime_searches_only_its_own_directory(self):
        for soname in ("libstdc++.so.6", "libgcc_s.so.1"):
            self.assertEqual(run("patchelf", "--print-rpath", self.unpacked / "usr/lib/cairn" / soname), "$ORIGIN\n")

    def test_the_tarball_brings_no_part_of_glibc(self):
        names = {pathlib.Path(path).name for path in run("tar", "-tf", self.tarball).splitlines()}
        self.assertEqual(names & {*GLIBC, "libstdc++.so.6"}, {"libstdc++.so.6"})

    @unittest.skipUnless("OLD_GLIBC_BIN" in os.environ, "OLD_GLIBC_BIN is not set")
    def test_the_tarball_runs_on_the_oldest_glibc_that_its_readme_names(self):
        prefix, old = self.work / "tarball", pathlib.Path(os.environ["OLD_GLIBC_BIN"]).parent.resolve()
        prefix.mkdir()
        run("tar", "-C", prefix, "--strip-components=1", "-xf", self.tarball)
        glibc, = old.glob("*/sysroot/lib64")
        loader = [*map(str, glibc.glob("ld-linux-*.so.?")), "--inhibit-cache", "--library-path", f"{glibc}:{old / 'lib'}"]
        named = re.findall(r" GLIBC_2\.(\d+)", (prefix / "share/doc/cairn/README").read_text())
        self.assertIn(f" version 2.{max(map(int, named))}.\n", run(loader[0], "--version"), "change the version in .ci/with")
        for program in PROGRAMS:
            run(*loader, prefix / "bin" / program, "--version")
        cluster = Cluster(prefix / "bin/cairnd")
        for node in cluster.nodes:
            node.wrapper = loader
        with cluster:
            ctl = [*loader, prefix / "bin/cairnctl", "--endpoints", cluster.endpoints, "--command-timeout=30s"]
            self.assertEqual(run(*ctl, "put", "k", "v") + run(*ctl, "get", "k"), "OK\nk\nv\n")
            loaded = re.findall(r"/\S+\.so\S*", pathlib.Path(f"/proc/{node.process.pid}/maps").read_text())
            self.assertEqual({path for path in loaded if not path.startswith((str(prefix), str(old)))}, set())

    def test_sbom_and_notices_name_what_is_linked(self):
        components = {each["name"]: each for each in json.loads((self.dist / "sbom.cdx.json").read_text())["components"]}
        notices = (self.dist / "THIRD-PARTY-NOTICES").read_text(encoding="utf-8")
        for linkage, names in {"static": "grpc protobuf abseil rocksdb google-perftools", "shared": "openssl",
                               "headers": "cli11 nlohmann-json3"}.items():
            for name in names.split():
                self.assertIn({"name": "cairn:linkage", "value": linkage}, components[name]["properties"])
                self.assertTrue(f"\n{name} {components[name]['version']} (" in notices, name)
        self.assertNotIn("googletest", components)
        self.assertEqual(components["gcc"]["purl"], "pkg:generic/gcc@" + run("c++", "-dumpfullversion").strip())

    @unittest.skipUnless((TOOLS / "python3").exists(), "DEPLOY_TOOLS_BIN has no python3")
    def test_the_sbom_fits_the_cyclonedx_schema(self):
        self.assertEqual(run(TOOLS / "python3", "-c", VALIDATE_SBOM, self.dist / "sbom.cdx.json"), "None\n")

    @unittest.skipUnless(shutil.which("lintian"), "lintian is not installed")
    def test_lintian_warns_only_that_no_copyright_holder_is_named(self):
        warnings = re.findall(r"(?m)^[EW]: \S+ (.*)", run("lintian", *self.dist.glob("*.deb"), timeout=600))
        self.assertEqual(warnings, ["copyright-without-copyright-notice"] * 2)

    @unittest.skipUnless(shutil.which("systemd-analyze"), "systemd is not installed")
    def test_the_unit_is_valid_and_hardened(self):
        unit = self.work / "cairnd.service"
        packed = self.unpacked / "usr/lib/systemd/system/cairnd.service"
        unit.write_text(packed.read_text().replace("=/usr/bin", f"={self.unpacked}/usr/bin"))
        run("systemd-analyze", "verify", "--man=no", "--recursive-errors=no", unit)
        self.assertIn(" OK ", run("systemd-analyze", "security", "--offline=yes", "--threshold=20", unit))

    def test_the_pages_that_messages_and_alerts_name_are_packed(self):
        texts = [*(self.unpacked / "usr/bin").iterdir(), self.unpacked / "usr/share/cairn/prometheus-alerts.yml"]
        named = {path.decode() for file in texts for path in re.findall(rb"docs/[\w/-]+\.md", file.read_bytes())}
        self.assertIn("docs/operating/runbook.md", named)
        in_tarball = run("tar", "-tf", self.tarball)
        for page in named:
            self.assertTrue((self.unpacked / "usr/share/doc/cairn" / page).exists(), page)
            self.assertIn(f"/share/doc/cairn/{page}\n", in_tarball)

    def test_man_pages_and_completions_reach_subcommands(self):
        share = self.unpacked / "usr/share"
        for line, word in (("cairnd --wal", "--wal-dir"), ("cairnctl cluster up --reg", "--regions"),
                           ("cairn-torture run --nem", "--nemesis"), ("cairn-bench kub", "kubernetes")):
            program, *rest = line.split()
            self.assertIn(word.replace("-", r"\-"), run("zcat", share / f"man/man1/{program}.1.gz"))
            script = (f'source "$0"; PATH="{share.parent}/bin:$PATH" COMP_LINE="{line}" COMP_POINT={len(line)}; '
                      f'COMP_WORDS=({line}) COMP_CWORD={len(rest)}; __{program.replace("-", "_")}')
            self.assertEqual(run("bash", "-c", script + '; echo "${COMPREPLY[*]}"',
                                 share / "bash-completion/completions" / program), word + "\n")

    def in_root(self, script, network="offline"):
        return run("unshare", "--mount", "--propagation=private", "--pid", "--kill-child", *["--net"] * (network == "offline"),
                   "sh", "-ec", ENTER_ROOT, "sh", self.root, script, network, timeout=900)

    def make_root(self):
        if not (shutil.which("debootstrap") and can_unshare()):
            self.skipTest("needs debootstrap and root")
        base, self.root = self.work / "base", self.work / self.id()
        if not base.exists():
            bootstrap(base)
        run("cp", "-a", base, self.root)
        shutil.copytree(self.dist, self.root / "dist")

    def pack_a_later_version(self):
        later = shutil.copytree(self.unpacked, self.work / "later", symlinks=True)
        run("sed", "-i", "s/^Version: .*/&+1/", later / "DEBIAN/control")
        run("dpkg-deb", "-Znone", "--build", later, self.root / "later.deb")

    def test_the_tarball_in_a_minimal_root(self):
        self.make_root()
        self.in_root(f"{INSTALL} libssl3", "online")
        self.assertIn("k\nv\n", self.in_root(
            "tar -C /opt --strip-components=1 -xf /dist/*.tar.gz; PATH=/opt/bin:$PATH\n"
            + "".join(f"{program} --version\n" for program in PROGRAMS) + USE_A_CLUSTER))
        self.assertEqual("OK\n", self.in_root("test ! -e /opt/bin/etcd; PATH=/opt/libexec/cairn:$PATH\n"
                                              "etcd & etcdctl put k v --dial-timeout 60s --command-timeout 60s"))

    def test_install_upgrade_and_removal_in_a_minimal_root(self):
        self.make_root()
        self.in_root(f"{INSTALL} /dist/cairn_*.deb", "online")
        self.assertEqual(self.in_root("stat -c '%U %G %a' /var/lib/cairn"), "cairn cairn 700\n")
        self.assertIn("k\nv\n", self.in_root(f"runuser -u cairn -- sh -ec '{USE_A_CLUSTER}'"))
        self.assertIn("PASS", self.in_root("runuser -u cairn -- cairn-torture run --time 10s --nemesis kill "
                                           "--workload register --min-rate 1 --out /tmp/torture"))

        configuration = self.root / "etc/default/cairnd"
        configuration.write_text("ETCD_NAME=mine\n")
        self.pack_a_later_version()
        self.assertRegex(self.in_root("dpkg -i /later.deb; dpkg-query -W cairn"), r"\+1\n$")
        self.in_root("dpkg --remove cairn; test ! -e /usr/bin/cairnd")
        self.assertEqual(configuration.read_text(), "ETCD_NAME=mine\n")
        self.in_root("dpkg --purge cairn; test ! -e /etc/default/cairnd; dpkg -i /later.deb")
        self.assertIn("k\nv\n", self.in_root("runuser -u cairn -- sh -ec 'cairnctl cluster up; cairnctl get k'"))

    def boot_a_host_with_etcd(self):
        """Runs systemd in a container without a network. Returns a function that runs a script there."""
        self.make_root()
        self.in_root(f"{INSTALL} systemd /dist/cairn_*.deb; cd /opt; apt-get download etcd-server etcd-client", "online")
        engine = self.enterContext(podman.Podman(self.work))
        container = engine.run("--detach", "--network=none", "--systemd=always", "--rootfs", self.root,
                               "/lib/systemd/systemd").strip()

        def shell(script):
            return engine("exec", container, "bash", "-exc", script)

        wait_for(lambda: shell("systemctl is-active multi-user.target || true") == "active\n", "systemd", 120)
        shell("dpkg -i /opt/*.deb; echo DAEMON_ARGS=--listen-metrics-urls=http://127.0.0.1:2381 >> /etc/default/etcd\n"
              "systemctl restart etcd; etcdctl put k v")
        return shell

    @unittest.skipUnless(podman.available(), "needs podman and runc")
    def test_cairn_etcd_replaces_debians_etcd_under_systemd(self):
        shell = self.boot_a_host_with_etcd()
        kept = "id etcd; cat /etc/default/etcd; ls --ignore=outdated /var/lib/etcd/default/member"
        serve = "systemctl is-enabled etcd; systemctl start etcd; etcdctl get k; etcdctl member list; : </dev/tcp/127.0.0.1/2381"
        state = "systemctl show --value -p ActiveState etcd"
        files, served = shell(kept), shell(serve)
        for install in ("apt-get install -y --purge", "dpkg -i"):
            shell(f"{install} /dist/cairn-etcd_*.deb")
            self.assertEqual((shell(kept), shell(state)), (files, "inactive\n"), install)
            self.assertEqual(shell(serve), served, install)
            shell("dpkg -i /dist/cairn-etcd_*.deb")
            self.assertEqual(shell(state), "active\n", "an upgrade must not stop the member")
            for purge in ("apt-get purge -y", "apt-get purge -y cairn-etcd cairn", "dpkg --purge", "dpkg --purge cairn-etcd"):
                shell(f"! {purge} etcd-server")
                self.assertEqual((shell(kept), shell(state), shell(serve)), (files, "active\n", served), purge)
            shell("dpkg -i /opt/*.deb")  # As an upgrade of etcd's packages.
            self.assertEqual(shell("realpath /usr/bin/etcd; stat -c%U /var/lib/etcd/default/* | uniq"), "/usr/bin/cairnd\netcd\n")

            shell("systemctl stop etcd; find /var/lib/etcd/default -mindepth 1 -maxdepth 1 ! -name member -exec rm -r {} +\n"
                  "mv /var/lib/etcd/default/member/snap/{db.before-cairn,db}\n"
                  "apt-get purge -y cairn-etcd; test ! -L /usr/bin/etcd")
            self.assertEqual((shell(kept), shell(serve)), (files, served), "back on etcd")

        shell("dpkg --purge etcd-server etcd-client; dpkg -i /dist/cairn-etcd_*.deb /opt/etcd-server*.deb")
        self.assertEqual(shell("systemctl start etcd; etcdctl put k v"), "OK\n", "on a host that had no etcd")


if __name__ == "__main__":
    suite.main()
