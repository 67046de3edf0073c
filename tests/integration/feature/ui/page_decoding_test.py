"""The page's decoder for Kubernetes' objects in Chromium, on constructed, malformed and mutated values."""
# ctest: TIER release SECONDS 30 NEEDS chromium

import random

from feature.ui.browser import MARKUP, PageTest
from feature.ui.kubernetes_values import MAGIC, envelope, field, pod, pretty_values, varint
from harness import suite
from harness.cluster import Cluster, cairnd_from_environment

MUTANTS = 4000
MEGABYTE = 1 << 20
# The first and last of each range of code points that cairnctl escapes, and of each length in UTF-8.
BOUNDS = (1, 0x1f, 0x7f, 0x9f, 0xa0, 0xad, 0x7ff, 0x1680, 0x180e, 0x2000, 0x200f, 0x2028, 0x202e, 0x202f, 0x205f, 0x2066,
          0x2069, 0x206f, 0x3000, 0xd7ff, 0xe000, 0xf8ff, 0xfdd0, 0xfeff, 0xfff0, 0xfffb, 0xfffe, 0xffff, 0x1fffe, 0xe0000,
          0x10fffe)
# A surrogate's encoding is not UTF-8, and neither are the overlong forms at the end.
CHARACTERS = [*(chr(bound + step).encode(errors="surrogatepass") for bound in BOUNDS for step in (-1, 0, 1)),
              b"\xc1\xbf", b"\xe0\x9f\xbf", b"\xf0\x8f\xbf\xbf", b"\xf4\x90\x80\x80"]
# Fixed-width numbers, a group and its halves, and varints with excess bits or bytes.
UNUSUAL_FIELDS = [b"\x09" + bytes(8), b"\x0d" + bytes(4), b"\x0b\x0a\x01x\x0c", b"\x0b", b"\x0c", b"\x88\x80\x80\x80\x70\x01",
                  b"\x0a\x81\x80\x80\x80\x10x", b"\x08" + b"\xff" * 9 + b"\x7f", b"\x08" + b"\x80" * 10 + b"\0"]


def mutate(rng: random.Random, data: bytes, chance: float) -> bytes:
    while rng.random() < chance:
        at = rng.choice([0, len(data), rng.randint(0, len(data))])
        inserted = rng.choice([b"", rng.randbytes(1), rng.choice(UNUSUAL_FIELDS), varint(rng.getrandbits(33))])
        data = data[:at] + inserted + data[at + rng.choice([0, 0, 1, len(data)]):]
    return data


def random_string(rng: random.Random) -> bytes:
    return b"".join(rng.choice(rng.choice([CHARACTERS, [b"web", b'"', b"\\", b"\n", b"\a", b"\r", b"(8", b"$&"]]))
                    for _ in range(rng.randrange(4)))


def random_message(rng: random.Random, depth: int) -> bytes:
    """Each level is mutated before its length is written, so that the mutation does not also break the levels above."""
    def content() -> int | bytes:
        if depth and rng.random() < 0.4:
            return random_message(rng, depth - 1)
        return rng.choice([rng.getrandbits(rng.choice([1, 31, 64])), random_string(rng), random_string(rng)])
    numbers = sorted(rng.choices([1, 2, 3, 4, 15, 16, 2**29 - 1], k=rng.randrange(5)))
    return mutate(rng, b"".join(field(number, content()) for number in numbers), 0.15)


def random_object(rng: random.Random) -> bytes:
    metadata = mutate(rng, field(1, random_string(rng)) + field(3, random_string(rng)), 0.2)
    message = mutate(rng, field(1, metadata) + field(2, random_message(rng, 3)), 0.1)
    return MAGIC + mutate(rng, envelope(message, b"Pod" + random_string(rng)).removeprefix(MAGIC), 0.2)


def nested(message: bytes, depth: int) -> bytes:
    headers, length = [], len(message)
    for _ in range(depth):
        headers.append(b"\x0a" + varint(length))
        length += len(headers[-1])
    return b"".join(reversed(headers)) + message


class PageDecodingTest(PageTest):
    def setUp(self) -> None:
        self.rpc = self.open(Cluster(cairnd_from_environment(), nodes=1,
                                     extra=[f"--max-txn-ops={2 * MUTANTS}", f"--max-request-bytes={8 * MEGABYTE}"]))

    def test_value_raw_bytes_and_difference(self) -> None:
        for image in (b"web:1", b"web:2"):
            self.rpc.Put(key=b"pod", value=pod(field(2, field(2, image)) + field(4, -1)))
        self.go("keys?key=pod")
        self.expect(".value", ['Pod shop/web (v1)\n1 {\n  1: "web"\n  3: "shop"\n}\n2 {\n  2 {\n    2: "web:2"\n  }\n  4: -1\n}'])
        self.click("#key-modes a", "Raw")
        self.expect(".value", "k8s\\x00\\x0a\\x09\\x0a\\x02v1")
        self.expect("#key-modes [aria-current]", ["Raw"])
        self.click("#key-modes a", "Difference")
        self.expect("del, ins", ['    2: "web:1"', '    2: "web:2"'])

    def test_a_difference_that_decoding_hides_is_shown_in_bytes(self) -> None:
        first = self.rpc.Put(key=b"pod", value=pod(b"")).header.revision
        self.rpc.Put(key=b"pod", value=pod(b"") + field(5, b"in the envelope"))
        self.go(f"keys?key=pod&diff={first}")
        self.expect("ins", "in the envelope")

    def test_markup_stays_text(self) -> None:
        first = self.rpc.Put(key=b"pod", value=pod(b"")).header.revision
        self.rpc.Put(key=b"pod", value=pod(MARKUP.encode(), name=f"{MARKUP}\n\u202e".encode()))
        for fragment, selector in (("", "pre.value"), (f"&diff={first}", "ins")):
            self.go(f"keys?key=pod{fragment}")
            self.expect(selector, f"Pod shop/{MARKUP}\\n\\u202e (v1)")
            self.expect(selector, f'2: "{MARKUP}"')
            self.assertEqual(self.browser.find_elements("tag name", "img"), [])

    def test_other_values_are_shown_as_bytes(self) -> None:
        values = {"magic": MAGIC, "truncated": pod(b"spec")[:-7], "no-kind": envelope(b"", kind=b""),
                  "encrypted": b"k8s:enc:aescbc:v1:key1:" + pod(b""), "many-lines": pod(field(1, 0) * 50_000),
                  "many-bytes": pod(b"x" * 4 * MEGABYTE)}
        for key, value in values.items():
            self.rpc.Put(key=key.encode(), value=value)
            self.go(f"keys?key={key}")
            self.expect("#details[aria-busy=false] #key-name", [key])
            self.expect("#key-modes a", ["Value"])
            self.assertRegex(self.texts(".value")[0], r"^k8s(\\x00|:enc:aescbc:v1:key1:)", key)

    def test_the_text_grows_no_faster_than_the_value(self) -> None:
        values = {"deep": nested(b"\0", 200_000), "deep binary": nested(b"\xff" * MEGABYTE, 30),
                  "wide": nested(field(1, 0) * (MEGABYTE // 2), 20), "groups": b"\x0b" * MEGABYTE, "varint": b"\x80" * MEGABYTE,
                  "text": "é".encode() * (MEGABYTE // 2) + b"\0"}
        for name, spec in values.items():
            value = pod(spec)
            [length] = self.map_in_page("(value) => decodeKubernetes(value)?.length", [value.decode("latin-1")])
            self.assertLessEqual(length or 0, 5 * len(value), name)  # A byte takes four characters when it is escaped.

    def test_mutated_objects_are_decoded_as_by_cairnctl(self) -> None:
        rng = random.Random(1)
        values = [random_object(rng) for _ in range(MUTANTS)] + [pod(nested(field(1, 0), depth)) for depth in range(20, 30)]
        self.rpc.Txn(success=[{"request_put": {"key": b"k%d" % i, "value": value}} for i, value in enumerate(values)])
        wanted = pretty_values(self.cluster.endpoints, "--prefix", "k")
        decoded = self.map_in_page("decodeKubernetes", [value.decode("latin-1") for value in values])
        for i, text in enumerate(decoded):
            if text is None:
                self.assertRegex(wanted[f"k{i}"], r'^"?k8s\\x00', values[i])
            else:
                self.assertEqual(text.encode("latin-1").decode(), wanted[f"k{i}"], values[i])
        self.assertTrue(MUTANTS / 20 < decoded.count(None) < MUTANTS / 2, decoded.count(None))


if __name__ == "__main__":
    suite.main()
