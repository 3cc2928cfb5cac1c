import BreakGlass
import CairnKit
import FoundationEssentials

/// Forwards the audit events for reads of copies to the records' custodian, so that its patients
/// see them beside its own events.
///
/// Contract:
/// - Each read arrives once and in order, however often either node is stopped. This needs no extra
///   state: the two journals show the progress.
/// - Only as much about the readers as the reading member's policy shows leaves its node.
/// - No failure here delays shares or break-glass access. The events are sent again.
final class AuditEventForwarder: Sendable {
    let access: AccessControl
    /// Logs a failed step. The next exchange repeats it.
    private let failures: RetryQueue<String>
    /// By custodian: how far it reports having received this node's reads.
    private let heard = Mutex<[Identifier: WireToldPlace]>([:])
    /// By node: how far its reads are stored here. Filled on first lookup.
    private let known = Mutex<[Identifier: WireToldPlace]>([:])
    private let allowance = Mutex(RateLimiter())
    /// Serialises each node's reads, which can arrive over a connection in either direction.
    private let turns = KeyedMutex()

    /// Most reads in one message.
    private static let readsMax = 256
    /// Most roles forwarded for one reader.
    private static let rolesMax = 16

    init(_ access: AccessControl) {
        self.access = access
        failures = RetryQueue("audit-forwarding", access.services)
    }

    private var log: AccessLog { access.log }

    // MARK: Where copies are read

    /// Records how far a custodian's node has received this node's reads.
    func note(_ batch: WireShareBatch, from custodian: Identifier) {
        guard batch.hasTold else { return }
        heard.withLock { $0[custodian] = batch.told }
    }

    /// Adds the reads that the custodian lacks to a progress message for it.
    func add(to list: inout WireShareProgressList, for custodian: Identifier) throws {
        guard let place = heard.withLock({ $0[custodian] }) else { return }
        let reads = try next(for: custodian, after: place)
        guard !reads.isEmpty else { return }
        list.told = place
        list.reads = reads
    }

    private func next(
        for custodian: Identifier, after place: WireToldPlace
    ) throws -> [WireSignedToldRead] {
        let count = try log.receipts(of: custodian, newest: 0).total
        guard count != place.ordinal else { return [] }
        var last = place.ordinal
        let isKnown =
            try last == 0
            || last < count
                && receipt(last, of: custodian).map(AuditEventForwarder.digest)?.field
                    == place.digest
        // The journal was restored and its events differ, so resume by time instead of by number.
        if !isKnown { last = try newest(of: custodian, upTo: count, atMs: place.atMs) }
        let end = min(count, last + UInt64(AuditEventForwarder.readsMax))
        let page = try log.receipts(of: custodian, newest: Int(end - last), before: end + 1)
        let readers = try access.state.accessPolicy(of: access.member).readers
        let identity = access.identity
        return try page.receipts.reversed().enumerated().map { index, receipt in
            var read = try told(receipt, to: custodian, readers: readers)
            read.place.ordinal = last + UInt64(index) + 1
            return try WireSignedToldRead(
                read, node: identity.node,
                signingWith: access.records.committer.engine.stampKey)
        }
    }

    /// The ordinal of the last audit event for a custodian up to a time.
    private func newest(
        of custodian: Identifier, upTo count: UInt64, atMs: UInt64
    ) throws -> UInt64 {
        var low = UInt64(0)
        var high = count
        while low < high {
            let middle = high - (high - low) / 2
            let isLater = try receipt(middle, of: custodian)?.atMs ?? 0 > atMs
            if isLater { high = middle - 1 } else { low = middle }
        }
        return low
    }

    private func receipt(
        _ ordinal: UInt64, of custodian: Identifier
    ) throws -> WireAccessReceipt? {
        try log.receipts(of: custodian, newest: 1, before: ordinal + 1).receipts.first
    }

    private static func digest(_ receipt: WireAccessReceipt) -> [UInt8] {
        AccessChain.digest(of: receipt).bytes
    }

    /// An audit event in the form that is forwarded to another member.
    private func told(_ receipt: WireAccessReceipt, to custodian: Identifier, readers: String)
        throws -> WireToldRead
    {
        var read = WireToldRead()
        read.place.atMs = receipt.atMs
        read.place.digest = AuditEventForwarder.digest(receipt).field
        if ["", "name"].contains(readers), mayName(readerOf: receipt, to: custodian) {
            read.person = receipt.person
        }
        let unit = readers == "department" ? try access.state.unit(of: receipt) : nil
        if let unit {
            read.unit = unit
        } else {
            read.roles = Array(receipt.roles.prefix(AuditEventForwarder.rolesMax))
        }
        read.purpose = receipt.purpose
        read.kind = receipt.kind
        read.rule = receipt.rule
        read.basis = receipt.basis
        read.records = receipt.records
        return read
    }

    /// A patient or guardian is named only to a member whose own terms name them, as those of a
    /// connected provider do.
    private func mayName(readerOf receipt: WireAccessReceipt, to custodian: Identifier) -> Bool {
        guard StaffSignatures.arePatientRoles(receipt.roles),
            let person = Identifier(receipt.person)
        else { return true }
        return access.shares.named.shares(naming: person) { _ in 0 }.keys.contains {
            access.shares.share($0).flatMap { Identifier($0.custodian) } == custodian
        }
    }

    // MARK: Where the records are kept

    /// Tells a node, in a batch, how far its reads are stored here.
    func mark(_ batch: inout WireShareBatch, for node: Identifier) async {
        await failures.attempt("mark") { batch.told = try place(of: node) }
    }

    private func place(of node: Identifier) throws -> WireToldPlace {
        if let place = known.withLock({ $0[node] }) { return place }
        let newest = try log.receipts(of: node, newest: 1).receipts.first
        let place = newest?.there?.place ?? WireToldPlace()
        return known.withLock { known in
            // More reads may have arrived during the lookup in the log.
            if let newer = known[node] { return newer }
            known[node] = place
            return place
        }
    }

    /// As `take`, but logs a failure: the node sends those reads again.
    func tryToTake(_ list: WireShareProgressList, from peer: PeerDirectory.Node) async {
        await failures.attempt("take") { try await take(list, from: peer) }
    }

    /// Stores forwarded reads, if they continue where the stored ones end.
    ///
    /// - Throws: `NodeError` for a read that the node did not sign, or if no audit event can be
    ///   stored.
    func take(_ list: WireShareProgressList, from peer: PeerDirectory.Node) async throws {
        // A member that never received copies from this one has no reads to report.
        guard !list.reads.isEmpty, access.shares.isPartner(peer.member) else { return }
        let turn = await turns.take(["\(peer.id)"])
        defer { turn.end() }
        guard try list.told == place(of: peer.id) else { return }
        let count = allowance.withLock {
            $0.take(min(list.reads.count, AuditEventForwarder.readsMax), of: peer.member, at: .now)
        }
        guard count > 0 else { return }
        let keys = try peer.stampKeys.map { try ParsedKey($0) }
        var last = list.told
        var receipts = [WireAccessReceipt]()
        for signed in list.reads.prefix(count) {
            guard Identifier(signed.node) == peer.id, let read = try signed.verified(by: keys),
                read.isSound
            else {
                throw NodeError(
                    .forbidden, "node \(peer.id) reported a read that is not its own")
            }
            receipts.append(try receipt(signed, read, of: peer.member))
            last = read.place
        }
        try await log.keep(told: receipts + receipts.flatMap(listings))
        known.withLock { [last] in $0[peer.id] = last }
        for receipt in receipts { try noteEmergency(receipt) }
    }

    /// The events for the other patients of the joint records that staff read.
    private func listings(_ receipt: WireAccessReceipt) throws -> [WireAccessReceipt] {
        let patients = [Role.patient, .guardian].map(\.rawValue)
        guard receipt.kind != AccessNote.Kind.refusal.rawValue,
            receipt.rule != AccessStep.own.rawValue,
            receipt.roles.isEmpty || !receipt.roles.allSatisfy(patients.contains)
        else { return [] }
        let read = try receipt.records.compactMap { Identifier($0) }
            .compactMap { try access.records.index.found(record: $0)?.data }
        return try read.flatMap { data in
            try access.otherPatients(of: data).compactMap(\.subject).map { subject in
                var listing = receipt
                listing.kind = AccessNote.Kind.listing.rawValue
                listing.subject = subject.bytes.field
                listing.records = [data.record.bytes.field]
                listing.salt = WireAccessReceipt.freshSalt()
                // Clear the fields that name the first patient's consent and other records.
                listing.basis = [UInt8]().field
                listing.clearTold()
                return listing
            }
        }
    }

    /// Notifies a patient whose emergency set was read although this node sent no records: it may
    /// have been offline until the emergency was over.
    private func noteEmergency(_ receipt: WireAccessReceipt) throws {
        guard receipt.rule == AccessStep.emergency.rawValue,
            let subject = Identifier(receipt.subject)
        else { return }
        let share = try Digest(receipt.basis).flatMap { try access.state.share($0) }
        guard try share.flatMap({ try access.subject(of: $0) }) == nil else { return }
        if share != nil { Digest(receipt.basis).map(access.emergencies.note(openedUnder:)) }
        for row in try access.records.index.records(ofSubject: subject, type: "Patient") {
            access.emergencies.note(opened: row.record)
        }
    }

    private func receipt(
        _ signed: WireSignedToldRead, _ read: WireToldRead, of member: Identifier
    ) throws -> WireAccessReceipt {
        var receipt = WireAccessReceipt()
        receipt.atMs = access.clock()
        receipt.member = member.bytes.field
        // A node may name only its own member's people as readers, not this member's.
        let person = try Identifier(read.person).flatMap { try access.state.person($0) }
        if person?.member == receipt.member { receipt.person = read.person }
        receipt.roles = read.roles
        receipt.purpose = read.purpose
        receipt.kind = read.kind
        receipt.rule = read.rule
        receipt.basis = read.basis
        receipt.salt = WireAccessReceipt.freshSalt()
        receipt.told = signed
        let records = read.records.compactMap { Identifier($0) }
        let subjects = try records.map { try subject(of: $0) }
        var patient = subjects.compactMap { $0 }.first
        if patient == nil,
            let share = try Digest(read.basis).flatMap({ try access.state.share($0) })
        {
            patient = try access.subject(of: share)
        }
        receipt.subject = (patient?.bytes ?? []).field
        // The patient sees this list, so it must include no other patient's records.
        for (record, subject) in zip(records, subjects) where subject != nil && subject == patient {
            receipt.records.append(record.bytes.field)
        }
        return receipt
    }

    /// This node's subject id for a record's patient; `nil` if the record is no longer here.
    private func subject(of record: Identifier) throws -> Identifier? {
        let index = access.records.index
        guard let found = try index.found(record: record) else { return nil }
        // A file belongs to the patient of the records that reference it.
        let naming = found.row.type == "Binary" ? try index.found(naming: found.row) : []
        return ([found] + naming).lazy.compactMap(\.data.subject).first
    }
}

extension WireToldRead {
    /// Whether its fields are valid for an audit event, since it is displayed as one.
    fileprivate var isSound: Bool {
        AccessNote.Kind(rawValue: kind) != nil && PurposeOfUse(rawValue: purpose) != nil
            && (rule.isEmpty || AccessStep(rawValue: rule) != nil)
            && (person.isEmpty || Identifier(person) != nil)
            && (basis.isEmpty || Digest(basis) != nil)
            && roles.allSatisfy(LedgerCore.Name.isValid)
            && (unit.isEmpty || LedgerCore.Name.isValid(unit))
            && records.count <= AccessNote.recordsMax
            && records.allSatisfy { Identifier($0) != nil }
    }
}
