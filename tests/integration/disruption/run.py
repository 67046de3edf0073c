"""Takes cairn and etcd through the same routine events, and prints what their clients notice (docs/reference/disruption.md).

Exit code 1: a cell missed the rule in every run. 2: the table could not be made. 77: no namespaces or TUN devices here.
"""

import argparse
import concurrent.futures
import fnmatch
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

INTEGRATION = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(INTEGRATION))

from disruption import table  # noqa: E402
from disruption.events import ROWS  # noqa: E402
from harness.suite import SKIPPED  # noqa: E402

ROOT = INTEGRATION.parents[1]
ETCD_BIN = ROOT / "build/etcd-3.5/usr/bin"
GO_CLIENTS = ROOT / "build/etcd-3.5-go/clients"
PATH = os.environ["PATH"] + ":/usr/sbin:/sbin"
UNSHARE = ["setpriv", "--pdeathsig", "KILL", "unshare", "--map-root-user", "--net", "--pid", "--kill-child", "--mount-proc"]
SIDES = ["cairn", "etcd"]
TRIAL_SECONDS = 600


class TrialFailed(Exception):
    pass


def program(name):
    if not (path := shutil.which(name)):
        raise argparse.ArgumentTypeError(f"{name} is no program")
    return os.path.abspath(path)


def positive(text):
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse(arguments):
    parser = argparse.ArgumentParser(
        "./dev disruption", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False,
        epilog="rows:\n" + "\n".join(f"  {name:20}{row.summary}" for name, row in ROWS.items()))
    parser.add_argument("rows", nargs="*", metavar="ROW", default=["*"], help="names, or patterns such as 'proxy-*' (all)")
    for flag, default, text in (
            ("--cairnd", f"{ROOT}/build/release/bin/cairnd", "the cairnd to measure (this tree's)"),
            ("--released", None, "the cairnd that the upgrade starts from (the last release, built once)"),
            ("--etcd", f"{ETCD_BIN}/etcd", "the etcd to measure (3.5 from Debian 13)"),
            ("--released-etcd", "etcd", "the etcd that the upgrade starts from (the installed one)"),
            ("--router", f"{ROOT}/build/release/bin/cairn-router", "the link between the members (this tree's)")):
        parser.add_argument(flag, type=program, metavar="PROGRAM", default=default, help=text)
    parser.add_argument("--only", choices=SIDES, help="run one side alone")
    parser.add_argument("--jobs", type=positive, metavar="N", default=6, help="clusters that run at once (6)")
    parser.add_argument("--runs", type=positive, metavar="N", default=3, help="runs in which a cell must miss the rule (3)")
    parser.add_argument("--logs", type=pathlib.Path, metavar="DIR", help="keep the logs of the members and the clients there")
    parser.add_argument("--etcd-reasons", action="store_true", help="explain etcd's cells too")
    parser.add_argument("--markdown", action="store_true", help="print the table as Markdown")
    options = parser.parse_intermixed_args(arguments)
    for pattern in options.rows:
        if not fnmatch.filter(ROWS, pattern):
            parser.error(f"no row matches '{pattern}'; --help lists them")
    options.rows = [name for name in ROWS if any(fnmatch.fnmatch(name, pattern) for pattern in options.rows)]
    options.sides = [options.only] if options.only else SIDES
    return options


def last_release():
    print("the upgrade needs the last release, which is built once; --released names another", file=sys.stderr)
    built = subprocess.run([ROOT / ".ci/with", "last-release", "--", "printenv", "RELEASED_CAIRND"], stdout=subprocess.PIPE,
                           text=True, check=False)
    if built.returncode != 0:
        raise TrialFailed(f"could not build the last release:\n{built.stdout}")
    return built.stdout.splitlines()[-1]


def run_trial(options, name, side):
    began = time.monotonic()
    logs = next(path for run in itertools.count(1) if not (path := options.logs / f"{name}.{side}.{run}").exists())
    logs.mkdir(parents=True)
    server, earlier = (options.cairnd, options.released) if side == "cairn" else (options.etcd, options.released_etcd)
    # No variable of the caller's becomes a flag or a proxy. The data is in the trial's own /run, so clusters share no disk.
    environment = {"PATH": PATH, "PYTHONPATH": str(INTEGRATION), "TMPDIR": "/run", "GRPC_ENABLE_FORK_SUPPORT": "0",
                   "CAIRND": server, "CAIRNCTL": f"{ETCD_BIN}/etcdctl"}
    done = subprocess.run([*UNSHARE, sys.executable, "-B", "-m", "disruption.trial", name, side, earlier or "", options.router,
                           GO_CLIENTS, logs], env=environment, capture_output=True, text=True, timeout=TRIAL_SECONDS, check=False)
    if done.returncode != 0:
        raise TrialFailed(f"{name} could not be run on {side}:\n{done.stderr}")
    sys.stderr.write(f"{name} on {side} took {time.monotonic() - began:.0f} s\n")
    return table.Result(**json.loads(done.stdout))


def run_rows(options, names, jobs):
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        trials = {name: {} for name in names}
        for name, side in itertools.product(reversed(names), options.sides):  # The last rows take longest.
            trials[name][side] = pool.submit(run_trial, options, name, side)
        return {name: {side: trial.result() for side, trial in sides.items()} for name, sides in trials.items()}
    finally:
        pool.shutdown(cancel_futures=True)


def compare(options):
    def run_and_print(names, jobs):
        results = run_rows(options, names, jobs)
        explained = SIDES if options.etcd_reasons else options.sides[:1]
        print(table.render(ROWS, results, options.markdown), "", *table.reasons(results, explained), "", sep="\n", flush=True)
        return results

    def repeat(names):
        print("The rows with marked cells run again, to rule out chance.\n", flush=True)
        return run_and_print(names, min(options.jobs, 2))  # The load of the other rows may have been the cause.

    if "upgrade" in options.rows and "cairn" in options.sides:
        options.released = options.released or last_release()
    failed = table.confirm(ROWS, run_and_print(options.rows, options.jobs), repeat, options.runs)
    for name, columns in failed.items():
        print(f"FAILED in every run: {name}: {', '.join(sorted(columns))}")
    if not failed and not options.only:
        print("Passed: no cell missed the rule in every run.")
    return 1 if failed else 0


def main(arguments):
    options = parse(arguments)
    probe = subprocess.run([*UNSHARE, options.router, "1"], input="", capture_output=True, text=True, timeout=60, check=False)
    if probe.returncode != 0:
        print(f"skipped: needs namespaces and TUN devices: {probe.stderr.strip()}")
        return SKIPPED
    with tempfile.TemporaryDirectory(prefix="cairn-disruption-") as temporary:
        options.logs = (options.logs or pathlib.Path(temporary)).resolve()
        try:
            return compare(options)
        except (TrialFailed, OSError, subprocess.TimeoutExpired) as error:
            print(error, file=sys.stderr)
            return 2
        except KeyboardInterrupt:
            return 130


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
