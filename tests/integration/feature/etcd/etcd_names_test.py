"""Scripts written for etcd work with cairn's programs under the names etcd, etcdctl and etcdutl."""
# ctest: TIER ci SECONDS 10

import json
import re
import urllib.request

from harness import isolated
from harness.cluster import wait_for
from harness.isolated import CAIRNCTL, CAIRND, ETCD, ETCDCTL
from harness.pki import Authority


class EtcdNamesTest(isolated.IsolatedTest):
    def setUp(self):
        super().setUp()
        for name, program in (("etcd", CAIRND), ("etcdctl", CAIRNCTL), ("etcdutl", CAIRNCTL)):
            (self.directory / name).symlink_to(program)

    def serve(self, command="./etcd"):
        process = self.start(command)
        self.wait_healthy()
        return process

    def test_versions(self):
        self.serve()
        served = json.loads(self.call("./etcdctl endpoint status -w json"))[0]["Status"]["version"]
        for ours, theirs in (("./etcd --version", f"{ETCD} --version"), ("./etcdctl version", f"{ETCDCTL} version")):
            self.assertEqual(re.sub(":.*", "", self.call(ours)), re.sub(":.*", "", self.call(theirs)))
            self.assertEqual(self.call(ours).split()[2], served)
        self.assertEqual(served, "3.7.0")
        self.assertEqual(self.call("./etcdutl version"), self.call("./etcdctl version").replace("etcdctl", "etcdutl"))

    def test_a_script_gets_etcds_output_and_exit_codes(self):
        script = ("put k v", "put k w", "compact 3", "get k --rev=2", "mem l", "l", "put", "get k --unknown",
                  "--consistency s get k", "--endpoints=127.0.0.1:2379 --endpoints=127.0.0.1:1 get k", "snapshot save s.db",
                  "--data-dir d{} snapshot restore s.db", "defrag --data-dir=d{}")
        results = []
        for server, client in ((f"{ETCD} --data-dir=real", ETCDCTL), ("./etcd", "./etcdctl")):
            process = self.serve(server)
            wait_for(lambda: " started" in self.call(f"{client} member list"), self.log)
            runs = [self.attempt(f"{client} {line.format(len(results))}", ETCDCTL_API="3", CAIRNCTL_WRITE_OUT="json")
                    for line in script]
            results.append([(line, run.returncode or run.stdout) for line, run in zip(script, runs)])
            self.stop(process)
        self.assertEqual(*results)

    def test_later_output_appears_only_under_etcds_name(self):
        self.serve()
        self.call("./etcdctl snapshot save s.db")
        for arguments, text in (("member list --hex -w json", '"ID":"8e9e05c52164694d"'),
                                ("endpoint status -w table", "| PERCENTAGE NOT IN USE |"),
                                ("endpoint hashkv -w table", "| HASH REVISION |"),
                                ("snapshot status s.db -w json", ',"version":"'),
                                ("endpoint status -w fields", '"DBSizeInUse" : ')):
            self.assertIn(text, self.call(f"./etcdctl {arguments}"))
            self.assertNotIn(text, self.call(f"{CAIRNCTL} {arguments}"))

    def test_hex_applies_to_every_id_in_the_json_of_member_commands(self):
        self.serve()

        def member(arguments):
            response = json.loads(self.call(f"./etcdctl member {arguments} --hex -w json"))
            self.assertEqual([response["header"][name] for name in ("member_id", "leader_id")], ["8e9e05c52164694d"] * 2)
            self.assertIn("8e9e05c52164694d", [each["ID"] for each in response["members"]])
            return response

        added = member("add second --learner --peer-urls=http://127.0.0.1:2480")["member"]["ID"]
        for arguments in ("list", f"update {added} --peer-urls=http://127.0.0.1:2580", f"remove {added}"):
            member(arguments)

    def test_options_lists_the_global_flags(self):
        self.assertIn("--dial-timeout", self.call("./etcdctl options"))

    def test_status_commands_print_what_etcd_36_prints(self):
        self.serve(ETCD)
        for line in ("put a 1", "put a 2", "put b 1", "del b", "snapshot save s.db"):
            self.call(f"{ETCDCTL} {line}")
        self.assertRegex(self.call("./etcdutl snapshot status s.db"), r"^\w+, 5, 1, \d+ kB, \n$")
        self.assertRegex(self.call("./etcdctl endpoint hashkv"), r"^\S+, \d+, \d+\n$")
        self.assertRegex(self.call("./etcdctl endpoint status"),
                         r"^(\S*, ){4}(\d+ kB, ){2}\d+%, 0 B, true, false, (\d+, ){3}, , false\n$")

    def test_a_token_replaces_the_login(self):
        self.serve()
        for line in ("user add root:secret", "user grant-role root root", "auth enable"):
            self.call(f"./etcdctl {line}")
        with urllib.request.urlopen("http://127.0.0.1:2379/v3/auth/authenticate", b'{"name":"root","password":"secret"}',
                                    timeout=60) as response:
            token = json.load(response)["token"]
        self.call(f"./etcdctl put k v --auth-jwt-token={token} --user=ignored")
        self.call("./etcdctl snapshot save s.db", ETCDCTL_AUTH_JWT_TOKEN=token)
        for bad, message in (("wrong", "invalid auth token"), ("a\x01", "not printable")):
            for command in ("get k", "watch k"):
                self.assertIn(message, self.attempt(f"./etcdctl {command} --auth-jwt-token={bad}").stderr)

    def test_server_exit_codes(self):
        for flags, code in (("--unknown", 2), ("--election-timeout=400", 1)):
            for server in (ETCD, "./etcd"):
                self.call(f"{server} {flags}", code=code)

    def test_backup_and_restore_with_default_directories(self):
        process = self.serve()
        self.call("./etcdctl put k v")
        self.call("./etcdctl snapshot save s.db")
        self.stop(process)
        self.call("./etcdutl defrag --data-dir default.etcd --timeout=1s")
        # Hash and revision. What counts as a key depends on etcd's version.
        self.assertEqual(self.call("./etcdutl snapshot status s.db", ETCDCTL_CACERT="missing").split()[:2],
                         self.call(f"{ETCDCTL} snapshot status s.db").split()[:2])
        self.call("./etcdutl snapshot restore s.db --name=r --initial-memory-map-size=1")
        self.serve("./etcd --name=r")
        self.assertEqual(self.call("./etcdctl get k"), "k\nv\n")
        self.assertIn("compacted", self.call("./etcdctl get k --rev=2", code=1))  # So old watches do not resume.
        self.assertIn("msg", json.loads(self.log().splitlines()[0]))

    def test_hashkv_equals_etcds(self):
        self.serve(ETCD)
        for line in ("put a 1", "put b 1", "put c 1", "put a 2", "compact 5 --physical", "del b", "put a 3", "del a z"):
            self.call(f"{ETCDCTL} {line}")
        self.call(f"{ETCDCTL} snapshot save s.db")
        for revision in (0, 6, 7):
            expected = json.loads(self.call(f"{ETCDCTL} endpoint hashkv --rev={revision} -w json"))[0]["HashKV"]["hash"]
            self.assertEqual(json.loads(self.call(f"./etcdutl hashkv s.db --rev={revision} -w json")),
                             {"hash": expected, "hashRevision": revision or 8, "compactRevision": 5})
        for arguments, message in (("s.db --rev=4", "compacted"), ("s.db --rev=9", "future"),
                                   ("output", "not in etcd's format")):
            self.assertIn(message, self.call(f"./etcdutl hashkv {arguments}", code=1))

    def test_what_cairn_lacks_is_named(self):
        for command in ("grpc-proxy", "gateway"):
            self.assertIn(f"does not include etcd's {command}", self.call(f"./etcd {command} start", code=2))
        for command in ("etcdutl migrate", "etcdutl backup", "etcdctl downgrade", "etcdctl check datascale"):
            self.assertIn(f"does not support '{command}'", self.call(f"./{command} --data-dir d", code=1))
        self.assertIn("v2 API", self.call("./etcdctl get k", code=1, ETCDCTL_API="2"))
        self.assertIn("not a data directory", self.call("./etcdutl defrag --data-dir=missing", code=1))
        self.assertIn("needs --data-dir", self.call("./etcdutl defrag", code=1))

    def test_settings_of_kubeadm_and_kubespray(self):
        authority = Authority(self.directory)
        certificate, key = authority.issue("member")
        common = ("name=n listen-client-urls=https://127.0.0.1:2379 advertise-client-urls=https://127.0.0.1:2379"
                  " listen-peer-urls=https://127.0.0.1:2380 initial-advertise-peer-urls=https://127.0.0.1:2380"
                  " initial-cluster=n=https://127.0.0.1:2380 listen-metrics-urls=http://127.0.0.1:2381 snapshot-count=10000"
                  " experimental-initial-corrupt-check=True experimental-watch-progress-notify-interval=5s").split()
        common += [prefix + setting for prefix in ("", "peer-") for setting in (
            f"cert-file={certificate}", f"key-file={key}", f"trusted-ca-file={authority.file}", "client-cert-auth=True")]
        kubeadm = common + "data-dir=kubeadm feature-gates=InitialCorruptCheck=true watch-progress-notify-interval=5s".split()
        kubespray = common + ("data-dir=kubespray initial-cluster-state=new metrics=basic election-timeout=5000"
                              " initial-cluster-token=k8s_etcd proxy=off auto-compaction-retention=8"
                              " heartbeat-interval=250 quota-backend-bytes=2147483648"
                              " max-request-bytes=1572864 log-level=info max-snapshots=5 max-wals=5").split()
        client = dict(ETCDCTL_ENDPOINTS="https://127.0.0.1:2379", ETCDCTL_CACERT=authority.file,
                      ETCDCTL_CERT=certificate, ETCDCTL_KEY=key)
        variables = {"ETCD_" + name.upper().replace("-", "_"): value
                     for name, value in (each.split("=", 1) for each in kubespray)}
        for command, environment in ((" --".join(["./etcd", *kubeadm]), {}), ("./etcd", variables | client)):
            process = self.start(command, **environment)
            self.wait_healthy(**client)
            wait_for(lambda: self.attempt("./etcdctl endpoint --cluster status", **client).returncode == 0, self.log)
            self.stop(process)
        self.assertNotRegex(self.log(), "matches no flag|cannot honour")


if __name__ == "__main__":
    isolated.main()
