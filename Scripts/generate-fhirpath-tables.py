#!/usr/bin/env python3
"""Write the tables that Sources/Core/FHIRPath embeds: the R4 type model and the UCUM units.

usage: Scripts/generate-fhirpath-tables.py DEFINITIONS_FOLDER UCUM_ESSENCE_XML

DEFINITIONS_FOLDER holds profiles-types.json and profiles-resources.json of FHIR R4 (4.0.1).
TypeModel.swift and UnitTable.swift describe the line formats.
"""

import json
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

Json = dict[str, Any]

TARGET = Path(__file__).resolve().parent.parent / "Sources/Core/FHIRPath/Embedded/Generated"
FHIR_TYPE = "http://hl7.org/fhir/StructureDefinition/structuredefinition-fhir-type"

# Invariants whose published expression contradicts their description: key -> (old, new).
CORRECTIONS = {
    # The status code is `noshow`.
    "app-4": ("'no-show'", "'noshow'"),
    # `when` repeats, and `in` takes one item.
    "tim-9": (
        "(when in ('C' | 'CM' | 'CD' | 'CV')).not()",
        "when.intersect('C' | 'CM' | 'CD' | 'CV').empty()",
    ),
}

# The only rule of the SimpleQuantity profile, which elements name beside their type.
SIMPLE_QUANTITY: Json = {
    "key": "sqty-1",
    "severity": "error",
    "human": "A SimpleQuantity has no comparator",
    "expression": "comparator.empty()",
}


@dataclass
class Block:
    """A type or backbone element, with the lines of what it does not inherit."""

    base: str
    kind: str
    lines: list[str] = field(default_factory=list)


def invariant_lines(constraints: list[Json], element: str) -> list[str]:
    lines = []
    for constraint in constraints:
        key, expression = constraint["key"], constraint["expression"]
        if key in CORRECTIONS:
            old, new = CORRECTIONS[key]
            if old not in expression:
                raise SystemExit(f"the correction of {key} no longer applies")
            expression = expression.replace(old, new)
        # These patterns describe the whole value, but have no anchors.
        if expression.startswith(("name.matches(", "path.matches(")):
            expression = expression.replace("matches(", "matchesFull(", 1)
        words = ["!", key, constraint["severity"], element, expression, constraint["human"]]
        lines.append("\t".join(" ".join(word.split()) for word in words))
    return lines


def type_names(element: Json) -> list[str]:
    if "contentReference" in element:
        return [element["contentReference"].lstrip("#")]
    if element["base"]["path"] == "Resource.id":
        return ["id"]
    names = []
    for kind in element["type"]:
        name = kind["code"]
        if name.startswith("http://hl7.org/fhirpath/"):
            named = [e for e in kind.get("extension", []) if e["url"] == FHIR_TYPE]
            name = named[0].get("valueUrl") or named[0]["valueUri"] if named else "string"
        names.append(name)
    return names


def own_constraints(element: Json, inherited: set[str]) -> list[Json]:
    constraints = [c for c in element.get("constraint", []) if c["key"] not in inherited]
    profiles = [p for kind in element.get("type", []) for p in kind.get("profile", [])]
    if any(profile.endswith("/SimpleQuantity") for profile in profiles):
        constraints.append(SIMPLE_QUANTITY)
    return constraints


def add_blocks(definition: Json, definitions: dict[str, Json], blocks: dict[str, Block]) -> None:
    name = definition["type"]
    base = definition.get("baseDefinition", "-").rsplit("/", 1)[-1]
    root, *elements = definition["snapshot"]["element"]
    inherited: set[str] = set()
    if base != "-":
        base_root = definitions[base]["snapshot"]["element"][0]
        inherited = {c["key"] for c in base_root.get("constraint", [])}
    blocks[name] = Block(base, definition["kind"].split("-")[0])
    if definition["kind"] == "primitive-type":
        return
    blocks[name].lines += invariant_lines(own_constraints(root, inherited), "-")
    parents = {element["path"].rsplit(".", 1)[0] for element in elements}
    for element in elements:
        path = element["path"]
        if element["base"]["path"].split(".")[0] != name:
            continue
        parent, child = path.rsplit(".", 1)
        types = type_names(element)
        constraints = own_constraints(element, {"ele-1", "ext-1"})
        if path in parents:
            blocks[path] = Block(types[0], "backbone", invariant_lines(constraints, "-"))
            types = [path]
        else:
            blocks[parent].lines += invariant_lines(constraints, child.removesuffix("[x]"))
        repeats = "" if element["max"] == "1" else "*"
        blocks[parent].lines.append("\t".join([child + repeats] + types))


def model_lines(folder: Path) -> list[str]:
    definitions: dict[str, Json] = {}
    for name in ("profiles-types.json", "profiles-resources.json"):
        for entry in json.loads((folder / name).read_text(encoding="utf-8"))["entry"]:
            resource = entry["resource"]
            if resource["kind"] != "logical" and resource.get("derivation") != "constraint":
                definitions[resource["type"]] = resource
    blocks: dict[str, Block] = {}
    for definition in definitions.values():
        add_blocks(definition, definitions, blocks)

    def depth(name: str) -> int:
        return 0 if name == "-" else 1 + depth(blocks[name].base)

    lines = []
    for name in sorted(blocks, key=depth):
        block = blocks[name]
        lines += ["\t".join(["=", name, block.base, block.kind])] + block.lines
    return lines


def unit_lines(essence: Path) -> list[str]:
    lines = []
    for entry in ElementTree.parse(essence).getroot():
        tag, code = entry.tag.split("}")[1], entry.attrib["Code"]
        value = entry.find("{*}value")
        metric = "metric" if entry.get("isMetric", "yes") == "yes" else "plain"
        if value is None:
            lines.append(f"{code} {metric}")
        elif tag == "prefix":
            lines.append(f"{code} prefix {value.attrib['value']}")
        elif entry.get("isSpecial") or (entry.get("isArbitrary") and value.get("Unit") == "1"):
            lines.append(f"{code} {metric}")
        else:
            lines.append(f"{code} {metric} {value.attrib['value']} {value.attrib['Unit']}")
    return lines


def write(name: str, lines: list[str]) -> None:
    (TARGET / name).write_text("\n".join(lines) + "\n", encoding="utf-8")


def main() -> None:
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    model, units = model_lines(Path(sys.argv[1])), unit_lines(Path(sys.argv[2]))
    write("model.txt", model)
    write("units.txt", units)


if __name__ == "__main__":
    main()
