"""What is known of the servers: what they have not yet, and where they differ on purpose.

Checks are written for what etcd does. These two tables are all that a run knows besides.
"""

# What a check can need. A check names all that it would fail without; most need nothing but keys, transactions, watches and compaction.
FEATURES = {
    "lease": "grant, revoke, time to live, keep alive, expiry",
    "lock service": "v3lockpb.Lock",
    "election service": "v3electionpb.Election",
    "members": "add, remove, update, promote",
    "alarms": "NOSPACE is raised, listed, effective, disarmed",
    "quota": "the server raises NOSPACE by itself",
    "snapshot": "Maintenance.Snapshot",
    "snapshot status": "the saved file is one that etcdctl can look into",
    "auth": "users, roles, tokens",
    "gateway": "JSON over HTTP below /v3",
}

# By server, what it has not yet, with the reason. A check that needs one of these is run all the same: when it fails, it is counted
# as not supported; when it passes, the run fails, since the line is then wrong. When a feature lands, its line goes, and that is all.
NOT_YET = {
    "etcd": {},
    "cairn": {},
}

# Where the two differ on purpose: cairn follows etcd 3.7, and Debian's etcd is 3.4. What a check is to see at each, and why.
DIFFERENCES = {
    # Two members can be brought in at once; etcd 3.6 has a flag for that.
    "several learners": {"etcd": False, "cairn": True},
    # In cairn it has no vote until it has caught up, and the list says so.
    "an unstarted voter is listed as a learner": {"etcd": "false", "cairn": "true"},
    # 3.4 lets its own deadline through.
    "write without a majority": {"etcd": ("UNKNOWN", "context deadline exceeded"),
                                 "cairn": ("UNAVAILABLE", "etcdserver: request timed out")},
    # In etcd the key stays until its lease ends.
    "a cancelled Lock keeps its key under auth": {"etcd": True, "cairn": False},
    # The gateway of 3.6 has a newer table from gRPC's codes to HTTP's.
    "HTTP status of FailedPrecondition": {"etcd": 412, "cairn": 400},
    # etcd has leader_id from 3.8 on.
    "later fields of a header": {"etcd": set(), "cairn": {"leader_id"}},
    # Gone from etcd since 3.4; cairn answers there, for the client that Debian 12 has goes nowhere else by default.
    "POST below /v3alpha": {"etcd": 404, "cairn": 200},
}
