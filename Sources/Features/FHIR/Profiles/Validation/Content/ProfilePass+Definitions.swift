import CairnKit
import Terminology

/// Questionnaires, search parameters, operations and measures.
extension ProfilePass {
    func check(questionnaire node: FHIRPathNode) {
        let items = node.nested("item")
        let ids = Set(items.map { $0["linkId"] })
        for item in items {
            let conditions = item.children("enableWhen")
            // R4's expression for que-12 starts at three.
            if conditions.count == 2, item["enableBehavior"] == nil {
                fail(item, "Several enableWhen require an enableBehavior (que-12)", .invariant)
            }
            guard !conditions.isEmpty else { continue }
            let own = Set(([item] + item.nested("item")).map { $0["linkId"] })
            for one in conditions
            where !ids.contains(one["question"]) || own.contains(one["question"]) {
                fail(one, "The question must be the linkId of an item outside this one")
            }
        }
    }

    func check(searchParameter node: FHIRPathNode) {
        if node["type"] == "composite", node.children("component").count < 2 {
            fail(node, "A composite parameter needs at least two components")
        }
        for text in node.children("expression") {
            check(expression: text, on: node.json?.strings("base") ?? [])
        }
        checkType(of: node, definedBy: node["derivedFrom"])
    }

    /// A search parameter has the type of the one that it names.
    func checkType(of node: FHIRPathNode, definedBy url: String?) {
        guard let url else { return }
        // Most of R4's own have the id TYPE-CODE.
        let parts = Canonical(url).url.trimmingPrefix("http://hl7.org/fhir/SearchParameter/")
            .split(separator: "-", maxSplits: 1).map(String.init)
        let standard = SearchParameters.standard.parameter(parts.last ?? "", of: parts.first ?? "")
        guard let type = find("SearchParameter", url)?["type"]?.string ?? standard?.kind.rawValue,
            type != node["type"]
        else { return }
        fail(node, "The type must be \(type), as in \(url.prefix(200))")
    }

    /// Its parameters must agree with the profiles of its input and output.
    func check(operation node: FHIRPathNode) {
        for parameter in node.children("parameter") {
            guard let url = node["\(parameter["use"] ?? "")putProfile"],
                let slices = library.profile(Profile.Link(canonical: url))?.root.children[
                    "parameter"]?.slices,
                let slice = slices.first(where: {
                    $0.children["name"].flatMap { $0.fixed ?? $0.pattern }?.string
                        == parameter["name"]
                })
            else { continue }
            if parameter.json?["min"]?.integer != slice.min
                || Int(parameter["max"] ?? "") ?? .max != slice.max
            {
                report(
                    .invalid, at: parameter.location, "The cardinality differs from the profile's",
                    slice)
            }
            let listed = parameter.json?.coreExtensions("operationdefinition-allowed-type") ?? []
            guard let type = parameter["type"], !listed.isEmpty || FHIRPathNode.isType(type) else {
                continue
            }
            let allowed = listed.isEmpty ? [type] : listed
            for rule in ["value", "resource"].compactMap({ slice.children[$0] }) where rule.max > 0
            {
                for one in rule.types
                where !allowed.contains(where: { BaseElement.isType(one.code, kindOf: $0) }) {
                    report(
                        .invalid, at: parameter.location, "Only the profile allows \(one.code)",
                        slice)
                }
            }
        }
    }

    /// A criterion that names a CQL definition needs a library that has it.
    func check(measure node: FHIRPathNode) {
        let sources = definitions(of: node).compactMap { library in
            library.items("content").first { $0["contentType"]?.string == "text/cql" }?["data"]?
                .binary
        }
        guard sources.count == node.children("library").count else { return }
        for one in node.all("group", "population", "criteria")
            + node.all("group", "stratifier", "criteria")
        {
            guard one["language"]?.hasPrefix("text/cql") == true,
                let name = one["expression"]?.split(separator: ".").last,
                one["language"] != "text/cql" || name.allSatisfy({ $0.isLetter || $0.isNumber }),
                one["language"]?.hasSuffix("expression") == false
            else { continue }
            descend(at: one) {
                if sources.contains(where: { $0.firstRange(of: name.utf8) != nil }) { return }
                fail(one, "No library of the Measure defines this name")
            }
        }
    }

    func check(report node: FHIRPathNode) {
        for list in node.all("group", "population", "subjectResults")
        where node["type"] != "subject-list" {
            fail(list, "Only a report of the type subject-list has subjectResults")
        }
        guard let measure = definitions(of: node).first else { return }
        func counterpart(of part: FHIRPathNode, in parent: JSONView) -> JSONView? {
            func codes(_ json: JSONView?) -> [JSONView] {
                json?.items("code").flatMap { $0.items("coding") + $0.items("text") } ?? []
            }
            let defined = parent.items(part.name)
            let own = codes(part.json)
            let found =
                defined.first { one in
                    codes(one).contains { code in own.contains(where: code.isSame) }
                }
                ?? defined.first { part["id"] != nil && $0["id"]?.string == part["id"] }
            if let found { return found }
            if defined.count == 1, own.isEmpty || codes(defined[0]).isEmpty { return defined[0] }
            fail(part, "The Measure has no \(part.name) with this code or id")
            return nil
        }
        for score in node.all("group", "measureScore")
        where measure["scoring"]?.hasCode(["cohort"]) == true {
            fail(score, "A cohort measure has no score")
        }
        let isProportion = measure["scoring"]?.hasCode(["proportion"]) == true
        for score in node.all("group", "measureScore")
        where isProportion && score["unit"] ?? score["code"] == nil {
            if !(0...1).contains(score.json?["value"]?.double ?? 0) {
                fail(score, "A proportion without a unit must be between 0 and 1", .value)
            }
        }
        for group in node.children("group") {
            descend(at: group) {
                guard let defined = counterpart(of: group, in: measure) else { return }
                for part in group.children("population") + group.children("stratifier") {
                    descend(at: part) {
                        guard let stratifier = counterpart(of: part, in: defined) else { return }
                        for one in part.all("stratum", "component") {
                            descend(at: one) { _ = counterpart(of: one, in: stratifier) }
                        }
                    }
                }
            }
        }
    }
}
