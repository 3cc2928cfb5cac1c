package import CairnKit

/// A view of one patient's audit events, with the limits on what the caller may see of them.
struct AccessTrace {
    /// How readers are identified, as set by the member's policy.
    enum Readers: String { case name, role, department }

    let subject: Identifier
    /// Whether the caller is the patient or their guardian, rather than staff who review the log.
    let isOwn: Bool
    /// Classes of data that a guardian does not see.
    let unseen: Choice<Sensitivity>
    let readers: Readers
    let guardian: GuardianFilter?
    /// The recipients' names from the `RecipientSource`s, by record.
    var recipients: [Identifier: String] = [:]
    private let node: CairnNode

    /// Writes an audit event for this access to the audit log.
    init(
        _ request: AccessRequest, of patient: String, _ kind: AccessNote.Kind, _ node: CairnNode
    ) async throws {
        var request = request
        self.node = node
        subject = try node.subject(ofPatient: patient)
        isOwn = request.own.contains(subject)
        guardian = try GuardianFilter(request, of: subject, node)
        // A proof of completeness counts hidden events. Refusing only where there are some would
        // reveal as much.
        guard guardian == nil || kind != .export else {
            throw NodeError(
                .forbidden, "guardians cannot export the audit log",
                hint: "read it under Access log, or ask the privacy officer to verify it")
        }
        if !isOwn { request.purpose = .hoperat }
        var note = AccessNote(kind, of: subject, nil)
        note.step = isOwn ? .own : nil
        for source in node.services.all((any DeferredAuditSource).self) {
            try await source.enterEvents(of: subject)
        }
        try await node.access.log.keep(request, [note])
        let policy = try node.engine.state.accessPolicy(of: node.identity.member)
        let shown = isOwn ? Readers(rawValue: policy.readers) : nil
        // Names and departments can tell what somebody is treated for.
        unseen = isOwn ? request.unseen[subject, default: .none] : .none
        readers = unseen.isEmpty ? shown ?? .name : .role
        guard isOwn, request.caller.scope == nil else { return }
        for source in node.services.all((any RecipientSource).self) {
            let named = try await source.recipients(ofRecordsBy: request.caller.person)
            recipients.merge(named) { first, _ in first }
        }
    }

    /// A page of events. What is hidden from a guardian changes neither their total nor their
    /// cursor, which is therefore an event's number.
    func events(
        newest count: Int, before: UInt64? = nil,
        where isWanted: ((WireAccessReceipt) throws -> Bool)? = nil
    ) async throws -> AccessLog.Page {
        guard let guardian else {
            guard let isWanted else {
                return try node.access.log.receipts(of: subject, newest: count, before: before)
            }
            return try await node.searchReceipts(
                of: subject, newest: count, before: before, where: isWanted)
        }
        var shown = [WireAccessReceipt]()
        var total = UInt64(0)
        var page = try await node.searchReceipts(of: subject, newest: .max, before: nil) {
            guard let event = try guardian.redacted($0), try !withholds($0) else { return false }
            total += 1
            if shown.count <= count, event.number < before ?? .max, try isWanted?(event) ?? true {
                shown.append(event)
            }
            return false
        }
        page.receipts = Array(shown.prefix(count))
        page.total = total
        page.nextBefore = shown.count > count ? page.receipts.last?.number : nil
        return page
    }

    /// The recipient to whom the patient gave a record themselves. Only the patient may know it.
    func recipient(of receipt: WireAccessReceipt) -> String? {
        guard receipt.kind == AccessNote.Kind.export.rawValue else { return nil }
        return receipt.records.first.flatMap { Identifier($0) }.flatMap { recipients[$0] }
    }

    /// Whether a system received the records without any action by the user in whose name it reads.
    func isAutomatic(_ receipt: WireAccessReceipt) -> Bool {
        unseen.isEmpty && [.hl7, .dicom].contains(receipt.receiver?.kind)
    }

    /// Whether a read is hidden from the caller, permanently or for now.
    func withholds(_ receipt: WireAccessReceipt) throws -> Bool {
        try isOwn && node.access.withheld(receipt, hiding: unseen) != nil
    }

    /// The reader's unit, if that is shown in place of their name and roles. If the ledger has no
    /// unit for a reader, their roles are shown.
    func unit(of receipt: WireAccessReceipt) throws -> String? {
        guard readers != .role else { return nil }
        if let unit = receipt.there?.unit, !unit.isEmpty { return unit }
        return readers == .department ? try node.engine.state.unit(of: receipt) : nil
    }

    /// The recipient, or else the other member that read copies or received records; `nil` for a
    /// read at this member.
    func place(of receipt: WireAccessReceipt) throws -> String? {
        if let recipient = recipient(of: receipt) { return recipient }
        // A host's name can tell what somebody is treated for.
        if let receiver = receipt.receiver, unseen.isEmpty { return receiver.title }
        guard let member = Identifier(receipt.member), member != node.identity.member else {
            return nil
        }
        // A member of another network is not on this ledger, so the event has its name.
        return try node.engine.state.member(member)?.description_p.name
            ?? receipt.workstation.split(separator: " | ").first.map(String.init)
    }

    /// The name that another network gave for its reader. Its workstation is `MEMBER | NAME`.
    func foreignName(of receipt: WireAccessReceipt) throws -> String? {
        guard readers == .name, let member = Identifier(receipt.member),
            member != node.identity.member, try node.engine.state.member(member) == nil
        else { return nil }
        let parts = receipt.workstation.split(separator: " | ", maxSplits: 1)
        return parts.dropFirst().first.map(String.init)
    }
}

/// A service through which patients give records to people whom the audit log must not name.
///
/// Only the patient sees these names, and they go when the records do.
package protocol RecipientSource: Sendable {
    /// The recipient of each record that a person gave away, under the name that the person uses.
    func recipients(ofRecordsBy person: Identifier) async throws -> [Identifier: String]
}
