"""A cluster for tests that an unplanned election would fail."""

import contextlib
import signal

from harness.cluster import Cluster, cairnd_from_environment, wait_for

SLOW_ELECTIONS = "--election-timeout=5000"


@contextlib.contextmanager
def steady_cluster(extra=()):
    """Yields three ready members that keep their leader even if one of them gets no CPU for seconds.

    The first election would take as long as their timeout. So one member wins it with the default timeout, and then restarts
    with the long one, which transfers its leadership.
    """
    cluster = Cluster(cairnd_from_environment(), extra=extra)
    first, *others = cluster.nodes
    for node in others:
        node.extra = [SLOW_ELECTIONS]
    with cluster:
        # The first leader raises the version only until it restarts.
        wait_for(lambda: (first.metric("cairn_cluster_version") or 0) > 1, "the newest cluster version")
        first.signal(signal.SIGTERM)
        first.wait()
        first.extra = [SLOW_ELECTIONS]
        first.start()
        cluster.wait_ready()
        yield cluster
