package import FHIR
import FHIRXML

/// A CDA document or an International Patient Summary: what people read, and its resources.
package struct ClinicalDocument: Sendable {
    /// The formats that are read.
    package enum Format: String, CaseIterable, Sendable {
        case cda = "ccda"
        case ips
        case ipsXML = "ips-xml"
    }

    /// A section, without its subsections: they follow it.
    package struct Section: Sendable {
        package let title: String
        /// 0 at the top.
        package let depth: Int
        package let narrative: [NarrativeNode]
    }

    /// An entry that stays only in the original.
    package struct Omission: Sendable {
        /// What the document calls it. This is patient data.
        package let name: String?
        /// Where it is and why it is left out, without patient data.
        package let sentence: String
    }

    package internal(set) var title = ""
    /// A FHIR dateTime.
    package internal(set) var date: String?
    package internal(set) var authors: [String] = []
    package internal(set) var custodian: String?
    package internal(set) var sections: [Section] = []
    /// The files within it, in their order.
    package internal(set) var files: [WrappedFile] = []
    /// The entries that are not mapped, up to `DocumentLimits.omissionsMax`.
    package private(set) var omissions: [Omission] = []
    /// With those beyond the limit.
    package private(set) var omittedCount = 0
    /// Sentences about what is mapped only in part.
    package private(set) var remarks: [String] = []
    /// The first negation or status that could not be honoured. A person must look at it.
    package private(set) var doubt: String?
    /// A Patient without an id or references.
    package internal(set) var patient = JSONValue.element([:])
    /// The content without its encoding and layout: equal for a document that is saved again.
    package internal(set) var fingerprint: [UInt8] = []
    /// `Type/id` of a summary's entries as the Bundle names them, if its Composition has an id.
    /// That is the first.
    package internal(set) var ownReferences: [String] = []

    /// Without `DocumentLineage.problems`, which depend on the patient.
    package internal(set) var lineage = DocumentLineage()
    /// The Identifiers of the documents that it replaces.
    package internal(set) var parents: [JSONValue] = []
    /// Whether an allergy, a problem or a policy is left out.
    package internal(set) var hasUnreadEntries = false

    /// By resource type, whether its sections have the sender's whole list.
    var wholeLists: [String: Bool] = [:]
    /// The places of the problem section's resources.
    var problemPlaces: [Int] = []
    /// They refer to each other by `link(to:)`, and to the patient by `patientLink`.
    var resources: [JSONValue] = []
    /// The members of the DocumentReference that depend on the format.
    var header = JSONValue.element([:])
    /// A code of HL7's Confidentiality.
    var confidentiality: String?

    init() {}

    /// Parses and maps a document.
    ///
    /// - Throws: `DocumentError`.
    package init(_ bytes: [UInt8], format: Format) throws {
        self =
            format == .cda
            ? try CDAReader(XMLTree(document: bytes)).read()
            : try IPSReader.read(bytes, isXML: format == .ipsXML)
        patient = patient.sorted
        lineage.date = date
        lineage.parents += parents.compactMap(DocumentLineage.name)
        if header["docStatus"]?.string != "preliminary" {
            lineage.lists = wholeLists.filter(\.value).keys.sorted()
        }
    }

    /// The omissions and the remarks, for whoever sent the document.
    package var notes: [String] {
        let rest = omittedCount - omissions.count
        return omissions.map(\.sentence)
            + (rest > 0 ? ["\(rest) more entries are not mapped."] : []) + remarks
    }

    mutating func note(_ sentence: String) {
        guard remarks.count <= DocumentLimits.notesMax, !remarks.contains(sentence) else { return }
        let isFull = remarks.count == DocumentLimits.notesMax
        remarks.append(isFull ? "There are more notes than these." : sentence)
    }

    mutating func review(_ sentence: String) {
        doubt = doubt ?? sentence
        note(sentence)
    }

    mutating func omit(_ name: String?, _ sentence: String, needsReview: Bool = false) {
        if needsReview { doubt = doubt ?? sentence }
        omittedCount += 1
        guard omissions.count < DocumentLimits.omissionsMax else { return }
        let short = name.map { String($0.unicodeScalars.prefix(DocumentLimits.nameMax)) }
        omissions.append(Omission(name: short, sentence: sentence))
    }

    /// Keeps the strictest confidentiality of the document and its parts.
    /// Any code above normal restricts, such as the older `PSY` and `ETH`.
    mutating func restrict(to code: String?) {
        guard let code = code?.uppercased(), confidentiality != "V" else { return }
        let isOrdinary = ["U", "L", "M", "N", "NORMAL", "17621005"].contains(code)
        confidentiality =
            isOrdinary
            ? confidentiality ?? (code.count == 1 ? code : "N") : code == "V" ? code : "R"
    }

    static let tooManyEntries = DocumentError(
        "the document has more than \(DocumentLimits.resourcesMax) entries")
}

extension ClinicalDocument.Format {
    /// LOINC's code for a patient summary, and the ends of the IPS profiles' URLs.
    static let summaryMarks = ["60591-5", "Bundle-uv-ips", "Composition-uv-ips"]

    /// The format of a file, by its first bytes.
    package init?(recognising head: [UInt8]) {
        let text = SavedText.utf8(head).drop { $0 <= 0x20 }
        func has(_ words: String) -> Bool { text.end(of: words) != nil }
        if text.first == UInt8(ascii: "{") {
            guard has("\"Composition\""), Self.summaryMarks.contains(where: has) else { return nil }
            self = .ips
            return
        }
        switch Self.root(of: text) {
        case "ClinicalDocument": self = .cda
        case "Bundle" where has("document") && Self.summaryMarks.contains(where: has):
            self = .ipsXML
        default: return nil
        }
    }

    /// The name of the root element, or of a DOCTYPE: that is refused later, with the reason.
    private static func root(of text: ArraySlice<UInt8>) -> String? {
        var rest = text
        while let (_, close) = [("<?", "?>"), ("<!--", "-->")].first(where: {
            rest.starts(with: $0.0.utf8)
        }) {
            guard let end = rest.end(of: close) else { return nil }
            rest = rest[end...].drop { $0 <= 0x20 }
        }
        guard let start = ["<!DOCTYPE ", "<"].first(where: { rest.starts(with: $0.utf8) }) else {
            return nil
        }
        let name = rest.dropFirst(start.utf8.count).prefix { $0 > 0x20 && !"/>[".utf8.contains($0) }
        return name.split(separator: UInt8(ascii: ":")).last.map {
            String(decoding: $0, as: UTF8.self)
        }
    }
}

extension ArraySlice<UInt8> {
    /// The index behind the first occurrence of a text.
    fileprivate func end(of text: String) -> Int? {
        let wanted = Array(text.utf8)
        return indices.first { self[$0] == wanted[0] && self[$0...].starts(with: wanted) }
            .map { $0 + wanted.count }
    }
}
