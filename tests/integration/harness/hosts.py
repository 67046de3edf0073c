"""The hosts of the manual's examples, so that its commands run with the addresses and paths that they name.

All hosts share a network namespace that has only loopback, where 192.0.2.0/24 is local. Each has a mount namespace with its own
/etc, /run, /var/lib, /var/log and /mnt. /var/lib/cairn is a mount point with a lost+found, and /mnt/backup is shared. Members
run as the user cairn. Unless root runs the test, only one user ID is available, so wrong owners and modes go unnoticed.
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys

from harness import suite
from harness.checkout import ROOT
from harness.cluster import cairnd_from_environment, wait_for
from harness.programs import run, succeeds

HERE = pathlib.Path(__file__).resolve().parent
DEPLOY = ROOT / "deploy"
SECONDS = 120
SERVICE_ID = 60001
HOSTS = "127.0.0.1 localhost\n" + "".join(f"192.0.2.{number} n{number}.example\n" for number in range(1, 10))
MOUNTS = """
cd "$1"
mount --bind "$2" run/bin/cairnd
mount --bind "$3" run/bin/cairnctl
mount --bind volume lib/cairn
mount --bind ../shared mnt/backup
mount --rbind lib /var/lib
mount --bind log /var/log
mount --rbind run /run
mount --rbind etc /etc
mount --rbind mnt /mnt
echo mounted
exec sleep infinity
"""


class Host:
    """Host N is nN.example at 192.0.2.N.

    The hosts of one `directory` share the operator's working directory, which saves copying files.
    """

    def __init__(self, directory, number):
        self.number, self.name, self.address = number, f"n{number}", f"n{number}.example"
        self.root, self.work = directory / self.name, directory / "work"
        self.volume = self.root / "volume"
        self.environment = {"PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(self.work),
                            "CAIRNCTL_DIAL_TIMEOUT": "30s", "CAIRNCTL_COMMAND_TIMEOUT": "30s"}
        self.create_files()
        programs = map(os.path.abspath, (cairnd_from_environment(), os.environ["CAIRNCTL"]))
        self.holder = subprocess.Popen(["unshare", "--mount", "sh", "-ec", MOUNTS, "sh", self.root, *programs],
                                       stdout=subprocess.PIPE, text=True)
        with self.holder.stdout:
            assert self.holder.stdout.readline() == "mounted\n"

    def create_files(self):
        for name in ("etc/default", "etc/logrotate.d", "etc/systemd/system", "run/bin", "lib/cairn", "log", "mnt/backup",
                     "volume", "../shared", "../work"):
            (self.root / name).mkdir(parents=True, exist_ok=True)
        for name in ("alternatives", "ld.so.cache", "ssl/openssl.cnf"):
            subprocess.run(["cp", "-R", "--parents", f"/etc/{name}", self.root], check=False)
        user = SERVICE_ID if os.environ["CAIRN_IN_NAMESPACE"] == "root" else 0
        files = {"etc/passwd": f"root:x:0:0::/root:/bin/sh\ncairn:x:{user}:{user}::/var/lib/cairn:/usr/sbin/nologin\n",
                 "etc/group": f"root:x:0:\ncairn:x:{user}:\n", "etc/hosts": HOSTS,
                 "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
                 "run/journal": "", "run/bin/cairnd": "", "run/bin/cairnctl": "", "run/bin/apt": "#!/bin/sh\n",
                 "run/bin/systemctl": f"#!{sys.executable}\n{(HERE / 'systemctl.py').read_text()}"}
        for name, text in files.items():
            (self.root / name).write_text(text)
            (self.root / name).chmod(0o755 if name.startswith("run/bin") else 0o644)
        shutil.copy(DEPLOY / "cairnd.service", self.root / "run")
        shutil.copy(DEPLOY / "package/debian/cairn/cairnd.default", self.root / "etc/default/cairnd")
        (self.volume / "lost+found").mkdir(mode=0o700)
        os.chown(self.volume, user, user)

    def spawn(self, script, output):
        """Starts a root shell that stops at the first failed command."""
        return subprocess.Popen(["nsenter", f"--mount=/proc/{self.holder.pid}/ns/mnt", f"--wd={self.work}",
                                 "bash", "-e", "-o", "pipefail", "-c", script], env=self.environment,
                                stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, text=True)

    def attempt(self, script):
        """The exit code and the output."""
        with self.spawn(script, subprocess.PIPE) as shell:
            try:
                output = shell.communicate(timeout=SECONDS)[0]
            finally:
                shell.kill()
        return shell.returncode, output

    def run(self, script):
        code, output = self.attempt(script)
        assert code == 0, f"on {self.name}, exit code {code}:\n{script}\n{output}"
        return output

    def state(self):
        """As systemctl.py records it."""
        file = self.root / "run/state"
        return file.read_text().split() if file.exists() else ["exited", "0"]

    def journal(self):
        return (self.root / "run/journal").read_text(errors="replace")

    def kill(self):
        name, pid = self.state()
        if name != "exited":
            os.kill(int(pid), signal.SIGKILL)
            wait_for(lambda: self.state()[0] == "exited", f"{self.name} to exit")

    def reboot(self):
        self.kill()
        self.run("if systemctl is-enabled cairnd; then systemctl start --no-block cairnd; fi")

    def lose_disk(self):
        self.kill()
        self.run("find /var/lib/cairn -mindepth 1 ! -name lost+found -delete")

    def close(self):
        self.kill()
        self.holder.kill()
        self.holder.wait()


def main():
    """Runs the script's tests in new namespaces. Every process that they start ends with the PID namespace."""
    if "CAIRN_IN_NAMESPACE" not in os.environ:
        for mode, flags in (("root", []), ("user", ["--map-root-user"])):
            unshare = ["unshare", *flags, "--net", "--pid", "--kill-child", "--mount-proc"]
            if succeeds(*unshare, "true"):
                os.execvpe("setpriv", ["setpriv", "--pdeathsig", "KILL", *unshare, sys.executable, "-B", *sys.argv],
                           os.environ | {"CAIRN_IN_NAMESPACE": mode})
        print("skipped: needs namespaces")
        sys.exit(suite.SKIPPED)
    os.umask(0o022)
    run("ip", "link", "set", "lo", "up")
    # A peer's certificate must name the source address, and those of `cert init` all name 127.0.0.1.
    run(*"ip route add local 192.0.2.0/24 dev lo src 127.0.0.1".split())
    suite.main()
