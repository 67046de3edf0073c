"""Values in the format of Kubernetes' API server, and what `cairnctl get --pretty` prints for them."""

import re

from harness.ctl import ctl

MAGIC = b"k8s\0"


def varint(number: int) -> bytes:
    number %= 1 << 64
    return bytes([number]) if number < 0x80 else bytes([number & 0x7f | 0x80]) + varint(number >> 7)


def field(number: int, content: int | bytes) -> bytes:
    if isinstance(content, int):
        return varint(number << 3) + varint(content)
    return varint(number << 3 | 2) + varint(len(content)) + content


def envelope(message: bytes, kind: bytes = b"Pod") -> bytes:
    return MAGIC + field(1, field(1, b"v1") + field(2, kind)) + field(2, message) + field(3, b"") + field(4, b"")


def pod(spec: bytes, name: bytes = b"web") -> bytes:
    return envelope(field(1, field(1, name) + field(3, b"shop")) + field(2, spec))


def pretty_values(endpoint: str, *arguments: str) -> dict[str, str]:
    """The values by their keys, which must need no quotes."""
    output = ctl(endpoint, "get", "--pretty", *arguments).decode()
    return {key: re.sub(r"(?m)^    ", "", lines)[:-1] for key, lines in re.findall(r"(?m)^(\S+)\n((?:    .*\n)+)", output)}
