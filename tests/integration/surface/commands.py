"""Facts about cairnctl's exit codes and JSON fields, from one series of commands at one member."""

import dataclasses
import json
import shlex
from collections.abc import Iterator

from harness.cluster import free_ports, wait_for
from harness.programs import run_program
from surface import member


@dataclasses.dataclass(frozen=True)
class Step:
    command: str  # Part of its facts, so it must not change once a release is recorded.
    stdin: str = ""
    exit_code_varies: bool = False


ARCHIVE = "--archive file://{directory}/archive"
STEPS = [
    Step("version -w json"),
    Step("lease grant 600 --id 1f -w json"),
    Step("put a/1 one --lease 1f -w json"),
    Step("put a/1 two --lease 1f --prev-kv -w json"),
    Step("put a/2 two -w json"),
    Step("get a/ --prefix --limit 1 -w json"),
    Step("get a/ --prefix --count-only -w json"),
    Step("get a/ --prefix --stream -w json"),
    Step("get a/1 -w jsonl"),
    Step("get absent"),
    Step("ls a/"),
    Step("export a/"),
    Step("txn -w json", stdin='value("a/2") = "two"\n\nput a/3 three\nget a/2\ndel a/4\n\n\n'),
    Step("del a/2 --prev-kv -w json"),
    Step("history a/ --prefix -w json"),
    Step("diff a/ --prefix --from 2 -w json"),
    Step("undo a/ --prefix --to 4 --dry-run -w json"),
    Step("lease timetolive 1f --keys -w json"),
    Step("lease keep-alive 1f --once -w json"),
    Step("lease list -w json"),
    Step("lock name true"),
    Step("lock name false"),
    Step("quota set a/ --bytes 1MB --keys 1 -w json"),
    Step("quota list -w json"),
    Step("du -w json"),
    Step("top --once --interval 100ms -w json"),
    Step("member list -w json"),
    Step("endpoint status -w json"),
    Step("endpoint status --versions -w json"),
    Step("endpoint health -w json"),
    Step("endpoint hashkv -w json"),
    Step("alarm list -w json"),
    Step("check --cluster -w json"),
    Step("doctor -w json", exit_code_varies=True),  # It also judges the machine's disk.
    Step("snapshot save backup"),
    Step("snapshot status backup -w json"),
    Step("snapshot restore backup --data-dir restored"),
    Step("check --data-dir restored -w json"),
    Step(f"archive status {ARCHIVE} -w json"),
    Step(f"archive verify {ARCHIVE} -w json"),
    Step("role add reader -w json"),
    Step("role grant-permission reader readwrite a/ --prefix -w json"),
    Step("role get reader -w json"),
    Step("role list -w json"),
    Step("user add alice:secret -w json"),
    Step("slow-requests -w json"),  # Hashing the password was slow.
    Step("user grant-role alice reader -w json"),
    Step("user get alice -w json"),
    Step("user list -w json"),
    Step("auth status -w json"),
    Step("migrate status -w json"),
    Step("compaction 3"),
    # Failures.
    Step("no-such-command"),
    Step("get a/1 --no-such-flag"),
    Step("get"),
    Step("get a/1 --consistency x"),
    Step("get a/1 -w no-such-format"),
    Step("get a/1 --rev 2"),
    Step("get a/1 --rev 1000"),
    Step("get a/1 --endpoints {closed} --dial-timeout 100ms --command-timeout 100ms"),
    Step("endpoint health --endpoints {closed} --dial-timeout 100ms --command-timeout 100ms"),
    Step("watch a/1 --rev 2"),
    Step("put a/beyond-the-quota v"),
    Step("put b v --lease 2f"),
    Step("put a/1 v --if-absent"),
    Step("txn", stdin="no comparison\n\n\n\n"),
    Step("import", stdin="no JSON\n"),
    Step("lease grant soon"),
    Step("lease revoke 2f"),
    Step("lease timetolive 2f"),
    Step("lease keep-alive 2f --once"),
    Step("member remove 2f"),
    Step("user get nobody"),
    Step("auth enable"),
    Step("snapshot status absent"),
    Step("snapshot restore backup --data-dir restored --name again"),
    Step("check --data-dir absent"),
    # Last, since the learner never starts.
    Step("member add n2 --learner --peer-urls http://{closed} -w json"),
]


def fields(value: object, path: str = "") -> Iterator[str]:
    """The path of each list, and the path and type of each scalar."""
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from fields(inner, f"{path}.{name}")
    elif isinstance(value, list):
        yield f"{path}[]"
        for inner in value:
            yield from fields(inner, f"{path}[]")
    elif value is not None:
        yield f"{path} {'boolean' if isinstance(value, bool) else 'string' if isinstance(value, str) else 'number'}"


def documents(text: str) -> Iterator[object]:
    """The JSON documents at the start of the text."""
    while (text := text.lstrip()).startswith(("{", "[")):
        document, end = json.JSONDecoder().raw_decode(text)
        text = text[end:]
        yield document


def facts(cairnd: str, cairnctl: str) -> set[str]:
    found = set()
    with member.started(cairnd, [ARCHIVE.replace(" ", "="), "--warning-unary-request-duration=1ms"]) as node:
        directory = node.cluster.directory
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        wait_for(lambda: node.metric("cairn_archive_restorable"), "the archive's base backup")
        for step in STEPS:
            arguments = [word.format(directory=directory, closed=closed) for word in shlex.split(step.command)]
            endpoints = [] if "--endpoints" in arguments else ["--endpoints", node.client]
            done = run_program(cairnctl, *endpoints, "--command-timeout=30s", "--dial-timeout=30s", *arguments, code=None,
                               stdin=step.stdin, cwd=directory, timeout=60, env={"PATH": "/usr/bin:/bin", "HOME": str(directory)})
            if not step.exit_code_varies:
                found.add(f"exit-code {step.command}: {done.returncode}")
            found |= {f"json {step.command}: {field}" for document in documents(done.stdout) for field in fields(document)}
    return found
