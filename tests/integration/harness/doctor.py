"""What the tests of `cairnctl doctor` share."""

import json
import os
import select
import signal
import subprocess
import unittest

from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.ctl import CAIRNCTL
from harness.pki import client_files
from harness.programs import run_program

PROBLEMS_FOUND = 7
# A busy machine causes these by itself, and they last for minutes.
CAUSED_BY_LOAD = {"slow-disk", "election-churn", "overload"}
# The tests' members keep the state `new`.
ALWAYS = {"state-new"}
# No unit runs them, so they have to be told which one the mock below stands for.
os.environ["CAIRN_UNIT"] = "cairnd.service"

# The test takes the place of systemd. The other two programs only show things, and may not be installed.
HOST_PROGRAMS = """
systemctl() {{ echo "$1" >&{requests}; read -r -u {responses}; }}
journalctl() {{ cat "$MEMBER_LOG"; }}
iostat() {{ cat /proc/diskstats; }}
"""


def settings_file(node):
    return node.data.with_suffix(".env")


def start_with_settings(node):
    """As cairn's unit does, with the variables of /etc/default/cairnd."""
    settings = settings_file(node).read_text().split() if settings_file(node).exists() else []
    run = node.run
    node.run = lambda arguments, preexec: run(["env", *settings, *arguments], preexec)
    node.start()
    node.run = run


class DoctorCase(unittest.TestCase):
    launcher = ()  # A command that runs cairnctl.

    def start(self, cluster=None, **options):
        self.cluster = self.enterContext(cluster or Cluster(cairnd_from_environment(), **options))
        return self.cluster.nodes

    def doctor(self, node, *flags):
        tls = [f"--{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), client_files(self.cluster) or ())]
        return run_program(*self.launcher, CAIRNCTL, "doctor", "--endpoints", node.client, *tls, *flags, code=None)

    def systemctl(self, verb, host):
        if verb in ("stop", "restart") and host.process:
            host.process.terminate()
            host.signal(signal.SIGCONT)
            host.wait(60)
        if verb in ("start", "restart") and not host.process:
            start_with_settings(host)
            wait_for(lambda: host.metric("etcd_server_has_leader"), f"{host.name} to be ready")

    def follow(self, finding, host, meanwhile=lambda: None, code=0):
        """Runs the finding's command in a shell on `host`, as it is printed. Returns the output."""
        requests, responses = os.pipe(), os.pipe()
        script = HOST_PROGRAMS.format(requests=requests[1], responses=responses[0])
        script += finding["command"].replace("/etc/default/cairnd", str(settings_file(host)))
        self.assertNotIn("/etc/", script)
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("ETCD", "CAIRNCTL_"))}
        # A command that lacks --endpoints must not reach the default port.
        environment.update(PATH=f"{os.path.dirname(os.path.abspath(os.environ['CAIRNCTL']))}:{os.environ['PATH']}",
                           CAIRNCTL_ENDPOINTS="unix://none", CAIRNCTL_DIAL_TIMEOUT="30s", CAIRNCTL_COMMAND_TIMEOUT="30s",
                           MEMBER_LOG=str(host.log))
        output = self.cluster.directory / "advice.out"
        with output.open("w") as out:
            shell = subprocess.Popen([*self.launcher, "bash", "-c", script], env=environment, cwd=self.cluster.directory,
                                     stdin=subprocess.DEVNULL, stdout=out, stderr=out, pass_fds=(requests[1], responses[0]),
                                     start_new_session=True)

        def ended():
            if select.select([requests[0]], [], [], 0)[0]:
                self.systemctl(os.read(requests[0], 100).decode().strip(), host)
                os.write(responses[1], b"\n")
            meanwhile()
            return shell.poll() is not None

        try:
            wait_for(ended, lambda: f"{finding['command']}\n{output.read_text('latin-1')}", seconds=120)
        finally:
            if shell.poll() is None:
                os.killpg(shell.pid, signal.SIGKILL)
                shell.wait()
            for descriptor in (*requests, *responses):
                os.close(descriptor)
        self.assertEqual(shell.returncode, code, f"{finding['command']}\n{output.read_text('latin-1')}")
        return output.read_text('latin-1')

    def follow_replacement(self, finding, node):
        """Starts the new member while `member replace` waits for it, as the advice says."""
        def join():
            if node.process is None and "its first start" in (self.cluster.directory / "advice.out").read_text():
                node.join(self.cluster.founders)
        self.assertIn("ETCD_INITIAL_CLUSTER_STATE=existing", finding["advice"])
        self.follow(finding, node, join)

    def expect(self, node, checks, *flags):
        """Waits until doctor reports exactly `checks`, and returns the first finding of each."""
        done = None

        def matching_report():
            nonlocal done
            done = self.doctor(node, "-w", "json", *flags)
            if not done.stdout:
                return None
            report = json.loads(done.stdout)
            found = {finding["check"] for finding in report["findings"]}
            return report if set(checks) <= found <= {*checks, *CAUSED_BY_LOAD, *ALWAYS} else None

        report = wait_for(matching_report, lambda: f"{checks}, but got\n{done.stdout}{done.stderr}", seconds=60)
        healthy = all(finding["severity"] == "note" for finding in report["findings"])
        self.assertEqual((report["healthy"], done.returncode), (healthy, 0 if healthy else PROBLEMS_FOUND))
        for finding in report["findings"]:
            self.assertTrue(all(finding[part] for part in ("cause", "evidence", "advice", "command")), finding)
        return [next(finding for finding in report["findings"] if finding["check"] == check) for check in checks]
