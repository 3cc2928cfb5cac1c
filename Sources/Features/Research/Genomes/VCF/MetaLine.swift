/// A `##key=value` line (VCF 4.3, section 1.4).
struct MetaLine {
    struct Attribute {
        let name: String
        /// Without its quotes.
        let value: Bytes
        let isQuoted: Bool
    }

    private static let variantTypes = ["DEL", "INS", "DUP", "INV", "CNV", "BND"]
    private static let definition = ["ID", "Number", "Type", "Description"]

    let key: String
    let value: Bytes
    /// Of a structured line, `##key=<name=value,…>`.
    private(set) var attributes: [Attribute] = []

    subscript(name: String) -> Bytes? { attributes.first { $0.name == name }?.value }

    init(_ line: Bytes) throws(VCFProblem) {
        let parts = line.dropFirst(2).fields("=", atMost: 2)
        try require(
            parts.count == 2 && !parts[0].isEmpty && !parts[1].isEmpty,
            "expected ##key=value, with a key and a value")
        key = parts[0].text
        value = parts[1]
        guard value.first == UInt8(ascii: "<") else { return }
        guard var rest = value.bracketed else { throw VCFProblem("the line does not end with >") }
        repeat { attributes.append(try Self.attribute(from: &rest)) } while rest.popFirst() != nil
    }

    /// Reads up to the next attribute's comma.
    private static func attribute(from rest: inout Bytes) throws(VCFProblem) -> Attribute {
        let name = rest.prefix { $0 != UInt8(ascii: "=") && $0 != UInt8(ascii: ",") }
        rest = rest.dropFirst(name.count)
        try require(
            !name.isEmpty && rest.popFirst() == UInt8(ascii: "="),
            "expected name=value between < and >, not \(name.quoted)")
        let isQuoted = rest.first == UInt8(ascii: "\"")
        var end = rest.startIndex
        if isQuoted {
            end += 1
            while end < rest.endIndex, rest[end] != UInt8(ascii: "\"") {
                end += rest[end] == UInt8(ascii: "\\") ? 2 : 1
            }
            try require(end < rest.endIndex, "the value of \(name.quoted) has no closing quote")
            end += 1
        } else {
            if rest.first == UInt8(ascii: "[") {
                end = rest.firstIndex(of: UInt8(ascii: "]")) ?? end
            }
            end = rest[end...].firstIndex(of: UInt8(ascii: ",")) ?? rest.endIndex
        }
        let value = rest[..<end]
        rest = rest[end...]
        try require(
            isQuoted ? rest.isEmpty || rest.first == UInt8(ascii: ",") : !value.has(anyOf: "\""),
            "the value of \(name.quoted) has a quote that is not escaped")
        return Attribute(
            name: name.text, value: isQuoted ? value.dropFirst().dropLast() : value,
            isQuoted: isQuoted)
    }

    /// Of an INFO or FORMAT line.
    var fieldDefinition: FieldDefinition {
        FieldDefinition(number: self["Number"]?.text ?? "", type: self["Type"]?.text ?? "")
    }

    /// The rules of VCF 4.3 for its key.
    func check() throws(VCFProblem) {
        for attribute in attributes { try check(attribute) }
        let id = self["ID"] ?? []
        switch key {
        case "fileformat": throw VCFProblem("only the first line may give the fileformat")
        case "INFO", "FORMAT": try checkDefinition(of: id)
        case "FILTER":
            try checkStart(["ID", "Description"])
            try require(id.text != "0", "the FILTER ID 0 is reserved")
        case "ALT":
            try checkStart(self["Type"] == nil ? ["ID", "Description"] : Self.definition)
            let levels = id.fields(":")
            try require(
                !id.has(anyOf: "<>"), "the ALT ID \(id.quoted) has an angle bracket")
            try require(
                levels.count == 1 || Self.variantTypes.contains(levels[0].text),
                "an ALT ID with a subtype must start with one of "
                    + Self.variantTypes.joined(separator: ", "))
        case "contig":
            try checkStart(["ID"])
            try require(Self.isContig(id), "\(id.quoted) is not a valid contig name")
            try require(
                self["length"]?.allSatisfy(\.isDigit) ?? true, "the length is not a whole number")
        case "META":
            try checkStart(["ID"])
            try require(
                self["Number"] != nil && self["Type"] != nil
                    && self["Values"]?.first == UInt8(ascii: "[")
                    && self["Values"]?.last == UInt8(ascii: "]"),
                "a META line needs Number, Type and Values=[…]")
        case "SAMPLE", "PEDIGREE": try checkStart(["ID"])
        case "assembly", "pedigreeDB": try checkURL()
        default:
            try require(attributes.isEmpty || !id.isEmpty, "a structured line needs an ID")
        }
    }

    private func check(_ attribute: Attribute) throws(VCFProblem) {
        let value = attribute.value
        let name = attribute.name
        let isDefinition = ["INFO", "FORMAT", "ALT", "META"].contains(key)
        let expected: String? =
            switch name {
            case "Description": attribute.isQuoted ? nil : "text in double quotes"
            case "Number" where isDefinition:
                value.natural != nil || ["A", "R", "G", "."].contains(value.text)
                    ? nil : "a count, A, R, G or a dot"
            case "Type" where isDefinition:
                FieldDefinition.types.contains(value.text)
                    ? nil : "one of " + FieldDefinition.types.joined(separator: ", ")
            case _ where name == "ID" || key == "PEDIGREE":
                value.isEmpty || value.has(anyOf: " \t") ? "a name without white space" : nil
            default: nil
            }
        guard let expected else { return }
        throw VCFProblem("\(name.prefix(40)) is \(value.quoted); expected \(expected)")
    }

    private func checkStart(_ names: [String]) throws(VCFProblem) {
        guard !attributes.map(\.name).starts(with: names) else { return }
        throw VCFProblem(
            "##\(key) must start with <" + names.map { $0 + "=…" }.joined(separator: ","))
    }

    private func checkDefinition(of id: Bytes) throws(VCFProblem) {
        try checkStart(Self.definition)
        try require(FieldDefinition.isKey(id), "\(id.quoted) is not a valid \(key) key")
        let isInfo = key == "INFO"
        let own = fieldDefinition
        try require(isInfo || own.type != "Flag", "a FORMAT key cannot be a Flag")
        let table = isInfo ? FieldDefinition.reservedInfo : FieldDefinition.reservedFormat
        guard let reserved = table[id.text], reserved != own else { return }
        // Earlier printings of the specification leave the type of MQ open.
        guard id.text != "MQ" || own.number != reserved.number else { return }
        throw VCFProblem(
            "\(key) \(id.text) is reserved with Number=\(reserved.number),Type=\(reserved.type)")
    }

    private func checkURL() throws(VCFProblem) {
        let host = value.text.firstMatch(of: /^\w+:\/\/(?:[^\/@]*@)?([^\/:]*)/)?.1 ?? ""
        let isNumeric = !host.isEmpty && host.allSatisfy { $0.isNumber || $0 == "." }
        let isAddress = host.split(separator: ".").compactMap { UInt8($0) }.count == 4
        try require(
            !value.has(anyOf: " \t") && (!isNumeric || isAddress), "\(value.quoted) is not a URL")
    }

    /// The names that SAM allows for a reference sequence.
    static func isContig(_ name: Bytes) -> Bool {
        !name.isEmpty && name.allSatisfy { $0 > 0x20 && $0 < 0x7f }
            && !name.has(anyOf: #"\,"`'()[]{}<>"#) && !name.prefix(1).has(anyOf: "*=")
    }
}
