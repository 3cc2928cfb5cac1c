#!/usr/bin/env python3
"""Writes the Profiles feature's table of the extensions and profiles that R4 itself defines.

Usage: generate-core-profiles.py FOLDER, with the bundles of the FHIR R4 (4.0.1) definitions.
"""
import json
import pathlib
import sys

OUTPUT = "Sources/Features/FHIR/Profiles/Embedded/Generated/core-profiles.ndjson"
SIMPLE_QUANTITY = {
    "resourceType": "StructureDefinition",
    "url": "http://hl7.org/fhir/StructureDefinition/SimpleQuantity",
    "version": "4.0.1",
    "type": "Quantity",
    "snapshot": {"element": [{"id": "Quantity.comparator", "max": "0"}]},
}


def pick(source, *prefixes):
    return {key: value for key, value in source.items() if key.startswith(prefixes)}


def rules(element):
    """An element without its prose, and without most of what the base type enforces."""
    kept = pick(element, "fixed", "pattern", "min", "max")
    if kept.get("min") == 0:
        del kept["min"]
    if kept.get("max") == "*" or element["path"].endswith(".id"):
        del kept["max"]
    if element.get("isModifier") and element["path"] == "Extension":
        kept["isModifier"] = True
    if "slicing" in element and not element["path"].endswith(".extension"):
        kept["slicing"] = pick(element["slicing"], "discriminator", "ordered", "rules")
    types = [pick(each, "code", "profile", "targetProfile") for each in element.get("type", [])]
    if kept.get("max") != "0" and ("[x]" in element["path"] or any(len(t) > 1 for t in types)):
        kept["type"] = types
    if element.get("binding", {}).get("strength") in ("required", "extensible"):
        kept["binding"] = pick(element["binding"], "strength", "valueSet")
    constraints = [
        pick(each, "key", "severity", "human", "expression")
        for each in element.get("constraint", [])
        if not each["key"].startswith(("ele-", "ext-", "dom-", "obs-", "qty-"))
    ]
    if constraints:
        kept["constraint"] = constraints
    return {"id": element["id"], **kept} if kept else None


def resources(folder, name):
    bundle = json.loads((folder / f"{name}.json").read_text())
    return [entry["resource"] for entry in bundle["entry"]]


def codes(value):
    """A ValueSet or CodeSystem with only what decides membership."""
    if isinstance(value, list):
        return [codes(item) for item in value]
    if not isinstance(value, dict):
        return value
    names = (
        "resourceType url version content compose include exclude system valueSet concept code "
        "filter property op value valueCode"
    ).split()
    return {key: codes(item) for key, item in value.items() if key in names}


def main(folder):
    lines = {SIMPLE_QUANTITY["url"]: json.dumps(SIMPLE_QUANTITY, separators=(",", ":"))}
    for name in ("extension-definitions", "profiles-vitalsigns"):
        for profile in resources(folder, name):
            kept = pick(profile, "resourceType", "url", "version", "type", "context")
            kept["snapshot"] = {
                "element": list(filter(None, map(rules, profile["snapshot"]["element"])))
            }
            lines[profile["url"]] = json.dumps(kept, separators=(",", ":"))
    # The value sets that these bind, and then the code systems of those.
    for name in ("valuesets-required", "codesystems-required"):
        used = "".join(lines.values()).replace("|4.0.1", "")
        for each in resources(folder, name):
            if f'"{each["url"]}"' in used:
                lines[each["url"]] = json.dumps(codes(each), separators=(",", ":"))
    text = "\n".join(lines[url] for url in sorted(lines))
    output = pathlib.Path(__file__).resolve().parent.parent / OUTPUT
    output.write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]))
