import AccessPolicy
import FHIR
import FHIRAPI
import HL7v2Parser
import Intake
import LedgerCore
import PatientIdentity
import RecordStore
import SearchIndex

/// Turns the drafts of a message into new resources and new versions of stored ones.
struct MessageTransaction {
    private typealias Stored = (row: VersionRow, resource: FHIRValue)

    let message: MappedMessage
    let context: ImportContext
    private var reader: RecordReader { context.reader }

    /// Of one patient and type that share an identifier value: the tests of one order.
    private static let candidatesMax = 100

    func entries() async throws -> [JSONObject] {
        let stored = try await findStored()
        var links: [FHIRValue.Link: String] = [
            .patient: context.patient, .original: context.original,
        ]
        var (orders, foundOrders) = (Set<Int>(), Set<Int>())
        for (index, draft) in message.drafts.enumerated() {
            links[.draft(index)] = stored[index]?.row.reference
            switch draft.mode {
            case .merge, .replace, .create:
                if stored[index] == nil { links[.draft(index)] = RandomUUID.urn() }
            case .update(let order?):
                orders.insert(order)
                if stored[index] != nil { foundOrders.insert(order) }
            case .update, .refer: break
            }
        }
        guard orders == foundOrders else {
            throw Unmappable("The patient has no order with the number in ORC-2 or ORC-3.")
        }
        var entries = try await registration()
        for (index, draft) in message.drafts.enumerated() where draft.mode != .refer {
            guard let link = links[.draft(index)] else { continue }
            let resource = draft.resource(over: stored[index]?.resource, links: links)
            guard let (row, old) = stored[index] else {
                entries.append(.entry("POST", draft.type, resource: resource, fullURL: link))
                continue
            }
            if draft.type == "DiagnosticReport" { try Self.requireNotStale(resource, old) }
            if draft.mode != .create, resource != old {
                entries.append(.updating(row.reference, with: resource, etag: row.etag))
            } else {
                entries.append(.unchanged(row.reference))
            }
        }
        return entries
    }

    /// OBR-22 says which version of a report is later. Where it does not, the status does.
    private static func requireNotStale(_ report: FHIRValue, _ old: FHIRValue) throws {
        let times = [report, old].map { $0["issued"]?.text.flatMap(Instant.parse) }
        if let new = times[0], let stored = times[1], new != stored {
            guard new < stored else { return }
            throw Unmappable("A later version of this report (OBR-22) is already stored.")
        }
        guard ["final", "corrected"].contains(old["status"]?.text),
            ["registered", "partial", "preliminary"].contains(report["status"]?.text)
        else { return }
        throw Unmappable("This report is already final, and OBR-22 gives no later time.")
    }

    /// The Patient as an ADT message leaves it, if that is a change.
    private func registration() async throws -> [JSONObject] {
        guard message.isRegistration else { return [] }
        var old: FHIRValue?
        var etag: String?
        if context.existing != nil {
            let version = try await reader.read(type: "Patient", id: context.patientID)
            (old, etag) = (try FHIRValue(version), version.row.etag)
        }
        var patient = message.patient.resource(over: old, links: [:])
        patient["id"] = .string(context.patientID)
        for prior in try message.priorPatients(as: reader)
        where prior.id ?? context.patientID == context.patientID {
            // There is no other Patient to merge. Late messages may still have the old number.
            patient = message.patient.retiring(prior.identifiers, in: patient)
        }
        guard patient != old else { return [] }
        return [.updating(context.patient, with: patient, etag: etag)]
    }

    /// The stored resources that the drafts are about, among the patient's own and those of the
    /// Patients that were merged into this one.
    private func findStored() async throws -> [Int: Stored] {
        guard let patient = context.existing else { return [:] }
        let subjects = try reader.subjects(mergedInto: patient)
        var (stored, taken) = ([Int: Stored](), Set<Identifier>())
        let moved = try await MovedCandidates(message, subjects, reader)
        func unclaimed(_ draft: Draft, _ values: [String], onlyOpen: Bool = false) async throws
            -> [Stored]
        {
            guard !values.isEmpty, draft.parent.map({ stored[$0] != nil }) ?? true else {
                return []
            }
            var clauses: [IndexClause] = [
                .subject(anyOf: subjects),
                .token(parameter: "identifier", anyOf: values.map { .anySystem(code: $0) }),
            ]
            if onlyOpen {
                let open = Reading.openStatuses.map { TokenMatch.anySystem(code: $0) }
                clauses.append(.token(parameter: "status", anyOf: open))
            }
            let query = IndexQuery(type: draft.type, clauses: clauses, limit: Self.candidatesMax)
            var candidates = [Stored]()
            for found in try reader.records.index.rows(query, in: reader.scope)
            where found.data.share == nil && !taken.contains(found.row.record) {
                let version = try await reader.read(type: draft.type, id: found.row.fhirID)
                candidates.append((version.row, try FHIRValue(version)))
            }
            let known = taken.union(candidates.map(\.row.record))
            return candidates
                + moved.all(of: draft.type, withAnyOf: values, onlyOpen: onlyOpen)
                .filter { !known.contains($0.row.record) }
        }
        for (index, draft) in message.drafts.enumerated() {
            let candidates = try await unclaimed(draft, draft.identifierValues)
            guard let match = draft.match(among: candidates.map(\.resource)) else { continue }
            stored[index] = candidates[match]
            if draft.mode != .refer { taken.insert(candidates[match].row.record) }
        }
        // Closer matches claim their Observations first.
        for step in 0..<2 {
            for (index, draft) in message.drafts.enumerated() where stored[index] == nil {
                guard let reading = draft.reading else { continue }
                let key = reading.keys[step]
                let candidates = try await unclaimed(
                    draft, [key], onlyOpen: reading.needsOpen(under: key))
                if candidates.isEmpty { continue }
                let result = draft.resource(over: nil, links: [:])
                guard
                    let match = reading.match(result, among: candidates.map(\.resource), under: key)
                else { continue }
                stored[index] = candidates[match]
                taken.insert(candidates[match].row.record)
            }
        }
        try moved.requireHere(stored.values.map(\.row))
        return stored
    }
}

extension MappedMessage {
    /// Whom each MRG segment names; `id` is `nil` for somebody who is not registered.
    fileprivate func priorPatients(as reader: RecordReader) throws -> [(
        id: String?, identifiers: [FHIRValue]
    )] {
        try merged.map { identifiers in
            let patient = FHIRValue.object(["identifier": .list(identifiers)])
            switch try reader.identify(try JSONDocument(parsing: patient.json).root) {
            case .known(let found): return (found.row.fhirID, identifiers)
            case .unknown: return (nil, identifiers)
            case .unclear(let reason): throw Unmappable("MRG-1 is not conclusive. \(reason)")
            }
        }
    }

    /// Merges the Patients that MRG segments name into the one of the message.
    func merge(into survivor: String, as reader: RecordReader) async throws {
        for case (let id?, _) in try priorPatients(as: reader) where id != survivor {
            try await reader.merge(patient: id, into: survivor)
        }
    }
}

extension FHIRValue {
    init(_ stored: StoredVersion) throws {
        self.init(try stored.parsed())
    }
}
