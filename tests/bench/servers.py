"""Starts the servers of a benchmark, and puts cairn-bench's loads on them."""

import collections
import contextlib
import dataclasses
import json
import os
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from figures import Figure
from harness import users
from harness.cluster import Cluster, Node, wait_for
from harness.pki import TlsCluster, client_files
from harness.programs import run, run_program, running
from harness.rpc import Rpc

BIN = pathlib.Path(os.environ["CAIRNCTL"]).parent
TIMEOUT = 1800  # Seconds, for any one step.
KEYS = 10_000
KEYED_VERBS = ("put", "get", "range", "txn", "mixed")
# Latency in microseconds, IOPS and MB/s: about AWS's gp3 and Azure's P10.
DISKS = {"gp3": (1000, 3000, 125), "p10": (3000, 500, 100)}
VOLUME_MIB = 6144
LOAD_USER = "bench"


@dataclasses.dataclass(frozen=True)
class Server:
    name: str
    program: str
    flags: tuple[str, ...]
    version: str  # The first line of --version.

    @property
    def is_cairn(self) -> bool:
        return self.version.startswith("cairnd")


def server(name: str, program: str, *flags: str) -> Server:
    return Server(name, program, flags, run(program, "--version").splitlines()[0].replace(" Version:", ""))


@dataclasses.dataclass(frozen=True)
class Settings:
    scale: float = 1  # Of every duration and size.
    secure: bool = False
    nodes: int = 3
    disk: str | None = None
    load: Sequence[str] = ()  # The arguments of cairn-bench for the trial `custom`.


class Run(dict[str, Any]):
    """cairn-bench's JSON, with `threads`: the CPU seconds and context switches on the leader."""

    @property
    def fell_behind(self) -> bool:
        """cairn-bench forgives a request in flight for each client, which is too many for a short run with thousands."""
        return not self["reached_rate"] or (self["clients"] > 1000 and self["per_second"] < 0.95 * (self["rate"] or 0))

    def rate(self, label: str) -> Figure:
        return Figure(label, self["per_second"])

    def latency(self, label: str, percentile: str = "p50", distribution: bool = False) -> Figure:
        return Figure(label, self[f"{percentile}_us"] / 1e6, "s", self.fell_behind, self["permilles_us"] if distribution else [])

    def cpu(self, label: str) -> Figure:
        return Figure(label, sum(each["cpu_us_per_op"] for each in self["servers"]) / 1e6, "s")


def threads_of(node: Node) -> collections.Counter[tuple[str, str]]:
    """By a thread's name, its "seconds" on a core and its "switches"."""
    totals: collections.Counter[tuple[str, str]] = collections.Counter()
    for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name = (task / "comm").read_text().strip()
            nanoseconds, _, switches = map(int, (task / "schedstat").read_text().split())
            totals.update({(name, "seconds"): nanoseconds / 1e9, (name, "switches"): switches})
    return totals


def timed(function: Callable[..., object], *arguments: object, **keywords: object) -> float:
    began = time.perf_counter()
    function(*arguments, **keywords)
    return time.perf_counter() - began


@contextlib.contextmanager
def network_volume(disk: str) -> Iterator[pathlib.Path]:
    """Yields the mount point of a new ext4 volume."""
    if os.geteuid() != 0:
        raise PermissionError("a modelled disk needs root, to mount its volume")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        image, volume = pathlib.Path(folder, "image"), pathlib.Path(folder, "volume")
        image.touch()
        volume.mkdir()
        model = stack.enter_context(subprocess.Popen(
            ["setpriv", "--pdeathsig", "TERM", BIN / "network_disk", image, str(VOLUME_MIB), *map(str, DISKS[disk])],
            start_new_session=True))  # After Ctrl-C, the unmount still needs it.
        stack.callback(model.terminate)
        wait_for(lambda: image.stat().st_size, "the modelled disk")
        device = run("losetup", "--find", "--show", "--direct-io=on", image).strip()
        with contextlib.ExitStack() as attached:
            attached.callback(run, "losetup", "--detach", device)  # It then ends with its mount.
            run("mkfs.ext4", "-q", "-E", "nodiscard,assume_storage_prezeroed=1", device)
            run("mount", device, volume)
        stack.callback(run, "umount", volume)
        yield volume


class Members:
    """A running cluster of one server."""

    def __init__(self, turn: "Turn", cluster: Cluster) -> None:
        self.turn, self.cluster = turn, cluster
        self.files, self.has_auth = client_files(cluster), False

    def enable_auth(self) -> None:
        """Loads then run as a user who is not root."""
        root = users.enable(self.cluster.leader(), self.files)
        users.add_user(root, LOAD_USER)
        root.RoleGrantPermission(name=LOAD_USER, perm={"permType": "READWRITE", "key": b"\0", "range_end": b"\0"})
        self.cluster.wait_ready()
        self.has_auth = True

    def root(self) -> Rpc:
        leader = self.cluster.leader()
        rpc = users.login(leader, "root", self.files) if self.has_auth else Rpc(leader.client, files=self.files)
        rpc.seconds = TIMEOUT
        return rpc

    def revision(self) -> int:
        return int(self.root().Range(key=b"any").header.revision)

    def command(self, load: str, seconds: float = 0) -> list[str]:
        """`load` is cairn-bench's verb and flags, which replace the defaults here. Durations are scaled."""
        verb, *flags = load.split()
        self.turn.seed += 1  # With one seed, a load would find the keys of the one before in memory.
        defaults: dict[str, object] = {"--endpoints": self.cluster.endpoints, "--timeout": 60, "--seed": self.turn.seed,
                                       "--warm-up": min(0.3, seconds)}
        if seconds:
            defaults["--duration"] = self.turn.seconds(seconds)
        if verb in KEYED_VERBS:
            defaults |= {"--key-size": 32, "--key-space": KEYS}
        defaults |= zip(("--cacert", "--cert", "--key"), self.files or ())
        if self.has_auth:
            defaults["--user"] = f"{LOAD_USER}:{users.password(LOAD_USER)}"
            flags = [flag for flag in flags if flag != "--lean"]  # That client does not log in.
        given = {flag.partition("=")[0] for flag in flags}
        return [str(BIN / "cairn-bench"), verb, "--json", *flags,
                *(f"{flag}={value}" for flag, value in defaults.items() if flag not in given)]

    def load(self, load: str, seconds: float = 0) -> Run:
        leader = self.cluster.leader()
        threads = threads_of(leader)
        done = run_program(*self.command(load, seconds), code=None, timeout=TIMEOUT)
        if not done.stdout:  # Failed requests are part of the result.
            raise AssertionError(f"cairn-bench {load}: {done.stderr.strip()}")
        result = Run(json.loads(done.stdout), threads=threads_of(leader) - threads)
        if not result["operations"]:
            raise AssertionError(f"cairn-bench {load}: no request succeeded: {result['error_texts']}")
        self.turn.counts.update(failed=result["errors"], paced=bool(result["rate"]), behind=result.fell_behind)
        return result

    def fill(self, keys: int = KEYS, value_bytes: int = 256, order: str = "sequential") -> Run:
        """`keys` is a multiple of 100."""
        way = f"--pipeline=100 --clients=8 --total={keys // 100}" if self.turn.server.is_cairn else \
            f"--lean --clients=256 --channels=3 --total={keys}"
        result = self.load(f"put {way} --keys={order} --key-space={keys} --value-size={value_bytes}")
        if result["errors"]:
            raise AssertionError(f"{result['errors']} of {keys} keys were not written: {result['error_texts']}")
        return result

    @contextlib.contextmanager
    def background(self, load: str) -> Iterator[None]:
        """In a process of its own, since gRPC would queue another load's responses behind this one's."""
        with running(*self.command(f"{load} --duration=86400"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            yield
            if process.poll() is not None:
                raise AssertionError(f"cairn-bench {load} ended with {process.returncode}")

    def parts(self, count: int, load: str, seconds: float = 0) -> Iterator[Run]:
        """Repeats a load without a warm-up. After each part it compacts as Kubernetes does, up to the end of the one before."""
        revision = 0
        for _ in range(count):
            yield self.load(f"{load} --warm-up=0", seconds)
            if revision:
                self.root().Compact(revision=revision)
            revision = self.revision()


@dataclasses.dataclass
class Turn:
    """One server's part in one round of a trial."""
    server: Server
    settings: Settings
    seed: int
    counts: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)

    def seconds(self, full: float) -> float:
        return max(0.4, full * self.settings.scale)  # A load without any response is an error.

    def size(self, full: int, unit: int = 100) -> int:
        return max(1, round(full * self.settings.scale / unit)) * unit

    def cluster(self, *flags: str, nodes: int | None = None, tls: bool = False, tuned: bool = True) -> Cluster:
        """It is not started. If `tuned`, etcd may use more memory for speed."""
        nodes, all_flags = nodes or self.settings.nodes, [f"--quota-backend-bytes={256 << 30}", *flags, *self.server.flags]
        cluster = TlsCluster(nodes, all_flags, self.server.program) if tls else Cluster(self.server.program, nodes, all_flags)
        for node in cluster.nodes:
            node.wrapper = ["env", "GOGC=400"] * tuned
        return cluster

    @contextlib.contextmanager
    def members(self, *flags: str, nodes: int | None = None, tls: bool = False, auth: bool | None = None,
                disk: str | None = None, tuned: bool = True) -> Iterator[Members]:
        """`auth` comes with mutual TLS. --secure gives both to a trial that leaves it open."""
        auth = self.settings.secure if auth is None else auth
        with contextlib.ExitStack() as stack:
            cluster = self.cluster(*flags, nodes=nodes, tls=tls or auth, tuned=tuned)
            stack.callback(cluster.close)
            for node in cluster.nodes if (disk := disk or self.settings.disk) else ():
                node.data = stack.enter_context(network_volume(disk)) / "data"
            members = Members(self, stack.enter_context(cluster))
            if auth:
                members.enable_auth()
            yield members
