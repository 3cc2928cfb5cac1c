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
    /// Set by the console once two staff members have signed. The console then notifies the patient
    /// itself.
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
        case "Patient", GuardianMark.type:
            try requireWitness(write, resource)
            try requireStillAdult(write, resource)
        case "DiagnosticReport", "Observation": try requireAnswer(write, resource)
        default: if write.previous > 0 { try requireAnswer(write, resource) }
        }
    }

    /// As in the console, only an administrator who is a clinician acts alone: they could enrol the
    /// second signer anyway.
    private func requireWitness(_ write: PlannedWrite, _ resource: JSONView) throws {
        guard let subject = write.sidecar.patient, !AccountLink.isWitnessed else { return }
        let added = try resource.identifiers.compactMap(\.person).filter { person in
            if write.sidecar.type == "Patient" {
                return try !records.resources("Patient", ofPerson: person).contains {
                    $0.record == write.record
                }
            }
            let nowMs = Int64(clamping: access.clock())
            guard let wanted = Guardianship(resource), wanted.untilMs >= nowMs else { return false }
            let had = try records.index.guardianships(of: person, for: subject, atMs: nowMs)[
                subject]
            return had?.contains(where: wanted.isWithin) != true
        }
        let linked = try requireFairMerges(subject, resource) + records.index.merged(with: subject)
        guard !added.isEmpty, try ([subject] + linked).contains(where: hasRecords) else { return }
        try requireSoleSigner()
        let chart = try records.index.records(ofSubject: subject)
        guard let patient = chart.first(where: { $0.type == "Patient" && !$0.deleted }) else {
            return
        }
        for observer in access.services.all((any AccountLinkObserver).self) {
            for person in added { observer.expect(AccountLink(person: person, patient: patient)) }
        }
    }

    /// Another date of birth, or none, would give an adult's chart back to her former guardians.
    private func requireStillAdult(_ write: PlannedWrite, _ resource: JSONView) throws {
        guard write.previous > 0, write.sidecar.type == "Patient", !isSoleSigner,
            let subject = write.sidecar.patient
        else { return }
        let nowMs = Int64(clamping: access.clock())
        let born = resource["birthDate"]?.string.flatMap(FHIRTime.range)
        guard born.flatMap({ Guardianship.childhoodEndMs(bornMs: $0.lowMs) }) ?? .max >= nowMs,
            try records.index.childhoodEndMs(of: subject) ?? .max < nowMs,
            try !accounts(in: records.index.records(ofSubject: subject, type: GuardianMark.type))
                .isEmpty
        else { return }
        throw NodeError(
            .forbidden, "this change of the birth date would open an adult's chart to a guardian",
            hint: "keep the birth date, or ask an administrator who is a clinician to correct it")
    }

    private var isSoleSigner: Bool {
        request.caller.holds(.administrator)
            && [.practitioner, .nurse].contains(where: request.caller.holds)
    }

    private func requireSoleSigner() throws {
        guard !isSoleSigner else { return }
        throw NodeError(
            .forbidden,
            "giving an account access to a chart with records takes two members of staff",
            hint:
                "in the console, open the chart and choose Online access; before a merge, "
                + "end the other chart's access there"
        )
    }

    private func hasRecords(_ subject: Identifier) throws -> Bool {
        try records.index.records(ofSubject: subject).contains {
            !["Patient", GuardianMark.type].contains($0.type)
        }
    }

    private func accounts(in rows: [VersionRow]) throws -> Set<Identifier> {
        Set(
            try rows.flatMap { row in try records.index.ask { try $0.entries(row.record) } }
                .compactMap {
                    if case .token(Records.personSystem, let id) = $0.value {
                        Identifier(hex: id)
                    } else {
                        nil
                    }
                })
    }

    /// Each Patient's accounts and guardians get the other's records, so a merge counts as a link.
    ///
    /// - Returns: the subjects of the linked Patients.
    private func requireFairMerges(_ subject: Identifier, _ resource: JSONView) throws
        -> [Identifier]
    {
        try resource.patientLinks.compactMap { link in
            guard let kind = link.kind, let id = link.patientID else { return nil }
            let own = try [subject] + records.index.merged(with: subject)
            let had = try accounts(of: own).union(resource.identifiers.compactMap(\.person))
            guard let other = try records.index.found(type: "Patient", fhirID: id)?.data.subject
            else {
                // Nobody knows whose chart will get that id.
                if kind == .replacedBy, !had.isEmpty { try requireSoleSigner() }
                return nil
            }
            guard !own.contains(other) else { return other }
            let theirs = try [other] + records.index.merged(with: other)
            let gets = try accounts(of: theirs)
            if try !gets.isSubset(of: had) && own.contains(where: hasRecords)
                || !had.isSubset(of: gets) && theirs.contains(where: hasRecords)
            {
                try requireSoleSigner()
            }
            return other
        }
    }

    /// The people who are these patients, or are named as related to them.
    private func accounts(of subjects: [Identifier]) throws -> Set<Identifier> {
        try accounts(
            in: subjects.flatMap { subject in
                try ["Patient", GuardianMark.type].flatMap {
                    try records.index.records(ofSubject: subject, type: $0)
                }
            })
    }

    /// Of several guardianships the narrowest applies, so changing one may lift a restriction.
    func requireNoLifting(by write: PlannedWrite) throws {
        guard write.previous > 0, write.sidecar.type == GuardianMark.type, !AccountLink.isWitnessed,
            let found = try records.index.found(record: write.record),
            let subject = found.data.subject
        else { return }
        for person in try accounts(in: [found.row]) {
            let all =
                try records.index.guardianships(
                    of: person, for: subject, atMs: Int64(clamping: access.clock()))[subject] ?? []
            if all.contains(where: { [$0].scope != all.scope }) { try requireSoleSigner() }
        }
    }

    /// A laboratory may have registered the patient itself, but not with another birth date.
    private func requireSamePatient(_ subject: Identifier?, as order: Identifier) throws {
        let births = try [subject, records.index.subject(of: order)].compactMap(\.self).compactMap {
            subject in
            try records.index.records(ofSubject: subject, type: "Patient").first.flatMap { row in
                try records.index.ask { try $0.entries(row.record) }.first {
                    $0.parameter == "birthdate"
                }
            }
        }
        guard births.first != births.last else { return }
        throw NodeError(
            .unprocessable, "the order is for a patient with another birth date",
            hint: "check subject and basedOn")
    }

    /// A result for another member's order is sent to that member despite labels and objections. So
    /// an existing record must be newer than the order, and be linked by its own author.
    private func requireAnswer(_ write: PlannedWrite, _ resource: JSONView) throws {
        for reference in resource.references("basedOn")
            + resource.references("authorizingPrescription")
        {
            guard case .relative(let type, let id, _) = reference.target, OrderMark.isOrder(type),
                let order = Identifier(hex: id), let entry = try records.state.record(order),
                Identifier(entry.custodian) != access.member
            else { continue }
            let named = try referencedIDs(of: write.record)
            if !named.contains(id) { try requireSamePatient(write.sidecar.patient, as: order) }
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
            where try !mayLink(record, in: write, sinceMs: orderedMs) {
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

    /// A doctor or technician also reports colleagues' results that are not sensitive.
    private func mayLink(_ record: Identifier, in write: PlannedWrite, sinceMs: Int64) throws
        -> Bool
    {
        guard let first = try records.index.places(of: record).last,
            first.row.lastUpdatedMs >= sinceMs
        else { return false }
        let reports =
            record != write.record
            && [.practitioner, .laboratoryTechnician].contains(where: request.caller.holds)
        return try reports && records.index.found(record: record)?.data.sensitivity.isEmpty == true
            || records.reader.written(first.place.transaction)?.intent.author
                == write.sidecar.author
    }
}
