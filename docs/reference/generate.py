"""Rewrites the generated part of each page in this folder from the programs' own output.

Usage: /usr/bin/python3 docs/reference/generate.py [DIRECTORY WITH cairnd AND cairnctl]
"""

import contextlib
import http.client
import json
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import textwrap
import time

HERE = pathlib.Path(__file__).resolve().parent
MARKER = "<!-- Generated below this line by docs/reference/generate.py. -->\n"
TIMEOUT_SECONDS = 60
# Both programs take flags from the environment, so they get none of the caller's.
CLEAN_ENVIRONMENT = {"PATH": "/usr/bin:/bin"}


def output_of(*command: str) -> str:
    return subprocess.run(command, env=CLEAN_ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=TIMEOUT_SECONDS, check=True).stdout


def help_of(*command: str) -> str:
    return output_of(*command, "--help")


def table(header: list[str], rows: list[list[str]]) -> str:
    if not rows:
        raise ValueError(f"no rows for the table {header}: has the format of the program's output changed?")
    lines = [header, ["---"] * len(header), *rows]
    return "".join("| " + " | ".join(cell.replace("|", r"\|") for cell in line) + " |\n" for line in lines)


def verbatim(text: str) -> str:
    return "```text\n" + text.expandtabs(2).lstrip("\n").rstrip() + "\n```\n"


def configuration(cairnd: str) -> str:
    """Paragraphs of --help that list flags become tables; the others are wrapped."""
    parts = ["## Flags\n"]
    for paragraph in help_of(cairnd).strip().split("\n\n"):
        flags = re.findall(r"^ +(--\S+(?: \S+)?) +(\S.*)$", paragraph, re.MULTILINE)
        if len(flags) == len(paragraph.splitlines()):
            parts.append(table(["Flag", "Meaning (default)"], [[f"`{flag}`", meaning] for flag, meaning in flags]))
        else:
            lines = [textwrap.fill(line, 120, break_on_hyphens=False) for line in paragraph.splitlines()]
            parts.append(verbatim("\n".join(lines)))
    return "\n".join(parts)


def cli(cairnctl: str) -> str:
    listing, options = help_of(cairnctl).split("\nCOMMANDS:\n")[1].split("\nOPTIONS:\n")
    groups = {heading: re.findall(r"^\t(.+?)  ", lines, re.MULTILINE)
              for heading, lines in re.findall(r"^(\w.*):\n((?:\t.*\n)+)", listing, re.MULTILINE)}
    rows = [[heading, ", ".join(f"[`{name}`](#cairnctl-{name.replace(' ', '-')})" for name in names)]
            for heading, names in groups.items()]
    parts = ["## Commands\n", table(["Subject", "Commands"], rows), "## Global options\n", verbatim(options)]
    for heading, names in groups.items():
        parts.append(f"## {heading}\n")
        for name in names:
            own_part = help_of(cairnctl, *name.split()).partition("\nGLOBAL OPTIONS:")[0]
            parts += [f"### cairnctl {name}\n", verbatim(own_part)]
    return "\n".join(parts)


def doctor(cairnctl: str) -> str:
    checks = json.loads(output_of(cairnctl, "doctor", "--list-checks", "--write-out=json"))
    return table(["Check", "Meaning"], [[f"`{name}`", re.sub(r"--[\w-]+", r"`\g<0>`", text)] for name, text in checks.items()])


def reserve_port(stack: contextlib.ExitStack) -> int:
    """The port stays bound, so only a server that asks for it by number gets it."""
    holder = stack.enter_context(socket.socket())
    holder.bind(("127.0.0.1", 0))
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return int(holder.getsockname()[1])


def get(port: int, path: str) -> str:
    """Retries until the member responds with 200."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)
        with contextlib.closing(connection), contextlib.suppress(ConnectionError):
            connection.request("GET", path)
            response = connection.getresponse()
            if response.status == 200:
                return response.read().decode()
        time.sleep(0.05)
    raise TimeoutError(f"cairnd did not serve {path} within {TIMEOUT_SECONDS} s")


def scrape(cairnd: str) -> str:
    """/metrics of a temporary member. It describes every family, including those without a sample."""
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="cairn-reference-"))
        client, peer = reserve_port(stack), reserve_port(stack)
        member = stack.enter_context(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", cairnd, "--data-dir", f"{directory}/data", "--log-level", "error",
             "--listen-client-urls", f"http://127.0.0.1:{client}", "--listen-peer-urls", f"http://127.0.0.1:{peer}"],
            env=CLEAN_ENVIRONMENT))
        stack.callback(member.kill)
        get(client, "/health")
        exposition = get(client, "/metrics")
    return exposition


def metrics(exposition: str) -> str:
    meanings = dict(re.findall(r"^# HELP (\S+) (.*)$", exposition, re.MULTILINE))
    rows = [[f"`{name}`", kind, meanings[name]]
            for name, kind in sorted(re.findall(r"^# TYPE (\S+) (\S+)$", exposition, re.MULTILINE))]
    own = [row for row in rows if row[0].startswith("`cairn_")]
    header = ["Metric", "Type", "Meaning"]
    return "\n".join(["## Metrics specific to cairn\n", table(header, own),
                      "## Metrics shared with etcd\n", table(header, [row for row in rows if row not in own])])


def pages(cairnd: str, cairnctl: str) -> dict[pathlib.Path, str]:
    """The text that each page should have. What stands above the marker is kept."""
    generated = {HERE / "configuration.md": configuration(cairnd),
                 HERE / "cli.md": cli(cairnctl),
                 HERE / "doctor.md": doctor(cairnctl),
                 HERE / "metrics.md": metrics(scrape(cairnd))}
    return {path: f"{path.read_text(encoding='utf-8').split(MARKER)[0]}{MARKER}\n{text}" for path, text in generated.items()}


def main() -> None:
    programs = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else HERE.parents[1] / "build/release/bin"
    for path, text in pages(str(programs / "cairnd"), str(programs / "cairnctl")).items():
        path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
