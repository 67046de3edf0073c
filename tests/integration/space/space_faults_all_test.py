"""space_faults_test.py for the later calls of each kind."""
# ctest: TIER release SECONDS 500

from harness import suite
from space import space_faults_test


class LaterSpaceFaultsTest(space_faults_test.SpaceFaultsTest):
    NTH = (*range(2, 13), 20, 50, 100)


if __name__ == "__main__":
    suite.main()
