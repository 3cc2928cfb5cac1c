"""Parts of resources with their proof: docs/reference/proof-format.md, "Disclosures"."""

import re
from types import SimpleNamespace

import elements
from messages import Malformed, decode
from parsing import parse_transaction, parse_writes
from refusals import Refused
from trees import node_hash, sha256

MAGIC = b"cairn-disclosure-1\n"
PROOF_MAGIC = len(b"cairn-proof-1\n")
DAMAGED = "disclosure-damaged"


def expect(condition, reason):
    if not condition:
        raise Refused(reason, reason)


def is_power(number):
    return number > 0 and number & (number - 1) == 0


def read_file(data):
    expect(len(MAGIC) + 32 < len(data) <= 268_435_456, DAMAGED)
    expect(sha256(data[:-32]) == data[-32:], DAMAGED)
    try:
        disclosure = decode("Disclosure", data[len(MAGIC) : -32])
    except Malformed:
        raise Refused("encoding", DAMAGED) from None
    fits = elements.LEAVES_MIN <= disclosure.size <= elements.LEAVES_MAX
    expect(fits and is_power(disclosure.size) and len(disclosure.whole) == 32, DAMAGED)
    return disclosure, [read_piece(piece) for piece in disclosure.pieces]


def read_piece(piece):
    """A piece with its hash."""
    if piece.element:
        expect(len(piece.salt) == 32 and not piece.hash and not piece.leaves, DAMAGED)
        found = elements.leaf(piece.element, piece.salt)
        return SimpleNamespace(place=piece.place, leaves=1, hash=found, shows=True)
    expect(len(piece.hash) == 32 and not piece.salt, DAMAGED)
    expect(is_power(piece.leaves) and piece.leaves <= elements.LEAVES_MAX, DAMAGED)
    return SimpleNamespace(place=piece.place, leaves=piece.leaves, hash=piece.hash, shows=False)


def join(pieces, size):
    """The root of the tree that lies in pieces."""
    places = [piece.place for piece in pieces]
    expect(places == sorted(places), "element-disordered")
    end = 0
    for piece in pieces:
        expect(piece.place <= end, "element-missing")
        expect(piece.place == end, "element-added")
        end += piece.leaves
    expect(end >= size, "element-missing")
    expect(end == size, "element-added")
    joined = []
    for piece in pieces:
        joined.append((piece.leaves, piece.hash, piece.shows))
        while len(joined) > 1 and joined[-2][0] == joined[-1][0]:
            right, left = joined.pop(), joined.pop()
            expect(left[2] or right[2], DAMAGED)
            joined.append((2 * left[0], node_hash(left[1], right[1]), True))
    expect(len(joined) == 1, DAMAGED)
    return joined[0][1]


def element_of(line):
    """The steps of a path, names and numbers, and the value."""
    path, _, value = line.partition("=")
    expect(len(path) <= elements.PATH_MAX and elements.PATH.fullmatch(path), "element-malformed")
    steps = [int(step) if step.isdigit() else step for step in re.findall(r"\w+", path)]
    is_empty = value in ("{}", "[]")
    fits = is_empty or elements.SCALAR.fullmatch(value)
    expect(fits and len(steps) + is_empty <= elements.DEPTH_MAX, "element-malformed")
    return steps, value


def resource_of(shown):
    """Nested dictionaries, by names in objects and by numbers in arrays; values are texts."""
    root = {}
    for steps, value in shown:
        place = root
        for step, following in zip(steps, steps[1:] + [None]):
            fits = isinstance(place, dict) and type(next(iter(place), step)) is type(step)
            expect(fits and (following is not None or step not in place), "element-contradicts")
            place = place.setdefault(step, value if following is None else {})
    return root


def is_array(place):
    return isinstance(place, dict) and isinstance(next(iter(place), None), int)


def text_of(place, pair=None):
    """The resource as JSON."""
    if isinstance(place, str):
        return place
    if is_array(place):
        numbers = sorted(set(place) | (set(pair) if is_array(pair) else set()))
        return "[" + ",".join(text_of(place.get(number, "null")) for number in numbers) + "]"
    members = []
    for name in sorted(place, key=lambda name: (name != "resourceType", name)):
        pair = place.get(name[1:] if name.startswith("_") else f"_{name}")
        members.append(f'"{name}":{text_of(place[name], pair)}')
    return "{" + ",".join(members) + "}"


def verify(data, verify_proof):
    """What a disclosure says; Refused with the first reason why it does not hold."""
    disclosure, pieces = read_file(data)
    expect(not disclosure.proof.startswith(MAGIC), "damaged")
    said = verify_proof(disclosure.proof)
    expect("record" in said, "not-by-elements")
    proof = decode("Proof", disclosure.proof[PROOF_MAGIC:-32])
    commitment = parse_writes(parse_transaction(proof.subject.transaction))[proof.write].commitment
    expect(commitment.scheme == elements.ELEMENTS, "not-by-elements")
    shown = [element_of(piece.element) for piece in disclosure.pieces if piece.element]
    value = elements.value_of(disclosure.whole, join(pieces, disclosure.size))
    expect(value == commitment.value, "element-altered")
    resource = resource_of(shown)
    expect("resourceType" in resource, "resource-type-hidden")
    return said | {"elements_max": disclosure.size, "resource": text_of(resource)}
