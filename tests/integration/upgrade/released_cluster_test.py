"""What a crashed cluster of each release has stored opens whole: its members' directories, and its archive.

To record a release: `released_cluster_test.py record ITS-CAIRND released/clusters/COMMIT.tar.xz`. That needs rocksdb-tools.
"""
# ctest: TIER ci SECONDS 130

import json
import random
import re
import signal
import sys
import tarfile
import time
import unittest

from google.protobuf.json_format import MessageToDict

from auth.auth_variables_test import variables
from feature.recovery.backup_test import ctl, restore_command
from harness import suite
from harness.checkout import RELEASED_DATA, ROOT
from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.programs import run
from harness.rpc import Rpc, outcome
from harness.self_managed import run as cairnctl
from harness.users import DENIED, FAST, NO_USER, add_user, enable, login, password

RECORDS = sorted(RELEASED_DATA.glob("clusters/*.tar.xz"))
EVERYTHING = {"key": b"\0", "range_end": b"\0"}
FOREVER = 100_000_000  # Seconds.


def plain(response):
    return {name: value for name, value in MessageToDict(response).items() if name != "header"}


def as_root(node, record):
    return login(node, "root") if record["has_users"] else Rpc(node.client)


def current_state(rpc, record):
    leases = [rpc.LeaseTimeToLive(ID=lease.ID, keys=True) for lease in rpc.LeaseLeases().leases]
    state = {"keys": plain(rpc.Range(**EVERYTHING)),
             "leases": sorted([each.ID, each.grantedTTL, sorted(map(bytes.decode, each.keys))] for each in leases)}
    if record["has_users"]:
        state["users"] = {name: plain(rpc.UserGet(name=name)) for name in rpc.UserList().users}
        state["roles"] = {name: plain(rpc.RoleGet(role=name)) for name in rpc.RoleList().roles}
    return state


def history(rpc, record):
    """All that can be read since the compact revision."""
    first, last = record["compacted"], rpc.Range(key=b"any").header.revision
    watch = rpc.stream("Watch").send(create_request={**EVERYTHING, "start_revision": first})
    events = []
    while not events or events[-1].kv.mod_revision < last:
        events += watch.read().events
    watch.close()
    return {"revision": last, "events": [*map(plain, events)], "hash": rpc.HashKV(revision=last).hash,
            "oldest": plain(rpc.Range(**EVERYTHING, revision=first)),
            "compacted": outcome(rpc.Range, key=b"any", revision=first - 1),
            "members": sorted([each.ID, each.name, *each.peerURLs] for each in rpc.MemberList().members)}


def put_in_session(rpc, session, sequence):
    """Only the first call with a sequence number takes effect."""
    metadata = [("cairn-session", str(session)), ("cairn-sequence", str(sequence)), ("cairn-answered", "0")]
    response = rpc.Put(metadata=metadata, key=b"once", value=b"%d" % sequence, prev_kv=True)
    return [response.header.revision, plain(response)]


def cluster_of(cairnd, record):
    """The members' data names their peer URLs, so those are the same in every run."""
    cluster = Cluster(cairnd, extra=FAST)
    for number, node in enumerate(cluster.nodes, 1):
        node.peer = f"{record['network']}.{number}:11380"
    if record["has_archive"]:
        cluster.extra.append(f"--archive=file://{cluster.directory}/archive")
    return cluster


def write_history(rpc):
    lease = rpc.LeaseGrant(TTL=FOREVER).ID
    rpc.LeaseGrant(TTL=FOREVER + 1)
    for batch in range(70):
        rpc.Txn(success=[{"request_put": {"key": b"%02d" % i, "value": b"%d" % batch}} for i in range(100)])
    rpc.Put(key=b"ann/leased", value=bytes(range(256)), lease=lease)
    compacted = rpc.DeleteRange(key=b"10", range_end=b"20").header.revision
    rpc.Put(key=b"15", value=b"again")
    rpc.DeleteRange(key=b"99")
    return compacted


def is_amid_a_removal(node):
    """No release reports its progress, so this counts the old versions in the stopped member's index. There were 6,900."""
    (store,) = {manifest.parent for manifest in node.data.rglob("MANIFEST-*")}
    return 500 < run("ldb", f"--db={store}", "--try_load_options=false", "scan", "--hex").count("\n") < 6500


def try_to_record(cairnd, file, delay):
    """One member is stopped `delay` seconds after the compaction, and the others are killed. False if that delay did not fit."""
    usage = run(cairnd, "--help")
    record = {"network": f"127.{random.randint(1, 254)}.{random.randint(1, 254)}", "has_users": "  --auth-token" in usage,
              "has_archive": "  --archive" in usage}
    with cluster_of(cairnd, record) as cluster:
        leader = cluster.leader()
        stopped = next(node for node in cluster.nodes if node is not leader)
        if record["has_users"]:
            wait_for(lambda: all(each.name for each in Rpc(leader.client).MemberList().members), "names")
            add_user(enable(leader), "ann")
        rpc = as_root(leader, record)
        record["compacted"] = write_history(rpc)
        record["session"] = rpc.Open(ttl=FOREVER).id
        record["responses"] = [put_in_session(rpc, record["session"], 1)]
        if record["has_archive"]:
            revision = record["responses"][0][0]
            wait_for(lambda: leader.metric("cairn_archive_restorable") and leader.metric("cairn_archive_revision") >= revision,
                     "the archive")
            record["archived"] = {"revision": revision, "state": current_state(rpc, record)}
        removes_one_by_one = (leader.metric("cairn_cluster_version") or 1) < 6
        as_root(stopped, record).Compact(revision=record["compacted"])
        time.sleep(delay)
        stopped.signal(signal.SIGTERM)
        stopped.wait()
        if removes_one_by_one and not is_amid_a_removal(stopped):
            return False
        rpc.Put(key=b"only-in-the-log")
        record["responses"].append(put_in_session(rpc, record["session"], 2))
        record.update(stopped=stopped.name, state=current_state(rpc, record), history=history(rpc, record))
        for node in cluster.nodes:
            if node is not stopped:
                node.kill()
        (cluster.directory / "record.json").write_text(json.dumps(record))
        with tarfile.open(file, "w:xz") as tar:
            for path in sorted(cluster.directory.iterdir()):
                if path.suffix != ".log":
                    tar.add(path, path.name, filter=lambda entry: None if re.search("/(LOG|reserve)", entry.name) else entry)
    return True


class ReleasedClusterTest(unittest.TestCase):
    def unpack(self, file):
        with tarfile.open(file) as tar:
            record = json.load(tar.extractfile("record.json"))
            cluster = cluster_of(cairnd_from_environment(), record)
            self.addCleanup(cluster.close)
            tar.extractall(cluster.directory)
        return cluster, record

    def test_every_release_is_recorded(self):
        commits = (ROOT / ".ci/releases").read_text().split()
        self.assertEqual({f"{commit[:7]}.tar.xz" for commit in commits}, {file.name for file in RECORDS})

    def check_members(self, cluster, record):
        for node in cluster.nodes:
            rpc = as_root(node, record)
            self.assertEqual(current_state(rpc, record), record["state"])
            self.assertEqual(history(rpc, record), record["history"])
            self.assertEqual([put_in_session(rpc, record["session"], number) for number in (1, 2)], record["responses"])
            self.assertEqual(node.metric("cairn_cluster_version"), 6)
            if record["has_users"]:
                self.assertEqual(outcome(Rpc(node.client).Range, key=b"ann/leased"), NO_USER)
                self.assertEqual([outcome(login(node, "ann").Range, key=key) for key in (b"ann/leased", b"15")], ["OK", DENIED])

    def test_the_members_open_and_finish_their_compaction(self):
        for file in RECORDS:
            cluster, record = self.unpack(file)
            with self.subTest(file.name), cluster:
                self.check_members(cluster, record)
                for node in cluster.nodes:
                    as_root(node, record).Defragment()
                    node.kill()
                    node.start()
                cluster.wait_ready()
                self.check_members(cluster, record)
                user = [f"--user=root:{password('root')}"] if record["has_users"] else []
                cairnctl(cluster.nodes[0], "check", "--cluster", *user)
                self.assertEqual(as_root(node, record).Put(key=b"new").header.revision, record["history"]["revision"] + 1)

    def test_the_archive_is_restored(self):
        for file in RECORDS:
            old, record = self.unpack(file)
            if record["has_archive"]:
                cluster = Cluster(cairnd_from_environment(), 1)
                self.addCleanup(cluster.close)
                done = ctl(*restore_command(old.extra[-1], cluster.nodes[0], "--to", record["archived"]["revision"]))
                self.assertEqual(done.returncode, 0, f"{file.name}: {done.stderr}")
                with self.subTest(file.name), cluster:
                    self.assertEqual(current_state(as_root(cluster.nodes[0], record), record), record["archived"]["state"])

    def test_a_password_variable_that_the_release_ignored_locks_no_client_out(self):
        cluster, record = self.unpack(RELEASED_DATA / "clusters/64a90c0.tar.xz")
        with variables(ETCD_ROOT_PASSWORD="secret"):
            code, log = next(node for node in cluster.nodes if node.name == record["stopped"]).start_refused()
        self.assertEqual(code, 1)
        self.assertIn("would lock out the clients", log)


if __name__ == "__main__":
    if sys.argv[1:2] != ["record"]:
        suite.main()
    elif not any(try_to_record(*sys.argv[2:], delay=0.005 * 1.5 ** attempt) for attempt in range(14)):
        sys.exit("no stop fell within the removal of history")
