import CairnKit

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

extension AccessControl {
    func memberName(_ member: Identifier) throws -> String {
        try state.member(member)?.description_p.name ?? "\(member)"
    }

    var links: PatientLinks { services[PatientLinks.self] }
}
