"""Certificates of nodes and of people's keys: docs/reference/proof-format.md, "Certificates"."""

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID, ObjectIdentifier

COUNT_MAX = 65
SIZE_MAX = 16_384
NAMES_MAX = 32
DOCUMENT_SIGNING = ObjectIdentifier("1.3.6.1.5.5.7.3.36")


def all_hold(proven, ledger, stamped, sealed_seconds):
    """Whether each holds, none twice: of a node of the ledger, or of a person's key that `stamped`."""
    named = {(one.node, one.key) for one in proven}
    if len(proven) > COUNT_MAX or len(named) != len(proven):
        return False
    try:
        return all(_holds(one, ledger, stamped, sealed_seconds) for one in proven)
    except (ValueError, TypeError, x509.ExtensionNotFound, x509.DuplicateExtension):
        return False


def _holds(proven, ledger, stamped, sealed_seconds):
    certificate = _load(proven.certificate)
    if proven.node in ledger.nodes and not proven.key:
        node = ledger.nodes[proven.node].description
        member, fits = node.member, _is_of_node(certificate, node)
    elif proven.key in stamped and not proven.node and ledger.keys[proven.key][0].person:
        state, key = ledger.keys[proven.key]
        member = ledger.people[state.person].member
        fits = _is_of_person(certificate, state.person, key, sealed_seconds)
    else:
        return False
    issuer = _load(ledger.members[member].description.authority)
    fits = fits and _is_leaf(certificate) and _is_authority(issuer)
    return fits and _signed(certificate, issuer)


def _is_of_node(certificate, node):
    """Whether it is over a node's transport key, for connections under 1 to 32 names."""
    key = node.transport_key
    purposes = set(_extension(certificate, x509.ExtendedKeyUsage))
    both = {ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH} <= purposes
    names = list(_extension(certificate, x509.SubjectAlternativeName))
    reached = all(isinstance(one, (x509.DNSName, x509.IPAddress)) for one in names)
    reached = reached and 1 <= len(names) <= NAMES_MAX
    return both and reached and key.scheme == 2 and _point(certificate) == key.bytes


def _is_of_person(certificate, person, key, sealed_seconds):
    """Whether it says that a key was a person's at that second, and is good for nothing else."""
    if key.scheme == 3:
        return False
    found = _raw(certificate) if key.scheme == 1 else _point(certificate)
    purposes = set(_extension(certificate, x509.ExtendedKeyUsage))
    names = [one.value for one in certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)]
    first, last = certificate.not_valid_before_utc, certificate.not_valid_after_utc
    timely = first.timestamp() <= sealed_seconds <= last.timestamp()
    return (
        found == key.data and purposes == {DOCUMENT_SIGNING} and names == [person.hex()] and timely
    )


def _load(der):
    if len(der) > SIZE_MAX:
        raise ValueError("size")
    certificate = x509.load_der_x509_certificate(der)
    if certificate.version != x509.Version.v3:
        raise ValueError("version")
    if certificate.public_bytes(serialization.Encoding.DER) != der:
        raise ValueError("encoding")
    return certificate


def _point(certificate):
    key = certificate.public_key()
    if not isinstance(key, ec.EllipticCurvePublicKey) or not isinstance(key.curve, ec.SECP256R1):
        raise ValueError("key")
    return key.public_bytes(
        serialization.Encoding.X962, serialization.PublicFormat.CompressedPoint
    )


def _raw(certificate):
    key = certificate.public_key()
    if not isinstance(key, ed25519.Ed25519PublicKey):
        raise ValueError("key")
    return key.public_bytes_raw()


def _signed(certificate, issuer):
    """Whether the issuer's name and key made the certificate."""
    if certificate.issuer != issuer.subject:
        return False
    try:
        issuer.public_key().verify(
            certificate.signature,
            certificate.tbs_certificate_bytes,
            ec.ECDSA(certificate.signature_hash_algorithm),
        )
    except InvalidSignature:
        return False
    return True


def _extension(certificate, kind):
    return certificate.extensions.get_extension_for_class(kind).value


def _is_authority(certificate):
    _point(certificate)
    ca = _extension(certificate, x509.BasicConstraints).ca
    return ca and _extension(certificate, x509.KeyUsage).key_cert_sign and _signed(
        certificate, certificate
    )


def _is_leaf(certificate):
    usage = _extension(certificate, x509.KeyUsage)
    signs = usage.digital_signature and not usage.key_cert_sign
    return signs and not _extension(certificate, x509.BasicConstraints).ca
