import AccessAudit
import Contracts
package import FHIR
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import SearchIndex

/// An account that is about to get access to a chart with records.
package struct AccountLink: Hashable, Sendable {
    /// Set by the console once two members of staff have signed. It tells the patient itself.
    @TaskLocal package static var isWitnessed = false

    /// The account.
    package let person: Identifier
    /// The Patient before the write, which might also change the address.
    package let patient: VersionRow
}

/// A service that tells patients of links made outside the console.
package protocol AccountLinkObserver: Sendable {
    /// Called before the write, which may still fail.
    func expect(_ link: AccountLink)
}

/// Writes that give others access to existing records.
extension RecordReader {
    package func requireLinks(of write: PlannedWrite, _ resource: JSONView) throws {
        switch write.sidecar.type {
        case "Patient", GuardianMark.type: try requireWitness(write, resource)
        case "DiagnosticReport": try requireAnswer(write, resource)
        default: if write.previous > 0 { try requireAnswer(write, resource) }
        }
    }

    /// As in the console, only an administrator who is a clinician acts alone: they could enrol the
    /// second signer anyway.
    private func requireWitness(_ write: PlannedWrite, _ resource: JSONView) throws {
        guard let subject = write.sidecar.patient, !AccountLink.isWitnessed else { return }
        let added = try resource.identifiers.compactMap(\.person).filter { person in
            if write.sidecar.type == "Patient" {
                return try !records.patients(ofPerson: person).contains {
                    $0.record == write.record
                }
            }
            let nowMs = Int64(clamping: access.clock())
            guard let wanted = Guardianship(resource), wanted.untilMs >= nowMs else { return false }
            let had = try records.index.guardianships(of: person, for: subject, atMs: nowMs)[
                subject]
            return had?.contains(where: wanted.isWithin) != true
        }
        guard !added.isEmpty else { return }
        let chart = try records.index.records(ofSubject: subject)
        guard chart.contains(where: { !["Patient", GuardianMark.type].contains($0.type) }) else {
            return
        }
        guard request.caller.holds(.administrator),
            [.practitioner, .nurse].contains(where: request.caller.holds)
        else {
            throw NodeError(
                .forbidden,
                "giving an account access to a chart with records takes two members of staff",
                hint: "in the console, open the chart and choose Online access")
        }
        guard let patient = chart.first(where: { $0.type == "Patient" && !$0.deleted }) else {
            return
        }
        for observer in access.services.all((any AccountLinkObserver).self) {
            for person in added { observer.expect(AccountLink(person: person, patient: patient)) }
        }
    }

    /// What answers another member's order goes there despite labels and objections. So an existing
    /// record must be newer than the order, and be linked by its own author.
    private func requireAnswer(_ write: PlannedWrite, _ resource: JSONView) throws {
        for reference in resource.references("basedOn")
            + resource.references("authorizingPrescription")
        {
            guard case .relative(let type, let id, _) = reference.target, OrderMark.isOrder(type),
                let order = Identifier(hex: id), let entry = try records.state.record(order),
                Identifier(entry.custodian) != access.member
            else { continue }
            let named = try referencedIDs(of: write.record)
            var added = write.previous > 0 && !named.contains(id) ? [write.record] : []
            for result in resource.references("result").compactMap({ $0.id(ofType: "Observation") })
            where !named.isSuperset(of: [id, result]) {
                guard let found = try records.index.found(type: "Observation", fhirID: result),
                    found.data.share == nil,
                    try !referencedIDs(of: found.row.record).contains(id)
                else { continue }
                added.append(found.row.record)
            }
            let orderedMs = try records.index.history(record: order).map(\.lastUpdatedMs).min() ?? 0
            for record in added
            where try !isWritten(record, by: write.sidecar.author, sinceMs: orderedMs) {
                throw NodeError(
                    .forbidden,
                    "linking this result to another member's order would send it there; "
                        + "only its author may, if it is newer than the order",
                    hint: "write a new result for the order, or share the record with `cairn share`"
                )
            }
        }
    }

    private func referencedIDs(of record: Identifier) throws -> Set<String> {
        Set(
            try records.index.ask { try $0.entries(record) }.compactMap { entry in
                guard ["based-on", "basedon", "prescription", "result"].contains(entry.parameter),
                    case .reference(_, let id) = entry.value
                else { return nil }
                return id
            })
    }

    private func isWritten(_ record: Identifier, by author: Identifier, sinceMs: Int64) throws
        -> Bool
    {
        guard let first = try records.index.places(of: record).last else { return false }
        return try first.row.lastUpdatedMs >= sinceMs
            && records.reader.written(first.place.transaction)?.intent.author == author
    }
}
