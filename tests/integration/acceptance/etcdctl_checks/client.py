"""What the checks of etcdctl are given: the program, its output, and its keys."""

import base64
import json
import re
import subprocess

from bench import ETCDCTL, Running, clean_environment, leader_of, wait_for
from checks import Checks, Context, contains, equal, matches, true
from harness.pki import client_files

check = Checks()

LEASE = r"[0-9a-f]{16}"
MEMBER = r" *[0-9a-f]+"  # Of members and clusters, in 16 columns; listed without the spaces.


class Etcdctl(Context):
    """etcdctl with the endpoints of the whole cluster, or with those named."""

    def tls_flags(self, prefix="", files=None):
        files = files or client_files(self.cluster) or ()
        return [f"--{prefix}{flag}={file}" for flag, file in zip(("cacert", "cert", "key"), files)]

    def whole_cluster(self):
        """--cluster lists the members without a token, so under auth the certificate has to name a user."""
        return ["--cluster", *self.tls_flags(files=self.bench.root_files())]

    def command(self, *arguments, endpoints=None, user=None):
        """`user` is NAME:PASSWORD, "" for no login, or None for that of the run."""
        if user is None and self.bench.login:
            user = ":".join(self.bench.login)
        credentials = ["--user", user] if user else []
        return [ETCDCTL, "--endpoints", endpoints or self.cluster.endpoints, *self.tls_flags(), *credentials, *arguments]

    def ctl(self, *arguments, stdin=None, seconds=20, **options):
        """Runs it to its end, whatever that is."""
        return subprocess.run(self.command(*arguments, **options), env=clean_environment(), input=stdin, capture_output=True,
                              text=True, timeout=seconds, check=False)

    def out(self, *arguments, **options):
        """What it prints; it is to end with 0."""
        result = self.ctl(*arguments, **options)
        true(result.returncode == 0, f"{' '.join(arguments)} ended with {result.returncode}: {result.stderr.strip()}")
        return result.stdout

    def json(self, *arguments, **options):
        return json.loads(self.out(*arguments, "-w", "json", **options))

    def refused(self, text, *arguments, **options):
        """It is to print nothing, to say why, and to end with an error."""
        result = self.ctl(*arguments, **options)
        true(result.returncode != 0, f"{' '.join(arguments)} is not refused: {result.stdout}")
        contains(result.stderr, text)
        equal(result.stdout, "")

    def start(self, *arguments, stdin=None, **options):
        """One that goes on until the check ends, or ends it."""
        return self.stack.enter_context(Running(self.command(*arguments, **options), stdin=stdin))

    def put(self, name, value, *flags):
        """Puts one of the keys of this check; the revision."""
        return self.json("put", self.key(name), value, *flags)["header"]["revision"]

    def fill(self, values):
        for name, value in values.items():
            self.out("put", self.key(name), value)

    def value(self, name):
        return self.out("get", self.key(name), "--print-value-only")

    def kv(self, name):
        """The only key of that name, as the JSON output has it: key and value in base64."""
        kvs = self.json("get", self.key(name))["kvs"]
        equal(len(kvs), 1)
        return kvs[0]

    def names(self, *arguments):
        """The keys that a get with these arguments prints, without the prefix of this check."""
        keys = self.out("get", *arguments, "--keys-only").split()
        for key in keys:
            true(key.startswith(self.prefix), f"{key} is not below {self.prefix}")
        return [key[len(self.prefix):] for key in keys]

    def compare(self, compare, key):
        """What a transaction says of a compare of the key `@`. It reads the key, too: one that does not read may be answered by what a
        member has, and that may be old."""
        return self.out("txn", stdin=f"{compare.replace('@', key)}\n\nget {key}\n\nget {key}\n\n")

    def revision(self):
        return self.json("get", self.key("nothing"))["header"]["revision"]

    def grant(self, ttl=60):
        """A lease; it ends with the check, so that its keys do not go in the middle of another."""
        lease = matches(re.compile(rf"lease ({LEASE}) granted with TTL\({ttl}s\)\n"), self.out("lease", "grant", str(ttl))).group(1)
        self.stack.callback(self.ctl, "lease", "revoke", lease)
        return lease

    def keys_of(self, lease):
        """The attached keys, sorted, without the prefix of this check."""
        keys = self.json("lease", "timetolive", lease, "--keys").get("keys") or []
        return sorted(decoded(key)[len(self.prefix):] for key in keys)

    def leader(self):
        """The id of the leader that all endpoints agree on."""
        leaders = {status["Status"]["leader"] for status in self.json("endpoint", "status")}
        return leaders.pop() if len(leaders) == 1 else None

    def members(self):
        return {member["ID"]: member for member in self.json("member", "list")["members"]}

    def wait_for_member(self, line):
        """Until the list has that line; in 3.4 each member answers by what it has."""
        wait_for(lambda: line + "\n" in self.out("member", "list"), lambda: f"{line}; listed are {self.out('member', 'list')}")

    def wait_for_no_other_members(self):
        wait_for(lambda: len(self.members()) == len(self.cluster.nodes), "the others to be gone")

    def change(self, *arguments):
        """A change of members. Members that have not been connected for some seconds are no cluster that could be changed. It is asked
        of the leader: where another member answers, the leader may have the change still before it, and drops the next one in silence."""
        answers = []

        def answered():
            answers.append(self.ctl("member", *arguments, endpoints=leader_of(self.cluster).client))
            return "etcdserver: unhealthy cluster" not in answers[-1].stderr
        wait_for(answered, "a cluster that is connected")
        return answers[-1]

    def add_member(self, name, url, *flags):
        """Adds one, and removes it when the check ends."""
        answer = self.change("add", name, f"--peer-urls={url}", *flags)
        equal((answer.returncode, answer.stderr), (0, ""))
        lines = answer.stdout.splitlines()
        member = lines[0].split()[1]
        self.stack.callback(self.change, "remove", member)
        matches(re.compile(rf"Member {MEMBER} added to cluster {MEMBER}"), lines[0])
        settings = dict(line.split("=", 1) for line in lines if line.startswith("ETCD_"))
        return member, {name: value.strip('"') for name, value in settings.items()}


def decoded(text):
    return base64.b64decode(text).decode()
