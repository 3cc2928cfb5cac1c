import FHIR

/// The rules by which segments become resources, and the code maps that they use.
/// docs/reference/configuration.md describes their text form.
package struct MappingTables: Sendable {
    /// What a code becomes: `code`, or `system|code|display`.
    struct Target: Sendable {
        let system: String?
        let code: String
        let display: String?
        /// Of several codes with the same target, the one that stands first is sent.
        let line: Int

        var coding: FHIRValue {
            FHIRValue(texts: ["system": system, "code": code, "display": display])
        }
    }

    private(set) var rules: [String: [MappingRule]] = [:]
    /// By the map's name, then by the HL7 code in capitals.
    private(set) var codes: [String: [String: Target]] = [:]

    /// The table of the DocumentReference for a message that is stored without mapping.
    static let unmapped = "Message"
    /// The resource types of the tables that are not named after one.
    static let types = [
        unmapped: "DocumentReference", "Segments": "DocumentReference", "Problem": "Condition",
        "Referral": "ServiceRequest", "Header": "MessageHeader",
    ]
    /// The pseudo-element whose value stops the message, unless the rule's code map has it.
    static let check = "check"
    /// The target of a code that is known, and says nothing.
    static let nothing = "-"
    /// The pseudo-element by which a later message finds the same resource.
    static let key = "key"
    /// The conversion of an assigning authority to a URI, used like a table.
    static let authority = "authority"
    /// The conversion of an amount and its unit to minutes, used like a table.
    static let minutes = "minutes"
    /// Used like a table: all repetitions become the lines of one text.
    static let lines = "lines"
    /// The limit on tables that apply other tables. Deeper nesting is taken to be a cycle.
    private static let depthMax = 8

    /// The tables that Cairn ships, read at their first use.
    package static let standard: MappingTables = {
        do { return try MappingTables(text: StandardTables.text) } catch {
            preconditionFailure("the built-in HL7 tables are invalid: \(error)")
        }
    }()

    private init(text: String) throws(HL7Error) { try read(text, firstLine: 0) }

    /// The standard tables, with a site's text over them. Its rules for an element replace all
    /// standard rules for that element, and its codes replace the same codes.
    package init(overriding site: String = "") throws(HL7Error) {
        self = .standard
        let known = Set(rules.keys)
        try read(site, firstLine: -site.utf8.count)
        var used = Set<String>()
        for name in rules.keys.sorted() {
            let type = Self.types[name] ?? name
            guard known.contains(name), let layout = TypeLayout(resourceType: type) else {
                continue
            }
            try check(name, layout, depth: 0, &used)
        }
        if let unused = rules.keys.sorted().first(where: {
            !used.contains($0) && !known.contains($0)
        }) {
            throw HL7Error("[\(unused)] is not a standard table, and no rule uses it")
        }
    }

    /// The tables for a sender whose patient numbers belong to an authority unless they name one.
    ///
    /// - Parameter authority: a name as in PID-3.4, an OID or a URI; empty for none.
    package func with(authority: String) -> MappingTables {
        guard !authority.isEmpty, let own = rules["patient-id"],
            let source = try? MappingRule.Source("'" + authority[...]),
            let rule = try? MappingRule(
                "system", isDefault: false, "'' as authority", more: [source])
        else { return self }
        let place = own.firstIndex { $0.sources.first?.name?.hasPrefix("MSH") == true }
        var tables = self
        tables.rules["patient-id"]?.insert(rule, at: place ?? own.count)
        return tables
    }

    func target(_ code: String, in map: String) -> Target? { codes[map]?[code.uppercased()] }

    /// The HL7 code for a FHIR code or URI.
    func source(of code: String?, in map: String) -> String? {
        codes[map]?.filter { $0.value.code == code }.min { $0.value.line < $1.value.line }?.key
    }

    private mutating func read(_ text: String, firstLine: Int) throws(HL7Error) {
        var section = ""
        var replaced = Set<[String]>()
        let lines = text.drop { $0 == "\u{FEFF}" }
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.map(Self.trimmed).enumerated()
        where !line.isEmpty && line.first != "#" {
            if line.first == "[", line.last == "]" {
                section = String(Self.trimmed(line.dropFirst().dropLast()))
                continue
            }
            let sides = line.split(separator: "=", maxSplits: 1).map(Self.trimmed)
            guard sides.count == 2, !section.isEmpty else {
                throw HL7Error("line \(index + 1): expected [TABLE], or NAME = VALUE below one")
            }
            if section.hasPrefix("codes ") {
                let parts = sides[1].split(separator: "|").map { String(Self.trimmed($0)) }
                let target = Target(
                    system: parts.count > 1 ? parts[0] : nil, code: parts.prefix(2).last ?? "",
                    display: parts.dropFirst(2).first, line: firstLine + index)
                for code in sides[0].split(separator: ",").map(Self.trimmed) {
                    codes[String(section.dropFirst(6)), default: [:]][code.uppercased()] = target
                }
                continue
            }
            do {
                let isDefault = sides[0].last == "?"
                let element = Self.trimmed(sides[0].dropLast(isDefault ? 1 : 0))
                let rule = try MappingRule(element, isDefault: isDefault, sides[1])
                if replaced.insert([section] + rule.path).inserted {
                    rules[section]?.removeAll { $0.path == rule.path }
                }
                rules[section, default: []].append(rule)
            } catch {
                throw HL7Error("line \(index + 1): \(error)")
            }
        }
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }

    /// Requires that every rule names an element of FHIR, and tables and code maps that exist.
    private func check(_ name: String, _ layout: TypeLayout, depth: Int, _ used: inout Set<String>)
        throws(HL7Error)
    {
        used.insert(name)
        for rule in rules[name] ?? [] where rule.path != [Self.key] || depth > 0 {
            let place = "[\(name)] \(rule.path.joined(separator: "."))"
            if let map = rule.codes, codes[map] == nil {
                throw HL7Error("\(place): there is no [codes \(map)]")
            }
            if rule.path == [Self.check], depth == 0 { continue }
            guard let type = layout.elements(along: rule.path)?.last?.type else {
                throw HL7Error("\(place): \(layout.name) has no such element")
            }
            if let table = rule.table, ![Self.authority, Self.minutes, Self.lines].contains(table) {
                guard rules[table] != nil, depth < Self.depthMax else {
                    throw HL7Error("\(place): [\(table)] is missing, or uses itself")
                }
                try check(table, type, depth: depth + 1, &used)
            } else if type.form == .complex, let source = rule.sources.first,
                !Conversions.complexTypes.contains(type.name)
            {
                if case .link = source { continue }
                throw HL7Error("\(place): a \(type.name) needs `as TABLE`")
            }
        }
    }
}

extension TypeLayout {
    /// The element of each step of a path; `nil` if there is no such path.
    func elements(along path: [String]) -> [Element]? {
        var steps = [Element]()
        for name in path {
            guard let next = (steps.last?.type ?? self).element(named: name) else { return nil }
            steps.append(next)
        }
        return steps
    }
}
