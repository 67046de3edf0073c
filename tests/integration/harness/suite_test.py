"""What the other tests rest on: a skip and a failure show in the exit code, a failure in what nodes logged, and no process is left."""
# ctest: TIER default SECONDS 10

import pathlib
import socket
import sys
import unittest

from harness import suite
from harness.cluster import free_ports, join_chunks, wait_for
from harness.programs import run_program


def run(script):
    return run_program(sys.executable, "-c", script, code=None, timeout=60)


def run_tests(*bodies, before=""):
    tests = "".join(f"    def test_{i}(self):\n        {body}\n" for i, body in enumerate(bodies))
    return run(f"import unittest\nfrom harness import suite\n\nclass Tests(unittest.TestCase):\n{tests}\n{before}\nsuite.main()\n")


def ended(pid):
    """Whether the process is gone, or would be if somebody waited for it."""
    try:
        stat = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii")
    except (FileNotFoundError, ProcessLookupError):
        return True
    return stat.rpartition(")")[2].split()[0] in "ZX"


class SuiteTest(unittest.TestCase):
    def test_tests_that_pass_end_with_0(self):
        self.assertEqual(run_tests("pass", "pass").returncode, 0)

    def test_a_short_form_takes_a_part_of_the_cases_and_never_none(self):
        def counts(**variables):
            script = "from harness.suite import some\nprint(len(some(range(12), 4)), len(some([1, 2], 8)))"
            return run_program(sys.executable, "-c", script, **variables).stdout

        self.assertEqual((counts(CAIRN_TEST_LENGTH=""), counts(CAIRN_TEST_LENGTH="full")), ("3 1\n", "12 2\n"))

    def test_one_that_is_skipped_ends_with_77(self):
        result = run_tests("pass", "self.skipTest('why')")
        self.assertEqual((result.returncode, result.stdout), (77, "skipped: why\n"))

    def test_one_that_is_skipped_in_part_ends_with_77(self):
        self.assertEqual(run_tests("with self.subTest(): self.skipTest('why')").returncode, 77)

    def test_a_failure_is_no_skip(self):
        self.assertEqual(run_tests("self.skipTest('why')", "self.fail('why')").returncode, 1)

    def test_a_failure_shows_what_the_nodes_of_the_class_logged(self):
        cluster = ("from harness.cluster import Cluster\n"
                   "Tests.cluster = Cluster('nowhere', nodes=1)\n"
                   "Tests.addClassCleanup(Tests.cluster.close)\n"
                   "Tests.cluster.nodes[0].log.write_text('said by a node')")
        self.assertIn("said by a node", run_tests("self.fail('why')", before=cluster).stdout)
        self.assertNotIn("said by a node", run_tests("pass", before=cluster).stdout)

    def test_processes_do_not_outlive_a_script_that_is_killed(self):
        result = run("import os, signal, subprocess\n"
                     "from harness.cluster import dies_with_parent\n"
                     "child = subprocess.Popen(['sleep', '600'], preexec_fn=dies_with_parent(), stdout=subprocess.DEVNULL,\n"
                     "                         stderr=subprocess.DEVNULL)\n"
                     "print(child.pid, flush=True)\n"
                     "os.kill(os.getpid(), signal.SIGKILL)\n")
        child = int(result.stdout)
        wait_for(lambda: ended(child), f"process {child} to end with its parent", 10)

    def test_a_line_may_span_the_chunks_of_a_response(self):
        self.assertEqual(join_chunks(b"7\r\n# TYPE \r\nb\r\nname gauge\n\r\n0\r\n\r\n"), b"# TYPE name gauge\n")

    def test_a_port_is_held_for_the_server_that_asks_for_it(self):
        address = ("127.0.0.1", free_ports(1)[0])
        with socket.socket() as stranger, self.assertRaises(OSError):
            stranger.bind(address)
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(address)
        socket.create_server(address).close()


if __name__ == "__main__":
    suite.main()
