"""Takes one server through one event, and prints the result as JSON. run.py starts it as the first process of new namespaces."""

import contextlib
import dataclasses
import fcntl
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
import traceback

from disruption import monitoring
from disruption.applications import Clients, background
from disruption.deployment import Deployment
from disruption.events import ROWS
from disruption.journal import Journal
from disruption.network import Network
from disruption.table import Result
from harness import isolated
from harness.cluster import http_get

SCRAPE_SECONDS = 3


class Trial:
    def __init__(self, row, side, earlier_release, router, go_clients, logs):
        # One trial prepares at a time, because that takes more CPU than the events, and would disturb those of other trials.
        self.preparing = os.open(pathlib.Path(logs).parent, os.O_RDONLY)
        fcntl.flock(self.preparing, fcntl.LOCK_EX)
        self.row, self.side, self.earlier_release = ROWS[row], side, earlier_release
        self.journal, self.alerts = Journal(), monitoring.Alerts()
        network = Network(router)
        if self.row.proxy:
            network.start_proxies(self.row.proxy)
        peer_prefix = "127.0.1." if self.row.proxy else "host" if self.row.named else "10.8.0."
        self.cluster = Deployment(isolated.CAIRND, isolated.CAIRNCTL, network, self.journal, pathlib.Path(logs), peer_prefix)
        self.clients = Clients(self.cluster, go_clients, self.row.contended)
        self.first_term = None
        self.log_offsets = {}
        self.unfinished = ""

    def begin(self):
        self.cluster.found()
        self.measure()

    def start_clients(self):
        fcntl.flock(self.preparing, fcntl.LOCK_UN)
        self.clients.start()
        background(self.scrape)

    def measure(self):
        """Starts the clients, and counts from the moment at which they all run."""
        self.start_clients()
        self.clients.wait_established()
        if self.row.contended:
            self.clients.start_rivals()
        time.sleep(1)
        self.first_term = self.cluster.term()
        self.log_offsets = {member: len(member.log_text()) for member in self.cluster.nodes}
        self.journal.start()

    def scrape(self):
        while True:
            for member in self.cluster.running():
                with contextlib.suppress(OSError):
                    self.alerts.evaluate(member.name, http_get(member.client, "/metrics", context=member.context)[1])
            time.sleep(SCRAPE_SECONDS)

    def elections(self):
        first, last, transfers = self.first_term, self.cluster.term(), self.cluster.transfers
        return [f"from term {first} to {last}, with {transfers} planned transfers"] * (last - first - transfers)

    @contextlib.contextmanager
    def noting_failure(self):
        """A server that gets stuck or exits is a result, and what was counted until then is reported."""
        try:
            yield
        except (AssertionError, subprocess.TimeoutExpired) as error:
            self.unfinished = self.unfinished or str(error)

    def run(self):
        elections = []
        with self.noting_failure():
            self.row.event(self, self.cluster)
            self.cluster.wait_serving(*self.cluster.nodes)
            self.clients.settle()
        if self.first_term is not None:
            with self.noting_failure():
                elections = self.elections()
        elif self.side == "etcd":
            raise RuntimeError(f"there is nothing to compare with: {self.unfinished}")
        (self.cluster.logs / "journal.log").write_text(self.journal.text())
        lines = [line for member in self.cluster.nodes for line in member.log_text()[self.log_offsets.get(member):].splitlines()]
        return Result(watches=self.journal.ended("watch"), leases=self.journal.ended("lease"), overlaps=self.journal.overlaps(),
                      requests=self.journal.failed_requests(), pause=self.journal.longest_pause(), elections=elections,
                      warnings=monitoring.warnings(lines), alerts=sorted(self.alerts.fired), unfinished=self.unfinished)


def abort(error):
    """A client that died of a bug would otherwise report no failures."""
    traceback.print_exception(error)
    os._exit(1)


def main():
    if os.getpid() != 1:
        sys.exit("this file changes mounts and routes; start it through run.py, which gives it namespaces")
    threading.excepthook = lambda failure: abort(failure.exc_value)
    sys.excepthook = lambda _, error, __: abort(error)
    isolated.prepare_namespaces()
    print(json.dumps(dataclasses.asdict(Trial(*sys.argv[1:]).run())), flush=True)
    os._exit(0)  # The clients never return. The kernel ends them, and the members, with this process.


if __name__ == "__main__":
    main()
