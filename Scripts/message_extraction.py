"""Finds translatable messages in Swift and JavaScript. Debian's xgettext does not read Swift."""

import re
from collections.abc import Iterator
from typing import NamedTuple

CALL = re.compile(r"\b(localized(?:Text|Plural|In)?|translatable)\(\s*")
NEXT_LITERAL = re.compile(r'\s*,\s*(?:(plural|context):\s*)?(?=")')
ARGUMENT_END = re.compile(r"\s*[,)]")
ESCAPE = re.compile(r"\\(?:u\{(\w+)\}|u(\w{4})|(.))", re.DOTALL)


class Message(NamedTuple):
    """What identifies an entry of a catalogue."""

    id: str
    plural: str = ""
    context: str = ""


def after_interpolation(code: str, at: int) -> int:
    """The position after the parenthesis that closes the one before `at`."""
    while code[at] != ")":
        if code[at] == '"':
            at = literal(code, at)[1]
        else:
            at = after_interpolation(code, at + 1) if code[at] == "(" else at + 1
    return at + 1


def unescaped(escape: re.Match[str]) -> str:
    if escape[3] is None:
        return chr(int(escape[1] or escape[2], 16))
    return {"n": "\n", "t": "\t", "\n": ""}.get(escape[3], escape[3])


def literal(code: str, at: int) -> tuple[str, int]:
    """The string literal at a position, with placeholders for interpolations, and its end."""
    quote = '"""' if code.startswith('"""', at) else '"'
    text, count, at = "", 0, at + len(quote)
    while not code.startswith(quote, at):
        if code.startswith("\\(", at):
            text, count, at = f"{text}{{{count}}}", count + 1, after_interpolation(code, at + 2)
        else:
            end = at + (2 if code[at] == "\\" else 1)
            text, at = text + code[at:end], end
    if quote == '"""':
        _, *lines, indent = text.split("\n")
        text = "\n".join(line.removeprefix(indent) for line in lines)
    return ESCAPE.sub(unescaped, text), at + len(quote)


def message(code: str, call: re.Match[str]) -> Message | None:
    """The message of a call; None unless its arguments are plain literals."""
    if code[call.end()] != '"':
        return None
    first, end = literal(code, call.end())
    found = Message(first)
    more = NEXT_LITERAL.match(code, end)
    if more and (more[1] or call[1] in ("localizedPlural", "localizedIn")):
        second, end = literal(code, more.end())
        if call[1] == "localizedIn":
            found = Message(second, context=first)
        else:
            found = Message(first, **{more[1] or "plural": second})
    return found if ARGUMENT_END.match(code, end) else None


def messages(code: str) -> Iterator[tuple[int, Message | None]]:
    """The line and the message of each call in a source file."""
    for call in CALL.finditer(code):
        before = code[code.rfind("\n", 0, call.start()) + 1 : call.start()].strip()
        is_call = not before.startswith(("//", "/*", "*")) and not before.endswith("func")
        if is_call and not code.startswith("key:", call.end()):
            yield code.count("\n", 0, call.start()) + 1, message(code, call)
