#!/usr/bin/python3
"""Updates the PO catalogues from the sources, and reports what is missing or wrong in them.

Needs Debian's python3-polib. See docs/guides/languages.md.
"""

import argparse
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import polib

sys.dont_write_bytecode = True
from message_extraction import Message, messages  # noqa: E402

CATALOGS = Path("Sources/System/CCatalogs/po")
# For each language: the number of plural forms, their rule, and the forms that stand for one
# number only, and so may spell it out.
PLURALS = {
    "ar": (6, "n==0 ? 0 : n==1 ? 1 : n==2 ? 2 : n%100>=3 && n%100<=10 ? 3 : n%100>=11 ? 4 : 5", {0, 1, 2}),
    "es": (2, "n != 1", {0}),
    "hi": (2, "n > 1", set()),
}
PLACEHOLDER = re.compile(r"\{\d+\}")
LINK = re.compile(r"</?a>")

# The names of the files that use each message.
Uses = dict[Message, set[str]]


def extract(root: Path, problems: list[str]) -> dict[str, Uses]:
    """The messages of each domain. A file belongs to the one with its longest prefix in POTFILES."""
    lists = sorted((root / CATALOGS).glob("*/POTFILES"))
    owners = {prefix: path.parent.name for path in lists for prefix in path.read_text().split()}
    domains: dict[str, Uses] = {path.parent.name: {} for path in lists}
    for path in sorted([*root.glob("Sources/**/*.swift"), *root.glob("Sources/**/*.js")]):
        name, code = str(path.relative_to(root)), path.read_text("utf-8")
        if "localized" not in code and "translatable" not in code:
            continue
        prefix = max(filter(name.startswith, owners), key=len, default=None)
        for line, message in messages(code):
            if prefix is None:
                problems.append(f"{name}: add this file or its folder to a POTFILES in {CATALOGS}")
                break
            if message is None:
                problems.append(f"{name}:{line}: a message must be one literal in double quotes")
            else:
                domains[owners[prefix]].setdefault(message, set()).add(path.name)
    for path in sorted((root / CATALOGS).glob("*/stored.txt")):
        for line in path.read_text("utf-8").splitlines():
            if line and not line.startswith("#"):
                domains[path.parent.name][Message(line, context="stored")] = {path.name}
    return domains


def key(entry: polib.POEntry) -> Message:
    return Message(entry.msgid, entry.msgid_plural, entry.msgctxt or "")


def forms(entry: polib.POEntry) -> list[str]:
    return list(entry.msgstr_plural.values()) or [entry.msgstr]


def merged(old: polib.POFile, uses: Uses, language: str, known: dict[Message, polib.POEntry]) -> polib.POFile:
    """A catalogue of exactly the used messages. A new one takes another domain's translation."""
    count, rule, _ = PLURALS[language]
    new = polib.POFile(wrapwidth=0)
    new.header = old.header or "Model-translated. No native speaker or clinician has reviewed it."
    new.metadata = old.metadata | {
        "Project-Id-Version": "Cairn",
        "Language": language,
        "MIME-Version": "1.0",
        "Content-Type": "text/plain; charset=UTF-8",
        "Content-Transfer-Encoding": "8bit",
        "Plural-Forms": f"nplurals={count}; plural=({rule});",
    }
    known = known | {key(entry): entry for entry in old if any(forms(entry))}
    for message, files in uses.items():
        before = known.get(message, polib.POEntry())
        flags = {"python-brace-format"} if PLACEHOLDER.search(message.id + message.plural) else set()
        new.append(
            polib.POEntry(
                msgid=message.id,
                msgid_plural=message.plural,
                msgctxt=message.context or None,
                msgstr=before.msgstr,
                msgstr_plural={i: before.msgstr_plural.get(i, "") for i in range(count) if message.plural},
                occurrences=[(name, "") for name in sorted(files)],
                tcomment=before.tcomment,
                flags=sorted(flags.union(before.flags)),
            )
        )
    return new


def faults(entry: polib.POEntry, language: str) -> Iterator[str]:
    """What is wrong with a translation."""
    count, _, exact = PLURALS[language]
    if not entry.translated() or entry.msgid_plural and len(forms(entry)) != count:
        yield "not translated"
        return
    source = entry.msgid_plural or entry.msgid
    wanted = set(PLACEHOLDER.findall(source))
    for index, text in enumerate(forms(entry)):
        found = set(PLACEHOLDER.findall(text))
        may_omit = 1 if entry.msgid_plural and index in exact else 0
        if found - wanted or len(wanted - found) > may_omit:
            yield "placeholders differ"
        if LINK.findall(text) != LINK.findall(source):
            yield "links differ"
        if language == "ar" and re.search(r"\}[/:.]\{", text):
            yield "two values would swap places, so pass them as one"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("domains", nargs="*", metavar="DOMAIN", help="default: all")
    parser.add_argument("--check", action="store_true", help="change no file")
    parser.add_argument("--root", type=Path, default=Path(__file__).resolve().parent.parent)
    options = parser.parse_args()
    problems: list[str] = []
    domains = extract(options.root, problems)
    if not set(options.domains) <= set(domains):
        parser.error(f"the domains are {', '.join(domains)}")
    for language in PLURALS:
        paths = {name: options.root / CATALOGS / name / f"{language}.po" for name in domains}
        files = {name: polib.pofile(str(path)) for name, path in paths.items() if path.exists()}
        known = {key(entry): entry for file in files.values() for entry in file.translated_entries()}
        for name in options.domains or domains:
            if language not in paths[name].with_name("LINGUAS").read_text().split():
                continue
            file, label = files.get(name, polib.POFile()), f"{name}/{language}.po"
            if not options.check:
                file = merged(file, domains[name], language, known)
                file.save(str(paths[name]))
            entries = [entry for entry in file if not entry.obsolete]
            if {key(e): {place for place, _ in e.occurrences} for e in entries} != domains[name]:
                problems.append(f"{label}: out of date; run Scripts/translations.py")
            for entry in entries:
                problems += [f"{label}: {fault}: {entry.msgid}" for fault in faults(entry, language)]
    for problem in dict.fromkeys(problems):
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
