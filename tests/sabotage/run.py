#!/usr/bin/env python3
"""Switches on the bugs of bugs/*.toml one after the other and looks whether a check beside each notices.

`./dev sabotage` builds what this needs and calls it. A check is a command in the build's bin/ that ends with 0; with a
bug switched on it has to end otherwise. What the tables say is all there is: a bug without a row is not run, and
tests/tidy compares the rows with the replacements.
"""

import argparse
import concurrent.futures
import dataclasses
import fnmatch
import os
import pathlib
import re
import resource
import shlex
import subprocess
import sys
import time

import replacements

HERE = pathlib.Path(__file__).resolve().parent
TABLES = [HERE.parent / "RECORD.md"]
TABLE_OF_REAL_PROCESSES = HERE / "REAL_PROCESSES.md"


@dataclasses.dataclass(frozen=True)
class Setting:
    bin: pathlib.Path
    limit_s: int  # A check that takes longer does not count as one: what hangs is noticed by nobody who waits.


@dataclasses.dataclass(frozen=True)
class Bug:
    name: str
    checks: tuple[str, ...]  # The quickest first.


@dataclasses.dataclass
class Run:
    check: str
    status: int | None  # None: it did not end in time.
    seconds: float
    output: str
    missing: str = ""  # Why it could not be run.


@dataclasses.dataclass
class Verdict:
    bug: Bug
    tried: list[Run]
    every_check: bool

    @property
    def caught(self):
        return any(noticed(self.bug, run) for run in self.tried)


def words_in_code(cell):
    return tuple(re.findall(r"`([^`]+)`", cell))


def read_bugs(tables):
    """The rows of every table that has a column `switch` and a column `noticed by`."""
    bugs = []
    for path in tables:
        header = None
        for line in path.read_text().splitlines() if path.exists() else []:
            cells = [cell.strip() for cell in line.strip().strip("|").split("|")]
            if not line.startswith("|"):
                header = None
            elif header is None:
                header = cells
            elif "switch" in header and "noticed by" in header and not set(line) <= set("|-: "):
                row = dict(zip(header, cells))
                for name in words_in_code(row["switch"]):
                    bugs.append(Bug(name=name, checks=words_in_code(row["noticed by"])))
    return bugs


def all_bugs():
    defined = replacements.read_definitions().items()
    return [Bug(name, tuple(bug["noticed_by"])) for name, bug in defined if bug.get("noticed_by")] + read_bugs(TABLES)


def command_of(check, bin_dir):
    """`NAME=value program argument...`; the first argument of a GoogleTest program is its filter."""
    words = shlex.split(check)
    variables = {}
    while "=" in words[0]:
        name, value = words.pop(0).split("=", 1)
        variables[name] = value
    program, arguments = words[0], words[1:]
    if program.endswith(".sh"):
        return [str(HERE / program), *arguments], variables
    if program.endswith("_test") and arguments:
        arguments[0] = "--gtest_filter=" + arguments[0]
    return [str(bin_dir / program), *arguments], variables


def run(check, bug, setting):
    command, variables = command_of(check, setting.bin)
    environment = {**os.environ, **variables}
    environment.pop("CAIRN_SABOTAGE", None)
    if bug:
        environment["CAIRN_SABOTAGE"] = bug
    began = time.monotonic()
    try:
        done = subprocess.run(
            command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=setting.limit_s, cwd=setting.bin
        )
        status, output = done.returncode, done.stdout
    except subprocess.TimeoutExpired as late:
        status, output = None, late.stdout or b""
    except FileNotFoundError:
        return Run(check, None, 0, "", missing="is not built")
    text = output.decode(errors="replace")
    # A filter that finds nothing is a success to GoogleTest.
    return Run(check, status, time.monotonic() - began, text, missing="runs no test" if "Running 0 tests" in text else "")


def try_bug(bug, setting, every_check):
    tried = []
    for check in bug.checks:
        tried.append(run(check, bug.name, setting))
        if noticed(bug, tried[-1]) and not every_check:
            break
    return Verdict(bug, tried, every_check)


def assertion(output):
    """What an invariant said, or the verdict of cairn-torture; a failed test has said enough with its name."""
    for words in ("invariant broken: ", "FAIL: "):
        for line in output.splitlines():
            if words in line:
                return ": " + re.sub(r" at \S+:\d+", "", line.split(words, 1)[1])
    return ""


def noticed(bug, run):
    return run.status not in (0, None) and f"sabotaged: {bug.name}" in run.output  # Failed, and came by the bug.


def line_about(bug, run):
    if noticed(bug, run):
        how = f"{run.seconds:6.2f} s  {run.check}{assertion(run.output)}"
    else:
        verdict = "did not end in time" if run.status is None else f"ended with {run.status}"
        how = f"      --  {run.check}: {run.missing or verdict}"
        if not run.missing and f"sabotaged: {bug.name}" not in run.output:
            how += ", and never came by the bug"
    return f"{bug.name:<46}{how}"[:200]


def describe(verdict):
    if verdict.caught and not verdict.every_check:
        return line_about(verdict.bug, verdict.tried[-1])
    return "\n".join([line_about(verdict.bug, run) for run in verdict.tried] + ["NOT CAUGHT"] * (not verdict.caught))


def broken_without_a_bug(bugs, setting, pool):
    """Checks that fail anyway notice nothing."""
    checks = sorted({check for bug in bugs for check in bug.checks})
    runs = pool.map(lambda check: run(check, "", setting), checks)
    return [done for done in runs if done.status != 0 or done.missing]


def chosen(bugs, patterns):
    for pattern in patterns:
        if not any(fnmatch.fnmatch(bug.name, pattern) for bug in bugs):
            sys.exit(f"sabotage: there is no bug {pattern} here; --list names them all")
    return [bug for bug in bugs if not patterns or any(fnmatch.fnmatch(bug.name, pattern) for pattern in patterns)]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("names", nargs="*", help="bugs, or patterns as in 'log-*'; all of them otherwise")
    parser.add_argument("--short", action="store_true", help="do not run each check without a bug first: other tests did")
    parser.add_argument("--every-check", action="store_true", help="go on after the first check that notices")
    parser.add_argument("--by", metavar="CHECK", help="let this command alone notice, as in --by 'raft_core_random_test */FiveNodes'")
    parser.add_argument("--bin", type=pathlib.Path, default=HERE.parents[1] / "build/sabotage/bin")
    parser.add_argument("--real", action="store_true", help="let cairn-torture notice, beside real processes: REAL_PROCESSES.md")
    parser.add_argument("--limit", type=int, metavar="SECONDS", help="how long a check may take: 200")
    parser.add_argument("--programs", action="store_true", help="only print which programs the checks are")
    parser.add_argument("--list", action="store_true", help="only print the bugs' names")
    arguments = parser.parse_args()

    bugs = chosen(read_bugs([TABLE_OF_REAL_PROCESSES]) if arguments.real else all_bugs(), arguments.names)
    if arguments.by:
        bugs = [Bug(name, (arguments.by,)) for name in dict.fromkeys(bug.name for bug in bugs)]
    if arguments.programs and arguments.real:
        print("cairnd")
        return 0
    if arguments.programs:
        names = {pathlib.Path(command_of(check, arguments.bin)[0][0]).name for bug in bugs for check in bug.checks}
        print(*sorted({"cairnd" if name.endswith(".sh") else name for name in names}))
        return 0
    if arguments.list:
        print(*(bug.name for bug in bugs), sep="\n")
        return 0
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # Most checks end by an assertion.
    setting = Setting(arguments.bin, arguments.limit or 200)
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        if not arguments.short:
            failing = broken_without_a_bug(bugs, setting, pool)
            for broken in failing:
                print(f"{broken.check} {broken.missing or 'fails'} without a bug:\n{broken.output[-3000:]}")
            if failing:
                return 1
        missed = 0
        for verdict in pool.map(lambda bug: try_bug(bug, setting, arguments.every_check), bugs):
            print(describe(verdict), flush=True)
            missed += not verdict.caught
    print(f"\n{len(bugs) - missed} of {len(bugs)} bugs were caught, in {time.monotonic() - began:.0f} s")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
