import AccessAudit
import AccessPolicy
import FHIR
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// A Patient that was opened for a caller, as people read it.
struct ShownPatient: Sendable {
    let patient: IndexedPatient
    let stored: StoredVersion
    let resource: JSONView
    /// The name of its custodian.
    let member: String

    var id: String { stored.row.fhirID }
    var name: String { resource["name"]?.humanName ?? "No name" }
    var birthDate: String? { resource["birthDate"]?.string }
    var birthDateInWords: String? { birthDate.map(FHIRTime.words) }

    var addresses: [String] {
        resource.items("address").map { address in
            let place = ["postalCode", "city"].compactMap { address[$0]?.string }
            let parts = address.items("line").compactMap(\.string) + [place.joined(separator: " ")]
            return address["text"]?.string ?? parts.filter { !$0.isEmpty }.joined(separator: ", ")
        }.filter { !$0.isEmpty }
    }

    var summary: String { details.isEmpty ? name : "\(name), \(details)" }

    var details: String {
        [birthDateInWords.map { "born \($0)" }, addresses.first].compactMap { $0 }
            .joined(separator: ", ")
    }

    var listed: LinkAPI.Patient {
        LinkAPI.Patient(
            id: id, record: "\(patient.record)", name: name, birthDate: birthDate,
            member: "\(patient.member)", memberName: member)
    }
}

extension RecordReader {
    /// Audits and opens a Patient; `nil` where the caller may not see it.
    func show(_ patient: IndexedPatient, as kind: AccessNote.Kind) async throws -> ShownPatient? {
        guard try note(kind, patient.found) else { return nil }
        let stored = try await opened(patient.found.row)
        return ShownPatient(
            patient: patient, stored: stored, resource: try stored.parsed(),
            member: try access.memberName(patient.member))
    }

    /// The same by FHIR id.
    ///
    /// - Throws: as a read does.
    func show(patient id: String) async throws -> ShownPatient {
        let stored = try await read(type: "Patient", id: id)
        guard let patient = try links.index.patient(stored.row.record) else {
            throw NodeError(
                .unavailable, "this Patient is not indexed for matching yet",
                hint: "try again when the node has finished reindexing")
        }
        return ShownPatient(
            patient: patient, stored: stored, resource: try stored.parsed(),
            member: try access.memberName(patient.member))
    }
}

extension AccessControl {
    func memberName(_ member: Identifier) throws -> String {
        try state.member(member)?.description_p.name ?? "\(member)"
    }
}
