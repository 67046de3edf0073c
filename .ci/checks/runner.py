"""Runs one stage, and tells passed, failed and skipped apart."""

import os
import pathlib
import re
import subprocess
import threading
import time
from xml.etree import ElementTree

from results import Result
from stages import ROOT, Stage

SKIPPED = 77


def last_line(text: str) -> str:
    return text.strip().rpartition("\n")[2]


def skip_reason(output: str) -> str:
    """Scripts print "skipped: REASON"; GoogleTest prints the reason after a line that ends with "Skipped"."""
    reasons = re.findall(r"^skipped: (.+)|: Skipped\n(.+)", output, re.MULTILINE | re.IGNORECASE)
    return "; ".join(dict.fromkeys(script or gtest for script, gtest in reasons)) or last_line(output)


def read_report(path: pathlib.Path, result: Result) -> list[str]:
    """Adds the tests of ctest's JUnit report to the result, and returns the names of those that failed."""
    failed = []
    for test in ElementTree.parse(path).iter("testcase"):
        skipped = test.find("skipped")
        if test.get("status") == "run":
            result.passed += 1
        # ctest also reports a test whose program is missing as skipped.
        elif skipped is not None and skipped.get("message", "").startswith("SKIP_"):
            result.skips[test.attrib["name"]] = skip_reason(test.findtext("system-out", ""))
        elif test.get("status") != "disabled":  # GoogleTest's DISABLED_ marks the child process of another test.
            failed.append(test.attrib["name"])
    result.failed = len(failed)
    return failed


def execute(command: list[str], environment: dict[str, str], log: pathlib.Path) -> int:
    """Returns the exit code. The output goes to the log and to ours."""
    with log.open("wb") as file:
        process = subprocess.Popen(command, cwd=ROOT, env=os.environ | environment, stdin=subprocess.DEVNULL, stdout=file,
                                   stderr=subprocess.STDOUT)
    ended = threading.Event()

    # A pipe would stay open, and the stage unfinished, for as long as a process that it left behind.
    def echo() -> None:
        with log.open(encoding="utf-8", errors="replace") as file:
            for last in iter(lambda: ended.wait(0.2), None):
                print(file.read(), end="", flush=True)
                if last:
                    return

    echoing = threading.Thread(target=echo)
    echoing.start()
    try:
        return process.wait()
    finally:
        process.wait()
        ended.set()
        echoing.join()


def describe_commit() -> str:
    command = ["git", "describe", "--always", "--abbrev=8", "--exclude=*", "--dirty=+"]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout.strip()


def run(stage: Stage, directory: pathlib.Path) -> Result:
    print(f"\n### {stage.name}", flush=True)
    directory.mkdir(parents=True, exist_ok=True)
    log, report = directory / f"{stage.name}.log", directory / f"{stage.name}.xml"
    report.unlink(missing_ok=True)
    result, began = Result("failed", commit=describe_commit()), time.monotonic()
    code = execute([str(ROOT / ".ci/with"), *stage.needs, "--", "bash", "-ec", stage.run],
                   {"CAIRN_TEST_REPORT": str(report)}, log)
    result.seconds = round(time.monotonic() - began)
    output = log.read_text(encoding="utf-8", errors="replace")
    failed = read_report(report, result) if report.exists() else []
    if code == SKIPPED:
        result.verdict, result.reason = "skipped", skip_reason(output)
    elif code != 0 or failed:
        result.reason = f"{', '.join(failed[:5]) or last_line(output)}; see {os.path.relpath(log, ROOT)}"
    elif result.skips and result.passed == 0:
        result.verdict = "skipped"
    else:
        result.verdict = "passed"
    print(f"### {stage.name}: {result.verdict} after {result.seconds} s", flush=True)
    return result
