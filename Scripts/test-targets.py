#!/usr/bin/env python3
"""Prints the test targets that have tests whose names match a filter, and on a second line the
filter to run them with.

A test's name is TARGET.SUITE/FUNCTION(...). An alternative that is a target's name selects that
target alone, although the name may also be part of another target's suite.

usage: Scripts/test-targets.py REGEX
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

TESTS: Path = Path(__file__).parent.parent / "Tests"
DECLARATION: re.Pattern[str] = re.compile(
    r"^(?:@Suite.*?\s)?(?:final )?(?:struct|class|enum|extension) (\w+)|\bfunc (\w+)", re.MULTILINE
)


def test_files() -> dict[str, list[Path]]:
    """The files with tests, by their target."""
    files: dict[str, list[Path]] = {}
    for path in sorted(TESTS.rglob("*.swift")):
        target = next((part for part in path.relative_to(TESTS).parts if part.endswith("Tests")), None)
        if target is not None and "@Test" in path.read_text("utf-8"):
            files.setdefault(target, []).append(path)
    return files


def names(target: str, path: Path) -> Iterator[str]:
    """The names of a file's functions, as a filter sees those of its tests."""
    suite = ""
    for type_name, function in DECLARATION.findall(path.read_text("utf-8")):
        suite = type_name or suite
        if function:
            yield f"{target}.{suite}/{function}()"


def main(pattern: str) -> int:
    files = test_files()
    anchored = "|".join(rf"^{part}\." if part in files else part for part in pattern.split("|"))
    # Within parentheses, an alternative is only a part of a name.
    pattern = pattern if "(" in pattern else anchored
    try:
        wanted = re.compile(pattern)
    except re.error as error:
        print(f"error: TEST_FILTER is no regular expression: {error}", file=sys.stderr)
        return 2
    targets = [
        target for target, paths in files.items()
        if any(wanted.search(name) for path in paths for name in names(target, path))
    ]
    if not targets:
        print(f"error: no test's name matches {pattern}", file=sys.stderr)
        print("hint: name a folder, suite or test below Tests, such as ReleasesTests", file=sys.stderr)
        return 2
    print(" ".join(targets))
    print(pattern)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
