#!/usr/bin/env python3
"""Writes the Terminology feature's table of the value sets that R4 binds as required.

Usage: generate-core-terminology.py FOLDER, with the bundles of the FHIR R4 (4.0.1) definitions.
Each line has a resource's type, its URL and its JSON, separated by spaces.
"""
import json
import pathlib
import sys
from typing import Any

OUTPUT = "Sources/Features/FHIR/Terminology/Embedded/Generated/core-terminology.txt"
ELEMENTS = (
    "resourceType url version name title status compose caseSensitive hierarchyMeaning content "
    "property concept"
).split()

Resource = dict[str, Any]


def resources(folder: pathlib.Path, name: str) -> dict[str, Resource]:
    bundle = json.loads((folder / f"{name}.json").read_text())
    return {entry["resource"]["url"]: entry["resource"] for entry in bundle["entry"]}


def without_prose(value: Any) -> Any:
    if isinstance(value, list):
        return [without_prose(item) for item in value]
    if not isinstance(value, dict):
        return value
    prose = ("extension", "description", "definition", "designation")
    return {key: without_prose(item) for key, item in value.items() if key not in prose}


def is_closed(value_set: Resource, sets: dict[str, Resource], systems: dict[str, Resource]) -> bool:
    """Whether all of its codes are known, unlike those of MIME types or currencies."""
    return all(
        ("system" not in part or "concept" in part or part["system"] in systems)
        and all(
            url in sets and is_closed(sets[url], sets, systems) for url in part.get("valueSet", [])
        )
        for part in value_set["compose"]["include"]
    )


def main(folder: pathlib.Path) -> None:
    sets = resources(folder, "valuesets-required")
    systems = {
        url: system
        for url, system in resources(folder, "codesystems-required").items()
        if system["content"] == "complete"
    }
    closed = [each for each in sets.values() if is_closed(each, sets, systems)]
    lines = []
    for resource in closed + list(systems.values()):
        kept = without_prose({key: resource[key] for key in ELEMENTS if key in resource})
        text = json.dumps(kept, separators=(",", ":"))
        lines.append(f"{resource['resourceType']} {resource['url']} {text}")
    output = pathlib.Path(__file__).resolve().parent.parent / OUTPUT
    output.write_text("\n".join(sorted(lines)) + "\n", encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]))
