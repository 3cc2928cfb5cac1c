import CairnKit
import PrescriptionsContract

/// Lists this member's prescriptions of which something is left to dispense.
final class FillRule: WorklistRule {
    struct Item: Sendable {
        /// On the ledger.
        let id: Digest
        let terms: WirePrescriptionTerms
        /// It is a prescription only while this person is a practitioner.
        let author: Identifier
        /// Whether its status puts all pharmacists on the patient's treating team.
        let isActive: Bool
    }

    static let name = "prescriptions-to-fill"
    /// Some 5 MB.
    private static let knownMax = 100_000

    private let issuer: Issuer
    /// The records of the prescriptions that were judged. The ledger does not name them.
    private let known = Mutex<[Digest: Identifier]>([:])
    /// The prescriptions that were found open, and that no block has changed since.
    private let unchanged = Mutex(Set<Digest>())

    init(_ issuer: Issuer) { self.issuer = issuer }

    fileprivate var ledger: PrescriptionLedger { issuer.ledger }
    private var index: RecordIndex { issuer.records.index }
    private var active: [IndexClause] {
        [.status(MedicationOrder.activeStatuses), CopyMark.absent]
    }

    fileprivate func record(of id: Digest) -> Identifier? { known.withLock { $0[id] } }

    var loadsOnFirstRead: Bool { true }

    func candidates() -> [IndexQuery] { [IndexQuery(type: "MedicationRequest", clauses: active)] }

    func follows(_ change: FoundRecord) -> Bool {
        let row = change.row
        return row.type == "MedicationRequest"
            || row.type == "Patient" && row.version > 1 && change.mayChange(["deceased"])
    }

    /// A Patient's death ends her prescriptions.
    func affected(by change: FoundRecord) throws -> [Identifier] {
        guard change.row.type == "Patient", let subject = change.data.subject else {
            return [change.row.record]
        }
        return try index.records(ofSubject: subject, type: "MedicationRequest").map(\.record)
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> Item? {
        let record = found.row.record
        guard try index.ask({ try $0.holds(active, for: record) }),
            let source = try await issuer.source(record), !source.isEnded,
            source.order.quantity != nil,
            // An author may get the role back, which changes no record.
            let terms = try issuer.dispensableTerms(of: source, isSigned: wasListed)
        else { return nil }
        let item = Item(
            id: source.id, terms: terms, author: source.stored.sidecar.author,
            isActive: source.order.status == "active")
        remember(record, as: item.id)
        return try isOver(item) ? nil : item
    }

    func summary(of item: Item) -> [UInt8]? {
        let flag: [UInt8] = [item.isActive ? 1 : 0]
        return flag + item.id.bytes + item.author.bytes + Wire.encode(item.terms)
    }

    /// The next read finds out whether it is over by now.
    func item(for found: FoundRecord, summary: [UInt8]) -> Item? {
        let afterFlag = summary.dropFirst()
        let afterID = afterFlag.dropFirst(Digest.size)
        guard let id = Digest(afterFlag.prefix(Digest.size)),
            let author = Identifier(afterID.prefix(Identifier.size)),
            let terms = WirePrescriptionTerms(command: Array(afterID.dropFirst(Identifier.size)))
        else { return nil }
        remember(found.row.record, as: id)
        return Item(id: id, terms: terms, author: author, isActive: summary.first == 1)
    }

    private func remember(_ record: Identifier, as id: Digest) {
        known.withLock { known in
            if known.count >= Self.knownMax { known = [:] }
            known[id] = record
        }
    }

    func isStale(_ item: Item, of found: FoundRecord) throws -> Bool {
        let isPast = item.terms.untilMs != 0 && ledger.nowMs > item.terms.untilMs
        return try (isPast || !unchanged.withLock { $0.contains(item.id) }) && isOver(item)
    }

    /// Asks the ledger. The lock is held meanwhile, so that no call of `note` is lost.
    private func isOver(_ item: Item) throws -> Bool {
        try unchanged.withLock { unchanged in
            unchanged.remove(item.id)
            var entry = try ledger.entry(item.id) ?? WirePrescriptionState()
            entry.terms = item.terms
            let status = entry.status(atMs: ledger.nowMs)
            if unchanged.count >= Self.knownMax { unchanged = [] }
            // A lock from abroad runs out without a block.
            if !status.isOver, status != .lockedAbroad { unchanged.insert(item.id) }
            return status.isOver
        }
    }

    /// Has the ledger asked again about the prescriptions that a block may have ended.
    fileprivate func note(_ block: ExecutedBlock) {
        // This member's departure ends them all.
        let member = StateKey.member(ledger.access.member).bytes
        if block.writes.contains(where: { $0.key == member }) { unchanged.withLock { $0 = [] } }
        let prefix = StateKey.prescriptionPrefix
        for write in block.writes where write.key.starts(with: prefix) {
            guard let id = Digest(write.key.dropFirst(prefix.count)) else { continue }
            unchanged.withLock { _ = $0.remove(id) }
        }
    }
}

/// Tells the rule of each block, and lists a prescription again when its last fill is undone, at
/// any pharmacy or abroad.
struct UndoObserver: BlockObserver {
    private static let crossBorder = Contracts.Name(rawValue: "crossborder")

    let list: Worklist<FillRule>

    func note(_ blocks: [ExecutedBlock]) throws {
        for block in blocks { list.rule.note(block) }
        let ledger = list.rule.ledger
        let prefix = StateKey.prescriptionPrefix
        for block in blocks where try mayUndo(block) {
            for write in block.writes where write.key.starts(with: prefix) {
                guard let id = Digest(write.key.dropFirst(prefix.count)),
                    let entry = try ledger.entry(id),
                    Identifier(entry.member) == ledger.access.member,
                    !entry.status(atMs: ledger.nowMs).isOver
                else { continue }
                if let record = list.rule.record(of: id) {
                    list.review([record])
                } else {
                    list.rebuild()
                }
            }
        }
    }

    private func mayUndo(_ block: ExecutedBlock) throws -> Bool {
        try block.accepts(anyOf: [Self.crossBorder])
            || block.outcomes.contains { outcome in
                let intent = outcome.transaction.intent
                guard outcome.refusal == nil,
                    Contracts.Name(rawValue: intent.contract) == .prescriptions
                else { return false }
                let command: WirePrescriptionCommand = try Contracts.command(intent.command)
                return !command.undo.fill.isEmpty
            }
    }
}
