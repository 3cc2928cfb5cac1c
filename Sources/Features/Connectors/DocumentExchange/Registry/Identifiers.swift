import CairnKit
import DocumentExchangeParser

/// Canonical URLs of MHD.
enum MHD {
    static let root = "https://profiles.ihe.net/ITI/MHD"
    static let listTypes = root + "/CodeSystem/MHDlistTypes"
    static let sourceID = root + "/StructureDefinition/ihe-sourceId"
    static let designationType = root + "/StructureDefinition/ihe-designationType"
}

extension OID {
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

/// The identifiers of a DocumentReference or List, as any edition of MHD marks them.
extension JSONView {
    var entryUUID: String? {
        items("identifier").first(where: \.isEntryUUID)?["value"]?.string?.lowercased()
    }

    var uniqueID: String? {
        let others = items("identifier").filter { !$0.isEntryUUID }
        return OID.uniqueID(
            self["masterIdentifier"] ?? others.first { $0["type"]?.hasCode(["uniqueId"]) == true }
                ?? others.first { $0["use"]?.string == "usual" }
                ?? (self["mode"] == nil ? nil : others.first))
    }

    var isSubmissionSet: Bool {
        self["resourceType"]?.string == "List" && self["code"]?.hasCode(["submissionset"]) == true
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
            && (self["type"]?.hasCode(["entryUUID"]) ?? (self["use"]?.string == "official"))
    }
}

extension JSONObject {
    static func entryUUID(_ uuid: String) -> Self {
        JSONObject(["use": "official", "system": OID.uriSystem, "value": uuid])
    }
}
