#!/usr/bin/env python3
"""Write the table of R4's summary and modifier elements, which `_summary` and `_elements` use.

usage: Scripts/generate-summary-table.py DEFINITIONS_FOLDER

DEFINITIONS_FOLDER holds profiles-types.json and profiles-resources.json of FHIR R4 (4.0.1).
ElementFlags.swift describes the line format.
"""

import json
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TARGET = ROOT / "Sources/Core/FHIR/Embedded/Generated/summary.txt"


def flagged_elements(folder: Path) -> dict[str, list[str]]:
    """The words of each type and backbone element, inherited elements included."""
    words: dict[str, list[str]] = {}
    for name in ("profiles-types.json", "profiles-resources.json"):
        for entry in json.loads((folder / name).read_text(encoding="utf-8"))["entry"]:
            definition = entry["resource"]
            is_profile = definition.get("derivation") == "constraint"
            if is_profile or definition["kind"] in ("logical", "primitive-type"):
                continue
            for element in definition["snapshot"]["element"][1:]:
                owner, child = element["path"].removesuffix("[x]").rsplit(".", 1)
                if element.get("isModifier"):
                    words.setdefault(owner, []).append("?" + child)
                elif element.get("isSummary"):
                    words.setdefault(owner, []).append(child)
    return words


def main() -> None:
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    words = flagged_elements(Path(sys.argv[1]))
    lines = [" ".join([owner, *words[owner]]) for owner in sorted(words)]
    TARGET.write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
