"""The archive's destinations: a directory, and a mock of S3 for faults and credentials."""
# ctest: TIER ci SECONDS 10

import json
import os
import ssl

from feature.recovery.object_stores import KEYS, LARGE, Contract, StoreTest
from harness import suite
from harness.cluster import free_ports, wait_for
from harness.pki import Authority
from harness.s3_mock import KEY_ID, SECRET, MockS3, error, timestamp, xml


class DirectoryTest(StoreTest, Contract):
    endpoint = ""

    def setUp(self):
        super().setUp()
        self.url = f"file://{self.home}/archive"


class MockTest(StoreTest):
    def setUp(self):
        super().setUp()
        self.s3 = self.enterContext(MockS3())
        self.endpoint, self.url = self.s3.url, "s3://bucket/p"


class BucketTest(MockTest, Contract):
    def test_transient_errors_are_retried_at_every_step(self):
        self.s3.fail("start", error(503, "SlowDown"), (502, "<html>"))
        self.s3.fail("part", error(400, "RequestTimeout"), None, "drop")
        self.s3.fail("complete", error(200, "InternalError"), (200, "  "), (200, "<CompleteMultipartUploadResult>"))
        self.s3.fail("get", (429, ""), None, "cut")
        store = self.open()
        store.put("o", LARGE)
        self.assertTrue(store.get("o") == LARGE)

    def test_retries_are_bounded_and_skip_permanent_errors(self):
        self.s3.fail("put", *[error(500, "InternalError")] * 2, *[error(403, "AccessDenied")] * 2, error(507, "Full"))
        store = self.open(AWS_MAX_ATTEMPTS="2")
        for message in ("cannot PUT s3://bucket/p/o: HTTP 500 InternalError", "AccessDenied", "RESOURCE_EXHAUSTED"):
            self.fails(message, store.put, "o")

    def test_deletions_go_in_batches_and_singly_where_those_fail(self):
        store, partly = self.open(), xml("DeleteResult", xml("Deleted", Key="p/a"), xml("Error", Key="p/b"))
        self.s3.objects = {f"p/{i}": b"" for i in range(1002)}
        self.s3.fail("delete_all", None, error(501, "NotImplemented"), (200, partly))
        store.call("delete-all", *range(1002))
        self.assertEqual((self.s3.objects, self.s3.calls), ({}, ["delete_all"] * 2 + ["delete"] * 2))
        self.s3.fail("delete", error(403, "AccessDenied"))
        self.fails("p/b.*AccessDenied", store.call, "delete-all", "a", "b")

    def test_a_policy_that_demands_server_side_encryption(self):
        self.s3.encryption = ["AES256"]
        self.fails("AccessDenied.*set AWS_SERVER_SIDE_ENCRYPTION", self.open().put, "o")
        self.fails("must be aws:kms", self.open(AWS_SERVER_SIDE_ENCRYPTION="true").put, "o")
        self.open(AWS_SERVER_SIDE_ENCRYPTION="AES256").put("o")
        self.write(".aws/config", "[default]\nsse_kms_key_id = arn:aws:kms:r:1:key/k\n")
        self.fails("without a KMS key", self.open(AWS_SERVER_SIDE_ENCRYPTION="AES256").put, "o")
        self.s3.encryption, store = ["aws:kms", "arn:aws:kms:r:1:key/k"], self.open()
        store.put("o", LARGE)
        self.assertTrue(store.get("o") == LARGE)

    def test_a_policy_that_demands_if_none_match_for_as_long_as_it_lasts(self):
        self.s3.demands_condition = True
        for name, data in (("small", b"v"), ("large", LARGE)):
            store = self.open()
            store.put(name, data)
            self.fails("PreconditionFailed", store.put, name, b"other")
            self.assertTrue(store.get(name) == data)
        self.s3.calls.clear()
        self.s3.fail("put", error(409, "ConditionalRequestConflict"))
        store.put("next")
        self.assertEqual(self.s3.calls, ["put"] * 2)
        self.s3.demands_condition = False
        store.put("small", b"other")
        self.assertEqual(store.get("small"), b"other")

    def test_a_failed_upload_is_aborted(self):
        store = self.open(AWS_MAX_ATTEMPTS="1")
        for operation, status in (("part", 500), ("complete", 200)):
            self.s3.fail(operation, error(status, "InternalError"))
            self.fails("InternalError", store.put, "o", LARGE)
            self.assertEqual((self.s3.objects, self.s3.uploads), ({}, {}))

    def test_only_old_uploads_below_the_prefix_are_discarded(self):
        for name, key, age in (("old", "p/a", 7200), ("recent", "p/a", 0), ("foreign", "p2/a", 7200)):
            self.s3.uploads[name] = {"key": key, "started": timestamp(-age)}
        self.open().call("discard", "", 3600)
        self.assertEqual(list(self.s3.uploads), ["recent", "foreign"])

    def test_another_web_server_is_not_taken_for_s3(self):
        store = self.open(AWS_MAX_ATTEMPTS="1")
        for operation in ("put", "list"):
            self.s3.fail(operation, (200, "<html/>"))
            self.fails("right endpoint", getattr(store, operation), "o")
        self.s3.fail("get", (404, "<html/>"))
        self.fails("UNKNOWN.*404", store.get, "o")

    def test_a_read_takes_only_its_range_of_one_version(self):
        self.s3.objects["p/o"] = b"new"
        self.s3.fail("get", (206, "o", {"ETag": "old", "Content-Range": "bytes 0-0/3"}), None,
                     (206, "w", {"Content-Range": "bytes 2-2/3"}))
        self.fails("replaced during the read", self.open().get, "o")
        self.fails("requested range", self.open().get, "o")

    def test_listings_continue_after_empty_pages_but_not_forever(self):
        self.s3.objects = dict.fromkeys(("p/", "p/a/", "p/a/o", "p2/o"), b"")
        empty = 200, xml("ListBucketResult", IsTruncated="true", NextContinuationToken="+/=")
        self.s3.fail("list", empty, empty, empty)
        self.fails("does not end", self.open().list)
        self.assertEqual(self.open().list(), ["a/o"])

    def test_a_hung_request_can_be_cancelled_and_times_out(self):
        self.s3.fail("get", "hang", "hang")
        store = self.open(timeout=3600)
        store.send('["get", "o"]')
        wait_for(lambda: self.s3.calls, "the request")
        store.send("cancel")
        self.fails("CANCELLED", store.result)
        self.fails("has not responded for 1s", self.open(timeout=1, AWS_MAX_ATTEMPTS="1").get, "o")

    def test_a_stalled_request_is_repeated(self):
        self.s3.fail("put", "hang")
        self.open(timeout=18).put("o")
        self.assertEqual(self.s3.objects, {"p/o": b"v"})

    def test_an_absent_server(self):
        self.endpoint = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.fails("UNAVAILABLE.*connect", self.open(AWS_MAX_ATTEMPTS="1").list)

    def test_the_server_corrects_the_region_once(self):
        self.s3.region, store = "eu-west-1", self.open(AWS_MAX_ATTEMPTS="1")
        store.put("o")
        store.get("o")
        self.assertEqual(self.s3.calls, ["put", "put", "get"])

    def test_virtual_host_style(self):
        self.write(".aws/config", "[default]\nservices = own\n[services own]\ns3 =\n  addressing_style = virtual\n")
        self.url, self.endpoint = "s3://other", f"http://localhost:{self.s3.server_port}"  # libcurl maps *.localhost itself.
        self.open().put("o")
        self.assertEqual(list(self.s3.objects), ["/o"])

    def test_tls_needs_the_ca_bundle(self):
        authority, context = Authority(self.home), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.issue("s3"))
        self.endpoint = self.enterContext(MockS3(context)).url
        self.fails("certificate.*AWS_CA_BUNDLE", self.open().list)
        self.assertEqual(self.open(AWS_CA_BUNDLE=authority.file).list(), [])


class CredentialsTest(MockTest):
    def test_variables_win_and_may_end_with_a_newline(self):
        self.write(".aws/credentials", "[default]\naws_access_key_id=x\naws_secret_access_key=y\naws_session_token=z")
        self.assertEqual(self.open({name: value + "\n" for name, value in KEYS.items()}).list(), [])

    def test_a_profile_is_reread(self):
        self.write(".aws/config", "[default]\nregion = wrong\n[profile prod]\nregion = r1\n")
        self.s3.region, store = "r1", self.open({}, AWS_PROFILE="prod")
        for secret in ("first", SECRET):
            self.s3.identities[KEY_ID] = secret, secret * 100
            self.write(".aws/credentials", f"[prod]\r\naws_access_key_id = {KEY_ID}\r\naws_secret_access_key = {secret}\r\n"
                                           f"aws_session_token = {secret * 100}\r\n")
            store.list()
        self.assertEqual(self.s3.calls, ["list", "list"])

    def test_mistakes_are_named_without_secrets(self):
        self.fails("no AWS credentials.*instance profile needs", self.open({}).list)
        self.fails("AWS_ACCESS_KEY_ID is missing", self.open(AWS_ACCESS_KEY_ID="").list)
        self.fails("profile 'typo' is not in", self.open(AWS_PROFILE="typo").list)
        self.fails("line break", self.open(AWS_SESSION_TOKEN="hunter2\nwrapped").list)
        self.fails("ExpiredToken", self.open(AWS_SESSION_TOKEN="hunter2", AWS_MAX_ATTEMPTS="1").list)
        self.s3.identities[KEY_ID] = "other", "hunter2"
        self.fails("SignatureDoesNotMatch", self.open(AWS_SESSION_TOKEN="hunter2").list)
        for source in ("sso_session", "source_profile", "role_arn"):
            self.write(".aws/config", f"[default]\n{source} = hunter2\n")
            self.fails(f"{source}, which is not supported", self.open({}).list)

    def check_temporary_credentials(self, store):
        self.fails("InvalidIdentityToken", store.list)
        self.s3.proof, self.s3.lifetime, self.s3.calls = "a+b=", 0, []
        self.write("token", "a+b=\n")
        store.list()
        self.s3.lifetime = 3600
        store.list()
        store.list()
        self.assertEqual(self.s3.calls, ["credentials", "list", "credentials", "list", "list"])
        self.s3.identities, self.s3.calls = {}, []
        store.list()
        self.assertEqual(self.s3.calls, ["list", "credentials", "list"])

    def test_an_instance_profile_is_cached_and_renewed(self):
        store, fetch = self.open({}, AWS_EC2_METADATA_SERVICE_ENDPOINT=self.s3.url + "/"), ["metadata"] * 3
        for self.s3.lifetime in (0, 3600, 3600):
            store.list()
        self.assertEqual(self.s3.calls, [*fetch, "list", *fetch, "list", "list"])

    def test_an_instance_profile_comes_last_and_needs_a_token(self):
        self.write(".aws/config", f"[default]\nec2_metadata_service_endpoint = {self.s3.url}\nmax_attempts = 1\n")
        self.open().list()
        self.fails("no AWS credentials", self.open({}, AWS_EC2_METADATA_DISABLED="true").list)
        self.assertEqual(self.s3.calls, ["list"])
        for message, *faults in (("no IMDSv2 token.*403", (403, "")), ("no IMDSv2 token.*empty", (200, "")),
                                 ("instance's role.*404", None, (404, "")), ("not the name", None, (200, "<html/>")),
                                 ("has no credentials", None, None, (200, '{"Code": "AssumeRoleUnauthorizedAccess"}'))):
            self.s3.calls = []
            self.s3.fail("metadata", *faults)
            self.fails(f"EC2 instance profile: .*{message}", self.open({}).list)
            self.assertEqual(self.s3.calls, ["metadata"] * len(faults))

    def open_with_process(self, script):
        self.write(".aws/config", f'[default]\ncredential_process = "/bin/sh" "{self.write("get keys", script)}"\n')
        return self.open({}, AWS_MAX_ATTEMPTS="1")

    def test_a_credential_process_is_cached_and_renewed(self):
        store = self.open_with_process("echo run >> ~/runs; cat ~/keys")
        for token, lifetime in (("first", 0), ("second", 3600), ("second", 3600)):
            self.s3.identities[KEY_ID] = SECRET, token
            self.write("keys", json.dumps({"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET,
                                           "SessionToken": token, "Expiration": timestamp(lifetime)}))
            store.list()
        self.assertEqual((self.home / "runs").read_text(), "run\n" * 2)

    def test_a_credential_process_that_fails_or_hangs(self):
        for script, message in (("echo hunter2; exit 3", "exited with 3"), ("echo hunter2", "no credentials"), ("yes", "64 KiB")):
            self.fails(f"credential_process: .*{message}", self.open_with_process(script).list)
        os.mkfifo(self.home / "running")
        store = self.open_with_process("sleep 600 > ~/running")
        store.send('["get", "o"]')
        with open(self.home / "running") as running:
            store.send("cancel")
            self.fails("CANCELLED", store.result)
            running.read()  # Ends when the script's child does.

    def test_web_identity(self):
        self.check_temporary_credentials(self.open({"AWS_ROLE_ARN": "arn:aws:iam::1:role/r",
                                                    "AWS_WEB_IDENTITY_TOKEN_FILE": self.write("token", "hunter2")}))

    def test_container_agent(self):
        self.check_temporary_credentials(self.open({"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.s3.url + "/agent",
                                                    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": self.write("token", "hunter2")}))


if __name__ == "__main__":
    suite.main()
