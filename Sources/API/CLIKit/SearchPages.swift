import ArgumentParser
package import FHIR

/// Prints the pages of a search: line by line as they arrive, or as one Bundle at the end.
package struct SearchPages {
    let isBundle: Bool
    private var total: String?
    private var entries: [JSONValue] = []
    /// Matches, without included resources.
    private var shown = 0
    /// The URLs of included resources, which several pages may repeat.
    private var included: Set<String> = []
    /// What the server says of the search itself.
    private var warnings: [String] = []
    /// The first page's links.
    private var links: [JSONValue]?
    /// The same links without `next`.
    private var ownLinks: [JSONValue] = []
    private var hasNext = false

    package init(isBundle: Bool) { self.isBundle = isBundle }

    /// Adds the next page of the search.
    package mutating func add(_ bundle: JSONView) {
        total = bundle["total"]?.numberText ?? total
        let found = bundle.items("link")
        let own = found.filter { !($0["relation"]?.isString("next") ?? false) }
        hasNext = own.count < found.count
        if links == nil {
            links = found.map(\.jsonValue)
            ownLinks = own.map(\.jsonValue)
        }
        for entry in bundle.items("entry") {
            let isIncluded = entry["search"]?["mode"]?.isString("include") == true
            if isIncluded, let url = entry["fullUrl"]?.string, !included.insert(url).inserted {
                continue
            }
            if isBundle {
                entries.append(entry.jsonValue)
            } else if entry["search"]?["mode"]?.isString("outcome") == true {
                let issues = entry["resource"]?.items("issue") ?? []
                for text in issues.compactMap({ $0["diagnostics"]?.string })
                where !warnings.contains(text) { warnings.append(text) }
            } else if let resource = entry["resource"] {
                Output.line((isIncluded ? "  " : "") + ResourceLine.text(resource))
                if !isIncluded { shown += 1 }
            }
        }
        let isCount = own.contains { $0["url"]?.string?.firstRange(of: "_summary=count") != nil }
        let isEmpty = bundle.items("entry").allSatisfy {
            $0["search"]?["mode"]?.isString("outcome") == true
        }
        if !isBundle, isEmpty, let total, total != "0" || isCount {
            Output.line("\(total) found")
        }
    }

    /// Ends the output: prints the Bundle, or else warnings and omissions on standard error.
    ///
    /// - Parameter isWhole: whether all pages were read.
    package func end(isWhole: Bool) {
        guard isBundle else {
            for text in warnings + [note].compactMap({ $0 }) {
                Output.error(TerminalText.escaped(text) + "\n")
            }
            return
        }
        let bundle = JSONObject([
            "resourceType": "Bundle", "type": "searchset", "total": total.map(JSONValue.number),
            // A bundle of all pages has no `next` link.
            "link": isWhole ? ownLinks : links, "entry": entries,
        ])
        Output.json(bundle.bytes)
    }

    /// The note that more results exist; `nil` if all were shown.
    var note: String? {
        guard hasNext else { return nil }
        return total.map { "\(shown) of \($0) shown; --all shows the rest" }
            ?? "\(shown) shown; --all shows the rest"
    }
}

/// A resource on one line: type and id, a date, a few words.
enum ResourceLine {
    /// Longest description, in characters.
    static let textMax = 80

    static func text(_ resource: JSONView) -> String {
        let type = resource.resourceType ?? "?"
        let id = resource["id"]?.string ?? "?"
        return ["\(type)/\(id)", date(resource), words(resource)].compactMap { $0 }
            .filter { !$0.isEmpty }.joined(separator: "  ")
    }

    private static func date(_ resource: JSONView) -> String? {
        if let date = resource.clinicalDate?.text ?? resource["birthDate"]?.string {
            return String(date.prefix(10))
        }
        // `_elements` may have omitted the date, and `lastUpdated` would be mistaken for it.
        let isSubset = resource["meta"]?["tag"]?.elements.contains {
            $0["code"]?.string == "SUBSETTED"
        }
        guard isSubset != true || resource.resourceType == "Binary" else { return nil }
        return resource["meta"]?["lastUpdated"]?.string.map { String($0.prefix(10)) }
    }

    private static func words(_ resource: JSONView) -> String? {
        let text = resource.displayName ?? resource["description"]?.string
        return text.map { $0.count > textMax ? $0.prefix(textMax) + "…" : $0 }
    }
}
