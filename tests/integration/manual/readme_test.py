"""The commands in README.md and in the tour, run as they stand there, against a cluster of the test's own."""
# ctest: TIER default SECONDS 80 OPTIMIZED ALONE

import os
import re
import tempfile
import unittest

from harness import suite
from harness.checkout import ROOT
from harness.programs import run_program
from manual.dev_test import free_base_port


def commands():
    """Every line of every sh block, without its remark."""
    text = "".join((ROOT / page).read_text(encoding="utf-8") for page in ("README.md", "docs/getting-started/tour.md"))
    for block in re.findall(r"```sh\n(.*?)```", text, re.DOTALL):
        for line in block.splitlines():
            line = re.sub(r"\s{2,}#.*$", "", line).strip()
            if line and not line.startswith("#"):
                yield line


class ReadmeTest(unittest.TestCase):
    def test_the_examples_work_in_the_order_given(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        environment = {"PATH": f"{os.path.dirname(os.environ['CAIRNCTL'])}:{os.environ['PATH']}", "HOME": directory,
                       "no_proxy": "*", "CAIRNCTL_DIAL_TIMEOUT": "30s", "CAIRNCTL_COMMAND_TIMEOUT": "30s"}

        def run(line):
            return run_program("bash", "-e", "-o", "pipefail", "-c", line, cwd=directory, env=environment, timeout=120).stdout

        # In place of `./dev up`, which builds. It leaves keys in the store, so no command may count on a revision.
        port = free_base_port()
        self.addCleanup(run, "cairnctl cluster down")
        run(f"cairnctl cluster up --port {port}; cairnctl --endpoints 127.0.0.1:{port} put /packages/bash 5.2")
        ports = {"2379": port, "22379": 20000 + port, "32379": 30000 + port, "2479": free_base_port()}
        self.addCleanup(run, "[ ! -d demo ] || cairnctl cluster down --dir demo")

        printed = []
        for line in commands():
            line = re.sub(r"\./dev (kill|isolate|heal|status|down|run|up --faults)\b", r"cairnctl cluster \1", line)
            # The other verbs of ./dev have tests of their own, and a watch would wait for ever.
            if line.startswith(("./dev", "alias")):
                continue
            if line.startswith("cairnctl watch"):
                line = "cairnctl put greeting hi"  # As the reader does from another terminal.
            line = re.sub(rf"\b({'|'.join(ports)})\b", lambda match: str(ports[match[1]]), line)
            if assigned := re.match(r"(?:export )?(\w+)=", line):
                environment[assigned[1]] = run(f'{line}; printf %s "${assigned[1]}"')
            else:
                printed.append((line, run(line)))

        def outputs_of(words):
            return [output for line, output in printed if words in line]

        self.assertEqual(outputs_of("--rev"), ["greeting\nhello\n"], "the store as it was")
        self.assertEqual(outputs_of("$old"),
                         ["greeting\nstill here\n", "no linearizable read\n", "no commit\n", "greeting\nfrom the majority\n"])
        self.assertRegex(*outputs_of("txn"), "^SUCCESS")
        self.assertIn("-  /packages/bash", outputs_of("cairnctl ls")[0])
        self.assertIn("-  greeting", outputs_of("cairnctl ls")[1])
        self.assertIn('"count":"1"', *outputs_of("curl"))
        before, after = (set(re.findall(r"\b[0-9a-f]{12,16}\b", output)) for output in outputs_of("cluster up")[1:])
        self.assertEqual((len(after), len(after - before)), (3, 1), "one member has a new ID")

    def test_every_verb_in_the_readme_is_one(self):
        verbs = run_program(ROOT / "dev", "help").stdout
        for line in commands():
            if line.startswith("./dev"):
                self.assertRegex(verbs, rf"\b{line.split()[1]}\b", line)


if __name__ == "__main__":
    suite.main()
