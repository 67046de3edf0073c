#!/usr/bin/env python3
"""Stock clients work unchanged: runs them through every feature against a cluster of three, and counts.

    run.py --server etcd|cairn --client etcdctl|python|gateway|node|all [--tls] [--cairnd BINARY] [--node-modules DIRECTORY]

Ends with 0 if all checks are as known.py has them, with 1 if not, and with 77 (skipped) if nothing failed but a client could not be
had. README.md says more.
"""

import argparse
import contextlib
import importlib
import os
import pathlib
import sys

from bench import ETCD, ETCDCTL, Bench, Running, wait_for
from checks import SKIPPED, Report, read_summary, run_checks

AT_A_TIME = 2  # They wait for leases to expire most of the time.
CLIENT_SECONDS = 600


def checks_of(client, package):
    """The module with the checks of a client that Debian has, which it imports."""
    try:
        return importlib.import_module(f"{client}_checks")
    except ImportError as error:
        sys.exit(f"{error}: install Debian's {package}, and use its /usr/bin/python3")


def run_etcdctl(report, bench, _options):
    if not os.access(ETCDCTL, os.X_OK):
        sys.exit(f"there is no {ETCDCTL}: install Debian's etcd-client")
    module = checks_of("etcdctl", "python3-etcd3")
    run_checks(report, "etcdctl", module.check, module.Etcdctl, bench)


def run_python(report, bench, _options):
    module = checks_of("python", "python3-etcd3")
    run_checks(report, "python", module.check, module.Python, bench)


def run_gateway(report, bench, _options):
    module = checks_of("gateway", "python3-etcd3gw")
    run_checks(report, "gateway", module.check, module.Gateway, bench)


def run_node(report, bench, options):
    return importlib.import_module("node_client").run(report, bench, options.node_modules)


# Each answers None, or why it could not run.
CLIENTS = {"etcdctl": run_etcdctl, "python": run_python, "gateway": run_gateway, "node": run_node}


def run_one(options, binary):
    report = Report(options.server)
    with Bench(options.server, binary, options.tls) as bench:
        why = CLIENTS[options.client](report, bench, options)
        if report.failed:
            bench.cluster.print_logs()
    report.print_summary()
    if report.failed:
        return 1
    if why:
        print(f"skipped {options.client}: {why}", flush=True)
        return SKIPPED
    return 0


def run_all(options, binary):
    """Each client in a process and with a cluster of its own, so that nothing of one is left to another; some at a time."""
    report = Report(options.server)
    codes = {}
    waiting, running = list(CLIENTS), {}
    with contextlib.ExitStack() as stack:
        def take_turns():
            while waiting and len(running) < AT_A_TIME:
                name = waiting.pop(0)
                command = [sys.executable, str(pathlib.Path(__file__).resolve()), "--server", options.server, "--client", name]
                command += ["--cairnd", binary] if options.server == "cairn" else []
                command += ["--node-modules", options.node_modules] if options.node_modules else []
                command += ["--tls"] if options.tls else []
                running[name] = stack.enter_context(Running(command))
            for name in [name for name, child in running.items() if child.process.poll() is not None]:
                child = running.pop(name)
                codes[name] = child.wait()
                print("\n".join([*child.lines, *child.errors]), flush=True)
                if not read_summary(report, child.lines) or codes[name] not in (0, 1, SKIPPED):
                    report.failed.append(f"{name}: its run ended with {codes[name]}, and not with a count")
            return not waiting and not running
        wait_for(take_turns, lambda: f"the runs of {list(running)}", CLIENT_SECONDS)
    print("--- all together")
    report.print_summary()
    if report.failed:
        return 1
    return SKIPPED if SKIPPED in codes.values() else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", choices=("etcd", "cairn"), required=True)
    parser.add_argument("--client", choices=(*CLIENTS, "all"), default="all")
    parser.add_argument("--tls", action="store_true", help="mutual TLS on the client and peer ports, and auth enabled")
    parser.add_argument("--cairnd", default=os.environ.get("CAIRND"), help="the server for --server cairn; CAIRND if not given")
    parser.add_argument("--node-modules", help="where npm is to install etcd3 and may find it the next time; a directory that goes "
                                               "away if not given")
    options = parser.parse_args()
    binary = ETCD if options.server == "etcd" else options.cairnd
    if not binary or not os.access(binary, os.X_OK):
        parser.error("no server: install Debian's etcd-server" if options.server == "etcd" else "name the server with --cairnd")
    return (run_all if options.client == "all" else run_one)(options, binary)


if __name__ == "__main__":
    code = main()
    sys.stdout.flush()
    os._exit(code)  # The clients leave daemon threads, which can crash the interpreter while it shuts down.
