import AccessAudit
import Contracts
package import FHIR
package import Identity
package import LedgerCore
import NodeSupport
package import RecordStore

/// What a write may learn about existing records.
extension RecordReader: WriteAuthorizer {
    /// A suspended person writes nothing through any API, except during another emergency.
    package func requireNotSuspended(_ author: Identifier) throws {
        if let hold = access.hold(on: author), !access.opens(to: author) {
            throw hold
        }
    }

    package func requireRoom(forQuestionOf caller: Caller) throws {
        try access.requireRoom(forQuestionOf: caller)
    }

    package func requireRoom(for intent: Intent, _ stamps: [EStamp], by caller: Caller) throws {
        try access.requireRoom(for: intent, stamps, by: caller)
    }

    /// The version for a write's response: the one written, or the existing one that satisfied its
    /// condition, if the author may read that.
    package func stored(by outcome: WriteOutcome, _ row: VersionRow) async throws -> StoredVersion {
        if let written = outcome.written, medicines == nil { return written }
        if outcome.effect == .unchanged { try require(.read, row) }
        return try await opened(row)
    }

    /// Whether a record that a write names is hidden from its author.
    ///
    /// - Parameter interaction: `update` or `delete`.
    /// - Throws: `forbidden` where they may read it, and not change it.
    package func hides(_ row: VersionRow, for interaction: TokenScope.Interactions) throws -> Bool {
        if row.isPrivate { return true }
        guard !seesAll, let found = try records.index.found(record: row.record),
            try !doing(interaction).judge(found, .write).decision.isPermitted
        else { return false }
        guard try authorize(.listing, found) else { return true }
        if try request.caller.scope?.allows(row.type, interaction, isPatients: true) == false {
            try requireScope(to: interaction, row.type, about: nil)
        }
        throw NodeError(
            .forbidden, "you may read this \(row.type), but not change it",
            hint: "write a record of your own that refers to it")
    }

    /// Whether the author of a write may know of a record that it refers to. For an application,
    /// the user's access counts even with a write-only token, except outside the launch patient.
    package func knows(_ found: FoundRecord) throws -> Bool {
        // A dose refers to its prescription.
        var person = forRound()
        if request.caller.scope?.patient == nil || found.data.subject == request.only {
            person.steps.removeAll { $0 == .scope }
            person.isApplication = false
        }
        return try seesAll || person.mayRead(found)
    }

    /// Refuses to write what the caller's token does not reach, or a suspended person's emergency.
    ///
    /// - Parameters:
    ///   - interaction: `create` or `update`.
    ///   - patient: as `Sidecar.patient` names whom it is about; `nil`: nobody.
    package func requireScope(
        to interaction: TokenScope.Interactions, _ type: String, about patient: Identifier?
    ) throws {
        if !steps.contains(.relationship), let patient, let hold = access.hold(on: caller.person) {
            let nowMs = Int64(clamping: access.clock())
            let data = AccessedData(record: patient, type: type, subject: patient, dataMs: nowMs)
            var person = self
            person.steps = [.emergency]
            guard try person.decide(data, .read).isPermitted else { throw hold }
        }
        guard let scope = request.caller.scope,
            try !scope.allows(
                type, interaction,
                isPatients: request.isOfLaunch(type, about: patient, for: interaction))
        else { return }
        throw NodeError.insufficientScope(
            "the application may not write this \(type)",
            hint: "ask the user to authorise the application again, with a scope that covers it")
    }

    package func requireSearchScope(_ type: String) throws {
        guard let scope = request.caller.scope, !scope.allows(type, .search, matches: { _ in true })
        else { return }
        throw NodeError.insufficientScope(
            "a conditional write needs a scope that allows searching for \(type)",
            hint: "ask the user to authorise the application again, with a scope that covers it")
    }

    /// Refuses to answer a condition with a record hidden from the author. Its existence cannot be
    /// concealed, since a duplicate must not be created.
    package func requireKnown(_ row: VersionRow) throws {
        guard let found = try records.index.found(record: row.record),
            !seesAll || found.data.subject != nil, try !authorize(.listing, found)
        else { return }
        throw NodeError(
            .conflict, "a matching \(row.type) already exists, but you may not see it",
            hint: "ask a privacy officer of this member, who can find it")
    }

    /// Audits the matches of a conditional reference: the response reveals them even if nothing is
    /// written.
    package func noteNamed(_ rows: [VersionRow]) throws {
        if rows.isEmpty { trail.add(AccessNote(.listing, of: nil, nil)) }
        for row in rows {
            // Imports name the same wards and colleagues in every line.
            guard let found = try records.index.found(record: row.record),
                found.data.subject != nil
            else { continue }
            _ = try authorize(.listing, found)
        }
    }

    /// Refuses a resource that links its author to a Patient or makes them a guardian, which would
    /// bypass objections. An existing Patient link may be kept. A user-authorised application may
    /// link nobody, since the link would outlast its token. Nor may an administrator whom least
    /// privilege limits, who could enrol that person and hold their key.
    package func requireOthersWord(on write: PlannedWrite, _ resource: JSONView) throws {
        let author = write.sidecar.author
        let isLetIn = request.caller.scope?.grants.contains { $0.context != "system" } ?? false
        let isLimited =
            environment.limitsRoles && request.caller.holds(.administrator)
            && !request.caller.holds(.practitioner) && !request.caller.holds(.nurse)
        for person in resource.identifiers.compactMap(\.person)
        where isLetIn || isLimited || person == author {
            if write.sidecar.type == "Patient" {
                let known = try records.resources("Patient", ofPerson: person)
                if known.contains(where: { $0.record == write.record }) { continue }
            } else if Guardianship(resource) == nil {
                continue
            }
            guard isLetIn || person == author else {
                throw NodeError(
                    .forbidden,
                    "an administrator who is not a clinician may not give online access",
                    hint: "have a practitioner or nurse write it")
            }
            throw NodeError(
                .forbidden,
                isLetIn
                    ? "an application may not link a person to a Patient or make them a guardian"
                    : "you may not link yourself to a Patient or make yourself a guardian",
                hint: "have a colleague write it")
        }
    }

    /// Refuses to change or delete the record that makes its author a guardian, since it may also
    /// restrict what they see, even as staff. Safety alerts are a prescriber's to change.
    package func requireOthersWord(toChange write: PlannedWrite) throws {
        try requireNoLifting(by: write)
        try requirePrescriber(toChange: write)
        guard write.previous > 0, write.sidecar.type == GuardianMark.type,
            try records.index.isGuardian(write.sidecar.author, by: write.record)
        else { return }
        throw NodeError(
            .forbidden, "you may not change a RelatedPerson that makes you a guardian",
            hint: "have a colleague write it")
    }

    /// Refuses a resource that names a file which its author may not read: whoever reads the
    /// resource would read the file.
    package func requireFiles(namedIn resource: JSONView) throws {
        guard !seesAll else { return }
        var ids = Attachments.ids(in: resource)
        // Whoever reads the version before reads its files already. A study has thousands.
        if !ids.isEmpty, request.caller.scope == nil, let type = resource["resourceType"]?.string,
            let id = resource["id"]?.string,
            let before = try records.index.found(type: type, fhirID: id), before.data.share == nil,
            try knows(before)
        {
            let named = Set(try records.index.files(namedBy: before.row.record))
            ids.removeAll(where: named.contains)
        }
        for id in ids {
            guard let file = try records.index.found(type: "Binary", fhirID: id),
                try !authorize(.listing, file)
            else { continue }
            throw NodeError(
                .forbidden, "the resource refers to Binary/\(id), which you may not read",
                hint: "upload the file again, and refer to the new Binary")
        }
    }
}
