import CairnKit
import FoundationEssentials

/// In the share of a whole patient, a claim is as sensitive as the records that it reveals.
extension ShareSender {
    /// The classes that a version has beyond its label.
    func billedClasses(of row: VersionRow, _ given: Given) async throws -> Choice<Sensitivity> {
        guard given.records.isEmpty else { return .none }
        return Choice(bits: try await billed(in: row).reduce(0) { $0 | $1.data.sensitivity.bits })
    }

    /// The earlier claims that reveal a version which the share does not reach.
    func claims(
        revealing found: Found, _ given: Given, of patient: Identifier
    ) async throws -> [Data] {
        let record = found.row.record
        guard given.records.isEmpty,
            let classes = try records.index.found(record: record)?.data.sensitivity,
            !classes.isEmpty, !given.mayReach(record, as: classes),
            let sinceHeight = try state.place(of: given.id)?.height,
            sinceHeight < found.place.height
        else { return [] }
        var claims: [Data] = []
        for claim in try records.index.found(ofSubject: patient) where claim.data.share == nil {
            guard try await billed(in: claim.row).contains(where: { $0.row.record == record }),
                try records.index.places(of: claim.row.record)
                    .contains(where: { $0.place.height < found.place.height })
            else { continue }
            claims.append(claim.row.record.bytes.field)
        }
        return claims
    }

    private func billed(in row: VersionRow) async throws -> [FoundRecord] {
        // A privacy officer's label of the claim itself stands.
        guard ["Claim", "ClaimResponse", "ExplanationOfBenefit"].contains(row.type), !row.deleted,
            try records.index.found(record: row.record)?.data.judgedIn ?? 0 < row.version
        else { return [] }
        let resource = try await records.open(row, for: .rule).parsed()
        var all = try await BilledRecords(records).sensitive(billedIn: resource) {
            source, isCited in
            isCited && source.type != "Encounter"
        }
        let answered = resource.reference("request") ?? resource.reference("claim")
        if row.type != "Claim", case .relative("Claim", let id, _) = answered?.target,
            let claim = try records.index.current(type: "Claim", fhirID: id)
        {
            all += try await billed(in: claim)
        }
        return all
    }
}

extension ShareSender.Given {
    /// Whether the share reaches these classes, in any of its visits and at any time.
    func mayReach(_ record: Identifier, as classes: Choice<Sensitivity>) -> Bool {
        mayReach(record, in: rule.contexts, classes, dataMs: nil)
    }
}
