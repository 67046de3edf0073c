#!/usr/bin/env python3
"""Runs the same commands through etcdctl and cairnctl and compares what they print, byte for byte.

    cairnctl_vs_etcdctl.py --cairnctl build/release/bin/cairnctl [--endpoints 127.0.0.1:2379,...] [--server etcd]

Without --endpoints it starts a server of its own (--server: an etcd, or anything that takes its flags) on loopback. Each client
works under a prefix of its own of equal length, so both start from nothing; what differs by nature is masked in both outputs:
the prefix, revisions and raft indexes that moved on between the two runs, durations, sizes and hashes. Standard error is compared
by its "Error:" lines. Exit codes must be equal. Give one endpoint, for headers name the node that answered.

A watch is read until the last event of the history that it was asked for, or to its own end where it is to be refused; a lease is
kept alive until its second renewal was printed, and a lock or a lead is held until its key was printed; then it is interrupted and has
to give the key back. Finally both queue for the same lock. What does not come within 20 s, and a watch that prints nothing, counts as different.

Where etcdctl exits with 0 without having done what was asked, cairnctl matches it only under that name (as_etcdctl).

Left out is what etcdctl refuses and cairnctl shows: -w table, fields and protobuf of answers that etcdctl has no such form of.

Ends with 0 if all are equal, 1 if not, 77 (skipped) if etcdctl is not installed. Python's standard library only.
"""

import argparse
import base64
import json
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import time

from harness.cluster import Cluster
from harness.programs import environment

SKIPPED = 77
TIMEOUT = 20


class Tool:
    """etcdctl or cairnctl, working under a prefix of its own."""

    def __init__(self, name, binary, endpoints, prefix, shared):
        self.name, self.binary, self.prefix, self.shared = name, binary, prefix, shared
        self.names = {}  # What stands for leases in arguments, and their ids in hexadecimal.
        self.leases = []  # Those that only one of the tools looks at; the list is shared by both, as both can list them.
        self.environment = environment()
        self.environment["ETCDCTL_API"] = "3"
        self.environment["ETCDCTL_ENDPOINTS"] = endpoints

    def fill_in(self, text):
        return text.replace("@", self.prefix).replace("%", self.shared)

    def run(self, arguments, stdin=b"", seconds=TIMEOUT, as_etcdctl=False):
        """Exit code (None: still running and ended by us), standard output and error."""
        process = subprocess.Popen(["etcdctl" if as_etcdctl else self.binary] + [self.fill_in(a) for a in arguments],
                                   executable=self.binary, env=self.environment,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            out, err = process.communicate(self.fill_in(stdin.decode()).encode(), timeout=seconds)
            return process.returncode, out, err
        except subprocess.TimeoutExpired:
            process.send_signal(signal.SIGKILL)
            out, err = process.communicate()
            return None, out, err

    def start(self, arguments, stdin=b""):
        """The same, left running; input stays open if there is any."""
        process = subprocess.Popen([self.binary] + [self.fill_in(a) for a in arguments], env=self.environment,
                                   stdin=subprocess.PIPE if stdin else subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        if stdin:
            process.stdin.write(self.fill_in(stdin.decode()).encode())
            process.stdin.flush()
        return process

    @staticmethod
    def read_until(process, end, seconds=TIMEOUT):
        """Its output so far, once that ends with the pattern, it ends by itself, or it is too late."""
        out, deadline = b"", time.monotonic() + seconds
        while not end.search(out):
            readable = select.select([process.stdout], [], [], max(0, deadline - time.monotonic()))[0]
            chunk = os.read(process.stdout.fileno(), 65536) if readable else b""
            if not chunk:  # Too late, or it ended by itself.
                break
            out += chunk
        return out

    @staticmethod
    def end(process, number=signal.SIGKILL, seconds=TIMEOUT):
        """Sends it the signal; its exit code (None: it went on and was killed), the rest of its output, and its errors."""
        process.send_signal(number)
        try:
            out, err = process.communicate(timeout=seconds)
            return process.returncode, out, err
        except subprocess.TimeoutExpired:
            process.kill()
            return None, *process.communicate()

    def run_until(self, arguments, end, stdin=b""):
        """The same, ended by us as soon as the output ends with the pattern; whether it did."""
        process = self.start(arguments, stdin)
        out = self.read_until(process, end)
        _, rest, err = self.end(process)
        return bool(end.search(out)) and not rest, out + rest, err

    def hold_until(self, arguments, end):
        """The same, but interrupted; whether the output ended so, and the exit code."""
        process = self.start(arguments)
        out = self.read_until(process, end)
        code, rest, err = self.end(process, signal.SIGINT)
        return bool(end.search(out)) and not rest, code, out + rest, err


MASKS = [
    (re.compile(rb'"revision":\d+'), b'"revision":R'),
    (re.compile(rb'"create_revision":\d+'), b'"create_revision":R'),
    (re.compile(rb'"mod_revision":\d+'), b'"mod_revision":R'),
    (re.compile(rb'"(Revision|PrevCreateRevision|PrevModRevision|CreateRevision|ModRevision|RaftIndex|RaftAppliedIndex)" : [1-9]\d*'),
     rb'"\1" : R'),
    (re.compile(rb'"(raftIndex|raftAppliedIndex)":\d+'), rb'"\1":R'),
    (re.compile(rb'took = \S+'), b'took = T'),
    (re.compile(rb'"took":"[^"]+"'), b'"took":"T"'),
    (re.compile(rb'"Took" : \S+'), b'"Took" : T'),
    (re.compile(rb'\b\d+(\.\d+)?(ms|\xc2\xb5s)\b'), b'T'),
    (re.compile(rb'compacted revision \d+'), b'compacted revision R'),
    # The server chooses the id of a lease that is granted, and time passes; both see the same lease otherwise.
    (re.compile(rb'lease [0-9a-f]{16} granted with TTL\((\d+)s\)\n'), rb'lease L granted with TTL(\1s)\n'),
    (re.compile(rb'"ID":\d{10,},"TTL":(\d+),"Error"'), rb'"ID":L,"TTL":\1,"Error"'),
    (re.compile(rb'"ID" : \d{10,}\n"TTL" : (\d+)\n\Z'), rb'"ID" : L\n"TTL" : \1\n'),
    (re.compile(rb'remaining\(\d+s\)'), b'remaining(T)'),
    # So is that of a lock, which is the end of its key.
    (re.compile(rb'@([a-z]+)/[0-9a-f]{8,16}\b'), rb'@\1/L'),
    (re.compile(rb'"lease":\d{10,}'), b'"lease":L'),
    (re.compile(rb'"Lease" : \d{10,}'), b'"Lease" : L'),
    (re.compile(rb'"ttl":\d+'), b'"ttl":T'),
    (re.compile(rb'"TTL" : \d+\n"GrantedTTL"'), b'"TTL" : T\n"GrantedTTL"'),
    # The set of fields grows with the API; etcdctl 3.4 prints those of 3.4.
    (re.compile(rb',"(storageVersion|dbSizeQuota|downgradeInfo|hash_revision)":("[^"]*"|\d+|\{[^}]*\})'), b''),
]


def as_etcdctl_34(output):
    """cairnctl keeps the wording of etcdctl 3.4 where 3.5, which Debian 13 has, changed it."""
    output = re.sub(rb'(?<="Response":\{")response_\w+', lambda m: m[0].title().replace(b"_", b""), output)
    output = re.sub(rb"Delete with '(.*)' first", rb"Delete with \1 first", output)
    return output.replace(b"error reading watch request", b"Error reading watch request")


def without_leader_id(output):
    """etcdctl has this field of a header from 3.8 on. In protobuf it is field 5, after the IDs, the revision and the term."""
    varint = rb"[\x80-\xff]*[\x00-\x7f]"
    header = rb"\n[\x00-\x7f](\x08%b\x10%b(?:\x18%b)?\x20%b)\x28%b" % ((varint,) * 5)
    output = re.sub(header, lambda m: b"\n" + bytes([len(m[1])]) + m[1], output)
    return re.sub(rb',"leader_id":\d+', b"", output)


def without_first_revision(output):
    """In the header of a watch's response, etcdctl prints the store's revision, and cairnctl that of the last event."""
    varint = rb"[\x80-\xff]*[\x00-\x7f]"
    return re.sub(rb"\A\n[\x00-\x7f](\x08%b\x10%b)\x18%b" % ((varint,) * 3), rb"\1", output)


def normalised(tool, output, status=False):
    output = without_leader_id(output)
    if tool.name == "etcdctl":
        output = as_etcdctl_34(output)
    output = output.replace(tool.prefix.encode(), b"@").replace(tool.shared.encode(), b"@").replace(f'for "{tool.name}"'.encode(), b'for "THE TOOL"')
    output = re.sub(rf"Delete with {tool.name} (--endpoints=\S+ )?".encode(), b"Delete with THE TOOL ", output)
    output = output.replace(b"".join(b"\\x%02x" % b for b in tool.prefix.encode()), b"@")
    for lease in tool.leases:
        output = output.replace(lease.encode(), b"LEASE").replace(b"%d" % int(lease, 16), b"LEASE")
    # Keys and values inside JSON are in base64, which mixes the prefix with what follows it.
    def decoded(text):
        return repr(base64.b64decode(text).replace(tool.prefix.encode(), b"@")).encode()
    output = re.sub(rb'"(key|value)":"([A-Za-z0-9+/=]*)"', lambda m: b'"' + m.group(1) + b'":' + decoded(m.group(2)), output)
    output = re.sub(rb'"keys":\["([A-Za-z0-9+/=",]*)"\]',
                    lambda m: b'"keys":[' + b",".join(map(decoded, m.group(1).split(b'","'))) + b"]", output)
    for pattern, replacement in MASKS:
        output = pattern.sub(replacement, output)
    if status:
        output = re.sub(rb"\b\d+(\.\d+)? [kMG]?B\b", b"SIZE", output)
        output = re.sub(rb'"(dbSize|dbSizeInUse)":\d+', rb'"\1":S', output)
        output = re.sub(rb'"DBSize" : \d+', b'"DBSize" : S', output)
        output = re.sub(rb'"(hash|Hash)"( :|:) ?\d+', rb'"\1"\2H', output)
        output = re.sub(rb"(, \d+, \d+, )(\r?\n|$)", b", I, I, \n", output)   # Raft index and applied index.
        output = re.sub(rb"(:\d+), \d{4,}\n", rb"\1, HASH\n", output)
        output = re.sub(rb"[-+ ]+", b" ", output)                            # Tables: widths follow the contents.
        output = re.sub(rb"\| \d+ \| \d+ \| \|", b"| I | I | |", output)
        output = re.sub(rb"\| \d{4,} \|\n", b"| HASH |\n", output)
    return output


def error_lines(tool, output):
    lines = [l for l in normalised(tool, output).split(b"\n") if l.startswith((b"Error:", b"watch was canceled", b"command [", b"Invalid command"))]
    return lines[:1] if lines and lines[0].startswith(b"Error: unknown") else lines


# How the output ends when the last event of write_watch_history() was printed whole.
LAST_EVENT = {
    "simple": re.compile(rb"\nfin\n\Z"),
    "hex": re.compile(rb"\n\\x66\\x69\\x6e\n\Z"),
    "command": re.compile(rb' "fin"\n\Z'),
    "fields": re.compile(rb'\n"Value" : "fin"\n"Lease" : 0\n\Z'),
    "json": re.compile(rb'"value":"Zmlu"[^\n]*\n\Z'),
    "protobuf": re.compile(rb"fin\Z"),
}

# How the output ends with the second renewal of a lease of 4 s.
SECOND_RENEWAL = {
    "simple": re.compile(rb"\A(lease [0-9a-f]{16} keepalived with TTL\(4\)\n){2}\Z"),
    "fields": re.compile(rb'\A((".*" : \d+\n)+"TTL" : 4\n){2}\Z'),
    "json": re.compile(rb'\A(\{.*"TTL":4\}\n){2}\Z'),
}

# How the output ends when a key and its value were printed whole: "mine" for who stands in an election, nothing for a lock.
HELD_KEY = {
    "simple": re.compile(rb"/[0-9a-f]{8,16}\n(mine)?\n\Z"),
    "fields": re.compile(rb'\n"Count" : 1\n\Z'),
    "json": re.compile(rb'"count":1\}\n\Z'),
}
# An observer is not told how many there are.
LEADER = {
    "simple": HELD_KEY["simple"],
    "fields": re.compile(rb'\n"Count" : 0\n\Z'),
    "json": re.compile(rb'"value":"bWluZQ==","lease":\d+\}\]\}\n\Z'),
}

FORMATS = ["simple", "fields", "json"]
ROW_FORMATS = ["simple", "fields", "json", "table"]

TXN = b'mod("@a") > "0"\nver("@none") = "0"\nvalue("@a") != "zz"\n\nput @a 5\nget @a @c\nget @ --prefix --keys-only\ndel @zz --prefix --prev-kv\n' \
      b'put @t "x y\\n" --prev-kv\ndel @gone --prev-kv\n\nput @b 1\n\n'
TXN_FAILS = b'value("@a") = "no such value"\n\nput @a 6\n\nget @a\nput "@q \\x41" \"q\"\n\n'


def cases():
    """(name, arguments, standard input, options)"""
    def case(*arguments, stdin=b"", **options):
        return " ".join(repr(a) if not a or " " in a else a for a in arguments), list(arguments), stdin, options

    yield case("put", "@a", "1")
    yield case("put", "@b", "")
    yield case("put", "@c", 'x\ty"é\u2028')
    yield case("put", "@json", "[1,2]")
    yield case("put", "@braces", "{}")
    yield case("put", "@dash", "--", "-v")
    yield case("put", "--", "@dash2", "--prev-kv")
    yield case("put", "@in", stdin=b"line 1\nline 2\n")
    for f in FORMATS:
        yield case("put", "@a", "2", "-w", f)
        yield case("put", "@a", "3", "--prev-kv", "-w", f)
        yield case("put", "@a", "--ignore-value", "--prev-kv", "-w", f)
        yield case("get", "@a", "-w", f)
        yield case("get", "@", "--prefix", "-w", f)
        yield case("get", "@a", "@c", f"--write-out={f}")
        yield case("get", "@none", "-w", f)
        yield case("get", "@", "--prefix", "--keys-only", "-w", f)
        yield case("get", "@", "--prefix", "--limit", "2", "-w", f)
        yield case("get", "@", "--prefix", "--order", "DESCEND", "--sort-by", "MODIFY", "-w", f)
        yield case("get", "@a", "--consistency", "s", "-w", f)
        yield case("del", "@none", "-w", f)
        yield case("put", "@d/1", "x")
        yield case("put", "@d/2", "y")
        yield case("del", "@d/", "--prefix", "--prev-kv", "-w", f)
        yield case("txn", "-w", f, stdin=TXN)
        yield case("txn", "-w", f, stdin=TXN_FAILS, as_etcdctl=True)
    for order in ["ASCEND", "descend"]:
        for target in ["CREATE", "KEY", "MODIFY", "VALUE", "version"]:
            yield case("get", "@", "--prefix", "--order", order, "--sort-by", target, "--keys-only", stable=False)
    yield case("get", "@", "--prefix", "--hex")
    yield case("--hex", "get", "@a")
    yield case("get", "@", "--prefix", "--print-value-only")
    yield case("get", "@c", "--from-key", "--limit", "1")
    yield case("get", "@a", "--prefix=false")
    yield case("txn", "-i", stdin=TXN)
    yield case("put", "@e/1", "1")
    yield case("put", "@e/2", "2")
    yield case("del", "@e/1", "@e/2", "--prev-kv")
    yield case("del", "@e/2")

    # Protobuf holds revisions that cannot be masked, so both read the same keys.
    yield case("get", "%", "--prefix", "-w", "protobuf")
    yield case("get", "%", "--prefix", "--keys-only", "--limit", "2", "-w", "protobuf")
    yield case("txn", "-w", "protobuf", stdin=b'mod("%a") > "0"\n\nget %a\nget % --prefix\n\n\n')
    yield case("watch", "%w/", "--prefix", "--rev", "{shared}", "--prev-kv", "-w", "protobuf", until="protobuf")

    # Refusals: exit code and message.
    for arguments in (["get"], ["get", "a", "--prefix", "--from-key"], ["get", "a", "b", "--prefix"], ["get", "@a", "--order", "x"],
                      ["get", "@a", "--sort-by", "x"], ["get", "@a", "--consistency", "x"], ["get", "@a", "--rev", "99999999"],
                      ["get", ""], ["get", "@a", "--print-value-only", "-w", "json"],
                      ["get", "@a", "-w", "bogus"], ["get", "@a", "--bogus"], ["bogus"], ["put"], ["put", "@a", "--lease", "zz", "b"],
                      ["put", "@a", "--ignore-value", "b"], ["put", "@a", "--lease", "12", "--ignore-lease", "v"],
                      ["put", "@a", "--lease", "12", "v"], ["put", "@none", "--ignore-value"], ["del"], ["del", "a", "b", "c"],
                      ["del", "a", "b", "--prefix"], ["del", "a", "--prefix", "--from-key"], ["compaction"], ["compaction", "x"],
                      ["compaction", "99999999"], ["move-leader"], ["move-leader", "12"], ["watch"],
                      ["watch", "a", "b", "--prefix"], ["watch", "--", "echo", "x"], ["txn", "extra"]):
        yield case(*arguments)
    for stdin in (b"", b"bogus\n\n\n\n", b'foo("@a") = "b"\n\n\n\n', b'mod("@a") = "b"\n\n\n\n', b"value(a) = b\n\n\n\n",
                  b'value("@a") = 4\n\n\n\n', b"\nbogus x\n\n\n", b"\nput\n\n\n", b"\nget a --bogus\n\n\n", b"\nput @a 1\nput @a 2\n\n\n",
                  b"\ndel a --from-key --prefix\n\n\n", b'value("@a") = "1"\n\nget @a'):
        yield case("txn", stdin=stdin)

    for f in ROW_FORMATS:
        yield case("member", "list", "-w", f)
        yield case("endpoint", "status", "-w", f, status=True)
        yield case("endpoint", "status", "--cluster", "-w", f, status=True)
        yield case("endpoint", "health", "-w", f, merged=True)
        yield case("endpoint", "hashkv", "-w", f, status=True)
    yield case("member", "list", "-w", "protobuf")

    yield from lease_cases(case)

    # Watches: the history up to its last event.
    for f in FORMATS:
        yield case("watch", "@w/", "--prefix", "--rev", "{first}", "-w", f, until=f)
        yield case("watch", "@w/", "--prefix", "--rev", "{first}", "--prev-kv", "-w", f, until=f)
    yield case("watch", "@w/", "--prefix", "--rev", "{first}", "--hex", until="hex")
    yield case("watch", "@w/1", "@w/2", "--rev", "{first}", until="simple")
    yield case("watch", "@w/1", "--rev", "{first}", "--", "sh", "-c", 'echo "$ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE"',
               until="command")
    yield case("watch", "-i", stdin=b"watch @w/ --prefix --rev {first}\n", until="simple")
    yield case("watch", "-i", "-w", "json", stdin=b"watch @w/1 --prev-kv --rev {first}\n", until="json")
    yield case("watch", "-i", stdin=b'watch @w/1 --rev {first} -- sh -c "echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_VALUE"\n', until="command")
    # These end by themselves, and say why.
    yield case("watch", "-i", stdin=b"\nbogus x\nwatch\nwatch @w/1 @w/2 --prefix\nwatch @w/1", speaks=True)
    yield case("watch", "-i", speaks=True)
    yield case("watch", "@w/1", "--rev", "{first}", "--", "false", speaks=True)
    yield case("watch", "@w/2", "@w/1", "--rev", "{first}", speaks=True)
    yield case("compaction", "{last}", both=False)
    for f in FORMATS:
        yield case("watch", "@w/1", "--rev", "{first}", "-w", f, speaks=True)
    yield case("get", "@w/1", "--rev", "{first}")

    yield from lock_cases(case)
    yield from maintenance_cases(case)
    yield from member_cases(case)


def lock_cases(case):
    for f in FORMATS:
        yield case("lock", "@lock", "-w", f, holds=HELD_KEY[f])
        yield case("elect", "@elect", "mine", "-w", f, holds=HELD_KEY[f])
        yield case("elect", "@led", "-l", "-w", f, holds=LEADER[f], leader="@led")
    yield case("lock", "@lock", "--ttl", "0", holds=HELD_KEY["simple"])
    # All that was held has been given back.
    yield case("get", "@lock/", "--prefix", "-w", "fields")
    yield case("get", "@elect/", "--prefix", "-w", "fields")
    yield case("lock", "@lock", "echo", "under the lock")
    yield case("lock", "@lock", "-w", "table", "echo", "under the lock")
    yield case("lock", "@lock", "--", "sh", "-c", 'echo "$ETCD_LOCK_KEY"; test "$ETCD_LOCK_REV" -gt 1 && echo positive; cat')
    # Codes above 1 are those of etcdctl 3.5, which hands on what the command ended with.
    yield case("lock", "@lock", "false")
    yield case("lock", "@lock", "no-such-command")
    yield case("lock", "@lock", "./no-such-command")
    yield case("lock", "@lock", "/tmp")
    for arguments in (["lock"], ["lock", "@lock", "-w", "bogus"], ["lock", "@lock", "--bogus"],
                      ["elect"], ["elect", "a", "b", "c"], ["elect", "a"], ["elect", "a", "b", "-l"],
                      ["elect", "a", "-l", "-w", "bogus"]):
        yield case(*arguments)


def member_cases(case):
    """What is refused; what is done is in change_members()."""
    for arguments in (["add"], ["add", "n2"], ["add", "n2", "--peer-urls="], ["add", "n2", "http://a:1", "http://b:2"], ["add", "n2", "x"],
                      ["add", "n2", "--peer-urls=x"], ["add", "n2", "--peer-urls=http://a"], ["add", "n2", "--peer-urls=http://a:1/x"],
                      ["add", "n2", "--peer-urls=http://a:1,ftp://b:1"], ["add", "n2", "--bogus"],
                      ["remove"], ["remove", "7b", "7c"], ["remove", "7b"],
                      ["update"], ["update", "7b"], ["update", "7b", "--peer-urls=http://a:1"],
                      ["promote"], ["promote", "7b"]):
        yield case("member", *arguments)
    yield case("member", "promote", "7b", "-w", "bogus")


def maintenance_cases(case):
    # With -w fields etcdctl ends with a panic. There is no alarm: the lines of one are in alarm_printer_test.cc.
    for f in ("simple", "json", "protobuf", "bogus"):
        yield case("alarm", "list", "-w", f)
        yield case("alarm", "disarm", "-w", f)
        yield case("defrag", "-w", f)
    yield case("alarm", "list", "x")
    yield case("alarm", "disarm", "x")
    yield case("defrag", "--cluster", "ignored", as_etcdctl=True)
    yield case("make-mirror")
    yield case("make-mirror", "a", "b")
    yield case("make-mirror", "--prefix", "a", "--dest-prefix", "b", "--no-dest-prefix", "127.0.0.1:1")
    yield case("check", "perf", "--load", "huge")
    yield case("check", "perf", "--prefix", "@")


def lease_cases(case):
    # {lease} and {empty} are looked at by both. Lists come first, while no lease is about to expire between the two.
    for f in FORMATS:
        yield case("lease", "list", "-w", f)
    yield case("lease", "list", "ignored", as_etcdctl=True)
    for f in FORMATS:
        yield case("lease", "timetolive", "{lease}", "-w", f)
        yield case("lease", "timetolive", "{lease}", "--keys", "-w", f)
        yield case("lease", "timetolive", "{empty}", "--keys", "-w", f)
        yield case("lease", "timetolive", "7b", "--keys", "-w", f)
        yield case("lease", "keep-alive", "--once", "{lease}", "-w", f)
        yield case("lease", "keep-alive", "7b", "-w", f, as_etcdctl=True)
        yield case("lease", "keep-alive", "{granted:4}", "-w", f, renewed=f)
        yield case("lease", "grant", "300", "-w", f)
    yield case("lease", "timetolive", "{lease}", "--keys", "--hex")
    yield case("--write-out=json", "lease", "timetolive", "{lease}", "--keys=false")
    for f in FORMATS:
        yield case("lease", "revoke", "{granted:300}", "-w", f)

    # A lease of one's own, and what becomes of its key.
    yield case("put", "@leased", "1", "--lease", "{own}")
    yield case("put", "@leased", "2", "--ignore-lease")
    for f in FORMATS:
        yield case("get", "@leased", "-w", f)
        yield case("put", "@leased", "2", "--ignore-lease", "--prev-kv", "-w", f)
        yield case("lease", "timetolive", "{own}", "--keys", "-w", f)
    yield case("lease", "revoke", "{own}")
    yield case("get", "@leased")
    yield case("lease", "timetolive", "{own}", "--keys")
    yield case("lease", "keep-alive", "{own}", as_etcdctl=True)
    yield case("lease", "keep-alive", "--once", "{own}")
    yield case("lease", "revoke", "{own}")
    yield case("put", "@leased", "3", "--lease", "{own}")

    for arguments in (["grant"], ["grant", "1", "2"], ["grant", "x"], ["grant", ""], ["grant", "1.5"], ["grant", "0x10"],
                      ["grant", "99999999999999999999"], ["grant", "9000000001"], ["grant", "60", "--bogus"], ["revoke"],
                      ["revoke", "1", "2"], ["revoke", "xyz"], ["revoke", "10000000000000000"], ["revoke", "7b"], ["revoke", "--", "-7b"],
                      ["timetolive"], ["timetolive", "1", "2"], ["timetolive", "xyz"], ["timetolive", ""], ["timetolive", "0x7b"],
                      ["timetolive", "7_b"], ["timetolive", "+7B"], ["timetolive", "--", "-7b"], ["timetolive", "0"], ["keep-alive"],
                      ["keep-alive", "1", "2"], ["keep-alive", "xyz"], ["keep-alive", "--once", "7b"]):
        yield case("lease", *arguments)
    yield case("lease", "keep-alive", "0", as_etcdctl=True)
    for arguments in (["grant", "60"], ["timetolive", "{lease}"], ["list"], ["keep-alive", "{lease}"], ["keep-alive", "--once", "{lease}"]):
        yield case("lease", *arguments, "-w", "bogus")
    # These live for 2 s only, so they come last.
    yield case("lease", "grant", "0")
    yield case("lease", "grant", "--", "-5")


def grant(tool, ttl):
    """A lease, by its id in hexadecimal."""
    return f"{json.loads(tool.run(['lease', 'grant', str(ttl), '-w', 'json'])[1])['ID']:016x}"


def grant_leases(reference, tested):
    """{lease}, with a key (of several, etcd tells the order as it comes), and {empty}, which both look at; {own} for each."""
    shared = {"{lease}": grant(reference, 1000), "{empty}": grant(reference, 900)}
    # Not below the prefix of either, where only one of them would find it.
    reference.run(["put", reference.prefix[:-1] + '-leased/"\u00e9\x01', "x", "--lease", shared["{lease}"]])
    tested.leases = reference.leases
    for tool in (reference, tested):
        tool.leases.append(grant(reference, 2000))
        tool.names = {**shared, "{own}": tool.leases[-1]}


def write_watch_history(tool):
    """Some revisions under @w/; returns the first and the last of them. The last one belongs to every watch: see LAST_EVENT."""
    def revision(output):
        return json.loads(output)["header"]["revision"]
    first = revision(tool.run(["put", "@w/1", "a", "-w", "json"])[1])
    tool.run(["put", "@w/1", "b"])
    tool.run(["del", "@w/1"])
    tool.run(["put", "@w/2", 'a"\u00ff'])
    tool.run(["txn"], b"\nput @w/3 1\nput @w/4 2\ndel @w/2\n\n\n")
    tool.run(["put", "@w/5", "end"])
    last = revision(tool.run(["put", "@w/1", "fin", "-w", "json"])[1])
    return first, last


def fill_in_leases(reference, tool, text):
    def granted(match):
        tool.leases.append(grant(reference, match.group(1)))
        return tool.leases[-1]
    text = re.sub(r"\{granted:(\d+)\}", granted, text)
    for name, lease in tool.names.items():
        text = text.replace(name, lease)
    return text


def compare(reference, tested, arguments, stdin, options):
    """None if equal, else what differs."""
    results, faults = [], []
    for tool in (reference, tested):
        filled = [fill_in_leases(reference, tool, a.replace("{first}", str(tool.first)).replace("{shared}", str(reference.first))
                                 .replace("{last}", str(max(reference.last, tested.last)))) for a in arguments]
        if "until" in options:
            complete, out, err = tool.run_until(filled, LAST_EVENT[options["until"]], stdin.replace(b"{first}", b"%d" % tool.first))
            code = None
            if not complete:
                faults.append(f"    {tool.name} did not print the last event, or more than that: {out!r} {err!r}")
        elif "renewed" in options:
            complete, out, err = tool.run_until(filled, SECOND_RENEWAL[options["renewed"]])
            code = None
            if not complete:
                faults.append(f"    {tool.name} did not print two renewals, or more than that: {out!r} {err!r}")
        elif "holds" in options:
            leader = None
            if "leader" in options:
                leader = reference.start(["elect", tool.fill_in(options["leader"]), "mine"])
                reference.read_until(leader, HELD_KEY["simple"])
            complete, code, out, err = tool.hold_until(filled, options["holds"])
            if leader is not None:
                reference.end(leader, signal.SIGINT)
            if not complete:
                faults.append(f"    {tool.name} did not print its key, or more than that: {out!r} {err!r}")
        else:
            code, out, err = tool.run(filled, fill_in_leases(reference, tool, stdin.decode()).encode(),
                                      as_etcdctl=options.get("as_etcdctl", False))
            if code is None:
                faults.append(f"    {tool.name} did not end: {out!r} {err!r}")
            if options.get("speaks") and (code == 0 or not out + err):
                faults.append(f"    {tool.name} was to end with a reason, and ended with {code}: {out!r} {err!r}")
        status = options.get("status", False)
        if options.get("merged"):
            out, err = err + out, err
            out = b"\n".join(l for l in out.split(b"\n") if not l.startswith(b"Error:"))
            status = True
        # Which revisions a batch of a watch is told with differs from run to run, not which events.
        shown = normalised(tool, out, status)
        if options.get("until") == "protobuf":
            shown = without_first_revision(shown)
        # etcdctl prints its help on standard output when a flag is unknown.
        if b"unknown flag" in err:
            shown = b""
        results.append((code, shown, error_lines(tool, err)))
    names = ("exit code", "standard output", "errors")
    differences = [f"    {name}\n      {reference.name}: {a!r}\n      {tested.name}: {b!r}"
                   for name, a, b in zip(names, *results) if a != b] + faults
    return "\n".join(differences) or None


def queue_together(reference, tested):
    """Both want one lock, in turns; None if each got it in its turn and gave it back, else what went wrong."""
    name = reference.prefix + "queue"

    def waiting():
        return reference.run(["get", name + "/", "--prefix", "--keys-only"])[1].count(name.encode())

    turns = []
    try:
        for tool in (reference, tested, reference, tested):
            turns.append((tool, tool.start(["lock", name])))
            deadline = time.monotonic() + TIMEOUT
            while waiting() < len(turns):
                if time.monotonic() > deadline:
                    return f"    {tool.name} does not queue as number {len(turns)}"
                time.sleep(0.05)
        for number, (tool, process) in enumerate(turns, 1):
            early = [number + later for later, (_, other) in enumerate(turns[number:], 1) if select.select([other.stdout], [], [], 0)[0]]
            if early:
                return f"    before the turn of number {number}, {early} have printed something"
            if not HELD_KEY["simple"].search(tool.read_until(process, HELD_KEY["simple"])):
                return f"    {tool.name} did not get the lock as number {number}"
            code, _, err = tool.end(process, signal.SIGINT)
            if code != 0:
                return f"    {tool.name} did not give the lock back: {code} {err!r}"
        return None if waiting() == 0 else "    keys are left behind"
    finally:
        for tool, process in turns:
            if process.poll() is None:
                tool.end(process)


def change_members(reference, tested):
    """Each adds a learner, changes it and removes it; None if both are told the same, else what differs."""

    def settled(shown, learner):
        """Without what chance decides: the learner's id, and so the order of the members, who are told in that of their ids."""
        for form in (f"{learner:16x}", f"{learner:x}", str(learner)):  # Text pads short ids to 16 digits.
            shown = shown.replace(form, "LEARNER")
        shown = re.sub(r'(?<=ETCD_INITIAL_CLUSTER=")[^"]*', lambda match: ",".join(sorted(match[0].split(","))), shown)
        return re.sub(r'(?<="members":\[).*(?=\])', lambda match: str(sorted(re.findall(r"\{.*?\}", match[0]))), shown)

    def run(tool, first_port):
        told = []
        for number, form in enumerate(("simple", "json")):
            before, after = (f"http://127.0.0.1:{first_port + 2 * number + i}" for i in range(2))
            seen = []

            def ask(*arguments):
                code, out, err = tool.run(["member", *arguments, "-w", form])
                shown = without_leader_id(out).decode().replace(before, "BEFORE").replace(after, "AFTER")
                seen.append((arguments[0], code, shown, error_lines(tool, err)))

            ask("add", "new", "--learner", f"--peer-urls={before}")
            members = json.loads(tool.run(["member", "list", "-w", "json"])[1])["members"]
            learner = next((member["ID"] for member in members if member["peerURLs"] == [before]), 0)
            # Not the learner's URL: whether etcd then finds the URL or the id taken depends on the second.
            ask("add", "other", f"--peer-urls={next(member['peerURLs'][0] for member in members if member['ID'] != learner)}")
            ask("promote", f"{learner:x}")
            ask("update", f"{learner:x}", f"--peer-urls={after}")
            ask("remove", f"{learner:x}")
            told += [(what, code, settled(shown, learner), errors) for what, code, shown, errors in seen]
        return told

    results = run(reference, 20001), run(tested, 20011)
    differences = [f"    {reference.name}: {a!r}\n    {tested.name}: {b!r}" for a, b in zip(*results) if a != b]
    if any(code != 0 for what, code, _, _ in results[1] if what in ("update", "remove")):
        differences.append(f"    {tested.name} could not do it: {results[1]}")
    return "\n".join(differences) or None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cairnctl", default="build/release/bin/cairnctl")
    parser.add_argument("--etcdctl", default="etcdctl")
    parser.add_argument("--endpoints", help="a running cluster; without it a server is started")
    parser.add_argument("--server", default="etcd", help="what to start")
    parser.add_argument("--only", default="", help="only cases whose name contains this")
    options = parser.parse_args()

    if shutil.which(options.etcdctl) is None:
        print("SKIPPED: etcdctl is not installed (Debian: apt-get install etcd-client)")
        return SKIPPED
    if options.endpoints is None and shutil.which(options.server) is None:
        print(f"SKIPPED: {options.server} is not installed (Debian: apt-get install etcd-server), and no --endpoints given")
        return SKIPPED

    server = None if options.endpoints else Cluster(options.server, nodes=1).__enter__()
    endpoints = options.endpoints or server.endpoints
    stamp = f"{os.getpid() % 10000:04d}{int(time.time()) % 100000:05d}"
    shared = f"vs/{stamp}e/"
    reference = Tool("etcdctl", options.etcdctl, endpoints, shared, shared)
    tested = Tool("cairnctl", options.cairnctl, endpoints, f"vs/{stamp}c/", shared)
    try:
        for attempt in range(50):
            if tested.run(["get", "ready"])[0] == 0:
                break
            time.sleep(0.2)
        else:
            print("FAILED: the server does not answer")
            return 1
        for tool in (reference, tested):
            tool.first, tool.last = write_watch_history(tool)
        grant_leases(reference, tested)
        equal, different = 0, 0
        for name, arguments, stdin, case_options in cases():
            if options.only not in name:
                continue
            if "both" in case_options:   # Can be done once only; the other client then sees what it left.
                tested.run([a.replace("{last}", str(max(reference.last, tested.last))) for a in arguments])
                continue
            difference = compare(reference, tested, arguments, stdin, case_options)
            if difference is None:
                equal += 1
            else:
                different += 1
                print(f"DIFFERENT: {name}" + (f"   <<< {stdin!r}" if stdin else "") + f"\n{difference}")
        for together in (queue_together, change_members):
            if options.only not in together.__name__:
                continue
            difference = together(reference, tested)
            if difference is None:
                equal += 1
            else:
                different += 1
                print(f"DIFFERENT: {together.__name__}\n{difference}")
        print(f"{equal} commands equal, {different} different")
        return 0 if different == 0 else 1
    finally:
        for tool in (reference, tested):
            tool.run(["del", "@", "--prefix"])
            for lease in {*tool.leases, *tool.names.values()}:
                tool.run(["lease", "revoke", lease])
        if server:
            server.close()


if __name__ == "__main__":
    sys.exit(main())
