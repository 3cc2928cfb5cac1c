import CairnKit

/// What staff decided about Patients: a Linkage, filed with one of them.
///
/// An active one says that its source and its alternates are one person. An inactive one says that
/// the source is none of them. A new decision about the same pair is its next version.
struct LinkDecision: Codable, Hashable, Sendable {
    let isSame: Bool
    /// The source, then the one or more records that it is, or is not, the same person as.
    let records: [Identifier]

    static let type = "Linkage"
    private static let idPrefix = "patient-link-"
    private static let recordSystem = "urn:cairn:record"

    /// The pair that staff named.
    var pair: PatientPair { PatientPair(records[0], records[1]) }
    var pairs: [PatientPair] { records.dropFirst().map { PatientPair(records[0], $0) } }

    /// The FHIR id of the decision about a pair.
    static func id(of pair: PatientPair) -> String {
        idPrefix + "\(Digest.sha256(pair.first.bytes + pair.second.bytes))".prefix(32)
    }

    /// The resource. Its one literal reference decides with whom it is filed.
    func json(filedWith patient: VersionRow) -> [UInt8] {
        let items = records.map { record in
            let resource = JSONObject([
                "reference": record == patient.record ? patient.reference : nil, "type": "Patient",
                "identifier": JSONObject.identifier(Self.recordSystem, "\(record)"),
            ])
            return JSONObject([
                "type": record == records[0] ? "source" : "alternate", "resource": resource,
            ])
        }
        return JSONObject([
            "resourceType": Self.type, "id": Self.id(of: pair), "active": isSame, "item": items,
        ]).bytes
    }
}

extension LinkDecision {
    /// `nil` for every resource that `json` would not have written under this id.
    init?(_ resource: JSONView, _ row: VersionRow) {
        guard row.type == Self.type, let isSame = resource["active"]?.bool else { return nil }
        let records = resource.items("item").prefix(LinkGraph.patientsMax + 1).compactMap {
            $0.reference("resource")?.identifier?.value.flatMap { Identifier(hex: $0) }
        }
        guard records.count >= 2, Set(records).count == records.count else { return nil }
        self.init(isSame: isSame, records: records)
        guard row.fhirID == Self.id(of: pair) else { return nil }
    }
}
