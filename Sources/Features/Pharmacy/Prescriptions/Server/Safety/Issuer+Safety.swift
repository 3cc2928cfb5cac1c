import CairnKit
import Formulary
import PrescriptionsContract
import Sharing

extension Issuer.Source {
    /// What overrides are filed under. Another medicine or dose needs new ones.
    var overrideKey: String {
        let parts =
            [order.json.reference("medicationReference")?.literal, order.medicine, order.dosage]
            + (order.concept?.items("coding") ?? []).map { $0["code"]?.string }
        let text = parts.map { $0 ?? "" }.joined(separator: "\n")
        return "\(Digest.sha256(token.bytes + Array(text.utf8)))"
    }

    /// Why nothing more is dispensed, in lower case.
    var ending: String? {
        if isDeceased { return "the patient has died" }
        return [
            "stopped": "the medicine was stopped", "completed": "the course is completed",
            RecordStatus.enteredInError: "it was entered in error",
        ][order.status]
    }
}

extension Issuer: DeathCancellations {
    func wasCancelledByDeath(_ order: VersionRow) async throws -> Bool {
        let index = records.index
        // A death and its withdrawal are two versions, so most charts open nothing here.
        guard order.type == "MedicationRequest", let subject = try index.subject(of: order.record),
            let patient = try index.records(ofSubject: subject, type: "Patient").first,
            patient.version > 2
        else { return false }
        let start = ContinuousClock.now
        do {
            guard let id = try await source(order.record)?.id, let entry = try ledger.entry(id),
                entry.cancelledMs != 0, let first = try index.version(record: order.record, 1)
            else { return false }
            // A quantity below what was dispensed cancels it too, and ends no treatment.
            for row in try index.history(record: patient.record)
            where !row.deleted && row.lastUpdatedMs >= first.lastUpdatedMs {
                let earlier = try await records.open(row, for: .rule).parsed()
                if Death(of: earlier) != nil { return true }
            }
        } catch let error as NodeError where error.isOfOne(since: start) {
            FailureLog.note("checking a prescription", error)
        }
        return false
    }
}

/// Death, overrides and the prescriber's name.
extension Issuer {
    static let deceased = NodeError(
        .conflict, "the patient has died, so nothing can be prescribed",
        hint: "if the death was recorded in error, correct the patient's record first")

    /// The DetectedIssues by which practitioners have overridden a prescription's alerts.
    func overrides(of source: Source) async throws -> [FoundRecord] {
        guard let subject = source.found.data.subject else { return [] }
        let key = TokenMatch.exact(system: AlertOverride.system, code: source.overrideKey)
        let query = IndexQuery(
            type: AlertOverride.type, clauses: [.token(parameter: "identifier", anyOf: [key])],
            limit: .max)
        var valid = [FoundRecord]()
        for found in try records.index.rows(query, in: .whole)
        where found.data.share == nil && found.data.subject == subject {
            let stored = try await records.open(found.row, for: .rule)
            guard try isPractitioner(stored.sidecar.author),
                try stored.parsed()["status"]?.string == "final"
            else { continue }
            valid.append(found)
        }
        return valid
    }

    /// Shares overrides with the pharmacists of the member to which the patient has taken her
    /// token. As with an order's attachments, one that is more sensitive than the prescription
    /// needs her consent. So does one that quotes such a record, or one that she withholds.
    ///
    /// - Returns: those that are shared.
    func share(_ overrides: [FoundRecord], of source: Source, with member: Identifier) async throws
        -> [FoundRecord]
    {
        guard member != access.member else { return overrides }
        var shared = [FoundRecord]()
        for found in overrides {
            guard let disclosure = try disclosure(of: found, with: source, to: member),
                try await found.row.implicated(in: records).allSatisfy({
                    guard let quoted = $0, quoted.data.subject == found.data.subject,
                        quoted.data.share == nil,
                        quoted.data.sensitivity.isPermitted(by: found.data.sensitivity)
                    else {
                        return false
                    }
                    return try self.disclosure(of: quoted, with: source, to: member) != nil
                })
            else { continue }
            let shares = await FailureLog.attempt("sharing an override") {
                try await disclosures.open(disclosure)
            }
            if shares?.isEmpty == false { shared.append(found) }
        }
        return shared
    }

    /// `nil` if the record may not go to a member's pharmacists along with a prescription.
    private func disclosure(of found: FoundRecord, with source: Source, to member: Identifier)
        throws -> Disclosure?
    {
        try disclosure(of: found, about: source.found, to: .pharmacist, at: member)
    }

    /// `nil` if the record may not go to people who know of a medicine: the patient objects, or it
    /// is more sensitive than that and has no consent.
    func disclosure(
        of found: FoundRecord, about medicine: FoundRecord, to role: Role, at member: Identifier
    ) throws -> Disclosure? {
        var disclosure = Disclosure(
            [found.row.record], to: .role(role.rawValue), at: member, for: .treat,
            on: .agreement, topic: medicine.row.record)
        guard let obstacle = try disclosures.obstacle(to: found, in: disclosure) else {
            return disclosure
        }
        disclosure.ground = .required
        let isCovered = found.data.sensitivity.isPermitted(by: medicine.data.sensitivity)
        return obstacle == .needsConsent && isCovered ? disclosure : nil
    }

    /// One of this member's allergies that conflicts with a prescription and that no prescriber has
    /// seen with it: it is newer, or the prescription was edited. Hidden ones do not count.
    func unreviewedAllergy(_ source: Source, _ overrides: [FoundRecord], for member: Identifier)
        async throws -> Identifier?
    {
        guard member != access.member else { return nil }
        let subjects = try subjects(of: source.found)
        let query = IndexQuery(
            type: "AllergyIntolerance", clauses: [.subject(anyOf: subjects)], limit: .max)
        let signed = source.stored.row
        var allergies = try records.index.rows(query, in: .whole).filter {
            $0.data.share == nil
                && (signed.version > 1 || $0.row.lastUpdatedMs >= signed.lastUpdatedMs)
        }
        for override in overrides where !allergies.isEmpty {
            let seen = try await override.row.implicated(in: records).map { $0?.row.record }
            allergies.removeAll { seen.contains($0.row.record) }
        }
        for found in allergies where try disclosure(of: found, with: source, to: member) != nil {
            let medicine = try source.order.proposed(await concept(of: source))
            if try medicine.conflicts(
                with: await records.open(found.row, for: .rule), access.services)
            {
                return found.row.record
            }
        }
        return nil
    }

    func isReportedStopped(_ source: Source) throws -> Bool {
        try !StopReport.all(about: [source.found.row.record], in: records).isEmpty
    }

    /// The subject of a record, and those of the Patients that are linked to its Patient.
    func subjects(of found: FoundRecord) throws -> [Identifier] {
        try found.data.subject.map(access.subjects(ofPersonWith:)) ?? []
    }

    func isPractitioner(_ person: Identifier) throws -> Bool {
        try PeopleDirectory(state: ledger.state).person(person)?.knownRoles.contains(.practitioner)
            == true
    }

    /// Who prescribed: the signer, and the requester if the record names somebody else. Stopping or
    /// holding a prescription makes nobody its prescriber.
    func prescriberName(of source: Source) async throws -> String {
        func name(_ person: Identifier) async throws -> String {
            try await Issuer.practitionerName(person, records) ?? "user \(person)"
        }
        let author = source.stored.sidecar.author
        let requester = source.order.requester
        let signer = try await name(author)
        if author != source.firstAuthor,
            try source.order.status != "active" || !isPractitioner(author)
        {
            let first = try await name(source.firstAuthor)
            return "\(requester?.display ?? first) (last changed by \(signer))"
        }
        var stated = requester?.display
        if stated == nil, let id = requester?.id(ofType: "Practitioner"),
            let row = try records.index.current(type: "Practitioner", fhirID: id), !row.deleted
        {
            stated = await FailureLog.attempt("reading a requester's name") {
                try await records.open(row, for: .bookkeeping).parsed()["name"]?.humanName
            }
        }
        guard let stated, !signer.contains(stated) else { return signer }
        return "\(stated) (signed by \(signer))"
    }
}
