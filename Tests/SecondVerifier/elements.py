"""Elements of resources and commitments to them: docs/reference/proof-format.md, "Disclosures"."""

import hmac
import json
import re

from messages import Malformed
from trees import domain, node_hash, tagged, u32

BYTES, ELEMENTS = 1, 2
LEAVES_MIN, LEAVES_MAX = 16, 65_536
CONTENT_MAX = 67_108_864
PATH_MAX = 1_024
DEPTH_MAX = 100

_UNIT = r"\\u(?:[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F]|(?![dD][89a-fA-F])[0-9a-fA-F]{2})"
_STRING = rf'"(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|{_UNIT}[0-9a-fA-F]{{2}})*"'
_NUMBER = r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?"
SCALAR = re.compile(rf"{_STRING}|{_NUMBER}|true|false|null")
_TOKEN = re.compile(rf"[ \t\r\n]*({SCALAR.pattern}|[][{{}}:,])")
_NAME = r"[A-Za-z_][A-Za-z0-9_]*"
_NAMED = re.compile(rf'"({_NAME})"')
_PLACE = rf"{_NAME}(?:\[(?:0|[1-9][0-9]{{0,8}})\])*"
PATH = re.compile(rf"{_PLACE}(?:\.{_PLACE})*")


class _Reader:
    """Takes a JSON text apart; Malformed where it is none, or has no elements."""

    def __init__(self, text):
        self.text, self.at, self.lines = text, 0, []

    def token(self):
        match = _TOKEN.match(self.text, self.at)
        if match is None:
            raise Malformed("token")
        self.at = match.end()
        return match[1]

    def name(self, token, names):
        match = _NAMED.fullmatch(token)
        if match is None or match[1] in names or self.token() != ":":
            raise Malformed("name")
        names.add(match[1])
        return match[1]

    def value(self, token, path="", depth=0):
        if token in ("{", "["):
            closing = "}" if token == "{" else "]"
            inner = self.token()
            if depth == DEPTH_MAX:
                raise Malformed("depth")
            if inner != closing:
                self.members(token, inner, closing, path, depth + 1)
                return
            token += closing
        elif not SCALAR.fullmatch(token):
            raise Malformed("value")
        self.lines.append(f"{path}={token}")
        if len(self.lines) > LEAVES_MAX:
            raise Malformed("elements")

    def members(self, opening, token, closing, path, depth):
        names, number = set(), 0
        while True:
            if opening == "{":
                name = self.name(token, names)
                place = f"{path}.{name}" if path else name
                token = self.token()
            else:
                place = f"{path}[{number}]"
                number += 1
            if len(place) > PATH_MAX:
                raise Malformed("path")
            self.value(token, place, depth)
            token = self.token()
            if token == closing:
                return
            if token != ",":
                raise Malformed("comma")
            token = self.token()


def lines_of(content):
    """The lines of a resource; Malformed where it has none."""
    try:
        text = content.decode("utf-8")
    except UnicodeDecodeError:
        raise Malformed("text") from None
    if len(content) > CONTENT_MAX:
        raise Malformed("size")
    reader = _Reader(text)
    reader.value(reader.token())
    if text[reader.at :].strip(" \t\r\n"):
        raise Malformed("more")
    kinds = [line for line in reader.lines if line.startswith('resourceType="')]
    if not kinds or json.loads(kinds[0].partition("=")[2]) == "Binary":
        raise Malformed("resource")
    return reader.lines


def leaf(line, salt):
    return tagged("element", salt, line.encode())


def root_over(lines, secret):
    """The root of the tree over a resource's lines."""
    size = LEAVES_MIN
    while size < len(lines):
        size *= 2
    salts = [tagged("element-salt", secret, u32(number)) for number in range(size)]
    level = [leaf(line, salt) for line, salt in zip(lines, salts)]
    level = sorted(level + salts[len(lines) :])
    while len(level) > 1:
        level = [node_hash(*level[at : at + 2]) for at in range(0, len(level), 2)]
    return level[0]


def value_of(whole, root):
    """The commitment to a content with that keyed hash, and elements with that root."""
    return tagged("commitment-elements", whole, root)


def opens(commitment, content, secret):
    """Whether a commitment is to that content under that secret."""
    whole = hmac.digest(secret, domain("commitment") + content, "sha256")
    if commitment.scheme == BYTES:
        return commitment.value == whole
    try:
        return commitment.value == value_of(whole, root_over(lines_of(content), secret))
    except Malformed:
        return False
