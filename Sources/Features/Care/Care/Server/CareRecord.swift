import CairnKit

/// A record that the caller may read.
struct CareRecord {
    let stored: StoredVersion
    let json: JSONView
    /// Whether it is a Patient, read for a caller, of a person who has died.
    private(set) var isDeceased = false

    /// The elements of an Appointment or Encounter that the front desk needs.
    private static let scheduling: Set<String> = [
        "class", "end", "extension", "location", "participant", "period", "resourceType", "start",
        "status", "subject",
    ]
    /// The kind of service, which is not shown of a sensitive one.
    private static let service: Set<String> = ["serviceType", "type"]
    /// The elements of an Invoice that the cash desk needs.
    private static let payment: Set<String> = [
        "date", "extension", "resourceType", "status", "subject", "totalGross",
    ]

    init(_ stored: StoredVersion) throws {
        self.stored = stored
        json = try stored.parsed()
    }

    /// Keeps only the elements that a desk needs, if the reader may not see the rest.
    init(_ stored: StoredVersion, for reader: RecordReader) throws {
        self.stored = stored
        if stored.row.type == "Patient" {
            isDeceased = try reader.access.isDeceased(stored.row.record)
        }
        let whole = try stored.parsed()
        guard try reader.hidesReasons(of: stored) else {
            json = whole
            return
        }
        var shown = JSONObject()
        let names =
            stored.row.type == "Invoice"
            ? Self.payment
            : Self.scheduling.union(stored.sidecar.sensitivity.isEmpty ? Self.service : [])
        for name in names { shown.add(name, whole[name]) }
        let kind = Visit.classes.first { $0.0 == whole["class"]?["code"]?.string }
        if let kind, shown["type"] == nil { shown.add("type", [JSONObject(["text": kind.1])]) }
        json = try shown.parsed()
    }

    var id: String { stored.row.fhirID }
    var type: String { stored.row.type }
    var reference: String { stored.row.reference }
    var isCopy: Bool { stored.sidecar.origin != nil }
    var isSensitive: Bool { !stored.sidecar.sensitivity.isEmpty }
    var chartPath: String? { patientID.map { "/patients/\($0)" } }
    var reading: Reading { Reading(resource: json) }
    /// The name, if this record is a Patient.
    var name: String { json["name"]?.humanName ?? "No name" }
    var nameAndBirth: String {
        line(name, json["birthDate"]?.string.map { localized("born \(Local.date($0))") })
    }
    /// The FHIR id of the Patient whom it is about.
    var patientID: String? {
        guard let text = PatientCompartment.subject(of: json),
            case .relative("Patient", let id, _) = ReferenceTarget(text)
        else { return nil }
        return id
    }

    /// The transaction entry that merges these JSON members into this version of the resource.
    func changing(_ members: JSONObject) throws -> JSONObject {
        let merged = JSONMergePatch.apply(try members.parsed(), to: try stored.parsed())
        return .updating(reference, with: JSONValue.raw(merged[...]), etag: stored.row.etag)
    }
}
