import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// Delivers a claim to its insurer: the bill, and who the patient is.
struct ClaimSender: InsurancePart {
    let insurance: InsuranceService

    /// A bill with its directory records must fit a call between members, in base64.
    private static let submissionBytesMax = 2 << 20
    /// How often a claim is sent in a row while the insurer is fetching its records.
    private static let sendingsMax = 20

    /// Shares a claim's records and has it adjudicated; `nil` if the patient does not permit its
    /// bill. The caller must hold the claim's lock.
    func deliver(
        _ id: Identifier, _ entry: WireInsuranceEntry, _ stored: StoredVersion,
        _ reader: RecordReader, selected: (Selection) -> Void
    ) async throws -> ClaimReport? {
        let claim = try JSONDocument(parsing: stored.content).root
        let (insured, tokens, content) = try await billing(stored, entry, reader)
        for _ in 0..<Self.sendingsMax {
            let selection = try await insurance.discloser.select(stored, for: entry, reader) {
                if let known = try await insurance.discloser.hasPolicy(stored, entry, nil) {
                    return known
                }
                try await insurance.discloser.noteHandOver(id, of: stored, to: entry.insurer)
                return try await insurance.discloser.askPolicy(stored, entry, insured)
            }
            selected(selection)
            guard !selection.isHeld else { return nil }
            try await insurance.discloser.noteHandOver(id, of: stored, to: entry.insurer)
            let submission = ClaimSubmission(
                id: "\(id)", claim: try opening(stored.row, try await open(stored.row)).billed,
                cited: try await directory(citedBy: claim, reader), insured: insured,
                tokens: tokens.compactMapValues(\.first),
                laterTokens: tokens.filter { $0.value.count > 1 }.mapValues {
                    Array($0.dropFirst())
                },
                paidByOthers: try await insurance.coordinator.grants(
                    beside: id, content, tokens),
                evidence: try await insurance.discloser.disclose(selection, for: entry))
            insurance.citedCopies.expectAuditEvents(with: entry)
            let report = try await insurance.batcher.send(submission, to: entry.insurer)
            guard report.revision > entry.revision else { continue }
            insurance.outbox.withLock { _ = $0.audited.remove(id) }
            return report
        }
        throw NodeError(.unavailable, "the insurer has not received a claim's records yet")
    }

    /// The organisations, people and places that a bill names. They are no patient's data.
    func directory(citedBy claim: JSONView, _ reader: RecordReader) async throws -> [Opening] {
        let bill = try claim.bill
        var all = [Opening]()
        for found in try insurance.discloser.cited(by: bill, reader).compactMap(\.found)
        where found.data.subject == nil && JSONView.directoryTypes.contains(found.row.type) {
            all.append(try opening(found.row, try await open(found.row)))
        }
        guard all.reduce(bill.rawBytes.count, { $0 + $1.content.count }) <= Self.submissionBytesMax
        else {
            throw NodeError(
                .tooLarge, "a claim's bill may have \(Self.submissionBytesMax) bytes",
                hint: "split the claim")
        }
        return all
    }

    func open(_ row: VersionRow) async throws -> OpenedVersion {
        do { return try await records.vault.open(row.locator) } catch {
            throw VaultProblem.error(error)
        }
    }

    func opening(_ row: VersionRow, _ opened: OpenedVersion) throws -> Opening {
        Opening(
            reference: row.reference, record: "\(row.record)",
            transaction: "\(try records.index.transaction(of: row) ?? .zero)",
            secret: "\(opened.secret)", version: row.version, content: Data(opened.content))
    }

    /// - Parameter name: what this member calls the patient.
    func pseudonym(_ name: String, at insurer: Data) throws -> String {
        "\(try store.key.token("pseudonym", name, Hex.encode(insurer)))"
    }

    /// The policy that a Claim or a request names, or its Coverage.
    func policyNumber(in resource: JSONView, coverage: JSONView?) throws -> String? {
        let named = [
            ClaimContent.focalInsurance(of: resource)?["coverage"], coverage, resource["patient"],
        ]
        let values = named.flatMap { $0?.identifiers ?? [] }.map(\.value)
        return try ([coverage?["subscriberId"]?.string] + values).compactMap { $0 }
            .first { try ledger.find($0, isPolicy: true) != nil }
    }

    /// Whom a claim is for, the tokens of its services by line and day, and what it bills.
    func billing(_ stored: StoredVersion, _ entry: WireInsuranceEntry, _ reader: RecordReader)
        async throws
        -> (insured: Insured, tokens: [Int: [ClaimSubmission.Tokens]], content: ClaimContent)
    {
        let claim = try JSONDocument(parsing: stored.content).root
        var intake = ClaimIntake(reader)
        let patient = try await intake.follow(claim["patient"], in: claim)
        var insured = Insured(patient, reference: claim["patient"])
        insured.policy = try policyNumber(in: claim, coverage: await intake.coverage(of: claim))
        // A pharmacy may know its patient by the dispense alone.
        let subject =
            try stored.sidecar.patient
            ?? insurance.discloser.cited(by: claim, reader).compactMap(\.found?.data.subject).first
        let name =
            subject.map { "\($0)" } ?? insured.identifiers.min() ?? insured.policy
            ?? claim.reference("patient")?.identifier?.value
            ?? "\(insured.name) \(insured.birthDate ?? "") \(claim["patient"]?.references ?? [])"
        insured.pseudonym = try pseudonym(name, at: entry.insurer)
        let key = try store.key
        let content = try ClaimContent(claim)
        var tokens: [Int: [ClaimSubmission.Tokens]] = [:]
        for line in content.lines where content.use == .claim && line.identity != nil {
            tokens[line.sequence] = line.identities.map { identity in
                ClaimSubmission.Tokens(
                    primary: "\(key.token("service", name, identity))",
                    secondary: "\(key.token("secondary", name, identity))")
            }
        }
        return (insured, tokens, content)
    }
}
