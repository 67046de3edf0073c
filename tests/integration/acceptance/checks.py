"""What a check is, what it may lean on, and how a run is counted.

A check is a function with one sentence; the sentence says what holds if the function returns. Checks do not depend on each other:
each has keys of its own, and starts from nothing that another one left. What fails is any exception.
"""

import contextlib
import pathlib
import re
import signal
import sys
import time
import traceback

from known import DIFFERENCES, FEATURES, NOT_YET

SKIPPED = 77  # SKIP_RETURN_CODE in CMakeLists.txt.
SUMMARY = re.compile(r"(\d+) checks, (\d+) failed, (\d+) not supported")
CHECK_SECONDS = 60  # What a check may take before it counts as hanging.


class Check:
    def __init__(self, sentence, needs, function):
        unknown = [feature for feature in needs if feature not in FEATURES]
        assert not unknown, f"'{sentence}' needs {unknown}, which known.py does not know"
        self.sentence = sentence
        self.needs = needs
        self.function = function


class Checks:
    """The checks of one client, in the order of the file: `@check("a sentence", "lease")` adds one."""

    def __init__(self):
        self.all = []

    def __call__(self, sentence, *needs):
        assert sentence not in [check.sentence for check in self.all], f"twice: {sentence}"

        def add(function):
            self.all.append(Check(sentence, needs, function))
            return function

        return add


class Context:
    """What every check is given: the cluster, keys of its own, and a stack for what has to be ended."""

    def __init__(self, bench, number):
        self.bench = bench
        self.cluster = bench.cluster
        self.prefix = f"c{number:03}/"
        self.stack = contextlib.ExitStack()

    def url(self, address):
        return f"{self.cluster.nodes[0].scheme}://{address}"

    def key(self, name):
        return self.prefix + name

    def difference(self, name):
        """What the server under test is to show where servers differ on purpose."""
        return DIFFERENCES[name][self.bench.server]


class Report:
    """Counts what was found, and says it: a line for each check, and a summary that names the failed ones."""

    def __init__(self, server):
        self.not_yet = NOT_YET[server]
        assert set(self.not_yet) <= set(FEATURES), f"NOT_YET names what FEATURES does not: {set(self.not_yet) - set(FEATURES)}"
        self.count = 0
        self.failed = []
        self.not_supported = 0

    def add(self, client, sentence, needs, error, seconds):
        """`error` is what went wrong, as a text, or None."""
        self.count += 1
        missing = [feature for feature in needs if feature in self.not_yet]
        if missing and error is None:
            error = f"passes, although NOT_YET lists {missing}: the feature is there, so its line goes"
            missing = []
        if missing:
            self.not_supported += 1
            word = f"not supported ({', '.join(missing)})"
        elif error is None:
            word = "ok"
        else:
            self.failed.append(f"{client}: {sentence}")
            word = "FAILED"
        print(f"{word:8} {client}: {sentence} ({seconds:.1f} s)", flush=True)
        if word == "FAILED":
            print("    " + error.strip().replace("\n", "\n    "), flush=True)

    def print_summary(self):
        for name in self.failed:
            print(f"failed: {name}")
        print(f"{self.count} checks, {len(self.failed)} failed, {self.not_supported} not supported", flush=True)


def read_summary(report, lines):
    """Adds what another run printed as its summary; whether there was one."""
    report.failed += [line.removeprefix("failed: ") for line in lines if line.startswith("failed: ")]
    counts = [match for match in map(SUMMARY.fullmatch, lines) if match]
    if len(counts) != 1:
        return False
    report.count += int(counts[0][1])
    report.not_supported += int(counts[0][3])
    return True


class Hangs(Exception):
    pass


@contextlib.contextmanager
def time_limit(seconds):
    """Ends what is done inside by an exception, whatever it waits for. Main thread only."""

    def ring(_signal, _frame):
        raise Hangs(f"no end after {seconds} s")

    before = signal.signal(signal.SIGALRM, ring)
    signal.alarm(seconds)
    try:
        yield
    finally:
        signal.alarm(0)
        signal.signal(signal.SIGALRM, before)


def run_checks(report, client, checks, context_class, bench):
    """Runs them in order. `context_class(bench, number)` makes what each is called with."""
    for number, check in enumerate(checks.all):
        context = context_class(bench, number)
        began = time.monotonic()
        error = None
        try:
            with time_limit(CHECK_SECONDS), context.stack:
                bench.catch_up()
                check.function(context)
        except Exception as exception:  # pylint: disable=broad-except
            frames = traceback.extract_tb(sys.exc_info()[2])
            where = next((frame for frame in reversed(frames) if frame.filename == check.function.__code__.co_filename), frames[-1])
            error = f"{pathlib.Path(where.filename).name}:{where.lineno}: {type(exception).__name__}: {exception}"
        report.add(client, check.sentence, check.needs, error, time.monotonic() - began)


# --- assertions: the exception says what was found ---

def equal(found, expected):
    assert found == expected, f"found    {found!r}\nexpected {expected!r}"


def contains(text, part):
    assert part in text, f"'{part}' is not in {text!r}"


def matches(pattern, text):
    found = pattern.fullmatch(text)
    assert found, f"{text!r} is not like {pattern.pattern}"
    return found


def true(condition, otherwise):
    assert condition, otherwise
