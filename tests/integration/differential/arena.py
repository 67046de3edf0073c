"""The two servers: processes of our own, or, for the other one, an endpoint that is there already."""

import contextlib

from differential.auth import ROOT, AuthRunner, enable_auth
from differential.messages import request_class
from differential.runner import Runner
from differential.side import Side
from differential.transport import GrpcTransport
from harness.cluster import Cluster
from harness.pki import TlsCluster, client_files

# The same ones for both, since the least TTL of a lease follows from them. etcd's log would be larger than its data.
FLAGS = ("--heartbeat-interval", "100", "--election-timeout", "1000", "--log-level", "error", "--bcrypt-cost", "4")


class Arena:
    """`other` is the path of a server that takes etcd's flags, or HOST:PORT of one that runs. All that such a one stores is deleted."""

    def __init__(self, reference, other, other_runs=False, tls=False):
        self._reference = reference
        self._other = other
        self._other_runs = other_runs
        self._cluster_class = TlsCluster if tls else Cluster
        self._auth = tls
        self._clusters = []
        self._used = False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._stop()

    @contextlib.contextmanager
    def runner(self, fresh=True, **options):
        """Servers without data: with new directories, or, which takes less time, those of the last run with all its data deleted."""
        if not self._clusters or (fresh and not self._other_runs):
            self._restart()
        with contextlib.ExitStack() as stack:
            sides, compacted = self._prepare(stack)
            with Runner(*sides, **options) as runner:
                runner.start(compacted)
                yield runner
            self._look_for_ended()

    def _prepare(self, stack):
        if not self._used and not self._other_runs:
            self._used = True
            return self._sides(stack), 0
        try:
            sides = self._sides(stack)
            return sides, make_equal(sides)
        except AssertionError as error:
            # What the last run did to them is its own report; this one needs servers that answer.
            if self._other_runs:
                raise
            print(f"new servers, as of the old ones {error}")
            self._restart()
            self._used = True
            return self._sides(stack), 0

    def _restart(self):
        self._stop()
        binaries = [self._reference] if self._other_runs else [self._reference, self._other]
        try:
            for binary in binaries:
                self._clusters.append(self._cluster_class(binary=binary, nodes=1, extra=FLAGS))
                self._clusters[-1].nodes[0].start()
            for cluster in self._clusters:
                cluster.wait_ready()
                if self._auth:
                    with contextlib.closing(GrpcTransport(cluster.endpoints, client_files(cluster))) as transport:
                        enable_auth(transport)
        except BaseException:
            for cluster in self._clusters:
                cluster.print_logs()
            raise

    def _stop(self):
        for cluster in self._clusters:
            cluster.close()
        self._clusters = []
        self._used = False

    def _look_for_ended(self):
        for cluster in self._clusters:
            code = cluster.nodes[0].process.poll()
            if code is not None:
                print(f"{cluster.binary} ended by itself, with {code}")
                cluster.print_logs()
                self._stop()
                return

    def _sides(self, stack):
        servers = [(cluster.endpoints, client_files(cluster)) for cluster in self._clusters]
        servers += [(self._other, None)] if self._other_runs else []
        sides = []
        for name, (address, tls_files) in zip(("reference", "other"), servers):
            transport = GrpcTransport(address, tls_files)
            stack.callback(transport.close)
            if self._auth:
                transport.token = transport.must("Authenticate", **ROOT).token
            sides.append(Side(name, transport))
            sides[-1].identify()
        return sides


class AuthArena(Arena):
    """For runs of auth.py: auth is enabled with or without TLS, and each run has new servers."""

    def __init__(self, reference, other, tls=False):
        super().__init__(reference, other, tls=tls)
        self._auth = True

    @contextlib.contextmanager
    def runner(self, fresh=True, **options):
        self._restart()
        with contextlib.ExitStack() as stack:
            yield AuthRunner(self._sides(stack), **options)
            self._look_for_ended()


def make_equal(sides):
    """No keys, no leases, the same revision, and a history of one put and one delete. Returns the compacted revision."""
    everything = {"key": b"\0", "range_end": b"\0"}

    def call(side, method, **request):
        answer = side.call(method, request_class(method)(**request))
        assert answer.ok, f"{side.name}: {method}: {answer.code} {answer.text}"
        return answer.message

    revisions = []
    for side in sides:
        leases = side.call("LeaseLeases", request_class("LeaseLeases")())
        for lease in leases.message.leases if leases.ok else ():  # Leases may be what it does not have yet.
            call(side, "LeaseRevoke", ID=lease.ID)
        revisions.append(call(side, "DeleteRange", **everything).header.revision)
    goal = max(revisions) + 3
    for side, revision in zip(sides, revisions):
        while revision < goal - 2:
            revision = call(side, "Put", key=b"a").header.revision
        call(side, "DeleteRange", **everything)  # So that the next one is the first version on both.
        call(side, "Put", key=b"a")
        call(side, "DeleteRange", **everything)
        call(side, "Compact", revision=goal, physical=True)
    return goal
