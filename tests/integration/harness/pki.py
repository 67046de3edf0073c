"""Certificates made by the openssl program, so that the tests do not depend on cairn's own, and clusters that use them."""

import datetime
import pathlib
import secrets
import shutil
import ssl
import tempfile

from harness.cluster import Cluster, cairnd_from_environment, wait_for
from harness.programs import run

HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])


def valid_between(start, end):
    """For Authority.issue(). Both are days from now."""
    now = datetime.datetime.now(datetime.UTC)
    first, last = (f"{now + datetime.timedelta(days):%Y%m%d%H%M%SZ}" for days in (start, end))
    return "-startdate", first, "-enddate", last


class Authority:
    def __init__(self, parent):
        self.directory = pathlib.Path(tempfile.mkdtemp(dir=parent))
        self.file = self.directory / "ca.crt"
        self.crl = self.directory / "crl.pem"
        (self.directory / "index").touch()
        (self.directory / "config").write_text(
            "[ca]\ndefault_ca=own\n[own]\ndatabase=index\ncertificate=ca.crt\nprivate_key=ca.key\nnew_certs_dir=.\n"
            "rand_serial=yes\ndefault_md=sha256\ndefault_crl_days=1\nunique_subject=no\ncopy_extensions=copy\npolicy=any\n"
            "[any]\ncommonName=optional\norganizationName=optional\n")
        self.request(secrets.token_hex(4), "-x509", "-days", "400", "-keyout", "ca.key", "-out", "ca.crt",
                     "-addext", "keyUsage=critical,keyCertSign,cRLSign")  # Python 3.13 rejects a CA without it.
        self.ca("-gencrl", "-out", self.crl)

    def openssl(self, *arguments):
        run("openssl", *arguments, cwd=self.directory)

    def request(self, name, *arguments):
        subject = f"/CN={name}" if name else "/O=tests"
        self.openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", subject, *arguments)

    def ca(self, *arguments):
        self.openssl("ca", "-batch", "-config", "config", *arguments)

    def issue(self, name, validity=("-days", "100"), addresses=("127.0.0.1",), uris=(), hosts=()):
        """The paths of a new certificate for these addresses and of its key. `name` is the common name, or None."""
        certificate, key = (str(self.directory / f"{secrets.token_hex(4)}.{kind}") for kind in ("crt", "key"))
        names = ",".join([*(f"IP:{address}" for address in addresses), *(f"URI:{uri}" for uri in uris),
                          *(f"DNS:{host}" for host in hosts)])
        self.request(name, "-addext", f"subjectAltName={names}", "-keyout", key, "-out", "request")
        self.ca("-notext", "-in", "request", "-out", certificate, *validity)
        return certificate, key

    def revoke(self, certificate):
        self.ca("-revoke", certificate)
        self.ca("-gencrl", "-out", self.crl)


def client_context(ca, pair=None):
    context = ssl.create_default_context(cafile=ca)
    if pair:
        context.load_cert_chain(*pair)
    return context


def grpc_channel(address, files=None, options=None):
    """`files` are the paths of a CA file, a certificate and its key; None for no TLS."""
    import grpc  # Here, since the rest needs only the standard library.

    if files is None:
        return grpc.insecure_channel(address, options=options)
    ca, certificate, key = (pathlib.Path(file).read_bytes() for file in files)
    return grpc.secure_channel(address, grpc.ssl_channel_credentials(ca, key, certificate), options=options)


def client_files(cluster):
    """The CA file, certificate and key for a client of the cluster; None if it has no TLS."""
    return (cluster.ca, *cluster.client_pair) if isinstance(cluster, TlsCluster) else None


class TlsCluster(Cluster):
    """Mutual TLS on both ports. Each node has its own copy of its pair; all share one CA file and one revocation list."""

    def __init__(self, nodes=3, extra=(), binary=None, authority=None, client_name="client", hosts=()):
        super().__init__(binary or cairnd_from_environment(), nodes, extra)
        self.hosts = hosts
        self.authority = authority or Authority(self.directory)
        self.ca = str(self.directory / "ca.crt")
        self.trust(self.authority)
        self.client_pair = self.authority.issue(client_name)
        for node in self.nodes:
            self.secure(node)

    def secure(self, node):
        node.scheme = "https"
        node.context = client_context(self.ca, self.client_pair)
        self.install(node, self.authority.issue("member", hosts=self.hosts))
        node.extra = [*self.pair_flags(node, ""), *self.pair_flags(node, "peer-"), "--client-cert-auth",
                      "--peer-client-cert-auth", f"--client-crl-file={self.authority.crl}",
                      f"--peer-crl-file={self.authority.crl}"]

    def pair_of(self, node):
        return f"{node.data}.crt", f"{node.data}.key"

    def pair_flags(self, node, prefix):
        certificate, key = self.pair_of(node)
        return [f"--{prefix}cert-file={certificate}", f"--{prefix}key-file={key}", f"--{prefix}trusted-ca-file={self.ca}"]

    def install(self, node, pair):
        for source, target in zip(pair, self.pair_of(node)):
            shutil.copy(source, target)

    def trust(self, *authorities):
        pathlib.Path(self.ca).write_text("".join(each.file.read_text() for each in authorities))

    def reloading(self, change):
        """Makes a change to the files of all nodes, and waits until both ports of each have taken it."""
        def reloads(node):
            return node.log_text().count("reloaded the TLS files")

        before = [reloads(node) for node in self.nodes]
        change()
        for node, count in zip(self.nodes, before):
            wait_for(lambda: reloads(node) >= count + 2, f"{node.name} to reload")

    def rotate_authority(self, move_clients=lambda: None):
        """The procedure of docs/operating/security.md."""
        old, self.authority = self.authority, Authority(self.directory)
        self.reloading(lambda: self.trust(old, self.authority))
        self.client_pair = self.authority.issue("client")
        for node in self.nodes:
            node.context = client_context(self.ca, self.client_pair)
        move_clients()
        self.reloading(lambda: [self.install(node, self.authority.issue("member", hosts=self.hosts)) for node in self.nodes])
        self.reloading(lambda: self.trust(self.authority))

    def etcdctl(self, node, *arguments, stdin=""):
        tls = ["--cacert", self.ca, "--cert", self.client_pair[0], "--key", self.client_pair[1]] if node.context else []
        return run("etcdctl", "--endpoints", f"{node.scheme}://{node.client}", "--command-timeout=30s", *tls, *arguments,
                   stdin=stdin, timeout=60).strip()
