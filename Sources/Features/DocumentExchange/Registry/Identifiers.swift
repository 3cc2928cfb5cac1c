import FHIR
import FHIRAPI
import LedgerCore

/// Canonical URLs of MHD.
enum MHD {
    static let root = "https://profiles.ihe.net/ITI/MHD"
    static let listTypes = root + "/CodeSystem/MHDlistTypes"
    static let sourceID = root + "/StructureDefinition/ihe-sourceId"
    static let designationType = root + "/StructureDefinition/ihe-designationType"
}

/// Object identifiers, and the URIs that FHIR has for them (ITI TF-2, appendix Z.9).
enum OID {
    static let prefix = "urn:oid:"
    /// The system of identifiers that are URIs.
    static let uriSystem = "urn:ietf:rfc:3986"
    /// Precedes the name of a coding scheme that is neither an OID nor a URI, in hexadecimal.
    private static let named = "urn:cairn:xds-scheme:"

    private static let systems = [
        "2.16.840.1.113883.6.1": "http://loinc.org",
        "2.16.840.1.113883.6.96": "http://snomed.info/sct",
        "2.16.840.1.113883.6.3": "http://hl7.org/fhir/sid/icd-10",
        "2.16.840.1.113883.6.90": "http://hl7.org/fhir/sid/icd-10-cm",
        "2.16.840.1.113883.4.1": "http://hl7.org/fhir/sid/us-ssn",
        "2.16.840.1.113883.4.6": "http://hl7.org/fhir/sid/us-npi",
        "2.16.840.1.113883.5.4": "http://terminology.hl7.org/CodeSystem/v3-ActCode",
        "2.16.840.1.113883.5.25": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality",
        "2.16.840.1.113883.5.1008": "http://terminology.hl7.org/CodeSystem/v3-NullFlavor",
        "1.2.840.10008.2.16.4": "http://dicom.nema.org/resources/ontology/DCM",
        "1.3.6.1.4.1.19376.1.2.3": "http://ihe.net/fhir/ihe.formatcode.fhir/CodeSystem/formatcode",
    ]

    static func isValid(_ text: some StringProtocol) -> Bool {
        let arcs = text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        return arcs.count > 1
            && arcs.allSatisfy { !$0.isEmpty && $0.allSatisfy({ (0x30...0x39).contains($0) }) }
    }

    /// The FHIR system of a coding scheme or an assigning authority.
    static func system(_ scheme: String) -> String {
        let bare = scheme.without(prefix) ?? scheme
        if isValid(bare) { return systems[bare] ?? prefix + bare }
        let isURI = scheme.contains(":") && !scheme.contains(where: \.isWhitespace)
        return isURI ? scheme : named + Hex.encode(scheme.utf8)
    }

    /// The reverse of `system`.
    static func scheme(_ system: String) -> String {
        systems.first { $0.value == system }?.key ?? system.without(prefix)
            ?? system.without(named).flatMap(Hex.decode).map { String(decoding: $0, as: UTF8.self) }
            ?? system
    }

    /// The FHIR Identifier of a unique id: an OID, `OID^extension` or a URI.
    static func identifier(_ id: String) -> (system: String?, value: String) {
        if isValid(id) { return (uriSystem, prefix + id) }
        let parts = id.split(separator: "^", maxSplits: 1).map(String.init)
        guard parts.count == 2 else { return (id.contains(":") ? uriSystem : nil, id) }
        return (isValid(parts[0]) ? prefix + parts[0] : system(parts[0]), parts[1])
    }

    /// The reverse of `identifier`.
    static func uniqueID(_ identifier: JSONView?) -> String? {
        guard let value = identifier?["value"]?.string else { return nil }
        guard let system = identifier?["system"]?.string, system != uriSystem else {
            return value.without(prefix) ?? value
        }
        return "\(scheme(system))^\(value)"
    }
}

/// Names for what has none of its own in XDS: a record, or the member's repository.
extension Identifier {
    /// Below 2.25, which takes any 128 bits (ITU-T X.667).
    var oid: String { "2.25.\(bytes.reduce(UInt128(0)) { $0 << 8 | UInt128($1) })" }

    init?(oid: String) {
        guard let number = oid.without("2.25.").flatMap({ UInt128($0) }) else { return nil }
        self.init((0..<16).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) })
    }

    init?(uuid: String) {
        self.init(hex: (uuid.without(UUIDName.prefix) ?? "").filter { $0 != "-" })
    }
}

/// UUIDs as URNs.
enum UUIDName {
    static let prefix = "urn:uuid:"

    /// Of the first 16 bytes.
    static func of(_ bytes: [UInt8]) -> String {
        prefix
            + [0..<4, 4..<6, 6..<8, 8..<10, 10..<16].map { Hex.encode(bytes[$0]) }
            .joined(separator: "-")
    }

    /// A version 8 UUID that follows from some names.
    static func derived(from names: String...) -> String {
        var bytes = Digest.sha256(Array(names.joined(separator: "\n").utf8)).bytes
        (bytes[6], bytes[8]) = (bytes[6] & 0x0f | 0x80, bytes[8] & 0x3f | 0x80)
        return of(bytes)
    }
}

/// The identifiers of a DocumentReference or List, as any edition of MHD marks them.
extension JSONView {
    var entryUUID: String? {
        items("identifier").first(where: \.isEntryUUID)?["value"]?.string?.lowercased()
    }

    var uniqueID: String? {
        let others = items("identifier").filter { !$0.isEntryUUID }
        return OID.uniqueID(
            self["masterIdentifier"] ?? others.first { $0["type"]?.hasCode("uniqueId") == true }
                ?? others.first { $0["use"]?.string == "usual" }
                ?? (self["mode"] == nil ? nil : others.first))
    }

    var isSubmissionSet: Bool {
        self["resourceType"]?.string == "List" && self["code"]?.hasCode("submissionset") == true
    }

    /// Of a DocumentReference.
    var attachment: JSONView? { items("content").first?["attachment"] }

    /// Of a DocumentReference. A FHIR document is retrieved as JSON, however it was sent.
    var servedMediaType: String {
        let type = ReferenceTarget(attachment?["url"]?.string ?? "")
        if attachment?["data"] == nil, case .relative(let name, _, _) = type, name != "Binary" {
            return "application/fhir+json"
        }
        return attachment?["contentType"]?.string ?? "application/octet-stream"
    }

    private var isEntryUUID: Bool {
        self["value"]?.string?.hasPrefix(UUIDName.prefix) == true
            && (self["type"]?.hasCode("entryUUID") ?? (self["use"]?.string == "official"))
    }

    private func hasCode(_ code: String) -> Bool {
        items("coding").contains { $0["code"]?.string == code }
    }
}

extension JSONObject {
    static func entryUUID(_ uuid: String) -> Self {
        JSONObject(["use": "official", "system": OID.uriSystem, "value": uuid])
    }
}

extension String {
    /// What follows a prefix; `nil` if it begins otherwise.
    func without(_ prefix: String) -> String? {
        hasPrefix(prefix) ? String(dropFirst(prefix.count)) : nil
    }
}
