"""CAs, keys and PEM files as installers and administrators make them."""

import dataclasses
import datetime
import functools
import ipaddress
import ssl
import subprocess

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat
from cryptography.x509.oid import ExtendedKeyUsageOID

SERVER_AUTH = ExtendedKeyUsageOID.SERVER_AUTH
CLIENT_AUTH = ExtendedKeyUsageOID.CLIENT_AUTH
CURVES = {"p256": ec.SECP256R1(), "p384": ec.SECP384R1(), "p521": ec.SECP521R1()}
KEY_TYPES = ("rsa2048", "rsa3072", "rsa4096", *CURVES, "ed25519")
BAG_ATTRIBUTES = "Bag Attributes\n    localKeyID: 01 00 00 00 \n    friendlyName: exported\n"


@dataclasses.dataclass(frozen=True)
class Profile:
    """How all CAs, certificates and keys of a cluster are made.

    | shape                 | the CA that signs                           | ca.crt has              |
    |-----------------------|---------------------------------------------|-------------------------|
    | root                  | a root, as kubeadm makes it today           | the CA                  |
    | bare                  | a root without key identifiers or key usage | the CA                  |
    | v1                    | an X.509 v1 root, with SHA-1 if it is RSA   | the CA                  |
    | rotated               | a root                                      | an old CA, and the CA   |
    | rotated-bare          | a bare root with the name of the old CA     | the old CA, and the CA  |
    | intermediate          | an intermediate CA                          | the CA                  |
    | intermediate-and-root | the same; leaves come with their chain      | the CA, and its root    |
    | below-root            | the same; leaves come with their chain      | the root                |

    | form        | files                                                                   |
    |-------------|-------------------------------------------------------------------------|
    | traditional | PKCS#1 or SEC 1                                                         |
    | parameters  | SEC 1 after an EC PARAMETERS block, as `openssl ecparam -genkey` writes |
    | pkcs8       | PKCS#8                                                                  |
    | combined    | both files have the key and then the certificates                       |
    | text        | each block follows its description, as `openssl x509 -text` writes      |
    | bag         | each block follows its attributes, as `openssl pkcs12` writes           |
    | crlf        | lines end with CRLF, and the last one does not end                      |
    """

    key_type: str
    shape: str
    form: str

    def __str__(self):
        return f"{self.key_type}-{self.shape}-{self.form}"

    @property
    def token_key_type(self):
        """Kubernetes signs no tokens with Ed25519."""
        return "p256" if self.key_type == "ed25519" else self.key_type


#: What kubeadm makes by default.
KUBEADM = Profile("rsa2048", "root", "traditional")
#: For the migration tests.
FOREIGN = Profile("p384", "bare", "parameters")


# MARK: Keys


def private_key(key_type, name):
    """Returns the same key for the same name. Large RSA keys are slow to make, so CAs share one, and leaves another."""
    if key_type in ("rsa3072", "rsa4096"):
        name = "ca" if name.endswith("ca") else "leaf"
    return generated_key(key_type, name)


@functools.cache
def generated_key(key_type, name):
    if key_type in CURVES:
        return ec.generate_private_key(CURVES[key_type])
    if key_type == "ed25519":
        return ed25519.Ed25519PrivateKey.generate()
    return rsa.generate_private_key(65537, int(key_type.removeprefix("rsa")))


def digest_of(key):
    if isinstance(key, ed25519.Ed25519PrivateKey):
        return None
    return {384: hashes.SHA384(), 521: hashes.SHA512()}.get(key.key_size, hashes.SHA256())


# MARK: PEM


def openssl_output(*words, stdin=""):
    return subprocess.run(["openssl", *words], input=stdin, capture_output=True, text=True, check=True).stdout


def key_pem(key, form="pkcs8"):
    is_pkcs8 = form in ("pkcs8", "bag") or isinstance(key, ed25519.Ed25519PrivateKey)
    syntax = PrivateFormat.PKCS8 if is_pkcs8 else PrivateFormat.TraditionalOpenSSL
    pem = key.private_bytes(Encoding.PEM, syntax, NoEncryption()).decode()
    if form == "parameters" and isinstance(key, ec.EllipticCurvePrivateKey):
        return curve_parameters(key.key_size) + pem
    if form == "text":
        return openssl_output("pkey", "-text", "-noout", stdin=pem) + pem
    return BAG_ATTRIBUTES + "Key Attributes: <No Attributes>\n" + pem if form == "bag" else pem


@functools.cache
def curve_parameters(bits):
    return openssl_output("ecparam", "-name", f"P-{bits}")


def public_key_pem(key, syntax=PublicFormat.SubjectPublicKeyInfo):
    return key.public_key().public_bytes(Encoding.PEM, syntax).decode()


def certificates_pem(certificates, form="pkcs8"):
    text = ""
    for certificate in certificates:
        pem = certificate.public_bytes(Encoding.PEM).decode()
        if form == "text":
            text += openssl_output("x509", "-text", "-noout", stdin=pem)
        elif form == "bag":
            text += f"{BAG_ATTRIBUTES}subject={certificate.subject.rfc4514_string()}\n"
        text += pem
    return text


def write_pem(path, text, form="pkcs8"):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch(0o600)
    path.write_bytes((text.rstrip().replace("\n", "\r\n") if form == "crlf" else text).encode())
    return path


def write_pair(stem, certificates, key, form="pkcs8"):
    """Writes STEM.crt and STEM.key, and returns their paths."""
    texts = {"crt": certificates_pem(certificates, form), "key": key_pem(key, form)}
    if form == "combined":
        texts = dict.fromkeys(texts, texts["key"] + texts["crt"])
    return tuple(write_pem(stem.with_name(f"{stem.name}.{suffix}"), text, form) for suffix, text in texts.items())


# MARK: Certificates


def key_usage(*names):
    known = (
        "digital_signature content_commitment key_encipherment data_encipherment key_agreement "
        "key_cert_sign crl_sign encipher_only decipher_only"
    )
    return x509.KeyUsage(**{name: name in names for name in known.split()})


def alternative_names(hosts):
    return x509.SubjectAlternativeName(
        [x509.IPAddress(ipaddress.ip_address(host)) if host[0].isdigit() else x509.DNSName(host) for host in hosts]
    )


def make_certificate(subject, key, extensions, days, issuer=None, issuer_key=None):
    """Without an issuer, the certificate is self-signed. `subject` is as in RFC 4514."""
    name = x509.Name.from_rfc4514_string(subject)
    now = datetime.datetime.now(datetime.UTC)
    builder = x509.CertificateBuilder(
        issuer_name=issuer.subject if issuer else name,
        subject_name=name,
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=now - datetime.timedelta(hours=1),
        not_valid_after=now + datetime.timedelta(days=days),
    )
    for extension in issuer.extensions if issuer else []:
        if isinstance(extension.value, x509.SubjectKeyIdentifier):
            extensions = [*extensions, x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(extension.value)]
    for extension in extensions:
        builder = builder.add_extension(extension, isinstance(extension, x509.BasicConstraints | x509.KeyUsage))
    return builder.sign(issuer_key or key, digest_of(issuer_key or key))


def authority_extensions(key, is_bare=False):
    constraints = x509.BasicConstraints(ca=True, path_length=None)
    if is_bare:
        return [constraints]
    usage = key_usage("digital_signature", "key_encipherment", "key_cert_sign")
    return [constraints, usage, x509.SubjectKeyIdentifier.from_public_key(key.public_key())]


def der_element(tag, contents):
    size = len(contents)
    length = bytes([size]) if size < 128 else bytes([0x81, size]) if size < 256 else b"\x82" + size.to_bytes(2)
    return bytes([tag]) + length + contents


def make_version_1_root(subject, key, days):
    """Neither the library nor OpenSSL 3.2 makes these, so this removes the version and signs again."""
    draft = make_certificate(subject, key, [], days)
    fields = draft.tbs_certificate_bytes.partition(bytes.fromhex("a003020102"))[2]
    after_serial = fields[2 + fields[1] :]
    algorithm = after_serial[: 2 + after_serial[1]]
    if isinstance(key, rsa.RSAPrivateKey):
        sha1_with_rsa = bytes.fromhex("300d06092a864886f70d0101050500")
        fields = fields.replace(algorithm, sha1_with_rsa, 1)
        algorithm = sha1_with_rsa
        parameters = [padding.PKCS1v15(), hashes.SHA1()]
    else:
        parameters = [ec.ECDSA(digest_of(key))] if digest_of(key) else []
    signed = der_element(0x30, fields)
    signature = der_element(0x03, b"\0" + key.sign(signed, *parameters))
    return x509.load_der_x509_certificate(der_element(0x30, signed + algorithm + signature))


class Authority:
    """A CA of a profile.

    - `trusted`: the certificates in its ca.crt.
    - `chain`: the certificates that follow each leaf.
    - `old`: the CA that it replaces, or None.
    """

    def __init__(self, profile, name, days=3650, key_name=None):
        self.profile = profile
        self.days = days
        self.key = private_key(profile.key_type, key_name or name)
        self.chain = []
        self.old = None
        shape = profile.shape
        extensions = authority_extensions(self.key, is_bare=shape.endswith("bare"))
        if shape in ("intermediate", "intermediate-and-root", "below-root"):
            root = Authority(KUBEADM, f"{name}-root", days)
            self.certificate = make_certificate(f"CN={name}", self.key, extensions, days, root.certificate, root.key)
            self.chain = [] if shape == "intermediate" else [self.certificate]
            self.trusted = [] if shape == "below-root" else [self.certificate]
            self.trusted += [] if shape == "intermediate" else [root.certificate]
            return
        if shape == "v1":
            self.certificate = make_version_1_root(f"CN={name}", self.key, days)
        else:
            self.certificate = make_certificate(f"CN={name}", self.key, extensions, days)
        if shape == "rotated":
            self.old = Authority(KUBEADM, f"old-{name}", days)
        elif shape == "rotated-bare":
            self.old = Authority(dataclasses.replace(profile, shape="bare"), name, days, key_name=f"{name}-old")
        self.trusted = [self.old.certificate, self.certificate] if self.old else [self.certificate]

    def write(self, stem):
        """Writes the files for programs that verify certificates."""
        return write_pair(stem, self.trusted, self.key, self.profile.form)

    def write_signer(self, stem, with_others=False):
        """Writes the files for a signer. Kubernetes takes one certificate, and Martlet signs with the first one."""
        others = [other for other in self.trusted if with_others and other != self.certificate]
        return write_pair(stem, [self.certificate, *others], self.key, self.profile.form)

    def issue(self, stem, subject, *hosts, extensions=None):
        """Writes a client's certificate and key. With `hosts`, a server can use them too."""
        key = private_key(self.profile.key_type, stem.name)
        if extensions is None:
            purposes = x509.ExtendedKeyUsage([SERVER_AUTH, CLIENT_AUTH] if hosts else [CLIENT_AUTH])
            extensions = [purposes, key_usage("digital_signature", "key_encipherment")]
        if hosts:
            extensions = [*extensions, alternative_names(hosts)]
        certificate = make_certificate(subject, key, extensions, self.days, self.certificate, self.key)
        return write_pair(stem, [certificate, *self.chain], key, self.profile.form)

    def trust_in(self, context):
        """Makes a context of Python trust this CA alone, as Go would."""
        context.load_verify_locations(cadata=certificates_pem([self.certificate]))
        context.verify_flags = ssl.VERIFY_X509_PARTIAL_CHAIN
        return context
