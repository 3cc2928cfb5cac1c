#!/usr/bin/env python3
"""Write the FHIR R4 tables that Sources/Core/FHIR embeds.

Reads the HL7 FHIR R4 (4.0.1) definitions, CC0-1.0, and writes line-based tables to
Sources/Core/FHIR/Embedded/Generated. They are parsed once, at first use.

usage: Scripts/generate-fhir-definitions.py DEFINITIONS_FOLDER
"""

import json
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TARGET = os.path.join(ROOT, "Sources", "Core", "FHIR", "Embedded", "Generated")

# The search parameters that releases up to 0.4.0 indexed: they answer while a node reindexes.
SEARCH_CODES = [
    "identifier", "patient", "subject", "practitioner", "code", "category", "date", "name",
    "birthdate", "gender",
]  # fmt: skip

# The same, of single types.
DIRECTORY_CODES = {
    "CareTeam": ["category", "participant", "status"],
    "Endpoint": ["connection-type", "organization", "payload-type", "status"],
    "Organization": ["active", "endpoint", "partof", "type"],
    "Practitioner": ["active", "family", "given"],
    "PractitionerRole": [
        "active", "location", "organization", "role", "service", "specialty",
    ],
}  # fmt: skip

# Compartment parameters that say whom a resource is about, before those that say who took part.
PRIMARY_COMPARTMENT_CODES = ["patient", "subject", "beneficiary", "individual"]

PRIMITIVES = {
    "boolean", "integer", "string", "decimal", "uri", "url", "canonical", "base64Binary", "instant",
    "date", "dateTime", "time", "code", "oid", "id", "markdown", "unsignedInt", "positiveInt",
    "uuid", "xhtml",
}  # fmt: skip

FHIR_TYPE = "http://hl7.org/fhir/StructureDefinition/structuredefinition-fhir-type"
PROFILE = "http://hl7.org/fhir/StructureDefinition/"
LETTER = {"Element": "E", "BackboneElement": "B", "Resource": "R", "DomainResource": "D"}


def load(folder, name):
    with open(os.path.join(folder, name + ".json"), encoding="utf-8") as file:
        return [entry["resource"] for entry in json.load(file)["entry"]]


class Model:
    """Type name -> (base, [element]); element = (name, min, max, types, content reference)."""

    def __init__(self, definitions):
        self.blocks = {}
        self.order = []
        self.resources = []
        for definition in definitions:
            if definition["kind"] == "primitive-type":
                continue
            if definition["kind"] == "resource" and not definition.get("abstract"):
                self.resources.append(definition["type"])
            self.add(definition)

    def add(self, definition):
        elements = definition["snapshot"]["element"]
        parents = {e["path"].rsplit(".", 1)[0] for e in elements if "." in e["path"]}
        base = definition.get("baseDefinition", "").replace(PROFILE, "")
        self.open(definition["type"], base, definition)
        for element in elements[1:]:
            parent, name = element["path"].rsplit(".", 1)
            if element["max"] == "0":
                continue
            if element["path"] in parents:
                code = element["type"][0]["code"]
                self.open(element["path"], code, None)
                types = ["@" + element["path"]]
            elif "contentReference" in element:
                types = ["@" + element["contentReference"].lstrip("#")]
            else:
                types = [self.type_name(element, t) for t in element["type"]]
            targets = [p.replace(PROFILE, "") for t in element.get("type", [])
                       if t["code"] == "Reference" for p in t.get("targetProfile", [])]
            self.blocks[parent][1].append(
                (name, element["min"], element["max"], types, targets, element.get("binding")))

    def open(self, name, base, definition):
        if name in self.blocks:
            raise SystemExit("two definitions of " + name)
        self.blocks[name] = (base, [])
        self.order.append(name)

    @staticmethod
    def type_name(element, kind):
        if kind["code"].startswith("http://hl7.org/fhirpath/"):
            if element["path"].count(".") == 1 and element["base"]["path"] == "Resource.id":
                return "id"
            for extension in kind.get("extension", []):
                if extension["url"] == FHIR_TYPE:
                    return extension.get("valueUrl") or extension["valueUri"]
            return "string"
        return kind["code"]

    def ancestry(self, name):
        """The nearest of the four base types whose elements `name` inherits."""
        base = self.blocks[name][0]
        if name in LETTER:
            return base
        while base not in LETTER:
            base = self.blocks[base][0]
        return base

    def children(self, block, name):
        """[(json name, type)] of the element `name`, choice expanded; [] where there is none."""
        for element in self.blocks[block][1]:
            if element[0] == name:
                return [(name, element[3][0])]
            if element[0] == name + "[x]":
                return [(name + t[0].upper() + t[1:], t) for t in element[3]]
        return []


class Values:
    """The codes of each required binding, where they can be told in full."""

    def __init__(self, value_sets, code_systems):
        self.value_sets = {v["url"]: v for v in value_sets}
        self.code_systems = {c["url"]: c for c in code_systems}
        self.index = {}
        self.lines = []

    def number(self, binding):
        """The number of the value set in the table, None where its codes are not enumerable."""
        if not binding or binding["strength"] != "required":
            return None
        url = binding["valueSet"].split("|")[0]
        if url not in self.index:
            codes = self.codes(url)
            self.index[url] = None if codes is None else len(self.lines)
            if codes is not None:
                self.lines.append((url, codes))
        return self.index[url]

    def system(self, binding):
        """The one code system of a required binding, "" where there are none or several."""
        number = self.number(binding)
        if number is None or len(self.lines[number][1]) != 1:
            return ""
        return next(iter(self.lines[number][1]))

    def codes(self, url):
        value_set = self.value_sets.get(url)
        if value_set is None:
            return None
        expansion = value_set.get("expansion")
        if expansion is not None:
            flags = {e["url"].rsplit("/", 1)[1] for e in expansion.get("extension", [])}
            if flags & {"valueset-toocostly", "valueset-unclosed"}:
                return None
            codes = {}
            self.collect_expansion(expansion.get("contains", []), codes)
            return codes or None
        return self.composed(value_set["compose"])

    def collect_expansion(self, contains, codes):
        for entry in contains:
            if not entry.get("abstract") and "code" in entry:
                codes.setdefault(entry["system"], []).append(entry["code"])
            self.collect_expansion(entry.get("contains", []), codes)

    def composed(self, compose):
        codes = {}
        if compose.get("exclude"):
            return None
        for include in compose["include"]:
            if "filter" in include or "valueSet" in include:
                return None
            if "concept" in include:
                found = [c["code"] for c in include["concept"]]
            elif include["system"] in self.code_systems:
                found = []
                self.collect_concepts(self.code_systems[include["system"]]["concept"], found)
            else:
                return None
            codes.setdefault(include["system"], []).extend(found)
        return codes or None

    def collect_concepts(self, concepts, found):
        for concept in concepts:
            found.append(concept["code"])
            self.collect_concepts(concept.get("concept", []), found)


def word(text):
    """One word of a line: blanks would split it, and the tables hold none."""
    if re.search(r"\s", text):
        raise SystemExit("a blank inside a word: " + text)
    return text


def type_lines(model, values):
    """T name base-letter, then one line per own element: name min max types [>targets] [!set]."""
    targets_index = {}
    lines = []
    inherited = {b: {e[0] for e in model.blocks[b][1]} for b in LETTER}
    for name in model.order:
        base = model.ancestry(name)
        kind = "*" if name in model.resources else ""
        lines.append("T %s %s%s" % (name, LETTER.get(base, "-"), kind))
        for element, low, high, types, targets, binding in model.blocks[name][1]:
            if element in inherited.get(base, ()):
                continue
            line = "%s %d%s %s" % (element, low, high, ",".join(types))
            if targets and "Resource" not in targets:
                key = ",".join(sorted(set(targets)))
                line += " >%d" % targets_index.setdefault(key, len(targets_index))
            number = values.number(binding)
            if number is not None and types[0] in ("code", "CodeableConcept"):
                line += " !%d" % number
            lines.append(line)
    lists = ["R " + key.replace(",", " ") for key in targets_index]
    return lists + lines


def value_lines(values):
    """V url, then one line per code system: system code code …"""
    lines = []
    for url, systems in values.lines:
        lines.append("V " + word(url))
        for system, codes in systems.items():
            lines.append(" ".join([word(system)] + [word(c) for c in dict.fromkeys(codes)]))
    return lines


def split_union(expression):
    return [part.strip() for part in expression.split("|")]


def parse_part(part, base):
    """One branch of a search expression -> (type, steps, cast, filter)."""
    cast = None
    match = re.fullmatch(r"\((.*) as (\w+)\)", part) or re.fullmatch(r"(.*)\.as\((\w+)\)", part)
    if match:
        part, cast = match.group(1), match.group(2)
    target = ""
    match = re.fullmatch(r"(.*)\.where\(resolve\(\) is (\w+)\)", part)
    if match:
        part, target = match.group(1), match.group(2)
    if not re.fullmatch(r"[A-Za-z]\w*(\.\w+)*", part):
        raise ValueError(part)
    steps = part.split(".")
    if not steps[0][0].isupper():
        steps = [base] + steps
    return steps[0], steps[1:], cast, target


def compile_part(model, values, base, part):
    """[path:type?target=system] for one branch that applies to `base`, [] for another type's."""
    match = re.fullmatch(r"(\(.* as (\w+)\))\.(\w+)", part)
    if match:
        inner, kind, child = match.groups()
        return [f"{path.split(':')[0]}.{rest}" for path in compile_part(model, values, base, inner)
                for rest in compile_part(model, values, kind, child)]
    owner, steps, cast, target = parse_part(part, base)
    if owner != base:
        return []
    frontier = [([], base)]
    for step in steps:
        following = []
        for names, block in frontier:
            block = block.lstrip("@")
            if block not in model.blocks:
                continue
            found = model.children(block, step)
            binding = next((e[5] for e in all_elements(model, block) if e[0] == step), None)
            following += [(names + [name], kind, binding) for name, kind in found]
        if not following:
            raise SystemExit("no element %s in %s" % (step, part))
        bindings = {".".join(f[0]): f[2] for f in following}
        frontier = [(f[0], f[1]) for f in following]
    result = []
    for names, kind in frontier:
        if cast and kind != cast:
            continue
        text = ".".join(names) + ":" + kind
        if target:
            text += "?" + target
        if kind == "code":
            system = values.system(bindings[".".join(names)])
            text += "=" + system if system else ""
        result.append(text)
    return result


def all_elements(model, block):
    return model.blocks[block][1]


def branches(expression: str, base: str) -> list[str]:
    """The branches of a union that apply to one type."""
    return [p for p in split_union(expression) if re.match(rf"\(?{base}\b|[a-z]", p)]


def is_single(model: Model, base: str, paths: list[str]) -> bool:
    """Whether a resource has at most one value: one element, or one choice, that does not repeat."""
    elements = set()
    for path in paths:
        block, names = base, []
        for step in path.split(":")[0].split("."):
            element = next(
                e for e in model.blocks[block][1]
                if step in dict(model.children(block, e[0].replace("[x]", ""))))
            if element[2] != "1":
                return False
            names.append(element[0])
            block = dict(model.children(block, element[0].replace("[x]", "")))[step].lstrip("@")
        elements.add(tuple(names))
    return len(elements) == 1


def value_sources(model: Model, values: Values, base: str, expression: str) -> list[str]:
    """The paths of an expression; `= member expression` where it is more than paths."""
    parts = branches(expression, base)
    try:
        return list(dict.fromkeys(p for part in parts for p in compile_part(model, values, base, part)))
    except ValueError:
        # Without this member of the resource there is no result, and no need to evaluate.
        members = {re.match(rf"\(?{base}\.(\w+)", part).group(1) for part in parts}
        member = members.pop() if len(members) == 1 else "-"
        is_plain = model.children(base, member)[:1] and model.children(base, member)[0][0] == member
        # R4 uses a function that FHIRPath does not have.
        text = re.sub(r"hasExtension(\(.*?\))", r"extension\1.exists()", " | ".join(parts))
        return ["=", member if is_plain else "-", text]


def component_lines(
    model: Model, values: Values, base: str, parameter: dict, simple: dict[str, tuple[str, list[str]]]
) -> tuple[str, list[str]]:
    """The root of a composite, and `P kind code path …` for each component.

    The code is that of the simple parameter with the same values. It is found by the paths, because
    R4 names the wrong one in places. A path that begins with % starts at the resource.
    """
    (root,) = branches(parameter["expression"], base)
    steps = root[len(base) + 1:]
    lines = []
    for component in parameter["component"]:
        paths, relative = [], []
        for part in split_union(component["expression"].replace("DateTime", "dateTime")):
            is_absolute = part.startswith("%resource")
            whole = part.replace("%resource", base) if is_absolute else root + "." + part
            for path in compile_part(model, values, base, whole):
                paths.append(path)
                relative.append("%" + path if is_absolute else path[len(steps):].lstrip("."))
        named = [code for code, (_, own) in simple.items() if set(paths) & set(own)]
        if named:
            code = min(named, key=lambda c: len(simple[c][1]))
        else:
            code = component["definition"].rsplit("/", 1)[1].removeprefix(base + "-")
        lines.append(" ".join(["P", simple[code][0], code] + relative))
    return (steps or "-") + ":Element", lines


def search_lines(model: Model, values: Values, parameters: list[dict]) -> list[str]:
    """S type code kind flags definition targets source …

    A source is a path: JSON names joined by dots, then :datatype. Or `+code`, for a parameter that
    is the union of others. Flags: o for one that 0.4.0 indexed, s for a single value.
    """
    by_type: dict[str, dict[str, dict]] = {}
    for parameter in parameters:
        if "expression" in parameter and not parameter["id"].startswith("example"):
            for base in parameter["base"]:
                by_type.setdefault(base, {})[parameter["code"]] = parameter
    lines = []
    for base, own in sorted(by_type.items()):
        simple = {
            code: (p["type"], value_sources(model, values, base, p["expression"]))
            for code, p in own.items() if p["type"] != "composite" and not code.startswith("combo-")}
        for code, parameter in sorted(own.items()):
            flags, more = "-", []
            if code.startswith("combo-"):
                plain = code.removeprefix("combo-")
                sources = ["+" + plain, "+component-" + plain]
            elif parameter["type"] == "composite":
                root, more = component_lines(model, values, base, parameter, simple)
                sources = [root]
            else:
                sources = simple[code][1]
                flags += "o" if code in SEARCH_CODES + DIRECTORY_CODES.get(base, []) else ""
                flags += "s" if sources[0] != "=" and is_single(model, base, sources) else ""
            targets = parameter.get("target", [])
            narrowed = {s.split("?")[1] for s in sources if "?" in s}
            targets = sorted(narrowed) or (["*"] if len(targets) > 100 else targets)
            lines.append(" ".join(
                ["S", base, code, parameter["type"], flags, parameter["id"], ",".join(targets) or "-"]
                + sources))
            lines += more
    return lines


def membership_lines(definitions: list[dict]) -> list[str]:
    """M compartment type code …: the parameters by which a resource is in a compartment."""
    lines = {
        " ".join(["M", definition["code"], resource["code"]] + resource["param"])
        for definition in definitions if definition["id"] != "example"
        for resource in definition["resource"] if "param" in resource}
    return sorted(lines)


def compartment_lines(model, values, parameters, definitions):
    """C type path …: where the Patient of a resource may stand, the likeliest first.

    R4's compartment leaves out types that have a patient all the same, such as Task and Device:
    theirs is where the search parameter `patient` looks for them.
    """
    by_code = {}
    for parameter in parameters:
        for base in parameter.get("base", []):
            by_code.setdefault((base, parameter["code"]), []).append(parameter)
    compartment = next(d for d in definitions if d["code"] == "Patient")
    listed = {resource["code"]: resource.get("param", []) for resource in compartment["resource"]}
    for base, code in by_code:
        if code == "patient" and not listed.get(base):
            listed[base] = [code]
    lines = []
    for resource, codes in sorted(listed.items()):
        codes = sorted(codes, key=lambda c: c not in PRIMARY_COMPARTMENT_CODES)
        paths = []
        for code in codes:
            for parameter in by_code.get((resource, code), []):
                for part in split_union(parameter["expression"]):
                    for path in compile_part(model, values, resource, part):
                        path = path.split("?")[0]
                        if path.endswith(":Reference") and path not in paths:
                            paths.append(path)
        if paths and resource != "Patient":
            lines.append(" ".join(["C", resource] + paths))
    return lines


def write(name: str, lines: list[str]) -> None:
    path = os.path.join(TARGET, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write("\n".join(lines) + "\n")
    print("%s: %d lines, %d bytes" % (name, len(lines), os.path.getsize(path)))


def main():
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    folder = sys.argv[1]
    structures = load(folder, "profiles-types") + load(folder, "profiles-resources")
    model = Model(structures)
    values = Values(load(folder, "valuesets-required"), load(folder, "codesystems-required"))
    parameters = load(folder, "search-parameters")
    os.makedirs(TARGET, exist_ok=True)
    types = type_lines(model, values)
    search = search_lines(model, values, parameters)
    compartments = load(folder, "compartment-definitions")
    compartment = compartment_lines(model, values, parameters, compartments)
    compartment += membership_lines(compartments)
    write("definitions.txt", types)
    write("value-sets.txt", value_lines(values))
    write("search.txt", search + compartment)


if __name__ == "__main__":
    main()
