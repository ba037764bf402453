"""Certificate chains with variations. They are encoded here, because libraries refuse to write many of them."""

import dataclasses
import datetime
import ipaddress
import random
import ssl
from collections.abc import Callable

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed448, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from authorities import der_element as element
from authorities import generated_key, key_pem

#: The name of the webhook.
HOST = "peer.default.svc"


def sequence(*parts: bytes) -> bytes:
    return element(0x30, b"".join(parts))


def integer(number: int, tag: int = 2) -> bytes:
    return element(tag, number.to_bytes(number.bit_length() // 8 + 1, signed=True))


def oid(text: str) -> bytes:
    first, second, *rest = map(int, text.split("."))
    data = b""
    for number in (first * 40 + second, *rest):
        leading = [0x80 | number >> shift & 0x7F for shift in range(126, 0, -7) if number >> shift]
        data += bytes([*leading, number & 0x7F])
    return element(6, data)


def common_name(text: str, tag: int = 0x0C, *others: bytes) -> bytes:
    return sequence(element(0x31, sequence(oid("2.5.4.3"), element(tag, text.encode()))), *others)


def general_name(text: str) -> bytes:
    kind, _, value = text.partition(":")
    if kind == "ip":
        return element(0x87, b"".join(ipaddress.ip_address(part).packed for part in value.split("/")))
    if kind == "dir":
        return element(0xA4, common_name(value))
    return element({"email": 0x81, "dns": 0x82, "uri": 0x86}[kind], value.encode())


TRUE, NULL = element(1, b"\xff"), element(5, b"")
KEY_ID, USAGE, NAMES, BASIC, CONSTRAINTS, POLICIES, ISSUER_ID, POLICY_LIMITS, PURPOSES = (
    f"2.5.29.{number}" for number in (14, 15, 17, 19, 30, 32, 35, 36, 37)
)
SERVER, CLIENT = "1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"
#: For each digest, the ends of the identifiers of its RSA and ECDSA signatures.
DIGESTS = {"MD5": (4, ""), "SHA1": (5, "1"), "SHA224": (14, "3.1"), "SHA256": (11, "3.2"), "SHA512": (13, "3.4")}
CURVES = {"p256": ec.SECP256R1(), "p224": ec.SECP224R1(), "k256": ec.SECP256K1()}


def make_key(kind: str, role: str) -> object:
    if kind in CURVES:
        return ec.generate_private_key(CURVES[kind])
    return ed448.Ed448PrivateKey.generate() if kind == "ed448" else generated_key(kind, role)


@dataclasses.dataclass(eq=False)
class Draft:
    label: str
    subject: bytes
    #: By identifier: whether it is critical, and its value.
    extensions: dict[str, tuple[bool, bytes]]
    issuer: "Draft | None" = None
    #: Replaces the issuer's subject.
    issuer_name: bytes | None = None
    key: object = dataclasses.field(default_factory=lambda: make_key("p256", ""))
    digest: str = "SHA256"
    #: Selects RSA-PSS.
    salt_bytes: int = 0
    days: tuple[int, int] = (-1, 7)
    serial: int = 1
    version: int = 3
    is_forged: bool = False

    def copy(self, **changes: object) -> "Draft":
        return dataclasses.replace(self, extensions=dict(self.extensions), serial=self.serial + 1, **changes)

    def algorithm(self, key: object) -> tuple[bytes, list[object]]:
        """Returns its identifier, and the arguments for signing."""
        if isinstance(key, ec.EllipticCurvePrivateKey):
            name = self.digest.replace("MD5", "SHA1")
            return sequence(oid(f"1.2.840.10045.4.{DIGESTS[name][1]}")), [ec.ECDSA(getattr(hashes, name)())]
        if not isinstance(key, rsa.RSAPrivateKey):
            return sequence(oid("1.3.101.113" if isinstance(key, ed448.Ed448PrivateKey) else "1.3.101.112")), []
        if not self.salt_bytes:
            identifier = sequence(oid(f"1.2.840.113549.1.1.{DIGESTS[self.digest][0]}"), NULL)
            return identifier, [padding.PKCS1v15(), getattr(hashes, self.digest)()]
        sha256 = sequence(oid("2.16.840.1.101.3.4.2.1"), NULL)
        fields = [sha256, sequence(oid("1.2.840.113549.1.1.8"), sha256), integer(self.salt_bytes)]
        parameters = sequence(*(element(0xA0 + number, field) for number, field in enumerate(fields)))
        arguments = [padding.PSS(padding.MGF1(hashes.SHA256()), self.salt_bytes), hashes.SHA256()]
        return sequence(oid("1.2.840.113549.1.1.10"), parameters), arguments

    def pem(self) -> str:
        issuer = self.issuer or self
        algorithm, arguments = self.algorithm(issuer.key)
        times = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(days) for days in self.days)
        extensions = (
            sequence(oid(name), TRUE * is_critical, element(4, value))
            for name, (is_critical, value) in self.extensions.items()
        )
        signed = sequence(
            element(0xA0, integer(2)) * (self.version == 3),
            integer(self.serial),
            algorithm,
            self.issuer_name or issuer.subject,
            sequence(*(element(0x17, f"{time:%y%m%d%H%M%S}Z".encode()) for time in times)),
            self.subject,
            self.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo),
            element(0xA3, sequence(*extensions)) * bool(self.version == 3 and self.extensions),
        )
        signature = issuer.key.sign(signed + b"x" * self.is_forged, *arguments)
        return ssl.DER_cert_to_PEM_cert(sequence(signed, algorithm, element(3, b"\0" + signature)))


class Chain:
    """A root, an intermediate CA and a leaf, with variations such as `leaf: expired`."""

    def __init__(self, number: int, variations: list[str]) -> None:
        self.name = "; ".join(variations)
        self.drafts: dict[str, Draft] = {}
        issuer = None
        for role in ("root", "ca", "leaf"):
            own = {NAMES: (False, sequence(general_name(f"dns:{HOST}")))}
            extensions = own if role == "leaf" else {BASIC: (True, sequence(TRUE))}
            extensions[KEY_ID] = (False, element(4, f"{role}{number}".encode()))
            if issuer:
                extensions[ISSUER_ID] = (False, sequence(element(0x80, issuer.label.encode())))
            issuer = self.drafts[role] = Draft(f"{role}{number}", common_name(f"{role}{number}"), extensions, issuer)
        self.root, self.ca, self.leaf = self.drafts.values()
        self.trusted, self.sent = [self.root], [self.leaf, self.ca]
        for variation in variations:
            VARIATIONS[variation](self, self.drafts[variation.partition(":")[0]])
        texts = {draft: draft.pem() for draft in {*self.trusted, *self.sent}}
        self.bundle = "".join(texts[draft] for draft in self.trusted)
        self.identity = "".join(texts[draft] for draft in self.sent) + key_pem(self.leaf.key)
        malformed = {name.partition(":")[0] for name in variations if "malformed" in name}
        #: Otherwise kube-apiserver may not start with it.
        self.can_be_client_ca = not malformed or ("root" not in malformed and self.root in self.trusted)


Variation = Callable[[Chain, Draft], object]


def setting(**values: object) -> Variation:
    return lambda _, draft: vars(draft).update(values)


def extension(name: str, value: bytes, is_critical: bool = False) -> Variation:
    return lambda _, draft: draft.extensions.update({name: (is_critical, value)})


def together(*variations: Variation) -> Variation:
    return lambda chain, draft: [variation(chain, draft) for variation in variations]


def of_leaf(variation: Variation) -> Variation:
    return lambda chain, _: variation(chain, chain.leaf)


def keyed(kind: str) -> Variation:
    return lambda _, draft: setattr(draft, "key", make_key(kind, draft.label.rstrip("0123456789")))


def signed_with_rsa(**values: object) -> Variation:
    return together(setting(**values), lambda chain, draft: keyed("rsa2048")(chain, draft.issuer or draft))


def named(pattern: str, tag: int = 0x0C, *others: bytes) -> Variation:
    return lambda _, draft: setattr(draft, "subject", common_name(pattern.format(draft.label), tag, *others))


def names(*texts: str, is_critical: bool = False) -> Variation:
    return extension(NAMES, sequence(*map(general_name, texts)), is_critical)


def constraint(verb: str, base: str, is_critical: bool = True) -> Variation:
    subtrees = element(0xA0 if verb == "permits" else 0xA1, sequence(general_name(base)))
    return extension(CONSTRAINTS, sequence(subtrees), is_critical)


def policies(*identifiers: str) -> Variation:
    return extension(POLICIES, sequence(*(sequence(oid(one)) for one in identifiers)))


def after_twin(change: Variation) -> Variation:
    """A changed copy of a CA precedes it."""

    def vary(chain: Chain, draft: Draft) -> None:
        twin = draft.copy()
        change(chain, twin)
        if draft is chain.root:
            chain.trusted.insert(0, twin)
        else:
            chain.sent.insert(1, twin)

    return vary


def attribute(name: str, tag: int, value: bytes) -> bytes:
    return element(0x31, sequence(oid(name), element(tag, value)))


EMAIL = attribute("1.2.840.113549.1.9.1", 0x16, b"jane@other.test")
UUID = f"2.25.{2**127}"
REQUIRES_POLICY = extension(POLICY_LIMITS, sequence(integer(0, 0x80)), True)
ANY_ROLE: dict[str, Variation] = {
    "expired": setting(days=(-7, -1)),
    "not yet valid": setting(days=(1, 7)),
    "forged": setting(is_forged=True),
    "version 1": setting(version=1),
    "serial 0": setting(serial=0),
    **{f"ECDSA with {name}": setting(digest=name) for name in ("SHA1", "SHA224", "SHA512")},
    **{f"RSA with {name}": signed_with_rsa(digest=name) for name in ("MD5", "SHA1", "SHA512")},
    **{f"PSS with a salt of {size}": signed_with_rsa(salt_bytes=size) for size in (32, 40)},
    **{f"key {kind}": keyed(kind) for kind in ("rsa1024", "p521", "ed25519", "ed448")},
    "no key identifier": lambda _, draft: draft.extensions.pop(KEY_ID, None),
    "other key identifier": extension(KEY_ID, element(4, b"renewed")),
    "other issuer serial": extension(ISSUER_ID, sequence(element(0xA1, general_name("dir:a")), integer(9, 0x82))),
    "empty subject": setting(subject=sequence()),
    "named like its issuer": lambda _, draft: setattr(draft, "subject", (draft.issuer or draft).subject),
    "dotted name": named("jane.{}"),
    "is no CA": extension(BASIC, sequence(), True),
    **{f"path length {length}": extension(BASIC, sequence(TRUE, integer(length)), True) for length in (0, 1)},
    "usage keyCertSign": extension(USAGE, element(3, b"\x02\x04"), True),
    "usage digitalSignature": extension(USAGE, element(3, b"\x07\x80"), True),
    "usage dataEncipherment": extension(USAGE, element(3, b"\x04\x10"), True),
    "empty purposes": extension(PURPOSES, sequence()),
    **{
        f"purpose {name}": extension(PURPOSES, sequence(oid(name)))
        for name in (SERVER, CLIENT, "2.5.29.37.0", "2.16.840.1.113730.4.1")
    },
    "Netscape type": extension("2.16.840.1.113730.1.1", element(3, b"\x05\x20")),
    "critical Netscape type": extension("2.16.840.1.113730.1.1", element(3, b"\x01\xc6"), True),
    "unknown extension": extension("1.2.3.4", b"not DER"),
    "critical unknown extension": extension("1.2.3.4", NULL, True),
    "critical directory name": names("dir:a", is_critical=True),
    "foreign name": names(f"dns:{HOST}", "dns:other.test"),
    "policy": policies("1.2.3"),
    "any policy": policies("2.5.29.32.0"),
    "requires a policy": REQUIRES_POLICY,
    "the only trusted one": lambda chain, draft: setattr(chain, "trusted", [draft]),
    "trusted in another issue": lambda chain, draft: setattr(chain, "trusted", [draft.copy()]),
    "sent again": lambda chain, draft: chain.sent.insert(1, draft),
    "malformed serial": setting(serial=-5),
    "malformed printable name": named("{}_a", 0x13),
    "malformed critical key identifier": extension(KEY_ID, element(4, b"a"), True),
    "malformed boolean": extension(BASIC, sequence(element(1, b"\x01"))),
    "malformed policies": policies("1.2.3", "1.2.3"),
    "malformed information access": extension("1.3.6.1.5.5.7.1.1", sequence(NULL)),
    "largest identifier": extension(f"2.25.{2**31 - 1}", NULL),
    "UUID as a policy": policies(UUID),
    "malformed extension identifier": extension(f"2.25.{2**31}", NULL),
    "malformed purpose": extension(PURPOSES, sequence(oid(SERVER), oid(CLIENT), oid(UUID))),
    "malformed attribute": named("{}", 0x0C, attribute(UUID, 0x0C, b"a")),
    "malformed access method": extension("1.3.6.1.5.5.7.1.1", sequence(sequence(oid(UUID), general_name("uri:a")))),
    "malformed padded policy": extension(POLICIES, sequence(sequence(element(6, b"\x2a\x80\x01")))),
    "malformed path length": extension(BASIC, sequence(TRUE, integer(2**70))),
    "malformed policy limit": extension(POLICY_LIMITS, sequence(integer(2**70, 0x80))),
    "malformed policy mappings": extension("2.5.29.33", sequence(NULL)),
    "malformed inhibitAnyPolicy": extension("2.5.29.54", NULL),
    "BMP string": named("{}", 0x0C, attribute("2.5.4.10", 0x1E, b"\0\xe9")),
    "malformed BMP string": named("{}", 0x0C, attribute("2.5.4.10", 0x1E, b"\xff\xff")),
}
AUTHORITIES: dict[str, Variation] = {
    "no basic constraints": together(ANY_ROLE["usage keyCertSign"], lambda _, draft: draft.extensions.pop(BASIC, None)),
    "empty usage": extension(USAGE, element(3, b"\0"), True),
    "key p224": keyed("p224"),
    "malformed curve": keyed("k256"),
    **{f"after a twin, {name}": after_twin(ANY_ROLE[name]) for name in ("expired", "is no CA", "malformed serial")},
    "after a twin with another key": after_twin(keyed("p256")),
    "after a twin with SHA-1": after_twin(setting(digest="SHA1")),
    "permits the host": together(constraint("permits", "dns:svc"), of_leaf(ANY_ROLE["dotted name"])),
    "permits other addresses": together(constraint("permits", "email:a.test"), of_leaf(named("{}", 0x0C, EMAIL))),
    "critical directory constraint": constraint("excludes", "dir:a"),
    "directory constraint": constraint("permits", "dir:a", is_critical=False),
    "malformed mask": constraint("excludes", "ip:10.0.0.0/255.0.255.0"),
    "malformed domain": constraint("excludes", "dns:a..test"),
    "requires the leaf's policy": together(REQUIRES_POLICY, policies("1.2.3"), of_leaf(policies("1.2.3"))),
    "cross-signed": lambda chain, draft: chain.sent.append(draft.copy(issuer=chain.ca)),
}
#: Constraints, and further names of a leaf below them.
CONSTRAINED = {
    "dns:": ["dns:a.test"],
    "dns:svc": ["dns:A.SVC", "dns:asvc", "dns:a..svc", "dns:a.svc.", "ip:10.0.0.1", "uri:urn:a", "email:a"],
    "dns:local": ["dns:*", "uri:urn:uuid:1", "uri:tag:a.test,2022:b"],
    "dns:.default.svc": ["dns:default.svc", "dns:*.default.svc"],
    "dns:a.b.test": ["dns:*.b.test", "dns:*a.b.test", "dns:*.c.test"],
    "ip:10.0.0.0/255.0.0.0": ["ip:10.0.0.1", "ip:11.0.0.1", "ip:::1"],
    "email:a.test": ["email:b@a.test", "email:b@c.a.test", "email:b@c.test", 'email:"b c"@a.test'],
    "email:b@a.test": ["email:b@A.test", "email:B@a.test"],
    "uri:a.test": ["uri:spiffe://a.test/b:c", "uri:https://u@b.a.test:1/", "uri:urn:a", "uri:https://10.0.0.1"],
}
LEAVES: dict[str, Variation] = {
    "ordinary": setting(),
    "below the root": lambda chain, draft: setattr(draft, "issuer", chain.root),
    "self-signed": together(setting(issuer=None), ANY_ROLE["the only trusted one"]),
    "self-signed in another issue": together(setting(issuer=None), ANY_ROLE["trusted in another issue"]),
    "sent alone": lambda chain, draft: setattr(chain, "sent", [draft]),
    "has its issuer's key": lambda chain, draft: setattr(chain.ca, "key", draft.key),
    "all subjects empty": lambda chain, _: [setattr(one, "subject", sequence()) for one in chain.drafts.values()],
    "issuer in capitals": lambda chain, draft: setattr(draft, "issuer_name", common_name(chain.ca.label.upper())),
    "issuer as printable": lambda chain, draft: setattr(draft, "issuer_name", common_name(chain.ca.label, 0x13)),
    "host as common name": together(named(HOST), lambda _, draft: draft.extensions.pop(NAMES, None)),
    **{
        f"only {host}": names(f"dns:{host}")
        for host in ("*.default.svc", "*.svc", "p*.default.svc", "*.*.svc", HOST.upper(), f"{HOST}.")
    },
    **{
        f"perhaps malformed {name}": names(f"dns:{HOST}", name)
        for name in ("dns:é", "dns:", "dns:a b", "uri:a://b c", "uri:a://b./", "uri:a://b:c", "uri::", "uri:a:/%z")
    },
    **{
        f"perhaps malformed {uri}": names(f"dns:{HOST}", f"uri:{uri}")
        for uri in ("urn:b:1%", "urn:b#%", "a://b/?%", "a://[::1.02.3.4]/", "a://[::1]/")
    },
}
#: Changes to the text of a webhook's caBundle.
BUNDLES: dict[str, Callable[[str], str]] = {
    "after a truncated block": lambda text: f"{text[:158]}\n{text}",
    "byte order mark": lambda text: f"\ufeff{text}",
    "blank lines": lambda text: text.replace("\n", "\r\n\n"),
    "headers": lambda text: text.replace("\n", "\nA: b\n\n", 1),
    "trailing byte": lambda text: ssl.DER_cert_to_PEM_cert(ssl.PEM_cert_to_DER_cert(text) + b"\0"),
}
VARIATIONS: dict[str, Variation] = {
    **{f"{role}: {name}": one for role in ("root", "ca") for name, one in (ANY_ROLE | AUTHORITIES).items()},
    **{f"leaf: {name}": one for name, one in (ANY_ROLE | LEAVES).items()},
    **{
        f"ca: {verb} {base} above {name}": together(constraint(verb, base), of_leaf(names(f"dns:{HOST}", name)))
        for verb in ("permits", "excludes")
        for base, below in CONSTRAINED.items()
        for name in below
    },
}


def generate(seed: int) -> list[Chain]:
    """Seed 0 has each variation alone, and a few combinations. Other seeds have only combinations."""
    chance = random.Random(seed)
    single = [[name] for name in VARIATIONS if seed == 0]
    combined = [chance.sample(list(VARIATIONS), chance.randint(2, 4)) for _ in range(40 if single else 500)]
    chains = [Chain(number, variations) for number, variations in enumerate(single + combined)]
    for name, change in BUNDLES.items() if single else ():
        chain = Chain(len(chains), [])
        chain.name, chain.bundle, chain.can_be_client_ca = f"bundle: {name}", change(chain.bundle), False
        chains.append(chain)
    return chains
