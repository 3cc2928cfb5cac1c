import CairnKit

/// Reads the catalogue's text format, which docs/guides/orders.md describes.
struct CatalogueFile {
    private struct Section {
        let line: Int
        var analyte: Analyte
        var keys: Set<String> = []
        var department: Department?
        var repeatDays: Int?
        var lists: [String: [String]] = [:]
        var items: [String: [String]] = [:]
    }

    /// Room for some ten thousand tests.
    static let bytesMax = 4 << 20
    /// The same length limit as for a line in a form.
    private static let lineBytesMax = 500
    /// The limit on rules of one kind for one test: enough for monthly growth limits of both sexes.
    private static let rulesMax = 500
    private static let repeatDaysMax = 36_500

    private var sections: [Section] = []
    private var source: String?
    private var line = 0
    private let name: String
    private let isNew: Bool

    private init(_ name: String, isNew: Bool) {
        self.name = name
        self.isNew = isNew
    }

    /// - Parameter isNew: refuses a limit such as 150.000. A file that is in use keeps opening.
    /// - Throws: `NodeError.unprocessable`, which names the line.
    static func read(
        _ bytes: [UInt8], named name: String = CatalogueStore.fileName, isNew: Bool = false
    ) throws -> Catalogue {
        let body = ByteOrderMark.dropped(bytes)
        guard let text = String(validating: body, as: UTF8.self), !body.contains(0) else {
            throw NodeError(.unprocessable, "\(name) is not UTF-8 text", hint: "save it as UTF-8")
        }
        var file = CatalogueFile(name, isNew: isNew)
        for line in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline) {
            file.line += 1
            try file.read(line: line.stripped)
        }
        return try file.catalogue(Digest.sha256(bytes))
    }

    private func fault(_ message: String) -> NodeError {
        NodeError(
            .unprocessable, "\(name), line \(line): \(message)",
            hint: "docs/guides/orders.md describes the format")
    }

    private mutating func read(line text: String) throws {
        guard !text.isEmpty, !text.hasPrefix("#"), !text.hasPrefix("//") else { return }
        guard text.utf8.count <= Self.lineBytesMax,
            text.utf8.allSatisfy({ $0 >= 0x20 || $0 == 0x09 })
        else { throw fault("use at most \(Self.lineBytesMax) bytes, and no control characters") }
        let isHeading = text.hasPrefix("[")
        let parts = text.dropFirst(isHeading ? 1 : 0)
            .split(separator: isHeading ? "]" : "=", maxSplits: 1).map(\.stripped)
        guard parts.count == 2 else { throw fault("expected `[CODE] Name` or `key = value`") }
        let key = parts[0].lowercased()
        let isName = isHeading || ["source", "synonyms", "performers", "other codes"].contains(key)
        let value = Self.uncommented(parts[1], isName: isName)
        if isHeading {
            let analyte = Analyte(code: try loinc(key), name: Self.unquoted(value))
            sections.append(Section(line: line, analyte: analyte))
        } else if var section = sections.popLast() {
            try set(key, value, in: &section)
            sections.append(section)
        } else {
            guard key == "source", source == nil else {
                throw fault("expected one `source = …`, then `[CODE] Name`")
            }
            source = Self.unquoted(value)
        }
    }

    /// Keeps the `#` of names and units such as "NEUT#", "Lab #2" and "#/uL".
    private static func uncommented(_ text: String, isName: Bool) -> String {
        guard text.contains("#") || text.contains("//") else { return text }
        let comment = isName ? /\s(?:#(?![\d;]|$)|\/\/)/ : /#(?![\/}])|\s\/\//
        return text[..<(text.firstMatch(of: comment)?.range.lowerBound ?? text.endIndex)].stripped
    }

    private static func unquoted(_ text: String) -> String {
        let quotes = "\"'“”‘’`"
        let inner = text.dropFirst().dropLast()
        let isQuoted =
            text.count > 1 && (text.prefix(1) + text.suffix(1)).allSatisfy(quotes.contains)
        return isQuoted && !inner.contains(text.suffix(1)) ? inner.stripped : text
    }

    private func set(_ key: String, _ value: String, in section: inout Section) throws {
        let items = Self.unquoted(value).split(separator: ";").map { Self.unquoted($0.stripped) }
            .filter { !$0.isEmpty }
        guard !items.isEmpty else { throw fault("\(key) has no value") }
        section.items[key, default: []] += items
        let value = items.joined(separator: "; ")
        if let kind = Analyte.Limit(rawValue: key) {
            for item in items { try add(item, to: &section.analyte.rules[kind, default: []]) }
            return
        }
        guard section.keys.insert(key).inserted else { throw fault("\(key) is given twice") }
        switch key {
        case "unit":
            guard items.count == 1, !value.contains(", "), !value.contains("\"") else {
                throw fault("expected one unit, such as mmol/L; list more under `other units`")
            }
            section.analyte.unit = value
            // Results do not repeat a remark such as "(SI)".
            if let remark = value.firstRange(of: " (") {
                section.analyte.factors[Analyte.folded(String(value[..<remark.lowerBound]))] = 1
            }
        case "ucum": section.analyte.ucum = value
        case "other units":
            for item in items {
                let parts = item.split(separator: ":").map(\.stripped)
                guard parts.count == 2, let factor = Double(plain: parts[1]), factor > 0 else {
                    throw fault("\"\(item)\" is not a unit with its factor, such as g/L: 0.1")
                }
                let unit = Self.unquoted(parts[0])
                section.analyte.otherUnits.append(unit)
                section.analyte.factors[Analyte.folded(unit)] = factor
            }
        case "department":
            section.department = Department(rawValue: value.lowercased())
            if section.department == nil { throw fault("expected laboratory or radiology") }
        case "repeat days":
            guard let days = Int(value), (0...Self.repeatDaysMax).contains(days) else {
                throw fault("expected a whole number from 0 to \(Self.repeatDaysMax)")
            }
            section.repeatDays = days
        case "includes": section.lists[key] = try items.map(loinc)
        case "other codes":
            section.lists[key] = try items.map { try $0.dropLast().contains("|") ? $0 : loinc($0) }
        case "synonyms", "performers": section.lists[key] = items
        default: throw fault("unknown key \"\(key)\"")
        }
    }

    /// Checks the mod 10 check digit: a mistyped code would silently match no result.
    private func loinc(_ code: String) throws -> String {
        let digits = code.utf8.filter { (0x30...0x39).contains($0) }.map { Int($0) - 0x30 }
        let sum = digits.reversed().enumerated().reduce(0) { sum, item in
            let value = item.element << (item.offset % 2)
            return sum + value / 10 + value % 10
        }
        guard digits.count > 1, digits.count == code.utf8.count - 1, code.dropLast().last == "-",
            sum % 10 == 0
        else { throw fault("\"\(code)\" is not a LOINC code with a valid check digit") }
        return code
    }

    /// Reads "female 18y..: 0.5..1".
    private func add(_ text: String, to rules: inout [RangeRule]) throws {
        let parts = text.split(separator: ":", maxSplits: 1).map(\.stripped)
        guard let range = Self.range(parts.last ?? "", Double.init(plain:)) else {
            throw fault("\"\(text)\" is not an ascending range such as 3.5..5.1, ..5 or 40..")
        }
        if isNew { try requireClearNumbers(in: parts.last ?? "") }
        var rule = RangeRule(range: range)
        for word in parts.dropLast().flatMap({ $0.lowercased().split(separator: " ") }) {
            if ["female", "male"].contains(word), rule.sex == nil {
                rule.sex = String(word)
            } else if rule.days == nil, let days = Self.range(String(word), Self.days),
                days.low ?? 0 < days.high ?? .infinity
            {
                rule.days = (days.low ?? 0)..<(days.high ?? .infinity)
            } else {
                throw fault("\"\(word)\" is not female, male, or ages such as 28d..6m or 18y..")
            }
        }
        guard rules.count < Self.rulesMax else { throw fault("over \(Self.rulesMax) ranges") }
        guard !rules.contains(where: { $0.covers(rule) }) else {
            throw fault("\"\(text)\" never applies, because a wider rule comes before it")
        }
        rules.append(rule)
    }

    /// Many countries write a platelet count as 150.000. A specific gravity of 1.030 passes.
    private func requireClearNumbers(in range: String) throws {
        for digits in range.matches(of: /[0-9]+\.[0-9]+/).map({ String($0.0) })
        where digits.hasSuffix("00") && TypedNumber(digits)?.mayBeThousands == true {
            throw fault(
                "\(digits) can be read in two ways; write \(digits.filter(\.isNumber)) or "
                    + digits.replacing(/\.?0+$/, with: ""))
        }
    }

    private static func range(_ text: String, _ number: (String) -> Double?) -> ValueRange? {
        let text =
            text.contains("..")
            ? text : text.replacing(/([\ddmy])\s*(?:-|–|to)\s*(?=\d)/) { "\($0.1).." }
        let ends = text.split(separator: "..", omittingEmptySubsequences: false).map(\.stripped)
        guard ends.count == 2, ends != ["", ""],
            ends.allSatisfy({ $0.isEmpty || number($0) != nil })
        else { return nil }
        let range = ValueRange(number(ends[0]), number(ends[1]))
        return range.low ?? -.infinity <= range.high ?? .infinity ? range : nil
    }

    private static func days(_ age: String) -> Double? {
        guard let count = UInt16(age.dropLast()),
            let length = RangeSubject.unitDays[String(age.suffix(1))]
        else { return nil }
        return (Double(count) * length).rounded(.down)
    }

    private mutating func catalogue(_ digest: Digest) throws -> Catalogue {
        guard let source, !sections.isEmpty else {
            line = 1
            throw fault("expected `source = …`, then at least one test")
        }
        var catalogue = Catalogue(source: source, digest: digest)
        var taken = Set<String>()
        for section in sections {
            line = section.line
            let codes = [section.analyte.code] + section.lists["other codes", default: []]
            let names = [section.analyte.name] + section.lists["synonyms", default: []]
            for name in codes + names where !taken.insert(name.lowercased()).inserted {
                throw fault("\"\(name)\" is used twice")
            }
            catalogue.definitions[codes[0]] = section.items.mapValues { $0.joined(separator: "; ") }
            catalogue.definitions[codes[0]]?["name"] = section.analyte.name
            guard let analyte = try analyte(section) else { continue }
            for code in codes { catalogue.analytes[code] = analyte }
            for words in names.map(Catalogue.words) where !words.isEmpty {
                catalogue.named[words] = catalogue.named[words] ?? analyte
            }
        }
        for section in sections {
            line = section.line
            if let entry = try entry(section, catalogue.analytes) {
                catalogue.entries.append(entry)
            }
        }
        catalogue.criticalScreen = CriticalScreen(catalogue.analytes)
        return catalogue
    }

    private func analyte(_ section: Section) throws -> Analyte? {
        var analyte = section.analyte
        guard !analyte.unit.isEmpty else {
            if analyte.rules.isEmpty, section.department != nil { return nil }
            throw fault("\(analyte.name) needs a unit, or a department and no ranges")
        }
        analyte.otherCodes = section.lists["other codes", default: []]
        if analyte.ucum.isEmpty { analyte.ucum = analyte.unit }
        // UCUM's braces hold a comment, and no unit.
        if analyte.unit.hasPrefix("{"), analyte.unit.hasSuffix("}") { analyte.unit = "" }
        for unit in [analyte.unit, analyte.ucum].map(Analyte.folded)
        where analyte.factors.updateValue(1, forKey: unit) ?? 1 != 1 {
            throw fault("\(analyte.name) has its own unit among its other units")
        }
        if let (inner, outer) = analyte.contradiction {
            throw fault("\(analyte.name) has a \(inner) limit outside its \(outer) range")
        }
        return analyte
    }

    private func entry(_ section: Section, _ analytes: [String: Analyte]) throws -> CatalogueEntry?
    {
        let code = section.analyte.code
        let name = section.analyte.name
        guard let department = section.department else {
            let stray = section.keys.intersection(["includes", "performers", "repeat days"])
            if let key = stray.min() { throw fault("\(name) has \(key), but no department") }
            return nil
        }
        var seen = Set<String>()
        let included = try section.lists["includes"]?.map { code in
            guard let analyte = analytes[code], seen.insert(analyte.code).inserted else {
                throw fault("\(name) includes \(code), which is repeated or not a test with a unit")
            }
            return analyte
        }
        return CatalogueEntry(
            code: code, name: name, department: department,
            repeatDays: section.repeatDays ?? department.repeatDays,
            analytes: included ?? analytes[code].map { [$0] } ?? [],
            synonyms: section.lists["synonyms", default: []],
            performers: section.lists["performers"])
    }
}

extension Substring {
    /// Without surrounding white space.
    var stripped: String {
        var text = drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}

extension Double {
    /// Reads digits with an optional minus sign and point.
    init?(plain text: String) {
        guard text.allSatisfy("-.0123456789".contains), text.first != ".",
            let number = Double(text), number.isFinite
        else { return nil }
        self = number
    }
}
