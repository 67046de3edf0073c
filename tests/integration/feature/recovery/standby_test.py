"""The commands of docs/operating/standby.md, run from the page."""
# ctest: TIER ci SECONDS 30

import json

from harness import hosts
from harness.cluster import wait_for
from harness.procedures import OLD_ID, Procedures, blocks_by_heading


class StandbyTest(Procedures):
    tls = True

    def script(self, block):
        """The page is written for TLS, so its URLs run as they are."""
        return block.script

    def set_up(self, blocks, standby):
        certificate, settings, add, start = blocks
        self.run_block(certificate)
        self.run_block(settings, standby)
        self.add_options(standby)
        self.run_block(add)
        self.run_block(start, standby)
        self.wait_until_succeeds(f"cairnctl --endpoints {standby.address}:2379 get greeting --consistency s | grep hello")
        self.wait_until_succeeds(f"cairnctl member list | grep '{standby.address}:2379, true'")

    def test_set_up_fail_over_and_go_back(self):
        page = blocks_by_heading(["operating/standby.md"])
        standby = self.hosts[3]
        self.install()
        set_up, [watch_lag] = page.pop("Set up"), page.pop("Watch its lag")
        self.set_up(set_up, standby)
        self.assertRegex(self.run_block(watch_lag), rf"(?s){standby.address}.*greeting\nhello\n$")

        standby.run("systemctl stop cairnd")
        for _ in range(5):
            self.ctl("put greeting lost")
        seen = json.loads(self.ctl("get greeting -w json"))["header"]["revision"]
        fence, force, verify = page.pop("Fail over")
        self.run_everywhere(fence)
        self.assert_down_after_a_reboot()
        standby.reboot()
        self.wait_until_succeeds(f"cairnctl --endpoints {standby.address}:2379 endpoint status")
        self.run_block(force, standby)
        self.assertRegex(self.run_block(verify, standby), r"^\w+, started, n4, .*false\nOK\n$")
        _, output = standby.attempt(f"cairnctl --endpoints {standby.address}:2379 watch --prefix '' --rev={seen + 1}")
        self.assertIn("required revision has been compacted", output)

        join, remove = page.pop("Go back")
        for count, host in enumerate(self.members, 1):
            self.run_block(join.on(host), host)
            self.wait_for_voters([*self.members[:count], standby])
        self.run_block(remove.replace(OLD_ID, self.id_of("n4")))
        wait_for(lambda: standby.state() == ["exited", "3"], "the standby to exit", hosts.SECONDS)
        for host in self.members:
            self.assertNotIn("http:", host.run("cat /etc/default/cairnd"))
            host.reboot()
        self.wait_for_voters(self.members)
        self.assertEqual(self.ctl("get '' --prefix"), "greeting\nhello\nsite\nsecond\n")
        standby.lose_disk()
        self.set_up(set_up, standby)
        self.assertEqual(list(page), [], "sections whose commands were not run")


if __name__ == "__main__":
    hosts.main()
