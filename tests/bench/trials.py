"""Every trial of `./dev bench`. To add one, write a function that yields its figures for one server, and list it here."""

import archive_trials
import compaction_trials
import load_trials
import migration_trials
import recovery_trials
import size_trials
from rounds import Trial

DEFAULT = ("latency", "peak", "failover", "memory")
TRIALS = {trial.name: trial for trial in (
    Trial("latency", load_trials.latency, rounds=4, seconds=130),
    Trial("peak", load_trials.peak, rounds=4, seconds=140),
    Trial("failover", recovery_trials.failover, rounds=1, seconds=150),
    Trial("memory", size_trials.memory, rounds=1, seconds=90),
    Trial("one-caller", load_trials.one_caller, rounds=1, seconds=360, cairn_only=True),
    Trial("sustained", load_trials.sustained, rounds=1, seconds=190),
    Trial("disks", load_trials.disks, rounds=1, seconds=200),
    Trial("requests", load_trials.requests, rounds=3, seconds=70),
    Trial("watchers", load_trials.watchers, rounds=3, seconds=100),
    Trial("kubernetes", load_trials.kubernetes, rounds=3, seconds=150),
    Trial("neighbors", load_trials.neighbors, rounds=1, seconds=110),
    Trial("idle", recovery_trials.idle, rounds=1, seconds=35, cairn_only=True),
    Trial("features", load_trials.features, rounds=3, seconds=70, cairn_only=True),
    Trial("threads", load_trials.threads, rounds=1, seconds=15, cairn_only=True),
    Trial("expiry", load_trials.expiry, rounds=1, seconds=50, cairn_only=True),
    Trial("maintenance", size_trials.maintenance, rounds=1, seconds=50, cairn_only=True),
    Trial("removal", compaction_trials.removal, rounds=1, seconds=50, cairn_only=True),
    Trial("recovery", recovery_trials.recovery, rounds=1, seconds=45, cairn_only=True),
    Trial("migration", migration_trials.migrate, rounds=1, seconds=170, cairn_only=True),
    Trial("restore", archive_trials.restore, rounds=1, seconds=60, cairn_only=True),
    Trial("large-store", size_trials.large_store, rounds=1, seconds=100, cairn_only=True),
    Trial("renewals", load_trials.renewals, rounds=3, seconds=140),
    Trial("growth", size_trials.growth, rounds=1, seconds=400, cairn_only=True),
    Trial("compaction-scale", compaction_trials.compaction_scale, rounds=1, seconds=600, cairn_only=True),
    Trial("custom", load_trials.custom, rounds=5, seconds=100),
)}
