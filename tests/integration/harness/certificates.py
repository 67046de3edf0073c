"""Certificates and revocation lists built field by field, including those that no CA program would write. openssl signs."""

import base64
import dataclasses
import functools
import hashlib
import ipaddress
import pathlib
import time

from harness.programs import run

KEY_KINDS = {
    "P-256": ("EC", "ec_paramgen_curve:P-256"), "P-384": ("EC", "ec_paramgen_curve:P-384"),
    "secp256k1": ("EC", "ec_paramgen_curve:secp256k1"), "RSA-1024": ("RSA", "rsa_keygen_bits:1024"),
    "RSA-2048": ("RSA", "rsa_keygen_bits:2048"), "Ed25519": ("ED25519", None), "Ed448": ("ED448", None),
}
SIGNATURES = {
    ("EC", "sha1"): "1.2.840.10045.4.1", ("EC", "sha224"): "1.2.840.10045.4.3.1", ("EC", "sha256"): "1.2.840.10045.4.3.2",
    ("EC", "sha512"): "1.2.840.10045.4.3.4", ("RSA", "sha256"): "1.2.840.113549.1.1.11",
    ("ED25519", "sha256"): "1.3.101.112", ("ED448", "sha256"): "1.3.101.113",
}
USAGES = {"server": "1.3.6.1.5.5.7.3.1", "client": "1.3.6.1.5.5.7.3.2", "email": "1.3.6.1.5.5.7.3.4", "any": "2.5.29.37.0"}
SIGN, ENCIPHER, CERT_SIGN = 0x80, 0x20, 0x04  # Bits of the key usage.


def der(tag, *parts):
    body = b"".join(parts)
    size = len(body).to_bytes(max(1, (len(body).bit_length() + 7) // 8), "big")
    return bytes([tag]) + (size if len(body) < 128 else bytes([0x80 | len(size)]) + size) + body


def sequence(*parts):
    return der(0x30, *parts)


def integer(value):
    return der(2, value.to_bytes(value.bit_length() // 8 + 1, "big"))


def oid(text):
    first, second, *rest = map(int, text.split("."))
    body = b""
    for arc in (40 * first + second, *rest):
        digits = [arc & 0x7F]
        while arc := arc >> 7:
            digits.insert(0, 0x80 | arc & 0x7F)
        body += bytes(digits)
    return der(6, body)


def name(common_name, tag=0x0C):
    """`tag` is the type of the string: UTF8String, or 0x13 for PrintableString."""
    return sequence(der(0x31, sequence(oid("2.5.4.3"), der(tag, common_name.encode()))))


def date(days):
    return der(0x17, time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400)).encode())


def general_name(text):
    """"DNS:a.test", "email:", "URI:", "dir:" and a CN, or "IP:" and an address or network."""
    kind, value = text.split(":", 1)
    if kind == "IP" and "/" in value:
        network = ipaddress.ip_network(value)
        return der(0x87, network.network_address.packed, network.netmask.packed)
    if kind == "IP":
        return der(0x87, ipaddress.ip_address(value).packed)
    return der(0xA4, name(value)) if kind == "dir" else der({"email": 0x81, "DNS": 0x82, "URI": 0x86}[kind], value.encode())


def extension(identifier, value, critical=False):
    return sequence(oid(identifier), der(1, b"\xff") if critical else b"", der(4, value))


def key_usage(bits):
    return extension("2.5.29.15", der(3, bytes([(bits & -bits).bit_length() - 1, bits])), critical=True)


def extended_usage(*usages):
    return extension("2.5.29.37", sequence(*(oid(USAGES[usage]) for usage in usages)))


def name_constraints(permitted=(), excluded=(), critical=True):
    lists = (der(tag, *(sequence(general_name(each)) for each in names))
             for tag, names in ((0xA0, permitted), (0xA1, excluded)) if names)
    return extension("2.5.29.30", sequence(*lists), critical)


def pem(label, content):
    return f"-----BEGIN {label}-----\n{base64.encodebytes(content).decode()}-----END {label}-----\n"


def openssl(*arguments, stdin=b""):
    return run("openssl", *arguments, stdin=stdin)


class Key:
    def __init__(self, file, kind):
        self.file = pathlib.Path(file)
        self.algorithm, option = KEY_KINDS[kind]
        openssl("genpkey", "-algorithm", self.algorithm, *(("-pkeyopt", option) if option else ()), "-out", file)
        self.public = openssl("pkey", "-in", file, "-pubout", "-outform", "DER")
        self.identifier = hashlib.sha256(self.public).digest()[:20]

    def signature_algorithm(self, digest):
        return sequence(oid(SIGNATURES[self.algorithm, digest]), der(5) if self.algorithm == "RSA" else b"")

    def signed(self, content, digest="sha256"):
        message = self.file.with_suffix(".message")  # EdDSA cannot sign a pipe.
        message.write_bytes(content)
        choice = () if self.algorithm.startswith("ED") else ("-digest", digest)
        signature = openssl("pkeyutl", "-sign", "-rawin", *choice, "-inkey", self.file, "-in", message)
        return sequence(content, self.signature_algorithm(digest), der(3, b"\0", signature))


@dataclasses.dataclass(eq=False)
class Certificate:
    subject: bytes
    key: Key
    serial: int
    issuer: "Certificate" = None  # None: self-signed.
    issuer_name: bytes = None  # In place of the issuer's subject.
    ca: bool = None  # None: no basic constraints.
    path_length: int = None
    names: tuple = ()
    days: tuple = (-1, 30)
    key_id: bool = True
    authority_id: bytes = None  # The content of the authority key identifier; None: the issuer's key ID; empty: none.
    extensions: tuple = ()
    version: int = 3
    digest: str = "sha256"

    def all_extensions(self):
        if self.ca is not None:
            limit = b"" if self.path_length is None else integer(self.path_length)
            yield extension("2.5.29.19", sequence(der(1, b"\xff") if self.ca else b"", limit), critical=True)
        if self.key_id:
            yield extension("2.5.29.14", der(4, self.key.identifier))
        if self.issuer and self.authority_id != b"":
            yield extension("2.5.29.35", sequence(self.authority_id or der(0x80, self.issuer.key.identifier)))
        if self.names:
            yield extension("2.5.29.17", sequence(*map(general_name, self.names)))
        yield from self.extensions

    @functools.cached_property
    def pem(self):
        issuer = self.issuer or self
        extensions = list(self.all_extensions()) if self.version == 3 else []
        content = sequence(
            der(0xA0, integer(2)) if self.version == 3 else b"", integer(self.serial),
            issuer.key.signature_algorithm(self.digest), self.issuer_name or issuer.subject, sequence(*map(date, self.days)),
            self.subject, self.key.public, der(0xA3, sequence(*extensions)) if extensions else b"")
        return pem("CERTIFICATE", issuer.key.signed(content, self.digest))


def revocation_list(issuer, serials):
    """In DER form."""
    entries = sequence(*(sequence(integer(serial), date(-1)) for serial in serials))
    return issuer.key.signed(
        sequence(integer(1), issuer.key.signature_algorithm("sha256"), issuer.subject, date(-1), date(9), entries))
