"""The manual's procedures, with each command taken from its page and run on the hosts of hosts.py."""

import dataclasses
import json
import pathlib
import re
import tempfile
import unittest

from harness.checkout import ROOT
from harness.cluster import wait_for
from harness.hosts import SECONDS, Host

DOCS = ROOT / "docs"
PAGES = ["getting-started/install.md", "operating/runbook.md", "operating/backups.md", "operating/upgrades.md",
         "operating/self-managed.md"]
# Sections whose commands need a package manager, a build, etcd or Kubernetes, or start a cluster of their own.
NOT_RUN = {"Debian package", "Tarball", "From source", "A cluster on one machine", "Replace Debian's packages",
           "Replace other installations", "In containers", "A deleted Kubernetes namespace"}
OLD_ID, LEARNER_ID, REVISION, MOMENT = "8e9e05c52164694d", "5469cb07321e2775", "1200", "2026-03-01T14:05:00Z"
DOCTOR_FOUND_PROBLEMS = 7


@dataclasses.dataclass
class Block:
    script: str
    shown: str  # The output that the page shows below it.

    def replace(self, old, new):
        assert old in self.script, f"{old} is not in: {self.script}"
        return Block(self.script.replace(old, new), self.shown)

    def on(self, host, example=1):
        """Edits a block for member `example` as the pages tell the reader to: own name and address, same member list."""
        script = re.sub(rf"(ETCD_NAME=|--name |member add |--without )n{example}", rf"\g<1>{host.name}", self.script)
        script = script.replace(f"192.0.2.{example}", f"192.0.2.{host.number}")
        return Block(re.sub(rf"(URLS=https?://|-urls[ =]https?://|certs/)n{example}\.example", rf"\g<1>{host.address}", script),
                     self.shown)


def blocks_by_heading(pages=PAGES):
    sections = {}
    for page in pages:
        for section in re.split(r"\n#{2,} ", (DOCS / page).read_text(encoding="utf-8")):
            heading = section.split("\n")[0]
            if found := re.findall(r"```sh\n(.*?)```\n(?:\n```text\n(.*?)```)?", section + "\n", re.DOTALL):
                assert heading not in sections, f"two sections with commands are called: {heading}"
                sections[heading] = [Block(*each) for each in found]
    return sections


def shapes(output):
    """Its lines, without what differs between runs: IDs, numbers, units, roles and the scheme."""
    for pattern, constant in ((r"https:", "http:"), (r"leader|follower", "ROLE"), (r"\b[0-9a-f]{3,}\b", "0"),
                              (r"(?<![\w.])\d[\d.:TZ-]*( ?([kM]?B|[mµ]?s)\b)?", "0"), (r" +", " ")):
        output = re.sub(pattern, constant, output)
    return {line.strip() for line in output.splitlines()}


class Procedures(unittest.TestCase):
    tls = False
    self_managed = False

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        self.hosts = [Host(self.directory, number) for number in (1, 2, 3, 4)]
        for host in self.hosts:
            self.addCleanup(host.close)
        self.members = self.hosts[:3]
        self.sections = blocks_by_heading()
        self.unread = set(self.sections) - NOT_RUN

    def blocks(self, heading):
        """Callers unpack the result, so a block that is added to the section fails the test until it is run."""
        self.unread.discard(heading)
        return self.sections[heading]

    def script(self, block):
        return block.script.replace("http://", "https://") if self.tls else block.script

    def assert_shown(self, block, output):
        self.assertLessEqual(shapes(block.shown), shapes(output), f"the page shows other output for:\n{block.script}\n{output}")

    def run_block(self, block, host=None):
        host = host or self.members[0]
        code, output = host.attempt(self.script(block))
        # doctor is the last command of its blocks. Whether it finds a problem depends on the machine's speed.
        if not (code == DOCTOR_FOUND_PROBLEMS and block.script.endswith("cairnctl doctor\n")):
            self.assertEqual(code, 0, f"on {host.name}:\n{block.script}\n{output}\nIts log ends:\n{host.journal()[-3000:]}")
        self.assertNotIn("Do not stop", output)  # A failure before `&&` does not end the shell.
        self.assert_shown(block, output)
        return output

    def run_everywhere(self, block):
        return [self.run_block(block.on(host), host) for host in self.members]

    def export(self, block):
        """Runs the block, and keeps the variables that it exports for all later shells."""
        output = self.run_block(Block(block.script + "env\n", block.shown))
        for host in self.hosts:
            host.environment.update(re.findall(r"^(CAIRNCTL_\w+)=(.*)$", output, re.MULTILINE))

    def ctl(self, arguments, host=None):
        host = host or self.members[0]
        return host.run(f"cairnctl --endpoints {host.address}:2379 {arguments}")

    def wait_until_succeeds(self, script):
        host = self.members[0]
        wait_for(lambda: host.attempt(script)[0] == 0, lambda: f"{script}: {host.attempt(script)}\n{self.logs()}", SECONDS)

    def logs(self):
        return "".join(f"--- {host.name} logged, at the end:\n{host.journal()[-3000:]}" for host in self.hosts)

    def member_list(self, host=None):
        return json.loads(self.ctl("member list -w json", host))["members"]

    def id_of(self, name):
        [member] = [each for each in self.member_list() if each.get("name") == name]
        return format(member["ID"], "x")

    def wait_for_voters(self, hosts):
        def settled(host):
            listed = [(each.get("name", ""), bool(each.get("clientURLs")), each.get("isLearner", False))
                      for each in self.member_list(host)]
            return sorted(listed) == [(each.name, True, False) for each in hosts]

        wait_for(lambda: all(host.state()[0] == "active" for host in hosts), lambda: f"readiness\n{self.logs()}", SECONDS)
        for host in hosts:
            wait_for(lambda: settled(host), lambda: f"the voters, but got {self.member_list(host)}\n{self.logs()}", SECONDS)

    def start_all(self):
        for host in self.members:
            host.run("systemctl start --no-block cairnd")
        self.wait_for_voters(self.members)

    def assert_down_after_a_reboot(self):
        for host in self.members:
            host.reboot()
            self.assertEqual(host.state()[0], "exited", host.name)

    def add_options(self, host):
        """TLS and self-management, as far as this test has them."""
        if self.self_managed:
            self.run_block(self.blocks("Turn it on")[1], host)
        if self.tls:
            self.run_block(self.blocks("Use TLS")[1].on(host), host)

    def install(self):
        [settings], [finish] = self.blocks("Write the settings"), self.blocks("Finish the installation")
        start, export, check = self.blocks("Start and check")
        certificates, _ = self.blocks("Use TLS")
        secret, _, size = self.blocks("Turn it on")
        self.run_block(secret)
        if self.tls:
            self.run_block(certificates)
            self.export(export)
        self.run_everywhere(settings)
        for host in self.members:
            self.add_options(host)
        self.run_everywhere(start)
        self.wait_for_voters(self.members)
        self.export(check)
        self.run_everywhere(finish)
        if self.self_managed:
            self.wait_until_succeeds("cairnctl cluster resize | grep 'size: 3'")
            self.run_block(size)

    def turn_on_self_management(self):
        _, settings, size = self.blocks("Turn it on")
        [restart] = self.blocks("Restart a member")
        self.self_managed = True
        self.run_everywhere(settings)
        self.run_everywhere(restart)
        self.wait_until_succeeds("cairnctl cluster resize | grep 'size: 3'")
        self.run_block(size)

    def check_health_and_restart(self):
        doctor, checks = self.blocks("Check health")
        [restart] = self.blocks("Restart a member")
        self.run_block(doctor)
        self.run_block(checks)
        self.run_block(restart)

    def undo_and_reclaim_space(self):
        history, undo = self.blocks("Undo a mistake")
        revision = json.loads(self.ctl("put /app/config good -w json"))["header"]["revision"]
        self.ctl("put /app/config bad")
        self.run_block(history)
        self.run_block(undo.replace(REVISION, str(revision)))
        self.assertEqual(self.ctl("get /app/config"), "/app/config\ngood\n")
        usage, deletion, reclaim = self.blocks("Reclaim space")
        self.run_block(usage)
        self.run_block(deletion)
        self.run_block(reclaim)

    def upgrade_and_go_back(self):
        """apt does nothing here, so the program stays the same. upgrade_test.py mixes releases."""
        check, upgrade, verify = self.blocks("Rolling upgrade")
        [downgrade] = self.blocks("Go back")
        self.run_everywhere(downgrade)
        self.run_block(check)
        self.run_everywhere(upgrade)
        self.run_block(verify)

    def begin_replacement(self, old_id):
        """Step 2. Returns the command, which waits for the new member."""
        _, find, register, *_ = self.blocks("Replace a member")
        self.assertIn(old_id, self.run_block(find))
        log = self.directory / "replace.log"
        with log.open("w") as output:
            command = self.members[0].spawn("exec " + self.script(register.replace(OLD_ID, old_id)), output)
        self.addCleanup(command.wait)
        self.addCleanup(command.kill)
        wait_for(lambda: "waits for its first start" in log.read_text(), lambda: f"the learner in: {log.read_text()}", SECONDS)
        self.assert_shown(register, log.read_text())
        return command

    def abandon_a_replacement(self):
        [abandon] = self.blocks("Resume or abandon a replacement")
        host, old_id = self.members[2], self.id_of("n3")
        self.run_block(self.blocks("Replace a member")[0], host)
        self.begin_replacement(old_id).terminate()
        wait_for(lambda: len(self.member_list()) == 4, "the learner")
        [learner] = [format(each["ID"], "x") for each in self.member_list() if each.get("isLearner")]
        self.run_block(abandon.replace(OLD_ID, old_id).replace(LEARNER_ID, learner), host)
        self.wait_for_voters(self.members)
        self.assertEqual(self.id_of("n3"), old_id)

    def replace(self):
        empty, _, _, start, check, delete = self.blocks("Replace a member")
        [examine] = self.blocks("Corruption and divergence")
        host, old_id = self.members[2], self.id_of("n3")
        self.run_block(empty, host)
        command = None if self.self_managed else self.begin_replacement(old_id)
        self.run_block(start, host)
        if command:
            self.assertEqual(command.wait(SECONDS), 0)
        self.wait_for_voters(self.members)
        self.assertNotIn(old_id, self.run_block(check))
        self.assertEqual(self.ctl("get greeting", host), "greeting\nhello\n")
        self.run_block(examine, host)
        self.run_block(delete, host)

    def add_and_remove(self):
        settings, add, grow, start, check = self.blocks("Add a member")
        remove, shrink, stop = self.blocks("Remove a member")
        host = self.hosts[3]
        if self.tls:
            self.run_block(self.blocks("Use TLS")[0].replace("n1.example,n2.example,n3.example", host.address))
        self.run_block(settings, host)
        self.add_options(host)
        self.run_block(grow if self.self_managed else add)
        self.run_block(start, host)
        self.wait_for_voters(self.hosts)
        self.run_block(check)
        self.run_block(remove)
        if self.self_managed:
            self.run_block(shrink)
        self.run_block(stop, host)
        self.wait_for_voters(self.members)

    def prepare_backup_volume(self):
        [directories] = self.blocks("Directories")
        self.run_everywhere(directories)

    def schedule_backups(self):
        schedule, check = self.blocks("Scheduled backups")
        self.run_everywhere(schedule)
        wait_for(lambda: self.members[0].attempt(check.script)[1].count(".db\n") == 3, self.logs, SECONDS)

    def reading_the_archive(self, block):
        """With TLS, the archive is encrypted too."""
        return Block(block.script.rstrip() + " --archive-key-file /etc/cairn/archive.key\n", block.shown) if self.tls else block

    def turn_on_the_archive(self):
        settings, verify = self.blocks("The archive")
        key, install_key = self.blocks("Encryption")
        [credentials] = self.blocks("A bucket")
        self.members[0].run("echo '[default]' > credentials")
        self.run_everywhere(credentials)  # Unused with a directory, but the later steps must work beside them.
        if self.tls:
            self.run_block(key)
            self.run_everywhere(install_key)
        self.run_everywhere(settings)
        self.wait_until_succeeds(self.reading_the_archive(verify).script)
        self.run_block(self.reading_the_archive(verify))

    def restore_with(self, restore):
        [prepare] = self.blocks("Prepare a restore")
        start, check, _ = self.blocks("Start the restored cluster")
        self.run_everywhere(prepare)
        clusters = {re.search(r"new cluster (\w+)", output)[1] for output in self.run_everywhere(restore)}
        self.assertEqual(len(clusters), 1)
        self.run_everywhere(start)
        self.wait_for_voters(self.members)
        self.run_block(check)

    def restore_a_backup_and_go_back(self):
        [backup], [restore] = self.blocks("Backup"), self.blocks("Restore a backup file")
        [go_back] = self.blocks("Go back to the old cluster")
        self.run_block(backup)
        self.ctl("put greeting later")
        self.restore_with(restore)
        self.run_everywhere(go_back)
        self.start_all()
        self.assertEqual(self.ctl("get greeting"), "greeting\nlater\n")
        self.ctl("put greeting hello")

    def restore_to_a_moment(self):
        status, restore = map(self.reading_the_archive, self.blocks("Restore to a moment"))
        self.ctl("put greeting hello")
        moment = self.members[0].run("date -u +%FT%T.%3NZ; sleep 0.01").strip()
        mistake = json.loads(self.ctl("put greeting mistake -w json"))["header"]["revision"]
        self.wait_until_succeeds(f"{status.script.rstrip()} | grep 'to revision {mistake} '")
        self.run_block(status)
        self.restore_with(restore.replace(MOMENT, moment))
        self.run_everywhere(self.blocks("Start the restored cluster")[2])

    def force_a_new_cluster(self):
        stop, choose, force, check, *_ = self.blocks("Recover from lost quorum")
        self.ctl("get greeting")  # The survivor has applied every write.
        self.run_everywhere(stop)
        self.assert_down_after_a_reboot()
        self.run_block(choose)
        self.run_block(force)
        self.assertRegex(self.run_block(check), r"^\w+, started, n1, .*\ngreeting\nhello\n$")
        self.assertGreater(json.loads(self.ctl("get greeting -w json"))["header"]["revision"], 10**12)

    def force_a_new_cluster_and_go_back(self):
        go_back, start = self.blocks("Go back after forcing a new cluster")
        self.force_a_new_cluster()
        self.ctl("put greeting discarded")
        self.run_block(go_back)
        self.run_everywhere(start)
        self.wait_for_voters(self.members)
        self.assertEqual(self.ctl("get greeting"), "greeting\nhello\n")

    def recover_from_lost_quorum(self):
        _, _, _, _, empty, add, start = self.blocks("Recover from lost quorum")
        [save_both_sides] = self.blocks("Split history")
        self.run_block(save_both_sides)
        self.members[2].lose_disk()
        self.force_a_new_cluster()
        for host in self.members[1:]:
            self.run_block(empty, host)
            if not self.self_managed:
                self.run_block(add.on(host, example=2), host)
            self.run_block(start, host)
            self.wait_for_voters(self.members[:host.number])
        for host in self.members:
            host.run("systemctl is-enabled cairnd")
        self.assertEqual(self.ctl("get greeting", self.members[2]), "greeting\nhello\n")
