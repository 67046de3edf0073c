"""The manual's procedures, run from their pages as the service user, with the data directory as a mount point.

runbook_variants_test.py has the other two combinations of TLS and --self-managed.
"""
# ctest: TIER ci SECONDS 130

from harness import hosts
from harness.procedures import Procedures

LEFT_TO_THE_VARIANTS = {"Resume or abandon a replacement", "Go back after forcing a new cluster"}


class RunbookTest(Procedures):
    def test_the_procedures_in_the_life_of_one_cluster(self):
        self.install()
        self.check_health_and_restart()
        self.undo_and_reclaim_space()
        self.upgrade_and_go_back()
        self.replace()
        self.add_and_remove()
        self.prepare_backup_volume()
        self.restore_a_backup_and_go_back()
        self.schedule_backups()
        self.turn_on_the_archive()
        self.restore_to_a_moment()
        self.recover_from_lost_quorum()
        self.assertEqual(self.unread, LEFT_TO_THE_VARIANTS, "sections whose commands were not run")


class SelfManagedWithTlsTest(Procedures):
    tls = True
    self_managed = True

    def test_the_recovery_procedures(self):
        self.install()
        self.prepare_backup_volume()
        self.turn_on_the_archive()
        self.restore_to_a_moment()
        self.replace()
        self.recover_from_lost_quorum()


if __name__ == "__main__":
    hosts.main()
