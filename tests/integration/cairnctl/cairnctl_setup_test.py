"""How cairnctl finds its cluster, and how a user finds commands and keys: contexts, help, suggestions and completion."""
# ctest: TIER ci SECONDS 40

import re

from harness import isolated
from harness.everyday import EverydayTest

WHERE = "cairnctl get where --print-value-only"


class ClusterChoiceTest(EverydayTest):
    def serve_named(self, *ports):
        for port in ports:
            self.serve(port)
            self.sh(f"cairnctl put where {port} --endpoints 127.0.0.1:{port}")

    def up(self, flags=""):
        self.addCleanup(self.sh, "cairnctl cluster down")
        return self.sh(f"cairnctl cluster up {flags}")

    def test_flags_win_over_contexts(self):
        self.serve_named(2379, 2479, 2579)
        self.sh("for p in 2479 2579; do cairnctl context add c$p --endpoints 127.0.0.1:$p & done; wait")
        self.sh(f"ln -s {isolated.CAIRNCTL} etcdctl")
        for script, port in ((WHERE, 2379), (f"cairnctl context use c2479; {WHERE}", 2479), (f"{WHERE} --context c2579", 2579),
                             (f"CAIRNCTL_CONTEXT=c2579 {WHERE}", 2579), (f"ETCDCTL_ENDPOINTS=127.0.0.1:2479 {WHERE}", 2479),
                             (f"{WHERE} --context c2579 --endpoints 127.0.0.1:2379", 2379), ("./etcdctl get where", 2379),
                             ("ETCDCTL_CONTEXT=c2579 ./etcdctl get where", 2379)):
            self.assertEqual(self.sh(script).split()[-1], str(port), script)
        self.assertRegex(self.sh("cairnctl context list"), r"^\* c2479 .*:2479\n  c2579 ")
        for script in (f"{WHERE} --context typo", f"{WHERE} --context ''", "cairnctl context use typo"):
            self.assertIn("no context", self.sh(script, code=128))
        for script in ("cairnctl context use --none", "cairnctl context use c2479; cairnctl context remove c2479"):
            self.assertEqual(self.sh(f"{script}; {WHERE}").split()[-1], "2379")

    def test_a_variable_that_contradicts_the_chosen_cluster_does_not_win(self):
        self.serve_named(2379, 2479)
        self.sh("""cairnctl context add production --endpoints 127.0.0.1:2379
            cairnctl context add staging --endpoints 127.0.0.1:2479""")
        self.assertIn("unset it", self.sh("CAIRNCTL_CONTEXT=production cairnctl context use staging", code=128))
        self.assertEqual(self.sh(f"ETCDCTL_DISCOVERY_SRV=db.test {WHERE} --endpoints 127.0.0.1:2479"), "2479\n")
        for choice in ("export CAIRNCTL_CONTEXT=staging", "cairnctl context use staging >&2"):
            for variable in ("ETCDCTL_ENDPOINTS=127.0.0.1:2379", "CAIRNCTL_ENDPOINTS=127.0.0.1:2379",
                             "ETCDCTL_DISCOVERY_SRV=db.test"):
                for command in ("del where", "export ''", "snapshot save backup"):
                    self.assertIn('context "staging" is in use', self.sh(f"{choice}; {variable} cairnctl {command}", code=128))
                self.assertEqual(self.sh(f"{choice}; {variable} {WHERE} --endpoints 127.0.0.1:2379"), "2379\n")

    def test_a_typed_context_wins_over_all_variables(self):
        self.serve_named(2379, 2479)
        self.sh("""cairnctl context add open --endpoints 127.0.0.1:2479; cairnctl user add root:pw; cairnctl auth enable
            cairnctl context add secured --endpoints 127.0.0.1:2379 --user root""")
        for prefix in ("ETCDCTL", "CAIRNCTL"):
            variables = f"{prefix}_ENDPOINTS=127.0.0.1:2379 {prefix}_CACERT=none {prefix}_USER=other {prefix}_DISCOVERY_SRV=test"
            self.assertEqual(self.sh(f"{variables} {WHERE} --context open 2>&1"), "2479\n")
        for variables in ("CAIRNCTL_PASSWORD=pw", "ETCDCTL_USER=root:pw", "ETCDCTL_USER=root ETCDCTL_PASSWORD=pw"):
            self.assertEqual(self.sh(f"ETCDCTL_ENDPOINTS=127.0.0.1:2479 {variables} {WHERE} --context secured"), "2379\n")
        self.sh("cairnctl context add address --endpoints 127.0.0.1:2379")
        self.assertEqual(self.sh(f"CAIRNCTL_USER=root:pw {WHERE} --context address"), "2379\n")
        script = f"ETCDCTL_USER=other ETCDCTL_PASSWORD=pw {WHERE} --context secured"
        self.assertIn("failed to ask password", self.sh(script, code=128))

    def test_a_context_stores_no_password_and_logs_in_only_at_its_endpoints(self):
        self.serve_named(2379, 2479)
        self.sh("cairnctl user add root:hunter2; cairnctl auth enable")
        self.sh("cairnctl context add a --endpoints 127.0.0.1:2379 --user root:hunter2; cairnctl context use a")
        self.assertNotIn("hunter2", self.sh("cat .config/cairn/contexts.yaml"))
        terminal = self.terminal(WHERE)
        terminal.expect("Password: ")
        terminal.type("hunter2\n")
        self.assertEqual(terminal.finish(), "Password: \n2379\n")
        self.assertEqual(self.sh(f"CAIRNCTL_PASSWORD=hunter2 {WHERE} --endpoints http://127.0.0.1:2379"), "2379\n")
        self.assertEqual(self.sh(f"{WHERE} --endpoints 127.0.0.1:2479"), "2479\n")
        self.assertEqual(self.terminal("cairnctl completion offer -- get w").finish(), "")

    def test_a_broken_file_selects_no_other_cluster_and_is_kept(self):
        self.serve_named(2379, 2479)
        file = self.directory / "contexts"
        self.environment["CAIRNCTL_CONTEXTS_FILE"] = str(file)
        good = "\ufeffcurrent: a\r\ncontexts:\r\n  a:  # mine\r\n    endpoints: ['127.0.0.1:2479']\r\n".encode()
        file.write_bytes(good)
        self.assertEqual(self.sh(WHERE), "2479\n")
        for line, cause in ((b"    password: x", "no password"), (b"    ca: x", "unknown setting"), (b"current: b", "twice"),
                            (b"  b: {user: u}", "needs endpoints"), (b"user: u", "unknown field")):
            file.write_bytes(good + line)
            for script in (WHERE, "cairnctl context use --none"):
                self.assertRegex(self.sh(script, code=128), f"contexts, line 5: .*{cause}")
            self.assertEqual(file.read_bytes(), good + line)
        self.sh(f"cairnctl version; {WHERE} --endpoints 127.0.0.1:2379")

    def test_the_local_cluster_is_used_only_while_its_first_node_runs(self):
        self.assertEqual(re.findall(r"(\w+) at \S+ runs cairn \d", self.up()), ["node1", "node2", "node3"])
        self.assertEqual(len(self.sh("cairnctl endpoint status").splitlines()), 1)
        self.assertEqual(self.sh("cairnctl put where local 2>&1"), "OK\n")
        self.sh("cairnctl cluster kill 1")
        for command in ("put where other", "export ''", "endpoint health", "snapshot save backup"):
            self.assertIn("127.0.0.1:2379", self.sh(f"! cairnctl {command} --command-timeout 2s 2>&1"))
        self.assertFalse((self.directory / "backup").exists())
        self.assertIn("cluster env", self.terminal(f"! {WHERE} --command-timeout 2s").finish())
        self.assertEqual(self.sh(f'eval "$(cairnctl cluster env)"; {WHERE}'), "local\n")
        self.serve_named(2379)
        self.assertEqual(self.sh(WHERE), "2379\n")

    def test_a_local_cluster_on_another_port_does_not_replace_a_stopped_server(self):
        self.up("--nodes 1 --port 2479")
        for command in ("put k v", "endpoint health", "snapshot save backup"):
            self.assertIn("127.0.0.1:2379", self.sh(f"! cairnctl {command} --command-timeout 2s 2>&1"))
        self.assertEqual(self.stored("--endpoints 127.0.0.1:2479"), {})

    def test_reports_on_the_default_endpoint_ignore_a_stopped_local_node(self):
        self.up()
        self.sh("cairnctl cluster kill 3; cairnctl get k")
        for command in ("slow-requests", "endpoint health", "defrag"):
            self.assertNotRegex(self.sh(f"cairnctl {command} 2>&1"), ":[23]2379")

    def test_cluster_up_warns_of_a_context_in_use(self):
        self.sh("cairnctl context add prod --endpoints 127.0.0.1:2479")
        self.assertNotIn("Warning", self.up("--nodes 1 2>&1"))
        self.sh("cairnctl context use prod")
        self.assertIn('go to the context "prod"', self.up("--nodes 1 2>&1 >/dev/null"))

    def test_a_missing_file_selects_no_other_cluster(self):
        self.serve_named(2379)
        self.assertEqual(self.sh(f"CAIRNCTL_CONTEXTS_FILE=/dev/null {WHERE}"), "2379\n")
        for setup in ("export CAIRNCTL_CONTEXTS_FILE=typo", "mkdir -p .config/cairn; ln -s gone .config/cairn/contexts.yaml"):
            self.assertIn("no such file", self.sh(f"{setup}; {WHERE}", code=128))
        self.assertEqual(self.sh(f"{WHERE} --endpoints 127.0.0.1:2379"), "2379\n")

    def test_certificates_of_the_local_cluster_and_of_a_context(self):
        self.up("--secure --nodes 1")
        self.sh("""cairnctl put web/a 1; cairnctl put other 2
            cairnctl user add web --no-password; cairnctl role add web; cairnctl user grant-role web web
            cairnctl role grant-permission web read web/ --prefix
            cd .local/state/cairn/certs; cairnctl cert issue web --dir .
            cairnctl context add web --endpoints 127.0.0.1:2379 --cacert ca.crt --cert web.crt --key web.key""")
        self.assertEqual(self.sh("cairnctl ls --context web"), "       1  web/\n")
        self.sh("cairnctl context add person --endpoints 127.0.0.1:2379 --user alice; cairnctl context use person")
        script = ("cd .local/state/cairn/certs; "
                  "cairnctl ls --endpoints 127.0.0.1:2379 --cacert ca.crt --cert web.crt --key web.key")
        self.assertEqual(self.sh(script), "       1  web/\n")


class FindingTheWayTest(EverydayTest):
    def test_help_has_every_command_and_starts_with_keys(self):
        listing = self.sh("cairnctl --help").split("COMMANDS:")[1]
        self.assertRegex(listing, r"^\s+Keys:\n\tls ")
        self.assertEqual(set(re.findall(r"^\t(\S+)", listing, re.MULTILINE)),
                         set(self.sh("cairnctl completion offer -- ''").split()))

    def test_mistakes_get_a_suggestion(self):
        for typed, meant in (("rm k", "del"), ("set k v", "put"), ("status", "endpoint status"), ("gte k", "get"),
                             ("get k --prefx", "--prefix"), ("member ls", "member list"), ("health", "endpoint health"),
                             ("get k -prefix", "--prefix"), ("get k -o json", "--write-out"), ("lease grnt", "lease grant"),
                             ("ls -R", "--recursive")):
            self.assertIn(f"\nDid you mean '{meant}'", self.sh(f"cairnctl {typed}", code=1))
        self.assertNotIn("Did you mean", self.sh("cairnctl xyzzy", code=1))

    def complete_in(self, shell, setup):
        self.serve()
        self.serve(2479)
        self.load({b"/app/config": b"<1>", b"/b c:d=e@fgh": b"<2>", b"/x$(touch ran)`touch ran`'\";*": b"<3>",
                   b"/q it's": b"<4>", b"/app/c\x1b[2J\n": b""})
        self.sh("cairnctl context add second --endpoints 127.0.0.1:2479; "
                "cairnctl --context second put far '<5>'; cairnctl --context second put near '<6>'; echo [] >input.json")
        terminal = self.terminal(shell)
        terminal.type(setup + "; printf 'is%s\\n' ready\n")
        terminal.expect("isready")
        for keys, printed in (("ge\t/a\tc\t", "<1>"), ("get /b\\ c:d=e@f\t", "<2>"), ("get /x\t", "<3>"), ("get '/q\t", "<4>"),
                              ("--cont\ts\tget f\t", "<5>"), ("get --endpoints=127.0.0.1:2479 n\t", "<6>"),
                              ("get /app/config --write-out=f\t", "ModRevision"), ("import inp\t", "Imported 0 keys")):
            terminal.type(f"cairnctl {keys}\n")
            terminal.expect(printed)
        self.assertFalse((self.directory / "ran").exists())

    def test_completion_in_bash(self):
        self.complete_in("bash --norc", "source <(cairnctl completion bash)")

    def test_completion_in_zsh(self):
        self.complete_in("zsh -f", "autoload compinit; compinit -u -D; source <(cairnctl completion zsh)")

    def test_completion_in_fish(self):
        # Without this folder, fish starts to parse all man pages in the background.
        (self.directory / ".local/share/fish/generated_completions").mkdir(parents=True)
        self.complete_in("fish", "cairnctl completion fish | source")


if __name__ == "__main__":
    isolated.main()
