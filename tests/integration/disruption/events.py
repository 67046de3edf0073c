"""The rows of the table. An event gets a Trial, whose begin() founds a cluster that n1 leads and starts the clients.

The pauses are part of the events, and the same for both servers.
"""

import contextlib
import dataclasses
import http.client
import ssl
import time
import typing

from disruption.deployment import Deployment, Member
from disruption.disks import slow_syncs
from harness.cluster import wait_for

if typing.TYPE_CHECKING:
    from disruption.trial import Trial

# gRPC's third attempt to connect comes 2.3 to 2.9 s after a loss. With the time that a member needs to stop and to start, one of
# these downtimes makes clients arrive just as it opens its port.
DOWNTIMES = (1.5, 2, 2.5)
THIN = {"megabits": 5, "round_trip_ms": 80}


@dataclasses.dataclass(frozen=True)
class Row:
    event: typing.Callable
    summary: str
    quorum: bool = True  # A majority runs throughout.
    proxy: str = ""  # The mode of the proxies between the members.
    named: bool = False  # Peer URLs have names instead of addresses.
    contended: bool = False  # See Clients.


def restart(cluster, member, downtime=2):
    cluster.stop(member)
    time.sleep(downtime)
    member.start()
    cluster.wait_serving(member)
    time.sleep(2)


def restart_all(cluster):
    for member, downtime in zip(reversed(cluster.nodes), DOWNTIMES):
        restart(cluster, member, downtime)


def compact(cluster):
    cluster.ctl("compaction", "--physical", cluster.nodes[0].status().header.revision)


def first_start(trial, cluster):
    first, second, third = cluster.nodes
    first.start()
    trial.start_clients()
    time.sleep(3)
    second.start()
    cluster.wait_serving(first, second)
    trial.first_term = cluster.term()
    time.sleep(3)
    third.start()


def follower_restart(trial, cluster):
    trial.begin()
    for downtime in DOWNTIMES:
        restart(cluster, cluster.nodes[2], downtime)


def rolling_restart(trial, cluster):
    trial.begin()
    restart_all(cluster)


def compacted_restart(trial, cluster):
    trial.begin()
    compact(cluster)
    restart(cluster, cluster.nodes[2])


def upgrade(trial, cluster):
    current, cluster.binary = cluster.binary, trial.earlier_release
    trial.begin()
    cluster.binary = current
    restart_all(cluster)


def leader_killed(trial, cluster):
    trial.clients.short_watch_interval = 0.01  # The other watches resume before the followers have noticed the loss.
    trial.begin()
    leader = cluster.leader()
    cluster.kill(leader)
    time.sleep(2)
    leader.start()


def power_cut(trial, cluster):
    trial.begin()
    cluster.kill(*cluster.nodes)
    time.sleep(0.5)
    for member in cluster.nodes:
        member.start()
        time.sleep(3)


def restart_elsewhere(cluster, member):
    cluster.stop(member)
    cluster.network.move(member.host, subnet=1)
    member.start()
    time.sleep(12)


def stale_dns(trial, cluster):
    trial.begin()
    for member in cluster.nodes[:0:-1]:
        restart_elsewhere(cluster, member)
    cluster.network.update_dns()


def nat(trial, cluster):
    trial.begin()
    _, second, third = cluster.nodes
    restart_elsewhere(cluster, third)
    cluster.stop(second)
    cluster.stop(third)
    third.start()
    time.sleep(12)
    second.start()


def member_added(trial, cluster):
    trial.begin()
    time.sleep(5)  # Until then etcd rejects the change, with a warning.
    cluster.join(4)


def member_replaced(trial, cluster):
    trial.begin()
    time.sleep(5)
    cluster.stop(cluster.nodes[2])
    cluster.ctl("member", "remove", cluster.id_of(cluster.nodes[2]))
    cluster.join(3)


def certificates(trial, cluster):
    def served(member):
        time.sleep(0.5)
        with contextlib.closing(http.client.HTTPSConnection(member.client, timeout=30, context=member.context)) as connection:
            connection.request("GET", "/version")
            certificate = connection.sock.getpeercert(binary_form=True)
            connection.getresponse().read()
            return certificate

    cluster.secure()
    trial.begin()
    renewed = {member: ssl.PEM_cert_to_DER_cert(cluster.issue_certificate(member)) for member in cluster.nodes}
    for member, certificate in renewed.items():
        wait_for(lambda: served(member) == certificate, f"{member.name} to serve its new certificate")


def maintenance(trial, cluster):
    trial.begin()
    for _ in range(2):
        trial.clients.bulk(cluster.nodes[0], count=200, size=50_000, at_once=1)
    compact(cluster)
    cluster.ctl("snapshot", "save", cluster.directory / "backup")
    for member in cluster.nodes:
        cluster.ctl("defrag", at=member)


def burst(trial, cluster):
    trial.begin()
    cluster.network.shape(megabits=20, round_trip_ms=20)
    for _ in range(4):
        time.sleep(1)
        trial.clients.bulk(cluster.nodes[0], count=200, size=8000, at_once=200)


def large_values(*hosts):
    def event(trial, cluster):
        trial.begin()
        cluster.network.shape(**THIN)
        for host in hosts:
            time.sleep(2)
            trial.clients.bulk(cluster.nodes[host - 1], count=1, size=1_500_000, at_once=1)
    return event


def snapshot(trial, cluster):
    first, _, third = cluster.nodes
    if trial.side == "etcd":
        cluster.extra = ["--snapshot-count=10000"]  # cairn's default. etcd's would take ten times as many writes.
    cluster.found()
    cluster.stop(third)
    trial.clients.bulk(first, count=10_500, size=800, at_once=250)
    trial.measure()
    time.sleep(4)  # cairn keeps its log for at least 5 s.
    cluster.network.shape(**THIN)
    third.start()
    cluster.wait_serving(third)
    received = third.metric("cairn_snapshots_received_total") or third.metric(
        f'etcd_network_snapshot_receive_success{{From="{cluster.id_of(first)}"}}')
    assert received, "n3 caught up without a snapshot"


def firewall(host):
    def event(trial, cluster):
        trial.begin()
        cluster.network.order(host, "forget")
        time.sleep(10)
    return event


def slow_disks(hosts: tuple[int, ...], seconds: float) -> typing.Callable[["Trial", Deployment], None]:
    def event(trial: "Trial", cluster: Deployment) -> None:
        trial.begin()
        first = cluster.nodes[0]
        with slow_syncs([cluster.nodes[host - 1] for host in hosts], seconds):
            time.sleep(4)
            cluster.kill(first)
            time.sleep(20)  # Twice the leases' TTL.
        first.start()
    return event


def disk_stall(trial: "Trial", cluster: Deployment) -> None:
    trial.begin()
    with slow_syncs(cluster.nodes, seconds=60):
        time.sleep(12)


def lagging_follower(trial: "Trial", cluster: Deployment) -> None:
    trial.begin()
    cluster.network.shape(**THIN, hosts=[3])
    trial.clients.steady_bulk(cluster.nodes[0], seconds=12, bytes_per_second=2_000_000)


def voter_added(trial: "Trial", cluster: Deployment) -> None:
    trial.clients.spare = Member(cluster, 4).client
    cluster.found()
    trial.clients.bulk(cluster.nodes[0], count=150, size=100_000, at_once=1)
    trial.measure()
    time.sleep(5)  # Until then etcd rejects the change, with a warning.
    cluster.network.shape(**THIN, hosts=[4])
    cluster.add(4)


ROWS = {
    "first-start": Row(first_start, "the members start 3 s apart, and the clients with the first", quorum=False),
    "follower-restart": Row(follower_restart, "a follower is restarted three times"),
    "compacted-restart": Row(compacted_restart, "a follower is restarted after a compaction"),
    "rolling-restart": Row(rolling_restart, "each member is restarted, the leader last"),
    "upgrade": Row(upgrade, "the same, from the earlier release"),
    "leader-killed": Row(leader_killed, "the leader is killed and started again"),
    "power-cut": Row(power_cut, "all members are killed, and start 3 s apart", quorum=False),
    "stale-dns": Row(stale_dns, "both followers restart at new addresses before DNS follows", named=True),
    "nat": Row(nat, "a follower that only dials out restarts, also while the other is down", quorum=False),
    "member-added": Row(member_added, "a fourth member joins"),
    "member-replaced": Row(member_replaced, "a follower is replaced by an empty one at its address"),
    "certificates": Row(certificates, "each member's certificate is renewed"),
    "maintenance": Row(maintenance, "compaction, backup and defragmentation"),
    "burst": Row(burst, "four bursts of 200 puts of 8 kB, at 20 Mbit/s and 20 ms"),
    "large-at-leader": Row(large_values(1, 1), "two puts of 1.5 MB at the leader, at 5 Mbit/s and 80 ms"),
    "large-at-follower": Row(large_values(3, 3), "the same at a follower"),
    "snapshot": Row(snapshot, "a follower needs a snapshot of 8 MB, at 5 Mbit/s and 80 ms"),
    "proxy-burst": Row(burst, "the bursts, through TCP proxies", proxy="tcp"),
    "proxy-large": Row(large_values(1, 3), "a large put at the leader and one at a follower, through TCP proxies", proxy="tcp"),
    "proxy-snapshot": Row(snapshot, "the snapshot, through TCP proxies", proxy="tcp"),
    "firewall-follower": Row(firewall(3), "a firewall forgets a follower's peer connections"),
    "firewall-leader": Row(firewall(1), "a firewall forgets the leader's"),
    "proxy-firewall": Row(firewall(3), "a firewall forgets a follower's, behind HTTP proxies", proxy="http"),
    "slow-disk-one": Row(slow_disks((3,), 0.4), "a follower's syncs take 400 ms, and the leader is killed", contended=True),
    "slow-disk-all": Row(slow_disks((1, 2, 3), 0.2), "all syncs take 200 ms, and the leader is killed", contended=True),
    "slow-disk-stall": Row(disk_stall, "all syncs hang for 12 s", quorum=False, contended=True),
    "lagging-follower": Row(lagging_follower, "2 MB/s of puts for 12 s, with a follower at 5 Mbit/s", contended=True),
    "voter-added": Row(voter_added, "a plain member add, and 15 MB to catch up on at 5 Mbit/s", contended=True),
}
