import CairnKit
import InsuranceContract

/// Who may see a claim or a policy, and act on it.
extension ClaimViewer {
    /// This member's Claim or Coverage, if the caller is staff or its patient and may read it.
    func source(of entry: WireInsuranceEntry, _ reader: RecordReader) throws -> FoundRecord? {
        guard let found = try readableSource(of: entry, reader),
            try reader.authorize(.opening, found)
        else { return nil }
        return found
    }

    /// Whether the caller's lists have a claim or policy. Nothing is opened or audited.
    func isListed(_ id: Identifier, for reader: RecordReader) throws -> Bool {
        guard let entry = try state.overlay.insurance(id) else { return false }
        if parties.isOfficer(reader), ledger.isOwn(entry.insurer), try !ledger.isErased(entry),
            try entry.isPolicy
                ? store.row(id.fileName(isInsurers: true)) != nil : entry.fileVersion > 0
        {
            return true
        }
        return try readableSource(of: entry, reader) != nil
    }

    private func readableSource(of entry: WireInsuranceEntry, _ reader: RecordReader) throws
        -> FoundRecord?
    {
        guard ledger.isOwn(entry.member), let record = Identifier(entry.record),
            try !ledger.isErased(entry),
            let found = try records.index.found(record: record),
            parties.isStaff(reader) || found.data.subject.map(reader.request.own.contains) == true,
            try reader.mayRead(found)
        else { return nil }
        return found
    }

    func staffActions(_ entry: WireInsuranceEntry) throws -> Set<ClaimAction> {
        var actions: Set<ClaimAction> = entry.payment == .sent ? [.confirm] : []
        if try entry.isCancellable(state.overlay) { actions.formUnion([.cancel, .correct]) }
        return actions
    }

    func patientActions(_ entry: WireInsuranceEntry) throws -> Set<ClaimAction> {
        guard try state.departedName(of: Identifier(entry.insurer)) == nil else { return [] }
        return Set((entry.isAppealable ? [.appeal] : []) + (entry.isDisputable ? [.dispute] : []))
    }

    func officerActions(_ entry: WireInsuranceEntry, isRefundable: Bool) throws -> Set<ClaimAction>
    {
        var actions: Set<ClaimAction> = entry.isOpen ? [.decide] : entry.isPayable ? [.pay] : []
        guard try ClaimsContract.reverses(state.overlay) else { return actions }
        if entry.isDecided { actions.insert(.reopen) }
        if isRefundable { actions.insert(.refund) }
        return actions
    }

    /// Whether the caller is the patient, or a guardian who decides for them.
    func speaks(_ reader: RecordReader, for subject: Identifier?) async throws -> Bool {
        guard let subject, reader.request.own.contains(subject) else { return false }
        let speaker = try await records.authority.speaker(
            reader.request.caller.person, for: subject)
        return speaker.map { $0.capacity != .witnessed } ?? false
    }
}
