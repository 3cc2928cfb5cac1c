import Contracts
import LedgerCore
import NodeSupport
import Synchronization

/// A second journal for break-glass reads while the main one accepts no events. It has its own
/// reserve, on another disk if one is configured.
///
/// Events move to the main journal as soon as possible. A crash during the move may duplicate some,
/// but loses none.
final class EmergencyReads: Sendable {
    private struct State {
        /// Opened on first use.
        var journal: AccessJournal?
        /// Its last batch that has moved.
        var moved: UInt64 = 0
    }

    private let folder: String
    let reserve: AccessReserve
    private let open: @Sendable (_ folder: String) throws -> AccessJournal
    private let state = Mutex(State())
    /// People with a break-glass read during the outage, and the latest end of their access.
    private let people = Mutex([Identifier: UInt64]())

    /// The thread for blocking writes.
    private static let thread = SerialThread("cairn.emergency-reads")

    /// - Parameters:
    ///   - reserve: on the same disk.
    ///   - open: makes the folder where there is none.
    init(
        in folder: String, reserve: AccessReserve,
        open: @escaping @Sendable (_ folder: String) throws -> AccessJournal
    ) {
        self.folder = folder
        self.reserve = reserve
        self.open = open
    }

    /// Whether the events concern only patients opened by break-glass access. Events without a
    /// patient, such as an empty search or a ward's name, may accompany them.
    ///
    /// - Parameter receipts: the events of one request.
    func takes(_ receipts: [WireAccessReceipt], atMs now: UInt64) -> Bool {
        let step = AccessStep.emergency.rawValue
        guard let person = receipts.first.flatMap({ Identifier($0.person) }) else { return false }
        return people.withLock { people in
            if receipts.contains(where: { $0.rule == step }) {
                people[person] = now + Emergencies.lastsMs
            }
            return people[person] ?? 0 > now
                && receipts.allSatisfy { $0.rule == step || $0.subject.isEmpty }
        }
    }

    /// Returns once the events are durable.
    func keep(_ receipts: [WireAccessReceipt]) async throws {
        try await withTaskExecutorPreference(EmergencyReads.thread) {
            try state.withLock { state in
                let journal = try state.journal ?? begin()
                // After a failure it is opened anew.
                state.journal = nil
                try journal.append(receipts)
                state.journal = journal
            }
        }
    }

    /// To make a folder takes space, too.
    private func begin() throws -> AccessJournal {
        while true {
            do { return try open(folder) } catch {
                guard reserve.giveBack() else { throw error }
            }
        }
    }

    /// Moves all events batch by batch, stopping at the first failure. Blocking.
    func move(to take: ([WireAccessReceipt]) throws -> Void) throws {
        try state.withLock { state in
            guard FileSystem.exists(folder) else { return }
            let journal = try state.journal ?? open(folder)
            state.journal = journal
            var moved = state.moved
            defer { state.moved = moved }
            try journal.forEach(from: nil) { batch in
                guard batch.number > moved else { return true }
                try take(batch.receipts.map { try $0.receipt })
                moved = batch.number
                return true
            }
            FileSystem.removeTree(folder)
            state.journal = nil
            moved = 0
        }
    }
}
