import Foundation

/// What is wrong with a formulary's file.
struct FormularyFault: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

/// Reads the format of docs/guides/formulary.md. A name is declared before it is used.
extension DrugKnowledge {
    /// Room for a national formulary.
    static let fileBytesMax = 4 << 20

    private static let fieldCounts: [String: ClosedRange<Int>] = [
        "formulary": 1...1, "class": 1...2, "group": 1...2, "medicine": 1...2, "product": 2...2,
        "allergen": 1...1, "unlisted": 1...1, "cross": 4...4, "interaction": 4...4, "dose": 4...4,
        "high-risk": 1...1, "local": 1...1, "long-acting": 1...1,
    ]

    init(file: [UInt8]) throws {
        guard let text = String(validating: file, as: UTF8.self), !file.contains(0) else {
            throw FormularyFault("the file is not UTF-8 text")
        }
        let lines = text.drop { $0 == "\u{FEFF}" }.split(
            omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var hasEnded = false
        for (place, line) in lines.enumerated() {
            let fields = Self.split(line, at: "|")
            if fields == [""] || fields[0].hasPrefix("#") { continue }
            hasEnded = fields == ["end"]
            do {
                if !hasEnded { try add(fields[0], Array(fields.dropFirst())) }
            } catch { throw FormularyFault("line \(place + 1): \(error)") }
        }
        guard !label.isEmpty, ingredientCount > 0 else {
            throw FormularyFault("expected a line \"formulary | LABEL\" and at least one medicine")
        }
        // A file that was cut short would lose its last rules unnoticed.
        guard hasEnded else {
            throw FormularyFault("the last line must be \"end\"; is the file complete?")
        }
    }

    static func split(_ text: some StringProtocol, at separator: Character = ",") -> [String] {
        text.split(separator: separator, omittingEmptySubsequences: false).map {
            $0.trimmingCharacters(in: .whitespaces)
        }
    }

    private mutating func add(_ kind: String, _ fields: [String]) throws {
        guard let counts = Self.fieldCounts[kind] else {
            let kinds = Self.fieldCounts.keys.sorted().joined(separator: ", ")
            throw FormularyFault("unknown entry \(kind.quoted); expected one of \(kinds)")
        }
        guard counts.contains(fields.count), !fields.contains("") else {
            throw FormularyFault(
                "expected \(counts.upperBound) fields after \"\(kind)\", none empty")
        }
        let list = Self.split(fields[0])
        switch kind {
        case "formulary": label = fields[0]
        case "class", "group", "medicine":
            let groups = try fields.dropFirst().flatMap { try declared($0, as: [.group]) }
            let found =
                kind == "medicine"
                ? []
                : list.dropFirst().filter { $0.count > 1 && ($0.first == "-" || $0.last == "-") }
            try declare(
                list.filter { !found.contains($0) }, kind == "medicine" ? .medicine : .group,
                [list[0]])
            stems += found.map { ($0.lowercased(), list[0]) }
            tags[list[0]] = Set(groups.flatMap { tags[$0] ?? [] } + [list[0]])
            if kind == "class" { classes.insert(list[0]) }
            if kind == "medicine" { ingredientCount += 1 }
        case "product": try declare(list, .medicine, try declared(fields[1], as: [.medicine]))
        case "high-risk": highRisk.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "long-acting": longActing.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "local": local.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "allergen": try declare(list, .allergen, [])
        case "unlisted": try declare(list, .unlisted, [])
        case "dose":
            let limit = try DoseLimit(routes: fields[1], patients: fields[2], maxima: fields[3])
            for name in try declared(fields[0], as: [.medicine]) {
                limits[name, default: []].append(limit)
            }
        default:
            guard let severity = SafetyAlert.Severity(rawValue: fields[2]) else {
                throw FormularyFault(
                    "unknown severity \(fields[2].quoted); expected severe, moderate or minor")
            }
            let sides = try fields.prefix(2).map { Set(try declared($0, as: [.medicine, .group])) }
            let rule = Rule(sides: (sides[0], sides[1]), severity: severity, text: fields[3])
            if kind == "cross" { crossReactions.append(rule) } else { interactions.append(rule) }
        }
    }

    private mutating func declare(_ list: [String], _ kind: Name.Kind, _ targets: [String]) throws {
        for written in list {
            let tokens = Tokens(written).items
            let key = Self.key(tokens)
            guard key.contains(where: \.isLetter), tokens.count <= Self.nameTokensMax else {
                throw FormularyFault(
                    "\(written.quoted) must be a name of 1 to \(Self.nameTokensMax) words")
            }
            guard names[key] == nil else {
                throw FormularyFault("\(written.quoted) is declared twice")
            }
            names[key] = Name(
                kind: kind, written: written, targets: targets, sound: NameDistance.sound(key))
        }
    }

    private func declared(_ field: String, as kinds: [Name.Kind]) throws -> [String] {
        try Self.split(field).map { written in
            guard let name = names[Self.key(Tokens(written).items)], kinds.contains(name.kind),
                name.targets.count == 1
            else {
                let expected = kinds.map { $0 == .group ? "class or group" : "medicine" }.joined(
                    separator: ", ")
                throw FormularyFault("\(written.quoted) is not a \(expected) declared above")
            }
            return name.targets[0]
        }
    }
}

extension String {
    /// In quotation marks, on one line, and short enough for a sentence.
    var quoted: String { "\"\(line(atMost: 100))\"" }

    func line(atMost count: Int) -> String {
        let start = unicodeScalars.prefix(count).map {
            $0.properties.generalCategory == .control ? " " : Character($0)
        }
        return String(start) + (unicodeScalars.dropFirst(count).isEmpty ? "" : "…")
    }
}
