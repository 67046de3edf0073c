"""Calls kv/feature/recovery/objects through objects_shell, and has the tests that every destination must pass."""

import json
import os
import pathlib
import random
import subprocess
import tempfile
import unittest

from harness.programs import run_program, running
from harness.s3_mock import KEY_ID, SECRET

SHELL = pathlib.Path(os.environ["CAIRNCTL"]).with_name("objects_shell")
LARGE = random.Random(1).randbytes((8 << 20) + 1000)  # Two parts.
KEYS = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}


def signed_curl(url, *arguments):
    return run_program("curl", "-qsf", "--noproxy", "*", "-m10", "--aws-sigv4", "aws:amz:us-east-1:s3", f"-u{KEY_ID}:{SECRET}",
                       "-Hx-amz-content-sha256: UNSIGNED-PAYLOAD", *arguments, url, code=None, stdin=b"")


class StoreError(Exception):
    pass


class Store:
    def __init__(self, process, scratch):
        self.process, self.scratch = process, scratch

    def send(self, line):
        print(line, file=self.process.stdin, flush=True)

    def result(self):
        line = self.process.stdout.readline()
        assert "hunter2" not in line, f"a secret is in {line}"
        code, result = json.loads(line)
        if code != "OK":
            raise StoreError(f"{code}: {result}")
        return result

    def call(self, *words):
        self.send(json.dumps([str(word) for word in words]))
        return self.result()

    def put(self, name, data=b"v"):
        self.scratch.write_bytes(data)
        self.call("put", name, self.scratch)

    def get(self, name):
        self.scratch.write_bytes(b"")
        self.call("get", name, self.scratch)
        return self.scratch.read_bytes()

    def list(self, prefix=""):
        return self.call("list", prefix)


class StoreTest(unittest.TestCase):
    """Subclasses set `endpoint`. The shell inherits no variable, so it reaches nothing else."""

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="cairn-it-")))
        self.url = f"s3://bucket/{self.home.name}"

    def write(self, name, text):
        path = self.home / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return str(path)

    def open(self, keys=KEYS, key_file="", timeout=180, **variables):
        environment = {"HOME": self.home, "AWS_ENDPOINT_URL": self.endpoint, **keys, **variables}
        process = self.enterContext(running(SHELL, self.url, key_file, timeout, env=environment, text=True, stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE))
        return Store(process, self.home / "scratch")

    def fails(self, pattern, function, *arguments):
        self.assertRaisesRegex(StoreError, pattern, function, *arguments)


class Contract:
    def test_objects_of_every_size_replace_each_other(self):
        for store in (self.open(), self.open(key_file=self.write("key", "1" * 64))):
            for data in (b"", LARGE, LARGE[:8 << 20], b"\0<Error/>"):
                store.put("a/o", data)
                self.assertTrue(store.get("a/o") == data, len(data))

    def test_a_deleted_object_is_missing(self):
        store = self.open()
        self.assertEqual(store.list(), [])
        store.put("a/o")
        store.call("delete", "a/o")
        store.call("delete", "a/o")
        self.fails("NOT_FOUND: .*a/o is missing", store.get, "a/o")
        self.assertEqual(store.list(), [])

    def test_many_objects_are_deleted_at_once(self):
        store = self.open()
        for name in ("a/1", "a/<&>", "kept"):
            store.put(name)
        store.call("delete-all", "a/1", "absent", "a/<&>")
        self.assertEqual(store.list(), ["kept"])

    def test_listings(self):
        store, names = self.open(), ["a/b/1", "a/b/2", "a/c/1", "a/d", "b/1", "c/1", "d"]
        for name in reversed(names):
            store.put(name)
        store.call("discard", "", 0)
        for prefix in ("", "a", "a/", "a/b/", "a/b/2", "x/"):
            self.assertEqual(store.list(prefix), [name for name in names if name.startswith(prefix)], prefix)
        self.assertEqual(store.call("folders", ""), ["a", "b", "c"])
        self.assertEqual(store.call("folders", "a/"), ["b", "c"])

    def test_names_that_need_encoding(self):
        self.url += "/env=prod eu+é"
        store, name = self.open(), "a&b<c>%2F~*:@(1)?#"
        store.put(name, LARGE)
        self.assertTrue(store.get(name) == LARGE)
        self.assertEqual(store.list("a&"), [name])
