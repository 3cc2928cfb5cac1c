import BreakGlass
import CairnKit
import FoundationEssentials

/// What goes to another member leaves a receipt, as what is read here does.
extension ShareSender {
    /// Notes that a member gets records, once for each share, before it gets their key.
    func noteHandOver(
        _ given: Given, _ share: WireShareState, to member: Identifier
    ) async throws {
        // The member's node may ask at the same moment as this one hands over.
        let turn = await handOvers.take(["\(given.id)"])
        defer { turn.end() }
        guard let terms = Digest(share.terms),
            let (kept, grant) = try vault.keystore.terms(terms), !kept.handed
        else { return }
        try await noteHandOver(given, share, of: [given.patient], to: member)
        var noted = kept
        noted.handed = true
        try vault.keystore.keep(noted, under: grant)
        if share.isByEmergency, let patient = given.patient { emergencies.note(opened: patient) }
    }

    /// Writes the audit events of a hand-over, for each of some Patients.
    func noteHandOver(
        _ given: Given, _ share: WireShareState, of patients: [Identifier?], to member: Identifier
    ) async throws {
        for patient in patients {
            try await reads.access.log.keep(try events(given, share, of: patient, to: member))
        }
    }

    private func events(
        _ given: Given, _ share: WireShareState, of patient: Identifier?, to member: Identifier
    ) throws -> [WireAccessReceipt] {
        var receipt = WireAccessReceipt()
        receipt.atMs = clock()
        receipt.member = member.bytes.field
        // Whoever broke the glass; else it is for all staff there whom the share permits it.
        if share.isByEmergency { receipt.person = share.opener }
        // The terms hold a secret, so that nobody guesses a receipt by its hash.
        receipt.evidence = Domain.accessReceipt.digest(given.termsBytes).bytes.field
        receipt.purpose = share.purpose
        receipt.kind = AccessNote.Kind.export.rawValue
        let duty = given.terms.disclosureDuty
        receipt.rule = (duty == nil ? given.rule.kind : .duty).rawValue
        receipt.basis = (duty ?? given.id).bytes.field
        if let patient, let subject = try records.index.subject(of: patient) {
            receipt.subject = subject.bytes.field
        }
        // Where it names none, it is all of them.
        var receipts = [receipt]
        for (index, record) in given.records.enumerated() {
            if index > 0, index % AccessNote.recordsMax == 0 { receipts.append(receipt) }
            receipts[receipts.count - 1].records.append(record.bytes.field)
        }
        return receipts
    }
}
