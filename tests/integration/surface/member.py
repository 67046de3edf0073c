"""Facts about what a running cairnd serves: metrics, HTTP routes and RPCs."""

import contextlib
import pathlib
import re
import tarfile
from collections.abc import Iterator

import grpc

from harness.checkout import RELEASED_DATA, RELEASES
from harness.cluster import Cluster, Node, free_ports, http_get, wait_for
from harness.rpc import Rpc
from surface import records, sources

SMALL = ["--cores=1", "--disk-reserve-bytes=0"]
# The profiles that take seconds are left out.
PAGES = ["/", "/version", "/metrics", "/health", "/livez", "/livez/serializable_read", "/readyz", "/readyz/data_corruption",
         "/readyz/linearizable_read", "/readyz/non_learner", "/readyz/serializable_read", "/ui", "/ui/", "/debug/pprof/",
         "/debug/pprof/heap"]


def metrics_of(exposition: str) -> set[str]:
    """Each family with its type, and each name that has samples with labels, with the labels' names."""
    facts = {f"metric {name} {kind}" for name, kind in re.findall(r"^# TYPE (\S+) (\S+)$", exposition, re.MULTILINE)}
    for name, labels in re.findall(r"^(\w+)\{(.*)\} ", exposition, re.MULTILINE):
        if names := sorted(set(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', labels)) - {"le"}):
            facts.add(f"metric {name} has {','.join(names)}")
    return facts


@contextlib.contextmanager
def started(cairnd: str, flags: list[str], data: pathlib.Path | None = None) -> Iterator[Node]:
    """`flags` may refer to the member's {directory}. `data` is a file of released/."""
    cluster = Cluster(cairnd, 1)
    cluster.extra = [*SMALL, *(flag.format(directory=cluster.directory) for flag in flags)]
    if data:
        with tarfile.open(data) as tar:
            tar.extractall(cluster.directory)
        cluster.nodes[0].joins = cluster.founders  # The ports differ from those that the data was made with.
    with cluster:
        yield cluster.nodes[0]


def directories_with_quotas(release: str) -> list[pathlib.Path]:
    """Those that the release can open."""
    files = [RELEASED_DATA / f"{commit}-quotas.tar.xz" for each, commit in RELEASES
             if records.number(each) <= records.number(release)]
    return [file for file in files if file.exists()]


def scrapes(cairnd: str, data: pathlib.Path | None, quota_metrics: bool, metrics_port: bool) -> dict[str, set[str]]:
    """The metrics of one member, by the situation at each of its ports."""
    address = f"127.0.0.1:{free_ports(1)[0]}"
    flags = ["--quota-metrics"] * quota_metrics + [f"--listen-metrics-urls=http://{address}"] * metrics_port
    with started(cairnd, flags, data) as node:
        rpc = Rpc(node.client)
        for _ in range(2):  # Some families have samples only after a call, which may be counted after its response.
            rpc.start("Put", key=b"surface").result()
        state = "no quota"
        if data:
            wait_for(lambda: not any(quota.counting for quota in rpc.ListQuotas().quotas), "the count of the quotas")
            state = f"quotas at cluster version {node.metric('cairn_cluster_version'):.0f}"
        state += ", --quota-metrics" * quota_metrics
        ports = {"client port beside a metrics port": node.client, "metrics port": address} if metrics_port else {
            "client port": node.client}
        return {f"{port}, {state}": metrics_of(http_get(where, "/metrics")[1]) for port, where in ports.items()}


def metric_facts(cairnd: str, release: str) -> set[str]:
    """A fact without a situation holds in all of them."""
    seen = scrapes(cairnd, None, quota_metrics=False, metrics_port=False)
    seen |= scrapes(cairnd, None, quota_metrics=True, metrics_port=True)
    for data in directories_with_quotas(release):
        for quota_metrics, metrics_port in ((False, True), (True, False), (True, True)):
            seen |= scrapes(cairnd, data, quota_metrics, metrics_port)
    return set.intersection(*seen.values()) | {f"{fact} when {situation}" for situation in seen for fact in seen[situation]}


def is_implemented(channel: grpc.Channel, path: str) -> bool:
    """The request is no valid message, so the call has no effect."""
    call = channel.unary_stream(path)(b"\xff", timeout=30, wait_for_ready=True)
    with contextlib.suppress(grpc.RpcError):
        list(call)
    return bool(call.code() != grpc.StatusCode.UNIMPLEMENTED)


def route_facts(cairnd: str, root: pathlib.Path) -> set[str]:
    address = f"127.0.0.1:{free_ports(1)[0]}"
    with started(cairnd, ["--enable-pprof", f"--listen-metrics-urls=http://{address}"]) as node:
        facts = {f"route {port} GET {path} gives {status}"
                 for port, where in (("client", node.client), ("metrics", address)) for path in PAGES
                 if (status := http_get(where, path, seconds=30)[0]) != 404}
        # The gateway rejects a GET of a path that it has with another status than 404, and without a call.
        facts |= {f"route client POST {path}" for path in sources.gateway_paths(root) if http_get(node.client, path)[0] != 404}
        with grpc.insecure_channel(node.client) as channel:
            return facts | {fact for path, fact in sources.rpcs(root).items() if is_implemented(channel, path)}
