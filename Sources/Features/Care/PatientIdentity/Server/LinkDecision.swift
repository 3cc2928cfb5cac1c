import FHIR
import LedgerCore
import RecordStore

/// What staff decided about Patients: a Linkage, filed with one of them.
///
/// An active one says that its source and its alternates are one person. An inactive one says that
/// the source is none of them. A new decision about the same pair is its next version.
struct LinkDecision: Hashable, Sendable {
    let isSame: Bool
    let source: Identifier
    /// The first is the one that staff named.
    let others: [Identifier]

    static let type = "Linkage"
    private static let idPrefix = "patient-link-"
    private static let recordSystem = "urn:cairn:record"

    var records: [Identifier] { [source] + others }
    /// The pair that staff named.
    var pair: PatientPair { PatientPair(source, others.first ?? source) }
    var pairs: [PatientPair] { others.map { PatientPair(source, $0) } }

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
                "type": record == source ? "source" : "alternate", "resource": resource,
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
        self.init(isSame: isSame, source: records[0], others: Array(records.dropFirst()))
        guard row.fhirID == Self.id(of: pair) else { return nil }
    }
}

extension LinkDecision: Codable {
    private enum CodingKeys: CodingKey { case isSame, records }

    init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        let records = try values.decode([String].self, forKey: .records)
            .compactMap { Identifier(hex: $0) }
        guard let source = records.first else {
            throw DecodingError.dataCorruptedError(
                forKey: .records, in: values, debugDescription: "a decision names no record")
        }
        self.init(
            isSame: try values.decode(Bool.self, forKey: .isSame), source: source,
            others: Array(records.dropFirst()))
    }

    func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(isSame, forKey: .isSame)
        try values.encode(records.map { "\($0)" }, forKey: .records)
    }
}
