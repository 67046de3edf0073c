"""Runs the same trials on any number of servers in turns, and prints their figures and ratios.

Without NAME=PROGRAM, the servers are cairn and etcd. Flags may follow a program: "large=cairnd --memory-limit 8GiB".
Arguments after -- are those of cairn-bench, and select the trial `custom`.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import resource
import shlex
import shutil
import signal
import sys
import tempfile
from collections.abc import Iterator

import figures
import latency_picture
from harness.checkout import ROOT
from harness.programs import run, succeeds
from rounds import Runner
from servers import BIN, DISKS, Server, Settings, server
from trials import DEFAULT, TRIALS

ETCD = ROOT / "build/etcd-3.5/usr/bin/etcd"


def add_server_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--cairn", default=str(BIN / "cairnd"), metavar="PROGRAM", help="the cairnd to measure")
    parser.add_argument("--etcd", default=str(ETCD) if ETCD.exists() else "etcd", metavar="PROGRAM",
                        help="with etcdctl beside it (default: Debian 13's etcd 3.5)")
    parser.add_argument("--data", type=pathlib.Path, default=ROOT / os.environ.get("CAIRN_DEV_STATE", ".cairn"),
                        metavar="DIR", help="a folder on the disk that the servers are to use")


def find_server(name: str, program: str, *flags: str) -> Server:
    if not (path := shutil.which(program)):
        sys.exit(f"Error: {program}, the program of {name}, cannot be run")
    return server(name, os.path.abspath(path), *flags)


@contextlib.contextmanager
def machine(options: argparse.Namespace) -> Iterator[None]:
    """Prepares this process and its children for the trials. The servers' data is removed at the end."""
    if "CAIRN_BENCH_PREPARED" not in os.environ:
        # Both servers would read ETCD_* variables, and the harness reads ETCD_BIN when it is imported.
        variables = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        variables |= {"ETCD_BIN": os.path.dirname(os.path.abspath(shutil.which(options.etcd) or "")), "CAIRN_BENCH_PREPARED": ""}
        # With mounts of its own, no volume stays mounted, whatever ends this script.
        command = ["unshare", "--mount"] * succeeds("unshare", "--mount", "true") + [sys.executable, "-B", *sys.argv]
        os.execvpe(command[0], command, variables)
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    options.data.mkdir(parents=True, exist_ok=True)
    if run("stat", "--file-system", "--format=%T", options.data).strip() == "tmpfs":
        print(f"Warning: {options.data} is in memory, where syncs are free; name a disk with --data.", file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="bench-", dir=options.data.resolve()) as folder:
        tempfile.tempdir = os.environ["TMPDIR"] = folder
        try:
            yield
        except KeyboardInterrupt:
            sys.exit("Interrupted.")


def parse() -> argparse.Namespace:
    listing = (f"  {name:18}{(trial.measure.__doc__ or '').splitlines()[0]}" for name, trial in TRIALS.items())
    parser = argparse.ArgumentParser(prog="./dev bench", description=__doc__, formatter_class=argparse.RawTextHelpFormatter,
                                     epilog="\n".join(["trials:", *listing]), allow_abbrev=False)
    parser.add_argument("words", nargs="*", metavar="TRIAL | NAME=PROGRAM", help=f"default: {' '.join(DEFAULT)}; `all` for all")
    add_server_options(parser)
    parser.add_argument("--quick", action="store_true", help="rough figures: at most two rounds at a scale of 0.1")
    parser.add_argument("--rounds", type=int, help="of each trial")
    parser.add_argument("--scale", type=float, help="multiplies every duration and size")
    parser.add_argument("--secure", action="store_true", help="mutual TLS and a login, where a trial does not set its own")
    parser.add_argument("--nodes", type=int, default=3, help="members, where a trial does not set its own (default: 3)")
    parser.add_argument("--disk", choices=DISKS, help="give each member such a modelled volume; needs root")
    parser.add_argument("--json", action="store_true", help="print every measured value as JSON instead of tables")
    end = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    options = parser.parse_intermixed_args(sys.argv[1:end], argparse.Namespace(load=sys.argv[end + 1:]))
    if not all(value is None or 0 < value < 10_000 for value in (options.rounds, options.scale, options.nodes)):
        parser.error("--rounds, --scale and --nodes take a positive number below 10,000")
    named = [word.partition("=")[::2] for word in options.words if "=" in word]
    if not all(name and command.strip() for name, command in named) or len(dict(named)) < len(named):
        parser.error("each server needs a name of its own and a program, as in before=old/cairnd")
    options.servers = [(name, *shlex.split(command)) for name, command in named]
    names = [word for word in options.words if "=" not in word] + ["custom"] * bool(options.load)
    options.trials = list(TRIALS) if names == ["all"] else list(dict.fromkeys(names or DEFAULT))
    if unknown := [name for name in options.trials if name not in TRIALS]:
        parser.error(f"there is no trial {unknown[0]}; the trials are {', '.join(TRIALS)}")
    return options


def main() -> int:
    options, results = parse(), {}
    servers = [find_server(*each) for each in options.servers or [("cairn", options.cairn), ("etcd", options.etcd)]]
    scale = options.scale or (0.1 if options.quick else 1)
    runner = Runner(servers, Settings(scale, options.secure, options.nodes, options.disk, options.load))
    out = sys.stderr if options.json else sys.stdout
    with machine(options):
        print("; ".join(f"{each.name} is {each.version}" for each in servers), file=out)
        for trial in map(TRIALS.__getitem__, options.trials):
            print(f"\n== {trial.name}", file=out, flush=True)
            results[trial.name] = runner.run(trial, options.rounds or (min(2, trial.rounds) if options.quick else None))
            print(*figures.text(results[trial.name]), sep="\n", file=out, flush=True)
    if "latency" in results and results["latency"].labels():
        (options.data / "latency.svg").write_text(latency_picture.draw(results["latency"]), encoding="utf-8")
        print(f"\nThe latency distributions are in {options.data / 'latency.svg'}", file=out)
    if options.json:
        print(json.dumps({"servers": {each.name: each.version for each in servers},
                          "trials": {name: dataclasses.asdict(result) for name, result in results.items()}}))
    return int(any(result.failure for result in results.values()))


if __name__ == "__main__":
    sys.exit(main())
