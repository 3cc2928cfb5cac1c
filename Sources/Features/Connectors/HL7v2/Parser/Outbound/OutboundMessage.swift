import FHIR
import LedgerCore

/// A message of version 2.5.1 that is written from FHIR resources.
package struct OutboundMessage: Sendable {
    /// What MSH says of both ends.
    package struct Header: Sendable {
        /// MSH-4, MSH-5 and MSH-6.
        package var sendingFacility = "", application = "", facility = ""
        /// MSH-18; `nil` for UTF-8.
        package var charset: String?

        package init() {}
    }

    /// The most that MSH-10 holds.
    private static let controlIDLength = 20

    /// Their code maps are read backwards.
    let tables: MappingTables
    let encoding = Encoding()
    /// MSH-9.
    private let structure: String
    /// The versions that it is written from.
    private let versions: String
    /// When the newest of them was written.
    let changed: String
    /// The segments after MSH.
    private(set) var lines: [String] = []

    /// The sensitivity classes of its records, for MSH-8.
    package var classes: Set<String> = []

    /// Such as `ADT^A01`.
    package var type: String { String(structure.prefix("ADT^A01".count)) }

    /// The same whenever the same is said of the same versions.
    package var controlID: String {
        let all = ([structure, versions] + lines.filter { !$0.hasPrefix("PID") }).joined()
        return String("\(Digest.sha256(Array(all.utf8)))".prefix(Self.controlIDLength))
    }

    init(_ structure: String, of resources: [FHIRValue], _ tables: MappingTables) {
        (self.structure, self.tables) = (structure, tables)
        versions = resources.flatMap { ["id", "meta.versionId", "meta.lastUpdated"].map($0.at) }
            .map { $0?.text ?? "" }.joined(separator: " ")
        let times = resources.compactMap { $0.at("meta.lastUpdated")?.text.flatMap(Instant.parse) }
        // With milliseconds, so that a receiver can order two changes within a second.
        let ms = times.max() ?? 0
        changed = "\(HL7Time.text(ms: ms).dropLast(5)).\("\(1_000 + ms % 1_000)".dropFirst())+0000"
    }

    /// The message, with CR after each segment.
    ///
    /// - Throws: if the header's character set cannot hold the text.
    package func bytes(_ header: Header) throws(HL7Error) -> [UInt8] {
        let charset = header.charset.flatMap(Charset.init(name:)) ?? .utf8
        let isASCII = header.charset?.uppercased() == "ASCII"
        let declared =
            switch charset {
            case .utf8: "UNICODE UTF-8"
            case .latin1: isASCII ? "ASCII" : "8859/1"
            case .numbered(let number): number < 1_250 ? "8859/\(number)" : "windows-\(number)"
            }
        let ends = [header.sendingFacility, header.application, header.facility]
        let fields: [String] = [
            "MSH|^~\\&|CAIRN", ends.map(encoding.escaped).joined(separator: "|"), changed,
            classes.map(SensitivityMark.code).sorted().joined(separator: "~"),
            structure, controlID, "P|2.5.1|||||", declared,
        ]
        let text = ([joined(fields, "|")] + lines).map { $0 + "\r" }.joined()
        let bytes = charset.encoded(text)
        guard charset.decoded(bytes) == Array(text.utf8),
            !isASCII || bytes.allSatisfy({ $0 < 0x80 })
        else {
            throw HL7Error("the text has characters that the interface's charset lacks")
        }
        return bytes
    }

    /// - Parameter earlier: what the receiver was told before. A field that is empty now is sent
    ///   as `""`, which removes it there.
    mutating func add(_ name: String, _ fields: [Int: String], over earlier: [Int: String]? = nil) {
        let all = (1...(fields.keys.max() ?? 1)).map { place in
            let (new, old) = (fields[place] ?? "", earlier?[place] ?? "")
            return new.isEmpty && !old.isEmpty ? "\"\"" : new
        }
        lines.append(joined([name] + all, "|"))
    }

    /// The fields of PID that identify a patient.
    func identity(of patient: FHIRValue) -> [Int: String] {
        let names = (patient["name"]?.items ?? []).map { name in
            let given = (name["given"]?.items ?? []).map(text)
            return joined([
                text(name["family"] ?? name["text"]), given.first ?? "",
                given.dropFirst().joined(separator: " "), "", "", "",
                tables.source(of: name["use"]?.text, in: "name-type") ?? "",
            ])
        }
        return [
            1: "1", 3: joined(numbers(of: patient), "~"), 5: joined(names, "~"),
            7: time(patient["birthDate"]),
            8: tables.source(of: patient["gender"]?.text, in: "sex") ?? "",
        ]
    }

    /// A patient's identifiers in use, as CX.
    func numbers(of patient: FHIRValue) -> [String] {
        let numbers = (patient["identifier"]?.items ?? []).filter {
            $0["value"] != nil && $0["system"]?.text != "urn:cairn:person"
                && $0["use"]?.text != "old"
        }
        return numbers.isEmpty ? [text(patient["id"]) + "^^^CAIRN^PI"] : numbers.map(extended)
    }

    /// An Identifier as CX.
    func extended(_ identifier: FHIRValue) -> String {
        joined([
            text(identifier["value"]), "", "", joined(authority(identifier), "&"),
            text(identifier.at("type.coding.code")),
        ])
    }

    /// A Reference to a clinician as XCN.
    func clinician(_ reference: FHIRValue?) -> String {
        let id = reference?.at("identifier.value") ?? reference?["reference"]
        return joined([text(id), text(reference?["display"])])
    }

    func placerNumber(of order: FHIRValue) -> String {
        number("PLAC", of: order) ?? text(order["id"]) + "^CAIRN"
    }

    func unit(_ quantity: FHIRValue?) -> String {
        guard let code = quantity?["code"] else { return text(quantity?["unit"]) }
        return joined([text(code), text(quantity?["unit"]), system(quantity?["system"])])
    }

    func coded(_ concept: FHIRValue?) -> String {
        let parts = (concept?["coding"]?.items ?? []).prefix(2).flatMap {
            [text($0["code"]), text($0["display"] ?? concept?["text"]), system($0["system"])]
        }
        return joined(parts.isEmpty ? ["", text(concept?["text"])] : parts)
    }

    private func system(_ uri: FHIRValue?) -> String {
        if let name = tables.source(of: uri?.text, in: "system") { return encoding.escaped(name) }
        return name(in: uri, after: Conversions.tablePrefix).map { "HL7" + $0 }
            ?? name(in: uri, after: Conversions.codesPrefix) ?? text(uri)
    }

    /// An identifier's system as the parts of an HD.
    private func authority(_ identifier: FHIRValue) -> [String] {
        guard let uri = identifier["system"] else { return [] }
        let name =
            tables.source(of: uri.text, in: "authority").map(encoding.escaped)
            ?? name(in: uri, after: Conversions.authorityPrefix)
        if let name { return [name] }
        return self.name(in: uri, after: "urn:oid:").map { ["", $0, "ISO"] } ?? [
            "", text(uri), "URI",
        ]
    }

    private func name(in uri: FHIRValue?, after prefix: String) -> String? {
        guard let uri = uri?.text, uri.hasPrefix(prefix) else { return nil }
        let rest = uri.dropFirst(prefix.count)
        return encoding.escaped(
            (try? QueryString.pairs("name=" + rest))?.first?.value ?? String(rest))
    }

    func number(_ type: String, of resource: FHIRValue) -> String? {
        resource["identifier"]?.items.first { $0.at("type.coding.code")?.text == type }
            .map { joined([text($0["value"])] + authority($0)) }
    }

    func time(_ value: FHIRValue?) -> String { HL7Time.text(fhir: value?.text ?? "") }

    func text(_ value: FHIRValue?) -> String { encoding.escaped(value?.text ?? "") }

    func joined(_ parts: [String], _ separator: String = "^") -> String {
        parts[..<((parts.lastIndex { !$0.isEmpty } ?? -1) + 1)].joined(separator: separator)
    }
}
