import CairnKit
import FoundationEssentials
import InsuranceContract

/// Where a claim or policy stands, as far as lists tell them apart.
struct CaseStage: Hashable, Sendable {
    /// `nil` for a policy.
    let status: ClaimStatus?
    let isOpen, isPayable, isDue, isPaymentSent: Bool
    /// Whether an officer has signed a policy, and whether somebody has ended it.
    let isIssued, hasEnded: Bool
    /// Whether this member is the insurer.
    let isReceived: Bool

    init(_ entry: WireInsuranceEntry, at member: Identifier) {
        status = entry.isPolicy ? nil : ClaimStatus(entry)
        isOpen = entry.isOpen
        isPayable = entry.isPayable
        isDue = entry.payment == .due
        isPaymentSent = entry.payment == .sent
        isIssued = entry.isPolicy && !entry.officer.isEmpty
        hasEnded = entry.endedMs > 0
        isReceived = Identifier(entry.insurer) == member
    }

    var isPolicy: Bool { status == nil }

    /// Whether it is a claim with one of these statuses; with any, if there are none.
    func isClaim(_ statuses: Set<ClaimStatus> = []) -> Bool {
        status.map { statuses.isEmpty || statuses.contains($0) } ?? false
    }
}

/// The position of a claim or policy in lists, which never changes. Newer ones are greater.
struct CasePlace: Comparable, Sendable {
    let sinceMs: UInt64
    let id: Identifier

    /// The form that the API's `next` and `after` have.
    var cursor: String { "\(sinceMs)-\(id)" }

    static func < (one: CasePlace, other: CasePlace) -> Bool {
        (one.sinceMs, one.id) < (other.sinceMs, other.id)
    }

    /// Whether a list has it after a position; after `nil` it has all.
    func follows(_ place: CasePlace?) -> Bool { place.map { self < $0 } ?? true }
}

extension CasePlace {
    init(_ one: CaseEntry) { self.init(sinceMs: one.entry.sinceMs, id: one.id) }

    init?(cursor: String) {
        let parts = cursor.split(separator: "-")
        guard parts.count == 2, let sinceMs = UInt64(parts[0]),
            let id = Identifier(hex: String(parts[1]))
        else { return nil }
        self.init(sinceMs: sinceMs, id: id)
    }
}

/// The ids of this member's claims and policies by their stage, so that a list reads only its own
/// entries. It is read from the ledger when it is first asked, and then follows the blocks.
final class CaseIndex: BlockObserver {
    private typealias Key = CasePlace
    /// Each the oldest first.
    private typealias Stages = [CaseStage: [Key]]

    private let state: LedgerState
    private let member: Identifier
    private let stages = Mutex<Stages?>(nil)

    init(_ state: LedgerState, at member: Identifier) {
        self.state = state
        self.member = member
    }

    func note(_ blocks: [ExecutedBlock]) throws {
        try stages.withLock { stages in
            guard var all = stages.take() else { return }
            for write in blocks.flatMap(\.writes)
            where write.key.starts(with: StateKey.insurancePrefix) {
                guard let value = write.value, let (key, stage) = try place(write.key, value) else {
                    continue
                }
                // What changes is mostly recent, so the search from the end is short.
                for known in Array(all.keys) {
                    guard let last = all[known]?.lastIndex(where: { $0 <= key }),
                        all[known]?[last] == key
                    else { continue }
                    all[known]?.remove(at: last)
                }
                let before = all[stage]?.lastIndex { $0 < key } ?? -1
                all[stage, default: []].insert(key, at: before + 1)
            }
            stages = all
        }
    }

    /// The newest first.
    func ids(atMost limit: Int = .max, where isWanted: (CaseStage) -> Bool) throws -> [Identifier] {
        try lists(where: isWanted).flatMap { $0.suffix(limit) }.sorted(by: >).prefix(limit).map(
            \.id)
    }

    /// The same for those at some positions.
    func ids(at isInRange: (CasePlace) -> Bool, where isWanted: (CaseStage) -> Bool) throws
        -> [Identifier]
    {
        try lists(where: isWanted).joined().filter(isInRange).sorted(by: >).map(\.id)
    }

    private func lists(where isWanted: (CaseStage) -> Bool) throws -> [[Key]] {
        try stages.withLock { stages in
            let known = try stages ?? read()
            stages = known
            return known
        }.filter { isWanted($0.key) }.map(\.value)
    }

    private func read() throws -> Stages {
        var stages = Stages()
        try state.entries(prefix: StateKey.insurancePrefix) { key, value in
            if let (key, stage) = try place(key, value) { stages[stage, default: []].append(key) }
        }
        return stages.mapValues { $0.sorted() }
    }

    /// `nil` if this member is no party to it.
    private func place(_ key: [UInt8], _ value: [UInt8]) throws -> (Key, CaseStage)? {
        let entry = try WireInsuranceEntry(stored: value)
        guard let id = Identifier(key.suffix(Identifier.size)),
            [entry.member, entry.insurer].contains(where: { Identifier($0) == member })
        else { return nil }
        return (Key(sinceMs: entry.sinceMs, id: id), CaseStage(entry, at: member))
    }
}

extension ClaimView {
    /// `nil` only if another member has sent a malformed id.
    var place: CasePlace? { Identifier(hex: id).map { CasePlace(sinceMs: submittedMs, id: $0) } }
}
