"""The trials of how long a cluster takes to get over a fault, and of what it costs when idle."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import tempfile
import time
from collections.abc import Iterator

from figures import Figure
from harness.cluster import wait_for
from harness.programs import run, running
from servers import BIN, TIMEOUT, Members, Turn, threads_of, timed


def failover(turn: Turn) -> Iterator[Figure]:
    """From SIGKILL or SIGSTOP of the leader to the next acknowledged write."""
    server = turn.server
    for name, subject in (("KILL", "Failover after the leader is killed"), ("STOP", "Failover after the leader is frozen")):
        with tempfile.TemporaryDirectory() as folder:
            verdict = run(BIN / "cairn-torture", "failover", f"--signal={name}", f"--kills={turn.size(15, 1)}",
                          f"--target={'cairn' if server.is_cairn else 'etcd'}", f"--server={server.program}",
                          f"--seed={turn.seed}", f"--out={folder}/run", *["--secure"] * turn.settings.secure,
                          *[f"--server-flags={' '.join(server.flags)}"] * bool(server.flags), timeout=TIMEOUT)
        (median, slowest), = re.findall(r"fail-over: median (\d+) ms, .*? max (\d+) ms", verdict)
        yield Figure(f"{subject}: median", int(median) / 1000, "s")
        yield Figure(f"{subject}: slowest", int(slowest) / 1000, "s")


def light_load(members: Members, endpoint: str) -> contextlib.AbstractContextManager[None]:
    return members.background(f"put --endpoints={endpoint} --rate=500")


def wiped(turn: Turn) -> Iterator[Figure]:
    with turn.members("--self-managed", nodes=3, auth=False) as members:
        first, _, node = members.cluster.nodes
        keys = turn.size(125_000)
        members.load(f"put --value-size=4000 --keys=sequential --key-space={keys} --total={keys}")
        node.kill()
        shutil.rmtree(node.data)
        with light_load(members, first.client):
            node.start()
            seconds = timed(wait_for, lambda: members.cluster.healthy(node) and node.metric("cairn_failure_tolerance") == 1,
                            "the member to vote", 120)
    yield Figure(f"A self-managed member with {keys * 4 / 1000:g} MB is wiped during 500 puts/s: it votes again", seconds, "s")


def hung(turn: Turn) -> Iterator[Figure]:
    cluster = turn.cluster("--memory-limit=256MiB", nodes=3)
    node, other, _ = cluster.nodes
    with tempfile.TemporaryDirectory() as backing, tempfile.TemporaryDirectory() as volume, contextlib.ExitStack() as stack:
        stack.callback(cluster.close)
        node.extra, node.data = [f"--wal-dir={node.data}"], pathlib.Path(volume, "data")
        bindfs = stack.enter_context(running("bindfs", "-f", backing, volume))
        wait_for(node.data.parent.is_mount, "the mount")
        stack.callback(run, "umount", "--lazy", volume)
        stack.enter_context(cluster)
        run(BIN / "cairnctl", "--endpoints", cluster.leader().client, "move-leader", node.name)
        bindfs.send_signal(signal.SIGSTOP)
        stack.callback(bindfs.send_signal, signal.SIGCONT)
        put = [BIN / "cairnctl", "--endpoints", other.client, "--command-timeout=60s", "put", "k"]
        value = os.urandom(500_000).hex()
        slowest = max(timed(run, *put, stdin=value) for _ in range(100))
    yield Figure("The leader's data volume hangs during 100 puts of 1 MB: the slowest put", slowest, "s")


def starved(turn: Turn) -> Iterator[Figure]:
    with turn.members(nodes=3, auth=False) as members, contextlib.ExitStack() as stack:
        node = members.cluster.leader()
        others = [each for each in members.cluster.nodes if each is not node]
        stack.enter_context(light_load(members, others[0].client))
        core = min(os.sched_getaffinity(0))
        for _ in range(2):
            stack.enter_context(running("taskset", "-c", core, "sh", "-c", "while :; do :; done"))
        for thread in map(int, os.listdir(f"/proc/{node.process.pid}/task")):
            os.sched_setaffinity(thread, {core})
            os.setpriority(os.PRIO_PROCESS, thread, 19)
        seconds = timed(wait_for, lambda: any(each.metric("etcd_server_is_leader") for each in others), "another leader", 120)
    yield Figure("The leader runs at `nice` 19 beside two busy processes: another leads", seconds, "s")


def recovery(turn: Turn) -> Iterator[Figure]:
    """A wiped member, a leader whose volume hangs, and one without CPU time; needs root."""
    for situation in (wiped, hung, starved):
        yield from situation(turn)


def idle(turn: Turn) -> Iterator[Figure]:
    """An idle leader with a lease of one hour."""
    with turn.members() as members:
        node, seconds = members.cluster.leader(), turn.seconds(20)

        def counters() -> tuple[float, float]:
            return (sum(count for (_, kind), count in threads_of(node).items() if kind == "switches"),
                    node.metric("etcd_disk_wal_fsync_duration_seconds_count"))

        members.root().LeaseGrant(TTL=3600)
        time.sleep(turn.seconds(12))
        before = counters()
        time.sleep(seconds)
        for name, now, then in zip(("wake-ups", "log writes"), counters(), before, strict=True):
            yield Figure(f"An idle leader's {name} per second", (now - then) / seconds)
