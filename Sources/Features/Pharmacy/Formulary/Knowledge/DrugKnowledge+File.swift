import CairnKit
import Foundation
import SpreadsheetsParser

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
        "breakthrough": 1...1, "combined": 1...1, "equivalent": 3...3,
        "high-risk": 1...1, "local": 1...1, "long-acting": 1...1, "source": 1...1,
        "condition": 1...3, "result": 4...4, "genotype": 4...4, "caution": 4...4, "supply": 2...2,
        "sensitive": 1...2,
    ]

    init(file: [UInt8]) throws {
        let lines = try Self.text(file).split(
            omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var hasEnded = false
        for (place, line) in lines.enumerated() {
            let fields = Self.withoutComment(Self.split(line, at: "|"))
            if fields.isEmpty { continue }
            hasEnded = fields.map { $0.lowercased() } == ["end"]
            do {
                if !hasEnded { try add(fields[0].lowercased(), Array(fields.dropFirst())) }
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

    /// Adds a site's entries, which have one cell for each field.
    ///
    /// - Parameter isInstalled: release 0.7.0 accepted ambiguous numbers. The node must still start
    ///   with such a file, so their lines are left out, and every check says so.
    mutating func extend(csv file: [UInt8], isInstalled: Bool = false) throws {
        let whole = try Self.text(file)
        let text = whole.hasPrefix("sep=") ? whole.drop { !$0.isNewline } : whole
        let separator = text.split(whereSeparator: \.isNewline).first {
            !$0.prefix(2).contains("#")
        }?.utf8.first(where: ",;\t".utf8.contains)
        var reader = CSVReader(Array(text.utf8), separator: separator ?? UInt8(ascii: ","))
        let count = lines.count
        origin = Origin(source: "This site", isSites: true)
        while let row = try reader.next() {
            let fields = Self.withoutComment(
                row.cells.map { $0.trimmingCharacters(in: .whitespacesAndNewlines) })
            guard let kind = fields.first?.lowercased(),
                !["end", "entry", "kind", "type"].contains(kind)
            else { continue }
            do {
                if separator != TypedNumber.comma, let doubt = Self.doubt(about: kind, fields) {
                    guard isInstalled else { throw FormularyFault(doubt) }
                    fault =
                        fault
                        ?? "Site rules with an unclear number, as in line \(row.number): \(doubt)."
                    continue
                }
                try add(kind, Array(fields.dropFirst()))
            } catch {
                throw FormularyFault("line \(row.number): \(error)")
            }
        }
        guard lines.count > count || fault != nil else {
            throw FormularyFault("the file has no entries")
        }
    }

    /// A spreadsheet that does not separate cells by commas may write decimal commas.
    private static func doubt(about kind: String, _ fields: [String]) -> String? {
        guard ["dose", "equivalent", "result", "supply"].contains(kind) else { return nil }
        let amounts = fields.dropFirst(kind == "result" ? 3 : 2).joined(separator: " ")
        for digits in amounts.matches(of: /[0-9]+(?:[.,][0-9]+)+/).map({ String($0.0) }) {
            guard let number = TypedNumber(digits) else { continue }
            let decimal = digits.replacing(",", with: ".").replacing(/\.?0+$/, with: "")
            if kind == "dose", number.decimalMark == TypedNumber.comma, !digits.contains(".") {
                return "\(digits) needs a decimal point; write \(decimal)"
            }
            guard number.mayBeThousands,
                digits.contains(",") || kind == "dose" && digits.last == "0"
            else { continue }
            return "\(digits) can be read in two ways; "
                + "write \(digits.filter(\.isNumber)) or \(decimal)"
        }
        return nil
    }

    private static func text(_ file: [UInt8]) throws -> Substring {
        guard let text = String(validating: file, as: UTF8.self), !file.contains(0) else {
            throw FormularyFault("the file is not UTF-8 text")
        }
        return text.drop { $0 == "\u{FEFF}" }
    }

    /// Also without empty fields at the end. `Tylenol #3` has no comment.
    private static func withoutComment(_ all: [String]) -> [String] {
        var fields: [String] = []
        for field in all {
            let comment = field.utf8.contains(0x23) ? field.firstRange(of: /^#|\s*#(?!\d\b)/) : nil
            fields.append(String(field[..<(comment?.lowerBound ?? field.endIndex)]))
            if comment != nil { break }
        }
        while fields.last == "" { fields.removeLast() }
        return fields
    }

    /// The items between commas or semicolons.
    static func list(_ field: String) -> [String] { split(field, at: ";").flatMap { split($0) } }

    static func days(_ field: String) throws -> Int {
        let words = Tokens(field).canonical.items
        guard words.count == 2, words[1] == "day", let days = Int(words[0]), 1...36_600 ~= days
        else { throw FormularyFault("\(field.quoted) is not a period such as 30 days") }
        return days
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
        let list = Self.list(fields[0])
        origin.line = ([kind] + fields).joined(separator: " | ")
        lines.append(origin.line)
        switch kind {
        case "formulary": label = fields[0]
        case "source": origin.source = fields[0]
        case "condition", "result", "genotype":
            guard origin.isSites || factors[list[0].lowercased()] == nil else {
                throw FormularyFault("\(list[0].quoted) is declared twice")
            }
            factors[list[0].lowercased()] = try PatientFactor(kind, fields)
        case "supply":
            supplies.append(
                (
                    Set(try declared(fields[0], as: [.medicine, .group])), try Self.days(fields[1]),
                    origin
                ))
        case "class", "group", "medicine":
            // A site adds names and groups to what is known.
            let known = origin.isSites ? names[Self.key(Tokens(list[0]).items)]?.targets.first : nil
            let name = known ?? list[0]
            let groups = try fields.dropFirst().flatMap { try declared($0, as: [.group]) }
            let found =
                kind == "medicine"
                ? []
                : list.dropFirst().filter { $0.count > 1 && ($0.first == "-" || $0.last == "-") }
            try declare(
                list.filter { !found.contains($0) }, kind == "medicine" ? .medicine : .group,
                [name])
            stems += found.map { ($0.lowercased(), name) }
            let all = Set(groups.flatMap { tags[$0] ?? [] } + [name])
            for member in known == nil
                ? [name] : tags.filter({ $0.value.contains(name) }).map(\.key)
            { tags[member, default: []].formUnion(all) }
            if kind == "class" { classes.insert(name) }
            if kind == "medicine", known == nil { ingredientCount += 1 }
        case "product": try declare(list, .medicine, try declared(fields[1], as: [.medicine]))
        case "high-risk": highRisk.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "breakthrough":
            breakthrough.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "combined": combined.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "long-acting": longActing.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "local": local.formUnion(try declared(fields[0], as: [.medicine, .group]))
        case "sensitive": try add(sensitive: fields)
        case "allergen": try declare(list, .allergen, [])
        case "unlisted": try declare(list, .unlisted, [])
        case "dose": try add(limit: fields)
        case "equivalent": try add(equivalent: fields)
        default: try add(rule: kind, fields)
        }
    }

    private mutating func add(limit fields: [String]) throws {
        let limit = try DoseLimit(
            routes: fields[1], patients: fields[2], maxima: fields[3], origin
        ) { try declared($0, as: [.medicine, .group])[0] }
        for name in try declared(fields[0], as: [.medicine, .group]) {
            limits[name, default: []].append(limit)
        }
    }

    private mutating func add(equivalent fields: [String]) throws {
        let dose = try DoseLimit(routes: fields[1], patients: "all", maxima: fields[2], origin) {
            $0
        }
        guard dose.perHour?.value ?? 0 > 0 || dose.maxima.map(\.span) == [.day],
            !dose.maxima.contains(where: \.isPerKg)
        else {
            throw FormularyFault(
                "\(fields[2].quoted) is not a dose such as 60 mg/day or 25 mcg/hour")
        }
        for name in try declared(fields[0], as: [.medicine]) {
            equivalents[name, default: []].append(dose)
        }
    }

    private mutating func add(rule kind: String, _ fields: [String]) throws {
        let word = fields[2].lowercased()
        let severity = SafetyAlert.Severity(
            rawValue: ["major": "severe", "contraindicated": "severe", "mild": "minor"][word]
                ?? word)
        guard severity != nil || word == "none" && origin.isSites else {
            throw FormularyFault(
                "unknown severity \(fields[2].quoted); expected severe, moderate or minor")
        }
        let first = Set(try declared(fields[0], as: [.medicine, .group]))
        guard kind != "caution" else {
            return cautions.append(
                Caution(
                    medicines: first, triggers: try Self.list(fields[1]).map(trigger),
                    severity: severity, text: fields[3], origin: origin))
        }
        let rule = Rule(
            sides: (first, Set(try declared(fields[1], as: [.medicine, .group]))),
            severity: severity ?? .minor, text: fields[3], origin: origin, isLifted: severity == nil
        )
        if kind == "cross" { crossReactions.append(rule) } else { interactions.append(rule) }
    }

    private mutating func declare(_ list: [String], _ kind: Name.Kind, _ targets: [String]) throws {
        for written in list {
            let tokens = Tokens(written).items
            let key = Self.key(tokens)
            guard key.contains(where: \.isLetter), tokens.count <= Self.nameTokensMax else {
                throw FormularyFault(
                    "\(written.quoted) must be a name of 1 to \(Self.nameTokensMax) words")
            }
            guard
                names[key] == nil
                    || origin.isSites
                        && (names[key]?.kind == .unlisted
                            || names[key]?.kind == kind && names[key]?.targets == targets)
            else {
                throw FormularyFault("\(written.quoted) is declared twice")
            }
            names[key] = Name(
                kind: kind, written: written, targets: targets, sound: NameDistance.sound(key))
        }
    }

    func declared(_ field: String, as kinds: [Name.Kind]) throws -> [String] {
        try Self.list(field).map { written in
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
