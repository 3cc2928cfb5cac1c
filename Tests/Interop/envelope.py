#!/usr/bin/env python3
"""Seals files to people and opens them, written from docs/reference/file-formats.md: another device than Cairn's.

usage: envelope.py card WALLET OUT x-wing|x25519
       envelope.py seal FILE OUT CARD...
       envelope.py open FILE OUT WALLET

WALLET has no passphrase. Needs `cryptography` 48 or later (Scripts/verifier-python.sh).
"""
import base64
import hashlib
import hmac
import os
import pathlib
import sys

from cryptography.hazmat.primitives import hashes, hpke
from cryptography.hazmat.primitives.asymmetric import ed25519, mlkem, x25519
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

MAGIC = b"cairn-envelope-1\n"
CHUNK = 64 * 1024
ENVELOPE = b"cairn/v1/envelope\0"
CARD = b"cairn/v1/card\0"
# By its number: name, KEM, bytes of an encapsulated key.
SUITES = {1: ("x-wing", hpke.KEM.MLKEM768_X25519, 1120), 2: ("x25519", hpke.KEM.X25519, 32)}


def text(value):
    return base64.urlsafe_b64decode(value + "=" * (-len(value) % 4))


def untext(value):
    return base64.urlsafe_b64encode(value).decode().rstrip("=")


def lines(path):
    """The lines of a card or a wallet by their names; of several the first."""
    found = {}
    for line in pathlib.Path(path).read_text().splitlines():
        name, _, value = line.partition(" ")
        found.setdefault(name, value)
    return found


def derive(key, info, salt=None):
    return HKDF(hashes.SHA256(), 32, salt, info).derive(key)


def suite(number):
    return hpke.Suite(SUITES[number][1], hpke.KDF.HKDF_SHA256, hpke.AEAD.AES_256_GCM)


def public_key(number, raw):
    if number == 2:
        return x25519.X25519PublicKey.from_public_bytes(raw)
    return hpke.MLKEM768X25519PublicKey(
        mlkem.MLKEM768PublicKey.from_public_bytes(raw[:1184]),
        x25519.X25519PublicKey.from_public_bytes(raw[1184:]))


def private_keys(number, seed):
    """From the 32 bytes of the wallet's Ed25519 key: X25519, or ML-KEM-768 and X25519."""
    secret = derive(seed, b"cairn/v1/person-sealing-key\0" + bytes([number]))
    if number == 2:
        return [x25519.X25519PrivateKey.from_private_bytes(secret)]
    parts = hashlib.shake_256(secret).digest(96)
    return [mlkem.MLKEM768PrivateKey.from_seed_bytes(parts[:64]),
            x25519.X25519PrivateKey.from_private_bytes(parts[64:])]  # fmt: skip


def private_key(number, seed):
    keys = private_keys(number, seed)
    return keys[0] if number == 2 else hpke.MLKEM768X25519PrivateKey(*keys)


def info(owner):
    return ENVELOPE + bytes.fromhex(owner["network"]) + bytes.fromhex(owner["person"])


def card(wallet, number):
    """A card's text."""
    seed = text(wallet["secret"])[:32]
    raw = b"".join(key.public_key().public_bytes_raw() for key in private_keys(number, seed))
    before = "".join(line + "\n" for line in (
        "-----BEGIN CAIRN CARD-----", "version 1", f"network {wallet['network']}",
        f"person {wallet['person']}", f"label {wallet['label']}",
        f"sealing {SUITES[number][0]} {untext(raw)}", f"key {wallet['key']}"))  # fmt: skip
    own = ed25519.Ed25519PrivateKey.from_private_bytes(seed)
    before += f"signature {untext(own.sign(CARD + before.encode()))}\n"
    digest = hashlib.sha256(before.encode()).hexdigest()
    return f"{before}digest {digest}\n-----END CAIRN CARD-----\n"


def check(path):
    """A card whose signature holds."""
    before, _, after = pathlib.Path(path).read_text().partition("signature ")
    found = lines(path)
    scheme, key = found["key"].split()
    assert scheme == "ed25519"
    ed25519.Ed25519PublicKey.from_public_bytes(text(key)).verify(
        text(after.splitlines()[0]), CARD + before.encode())
    return found


def seal(content, cards):
    key = os.urandom(32)
    head = MAGIC + len(content).to_bytes(8, "big") + bytes([len(cards)])
    for card in cards:
        name, raw = card["sealing"].split()
        number = next(number for number, suite in SUITES.items() if suite[0] == name)
        sealed = suite(number).encrypt(key, public_key(number, text(raw)), info=info(card))
        head += bytes([number]) + sealed
    code = hmac.digest(derive(key, ENVELOPE + b"head"), head, "sha256")
    cipher = AESGCM(derive(key, ENVELOPE + b"content", salt=code))
    chunks = [content[at : at + CHUNK] for at in range(0, len(content), CHUNK)] or [b""]
    return head + code + b"".join(
        cipher.encrypt(number.to_bytes(12, "big"), chunk, None)
        for number, chunk in enumerate(chunks))


def open_envelope(sealed, wallet):
    assert sealed.startswith(MAGIC)
    at = len(MAGIC) + 9
    size, key = int.from_bytes(sealed[len(MAGIC) : at - 1], "big"), None
    for _ in range(sealed[at - 1]):
        number, end = sealed[at], at + 1 + SUITES[sealed[at]][2] + 48
        try:
            key = key or suite(number).decrypt(
                sealed[at + 1 : end], private_key(number, text(wallet["secret"])[:32]),
                info=info(wallet))
        except Exception:  # sealed to somebody else
            pass
        at = end
    if key is None:
        sys.exit("not sealed to this wallet")
    code, at = sealed[at : at + 32], at + 32
    expected = hmac.digest(derive(key, ENVELOPE + b"head"), sealed[: at - 32], "sha256")
    assert hmac.compare_digest(code, expected)
    cipher = AESGCM(derive(key, ENVELOPE + b"content", salt=code))
    content = b"".join(
        cipher.decrypt(number.to_bytes(12, "big"), sealed[place : place + CHUNK + 16], None)
        for number, place in enumerate(range(at, len(sealed), CHUNK + 16)))
    assert len(content) == size
    return content


if __name__ == "__main__":
    if len(sys.argv) < 5 or sys.argv[1] not in ("card", "seal", "open"):
        sys.exit(__doc__)
    if sys.argv[1] == "card":
        chosen = next(number for number, suite in SUITES.items() if suite[0] == sys.argv[4])
        pathlib.Path(sys.argv[3]).write_text(card(lines(sys.argv[2]), chosen))
        sys.exit()
    source, out = pathlib.Path(sys.argv[2]).read_bytes(), pathlib.Path(sys.argv[3])
    if sys.argv[1] == "seal":
        out.write_bytes(seal(source, [check(path) for path in sys.argv[4:]]))
    else:
        out.write_bytes(open_envelope(source, lines(sys.argv[4])))
