import CairnKit
import FoundationEssentials
import InsuranceContract
import Sharing

/// Reads, at the insurer, the records that a claim cites. The insurer has them only as shared
/// copies, which were checked against the ledger when they arrived.
struct CitedCopies: InsurancePart {
    let insurance: InsuranceService

    /// Well within a call between members.
    private static let copiesWait = Duration.seconds(1)

    /// The cited version, if it is here.
    private func copy(_ citation: Citation, of entry: WireInsuranceEntry) throws -> VersionRow? {
        guard let record = Identifier(hex: citation.record),
            let known = try state.record(record), known.custodian == entry.member,
            known.erasure.isEmpty
        else { return nil }
        return try records.index.version(record: record, citation.version)
    }

    /// Returns whether all copies came in time.
    func awaitCopies(_ evidence: Evidence, of entry: WireInsuranceEntry) async throws -> Bool {
        func isHere() throws -> Bool {
            try evidence.all.allSatisfy { citation in
                // A copy under an ended share, as of a corrected claim, is about to be destroyed.
                guard let row = try copy(citation, of: entry),
                    let share = try records.index.found(record: row.record)?.data.share
                else { return false }
                return try state.basis(share)?.endedBy.isEmpty ?? true
            }
        }
        guard !ledger.isOwn(entry.member), try !isHere() else { return true }
        return try await insurance.exchange.awaitCopies(
            of: evidence.shares.compactMap { Digest(hex: $0) },
            from: try Identifier(field: entry.member, of: "provider"), atMost: Self.copiesWait,
            until: isHere)
    }

    /// What came with a claim, and what its provider shares by now. A provider that cannot be
    /// reached adds nothing.
    func currentEvidence(_ id: Identifier, _ entry: WireInsuranceEntry, _ file: ClaimFile)
        async throws -> Evidence
    {
        let sent = file.submission.evidence ?? Evidence()
        let answer: Evidence? = try await insurance.calls.askIfReachable(
            entry.member, .evidence, "\(id)")
        var now = answer ?? Evidence()
        now.cited = now.cited.map { new in
            var citation = new
            citation.version = sent.cited.first { $0.record == new.record }?.version ?? new.version
            return citation
        }
        // A member has no shares of its own records, so only the current answer applies.
        guard !ledger.isOwn(entry.member) else { return now }
        _ = try await awaitCopies(now, of: entry)
        now.claim = now.claim ?? sent.claim
        now.outlines = now.outlines ?? sent.outlines
        now.cited += sent.cited.filter { old in !now.cited.contains { $0.record == old.record } }
        return now
    }

    /// For the plan's rules: the cited and the contained resources.
    ///
    /// - Throws: `unprocessable` if the bill is not that of the shared Claim.
    func resources(_ evidence: Evidence, of entry: WireInsuranceEntry, bill: Opening) async throws
        -> [JSONView]
    {
        func open(_ citation: Citation?) async throws -> JSONView? {
            guard let citation else { return nil }
            guard let row = try copy(citation, of: entry) else {
                if entry.status != .submitted || ledger.isOwn(entry.member) { return nil }
                throw NodeError(.unavailable, "a record that the claim cites is not here")
            }
            return try JSONDocument(parsing: try await records.open(row, for: .rule).content).root
        }
        var all = [JSONView]()
        if let claim = try await open(evidence.claim) {
            guard Identifier(hex: evidence.claim?.record ?? "") == Identifier(entry.record),
                evidence.claim?.version == entry.version,
                try claim.bill.compact == bill.content.json.compact
            else { throw NodeError(.unprocessable, "the claim does not match its commitment") }
            all = claim.items("contained")
        }
        for citation in evidence.cited {
            if let one = try await open(citation) { all.append(one) }
        }
        return try all + (evidence.outlines ?? []).map { try $0.resource.parsed() }
    }

    /// The Claim, or else its bill, and the cited records, as an officer may read them now. Each
    /// read of a copy is reported to the provider.
    func openings(
        _ id: Identifier, _ entry: WireInsuranceEntry, _ file: ClaimFile, by officer: RecordReader
    ) async throws -> (claim: Opening, cited: [(opening: Opening, isVerified: Bool)]) {
        let evidence = try await currentEvidence(id, entry, file)
        var request = officer.request
        request.purpose = .hpaymt
        var reader = try access.reader(request, access.trail(), records)
        if ledger.isOwn(entry.member) {
            var provision = AccessRule.Provision(.role(.insurerOfficer, at: member))
            provision.sensitivity = .all
            reader.granted = [AccessRule(.order, source: .zero, provision)]
        }
        func read(_ citation: Citation?) async throws -> Opening? {
            guard let citation, let row = try copy(citation, of: entry),
                let found = try records.index.found(record: row.record), !found.row.deleted,
                try reader.judge(found, .read).decision.isPermitted,
                try reader.authorize(.opening, found)
            else { return nil }
            var opening = try insurance.sender.opening(row, try await insurance.sender.open(row))
            opening.reference = citation.reference
            return opening
        }
        let claim = try await read(evidence.claim)
        var cited = [(opening: Opening, isVerified: Bool)]()
        for citation in evidence.cited {
            if let opening = try await read(citation) { cited.append((opening, true)) }
        }
        try await reader.trail.settle(reader.request)
        let directory = zip(file.submission.cited, file.verified).map { ($0, $1) }
        return (claim ?? file.submission.claim, cited + directory)
    }

    /// Audits an officer's look at the insurer's file, as a read of the Claim or Coverage.
    func note(_ kind: AccessNote.Kind, of entry: WireInsuranceEntry, _ reader: RecordReader) throws
    {
        let record = Identifier(entry.record)
        var note = AccessNote(kind, of: try record.flatMap(records.index.subject(of:)), nil)
        note.step = .order
        note.custodian = ledger.isOwn(entry.member) ? nil : Identifier(entry.member)
        reader.trail.add(note, record: record)
    }

    /// Registers the other party as a share partner. Audit events travel with the share exchange,
    /// so it must run even while nothing is shared.
    func expectAuditEvents(with entry: WireInsuranceEntry) {
        for party in [entry.member, entry.insurer].compactMap({ Identifier($0) })
        where party != member && !access.shares.isPartner(party) {
            access.shares.expect(partner: party)
        }
    }

    /// The subject id under which the insurer files its records about a member's patient.
    func subject(of insured: Insured, at party: Data) throws -> Identifier {
        try records.vault.keystore.patient(
            named: "insured/\(try store.key.token("subject", Hex.encode(party), insured.pseudonym))"
        ) { nil }
    }
}
