"""Command lines with a missing, extra, empty or misplaced word change no more with cairnctl than with etcdctl.

CAIRN_SEED chooses the lines, and CAIRN_SLIPS how many there are for each command.
"""
# ctest: TIER ci SECONDS 70

import os
import random
import shutil

from harness import isolated
from harness.everyday import EverydayTest
from harness.programs import run_program
from harness.rpc import Rpc, outcome

SEED, SLIPS = int(os.environ.get("CAIRN_SEED", "1")), int(os.environ.get("CAIRN_SLIPS", "16"))
KEYS = dict.fromkeys([b"1", b"app/a", b"app/b", b"config", b"locks/a", b"service/api", b"service/web", b"zone"], b"v")
LEASE = 0x1f
LEARNER = "http://127.0.0.1:9380"
STDIN = b"\nput config new\n\n\n"
EXTRAS = [["kv"], ["false"], [""], ["--debug", "false"], ["--endpoints", "127.0.0.1:2379", "127.0.0.1:22379"]]

SHARED = ["put config new", "put config new --lease 1f --prev-kv", "del service/web", "del app/ --prefix", "del app/ config",
          "del service/web --from-key --prev-kv", "txn", "compaction REV --physical", "lease grant 500", "lease revoke 1f",
          "user add bob:secret", "user delete al", "user grant-role al other", "user revoke-role al reader",
          "user passwd al --interactive=false", "role add third", "role delete reader",
          "role grant-permission other readwrite app/ --prefix", "role revoke-permission reader app/ --prefix", "auth enable",
          "member add n4 --peer-urls http://127.0.0.1:9480", "member update MEMBER --peer-urls http://127.0.0.1:9480",
          "member remove MEMBER", "snapshot save copy", "snapshot restore ../backup --data-dir restored"]
OWN = ["del --lease 1f --limit 1", "compaction --latest", "put config new --if-value v", "undo app/a --to FIRST --yes",
       "import ../keys.jsonl", "edit config", "quota set app/ --bytes 1MB", "quota remove locks/"]


def slips_of(words):
    for at in range(len(words) + 1):
        yield from (words[:at] + extra + words[at:] for extra in EXTRAS)
    for at, word in enumerate(words):
        others = words[:at] + words[at + 1:]
        yield others
        yield words[:at] + [""] + words[at + 1:]
        yield from (others[:to] + [word] + others[to:] for to in range(len(words)) if to != at)


def has_switch_before_name(words, name):
    """The addition that docs/reference/cairnctl.md lists: etcdctl takes the word after such a switch for its value."""
    return any(word in ("--prefix", "--from-key", "--prev-kv", "--physical") for word in words[:words.index(name)])


def is_named(fact, words):
    """Whether the line has the fact's key or lease, or a range with that key: two arguments in a row."""
    arguments = [word.encode() for word in words[1:]]
    ranges = [pair for pair in zip(arguments, arguments[1:]) if not pair[0].startswith(b"-")]
    return fact[1] in arguments or fact[0] == "key" and (
        fact[3] == LEASE and "1f" in words or any(begin <= fact[1] < end for begin, end in ranges))


class SlipsTest(EverydayTest):
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.addCleanup(self.sh, "cairnctl cluster down")
        self.sh("cairnctl cluster up")
        self.environment |= {"EDITOR": "sed -i s/v/edited/", "ETCDCTL_API": "3"}
        self.sh(f"{isolated.ETCDCTL} snapshot save backup; cairnctl user add root:r; cairnctl user grant-role root root")
        (self.directory / "keys.jsonl").write_text('{"key":"config","value":"imported"}')
        self.rpc = Rpc("127.0.0.1:2379")
        self.voters = {member.ID for member in self.rpc.MemberList().members}
        self.work = self.directory / "work"
        self.rng = random.Random(SEED)
        self.clean = None

    def reset(self, with_learner):
        rpc = self.rpc
        for lease in rpc.LeaseLeases().leases:
            rpc.LeaseRevoke(ID=lease.ID)
        rpc.LeaseGrant(ID=LEASE, TTL=9000)
        first = rpc.DeleteRange(key=b"\0", range_end=b"\0").header.revision
        puts = [{"request_put": {"key": key, "value": value, "lease": LEASE if b"service" in key else 0}}
                for key, value in KEYS.items()]
        self.revision = rpc.Txn(success=puts).header.revision
        self.names = {"FIRST": str(first), "REV": str(self.revision)}
        for user in set(rpc.UserList().users) - {"root"}:
            rpc.UserDelete(name=user)
        for role in set(rpc.RoleList().roles) - {"root"}:
            rpc.RoleDelete(role=role)
        rpc.UserAdd(name="al", hashedPassword="JDJhJDA0JA==")
        rpc.RoleAdd(name="other")
        rpc.RoleAdd(name="reader")
        rpc.RoleGrantPermission(name="reader", perm={"key": b"app/", "range_end": b"app0"})
        rpc.UserGrantRole(user="al", role="reader")
        self.auth_revision = rpc.AuthStatus().authRevision
        for quota in rpc.ListQuotas().quotas:
            rpc.RemoveQuota(prefix=quota.prefix)
        rpc.SetQuota(prefix=b"locks/", limit_bytes=1 << 20)
        for member in rpc.MemberList().members:
            if member.ID not in self.voters:
                rpc.MemberRemove(ID=member.ID)
        if with_learner:
            self.names["MEMBER"] = f"{rpc.MemberAdd(peerURLs=[LEARNER], isLearner=True).member.ID:x}"
        shutil.rmtree(self.work, ignore_errors=True)
        self.work.mkdir()
        self.clean = self.state()

    def state(self):
        rpc, facts = self.rpc, set()
        if outcome(rpc.UserList) != "OK":
            facts.add("authentication")
            rpc.AuthDisable(metadata=[("token", rpc.Authenticate(name="root", password="r").token)])
        elif rpc.AuthStatus().authRevision != self.auth_revision:
            facts.add("changed users or roles")
        if outcome(rpc.Range, key=b"k", revision=self.revision - 1) != "OK":
            facts.add("compacted")
        facts |= {("key", kv.key, kv.value, kv.lease) for kv in rpc.Range(key=b"\0", range_end=b"\0").kvs}
        facts |= {("lease", rpc.LeaseTimeToLive(ID=lease.ID).grantedTTL) for lease in rpc.LeaseLeases().leases}
        facts |= {("user", user, *rpc.UserGet(name=user).roles) for user in rpc.UserList().users}
        facts |= {("role", role, *map(str, rpc.RoleGet(role=role).perm)) for role in set(rpc.RoleList().roles) - {"root"}}
        facts |= {("quota", quota.prefix, quota.limit_bytes) for quota in rpc.ListQuotas().quotas}
        facts |= {("member", *member.peerURLs) for member in rpc.MemberList(linearizable=True).members}
        return facts | {("file", path.name.replace(".cairn", ".etcd")) for path in self.work.iterdir()}

    def effect(self, program, words, line):
        """The facts that the command adds to the state or removes from it."""
        if self.clean is None or ("MEMBER" in line) != ("MEMBER" in self.names):
            self.reset(with_learner="MEMBER" in line)
        run_program(program, *(self.names.get(word, word) for word in words), code=None,
                    stdin=STDIN if line == "txn" else b"typed\ntyped\n", cwd=self.work, env=self.environment, timeout=120)
        changed = self.state() ^ self.clean
        if changed:
            self.clean = None
        return changed

    def slips(self, line):
        """Yields each sampled line that changes something, with its effect and that of the correct line."""
        meant = self.effect(isolated.CAIRNCTL, line.split(), line)
        self.assertTrue(meant, line)
        slips = list(slips_of(line.split()))
        for words in self.rng.sample(slips, min(SLIPS, len(slips))):
            if effect := self.effect(isolated.CAIRNCTL, words, line):
                yield words, effect, meant

    def test_commands_that_etcdctl_has(self):
        for line in SHARED:
            for words, effect, meant in self.slips(line):
                name = [word for word in line.split()[:2] if word.replace("-", "").isalpha() and word in words][-1]
                if effect != meant or not has_switch_before_name(words, name):
                    with self.subTest(words=words):
                        self.assertEqual(effect, self.effect(isolated.ETCDCTL, words, line))

    def test_commands_that_only_cairnctl_has_touch_only_what_they_name(self):
        for line in OWN:
            for words, effect, meant in self.slips(line):
                with self.subTest(words=words):
                    self.assertEqual({fact for fact in effect - meant if not is_named(fact, words)}, set())

    def test_a_stray_word_is_no_bound_of_a_range(self):
        self.reset(with_learner=False)
        for line, code in (("kv del service/web", 1), ("--debug false del service/web", 1), ("--prev-kv false del zone", 1),
                           ("--endpoints 127.0.0.1:2379 127.0.0.1:22379 del zone", 1), ("lease kv revoke 1f", 1),
                           ("--lease put 1f k v", 1), ("del config --prev-kv true", 128), ("del --debug false zone", 128),
                           ("del --endpoints 127.0.0.1:2379 127.0.0.1:22379 zone", 128),
                           ("del app/ \u2013prefix", 128), ("get app/ \u2013prefix", 128), ("get config --keys-only true", 128),
                           ("role grant-permission reader read app/ \u2013prefix", 128),
                           ("watch --timeout 1s app/ \u2013prefix", 128),
                           ("watch --timeout 1s config --prev-kv true -- true", 128),
                           ("watch -i <<<'watch app/ \u2013prefix'", 128),
                           (f"undo app/a --to {self.names['FIRST']} --yes true", 128)):
            self.sh(f"cairnctl {line}", code=code)
        self.sh("cairnctl '' endpoint health")
        self.assertEqual(self.state(), self.clean)
        self.assertEqual(self.sh("""cairnctl --limit 1 get app/ --prefix --print-value-only; cairnctl --prefix app/ del
            cairnctl del --endpoints 127.0.0.1:2379 user:1000 user:2000; cairnctl del --debug -- false m"""), "v\n2\n0\n1\n")
        meant = self.sh("""cairnctl watch config --initial --count 1 --prev-kv -- true
            CAIRNCTL_WATCH_KEY=config CAIRNCTL_WATCH_RANGE_END=\u2013 cairnctl watch --initial --count 1""")
        self.assertEqual(meant.count("PUT\nconfig\n"), 2)


if __name__ == "__main__":
    isolated.main()
