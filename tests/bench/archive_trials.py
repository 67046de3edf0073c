"""The trial of a restore from the archive, a diff and an undo."""

import json
import secrets
import tempfile
from collections.abc import Iterator

from figures import Figure
from harness.cluster import wait_for
from harness.programs import run
from servers import BIN, TIMEOUT, Members, Turn

BASE_VALUE_BYTES = 2000


def cost(subject: str, *arguments: str) -> Iterator[Figure]:
    """Of one run of cairnctl."""
    with tempfile.NamedTemporaryFile("r") as usage:
        run("time", "-f%e %M", "-o", usage.name, BIN / "cairnctl", *arguments, timeout=TIMEOUT)
        seconds, kib = map(float, usage.read().split())
    yield Figure(subject, seconds, "s")
    yield Figure(f"Peak memory of `{arguments[0]}`".replace("snapshot", "snapshot restore"), kib / 1024, "MiB")


def archived_revision(members: Members) -> int:
    """Waits until the archive has everything."""
    wanted, leader = members.revision(), members.cluster.leader()
    wait_for(lambda: (leader.metric("cairn_archive_revision") or 0) >= wanted, "the archive", TIMEOUT)
    wait_for(lambda: leader.metric("cairn_archive_restorable"), "its base backup", TIMEOUT)
    return wanted


def from_archive(turn: Turn) -> Iterator[Figure]:
    keys = turn.size(500_000)
    with turn.members(nodes=1, auth=False) as members:
        cluster = members.cluster
        node, = cluster.nodes
        members.fill(keys, BASE_VALUE_BYTES)
        node.process.terminate()
        node.wait(TIMEOUT)
        (cluster.directory / "key").write_text(secrets.token_hex(32))
        flags = [f"--archive={cluster.directory}/archive", f"--archive-key-file={cluster.directory}/key"]
        cluster.extra += flags
        node.start()
        cluster.wait_ready(seconds=TIMEOUT)
        archived_revision(members)
        members.fill(keys, order="uniform")
        last = archived_revision(members)
        node.kill()
        bases = json.loads(run(BIN / "cairnctl", "archive", "status", *flags, "-wjson"))["histories"][0]["bases"]
        assert bases == 1, f"the archive has {bases} base backups, so a restore would not replay all changes"
        yield from cost(f"Restore of {keys * BASE_VALUE_BYTES / 1e9:g} GB and {keys:,} changes from an encrypted archive",
                        "snapshot", "restore", *flags, f"--to={last}", f"--data-dir={cluster.directory}/new")


def undo(turn: Turn) -> Iterator[Figure]:
    keys = turn.size(100_000)
    with turn.members(auth=False) as members:
        all_keys = ["", "--prefix", f"--endpoints={members.cluster.endpoints}"]

        def values() -> dict[str, str]:
            return {each["key"]: each["value"] for each in json.loads(run(BIN / "cairnctl", "get", *all_keys, "-wjson"))["kvs"]}

        members.fill(keys)
        moment, before = members.revision(), values()
        members.fill(keys, 255)
        assert len(values().items() - before.items()) == keys, "some keys have not changed"
        yield from cost(f"`diff` of {keys:,} changed keys", "diff", *all_keys, f"--from={moment}")
        yield from cost(f"`undo` of {keys:,} changed keys", "undo", *all_keys, f"--to={moment}", "--yes")
        assert values() == before, "undo did not bring the values back"


def restore(turn: Turn) -> Iterator[Figure]:
    """A diff, an undo, and a restore from the archive."""
    yield from undo(turn)
    yield from from_archive(turn)
