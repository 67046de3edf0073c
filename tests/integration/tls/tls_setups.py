"""Certificate setups, valid and invalid, for tls_verdicts_test.py. It does not say which are which: etcd does."""

import dataclasses
import itertools
import random

from harness.certificates import (CERT_SIGN, ENCIPHER, SIGN, Certificate, Key, der, extended_usage, extension, general_name,
                                  integer, key_usage, name, name_constraints, sequence)

HOST = "s-0.store"  # What the client port allows.
NAMES = (f"DNS:{HOST}", "IP:127.0.0.1")
EXPIRED, FUTURE = (-9, -2), (2, 9)
PRINTABLE = 0x13


@dataclasses.dataclass
class Setup:
    title: str
    presented: list  # The leaf first.
    trusted: list
    revoked: list = ()  # Serial numbers.
    weak: bool = False  # etcd accepts it, and cairn must not.


class Generator:
    """Every setup has CA names and serial numbers of its own, so that one CA file and one list can hold them all."""

    def __init__(self, directory):
        self.directory = directory
        self.keys = {}
        self.numbers = itertools.count(1)

    def key(self, role, kind="P-256"):
        if (role, kind) not in self.keys:
            self.keys[role, kind] = Key(self.directory / f"{role}-{kind}.key", kind)
        return self.keys[role, kind]

    def make(self, role, issuer, **fields):
        serial = next(self.numbers)
        return Certificate(**{"subject": name(f"{role} {serial}"), "key": self.key(role), "serial": serial, "issuer": issuer,
                              **fields})

    def root(self, **fields):
        return self.make("root", None, **{"ca": True, **fields})

    def middle(self, issuer, **fields):
        return self.make("middle", issuer, **{"ca": True, **fields})

    def leaf(self, issuer, **fields):
        return self.make("leaf", issuer, **{"names": NAMES, **fields})

    def chain(self, title, root=None, middle=None, leaf=None, weak=False):
        """Each argument is the fields of that certificate; without `middle` the root signs the leaf."""
        top = self.root(**(root or {}))
        between = [] if middle is None else [self.middle(top, **middle)]
        return Setup(title, [self.leaf((between or [top])[0], **(leaf or {})), *between], [top], weak=weak)

    def fixed(self):
        return [*self.issuers(), *self.paths(), *self.fields(), *self.constraints(), *self.host_names(), *self.algorithms(),
                *self.revocations()]

    def issuers(self):
        other = self.key("other")
        yield self.chain("plain")
        yield Setup("unknown CA", [self.leaf(self.root())], [])
        root = self.root()
        yield Setup("unknown CA that is sent along", [self.leaf(root), root], [])
        root = self.root()
        yield Setup("CA of the same name with another key", [self.leaf(self.root(subject=root.subject, key=other))], [root])
        root = self.root()
        yield Setup("subject of the CA", [self.leaf(root, subject=root.subject, authority_id=b"", ca=False)], [root])
        root = self.root()
        yield Setup("self-signed with the subject of the CA", [self.leaf(None, subject=root.subject)], [root])
        for title, fields in (("without key ID", {"key_id": False}), ("expired", {"days": EXPIRED})):
            old = self.root(key=other, **fields)
            new = self.root(subject=old.subject)
            yield Setup(f"second CA of one name, the first {title}", [self.leaf(new)], [old, new])
        old = self.root(days=EXPIRED)
        yield Setup("CA renewed with its key", [self.leaf(old)], [old, self.root(subject=old.subject)])
        old = self.root()
        by_serial = der(0xA1, general_name("dir:elsewhere")) + der(0x82, integer(old.serial)[2:])
        yield Setup("authority ID with an old serial", [self.leaf(old, authority_id=by_serial)], [self.root(subject=old.subject)])
        yield self.chain("authority ID of another key", leaf={"authority_id": der(0x80, other.identifier)})
        yield self.chain("issuer in another string type", root={"subject": name("typed")},
                         leaf={"issuer_name": name("typed", PRINTABLE)})
        yield self.chain("issuer in another case", root={"subject": name("cased")}, leaf={"issuer_name": name("CASED")})
        for title, leaf in (("self-signed", self.leaf(None)), ("issued", self.leaf(self.root())),
                            ("expired", self.leaf(None, days=EXPIRED))):
            yield Setup(f"{title} leaf in the CA file", [leaf], [leaf])
        signer = self.leaf(None, ca=False, key=other)
        yield Setup("signed by a leaf in the CA file", [self.leaf(signer)], [signer])

    def paths(self):
        root = self.root()
        middle = self.middle(root)
        leaf = self.leaf(middle)
        yield Setup("missing intermediate", [leaf], [root])
        yield Setup("chain out of order, with a stranger", [leaf, root, self.root(), middle, middle], [root])
        for title, fields in (("expired", {"days": EXPIRED}), ("of an unknown root", {"issuer": self.root()})):
            copy = dataclasses.replace(middle, **fields)
            yield Setup(f"first copy of the intermediate {title}", [leaf, copy, middle], [root])
        for title, fields in (("", {}), (" of version 1", {"version": 1})):
            middle = self.middle(self.root(), **fields)
            yield Setup(f"only the intermediate{title} is trusted", [self.leaf(middle)], [middle])
        root = self.root(days=EXPIRED)
        middle = self.middle(root)
        yield Setup("trusted intermediate of an expired root", [self.leaf(middle)], [root, middle])
        for limit in (0, 1):
            root = self.root(path_length=limit)
            middle = self.middle(root, subject=root.subject, authority_id=b"")
            yield Setup(f"intermediate with the root's name, limit {limit}", [self.leaf(middle), middle], [root])
        first = self.middle(None)
        second = self.middle(first, key=self.key("other"))
        yield Setup("cycle", [self.leaf(first), dataclasses.replace(first, issuer=second), second], [])

    def variations(self):
        """Fields that can be set on any certificate of a chain."""
        yield from ({"days": days} for days in (EXPIRED, FUTURE))
        yield from ({"ca": ca} for ca in (None, False, True))
        yield from ({"path_length": 0, "ca": True}, {"key_id": False}, {"authority_id": b""})
        for each in (key_usage(SIGN), key_usage(SIGN | CERT_SIGN), *map(extended_usage, ("client", "server", "email", "any")),
                     extension("1.2.3.4", der(5)), extension("1.2.3.4", der(5), critical=True),
                     extension("2.16.840.1.113730.1.1", der(3, b"\x05\x20")),  # Netscape type: email only.
                     extension("2.16.840.1.113730.1.1", der(3, b"\x02\xc4"), critical=True)):
            yield {"extensions": (each,)}

    def fields(self):
        for place, (number, fields) in itertools.product(("root", "middle", "leaf"), enumerate(self.variations())):
            yield self.chain(f"{place} with variation {number}", **{place: fields})
        for place in ("root", "middle"):
            yield self.chain(f"{place} of version 1", **{place: {"version": 1}})
            yield self.chain(f"{place} with only a key usage", **{place: {"ca": None, "extensions": (key_usage(CERT_SIGN),)}})
        yield self.chain("intermediate beyond the limit", root={"path_length": 0}, middle={})
        yield self.chain("key usage without signing", leaf={"extensions": (key_usage(ENCIPHER),)})
        yield self.chain("repeated extension", leaf={"extensions": (extension("1.2.3.4", der(5)),) * 2})
        yield self.chain("malformed extension", middle={"extensions": (extension("2.5.29.37", sequence(der(5))),)})

    def constraints(self):
        cases = [
            (["DNS:store", "IP:127.0.0.0/8"], [], []), (["DNS:.store"], [], []), (["DNS:other"], [], []),
            (["DNS:ore"], [], []), (["IP:10.0.0.0/8"], [], []), ([], ["DNS:STORE"], []), ([], ["IP:127.0.0.0/8"], []),
            (["DNS:store"], [], ["DNS:x.test"]), (["DNS:store"], [], ["DNS:*.store"]), (["IP:127.0.0.0/8"], [], ["IP:::1"]),
            (["email:a.test"], [], ["email:u@b.a.test"]), ([], ["email:a.test"], ["email:u@b.a.test"]),
            (["email:u@a.test"], [], ["email:v@a.test"]), (["URI:a.test"], [], ["URI:spiffe://b.a.test/x"]),
            ([], ["URI:a.test"], ["URI:spiffe://b.a.test/x"]), (["DNS:store"], [], ["URI:urn:x"]),
            (["email:a.test", "DNS:other"], [], []), (["dir:elsewhere"], [], []),
        ]
        for permitted, excluded, names in cases:
            yield self.chain(f"permitted {permitted}, excluded {excluded}, also {names}",
                             middle={"extensions": (name_constraints(permitted, excluded),)}, leaf={"names": (*NAMES, *names)})
        for permitted in (["dir:elsewhere"], ["dir:elsewhere", "DNS:other"]):
            yield self.chain(f"permitted {permitted}, not critical",
                             root={"extensions": (name_constraints(permitted, critical=False),)})
        yield self.chain("CN outside the constraints", root={"extensions": (name_constraints(["DNS:store"]),)},
                         leaf={"subject": name("member.example.test"), "names": ("IP:127.0.0.1",)})

    def host_names(self):
        for pattern in ("*.store", "S-0.STORE", "s-*.store", "*", "*.*", "s-0.*", "*.s-0.store", "store", ".store", "s-0.store.",
                        "s-0.store\0.test", "s-0.störe"):
            yield self.chain(f"name {pattern!r}", leaf={"names": (f"DNS:{pattern}", "IP:127.0.0.1")})
        for names in (("IP:127.0.0.2",), ("IP:::ffff:127.0.0.1",), ("DNS:localhost",), ("DNS:LOCALHOST",),
                      ("email:u@a.test",), ()):
            yield self.chain(f"names {names}", leaf={"names": names})
        for common_name in (HOST, "127.0.0.1"):
            yield self.chain(f"only the CN {common_name}", leaf={"subject": name(common_name), "names": ()})

    def algorithms(self):
        for place, kind in itertools.product(("root", "leaf"), ("P-384", "RSA-2048", "Ed25519", "RSA-1024")):
            yield self.chain(f"{place} with {kind}", weak=kind == "RSA-1024", **{place: {"key": self.key(place, kind)}})
        for kind in ("Ed448", "secp256k1"):  # Not in the CA file, since etcd would not start.
            yield self.chain(f"intermediate with {kind}", middle={"key": self.key("middle", kind)})
        for place, digest in itertools.product(("root", "leaf"), ("sha1", "sha224", "sha512")):
            yield self.chain(f"{place} signed with {digest}", **{place: {"digest": digest}})

    def revocations(self):
        for title, sent, listed in (("leaf", 2, 0), ("sent intermediate", 2, 1), ("sent root", 3, 2), ("root", 2, 2),
                                    ("trusted intermediate", 1, 1)):
            root = self.root()
            middle = self.middle(root)
            chain = [self.leaf(middle), middle, root]
            yield Setup(f"serial number of the {title} is listed", chain[:sent], chain[min(sent, 2):], [chain[listed].serial])

    def mixed(self, seed, count):
        """Chains with several variations at once, and decoy CAs."""
        chance, variations = random.Random(seed), list(self.variations())
        for number in range(count):
            places = {place: chance.choice(variations) if chance.random() < 0.5 else {} for place in ("root", "middle", "leaf")}
            setup = self.chain(f"seed {seed}, number {number}", **places)
            for original, certificates in ((setup.trusted[0], setup.trusted), (setup.presented[1], setup.presented)):
                changes = chance.choice([None, {"key": self.key("other")}, chance.choice(variations)])
                if changes is not None:
                    decoy = dataclasses.replace(original, **{"serial": next(self.numbers), **changes})
                    certificates.insert(certificates.index(original) + chance.randrange(2), decoy)
            yield setup
