"""space_faults_test.py for the later calls of each kind: for a quarter of them, or all with CAIRN_TEST_LENGTH=full."""
# ctest: TIER release SECONDS 140

from harness import suite
from space import space_faults_test


class LaterSpaceFaultsTest(space_faults_test.SpaceFaultsTest):
    NTH = suite.some((*range(2, 13), 20, 50, 100), 4)


if __name__ == "__main__":
    suite.main()
