"""As ageing_test.py, for three weeks. It finds tables that pile up and other steep growth, but no slow leak."""
# ctest: TIER ci SECONDS 90

from harness import suite
from store import ageing_test


class ShortAgeingTest(ageing_test.AgeingTest):
    HOURS, SAMPLES = 504, 48
    READ_SLACK_MS = 5  # One burst of load on the machine can cover the whole last quarter.
    margins = ageing_test.MARGINS | {
        "resident memory, MiB": ageing_test.Margin(1.1, 48),  # The caches still fill.
        # An eighth has six samples, so all the early ones may miss the merge that follows some compactions.
        "CPU of a compaction, ms": ageing_test.Margin(2, 30),
    }


if __name__ == "__main__":
    suite.main()
