"""The manual's procedures with the combinations of TLS and --self-managed that runbook_test.py leaves out."""
# ctest: TIER release SECONDS 260

from harness import hosts
from harness.procedures import Procedures


class TlsTest(Procedures):
    tls = True

    def test_every_procedure_that_names_a_url(self):
        self.install()
        self.check_health_and_restart()
        self.upgrade_and_go_back()
        self.abandon_a_replacement()
        self.add_and_remove()
        self.prepare_backup_volume()
        self.restore_a_backup_and_go_back()
        self.force_a_new_cluster_and_go_back()
        self.turn_on_the_archive()
        self.restore_to_a_moment()
        self.replace()
        self.recover_from_lost_quorum()


class SelfManagedLaterTest(Procedures):
    def test_every_procedure_after_turning_it_on(self):
        self.install()
        self.turn_on_self_management()
        self.check_health_and_restart()
        self.upgrade_and_go_back()
        self.replace()
        self.add_and_remove()
        self.prepare_backup_volume()
        self.restore_a_backup_and_go_back()
        self.force_a_new_cluster_and_go_back()
        self.turn_on_the_archive()
        self.restore_to_a_moment()
        self.recover_from_lost_quorum()


if __name__ == "__main__":
    hosts.main()
