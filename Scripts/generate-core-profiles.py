#!/usr/bin/env python3
"""Writes the Profiles feature's table of R4's own extensions, profiles and code systems.

Usage: generate-core-profiles.py FOLDER PACKAGE, with the bundles of the FHIR R4 (4.0.1) definitions
and the unpacked folder `package` of hl7.fhir.r4.core.
"""
import json
import pathlib
import sys

OUTPUT = "Sources/Features/FHIR/Profiles/Embedded/Generated/core-profiles.ndjson"
VITAL_SIGNS = (
    "vitalsigns vitalspanel bp bmi bodyheight bodytemp bodyweight headcircum heartrate oxygensat "
    "resprate"
).split()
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
        # R4 binds every component of a vital sign to a few units. HL7's validator only warns.
        if "ucum-vitals-common" in kept["binding"].get("valueSet", ""):
            kept["binding"]["strength"] = "extensible"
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


def codes(value, *more):
    """A ValueSet or CodeSystem with only what decides membership."""
    if isinstance(value, list):
        return [codes(item, *more) for item in value]
    if not isinstance(value, dict):
        return value
    names = (
        "resourceType url version content compose include exclude system valueSet concept code "
        "filter property op value valueCode"
    ).split()
    return {key: codes(item, *more) for key, item in value.items() if key in (*names, *more)}


def packaged(package, pattern):
    return [json.loads(path.read_bytes()) for path in sorted(package.glob(f"{pattern}.json"))]


def main(folder, package):
    lines = {SIMPLE_QUANTITY["url"]: json.dumps(SIMPLE_QUANTITY, separators=(",", ":"))}
    signs = [packaged(package, f"StructureDefinition-{name}")[0] for name in VITAL_SIGNS]
    for profile in resources(folder, "extension-definitions") + signs:
        kept = pick(profile, "resourceType", "url", "version", "type", "context")
        elements = filter(None, map(rules, profile["snapshot"]["element"]))
        kept["snapshot"] = {"element": list(elements)}
        lines[profile["url"]] = json.dumps(kept, separators=(",", ":"))
    # The value sets that these bind, and then the code systems of those.
    for name in ("valuesets-required", "codesystems-required"):
        used = "".join(lines.values()).replace("|4.0.1", "")
        for each in resources(folder, name):
            if f'"{each["url"]}"' in used:
                lines[each["url"]] = json.dumps(codes(each), separators=(",", ":"))
    for each in packaged(package, "ValueSet-ucum-[bv]*") + packaged(package, "ValueSet-age-units"):
        lines[each["url"]] = json.dumps(codes(each), separators=(",", ":"))
    # The code systems that are fixed with R4. Those of terminology.hl7.org have grown since.
    for each in packaged(package, "CodeSystem-*"):
        is_own = each["url"].startswith("http://hl7.org/fhir/") and "/sid/" not in each["url"]
        if is_own and each["content"] == "complete" and each.get("version") == "4.0.1":
            lines[each["url"]] = json.dumps(codes(each, "display"), separators=(",", ":"))
    text = "\n".join(lines[url] for url in sorted(lines))
    output = pathlib.Path(__file__).resolve().parent.parent / OUTPUT
    output.write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*map(pathlib.Path, sys.argv[1:]))
