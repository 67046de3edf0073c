"""Installs npm's etcd3, has node_checks/ run its checks with it, and adds what it says to the report."""

import contextlib
import json
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

from bench import JoiningNode, Running, clean_environment
from harness.pki import client_files

PACKAGE = "etcd3@1.1.2"
INSTALL_SECONDS = 120
# npm's codes for a registry that is not there, does not answer in time, or does not serve us.
UNREACHABLE = re.compile(r"ECONNREFUSED|ECONNRESET|ENOTFOUND|EAI_AGAIN|ETIMEDOUT|ENETUNREACH|EHOSTUNREACH|ERR_SOCKET_TIMEOUT|E40[1347]|"
                         r"E5\d\d")
RUN_SECONDS = 240
HERE = pathlib.Path(__file__).resolve().parent


def run(report, bench, directory):
    """None, or why it could not run. `directory` keeps what was installed; None for one that goes away."""
    with contextlib.ExitStack() as stack:
        if directory is None:
            directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="acceptance-npm-"))
        why = install(pathlib.Path(directory))
        if why is None:
            run_checks(report, bench, directory)
        return why


def install(directory):
    """None, or why there is no such package: the project has no copy of it, so the registry has to be within reach once."""
    if not shutil.which("node"):
        return "there is no node (Debian: apt-get install nodejs npm)"
    if (directory / "node_modules" / "etcd3").is_dir():
        return None
    if not shutil.which("npm"):
        return "there is no npm (Debian: apt-get install npm)"
    directory.mkdir(parents=True, exist_ok=True)
    # Beside it first: an install that is broken off is not taken for one the next time.
    with tempfile.TemporaryDirectory(prefix="installing-", dir=directory) as fresh:
        command = ["npm", "install", "--prefix", fresh, "--no-audit", "--no-fund", "--ignore-scripts", "--no-package-lock",
                   "--fetch-retries=1", "--fetch-timeout=20000", PACKAGE]
        try:
            result = subprocess.run(command, capture_output=True, text=True, timeout=INSTALL_SECONDS, stdin=subprocess.DEVNULL,
                                    check=False)
        except subprocess.TimeoutExpired:
            return f"npm install {PACKAGE} had not finished after {INSTALL_SECONDS} s, so it does not get through to its registry"
        if result.returncode != 0:
            code = re.search(r"\bcode (E\w+)", result.stderr)
            assert code and UNREACHABLE.fullmatch(code[1]), f"npm install {PACKAGE} failed: {result.stderr.strip()}"
            return f"npm install {PACKAGE} cannot reach its registry ({code[1]})"
        (pathlib.Path(fresh) / "node_modules").rename(directory / "node_modules")
    return None


def run_checks(report, bench, directory):
    options = {
        "modules": str(directory),
        "nodes": [node.client for node in bench.cluster.nodes],
        "single": bench.single().nodes[0].client,
        "unused": JoiningNode(bench.cluster, "unused").client,
        "tls": client_files(bench.cluster),
        "login": bench.login,
    }
    with Running(["node", str(HERE / "node_checks" / "main.js"), json.dumps(options)], environment=clean_environment()) as node:
        checks, seen = {}, 0

        def read(lines):
            nonlocal seen
            while seen < len(lines):
                line = json.loads(lines[seen])
                seen += 1
                if "checks" in line:
                    checks.update((check["sentence"], check["needs"]) for check in line["checks"])
                else:
                    report.add("node", line["sentence"], checks.pop(line["sentence"]), line["error"], line["seconds"])
            return seen and not checks
        try:
            node.wait_for(read, "its last check", RUN_SECONDS)
            node.wait()
        except (AssertionError, subprocess.TimeoutExpired) as error:
            node.process.send_signal(signal.SIGKILL)
            for sentence, needs in checks.items():
                report.add("node", sentence, needs, f"it was not run: {error}", 0)
            if not checks:
                report.add("node", "its checks run to their end", (), str(error), 0)
