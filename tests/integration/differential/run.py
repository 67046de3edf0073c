#!/usr/bin/env python3
"""Performs the same random operations on Debian's etcd and on another server of the etcd v3 API, and compares every answer.

    run.py --operations 50000 --seed 7 --cairnd build/release/bin/cairnd     two processes of its own, in new directories
    run.py --operations 50000 --seed 7 --other 127.0.0.1:2379                a server that runs; WHAT IT STORES IS DELETED

Without --seed it takes one by chance, and says which. Ends with 0 if nothing differs, 1 if something does, 77 (skipped) without etcd.
"""

import argparse
import pathlib
import random
import shlex
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

# pylint: disable=wrong-import-position
from differential.arena import Arena, AuthArena
from differential.auth import AuthGenerator
from differential.generator import WEIGHTS, Generator
from differential.session import Session
from harness.suite import SKIPPED

GROUPS = sorted({kind.split()[0] for kind in WEIGHTS})


def numbers(text):
    return frozenset(int(number) for number in text.split(","))


def parse(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--operations", type=int, default=3000)
    parser.add_argument("--seed", type=int)
    other = parser.add_mutually_exclusive_group(required=True)
    other.add_argument("--cairnd", metavar="PATH", help="the server to test; anything that takes etcd's flags")
    other.add_argument("--other", metavar="HOST:PORT", help="an endpoint to test, which nobody else uses")
    parser.add_argument("--reference", metavar="PATH", default="etcd", help="the etcd to compare with (default: that in PATH)")
    parser.add_argument("--without", action="append", default=[], choices=GROUPS, help="leave out a group of operations")
    parser.add_argument("--only", type=numbers, metavar="N,...", help="perform these of the operations, by number")
    parser.add_argument("--search-seconds", type=int, default=180, help="how long to look for a shorter sequence; 0: not at all")
    parser.add_argument("--tls", action="store_true", help="mutual TLS on both servers, and auth enabled")
    parser.add_argument("--auth", action="store_true", help="Auth RPCs and requests of restricted users instead")
    options = parser.parse_args(arguments)
    if options.tls and options.other is not None:
        parser.error("--tls needs --cairnd: the certificates are made for this run")
    if options.auth and (options.other is not None or options.without):
        parser.error("--auth excludes --other and --without")
    return options


def main():
    options = parse(sys.argv[1:])
    reference = shutil.which(options.reference)
    if reference is None:
        print(f"skipped: {options.reference} is missing (Debian's package etcd-server)")
        return SKIPPED
    seed = random.SystemRandom().randrange(2 ** 32) if options.seed is None else options.seed
    target = ["--cairnd", options.cairnd] if options.cairnd else ["--other", options.other]
    target += ["--tls"] if options.tls else []
    target += ["--auth"] if options.auth else []
    command = shlex.join([sys.executable, sys.argv[0], *target])
    if options.auth:
        arena = AuthArena(reference, options.cairnd, tls=options.tls)
    else:
        arena = Arena(reference, options.cairnd or options.other, other_runs=options.other is not None, tls=options.tls)
    with arena:
        same = Session(arena, command, seed, options.operations, options.without, options.only,
                       generator=AuthGenerator if options.auth else Generator).run(options.search_seconds)
    return 0 if same else 1


if __name__ == "__main__":
    sys.exit(main())
