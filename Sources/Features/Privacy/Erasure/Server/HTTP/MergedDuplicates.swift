import CairnKit

/// The other registrations, at this member, of the patients whom an erasure request names.
///
/// A patient cannot name a duplicate's records, so the approval erases them beside the request.
struct MergedDuplicates {
    /// The records of the Patients that were merged into one whose whole record is to go, and those
    /// that were filed here under a copy of her Patient.
    private(set) var rows: [VersionRow] = []
    /// Why they must stay; `nil` if nothing stands in the way.
    private(set) var obstacle: NodeError?
    /// The FHIR ids of linked Patients that were not merged into those.
    private(set) var others: [String] = []

    /// What an approval erases besides the request's records.
    var erasable: [VersionRow] { obstacle == nil ? rows : [] }

    init(besides asked: [VersionRow], of request: Digest, ground: String, _ reader: RecordReader)
        async throws
    {
        let access = reader.access
        let records = access.records
        func isUnclaimed(_ row: VersionRow) throws -> Bool {
            try records.state.erasure(of: row.record) == nil
                && records.state.recordGuard(row.record).asked.isEmpty
        }
        var linked = try MergedDuplicates.linked(to: asked, access).filter(isUnclaimed)
        var survivors: [VersionRow] = []
        for patient in asked where patient.type == "Patient" {
            guard try !access.linkedPatients(of: patient.record).isEmpty else { continue }
            let whole = try await reader.lookup.erasureScope(.subject(patient.fhirID))
                .filter { !$0.isPrivate }
            if try !whole.contains(where: isUnclaimed) { survivors.append(patient) }
        }
        var found: Set<VersionRow> = []
        for patient in survivors {
            found.formUnion(try await reader.lookup.erasureScope(underCopiesOf: patient))
        }
        while let survivor = survivors.popLast() {
            for patient in linked {
                let resource = try await records.open(patient, for: .rewrite).parsed()
                guard resource.survivorLinks.contains(where: { $0.patientID == survivor.fhirID })
                else { continue }
                linked.removeAll { $0 == patient }
                survivors.append(patient)
                found.formUnion(try await reader.lookup.erasureScope(.subject(patient.fhirID)))
            }
        }
        others = linked.map(\.fhirID)
        guard !found.isEmpty else { return }
        // A file that both registrations name belongs to neither's scope.
        found.formUnion(try await records.erasure.files(of: asked + found))
        rows = try found.filter(isUnclaimed).sorted { $0.record < $1.record }
        do {
            try requireUnchanged(since: request, records)
            try await ErasureRules(records).requireErasable(rows, ground: ground)
        } catch let error as NodeError where error.code == .conflict {
            obstacle = error
        }
    }

    /// A merge after the request would bring in records whose erasure nobody else has asked for.
    private func requireUnchanged(since request: Digest, _ records: Records) throws {
        guard let height = try records.state.place(of: request)?.height else { return }
        // A Patient says more to the officer than the Linkage that came with it.
        for row in rows.filter({ $0.type == "Patient" }) + rows where !row.isPrivate {
            guard
                try records.index.places(of: row.record).contains(where: {
                    $0.place.height > height
                })
            else { continue }
            throw NodeError(
                .conflict, "changed: \(row.reference) was merged or written after the request",
                hint: "review the changes, refuse this request, and request the erasure again")
        }
    }

    /// This member's Patients that are linked to those among some records.
    private static func linked(to rows: [VersionRow], _ access: AccessControl) throws
        -> [VersionRow]
    {
        let found = try Set(
            rows.filter { $0.type == "Patient" }.flatMap {
                try access.linkedPatients(of: $0.record)
            }
            .filter { $0.member == access.member }.map(\.record))
        return try found.sorted().compactMap { try access.records.index.current(record: $0) }
    }
}
