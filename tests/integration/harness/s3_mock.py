"""A small S3, STS, container credentials and instance metadata server on loopback, with scripted faults.

It verifies signatures by AWS's rules, from the decoded path and query. Some real servers are more lenient.
"""

import base64
import hashlib
import hmac
import http.server
import itertools
import json
import re
import threading
import time
from urllib.parse import parse_qsl, quote, unquote, urlsplit
from xml.etree import ElementTree
from xml.sax.saxutils import escape

KEY_ID, SECRET = "test-id", "hunter2/+:#secret"
PAGE = 2


def xml(root, *children, **fields):
    texts = (f"<{name}>{escape(str(value))}</{name}>" for name, value in fields.items())
    return f"<{root}>{''.join((*texts, *children))}</{root}>"


def error(status, code, **fields):
    return status, xml("Error", Code=code, **fields)


def etag(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


def timestamp(seconds_from_now):
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() + seconds_from_now))


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        url = urlsplit(self.path)
        self.resource, self.query = unquote(url.path), dict(parse_qsl(url.query, keep_blank_values=True))
        self.body = self.rfile.read(int(self.headers.get("content-length", 0)))
        self.key = self.resource.removeprefix("/" if self.headers["host"].startswith("bucket.") else "/bucket/")
        operation = self.operation()
        self.server.calls.append(operation)
        self.server.before_call(operation)
        fault = next(self.server.faults.get(operation, iter(())), None)
        if fault == "hang":
            self.server.closed.wait()
            return
        response = fault if isinstance(fault, tuple) else self.rejection(operation) or getattr(self, operation)()
        self.close_connection = fault in ("drop", "cut")
        if fault != "drop":
            self.respond(*response, cut=fault == "cut")

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *arguments):
        pass

    def respond(self, status, body, headers=None, cut=False):
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[:-1] if cut else body)

    def operation(self):
        if self.resource.startswith("/latest/"):
            return "metadata"
        if "delete" in self.query:
            return "delete_all"
        if self.resource == "/agent" or (self.command, self.resource) == ("POST", "/"):
            return "credentials"
        if "uploadId" in self.query:
            return {"PUT": "part", "POST": "complete", "DELETE": "abort"}[self.command]
        if "uploads" in self.query:
            return {"POST": "start", "GET": "uploads"}[self.command]
        return "list" if "list-type" in self.query else self.command.lower()

    def signature(self, secret, scope, names):
        query = "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(self.query.items()))
        headers = "".join(f"{name}:{self.headers[name]}\n" for name in sorted(names.split(";")))
        request = "\n".join((self.command, quote(self.resource), query, headers, names, hashlib.sha256(self.body).hexdigest()))
        text = "\n".join(("AWS4-HMAC-SHA256", self.headers["x-amz-date"], scope, hashlib.sha256(request.encode()).hexdigest()))
        key = f"AWS4{secret}".encode()
        for part in (*scope.split("/"), text):
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex()

    def rejection(self, operation):
        if operation in ("credentials", "metadata"):
            return None
        key_id, scope, names, signature = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=(.+?)/(.+), SignedHeaders=(.+), Signature=(.+)", self.headers["authorization"]).groups()
        secret, token = self.server.identities.get(key_id, ("", None))
        if scope.split("/")[1] != self.server.region:
            return error(400, "AuthorizationHeaderMalformed", Region=self.server.region)
        if self.headers["x-amz-security-token"] != token:
            return error(400, "ExpiredToken", Message=self.headers["x-amz-security-token"])
        if signature != self.signature(secret, scope, names) or "x-amz-content-sha256" not in names:
            return error(403, "SignatureDoesNotMatch", CanonicalRequest=self.headers)
        if {name for name in map(str.lower, self.headers) if name.startswith("x-amz-")} - set(names.split(";")):
            return error(403, "AccessDenied", Message="a header is not signed")
        encryption = [value for name, value in sorted(self.headers.items()) if name.startswith("x-amz-server-side-encryption")]
        if encryption != (self.server.encryption if operation in ("put", "start") else []):
            return error(403, "AccessDenied")
        if operation in ("put", "complete"):
            conditional = self.headers["if-none-match"] == "*"
            if self.server.demands_condition and not conditional:
                return error(403, "AccessDenied")
            if conditional and self.key in self.server.objects:
                return error(412, "PreconditionFailed")
        needs_md5 = operation in ("put", "part", "delete_all")
        if needs_md5 and base64.b64decode(self.headers["content-md5"]) != hashlib.md5(self.body).digest():
            return error(400, "BadDigest")
        if "uploadId" in self.query and self.query["uploadId"] not in self.server.uploads:
            return error(404, "NoSuchUpload")
        return None

    def credentials(self):
        form = dict(parse_qsl(self.body.decode()))
        proof = form.get("WebIdentityToken", self.headers["authorization"])
        if proof != self.server.proof:
            return 403, xml("ErrorResponse", xml("Error", Code="InvalidIdentityToken", Message=proof))
        return self.issue(form)

    def metadata(self):
        if (self.command, self.resource) == ("PUT", "/latest/api/token"):
            return (200, "hunter2==") if self.headers["x-aws-ec2-metadata-token-ttl-seconds"] else (400, "")
        if (self.command, self.headers["x-aws-ec2-metadata-token"]) != ("GET", "hunter2=="):
            return 401, ""
        role = self.resource.removeprefix("/latest/meta-data/iam/security-credentials/")
        if not role:
            return 200, "a+role\n"
        return self.issue() if role == "a+role" else (404, "")

    def issue(self, form=None):
        token = f"hunter2-{next(self.server.numbers)}"
        self.server.identities["temporary"] = SECRET, token
        fields = {"AccessKeyId": "temporary", "SecretAccessKey": SECRET, "Expiration": timestamp(self.server.lifetime)}
        if not form:
            return 200, json.dumps({**fields, "Token": token})
        result = xml(form["Action"] + "Result", xml("Credentials", SessionToken=token, **fields))
        return 200, xml(form["Action"] + "Response", result)

    def put(self):
        self.server.objects[self.key] = self.body
        return 200, "", {"ETag": etag(self.body)}

    def get(self):
        data = self.server.objects.get(self.key)
        if not data:
            return error(404, "NoSuchKey") if data is None else error(416, "InvalidRange")
        first, last = map(int, re.findall(r"\d+", self.headers["range"]))
        last = min(last, len(data) - 1)
        return 206, data[first:last + 1], {"ETag": etag(data), "Content-Range": f"bytes {first}-{last}/{len(data)}"}

    def delete(self):
        self.server.objects.pop(self.key, None)
        return 204, ""

    def delete_all(self):
        keys = [each.findtext("{*}Key") for each in ElementTree.fromstring(self.body)]
        if not 0 < len(keys) <= 1000:
            return error(400, "MalformedXML")
        for key in keys:
            self.server.objects.pop(key, None)
        return 200, xml("DeleteResult", *(xml("Deleted", Key=key) for key in keys))

    def list(self):
        prefix, entries = self.query["prefix"], {}
        after = self.query.get("continuation-token", "").removeprefix("+/=")
        for key, data in sorted(self.server.objects.items()):
            folder = key[:key.find("/", len(prefix)) + 1] if "delimiter" in self.query else ""
            name = folder or key
            if key.startswith(prefix) and name > after:
                entries[name] = xml("CommonPrefixes", Prefix=folder) if folder else xml("Contents", Key=key, Size=len(data))
        page = sorted(entries)[:self.server.page]
        more = {"IsTruncated": "true", "NextContinuationToken": "+/=" + page[-1]} if len(entries) > len(page) else {}
        return 200, xml("ListBucketResult", *map(entries.get, page), **more)

    def start(self):
        upload = f"+/={next(self.server.numbers)}"
        self.server.uploads[upload] = {"key": self.key, "started": timestamp(0)}
        return 200, xml("InitiateMultipartUploadResult", UploadId=upload)

    def part(self):
        self.server.uploads[self.query["uploadId"]][self.query["partNumber"], etag(self.body)] = self.body
        return 200, "", {"ETag": etag(self.body)}

    def complete(self):
        upload = self.server.uploads.pop(self.query["uploadId"])
        parts = [upload[each.findtext("{*}PartNumber"), each.findtext("{*}ETag")] for each in ElementTree.fromstring(self.body)]
        if any(len(each) < 5 << 20 for each in parts[:-1]):
            return error(400, "EntityTooSmall")
        self.server.objects[self.key] = b"".join(parts)
        return 200, ' \n<?xml version="1.0"?>\n  ' + xml("CompleteMultipartUploadResult")

    def abort(self):
        del self.server.uploads[self.query["uploadId"]]
        return 204, ""

    def uploads(self):
        return 200, xml("ListMultipartUploadsResult", *(xml("Upload", Key=each["key"], UploadId=name, Initiated=each["started"])
                                                        for name, each in self.server.uploads.items()))


class MockS3(http.server.ThreadingHTTPServer):
    """Serves s3://bucket. `tls` is an ssl.SSLContext."""

    request_queue_size = 128

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.server_port}"
        self.objects, self.uploads, self.faults, self.calls = {}, {}, {}, []
        self.identities, self.region = {KEY_ID: (SECRET, None)}, "us-east-1"
        self.proof, self.lifetime = None, 3600  # For temporary credentials.
        self.encryption = []  # The values of the headers that the bucket's policy demands.
        self.demands_condition = False  # Whether that policy demands If-None-Match.
        self.page, self.before_call = PAGE, lambda operation: None
        self.numbers, self.closed = itertools.count(), threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *exception):
        self.closed.set()
        self.shutdown()
        self.server_close()

    def fail(self, operation, *faults):
        """One for each next call: None, a response, "hang", or "drop" or "cut" for the response of a call that takes effect."""
        self.faults[operation] = iter(faults)
